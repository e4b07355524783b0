//! Simulates one RPC, from its request to its reply. README.md explains the numbered steps.
//!
//! The caller's thread does most of the work, since it has to wait in any case. Only the handler runs on another
//! thread, and so does a delayed request, which must outlive its sender.
//!
//! The rules and their numbers come from the course's network. Each call draws from a random stream of its own, so one
//! more call between two nodes changes no call between other nodes.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use labsim::channel::{self, Receiver, RecvTimeoutError, Sender};
use labsim::links::{self, Fate};
use labsim::node::Node;
use labsim::time::Instant;
use labsim::{record, sync, thread};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::arrival_faults::Arrived;
use crate::call_id::{CallId, Leg};
use crate::call_trace::CallTrace;
use crate::codec::{decode, decode_reply, encode};
use crate::deadline::Deadline;
use crate::error::CallError;
use crate::network_state::{NetworkState, Server};
use crate::observe::{CallPhase, Message};
use crate::service::ReplySink;
use crate::unreliable::DelayOrLoss;

/// The most milliseconds that a call over a cut link takes to fail, if `Network::set_long_delays` is off.
const CUT_MS: u64 = 100;
/// A call over a cut link fails within this many milliseconds if `Network::set_long_delays` is on.
const CUT_LONG_MS: u64 = 7000;
/// A call fails within this many milliseconds if a link loses its request or reply. The MIT original has no such limit,
/// as its links lose nothing. With zero, a caller that retries at once would flood the network.
const LOSS_MS: u64 = 100;
/// How often a simulated caller that waits for a reply checks whether the server has crashed or the link has been cut.
const DEADNESS_CHECK: Duration = Duration::from_millis(100);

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

/// Why a call ends without a reply.
enum NoReply {
    Refused,
    /// The request or the reply was lost. The caller has to wait this much longer before its call fails.
    LostAfter(Duration),
}

impl NoReply {
    /// The outcome of a call that fails without a further wait.
    const LOST_NOW: Self = Self::LostAfter(Duration::ZERO);

    /// Returns the outcome of a call to a dead server or over a cut link: the call fails after a random wait. The
    /// caller cannot tell the two causes apart.
    fn after_cut(call: CallId, network: &NetworkState) -> Self {
        Self::within(call, if network.short_delays.load(Ordering::Relaxed) { CUT_MS } else { CUT_LONG_MS })
    }

