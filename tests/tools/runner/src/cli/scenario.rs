//! Implements `lab scenario`, which prints the scenario that a run follows. The run must come from a scenario file or a
//! swarm test.

use std::process::ExitCode;

use clap::Args;
use grading::suites::Registry;

use super::print;
use super::run_selector::RunSelector;

/// Print a saved run, or the run that a swarm test generates from a seed, as a scenario file.
#[derive(Args)]
pub(super) struct ScenarioCommand {
    #[command(flatten)]
    run: RunSelector,
}

impl ScenarioCommand {
    pub(super) fn execute(self, registry: &Registry) -> Result<ExitCode, String> {
        let job = self.run.choose(registry)?.job;
        let mut script = job.case.file.map(|file| file.script.clone()).or(job.generated_script()).ok_or_else(|| {
            format!(
                "{} is written in Rust and has no scenario file; specify a swarm test, as in `cargo lab scenario \
                 swarm_{} --seed {}`",
                job.case, job.case.test.part.name, job.seed
            )
        })?;
        script.seed = Some(job.seed);
        print(&script.to_string());
        Ok(ExitCode::SUCCESS)
    }
}
