//! The flags that several commands have.

use clap::Args;
use grading::watch::Strictness;

use crate::run::strictness;

/// `--strict`.
#[derive(Args, Clone, Copy, Default)]
pub(super) struct StrictFlag {
    /// A warning ends its run and fails it: each warning, or those with this code [default: LAB_STRICT]
    #[arg(long, value_name = "CODE", num_args = 0..=1, require_equals = true, default_missing_value = "1",
        value_parser = strictness::parse)]
    pub(super) strict: Option<Strictness>,
}

impl StrictFlag {
    /// The strictness of the flag, or else of the variable.
    pub(super) fn strictness(self) -> Result<Strictness, String> {
        self.or_recorded(Strictness::Lenient)
    }

    /// The strictness of the flag, or else of a record that was strict, or else of the variable.
    pub(super) fn or_recorded(self, recorded: Strictness) -> Result<Strictness, String> {
        let recorded = Some(recorded).filter(|recorded| *recorded != Strictness::Lenient);
        self.strict.or(recorded).map_or_else(strictness::from_environment, Ok)
    }
}
