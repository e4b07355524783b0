//! Groups the findings of many runs by bug, so that a bug that causes ten tests to fail is reported only once.
//!
//! Findings with the same code and rule are treated as one bug, and its report lists the source lines where they
//! occurred. `text.rs` formats those reports.
//!
//! Once a handout step fails, later steps are not reported, because the student has not reached their tasks yet. Runs
//! that reach an unimplemented stub are summarized in one line per lab part.

mod text;

use std::cmp::Reverse;
use std::collections::BTreeSet;

use grading::check::{Class, Code, CodeDefinition, Finding, Harm, Kind};
use grading::suites::{Registry, handout_steps};
use grading::watch::Strictness;
use guide::stub::Stub;
use labsim::shared_sort;

pub(crate) use self::text::warnings;
use super::diagnostic::suits_as_title;
use super::run_json::{FindingFields, RunSummary};
use crate::run::{Job, Report, TestCase, strictness};

const OCCURRENCES_MAX: usize = 64;

/// The findings of several runs, grouped so that those with the same code and rule count as one bug. The bugs are in
/// the order in which they were found.
#[derive(Debug, Default)]
pub(crate) struct Bugs {
    all: Vec<Bug>,
    /// For each harmful run, its finding code and the code of any later violation that came closer to the harm.
    harmful: BTreeSet<(String, Option<String>)>,
}

/// How close a finding came to causing harm, ordered from most to least severe.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Danger {
    Harm,
    /// No run has shown harm yet, but the search that follows the report is likely to.
    NearHarm,
    Unknown,
}

#[derive(Debug)]
struct Bug {
    /// The finding code that names this bug, such as `two-leaders`. Results from an earlier release have no code, and
    /// use the rule id or the failure kind.
    name: String,
    rule: Option<String>,
    class: Class,
    is_warning: bool,
    /// The stub that the runs reached, if that is why they failed. A stub gets a notice instead of a report.
    stub: Option<Stub>,
    runs: u64,
    tests: Vec<String>,
    /// The first occurrence of this bug at each source line. A warning also has one for each quantity that it measures.
    occurrences: Vec<Occurrence>,
    /// The report of the first run with this bug. It is `None` if that run passed or was read from stored results.
    report: Option<Report>,
}

#[derive(Debug)]
struct Occurrence {
    test: String,
    /// The seed of the run, or `None` if the run was replayed from a `.run` file.
    seed: Option<u64>,
    /// The arguments of `cargo lab run` that repeat the run in which the bug occurred.
    arguments: String,
    /// The extra flags that `cargo lab run` needs for the run to fail with this finding, such as `--strict` for a
    /// warning.
    flags: String,
    sentence: String,
    guess: Option<String>,
    place: Option<String>,
    figure: Option<String>,
}

impl Bugs {
    /// Adds the findings of a run that has just ended.
    pub(crate) fn add(&mut self, report: Report) {
        let (file, run) = (report.saved.as_ref().map(|_| report.arguments()), &report.run);
        if run.failure().is_none() && run.warnings.is_empty() {
            return;
        }
        if let Some(new) = self.add_findings(&run.into(), file.as_deref(), run.job.strictness, run.stats.is_real) {
            self.all[new].report = Some(report);
        }
    }

    /// Adds the findings of a run that was read from a file of stored results. `strictness` says which warnings failed
    /// that run, and `is_real` whether it ran on OS threads.
    pub(crate) fn add_line(&mut self, run: &RunSummary, strictness: Strictness, is_real: bool) {
        self.add_findings(run, None, strictness, is_real);
    }

    /// Groups a run's warnings and failure under the bugs with the same code and rule. If the run is the first to fail
    /// with its bug, returns the index of that bug.
    fn add_findings(
        &mut self,
        run: &RunSummary,
        file: Option<&str>,
        strictness: Strictness,
        is_real: bool,
    ) -> Option<usize> {
        if self.is_after_failing_step(&run.test) {
            return None;
        }
        let case = |finding: &FindingFields, message: &str, flags: String| Occurrence {
            test: run.test.clone(),
            seed: file.is_none().then_some(run.seed),
            arguments: file.map_or_else(|| format!("{} --seed {}", run.test, run.seed), str::to_owned),
            flags: flags + if is_real { " --real" } else { "" },
            sentence: title(finding, message).to_owned(),
            guess: finding.guess.clone(),
            place: finding.place.clone(),
            figure: finding.figure.clone().filter(|_| finding.class == Some(Class::Warning)),
        };
        let mut counted = Vec::new();
        for warning in &run.warnings {
            let name = warning.finding.code.as_deref().unwrap_or_default();
            let number = self.find_or_add(name, &warning.rule, Class::Warning, true, None);
            self.all[number]
                .add(case(&warning.finding, &warning.message, format!(" --strict={name}")), !counted.contains(&number));
            counted.push(number);
        }
        let name = run.finding.code.as_deref().or(run.rule.as_deref()).or(run.kind.map(Kind::name))?;
        let class = run.class().filter(|_| name != Code::NotTried.name() && !run.was_stopped_early())?;
        let continuation = run.continuation.as_ref();
        if run.harm.is_some() || continuation.is_some_and(|continuation| continuation.harm.is_some()) {
            let later = continuation.and_then(|continuation| continuation.harm_from.clone());
            self.harmful.insert((name.to_owned(), later));
        }
        let twice = if run.kind == Some(Kind::NotDeterministic) { " --check-determinism" } else { "" };
        let message = run.message.as_deref().unwrap_or_default();
        let stub = Stub::find(message, run.finding.place.as_deref());
        let number = self.find_or_add(name, &run.rule, class, false, stub);
        self.all[number].add(case(&run.finding, message, strictness::flag(strictness) + twice), true);
        (self.all[number].runs == 1).then_some(number)
    }

