//! Attributes the disk writes and syncs performed inside `Raft::start` to the correct server.
//!
//! A test may call `start` from the test thread. That thread does not belong to a node, so its events are recorded
//! without one.

use std::collections::BTreeMap;

use crate::events::TypedEvent;
use crate::events::What::{Call, Return, Sync, Write};

/// Sets [`TypedEvent::node`] for each such event.
pub(in crate::events) fn mark(events: &mut [TypedEvent<'_>]) {
    let mut called = BTreeMap::new();
    for event in events {
        let thread = event.thread;
        match event.what {
            Call { server, .. } => _ = called.insert(thread, server),
            Write { .. } | Sync { .. } => event.node = event.node.or(called.get(&thread).copied()),
            Return { .. } => _ = called.remove(&thread),
            _ => {}
        }
    }
}
