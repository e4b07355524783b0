//! The `Finding` type, which describes as data a problem that a check or a test has detected.
//!
//! `finding_formatter.rs` turns a finding into a message. No code parses that message.

use std::panic::Location;
use std::time::Duration;

use course_config::layout;
use labsim::node::NodeId;
use labsim::watch::{Hazard, HazardKind};
use labsim::{Failure, FailureKind};
use raft_interface::{EntryId, Index, ServerId, Term};
use serde::{Deserialize, Serialize};

use super::{Class, Code, Kind, Rule, Violation};
use crate::topology::Topology;

/// A violation of a rule, a missed goal or a warning.
///
/// Which of the optional fields are set, and what `actual` and `expected` count, depends on the code.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Finding {
    /// The check that reported the finding.
    pub code: Code,
    /// The rule that is violated.
    pub rule: Option<Rule>,
    /// The kind of failure, which decides the exit code if the finding ends the run.
    pub kind: Kind,
    /// The name of the group of servers that the finding is about, if that group has a name. The servers in all other
    /// fields, and in the finding's text, are those of this group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// The number of the server at fault in its group; for a client, the number of its node.
    pub node: Option<u32>,
    /// The number of the other server that the finding is about.
    pub peer: Option<u32>,
    /// The term in which the mistake happened.
    pub term: Option<Term>,
    /// The index of the entry that the finding is about.
    pub index: Option<Index>,
    /// The value that the check observed.
    pub actual: Option<u64>,
    /// The value that the check expected, or the limit that was exceeded.
    pub expected: Option<u64>,
    /// A label that says what the number in `actual` measures, such as `bytes written to one disk for each command`. It
    /// is set if the same check covers several quantities.
    pub figure: Option<String>,
    /// The simulated time at which the finding was reported.
    pub at: Duration,
    /// The time of the earlier event that the finding contradicts, or the time at which a wait began.
    pub since: Option<Duration>,
    /// The name of the thread at fault.
    pub thread: Option<String>,
    /// The source line at fault, as `file:line:column`: where a thread waits, or where its critical section began.
    pub place: Option<String>,
    /// The times of the recorded events that are the evidence for the finding.
    pub moments: Vec<Duration>,
    /// The time from which too many messages were sent, if the finding blames the traffic and no single message.
    pub sent_since: Option<Duration>,
    /// The time at which the test began to wait for something that never happened.
    pub waited_since: Option<Duration>,
    /// True if the finding is that something was not done in time. The thread that noticed it is then not blamed.
    pub is_omission: bool,
    /// True if the evidence includes a view that a server has published, which may have a slip of its own.
    #[serde(default)]
    pub rests_on_view: bool,
    /// The text that fills the `{subject}` placeholder in the message template of the code.
    pub subject: String,
    /// Extra text that is appended to the first line of the finding's message.
    pub detail: String,
    /// Further facts for the reader, one per line.
    pub notes: Vec<String>,
    /// One status line for each server, as the test saw it. A run whose events were recorded reports a fuller table.
    pub servers: Vec<String>,
    /// A message from another component, such as labsim, that is shown in place of the code's message template.
    pub quoted: Option<String>,
}

/// A key for grouping findings of the same mistake. It ignores which servers, terms and indexes they name.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Signature {
    code: Code,
    rule: Option<Rule>,
    place: Option<String>,
    figure: Option<String>,
}

impl Finding {
    /// Creates a finding with this code at the current simulated time, with no details yet.
    pub fn new(code: Code) -> Self {
        Self {
            code,
            rule: code.rule(),
            kind: code.kind(),
            group: None,
            node: None,
            peer: None,
            term: None,
            index: None,
            actual: None,
            expected: None,
            figure: None,
            at: labsim::elapsed(),
            since: None,
            thread: None,
            place: None,
            moments: Vec::new(),
            sent_since: None,
            waited_since: None,
            is_omission: false,
            rests_on_view: code.demand_on_view().is_some(),
            subject: String::new(),
            detail: String::new(),
            notes: Vec::new(),
            servers: Vec::new(),
            quoted: None,
        }
    }

    /// Creates a finding that quotes a ready-made message. The message's first line becomes the `subject`.
    pub fn quoting(code: Code, message: impl Into<String>) -> Self {
        let message = message.into();
        let subject = message.lines().next().unwrap_or_default().to_owned();
        Self { subject, quoted: Some(message), ..Self::new(code) }
    }

    /// Creates a finding from a failure that labsim detected, or that was raised with a [`Violation`].
    pub fn from_failure(failure: &Failure) -> Self {
        let code = match failure.kind {
            FailureKind::Panic => Code::Panic,
            FailureKind::Deadlock => Code::Deadlock,
            FailureKind::LockHeld => Code::WaitUnderLock,
            FailureKind::OutsideWorld => Code::OutsideWorld,
            FailureKind::Stuck => Code::ThreadStuck,
            FailureKind::BusyLoop => Code::BusyLoop,
            FailureKind::TimeLimit => Code::TimeLimit,
            FailureKind::Limit | FailureKind::CpuLimit | FailureKind::StackOverflow | FailureKind::Memory => {
                Code::MachineLimit
            }
            FailureKind::Raised => Code::HarnessFault,
        };
        let raised = failure.payload.as_ref().and_then(|payload| payload.downcast_ref::<Violation>());
        let finding = raised.map_or_else(|| Self::quoting(code, &failure.message), Self::from);
        let figure = (code == Code::MachineLimit).then(|| failure.kind.to_string());
        let (thread, place) = (Some(failure.thread.clone()), failure.place.clone());
        let (thread, place) = if finding.is_omission { (None, None) } else { (thread, place) };
        Self { at: failure.at, figure, thread, place, ..finding }
    }

