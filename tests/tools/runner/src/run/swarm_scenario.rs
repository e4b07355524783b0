//! Converts a failed run of a swarm test into a short scenario file that fails in the same way.
//!
//! The search starts from the full generated script, which reproduces the run exactly, and tries to shorten it. Copying
//! the steps of the shrunk run is not enough: shrinking also removes delays and preemptions, which a scenario file
//! cannot do, so those steps might pass on their own. Each shorter script is therefore tried with a few seeds and
//! accepted only if it still fails. The search budget is measured in simulator operations, so the result does not
//! depend on the machine.

use std::ops::Range;

use grading::adversary::script::kept_steps;
use grading::suites::Registry;
use labsim::decision::{Kept, Kind};
use scenario_file::{Action, Script, Step};

use super::job::{Job, TestCase};
use super::paths::scenario_of;
use super::pool::Pool;
use super::pool::protocol::Task;
use super::result::{FailureSignature, Report, Run};
use super::scenario::{ScenarioFile, write};
use super::shrink::{RUN_OPERATIONS, ShrinkBudget};

/// How many additional seeds are tried for the script that has only the steps kept by the shrunk run.
const SEEDS_OF_KEPT: u64 = 16;
/// How many further seeds are tried after a step is removed, in each round of removals.
const SEEDS_OF_ROUNDS: [u64; 3] = [0, 3, 8];

/// A scenario file that fails in the same way as a run of a swarm test.
#[derive(Clone, Debug)]
pub(crate) struct SwarmScenario {
    /// The path of the file, relative to the root of the workspace.
    pub path: String,
    /// The contents of the file.
    pub script: Script,
    /// True if the failure comes after the last step, when all faults have ended and the cluster has to recover.
    pub fails_in_recovery: bool,
}

impl Pool {
    /// Writes a scenario file for a failed swarm run, and adds it to the report. `failed` is the unshrunk run. If the
    /// reported run was shrunk, the scenario is shortened within `budget`. Does nothing for other kinds of test.
    pub(crate) fn add_scenario(&mut self, report: &mut Report, failed: &Run, budget: ShrinkBudget) {
        let (job, Some(whole)) = (failed.job, failed.job.generated_script()) else { return };
        let wanted = [failed, &report.run].into_iter().filter_map(Run::failure_signature).collect();
        let mut search =
            Reduction { pool: self, job, wanted, operations_left: budget.steps, best: whole, fails_in_recovery: false };
        report.saved.iter().for_each(|saved| search.shorten(&saved.file.kept));
        let (path, script) = (scenario_of(&format!("{}-{}", job.case, job.seed)), search.best);
        let text = format!("# This fails in the same way as {job}. Copy the file to keep it.\n{script}");
        report.scenario =
            write(&path, &text).map(|()| SwarmScenario { path, script, fails_in_recovery: search.fails_in_recovery });
    }

    /// Reruns the seed of a shrunk swarm run without shrinking, and writes its scenario file if it fails. The rerun is
    /// needed because a saved run may fail even though its seed no longer does.
    pub(crate) fn add_scenario_of_seed(&mut self, report: &mut Report, budget: ShrinkBudget) {
        if let Some(whole) = self.run_isolated(report.run.job, Task::Seed).filter(|whole| whole.run.failure().is_some())
        {
            self.add_scenario(report, &whole.run, budget);
        }
    }
}

/// The search for a short script that fails like a run of a swarm test.
struct Reduction<'a> {
    pool: &'a mut Pool,
    job: Job,
    /// The failures of the original run and the shrunk run. They differ if a disk check found an earlier cause.
    wanted: Vec<FailureSignature>,
    operations_left: u64,
    /// The shortest script so far, with the seed under which it fails.
    best: Script,
    fails_in_recovery: bool,
}

