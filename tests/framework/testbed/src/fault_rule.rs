//! Drops, delays or duplicates selected messages, using rules of the form `on(selector).skip(n).chance(p).then(fault)`.
//!
//! [`Testbed::inject`] installs a rule that selects [`Messages`] by method and by node. To select messages by their
//! contents, a lab can create rules with custom selectors and call [`FaultRule::apply`] from its observer.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use labrpc::{CallPhase, Diversion, ObservedMessage};
use labsim::decision::{self, Kind, Name};
use labsim::node::{Node, NodeId};
use labsim::rand::Stream;
use parking_lot::Mutex;

use crate::{Testbed, decision_ids};

/// The fault that a rule applies to a message. Durations are drawn at random from the given range.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Fault {
    /// The message is lost.
    Lose,
    /// The message is delayed by this much extra time.
    Delay(Range<Duration>),
    /// A copy of the request arrives this long after the original. A reply is never duplicated.
    Duplicate(Range<Duration>),
}

/// One of the two messages of an RPC.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Leg {
    /// The message from the caller to the server.
    Request,
    /// The message from the server to the caller.
    Reply,
}

impl Leg {
    /// Returns which message is being sent, or `None` for an arrival. Faults apply only when a message is sent.
    pub fn leaving(message: &ObservedMessage<'_>) -> Option<Self> {
        match message.phase {
            CallPhase::RequestLeaves => Some(Self::Request),
            CallPhase::ReplyLeaves => Some(Self::Reply),
            CallPhase::RequestArrives | CallPhase::ReplyArrives => None,
        }
    }
}

/// Identifies a message for random draws and for shrinking. An ID must not depend on the messages of other owners.
#[derive(Clone, Copy, Debug)]
pub struct MessageId {
    stream: &'static str,
    owner: u64,
    nth: u64,
}

impl MessageId {
    /// Identifies the `nth` message of an `owner`, such as a client. `stream` names the random stream to draw from.
    pub const fn new(stream: &'static str, owner: u64, nth: u64) -> Self {
        Self { stream, owner, nth }
    }
}

/// A rule that applies a fault to some of the messages that match a selector of type `S`. Each such message is a *hit*.
#[derive(Clone, Debug)]
pub struct FaultRule<S> {
    selector: S,
    skipped: u64,
    chance: Option<f64>,
    duration: Option<Duration>,
    fault: Option<Fault>,
    first_hit: Option<Duration>,
}

impl<S> FaultRule<S> {
    /// Creates a rule that hits every selected message. It injects no fault unless [`then`](Self::then) sets one.
    pub const fn on(selector: S) -> Self {
        Self { selector, skipped: 0, chance: None, duration: None, fault: None, first_hit: None }
    }

    /// Lets the first `count` selected messages pass.
    #[must_use]
    pub fn skip(self, count: u64) -> Self {
        Self { skipped: count, ..self }
    }

    /// Hits each selected message only with this probability. Shrinking may then omit individual hits.
    #[must_use]
    pub fn chance(self, probability: f64) -> Self {
        Self { chance: Some(probability), ..self }
    }

    /// Deactivates the rule after its first hit.
    #[must_use]
    pub fn once(self) -> Self {
        self.lasting(Duration::ZERO)
    }

    /// Deactivates the rule once `duration` has passed since its first hit.
    #[must_use]
    pub fn lasting(self, duration: Duration) -> Self {
        Self { duration: Some(duration), ..self }
    }

    /// Sets what happens to a message that is hit.
    #[must_use]
    pub fn then(self, fault: Fault) -> Self {
        Self { fault: Some(fault), ..self }
    }

    /// The selector that the rule was created with.
    pub fn selector(&self) -> &S {
        &self.selector
    }

    /// True once the rule has hit a message.
    pub fn has_hit(&self) -> bool {
        self.first_hit.is_some()
    }

    /// Returns the fault, if any, for a selected message that is being sent. Pass the result to `Network::divert`. `id`
    /// is called only if a random draw is needed.
    pub fn apply(&mut self, message: &ObservedMessage<'_>, id: impl FnOnce() -> MessageId) -> Option<Diversion> {
        let now = labsim::elapsed();
        let is_over = self.first_hit.zip(self.duration).is_some_and(|(first, duration)| now >= first + duration);
        if is_over || self.chance == Some(0.0) {
            return None;
        }
        if self.skipped > 0 {
            self.skipped -= 1;
            return None;
        }
        let diversion = match (&self.fault, self.chance) {
            (None, None) => None,
            (Some(Fault::Lose), None) => Some(Diversion::Lose),
            _ => self.draw(message, id())?,
        };
        self.first_hit.get_or_insert(now);
        diversion
    }

    /// Returns `None` if the random draw or shrinking skips the message, and `Some(None)` if the rule has no fault.
    fn draw(&self, message: &ObservedMessage<'_>, id: MessageId) -> Option<Option<Diversion>> {
        let mut draws = Stream::new(labsim::seed().unwrap_or_default(), id.stream, id.owner, id.nth);
        if self.chance.is_some_and(|chance| !draws.chance(chance)) {
            return None;
        }
        let (kind, diversion) = match self.fault.clone() {
            None => return Some(None),
            Some(Fault::Lose) => (Kind::Loss, Diversion::Lose),
            Some(Fault::Delay(delay)) => (Kind::Delay, Diversion::Delay(draws.between(delay))),
            Some(Fault::Duplicate(delay)) => (Kind::Duplicate, Diversion::Duplicate(draws.between(delay))),
        };
        let name = Name(kind, decision_ids::MESSAGES + id.owner, id.nth);
        let is_kept = self.chance.is_none() || decision::keeps(name, || describe(message, diversion));
        is_kept.then_some(Some(diversion))
    }
}

