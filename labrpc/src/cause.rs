//! Lists what can drop, delay or duplicate a message or end a call, and explains each cause for the event log.
//!
//! Only a recorded run formats these explanations.

use std::ops::Range;
use std::time::Duration;

use labsim::links;

use crate::call_id::{CallId, Leg};
use crate::unreliable;

/// What has decided the fate of a message or a call.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cause {
    // The four layers.
    Link,
    Rules,
    Diversion,
    ArrivalFault,
    /// An arrival fault has modified the message, so that it cannot be decoded.
    Corrupted,
    /// The link from the caller to the server is cut.
    Cut,
    /// The link from the server to the caller is cut.
    ReturnCut,

    // The two ends of the call.
    /// The server is not running when the request leaves.
    NoServer,
    /// The server has stopped running during the call.
    ServerGone,
    /// The handler has dropped its `Responder` without replying.
    Abandoned,
    /// No copy of the request is left.
    RequestGone,
    CallerCrashed,
    Timeout,
    /// The caller has given up, or has received the reply to another copy of the request.
    Unawaited,
}

impl Cause {
    /// Returns the value of the fields `why` and `cause`.
    pub(crate) fn why(self) -> &'static str {
        match self {
            Self::Link | Self::Rules | Self::Diversion | Self::ArrivalFault | Self::Corrupted => "lost",
            Self::Abandoned | Self::RequestGone => "lost",
            Self::Cut | Self::ReturnCut => "cut",
            Self::NoServer | Self::ServerGone | Self::CallerCrashed => "crashed",
            Self::Timeout | Self::Unawaited => "late",
        }
    }

    /// Returns the value of the field `by`.
    pub(crate) fn by(self) -> &'static str {
        match self {
            Self::Link | Self::Cut | Self::ReturnCut => "link",
            Self::Rules => "rules",
            Self::Diversion => "diversion",
            Self::ArrivalFault | Self::Corrupted => "arrival fault",
            Self::NoServer | Self::ServerGone | Self::RequestGone => "server",
            Self::Abandoned => "handler",
            Self::CallerCrashed | Self::Unawaited => "caller",
            Self::Timeout => "timeout",
        }
    }

    /// Explains a loss or the end of a call, in a clause that can follow "because".
    pub(crate) fn explain_loss(self, call: CallId, leg: Leg) -> String {
        let (caller, server) = (call.caller.name(), call.server.name());
        match self {
            Self::Link => format!("{} loses {} of its messages", link_name(call, leg), percent(link(call, leg).loss)),
            Self::Rules => {
                format!("an unreliable network drops {} of all messages", percent(unreliable::LOSS_PROBABILITY))
            }
            Self::Diversion => DIVERTED.to_owned(),
            Self::ArrivalFault => "a fault that the test has added drops it".to_owned(),
            Self::Corrupted => "a fault that the test has added makes it impossible to decode".to_owned(),
            Self::Cut if leg == Leg::Reply => {
                format!("{} is cut, and a call needs both links", link_name(call, Leg::Request))
            }
            Self::Cut => format!("{} is cut", link_name(call, Leg::Request)),
            Self::ReturnCut => format!("{} is cut", link_name(call, Leg::Reply)),
            Self::NoServer => format!("{server} is down or offers no service"),
            Self::ServerGone => format!("{server} has crashed or stopped serving during the call"),
            Self::Abandoned => "the handler has dropped its `Responder`".to_owned(),
            Self::RequestGone => format!("the request has been lost at {server}"),
            Self::CallerCrashed => format!("{caller} has crashed"),
            Self::Timeout => "the caller's timeout has expired".to_owned(),
            Self::Unawaited => "the caller is no longer waiting".to_owned(),
        }
    }

    /// Explains a delay that this layer adds.
    pub(crate) fn explain_delay(self, call: CallId, leg: Leg) -> String {
        match self {
            Self::Link => {
                let link = link(call, leg);
                let delay = format!("{} delays each message by {}", link_name(call, leg), range(&link.delay));
                if link.reorder <= 0.0 {
                    return delay;
                }
                format!("{delay}, and {} of them by another {}", percent(link.reorder), range(&link.reorder_delay))
            }
            Self::Rules if leg == Leg::Reply => {
                let shortest = Duration::from_millis(unreliable::REORDER_MS_MIN);
                let delays = shortest..shortest + Duration::from_millis(unreliable::REORDER_MS);
                let share = percent(unreliable::REORDER_PROBABILITY);
                format!("long reordering delays {share} of all replies by {}", range(&delays))
            }
            Self::Rules => {
                format!("an unreliable network delays each request by less than {} ms", unreliable::REQUEST_DELAY_MS)
            }
            _ => DIVERTED.to_owned(),
        }
    }

    /// Explains why this layer duplicates a request.
    pub(crate) fn explain_duplicate(self, call: CallId) -> String {
        if self != Self::Link {
            return DIVERTED.to_owned();
        }
        let share = percent(link(call, Leg::Request).duplicate);
        format!("{} duplicates {share} of its requests", link_name(call, Leg::Request))
    }
}

const DIVERTED: &str = "the test or scenario diverts this message";

/// Names the link on which the message `leg` travels.
pub(crate) fn link_name(call: CallId, leg: Leg) -> String {
    let (from, to) = call.ends(leg);
    format!("the link from {} to {}", from.name(), to.name())
}

fn link(call: CallId, leg: Leg) -> links::Link {
    let (from, to) = call.ends(leg);
    links::get(from, to)
}

fn percent(probability: f64) -> String {
    format!("{}%", (probability * 10_000.0).round() / 100.0)
}

fn range(delays: &Range<Duration>) -> String {
    let [start, end] = [delays.start, delays.end].map(|delay| (delay.as_secs_f64() * 100_000.0).round() / 100.0);
    if start >= end { format!("{start} ms") } else { format!("{start} to {end} ms") }
}