impl Reduction<'_> {
    fn shorten(&mut self, kept: &Kept) {
        let kinds = Kind::all().filter(|kind| *kind != Kind::Scenario).chain(kept.kinds.iter().copied()).collect();
        let [few, whole_blocks] = [kept, &Kept { kinds, ..kept.clone() }].map(|kept| kept_steps(&self.best, kept));
        if !self.accepts(few, SEEDS_OF_KEPT) && !self.accepts(whole_blocks, SEEDS_OF_KEPT) {
            for block in blocks(&self.best).into_iter().rev() {
                self.change(0, |script| _ = script.steps.drain(block));
            }
        }
        for seeds in SEEDS_OF_ROUNDS {
            // Iterate backwards, so that steps that use a server's name are removed before the step that defines it.
            for at in (0..self.best.steps.len()).rev() {
                if !self.change(seeds, |script| _ = script.steps.remove(at)) {
                    self.simplify(at, seeds);
                }
            }
            for setting in Vec::from_iter(self.best.settings.keys().copied()) {
                self.change(seeds, |script| _ = script.settings.remove(&setting));
            }
        }
    }

    /// Tries to remove individual actions from the step at index `at`, and to submit one command instead of several.
    fn simplify(&mut self, at: usize, seeds: u64) {
        for position in (0..self.best.steps[at].actions().len()).rev() {
            let mut change = |edit: &dyn Fn(&mut Vec<Action>)| {
                self.change(seeds, |script| {
                    if let Step::Do(actions) | Step::On(_, _, actions) = &mut script.steps[at] {
                        edit(actions);
                    }
                })
            };
            _ = change(&|actions| _ = (actions.len() > 1).then(|| actions.remove(position)))
                || change(&|actions| {
                    if let Action::Give { count, .. } = &mut actions[position] {
                        *count = 1;
                    }
                });
        }
    }

    /// Edits a copy of the best script. Keeps the copy, and returns true, if it is a valid script and still fails.
    fn change(&mut self, seeds: u64, edit: impl FnOnce(&mut Script)) -> bool {
        let mut script = self.best.clone();
        edit(&mut script);
        script != self.best && self.accepts(script, seeds)
    }

    /// Runs `script` with the best script's seed, and then with seeds `0..seeds`. If it fails in a `wanted` way, makes
    /// it the best script and returns true.
    fn accepts(&mut self, mut script: Script, seeds: u64) -> bool {
        let (own, text) = (self.best.seed, script.to_string());
        let Ok(file) = ScenarioFile::new(&Registry::labs(), "trial.scenario", &text) else { return false };
        for seed in own.into_iter().chain((0..seeds).filter(|seed| Some(*seed) != own)) {
            let job = Job { case: TestCase::of_file(file), seed, ..self.job };
            let reports = (self.operations_left > 0).then(|| self.pool.run_batch(job, vec![Task::Seed])).flatten();
            // End the search if a run had to be aborted, because each such run takes seconds.
            let Some(Report { run, .. }) = reports.into_iter().flatten().find(|report| report.run.has_ended_cleanly())
            else {
                self.operations_left = 0;
                return false;
            };
            self.operations_left = self.operations_left.saturating_sub(run.stats.steps + RUN_OPERATIONS);
            if run.failure_signature().is_some_and(|signature| self.wanted.contains(&signature)) {
                script.seed = Some(seed);
                self.best = script;
                self.fails_in_recovery = run.stats.ends_in_recovery;
                return true;
            }
        }
        false
    }
}

/// Returns the positions of the steps of each block. A block ends with a `heal`.
fn blocks(script: &Script) -> Vec<Range<usize>> {
    let blocks = script.steps.split_inclusive(|step| step.actions().contains(&Action::Heal));
    blocks.scan(0, |next, block| Some(std::mem::replace(next, *next + block.len())..*next)).collect()
}

#[cfg(test)]
mod tests {
    use grading::check::{Code, Finding};

    use super::*;
    use crate::run::{Mode, Outcome, Setting};

    const SCRIPT: &str = "part 2b\nseed 9\nservers 5\nwindow 2\nwait for a leader as A\nisolate A\nheal\n\
                          wait for a leader as B\nwait 5ms\ncut from B, pause B for 1s, give B 3 commands\nheal";

    /// Simulates a program that fails if a five-server script pauses a server and submits a command. Without the
    /// script's `wait 5ms`, it fails only with seed 2. Without a command, it fails in a different way.
    fn execute(job: Job, _: Mode, _: &Task) -> Report {
        let text = job.case.file.expect("each trial has a file").script.to_string();
        let fails = text.contains("servers 5") && text.contains("pause") && (text.contains("5ms") || job.seed == 2);
        let code = if text.contains("give") { Code::TwoLeaders } else { Code::NoProgress };
        Run::new(job, if fails { Finding::new(code).into() } else { Outcome::Passed }).into()
    }

    fn shortened(kept: &Kept, operations_left: u64) -> String {
        let failed = Run::sample("swarm_2b", 9, Some(Finding::new(Code::TwoLeaders)));
        let (pool, best) = (&mut Pool::in_process(&Setting::of(1), execute), SCRIPT.parse().expect("it is a script"));
        let wanted = Vec::from_iter(failed.failure_signature());
        let mut search = Reduction { pool, job: failed.job, wanted, operations_left, best, fails_in_recovery: false };
        search.shorten(kept);
        search.best.to_string()
    }

    #[test]
    fn only_the_lines_remain_that_the_same_failure_needs() {
        let wanted =
            "version 1\npart 2b\nseed 2\nservers 5\n\nwait for a leader as B\npause B for 1s, give B a command\n";
        // With `Kept::default()`, the kept steps do not fail, so the search starts from the whole script.
        for kept in [Kept::all(), Kept::default()] {
            assert_eq!(shortened(&kept, u64::MAX), wanted);
        }
    }

    #[test]
    fn the_whole_script_remains_if_no_shorter_script_fails_within_the_budget() {
        assert_eq!(shortened(&Kept::default(), 1), SCRIPT.parse::<Script>().expect("it is a script").to_string());
    }
}
