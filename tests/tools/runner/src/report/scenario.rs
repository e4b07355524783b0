//! Formats scenario files for reports and HTML pages.
//!
//! The report for a failed swarm run lists the steps of its scenario. An HTML page embeds a scenario that reproduces
//! its run, so that the page can offer a variant in which one message is dropped or delayed.

use scenario_file::{Script, Setting};
use serde::Serialize;

use crate::run::sources::quoted;
use crate::run::{Job, Report, SwarmScenario, strictness};

/// A report lists the steps of a swarm run's scenario only if there are at most this many.
const STEPS_MAX: usize = 12;

/// Returns the command that plays the scenario file of a failed swarm run. If no file was written, returns the command
/// that prints all steps of the run's seed.
pub(crate) fn command(report: &Report) -> Option<String> {
    let job = report.run.job;
    match &report.scenario {
        Some(scenario) => Some(format!("cargo lab run {}{}", quoted(&scenario.path), strictness::flag(job.strictness))),
        None => job.generated_script().map(|_| format!("cargo lab scenario {job}")),
    }
}

/// Lists the settings and the steps of a swarm run's scenario file. Returns nothing if there are too many steps.
pub(super) fn steps(report: &Report) -> Vec<String> {
    let short = report.scenario.as_ref().filter(|scenario| scenario.script.steps.len() <= STEPS_MAX);
    let Some(SwarmScenario { script, fails_in_recovery, .. }) = short else { return Vec::new() };
    let mut settings = Script::default();
    settings.settings = script.settings.clone();
    settings.settings.insert(Setting::Servers, script.servers() as u64);
    let settings = Vec::from_iter(settings.to_string().lines().skip(1)).join(", ");
    // The report's story describes the shrunk run, whose times and servers may differ from this scenario's.
    let mut lines = vec![format!("another run fails in the same way, with `{settings}`:")];
    lines.extend(script.steps.iter().map(ToString::to_string));
    if script.steps.is_empty() {
        lines.push("(no statements are needed)".to_owned());
    } else if *fails_in_recovery {
        lines.push("(then all faults end and the cluster must recover)".to_owned());
    }
    lines
}

/// The data from which an HTML page builds a scenario file that drops or delays one of the run's messages.
#[derive(Serialize)]
#[serde(untagged)]
pub(super) enum WhatIf {
    /// A scenario file that reproduces the run, split at the point where the page inserts its step.
    Lines { before: String, after: String },
    /// The command that opens the unshrunk run. A scenario file cannot refer to the messages of a shrunk run, because
    /// they differ from the messages that the seed produces.
    Shrunk { whole: String },
}

impl WhatIf {
    pub(super) fn of(report: &Report) -> Self {
        let job @ Job { case, seed, strictness } = report.run.job;
        if report.saved.is_some() {
            return Self::Shrunk { whole: format!("cargo lab replay {job}{} --open", strictness::flag(strictness)) };
        }
        let Some(file) = case.file else {
            return Self::Lines { before: format!("test {case}\nseed {seed}\n"), after: String::new() };
        };
        let mut head = file.script.clone();
        head.seed = Some(seed);
        let after = head.steps.drain(..).map(|step| format!("{step}\n")).collect();
        Self::Lines { before: head.to_string(), after }
    }
}
