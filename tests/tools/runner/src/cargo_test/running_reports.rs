//! Reports problems while the tests run, on systems where nothing can be printed after the last test.
//!
//! A test prints a full report if its problem ranks first among those found so far. Each later report names the one
//! that it replaces, because the harness lists the output of tests in the order in which they finish.

use std::sync::Arc;

use parking_lot::Mutex;

use super::failure_report::FailedTest;
use super::results::Results;
use super::{is_of_course, options};
use crate::run::{Report, variable};

/// Returns the report for `failed`, which must already be in `results`, or `None` if another failure ranks before it.
/// `last_reported` names the test whose report was returned most recently.
pub(super) fn report_if_first(
    results: &Mutex<Results>,
    failed: &Arc<FailedTest>,
    last_reported: &Mutex<Option<&'static str>>,
) -> Option<String> {
    if !results.lock().is_first(failed) {
        return None;
    }
    // This takes seconds, during which another test may fail, so check the rank again afterwards.
    let prepared = failed.prepared();
    let results = results.lock();
    if !results.is_first(failed) {
        return None;
    }
    let replaced = last_reported.lock().replace(failed.report.run.job.case.test.name);
    let replacement = replaced.map_or(String::new(), |test| format!("This report replaces the one for {test}.\n"));
    Some(replacement + &results.before_report(prepared.leading, prepared.code) + &prepared.text)
}

/// Adds a passing run to the `shared` results, and returns the text to print for any new warnings. For the first
/// passing run of a part, the text also says how to get that part's grade.
pub(super) fn add_pass(shared: &Mutex<Results>, passed: &Report) -> String {
    let test = passed.run.job.case.test;
    let mut results = shared.lock();
    let is_new_part = is_of_course(test) && !results.has_pass_in(test.part.name);
    let known = Vec::from_iter(results.warned_tests().map(|(warned, _)| warned.code));
    results.add_pass(passed);

    let mut text = String::new();
    if let Some(seeds) = options::seeds().ok().filter(|_| is_new_part && variable("LAB_RUN").is_none()) {
        text += &Results::grading_note(seeds, test.part.name);
    }
    let mut first = None;
    for (position, (warned, line)) in results.warned_tests().enumerate() {
        if known.contains(&warned.code) {
            continue;
        }
        if position == 0 && results.first_failure().is_none() {
            first = Some((Arc::clone(warned), line));
        } else {
            text += &line;
        }
    }
    drop(results); // Release the lock, because building the full report repeats the run.
    let Some((warned, line)) = first else { return text };
    let report = warned.text();
    let is_still_first = shared.lock().warned_tests().next().is_some_and(|(other, _)| other.code == warned.code);
    let heading = if known.is_empty() { "" } else { "Fix this warning before those above:\n" };
    text + &if is_still_first { format!("{heading}{report}") } else { line }
}

#[cfg(test)]
mod tests {
    use grading::check::{Code, Finding};

    use super::*;
    use crate::run::{ProcessState, Run};

    /// Calls `work` on a thread without a name, so that no report tries to repeat a run in a worker.
    fn without_worker<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
        std::thread::spawn(work).join().unwrap()
    }

    #[test]
    fn only_the_first_failure_so_far_is_reported_and_it_names_the_report_that_it_replaces() {
        let [first, later, earlier] = without_worker(|| {
            let results = Mutex::new(Results::default());
            let last_reported = Mutex::new(None);
            [("rejoin_2b", Code::NoProgress), ("swarm_2b", Code::NoLeader), ("step_commits_2b", Code::EntriesRemoved)]
                .map(|(test, code)| {
                    // A run whose process has died is not repeated.
                    let process = ProcessState::Died { runs_before: 0 };
                    let run = Run { process, ..Run::sample(test, 0, Some(Finding::new(code))) };
                    let failed = Arc::new(FailedTest::new(run.into(), false));
                    results.lock().add_failure(&failed);
                    report_if_first(&results, &failed, &last_reported)
                })
        });
        assert!(first.unwrap().contains("error[no-progress]"));
        assert_eq!(later, None);
        let earlier = earlier.unwrap();
        for part in
            ["replaces the one for rejoin_2b", "error[no-leader] in swarm_2b", "\nerror[entries-removed]", "= again: "]
        {
            assert!(earlier.contains(part), "{part}: {earlier}");
        }
    }

    #[test]
    fn each_warning_and_each_part_is_announced_once() {
        let [first, again, later] = without_worker(|| {
            let results = Mutex::new(Results::default());
            [("reelection_2a", Code::HeartbeatLate), ("swarm_2a", Code::HeartbeatLate), ("count_2b", Code::Thrift)].map(
                |(test, code)| {
                    let run = Run { warnings: vec![Finding::new(code)], ..Run::sample(test, 0, None) };
                    add_pass(&results, &run.into())
                },
            )
        });
        assert!(first.contains("`cargo lab run 2a`") && first.contains("= why: "), "{first}");
        assert_eq!(again, "");
        assert!(later.contains("  warning[thrift] in count_2b: ") && !later.contains("= why: "), "{later}");
    }
}
