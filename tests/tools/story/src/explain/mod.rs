//! Explains the findings that have no wrong value to follow: stalls, timers, traffic and panics.
//!
//! A finding's code selects a list of *explainers*. Each recognizes one pattern of events, and returns `None` if the run
//! does not match it.
//!
//! | File | Topic |
//! |---|---|
//! | `timed_out_waits.rs` | Tests that timed out while waiting |
//! | `stuck_clerks.rs` | Calls that never return, or that are slow |
//! | `blocked_calls.rs`, `blocked_locks.rs` | Unknown methods, handlers that never reply, and locks that are never released |
//! | `threads.rs` | Deadlocks, stuck threads and busy loops |
//! | `timers.rs` | Election timers that expire too early, too late or never |
//! | `traffic.rs` | Messages that were sent too often, too late or never |
//! | `log_growth.rs` | Logs that outgrow a limit |
//! | `panics.rs`, `mistyped_calls.rs` | Panics |

pub(crate) mod blocked_calls;
mod blocked_locks;
mod log_growth;
mod mistyped_calls;
mod panics;
mod stuck_clerks;
mod threads;
mod timed_out_waits;
mod timers;
mod traffic;

use grading::check::{Class, Code};
use raft_interface::ServerId;

use crate::events::Event;
use crate::facts::Run;
use crate::walk::{Subject, Walk};
use crate::{Origin, Step, Story, step};

/// The most steps that an explainer chooses. The faults that the run needs are added to them.
const STEPS_MAX: usize = 5;

type Explainer = for<'a> fn(&'a Run<'a>) -> Option<Story>;

/// Returns the story of the first explainer that recognizes the run.
pub(crate) fn story<'a>(run: &'a Run<'a>) -> Option<Story> {
    let codes = crate::codes_like(run.finding).filter(|code| run.group.is_raft || *code == run.finding.code);
    codes.flat_map(explainers).find_map(|explainer| explainer(run))
}

pub(crate) fn explainers(code: Code) -> &'static [Explainer] {
    use Code::*;
    match code {
        ElectionTooEarly | ElectionTooLate | NoElection | NoNewElection => &[timers::restarts],
        TimeoutNotRedrawn => &[timers::repeated_elections],
        FirstHeartbeatLate | HeartbeatLate => &[traffic::silent],
        LostRequestNotResent | CommandSentLate | RetryLate | SlowBacktracking => &[traffic::exchange],
        BatchTooLong => &[traffic::long_batch],
        MessageStorm | MachineLimit => &[traffic::too_much, traffic::storm],
        LimitExceeded | SoftLimitExceeded => &[traffic::too_much, log_growth::longest_log],
        NoSnapshotMade | SnapshotNotInstalled => &[log_growth::longest_log],
        Thrift => &[traffic::too_much, timed_out_waits::wasted],
        TooSlow => &[stuck_clerks::slowest, timed_out_waits::last_command],
        WaitUnderLock | MissedNotification | BusyLoop | OutsideWorld | CallFromOtherNode => &[threads::running],
        Deadlock | ThreadStuck => &[threads::lock_cycle, threads::waiting, threads::running],
        ApplyLate => &[threads::not_applied],
        ThreadLeftAfterKill => &[threads::left_after_kill],
        NoLeader | MajorityWithoutLeader | RemovedServerDisrupts => &[timed_out_waits::elections],
        NoProgress | ClerkGivesUp => {
            &[timed_out_waits::blocked_thread, stuck_clerks::cited, traffic::exchange, timed_out_waits::elections]
        }
        ClerkStuck => &[stuck_clerks::tries],
        TimeLimit => &[timed_out_waits::unfinished],
        Panic | PanicBelowSnapshot => &[mistyped_calls::story, panics::impossible],
        TestFails | TestFindsViolation | ExpectationMissed => &[panics::impossible, traffic::too_much],
        _ => &[],
    }
}

/// Returns the line of a call that cannot succeed, or of a thread that panics or blocks others.
pub(crate) fn origin(run: &Run<'_>) -> Option<Origin> {
    let finding = run.finding;
    let mark = |event: Event<'_>, place: &str, label| {
        run.is_own(place).then(|| Origin::start(place, label, Some(event.number)))
    };
    if let Some(rejection) = blocked_calls::unknown_method(run.trace, finding).filter(|_| finding.thread.is_none()) {
        return mark(rejection, rejection.place()?, "the server has no method with this name");
    }
    if finding.class() == Class::Safety || finding.blame.is_some() {
        return None;
    }
    if let Some(send) = mistyped_calls::request(run.trace) {
        return mark(send, send.site()?, "the types of this call do not match those of the method's handler");
    }
    if finding.code == Code::Panic && !finding.place.as_deref().is_some_and(|place| run.is_own(place)) {
        return run.end.stack().iter().rev().find_map(|line| mark(run.end, line, "this call panics"));
    }
    blocked_locks::origin(run.trace, finding).filter(|origin| origin.place.as_deref().is_some_and(|it| run.is_own(it)))
}

/// Tells a story from the evidence about `subjects`.
fn about<'a>(run: &'a Run<'a>, subjects: &[Subject]) -> Story {
    Walk::new(run).with_subjects(subjects)
}

impl<'a> Run<'a> {
    fn described(&self, event: Event<'a>) -> Option<Step> {
        Some(step(event, self.trace.sentence(event)?))
    }

    /// Describes the last event of `server` that `is_it` accepts.
    fn described_last(&self, server: ServerId, is_it: impl Fn(Event<'a>) -> bool) -> Option<Step> {
        self.described(self.last(server, is_it)?)
    }

    /// Builds a story from `steps`, and ends it with the finding.
    fn story(&self, steps: impl IntoIterator<Item = Option<Step>>) -> Story {
        self.story_until(&mut steps.into_iter(), self.finding_step())
    }

    /// Builds a story from `steps`, and ends it with `last`.
    fn story_until(&self, steps: &mut dyn Iterator<Item = Option<Step>>, last: Step) -> Story {
        Story {
            steps: at_most(steps.flatten().chain([last]).collect()),
            facts: self.contradiction(),
            ..Story::default()
        }
    }
}

/// Sorts the steps of a story, and limits them to `STEPS_MAX` by keeping the first two and the last ones.
fn at_most(mut steps: Vec<Step>) -> Vec<Step> {
    steps.sort_by_key(|step| (step.event, step.at));
    steps.dedup();
    if steps.len() > STEPS_MAX {
        steps.drain(2..steps.len() + 2 - STEPS_MAX);
    }
    steps
}
