//! Delivers a request to its server, runs the handler and passes the reply to the waiting caller.
//!
//! This is stage 4 of a call, which does not run on the caller's thread. `spawn_carrier` starts a thread that
//! waits while the request is in transit, and `spawn_handler` starts a thread on the server. The reply returns through
//! a channel to `call.rs`, which decides whether it reaches the caller.

use std::panic::Location;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::Duration;

use labsim::channel::{self, Receiver, RecvTimeoutError, Sender};
use labsim::node::Node;
use labsim::time::Instant;
use labsim::{links, record, thread};

use crate::arrival_faults::Arrived;
use crate::call_id::{CallId, Leg};
use crate::call_trace::CallTrace;
use crate::cause::Cause;
use crate::network_state::{NetworkState, Server};
use crate::observe::{CallPhase, Message};
use crate::packet::Packet;
use crate::service::ReplySink;

/// The caller's handle to a request that is in transit or being handled.
pub(crate) struct Delivery(Receiver<Response>);

/// What the server passes back to the waiting caller.
enum Response {
    Reply(Packet),
    /// The handler will never reply.
    Abandoned,
}

/// The status of a request, as seen by the waiting caller.
pub(crate) enum RequestStatus {
    Answered(Packet),
    /// The request is still on its way, or its handler has not replied yet.
    Pending,
    /// The handler dropped its `Responder` without replying.
    Abandoned,
    /// Every copy of the request was dropped on arrival or lost because the server went away.
    Gone,
}

impl Delivery {
    /// Sends `request` so that it arrives after `delay + link_delay`. If `duplicate` is set, also sends a copy, which
    /// runs the handler a second time. It has the layer that makes the copy, and the copy's own `link_delay`.
    #[track_caller]
    pub(crate) fn start(
        network: &Arc<NetworkState>,
        call: CallId,
        server: &Arc<Server>,
        request: Packet,
        delay: Duration,
        link_delay: Duration,
        duplicate: Option<(Cause, Duration)>,
    ) -> Self {
        // The request and its duplicate share one channel, and the caller uses only the first response.
        let (reply_tx, reply_rx) = channel::bounded(1);
        let Packet { bytes: args, trace, .. } = request;
        let network = Arc::downgrade(network);
        let request = Box::new(Request { call, network, args, leg: Leg::Request, is_changed: false, reply_tx, trace });
        if let Some((layer, link_delay)) = duplicate {
            let trace = request.trace.duplicate(layer, delay + link_delay, Location::caller());
            spawn_carrier(Box::new(request.duplicate(trace)), delay + link_delay);
        }
        if links::is_instant(call.caller, call.server) {
            // The link neither delays nor holds messages, so skip the carrier thread and start the handler's thread
            // directly. If the server crashes during `delay`, the request is lost.
            spawn_handler(server, delay, request);
        } else {
            spawn_carrier(request, delay + link_delay);
        }
        Self(reply_rx)
    }

