//! Cuts a run short if it is stuck at the same place as an earlier run, so that a hang costs one full wait.
//!
//! A *hang* is an endless loop or a flood. Its limits are generous, because a slow but correct program must never reach
//! them. Once a run of a command has failed that way, it is repeated as a *brief run*, whose limits are a fraction of
//! the usual ones. The place at which that run stops identifies the hang. Each later run is then brief at first:
//!
//! | How the brief run ends | Result |
//! |---|---|
//! | Within the short limits | Its own, because a limit that is not reached does not affect a run |
//! | At the place of a known hang | It fails with `cut-short` |
//! | At a short limit anywhere else | It is repeated with the full limits |
//!
//! A command without a hang therefore runs exactly as it would without this module. Only CPU time and counts can cut a
//! run short. A thread that is blocked outside labsim uses neither, so it always gets the full wait.
//!
//! `flood.rs` defines the short limit on RPCs.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use grading::check::{Class, Code, Finding, Kind};
use labsim::{Config, FailureKind};
use parking_lot::Mutex;
use plumbing::place::Place;

use super::flood;
use super::job::Job;
use super::pool::protocol::Task;
use super::result::{Failure, Report, Run};

/// A brief run's limits on loops that never wait are the usual ones divided by this number.
const LOOP_DIVISOR: u32 = 30;
/// The divisor for the limits on a whole run's CPU time, memory, threads and queued messages. It is smaller, because
/// correct runs come closer to these limits.
const RESOURCE_DIVISOR: u32 = 10;

/// The hangs that the runs of one command have found. Clones share the list.
#[derive(Clone, Debug, Default)]
pub(crate) struct Hangs(Arc<Mutex<Known>>);

#[derive(Debug, Default)]
struct Known {
    hangs: Vec<Hang>,
    /// The tests with an expensive failure that turned out not to be a hang. Their other seeds are not examined.
    cleared_tests: BTreeSet<&'static str>,
}

#[derive(Debug)]
struct Hang {
    /// The run that had the full wait.
    job: Job,
    /// The kind of its failure. Runs that are cut short get the same kind, so that they do not change the exit code.
    kind: Kind,
    place: StuckAt,
}

/// Where a brief run was stuck.
#[derive(Debug)]
struct StuckAt {
    /// The thread's name without digits, so that the same thread of another server compares equal.
    thread: Option<String>,
    line: String,
    /// The program's own functions on the thread's stack, innermost first. Samples of one loop show many lines, and some
    /// are inside the functions that the loop calls.
    functions: Vec<String>,
}

impl Hangs {
    /// Runs `job` with its seed, and cuts it short if it is stuck at a known place. `attempt` performs one task.
    pub(super) fn run<E>(&self, job: Job, mut attempt: impl FnMut(&Task) -> Result<Report, E>) -> Result<Report, E> {
        let has_hangs = !self.0.lock().hangs.is_empty();
        let mut brief = if has_hangs { Some(attempt(&Task::Brief)?) } else { None };
        if let Some(report) = brief.take_if(|report| is_within_limits(&report.run) || self.cut_short(&mut report.run)) {
            return Ok(report);
        }

        let full = attempt(&Task::Seed)?;
        if let Some(kind) = full.run.kind()
            && may_have_hung(&full.run)
            && !self.0.lock().cleared_tests.contains(job.case.test.name)
        {
            let brief = brief.map_or_else(|| attempt(&Task::Brief), Ok)?;
            let mut known = self.0.lock();
            match StuckAt::of(&brief.run) {
                Some(place) => known.hangs.push(Hang { job, kind, place }),
                None => _ = known.cleared_tests.insert(job.case.test.name),
            }
        }
        Ok(full)
    }

    /// If the brief run is stuck at the place of a known hang, gives it its final message and returns true.
    fn cut_short(&self, brief: &mut Run) -> bool {
        let Some(place) = StuckAt::of(brief) else { return false };
        let known = self.0.lock();
        let Some(hang) = known.hangs.iter().find(|hang| hang.place.is_same_as(&place)) else { return false };
        let message = format!("the run was stuck at the same place as {}, which had the full wait", hang.job);
        let mut finding = Finding::quoting(Code::CutShort, message);
        finding.kind = hang.kind;
        finding.place = Some(hang.place.line.clone());
        finding.thread = brief.finding().and_then(|stuck| stuck.thread.clone());
        finding.at = brief.stats.elapsed;
        brief.outcome = finding.into();
        true
    }
}

impl StuckAt {
    /// Returns where a brief run has reached a short limit, or `None` if it has not, or if the line is unknown.
    fn of(brief: &Run) -> Option<Self> {
        let finding = brief.finding().filter(|_| brief.was_stopped_early())?;
        let backtrace = brief.caused_by().and_then(|by| by.backtrace.as_deref()).unwrap_or_default();
        let frames = backtrace.lines().filter_map(|frame| frame.trim().split_once(" at "));
        let own_frames = frames.filter(|(_, line)| !course_config::layout::is_given(line));
        Some(Self {
            thread: finding.thread.as_ref().map(|name| name.replace(|letter: char| letter.is_ascii_digit(), "")),
            line: finding.place.clone()?,
            functions: own_frames.map(|(function, line)| format!("{} {function}", Place::parse(line).file)).collect(),
        })
    }

    fn is_same_as(&self, other: &Self) -> bool {
        self.thread == other.thread && (self.line == other.line || self.is_within(other) || other.is_within(self))
    }

