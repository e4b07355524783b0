//! A failed run once more, in a process that makes no other run.
//!
//! A report has the command that runs its seed again. The run repeats only if nothing but the seed
//! has decided it, and no earlier run of the process has left something behind.
//!
//! A run of an adversary plays a dozen scenarios, and most mistakes need only one of them. So each
//! is first played alone, and the shortest run that breaks the same rule is reported.
//!
//! Boundary: makes more runs of one seed, and chooses the one to report. The wording is in
//! `report`.

use std::ops::ControlFlow;
use std::path::PathBuf;

use super::once::{Mode, RunResult, run_once};
use super::supervisor::{Limits, Pass, Patience, Setting, results, supervise};
use super::sweep::{Job, Jobs};
use super::twice::{are_same, end_of, has_ended};
use crate::report;
use grading::check::{Broken, Kind};

/// The most steps that are spent on single scenarios. That is a second or two; all scenarios of a
/// correct Raft take a tenth of it.
const STEPS_MAX: u64 = 20_000_000;

/// One run, with its story, made by a process of `program`, or of this one, that makes no other.
/// None if no process can be started, or the machine does not let the run finish.
pub fn run_alone(job: Job, limits: Limits, program: Option<PathBuf>) -> Option<RunResult> {
    let setting = Setting { workers: 1, mode: Mode::Recorded, limits, shows_output: false, program };
    let made = results(&Pass::default(), &mut Patience::default(), &Jobs::from_iter([job]), &setting, |_, _| {});
    made.ok()?.pop().filter(|run| run.unknown.is_none())
}

/// The given simulated run, with its story, and with its result in a process of its own if that
/// differs. Runs are made by `program`, if that is not this one.
pub fn again_alone(result: RunResult, limits: Limits, program: Option<PathBuf>) -> RunResult {
    // Its thread cannot be ended, which does no harm in a process of its own.
    let is_outside = result.broken.as_ref().is_some_and(|broken| broken.rule == Some("OutsideWorld"));
    if is_outside && result.abandoned && result.has_record() {
        return match run_alone(result.job(), limits, program).filter(|again| again.broken == result.broken) {
            Some(RunResult { story, page, .. }) => RunResult { story, page, ..result },
            None => result,
        };
    }
    let workers = std::thread::available_parallelism().map_or(1, usize::from);
    let setting = Setting { workers, mode: Mode::Simulated, limits, shows_output: false, program: program.clone() };
    // If no process can be started, there is no new result.
    let make = |jobs: &Jobs, each: Each| supervise(jobs, &setting, |_, _| {}, each).unwrap_or_default();
    again(result, make, |job| run_alone(job, limits, program))
}

/// The same in this process.
pub(super) fn again_here(result: RunResult) -> RunResult {
    let make = |jobs: &Jobs, each: Each| {
        let _ = jobs.iter().map(|job| run_once(job.test, job.seed, Mode::Simulated)).try_for_each(each);
    };
    again(result, make, |job| Some(run_once(job.test, job.seed, Mode::Recorded)))
}

/// Takes in results in the order of their jobs, until it breaks.
type Each<'a> = &'a mut dyn FnMut(RunResult) -> ControlFlow<()>;

/// A run that damaged its process is not made again: many of these take seconds.
fn again(
    result: RunResult,
    make: impl FnOnce(&Jobs, Each),
    record: impl FnOnce(Job) -> Option<RunResult>,
) -> RunResult {
    if !has_ended(&result) {
        return result;
    }
    let result = shortest(result, make);
    match record(result.job()) {
        Some(again) => explained(result, again),
        None => result,
    }
}

