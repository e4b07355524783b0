//! Detects whether a busy host machine delayed the threads of a real-time run.
//!
//! On a busy machine, threads have to wait for a CPU, so heartbeats can be late and elections can take longer than a
//! test allows. To detect this, a probe thread repeatedly sleeps for a short time during the run. If the probe wakes up
//! late, the run's threads are assumed to have been delayed too, and timing failures are not blamed on the code under
//! test. Safety violations still count, because Raft's safety guarantees do not depend on timing.

use std::sync::mpsc::{self, TryRecvError};
use std::time::{Duration, Instant};

use grading::check::Kind;

use super::result::{Outcome, Run};

/// How long each sleep of the probe thread lasts. That thread detects an overloaded machine by how late it wakes up.
const PROBE_INTERVAL: Duration = Duration::from_millis(10);

/// The longest scheduling delay that is tolerated. After a longer delay, a run that was too slow gets no verdict. The
/// value is half the heartbeat interval, and a fifth of the shortest election timeout.
const DELAY_MAX: Duration = Duration::from_millis(50);

/// Calls `run`, which runs a test on OS threads, and meanwhile measures how late the OS schedules threads. If the test
/// failed by being too slow and the machine was overloaded, the result has no verdict.
pub(super) fn measured(run: impl FnOnce() -> Run) -> Run {
    let (run, late) = with_probe(run);
    excused(run, late)
}

/// Removes the timing findings of a run if the machine's scheduling delay, `late`, is long enough to explain them.
fn excused(mut run: Run, late: Duration) -> Run {
    let is_excused = |kind| late > DELAY_MAX && matches!(kind, Kind::Liveness | Kind::Stuck | Kind::Limit);
    run.warnings.retain(|warning| !is_excused(warning.kind));
    if let Some(finding) = run.finding().filter(|finding| is_excused(finding.kind)) {
        let (millis, sentence) = (late.as_millis(), finding.sentence());
        run.outcome = Outcome::Unknown(format!("the OS delayed threads by {millis} ms; {sentence}"));
    }
    run
}

/// Runs `work`, and returns the longest time by which a probe thread overslept meanwhile.
fn with_probe<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    let (work_is_running, running) = mpsc::channel::<()>();
    let probe = std::thread::spawn(move || {
        let mut longest_delay = Duration::ZERO;
        loop {
            let begun = Instant::now();
            std::thread::sleep(PROBE_INTERVAL);
            longest_delay = longest_delay.max(begun.elapsed().saturating_sub(PROBE_INTERVAL));
            if running.try_recv() == Err(TryRecvError::Disconnected) {
                return longest_delay;
            }
        }
    });
    let done = work();
    drop(work_is_running);
    (done, probe.join().expect("it only sleeps"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use grading::check::{Finding, Violation};

    fn failed(kind: Kind) -> Run {
        let finding = Finding::from(Violation::unnamed(kind, "no leader\nfor long"));
        Run { warnings: vec![finding.clone()], ..Run::sample("reelection_2a", 0, Some(finding)) }
    }

    #[test]
    fn only_what_is_late_on_a_late_machine_is_excused() {
        let (busy, idle) = (Duration::from_millis(70), Duration::from_millis(7));
        for kind in Kind::ALL {
            let is_excused = excused(failed(kind), busy).is_unknown();
            assert_eq!(is_excused, matches!(kind, Kind::Liveness | Kind::Stuck | Kind::Limit), "{kind:?}");
            assert_eq!(excused(failed(kind), busy).warnings.is_empty(), is_excused, "{kind:?}");
            assert!(excused(failed(kind), idle).failure().is_some(), "{kind:?}");
        }
        let unknown = excused(failed(Kind::Liveness), busy).outcome;
        std::assert_matches!(unknown, Outcome::Unknown(why) if why == "the OS delayed threads by 70 ms; no leader");
    }

    #[test]
    fn the_probe_is_never_early() {
        let (_, late) = with_probe(|| ());
        assert!(late > Duration::ZERO, "no machine wakes a thread to the nanosecond");
    }
}
