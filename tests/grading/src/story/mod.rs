//! What happened in a run, for a reader: the steps to a failure, two facts that contradict each other, and the servers
//! at that moment. A report prints it, and a page shows it.
//!
//! | file | has |
//! |---|---|
//! | `rules.rs` | for each rule, the functions that find its steps |
//! | `failed.rs`, `sentences.rs` | what those have in common: questions to the record, and events in words |
//! | `entries.rs` | the steps to an entry that is committed without the right to |
//! | `logs.rs` | a log that changes wrongly, or differs from another one |
//! | `roles.rs` | a wrong change of role, and a request that does not fit its sender |
//! | `disks.rs` | a promise that is not on disk, or is forgotten |
//! | `threads.rs` | locks, and threads that wait in vain or never |
//! | `progress.rs` | an entry that does not get to a follower |
//! | `answers.rs` | those to an answer that comes too late |
//! | `votes.rs` | a second vote, a leader with too few votes, two leaders of one term |
//! | `requests.rs` | a request that was answered wrongly |
//! | `elections.rs` | those of a wait for a leader |
//! | `calls.rs` | how the servers handled a client's call |
//! | `snapshots.rs` | what a server did with its snapshots |
//! | `indexes.rs` | how a leader's index for a peer changed, and impossible states |
//! | `terms.rs` | a message that a server should have followed |
//! | `applied.rs` | what a service has received from Raft |
//! | `timers.rs` | how an election timer was set |
//! | `traffic.rs` | the messages that were sent, how many bytes, and on which occasion |
//! | `causes.rs` | the steps to any other failure: its evidence, and back along the causes |
//! | `chapters.rs` | what there is to see in a run that passed |
//! | `contacts.rs` | the last message that each server received and refused, and how elections went |
//! | `diff.rs` | where two runs part |
//! | `table.rs` | the state of each server |
//! | `faults.rs` | faults of machines and links |
//!
//! Boundary: chooses events, and says what they are. Each sentence is said only if the record shows it.

mod answers;
mod applied;
mod calls;
mod causes;
mod chapters;
mod contacts;
mod diff;
mod disks;
mod elections;
mod entries;
mod failed;
mod faults;
mod indexes;
mod logs;
mod members;
mod progress;
mod requests;
mod roles;
mod rules;
mod sentences;
mod snapshots;
mod table;
mod terms;
#[cfg(test)]
mod tests;
mod threads;
mod timers;
mod traffic;
mod votes;

use std::time::Duration;

use labsim::record::{Event, Record};
use serde::{Deserialize, Serialize};

pub use self::diff::{diff, first_effect};
use self::failed::Failed;
pub use self::faults::{between_faults, repairs};
use self::stepped as step;
use crate::check::{Broken, Finding, Kind, often, says};
use crate::events::words::{seconds, source_line};

/// The most steps to a failure.
const STEPS_MAX: usize = 5;
/// The longest headline that is taken from a message.
const HEADLINE_CHARS_MAX: usize = 130;
/// A longer headline loses its explanation, if it has one.
const CLAUSE_CHARS_MAX: usize = 110;

/// What happened, in short.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Story {
    /// One sentence, without times.
    pub headline: String,
    /// The sentence of the broken rule.
    pub rule: Option<String>,
    /// What is usually wrong in the program, or what this failure says of it.
    pub hint: Option<String>,
    /// Two facts that must not both be true; or none.
    pub facts: Vec<Fact>,
    /// How they contradict each other.
    pub relation: Relation,
    /// In order; the last one breaks the rule.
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
    /// The decision without which the run passes, if it was made smaller.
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
    /// They differ, and should be the same.
    #[default]
    Differs,
    /// They are the same, and should differ.
    Same,
}

/// One side of a contradiction.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Fact {
    /// The event that shows it.
    pub event: u64,
    /// The server whose state shows it.
    pub server: u64,
    /// The part of its state.
    pub field: Field,
    /// The index of the entry.
    pub index: Option<u64>,
    /// In words.
    pub text: String,
}

/// A part of a server's state.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Field {
    /// Its role in its term.
    Role,
    /// Its vote.
    Vote,
    /// An entry of its log.
    Entry,
    /// No single field.
    Message,
}

/// An event, and what it means.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Step {
    /// Its number in the record.
    pub event: u64,
    /// When it happened.
    pub at: Duration,
    /// In words.
    pub text: String,
    /// The source line, if the record has it; of a change of state, where its critical section began.
    pub place: Option<String>,
}

/// A step at an event.
pub fn stepped(event: &Event, text: impl Into<String>) -> Step {
    Step { event: event.number, at: event.at, text: text.into(), place: event.text_of("place").map(source_line) }
}

