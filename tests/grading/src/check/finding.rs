//! A finding: what a watcher or a test has seen, as data.
//!
//! `text.rs` puts it into words; nothing reads those words again.

use std::panic::Location;
use std::time::Duration;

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
    /// The check that has made the finding.
    pub code: Code,
    /// The rule that is violated.
    pub rule: Option<Rule>,
    /// The kind of failure, and so the exit code, if it ends the run.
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
    /// The value that was seen.
    pub actual: Option<u64>,
    /// The value that was due, or the limit.
    pub expected: Option<u64>,
    /// The name of what `actual` measures, if the code is used for several things.
    pub figure: Option<String>,
    /// When the finding was made.
    pub at: Duration,
    /// When the earlier fact that it contradicts was seen, or when the wait began.
    pub since: Option<Duration>,
    /// The name of the thread at fault.
    pub thread: Option<String>,
    /// The source line at fault, as `file:line:column`: where a thread waits, or where its critical section began.
    pub place: Option<String>,
    /// The events of the run's record at these moments are the evidence.
    pub moments: Vec<Duration>,
    /// The start of a period in which too much was sent, if no single message is to blame.
    pub sent_since: Option<Duration>,
    /// The moment from which a test waited in vain.
    pub waited_since: Option<Duration>,
    /// Something was not done in time: the thread that noticed it is not to blame.
    pub is_omission: bool,
    /// Words for the reader that the code's text leaves room for.
    pub subject: String,
    /// Words for the reader that continue the message's first line.
    pub detail: String,
    /// Further facts for the reader, one per line.
    pub notes: Vec<String>,
    /// A line for each server, as the test saw it. A recorded run has a better table.
    pub servers: Vec<String>,
    /// The message of another program, such as labsim, which stands in for the code's text.
    pub quoted: Option<String>,
}

/// What two findings have in common that show the same mistake, whichever servers, terms and indexes they name.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Signature {
    code: Code,
    rule: Option<Rule>,
    place: Option<String>,
    figure: Option<String>,
}

impl Finding {
    /// A finding with this code, of which nothing more is known than the present time.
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
            subject: String::new(),
            detail: String::new(),
            notes: Vec::new(),
            servers: Vec::new(),
            quoted: None,
        }
    }

    /// A finding whose message comes from elsewhere. Its first line is the subject.
    pub fn quoting(code: Code, message: impl Into<String>) -> Self {
        let message = message.into();
        let subject = message.lines().next().unwrap_or_default().to_owned();
        Self { subject, quoted: Some(message), ..Self::new(code) }
    }

    /// A failure that labsim has found, or that was raised with a [`Violation`].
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

    /// A mistake of a thread that labsim has noticed.
    pub(crate) fn from_hazard(hazard: &Hazard) -> Self {
        let code =
            if hazard.kind == HazardKind::WaitUnderLock { Code::WaitUnderLock } else { Code::MissedNotification };
        let finding = Self { thread: Some(hazard.thread.clone()), ..Self::quoting(code, &hazard.message) };
        finding.on_node(hazard.node).place(Some(hazard.place))
    }

    /// Blames a node of the calling thread's world.
    pub(crate) fn on_node(self, node: Option<NodeId>) -> Self {
        match node.and_then(|node| Topology::current().locate(node).map(|(group, id)| (group.name.clone(), id))) {
            Some((group, server)) => Self { group, node: Some(server.0), ..self },
            None => Self { node: node.map(|node| node.0), ..self },
        }
    }

    /// How much harm the finding stands for.
    pub fn class(&self) -> Class {
        self.code.class()
    }

    /// What this finding has in common with other findings of the same mistake.
    pub fn signature(&self) -> Signature {
        Signature { code: self.code, rule: self.rule, place: self.place.clone(), figure: self.figure.clone() }
    }
}

/// The setters of the fields, for the watchers and for the tests of stories.
#[doc(hidden)]
impl Finding {
    /// A finding about a server at a moment.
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

    /// The entry that is due: its index, and its term as the expected value.
    pub fn due_entry(self, id: EntryId) -> Self {
        self.index(id.index).expected(id.term)
    }

    /// The entry that was seen: its index, and its term as the actual value.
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

    /// A place in the framework is of no use to a student, and is left out.
    pub fn place(self, place: Option<&Location<'_>>) -> Self {
        const FRAMEWORK: [&str; 4] = ["labsim", "labrpc", "tests/grading", "tests/src"];
        let is_given = |place: &&Location<'_>| {
            FRAMEWORK.iter().any(|folder| std::path::Path::new(place.file()).starts_with(folder))
        };
        Self { place: place.filter(|place| !is_given(place)).map(ToString::to_string), ..self }
    }

    pub fn by_omission(self) -> Self {
        Self { is_omission: true, ..self }
    }
}

/// The verdict of a test that was written with [`Violation`]. It has no facts but its message.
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
