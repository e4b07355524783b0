//! Disturbs the messages of controllers and clerks: at an exact point of a change, or at random.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

use labrpc::{Diversion, ObservedMessage};
use labsim::node::{Node, NodeId};
use labsim::time::Duration;
use testbed::{Fault, FaultRule, Leg, MessageId};

use crate::student::StepKind;
use crate::watch::Purpose;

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

/// The messages that can meet a random fault. The store of configurations gets no copies, as part 1A promises of its
/// first replies.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Traffic {
    StepRequests,
    WriteRequests,
    /// The `Ok` for a clerk's write.
    WriteReplies,
}

/// The faults that are in force.
#[derive(Default)]
pub(crate) struct Faults {
    traps: BTreeMap<NodeId, (Trap, FaultRule<Point>)>,
    random: Vec<FaultRule<Traffic>>,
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
    pub(crate) fn set_trap(&mut self, controller: Node, trap: &Trap) {
        let rule = FaultRule::on(trap.point).skip(trap.skipped).once();
        let rule = if trap.loses { rule.then(Fault::Lose) } else { rule };
        self.traps.insert(controller.id(), (trap.clone(), rule));
    }

    pub(crate) fn remove_trap(&mut self, controller: Node) {
        self.traps.remove(&controller.id());
    }

    /// Lets the request of each step arrive a second time with this probability, after `delay`.
    pub(crate) fn copy_steps(&mut self, chance: f64, delay: Range<Duration>) {
        self.set_rule(FaultRule::on(Traffic::StepRequests).chance(chance).then(Fault::Duplicate(delay)));
    }

    /// Lets the request of each write arrive a second time with this probability, after `delay`.
    pub(crate) fn copy_writes(&mut self, chance: f64, delay: Range<Duration>) {
        self.set_rule(FaultRule::on(Traffic::WriteRequests).chance(chance).then(Fault::Duplicate(delay)));
    }

    /// Loses the `Ok` for each write with this probability.
    pub(crate) fn lose_write_replies(&mut self, chance: f64) {
        self.set_rule(FaultRule::on(Traffic::WriteReplies).chance(chance).then(Fault::Lose));
    }

    fn set_rule(&mut self, rule: FaultRule<Traffic>) {
        self.random.retain(|other| other.selector() != rule.selector());
        self.random.push(rule);
    }

    /// Decides the fate of a request that leaves, or of an `Ok` that leaves.
    pub(crate) fn fate(&mut self, message: &ObservedMessage<'_>, purpose: &Purpose) -> Fate {
        let is_request = Leg::leaving(message) == Some(Leg::Request);
        let mut fate = self.spring_trap(message, purpose, is_request).unwrap_or_default();
        if fate.diversion.is_none() {
            fate.diversion = self.random_fault(message, purpose, is_request);
        }
        fate
    }

    fn spring_trap(&mut self, message: &ObservedMessage<'_>, purpose: &Purpose, is_request: bool) -> Option<Fate> {
        let act = match purpose {
            Purpose::Lookup => Act::Lookup,
            Purpose::Claim(_) => Act::Claim,
            Purpose::Step(step) => Act::Step(step.kind),
            Purpose::Publish(_) => Act::Publish,
            Purpose::Read(_) | Purpose::Write(_) | Purpose::Other => return None,
        };
        let point = if is_request { Point::Before(act) } else { Point::After(act) };
        let controller = message.caller;
        let (_, rule) = self.traps.get_mut(&controller.id()).filter(|(_, rule)| *rule.selector() == point)?;
        let diversion = rule.apply(message, || next_id(&mut self.counts, controller));
        if !rule.has_hit() {
            return None;
        }
        let (trap, _) = self.traps.remove(&controller.id())?;
        trap.sprung.get_or_init(|| purpose.clone());
        Some(Fate { diversion, held: trap.holds.then_some(controller) })
    }

    fn random_fault(
        &mut self,
        message: &ObservedMessage<'_>,
        purpose: &Purpose,
        is_request: bool,
    ) -> Option<Diversion> {
        let traffic = match purpose {
            Purpose::Step(_) if is_request => Traffic::StepRequests,
            Purpose::Write(_) if is_request => Traffic::WriteRequests,
            Purpose::Write(_) => Traffic::WriteReplies,
            _ => return None,
        };
        let rule = self.random.iter_mut().find(|rule| *rule.selector() == traffic)?;
        rule.apply(message, || next_id(&mut self.counts, message.caller))
    }
}

fn next_id(counts: &mut BTreeMap<NodeId, u64>, caller: Node) -> MessageId {
    let nth = counts.entry(caller.id()).or_default();
    *nth += 1;
    MessageId::new("message fault", caller.id().0.into(), *nth)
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
