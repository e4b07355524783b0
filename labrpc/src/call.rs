//! One call, from its arguments to its reply, in the order of the rules.
//!
//! The caller's thread does all of it, since it waits in any case. Only the handler
//! runs elsewhere, and so does a message that must outlive its sender.
//!
//! The rules and numbers are those of the course's network. What it leaves to chance is drawn from
//! the stream of that one call, so that one call more between two nodes changes no other.
//!
//! Servers and counts are in `network.rs`.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use labsim::channel::{self, RecvTimeoutError, Sender};
use labsim::decision::{self, Kind, Name};
use labsim::links::{self, Fate};
use labsim::node::Node;
use labsim::rand::Stream;
use labsim::time::Instant;
use labsim::{record, sync, thread};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::arrival::{Arrival, Arrived, Leg};
use crate::chances::Chances;
use crate::codec::{decode, encode};
use crate::end::decode_reply;
use crate::error::CallError;
use crate::network::{Server, Shared};
use crate::observe::{CallPhase, Message, ObservedMessage};
use crate::passage::Passage;
use crate::service::WayBack;

/// A call over a cut link fails within this many milliseconds.
const CUT_MS: u64 = 100;
/// The same with long delays.
const CUT_LONG_MS: u64 = 7000;
/// A call whose request or reply a link has lost fails within this many milliseconds. The course's
/// links lose nothing, so this time is ours. If it were zero, a caller that asks again at once would
/// flood the network.
const LOSS_MS: u64 = 100;
/// How often a waiting call checks whether it can still be answered.
const DEADNESS_CHECK: Duration = Duration::from_millis(100);
/// The way from one node of a world to another.
#[derive(Clone, Debug)]
pub(crate) struct Route {
    /// Weak, because servers own ends and the network owns servers.
    pub(crate) network: Weak<Shared>,
    pub(crate) from: Node,
    pub(crate) to: Node,
    /// How many calls the one has made to the other.
    pub(crate) calls: Arc<AtomicU64>,
}

/// Why there is no reply.
enum GaveUp {
    Refused,
    /// The caller learns of it only after this long.
    LostAfter(Duration),
}

