//! Defines `Finding`, a structured description of a problem detected by a check or a test.
//!
//! `finding_formatter.rs` turns a finding into a message. No code parses that message.

use std::panic::Location;
use std::time::Duration;

use course_config::layout;
use labsim::node::NodeId;
use labsim::watch::{Hazard, HazardKind};
use labsim::{Failure, FailureKind};
use serde::{Deserialize, Serialize};

use super::{Class, Code, CodeDefinition, Kind, LastAct, Rule, RuleId, WrongFact};
use crate::topology::Topology;

/// A violation of a rule, a missed goal or a warning.
///
/// Which of the optional fields are set, and what `actual` and `expected` count, depends on the code.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Finding {
    /// The check that reported the finding. Use [`definition`](Self::definition) to resolve a lab's registered code.
    pub code: Code,
    /// The lab's own code, if `code` is [`Code::Registered`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) registered_code: Option<CodeDefinition>,
    /// The violated rule. Use [`rule_id`](Self::rule_id) to resolve a lab's registered rule.
    pub rule: Option<Rule>,
    /// The lab's own rule, if `rule` is [`Rule::Registered`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) registered_rule: Option<RuleId>,
    /// The kind of failure, which decides the exit code if the finding ends the run.
    pub kind: Kind,
    /// The name of the server group that the finding is about, unless the group is unnamed. Server numbers in the other
    /// fields and in the message are relative to this group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// The number of the server at fault within its group. If a client is at fault, this is its node number.
    pub node: Option<u32>,
    /// The number of the other server that the finding is about.
    pub peer: Option<u32>,
    /// The term in which the problem occurred.
    pub term: Option<u64>,
    /// The index of the entry that the finding is about.
    pub index: Option<u64>,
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
    /// For a finding about excessive traffic, the time at which the test started counting messages.
    pub sent_since: Option<Duration>,
    /// The time at which the test began to wait for something that never happened.
    pub waited_since: Option<Duration>,
    /// True if the problem is that something failed to happen. The thread that detected it is then not blamed.
    pub is_omission: bool,
    /// True if the evidence includes a view that a server has published, which may itself be wrong.
    #[serde(default)]
    pub rests_on_view: bool,
    /// True if the evidence comes from a server that the test has started from a copy of a disk.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub rests_on_copy: bool,
    /// The text that fills the `{subject}` placeholder in the message template of the code.
    pub subject: String,
    /// Extra text that is appended to the first line of the finding's message.
    pub detail: String,
    /// Further facts for the reader, one per line.
    pub notes: Vec<String>,
    /// A guess at the bug in the student's code. The finding's other text fields state only observed facts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guess: Option<String>,
    /// One status line for each server, as the test saw it. The report of a recorded run shows a more detailed table.
    pub servers: Vec<String>,
    /// A message from another component, such as labsim, that is shown in place of the code's message template.
    pub quoted: Option<String>,
    /// The origin of the failure, if the check can locate it better than `place` does.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blame: Option<Box<Blame>>,
    /// The fact that the check found to be wrong, as set by [`wrong`](Self::wrong).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wrong_fact: Option<Box<WrongFact>>,
    /// The servers that the test was waiting for. The list is empty if the test does not say.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "<[u32]>::is_empty")]
    pub awaited: Box<[u32]>,
    /// What the server `node` last did about the expectation that it has missed.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_act: Option<Box<LastAct>>,
}

/// What a check knows about the origin of a failure. If it has neither a time nor a place, the origin is unknown.
#[doc(hidden)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Blame {
    /// The time of a narrated event with a source location.
    pub at: Option<Duration>,
    pub place: Option<String>,
    pub label: String,
}

/// A key for grouping findings of the same bug. It ignores which servers, terms and indexes they name.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Signature {
    code: Code,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    registered_code: Option<CodeDefinition>,
    rule: Option<RuleId>,
    place: Option<String>,
    figure: Option<String>,
}

impl Finding {
    /// Creates a finding with this code at the current simulated time, with no details yet.
    #[cold] // Makes the compiler move each check's reporting code out of its hot path.
    pub fn new(code: Code) -> Self {
        Self {
            code,
            registered_code: None,
            rule: code.rule(),
            registered_rule: None,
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
            rests_on_copy: matches!(
                code,
                Code::DiskInconsistent | Code::RestartFails | Code::RestartVotesAgain | Code::RestartVotesForShorterLog
            ),
            subject: String::new(),
            detail: String::new(),
            notes: Vec::new(),
            guess: None,
            servers: Vec::new(),
            quoted: None,
            blame: None,
            wrong_fact: None,
            awaited: Box::default(),
            last_act: None,
        }
    }

