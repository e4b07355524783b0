//! Decides which tests each round runs, and in what order, to find out what the student should work on next.
//!
//! The *current part* is the first unfinished one. A part is finished once it has passed its handout steps and a graded
//! run. Regrading every finished part after each save would take minutes, so a round does the following instead:
//!
//! 1. It runs the steps of the finished parts with a small sample of seeds.
//! 2. It runs the current part's steps, followed by its tests, and reports the first failure.
//! 3. It runs the tests of the finished parts with one seed each. If a test fails, that failure is shown instead.
//!
//! A finished part is rerun only if one of the crates that it uses has changed, or if there is new evidence against it.
//! After a change, it is only *rechecked*, and has no points until it is graded again. A round leaves that to `lab run`,
//! whose result it then takes over.
//!
//! A violation that the student has chosen to skip does not stop a round. It remains listed as unfixed until it no
//! longer occurs in a full run of the part's steps or graded tests, whichever it was skipped in. Such a part is therefore
//! graded again whenever the student finishes a part, and before the course is reported as complete.

use crate::memory::{Grade, Memory, Scope, SkippedViolation};
use crate::message::PartState;

const WARNINGS_SHOWN: usize = 3;

/// The information about one part that is needed to plan a round.
#[derive(Clone, Debug)]
pub struct Stage {
    /// The part's name, such as `2b`.
    pub name: String,
    /// The path of the part's handout.
    pub page: String,
    /// The names of all parts that this part builds on, directly or not.
    pub needs: Vec<String>,
    /// True if the part is a bonus.
    pub is_bonus: bool,
    /// A digest of the sources, seeds, points and strictness that can affect the part's grade.
    pub digest: String,
    /// A digest of the part's saved runs, and of the failures that other commands have seen with the same sources.
    pub evidence: String,
}

impl Stage {
    /// Returns a digest of everything that a brief check of the part depends on.
    fn checked(&self) -> Option<String> {
        Some(format!("{}{}", self.digest, self.evidence))
    }
}

/// How many seeds of each test are run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Depth {
    /// Only the first seeds are run.
    Sample,
    /// All the seeds that grading uses are run.
    Graded,
}

/// A failed run.
#[derive(Debug)]
pub struct Failed<R> {
    /// The name of the step or the test.
    pub test: String,
    /// The seed of the run.
    pub seed: u64,
    /// The run's result, from which the failure report is built.
    pub run: R,
}

/// Runs the tests that [`follow`] selects, and displays the results.
pub trait Examiner {
    /// The result of a failed run.
    type Run;

    /// Returns true if the student has started implementing this part.
    fn is_begun(&mut self, stage: &Stage) -> bool;

    /// Returns true if `lab run` has graded the part as it is now, so that [`Depth::Graded`] has a result at once.
    fn has_grading(&mut self, stage: &Stage) -> bool;

    /// Runs the part's steps in their order.
    ///
    /// # Errors
    ///
    /// Returns the first run that fails.
    fn run_steps(&mut self, stage: &Stage, depth: Depth) -> Result<(), Failed<Self::Run>>;

    /// Runs the part's tests, beginning with the test and seed `first`. Also repeats the runs of [`Stage::evidence`].
    ///
    /// # Errors
    ///
    /// Returns the first run that fails.
    fn run_tests(
        &mut self,
        stage: &Stage,
        depth: Depth,
        first: Option<(String, u64)>,
    ) -> Result<Grade, Failed<Self::Run>>;

    /// Returns the skipped violations that have occurred since the last call, each with the run in which it occurred.
    fn take_skipped_violations(&mut self) -> Vec<SkippedViolation>;

    /// Announces that the current part in `parts` is about to be graded, which may take minutes.
    fn announce_grading(&mut self, parts: Vec<(String, PartState)>);

    /// Displays a result: the state of each part, notes for the student, and the failed run, if any.
    fn show(&mut self, parts: Vec<(String, PartState)>, notes: Vec<String>, failed: Option<Self::Run>);
}

