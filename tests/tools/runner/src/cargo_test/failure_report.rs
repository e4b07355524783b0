//! Prepares the report for one failed `#[test]`.

use std::sync::OnceLock;

use super::execution::own_pool;
use super::{options, stub_notice};
use crate::debug::latest_failure;
use crate::report::{self, Style};
use crate::run::{Report, Setting};
use crate::worker;

/// A test with its first failing run.
pub(super) struct FailedTest {
    pub(super) report: Report,
    /// True if the run happened in this process, and not in a worker.
    pub(super) is_in_process: bool,
    /// The name of the `#[test]`, if the harness has named its thread.
    pub(super) function: Option<String>,
    text: OnceLock<String>,
}

impl FailedTest {
    /// Creates the failure of the current `#[test]`.
    pub(super) fn new(report: Report, is_in_process: bool) -> Self {
        Self { report, is_in_process, function: options::test_function(), text: OnceLock::new() }
    }

    /// Returns the full report. The first call prepares it, which can take seconds, and may come after the test has ended.
    pub(super) fn text(&self) -> &str {
        self.text.get_or_init(|| {
            let Some(function) = self.function.clone().filter(|_| self.function != options::test_function()) else {
                return self.prepare();
            };
            // Workers and commands select the test by the name of the current thread.
            std::thread::scope(|scope| {
                let thread = std::thread::Builder::new().name(function).spawn_scoped(scope, || self.prepare());
                let text = thread.ok().and_then(|thread| thread.join().ok());
                text.unwrap_or_else(|| report::full_report(&self.report, Style::default()))
            })
        })
    }

    fn prepare(&self) -> String {
        let mut style = Style::for_stdout(options::is_verbose()).under_cargo_test();
        let ends_process = self.is_in_process && self.report.run.process.must_exit();
        if let Some(notice) =
            (!style.is_verbose && !ends_process).then(|| stub_notice::notice(&self.report.run)).flatten()
        {
            return notice;
        }
        report::to_stderr(&report::preparation_notice(&self.report.run));
        let reported = self.investigated(style.is_verbose);
        latest_failure::record(&reported);

        let transcript = report::transcript(&reported).filter(|lines| style.is_verbose && !lines.is_empty());
        style.follows_output = transcript.is_some();
        let output = transcript.map_or(String::new(), |lines| format!("-- output of the reported run:\n{lines}\n"));
        // A run in this process has printed its remarks already.
        let remarks = if self.is_in_process { String::new() } else { report::remarks(&self.report.run) };
        remarks + &report::std_use_reminder() + &output + &report::full_report(&reported, style)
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
        // Only a worker finds the statement at fault, and labels the printed lines.
        let is_incomplete = options::is_watched() && failed.run.has_ended_cleanly();
        let replayed = pool.filter(|_| is_incomplete).and_then(|mut pool| pool.replay(failed.run.job, saved));
        replayed.filter(|replayed| replayed.run.is_same_as(&failed.run)).unwrap_or_else(|| failed.clone())
    }
}