impl Route {
    #[track_caller]
    pub(crate) fn call<A, R>(&self, method: &'static str, args: &A) -> Result<R, CallError>
    where
        A: Serialize + Message,
        R: DeserializeOwned + Message,
    {
        sync::assert_no_lock_held("makes a call");
        let Some(network) = self.network.upgrade() else {
            return Err(CallError::Lost); // The network itself is gone.
        };

        // 1. Counted, whatever becomes of it.
        let nth = self.calls.fetch_add(1, Ordering::Relaxed);
        let call = Call { number: network.traffic.count_call(), nth, caller: self.from, server: self.to, method };
        let bytes = encode(args);
        let passage = Passage::begin(call, bytes.len());
        call.show(&network, passage.event(), CallPhase::RequestLeaves, args);
        let wait = match self.call_bytes(&network, call, passage, bytes, |bytes| decode::<R>(bytes).is_ok()) {
            Ok((event, reply)) => {
                let reply = decode_reply(method, &reply);
                call.show(&network, event, CallPhase::ReplyArrives, &reply);
                return Ok(reply);
            }
            Err(GaveUp::Refused) => return Err(CallError::Refused),
            Err(GaveUp::LostAfter(wait)) => wait,
        };
        // This waits here and not where it was decided, so that nothing is left to
        // clear up if the caller's node crashes meanwhile. A leader that is cut off
        // has hundreds of calls that end here.
        links::travel(wait);
        Err(CallError::Lost)
    }

    /// Returns the event of the reply's arrival, and its bytes.
    fn call_bytes(
        &self,
        network: &Arc<Shared>,
        call: Call,
        passage: Passage,
        args: Vec<u8>,
        is_a_reply: fn(&[u8]) -> bool,
    ) -> Result<(u64, Vec<u8>), GaveUp> {
        let lost = Err(GaveUp::LostAfter(Duration::ZERO));
        network.traffic.count_bytes(args.len());

        // 2. A cut link, or no server. The caller learns only that it took long.
        let server = network.server(self.to).filter(|server| server.is_alive());
        let fate = links::send_as(self.from, self.to, true, &|| call.describe(Leg::Request));
        let Some(server) = server.filter(|_| fate != Fate::Cut) else {
            passage.lost(if fate == Fate::Cut { "cut" } else { "crashed" });
            return Err(call.lost_after_cut(network));
        };

        // 3. The way there.
        let [there, back] = Chances::draw(call, network);
        let Fate::Arrives { after, again_after } = fate else {
            passage.lost("lost");
            return Err(call.lost_within(LOSS_MS));
        };
        let there = there.kept(call, Leg::Request);
        if there.is_lost {
            passage.lost("lost");
            return Err(GaveUp::LostAfter(there.delay));
        }
        let (reply_tx, reply_rx) = channel::bounded(1);
        let request = Request {
            call,
            args,
            leg: Leg::Request,
            is_changed: false,
            reply_tx,
            network: Weak::clone(&self.network),
            passage,
        };
        if let Some(again_after) = again_after {
            // The handler runs twice. The caller sees the first reply only.
            carry(request.duplicate(), there.delay + again_after);
        }
        if links::is_instant(self.from, self.to) {
            // 4. The message is the receiver's from the start, and needs no thread on its way.
            hand_over(&server, there.delay, request);
        } else {
            carry(request, there.delay + after);
        }

        // 5. Wait, and check now and then whether a reply can still come.
        let mut next_check = Instant::now() + there.delay + DEADNESS_CHECK;
        // The checks are the network's: the caller has set no timer.
        let Reply { bytes: reply, passage } = loop {
            match record::quietly(|| reply_rx.recv_deadline(next_check)) {
                Ok(Some(reply)) => break reply,
                Ok(None) => return Err(call.lost_within(LOSS_MS)),
                Err(RecvTimeoutError::Timeout) => {}
                // The request is gone, and so is any copy: dropped, or dead with its server. That shows at the next
                // check, as it would if the handler were still running.
                Err(RecvTimeoutError::Disconnected) => {
                    record::quietly(|| thread::sleep_until(next_check));
                    return lost;
                }
            }
            next_check += DEADNESS_CHECK;
            let is_joined = links::is_up(self.from, self.to) && links::is_up(self.to, self.from);
            if !network.still_serves(&server) || !is_joined {
                return lost;
            }
        };
        let still_serves = network.still_serves(&server);
        if !still_serves || !links::is_up(self.from, self.to) {
            passage.lost(if still_serves { "cut" } else { "crashed" });
            return lost;
        }
        if !links::is_up(self.to, self.from) {
            // Cut on the way back only, which the course's network never is. The
            // caller can't tell it from any other cut.
            passage.lost("cut");
            return Err(call.lost_after_cut(network));
        }

        // 6. and 7. The way back.
        let back = back.kept(call, Leg::Reply);
        if back.is_lost {
            passage.lost("lost");
            return lost;
        }
        let Fate::Arrives { after, .. } = links::send_as(self.to, self.from, false, &|| call.describe(Leg::Reply))
        else {
            passage.lost("lost");
            return Err(call.lost_within(LOSS_MS));
        };
        let delay = back.delay + after;
        if !delay.is_zero() {
            links::travel(delay);
        }
        if !links::is_instant(self.to, self.from) {
            links::wait_until_released(self.to, self.from);
        }

        // 8. Counted as it arrives.
        let Some(reply) = reply else {
            passage.reply_arrives(0);
            return Err(GaveUp::Refused);
        };
        let arrived =
            call.arrive(network, Leg::Reply, reply).filter(|reply| !reply.is_changed || is_a_reply(&reply.bytes));
        let Some(Arrived { bytes: reply, .. }) = arrived else {
            passage.lost("lost");
            return Err(call.lost_within(LOSS_MS));
        };
        let event = passage.reply_arrives(reply.len());
        network.traffic.count_bytes(reply.len());
        Ok((event, reply))
    }
}

/// What both sides know of a call.
#[derive(Clone, Copy)]
pub(crate) struct Call {
    pub(crate) number: u64,
    /// Among the calls from its caller to its server. All that is drawn for it goes by this.
    nth: u64,
    pub(crate) caller: Node,
    pub(crate) server: Node,
    pub(crate) method: &'static str,
}

impl Call {
    /// What a caller learns of a cut link or a dead server: that it took long.
    fn lost_after_cut(self, network: &Shared) -> GaveUp {
        self.lost_within(if network.short_delays.load(Ordering::Relaxed) { CUT_MS } else { CUT_LONG_MS })
    }

    fn lost_within(self, wait_ms: u64) -> GaveUp {
        GaveUp::LostAfter(Duration::from_millis(self.stream("gives up").below(wait_ms)))
    }

    fn owner(self) -> u64 {
        (u64::from(self.caller.id().0) << 32) | u64::from(self.server.id().0)
    }

    pub(crate) fn stream(self, name: &str) -> Stream {
        Stream::new(labsim::seed().unwrap_or_default(), name, self.owner(), self.nth)
    }

