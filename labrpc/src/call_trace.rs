//! Records the send, delivery and loss events of a call in the simulation's event log (see [`labsim::record`]).
//!
//! | kind | fields | on which thread |
//! |---|---|---|
//! | `send` | `call`, `method`, `from`, `to`, `bytes`, `leg`; of a reply also `delivery` | the sender's |
//! | `duplicate` | `call`, `from`, `to`, `leg` | the sender's |
//! | `deliver` | the fields of `send` | the receiver's; its cause is its `send` |
//! | `loss` | `call`, `from`, `to`, `leg`, `why` | the thread that had the message |
//!
//! `leg` is `request` or `reply`. `delivery` is the number of the request's `deliver` event. `why` is `lost` for a
//! random loss, `cut` for a cut link, `crashed` if the sender or the receiver is gone, and `late` for a reply that no
//! thread waits for. The reply to a call of an unknown method has the field `refused`. Its delivery has the call
//! site as `place`, and the server's `known_methods`. A delivery that cannot be decoded has `has_wrong_type`.
//!
//! A `send` also locates its sender's code: `site` is the call site of a request, `section` is where the sending thread
//! last took a lock, and `waker_section` is the same for the thread that woke or spawned it.
//!
//! Every call and every duplicate ends in exactly one event, the delivery of its reply or a `loss`, unless the run ends
//! first. To ensure this, each message travels with a [`CallTrace`]. A trace that is dropped early, for example with
//! the thread of a crashed server, records the loss.

use std::cell::Cell;

use labsim::node::NodeId;
use labsim::record::{self, Field};

use crate::call_id::CallId;

/// Follows one simulated call, and writes the sending, delivery or loss of its messages to the simulation's event log.
/// A duplicated request gets a trace of its own.
pub(crate) struct CallTrace {
    call: CallId,
    stage: Cell<Stage>,
    /// The number of this call's latest event in the simulation's event log. The call's next event cites it as its
    /// cause. It is 0 if the run keeps no event log.
    event: Cell<u64>,
}

/// Where a simulated RPC currently is: on its way to the server, in the handler, on its way back, or finished.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// The request is travelling from the caller to the server.
    Request,
    /// The server is handling the request.
    Server,
    /// The reply is on its way.
    Reply,
    /// The reply has arrived, or a message was lost.
    End,
}

/// Why a message does not arrive.
#[derive(Clone, Copy)]
pub(crate) enum LossCause {
    /// A link, the rules or a fault has dropped the message.
    Dropped,
    Cut,
    Crashed,
    /// No thread waits for the reply.
    Late,
}

impl LossCause {
    /// Returns the value of the field `why` in a record.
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
    /// Records that the caller sends its request.
    pub(crate) fn begin(call: CallId, bytes: usize) -> Self {
        let event = record::emit("send", || message_fields(call, Stage::Request, bytes));
        Self { call, stage: Cell::new(Stage::Request), event: Cell::new(event) }
    }

    pub(crate) fn event(&self) -> u64 {
        self.event.get()
    }

    /// Writes to the simulation's event log that the network has duplicated the request. Returns a separate `CallTrace`
    /// that follows the copy.
    pub(crate) fn duplicate(&self) -> Self {
        record::emit_caused_by("duplicate", &[self.event()], || endpoint_fields(self.call, Stage::Request));
        Self { call: self.call, stage: Cell::new(Stage::Request), event: self.event.clone() }
    }

    /// Records that the request has reached its server.
    pub(crate) fn request_arrives(&self, bytes: usize) {
        self.deliver(Stage::Server, || message_fields(self.call, Stage::Request, bytes));
    }

    /// Records that the server sends its reply. `bytes` is None if the server has no such method.
    pub(crate) fn reply_leaves(&self, bytes: Option<usize>) {
        let delivery = self.event();
        let fields = || {
            let mut fields = message_fields(self.call, Stage::Reply, bytes.unwrap_or(0));
            fields.push(("delivery", delivery.into()));
            fields.extend(bytes.is_none().then_some(("refused", true.into())));
            fields.extend(record::sections());
            fields
        };
        self.stage.set(Stage::Reply);
        self.event.set(record::emit("send", fields));
    }

    /// Records that a reply of `bytes` bytes has reached the caller.
    pub(crate) fn reply_arrives(&self, bytes: usize) {
        self.deliver(Stage::End, || message_fields(self.call, Stage::Reply, bytes));
    }

    fn deliver(&self, stage: Stage, fields: impl FnOnce() -> Vec<Field>) {
        self.stage.set(stage);
        self.event.set(record::emit_caused_by("deliver", &[self.event()], fields));
    }

    /// Writes to the simulation's event log that the call's request or reply was lost, for the reason `why`. Does
    /// nothing if the call has ended already.
    pub(crate) fn lost(&self, why: LossCause) {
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
        // A reply that is dropped by a living thread is one that no thread waits for.
        // A dropped request was for a server that is gone, or its handler has died.
        let is_late = self.stage.get() == Stage::Reply && !record::is_dying();
        self.lost(if is_late { LossCause::Late } else { LossCause::Crashed });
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
