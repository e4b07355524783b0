//! Collects the results of the tests in one test program, and ranks their problems.
//!
//! Tests finish in any order, so every choice here depends only on a test's [`Rank`].

use std::sync::Arc;

use grading::check::{Class, Code, CodeDefinition, Finding};
use grading::suites::{self, LabTest, Registry};
use grading::watch::Goal;
use labsim::shared_sort;

use super::failure_report::{FailedTest, WarnedTest};
use super::{is_of_course, stub_notice};
use crate::report;
use crate::run::{Report, SeedRange};

/// The maximum number of tests named in a problem's summary line.
const TESTS_SHOWN: usize = 4;

/// The order in which to fix problems. The fields are compared from top to bottom.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    part: usize,
    /// False for a `wait-under-lock` warning, which therefore sorts first within its part. Such a wait delays the
    /// server's other threads, and so causes many other warnings.
    is_ordinary: bool,
    /// The handout task that the test checks, or `u32::MAX` for other tests, which sort after all of the part's tasks.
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
            is_ordinary: finding.code != Code::WaitUnderLock,
            part: part.unwrap_or(usize::MAX),
            task: test.handout_step().map_or(u32::MAX, |step| step.task),
            class: finding.class(),
            position: position.unwrap_or(usize::MAX),
            test: test.name,
        }
    }
}

/// The key by which findings are grouped into problems.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Name {
    /// The words that begin the problem's line, such as `error[two-leaders]`.
    title: String,
    /// The headline of a missed expectation. This distinguishes unrelated expectations, which all share one code.
    expectation: Option<String>,
}

impl Name {
    fn of(title: String, finding: &Finding) -> Self {
        Self { title, expectation: (finding.code == Code::ExpectationMissed).then(|| finding.headline()) }
    }
}

/// A finding reported by one or more tests.
struct Problem<T> {
    name: Name,
    /// The tests with this problem, sorted by rank.
    tests: Vec<Rank>,
    /// The command that shows the problem in the first of those tests.
    command: String,
    /// The result of that first test.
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

/// Adds a test's problem to a list, which stays sorted by rank. `details` returns the command that shows the problem
/// and the test's result. It is called only if this test ranks first among the tests with this problem.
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

/// A test that failed with `cut-short`.
struct CutShortTest {
    rank: Rank,
    /// The words that begin the test's line, which include the place.
    title: String,
    command: String,
    /// The failure, or `None` if the test has been repeated in full. Failing again would have removed it from the list.
    failed: Option<Arc<FailedTest>>,
}

/// The results of all tests so far.
#[derive(Default)]
pub(super) struct Results {
    errors: Vec<Problem<Arc<FailedTest>>>,
    /// The tests that were cut short, sorted by rank. They are not in `errors`, because they have no report to show.
    cut_short: Vec<CutShortTest>,
    warnings: Vec<Problem<Arc<WarnedTest>>>,
    /// The parts of the course that have a passing run.
    parts: Vec<&'static str>,
    /// True if a passing run of one of the course's tests used Raft servers.
    has_raft: bool,
    has_views: bool,
}

impl Results {
    /// Records the failure of the current `#[test]`, and returns a summary line with the command that reproduces it.
    pub(super) fn add_failure(&mut self, failed: &Arc<FailedTest>) -> String {
        let run = &failed.report.run;
        let Some(finding) = run.finding() else { return String::new() };
        let title = match (stub_notice::stub_of(run), &finding.place) {
            (Some(stub), _) => format!("a stub of part {}", stub.part),
            // Violations of one rule at different lines may share a cause, but panics at different lines are unrelated.
            (None, Some(place)) if finding.rule.is_none() => format!("error[{}] at {place}", finding.definition()),
            _ => format!("error[{}]", finding.definition()),
        };
        let command = report::test_command(run.job, report::runs_of(&failed.report), false);
        // In a strict run, `wait-under-lock` can be the failure. It gets no priority then: errors stay in task order.
        let rank = Rank { is_ordinary: true, ..Rank::of(run.job.case.test, finding) };
        let line = format!("  {title} in {}: {command}\n", rank.test);
        self.cut_short.retain(|known| known.rank.test != rank.test);
        if run.was_stopped_early() {
            self.cut_short.push(CutShortTest { rank, title, command, failed: Some(Arc::clone(failed)) });
            shared_sort::by_key(&mut self.cut_short, |test| test.rank);
        } else {
            add(&mut self.errors, Name::of(title, finding), rank, || (command, Arc::clone(failed)));
        }
        line
    }