impl Story {
    /// The story of a failed run.
    #[deprecated(note = "use `Story::of`")]
    #[allow(deprecated, reason = "its callers read those fields")]
    pub fn tell(record: &Record, servers: usize, broken: &Broken) -> Self {
        let story = Self::of(record, servers, Some(broken));
        Self {
            heading: story.headline.clone(),
            events: story.steps.iter().map(|step| format!("{} {}", seconds(step.at), step.text)).collect(),
            count: record.events.last().map_or(0, |event| event.number),
            ..story
        }
    }

    /// The story of a recorded run with this number of servers, which has ended with this finding or has passed.
    pub fn of_finding(record: &Record, servers: usize, finding: Option<&Finding>) -> Self {
        Self::of(record, servers, finding.map(Broken::from).as_ref())
    }

    /// The story of a recorded run with this number of servers.
    pub fn of(record: &Record, servers: usize, broken: Option<&Broken>) -> Self {
        let Some(broken) = broken else {
            return Self {
                headline: "Every promise held".to_owned(),
                steps: chapters::chapters(record, servers),
                ..Self::default()
            };
        };
        let Some(failed) = Failed::new(record, servers, broken) else {
            return Self { headline: headline(broken), ..Self::default() };
        };
        let mut story = rules::outline(&failed);
        if story.headline.is_empty() {
            story.headline = headline(broken);
        }
        story.rule = broken.rule.map(says).filter(|sentence| !sentence.is_empty()).map(str::to_owned);
        story.hint = story.hint.or_else(|| often(broken.rule?));
        story.since_us = story.since_us.or_else(|| u64::try_from(broken.waited_since?.as_micros()).ok());
        let is_late = broken.waited_since.is_some() || matches!(broken.kind, Kind::Liveness | Kind::Stuck);
        story.servers = table::table(&failed, is_late);
        if is_late {
            story.faults = faults::last_faults(record, failed.before, servers);
            // One fault is a step already.
            if story.faults.len() == 1 {
                story.faults.clear();
            }
        }
        story
    }
}

/// The server that a message names right after these words.
fn named(message: &str, words: &str) -> Option<u64> {
    number_after(message, &format!("{words}S"))
}

/// The number right after these words.
fn number_after(message: &str, words: &str) -> Option<u64> {
    let (_, rest) = message.split_once(words)?;
    rest.split(|other: char| !other.is_ascii_digit()).next()?.parse().ok()
}

/// The first clause of a message, without its times.
fn headline(broken: &Broken) -> String {
    let line = broken.message.lines().next().unwrap_or_default();
    let is_name = |word: &str| word.eq_ignore_ascii_case(broken.kind.name());
    let line = line.split_once(": ").filter(|(first, _)| is_name(first)).map_or(line, |(_, rest)| rest);
    let clause = line.split("; ").next().and_then(|clause| clause.split(", taken at ").next()).unwrap_or(line);
    let whole = without_times(clause);
    // What follows a colon explains it, and a step has the place in the source.
    let is_long = whole.chars().count() > CLAUSE_CHARS_MAX;
    let text =
        whole.split_once(": ").or(whole.split_once(", at ")).filter(|_| is_long).map_or(&*whole, |(text, _)| text);
    let mut chars = text.chars();
    let first: String = chars.next().into_iter().flat_map(char::to_uppercase).collect();
    shortened(&(first + chars.as_str()), HEADLINE_CHARS_MAX)
}

/// A text without its `at 3.153s`.
fn without_times(text: &str) -> String {
    let mut words: Vec<String> = Vec::new();
    for word in text.split(' ') {
        let time = word.trim_end_matches([',', ':']);
        let is_time = time.strip_suffix('s').is_some_and(|time| time.parse::<f64>().is_ok());
        if is_time && words.last().is_some_and(|last| last == "at") {
            words.pop();
            // What the time ended with is the end of the word before it.
            let last = words.last_mut().filter(|last| !last.ends_with([',', ':']));
            last.into_iter().for_each(|last| last.push_str(&word[time.len()..]));
        } else {
            words.push(word.to_owned());
        }
    }
    words.join(" ").trim_end_matches([',', ':']).to_owned()
}

/// The beginning of a text, if it is longer than this.
fn shortened(text: &str, chars_max: usize) -> String {
    if text.chars().count() <= chars_max {
        return text.to_owned();
    }
    text.chars().take(chars_max - 2).chain("..".chars()).collect()
}

/// Of more steps than there may be, the first two and the last ones.
fn at_most(mut steps: Vec<Step>) -> Vec<Step> {
    steps.sort_by_key(|step| (step.event, step.at));
    steps.dedup();
    if steps.len() > STEPS_MAX {
        steps.drain(2..steps.len() + 2 - STEPS_MAX);
    }
    steps
}
