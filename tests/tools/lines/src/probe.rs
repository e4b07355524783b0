//! Defines what a probe means.

use std::ops::Range;

/// The position of a probe among those of its file. Probes are numbered in the order of the source.
pub(crate) type Index = usize;

#[derive(Debug)]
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

#[derive(Debug)]
pub(crate) enum Kind {
    /// A function is entered. It `matters` if it takes a `&mut`, has no result, or builds a struct such as a request. It
    /// `computes` if it is more than an accessor.
    Function {
        name: String,
        matters: bool,
        computes: bool,
    },
    /// A closure is entered. `caller` is the callable that defines it.
    Closure {
        caller: Index,
        is_one_line: bool,
    },
    /// A statement, a match arm or an operand of `&&` or `||` begins. `lines` are its lines without those of nested
    /// steps. `remark` says what happens, for when the step shares its line with an earlier one.
    Step {
        lines: Vec<usize>,
        remark: Option<String>,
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
    /// Something happens that `remark` describes, such as an early return by `?`.
    Outcome {
        remark: &'static str,
    },
    Values {
        role: Role,
        labels: Vec<String>,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Role {
    Parameters,
    /// The variables and fields that a statement reads, just before it runs.
    Inputs,
    /// The variables that a pattern or an assignment sets.
    Locals,
    /// A field or an element that an assignment sets.
    State,
    Result,
}

impl Kind {
    /// Returns true if the probe encloses or reads an expression, which may keep it from compiling.
    pub(crate) fn has_values(&self) -> bool {
        matches!(self, Self::Condition { .. } | Self::Comparison { .. } | Self::Outcome { .. } | Self::Values { .. })
    }
}
