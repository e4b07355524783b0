//! Defines `Story` and its parts, which reports print and recorded runs store.

use std::time::Duration;

use labsim::record::Event;
use raft_interface::ServerId;
use serde::{Deserialize, Serialize};

use crate::events::TypedEvent;
use crate::events::descriptions::source_line;

/// A short explanation of a run: the steps that led to its failure, or its highlights if it passed.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Story {
    /// A summary of the run in one sentence, without times.
    pub headline: String,
    /// The wording of the rule that was violated.
    pub rule: Option<String>,
    /// A guess at what the student's code does wrong. Every other field states only what happened in the run.
    pub hint: Option<String>,
    /// Two statements that cannot both hold in a correct run, such as `S0 leads term 2` and `S1 leads term 2`. The list
    /// is empty if the failure has no such pair.
    pub facts: Vec<Fact>,
    /// How the two facts contradict each other.
    pub relation: Relation,
    /// The few events that led to the failure, in order, each described in a line of text. The last one breaks the
    /// rule.
    pub steps: Vec<Step>,
    /// If the failure is that something took too long, such as electing a leader, this is the time at which the wait
    /// began, in microseconds from the start of the run.
    pub since_us: Option<u64>,
    /// Extra lines that a report prints with the finding, such as a call of an unknown method, or the log of a server
    /// that panicked.
    pub beside: Vec<String>,
    /// A table of the servers' states at the failure, as a heading line followed by one line per server.
    pub servers: Vec<String>,
    /// The last crashes and link faults before the failure, one per line. They are listed only for a timeout or another
    /// failure to make progress.
    pub faults: Vec<String>,
    /// A fixed name for the way in which the key-value service mishandled a client's call, such as `Twice` or
    /// `NotInLog`, if the events show one. The same bug always gets the same name.
    pub mistake: Option<String>,
    /// For each thread in a deadlock, the lock that it holds and the lock that it wants next. The HTML page draws these
    /// in place of `facts`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lock_orders: Vec<LockOrder>,
    /// A fault or preemption that the failure depends on: the run passes if just this one is left out. Only a shrunk
    /// run has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub neighbour: Option<Step>,
}

/// The order in which a thread takes two locks.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct LockOrder {
    /// The name of the thread.
    pub thread: String,
    /// The lock that the thread holds, and the lock that it then tries to take.
    pub locks: [NamedLock; 2],
}

/// A lock in the explanation of a deadlock.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct NamedLock {
    /// The label of the lock: `lock A`, `lock B`, and so on.
    pub name: String,
    /// The source line at which the thread takes the lock.
    pub place: String,
}

/// Why the two facts of a story show a failure: they differ although they should be the same, or the reverse.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Relation {
    /// The facts differ, and should be the same.
    #[default]
    Differs,
    /// The facts are the same, and should differ.
    Same,
}

/// One of the two contradictory facts that the explanation of a failure shows.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Fact {
    /// The event that shows the fact.
    pub event: u64,
    /// The node number of the server whose state shows the fact.
    pub server: u64,
    /// The part of the server's state that the fact is about.
    pub field: Field,
    /// The index of the log entry that this fact is about, or `None` if it is not about an entry.
    pub index: Option<u64>,
    /// The text of this fact as a report shows it, such as `S0 leads term 2`.
    pub text: String,
}

/// A part of a server's state.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Field {
    /// The server's role in its term.
    Role,
    /// The server's vote.
    Vote,
    /// An entry of the server's log.
    Entry,
    /// The fact is about a message, or about no single part of the server's state.
    Message,
}

/// One step in the explanation of a run: a recorded event with its description.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Step {
    /// The number of the event in the record.
    pub event: u64,
    /// When the event happened.
    pub at: Duration,
    /// The description of the event.
    pub text: String,
    /// The source line of the event, if it was recorded. For a change of state, it is where the critical section began.
    pub place: Option<String>,
}

impl Step {
    /// Returns the key for sorting steps. Sharing this function avoids compiling the sort again for each closure.
    pub(crate) fn event_number(&self) -> u64 {
        self.event
    }
}

/// Creates one step of a run's explanation from an event and its description.
pub fn stepped(event: &Event, text: impl Into<String>) -> Step {
    step(&TypedEvent::decode(event), text)
}

pub(crate) fn step(event: &TypedEvent<'_>, text: impl Into<String>) -> Step {
    Step { event: event.number, at: event.at, text: text.into(), place: event.place().map(source_line) }
}

impl Fact {
    pub(crate) fn about(server: ServerId, event: &TypedEvent<'_>, field: Field, text: String) -> Self {
        Self { event: event.number, server: server.0.into(), field, index: None, text }
    }
}
