//! Defines small concurrent test programs as lists of operations, with their outcomes and a random generator.
//!
//! A program consists of a list of operations for each thread. The threads share two lock-protected counters, a
//! condition variable, two channels and two atomics. Thread 0 is the main thread, which spawns and joins the others.
//! Each operation is a single call into labsim and has a single result.
//!
//! [`Program::new`] turns arbitrary scripts into a well-formed program. It removes meaningless operations, such as
//! unlocking a lock that is not held, and adds the drops of guards and channel ends that Rust performs at the end of a
//! scope. Shrinking relies on this to keep smaller programs well-formed. Blocking receives and sends with a lock held
//! are also removed, because labsim rejects them.
//!
//! # Adding an operation
//!
//! 1. Add a variant to [`Op`], to its `Display` implementation and to one of the strategies below. If the operation is
//!    not always valid, also update [`Op::is_allowed`].
//! 2. Add the call to `run.rs`.
//! 3. Define its semantics in `outcome_enumeration.rs` (`begin`, and `starts_with_a_point` or `ends_with_a_point`).
//! 4. For a new kind of object, add a field to `Shared` in `run.rs` and to `State` in `outcome_enumeration.rs`.

use std::fmt;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;

/// The index of the main thread, which starts the others.
pub(crate) const MAIN: usize = 0;

/// The maximum number of operations per thread in a generated program, not counting spawns, unlocks and final cleanup.
const OPS_MAX: usize = 5;

/// The number of objects of each kind (locks, channels and atomics) in a test program.
pub(crate) const EACH: usize = 2;

/// One operation of a test program, which is a call into labsim. Numbers select objects and threads, and the `Condvar`
/// always uses lock 0.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Op {
    Lock(usize),
    TryLock(usize),
    TryLockFor(usize),
    IsLocked(usize),
    Unlock(usize),
    /// Adds 1 to the counter that this lock guards, and returns the previous value.
    Add(usize),

    Wait,
    WaitFor,
    /// Waits on the `Condvar`, with `wait_while`, until the counter behind lock 0 has reached this number.
    Await(u8),
    /// Waits on the `Condvar`, with `wait_while_for`, until the counter behind lock 0 has reached this number or the
    /// wait times out.
    AwaitFor(u8),
    NotifyOne,
    NotifyAll,

    Send(usize),
    TrySend(usize),
    SendTimeout(usize),
    Recv(usize),
    TryRecv(usize),
    RecvTimeout(usize),
    /// Calls `len` on the receiver of the channel with this index, which returns the number of queued messages.
    Len(usize),
    DropSender(usize),
    DropReceiver(usize),

    Load(usize),
    /// Stores a value that identifies this operation (see [`Program::mark`]) in the atomic with this index.
    Store(usize),
    CompareExchange(usize),
    FetchAdd(usize),

    Spawn(usize),
    Join(usize),
    IsFinished(usize),
}

/// What an operation returned.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Ret {
    Done,
    Value(u8),
    Is(bool),
    Timeout,
    Full,
    Empty,
    Disconnected,
    /// The operation was skipped, because it needs a lock that an earlier `try_lock` did not get.
    Skipped,
}

/// Everything that a test program can observe about a run: the result of each operation, and the final values or a
/// deadlock. The program cannot distinguish between runs with equal outcomes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Outcome {
    /// For each thread, the results of the operations that it has completed.
    pub(crate) returned: Vec<Vec<Ret>>,
    /// The final values of the two lock-guarded counters and the two atomics, or `None` after a deadlock.
    pub(crate) end: Option<[u8; 2 * EACH]>,
}

/// A test program: the operations of two or three threads, and the capacities of their channels.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Program {
    pub(crate) threads: Vec<Vec<Op>>,
    /// The capacity of each channel, or `None` if it is unbounded.
    pub(crate) capacities: [Option<usize>; EACH],
}

impl Program {
    /// Builds a well-formed program from one script of operations per thread. The first is the main thread's.
    pub(crate) fn new(scripts: &[Vec<Op>], capacities: [Option<usize>; EACH]) -> Self {
        let threads = scripts.iter().enumerate();
        let threads = threads.map(|(thread, script)| complete(thread, scripts.len(), script, &capacities));
        Self { threads: threads.collect(), capacities }
    }

