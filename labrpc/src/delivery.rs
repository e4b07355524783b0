//! Takes a request to its server, runs the handler there, and passes the reply to the waiting caller.
//!
//! This is the part of a call that does not run on the caller's thread.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::Duration;

use labsim::channel::{self, Receiver, RecvTimeoutError, Sender};
use labsim::node::Node;
use labsim::time::Instant;
use labsim::{links, record, thread};

use crate::arrival_faults::Arrived;
use crate::call_id::{CallId, Leg};
use crate::call_trace::{CallTrace, LossCause};
use crate::network_state::{NetworkState, Server};
use crate::observe::{CallPhase, Message};
use crate::packet::Packet;
use crate::service::ReplySink;

/// The caller's handle for a request that is on its way, or in its handler.
pub(crate) struct Delivery(Receiver<Option<Packet>>);

/// What has become of a request.
pub(crate) enum RequestStatus {
    Answered(Packet),
    /// The request is still on its way, or its handler has not replied yet.
    Pending,
    /// The handler has dropped its `Responder`.
    Abandoned,
    /// The request and its duplicate were dropped on arrival, or have died with their server.
    Gone,
}

impl Delivery {
    /// Lets `request` arrive after `delay` and its time on the link. If it has a duplicate, the handler runs twice.
    pub(crate) fn start(
        network: &Arc<NetworkState>,
        call: CallId,
        server: &Arc<Server>,
        request: Packet,
        delay: Duration,
        on_link: Duration,
        duplicate_on_link: Option<Duration>,
    ) -> Self {
        let (reply_tx, reply_rx) = channel::bounded(1);
        let Packet { bytes: args, trace, .. } = request;
        let network = Arc::downgrade(network);
        let request = Request { call, network, args, leg: Leg::Request, is_changed: false, reply_tx, trace };
        if let Some(on_link) = duplicate_on_link {
            carry(request.duplicate(), delay + on_link);
        }
        if links::is_instant(call.caller, call.server) {
            // The request belongs to the server from the start, and needs no thread on its way.
            hand_over(server, delay, request);
        } else {
            carry(request, delay + on_link);
        }
        Self(reply_rx)
    }

    /// Waits for the first reply, at most until `limit`.
    #[inline]
    pub(crate) fn wait_until(&self, limit: Instant) -> RequestStatus {
        // These waits are the network's. The record shows no timer, since the caller has set none.
        match record::quietly(|| self.0.recv_deadline(limit)) {
            Ok(Some(reply)) => RequestStatus::Answered(reply),
            Ok(None) => RequestStatus::Abandoned,
            Err(RecvTimeoutError::Timeout) => RequestStatus::Pending,
            Err(RecvTimeoutError::Disconnected) => {
                // The caller must not learn of a crash sooner than it would if the handler were still running.
                record::quietly(|| thread::sleep_until(limit));
                RequestStatus::Gone
            }
        }
    }
}

/// A request in transit, with the channel for its reply.
struct Request {
    call: CallId,
    network: Weak<NetworkState>,
    /// The encoded arguments. They are empty once the handler has taken them.
    args: Vec<u8>,
    leg: Leg,
    /// True if an injected fault has corrupted the encoded arguments on arrival. If they then fail to decode, the
    /// request counts as lost.
    is_changed: bool,
    /// The channel on which the server sends its reply to the waiting caller. Sending `None` means that no reply will
    /// come.
    reply_tx: Sender<Option<Packet>>,
    trace: CallTrace,
}

impl Request {
    fn show(&self, moment: CallPhase, value: &dyn Message) {
        if let Some(network) = self.network.upgrade() {
            network.show(self.call, self.trace.event(), moment, value);
        }
    }

    fn send_reply(self, bytes: Option<Vec<u8>>) {
        let reply = Packet { is_refusal: bytes.is_none(), bytes: bytes.unwrap_or_default(), trace: self.trace };
        // The caller may be gone, or have the reply of a duplicate already.
        let _ = self.reply_tx.try_send(Some(reply));
    }

    fn duplicate(&self) -> Self {
        let Self { call, network, args, reply_tx, trace, .. } = self;
        let (network, args, reply_tx) = (Weak::clone(network), args.clone(), reply_tx.clone());
        Self { call: *call, network, args, leg: Leg::Duplicate, is_changed: false, reply_tx, trace: trace.duplicate() }
    }
}

/// Spawns a thread that delivers a request to its server after the network delay `travel`. The thread belongs to no
/// node, so the request survives if its sender crashes or its receiver restarts meanwhile.
fn carry(request: Request, travel: Duration) {
    thread::spawn_off_node("message", move || {
        let CallId { caller, server, .. } = request.call;
        links::travel(travel);
        links::wait_until_released(caller, server);
        let server = request.network.upgrade().and_then(|network| network.server(server));
        if let Some(server) = server.filter(|server| server.is_alive()) {
            hand_over(&server, Duration::ZERO, request);
        }
    });
}

/// Runs the request's handler on a new thread of the serving node.
fn hand_over(server: &Arc<Server>, delay: Duration, mut request: Request) {
    let server = Arc::clone(server);
    request.call.server.spawn_after(delay, request.call.method, move || {
        // The node may have crashed and restarted since the service was looked up. This thread then belongs to the new
        // incarnation, which must not run the old one's handlers.
        if !server.is_alive() {
            return request.trace.lost(LossCause::Crashed);
        }
        let network = request.network.upgrade().unwrap_or_default();
        let arrived = network.apply_arrival_faults(request.call, request.leg, std::mem::take(&mut request.args));
        drop(network); // A handler that waits must not keep it.
        let Some(Arrived { bytes: args, is_changed }) = arrived else { return request.trace.lost(LossCause::Dropped) };
        request.is_changed = is_changed;
        request.trace.request_arrives(args.len());
        let Some(method) = server.service.find(request.call.method) else {
            request.trace.reply_leaves(None);
            return request.send_reply(None);
        };
        server.requests.fetch_add(1, Ordering::Relaxed);
        (method.handler)(&args, Box::new(request));
    });
}

impl ReplySink for Request {
    fn arrived(&self, args: &dyn Message) {
        self.show(CallPhase::RequestArrives, args);
    }

    fn reply(self: Box<Self>, reply: &dyn Message, bytes: Vec<u8>) {
        self.trace.reply_leaves(Some(bytes.len()));
        self.show(CallPhase::ReplyLeaves, reply);
        self.send_reply(Some(bytes));
    }

    fn refuse(self: Box<Self>, why: String) {
        assert!(self.is_changed, "{why}"); // Both sides are one program, which is wrong.
        self.trace.lost(LossCause::Dropped);
    }

    fn abandon(self: Box<Self>) {
        // After a crash, the caller learns of it by its checks.
        if Node::current() == Some(self.call.server) && !record::is_dying() && !std::thread::panicking() {
            self.trace.lost(LossCause::Dropped);
            let _ = self.reply_tx.try_send(None);
        }
    }
}