    /// Creates a finding from a threading hazard that labsim noticed: a wait under a lock, or a missed notification.
    pub(crate) fn from_hazard(hazard: &Hazard) -> Self {
        let code =
            if hazard.kind == HazardKind::WaitUnderLock { Code::WaitUnderLock } else { Code::MissedNotification };
        let finding = Self { thread: Some(hazard.thread.clone()), ..Self::quoting(code, &hazard.message) };
        finding.on_node(hazard.node).place(Some(hazard.place))
    }

    /// Sets the server at fault, and its group, by looking up the simulator's `node` id.
    pub(crate) fn on_node(self, node: Option<NodeId>) -> Self {
        match node.and_then(|node| Topology::current().locate(node).map(|(group, id)| (group.name.clone(), id))) {
            Some((group, server)) => Self { group, node: Some(server.0), ..self },
            None => Self { node: node.map(|node| node.0), ..self },
        }
    }

    /// Returns the severity of the finding.
    pub fn class(&self) -> Class {
        self.code.class()
    }

    /// Returns a key that is equal for all findings of the same mistake.
    pub fn signature(&self) -> Signature {
        Signature { code: self.code, rule: self.rule, place: self.place.clone(), figure: self.figure.clone() }
    }
}

/// Builder methods that set a finding's fields, for the rule checks and for the tests of failure reports.
#[doc(hidden)]
impl Finding {
    /// Creates a finding about `server` at the time `at`.
    pub fn of(code: Code, server: ServerId, at: Duration) -> Self {
        Self { node: Some(server.0), at, ..Self::new(code) }
    }

    pub fn rule(self, rule: Rule) -> Self {
        Self { rule: Some(rule), ..self }
    }

    pub fn peer(self, peer: ServerId) -> Self {
        Self { peer: Some(peer.0), ..self }
    }

    pub fn term(self, term: Term) -> Self {
        Self { term: Some(term), ..self }
    }

    pub fn index(self, index: Index) -> Self {
        Self { index: Some(index), ..self }
    }

    pub fn actual(self, actual: u64) -> Self {
        Self { actual: Some(actual), ..self }
    }

    pub fn expected(self, expected: u64) -> Self {
        Self { expected: Some(expected), ..self }
    }

    /// Sets `index` and `expected` to the index and the term of the entry that should be there.
    pub fn due_entry(self, id: EntryId) -> Self {
        self.index(id.index).expected(id.term)
    }

    /// Sets `index` and `actual` to the index and the term of the entry that was observed.
    pub fn seen_entry(self, id: EntryId) -> Self {
        self.index(id.index).actual(id.term)
    }

    pub fn figure(self, figure: impl ToString) -> Self {
        Self { figure: Some(figure.to_string()), ..self }
    }

    pub fn subject(self, subject: impl ToString) -> Self {
        Self { subject: subject.to_string(), ..self }
    }

    pub fn detail(self, detail: impl AsRef<str>) -> Self {
        Self { detail: self.detail + detail.as_ref(), ..self }
    }

    pub fn since(self, since: Duration) -> Self {
        Self { since: Some(since), ..self }
    }

    pub fn evidence(self, moments: impl IntoIterator<Item = Duration>) -> Self {
        Self { moments: moments.into_iter().collect(), ..self }
    }

    /// Sets the source location at fault. A location inside the framework is left out, as it does not help a student.
    pub fn place(self, place: Option<&Location<'_>>) -> Self {
        let place = place.filter(|place| !layout::is_given(place.file()));
        // The compiler writes backslashes on Windows, and reports have slashes on all systems.
        Self { place: place.map(|place| place.to_string().replace('\\', "/")), ..self }
    }

    pub fn by_omission(self) -> Self {
        Self { is_omission: true, ..self }
    }
}

/// Converts a [`Violation`] that a test raised into a finding, which has a message but no structured details.
impl From<&Violation> for Finding {
    fn from(violation: &Violation) -> Self {
        let code = match violation.kind {
            Kind::Safety | Kind::NotLinearizable | Kind::PromisedBeforePersisted => Code::TestFindsViolation,
            Kind::NotDeterministic => Code::NotDeterministic,
            Kind::Harness => Code::HarnessFault,
            _ => Code::TestFails,
        };
        let Violation { kind, sent_since, waited_since, is_omission, .. } = *violation;
        let (rule, moments) = (violation.rule.and_then(Rule::from_id), violation.moments.clone());
        Self { rule, kind, moments, sent_since, waited_since, is_omission, ..Self::quoting(code, &violation.message) }
    }
}

impl From<&Finding> for Violation {
    fn from(finding: &Finding) -> Self {
        let Finding { kind, sent_since, waited_since, is_omission, .. } = *finding;
        let (rule, message, moments) = (finding.rule.map(Rule::id), finding.message(), finding.moments.clone());
        Self { kind, rule, message, moments, sent_since, waited_since, is_omission }
    }
}

impl From<Finding> for Violation {
    fn from(finding: Finding) -> Self {
        Self::from(&finding)
    }
}
