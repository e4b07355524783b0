//! Encodes and saves snapshots on a background thread, while the service keeps applying commands (§5.1.1 of Ongaro's
//! thesis).
//!
//! Encoding a large store takes seconds, and doing it on the service thread would block every call. Instead, the
//! service thread only captures the state with [`Machine::snapshot_later`], and a separate thread does the rest.
//!
//! `snapshot_policy.rs` decides when a snapshot is due.

use std::sync::Arc;

use labsim::thread;
use raft::{Bytes, Raft};

use crate::replica::{Machine, Replica, State};

impl<M: Machine> Replica<M> {
    /// Encodes the state machine's current state on a new thread, and passes the bytes to `save` on that thread.
    pub(crate) fn encode_in_background(
        self: &Arc<Self>,
        state: &mut State<M>,
        save: impl FnOnce(&Arc<Raft>, Bytes) + Send + 'static,
    ) {
        state.snapshot_policy.begin_snapshot();
        let replica = Arc::clone(self);
        let encode = state.machine.snapshot_later();
        thread::spawn("snapshot", move || {
            let data = encode();
            let snapshot_bytes = data.len();
            save(replica.raft(), data);
            replica.with_state(|state| {
                state.snapshot_policy.finish_snapshot(snapshot_bytes);
                // Check again now: the log may have outgrown its limit in the meantime, and there may be no further
                // command to trigger the check.
                replica.snapshot_if_due(state);
            });
        });
    }
}