    /// Returns smaller variants of the program for shrinking. Each variant removes the last thread, one operation, or a
    /// channel's capacity limit.
    pub(crate) fn smaller(&self) -> impl Iterator<Item = Program> + use<> {
        let Program { threads, capacities } = self;
        let mut smaller = Vec::new();
        if threads.len() > 2 {
            smaller.push(Self::new(&threads[..threads.len() - 1], *capacities));
        }
        for (thread, ops) in threads.iter().enumerate() {
            for at in (0..ops.len()).rev() {
                let mut threads = threads.clone();
                threads[thread].remove(at);
                smaller.push(Self::new(&threads, *capacities));
            }
        }
        for channel in 0..EACH {
            let mut capacities = *capacities;
            capacities[channel] = None;
            smaller.push(Self::new(threads, capacities));
        }
        // `Program::new` adds required operations back, so keep only the variants that are actually smaller.
        let size = |program: &Program| {
            let bounds = program.capacities.iter().flatten().count();
            bounds + program.threads.iter().map(Vec::len).sum::<usize>()
        };
        let limit = size(self);
        smaller.into_iter().filter(move |program| size(program) < limit)
    }

    /// Returns the value that `thread`'s operation at index `at` stores in an atomic or sends on a channel. The value
    /// is nonzero and unique, so it identifies the operation that wrote it.
    pub(crate) fn mark(thread: usize, at: usize) -> u8 {
        u8::try_from(thread * 20 + at + 1).expect("short programs")
    }

    /// Returns true if `thread` is given a sender of `channel` when the test program starts.
    pub(crate) fn sends(&self, thread: usize, channel: usize) -> bool {
        self.threads[thread].contains(&Op::DropSender(channel))
    }

    /// Returns true if `thread` is given a receiver of `channel` when the test program starts.
    pub(crate) fn receives(&self, thread: usize, channel: usize) -> bool {
        self.threads[thread].contains(&Op::DropReceiver(channel))
    }
}

/// Tracks what a thread has locked, dropped and spawned so far, to determine which operations are valid next.
struct Scope {
    /// For each lock, whether the thread may be holding it at this position in its list of operations.
    held: [bool; EACH],
    senders_gone: [bool; EACH],
    receivers_gone: [bool; EACH],
    unspawned: Vec<usize>,
    unjoined: Vec<usize>,
}

/// Turns a thread's random operations (`script`) into valid ones. It removes those that are not allowed, and adds
/// missing spawns, unlocks, drops and joins.
fn complete(thread: usize, threads: usize, script: &[Op], capacities: &[Option<usize>; EACH]) -> Vec<Op> {
    let others: Vec<usize> = if thread == MAIN { (1..threads).collect() } else { Vec::new() };
    let mut scope = Scope {
        held: [false; EACH],
        senders_gone: [false; EACH],
        receivers_gone: [false; EACH],
        unspawned: others.clone(),
        unjoined: others.clone(),
    };
    let mut ops = Vec::new();
    // Begin by spawning any threads that the script does not spawn itself.
    for other in others {
        if !script.contains(&Op::Spawn(other)) {
            ops.push(Op::Spawn(other));
            scope.note(Op::Spawn(other));
        }
    }
    let mut kept = 0;
    for op in script {
        let counts = !matches!(op, Op::Spawn(_) | Op::Unlock(_));
        if op.is_allowed(&scope, capacities) && (kept < OPS_MAX || !counts) {
            kept += usize::from(counts);
            ops.push(*op);
            scope.note(*op);
        }
    }
    ops.extend((0..EACH).filter(|&object| scope.held[object]).map(Op::Unlock));
    for channel in 0..EACH {
        if !scope.senders_gone[channel] && ops.iter().any(|op| op.sends_into() == Some(channel)) {
            ops.push(Op::DropSender(channel));
        }
        if !scope.receivers_gone[channel] && ops.iter().any(|op| op.takes_from() == Some(channel)) {
            ops.push(Op::DropReceiver(channel));
        }
    }
    ops.extend(scope.unjoined.iter().map(|other| Op::Join(*other)));
    ops
}

