//! Prepares the report for a failed `#[test]`, or for a warning in a passing one.

use std::sync::OnceLock;

use grading::check::{CodeDefinition, Finding};
use grading::watch::Strictness;

use super::execution::{Execution, own_pool};
use super::{options, stub_notice};
use crate::debug::latest_failure;
use crate::report::{self, Style};
use crate::run::{Job, Report, Setting};
use crate::worker;

/// A test with its first failing run.
pub(super) struct FailedTest {
    pub(super) report: Report,
    /// True if the run happened in this process, and not in a worker.
    pub(super) is_in_process: bool,
    /// The name of the `#[test]`, if the harness has named its thread.
    pub(super) function: Option<String>,
    prepared: OnceLock<Prepared>,
}

/// The full report of a failure.
pub(super) struct Prepared {
    pub(super) text: String,
    /// The warning that the report begins with, because it may have caused the failure.
    pub(super) leading: Option<CodeDefinition>,
    /// The code of the reported failure. A shrunk run may fail with another code than the original run.
    pub(super) code: Option<CodeDefinition>,
}

impl FailedTest {
    /// Call this on the thread of the failed `#[test]`, since the thread's name identifies the test.
    pub(super) fn new(report: Report, is_in_process: bool) -> Self {
        Self { report, is_in_process, function: options::test_function(), prepared: OnceLock::new() }
    }

    /// Repeats the run that was cut short with the full limits, and returns its failure if it has one.
    pub(super) fn repeat_in_full(&self) -> Option<Self> {
        let repeat = || {
            let mut execution = Execution::start(self.report.run.job.case.test, None);
            let report = execution.run(self.report.run.job);
            report.run.failure().is_some().then(|| Self::new(report, execution.is_in_process()))
        };
        as_test(self.function.as_deref(), repeat).flatten()
    }

    /// Returns the full report. The first call builds it, which can take seconds. The test may have ended by then.
    pub(super) fn prepared(&self) -> &Prepared {
        self.prepared.get_or_init(|| {
            let unexamined = || Prepared::of(&self.report, report::full_report(&self.report, Style::default()));
            as_test(self.function.as_deref(), || self.prepare()).unwrap_or_else(unexamined)
        })
    }

    fn prepare(&self) -> Prepared {
        let run = &self.report.run;
        let mut style = Style::for_stdout(options::is_verbose()).under_cargo_test();
        let ends_process = self.is_in_process && run.process.must_exit();
        if let Some(notice) = (!style.is_verbose && !ends_process).then(|| stub_notice::notice(run)).flatten() {
            return Prepared { text: notice, leading: None, code: None };
        }
        let name = report::run_name(run.job, report::runs_of(&self.report));
        report::to_stderr(&report::preparation_notice(run, &name));
        let reported = self.investigated(style.is_verbose);
        latest_failure::record(&reported);

        let transcript = report::transcript(&reported).filter(|lines| style.is_verbose && !lines.is_empty());
        style.follows_output = transcript.is_some();
        let output = transcript.map_or(String::new(), |lines| format!("-- output of the reported run:\n{lines}\n"));
        // A run in this process has printed its remarks already.
        let remarks = if self.is_in_process { String::new() } else { report::remarks(run) };
        let text = remarks + &report::std_use_reminder() + &output + &report::full_report(&reported, style);
        Prepared::of(&reported, text)
    }

    /// Returns the report of a shrunk or recorded version of the failed run.
    fn investigated(&self, is_verbose: bool) -> Report {
        let failed = &self.report;
        let pool = own_pool(failed.run.job.case.test);
        let Some(saved) = &failed.saved else {
            let shrinks = pool.is_some() && report::is_shrinking_wanted();
            let mut pool = pool.unwrap_or_else(|| worker::pool(&Setting::of(0)));
            return pool.investigate(failed.run.clone(), shrinks, is_verbose);
        };
        // A watched replay ran in this process. Only a worker can find the faulty statement and label the output.
        let is_incomplete = labsim::is_watched() && failed.run.has_ended_cleanly();
        let replayed = pool.filter(|_| is_incomplete).and_then(|mut pool| pool.replay(failed.run.job, saved));
        replayed.filter(|replayed| replayed.run.is_same_as(&failed.run)).unwrap_or_else(|| failed.clone())
    }
}

impl Prepared {
    fn of(report: &Report, text: String) -> Self {
        let leading = report::explanation(&report.run).map(Finding::definition);
        Self { text, leading, code: report.run.finding().map(Finding::definition) }
    }
}

/// A passing test, with its first run that produced the warning `code`.
pub(super) struct WarnedTest {
    passed: Report,
    pub(super) code: CodeDefinition,
    function: Option<String>,
    /// A short report, which can be built without repeating the run.
    pub(super) short_text: String,
}

impl WarnedTest {
    /// Call this on the thread of the passing `#[test]`, since the thread's name identifies the test.
    pub(super) fn new(passed: &Report, code: CodeDefinition) -> Self {
        let style = Style::for_stderr(false).under_cargo_test();
        let short_text = report::warnings(passed, style, |warning| warning.definition() == code);
        Self { passed: passed.clone(), code, function: options::test_function(), short_text }
    }

    /// Returns the same job, but with this warning treated as an error.
    pub(super) fn strict_job(&self) -> Job {
        Job { strictness: Strictness::only(self.code), ..self.passed.run.job }
    }

    /// Repeats and records the run to build the full report. Falls back to the short report if that fails.
    pub(super) fn text(&self) -> String {
        as_test(self.function.as_deref(), || self.prepare()).flatten().unwrap_or_else(|| self.short_text.clone())
    }

    fn prepare(&self) -> Option<String> {
        let job = self.strict_job();
        let mut pool = own_pool(job.case.test)?;
        let stopped = match &self.passed.saved {
            Some(saved) => pool.replay(job, saved)?,
            None => pool
                .run_seed(job)
                .filter(|strict| strict.run.failure().is_some())
                .map(|strict| pool.explain(strict.run))?,
        };
        let is_same = stopped.run.finding()?.definition() == self.code;
        let style = Style::for_stderr(options::is_verbose()).under_cargo_test();
        is_same.then(|| report::warning_report(&stopped, style) + "\n")
    }
}

/// Calls `work` on a thread named `function`, because workers and reproduction commands identify the `#[test]` by the
/// current thread's name. Returns `None` if a new thread is needed and it cannot start or panics.
fn as_test<T: Send>(function: Option<&str>, work: impl FnOnce() -> T + Send) -> Option<T> {
    let Some(function) = function.filter(|_| function != options::test_function().as_deref()) else {
        return Some(work());
    };
    let thread = std::thread::Builder::new().name(function.to_owned());
    std::thread::scope(|scope| thread.spawn_scoped(scope, work).ok()?.join().ok())
}
