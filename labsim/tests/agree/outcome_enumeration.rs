//! Lists every outcome that a test program may have, using only the documented meaning of its operations.
//!
//! The model is a state machine, and [`explore`] follows every transition. It has no notion of time, so a timeout may
//! expire at any point during a wait, or not at all if the wait ends for another reason first. The operations have the
//! following semantics:
//!
//! - A lock has at most one holder, and any thread can acquire a free lock. There is no queue, and a woken thread has
//!   no priority.
//! - A condition variable wait atomically releases the lock and blocks. It ends only with a notification or a timeout.
//!   `notify_one` wakes an arbitrary waiting thread, and has no effect if there is none.
//! - A channel is a queue. A send blocks or fails while the queue is full, and a receive does so while it is empty.
//!   Once all receivers are dropped, sends fail and unread messages are dropped. Once all senders are dropped, receives
//!   fail as soon as the queue is empty.
//! - An operation times out only if it cannot proceed.
//! - Atomics are sequentially consistent.
//! - A thread has finished once everything it owned has been dropped.
//!
//! The model can switch threads at two granularities (see [`Grain`]). Outcomes that appear only at the finer one are
//! impossible in a simulation, which lacks the necessary preemption points.

use std::collections::{BTreeSet, HashSet};

use super::program::{EACH, MAIN, Op, Outcome, Program, Ret};

/// The places at which a thread may be interrupted by other threads.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Grain {
    /// Threads may switch between any two operations, as OS threads do.
    Operations,
    /// Threads switch only at the simulator's preemption points: before most operations, after an unlock, notify or
    /// send, and at each wait.
    Points,
}

/// Enumerates every possible outcome of `program` by trying all thread interleavings in the model. `grain` determines
/// where threads may switch. Returns `None` if there are more than `states_max` states.
pub(crate) fn explore(program: &Program, grain: Grain, states_max: usize) -> Option<BTreeSet<Outcome>> {
    let model = Model { program, grain };
    let start = model.start();
    let mut seen = HashSet::from([start.clone()]);
    let mut unexplored = vec![start];
    let mut outcomes = BTreeSet::new();
    while let Some(state) = unexplored.pop() {
        let next = model.next(&state);
        if next.is_empty() {
            outcomes.insert(state.outcome());
        }
        for state in next {
            if !seen.contains(&state) {
                seen.insert(state.clone());
                unexplored.push(state);
            }
        }
        if seen.len() > states_max {
            return None;
        }
    }
    Some(outcomes)
}

