//! The `Failure` type, which describes the first thing that went wrong in a run.

use std::any::Any;
use std::collections::BTreeSet;
use std::fmt;
use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::ids::CallSite;
use super::load::REFUSED;
use super::node_clock::{Seconds, nanos};
use super::stack_traces::Stack;
use crate::base::stack_traces;

/// The first thing that went wrong in a run, captured at the point where it happened.
///
/// This crate's `docs/failures.md` shows an example report for each kind of failure.
///
/// ```
/// use labsim::{Config, FailureKind, node::Node, simulate, thread};
/// let outcome = simulate(Config::seed(1), || {
///     let _ = Node::new("S1").spawn("voter", || panic!("no such candidate")).join();
/// });
/// let failure = outcome.result.unwrap_err();
/// assert_eq!(failure.kind, FailureKind::Panic);
/// assert_eq!((failure.thread.as_str(), failure.node.as_deref()), ("voter", Some("S1")));
/// assert!(failure.place.is_some_and(|place| place.contains(".rs:")));
/// ```
pub struct Failure {
    /// The kind of failure.
    pub kind: FailureKind,
    /// One or more lines that describe what happened.
    pub message: String,
    /// The source file, line and column of the failure, if a single location is responsible. Paths inside the workspace
    /// are relative to its root. All paths use forward slashes on all platforms. A location taken from a stack trace
    /// has no column.
    pub place: Option<String>,
    /// The time from the start of the run to the failure. This is virtual time, except in a run on OS threads.
    pub at: Duration,
    /// The name of the failing thread's node, if it has one.
    pub node: Option<String>,
    /// The name of the thread in which the failure happened.
    pub thread: String,
    /// The failing thread's stack trace, excluding labsim and std frames. For a panic, it is captured if
    /// `RUST_BACKTRACE` is set or the run is recorded. For other failures, it is captured only if `place` would
    /// otherwise be unknown, or is outside the program's own code.
    pub backtrace: Option<String>,
    /// The stack trace of each live thread, if [`Config::stacks`](crate::Config::stacks) is enabled.
    pub stacks: Vec<ThreadStack>,
    /// The payload that a test or checker passed to [`fail`](crate::fail), if such a call ended the run.
    pub payload: Option<Box<dyn Any + Send>>,
    /// Remarks that may explain the failure, such as scheduling delays, earlier panics, statics that were reset, and
    /// uses of std that a simulation does not control.
    pub remarks: Vec<String>,
    /// True for a [`Deadlock`](FailureKind::Deadlock) that did not happen in this run, but that the order in which
    /// threads took their locks may allow.
    pub is_only_possible: bool,
    /// If a thread has tried to take a lock that it holds, the line at which it first took that lock.
    #[doc(hidden)]
    pub first_lock: Option<CallSite>,
    /// The return addresses that are resolved into `backtrace` after the run. Resolving them needs more stack space
    /// than a simulated thread has available.
    pub(crate) addresses: Vec<usize>,
    /// The return addresses of each thread, which are resolved into `stacks` after the run.
    pub(crate) raw_stacks: Vec<RawStack>,
    /// The source line in labsim that detected the failure. It distinguishes failures of the same kind, such as
    /// exceeding the operation limit and exceeding the thread limit.
    pub(crate) check: CallSite,
    /// The source locations where the threads involved in a deadlock wait or acquire their locks.
    pub(crate) waits: BTreeSet<CallSite>,
    /// True if this run reset a `static` that an earlier run in the same process had used. The reset may have caused
    /// the failure, so the seed may pass when run on its own.
    pub(crate) follows_static_reset: bool,
}

/// A thread's name and node, and the return addresses on its stack.
pub(crate) type RawStack = (String, Vec<usize>);

/// The stack trace of one thread at the time of the failure.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ThreadStack {
    /// The thread's name and node, as they appear in the failure message.
    pub thread: String,
    /// The thread's frames, one per line, excluding those in labsim and std.
    pub stack: String,
}

