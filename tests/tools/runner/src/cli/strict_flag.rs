//! Defines the `--strict` and `--harm` flags, which several subcommands share.

use clap::Args;
use grading::watch::Strictness;

use crate::run::strictness;

/// The flags that say which findings end a run: `--strict` and `--harm`.
#[derive(Args, Clone, Copy, Default)]
pub(super) struct StrictFlag {
    /// Treat warnings as failures. With =CODE, only warnings with that code fail the run [default: LAB_STRICT]
    #[arg(long, value_name = "CODE", num_args = 0..=1, require_equals = true, default_missing_value = "1",
        value_parser = strictness::parse)]
    pub(super) strict: Option<Strictness>,
    /// Continue after a safety violation until it causes harm: a lost committed command, two leaders in one term, or a
    /// wrong answer to a client. The `run` command also searches other runs for harm
    #[arg(long, conflicts_with = "strict")]
    pub(super) harm: bool,
}

impl StrictFlag {
    /// Returns the strictness that `--strict` or `--harm` sets, or else the one from `LAB_STRICT`.
    pub(super) fn strictness(self) -> Result<Strictness, String> {
        self.or_recorded(Strictness::Lenient)
    }

    /// Returns the strictness for repeating an earlier run. The flags take precedence, followed by that run's
    /// `recorded` setting unless it is lenient, and finally `LAB_STRICT`.
    pub(super) fn or_recorded(self, recorded: Strictness) -> Result<Strictness, String> {
        let recorded = Some(recorded).filter(|recorded| *recorded != Strictness::Lenient);
        self.strict
            .or(self.harm.then_some(Strictness::UntilHarm))
            .or(recorded)
            .map_or_else(strictness::from_environment, Ok)
    }
}