    /// Returns a test that was cut short and ranks before every error, so that it may be the one to fix first. Each
    /// test is returned only once.
    pub(super) fn take_unsettled(&mut self) -> Option<Arc<FailedTest>> {
        let first_error = self.errors.first().map(|error| error.tests[0]);
        let earlier = self.cut_short.iter_mut().take_while(|test| first_error.is_none_or(|first| test.rank < first));
        earlier.filter_map(|test| test.failed.take()).next()
    }

    /// Returns one line for each place at which tests were cut short, and one for those tests that then passed in full.
    fn cut_short_lines(&self) -> Vec<String> {
        let mut problems = Vec::new();
        for test in &self.cut_short {
            let title = if test.failed.is_some() { &test.title } else { "passed with the full wait" };
            let name = Name { title: title.to_owned(), expectation: None };
            add(&mut problems, name, test.rank, || (test.command.clone(), ()));
        }
        problems.iter().map(Problem::line).collect()
    }

    /// Adds a passing run of the current `#[test]`.
    pub(super) fn add_pass(&mut self, passed: &Report) {
        let run = &passed.run;
        let test = run.job.case.test;
        for warning in &run.warnings {
            let code = warning.definition();
            add(&mut self.warnings, Name::of(format!("warning[{code}]"), warning), Rank::of(test, warning), || {
                let warned = WarnedTest::new(passed, code);
                (report::test_command(warned.strict_job(), report::runs_of(passed), false), Arc::new(warned))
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

    pub(super) fn is_first(&self, failed: &Arc<FailedTest>) -> bool {
        self.first_failure().is_some_and(|first| Arc::ptr_eq(first, failed))
    }

    /// Returns the warnings in the order in which to fix them, each with its summary line.
    pub(super) fn warned_tests(&self) -> impl Iterator<Item = (&Arc<WarnedTest>, String)> {
        self.warnings.iter().map(|problem| (&problem.first, problem.line()))
    }

    /// Returns the text that precedes the report of the first failure: one line for each other problem, and a heading.
    /// `leading` is the warning that the report begins with, so it is omitted from the list.
    /// `reported` is the code in the report, which may differ from the first failure's after shrinking.
    pub(super) fn before_report(&self, leading: Option<CodeDefinition>, reported: Option<CodeDefinition>) -> String {
        if self.errors.is_empty() {
            return String::new();
        }
        let mut others = Vec::from_iter(&self.errors);
        let code_of = |error: &Problem<Arc<FailedTest>>| error.first.report.run.finding().map(Finding::definition);
        let own = others.iter().position(|error| reported.is_none() || code_of(error) == reported);
        let tests = own.map(|own| others.remove(own).test_names());
        let warnings = self.warnings.iter().filter(|warning| Some(warning.first.code) != leading);
        let mut lines = Vec::from_iter(others.iter().map(|error| (error.tests[0].is_ordinary, error.line())));
        lines.extend(self.cut_short_lines().into_iter().map(|line| (true, line)));
        lines.extend(warnings.map(|warning| (warning.tests[0].is_ordinary, warning.line())));
        if lines.is_empty() {
            return String::new();
        }
        shared_sort::by_key(&mut lines, |(is_ordinary, _)| *is_ordinary);
        let lines = String::from_iter(lines.into_iter().map(|(_, line)| line));
        let heading = match (leading, tests) {
            (Some(_), Some(tests)) => format!("Fix this warning first. The error below it appears in {tests}"),
            (Some(_), None) => "Fix this warning first".to_owned(),
            (None, Some(tests)) => format!("Fix this error first. It appears in {tests}"),
            (None, None) => "Fix this error first".to_owned(),
        };
        format!("Later problems, with the commands that show them:\n{lines}\n{heading}:\n")
    }

    /// Returns one line for each later warning, followed by the full report of the first warning.
    pub(super) fn warning_report(&self) -> String {
        let Some((first, others)) = self.warnings.split_first() else { return String::new() };
        let lines = String::from_iter(others.iter().map(Problem::line));
        let heading = format!("Later warnings, with the commands that show them:\n{lines}\nFix this warning first:\n");
        if lines.is_empty() { first.first.text() } else { heading + &first.first.text() }
    }

    /// Returns the full report of each warning. The one to fix first comes last.
    pub(super) fn all_warning_reports(&self) -> String {
        self.warnings.iter().rev().map(|warning| warning.first.text()).collect()
    }

    /// Returns the short report of each warning.
    pub(super) fn short_warnings(&self) -> String {
        self.warnings.iter().map(|warning| &*warning.first.short_text).collect()
    }

    /// Returns true if a test of this part has a passing run.
    pub(super) fn has_pass_in(&self, part: &str) -> bool {
        self.parts.contains(&part)
    }

    /// Returns the notes for passing tests: the number of seeds, how to get a grade, and whether views are missing.
    pub(super) fn passing_notes(&self, seeds: SeedRange) -> String {
        let parts = suites::course().parts.iter().map(|part| &*part.name).filter(|name| self.parts.contains(name));
        let parts = Vec::from_iter(parts).join(" ");
        if parts.is_empty() {
            return String::new();
        }
        let views = if self.has_raft && !self.has_views { format!("{}\n", report::NO_VIEWS) } else { String::new() };
        views + &Self::grading_note(seeds, &parts)
    }

    pub(super) fn grading_note(seeds: SeedRange, parts: &str) -> String {
        let seeds = if seeds.len() == 1 { "1 seed".to_owned() } else { format!("{} seeds", seeds.len()) };
        format!("note: each lab test runs with {seeds}; to get your grade, run `cargo lab run {parts}`\n")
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

    /// Collects passing runs on a thread without a name, so that no report tries to repeat them in a worker.
    fn results_of_passes(passes: &[(&str, Code)]) -> (Results, String) {
        let collect = || {
            let mut results = Results::default();
            passes.iter().for_each(|(test, warning)| results.add_pass(&passed_with(test, &[*warning])));
            let text = results.warning_report();
            (results, text)
        };
        std::thread::scope(|scope| scope.spawn(collect).join().unwrap())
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
        let text = results_of(&failures).before_report(None, None);
        assert!(text.contains("\n  error[commit-past-log] in rejoin_2b, count_2b: LAB_SEED=0 cargo test "), "{text}");
        assert!(text.ends_with("Fix this error first. It appears in step_commits_2b, backup_2b:\n"), "{text}");
        assert_eq!(text.lines().count(), 5, "{text}");
        for turn in 0..2 * failures.len() {
            if turn == failures.len() {
                failures.reverse();
            }
            failures.rotate_left(1);
            assert_eq!(
                (results_of(&failures).before_report(None, None), chosen(&failures)),
                (text.clone(), "step_commits_2b")
            );
        }
    }

    #[test]
    fn only_a_test_that_was_cut_short_and_ranks_before_every_error_is_repeated() {
        let cut_short = ["backup_2b", "reelection_2a", "step_leads_2a"].map(|test| (test, Code::CutShort));
        let mut results = results_of(&[&cut_short[..], &[("adversary_2a", Code::BusyLoop)]].concat());
        let name = |failed: &Arc<FailedTest>| failed.report.run.job.case.test.name;
        assert_eq!(results.first_failure().map(name), Some("adversary_2a"));

        // The step passes when it is repeated, and the next test fails.
        assert_eq!(results.take_unsettled().as_ref().map(name), Some("step_leads_2a"));
        assert_eq!(results.take_unsettled().as_ref().map(name), Some("reelection_2a"));
        let report = Run::sample("reelection_2a", 0, Some(Finding::new(Code::BusyLoop))).into();
        results.add_failure(&Arc::new(FailedTest::new(report, false)));
        assert!(results.take_unsettled().is_none());

        let text = results.before_report(None, None);
        assert!(text.contains("  passed with the full wait in step_leads_2a: "), "{text}");
        assert!(text.contains("  error[cut-short] in backup_2b: "), "{text}");
        assert!(text.ends_with("It appears in reelection_2a, adversary_2a:\n"), "{text}");
    }

    #[test]
    fn a_report_with_another_code_is_not_credited_with_the_original_tests() {
        let results = results_of(&[("step_leads_2a", Code::NoLeader), ("reelection_2a", Code::TwoLeaders)]);
        let text = results.before_report(None, Some(Code::TwoLeaders.into()));
        assert!(text.contains("error[no-leader] in step_leads_2a") && !text.contains("error[two-leaders]"), "{text}");
        assert!(text.ends_with("Fix this error first. It appears in reelection_2a:\n"), "{text}");
        let text = results.before_report(None, Some(Code::SecondVote.into()));
        assert!(text.contains("error[no-leader]") && text.ends_with("Fix this error first:\n"), "{text}");
    }

    #[test]
    fn different_expectations_are_different_problems() {
        let mut results = Results::default();
        for (test, words) in [("step_leads_2a", "a leader"), ("step_kill_2a", "silence"), ("reelection_2a", "a leader")]
        {
            let report = Run::sample(test, 0, Some(Finding::quoting(Code::ExpectationMissed, words))).into();
            results.add_failure(&Arc::new(FailedTest::new(report, false)));
        }
        let text = results.before_report(None, None);
        assert!(text.contains("] in step_kill_2a: ") && text.ends_with("in step_leads_2a, reelection_2a:\n"), "{text}");
    }

    #[test]
    fn a_warning_has_one_line_unless_it_is_the_first_problem() {
        let late = ["reelection_2a", "reelection_2a", "step_leads_2a"].map(|test| (test, Code::HeartbeatLate));
        let (mut results, text) = results_of_passes(&[&late[..], &[("count_2b", Code::Thrift)]].concat());
        assert!(text.contains("  warning[thrift] in count_2b: ") && text.matches("= why: ").count() == 1, "{text}");
        assert_eq!(results.short_warnings().matches("= why: ").count(), 2);

        results.errors = results_of(&[("backup_2b", Code::EntriesRemoved)]).errors;
        let text = results.before_report(None, None);
        assert!(text.contains("  warning[heartbeat-late] in step_leads_2a, reelection_2a: LAB_SEED=0 "), "{text}");
        assert!(!text.contains("= why: "), "{text}");
    }

    #[test]
    fn a_wait_under_a_lock_comes_before_other_problems_and_is_named_once() {
        let (mut results, text) =
            results_of_passes(&[("step_leads_2a", Code::NoElection), ("reelection_2a", Code::WaitUnderLock)]);
        assert!(text.contains("Fix this warning first:\nwarning[wait-under-lock]"), "{text}");

        results.errors = results_of(&[("step_follows_2a", Code::NoLeader), ("backup_2b", Code::NoProgress)]).errors;
        let text = results.before_report(None, None);
        assert!(text.lines().nth(1).unwrap().contains("warning[wait-under-lock]"), "{text}");
        let text = results.before_report(Some(Finding::new(Code::WaitUnderLock).definition()), None);
        assert!(!text.contains("wait-under-lock") && text.contains("Fix this warning first."), "{text}");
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
        let note = "note: each lab test runs with 3 seeds; to get your grade, run `cargo lab run 2a 2b`\n";
        assert_eq!(results.passing_notes(seeds), note);
    }
}
