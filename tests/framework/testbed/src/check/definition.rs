//! Defines `CodeDefinition`, which labs use to declare finding codes and tools use to look up the properties of any
//! code.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, de};

use super::rule_book::registered_codes;
use super::{Class, Code, Finding, Kind, RuleId};
use crate::events::value_formatting::intern;

/// The definition of a finding code: its name, the rule that it breaks, its severity, and the reason for that severity.
///
/// A lab declares each of its codes as a constant, and lists the constants in `register_lab!`. A built-in [`Code`]
/// converts into a definition too.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct CodeDefinition {
    #[serde(skip)]
    code: Code,
    name: &'static str,
    rule: Option<RuleId>,
    class: Class,
    kind: Kind,
    /// Empty for a built-in code, whose reason is read from the rules page.
    reason: &'static str,
}

impl CodeDefinition {
    /// Declares a safety violation, which ends the run and caps the part's score. `name` is a few lower-case words
    /// joined by `-`. `rule` is the id of a rule, and `reason` briefly describes the violation's consequences.
    pub const fn safety(name: &'static str, rule: &'static str, reason: &'static str) -> Self {
        let rule = Some(RuleId(rule));
        Self { code: Code::Registered, name, rule, class: Class::Safety, kind: Kind::Safety, reason }
    }

    /// Declares a code that ends the run, such as a missed goal. The arguments are those of [`safety`](Self::safety).
    pub const fn failure(name: &'static str, rule: &'static str, reason: &'static str) -> Self {
        Self { class: Class::Failure, kind: Kind::Liveness, ..Self::safety(name, rule, reason) }
    }

    /// Declares a code that does not end the run. The arguments are the same as for [`safety`](Self::safety).
    pub const fn warning(name: &'static str, rule: &'static str, reason: &'static str) -> Self {
        Self { class: Class::Warning, ..Self::failure(name, rule, reason) }
    }

    /// Returns the built-in codes, and then the codes that labs have registered.
    pub fn all() -> impl Iterator<Item = Self> {
        Code::ALL.iter().copied().map(Self::from).chain(registered_codes())
    }

    /// Returns the built-in or registered code with this name.
    pub fn find(name: &str) -> Option<Self> {
        Self::all().find(|code| code.name == name)
    }

    /// Creates a finding with this code at the current time. The first line of `message` says what was seen.
    pub fn finding(self, message: impl Into<String>) -> Finding {
        let mut finding = Finding::quoting(self.code, message);
        finding.kind = self.kind;
        finding.registered_code = (self.code == Code::Registered).then_some(self);
        finding.set_rule(self.rule);
        finding
    }

    /// The matching [`Code`] variant, or [`Code::Registered`] if the code is not built in.
    pub fn code(self) -> Code {
        self.code
    }

    /// The stable name of the code, such as `match-index-too-high`.
    pub fn name(self) -> &'static str {
        self.name
    }

    /// The rule that findings with this code violate. An individual finding may name a more specific rule.
    pub fn rule(self) -> Option<RuleId> {
        self.rule
    }

    /// The severity of findings with this code.
    pub fn class(self) -> Class {
        self.class
    }

    /// The kind of failure, which decides the exit code when a finding with this code ends a run.
    pub fn kind(self) -> Kind {
        self.kind
    }

    /// Explains why this code matters, and why it has its class.
    pub fn reason(self) -> &'static str {
        if self.code == Code::Registered { self.reason } else { self.code.reason() }
    }
}

impl From<Code> for CodeDefinition {
    fn from(code: Code) -> Self {
        let rule = code.rule().map(RuleId::from);
        Self { code, name: code.name(), rule, class: code.class(), kind: code.kind(), reason: "" }
    }
}

/// Accepts either a full definition, since a stored finding may come from a workspace with other labs, or just the name
/// of a known code, which is what `lab run --json` prints.
impl<'de> Deserialize<'de> for CodeDefinition {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(untagged)]
        enum Stored {
            Name(String),
            Whole { name: String, rule: Option<RuleId>, class: Class, kind: Kind, reason: String },
        }
        match Stored::deserialize(from)? {
            Stored::Name(name) => Self::find(&name).ok_or_else(|| de::Error::custom(format!("unknown code `{name}`"))),
            Stored::Whole { name, rule, class, kind, reason } => Ok(match Code::from_name(&name) {
                Some(code) => code.into(),
                None => Self { code: Code::Registered, name: intern(name), rule, class, kind, reason: intern(reason) },
            }),
        }
    }
}

impl fmt::Display for CodeDefinition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name)
    }
}