    /// Returns true if `test` is a step of a handout, and an earlier step has failed. Runs are added in the order of the
    /// steps.
    fn is_after_failing_step(&self, test: &str) -> bool {
        let position = |name: &str| handout_steps().position(|step| step.test.name == name);
        let failed = || self.all.iter().filter(|bug| !bug.is_warning).flat_map(|bug| &bug.tests);
        position(test).is_some_and(|own| failed().filter_map(|name| position(name)).any(|failing| failing < own))
    }

    fn find_or_add(
        &mut self,
        name: &str,
        rule: &Option<String>,
        class: Class,
        is_warning: bool,
        stub: Option<Stub>,
    ) -> usize {
        let known = self.all.iter().position(|known| match (&known.stub, &stub) {
            (None, None) => (&*known.name, &known.rule, known.is_warning) == (name, rule, is_warning),
            (Some(known), Some(stub)) => known.part == stub.part,
            _ => false,
        });
        known.unwrap_or_else(|| {
            let (name, rule) = (name.to_owned(), rule.clone());
            self.all.push(Bug {
                name,
                rule,
                class,
                is_warning,
                stub,
                runs: 0,
                tests: Vec::new(),
                occurrences: Vec::new(),
                report: None,
            });
            self.all.len() - 1
        })
    }

    /// Drops all bugs that are not warnings, for a caller that has already reported the failures.
    pub(crate) fn keep_warnings(&mut self) {
        self.all.retain(|bug| bug.is_warning);
    }

    /// Returns the indexes of the bugs, the worst first: by class, then by harm, and then by the number of runs. Stubs
    /// are omitted, because there is nothing to investigate.
    fn ranked(&self) -> Vec<usize> {
        let mut numbers = Vec::from_iter((0..self.all.len()).filter(|number| self.all[*number].stub.is_none()));
        shared_sort::by_key(&mut numbers, |number| {
            let bug = &self.all[*number];
            (bug.class, bug.is_warning, self.danger_of(&bug.name), Reverse(bug.runs))
        });
        numbers
    }

    fn danger_of(&self, code: &str) -> Danger {
        // Blame a later violation only if it was also reported as a separate bug. Otherwise, blame the first violation.
        let is_separate = |later: &&String| self.all.iter().any(|bug| bug.name == **later);
        let mut causes = self.harmful.iter().map(|(first, later)| later.as_ref().filter(is_separate).unwrap_or(first));
        if causes.any(|cause| cause == code) {
            Danger::Harm
        } else if Code::ALL.iter().any(|known| known.name() == code && Harm::is_near(&Finding::new(*known))) {
            Danger::NearHarm
        } else {
            Danger::Unknown
        }
    }

    /// Removes and returns the report of the first run that failed with the most severe bug. Returns `None` if that run
    /// passed, or was read from stored results.
    pub(crate) fn take_worst_run(&mut self) -> Option<Report> {
        let worst = *self.ranked().first()?;
        self.all[worst].report.take()
    }

    /// Returns a job that reproduces the most severe bug: the test and the seed that first showed it. If the bug is a
    /// warning, the job makes that warning fail the run. Otherwise it keeps `strictness`, the setting of the original
    /// runs.
    pub(crate) fn worst_job(&self, registry: &Registry, strictness: Strictness) -> Option<Job> {
        let worst = &self.all[*self.ranked().first()?];
        let strictness =
            if worst.is_warning { Strictness::only(CodeDefinition::find(&worst.name)?) } else { strictness };
        Some(Job {
            case: TestCase::find(registry, &worst.occurrences[0].test)?,
            seed: worst.occurrences[0].seed?,
            strictness,
        })
    }
}

