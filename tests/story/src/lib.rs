//! What happened in a run, for a reader: the steps to a failure, two facts that contradict each other, and the servers
//! at that moment. A report prints it, and a page shows it.
//!
//! | file | has |
//! |---|---|
//! | [`events`] | the events of a record as types, as states and as lines; the record as a file |
//! | `explainers.rs` | for each code, the functions that find its steps |
//! | `failed.rs`, `sentences.rs` | what those functions have in common: searches in the record, and events in words |
//! | `entries.rs` | an entry that is committed without the right to |
//! | `logs.rs` | a log that changes wrongly, or differs from another log |
//! | `roles.rs` | a wrong change of role, and a request that does not fit its sender |
//! | `disks.rs` | a promise that is not on disk, or is forgotten |
//! | `threads.rs` | locks, and threads that wait in vain or never |
//! | `answers.rs` | a reply that comes too late |
//! | `votes.rs` | a second vote, a leader with too few votes, two leaders of one term |
//! | `requests.rs` | a request that was answered wrongly |
//! | `waits.rs` | a test that has waited in vain |
//! | `calls.rs` | how the servers handled a client's call |
//! | `snapshots.rs` | what a server did with its snapshots |
//! | `indexes.rs` | how a term or an index changed, and impossible states |
//! | `terms.rs` | a message that a server should have followed |
//! | `members.rs` | the configurations that a server had |
//! | `applied.rs` | what a service has received from Raft |
//! | `timers.rs` | how an election timer was set |
//! | `traffic.rs` | messages that were sent too often, too late or never |
//! | `values.rs` | a state that is not Raft's, as names and values |
//! | `causes.rs` | the steps to any other failure: its evidence, and back along the causes |
//! | `chapters.rs` | what there is to see in a run that passed |
//! | `diff.rs` | where two runs part |
//! | `table.rs` | the state of each server |
//! | `faults.rs` | faults of machines and links |
//! | `labels.rs` | the words in a page's picture |
//!
//! A [`Finding`] says what is wrong, and of which server, peer, term and index. Its code chooses the story, which adds the
//! events that led there. A story has a hint only if the record shows the hint's condition.
//!
//! Boundary: chooses events, and says what they are. Judges nothing, and reads no sentence.

/// A predicate that holds for the events that match a pattern of [`RaftEvent`](crate::events::RaftEvent).
macro_rules! is {
    ($pattern:pat $(if $guard:expr)?) => {
        |event| matches!(event.what, $pattern $(if $guard)?)
    };
}

mod answers;
mod applied;
mod calls;
mod causes;
mod chapters;
mod compat;
mod diff;
mod disks;
mod entries;
pub mod events;
mod explainers;
mod failed;
mod faults;
mod indexes;
mod labels;
mod logs;
mod members;
mod requests;
mod roles;
mod sentences;
mod snapshots;
mod table;
mod terms;
#[cfg(test)]
mod tests;
mod threads;
mod timers;
mod traffic;
mod values;
mod votes;
mod waits;

use std::time::Duration;

use labsim::record::{Event, Record};
use serde::{Deserialize, Serialize};

pub use self::diff::{diff, first_effect};
use self::failed::FailedRun;
pub use self::faults::{between_faults, repairs};
pub use self::labels::labelled;
use crate::events::format::source_line;
use crate::events::{GroupRecord, Trace, TypedEvent};
use grading::check::{Code, Finding, Kind, says};

/// The most steps to a failure.
const STEPS_MAX: usize = 5;
/// How much of a panic's message is a headline.
const PANIC_CHARS_MAX: usize = 200;

/// What happened, in short.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Story {
    /// One sentence, without times.
    pub headline: String,
    /// The sentence of the violated rule.
    pub rule: Option<String>,
    /// What this failure says of the program, if the record shows it.
    pub hint: Option<String>,
    /// Two facts that must not both be true; or none.
    pub facts: Vec<Fact>,
    /// How the two facts contradict each other.
    pub relation: Relation,
    /// The steps in order. The last step violates the rule.
    pub steps: Vec<Step>,
    /// When a failure that lasts began, in microseconds.
    pub since_us: Option<u64>,
    /// Further facts about the server that has panicked, one per line.
    pub beside: Vec<String>,
    /// The state of the servers at the failure: a heading, and a line for each.
    pub servers: Vec<String>,
    /// The last faults of machines and links, one per line; only if something did not happen in time.
    pub faults: Vec<String>,
    /// The mistake of a service, if it is visible: the same bug gives the same text.
    pub mistake: Option<String>,
    /// The threads of a deadlock; a page draws them in place of the facts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lock_orders: Vec<LockOrder>,
    /// The decision without which the run passes, if the run was shrunk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub neighbour: Option<Step>,
    /// The headline. Only `tell` fills this field and the next two.
    #[deprecated(note = "use `headline`")]
    #[serde(skip)]
    pub heading: String,
    /// The steps, one per line.
    #[deprecated(note = "use `steps`")]
    #[serde(skip)]
    pub events: Vec<String>,
    /// The number of events of the run.
    #[deprecated(note = "use the record")]
    #[serde(skip)]
    pub count: u64,
}