    /// Creates a finding that quotes a ready-made message. The message's first line becomes the `subject`.
    pub fn quoting(code: Code, message: impl Into<String>) -> Self {
        let message = message.into();
        let subject = message.lines().next().unwrap_or_default().to_owned();
        Self { subject, quoted: Some(message), ..Self::new(code) }
    }

    /// Creates a finding from a failure that labsim detected, or that a check raised with a finding.
    pub fn from_failure(failure: &Failure) -> Self {
        let code = match failure.kind {
            FailureKind::Panic => Code::Panic,
            FailureKind::Deadlock if failure.is_only_possible => Code::PossibleDeadlock,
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
        let raised = failure.payload.as_ref().and_then(|payload| payload.downcast_ref::<Self>());
        let finding = raised.cloned().unwrap_or_else(|| Self::quoting(code, &failure.message));
        let figure = (code == Code::MachineLimit).then(|| failure.kind.to_string());
        let (thread, place) = (Some(failure.thread.clone()), failure.place.clone());
        let (thread, place) = if finding.is_omission { (None, None) } else { (thread, place) };
        let finding = Self { at: failure.at, figure, thread, place, ..finding };
        match failure.first_lock.and_then(own_place) {
            Some(place) => finding.origin_line(place, "the thread takes the lock"),
            None => finding,
        }
    }

    /// Creates a finding from a threading hazard that labsim noticed: a wait under a lock, or a missed notification.
    pub(crate) fn from_hazard(hazard: &Hazard) -> Self {
        let code =
            if hazard.kind == HazardKind::WaitUnderLock { Code::WaitUnderLock } else { Code::MissedNotification };
        let finding = Self { thread: Some(hazard.thread.clone()), ..Self::quoting(code, &hazard.message) };
        finding.on_node(hazard.node).place(Some(hazard.place))
    }

    /// Sets the server at fault, and its group, by looking up the simulator's `node` id.
    #[must_use]
    pub fn on_node(self, node: Option<NodeId>) -> Self {
        match node.and_then(|node| Topology::current().locate(node).map(|(group, id)| (group.name.clone(), id))) {
            Some((group, server)) => Self { group, node: Some(server), ..self },
            None => Self { node: node.map(|node| node.0), ..self },
        }
    }

    /// Returns the severity of the finding.
    pub fn class(&self) -> Class {
        self.registered_code.map_or(self.code.class(), CodeDefinition::class)
    }

    /// Returns the definition of the finding's code, for both built-in and registered codes.
    pub fn definition(&self) -> CodeDefinition {
        self.registered_code.unwrap_or_else(|| self.code.into())
    }

    /// Returns the id of the violated rule, for both built-in and registered rules.
    pub fn rule_id(&self) -> Option<RuleId> {
        self.rule.and_then(|rule| if rule == Rule::Registered { self.registered_rule } else { Some(rule.into()) })
    }

    /// Sets the rule that is violated.
    pub fn set_rule(&mut self, rule: Option<RuleId>) {
        self.rule = rule.map(RuleId::rule);
        self.registered_rule = rule.filter(|rule| rule.rule() == Rule::Registered);
    }

    /// Cites the events at these times as evidence, so that the report's story shows them. For a client call, pass its
    /// [`moment`](crate::Operation::moment). For other events, pass the time that [`narrate`](crate::narrate) returned.
    #[must_use]
    pub fn evidence(self, moments: impl IntoIterator<Item = Duration>) -> Self {
        Self { moments: moments.into_iter().collect(), ..self }
    }

    /// Specifies which fact is wrong. The report traces it back through the recorded run and marks the student's code
    /// that produced it. A watcher that reports a message as it is being sent does not need to call this.
    #[must_use]
    pub fn wrong(self, fact: WrongFact) -> Self {
        Self { wrong_fact: Some(Box::new(fact)), ..self }
    }

    /// Makes the report point to the event narrated at time `at`. The event must have a `place` field, and `label` says
    /// what happened there. If `at` is `None`, the report marks no source line, and shows `label` as its guess unless
    /// the finding already has a guess.
    #[must_use]
    pub fn origin(self, at: Option<Duration>, label: impl Into<String>) -> Self {
        Self { blame: Some(Box::new(Blame { at, place: None, label: label.into() })), ..self }
    }

    /// Marks the finding as a lack of progress: the test has been waiting without success since the time `since`.
    ///
    /// The message only has to say what the test waited for. The report examines the events since that time, shows what
    /// is blocked, repeating or silent, and marks a line of the student's code. If several nodes are stuck, it prefers
    /// the node set by [`on_node`](Self::on_node) and the nodes involved in the [`evidence`](Self::evidence).
    #[must_use]
    pub fn waited_since(self, since: Duration) -> Self {
        Self { waited_since: Some(since), ..self.by_omission() }
    }

    /// Sets the notes that are printed below the message, one per line.
    #[must_use]
    pub fn notes(self, notes: Vec<String>) -> Self {
        Self { notes, ..self }
    }

    /// Says what the student's code probably does wrong, such as `the clerk counts a promise twice`. A report labels
    /// this text as a guess. Do not make a guess that the run contradicts.
    #[must_use]
    pub fn guess(self, guess: impl Into<String>) -> Self {
        Self { guess: Some(guess.into()), ..self }
    }

    /// Sets the [guess](Self::guess) only if `supports` is true, meaning that the run provides evidence for it.
    #[must_use]
    pub fn guess_if(self, supports: bool, guess: impl Into<String>) -> Self {
        if supports { self.guess(guess) } else { self }
    }

    /// Blames the calling thread and the source line of its last critical section. Has no effect if the finding already
    /// has a location, or is about something that failed to happen or about the time of an election.
    #[must_use]
    pub fn located(self) -> Self {
        // The thread that requests a vote reveals when the election timer expired, but not which code set that timer.
        let is_about_timer = matches!(self.code, Code::ElectionTooEarly | Code::ElectionTooLate);
        if self.is_omission || is_about_timer || self.place.is_some() {
            return self;
        }
        let thread = Some(labsim::thread::current().name().to_owned());
        Self { thread, ..self }.place(labsim::sync::last_section())
    }

    /// Returns a key that is equal for all findings of the same bug.
    pub fn signature(&self) -> Signature {
        Signature {
            code: self.code,
            registered_code: self.registered_code,
            rule: self.rule_id(),
            place: self.place.clone(),
            figure: self.figure.clone(),
        }
    }
}

/// Builder methods that set a finding's fields, for the rule checks and for the tests of failure reports.
#[doc(hidden)]
impl Finding {
    /// Creates a finding about `server` at the time `at`.
    #[cold]
    pub fn of(code: Code, server: impl Into<u32>, at: Duration) -> Self {
        Self { node: Some(server.into()), at, ..Self::new(code) }
    }

