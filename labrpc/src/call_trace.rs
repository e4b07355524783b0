//! Records the send, delivery and loss events of a call in the simulation's event log (see [`labsim::record`]).
//!
//! | Event | Fields | Recorded by |
//! |---|---|---|
//! | `send` | `call`, `method`, `from`, `to`, `bytes`, `leg`, and `delivery` for a reply | the sending thread |
//! | `duplicate` | `call`, `method`, `from`, `to`, `leg`, `delay_us`, an explanation | the sending thread |
//! | `deliver` | the same as `send`, except for `delivery` | the receiving thread, with the `send` event as its cause |
//! | `loss` | `call`, `method`, `from`, `to`, `leg`, `why`, an explanation | the thread that owned the message |
//! | `no_reply` | `call`, `method`, `from`, `to`, `cause`, an explanation | the caller, when its call returns `Lost` |
//!
//! `leg` is `request` or `reply`. `delivery` is the number of the request's `deliver` event. `why` is `lost` for a
//! random loss, `cut` for a cut link, `crashed` if the sender or receiver is gone, and `late` for a reply that no
//! thread is waiting for. `cause` has the same values, and is `late` after a timeout.
//!
//! An *explanation* consists of these fields:
//!
//! | Field | Value |
//! |---|---|
//! | `by` | A layer (`link`, `rules`, `diversion`, `arrival fault`), or `server`, `handler`, `caller` or `timeout` |
//! | `reason` | A clause that states the setting or the circumstance. Its wording may change |
//! | `stage` | The stage of the call, from 1 to 8, if the event belongs to one |
//! | `decided_at` | The line of labrpc that has decided, if one has |
//!
//! The `send` event of a delayed message has the list `delays`, with `delay_us` and an explanation for each layer that
//! delays it. If the message waits on a held link, `hold` explains that, as `duplicate_hold` does for its duplicate.
//!
//! If the method is unknown, the reply's `send` event includes the field `refused`, and its `deliver` event includes
//! `place` (the call site) and the server's `known_methods`. If a message cannot be decoded, its `deliver` event
//! includes `has_wrong_type`.
//!
//! A `send` event also records source locations: `site` is the request's call site, `section` is where the sending
//! thread last acquired a lock, and `waker_section` is the same for the thread that woke or spawned the sender.
//!
//! Unless the run ends first, every call and every duplicate ends with exactly one event: either the delivery of its
//! reply or a `loss`. To guarantee this, each message carries a [`CallTrace`], which records a loss if it is dropped
//! early, for example because a crash kills the handler's thread.

use std::cell::Cell;
use std::panic::Location;
use std::time::Duration;

use labsim::node::Node;
use labsim::record::{self, Field, Value};

use crate::call_id::{CallId, Leg};
use crate::cause::{Cause, link_name};

/// A line of labrpc.
pub(crate) type Line = &'static Location<'static>;

/// Tracks one simulated call and records an event whenever one of its messages is sent, delivered or lost. A duplicated
/// request gets its own trace.
pub(crate) struct CallTrace {
    call: CallId,
    phase: Cell<Phase>,
    /// The number of this call's latest event, which becomes the cause of its next event. This is 0 if the run is not
    /// being recorded.
    event: Cell<u64>,
}

/// Where a simulated RPC currently is: on its way to the server, in the handler, on its way back, or finished.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The request is traveling from the caller to the server.
    Request,
    /// The server is handling the request.
    Server,
    /// The reply is on its way.
    Reply,
    /// The reply has arrived, or a message was lost.
    End,
}

impl CallTrace {
    /// Starts a trace by recording that the request was sent.
    pub(crate) fn begin(call: CallId, bytes: usize) -> Self {
        let event = record::emit("send", || message_fields(call, Leg::Request, bytes));
        Self { call, phase: Cell::new(Phase::Request), event: Cell::new(event) }
    }

    pub(crate) fn event(&self) -> u64 {
        self.event.get()
    }

    /// Records how long each layer delays the message that has just been sent.
    #[inline]
    #[track_caller]
    pub(crate) fn record_delays(&self, by_link: Duration, by_rules: Duration, by_diversion: Duration) {
        let line = Location::caller();
        let delays = [(Cause::Link, by_link), (Cause::Rules, by_rules), (Cause::Diversion, by_diversion)];
        if self.event() != 0 && delays.iter().any(|(_, delay)| !delay.is_zero()) {
            record::amend(self.event(), || vec![("delays", self.explain_delays(&delays, line))]);
        }
    }

    fn explain_delays(&self, delays: &[(Cause, Duration)], line: Line) -> Value {
        let leg = self.phase.get().leg();
        let stage = if leg == Leg::Reply { 7 } else { 3 };
        let delays = delays.iter().filter(|(_, delay)| !delay.is_zero()).map(|&(layer, delay)| {
            let mut fields = explanation(layer, layer.explain_delay(self.call, leg), Some(stage), Some(line));
            fields.push(delay_field(delay));
            Value::Fields(fields)
        });
        Value::List(delays.collect())
    }

    /// Records that the message `leg` has to wait, because its link is held.
    #[track_caller]
    pub(crate) fn record_hold(&self, leg: Leg) {
        let line = Location::caller();
        record::amend(self.event(), || {
            let reason = format!("{} is held", link_name(self.call, leg));
            let fields = explanation(Cause::Link, reason, Some(if leg == Leg::Reply { 7 } else { 4 }), Some(line));
            vec![(if leg == Leg::Duplicate { "duplicate_hold" } else { "hold" }, fields.into())]
        });
    }