/// The order in which a thread takes two locks.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct LockOrder {
    /// The name of the thread.
    pub thread: String,
    /// The lock that it holds, and the one that it takes then.
    pub locks: [NamedLock; 2],
}

/// A lock in a story.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct NamedLock {
    /// `lock A`, `lock B`, and so on.
    pub name: String,
    /// The source line that takes it.
    pub place: String,
}

/// How two facts contradict each other.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Relation {
    /// The facts differ, and should be the same.
    #[default]
    Differs,
    /// The facts are the same, and should differ.
    Same,
}

/// One side of a contradiction.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Fact {
    /// The event that shows the fact.
    pub event: u64,
    /// The node of the server whose state shows the fact.
    pub server: u64,
    /// The part of the server's state.
    pub field: Field,
    /// The index of the entry.
    pub index: Option<u64>,
    /// The fact in words.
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
    /// No single field.
    Message,
}

/// An event, and what it means.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Step {
    /// The number of the event in the record.
    pub event: u64,
    /// When the event happened.
    pub at: Duration,
    /// The event in words.
    pub text: String,
    /// The source line, if the record has it; of a change of state, where its critical section began.
    pub place: Option<String>,
}

/// A step at an event.
pub fn stepped(event: &Event, text: impl Into<String>) -> Step {
    Step { event: event.number, at: event.at, text: text.into(), place: event.text_of("place").map(source_line) }
}

impl Story {
    /// The story of a recorded run whose setup has this number of servers, up to a finding or one of its warnings. It is
    /// told of the group that the finding is about. Without a finding, it has the chapters of all groups.
    pub fn of_finding(record: &Record, servers: usize, finding: Option<&Finding>) -> Self {
        let Some(finding) = finding else {
            let of_group = |group: &GroupRecord<'_>| {
                let chapters = chapters::chapters(&Trace::new(&group.record), group.servers());
                Self { steps: chapters, ..Self::default() }.in_group(group).steps
            };
            let mut steps: Vec<Step> = GroupRecord::all(record, servers).iter().flat_map(of_group).collect();
            steps.sort_by_key(|step| step.event);
            return Self { headline: "Every promise held".to_owned(), steps, ..Self::default() };
        };
        let (group, mut local) = (GroupRecord::of_finding(record, servers, finding), finding.clone());
        if local.group.take() != group.layout.name {
            local.node = None; // It is a client.
        }
        let mut story = Self::of_group(&group, &local).in_group(&group);
        if let Some(name) = &finding.group {
            story.headline = format!("Group {name}: {}", story.headline);
        }
        story
    }

    /// Turns a story of one group's record into a story of the whole record.
    fn in_group(mut self, group: &GroupRecord<'_>) -> Self {
        self.steps.iter_mut().for_each(|step| step.text = group.named(&step.text));
        self.beside.iter_mut().for_each(|line| *line = group.named(line));
        self.facts.iter_mut().for_each(|fact| fact.server += u64::from(group.layout.first));
        self
    }

    fn of_group(group: &GroupRecord<'_>, finding: &Finding) -> Self {
        let trace = Trace::new(&group.record);
        let Some(failed) = FailedRun::new(&trace, &group.layout, finding) else {
            return Self { headline: headline(finding), ..Self::default() };
        };
        let mut story = explainers::explain(&failed);
        if story.headline.is_empty() {
            story.headline = headline(finding);
        }
        story.rule = finding.rule.map(|rule| says(rule.id())).filter(|rule| !rule.is_empty()).map(str::to_owned);
        story.since_us = story.since_us.or_else(|| micros(finding.waited_since?));
        let is_late = finding.waited_since.is_some() || matches!(finding.kind, Kind::Liveness | Kind::Stuck);
        story.servers = table::table(&failed, is_late);
        if is_late {
            story.faults = faults::last_faults(&trace, failed.before, group);
            // One fault is a step already.
            if story.faults.len() == 1 {
                story.faults.clear();
            }
        }
        story
    }
}

fn step(event: &TypedEvent<'_>, text: impl Into<String>) -> Step {
    stepped(event.raw, text)
}

fn micros(moment: Duration) -> Option<u64> {
    moment.as_micros().try_into().ok()
}

/// The headline of a finding, as a sentence of its own.
fn headline(finding: &Finding) -> String {
    let text =
        if finding.code == Code::Panic { shortened(&finding.sentence(), PANIC_CHARS_MAX) } else { finding.headline() };
    let mut chars = text.chars();
    let first: String = chars.next().into_iter().flat_map(char::to_uppercase).collect();
    first + chars.as_str()
}

/// The beginning of a text, if it is longer than this.
fn shortened(text: &str, chars_max: usize) -> String {
    if text.chars().count() <= chars_max {
        return text.to_owned();
    }
    text.chars().take(chars_max - 2).chain("..".chars()).collect()
}

/// Sorts steps. If there are too many, keeps the first two and the last ones.
fn at_most(mut steps: Vec<Step>) -> Vec<Step> {
    steps.sort_by_key(|step| (step.event, step.at));
    steps.dedup();
    if steps.len() > STEPS_MAX {
        steps.drain(2..steps.len() + 2 - STEPS_MAX);
    }
    steps
}
