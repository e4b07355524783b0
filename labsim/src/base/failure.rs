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

/// The first thing that went wrong in a run, caught where it happened.
///
/// `docs/failures.md` of this crate shows a report of each kind.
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
    /// The source file, line and column of the failure, if one place is to blame. The path is relative to the workspace
    /// root, if the file lies below it, and has slashes on all systems. A place that was read from a stack has no column.
    pub place: Option<String>,
    /// The time of the failure since the start of the run. It is virtual time, or real time in a run on OS threads.
    pub at: Duration,
    /// The name of the failing thread's node, if it has one.
    pub node: Option<String>,
    /// The name of the thread in which the failure happened.
    pub thread: String,
    /// The failing thread's stack, without the frames of labsim and std. A panic has it if `RUST_BACKTRACE` is set or
    /// the run records events. Other failures have it only if the stack was needed to find their source location.
    pub backtrace: Option<String>,
    /// The stack of each thread that was alive, if [`Config::stacks`](crate::Config::stacks) asked for
    /// them.
    pub stacks: Vec<ThreadStack>,
    /// The value that a test or a checker has passed to [`fail`](crate::fail) along with its message, if that is how
    /// the run failed.
    pub payload: Option<Box<dyn Any + Send>>,
    /// Remarks that may explain the failure, such as scheduling delays, earlier panics, statics that were reset, and
    /// uses of std that a simulation does not control.
    pub remarks: Vec<String>,
    /// The return addresses from which `backtrace` is made when the run is over. Resolving them to text takes more
    /// stack than a simulated thread has left.
    pub(crate) addresses: Vec<usize>,
    /// The unresolved return addresses of each thread, from which `stacks` is made when the run is over.
    pub(crate) raw_stacks: Vec<RawStack>,
    /// The line of labsim that detected the failure. It tells failures of one kind apart, such as the step limit and
    /// the thread limit.
    pub(crate) check: CallSite,
    /// The places where the threads of a deadlock wait, or take their locks.
    pub(crate) waits: BTreeSet<CallSite>,
    /// True if this run has reset a `static` that an earlier run in the process had used. The failure may stem from
    /// that, so the seed may pass when it runs alone.
    pub(crate) follows_static_reset: bool,
}

/// A thread's name and node, and the return addresses on its stack.
pub(crate) type RawStack = (String, Vec<usize>);

/// The stack of one thread at the time when the run failed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ThreadStack {
    /// The thread's name and node, as the failure's message has them.
    pub thread: String,
    /// The thread's frames outside of labsim and std, one on each line.
    pub stack: String,
}

/// The kinds of failure that labsim itself distinguishes.
///
/// `Debug` prints the name of the variant (`BusyLoop`), for programs. `Display` prints lower-case words (`busy loop`),
/// for people.
///
/// ```
/// use labsim::FailureKind;
/// assert_eq!(format!("{:?}", FailureKind::BusyLoop), "BusyLoop");
/// assert_eq!(FailureKind::BusyLoop.to_string(), "busy loop");
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FailureKind {
    /// A thread panicked, or was about to end the process by an abort or a crash such as a segmentation fault.
    Panic,
    /// No thread can run, and no timer will change that. Or threads take locks in orders that lead
    /// to a deadlock under another schedule ([`Config::lock_order`](crate::Config::lock_order)).
    Deadlock,
    /// A thread held a lock during an operation that may wait for long, such as a sleep or an RPC.
    LockHeld,
    /// A thread waits for something that will never come, while other threads keep running.
    Stuck,
    /// Threads run on and on without making progress.
    BusyLoop,
    /// The program did something that a simulation cannot control. It used std's threads or sleep, waited for a lock of
    /// std, blocked on input or output, or ended the process.
    OutsideWorld,
    /// A thread needed more stack than [`Config::stack_bytes`](crate::Config::stack_bytes).
    StackOverflow,
    /// The process grew by more than [`Config::memory_limit`](crate::Config::memory_limit). Or its memory kept growing
    /// while no thread called labsim for [`Config::stall_limit`](crate::Config::stall_limit).
    Memory,
    /// The clock passed [`Config::time_limit`](crate::Config::time_limit).
    TimeLimit,
    /// The run's CPU time, plus the time that its OS thread slept, exceeded
    /// [`Config::cpu_limit`](crate::Config::cpu_limit).
    CpuLimit,
    /// The run has more steps, threads or messages in a channel than the [`Config`](crate::Config) allows.
    Limit,
    /// The test, or a checker that observes the run, called [`fail`](crate::fail).
    Raised,
}

impl FailureKind {
    /// True if this kind of failure depends on the host machine, so the same seed may fail earlier, later, or not at
    /// all. The same is true of any [`abandoned`](crate::Outcome::abandoned) run, whose threads could not be unwound.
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
            addresses: Vec::new(),
            raw_stacks: Vec::new(),
            check: std::panic::Location::caller(),
            waits: BTreeSet::new(),
            follows_static_reset: false,
        }
    }

    /// Prepares the failure for printing: resolves its stack addresses to text, and makes its source path relative.
    /// Pass `on_fiber` from a simulated thread, whose stack is too small to resolve symbols, so that an OS thread does
    /// it.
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

/// Prints what `Display` prints, but with the kind as the name of its variant.
impl fmt::Debug for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Many messages begin with the kind: it is printed once.
        let text = self.to_string();
        let rest = text.strip_prefix(&format!("{}: ", self.kind)).unwrap_or(&text);
        write!(f, "{:?}: {rest}", self.kind)
    }
}
