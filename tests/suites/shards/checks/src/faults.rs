//! Disturbs the messages of controllers and clerks: at an exact point of a change, or at random.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

use labrpc::{CallPhase, Diversion, ObservedMessage};
use labsim::decision::{self, Kind, Name};
use labsim::node::{Node, NodeId};
use labsim::rand::Stream;
use labsim::time::Duration;

use crate::student::StepKind;
use crate::watch::Purpose;

/// The base of the ids under which the shrinker knows each node's copied and lost messages. Those of links are lower.
const OWNERS: u64 = 1 << 63;

/// Something that a controller does in a change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Act {
    /// A get from the store of configurations. Only its request can be trapped.
    Lookup,
    Claim,
    Step(StepKind),
    Publish,
}

/// A point of a change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Point {
    /// The request of this act is leaving the controller.
    Before(Act),
    /// The `Ok` for this act is leaving its server.
    After(Act),
}

/// A fault that waits for a controller to reach a point of its change. It springs once.
#[derive(Clone)]
pub(crate) struct Trap {
    pub(crate) point: Point,
    /// The number of times that the controller passes the point first.
    pub(crate) skipped: u64,
    /// True if the message at the point is lost.
    pub(crate) loses: bool,
    /// True if the controller's requests are held back from the point on. To the others it seems dead.
    pub(crate) holds: bool,
    /// The purpose of the RPC at which the trap has sprung.
    pub(crate) sprung: Arc<OnceLock<Purpose>>,
}

impl Trap {
    /// Returns a trap that holds the controller's requests back.
    pub(crate) fn holding(point: Point) -> Self {
        Self { point, skipped: 0, loses: false, holds: true, sprung: Arc::default() }
    }

    /// Returns a trap that loses one message.
    pub(crate) fn losing(point: Point) -> Self {
        Self { loses: true, holds: false, ..Self::holding(point) }
    }
}

/// The probability with which a request arrives a second time, and the delay of that copy.
#[derive(Clone, Default)]
pub(crate) struct Copies {
    pub(crate) chance: f64,
    pub(crate) delay: Range<Duration>,
}

/// The faults that are in force. The store of configurations gets no copies, as part 1A promises of its first replies.
#[derive(Default)]
pub(crate) struct Faults {
    pub(crate) traps: BTreeMap<NodeId, Trap>,
    pub(crate) step_copies: Copies,
    pub(crate) write_copies: Copies,
    /// The probability that the `Ok` for a clerk's write is lost.
    pub(crate) lost_write_replies: f64,
    /// For each node, the number of its messages that could have been copied or lost.
    counts: BTreeMap<NodeId, u64>,
}

/// What happens to one message.
#[derive(Default)]
pub(crate) struct Fate {
    pub(crate) diversion: Option<Diversion>,
    /// A controller whose requests are held back from now on.
    pub(crate) held: Option<Node>,
}

impl Faults {
    /// Decides the fate of a request that leaves, or of an `Ok` that leaves.
    pub(crate) fn fate(&mut self, message: &ObservedMessage<'_>, purpose: &Purpose) -> Fate {
        let is_request = message.moment == CallPhase::RequestLeaves;
        if let Some(trap) = self.sprung_trap(message.caller.id(), purpose, is_request) {
            let (diversion, held) = (trap.loses.then_some(Diversion::Lose), trap.holds.then_some(message.caller));
            if diversion.is_some() || !is_request {
                return Fate { diversion, held };
            }
            return Fate { held, diversion: self.random_fault(message, purpose) };
        }
        Fate { diversion: self.random_fault(message, purpose), held: None }
    }

    fn sprung_trap(&mut self, controller: NodeId, purpose: &Purpose, is_request: bool) -> Option<Trap> {
        let act = match purpose {
            Purpose::Lookup => Act::Lookup,
            Purpose::Claim(_) => Act::Claim,
            Purpose::Step(step) => Act::Step(step.kind),
            Purpose::Publish(_) => Act::Publish,
            Purpose::Read(_) | Purpose::Write(_) | Purpose::Other => return None,
        };
        let point = if is_request { Point::Before(act) } else { Point::After(act) };
        let trap = self.traps.get_mut(&controller).filter(|trap| trap.point == point)?;
        if trap.skipped > 0 {
            trap.skipped -= 1;
            return None;
        }
        trap.sprung.get_or_init(|| purpose.clone());
        self.traps.remove(&controller)
    }

    fn random_fault(&mut self, message: &ObservedMessage<'_>, purpose: &Purpose) -> Option<Diversion> {
        let (chance, delay) = match (purpose, message.moment) {
            (Purpose::Step(_), CallPhase::RequestLeaves) => (self.step_copies.chance, Some(&self.step_copies.delay)),
            (Purpose::Write(_), CallPhase::RequestLeaves) => (self.write_copies.chance, Some(&self.write_copies.delay)),
            (Purpose::Write(_), _) => (self.lost_write_replies, None),
            _ => return None,
        };
        if chance == 0.0 {
            return None;
        }
        let (owner, nth) = (u64::from(message.caller.id().0), self.counts.entry(message.caller.id()).or_default());
        *nth += 1;
        let mut draws = Stream::new(labsim::seed().unwrap_or_default(), "message fault", owner, *nth);
        if !draws.chance(chance) {
            return None;
        }
        let (caller, method) = (message.caller.name(), message.method);
        let Some(delay) = delay.map(|delay| draws.between(delay.clone())) else {
            let text = || format!("the reply to a {method} of {caller} is lost");
            return decision::keeps(Name(Kind::Loss, OWNERS + owner, *nth), text).then_some(Diversion::Lose);
        };
        let text = || format!("a {method} of {caller} arrives again after {} ms", delay.as_millis());
        decision::keeps(Name(Kind::Duplicate, OWNERS + owner, *nth), text).then_some(Diversion::Duplicate(delay))
    }
}

impl std::fmt::Display for Point {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (when, act) = match self {
            Self::Before(act) => ("before", act),
            Self::After(act) => ("after", act),
        };
        match act {
            Act::Lookup => write!(f, "{when} a get from the store"),
            Act::Claim => write!(f, "{when} its claim"),
            Act::Step(kind) => write!(f, "{when} its {kind:?}"),
            Act::Publish => write!(f, "{when} its put of the current configuration"),
        }
    }
}