    /// Records that `layer` duplicates the request, and returns a separate trace for the copy, which takes `delay`.
    pub(crate) fn duplicate(&self, layer: Cause, delay: Duration, line: Line) -> Self {
        record::emit_caused_by("duplicate", &[self.event()], || {
            let explanation = explanation(layer, layer.explain_duplicate(self.call), Some(3), Some(line));
            [leg_fields(self.call, Leg::Request), vec![delay_field(delay)], explanation].concat()
        });
        Self { call: self.call, phase: Cell::new(Phase::Request), event: self.event.clone() }
    }

    /// Records that the request has reached its server.
    pub(crate) fn record_request_arrival(&self, bytes: usize) {
        self.deliver(Phase::Server, || message_fields(self.call, Leg::Request, bytes));
    }

    /// Records that the server sent its reply. `bytes` is `None` if the server has no such method.
    pub(crate) fn record_reply_sent(&self, bytes: Option<usize>) {
        let delivery = self.event();
        let fields = || {
            let mut fields = message_fields(self.call, Leg::Reply, bytes.unwrap_or(0));
            fields.push(("delivery", delivery.into()));
            if bytes.is_none() {
                fields.push(("refused", true.into()));
            }
            fields.extend(record::sections());
            fields
        };
        self.phase.set(Phase::Reply);
        self.event.set(record::emit("send", fields));
    }

    /// Records that a reply of `bytes` bytes has reached the caller.
    pub(crate) fn record_reply_arrival(&self, bytes: usize) {
        self.deliver(Phase::End, || message_fields(self.call, Leg::Reply, bytes));
    }

    fn deliver(&self, phase: Phase, fields: impl FnOnce() -> Vec<Field>) {
        self.phase.set(phase);
        self.event.set(record::emit_caused_by("deliver", &[self.event()], fields));
    }

    /// Records that the request or reply was lost. Does nothing if the call has already ended.
    #[track_caller]
    pub(crate) fn record_loss(&self, cause: Cause) {
        self.end_with_loss(cause, Some(Location::caller()));
    }

    fn end_with_loss(&self, cause: Cause, line: Option<Line>) {
        let phase = self.phase.replace(Phase::End);
        if phase == Phase::End || self.event() == 0 {
            return;
        }
        record::emit_dying("loss", &[self.event()], || {
            let reason = cause.explain_loss(self.call, phase.leg());
            let explanation = explanation(cause, reason, phase.stage_of_loss(cause), line);
            [leg_fields(self.call, phase.leg()), vec![("why", cause.why().into())], explanation].concat()
        });
    }
}

impl Drop for CallTrace {
    fn drop(&mut self) {
        if self.phase.get() == Phase::End || self.event() == 0 {
            return;
        }
        // If a live thread drops a reply, the caller must have stopped waiting for it. In all other cases, either the
        // server is gone or the thread that owned the message was killed.
        let cause = match record::is_dying() {
            true if Node::current() == Some(self.call.caller) => Cause::CallerCrashed,
            false if self.phase.get() == Phase::Reply => Cause::Unawaited,
            _ => Cause::ServerGone,
        };
        self.end_with_loss(cause, None);
    }
}

impl Phase {
    /// Returns the message that is on its way, or that the server owes.
    fn leg(self) -> Leg {
        if self == Self::Request { Leg::Request } else { Leg::Reply }
    }

    /// Returns the stage in which `cause` loses a message. A caller may crash or give up in any stage.
    ///
    /// The stage is not passed in, because a trace that is dropped records its loss outside of `call.rs`.
    fn stage_of_loss(self, cause: Cause) -> Option<u32> {
        use Cause::{
            ArrivalFault, CallerCrashed, Corrupted, Cut, Diversion, Link, NoServer, Rules, Timeout, Unawaited,
        };
        Some(match (self, cause) {
            (_, CallerCrashed | Unawaited) => return None,
            (Self::Request, Cut | NoServer) => 2,
            (Self::Request, Link | Rules | Diversion) => 3,
            (Self::Request | Self::Server, _) => 4,
            (_, Link | Rules | Diversion) => 6,
            (_, Timeout) => 7,
            (_, ArrivalFault | Corrupted) => 8,
            _ => 5,
        })
    }
}

/// Records that a call returns `Lost`. `explanation` says why it does so now.
pub(crate) fn record_no_reply(call: CallId, cause: Cause, explanation: impl FnOnce() -> Vec<Field>) {
    let fields = || [call_fields(call, Leg::Request), vec![("cause", cause.why().into())], explanation()].concat();
    record::emit("no_reply", fields);
}

/// Returns the fields that explain an event.
pub(crate) fn explanation(cause: Cause, reason: String, stage: Option<u32>, line: Option<Line>) -> Vec<Field> {
    let mut fields = vec![("by", cause.by().into()), ("reason", reason.into())];
    fields.extend(stage.map(|stage| ("stage", stage.into())));
    fields.extend(line.map(|line| ("decided_at", record::place(line))));
    fields
}

fn delay_field(delay: Duration) -> Field {
    ("delay_us", (delay.as_nanos() as f64 / 1000.0).into())
}

fn call_fields(call: CallId, leg: Leg) -> Vec<Field> {
    let (from, to) = call.ends(leg);
    vec![
        ("call", call.number.into()),
        ("from", from.id().into()),
        ("to", to.id().into()),
        ("method", call.method.into()),
    ]
}

fn leg_fields(call: CallId, leg: Leg) -> Vec<Field> {
    let mut fields = call_fields(call, leg);
    fields.insert(3, ("leg", if leg == Leg::Reply { "reply" } else { "request" }.into()));
    fields
}

fn message_fields(call: CallId, leg: Leg, bytes: usize) -> Vec<Field> {
    [leg_fields(call, leg), vec![("bytes", bytes.into())]].concat()
}
