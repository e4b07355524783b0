//! Implements `lab debug`, which opens a run in a debugger.

use std::process::ExitCode;

use clap::Args;
use grading::suites::Registry;

use super::run_selector::{RunSelector, SelectedRun};
use super::{exit_code, print, with_own_code, workspace};
use crate::debug::launch::{self, Debugger};
use crate::debug::stops::{At, Stops, Timeline};
use crate::debug::{check_system, latest_failure, moments};
use crate::report::{self, Style};
use crate::run::{Report, own_test};

/// Open a run in gdb or lldb, at the line that its report marks.
///
/// Without a test or a file, this opens the most recent failure. In the debugger, `lab next` and `lab back` move between
/// the lines of the story, `lab print state.log` prints a field behind a lock guard, `lab bt` lists the frames in your
/// code, and `lab threads` lists the simulated threads.
#[derive(Args)]
#[command(mut_arg("what", |what| what.required(false).default_value("").hide_default_value(true)))]
pub(super) struct Debug {
    #[command(flatten)]
    run: RunSelector,
    /// Stop at a story line (line:2), an event number (event:120) or a virtual time (1.5s, 250ms) instead
    #[arg(long, value_name = "MOMENT")]
    at: Option<At>,
    /// The debugger to start [default: the one that is installed]
    #[arg(long, value_enum)]
    debugger: Option<Debugger>,
    /// Only write the program and the scripts to target/lab/debug, for an editor
    #[arg(long, conflicts_with = "debugger")]
    prepare: bool,
    /// Run under a debugger, and stop at the moment with this index (internal)
    #[arg(long, hide = true)]
    stop: Option<usize>,
    /// Further arguments for the debugger
    #[arg(last = true, index = 2, value_name = "ARGUMENT")]
    debugger_arguments: Vec<String>,
}

impl Debug {
    pub(super) fn execute(mut self, registry: &Registry) -> Result<ExitCode, String> {
        if let Some(stop) = self.stop {
            return Ok(replay(&self.run.choose(registry)?, stop));
        }
        check_system(std::env::consts::OS)?;
        with_own_code()?;
        let root = workspace()?;
        let debugger = (!self.prepare).then(|| Debugger::find(self.debugger)).transpose()?;
        if self.run.what.is_empty() {
            let arguments = latest_failure::arguments()?;
            self.run = shlex::split(&arguments).and_then(RunSelector::parse).ok_or(latest_failure::NO_FAILURE)?;
            eprintln!("note: the most recent failure is {arguments}");
        }

        let run = self.run.choose(registry)?;
        let ((report, record), visits) = moments::collect(None, || run.recorded());
        if let Some(difference) = misfit(&report) {
            eprintln!(
                "warning: {} no longer matches the code: {difference}; rerun the test to save a new file",
                self.run.what
            );
        }
        let stops = match &record {
            Some(record) => Timeline { report: &report, record, visits: &visits }.stops(self.at)?,
            None if self.at.is_some() => {
                return Err("this run hangs or crashes, so it cannot be recorded; omit --at".to_owned());
            }
            None => Stops::default(),
        };
        let arguments = [own_test::prefix(), vec!["debug".to_owned()], self.run.arguments(&run)].concat();
        let folder = launch::prepare(&root, &arguments, &stops)?;
        let Some(debugger) = debugger else { return Ok(ExitCode::SUCCESS) };
        let started = plumbing::cargo::hand_over(debugger.command(&folder).args(&self.debugger_arguments));
        started.map_err(|error| format!("cannot start the debugger: {error}"))
    }
}

fn replay(run: &SelectedRun, stop: usize) -> ExitCode {
    let ((report, _), _) = moments::collect(Some(stop), || run.record_here());
    print(&report::full_report(&report, Style::default()));
    print(&format!("the run ended with hash {:016x}\n", report.run.stats.hash));
    exit_code(report.run.kind())
}

/// Says how the replay of a `.run` file differs from the run that was saved.
fn misfit(report: &Report) -> Option<String> {
    let file = &report.saved.as_ref()?.file;
    let has_changed = file.hash != report.run.stats.hash && file.removed == 0;
    file.first_mismatch(&report.run.decisions.story)
        .or_else(|| has_changed.then(|| "the replay diverges from the saved run".to_owned()))
}