    /// Returns the outcome of a call whose message was lost: the call fails after a random wait of less than `wait_ms`
    /// milliseconds.
    fn within(call: CallId, wait_ms: u64) -> Self {
        Self::LostAfter(Duration::from_millis(call.stream("gives up").below(wait_ms)))
    }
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
        match self.try_call(method, args, deadline) {
            Ok(result) => result,
            Err(wait) => {
                deadline.travel(wait);
                Err(CallError::Lost)
            }
        }
    }

    /// Makes a simulated RPC on the current thread, and passes its result to the callback `then`. If the caller's node
    /// crashes, it may return without calling `then`, so the thread should do nothing after it.
    pub(crate) fn call_then<A, R>(&self, method: &'static str, args: &A, then: impl FnOnce(&A, Result<R, CallError>))
    where
        A: Serialize + Message,
        R: DeserializeOwned + Message,
    {
        let result = match self.try_call(method, args, Deadline::NEVER) {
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
            return Self::new(&network, self.from, to).try_call(method, args, deadline);
        }

        // 1. The call is counted, whatever becomes of it.
        let nth = self.calls.fetch_add(1, Ordering::Relaxed);
        let call = CallId { number: network.traffic.count_call(), nth, caller: self.from, server: self.to, method };
        let bytes = encode(args);
        let trace = CallTrace::begin(call, bytes.len());
        network.show(call, trace.event(), CallPhase::RequestLeaves, args);
        match self.call_bytes(&network, call, trace, bytes, deadline, |bytes| decode::<R>(bytes).is_ok()) {
            Ok((event, reply)) => {
                let reply = decode_reply(method, &reply);
                network.show(call, event, CallPhase::ReplyArrives, &reply);
                Ok(Ok(reply))
            }
            Err(NoReply::Refused) => Ok(Err(CallError::Refused)),
            Err(NoReply::LostAfter(wait)) => Err(wait),
        }
    }

    /// Carries an encoded request to its server and the reply back, with the simulated delays and losses (steps 2 to 8
    /// in README.md). Returns the number of the reply's arrival in the simulation's event log, and the encoded reply.
    fn call_bytes(
        &self,
        network: &Arc<NetworkState>,
        call: CallId,
        trace: CallTrace,
        args: Vec<u8>,
        deadline: Deadline,
        is_a_reply: fn(&[u8]) -> bool,
    ) -> Result<(u64, Vec<u8>), NoReply> {
        network.traffic.count_bytes(args.len());

        // 2. The link is cut, or no server is there. The caller learns only that the call took long.
        let server = network.server(self.to).filter(|server| server.is_alive());
        let fate = links::send_as(self.from, self.to, true, &|| call.describe(Leg::Request));
        let Some(server) = server.filter(|_| fate != Fate::Cut) else {
            trace.lost(if fate == Fate::Cut { "cut" } else { "crashed" });
            return Err(NoReply::after_cut(call, network));
        };

        // 3. The request travels.
        let [outbound, inbound] = network.unreliability.draw(call);
        let (fate, extra) = network.diversions.apply(call, CallPhase::RequestLeaves, fate);
        let Fate::Arrives { after, again_after } = fate else {
            trace.lost("lost");
            return Err(NoReply::within(call, LOSS_MS));
        };
        let mut outbound = outbound.kept(call, Leg::Request);
        outbound.delay += extra;
        if outbound.is_lost {
            trace.lost("lost");
            return Err(NoReply::LostAfter(outbound.delay));
        }
        let (reply_tx, reply_rx) = channel::bounded(1);
        let request = Request {
            call,
            args,
            leg: Leg::Request,
            is_changed: false,
            reply_tx,
            network: Weak::clone(&self.network),
            trace,
        };
        if let Some(again_after) = again_after {
            // The handler runs twice. The caller sees the first reply only.
            carry(request.duplicate(), outbound.delay + again_after);
        }
        if links::is_instant(self.from, self.to) {
            // 4. The message is the receiver's from the start, and needs no thread on its way.
            hand_over(&server, outbound.delay, request);
        } else {
            carry(request, outbound.delay + after);
        }

        let reply = self.wait_for_reply(network, call, &server, &reply_rx, outbound.delay, deadline)?;
        self.carry_reply(network, call, reply, inbound, deadline, is_a_reply)
    }

    /// Waits for the handler's reply, and checks now and then whether a reply can still come (step 5). `outbound` is
    /// the delay of the request.
    #[inline]
    fn wait_for_reply(
        &self,
        network: &NetworkState,
        call: CallId,
        server: &Arc<Server>,
        reply_rx: &Receiver<Option<Reply>>,
        outbound: Duration,
        deadline: Deadline,
    ) -> Result<Reply, NoReply> {
        let mut next_check = Instant::now() + outbound + DEADNESS_CHECK;
        // The checks are the network's: the caller has set no timer.
        let reply = loop {
            match record::quietly(|| reply_rx.recv_deadline(deadline.limit(next_check))) {
                Ok(Some(reply)) => break reply,
                Ok(None) => return Err(NoReply::within(call, LOSS_MS)),
                Err(RecvTimeoutError::Timeout) if deadline.is_at_most(next_check) => return Err(NoReply::LOST_NOW),
                Err(RecvTimeoutError::Timeout) => {}
                // The request is gone, and so is any copy: dropped, or dead with its server. That shows at the next
                // check, as it would if the handler were still running.
                Err(RecvTimeoutError::Disconnected) => {
                    record::quietly(|| thread::sleep_until(deadline.limit(next_check)));
                    return Err(NoReply::LOST_NOW);
                }
            }
            next_check += DEADNESS_CHECK;
            let is_joined = links::is_up(self.from, self.to) && links::is_up(self.to, self.from);
            if !network.still_serves(server) || !is_joined {
                return Err(NoReply::LOST_NOW);
            }
        };
        let still_serves = network.still_serves(server);
        if !still_serves || !links::is_up(self.from, self.to) {
            reply.trace.lost(if still_serves { "cut" } else { "crashed" });
            return Err(NoReply::LOST_NOW);
        }
        if !links::is_up(self.to, self.from) {
            // Cut on the way back only, which the course's network never is. The
            // caller can't tell it from any other cut.
            reply.trace.lost("cut");
            return Err(NoReply::after_cut(call, network));
        }
        Ok(reply)
    }

    /// Carries the handler's reply back to the caller (steps 6 to 8). Returns the same as [`Self::call_bytes`].
    #[inline]
    fn carry_reply(
        &self,
        network: &NetworkState,
        call: CallId,
        reply: Reply,
        inbound: DelayOrLoss,
        deadline: Deadline,
        is_a_reply: fn(&[u8]) -> bool,
    ) -> Result<(u64, Vec<u8>), NoReply> {
        let Reply { bytes: reply, trace } = reply;

        // 6. and 7. The reply travels.
        let inbound = inbound.kept(call, Leg::Reply);
        if inbound.is_lost {
            trace.lost("lost");
            return Err(NoReply::LOST_NOW);
        }
        let fate = links::send_as(self.to, self.from, false, &|| call.describe(Leg::Reply));
        let (Fate::Arrives { after, .. }, extra) = network.diversions.apply(call, CallPhase::ReplyLeaves, fate) else {
            trace.lost("lost");
            return Err(NoReply::within(call, LOSS_MS));
        };
        let delay = inbound.delay + after + extra;
        let has_travelled = delay.is_zero() || deadline.travel(delay);
        if !has_travelled || !links::is_instant(self.to, self.from) && !deadline.is_released(self.to, self.from) {
            trace.lost("late");
            return Err(NoReply::LOST_NOW);
        }

        // 8. The reply is counted as it arrives.
        let Some(reply) = reply else {
            trace.reply_arrives(0);
            return Err(NoReply::Refused);
        };
        let arrived =
            network.arrive(call, Leg::Reply, reply).filter(|reply| !reply.is_changed || is_a_reply(&reply.bytes));
        let Some(Arrived { bytes: reply, .. }) = arrived else {
            trace.lost("lost");
            return Err(NoReply::within(call, LOSS_MS));
        };
        let event = trace.reply_arrives(reply.len());
        network.traffic.count_bytes(reply.len());
        Ok((event, reply))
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
    reply_tx: Sender<Option<Reply>>,
    trace: CallTrace,
}

impl Request {
    fn show(&self, moment: CallPhase, value: &dyn Message) {
        if let Some(network) = self.network.upgrade() {
            network.show(self.call, self.trace.event(), moment, value);
        }
    }

    fn send_reply(self, bytes: Option<Vec<u8>>) {
        // The caller may be gone, or have the reply of a duplicate already.
        let _ = self.reply_tx.try_send(Some(Reply { bytes, trace: self.trace }));
    }

    fn duplicate(&self) -> Self {
        let Self { call, network, args, reply_tx, trace, .. } = self;
        let (network, args, reply_tx) = (Weak::clone(network), args.clone(), reply_tx.clone());
        Self { call: *call, network, args, leg: Leg::Duplicate, is_changed: false, reply_tx, trace: trace.duplicate() }
    }
}

struct Reply {
    /// The encoded reply, or `None` if the server refuses the call because it has no method of that name.
    bytes: Option<Vec<u8>>,
    trace: CallTrace,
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
        let network = request.network.upgrade().unwrap_or_default();
        let arrived = network.arrive(request.call, request.leg, std::mem::take(&mut request.args));
        drop(network); // A handler that waits must not keep it.
        let Some(Arrived { bytes: args, is_changed }) = arrived else { return request.trace.lost("lost") };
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
        self.trace.lost("lost");
    }

    fn abandon(self: Box<Self>) {
        // After a crash, the caller learns of it by its checks.
        if Node::current() == Some(self.call.server) && !record::is_dying() && !std::thread::panicking() {
            self.trace.lost("lost");
            let _ = self.reply_tx.try_send(None);
        }
    }
}
