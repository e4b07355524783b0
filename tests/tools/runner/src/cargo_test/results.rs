//! Collects the results of the tests in one test program, and ranks their problems.
//!
//! Tests finish in any order, so every choice here depends only on a test's [`Rank`].

use std::sync::Arc;

use grading::check::{Class, Code, Finding};
use grading::suites::{self, LabTest, Registry};
use grading::watch::{Goal, Strictness};

use super::failure_report::FailedTest;
use super::{is_of_course, stub_notice};
use crate::report::{self, Style};
use crate::run::{Job, Report, SeedRange};

/// The most tests that the line for a problem names.
const TESTS_SHOWN: usize = 4;

/// The order in which to fix problems. The fields are compared from top to bottom.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    part: usize,
    /// A part's graded tests come after all of its tasks.
    task: u32,
    class: Class,
    /// The position of the test in the course.
    position: usize,
    test: &'static str,
}

impl Rank {
    fn of(test: &'static LabTest, finding: &Finding) -> Self {
        let part = suites::course().parts.iter().position(|part| part.name == test.part.name);
        let position = Registry::labs().with_steps().position(|known| std::ptr::eq(known, test));
        Self {
            part: part.unwrap_or(usize::MAX),
            task: test.handout_step().map_or(u32::MAX, |step| step.task),
            class: finding.class(),
            position: position.unwrap_or(usize::MAX),
            test: test.name,
        }
    }
}

/// What identifies a problem.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Name {
    /// The words that begin the problem's line, such as `error[two-leaders]`.
    title: String,
    /// What a test has expected. All missed expectations have one code, although they are unrelated.
    expectation: Option<String>,
}

impl Name {
    fn of(title: String, finding: &Finding) -> Self {
        Self { title, expectation: (finding.code == Code::ExpectationMissed).then(|| finding.headline()) }
    }
}

/// A finding that one or more tests have.
struct Problem<T> {
    name: Name,
    /// The tests with this problem, in the order of their ranks.
    tests: Vec<Rank>,
    /// The command that shows the problem in the first of those tests.
    command: String,
    /// What that test has found.
    first: T,
}

impl<T> Problem<T> {
    /// Lists the tests, as in `a, b, c, d and 2 more`.
    fn test_names(&self) -> String {
        let names = Vec::from_iter(self.tests.iter().take(TESTS_SHOWN).map(|rank| rank.test)).join(", ");
        match self.tests.len().saturating_sub(TESTS_SHOWN) {
            0 => names,
            more => format!("{names} and {more} more"),
        }
    }

    fn line(&self) -> String {
        format!("  {} in {}: {}\n", self.name.title, self.test_names(), self.command)
    }
}

/// Adds a test's problem to a list, which stays sorted by rank. `details` returns the problem's command and findings, and is
/// called only if the test outranks the others with this problem.
fn add<T>(problems: &mut Vec<Problem<T>>, name: Name, rank: Rank, details: impl FnOnce() -> (String, T)) {
    match problems.iter_mut().find(|known| known.name == name) {
        Some(known) => {
            // An earlier seed of the test may have had the same warning.
            let Err(position) = known.tests.binary_search(&rank) else { return };
            known.tests.insert(position, rank);
            if position == 0 {
                (known.command, known.first) = details();
            }
        }
        None => {
            let (command, first) = details();
            problems.push(Problem { name, tests: vec![rank], command, first });
        }
    }
    problems.sort_by(|one, other| (one.tests[0], &one.name).cmp(&(other.tests[0], &other.name)));
}

/// The results of all tests so far.
#[derive(Default)]
pub(super) struct Results {
    errors: Vec<Problem<Arc<FailedTest>>>,
    /// Each warning with its short report.
    warnings: Vec<Problem<String>>,
    /// The parts of the course that have a passing run.
    parts: Vec<&'static str>,
    /// True if a passing run of a course's test had Raft servers.
    has_raft: bool,
    has_views: bool,
}

