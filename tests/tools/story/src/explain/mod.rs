//! Explains the findings in which there is no wrong value to trace: deadlocks, timeouts, timers, traffic and panics.
//!
//! A finding's code selects a list of *explainers*. Each recognizes one pattern of events, and returns `None` if the
//! run does not match it. If the finding is a lack of progress, `choice.rs` adds the stall's clues to that story.
//!
//! | File | Topic |
//! |---|---|
//! | `threads.rs` | Deadlocks, and threads that wait or run when they should not |
//! | `timers.rs` | Election timers that expire too early or too late |
//! | `last_act.rs` | The code that last acted for a server that has missed an expectation |
//! | `ignored_calls.rs` | Calls of `start` and `snapshot` that have had no effect |
//! | `timeouts.rs` | Client calls that did not return, and the fault that preceded a timeout |
//! | `traffic.rs` | Messages that were sent too often, too late or never |
//! | `waste.rs` | Logs that outgrow a limit, and other wasted resources |
//! | `panics.rs`, `mistyped_calls.rs` | Panics, and calls that cannot succeed |

pub(crate) mod ignored_calls;
mod last_act;
pub(crate) mod mistyped_calls;
mod panics;
mod threads;
mod timeouts;
mod timers;
mod traffic;
mod waste;

use grading::check::{Class, Code};
use labsim::shared_sort;
use raft_interface::ServerId;

pub(crate) use self::last_act::Act;
use crate::events::{Event, What};
use crate::facts::Run;
use crate::walk::{Subject, Walk};
use crate::{Mark, Step, Story, step};

/// The maximum number of steps in an explainer's story, not counting those that `needed_faults.rs` adds.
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
        FirstHeartbeatLate | HeartbeatLate => &[|run| Some(about(run, &[Subject::Office]))],
        LostRequestNotResent | CommandSentLate | RetryLate | SlowBacktracking => &[traffic::exchange],
        NeedlessSnapshot => &[traffic::exchange],
        BatchTooLong => &[traffic::long_batch],
        RunawayElections => &[timers::last_elections],
        MessageStorm | MachineLimit => &[traffic::too_much, traffic::storm],
        LimitExceeded | SoftLimitExceeded => &[traffic::too_much, waste::longest_log],
        NoSnapshotMade | SnapshotNotInstalled => &[waste::longest_log],
        Thrift => &[traffic::too_much, waste::story],
        TooSlow => &[|run| Some(run.story([]))],
        WaitUnderLock | MissedNotification | BusyLoop | OutsideWorld | CallFromOtherNode => &[threads::running],
        Deadlock | PossibleDeadlock => &[threads::lock_cycle, threads::running],
        ThreadStuck => &[|run| Some(run.story([]))],
        ApplyLate => &[|run| Some(about(run, &[Subject::Indexes]))],
        ThreadLeftAfterKill => &[|run| Some(run.story([run.described_last(run.server()?, is!(What::Kill))]))],
        NoLeader | MajorityWithoutLeader | RemovedServerDisrupts => &[timeouts::story],
        NoProgress | ClerkGivesUp | ClerkStuck => &[timeouts::cited_calls, traffic::exchange, timeouts::story],
        TimeLimit => &[timeouts::unfinished],
        Panic | PanicBelowSnapshot => &[mistyped_calls::story, panics::impossible],
        TestFails | TestFindsViolation | ExpectationMissed => &[panics::impossible, traffic::too_much],
        _ => &[],
    }
}

/// Returns the mark of a failure that is caused by an invalid call or a message storm, or that happens in provided
/// code.
pub(crate) fn mark(run: &Run<'_>) -> Option<Mark> {
    let finding = run.finding;
    let mark = |event: Event<'_>, place: &str, label| run.is_own(place).then(|| Mark::at(place, label, event.number));
    if let Some(rejection) = mistyped_calls::unknown_method(run).filter(|_| finding.thread.is_none()) {
        return mark(rejection, rejection.place()?, "the server has no method with this name");
    }
    if finding.class() == Class::Safety || finding.blame.is_some() {
        return None;
    }
    if let Some(send) = mistyped_calls::request(run.trace) {
        return mark(send, send.site()?, "the types of this call do not match those of the method's handler");
    }
    if finding.code == Code::MessageStorm {
        let send = traffic::most_frequent_call(run)?;
        return mark(send, send.site()?, "this line makes more calls than any other");
    }
    if finding.place.as_deref().is_some_and(|place| run.is_own(place)) {
        return None;
    }
    match finding.code {
        Code::Panic => run.end.stack().iter().rev().find_map(|line| mark(run.end, line, "this call panics")),
        Code::WaitUnderLock => {
            let thread = run.end.threads().into_iter().find(|it| Some(&it.name) == finding.thread.as_ref())?;
            let label = "this lock is held during a wait in provided code";
            thread.holds.iter().rev().find_map(|held| mark(run.end, &held.place, label))
        }
        _ => None,
    }
}

fn about<'a>(run: &'a Run<'a>, subjects: &[Subject]) -> Story {
    Walk::new(run).with_subjects(subjects)
}

impl<'a> Run<'a> {
    fn described(&self, event: Event<'a>) -> Option<Step> {
        Some(step(event, self.trace.sentence(event)?))
    }

    /// Returns a step for the last event of `server` that satisfies `is_it`.
    fn described_last(&self, server: ServerId, is_it: impl Fn(Event<'a>) -> bool) -> Option<Step> {
        self.described(self.last(server, is_it)?)
    }

    /// Builds a story from `steps`, and ends it with the finding.
    fn story(&self, steps: impl IntoIterator<Item = Option<Step>>) -> Story {
        let steps = at_most(steps.into_iter().flatten().chain([self.finding_step()]).collect());
        Story { steps, facts: self.contradiction(), ..Story::default() }
    }

    /// Builds a story from as many of the last `events` as fit.
    fn story_of_last(&self, events: impl DoubleEndedIterator<Item = Event<'a>>) -> Story {
        self.story(events.rev().take(STEPS_MAX - 1).map(|event| self.described(event)))
    }
}

/// Sorts the steps of a story, and limits them to `STEPS_MAX` by keeping the first two and the last ones.
fn at_most(mut steps: Vec<Step>) -> Vec<Step> {
    shared_sort::by_key(&mut steps, |step| (step.event, step.at));
    steps.dedup();
    if steps.len() > STEPS_MAX {
        steps.drain(2..steps.len() + 2 - STEPS_MAX);
    }
    steps
}
