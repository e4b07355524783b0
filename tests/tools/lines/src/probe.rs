//! Defines what a probe means.

use std::ops::Range;

use probed::protocol::{Change, Meaning, Place};

/// The position of a probe among those of its file. Probes are numbered in the order of the source.
pub(crate) type Index = usize;

#[derive(Clone, Debug)]
pub(crate) struct Probe {
    pub(crate) kind: Kind,
    /// The line on which the probe's code begins, counted from 1.
    pub(crate) line: usize,
    /// The probe with which the innermost function or closure begins.
    pub(crate) callable: Index,
    /// The probe with which the innermost named function begins.
    pub(crate) function: Index,
    /// The number of blocks around the probe, apart from its function's body.
    pub(crate) nesting: usize,
    /// The bytes of the source that the probe is about.
    pub(crate) code: Range<usize>,
}

#[derive(Clone, Debug)]
pub(crate) enum Kind {
    /// A function is entered. It `matters` if it takes a `&mut`, has no result, or builds a struct such as a request. It
    /// `computes` if it is more than an accessor. It `ignores_inputs` if it uses none of its parameters, like a stub.
    Function {
        name: String,
        matters: bool,
        computes: bool,
        ignores_inputs: bool,
    },
    /// A closure is entered. `caller` is the callable that defines it.
    Closure {
        caller: Index,
        is_one_line: bool,
    },
    /// A statement, a match arm or an operand of `&&` or `||` begins. `lines` are its lines without those of nested
    /// steps. `remark` says what happens, for when the step shares its line with an earlier one. A step `is_routine` if it
    /// only takes a lock, begins a `loop` or a `match` on a place, or writes output.
    Step {
        lines: Vec<usize>,
        remark: Option<String>,
        is_routine: bool,
        /// True for an arm, whose guard or operation has run before the step begins.
        is_arm: bool,
    },
    /// An iteration of a loop begins. The loop's last probe is `last`.
    Iteration {
        last: Index,
    },
    /// A condition is evaluated. It has a label unless it is the only one.
    Condition {
        label: Option<String>,
    },
    Comparison {
        operator: String,
        label: String,
    },
    Outcome(Outcome),
    Values {
        role: Role,
        values: Vec<Named>,
    },
}

/// Something that happens without a value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Outcome {
    /// The pattern of an `if let` or a `while let` matches.
    Taken,
    NotTaken,
    /// The `?` operator returns.
    EarlyReturn,
    EmptyBlock,
}

impl Outcome {
    pub(crate) fn words(self) -> &'static str {
        match self {
            Self::Taken => "taken",
            Self::NotTaken => "not taken",
            Self::EarlyReturn => "`?` returns",
            Self::EmptyBlock => "does nothing",
        }
    }
}

/// One of the values that a probe reports.
#[derive(Clone, Default, Debug)]
pub(crate) struct Named {
    /// The value's expression or variable.
    pub(crate) label: String,
    pub(crate) place: Place,
    /// For an input, the bytes that read it. Otherwise, the bytes that compute it.
    pub(crate) codes: Vec<Range<usize>>,
    /// The line that shows the value, if it is not the probe's.
    pub(crate) line: Option<usize>,
    pub(crate) showing: Showing,
    /// True if the value is, or is in, a variable that a closure has captured.
    pub(crate) is_captured: bool,
}

/// When a value is worth showing beside its line.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub(crate) enum Showing {
    /// The code or another note already says it.
    Never,
    #[default]
    AsUsual,
    /// It is a part of an index.
    Always,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Role {
    Parameters,
    /// The variables and fields that a statement reads, just before it runs.
    Inputs,
    /// The variables that a pattern sets.
    Locals,
    /// The variable that an assignment sets.
    Variable,
    /// The field or the element that an assignment sets.
    State,
    /// The place that a call or a loop may change.
    Changed(Change),
    /// The fields of a struct literal.
    Literal,
    /// An index that is more than arithmetic.
    Index,
    Result,
}

impl Probe {
    /// Returns what the probe's values stand for, unless it has none.
    pub(crate) fn values(&self) -> Option<(Role, &[Named])> {
        if let Kind::Values { role, values } = &self.kind { Some((*role, values)) } else { None }
    }

    /// Returns true if the probe begins a step that has this `line`.
    pub(crate) fn is_step_on(&self, line: usize) -> bool {
        matches!(&self.kind, Kind::Step { lines, .. } if lines.contains(&line))
    }

    /// Returns what the listener has to know about the probe.
    pub(crate) fn meaning(&self) -> Meaning {
        let Some((role, values)) = self.values() else {
            return if self.kind.is_call() { Meaning::Enters } else { Meaning::Other };
        };
        let places = Vec::from_iter(values.iter().map(|value| value.place.clone()));
        match role {
            Role::Inputs => Meaning::Reads(places),
            Role::Parameters | Role::Locals => Meaning::Binds,
            Role::Variable | Role::State => Meaning::Assigns(places),
            Role::Changed(change) => Meaning::MayChange(places, change),
            Role::Literal => Meaning::Builds(values.iter().map(|value| value.label.clone()).collect()),
            Role::Index | Role::Result => Meaning::Other,
        }
    }
}

impl Kind {
    pub(crate) fn is_call(&self) -> bool {
        matches!(self, Self::Function { .. } | Self::Closure { .. })
    }

    /// Returns true if the probe encloses or reads an expression, which may keep it from compiling.
    pub(crate) fn has_values(&self) -> bool {
        matches!(self, Self::Condition { .. } | Self::Comparison { .. } | Self::Outcome(_) | Self::Values { .. })
    }
}
