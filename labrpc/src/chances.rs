//! What the course's unreliable network draws for one call.
//!
//! `call.rs` carries them out.

use std::sync::atomic::Ordering;
use std::time::Duration;

use labsim::decision::Kind;

use crate::arrival::Leg;
use crate::call::Call;
use crate::network::Shared;

/// An unreliable network delays a request by less than this many milliseconds.
const REQUEST_DELAY_MS: u64 = 27;
/// The probability that an unreliable network loses a request; and a reply.
const LOSS: f64 = 0.1;
/// The probability that long reordering delays a reply.
const REORDER: f64 = 2.0 / 3.0;
/// The least time that a reordered reply waits, in milliseconds.
const REORDER_MS_MIN: u64 = 200;
/// It waits longer by a time below a bound, which is itself drawn up to this many milliseconds.
const REORDER_MS: u64 = 2000;

/// What is drawn for a request, or for its reply.
#[derive(Clone, Copy, Default)]
pub(crate) struct Chances {
    pub(crate) delay: Duration,
    pub(crate) is_lost: bool,
}

impl Chances {
    /// Those of the request, and those of the reply.
    pub(crate) fn draw(call: Call, network: &Shared) -> [Self; 2] {
        let unreliable = network.unreliable.load(Ordering::Relaxed);
        let reordering = network.long_reordering.load(Ordering::Relaxed);
        let [mut request, mut reply] = [Self::default(); 2];
        if !unreliable && !reordering {
            return [request, reply];
        }
        let mut draws = call.stream("call");
        if unreliable {
            request.delay = Duration::from_millis(draws.below(REQUEST_DELAY_MS));
            request.is_lost = draws.chance(LOSS);
            reply.is_lost = draws.chance(LOSS);
        }
        if reordering && draws.chance(REORDER) {
            // A bound that is drawn itself: short delays are the likelier ones.
            let bound = 1 + draws.below(REORDER_MS);
            reply.delay = Duration::from_millis(REORDER_MS_MIN + draws.below(bound));
        }
        [request, reply]
    }

    /// What the run keeps of them, as the message leaves.
    #[inline]
    pub(crate) fn kept(self, call: Call, leg: Leg) -> Self {
        if self.is_lost && call.keeps(Kind::Loss, leg, &|| "is lost".to_owned()) {
            return self;
        }
        let is_late =
            !self.delay.is_zero() && call.keeps(Kind::Delay, leg, &|| format!("is {} ms late", self.delay.as_millis()));
        Self { delay: if is_late { self.delay } else { Duration::ZERO }, is_lost: false }
    }
}
