//! Tests how a replica treats an empty command.

use std::marker::PhantomData;

use super::*;

/// Counts the commands that it executes.
struct Counter<C>(u64, PhantomData<C>);

impl<C: Serialize + DeserializeOwned + Send + 'static> Machine for Counter<C> {
    type Command = C;
    type Answer = ();

    fn apply(&mut self, _: Index, _: C) {
        self.0 += 1;
    }

    fn snapshot(&self) -> Bytes {
        Bytes::new()
    }

    fn restore(&mut self, _: &[u8]) {}
}

/// Applies an empty command, and returns the applied index and the number of executed commands.
fn after_empty_command<C: Serialize + DeserializeOwned + Send + 'static>() -> (Index, u64) {
    let mut state = State {
        machine: Counter::<C>(0, PhantomData),
        last_applied: 0,
        pending: PendingCalls::new(),
        waiting_readers: 0,
        is_stopped: false,
        read_queue: ReadQueue::new(),
        snapshot_policy: SnapshotPolicy::new(None, 0),
    };
    state.apply(ApplyMsg::Command { index: 1, term: 1, command: Bytes::new() });
    (state.last_applied, state.machine.0)
}

#[test]
fn an_empty_command_is_skipped_only_if_it_does_not_decode() {
    assert_eq!(after_empty_command::<u64>(), (1, 0));
    assert_eq!(after_empty_command::<()>(), (1, 1));
}
