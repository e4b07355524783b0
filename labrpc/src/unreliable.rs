//! Chooses random delays and losses like the unreliable network in MIT's 6.824 labs. `call.rs` calls these the *rules*.
//!
//! Each call has its own random stream, derived from the run's seed, so adding a call between two nodes does not affect
//! calls between any other pair.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use labsim::decision::Kind;

use crate::call_id::{CallId, Leg};

/// An unreliable network delays a request by less than this many milliseconds.
pub(crate) const REQUEST_DELAY_MS: u64 = 27;
/// The probability that an unreliable network loses a request. A reply is lost with the same probability.
pub(crate) const LOSS_PROBABILITY: f64 = 0.1;
/// The probability that a reply is held back for a long time, if the network's `long_reordering` is on.
pub(crate) const REORDER_PROBABILITY: f64 = 2.0 / 3.0;
/// The minimum delay of a reordered reply, in milliseconds.
pub(crate) const REORDER_MS_MIN: u64 = 200;
/// The upper limit, in milliseconds, of the additional random delay of a reordered reply.
pub(crate) const REORDER_MS: u64 = 2000;

/// How long a message is delayed, and whether it is lost.
#[derive(Clone, Copy, Default)]
pub(crate) struct DelayOrLoss {
    pub(crate) delay: Duration,
    pub(crate) is_lost: bool,
}

/// The delays and losses chosen for a call's request and reply.
pub(crate) struct CallFaults {
    call: CallId,
    request: DelayOrLoss,
    reply: DelayOrLoss,
}

/// The network settings that enable random delays and losses.
#[derive(Default)]
pub(crate) struct Unreliability {
    pub(crate) unreliable: AtomicBool,
    pub(crate) long_reordering: AtomicBool,
}

impl Unreliability {
    /// Chooses the delays and losses for both the request and the reply, before the request is delivered.
    pub(crate) fn draw(&self, call: CallId) -> CallFaults {
        let unreliable = self.unreliable.load(Ordering::Relaxed);
        let reordering = self.long_reordering.load(Ordering::Relaxed);
        let [mut request, mut reply] = [DelayOrLoss::default(); 2];
        if !unreliable && !reordering {
            return CallFaults { call, request, reply };
        }
        let mut rng = call.stream("call");
        if unreliable {
            request.delay = Duration::from_millis(rng.below(REQUEST_DELAY_MS));
            request.is_lost = rng.chance(LOSS_PROBABILITY);
            reply.is_lost = rng.chance(LOSS_PROBABILITY);
        }
        let is_reordered = reordering && rng.chance(REORDER_PROBABILITY);
        if is_reordered {
            // The bound is random too, which makes short delays more likely than long delays.
            let bound = 1 + rng.below(REORDER_MS);
            reply.delay = Duration::from_millis(REORDER_MS_MIN + rng.below(bound));
        }
        CallFaults { call, request, reply }
    }
}

impl CallFaults {
    pub(crate) fn for_request(&self) -> DelayOrLoss {
        self.request.after_shrinking(self.call, Leg::Request)
    }

    pub(crate) fn for_reply(&self) -> DelayOrLoss {
        self.reply.after_shrinking(self.call, Leg::Reply)
    }
}

impl DelayOrLoss {
    /// Records this loss or delay as one of the run's decisions and returns the faults that actually apply. An ordinary
    /// run keeps every fault, but shrinking replays a failed run with some faults removed.
    #[inline]
    fn after_shrinking(self, call: CallId, leg: Leg) -> Self {
        if self.is_lost {
            let keeps_loss = call.keeps(Kind::Loss, leg, &|| "is lost".to_owned());
            if keeps_loss {
                return self;
            }
        }
        if self.delay.is_zero() {
            return Self::default();
        }
        let keeps_delay = call.keeps(Kind::Delay, leg, &|| format!("is {} ms late", self.delay.as_millis()));
        Self { delay: if keeps_delay { self.delay } else { Duration::ZERO }, is_lost: false }
    }
}