/// Chooses the title of a finding's report: the first line of `message`, or the short headline if that line is too
/// long. An efficiency warning (`Thrift`) always uses the first line, which contains the details.
fn title<'a>(finding: &'a FindingFields, message: &'a str) -> &'a str {
    let (code, sentence) = (finding.code.as_deref().unwrap_or_default(), message.lines().next().unwrap_or_default());
    let is_kept = suits_as_title(code, sentence) || code == Code::Thrift.name();
    finding.headline.as_deref().filter(|_| !is_kept).unwrap_or(sentence)
}

impl Bug {
    fn add(&mut self, case: Occurrence, is_new_run: bool) {
        self.runs += u64::from(is_new_run);
        if !self.tests.contains(&case.test) {
            self.tests.push(case.test.clone());
        }
        let is_known = self
            .occurrences
            .iter()
            .any(|known| known.figure == case.figure && (known.place == case.place || case.place.is_none()));
        if !is_known && self.occurrences.len() < OCCURRENCES_MAX {
            self.occurrences.push(case);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::diagnostic::Style;
    use crate::run::{Continuation, Run};

    fn finding(code: Code, line: u32) -> Finding {
        let mut finding = Finding::quoting(code, format!("words of {code}"));
        finding.place = Some(format!("raft/src/gone.rs:{line}:1"));
        finding
    }

    fn run(test: usize, seed: u64, fatal: Option<Finding>, warnings: Vec<Finding>) -> Report {
        let test = grading::suites::all().filter(|test| !test.part.is_optional()).nth(test).expect("there are many");
        Run { warnings, ..Run::sample(test.name, seed, fatal) }.into()
    }

    fn rendered(mut bugs: Bugs) -> String {
        let worst = bugs.take_worst_run();
        bugs.render(worst.as_ref(), Style::default())
    }

    fn titles(text: &str) -> Vec<&str> {
        text.lines().filter_map(|line| Some(line.split_once("]: ").filter(|_| !line.starts_with(' '))?.0)).collect()
    }

    #[test]
    fn a_stub_gets_one_line_per_part_and_does_not_hide_a_real_panic() {
        let panics = |messages: &[&str]| {
            let mut bugs = Bugs::default();
            for (test, message) in messages.iter().enumerate() {
                bugs.add(run(test, 0, Some(Finding::quoting(Code::Panic, *message)), Vec::new()));
            }
            bugs
        };
        let stubs = ["2B: not implemented yet", "2C: not implemented yet", "2C: not implemented yet"];
        let notice = "\nPart 2B is not implemented yet.\nPart 2C is not implemented yet.\n";
        assert_eq!(rendered(panics(&stubs)), format!("{notice}Run `cargo lab watch 2b` to see your next task.\n"));
        assert_eq!(panics(&stubs).first_error(), None);

        let text = rendered(panics(&[&stubs[..], &["index out of bounds"]].concat()));
        assert!(text.starts_with(notice) && text.contains("index out of bounds"), "{text}");
        assert_eq!(titles(&text), ["error[panic"]);
    }

    #[test]
    fn one_bug_in_many_tests_and_lines_gets_one_report() {
        let mut bugs = Bugs::default();
        (0..30)
            .for_each(|test| bugs.add(run(test, 0, Some(finding(Code::TermFalls, 1 + test as u32 % 5)), Vec::new())));
        let text = rendered(bugs);
        assert_eq!(titles(&text), ["error[term-falls"]);
        for part in ["in 30 runs of 30 tests", "after raft/src/gone.rs:2:1", "at 2 more lines", "rule: Monotone"] {
            assert!(text.contains(part), "{part}: {text}");
        }
        assert!(text.ends_with("again: cargo lab run initial_election_2a --seed 0\n"), "{text}");
    }

    #[test]
    fn a_rerun_that_fails_with_another_code_gets_the_count_of_that_code() {
        let mut bugs = Bugs::default();
        (0..5).for_each(|seed| bugs.add(run(0, seed, Some(finding(Code::TermFalls, 1)), Vec::new())));
        (5..7).for_each(|seed| bugs.add(run(0, seed, Some(finding(Code::Panic, 2)), Vec::new())));
        let rerun = |code| bugs.render(Some(&run(0, 0, Some(finding(code, 2)), Vec::new())), Style::default());

        let text = rerun(Code::Panic);
        assert_eq!(titles(&text), ["error[term-falls", "error[panic"]);
        let (original, repeated) = text.split_once("error[panic").unwrap();
        assert!(original.contains("in 5 runs") && repeated.contains("in 2 runs"), "{text}");

        let text = rerun(Code::SecondVote);
        assert_eq!(titles(&text), ["error[panic", "error[term-falls", "error[second-vote"]);
        assert!(!text.split_once("error[second-vote").unwrap().1.contains("seen:"), "{text}");
    }

    #[test]
    fn a_finding_with_harm_outranks_a_more_frequent_one() {
        // Each tuple holds a run's first violation, its later violations, and the finding that ends its continuation.
        let worst = |runs: &[(Code, &[Code], Option<Code>)]| {
            let mut bugs = Bugs::default();
            (0..5).for_each(|seed| bugs.add(run(0, seed, Some(finding(Code::TermNotSaved, 1)), Vec::new())));
            for (violation, later, end) in runs {
                let mut report = run(1, 0, Some(finding(*violation, 2)), Vec::new());
                let later = [*violation].into_iter().chain(later.iter().copied()).map(Finding::new).collect();
                Continuation::attach(&mut report.run, run(1, 0, end.map(Finding::new), later).run);
                bugs.add(report);
            }
            bugs.take_worst_run().unwrap().run.finding().unwrap().code
        };
        let harm = Some(Code::CommandsAppliedDiffer);
        assert_eq!(worst(&[(Code::GapAccepted, &[], None)]), Code::TermNotSaved);
        assert_eq!(worst(&[(Code::GapAccepted, &[], harm)]), Code::GapAccepted);
        assert_eq!(worst(&[(Code::TooFewVotes, &[], None)]), Code::TooFewVotes);
        assert_eq!(worst(&[(Code::TooFewVotes, &[], None), (Code::GapAccepted, &[], harm)]), Code::GapAccepted);
        assert_eq!(worst(&[(Code::CommitOfOldTerm, &[Code::ElectableWithoutEntry], harm)]), Code::CommitOfOldTerm);
        let two_bugs = [(Code::TermNotSaved, &[Code::TooFewVotes][..], harm), (Code::TooFewVotes, &[], None)];
        assert_eq!(worst(&two_bugs), Code::TooFewVotes);
    }

    #[test]
    fn the_many_effects_of_one_bug_fit_the_screen() {
        let mut bugs = Bugs::default();
        let of_class = |class| Code::ALL.iter().filter(move |code| code.class() == class).take(8);
        let warnings = Vec::from_iter(of_class(Class::Warning).map(|code| finding(*code, 7)));
        bugs.add(run(1, 0, None, warnings));
        of_class(Class::Safety).for_each(|code| bugs.add(run(1, 1, Some(finding(*code, 1)), Vec::new())));
        let text = rendered(bugs);
        assert!(text.lines().count() <= 40 && text.starts_with("\nerror["), "{text}");
        assert!(of_class(Class::Safety).all(|code| text.contains(&format!("error[{code}]: words of"))), "{text}");
        assert!(
            of_class(Class::Warning).chain(of_class(Class::Safety)).all(|code| text.contains(code.name())),
            "{text}"
        );
    }

    #[test]
    fn warnings_at_one_line_have_one_report_and_keep_their_reasons() {
        let mut bugs = Bugs::default();
        let codes = [Code::NoElection, Code::NoNewElection, Code::ElectionTooLate];
        bugs.add(run(0, 3, None, codes.map(|code| finding(code, 7)).into()));
        let text = rendered(bugs);
        assert_eq!(text.matches("= report: ").count(), 1, "{text}");
        assert!(codes.iter().all(|code| text.contains(code.name()) && text.contains(&code.reason()[..30])), "{text}");
    }

    #[test]
    fn the_first_error_is_announced_with_its_command_and_a_warning_is_not() {
        let mut bugs = Bugs::default();
        bugs.add(run(0, 3, None, vec![finding(Code::WaitUnderLock, 7)]));
        assert_eq!(bugs.first_error(), None);
        bugs.add(run(1, 4, Some(finding(Code::TwoLeaders, 1)), Vec::new()));
        let text = bugs.first_error().unwrap();
        assert!(text.starts_with("error[two-leaders]") && text.contains("--seed 4\n"), "{text}");
    }

    #[test]
    fn the_worst_error_is_the_last_error_and_each_warning_follows_once() {
        let mut bugs = Bugs::default();
        let warnings = || vec![finding(Code::WaitUnderLock, 7), finding(Code::WaitUnderLock, 9)];
        bugs.add(run(0, 3, None, warnings()));
        bugs.add(run(1, 0, Some(finding(Code::TwoLeaders, 1)), warnings()));
        (0..9).for_each(|seed| bugs.add(run(2, seed, Some(finding(Code::Panic, 2)), Vec::new())));
        bugs.add(run(2, 9, Some(finding(Code::NotTried, 2)), Vec::new()));
        let text = rendered(bugs);
        assert_eq!(titles(&text), ["error[panic", "error[two-leaders", "warning[wait-under-lock"]);
        for part in [
            "cargo lab run initial_election_2a --seed 3 --strict=wait-under-lock\n",
            "words of wait-under-lock (raft/src/gone.rs:7)",
            "seen: in 9 runs of",
        ] {
            assert!(text.contains(part), "{part}: {text}");
        }
    }
}
