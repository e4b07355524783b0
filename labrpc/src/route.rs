//! Encodes a call's arguments for `call.rs` and converts the outcome into the result that the caller sees.

use std::panic::Location;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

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
use crate::no_reply::{Lost, NoReply};
use crate::observe::{CallPhase, Message};
use crate::packet::Packet;

/// The caller, server and network behind a simulated `ClientEnd`, plus a count of the calls between the two nodes.
#[derive(Clone, Debug)]
pub(crate) struct Route {
    /// The simulated network. The reference is weak to avoid a cycle: the network owns servers, which own `ClientEnd`s.
    pub(crate) network: Weak<NetworkState>,
    pub(crate) from: Node,
    pub(crate) to: Node,
    /// How many calls `from` has made to `to`.
    pub(crate) calls: Arc<AtomicU64>,
}

/// How a call ends, from the caller's point of view.
enum CallOutcome<R> {
    Replied(R),
    /// The call fails immediately.
    Failed(CallError),
    /// The request or reply was lost. The call fails with `CallError::Lost` after an additional wait.
    Lost(CallId, Lost),
}

impl Route {
    pub(crate) fn new(network: &Arc<NetworkState>, from: Node, to: Node) -> Self {
        let calls = Arc::clone(network.calls_by_pair.lock().entry((from.id(), to.id())).or_default());
        Self { network: Arc::downgrade(network), from, to, calls }
    }

    /// Makes a simulated RPC and blocks until it succeeds or fails.
    #[track_caller]
    pub(crate) fn call<A, R>(&self, method: &'static str, args: &A, deadline: Deadline) -> Result<R, CallError>
    where
        A: Serialize + Message,
        R: DeserializeOwned + Message,
    {
        match self.try_call(method, args, deadline, Location::caller()) {
            CallOutcome::Replied(reply) => Ok(reply),
            CallOutcome::Failed(error) => Err(error),
            CallOutcome::Lost(id, lost) => {
                let is_in_time = deadline.sleep(lost.wait());
                lost.record(id, !is_in_time);
                Err(CallError::Lost)
            }
        }
    }

    /// Makes a simulated RPC on the current thread and passes the result to `then`. If the caller's node crashes, this
    /// function may return without calling `then`, so it must be the last thing that the thread does.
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
            CallOutcome::Replied(reply) => Ok(reply),
            CallOutcome::Failed(error) => Err(error),
            CallOutcome::Lost(id, lost) => {
                // A partitioned leader can have hundreds of threads waiting here. If it crashes, returning from
                // those threads is much faster than unwinding them.
                let is_alive = links::travel_unless_killed(lost.wait());
                if !is_alive {
                    return;
                }
                lost.record(id, false);
                Err(CallError::Lost)
            }
        };
        then(args, result);
    }

    /// Makes a simulated RPC, but does not perform the final wait after a lost message. That wait happens after this
    /// function returns, so a crash during the wait leaves nothing to clean up.
    #[track_caller]
    fn try_call<A, R>(
        &self,
        method: &'static str,
        args: &A,
        deadline: Deadline,
        site: &'static Location<'static>,
    ) -> CallOutcome<R>
    where
        A: Serialize + Message,
        R: DeserializeOwned + Message,
    {
        sync::assert_no_lock_held("makes a call");
        let Some(network) = self.network.upgrade() else {
            return CallOutcome::Failed(CallError::Lost); // The network has been dropped.
        };
        // A test may have redirected this caller to a different server.
        if let Some(to) = network.redirection(self.from)
            && to != self.to
        {
            return Self::new(&network, self.from, to).try_call(method, args, deadline, site);
        }

        // Assign the call's ID, which determines its random delays and losses.
        let nth = self.calls.fetch_add(1, Ordering::Relaxed);
        let number = network.traffic.count_call();
        let id = CallId { number, nth, caller: self.from, server: self.to, method };

        // Encode the request, and record where it was sent from so that reports can point to that line.
        let bytes = encode_message(args);
        record::flow::note_call(site, &bytes);
        let request = Packet::request(id, bytes);
        record::amend(request.trace.event(), || [vec![("site", record::place(site))], record::sections()].concat());
        network.notify_observers(id, request.trace.event(), CallPhase::RequestLeaves, args, Some(site));

        // Run the call. If a reply arrives, decode it and pass it to the observers.
        let call = Call { id, network: &network, deadline, is_decodable: |bytes| decode_message::<R>(bytes).is_ok() };
        match call.run(request) {
            Ok(packet) => {
                let reply = decode_reply(method, &packet.bytes);
                network.notify_observers(id, packet.trace.event(), CallPhase::ReplyArrives, &reply, None);
                CallOutcome::Replied(reply)
            }
            Err(NoReply::Refused) => {
                record_unknown_method(&network, id, site);
                CallOutcome::Failed(CallError::Refused)
            }
            Err(NoReply::Lost(lost)) => CallOutcome::Lost(id, lost),
        }
    }
}

/// Adds the call site and the server's method names to the `deliver` event that was just recorded for a refused call.
#[cold]
fn record_unknown_method(network: &NetworkState, call: CallId, site: &'static Location<'static>) {
    let Some(server) = network.server(call.server) else { return };
    let methods = || Vec::from_iter(server.service.names()).join(", ");
    record::amend(record::last(), || vec![("place", record::place(site)), ("known_methods", methods().into())]);
}
