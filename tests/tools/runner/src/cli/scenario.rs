//! Implements `lab scenario`, which prints the scenario that a run follows. The run must come from a scenario file or a
//! swarm test.

use std::process::ExitCode;

use clap::Args;
use grading::adversary::script::kept_steps;
use grading::suites::Registry;

use super::print;
use super::run_selector::{RunSelector, SelectedRun};

/// Print the scenario of a swarm test's seed, or the statements that a saved run of a swarm test or scenario keeps.
#[derive(Args)]
pub(super) struct ScenarioCommand {
    #[command(flatten)]
    run: RunSelector,
}

impl ScenarioCommand {
    pub(super) fn execute(self, registry: &Registry) -> Result<ExitCode, String> {
        if self.run.strict.harm || self.run.strict.strict.is_some() {
            eprintln!(
                "warning: --strict and --harm do not affect a scenario file; pass them to `cargo lab run` instead"
            );
        }
        let SelectedRun { job, saved } = self.run.choose(registry)?;
        let mut script = job.case.file.map(|file| file.script.clone()).or(job.generated_script()).ok_or_else(|| {
            format!(
                "{} is written in Rust and has no scenario file; specify a swarm test, as in `cargo lab scenario \
                 swarm_{} --seed {}`",
                job.case, job.case.test.part.name, job.seed
            )
        })?;
        if let Some(saved) = saved {
            script = kept_steps(&script, &saved.file.kept);
            eprintln!(
                "note: these are the statements that {} keeps; a scenario cannot select delays or preemptions, so its \
                 run differs and may pass",
                saved.path
            );
        }
        script.seed = Some(job.seed);
        print(&script.to_string());
        Ok(ExitCode::SUCCESS)
    }
}
