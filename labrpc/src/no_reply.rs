//! Describes how a call ends without a reply: why, and how long the caller still has to wait.

use std::panic::Location;
use std::time::Duration;

use crate::call_id::{CallId, Leg};
use crate::call_trace::{Line, explanation, record_no_reply};
use crate::cause::Cause;

/// The reason why a call produced no reply.
pub(crate) enum NoReply {
    /// The server has no such method.
    Refused,
    Lost(Lost),
}

/// A call that is going to return `CallError::Lost`.
#[derive(Clone, Copy)]
pub(crate) struct Lost {
    cause: Cause,
    wait: Wait,
    line: Line,
}

/// How much longer the caller has to wait before its call fails.
#[derive(Clone, Copy)]
pub(crate) enum Wait {
    /// The call fails as soon as its message is lost.
    None,
    /// The call fails now, because the waiting caller has noticed that no reply can arrive.
    Over,
    /// The call fails after the delay that its request would have had.
    Delay(Duration),
    /// The call fails after a time that is drawn from below a limit.
    Random { ms: u32, limit_ms: u32 },
}

impl NoReply {
    #[track_caller]
    pub(crate) fn lost(cause: Cause, wait: Wait) -> Self {
        Self::Lost(Lost { cause, wait, line: Location::caller() })
    }
}

impl Lost {
    pub(crate) fn wait(&self) -> Duration {
        match self.wait {
            Wait::None | Wait::Over => Duration::ZERO,
            Wait::Delay(delay) => delay,
            Wait::Random { ms, .. } => Duration::from_millis(ms.into()),
        }
    }

    /// Records that the call returns now. If `has_timed_out`, its timeout has shortened the wait.
    pub(crate) fn record(&self, call: CallId, has_timed_out: bool) {
        let cause = if has_timed_out { Cause::Timeout } else { self.cause };
        record_no_reply(call, cause, || {
            let reason = match self.wait {
                _ if cause == Cause::Timeout => cause.explain_loss(call, Leg::Request),
                Wait::Over => format!("a periodic check finds that {}", cause.explain_loss(call, Leg::Request)),
                Wait::None => "the network reports such a loss immediately".to_owned(),
                Wait::Delay(_) => "the network reports such a loss after the request's delay".to_owned(),
                Wait::Random { limit_ms, .. } => {
                    let setting = if limit_ms >= 1000 { " with long delays" } else { "" };
                    format!("the network{setting} reports such a loss at a random time within {limit_ms} ms")
                }
            };
            let stage = matches!(self.wait, Wait::Over).then_some(5);
            explanation(cause, reason, stage, (!has_timed_out).then_some(self.line))
        });
    }
}
