//! A failed run once more, in a process that makes no other run.
//!
//! A report has the command that runs its seed again. The run repeats only if nothing but the seed
//! has decided it, and no earlier run of the process has left something behind.
//!
//! Boundary: makes one more run of a seed, and compares the two. The wording is in `report`.

use std::path::PathBuf;
use std::time::Duration;

use super::once::run_once;
use super::result::{Mode, RunResult};
use super::supervisor::{Limits, Pass, Patience, Setting, results};
use super::sweep::{Job, Jobs};
use super::twice::{are_same, end_of, has_ended};
use grading::check::Kind;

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
    again(result, |job| run_alone(job, limits, program))
}

/// The same in this process.
pub(super) fn again_here(result: RunResult) -> RunResult {
    again(result, |job| Some(run_once(job.test, job.seed, Mode::Recorded)))
}

/// A run that damaged its process is not made again: many of these take seconds.
fn again(result: RunResult, record: impl FnOnce(Job) -> Option<RunResult>) -> RunResult {
    if !has_ended(&result) {
        return result;
    }
    match record(result.job()) {
        Some(again) => explained(result, again),
        None => result,
    }
}

/// A failed run with the findings of its recorded rerun. That is the same run, but it may end
/// earlier: there every promise is checked against the disk, so a broken one is found when it is
/// made.
pub(super) fn explained(first: RunResult, again: RunResult) -> RunResult {
    if are_same(&first, &again) {
        return RunResult { story: again.story, page: again.page, caused_by: again.caused_by, ..first };
    }
    if is_cause(&again, &first) {
        let symptom = symptom(&again, &first);
        let RunResult { wall, cpu, output, .. } = first;
        return RunResult { symptom, wall, cpu, output, ..again };
    }
    let alone = match (&again.broken, &first.broken) {
        (one, two) if one == two => "it fails in the same way after other steps".to_owned(),
        _ => end_of(&again).to_owned(),
    };
    RunResult { alone: Some(alone), ..first }
}

/// True if a check of the disks has found a broken promise in `again`, before `first` failed.
pub(super) fn is_cause(again: &RunResult, first: &RunResult) -> bool {
    again.elapsed < first.elapsed && is_of_disks(again)
}

pub(super) fn is_of_disks(run: &RunResult) -> bool {
    run.broken.as_ref().is_some_and(|broken| broken.kind == Kind::PromisedBeforePersisted)
}

/// The rule that `first` broke and when, if its cause breaks another one.
pub(super) fn symptom(cause: &RunResult, first: &RunResult) -> Option<(&'static str, Duration)> {
    let rule = |run: &RunResult| run.broken.as_ref()?.rule;
    rule(first).filter(|own| Some(*own) != rule(cause)).map(|own| (own, first.elapsed))
}

#[cfg(test)]
mod tests {
    use super::*;
    use grading::suites::{Registry, find};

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
