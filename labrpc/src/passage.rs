//! How the record of a run describes a call (see [`labsim::record`]).
//!
//! | kind | fields | on which thread |
//! |---|---|---|
//! | `send` | `call`, `method`, `from`, `to`, `bytes`, `leg`; of a reply also `delivery` | the sender's |
//! | `duplicate` | `call`, `from`, `to`, `leg` | the sender's |
//! | `deliver` | as of `send` | the receiver's; its cause is its `send` |
//! | `loss` | `call`, `from`, `to`, `leg`, `why` | the one that had the message |
//!
//! `leg` is `request` or `reply`, `delivery` the number of the request's `deliver`, and
//! `why` is `lost` by chance; `cut`, by a link; `crashed`, if its sender or its
//! receiver is gone; `late`, of a reply that no thread waits for. The reply to a call
//! of an unknown method has the field `refused`.
//!
//! A call has one end: its reply is delivered, or one `loss` shows what became of it. A duplicate
//! has an end of its own. Only a call that is under way when the run is over has none. So each
//! message travels with a [`Passage`]. If it is dropped before that end, for example with the
//! thread that was to handle the message, it records the loss.
//!
//! `call.rs` decides the fate of a message.

use std::cell::Cell;

use labsim::node::NodeId;
use labsim::record::{self, Field};

use crate::call::Call;

/// One copy of a request, and then the reply to it.
pub(crate) struct Passage {
    call: Call,
    at: Cell<At>,
    /// The event of its last step, which causes the next one; 0 if nothing is recorded.
    event: Cell<u64>,
}

/// How far it has got.
#[derive(Clone, Copy, PartialEq, Eq)]
enum At {
    /// The request is on its way.
    Request,
    /// It is being handled.
    Server,
    /// The reply is on its way.
    Reply,
    /// It has come to an end.
    End,
}

impl Passage {
    /// The caller sends its request.
    pub(crate) fn begin(call: Call, bytes: usize) -> Self {
        let event = record::emit("send", || sent(call, At::Request, bytes));
        Self { call, at: Cell::new(At::Request), event: Cell::new(event) }
    }

    pub(crate) fn event(&self) -> u64 {
        self.event.get()
    }

    /// The request arrives a second time.
    pub(crate) fn duplicate(&self) -> Self {
        record::emit_caused_by("duplicate", &[self.event()], || ends(self.call, At::Request));
        Self { call: self.call, at: Cell::new(At::Request), event: self.event.clone() }
    }

    /// The request is with its server.
    pub(crate) fn request_arrives(&self, bytes: usize) {
        self.deliver(At::Server, || sent(self.call, At::Request, bytes));
    }

    /// The server sends its reply; `None` if it has no such method.
    pub(crate) fn reply_leaves(&self, bytes: Option<usize>) {
        let delivery = self.event();
        let fields = || {
            let mut fields = sent(self.call, At::Reply, bytes.unwrap_or(0));
            fields.push(("delivery", delivery.into()));
            fields.extend(bytes.is_none().then_some(("refused", true.into())));
            fields
        };
        self.at.set(At::Reply);
        self.event.set(record::emit("send", fields));
    }

    /// The caller has its reply. Returns the number of the event.
    pub(crate) fn reply_arrives(self, bytes: usize) -> u64 {
        self.deliver(At::End, || sent(self.call, At::Reply, bytes));
        self.event()
    }

    fn deliver(&self, at: At, fields: impl FnOnce() -> Vec<Field>) {
        self.at.set(at);
        self.event.set(record::emit_caused_by("deliver", &[self.event()], fields));
    }

    /// The message is lost, unless it has come to another end.
    pub(crate) fn lost(&self, why: &'static str) {
        let at = self.at.replace(At::End);
        if at == At::End || self.event() == 0 {
            return;
        }
        let fields = || [ends(self.call, at), vec![("why", why.into())]].concat();
        record::emit_dying("loss", &[self.event()], fields);
    }
}

impl Drop for Passage {
    fn drop(&mut self) {
        // A reply that is dropped by a living thread is one that no thread waits for.
        // A dropped request was for a server that is gone, or its handler has died.
        let is_late = self.at.get() == At::Reply && !record::is_dying();
        self.lost(if is_late { "late" } else { "crashed" });
    }
}

fn ends(call: Call, at: At) -> Vec<Field> {
    let Call { number, caller, server, .. } = call;
    let (leg, from, to) = if at == At::Request { ("request", caller, server) } else { ("reply", server, caller) };
    let [from, to]: [NodeId; 2] = [from.id(), to.id()];
    vec![("call", number.into()), ("from", from.into()), ("to", to.into()), ("leg", leg.into())]
}

fn sent(call: Call, at: At, bytes: usize) -> Vec<Field> {
    [ends(call, at), vec![("method", call.method.into()), ("bytes", bytes.into())]].concat()
}