    pub fn rule(self, rule: Rule) -> Self {
        Self { rule: Some(rule), ..self }
    }

    pub fn peer(self, peer: impl Into<u32>) -> Self {
        Self { peer: Some(peer.into()), ..self }
    }

    pub fn term(self, term: u64) -> Self {
        Self { term: Some(term), ..self }
    }

    pub fn index(self, index: u64) -> Self {
        Self { index: Some(index), ..self }
    }

    pub fn actual(self, actual: u64) -> Self {
        Self { actual: Some(actual), ..self }
    }

    pub fn expected(self, expected: u64) -> Self {
        Self { expected: Some(expected), ..self }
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

    /// Sets the source location at fault. A location inside the framework is left out, as it does not help a student.
    pub fn place(self, place: Option<&Location<'_>>) -> Self {
        Self { place: place.and_then(own_place), ..self }
    }

    /// Makes the report point to the source location `place`, which need not belong to a recorded event.
    pub fn origin_line(self, place: String, label: &str) -> Self {
        Self { blame: Some(Box::new(Blame { at: None, place: Some(place), label: label.to_owned() })), ..self }
    }

    /// Names the server that has missed an expectation, and what it last did on that matter.
    pub fn missed_by(self, server: u32, act: LastAct) -> Self {
        Self { node: Some(server), last_act: Some(Box::new(act)), ..self.by_omission() }
    }

    pub fn by_omission(self) -> Self {
        Self { is_omission: true, ..self }
    }
}

/// Formats a location for a report, unless it is inside the framework.
fn own_place(place: &Location<'_>) -> Option<String> {
    // Paths contain backslashes on Windows, but reports use slashes on every platform.
    (!layout::is_given(place.file())).then(|| place.to_string().replace('\\', "/"))
}