impl Results {
    /// Adds the failure of the current `#[test]`.
    pub(super) fn add_failure(&mut self, failed: &Arc<FailedTest>) {
        let run = &failed.report.run;
        let Some(finding) = run.finding() else { return };
        let title = match (stub_notice::stub_of(run), &finding.place) {
            (Some(stub), _) => format!("a stub of part {}", stub.part),
            // One rule may be broken at several lines for one reason, but each line panics for a reason of its own.
            (None, Some(place)) if finding.rule.is_none() => format!("error[{}] at {place}", finding.definition()),
            _ => format!("error[{}]", finding.definition()),
        };
        let command = report::test_command(run.job, report::runs_of(&failed.report), false);
        let rank = Rank::of(run.job.case.test, finding);
        add(&mut self.errors, Name::of(title, finding), rank, || (command, Arc::clone(failed)));
    }

    /// Adds a passing run of the current `#[test]`.
    pub(super) fn add_pass(&mut self, passed: &Report) {
        let run = &passed.run;
        let test = run.job.case.test;
        for warning in &run.warnings {
            let code = warning.definition();
            add(&mut self.warnings, Name::of(format!("warning[{code}]"), warning), Rank::of(test, warning), || {
                let strict = Job { strictness: Strictness::only(code), ..run.job };
                let style = Style::for_stderr(false).under_cargo_test();
                let text = report::warnings(passed, style, |other| other.definition() == code);
                (report::test_command(strict, report::runs_of(passed), false), text)
            });
        }
        if is_of_course(test) {
            if !self.parts.contains(&test.part.name) {
                self.parts.push(test.part.name);
            }
            self.has_raft |= test.setup.servers > 0;
            self.has_views |= run.stats.goals.contains(&Goal::View);
        }
    }

    /// Returns the failure to fix first.
    pub(super) fn first_failure(&self) -> Option<&Arc<FailedTest>> {
        self.errors.first().map(|problem| &problem.first)
    }

    pub(super) fn error_lines(&self) -> String {
        self.errors.iter().map(Problem::line).collect()
    }

    /// Returns the lines that precede the report of the first failure: one for each other problem, and a heading.
    pub(super) fn before_report(&self) -> String {
        let Some((first, others)) = self.errors.split_first() else { return String::new() };
        let lines = String::from_iter(others.iter().map(Problem::line).chain(self.warnings.iter().map(Problem::line)));
        if lines.is_empty() {
            return lines;
        }
        format!(
            "Later problems, with the commands that show them:\n{lines}\nFix this error first. It appears in {}:\n",
            first.test_names()
        )
    }

    /// Returns the short report of the first warning, after one line for each other warning. With `shows_all`, every
    /// warning has its report.
    pub(super) fn warnings(&self, shows_all: bool) -> String {
        match self.warnings.split_first() {
            Some((first, others)) if !shows_all && !others.is_empty() => {
                let lines = String::from_iter(others.iter().map(Problem::line));
                format!(
                    "Later warnings, with the commands that show them:\n{lines}\nFix this warning first:\n{}",
                    first.first
                )
            }
            _ => self.warnings.iter().map(|warning| &*warning.first).collect(),
        }
    }

    /// Says that the course's tests have passed with only these `seeds`, and how to get the grade.
    pub(super) fn passing_notes(&self, seeds: SeedRange) -> String {
        let parts = suites::course().parts.iter().map(|part| &*part.name).filter(|name| self.parts.contains(name));
        let parts = Vec::from_iter(parts).join(" ");
        if parts.is_empty() {
            return String::new();
        }
        let seeds = if seeds.len() == 1 { "1 seed".to_owned() } else { format!("{} seeds", seeds.len()) };
        let views = if self.has_raft && !self.has_views { format!("{}\n", report::NO_VIEWS) } else { String::new() };
        format!("{views}note: each lab test ran with {seeds}; to get your grade, run `cargo lab run {parts}`\n")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::Run;

    fn results_of(failures: &[(&str, Code)]) -> Results {
        let mut results = Results::default();
        for (test, code) in failures {
            let report = Run::sample(test, 0, Some(Finding::new(*code))).into();
            results.add_failure(&Arc::new(FailedTest::new(report, false)));
        }
        results
    }

    fn chosen(failures: &[(&str, Code)]) -> &'static str {
        results_of(failures).first_failure().unwrap().report.run.job.case.test.name
    }

    fn passed_with(test: &str, warnings: &[Code]) -> Report {
        Run { warnings: warnings.iter().copied().map(Finding::new).collect(), ..Run::sample(test, 0, None) }.into()
    }

