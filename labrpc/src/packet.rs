//! An encoded request or reply in transit. When a packet arrives or is lost, it records the corresponding event.

use crate::call_id::CallId;
use crate::call_trace::CallTrace;
use crate::cause::Cause;
use crate::no_reply::{NoReply, Wait};

pub(crate) struct Packet {
    pub(crate) bytes: Vec<u8>,
    /// True if this is the empty reply that a server sends for an unknown method.
    pub(crate) is_refusal: bool,
    pub(crate) trace: CallTrace,
}

impl Packet {
    /// Creates a request packet and records that it was sent.
    pub(crate) fn request(call: CallId, bytes: Vec<u8>) -> Self {
        Self { trace: CallTrace::begin(call, bytes.len()), bytes, is_refusal: false }
    }

    /// Records the loss and discards the packet. Always returns an error, which makes the call fail after `wait`.
    #[track_caller]
    pub(crate) fn lose(self, cause: Cause, wait: Wait) -> Result<Self, NoReply> {
        self.trace.record_loss(cause);
        Err(NoReply::lost(cause, wait))
    }

    /// Records that this reply reached the caller. Returns the reply, or an error if the server refused the call.
    pub(crate) fn arrive(self) -> Result<Self, NoReply> {
        self.trace.record_reply_arrival(self.bytes.len());
        if self.is_refusal { Err(NoReply::Refused) } else { Ok(self) }
    }
}