impl Scope {
    fn note(&mut self, op: Op) {
        match op {
            Op::Lock(lock) | Op::TryLock(lock) | Op::TryLockFor(lock) => self.held[lock] = true,
            Op::Unlock(lock) => self.held[lock] = false,
            Op::DropSender(channel) => self.senders_gone[channel] = true,
            Op::DropReceiver(channel) => self.receivers_gone[channel] = true,
            Op::Spawn(other) => self.unspawned.retain(|unspawned| *unspawned != other),
            Op::Join(other) => self.unjoined.retain(|unjoined| *unjoined != other),
            _ => {}
        }
    }
}

impl Op {
    /// Returns true if a thread may perform this operation next, given what it has locked, dropped and spawned so far
    /// (`scope`). Channel waits with a lock held are ruled out too, since labsim rejects them.
    fn is_allowed(self, scope: &Scope, capacities: &[Option<usize>; EACH]) -> bool {
        let any_held = scope.held.contains(&true);
        let has_end = self.sends_into().is_none_or(|channel| !scope.senders_gone[channel])
            && self.takes_from().is_none_or(|channel| !scope.receivers_gone[channel]);
        has_end
            && match self {
                Op::Lock(lock) | Op::TryLock(lock) | Op::TryLockFor(lock) => !scope.held[lock],
                Op::Unlock(lock) | Op::Add(lock) => scope.held[lock],
                Op::Wait | Op::WaitFor | Op::Await(_) | Op::AwaitFor(_) => scope.held[0],
                Op::Recv(_) | Op::RecvTimeout(_) => !any_held,
                Op::Send(channel) | Op::SendTimeout(channel) => !any_held || capacities[channel].is_none(),
                Op::Spawn(other) => scope.unspawned.contains(&other),
                Op::Join(other) | Op::IsFinished(other) => {
                    scope.unjoined.contains(&other) && !scope.unspawned.contains(&other)
                }
                _ => true,
            }
    }

    /// Returns the channel whose sender the operation uses, if any.
    fn sends_into(self) -> Option<usize> {
        match self {
            Op::Send(channel) | Op::TrySend(channel) | Op::SendTimeout(channel) | Op::DropSender(channel) => {
                Some(channel)
            }
            _ => None,
        }
    }

    /// Returns the channel whose receiver the operation uses, if any.
    fn takes_from(self) -> Option<usize> {
        match self {
            Op::Recv(channel)
            | Op::TryRecv(channel)
            | Op::RecvTimeout(channel)
            | Op::Len(channel)
            | Op::DropReceiver(channel) => Some(channel),
            _ => None,
        }
    }

    /// Returns the lock that the thread must hold for this operation, if any.
    pub(crate) fn needs(self) -> Option<usize> {
        match self {
            Op::Unlock(lock) | Op::Add(lock) => Some(lock),
            Op::Wait | Op::WaitFor | Op::Await(_) | Op::AwaitFor(_) => Some(0),
            _ => None,
        }
    }
}

// Random programs.

/// Generates random test programs of two or three threads.
pub(crate) fn any_program() -> impl Strategy<Value = Program> {
    // Threads interact more often if they all use the same few objects. Three threads produce many more outcomes to
    // explore than two, but are needed to distinguish waking one waiter from waking both.
    let two_or_three = prop_oneof![3 => Just(2), 2 => Just(3)];
    prop_oneof![
        2 => any_program_of(any_lock_phrase().boxed(), two_or_three.clone().boxed(), 5),
        2 => any_program_of(any_channel_phrase().boxed(), two_or_three.clone().boxed(), 5),
        2 => any_program_of(any_condition_phrase().boxed(), Just(3).boxed(), 2),
        3 => any_program_of(any_phrase().boxed(), two_or_three.boxed(), 5),
    ]
}

fn any_program_of(
    phrase: BoxedStrategy<Vec<Op>>,
    threads: BoxedStrategy<usize>,
    phrases_max: usize,
) -> impl Strategy<Value = Program> {
    let script = vec(phrase.clone(), 1..=phrases_max).prop_map(|phrases| phrases.concat());
    let main = vec(prop_oneof![4 => phrase, 1 => any_thread_op().prop_map(|op| vec![op])], 1..=phrases_max + 1)
        .prop_map(|phrases| phrases.concat());
    let capacity = || prop_oneof![Just(None), Just(Some(1)), Just(Some(2))];
    let scripts = (main, vec(script, 2), threads).prop_map(|(main, mut scripts, threads)| {
        scripts.insert(MAIN, main);
        scripts.truncate(threads);
        scripts
    });
    (scripts, capacity(), capacity()).prop_map(|(scripts, first, second)| Program::new(&scripts, [first, second]))
}