    /// Waits until the first reply arrives or the time `limit` is reached.
    #[inline]
    pub(crate) fn wait_until(&self, limit: Instant) -> RequestStatus {
        // Use `quietly` to avoid recording timer events, because the caller's own code did not set these timers.
        match record::quietly(|| self.0.recv_deadline(limit)) {
            Ok(Response::Reply(reply)) => RequestStatus::Answered(reply),
            Ok(Response::Abandoned) => RequestStatus::Abandoned,
            Err(RecvTimeoutError::Timeout) => RequestStatus::Pending,
            Err(RecvTimeoutError::Disconnected) => {
                // A crash disconnects the channel immediately, but the caller must not find out before its next check.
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
    /// The encoded arguments. Empty once the handler's thread has taken them.
    args: Vec<u8>,
    leg: Leg,
    /// True if an arrival fault modified the encoded arguments. If they then fail to decode, the request counts as
    /// lost.
    is_changed: bool,
    /// Passes the handler's response to the waiting caller.
    reply_tx: Sender<Response>,
    trace: CallTrace,
}

impl Request {
    fn notify_observers(&self, phase: CallPhase, value: &dyn Message) {
        if let Some(network) = self.network.upgrade() {
            network.notify_observers(self.call, self.trace.event(), phase, value, None);
        }
    }

    /// Passes the encoded reply to the caller. `bytes` is `None` if the server has no such method.
    fn send_reply(self, bytes: Option<Vec<u8>>) {
        let reply = Packet { is_refusal: bytes.is_none(), bytes: bytes.unwrap_or_default(), trace: self.trace };
        // Ignore send errors: the caller may be gone, or another copy of the request may have been answered first.
        let _ = self.reply_tx.try_send(Response::Reply(reply));
    }

    fn duplicate(&self, trace: CallTrace) -> Self {
        let Self { call, network, args, reply_tx, .. } = self;
        let network = Weak::clone(network);
        let args = args.clone();
        let reply_tx = reply_tx.clone();
        Self { call: *call, network, args, leg: Leg::Duplicate, is_changed: false, reply_tx, trace }
    }
}

/// Spawns a thread that delivers a request to its server after `delay`. The thread does not belong to any node, so the
/// request survives if its sender crashes or its receiver restarts in the meantime.
fn spawn_carrier(request: Box<Request>, delay: Duration) {
    thread::spawn_off_node("message", move || {
        let CallId { caller, server, .. } = request.call;
        links::travel(delay);
        links::wait_while_held(caller, server, None, &|| request.trace.record_hold(request.leg));

        // Look up the server only now, because it may have restarted while the request was in transit.
        match request.network.upgrade().and_then(|network| network.server(server)) {
            Some(server) if server.is_alive() => spawn_handler(&server, Duration::ZERO, request),
            _ => request.trace.record_loss(Cause::ServerGone),
        }
    });
}

/// Spawns a thread on the server that runs the request's handler after `delay`.
fn spawn_handler(server: &Arc<Server>, delay: Duration, mut request: Box<Request>) {
    let server = Arc::clone(server);
    request.call.server.spawn_detached_after(delay, request.call.method, move || {
        // The node may have crashed and restarted since the service was looked up. This thread then belongs to the new
        // incarnation, which must not run the old one's handlers.
        if !server.is_alive() {
            return request.trace.record_loss(Cause::ServerGone);
        }

        // Arrival faults may drop or corrupt the request before the server sees it.
        let network = request.network.upgrade().unwrap_or_default();
        let arrived = network.apply_arrival_faults(request.call, request.leg, std::mem::take(&mut request.args));
        drop(network); // A blocked handler must not keep the network alive.
        let Some(Arrived { bytes: args, is_changed }) = arrived else {
            return request.trace.record_loss(Cause::ArrivalFault);
        };
        request.is_changed = is_changed;
        request.trace.record_request_arrival(args.len());

        // Dispatch the request. The handler decodes the arguments and replies through the `ReplySink` methods below.
        let Some(method) = server.service.find(request.call.method) else {
            request.trace.record_reply_sent(None);
            return request.send_reply(None);
        };
        server.requests.fetch_add(1, Ordering::Relaxed);
        (method.handler)(args.into(), request);
    });
}

impl ReplySink for Request {
    fn arrived(&self, args: &dyn Message) {
        self.notify_observers(CallPhase::RequestArrives, args);
    }

    fn reply(self: Box<Self>, reply: &dyn Message, bytes: Vec<u8>) {
        self.trace.record_reply_sent(Some(bytes.len()));
        self.notify_observers(CallPhase::ReplyLeaves, reply);
        self.send_reply(Some(bytes));
    }

    fn refuse(self: Box<Self>, why: String) {
        // Unless a fault corrupted the arguments, the caller and the handler disagree on their type, which is a bug.
        assert!(self.is_changed, "{why}");
        self.trace.record_loss(Cause::Corrupted);
    }

    fn abandon(self: Box<Self>) {
        // Notify the caller only if the server dropped the responder during normal operation. The caller detects a
        // crash through its periodic checks instead.
        if Node::current() == Some(self.call.server) && !record::is_dying() && !std::thread::panicking() {
            self.trace.record_loss(Cause::Abandoned);
            let _ = self.reply_tx.try_send(Response::Abandoned);
        }
    }
}