struct Model<'a> {
    program: &'a Program,
    grain: Grain,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct State {
    threads: Vec<Thread>,
    /// The holder of each lock.
    holders: [Option<usize>; EACH],
    counters: [u8; EACH],
    channels: [Channel; EACH],
    words: [u8; EACH],
    /// The thread that must run next because it is between two preemption points, or `None` if any thread may run.
    alone: Option<usize>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Thread {
    phase: Phase,
    /// The result of each finished operation. The length is the index of the thread's next operation.
    returned: Vec<Ret>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Phase {
    Unspawned,
    /// The thread can begin its next operation, or retry one that had to wait, such as taking a lock.
    Ready,
    /// The thread is waiting on the condition variable.
    Waiting,
    /// The thread's wait on the condition variable has ended, and it has yet to take the mutex again.
    Woken {
        timed_out: bool,
    },
    /// The thread has taken the mutex again after a wait, and is about to check the condition of its `wait_while`.
    Checking {
        timed_out: bool,
    },
    Ended,
}

#[derive(Clone, Default, PartialEq, Eq, Hash, Debug)]
struct Channel {
    messages: Vec<u8>,
    senders: usize,
    receivers: usize,
}

impl State {
    fn outcome(&self) -> Outcome {
        let all_ended = self.threads.iter().all(|thread| thread.phase == Phase::Ended);
        let [[m0, m1], [a0, a1]] = [self.counters, self.words];
        Outcome {
            returned: self.threads.iter().map(|thread| thread.returned.clone()).collect(),
            end: all_ended.then_some([m0, m1, a0, a1]),
        }
    }

    /// Returns a copy of the model's state in which `thread` has finished its current operation with the result `ret`.
    fn done(&self, thread: usize, ret: Ret) -> State {
        self.changed(|state| state.end_op(thread, ret))
    }

    fn end_op(&mut self, thread: usize, ret: Ret) {
        self.threads[thread].returned.push(ret);
        self.threads[thread].phase = Phase::Ready;
    }

    fn changed(&self, change: impl FnOnce(&mut State)) -> State {
        let mut next = self.clone();
        change(&mut next);
        next
    }
}

impl Model<'_> {
    fn start(&self) -> State {
        let threads = 0..self.program.threads.len();
        let channels = std::array::from_fn(|channel| Channel {
            messages: Vec::new(),
            senders: threads.clone().filter(|thread| self.program.sends(*thread, channel)).count(),
            receivers: threads.clone().filter(|thread| self.program.receives(*thread, channel)).count(),
        });
        let thread = |number| Thread {
            phase: if number == MAIN { Phase::Ready } else { Phase::Unspawned },
            returned: Vec::new(),
        };
        State {
            threads: threads.map(thread).collect(),
            holders: [None; EACH],
            counters: [0; EACH],
            channels,
            words: [0; EACH],
            alone: None,
        }
    }

    /// Returns the states that are reachable from `state` in one transition.
    fn next(&self, state: &State) -> Vec<State> {
        if let Some(thread) = state.alone {
            return self.steps(state, thread);
        }
        let threads = 0..state.threads.len();
        // A transition that no other thread can observe can be explored first. Any thread may run afterward, because
        // the preemption point before the transition has effectively moved to after it.
        if let Some(thread) = threads.clone().find(|thread| self.is_private(state, *thread)) {
            let mut next = self.steps(state, thread);
            next.iter_mut().for_each(|after| after.alone = None);
            return next;
        }
        threads.flat_map(|thread| self.steps(state, thread)).collect()
    }

    /// Returns the operation that `thread` is performing or will perform next, or `None` if it has finished them all.
    fn op(&self, state: &State, thread: usize) -> Option<Op> {
        self.program.threads[thread].get(state.threads[thread].returned.len()).copied()
    }

    fn is_skipped(state: &State, thread: usize, op: Op) -> bool {
        op.needs().is_some_and(|lock| state.holders[lock] != Some(thread))
    }

    /// Returns true if no other thread can observe or block `thread`'s next operation. The model does not need to try
    /// different orderings of such an operation.
    fn is_private(&self, state: &State, thread: usize) -> bool {
        state.threads[thread].phase == Phase::Ready
            && self.op(state, thread).is_some_and(|op| matches!(op, Op::Add(_)) || Self::is_skipped(state, thread, op))
    }

    /// Returns the states that `thread`'s next transition can lead to. The list is empty if the thread is blocked or
    /// not running.
    fn steps(&self, state: &State, thread: usize) -> Vec<State> {
        let op = self.op(state, thread);
        let mut next = match (state.threads[thread].phase, op) {
            (Phase::Unspawned | Phase::Ended, _) => Vec::new(),
            (Phase::Ready, None) => vec![state.changed(|state| state.threads[thread].phase = Phase::Ended)],
            (Phase::Ready, Some(op)) if Self::is_skipped(state, thread, op) => vec![state.done(thread, Ret::Skipped)],
            (Phase::Ready, Some(op)) => self.begin(state, thread, op),
            (Phase::Waiting, Some(Op::WaitFor | Op::AwaitFor(_))) => {
                vec![state.changed(|state| state.threads[thread].phase = Phase::Woken { timed_out: true })]
            }
            (Phase::Woken { timed_out }, Some(op)) if state.holders[0].is_none() => {
                vec![state.changed(|state| {
                    state.holders[0] = Some(thread);
                    match op {
                        Op::Wait => state.end_op(thread, Ret::Done),
                        Op::WaitFor => state.end_op(thread, Ret::Is(timed_out)),
                        _ => state.threads[thread].phase = Phase::Checking { timed_out },
                    }
                })]
            }
            (Phase::Checking { timed_out }, Some(op)) => check(state, thread, op, timed_out),
            (Phase::Waiting | Phase::Woken { .. } | Phase::Checking { .. }, _) => Vec::new(),
        };
        for after in &mut next {
            let continues = self.grain == Grain::Points && !self.is_point(state, after, thread);
            after.alone = continues.then_some(thread);
        }
        next
    }

    /// Returns the states that can result if `thread` performs `op` now. The list is empty if the operation would
    /// block.
    fn begin(&self, state: &State, thread: usize, op: Op) -> Vec<State> {
        let mark = Program::mark(thread, state.threads[thread].returned.len());
        let done = |ret| vec![state.done(thread, ret)];
        let done_with = |ret, change: &dyn Fn(&mut State)| {
            vec![state.changed(|state| {
                change(state);
                state.end_op(thread, ret);
            })]
        };
        match op {
            Op::Lock(lock) | Op::TryLock(lock) | Op::TryLockFor(lock) => match (state.holders[lock], op) {
                (None, Op::Lock(_)) => done_with(Ret::Done, &|state| state.holders[lock] = Some(thread)),
                (None, _) => done_with(Ret::Is(true), &|state| state.holders[lock] = Some(thread)),
                (Some(_), Op::Lock(_)) => Vec::new(),
                (Some(_), _) => done(Ret::Is(false)),
            },
            Op::IsLocked(lock) => done(Ret::Is(state.holders[lock].is_some())),
            Op::Unlock(lock) => done_with(Ret::Done, &|state| state.holders[lock] = None),
            Op::Add(lock) => done_with(Ret::Value(state.counters[lock]), &|state| state.counters[lock] += 1),

            Op::Wait | Op::WaitFor | Op::Await(_) | Op::AwaitFor(_) => check(state, thread, op, false),
            Op::NotifyOne | Op::NotifyAll => notify(state, thread, op),

            Op::Send(channel) | Op::TrySend(channel) | Op::SendTimeout(channel) => {
                let capacity = self.program.capacities[channel].unwrap_or(usize::MAX);
                let Channel { messages, receivers, .. } = &state.channels[channel];
                match op {
                    _ if *receivers == 0 => done(Ret::Disconnected),
                    _ if messages.len() < capacity => {
                        done_with(Ret::Done, &|state| state.channels[channel].messages.push(mark))
                    }
                    Op::TrySend(_) => done(Ret::Full),
                    Op::SendTimeout(_) => done(Ret::Timeout),
                    _ => Vec::new(),
                }
            }
            Op::Recv(channel) | Op::TryRecv(channel) | Op::RecvTimeout(channel) => {
                let Channel { messages, senders, .. } = &state.channels[channel];
                match (messages.first(), op) {
                    (Some(first), _) => {
                        done_with(Ret::Value(*first), &|state| _ = state.channels[channel].messages.remove(0))
                    }
                    (None, _) if *senders == 0 => done(Ret::Disconnected),
                    (None, Op::TryRecv(_)) => done(Ret::Empty),
                    (None, Op::RecvTimeout(_)) => done(Ret::Timeout),
                    (None, _) => Vec::new(),
                }
            }
            Op::Len(channel) => done(Ret::Value(state.channels[channel].messages.len() as u8)),
            Op::DropSender(channel) => done_with(Ret::Done, &|state| state.channels[channel].senders -= 1),
            Op::DropReceiver(channel) => done_with(Ret::Done, &|state| {
                let channel = &mut state.channels[channel];
                channel.receivers -= 1;
                if channel.receivers == 0 {
                    channel.messages.clear();
                }
            }),

            Op::Load(word) => done(Ret::Value(state.words[word])),
            Op::Store(word) => done_with(Ret::Done, &|state| state.words[word] = mark),
            Op::CompareExchange(word) => done_with(Ret::Value(state.words[word]), &|state| {
                if state.words[word] == 0 {
                    state.words[word] = mark;
                }
            }),
            Op::FetchAdd(word) => done_with(Ret::Value(state.words[word]), &|state| state.words[word] += 1),

            Op::Spawn(other) => done_with(Ret::Done, &|state| state.threads[other].phase = Phase::Ready),
            Op::Join(other) if state.threads[other].phase == Phase::Ended => done(Ret::Done),
            Op::Join(_) => Vec::new(),
            Op::IsFinished(other) => done(Ret::Is(state.threads[other].phase == Phase::Ended)),
        }
    }

    /// Returns true if the simulator has a preemption point after `thread` has moved the model from the state `before`
    /// to the state `after`.
    fn is_point(&self, before: &State, after: &State, thread: usize) -> bool {
        let (was, is) = (&before.threads[thread], &after.threads[thread]);
        match is.phase {
            Phase::Waiting | Phase::Woken { .. } | Phase::Ended | Phase::Unspawned => return true,
            // A timed wait reads the clock before it blocks again, which is a preemption point.
            Phase::Checking { timed_out } => {
                let op = self.op(after, thread);
                return matches!(op, Some(Op::AwaitFor(least)) if !timed_out && after.counters[0] < least);
            }
            Phase::Ready => {}
        }
        let ended = self.op(before, thread).zip(is.returned.get(was.returned.len()));
        let leaves = ended.is_some_and(|(op, ret)| ends_with_a_point(op, *ret));
        let next = self.op(after, thread);
        leaves || next.is_some_and(|op| starts_with_a_point(op) && !Self::is_skipped(after, thread, op))
    }
}

/// Models `thread` checking the condition of the `Condvar` operation `op`, after which it either waits or continues.
/// Returns the possible next states.
fn check(state: &State, thread: usize, op: Op, timed_out: bool) -> Vec<State> {
    let wait = || {
        state.changed(|state| {
            state.holders[0] = None;
            state.threads[thread].phase = Phase::Waiting;
        })
    };
    match op {
        Op::Await(least) if state.counters[0] >= least => vec![state.done(thread, Ret::Done)],
        Op::AwaitFor(least) if state.counters[0] >= least => vec![state.done(thread, Ret::Is(false))],
        Op::AwaitFor(_) if timed_out => vec![state.done(thread, Ret::Is(true))],
        // The timeout may have expired already.
        Op::AwaitFor(_) => vec![wait(), state.done(thread, Ret::Is(true))],
        _ => vec![wait()],
    }
}

fn notify(state: &State, thread: usize, op: Op) -> Vec<State> {
    let waiting: Vec<usize> =
        (0..state.threads.len()).filter(|other| state.threads[*other].phase == Phase::Waiting).collect();
    let woken = Phase::Woken { timed_out: false };
    match op {
        Op::NotifyOne if waiting.is_empty() => vec![state.done(thread, Ret::Is(false))],
        Op::NotifyOne => {
            let wake = |other: &usize| {
                let mut next = state.done(thread, Ret::Is(true));
                next.threads[*other].phase = woken;
                next
            };
            waiting.iter().map(wake).collect()
        }
        _ => {
            let mut next = state.done(thread, Ret::Value(waiting.len() as u8));
            waiting.iter().for_each(|other| next.threads[*other].phase = woken);
            vec![next]
        }
    }
}

/// Returns true if the simulator may preempt a thread just before it performs `op`.
fn starts_with_a_point(op: Op) -> bool {
    !matches!(op, Op::Unlock(_) | Op::Add(_) | Op::DropSender(_) | Op::DropReceiver(_))
}

/// Returns true if the simulator may preempt a thread just after its operation `op` has returned the result `ret`.
fn ends_with_a_point(op: Op, ret: Ret) -> bool {
    match op {
        Op::Unlock(_) | Op::NotifyOne | Op::NotifyAll => ret != Ret::Skipped,
        Op::Send(_) | Op::SendTimeout(_) => ret == Ret::Done,
        _ => false,
    }
}
