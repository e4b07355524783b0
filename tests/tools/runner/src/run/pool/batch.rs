//! Decides how many runs a worker receives at once, and how often the pool reads their results.
//!
//! A short run takes a few milliseconds, so waking the pool's threads after each one is a noticeable cost. A worker
//! therefore receives a *batch* of such runs, which it performs one after another. It still reports the start and the end
//! of each, so a run that dies or hangs is identified as usual.

use std::time::Duration;

use crate::run::{Job, Run};

/// The expected duration of the largest batch.
const BATCH_TIME: Duration = Duration::from_millis(200);
/// The maximum number of runs in a batch. The replies to half of them fit in a pipe, which is smaller on Windows.
const BATCH_RUNS_MAX: usize = if cfg!(windows) { 24 } else { 48 };

/// The latest results of a sweep, for as long as they are silent passes of one test. They must be added in the order of
/// their jobs, because a pass is reported long before an earlier hang.
#[derive(Default)]
pub(super) struct Streak {
    test: &'static str,
    runs: u32,
    wall: Duration,
}

impl Streak {
    pub(super) fn learn(&mut self, run: &Run) {
        let test = run.job.case.test.name;
        if test != self.test || !is_silent_pass(run) {
            *self = Self { test, ..Self::default() };
        }
        if is_silent_pass(run) {
            self.runs = self.runs.saturating_add(1);
            self.wall += run.stats.wall;
        }
    }

    /// Returns the size of a batch that starts with `job`, in a pool that has `width` workers and `unassigned` more jobs.
    ///
    /// A failure may take long, and delays the rest of its batch. So all workers' batches together are no longer than the
    /// streak, and rarely contain several. Batches shrink toward the end of a sweep, so that all workers finish together.
    pub(super) fn batch_size(&self, job: Job, width: usize, unassigned: usize) -> usize {
        if job.case.test.name != self.test || self.runs == 0 {
            return 1;
        }
        let in_time = BATCH_TIME.div_duration_f64(self.wall / self.runs) as usize;
        in_time.min((self.runs as usize).min(unassigned / 2) / width).clamp(1, BATCH_RUNS_MAX)
    }
}

/// Returns how long the pool may leave a worker's pipe unread, if a run has just ended after the time `wall`, and
/// `queued` more are requested.
pub(super) fn reading_pause(wall: Duration, queued: usize) -> Duration {
    (wall * (queued / 2) as u32).min(BATCH_TIME / 4)
}

fn is_silent_pass(run: &Run) -> bool {
    run.failure().is_none() && run.has_ended_cleanly() && run.output.is_empty()
}

#[cfg(test)]
mod tests {
    use grading::check::{Code, Finding};

    use super::*;

    const TEST: &str = "reelection_2a";

    fn run(test: &str, wall_ms: u64, finding: Option<Finding>) -> Run {
        let mut run = Run::sample(test, 0, finding);
        run.stats.wall = Duration::from_millis(wall_ms);
        run
    }

    fn streak_of(runs: usize, wall_ms: u64) -> Streak {
        let mut streak = Streak::default();
        (0..runs).for_each(|_| streak.learn(&run(TEST, wall_ms, None)));
        streak
    }

    #[test]
    fn a_batch_is_limited_by_the_streak_the_time_and_the_remaining_jobs() {
        let size = |runs, wall_ms, left| streak_of(runs, wall_ms).batch_size(run(TEST, 0, None).job, 2, left);
        assert_eq!(size(100, 0, 1000), BATCH_RUNS_MAX);
        assert_eq!([size(0, 1, 1000), size(10, 1, 1000)], [1, 5]);
        assert_eq!([size(100, 60, 1000), size(100, 500, 1000)], [3, 1]);
        assert_eq!([size(100, 1, 16), size(100, 1, 0)], [4, 1]);
    }

    #[test]
    fn a_failure_a_print_or_another_test_ends_a_streak() {
        let mut printing = run(TEST, 1, None);
        printing.output.add(b"hello");
        let failing = run(TEST, 1, Some(Finding::quoting(Code::Panic, "boom")));
        for last in [printing, failing, run("initial_election_2a", 1, None)] {
            let mut streak = streak_of(20, 1);
            streak.learn(&last);
            assert_eq!(streak.batch_size(run(TEST, 0, None).job, 1, 1000), 1);
        }
    }
}
