//! The simulated network. Tests use it to connect nodes and to inject faults into their calls.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use labsim::node::Node;

use crate::arrival_faults::Arrival;
use crate::client_end::ClientEnd;
use crate::diversion::Diversion;
use crate::network_state::{NetworkState, Server, Traffic};
use crate::observe::{CallPhase, ObservedMessage};
use crate::service::Service;

/// Connects the nodes in a simulation. All clones refer to the same network.
///
/// By default, a network is reliable, with long delays enabled and long reordering disabled, as in the Raft labs.
#[derive(Clone, Debug, Default)]
pub struct Network {
    state: Arc<NetworkState>,
}

impl Network {
    /// Creates a network that connects all nodes of the simulation.
    pub fn new() -> Self {
        Self::default()
    }

    /// Registers `service` on `node` until the node crashes. Replaces any previous service and resets the node's
    /// request count.
    ///
    /// Call this method again after restarting a node. A handler that makes calls should capture a [`ClientEnd`],
    /// because capturing the `Network` creates a reference cycle that leaks the network.
    pub fn serve(&self, node: Node, service: Service) {
        let server = Server { node, incarnation: node.incarnation(), service, requests: AtomicU64::new(0) };
        let previous = self.state.servers.lock().insert(node.id(), Arc::new(server));
        // Dropping the old handlers can run arbitrary destructors, so do it after releasing the lock.
        drop(previous);
    }

    /// Unregisters the service on `node`, so that calls to the node get no reply.
    pub fn withdraw(&self, node: Node) {
        let previous = self.state.servers.lock().remove(&node.id());
        drop(previous);
    }

    /// Returns an RPC endpoint for calls from node `from` to node `to`. Once every clone of this network has been
    /// dropped and no call is in progress, the endpoint's calls are lost immediately.
    pub fn end(&self, from: Node, to: Node) -> ClientEnd {
        ClientEnd::simulated(&self.state, from, to)
    }

    /// Makes the network reliable or unreliable. An unreliable network delays each request by up to 27 ms and drops 10%
    /// of requests and 10% of replies.
    pub fn set_reliable(&self, reliable: bool) {
        self.state.unreliability.unreliable.store(!reliable, Ordering::Relaxed);
    }

    /// Sets whether a call over a cut link fails within 7 s (true) or within 100 ms (false).
    pub fn set_long_delays(&self, long_delays: bool) {
        self.state.short_delays.store(!long_delays, Ordering::Relaxed);
    }

    /// Enables or disables long reordering, which delays two out of three replies by 200 ms to 2.2 s.
    pub fn set_long_reordering(&self, long_reordering: bool) {
        self.state.unreliability.long_reordering.store(long_reordering, Ordering::Relaxed);
    }

    /// Returns a handle to this network's live traffic counters, which remain readable after the network is dropped.
    pub fn traffic(&self) -> Traffic {
        self.state.traffic.clone()
    }

    /// Registers a callback that sees every message as it leaves and as it arrives. It runs on the sending or receiving
    /// thread, with no network lock held, and must not block. It may end the run, change links, and crash nodes,
    /// including its own. Observers run in the order in which they were added. If one ends the run or crashes its own
    /// node, the rest do not see that message. If the server has no such method, observers see only the request
    /// leaving.
    ///
    /// ```
    /// use std::sync::{Arc, atomic::{AtomicU64, Ordering}};
    /// use labrpc::{CallPhase, Network, Service};
    /// use labsim::node::Node;
    ///
    /// let outcome = labsim::simulate(labsim::Config::seed(1), || {
    ///     let (client, server) = (Node::new("client"), Node::new("server"));
    ///     let network = Network::new();
    ///     network.serve(server, Service::new().method("double", |n: u64| 2 * n));
    ///     let sum = Arc::new(AtomicU64::new(0));
    ///     let seen = Arc::clone(&sum);
    ///     network.observe(move |message| {
    ///         if message.phase == CallPhase::ReplyLeaves {
    ///             seen.fetch_add(*message.value.downcast_ref::<u64>().unwrap(), Ordering::Relaxed);
    ///         }
    ///     });
    ///     let end = network.end(client, server);
    ///     client.spawn("caller", move || end.call::<u64, u64>("double", &21)).join().unwrap().unwrap();
    ///     sum.load(Ordering::Relaxed)
    /// });
    /// assert_eq!(outcome.result.unwrap(), 42);
    /// ```
    pub fn observe(&self, observer: impl Fn(&ObservedMessage<'_>) + Send + Sync + 'static) {
        self.state.observers.push(Arc::new(observer));
    }

    /// Registers `fault`, which may change or drop each message as it arrives. It runs on the receiver's thread, and
    /// must not block. Faults do not apply to the reply that reports an unknown method.
    ///
    /// ```
    /// use labrpc::{CallError, Network, Service};
    /// use labsim::node::Node;
    ///
    /// labsim::check(|| {
    ///     let (client, server) = (Node::new("client"), Node::new("server"));
    ///     let network = Network::new();
    ///     network.serve(server, Service::new().method("length", |text: String| text.len()));
    ///     network.add_fault(|arrival| if arrival.bytes().len() > 1500 { arrival.lose() });
    ///     let end = network.end(client, server);
    ///     assert_eq!(end.call("length", &"x".repeat(10)), Ok(10_usize));
    ///     assert_eq!(end.call::<_, usize>("length", &"x".repeat(2000)), Err(CallError::Lost));
    /// });
    /// ```
    pub fn add_fault(&self, fault: impl Fn(&mut Arrival) + Send + Sync + 'static) {
        self.state.faults.push(Arc::new(fault));
    }

    /// Drops, delays or duplicates one message. Call this from an observer while the message is being sent, passing the
    /// message's `call` and `phase` fields. It has no effect on a message that is already arriving.
    ///
    /// ```
    /// use labrpc::{CallError, CallPhase, Diversion, Network, Service};
    /// use labsim::node::Node;
    ///
    /// labsim::check(|| {
    ///     let (client, server) = (Node::new("client"), Node::new("server"));
    ///     let network = Network::new();
    ///     network.serve(server, Service::new().method("double", |n: u64| 2 * n));
    ///     network.divert(2, CallPhase::ReplyLeaves, Diversion::Lose); // Calls are numbered from 1.
    ///     let end = network.end(client, server);
    ///     assert_eq!([1, 2, 3].map(|n: u64| end.call("double", &n)), [Ok(2_u64), Err(CallError::Lost), Ok(6)]);
    /// });
    /// ```
    pub fn divert(&self, call: u64, phase: CallPhase, diversion: Diversion) {
        self.state.diversions.add(call, phase, diversion);
    }

    /// Redirects all future calls from `caller` to `server`, regardless of the endpoint used. Pass `None` to remove the
    /// redirection.
    pub fn redirect(&self, caller: Node, server: Option<Node>) {
        let mut redirections = self.state.redirections.lock();
        match server {
            Some(server) => redirections.insert(caller.id(), server),
            None => redirections.remove(&caller.id()),
        };
    }

    /// Returns the number of requests that `node` has started handling since its service was last registered with
    /// [`serve`](Self::serve). Returns 0 if the service has been withdrawn.
    pub fn requests_to(&self, node: Node) -> u64 {
        self.state.server(node).map_or(0, |server| server.requests.load(Ordering::Relaxed))
    }
}
