//! Turns a typed call into bytes for `call.rs`, and its outcome into the result that the caller sees.

use std::panic::Location;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use labsim::node::Node;
use labsim::{links, record, sync};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::call::Call;
use crate::call_id::CallId;
use crate::codec::{decode_message, decode_reply, encode_message};
use crate::deadline::Deadline;
use crate::error::CallError;
use crate::network_state::NetworkState;
use crate::observe::{CallPhase, Message};
use crate::packet::{NoReply, Packet};

/// The part of a simulated `ClientEnd` that says which node calls which, and on what network. It also counts the calls
/// between the two nodes.
#[derive(Clone, Debug)]
pub(crate) struct Route {
    /// The simulated network. The reference is weak to avoid a cycle: the network owns servers, which own `ClientEnd`s.
    pub(crate) network: Weak<NetworkState>,
    pub(crate) from: Node,
    pub(crate) to: Node,
    /// How many calls `from` has made to `to`.
    pub(crate) calls: Arc<AtomicU64>,
}

impl Route {
    pub(crate) fn new(network: &Arc<NetworkState>, from: Node, to: Node) -> Self {
        let calls = Arc::clone(network.pairs.lock().entry((from.id(), to.id())).or_default());
        Self { network: Arc::downgrade(network), from, to, calls }
    }

    #[track_caller]
    pub(crate) fn call<A, R>(&self, method: &'static str, args: &A, deadline: Deadline) -> Result<R, CallError>
    where
        A: Serialize + Message,
        R: DeserializeOwned + Message,
    {
        match self.try_call(method, args, deadline, Location::caller()) {
            Ok(result) => result,
            Err(wait) => {
                deadline.travel(wait);
                Err(CallError::Lost)
            }
        }
    }

    /// Makes a simulated RPC on the current thread, and passes its result to the callback `then`. If the caller's node
    /// crashes, it may return without calling `then`, so the thread should do nothing after it.
    pub(crate) fn call_then<A, R>(
        &self,
        method: &'static str,
        args: &A,
        site: &'static Location<'static>,
        then: impl FnOnce(&A, Result<R, CallError>),
    ) where
        A: Serialize + Message,
        R: DeserializeOwned + Message,
    {
        let result = match self.try_call(method, args, Deadline::NEVER, site) {
            Ok(result) => result,
            // A leader that is cut off has hundreds of threads that wait here, and a crash ends them all.
            Err(wait) if links::travel_unless_killed(wait) => Err(CallError::Lost),
            Err(_) => return,
        };
        then(args, result);
    }

    /// Makes a simulated RPC, without the final wait after a lost message. In that case it returns `Err` with the time
    /// that the caller must wait before the call fails. Waiting outside this function means that a crash during the
    /// wait leaves nothing to clean up.
    #[track_caller]
    fn try_call<A, R>(
        &self,
        method: &'static str,
        args: &A,
        deadline: Deadline,
        site: &'static Location<'static>,
    ) -> Result<Result<R, CallError>, Duration>
    where
        A: Serialize + Message,
        R: DeserializeOwned + Message,
    {
        sync::assert_no_lock_held("makes a call");
        let Some(network) = self.network.upgrade() else {
            return Ok(Err(CallError::Lost)); // The network itself is gone.
        };
        if let Some(to) = network.redirection(self.from).filter(|to| *to != self.to) {
            return Self::new(&network, self.from, to).try_call(method, args, deadline, site);
        }

        let nth = self.calls.fetch_add(1, Ordering::Relaxed);
        let id = CallId { number: network.traffic.count_call(), nth, caller: self.from, server: self.to, method };
        let bytes = encode_message(args);
        record::flow::note_call(site, &bytes);
        let request = Packet::request(id, bytes);
        record::amend(request.trace.event(), || [vec![("site", record::place(site))], record::sections()].concat());
        network.show(id, request.trace.event(), CallPhase::RequestLeaves, args);
        let call = Call { id, network: &network, deadline, is_decodable: |bytes| decode_message::<R>(bytes).is_ok() };
        match call.run(request) {
            Ok(packet) => {
                let reply = decode_reply(method, &packet.bytes);
                network.show(id, packet.trace.event(), CallPhase::ReplyArrives, &reply);
                Ok(Ok(reply))
            }
            Err(NoReply::Refused) => {
                record_unknown_method(&network, id, site);
                Ok(Err(CallError::Refused))
            }
            Err(NoReply::LostAfter(wait)) => Err(wait),
        }
    }
}

/// Adds the call site and the server's methods to the event in which a refusal has just arrived.
#[cold]
fn record_unknown_method(network: &NetworkState, call: CallId, site: &'static Location<'static>) {
    let Some(server) = network.server(call.server) else { return };
    let methods = || Vec::from_iter(server.service.names()).join(", ");
    record::amend(record::last(), || vec![("place", record::place(site)), ("known_methods", methods().into())]);
}
