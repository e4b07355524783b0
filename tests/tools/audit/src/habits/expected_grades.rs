//! Checks that a student-like program gets the expected grade when harmless quirks (habits) are switched on in it.
//!
//! | Case | Expected result |
//! |---|---|
//! | No habits | Full points and no findings |
//! | One habit | At least 95% of the points for its parts, the findings listed in its header, and no others |
//! | All compatible habits | At least 85% of the points, and no safety violations |
//! | Any of the above | The handout steps also pass |
//! | A bug plus the compatible habits | The findings listed in the bug's header, including harm if it is listed |
//! | A bug in the view only | At least 70% of the points, and no part's score is capped for harm |
//!
//! `grade.rs` runs the program.

use std::fmt;

use ::tests::check::Class;
use ::tests::suites::handout_steps;

use super::{Effect, Expectation, Grade, Grader, Habit, Program, Report};

/// The search for an expected finding that has not yet appeared tries only seeds below this limit.
const SEEDS_MAX: u64 = 40;
/// The number of extra seeds that this search tries per `lab run` command.
const SEEDS_PER_BATCH: usize = 4;

/// A test case of `lab habits`: a program with some harmless quirks or a bug switched on, and its expected grade.
#[derive(Clone, Debug)]
pub struct Case<'a> {
    /// The name of this test case. It is the name of the habit or bug under test, or the program's name followed by
    /// `-plain` (no habit on) or `-together` (all compatible habits on).
    pub name: String,
    /// The names of the habits that are switched on in this case, and of its bug if it has one.
    pub habits: Vec<&'a str>,
    parts: Vec<&'a str>,
    claim: Claim,
    findings: &'a [Expectation],
    /// True if this case runs only the swarm tests. Its expected findings are then optional.
    is_swarm: bool,
    needs_harm: bool,
    failing_steps: &'a [String],
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Claim {
    Plain,
    Alone,
    Together,
    Bug,
    ViewBug,
}