/// The kinds of failure that labsim itself distinguishes.
///
/// `Debug` prints the machine-readable variant name (`BusyLoop`), and `Display` prints a human-readable form
/// (`busy loop`).
///
/// ```
/// use labsim::FailureKind;
/// assert_eq!(format!("{:?}", FailureKind::BusyLoop), "BusyLoop");
/// assert_eq!(FailureKind::BusyLoop.to_string(), "busy loop");
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FailureKind {
    /// A thread panicked, or was about to terminate the process with an abort or a crash such as a segmentation fault.
    Panic,
    /// Threads wait for each other, or all threads are blocked and no timer is set. This kind is also reported for a
    /// lock order that could deadlock under a different schedule (see [`Config::lock_order`](crate::Config::lock_order)).
    Deadlock,
    /// A thread held a lock during an operation that can block for a long time, such as a sleep or an RPC.
    LockHeld,
    /// A thread is waiting for something that will never happen, while other threads keep running.
    Stuck,
    /// Threads keep running without making progress.
    BusyLoop,
    /// The program did something that a simulation cannot control. It used std's threads or sleep, blocked on a std
    /// lock or on I/O, or exited the process.
    OutsideWorld,
    /// A thread needed more stack than [`Config::stack_bytes`](crate::Config::stack_bytes).
    StackOverflow,
    /// The process's memory usage grew by more than [`Config::memory_limit`](crate::Config::memory_limit), or it kept
    /// growing while no thread called labsim for [`Config::stall_limit`](crate::Config::stall_limit).
    Memory,
    /// The clock passed [`Config::time_limit`](crate::Config::time_limit).
    TimeLimit,
    /// The run's CPU time, plus the time that its OS thread slept, exceeded
    /// [`Config::cpu_limit`](crate::Config::cpu_limit).
    CpuLimit,
    /// The run exceeded a [`Config`](crate::Config) limit on operations, threads or messages per channel.
    Limit,
    /// The test, or a checker that observes the run, called [`fail`](crate::fail).
    Raised,
}

impl FailureKind {
    /// Returns true if this kind of failure depends on the host machine, so the same seed may fail earlier, later, or
    /// not at all. The same is true of any [`abandoned`](crate::Outcome::abandoned) run, whose threads could not be
    /// unwound.
    pub fn depends_on_machine(self) -> bool {
        matches!(self, Self::CpuLimit | Self::Memory)
    }
}

impl fmt::Display for FailureKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = format!("{self:?}");
        let mut words = String::new();
        for (at, letter) in name.char_indices() {
            if letter.is_uppercase() && at > 0 {
                words.push(' ');
            }
            words.push(letter.to_ascii_lowercase());
        }
        f.pad(&words)
    }
}

impl Failure {
    /// Creates a `Failure` that happened in the thread named `thread` at the time `at`. It has no source location or
    /// stack trace yet.
    #[track_caller]
    pub(crate) fn new(kind: FailureKind, message: impl Into<String>, at: Duration, thread: impl Into<String>) -> Self {
        Self {
            kind,
            message: message.into(),
            place: None,
            at,
            node: None,
            thread: thread.into(),
            backtrace: None,
            stacks: Vec::new(),
            payload: None,
            remarks: Vec::new(),
            is_only_possible: false,
            first_lock: None,
            addresses: Vec::new(),
            raw_stacks: Vec::new(),
            check: std::panic::Location::caller(),
            waits: BTreeSet::new(),
            follows_static_reset: false,
        }
    }

    /// Prepares the failure for printing by resolving its stack addresses and making its source path relative. Set
    /// `on_fiber` when calling from a simulated thread. Such a thread's stack is too small for symbol resolution, so
    /// the work is moved to an OS thread.
    pub(crate) fn resolved(mut self, on_fiber: bool) -> Self {
        if !on_fiber {
            self = self.with_stacks();
        } else if !self.addresses.is_empty() || !self.raw_stacks.is_empty() {
            let resolving = std::thread::Builder::new().spawn(|| self.with_stacks()).expect(REFUSED);
            self = resolving.join().expect("reading symbols does not panic");
        }
        self.place = self.place.map(|place| stack_traces::shown(Path::new(&place)));
        self
    }

    fn with_stacks(mut self) -> Self {
        if !self.addresses.is_empty() {
            let stack = Stack::from_addresses(&std::mem::take(&mut self.addresses));
            self.place = self.place.or_else(|| stack.place().map(str::to_owned));
            self.backtrace = Some(stack.render()).filter(|text| !text.is_empty());
        }
        let stacks = std::mem::take(&mut self.raw_stacks).into_iter();
        self.stacks = stacks
            .map(|(thread, addresses)| ThreadStack { thread, stack: Stack::from_addresses(&addresses).render() })
            .collect();
        self
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.message)?;
        if let Some(place) = &self.place {
            write!(f, "\n  at {place}")?;
        }
        write!(f, "\n  in thread `{}`", self.thread)?;
        if let Some(node) = &self.node {
            write!(f, " of {node}")?;
        }
        write!(f, ", at {}", Seconds(nanos(self.at.as_nanos())))?;
        self.remarks.iter().try_for_each(|remark| write!(f, "\n  note: {remark}"))
    }
}

/// Formats the failure like `Display`, prefixed with the variant name of its kind.
impl fmt::Debug for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Many messages already begin with the kind, so avoid printing it twice.
        let text = self.to_string();
        let rest = text.strip_prefix(&format!("{}: ", self.kind)).unwrap_or(&text);
        write!(f, "{:?}: {rest}", self.kind)
    }
}