    #[test]
    fn problems_are_ranked_by_task_then_by_class_then_in_the_courses_order() {
        let [safety, other] = [Code::TwoLeaders, Code::NoLeader];
        assert_eq!(chosen(&[("step_leads_2a", safety), ("step_one_vote_2a", other)]), "step_one_vote_2a");
        assert_eq!(chosen(&[("reelection_2a", safety), ("step_leads_2a", other)]), "step_leads_2a");
        assert_eq!(chosen(&[("step_commits_2b", safety), ("reelection_2a", other)]), "reelection_2a");
        assert_eq!(chosen(&[("initial_election_2a", other), ("reelection_2a", safety)]), "reelection_2a");
        assert_eq!(chosen(&[("adversary_2a", other), ("reelection_2a", other)]), "reelection_2a");
    }

    #[test]
    fn the_order_in_which_tests_finish_changes_nothing() {
        let mut failures = vec![
            ("backup_2b", Code::EntriesRemoved),
            ("count_2b", Code::CommitPastLog),
            ("step_commits_2b", Code::EntriesRemoved),
            ("rejoin_2b", Code::CommitPastLog),
            ("swarm_2b", Code::NoProgress),
        ];
        let text = results_of(&failures).before_report();
        assert!(text.contains("\n  error[commit-past-log] in rejoin_2b, count_2b: LAB_SEED=0 cargo test "), "{text}");
        assert!(text.ends_with("Fix this error first. It appears in step_commits_2b, backup_2b:\n"), "{text}");
        assert_eq!(text.lines().count(), 5, "{text}");
        for turn in 0..2 * failures.len() {
            if turn == failures.len() {
                failures.reverse();
            }
            failures.rotate_left(1);
            assert_eq!((results_of(&failures).before_report(), chosen(&failures)), (text.clone(), "step_commits_2b"));
        }
    }

    #[test]
    fn different_expectations_are_different_problems() {
        let mut results = Results::default();
        for (test, words) in [("step_leads_2a", "a leader"), ("step_kill_2a", "silence"), ("reelection_2a", "a leader")]
        {
            let report = Run::sample(test, 0, Some(Finding::quoting(Code::ExpectationMissed, words))).into();
            results.add_failure(&Arc::new(FailedTest::new(report, false)));
        }
        let text = results.before_report();
        assert!(text.contains("] in step_kill_2a: ") && text.ends_with("in step_leads_2a, reelection_2a:\n"), "{text}");
    }

    #[test]
    fn a_warning_has_one_line_unless_it_is_the_first_problem() {
        let mut results = Results::default();
        for test in ["reelection_2a", "reelection_2a", "step_leads_2a"] {
            results.add_pass(&passed_with(test, &[Code::HeartbeatLate]));
        }
        results.add_pass(&passed_with("count_2b", &[Code::Thrift]));
        let text = results.warnings(false);
        assert!(text.contains("  warning[thrift] in count_2b: ") && text.matches("= why: ").count() == 1, "{text}");
        assert_eq!(results.warnings(true).matches("= why: ").count(), 2);

        results.errors = results_of(&[("backup_2b", Code::EntriesRemoved)]).errors;
        let text = results.before_report();
        assert!(text.contains("  warning[heartbeat-late] in step_leads_2a, reelection_2a: LAB_SEED=0 "), "{text}");
        assert!(!text.contains("= why: "), "{text}");
    }

    #[test]
    fn passing_tests_name_their_seeds_the_grading_command_and_a_missing_view() {
        let mut results = Results::default();
        let seeds = SeedRange { first: 0, end: 3 };
        assert_eq!(results.passing_notes(seeds), "");
        results.add_pass(&passed_with("count_2b", &[]));
        assert!(results.passing_notes(seeds).starts_with(report::NO_VIEWS));

        let mut with_view = passed_with("reelection_2a", &[]);
        with_view.run.stats.goals.insert(Goal::View);
        results.add_pass(&with_view);
        let note = "note: each lab test ran with 3 seeds; to get your grade, run `cargo lab run 2a 2b`\n";
        assert_eq!(results.passing_notes(seeds), note);
    }
}
