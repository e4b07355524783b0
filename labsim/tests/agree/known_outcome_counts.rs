//! Tests the model and the simulator against small programs with a known number of outcomes. The model must predict
//! that number, and the seeds must reach every outcome.

use super::comparison::{Effort, Tally, examine};
use super::outcome_enumeration::{Grain, explore};
use super::program::{EACH, Op, Program};

/// Enough seeds and OS-thread runs to reach every outcome of each program below.
const EFFORT: Effort =
    Effort { states_max: 20_000, seeds_min: 300, seeds: 300, seeds_more: 3000, outside_runs: 30, real_world_runs: 10 };

struct Known {
    name: &'static str,
    scripts: &'static [&'static [Op]],
    capacities: [Option<usize>; EACH],
    /// The expected number of distinct outcomes, including deadlocks, worked out independently of the model.
    outcomes: usize,
    deadlocks: usize,
}

const UNBOUNDED: [Option<usize>; EACH] = [None, None];

const KNOWN: [Known; 17] = [
    Known {
        name: "two sections come in either order",
        scripts: &[&[Op::Lock(0), Op::Add(0), Op::Unlock(0)], &[Op::Lock(0), Op::Add(0)]],
        capacities: UNBOUNDED,
        outcomes: 2,
        deadlocks: 0,
    },
    Known {
        name: "three sections come in any order",
        scripts: &[&[Op::Lock(0), Op::Add(0), Op::Unlock(0)], &[Op::Lock(0), Op::Add(0)], &[Op::Lock(0), Op::Add(0)]],
        capacities: UNBOUNDED,
        outcomes: 6,
        deadlocks: 0,
    },
    Known {
        name: "two locks taken in opposite orders",
        scripts: &[&[Op::Lock(0), Op::Lock(1)], &[Op::Lock(1), Op::Lock(0)]],
        capacities: UNBOUNDED,
        outcomes: 2,
        deadlocks: 1,
    },
    Known {
        name: "of two stores and two loads, one load at least sees a store",
        scripts: &[&[Op::Store(0), Op::Load(1)], &[Op::Store(1), Op::Load(0)]],
        capacities: UNBOUNDED,
        outcomes: 3,
        deadlocks: 0,
    },
    Known {
        name: "one of two exchanges succeeds",
        scripts: &[&[Op::CompareExchange(0)], &[Op::CompareExchange(0)]],
        capacities: UNBOUNDED,
        outcomes: 2,
        deadlocks: 0,
    },
    Known {
        name: "a notification before the wait is lost",
        scripts: &[&[Op::Lock(0), Op::Wait], &[Op::NotifyOne]],
        capacities: UNBOUNDED,
        outcomes: 2,
        deadlocks: 1,
    },
    Known {
        name: "a condition that is checked under the lock is not missed",
        scripts: &[&[Op::Lock(0), Op::Await(1)], &[Op::Lock(0), Op::Add(0), Op::Unlock(0), Op::NotifyOne]],
        capacities: UNBOUNDED,
        // Either the waiter runs first and is woken, or it does not need to wait.
        outcomes: 2,
        deadlocks: 0,
    },
    Known {
        name: "one notification wakes one of two",
        scripts: &[&[Op::Lock(0), Op::Unlock(0), Op::NotifyOne], &[Op::Lock(0), Op::Wait], &[Op::Lock(0), Op::Wait]],
        capacities: UNBOUNDED,
        // Either no thread is waiting yet, or one of the two is woken.
        outcomes: 3,
        deadlocks: 3,
    },
    Known {
        name: "one notification to all wakes two of two",
        scripts: &[&[Op::Lock(0), Op::Unlock(0), Op::NotifyAll], &[Op::Lock(0), Op::Wait], &[Op::Lock(0), Op::Wait]],
        capacities: UNBOUNDED,
        // The notification wakes neither thread, only the first, only the second, or both.
        outcomes: 4,
        deadlocks: 3,
    },
    Known {
        name: "a wait without a notification times out",
        scripts: &[&[Op::Lock(0), Op::WaitFor], &[Op::Lock(0), Op::Add(0)]],
        capacities: UNBOUNDED,
        outcomes: 1,
        deadlocks: 0,
    },
    Known {
        name: "notified, or out of time, or not yet there",
        scripts: &[&[Op::Lock(0), Op::WaitFor], &[Op::NotifyAll]],
        capacities: UNBOUNDED,
        outcomes: 2,
        deadlocks: 0,
    },
    Known {
        name: "messages keep their order",
        scripts: &[&[Op::Recv(0), Op::Recv(0), Op::Recv(0)], &[Op::Send(0), Op::Send(0)]],
        capacities: [Some(1), None],
        outcomes: 1,
        deadlocks: 0,
    },
    Known {
        name: "a bounded channel is full, unless it is read in between",
        scripts: &[&[Op::TrySend(0), Op::TrySend(0)], &[Op::Recv(0)]],
        capacities: [Some(1), None],
        // In the third outcome, the receiver takes a message and exits between the two sends.
        outcomes: 3,
        deadlocks: 0,
    },
    Known {
        name: "a send without a receiver fails",
        scripts: &[&[Op::Send(0), Op::Send(0)], &[Op::DropReceiver(0)]],
        capacities: [Some(1), None],
        // At most the first send succeeds, because it fills the channel.
        outcomes: 2,
        deadlocks: 0,
    },
    Known {
        name: "a receiver that keeps a sender waits for itself",
        scripts: &[&[Op::Recv(0), Op::DropSender(0)], &[Op::Load(0)]],
        capacities: UNBOUNDED,
        outcomes: 1,
        deadlocks: 1,
    },
    Known {
        name: "a message, or none yet, or none ever",
        scripts: &[&[Op::TryRecv(0), Op::TryRecv(0)], &[Op::Send(0)]],
        capacities: UNBOUNDED,
        // If both receives find the channel empty, the send either succeeds or finds no receiver (two outcomes). If the
        // first gets the message, the second finds the channel empty or disconnected (two more). In the fifth outcome,
        // the second receive gets the message.
        outcomes: 5,
        deadlocks: 0,
    },
    Known {
        name: "a joined thread is finished",
        scripts: &[&[Op::IsFinished(1), Op::Join(1)], &[Op::FetchAdd(0)]],
        capacities: UNBOUNDED,
        outcomes: 2,
        deadlocks: 0,
    },
];

#[test]
fn the_model_has_the_outcomes_that_were_counted_by_hand() {
    for known in KNOWN {
        let scripts: Vec<_> = known.scripts.iter().map(|script| script.to_vec()).collect();
        let program = Program::new(&scripts, known.capacities);
        let outcomes = explore(&program, Grain::Operations, EFFORT.states_max).expect("a small program");
        let deadlocks = outcomes.iter().filter(|outcome| outcome.end.is_none()).count();
        let texts: Vec<_> = outcomes.iter().map(|outcome| program.text_with(Some(outcome))).collect();
        assert_eq!(
            (outcomes.len(), deadlocks),
            (known.outcomes, known.deadlocks),
            "{}: the model has\n{}",
            known.name,
            texts.join("\n")
        );

        let mut tally = Tally::default();
        examine(&program, EFFORT, &mut tally).unwrap_or_else(|difference| panic!("{}: {difference}", known.name));
        assert!(tally.unreached.is_empty(), "{}: no seed does this:\n{}", known.name, tally.unreached.join("\n"));
    }
}