/// Generates a single operation or a short sequence of related ones, such as lock, add and unlock.
fn any_phrase() -> impl Strategy<Value = Vec<Op>> {
    prop_oneof![2 => any_lock_phrase(), 1 => any_channel_phrase()]
}

fn any_lock_phrase() -> impl Strategy<Value = Vec<Op>> {
    let section = any_object().prop_map(|lock| vec![Op::Lock(lock), Op::Add(lock), Op::Unlock(lock)]);
    let try_section = any_object().prop_map(|lock| vec![Op::TryLock(lock), Op::Add(lock), Op::Unlock(lock)]);
    let alone = prop_oneof![
        3 => any_lock_op(),
        2 => any_word_op(),
        2 => any_notify(),
        1 => any_wait(),
    ];
    prop_oneof![
        4 => alone.prop_map(|op| vec![op]),
        2 => section,
        1 => try_section,
        6 => any_condition_phrase(),
    ]
}

fn any_condition_phrase() -> impl Strategy<Value = Vec<Op>> {
    let notify_inside = any_notify().prop_map(|notify| vec![Op::Lock(0), Op::Add(0), notify, Op::Unlock(0)]);
    let notify_after = any_notify().prop_map(|notify| vec![Op::Lock(0), Op::Add(0), Op::Unlock(0), notify]);
    let wait_once = any_wait().prop_map(|wait| vec![Op::Lock(0), wait, Op::Unlock(0)]);
    let wait_and_add = any_wait().prop_map(|wait| vec![Op::Lock(0), wait, Op::Add(0), Op::Unlock(0)]);
    prop_oneof![
        2 => notify_inside,
        1 => notify_after,
        2 => wait_once,
        1 => wait_and_add,
    ]
}

fn any_channel_phrase() -> impl Strategy<Value = Vec<Op>> {
    prop_oneof![4 => any_channel_op(), 1 => any_word_op()].prop_map(|op| vec![op])
}

fn any_notify() -> impl Strategy<Value = Op> {
    prop_oneof![Just(Op::NotifyOne), Just(Op::NotifyAll)]
}

fn any_wait() -> impl Strategy<Value = Op> {
    prop_oneof![
        1 => Just(Op::Wait),
        2 => Just(Op::WaitFor),
        3 => (1..=2u8).prop_map(Op::Await),
        2 => (1..=2u8).prop_map(Op::AwaitFor),
    ]
}

fn any_thread_op() -> impl Strategy<Value = Op> {
    (1..3usize, 0..3usize)
        .prop_map(|(thread, which)| [Op::Spawn(thread), Op::Join(thread), Op::IsFinished(thread)][which])
}

/// Generates the index of a lock, channel or atomic. It prefers 0, so that threads often use the same one.
fn any_object() -> impl Strategy<Value = usize> {
    prop_oneof![3 => Just(0), 1 => Just(1)]
}

fn any_lock_op() -> impl Strategy<Value = Op> {
    let ops = [Op::Lock, Op::TryLock, Op::TryLockFor, Op::IsLocked, Op::Unlock, Op::Add];
    (select(ops.to_vec()), any_object()).prop_map(|(op, lock)| op(lock))
}

fn any_channel_op() -> impl Strategy<Value = Op> {
    let ops = prop_oneof![
        4 => select(vec![Op::Send, Op::TrySend, Op::SendTimeout]),
        4 => select(vec![Op::Recv, Op::TryRecv, Op::RecvTimeout, Op::Len]),
        1 => select(vec![Op::DropSender, Op::DropReceiver]),
    ];
    (ops, any_object()).prop_map(|(op, channel)| op(channel))
}

fn any_word_op() -> impl Strategy<Value = Op> {
    let ops = [Op::Load, Op::Store, Op::CompareExchange, Op::FetchAdd];
    (select(ops.to_vec()), any_object()).prop_map(|(op, word)| op(word))
}

