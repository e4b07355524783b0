//! The state shared by all clones of a `Network`: servers, settings, observers, faults and traffic counters.

use std::collections::BTreeMap;
use std::fmt;
use std::panic::Location;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use labsim::decision::{self, Kind};
use labsim::node::{Node, NodeId};
use parking_lot::Mutex;

use crate::arrival_faults::{Arrival, Arrived, Fault};
use crate::call_id::{CallId, Leg};
use crate::diversion::Diversions;
use crate::observe::{CallPhase, Message, ObservedMessage, Observer};
use crate::service::Service;
use crate::unreliable::Unreliability;

#[derive(Default)]
pub(crate) struct NetworkState {
    pub(crate) unreliability: Unreliability,
    /// True if a call over a cut link fails within 100 ms. If false, it may take up to 7 s.
    pub(crate) short_delays: AtomicBool,
    pub(crate) traffic: Traffic,
    /// The observers, in the order in which they were added.
    pub(crate) observers: AppendOnlyList<Observer>,
    pub(crate) faults: AppendOnlyList<Fault>,
    pub(crate) diversions: Diversions,
    /// The RPC service that each node has registered. The lock is held for a lookup only, never while other code runs.
    pub(crate) servers: Mutex<BTreeMap<NodeId, Arc<Server>>>,
    /// Maps each redirected caller to the node that receives all of its calls.
    pub(crate) redirections: Mutex<BTreeMap<NodeId, Node>>,
    /// The number of calls made so far for each (caller, server) pair. These counters provide the sequence numbers that
    /// seed each call's random delays and losses.
    pub(crate) calls_by_pair: Mutex<BTreeMap<(NodeId, NodeId), Arc<AtomicU64>>>,
}

impl NetworkState {
    /// Passes a request or reply to every callback registered with `Network::observe`. `event` is the number of the
    /// corresponding `send` or `deliver` event.
    pub(crate) fn notify_observers(
        &self,
        call: CallId,
        event: u64,
        phase: CallPhase,
        value: &dyn Message,
        site: Option<&'static Location<'static>>,
    ) {
        let CallId { number, caller, server, method, .. } = call;
        let message = ObservedMessage { call: number, caller, server, method, phase, event, value, site };
        self.observers.iter().for_each(|observer| observer(&message));
    }

    /// Applies the faults registered with `Network::add_fault` to an arriving message. Returns the resulting bytes, or
    /// `None` if a fault drops the message.
    #[inline]
    pub(crate) fn apply_arrival_faults(&self, call: CallId, leg: Leg, bytes: Vec<u8>) -> Option<Arrived> {
        if self.faults.iter().next().is_none() {
            return Some(Arrived { bytes, is_changed: false });
        }
        self.apply_each_fault(call, leg, bytes)
    }

    #[inline(never)] // Most tests have no arrival faults.
    fn apply_each_fault(&self, call: CallId, leg: Leg, bytes: Vec<u8>) -> Option<Arrived> {
        // Shrinking replays a failed run with some faults removed. Only then do we need a copy of the original bytes.
        let original = decision::may_omit().then(|| bytes.clone());
        let arrived = Arrival::new(call, leg, bytes).apply_faults(self.faults.iter());
        let Some(original) = original else { return arrived };

        // If no fault affected the message, there is nothing for shrinking to remove.
        let effect = match &arrived {
            None => "dropped",
            Some(Arrived { is_changed: true, .. }) => "changed",
            Some(_) => return arrived,
        };

        // If this replay removes the fault, deliver the message exactly as it was sent.
        let keeps_fault = call.keeps(Kind::Fault, leg, &|| format!("is {effect} as it arrives"));
        if keeps_fault { arrived } else { Some(Arrived { bytes: original, is_changed: false }) }
    }

    /// Returns the node that calls from `caller` are redirected to, if any. See `Network::redirect`.
    pub(crate) fn redirection(&self, caller: Node) -> Option<Node> {
        self.redirections.lock().get(&caller.id()).copied()
    }

    /// Returns the server most recently registered on `node`, even if the node is down.
    pub(crate) fn server(&self, node: Node) -> Option<Arc<Server>> {
        self.servers.lock().get(&node.id()).map(Arc::clone)
    }

    /// True if `server` is still registered on its node, and the node has not crashed since.
    pub(crate) fn still_serves(&self, server: &Arc<Server>) -> bool {
        let is_same = self.servers.lock().get(&server.node.id()).is_some_and(|current| Arc::ptr_eq(current, server));
        is_same && server.is_alive()
    }
}

/// An append-only linked list that threads can iterate over without locking.
pub(crate) struct AppendOnlyList<T>(OnceLock<Box<ListEntry<T>>>);

struct ListEntry<T> {
    item: T,
    rest: AppendOnlyList<T>,
}

impl<T> Default for AppendOnlyList<T> {
    fn default() -> Self {
        Self(OnceLock::new())
    }
}

impl<T> AppendOnlyList<T> {
    pub(crate) fn push(&self, item: T) {
        let inserted = self.0.set(Box::new(ListEntry { item, rest: Self::default() }));
        if let Err(rejected) = inserted {
            // This slot is already occupied, so try the next one.
            self.0.wait().rest.push(rejected.item);
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &T> {
        std::iter::successors(self.0.get(), |entry| entry.rest.0.get()).map(|entry| &entry.item)
    }
}

impl fmt::Debug for NetworkState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { servers, traffic, .. } = self;
        f.debug_struct("NetworkState").field("servers", servers).field("traffic", traffic).finish_non_exhaustive()
    }
}

/// Counts the calls and bytes sent over a network. All clones share the same counters.
#[derive(Clone, Debug, Default)]
pub struct Traffic {
    /// The number of calls and the number of bytes, in that order.
    counts: Arc<(AtomicU64, AtomicU64)>,
}

impl Traffic {
    /// Returns the number of calls made so far, including failed calls.
    pub fn calls(&self) -> u64 {
        self.counts.0.load(Ordering::Relaxed)
    }

    /// Returns the total size in bytes of all requests sent and all replies delivered.
    pub fn bytes(&self) -> u64 {
        self.counts.1.load(Ordering::Relaxed)
    }

    /// Counts a new call and returns its number, starting at 1.
    pub(crate) fn count_call(&self) -> u64 {
        self.counts.0.fetch_add(1, Ordering::Relaxed) + 1
    }

    pub(crate) fn count_bytes(&self, bytes: usize) {
        self.counts.1.fetch_add(bytes as u64, Ordering::Relaxed);
    }
}

/// A service that is registered on a node. It is valid until the node crashes.
#[derive(Debug)]
pub(crate) struct Server {
    pub(crate) node: Node,
    pub(crate) incarnation: u32,
    pub(crate) service: Service,
    /// The number of requests that were passed to a handler.
    pub(crate) requests: AtomicU64,
}

impl Server {
    /// Returns true if the node has not crashed since this service was registered.
    pub(crate) fn is_alive(&self) -> bool {
        self.node.is_in_incarnation(self.incarnation)
    }
}
