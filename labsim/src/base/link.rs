//! Defines the faults and delays of a simulated network link, and decides what they do to each message.

use std::ops::Range;
use std::time::Duration;

use super::event::Field;
use super::random_stream::{Stream, is_no_delay};

/// The fault and delay settings for messages from one node to another. By default, a link is up and has no faults or
/// delays.
#[derive(Clone, PartialEq, Debug)]
pub struct Link {
    /// False if the link is cut. Messages sent while it is cut never arrive.
    pub up: bool,
    /// The probability that a message is lost.
    pub loss: f64,
    /// The range from which each message's delay is drawn. `a..a` is a fixed delay of `a`.
    pub delay: Range<Duration>,
    /// The probability that a message arrives twice. The duplicate gets its own random delay.
    pub duplicate: f64,
    /// The probability that a message gets an extra delay from `reorder_delay`, which lets later messages overtake it.
    pub reorder: f64,
    /// The range from which the extra delay of a reordered message is drawn. `a..a` is a fixed delay of `a`.
    pub reorder_delay: Range<Duration>,
    /// While true, the link holds its messages back. They are delivered when this becomes false again.
    pub held: bool,
}

impl Link {
    /// A link without any fault or delay, which is the default.
    pub const PERFECT: Self = Self {
        up: true,
        loss: 0.0,
        delay: Duration::ZERO..Duration::ZERO,
        duplicate: 0.0,
        reorder: 0.0,
        reorder_delay: Duration::ZERO..Duration::ZERO,
        held: false,
    };

    /// Returns the link's settings as named fields, for a `link` event in the run's event log.
    pub(crate) fn fields(&self) -> Vec<Field> {
        let micros =
            |range: &Range<Duration>| vec![range.start.as_micros() as u64, range.end.as_micros() as u64].into();
        vec![
            ("up", self.up.into()),
            ("held", self.held.into()),
            ("loss", self.loss.into()),
            ("delay_us", micros(&self.delay)),
            ("duplicate", self.duplicate.into()),
            ("reorder", self.reorder.into()),
            ("reorder_delay_us", micros(&self.reorder_delay)),
        ]
    }

    /// Decides what happens to one message, by drawing from that message's random stream.
    pub(crate) fn fate(&self, stream: impl FnOnce() -> Stream) -> Fate {
        if !self.up {
            return Fate::Cut;
        }
        if self.loss <= 0.0 && self.is_quick() {
            return Fate::AT_ONCE;
        }
        let mut draws = stream();
        if draws.chance(self.loss) {
            return Fate::Lost;
        }
        let mut travel = || {
            let mut travel = draws.between(self.delay.clone());
            if draws.chance(self.reorder) {
                travel += draws.between(self.reorder_delay.clone());
            }
            travel
        };
        let after = travel();
        let again = travel();
        let again_after = draws.chance(self.duplicate).then_some(again);
        Fate::Arrives { after, again_after }
    }

    /// Returns true if the link neither delays, duplicates nor reorders messages.
    pub(crate) fn is_quick(&self) -> bool {
        is_no_delay(&self.delay) && self.duplicate <= 0.0 && self.reorder <= 0.0
    }
}

impl Default for Link {
    fn default() -> Self {
        Self::PERFECT
    }
}

/// What happens to a message on a link: it is either dropped or delivered after a delay.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fate {
    /// The link was down when the message was sent.
    Cut,
    /// The message was lost even though the link was up.
    Lost,
    /// The message arrives after a delay, and may be duplicated.
    Arrives {
        /// The delay until the message arrives.
        after: Duration,
        /// The delay until the duplicate arrives, if there is one.
        again_after: Option<Duration>,
    },
}

impl Fate {
    pub(crate) const AT_ONCE: Self = Self::Arrives { after: Duration::ZERO, again_after: None };
}
