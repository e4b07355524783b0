//! Injects faults into controllers' and clerks' messages, either at a specific point in a configuration change or at
//! random.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

use labrpc::{Diversion, ObservedMessage};
use labsim::node::{Node, NodeId};
use labsim::time::Duration;
use testbed::{Fault, FaultRule, Leg, MessageId};

use crate::student::StepKind;
use crate::watch::Purpose;

/// An action that a controller performs during a configuration change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Act {
    /// A get from the configuration store. Only its request can be trapped.
    Lookup,
    Claim,
    Step(StepKind),
    Publish,
}

/// A point in a configuration change at which a trap can be set.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Point {
    /// The controller is sending the request for this action.
    Before(Act),
    /// The server is sending the `Ok` reply for this action.
    After(Act),
}

/// A fault that is triggered once, when a controller reaches a given point in its change.
#[derive(Clone)]
pub(crate) struct Trap {
    pub(crate) point: Point,
    /// How many times the controller passes the point before the trap is triggered.
    pub(crate) skipped: u64,
    /// True if the message at the point is lost.
    pub(crate) loses: bool,
    /// True if the controller's requests are held back once it reaches the point, so that it appears dead to other
    /// nodes.
    pub(crate) holds: bool,
    /// The purpose of the RPC that triggered the trap.
    pub(crate) sprung: Arc<OnceLock<Purpose>>,
}

impl Trap {
    pub(crate) fn holding(point: Point) -> Self {
        Self { point, skipped: 0, loses: false, holds: true, sprung: Arc::default() }
    }

    pub(crate) fn losing(point: Point) -> Self {
        Self { loses: true, holds: false, ..Self::holding(point) }
    }
}

/// The kinds of messages that are subject to random faults. Requests to the configuration store are never duplicated,
/// because part 1A guarantees that a clerk can trust the reply to its first attempt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Traffic {
    StepRequests,
    WriteRequests,
    /// The `Ok` replies to clerks' writes.
    WriteReplies,
}

/// The currently active faults.
#[derive(Default)]
pub(crate) struct Faults {
    traps: BTreeMap<NodeId, (Trap, FaultRule<Point>)>,
    random: Vec<FaultRule<Traffic>>,
    /// For each node, the number of its messages that could have been duplicated or lost.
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

    /// Duplicates each Freeze, Install and Delete request with probability `chance`. The copy arrives after `delay`.
    pub(crate) fn copy_steps(&mut self, chance: f64, delay: Range<Duration>) {
        self.set_rule(FaultRule::on(Traffic::StepRequests).chance(chance).then(Fault::Duplicate(delay)));
    }

    /// Duplicates each write request with probability `chance`. The copy arrives after `delay`.
    pub(crate) fn copy_writes(&mut self, chance: f64, delay: Range<Duration>) {
        self.set_rule(FaultRule::on(Traffic::WriteRequests).chance(chance).then(Fault::Duplicate(delay)));
    }

    /// Drops each write's `Ok` reply with probability `chance`.
    pub(crate) fn lose_write_replies(&mut self, chance: f64) {
        self.set_rule(FaultRule::on(Traffic::WriteReplies).chance(chance).then(Fault::Lose));
    }

    fn set_rule(&mut self, rule: FaultRule<Traffic>) {
        self.random.retain(|other| other.selector() != rule.selector());
        self.random.push(rule);
    }

    /// Decides what happens to an outgoing request or `Ok` reply.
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
