//! Defines `Trace`: the thread switches of a run, and why they happened.

use std::borrow::Cow;
use std::fmt;
use std::panic::Location;

use super::decision::Decision;
use super::ids::NodeId;

/// A run's thread switches. They show why a thread ran, and where two runs of the same seed diverge.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Trace {
    /// The thread switches, in order. Switches are numbered from 1.
    pub steps: Vec<TraceStep>,
    /// The names of the threads, in the order in which they were started.
    pub threads: Vec<Cow<'static, str>>,
    /// The scheduler's state at the switch that [`Config::explained_switch`](crate::Config::explained_switch) selects,
    /// and after each preemption that a [`Decider`](crate::decision::Decider) keeps individually.
    pub explained: Vec<ExplainedSwitch>,
    /// The run's decisions, if the run is recorded and has a [`Decider`](crate::decision::Decider).
    pub decisions: Vec<TracedDecision>,
}

impl Trace {
    /// Returns the name of a thread by its number. Threads are numbered from 1, in the order in which they were
    /// started.
    pub fn name(&self, number: u32) -> &str {
        let at = (number as usize).checked_sub(1);
        at.and_then(|at| self.threads.get(at)).map_or("unknown", |name| name)
    }

    /// Returns the switch with this number.
    pub fn switch(&self, number: u64) -> Option<&TraceStep> {
        self.steps.get(usize::try_from(number).ok()?.checked_sub(1)?)
    }

    /// Returns the number of the switch that began the turn in which an event was recorded.
    pub fn switch_before(&self, event: u64) -> u64 {
        self.steps.partition_point(|step| step.events < event) as u64
    }
}

/// A single thread switch, which begins a *turn* of a thread.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TraceStep {
    /// The hash of the run up to this thread switch. Comparing these hashes shows where two runs diverge.
    pub hash: u64,
    /// The virtual time of the switch, in nanoseconds.
    pub nanos: u64,
    /// The number of the resumed thread. Threads are numbered from 1, in the order in which they were started.
    pub thread: u32,
    /// The node of that thread.
    pub node: Option<NodeId>,
    /// The source location where the thread resumes, or where it was spawned.
    pub place: &'static Location<'static>,
    /// How many events were recorded before this switch.
    pub events: u64,
    /// Why and where the turn ends. This is `None` for the last turn of a run.
    pub end: Option<TurnEnd>,
}

/// Why a thread stops running.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TurnEnd {
    /// The thread has returned, or was killed.
    Ends,
    /// The thread stops at this location, and may continue later.
    Stops(Stop, &'static Location<'static>),
}

/// Why a thread stops before its end. It prints as a verb phrase, such as `waits for a lock`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Stop {
    /// The strategy has ranked another thread ahead of it.
    Preempted,
    /// `Scheduler::Delays` has put it to sleep.
    Delayed,
    /// It has run for too long while another thread was ready.
    TimeSlice,
    /// It has called `yield_now`.
    Yields,
    /// Its node is paused.
    Paused,
    /// It waits for a lock.
    Lock,
    /// It waits on a `Condvar`.
    Condvar,
    /// It waits to receive from a channel, or in a `select!`.
    Receive,
    /// It waits to send on a channel.
    Send,
    /// It waits for another thread in some other way, as in `join` or `park`.
    Thread,
    /// It sleeps.
    Sleep,
    /// It waits for a simulated delay, such as that of a message or a disk.
    World,
    /// The run has failed.
    Failed,
}

impl fmt::Display for Stop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Preempted => "is preempted",
            Self::Delayed => "is delayed",
            Self::TimeSlice => "uses up its time slice",
            Self::Yields => "yields",
            Self::Paused => "is paused",
            Self::Lock => "waits for a lock",
            Self::Condvar => "waits on a Condvar",
            Self::Receive => "waits on a channel",
            Self::Send => "waits to send",
            Self::Thread => "waits for a thread",
            Self::Sleep => "sleeps",
            Self::World => "waits out a simulated delay",
            Self::Failed => "stops after the failure",
        })
    }
}

/// The scheduler's state at one thread switch.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExplainedSwitch {
    /// The number of the switch.
    pub number: u64,
    /// The ready threads with their ranks, in the order in which they would run. The first is the one that does run.
    /// The list is empty if a thread runs only to check its `wait_while` condition for a missed notification.
    pub ready: Vec<(u64, ThreadAt)>,
    /// The threads that wait for a lock, each with the holders of that lock and where they took it.
    pub blocked: Vec<(ThreadAt, Vec<ThreadAt>)>,
    /// The line of the scheduler that preempted the previous thread, if one did.
    pub preempted_at: Option<&'static Location<'static>>,
    /// The line of the scheduler that picked the next thread.
    pub picked_at: &'static Location<'static>,
}

/// A thread, and a place in its code.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ThreadAt {
    /// The thread's number, as in [`TraceStep::thread`].
    pub thread: u32,
    /// The thread's name.
    pub name: Cow<'static, str>,
    /// The thread's node.
    pub node: Option<NodeId>,
    /// The place. For a thread that has not begun, it is where the thread was spawned.
    pub place: &'static Location<'static>,
}

/// A decision, such as a loss or a preemption, with its position in the run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TracedDecision {
    /// The decision.
    pub decision: Decision,
    /// The number of the switch that began the turn in which it was taken.
    pub switch: u64,
    /// How many events were recorded before it.
    pub events: u64,
}
