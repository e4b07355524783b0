//! Reads the fields in which labrpc records why a message was lost, delayed or duplicated. See its `call_trace.rs`.

use std::time::Duration;

use labsim::record::{Event, Field, Value};

use super::fields::{duration, text};
use super::{LossCause, TypedEvent, What};

const LAYERS: [&str; 4] = ["link", "rules", "diversion", "arrival fault"];
/// The stage of an RPC, as labrpc numbers them, in which the request is delivered and handled.
const HANDLING_STAGE: u64 = 4;

/// The recorded reason for a loss, a delay, a duplicate or a failed call.
#[derive(Clone, Copy)]
pub(crate) struct Explanation<'a> {
    by: &'a str,
    /// A clause that can follow "because".
    pub(crate) reason: &'a str,
    pub(crate) stage: Option<u64>,
    /// The source line in labrpc that made the decision.
    pub(crate) place: Option<&'a str>,
    pub(crate) delay: Duration,
}

impl<'a> Explanation<'a> {
    fn read(fields: &'a [Field]) -> Option<Self> {
        let field = |name| fields.iter().find(|(known, _)| *known == name).map(|(_, value)| value);
        let text = |name| text(field(name)?);
        let stage = if let Some(Value::Number(stage)) = field("stage") { Some(*stage) } else { None };
        let delay = field("delay_us").and_then(duration).unwrap_or_default();
        Some(Self { by: text("by")?, reason: text("reason")?, stage, place: text("decided_at"), delay })
    }

    fn nested(value: &'a Value) -> Option<Self> {
        if let Value::Fields(fields) = value { Self::read(fields) } else { None }
    }

    pub(super) fn in_field(event: &'a Event, name: &str) -> Option<Self> {
        Self::nested(event.field(name)?)
    }

    /// Returns the layer of the network that is responsible, if any.
    pub(crate) fn layer(&self) -> Option<&'a str> {
        LAYERS.contains(&self.by).then_some(self.by)
    }

    pub(crate) fn is_by_caller(&self) -> bool {
        self.by == "caller"
    }

    pub(crate) fn is_timeout(&self) -> bool {
        self.by == "timeout"
    }
}

impl<'a> TypedEvent<'a> {
    /// Explains this loss, duplicate or failed call. Older files have no explanations.
    pub(crate) fn explanation(&self) -> Option<Explanation<'a>> {
        Explanation::read(&self.raw.fields)
    }

    /// Returns the delay that each layer adds to the message that is sent in this event.
    pub(crate) fn delays(&self) -> Vec<Explanation<'a>> {
        let Some(Value::List(delays)) = self.raw.field("delays") else { return Vec::new() };
        delays.iter().filter_map(Explanation::nested).collect()
    }

    /// Returns true if this event records that a request reached its server, but no reply was sent.
    pub(crate) fn is_loss_in_server(&self) -> bool {
        let is_in_stage = self.explanation().is_some_and(|explanation| explanation.stage == Some(HANDLING_STAGE));
        is_in_stage && matches!(self.what, What::Loss { is_request: false, .. })
    }

    /// Returns true if a fault at a message's arrival has caused this loss.
    pub(crate) fn is_at_arrival(&self) -> bool {
        self.explanation().is_some_and(|explanation| explanation.by == "arrival fault")
    }

    /// Returns true if this event loses a reply because the server has dropped its `Responder`.
    pub(crate) fn is_abandoned(&self) -> bool {
        self.is_loss_in_server() && self.explanation().is_some_and(|explanation| explanation.by == "handler")
    }

    /// Returns true if this event records that a request arrived corrupted, so that its handler did not run.
    pub(crate) fn is_corrupt_request(&self) -> bool {
        self.is_loss_in_server() && self.explanation().is_some_and(|explanation| explanation.layer().is_some())
    }

    /// Names the cause of this loss, duplicate or failed call in a word or two.
    pub(crate) fn short_cause(&self) -> &'a str {
        let why = if let What::Loss { why, .. } | What::NoReply { why, .. } = self.what { Some(why) } else { None };
        match (why, self.explanation()) {
            (Some(LossCause::Cut), _) => "cut link",
            (Some(LossCause::Crashed), Some(Explanation { by: "server", .. })) => "server down",
            (Some(LossCause::Crashed), _) => "crash",
            (_, Some(explanation)) if explanation.is_timeout() => "timeout",
            (Some(LossCause::Unawaited), _) => "late",
            (_, explanation) => explanation.map_or("network", |explanation| explanation.by),
        }
    }
}