    /// True if this place is in the function of `other`, or in one that it has called. A common caller is not enough,
    /// because all places of a thread have one.
    fn is_within(&self, other: &Self) -> bool {
        other.functions.first().is_some_and(|function| self.functions.contains(function))
    }
}

/// Returns the limits of a brief run, given the full ones.
pub(super) fn shortened(full: Config) -> Config {
    Config {
        stall_limit: full.stall_limit / LOOP_DIVISOR,
        busy_limit: full.busy_limit / u64::from(LOOP_DIVISOR),
        cpu_limit: full.cpu_limit / RESOURCE_DIVISOR,
        memory_limit: full.memory_limit / u64::from(RESOURCE_DIVISOR),
        thread_limit: full.thread_limit / RESOURCE_DIVISOR as usize,
        channel_limit: full.channel_limit / RESOURCE_DIVISOR as usize,
        ..full
    }
}

/// Marks a brief run that has reached one of `limits` by working, by giving its finding the code `cut-short`.
pub(super) fn mark_if_stuck(brief: &mut Run, limits: &Config) {
    // labsim's two limits on time also count sleep, and use wall time on some systems, so check the CPU time here.
    let cpu_min = match brief.finding() {
        Some(finding) if has_figure(finding, FailureKind::CpuLimit) => limits.cpu_limit / 2,
        Some(finding) if finding.code == Code::BusyLoop && brief.process.is_thread_abandoned() => {
            limits.stall_limit / 2
        }
        _ => Duration::ZERO,
    };
    let has_worked = brief.stats.cpu >= cpu_min;
    if let Some(Failure { finding, .. }) =
        brief.failure_mut().filter(|failure| is_limit(&failure.finding) && has_worked)
    {
        finding.code = Code::CutShort;
    }
}

/// True if no short limit can have affected the brief run. A limit on time leaves the run's end unclean.
pub(super) fn is_within_limits(brief: &Run) -> bool {
    brief.has_ended_cleanly() && !brief.was_stopped_early()
}

/// True if a run with the full limits has reached one of them, or has missed a goal of its test after so many RPCs that
/// a flood may be the reason.
fn may_have_hung(full: &Run) -> bool {
    let Some(finding) = full.finding() else { return false };
    let has_missed_goal = finding.class() == Class::Failure && finding.kind != Kind::Panic;
    is_limit(finding) || has_missed_goal && full.stats.rpcs >= flood::COSTLY_CALLS_MIN
}

/// True if `finding` reports one of the limits that [`shortened`] lowers.
fn is_limit(finding: &Finding) -> bool {
    let kinds = [FailureKind::CpuLimit, FailureKind::Memory, FailureKind::Limit];
    finding.code == Code::BusyLoop || kinds.into_iter().any(|kind| has_figure(finding, kind))
}

fn has_figure(finding: &Finding, kind: FailureKind) -> bool {
    finding.code == Code::MachineLimit && finding.figure == Some(kind.to_string())
}

impl Run {
    /// True if the run failed with `cut-short`, so that it is unknown how it would have ended.
    pub(crate) fn was_stopped_early(&self) -> bool {
        self.finding().is_some_and(|finding| finding.code == Code::CutShort)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::{CausedBy, ProcessState};

    /// Returns a run that the watchdog has stopped in a loop. `frames` is its backtrace, innermost frame first.
    fn looping(thread: &str, frames: &[&str], cpu: Duration) -> Run {
        let mut finding = Finding::new(Code::BusyLoop);
        finding.thread = Some(thread.to_owned());
        finding.place = frames[0].split_once(" at ").map(|(_, line)| line.to_owned());
        let mut run = Run::sample("reelection_2a", 0, Some(finding));
        run.process = ProcessState::ThreadAbandoned;
        run.stats.cpu = cpu;
        let backtrace = Some(frames.join("\n"));
        let caused_by = CausedBy { node: None, thread: thread.to_owned(), at: Duration::ZERO, place: None, backtrace };
        run.failure_mut().expect("the run has a finding").caused_by = Some(caused_by);
        mark_if_stuck(&mut run, &shortened(Config::seed(0)));
        run
    }

    #[test]
    fn a_run_that_got_no_cpu_time_has_no_place_and_is_repeated() {
        let starved = looping("sender", &["send at raft/src/lib.rs:5"], Duration::from_millis(10));
        assert!(StuckAt::of(&starved).is_none() && !is_within_limits(&starved));
    }

    #[test]
    fn two_places_are_the_same_if_one_thread_is_in_one_of_the_programs_functions() {
        let place = |thread, frames: &[&str]| StuckAt::of(&looping(thread, frames, Duration::from_secs(1))).unwrap();
        let harness = "play at tests/framework/grading/src/lib.rs:9";
        let known = place("append to S1", &["term at raft/src/log.rs:7", "commit at raft/src/lib.rs:20", harness]);
        let in_the_loop = ["commit at raft/src/lib.rs:21", harness];
        assert!(known.is_same_as(&place("append to S2", &in_the_loop)));
        assert!(!known.is_same_as(&place("ticker", &in_the_loop)));
        assert!(!known.is_same_as(&place("append to S1", &["save at raft/src/lib.rs:50", harness])));

        let entry = "run at raft/src/lib.rs:3";
        let siblings = ["commit at raft/src/lib.rs:20", "save at raft/src/lib.rs:50"];
        let [first, second] = siblings.map(|frame| place("ticker", &[frame, entry, harness]));
        assert!(!first.is_same_as(&second));
    }
}