impl<'a> Case<'a> {
    /// Returns all test cases of `lab habits` for `program`: one with no habit switched on, one for each habit alone,
    /// one with all compatible habits together, and one for each deliberate bug or view bug.
    pub fn all(program: Program, habits: &'a [Habit]) -> Vec<Self> {
        let own = || habits.iter().filter(move |habit| habit.program == program);
        let compatible = own().filter(|habit| habit.is_compatible && habit.effect == Effect::Quirk);
        let compatible: Vec<&str> = compatible.map(|habit| habit.name.as_str()).collect();
        let whole = |name, claim, habits| {
            let name = format!("{}-{name}", program.name);
            Self {
                name,
                habits,
                parts: program.parts.to_vec(),
                claim,
                findings: &[],
                is_swarm: false,
                needs_harm: false,
                failing_steps: &[],
            }
        };
        let single = |habit: &'a Habit| {
            let others = compatible.iter().copied().filter(|_| habit.effect == Effect::Bug && habit.is_compatible);
            Self {
                name: habit.name.clone(),
                habits: others.chain([habit.name.as_str()]).collect(),
                parts: habit.parts.iter().map(String::as_str).collect(),
                claim: match habit.effect {
                    Effect::Quirk => Claim::Alone,
                    Effect::Bug => Claim::Bug,
                    Effect::ViewBug => Claim::ViewBug,
                },
                findings: &habit.findings,
                is_swarm: false,
                needs_harm: habit.needs_harm,
                failing_steps: &habit.failing_steps,
            }
        };
        let mut cases = vec![whole("plain", Claim::Plain, Vec::new())];
        cases.extend(own().filter(|habit| habit.effect == Effect::Quirk).map(single));
        cases.extend((!compatible.is_empty()).then(|| whole("together", Claim::Together, compatible.clone())));
        cases.extend(own().filter(|habit| habit.effect != Effect::Quirk).map(single));
        cases
    }

    /// Changes this case to run only the swarm tests, but for every lab part that `program` implements.
    pub fn restrict_to_swarm(&mut self, program: Program) {
        (self.parts, self.is_swarm) = (program.parts.to_vec(), true);
        self.needs_harm = false;
    }

    /// Grades the program with this case's habits switched on, using `seeds` seeds or by default as many as grading
    /// does. If `seeds` is given and an expected finding has not appeared, the adversary and swarm tests try more
    /// seeds to find it. Those runs do not change the points.
    pub fn grade(&self, grader: &Grader, seeds: Option<u64>) -> Result<Grade, String> {
        if self.is_swarm {
            let tests = Vec::from_iter(self.parts.iter().map(|part| format!("swarm_{part}")));
            let tests = Vec::from_iter(tests.iter().map(String::as_str));
            return grader.grade(&self.habits, &tests, seeds.map(|seeds| 0..seeds));
        }
        if self.needs_harm {
            return grader.grade_fully(&self.habits, &self.parts);
        }
        let mut grade = grader.grade(&self.habits, &self.parts, seeds.map(|seeds| 0..seeds))?;
        for kind in ["adversary", "swarm"] {
            let tests = self.parts.iter().filter_map(|part| ::tests::suites::find(&format!("{kind}_{part}")));
            let tests = Vec::from_iter(tests.map(|test| test.name));
            for first in (seeds.unwrap_or(SEEDS_MAX)..SEEDS_MAX).step_by(SEEDS_PER_BATCH) {
                if tests.is_empty() || self.missing(&grade).next().is_none() {
                    break;
                }
                let further = first..SEEDS_MAX.min(first + SEEDS_PER_BATCH as u64);
                for (report, run) in grader.grade(&self.habits, &tests, Some(further))?.reports {
                    grade.reports.entry(report).or_insert(run);
                }
            }
        }
        Ok(grade)
    }

    /// Returns the names of the handout steps that this case must pass, which excludes steps that forbid its habit. The
    /// list is empty for a bug, a view bug or a swarm-only case.
    pub fn steps(&self, program: Program) -> Vec<&'static str> {
        let steps = handout_steps().filter(|step| program.parts.contains(&step.test.part.name));
        steps
            .filter(|_| !matches!(self.claim, Claim::Bug | Claim::ViewBug) && !self.is_swarm)
            .map(|step| step.test.name)
            .filter(|name| self.failing_steps.iter().all(|failing| failing != name))
            .collect()
    }

    /// Runs this case's steps. Returns a message for each step that fails, and for each warning if no habit is on.
    pub fn step_objections(
        &self,
        program: Program,
        grader: &Grader,
        seeds: Option<u64>,
    ) -> Result<Vec<String>, String> {
        let steps = self.steps(program);
        if steps.is_empty() {
            return Ok(Vec::new());
        }
        let grade = grader.grade(&self.habits, &steps, seeds.map(|seeds| 0..seeds))?;
        let warnings = grade.reports.iter().filter(|_| self.claim == Claim::Plain && grade.failures.is_empty());
        let warnings = warnings.map(|(report, run)| format!("unexpected finding {report} (run: {run})"));
        Ok(grade.failures.values().map(|run| format!("a step failed: {run}")).chain(warnings).collect())
    }

    /// Returns a message for each way in which `grade` differs from what this case expects.
    pub fn objections(&self, grade: &Grade) -> Vec<String> {
        let is_failure = |report: &Report| report.code.class() == Class::Failure;
        let percent_min = match self.claim {
            Claim::Plain => 100.0,
            Claim::Alone if self.is_swarm && grade.reports.keys().any(is_failure) => 90.0,
            Claim::Alone => 95.0,
            Claim::Together => 85.0,
            Claim::ViewBug => 70.0,
            Claim::Bug => 0.0,
        };
        let is_allowed = |report: &Report| match self.claim {
            Claim::Alone if is_failure(report) && !self.is_swarm => false,
            Claim::Plain | Claim::Alone => self.findings.iter().any(|expected| expected.allows(report)),
            Claim::Together => report.code.class() != Class::Safety,
            Claim::Bug | Claim::ViewBug => true,
        };
        let mut objections = Vec::new();
        if grade.points * 100.0 < grade.of * percent_min {
            objections.push(format!("the score is below {percent_min}%"));
        }
        if self.claim == Claim::ViewBug && !grade.limited.is_empty() {
            objections.push(format!("the score was capped because of harm in {}", grade.limited.join(", ")));
        }
        if self.needs_harm && grade.limited.is_empty() {
            objections.push("the expected harm was not found".to_owned());
        }
        objections.extend(self.missing(grade).map(|Expectation { code, function, .. }| {
            format!("no run reported {}", Report { code: *code, function: function.clone() })
        }));
        let unexpected = grade.reports.iter().filter(|(report, _)| !is_allowed(report));
        objections.extend(unexpected.map(|(report, run)| format!("unexpected finding {report} (run: {run})")));
        objections
    }

    fn missing(&self, grade: &Grade) -> impl Iterator<Item = &Expectation> {
        let is_reported = |expected: &Expectation| grade.reports.keys().any(|report| expected.allows(report));
        self.findings.iter().filter(move |expected| !self.is_swarm && expected.is_required && !is_reported(expected))
    }
}