// Printing.

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Op::Lock(lock) => write!(f, "m{lock}.lock()"),
            Op::TryLock(lock) => write!(f, "m{lock}.try_lock()"),
            Op::TryLockFor(lock) => write!(f, "m{lock}.try_lock_for(t)"),
            Op::IsLocked(lock) => write!(f, "m{lock}.is_locked()"),
            Op::Unlock(lock) => write!(f, "m{lock}.unlock()"),
            Op::Add(lock) => write!(f, "*m{lock} += 1"),
            Op::Wait => write!(f, "c.wait(m0)"),
            Op::WaitFor => write!(f, "c.wait_for(m0, t)"),
            Op::Await(least) => write!(f, "c.wait_while(m0, < {least})"),
            Op::AwaitFor(least) => write!(f, "c.wait_while_for(m0, < {least}, t)"),
            Op::NotifyOne => write!(f, "c.notify_one()"),
            Op::NotifyAll => write!(f, "c.notify_all()"),
            Op::Send(channel) => write!(f, "tx{channel}.send()"),
            Op::TrySend(channel) => write!(f, "tx{channel}.try_send()"),
            Op::SendTimeout(channel) => write!(f, "tx{channel}.send_timeout(t)"),
            Op::Recv(channel) => write!(f, "rx{channel}.recv()"),
            Op::TryRecv(channel) => write!(f, "rx{channel}.try_recv()"),
            Op::RecvTimeout(channel) => write!(f, "rx{channel}.recv_timeout(t)"),
            Op::Len(channel) => write!(f, "rx{channel}.len()"),
            Op::DropSender(channel) => write!(f, "drop(tx{channel})"),
            Op::DropReceiver(channel) => write!(f, "drop(rx{channel})"),
            Op::Load(word) => write!(f, "a{word}.load()"),
            Op::Store(word) => write!(f, "a{word}.store()"),
            Op::CompareExchange(word) => write!(f, "a{word}.compare_exchange(0)"),
            Op::FetchAdd(word) => write!(f, "a{word}.fetch_add(1)"),
            Op::Spawn(thread) => write!(f, "spawn(t{thread})"),
            Op::Join(thread) => write!(f, "t{thread}.join()"),
            Op::IsFinished(thread) => write!(f, "t{thread}.is_finished()"),
        }
    }
}

impl fmt::Display for Ret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ret::Done => write!(f, "."),
            Ret::Value(value) => write!(f, "{value}"),
            Ret::Is(is) => write!(f, "{is}"),
            Ret::Timeout => write!(f, "Timeout"),
            Ret::Full => write!(f, "Full"),
            Ret::Empty => write!(f, "Empty"),
            Ret::Disconnected => write!(f, "Disconnected"),
            Ret::Skipped => write!(f, "skipped"),
        }
    }
}

impl Program {
    /// Formats the program with a line for each operation, and with the results from `outcome` if one is given.
    pub(crate) fn text_with(&self, outcome: Option<&Outcome>) -> String {
        let mut text = String::new();
        for (number, capacity) in self.capacities.iter().enumerate() {
            let kind = capacity.map_or("unbounded()".to_owned(), |capacity| format!("bounded({capacity})"));
            text += &format!("channel {number}: {kind}\n");
        }
        for (thread, ops) in self.threads.iter().enumerate() {
            text += &if thread == MAIN { "main:\n".to_owned() } else { format!("t{thread}:\n") };
            for (at, op) in ops.iter().enumerate() {
                let returned = match outcome.map(|outcome| outcome.returned[thread].get(at)) {
                    None => String::new(),
                    Some(Some(ret)) => format!(" -> {ret}"),
                    Some(None) => " -> did not return".to_owned(),
                };
                text += &format!("    {op}{returned}\n");
            }
        }
        match outcome {
            None => {}
            Some(Outcome { end: Some([m0, m1, a0, a1]), .. }) => {
                text += &format!("in the end m0 = {m0}, m1 = {m1}, a0 = {a0}, a1 = {a1}\n");
            }
            Some(Outcome { end: None, .. }) => text += "in the end the remaining threads wait for ever\n",
        }
        text
    }
}

impl fmt::Debug for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\n{}", self.text_with(None))
    }
}
