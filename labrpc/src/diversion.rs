//! Lets a test drop, delay or duplicate one specific message, independently of the link's settings.

use std::collections::BTreeMap;
use std::time::Duration;

use labsim::links::Fate;
use parking_lot::Mutex;

use crate::call_id::CallId;
use crate::cause::Cause;
use crate::observe::CallPhase;

/// A fault that affects a single message. An observer injects it with [`Network::divert`](crate::Network::divert).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Diversion {
    /// The message is lost.
    Lose,
    /// The message is delayed by this additional amount.
    Delay(Duration),
    /// A copy of the request arrives this long after the original. A reply is never duplicated.
    Duplicate(Duration),
}

/// What a message's link and its diversions do to it.
pub(crate) struct Decision {
    pub(crate) fate: Fate,
    /// The layer that drops or duplicates the message, if either does.
    pub(crate) layer: Cause,
    pub(crate) diversion_delay: Duration,
}

/// The pending diversions, keyed by call number and by the phase in which the message is sent.
#[derive(Default)]
pub(crate) struct Diversions(Mutex<BTreeMap<(u64, CallPhase), Vec<Diversion>>>);

impl Diversions {
    pub(crate) fn add(&self, call: u64, phase: CallPhase, diversion: Diversion) {
        self.0.lock().entry((call, phase)).or_default().push(diversion);
    }

    /// Applies a message's diversions on top of the `fate` chosen by its link.
    pub(crate) fn apply(&self, call: CallId, phase: CallPhase, fate: Fate) -> Decision {
        let mut decision = Decision { fate, layer: Cause::Link, diversion_delay: Duration::ZERO };
        let mut pending = self.0.lock();
        if pending.is_empty() {
            return decision; // Most tests divert nothing.
        }
        for diversion in pending.remove(&(call.number, phase)).unwrap_or_default() {
            match (diversion, &mut decision.fate) {
                (_, Fate::Cut | Fate::Lost) => {}
                (Diversion::Delay(delay), _) => decision.diversion_delay += delay,
                (Diversion::Lose, fate) => {
                    *fate = Fate::Lost;
                    decision.layer = Cause::Diversion;
                }
                (Diversion::Duplicate(later), Fate::Arrives { after, again_after }) => {
                    *again_after = Some(*after + later);
                    decision.layer = Cause::Diversion;
                }
            }
        }
        decision
    }
}