/// The shortest of a failed run and those of its single scenarios that fail for the same reason.
/// `make` makes runs and hands over their results in order.
fn shortest(whole: RunResult, make: impl FnOnce(&Jobs, Each)) -> RunResult {
    // The first line of its faults describes the cluster; the next one is the first scenario.
    if whole.test.setup.only.is_some() || whole.faults.len() < 2 {
        return whole;
    }
    let alone = (0..whole.test.scenarios().len() as u64).map_while(|number| whole.test.only(number).ok());
    let jobs = Jobs::from_iter(alone.map(|test| Job { test, seed: whole.seed }));
    let mut found: Option<RunResult> = None;
    let mut steps = 0;
    make(&jobs, &mut |run| {
        steps += run.steps;
        // A run that damaged its process has taken seconds, and the next one may as well.
        let is_dear = !has_ended(&run) || steps > STEPS_MAX;
        let is_shorter = found.as_ref().map_or(run.elapsed <= whole.elapsed, |found| run.elapsed < found.elapsed);
        if is_shorter && has_ended(&run) && report::are_alike(&whole, &run) {
            found = Some(run);
        }
        if is_dear { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    });
    match found {
        Some(run) => RunResult { whole: Some(whole.elapsed), ..run },
        None => whole,
    }
}

/// A failed run with the findings of its recorded rerun. That is the same run, but it may end
/// earlier: there every promise is checked against the disk, so a broken one is found when it is
/// made.
pub(super) fn explained(first: RunResult, again: RunResult) -> RunResult {
    if are_same(&first, &again) {
        return RunResult { story: again.story, page: again.page, caused_by: again.caused_by, ..first };
    }
    let is_cause = |broken: &Broken| broken.kind == Kind::PromisedBeforePersisted;
    if again.elapsed < first.elapsed && again.broken.as_ref().is_some_and(is_cause) {
        let is_other = |broken: &&Broken| again.broken.as_ref().is_some_and(|cause| cause.rule != broken.rule);
        let symptom = first.broken.as_ref().filter(is_other);
        let symptom = symptom.and_then(|broken| broken.rule.map(|rule| (rule, first.elapsed)));
        let RunResult { whole, wall, cpu, output, .. } = first;
        return RunResult { symptom, whole, wall, cpu, output, ..again };
    }
    let alone = match (&again.broken, &first.broken) {
        (one, two) if one == two => "it fails in the same way after other steps".to_owned(),
        _ => end_of(&again).to_owned(),
    };
    RunResult { alone: Some(alone), ..first }
}

#[cfg(test)]
mod tests {
    use super::*;
    use grading::suites::{Registry, find};
    use std::time::Duration;

    const SECOND: Duration = Duration::from_secs(1);

    /// A run of this test that broke a rule after this number of seconds.
    fn red(job: Job, rule: &'static str, seconds: u32) -> RunResult {
        let broken = Some(Broken::new(Kind::Safety, rule, "it did"));
        let faults = vec!["5 servers".to_owned(), "scenario 9".to_owned()];
        RunResult { broken, elapsed: seconds * SECOND, faults, steps: 1000, ..RunResult::empty(job, Mode::Simulated) }
    }

    /// The test that is reported if its scenarios, from the first on, end like this; and how many
    /// of them were played.
    fn reported(whole: RunResult, ends: &[(&'static str, u32)]) -> (&'static str, Option<Duration>, usize) {
        let mut made = 0;
        let result = shortest(whole, |jobs, each| {
            assert!(jobs.iter().all(|job| job.seed == 7));
            for (job, (rule, seconds)) in jobs.iter().zip(ends) {
                made += 1;
                let run = red(job, rule, *seconds);
                let run = if *rule == "Economy" { RunResult { by_machine: true, ..run } } else { run };
                if each(run).is_break() {
                    return;
                }
            }
        });
        (result.test.name, result.whole, made)
    }

    #[test]
    fn the_shortest_scenario_that_breaks_the_same_rule_is_reported() {
        let job = Job { test: find("adversary_2b").expect("it is there"), seed: 7 };
        let whole = || red(job, "Leaders.4", 6);
        let ends = [("Leaders.3", 1), ("Leaders.4", 3), ("Leaders.4", 2), ("Leaders.4", 2)];
        assert_eq!(reported(whole(), &ends), ("adversary_2b --only 2", Some(6 * SECOND), 4));
        // None fails in the same way, or none sooner.
        assert_eq!(reported(whole(), &[("Leaders.3", 1), ("Leaders.4", 7)]), (job.test.name, None, 2));
        // Runs that take seconds of the machine's time are not tried a dozen times.
        let ends = [("Leaders.4", 4), ("Economy", 1), ("Leaders.4", 2)];
        assert_eq!(reported(whole(), &ends), ("adversary_2b --only 0", Some(6 * SECOND), 2));
        // It failed before the first scenario began, and a single scenario is not many.
        let early = RunResult { faults: vec!["5 servers".to_owned()], ..whole() };
        assert_eq!(reported(early, &ends), (job.test.name, None, 0));
        let only = Job { test: job.test.only(1).expect("it has more"), ..job };
        assert_eq!(reported(red(only, "Leaders.4", 6), &ends), (only.test.name, None, 0));
    }

    #[test]
    fn a_scenario_is_played_alone_and_earns_nothing() {
        let whole = find("adversary_2b").expect("it is there");
        let names = whole.scenarios();
        assert_eq!((names.len(), names[0], names[3]), (12, "figure 8", "stale reply"));
        let alone = whole.only(3).expect("it has that many");
        assert!(std::ptr::eq(alone, whole.only(3).expect("it has that many")), "it is made once");
        assert_eq!((alone.name, alone.points, alone.must_see.len()), ("adversary_2b --only 3", 0, 0));
        assert!(Registry::labs().find(alone.name).is_some_and(|test| std::ptr::eq(test, alone)));

        let [run, again, all] = [alone, alone, whole].map(|test| run_once(test, 5, Mode::Simulated));
        assert_eq!(run.broken, None);
        assert_eq!(run.hash, again.hash);
        // The cluster and the scenario are as in the whole run. The heal test follows.
        assert!(run.faults[2].ends_with("heal test"), "{:?}", run.faults);
        assert_eq!(run.faults[0], all.faults[0]);
        let without_time = |line: &String| line.split_once(' ').map(|(_, rest)| rest.to_owned());
        assert!(all.faults.iter().any(|line| without_time(line) == without_time(&run.faults[1])), "{:?}", run.faults);
        assert!(run.faults[1].contains(" scenario 3, stale reply: "), "{:?}", run.faults);
        assert!(run.elapsed < all.elapsed / 2, "{:?} of {:?}", run.elapsed, all.elapsed);
    }
}