impl Expectation {
    fn allows(&self, report: &Report) -> bool {
        self.code == report.code && (self.function.is_none() || self.function == report.function)
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.code)?;
        self.function.iter().try_for_each(|function| write!(f, " in {function}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::habits::programs;
    use ::tests::check::Code;

    fn habits() -> Vec<Habit> {
        let habit = |(name, findings, together, effect)| {
            let text = format!(
                "# {name}: x\n# Parts: 2a\n# Harm: x\n# Findings: {findings}\n# Together: {together}\n\
                 in tests/suites/raft/solutions/handout/lib.rs\nreplace a\nwith HABIT"
            );
            Habit::parse(name, &text, effect).unwrap()
        };
        let late = ("late", "first-heartbeat-late in ask, maybe thrift, maybe no-leader", "yes", Effect::Quirk);
        [late, ("odd", "none", "no, since x", Effect::Quirk), ("twice", "second-vote", "yes", Effect::Bug)]
            .map(habit)
            .into()
    }

    #[test]
    fn a_bug_is_graded_with_the_compatible_habits() {
        let habits = habits();
        let cases = Case::all(programs()[0], &habits);
        let on: Vec<_> = cases.iter().map(|case| format!("{}: {}", case.name, case.habits.join(" "))).collect();
        assert_eq!(on, ["raft-plain: ", "late: late", "odd: odd", "raft-together: late", "twice: late twice"]);
    }

    #[test]
    fn a_habit_may_rarely_fail_a_swarm_test_as_its_file_says() {
        let habits = habits();
        let mut late = Case::all(programs()[0], &habits).swap_remove(1);
        late.restrict_to_swarm(programs()[0]);
        let objections = |points, code| {
            let reports = [(Report { code, function: None }, "x".to_owned())].into();
            late.objections(&Grade { points, of: 20.0, reports, ..Grade::default() }).len()
        };
        assert_eq!(objections(18.5, Code::NoLeader.into()), 0);
        assert_eq!(objections(17.5, Code::NoLeader.into()), 1, "the failure is not rare");
        assert_eq!(objections(19.5, Code::Deadlock.into()), 1, "the file does not name this failure");
    }

    #[test]
    fn a_grade_is_held_against_the_claim() {
        let habits = habits();
        let [plain, late, _, together, twice] = &Case::all(programs()[0], &habits)[..] else { panic!("five cases") };
        let warning = (Code::FirstHeartbeatLate, "ask");
        for (case, points, reports, objection) in [
            (plain, 20.0, vec![], ""),
            (plain, 19.9, vec![], "below 100%"),
            (late, 19.0, vec![warning, (Code::Thrift, "any")], ""),
            (late, 18.9, vec![warning], "below 95%"),
            (late, 20.0, vec![], "no run reported first-heartbeat-late in ask"),
            (late, 20.0, vec![warning, (warning.0, "tick")], "unexpected finding first-heartbeat-late in tick"),
            (late, 19.5, vec![warning, (Code::NoLeader, "any")], "unexpected finding no-leader in any"),
            (together, 17.0, vec![warning, (Code::NoLeader, "any")], ""),
            (together, 16.9, vec![], "below 85%"),
            (together, 20.0, vec![(Code::SecondVote, "any")], "unexpected finding second-vote in any"),
            (twice, 0.0, vec![warning, (Code::SecondVote, "any")], ""),
            (twice, 0.0, vec![warning], "no run reported second-vote"),
        ] {
            let report = |(code, function): (Code, &str)| {
                (Report { code: code.into(), function: Some(function.into()) }, "x".into())
            };
            let reports = reports.into_iter().map(report).collect();
            let output = case.objections(&Grade { points, of: 20.0, reports, ..Grade::default() });
            assert_eq!(output.len(), usize::from(!objection.is_empty()), "{}: {output:?}", case.name);
            assert!(output.concat().contains(objection), "{}: {output:?}", case.name);
        }
    }
}
