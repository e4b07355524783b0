//! Whether the machine let a run in real time keep its times.
//!
//! In real time an election takes longer if threads wait for a processor. On a busy machine a
//! leader's heartbeat comes late, and events that should happen within a second do not. So beside
//! the run, a thread of this program sleeps for a moment, again and again: if it is late, other
//! threads were late as well. If a run was too slow on such a machine, that is no evidence against
//! the program. A broken promise of the paper is: those hold at any speed.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use super::result::Run;
use grading::check::Kind;

/// How long the thread sleeps at a time.
const BEAT: Duration = Duration::from_millis(10);

/// Half of the time between two heartbeats, and a fifth of the shortest election timeout.
const LATE_MAX: Duration = Duration::from_millis(50);

/// Makes a run in real time. The result is unknown if the run was too slow, and the machine was too.
pub(super) fn watched(run: impl FnOnce() -> Run) -> Run {
    let (run, late) = beside(run);
    excused(run, late)
}

/// A run without the findings that a thread which was this late explains.
fn excused(mut run: Run, late: Duration) -> Run {
    let is_excused = |kind| late > LATE_MAX && matches!(kind, Kind::Liveness | Kind::Stuck | Kind::Limit);
    run.warnings.retain(|warning| !is_excused(warning.kind));
    let Some(finding) = run.finding.take_if(|finding| is_excused(finding.kind)) else { return run };
    run.unknown = Some(format!("the machine let threads wait for {} ms; {}", late.as_millis(), finding.sentence()));
    run.caused_by = None;
    run.with_finding(None)
}

/// Runs `work`, and measures how late a thread beside it was at most.
fn beside<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    let (over, is_over) = mpsc::channel::<()>();
    let metronome = std::thread::spawn(move || {
        let mut latest = Duration::ZERO;
        loop {
            let begun = Instant::now();
            if is_over.recv_timeout(BEAT) != Err(RecvTimeoutError::Timeout) {
                return latest;
            }
            latest = latest.max(begun.elapsed().saturating_sub(BEAT));
        }
    });
    let done = work();
    drop(over);
    (done, metronome.join().expect("it only sleeps"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use grading::check::{Finding, Violation};

    fn red(kind: Kind) -> Run {
        let finding = Finding::from(&Violation::unnamed(kind, "no leader\nfor long"));
        Run { warnings: vec![finding.clone()], ..Run::default() }.with_finding(Some(finding))
    }

    #[test]
    fn only_what_is_late_on_a_late_machine_is_excused() {
        let (busy, idle) = (Duration::from_millis(70), Duration::from_millis(7));
        for kind in Kind::ALL {
            let is_excused = excused(red(kind), busy).broken.is_none();
            assert_eq!(is_excused, matches!(kind, Kind::Liveness | Kind::Stuck | Kind::Limit), "{kind:?}");
            assert_eq!(excused(red(kind), busy).warnings.is_empty(), is_excused, "{kind:?}");
            assert!(excused(red(kind), idle).broken.is_some(), "{kind:?}");
        }
        let unknown = excused(red(Kind::Liveness), busy).result.unknown;
        assert_eq!(unknown.as_deref(), Some("the machine let threads wait for 70 ms; no leader"));
    }

    #[test]
    fn a_metronome_is_never_early() {
        let (_, late) = beside(|| std::thread::sleep(3 * BEAT));
        assert!(late > Duration::ZERO, "no machine wakes a thread to the nanosecond");
    }
}
