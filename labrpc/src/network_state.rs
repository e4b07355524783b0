//! The state that all clones of a `Network` share, which is its servers, settings, observers, faults and traffic
//! counts.

use std::collections::BTreeMap;
use std::fmt;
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
    /// For some callers, the node that gets all their calls.
    pub(crate) redirections: Mutex<BTreeMap<NodeId, Node>>,
    /// A count of the calls so far for each pair of caller and server. Each call takes its sequence number from here,
    /// which seeds its random delays and losses.
    pub(crate) pairs: Mutex<BTreeMap<(NodeId, NodeId), Arc<AtomicU64>>>,
}

impl NetworkState {
    /// Shows a request or reply of `call` to every callback that was registered with `Network::observe`. `moment` says
    /// whether it leaves or arrives, and `event` is its number in the simulation's event log.
    pub(crate) fn show(&self, call: CallId, event: u64, moment: CallPhase, value: &dyn Message) {
        let CallId { number, caller, server, method, .. } = call;
        let message = ObservedMessage { call: number, caller, server, method, moment, event, value };
        self.observers.iter().for_each(|observer| observer(&message));
    }

    /// Runs the faults that were registered with `Network::add_fault` on an arriving message. Returns the resulting
    /// bytes, or `None` if a fault drops the message.
    pub(crate) fn apply_arrival_faults(&self, call: CallId, leg: Leg, bytes: Vec<u8>) -> Option<Arrived> {
        // Shrinking may leave the fault out, and then the message arrives as it was sent.
        let sent = decision::may_calm().then(|| bytes.clone());
        let arrived = Arrival::new(call, leg, bytes).apply_faults(self.faults.iter());
        let text = || format!("is {} as it arrives", if arrived.is_some() { "changed" } else { "dropped" });
        let is_hit = arrived.as_ref().is_none_or(|arrived| arrived.is_changed);
        let spared = sent.filter(|_| is_hit && !call.keeps(Kind::Fault, leg, &text));
        spared.map(|bytes| Arrived { bytes, is_changed: false }).or(arrived)
    }

    /// Returns the node that gets all calls of `caller`, if `Network::redirect` has named such a node.
    pub(crate) fn redirection(&self, caller: Node) -> Option<Node> {
        self.redirections.lock().get(&caller.id()).copied()
    }

    /// Returns the server that `node` has last registered, even if the node is down.
    pub(crate) fn server(&self, node: Node) -> Option<Arc<Server>> {
        self.servers.lock().get(&node.id()).map(Arc::clone)
    }

    /// True if `server` is still registered on its node, and the node has not crashed since.
    pub(crate) fn still_serves(&self, server: &Arc<Server>) -> bool {
        let is_same = self.servers.lock().get(&server.node.id()).is_some_and(|present| Arc::ptr_eq(present, server));
        is_same && server.is_alive()
    }
}

/// A linked list to which items can only be appended, so that threads can iterate over it without a lock.
pub(crate) struct AppendOnlyList<T>(OnceLock<Box<(T, Self)>>);

impl<T> Default for AppendOnlyList<T> {
    fn default() -> Self {
        Self(OnceLock::new())
    }
}

impl<T> AppendOnlyList<T> {
    pub(crate) fn push(&self, hook: T) {
        if let Err(refused) = self.0.set(Box::new((hook, Self::default()))) {
            self.0.wait().1.push(refused.0);
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &T> {
        std::iter::successors(self.0.get(), |entry| entry.1.0.get()).map(|entry| &entry.0)
    }
}

impl fmt::Debug for NetworkState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { servers, traffic, .. } = self;
        f.debug_struct("NetworkState").field("servers", servers).field("traffic", traffic).finish_non_exhaustive()
    }
}

/// The number of calls and bytes that a network has carried. Clones read the same counts.
#[derive(Clone, Debug, Default)]
pub struct Traffic {
    counts: Arc<(AtomicU64, AtomicU64)>,
}

impl Traffic {
    /// Returns the number of calls that were made, including the failed calls.
    pub fn calls(&self) -> u64 {
        self.counts.0.load(Ordering::Relaxed)
    }

    /// Returns the bytes of all requests, and of the replies that have arrived.
    pub fn bytes(&self) -> u64 {
        self.counts.1.load(Ordering::Relaxed)
    }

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
    /// Returns true if this service is still running, which means that its node has not crashed since the service was
    /// registered.
    pub(crate) fn is_alive(&self) -> bool {
        self.node.is_in_incarnation(self.incarnation)
    }
}