    /// True if the run keeps a decision about one of its messages. `text` follows the name of the message.
    pub(crate) fn keeps(self, kind: Kind, leg: Leg, text: &dyn Fn() -> String) -> bool {
        // The bits of the leg tell it from the decisions of the link itself.
        let name = Name(kind, self.owner() ^ ((leg as u64 + 1) << 28), self.nth);
        decision::keeps(name, || format!("{} {}", self.describe(leg), text()))
    }

    fn describe(self, leg: Leg) -> String {
        let (method, caller, server) = (self.method, self.caller.name(), self.server.name());
        match leg {
            Leg::Request | Leg::Duplicate => format!("{method} from {caller} to {server}"),
            Leg::Reply => format!("the answer of {server} to {method} from {caller}"),
        }
    }

    /// What the faults leave of one of its messages.
    fn arrive(self, network: &Shared, leg: Leg, bytes: Vec<u8>) -> Option<Arrived> {
        let sent = decision::may_calm().then(|| bytes.clone());
        let arrived =
            Arrival::new([self.caller, self.server], self.method, self.nth, leg, bytes).suffer(network.faults.iter());
        let text = || format!("is {} as it arrives", if arrived.is_some() { "changed" } else { "dropped" });
        let is_hit = arrived.as_ref().is_none_or(|arrived| arrived.is_changed);
        let calmed = sent.filter(|_| is_hit && !self.keeps(Kind::Fault, leg, &text));
        calmed.map(|bytes| Arrived { bytes, is_changed: false }).or(arrived)
    }

    fn show(self, network: &Shared, event: u64, moment: CallPhase, value: &dyn Message) {
        let Self { number, caller, server, method, .. } = self;
        network.show(&ObservedMessage { call: number, caller, server, method, moment, event, value });
    }
}

/// A request on its way, and the way back for its reply.
struct Request {
    call: Call,
    network: Weak<Shared>,
    /// Empty once they are with the handler.
    args: Vec<u8>,
    leg: Leg,
    /// A fault has changed the arguments.
    is_changed: bool,
    /// None: the server will not answer.
    reply_tx: Sender<Option<Reply>>,
    passage: Passage,
}

impl Request {
    fn show(&self, moment: CallPhase, value: &dyn Message) {
        if let Some(network) = self.network.upgrade() {
            self.call.show(&network, self.passage.event(), moment, value);
        }
    }

    fn answer(self, bytes: Option<Vec<u8>>) {
        // The caller may be gone, or have the reply of a duplicate already.
        let _ = self.reply_tx.try_send(Some(Reply { bytes, passage: self.passage }));
    }

    fn duplicate(&self) -> Self {
        let Self { call, network, args, reply_tx, passage, .. } = self;
        let (network, args, reply_tx) = (Weak::clone(network), args.clone(), reply_tx.clone());
        Self {
            call: *call,
            network,
            args,
            leg: Leg::Duplicate,
            is_changed: false,
            reply_tx,
            passage: passage.duplicate(),
        }
    }
}

struct Reply {
    /// `None` if there is no such method.
    bytes: Option<Vec<u8>>,
    passage: Passage,
}

/// Sends a request on a way that takes time. It is part of the network now:
/// its sender may crash, its receiver may restart before it arrives.
fn carry(request: Request, travel: Duration) {
    thread::spawn_off_node("message", move || {
        let Call { caller, server, .. } = request.call;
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
        let arrived = request.call.arrive(&network, request.leg, std::mem::take(&mut request.args));
        drop(network); // A handler that waits must not keep it.
        let Some(Arrived { bytes: args, is_changed }) = arrived else { return request.passage.lost("lost") };
        request.is_changed = is_changed;
        request.passage.request_arrives(args.len());
        let Some(method) = server.service.find(request.call.method) else {
            request.passage.reply_leaves(None);
            return request.answer(None);
        };
        server.requests.fetch_add(1, Ordering::Relaxed);
        (method.handler)(&args, Box::new(request));
    });
}

impl WayBack for Request {
    fn arrived(&self, args: &dyn Message) {
        self.show(CallPhase::RequestArrives, args);
    }

    fn reply(self: Box<Self>, reply: &dyn Message, bytes: Vec<u8>) {
        self.passage.reply_leaves(Some(bytes.len()));
        self.show(CallPhase::ReplyLeaves, reply);
        self.answer(Some(bytes));
    }

    fn refuse(self: Box<Self>, why: String) {
        assert!(self.is_changed, "{why}"); // Both sides are one program, which is wrong.
        self.passage.lost("lost");
    }

    fn abandon(self: Box<Self>) {
        // After a crash, the caller learns of it by its checks.
        if Node::current() == Some(self.call.server) && !record::is_dying() && !std::thread::panicking() {
            self.passage.lost("lost");
            let _ = self.reply_tx.try_send(None);
        }
    }
}