fn describe(message: &ObservedMessage<'_>, diversion: Diversion) -> String {
    let reply = if message.phase == CallPhase::ReplyLeaves { "the reply to " } else { "" };
    let fate = match diversion {
        Diversion::Delay(delay) => format!("takes {} ms longer", delay.as_millis()),
        Diversion::Duplicate(delay) => format!("arrives again after {} ms", delay.as_millis()),
        _ => "is lost".to_owned(),
    };
    let article = if message.method.starts_with(['A', 'E', 'I', 'O', 'U']) { "an" } else { "a" };
    format!("{reply}{article} {} request of {} {fate}", message.method, message.caller.name())
}

/// Selects the requests or the replies of some calls.
#[derive(Clone, Copy, Debug)]
pub struct Messages {
    leg: Leg,
    method: Option<&'static str>,
    caller: Option<Node>,
    server: Option<Node>,
}

impl Messages {
    /// Selects the requests of all calls.
    pub const fn requests() -> Self {
        Self { leg: Leg::Request, method: None, caller: None, server: None }
    }

    /// Selects the replies of all calls.
    pub const fn replies() -> Self {
        Self { leg: Leg::Reply, ..Self::requests() }
    }

    /// Restricts the selection to calls of this method.
    #[must_use]
    pub const fn method(self, method: &'static str) -> Self {
        Self { method: Some(method), ..self }
    }

    /// Restricts the selection to calls from this node.
    #[must_use]
    pub const fn caller(self, node: Node) -> Self {
        Self { caller: Some(node), ..self }
    }

    /// Restricts the selection to calls to this node.
    #[must_use]
    pub const fn server(self, node: Node) -> Self {
        Self { server: Some(node), ..self }
    }

    fn selects(&self, message: &ObservedMessage<'_>) -> bool {
        Leg::leaving(message) == Some(self.leg)
            && self.method.is_none_or(|method| method == message.method)
            && self.caller.is_none_or(|caller| caller == message.caller)
            && self.server.is_none_or(|server| server == message.server)
    }
}

impl fmt::Display for Messages {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.leg == Leg::Request { "requests" } else { "replies to requests" })?;
        if let Some(method) = self.method {
            write!(f, " for {method}")?;
        }
        if let Some(caller) = self.caller {
            write!(f, " from {}", caller.name())?;
        }
        if let Some(server) = self.server {
            write!(f, " to {}", server.name())?;
        }
        Ok(())
    }
}

/// A handle to a rule installed by [`Testbed::inject`]. Dropping the handle does not remove the rule.
pub struct InjectedRule(Arc<Mutex<Injection>>);

struct Injection {
    rule: FaultRule<Messages>,
    is_in_force: bool,
    /// For each caller, the number of `MessageId`s assigned to its messages so far.
    counts: BTreeMap<NodeId, u64>,
}

impl InjectedRule {
    /// True once the rule has hit a message.
    pub fn has_hit(&self) -> bool {
        self.0.lock().rule.has_hit()
    }

    /// Deactivates the rule. Messages that it has already delayed or duplicated still arrive.
    pub fn remove(&self) {
        self.0.lock().is_in_force = false;
    }
}

impl Testbed {
    /// Applies `rule` to all messages from now on, unless shrinking has left the rule out of a failing run.
    pub fn inject(&self, rule: FaultRule<Messages>) -> InjectedRule {
        let first_owner = self.next_fault_rule() * decision_ids::RULES;
        let fault = match rule.fault {
            Some(Fault::Lose) => "a loss",
            Some(Fault::Delay(_)) => "a delay",
            Some(Fault::Duplicate(_)) => "a duplicate",
            None => "a rule",
        };
        let is_in_force = self.keeps_fault(|| format!("the test aims {fault} at later {}", rule.selector));
        self.disturb();
        let injection = Arc::new(Mutex::new(Injection { rule, is_in_force, counts: BTreeMap::new() }));
        let observed = Arc::clone(&injection);
        let testbed = self.weak();
        self.network().observe(move |message| {
            let diversion = observed.lock().apply(message, first_owner);
            if let Some((diversion, testbed)) = diversion.zip(testbed.get()) {
                testbed.network().divert(message.call, message.phase, diversion);
            }
        });
        InjectedRule(injection)
    }
}

impl Injection {
    fn apply(&mut self, message: &ObservedMessage<'_>, first_owner: u64) -> Option<Diversion> {
        if !self.is_in_force || !self.rule.selector.selects(message) {
            return None;
        }
        let caller = message.caller.id();
        self.rule.apply(message, || {
            let nth = self.counts.entry(caller).or_default();
            *nth += 1;
            MessageId::new("fault rule", first_owner + u64::from(caller.0), *nth)
        })
    }
}
