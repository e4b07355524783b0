//! A failed run once more, in a process that makes no other run.
//!
//! A report has the command that runs its seed again. The run repeats only if nothing but the seed
//! has decided it, and no earlier run of the process has left something behind.
//!
//! The wording is in `report`.

use std::path::PathBuf;
use std::time::Duration;

use super::result::{Mode, Run, RunResult};
use super::supervisor::{FailFast, Limits, Pass, Setting, results};
use super::sweep::{Job, Jobs};
use super::twice::{are_same, end_of, has_ended};
use grading::check::{Kind, Rule};
use grading::watch::Strictness;

impl Run {
    /// One run, with its story, made by a process of `program`, or of this one, that makes no other.
    /// None if no process can be started, or the machine does not let the run finish.
    pub fn alone(job: Job, strictness: Strictness, limits: Limits, program: Option<PathBuf>) -> Option<Self> {
        let setting = Setting { workers: 1, mode: Mode::Recorded, limits, shows_output: false, program };
        let made =
            results(&Pass::of(strictness), &mut FailFast::default(), &Jobs::from_iter([job]), &setting, |_, _| {});
        made.ok()?.pop().filter(|run| run.unknown.is_none())
    }

    /// This simulated run for a report: with its story, and with its result in a process of its own if that differs.
    /// The run is made again by `program`, if that is not this one.
    #[must_use]
    pub fn again_alone(self, limits: Limits, program: Option<PathBuf>) -> Self {
        // Its thread cannot be ended, which does no harm in a process of its own.
        let is_outside = self.finding.as_ref().is_some_and(|finding| finding.rule == Some(Rule::OutsideWorld));
        if is_outside && self.abandoned && self.has_record() {
            let again = Self::alone(self.job(), self.strictness, limits, program);
            return match again.filter(|again| again.broken == self.broken) {
                Some(again) => self.with_story_of(again),
                None => self,
            };
        }
        self.again(|job, strictness| Self::alone(job, strictness, limits, program))
    }

    /// As [`again_alone`](Self::again_alone), in this process.
    pub(super) fn again_here(self) -> Self {
        self.again(|job, strictness| Some(Self::once(job, Mode::Recorded, strictness)))
    }

    /// A run that damaged its process is not made again: many of these take seconds.
    fn again(self, record: impl FnOnce(Job, Strictness) -> Option<Self>) -> Self {
        match has_ended(&self).then(|| record(self.job(), self.strictness)).flatten() {
            Some(again) => self.explained_by(again),
            None => self,
        }
    }

    /// A failed run with the findings of its recorded rerun. That is the same run, but it may end
    /// earlier: there every promise is checked against the disk, so a broken one is found when it is
    /// made.
    fn explained_by(mut self, mut again: Self) -> Self {
        if are_same(&self, &again) {
            self.caused_by = again.caused_by.take();
            return self.with_story_of(again);
        }
        if is_cause(&again, &self) {
            again.symptom = symptom(&again, &self);
            (again.wall, again.cpu, again.output) = (self.wall, self.cpu, self.result.output);
            return again;
        }
        let is_alike = again.broken == self.broken;
        self.result.alone =
            Some(if is_alike { "it fails in the same way after other steps".to_owned() } else { end_of(&again) });
        self
    }

    fn with_story_of(mut self, again: Self) -> Self {
        (self.story, self.page) = (again.result.story, again.result.page);
        self
    }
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
    use crate::run::run_once;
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
