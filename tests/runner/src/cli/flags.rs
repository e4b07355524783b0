//! Defines the command-line flags that several subcommands share.

use clap::Args;
use grading::watch::Strictness;

use crate::run::strictness;

/// The `--strict` flag, which turns warnings into failures.
#[derive(Args, Clone, Copy, Default)]
pub(super) struct StrictFlag {
    /// Fail a run at its first warning, or at the first with this code [default: LAB_STRICT]
    #[arg(long, value_name = "CODE", num_args = 0..=1, require_equals = true, default_missing_value = "1",
        value_parser = strictness::parse)]
    pub(super) strict: Option<Strictness>,
}

impl StrictFlag {
    /// Returns the strictness that `--strict` sets, or else the one from `LAB_STRICT`.
    pub(super) fn strictness(self) -> Result<Strictness, String> {
        self.or_recorded(Strictness::Lenient)
    }

    /// Returns which warnings fail a saved run. `--strict` decides first, then the setting `recorded` with the run
    /// unless it is lenient, then `LAB_STRICT`.
    pub(super) fn or_recorded(self, recorded: Strictness) -> Result<Strictness, String> {
        let recorded = Some(recorded).filter(|recorded| *recorded != Strictness::Lenient);
        self.strict.or(recorded).map_or_else(strictness::from_environment, Ok)
    }
}
