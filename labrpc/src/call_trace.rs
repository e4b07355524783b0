//! Records the send, delivery and loss events of a call in the simulation's event log (see [`labsim::record`]).
//!
//! | Event | Fields | Recorded by |
//! |---|---|---|
//! | `send` | `call`, `method`, `from`, `to`, `bytes`, `leg`, and `delivery` for a reply | the sending thread |
//! | `duplicate` | `call`, `from`, `to`, `leg` | the sending thread |
//! | `deliver` | the same as `send`, except for `delivery` | the receiving thread, with the `send` event as its cause |
//! | `loss` | `call`, `from`, `to`, `leg`, `why` | the thread that owned the message |
//!
//! `leg` is `request` or `reply`. `delivery` is the number of the request's `deliver` event. `why` is `lost` for a
//! random loss, `cut` for a cut link, `crashed` if the sender or receiver is gone, and `late` for a reply that no
//! thread is waiting for.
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

use labsim::node::NodeId;
use labsim::record::{self, Field};

use crate::call_id::CallId;

/// Tracks one simulated call and records an event whenever one of its messages is sent, delivered or lost. A duplicated
/// request gets its own trace.
pub(crate) struct CallTrace {
    call: CallId,
    stage: Cell<Stage>,
    /// The number of this call's latest event, which becomes the cause of its next event. This is 0 if the run is not
    /// being recorded.
    event: Cell<u64>,
}

/// Where a simulated RPC currently is: on its way to the server, in the handler, on its way back, or finished.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// The request is traveling from the caller to the server.
    Request,
    /// The server is handling the request.
    Server,
    /// The reply is on its way.
    Reply,
    /// The reply has arrived, or a message was lost.
    End,
}

/// The reason why a message was lost.
#[derive(Clone, Copy)]
pub(crate) enum LossCause {
    /// The message was dropped by a link, the network's rules or an injected fault.
    Dropped,
    Cut,
    Crashed,
    /// No thread is waiting for the reply.
    Late,
}

impl LossCause {
    /// Returns the value of the `why` field in a `loss` event.
    fn name(self) -> &'static str {
        match self {
            Self::Dropped => "lost",
            Self::Cut => "cut",
            Self::Crashed => "crashed",
            Self::Late => "late",
        }
    }
}

impl CallTrace {
    /// Starts a trace by recording that the request was sent.
    pub(crate) fn begin(call: CallId, bytes: usize) -> Self {
        let event = record::emit("send", || message_fields(call, Stage::Request, bytes));
        Self { call, stage: Cell::new(Stage::Request), event: Cell::new(event) }
    }

    pub(crate) fn event(&self) -> u64 {
        self.event.get()
    }

    /// Records that the network duplicated the request, and returns a separate trace for the copy.
    pub(crate) fn duplicate(&self) -> Self {
        record::emit_caused_by("duplicate", &[self.event()], || endpoint_fields(self.call, Stage::Request));
        Self { call: self.call, stage: Cell::new(Stage::Request), event: self.event.clone() }
    }

    /// Records that the request has reached its server.
    pub(crate) fn record_request_arrival(&self, bytes: usize) {
        self.deliver(Stage::Server, || message_fields(self.call, Stage::Request, bytes));
    }

    /// Records that the server sent its reply. `bytes` is `None` if the server has no such method.
    pub(crate) fn record_reply_sent(&self, bytes: Option<usize>) {
        let delivery = self.event();
        let fields = || {
            let mut fields = message_fields(self.call, Stage::Reply, bytes.unwrap_or(0));
            fields.push(("delivery", delivery.into()));
            if bytes.is_none() {
                fields.push(("refused", true.into()));
            }
            fields.extend(record::sections());
            fields
        };
        self.stage.set(Stage::Reply);
        self.event.set(record::emit("send", fields));
    }

    /// Records that a reply of `bytes` bytes has reached the caller.
    pub(crate) fn record_reply_arrival(&self, bytes: usize) {
        self.deliver(Stage::End, || message_fields(self.call, Stage::Reply, bytes));
    }

    fn deliver(&self, stage: Stage, fields: impl FnOnce() -> Vec<Field>) {
        self.stage.set(stage);
        self.event.set(record::emit_caused_by("deliver", &[self.event()], fields));
    }

    /// Records that the request or reply was lost. Does nothing if the call has already ended.
    pub(crate) fn record_loss(&self, why: LossCause) {
        let stage = self.stage.replace(Stage::End);
        if stage == Stage::End || self.event() == 0 {
            return;
        }
        let fields = || [endpoint_fields(self.call, stage), vec![("why", why.name().into())]].concat();
        record::emit_dying("loss", &[self.event()], fields);
    }
}

impl Drop for CallTrace {
    fn drop(&mut self) {
        // If a live thread drops a reply, the caller must have stopped waiting for it. In all other cases, either the
        // server is gone or the thread that owned the message was killed.
        let is_late = self.stage.get() == Stage::Reply && !record::is_dying();
        self.record_loss(if is_late { LossCause::Late } else { LossCause::Crashed });
    }
}

fn endpoint_fields(call: CallId, stage: Stage) -> Vec<Field> {
    let CallId { number, caller, server, .. } = call;
    let (leg, from, to) = if stage == Stage::Request { ("request", caller, server) } else { ("reply", server, caller) };
    let [from, to]: [NodeId; 2] = [from.id(), to.id()];
    vec![("call", number.into()), ("from", from.into()), ("to", to.into()), ("leg", leg.into())]
}

fn message_fields(call: CallId, stage: Stage, bytes: usize) -> Vec<Field> {
    [endpoint_fields(call, stage), vec![("method", call.method.into()), ("bytes", bytes.into())]].concat()
}