/// Runs the tests of one round, starting at the part named `chosen`, or at the first part by default.
pub fn follow(stages: &[Stage], chosen: Option<&str>, memory: &mut Memory, examiner: &mut impl Examiner) {
    let chosen = stages.iter().position(|stage| Some(&*stage.name) == chosen);
    let mut walk = Walk { stages, chosen, memory, examiner, passed: Vec::new(), skipped: Vec::new() };
    match walk.advance() {
        Ok(()) => walk.show(None),
        Err(stop) => {
            let at = stop.at;
            walk.show(Some(stop));
            walk.passed.retain(|passed| *passed < at);
            if let Err(earlier) = walk.check_again(Depth::Sample) {
                walk.show(Some(earlier));
            }
        }
    }
}

/// A failure that stopped a round.
struct Stop<R> {
    /// The index of the part.
    at: usize,
    was_done: bool,
    run: R,
}

struct Walk<'a, E> {
    stages: &'a [Stage],
    chosen: Option<usize>,
    memory: &'a mut Memory,
    examiner: &'a mut E,
    /// The parts that the student has finished, which must keep passing.
    passed: Vec<usize>,
    /// The parts that this round skipped because the student has moved on without them.
    skipped: Vec<usize>,
}

impl<E: Examiner> Walk<'_, E> {
    /// Checks each part in order, until a run fails.
    fn advance(&mut self) -> Result<(), Stop<E::Run>> {
        for (at, stage) in self.stages.iter().enumerate() {
            let known = self.memory.of(&stage.name);
            if self.is_left_out(at) {
                self.skipped.push(at);
            } else if known.graded.is_some() || self.is_before_chosen(at) {
                if known.sampled != stage.checked() {
                    // A skipped violation in a step counts as fixed only if the step passes with every seed.
                    let has_skipped_step = known.skipped.iter().any(|entry| entry.scope == Scope::Steps);
                    self.run_steps(at, if has_skipped_step { Depth::Graded } else { Depth::Sample })?;
                }
                self.passed.push(at);
            } else {
                self.run_steps(at, Depth::Graded)?;
                self.run_tests(at, Depth::Graded)?;
                self.check_again(Depth::Graded)?;
                self.passed.push(at);
            }
        }
        self.check_again(Depth::Sample)?;
        self.check_again(Depth::Graded)
    }

    fn is_before_chosen(&self, at: usize) -> bool {
        self.chosen.is_some_and(|chosen| at < chosen)
    }

    fn is_left_out(&mut self, at: usize) -> bool {
        let stage = &self.stages[at];
        match self.chosen {
            Some(chosen) if at <= chosen => at < chosen && !self.stages[chosen].needs.contains(&stage.name),
            _ if self.memory.of(&stage.name).graded.is_some() && !stage.is_bonus => false,
            _ if stage.is_bonus => !self.examiner.is_begun(stage),
            // Choosing a part also selects the later parts that depend on it.
            Some(chosen) if stage.needs.contains(&self.stages[chosen].name) => false,
            _ => self.alternative(at).is_some_and(|later| self.examiner.is_begun(&self.stages[later])),
        }
    }

    /// Returns the next non-bonus part that does not depend on the part at index `at`.
    fn alternative(&self, at: usize) -> Option<usize> {
        let is_independent = |later: &Stage| !later.is_bonus && !later.needs.contains(&self.stages[at].name);
        (at + 1..self.stages.len()).find(|later| is_independent(&self.stages[*later]))
    }

    /// Reruns the tests of the finished parts, unless they have already passed with the same sources and evidence. A
    /// part with a skipped violation in its tests is checked at `depth_if_skipped`.
    fn check_again(&mut self, depth_if_skipped: Depth) -> Result<(), Stop<E::Run>> {
        for at in self.passed.clone() {
            let stage = &self.stages[at];
            let known = self.memory.of(&stage.name);
            if known.graded.as_ref() == Some(&stage.digest) && known.sampled == stage.checked() {
                continue;
            }
            let depth = if self.is_before_chosen(at) && known.graded.is_none() {
                Depth::Sample // A part is not finished without all the seeds of its steps.
            } else if self.examiner.has_grading(stage) {
                Depth::Graded
            } else if known.skipped.iter().any(|entry| entry.scope == Scope::Tests) && !self.is_before_chosen(at) {
                depth_if_skipped
            } else {
                Depth::Sample
            };
            if depth == Depth::Graded || known.sampled != stage.checked() {
                self.run_tests(at, depth)?;
            }
        }
        Ok(())
    }

    /// A finished part stays done even if one of its steps fails. Every round runs those steps anyway, so a short-lived
    /// bug does not force another graded run.
    fn run_steps(&mut self, at: usize, depth: Depth) -> Result<(), Stop<E::Run>> {
        let stage = &self.stages[at];
        let was_done = self.memory.of(&stage.name).graded.is_some();
        let result = self.examiner.run_steps(stage, depth);
        self.update_list(stage, Scope::Steps, result.is_ok() && depth == Depth::Graded);
        result.map_err(|failed| Stop { at, was_done, run: failed.run })
    }

    /// Updates the part's list of skipped violations. If every run in `scope` has just been executed (`has_run_all`),
    /// the violations in that scope that no longer occurred are removed.
    fn update_list(&mut self, stage: &Stage, scope: Scope, has_run_all: bool) {
        let met = self.examiner.take_skipped_violations();
        let known = self.memory.skipped_violations(&stage.name);
        let mut list = known.clone();
        list.retain(|entry| !has_run_all || entry.scope != scope);
        for entry in met {
            if !list.iter().any(|listed| listed.code == entry.code && listed.scope == entry.scope) {
                list.push(entry);
            }
        }
        if list != known {
            self.memory.change(&stage.name, |part| part.skipped = list);
        }
    }

    fn run_tests(&mut self, at: usize, depth: Depth) -> Result<(), Stop<E::Run>> {
        let stage = &self.stages[at];
        let known = self.memory.of(&stage.name);
        if depth == Depth::Graded {
            self.examiner.announce_grading(self.named(self.states(at)));
        }
        let result = self.examiner.run_tests(stage, depth, known.failed);
        self.update_list(stage, Scope::Tests, result.is_ok() && depth == Depth::Graded);
        self.memory.change(&stage.name, |part| match &result {
            Ok(grade) => {
                part.sampled = stage.checked();
                if depth == Depth::Graded {
                    (part.graded, part.failed) = (Some(stage.digest.clone()), None);
                    (part.has_warnings, part.grade) = (!grade.warnings.is_empty(), Some(grade.clone()));
                }
            }
            Err(failed) => {
                (part.graded, part.sampled, part.failed) = (None, None, Some((failed.test.clone(), failed.seed)))
            }
        });
        result.map(drop).map_err(|failed| Stop { at, was_done: known.graded.is_some(), run: failed.run })
    }

    fn show(&mut self, stop: Option<Stop<E::Run>>) {
        let states = self.states(stop.as_ref().map_or(self.stages.len(), |stop| stop.at));
        // A student who has begun a part no longer needs to be told how to skip it.
        let alternative = stop
            .as_ref()
            .and_then(|stop| self.alternative(stop.at).filter(|_| !self.examiner.is_begun(&self.stages[stop.at])));
        let notes = self.notes(&states, stop.as_ref(), alternative);
        self.examiner.show(self.named(states), notes, stop.map(|stop| stop.run));
    }

    /// Returns the state of each part, given the index of the current part.
    fn states(&self, current: usize) -> Vec<PartState> {
        let state = |(at, stage): (usize, &Stage)| match self.memory.of(&stage.name).graded {
            _ if at == current => PartState::Current,
            _ if stage.is_bonus && (at > current || self.skipped.contains(&at)) => PartState::Bonus,
            _ if at > current => PartState::Ahead,
            Some(_) if !self.memory.skipped_violations(&stage.name).is_empty() => PartState::PassedOver,
            Some(graded) if graded == stage.digest => PartState::Done,
            Some(_) => PartState::Rechecked,
            None => PartState::Skipped,
        };
        self.stages.iter().enumerate().map(state).collect()
    }

    fn named(&self, states: Vec<PartState>) -> Vec<(String, PartState)> {
        self.stages.iter().map(|stage| stage.name.clone()).zip(states).collect()
    }

    fn notes(&self, states: &[PartState], stop: Option<&Stop<E::Run>>, alternative: Option<usize>) -> Vec<String> {
        let (name, title) = (|at: usize| &*self.stages[at].name, |at: usize| self.stages[at].name.to_uppercase());
        let with = |state| (0..states.len()).filter(move |at| states[*at] == state);
        let is_finished = |state| matches!(state, PartState::Done | PartState::Rechecked | PartState::PassedOver);
        let graded = || (0..states.len()).filter(|at| is_finished(states[*at]));
        let finished = graded().next_back().filter(|_| stop.is_none_or(|stop| !stop.was_done));
        let mut notes = finished.map_or(Vec::new(), |at| self.grade_notes(&self.stages[at]));
        if stop.is_none() || !notes.is_empty() {
            notes.extend(self.outdated_note(graded()));
        }
        if let Some(&Stop { at, was_done, .. }) = stop {
            notes.extend(match (self.chosen.filter(|chosen| at < *chosen), alternative) {
                _ if was_done => Some(format!("{} passed earlier, but this run fails.", title(at))),
                (Some(chosen), _) => Some(format!("{} depends on {}, which is failing.", title(chosen), title(at))),
                (None, Some(later)) => Some(format!(
                    "To skip {}, do the first task in {}, or run `cargo lab watch {}`.",
                    title(at),
                    self.stages[later].page,
                    name(later)
                )),
                (None, None) => None,
            });
        } else {
            let open = with(PartState::Skipped).take(1).chain(with(PartState::Bonus));
            notes.extend(open.map(|at| format!("To work on {}, run `cargo lab watch {}`.", title(at), name(at))));
        }
        let warned = Vec::from_iter(graded().map(name).filter(|name| self.memory.of(name).has_warnings));
        if !warned.is_empty() {
            notes.push(format!("Warnings can lower your score. Run `cargo lab run {}` to see them.", warned.join(" ")));
        }
        notes.extend(self.list_notes());
        notes
    }

    /// Returns a note about those of the `finished` parts whose sources have changed since they were graded.
    fn outdated_note(&self, finished: impl Iterator<Item = usize>) -> Option<String> {
        let is_outdated = |stage: &&Stage| self.memory.of(&stage.name).graded.as_ref() != Some(&stage.digest);
        let names = Vec::from_iter(finished.map(|at| &self.stages[at]).filter(is_outdated).map(|stage| &*stage.name));
        let titles = names.join(", ").to_uppercase();
        let words = names.join(" ");
        (!names.is_empty()).then(|| {
            format!(
                "The last grading of {titles} used other code or settings, so only a few seeds are checked. \
                 For points, run `cargo lab run {words}`."
            )
        })
    }

    /// Returns a line for each finding code that the student has skipped, listing the affected parts and the command
    /// that prints its report.
    fn list_notes(&self) -> Vec<String> {
        let mut codes: Vec<(SkippedViolation, Vec<String>)> = Vec::new();
        for stage in self.stages {
            let title = stage.name.to_uppercase();
            for entry in self.memory.skipped_violations(&stage.name) {
                match codes.iter_mut().find(|(known, _)| known.code == entry.code) {
                    Some((_, parts)) if parts.contains(&title) => {}
                    Some((_, parts)) => parts.push(title.clone()),
                    None => codes.push((entry, vec![title.clone()])),
                }
            }
        }
        let line = |(SkippedViolation { code, run, .. }, parts): (SkippedViolation, Vec<String>)| {
            let parts = parts.join(", ");
            format!("Still to fix in {parts}: `{code}`. See `cargo lab run {} --seed {}`.", run.test, run.seed)
        };
        codes.into_iter().map(line).collect()
    }

    /// Returns the points and warnings of a finished part, or nothing if its sources have changed since it was graded.
    fn grade_notes(&self, stage: &Stage) -> Vec<String> {
        let known = self.memory.of(&stage.name);
        let Some(Grade { points, warnings }) = known.grade.filter(|_| known.graded.as_ref() == Some(&stage.digest))
        else {
            return Vec::new();
        };
        let ending = match warnings.len() {
            0 => ".".to_owned(),
            1 => " and a warning:".to_owned(),
            count => format!(" and {count} warnings:"),
        };
        // A graded run repeats the harm search, and deducts more points if it finds harm.
        let result = if known.skipped.is_empty() { "is done:" } else { "has skipped violations: at most" };
        let score = format!("{} {result} {points} points{ending}", stage.name.to_uppercase());
        [score].into_iter().chain(warnings.into_iter().take(WARNINGS_SHOWN)).collect()
    }
}

#[cfg(test)]
mod tests;
