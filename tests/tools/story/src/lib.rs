//! Explains a recorded run for reports and HTML pages. The explanation is a `Story`, which contains the steps that led
//! to the failure, two facts that contradict each other, and the state of each server.
//!
//! A [`Finding`] identifies what went wrong and which server, peer, term and index were involved. The finding's code
//! selects an *explainer*, a function that picks out the events that led to the failure. A story includes a hint about
//! the likely bug only if the recorded events support it.
//!
//! | File | Topic |
//! |---|---|
//! | [`events`] | Decoding, replaying and formatting events, and reading and writing event files |
//! | `explainers.rs` | The mapping from finding codes to explainers |
//! | `failed_run.rs`, `sentences.rs` | Shared helpers for finding and describing events |
//! | `wrong_commits.rs` | Entries that were committed prematurely |
//! | `log_failures.rs` | Logs that change incorrectly or conflict with each other |
//! | `role_failures.rs` | Invalid role changes, and requests that contradict their sender's state |
//! | `persistence_failures.rs` | State that was not saved in time or was lost in a restart |
//! | `thread_failures.rs` | Deadlocks, stuck threads and busy loops |
//! | `stale_replies.rs` | Replies to requests from an earlier term |
//! | `voting_failures.rs` | Double votes, leaders with too few votes, and two leaders in one term |
//! | `wrong_replies.rs` | Incorrect replies to another server's requests |
//! | `timed_out_waits.rs` | Tests that timed out while waiting |
//! | `blocked_calls.rs` | Calls to unknown methods, and handlers that never reply |
//! | `walk/`, `origin.rs` | Tracing an incorrect value back to the source line that produced it |
//! | `client_calls.rs` | How the servers handled a client call |
//! | `disputed_writes.rs` | The write whose value was returned by an incorrect read |
//! | `stuck_clerks.rs` | Clerks that fail to contact the leader |
//! | `narrated_events.rs` | Failures that span several server groups |
//! | `cited_calls.rs` | Calls and lost messages in services that do not use Raft |
//! | `snapshot_failures.rs` | Incorrect, undelivered or missing snapshots |
//! | `index_failures.rs` | Incorrect terms and indexes, and inconsistent server state |
//! | `ignored_terms.rs` | Messages that a server should not have ignored |
//! | `membership_failures.rs` | Violations of the rules for membership changes |
//! | `apply_failures.rs` | Commands that Raft delivered to a service incorrectly |
//! | `election_timer_failures.rs` | Election timers that expire too early, too late or never |
//! | `traffic_failures.rs` | Messages that were sent too often, too late or never |
//! | `custom_state_failures.rs` | Non-Raft state that is recorded as name-value pairs |
//! | `fallback_explainer.rs` | Any other failure, explained by its evidence and chain of causes |
//! | `needed_faults.rs` | The crashes, restarts, snapshots and lost replies that a failure depends on |
//! | `service_findings.rs` | Distinguishing service findings from Raft findings |
//! | `no_ops.rs` | No-op entries appended by a new leader |
//! | `highlights.rs` | Notable events in a passing run |
//! | `run_divergence.rs` | The point at which two runs diverge |
//! | `server_table.rs` | The table of server states |
//! | `fault_summary.rs` | Summaries of machine and network faults |
//! | `diagram_labels.rs` | Labels for the diagram on a run's HTML page |
//!
//! Boundary: This crate selects and describes events. It does not decide whether a run is correct, and it does not
//! parse a finding's message text.

/// Makes a closure that tests whether an event matches a pattern of [`RaftEvent`](crate::events::RaftEvent).
macro_rules! is {
    ($pattern:pat $(if $guard:expr)?) => {
        |event| matches!(event.what, $pattern $(if $guard)?)
    };
}

mod apply_failures;
mod blocked_calls;
mod blocked_locks;
mod cited_calls;
mod client_calls;
mod compat;
mod custom_state_failures;
mod diagram_labels;
mod disputed_writes;
mod election_timer_failures;
pub mod events;
mod explainers;
mod failed_run;
mod fallback_explainer;
mod fault_summary;
mod highlights;
mod ignored_terms;
mod index_failures;
mod log_failures;
mod membership_failures;
mod mistyped_calls;
mod narrated_events;
mod needed_faults;
mod no_ops;
mod origin;
mod persistence_failures;
mod role_failures;
mod run_divergence;
mod sentences;
mod server_table;
mod service_findings;
mod snapshot_failures;
mod stale_replies;
mod stalled_threads;
mod stuck_clerks;
#[cfg(test)]
mod tests;
mod thread_failures;
mod timed_out_waits;
mod traffic_failures;
mod voting_failures;
mod walk;
mod wrong_commits;
mod wrong_replies;

use std::time::Duration;

use labsim::record::{Event, Record};
use serde::{Deserialize, Serialize};

pub use self::diagram_labels::labelled;
use self::failed_run::FailedRun;
pub use self::fault_summary::{between_faults, repairs};
pub use self::origin::Origin;
pub use self::run_divergence::{diff, first_effect};
pub use self::service_findings::is_above_raft;
use self::walk::Walk;
use crate::events::event_descriptions::source_line;
use crate::events::{GroupRecord, Trace, TypedEvent};
use grading::check::{Code, Finding, Kind};

/// The largest number of steps that an explainer chooses. The faults that the run needs are added to them.
const STEPS_MAX: usize = 5;
/// The most characters of a panic's message that a headline shows.
const PANIC_CHARS_MAX: usize = 200;

/// A short explanation of a run: the steps that led to its failure, or its highlights if it passed.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Story {
    /// A summary of the run in one sentence, without times.
    pub headline: String,
    /// The wording of the rule that was violated.
    pub rule: Option<String>,
    /// A hint at the likely bug, if the recorded events support one.
    pub hint: Option<String>,
    /// Two statements that cannot both hold in a correct run, such as `S0 leads term 2` and `S1 leads term 2`. The list
    /// is empty if the failure has no such pair.
    pub facts: Vec<Fact>,
    /// How the two facts contradict each other.
    pub relation: Relation,
    /// The few events that led to the failure, in order, each described in a line of text. The last one breaks the
    /// rule.
    pub steps: Vec<Step>,
    /// If the failure is that something took too long, such as electing a leader: when the waiting began, in
    /// microseconds from the start of the run.
    pub since_us: Option<u64>,
    /// Extra lines that a report prints with the finding, such as the calls that are blocked, or the log of a server that
    /// panicked.
    pub beside: Vec<String>,
    /// The state of the servers at the failure: a heading, and a line for each.
    pub servers: Vec<String>,
    /// The last crashes and link faults before the failure, one per line. They are listed only for a timeout or another
    /// failure to make progress.
    pub faults: Vec<String>,
    /// A fixed name for the way in which the key-value service mishandled a client's call, such as `Twice` or
    /// `NotInLog`, if the events show one. The same bug gives the same name.
    pub mistake: Option<String>,
    /// For each thread in a deadlock, the lock that it holds and the lock that it wants next. The HTML page draws these
    /// in place of `facts`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lock_orders: Vec<LockOrder>,
    /// A fault or preemption that the failure depends on: the run passes if just this one is left out. Only a shrunk
    /// run has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub neighbour: Option<Step>,
    /// A deprecated copy of the headline. Only `tell` fills it in, as it does `events` and `count`.
    #[deprecated(note = "use `headline`")]
    #[serde(skip)]
    pub heading: String,
    /// A deprecated copy of the steps, as one line of text each.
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
    /// The event in words.
    pub text: String,
    /// The source line of the event, if it was recorded. For a change of state, it is where the critical section began.
    pub place: Option<String>,
}

impl Step {
    /// Returns the key for sorting steps. With closures, the sort algorithm would be compiled again at each call site.
    fn event_number(&self) -> u64 {
        self.event
    }
}

/// Creates one step of a run's explanation from an event and its description.
pub fn stepped(event: &Event, text: impl Into<String>) -> Step {
    Step { event: event.number, at: event.at, text: text.into(), place: event.text_of("place").map(source_line) }
}

impl Story {
    /// Builds the story of a recorded run: the events that led to `finding`, a failure or a warning, within the server
    /// group that it is about. Without a finding, the story lists the highlights of all groups, such as elections and
    /// crashes. `servers` is the number of servers that the test starts with.
    pub fn of_finding(record: &Record, servers: usize, finding: Option<&Finding>) -> Self {
        let Some(finding) = finding else {
            let of_group = |group: &GroupRecord<'_>| {
                let trace = Trace::new(&group.record);
                let mut chapters = highlights::chapters(&trace, group.servers());
                if group.layout.name.is_none() && !group.layout.is_raft {
                    chapters.extend(highlights::first_calls(&trace));
                }
                Self { steps: chapters, ..Self::default() }.in_group(group).steps
            };
            let mut steps: Vec<Step> = GroupRecord::all(record, servers).iter().flat_map(of_group).collect();
            steps.extend(narrated_events::highlights(record));
            steps.sort_by_key(Step::event_number);
            return Self { headline: "All checks passed".to_owned(), steps, ..Self::default() };
        };
        Self::with_origin(record, servers, finding).0
    }

    /// Builds the story of `finding` and finds its origin, as [`of_finding`](Self::of_finding) and [`Origin::of`] do.
    #[doc(hidden)]
    pub fn with_origin(record: &Record, servers: usize, finding: &Finding) -> (Self, Option<Origin>) {
        let trace = Trace::new(record);
        let walked = Walk::run(&trace, servers, finding);
        let mut story =
            narrated_events::cited(record, finding).unwrap_or_else(|| Self::of_its_group(record, servers, finding));
        let is_traced = !walked.steps.is_empty();
        story.add_steps(walked.steps);
        needed_faults::add(&mut story.steps, &trace, servers, finding, is_traced);
        story.hint = story.hint.or(walked.hint);
        story.beside.extend(walked.notes);
        story.beside.extend(blocked_calls::describe(&trace, finding));
        (story, walked.origin)
    }

    /// Inserts the steps of a walk. A long walk keeps its two ends, because the hops between them only pass the value on.
    fn add_steps(&mut self, steps: Vec<Step>) {
        for step in at_most(steps) {
            self.steps.retain(|known| known.event != step.event);
            let position = self.steps.iter().position(|known| known.event > step.event);
            self.steps.insert(position.unwrap_or(self.steps.len()), step);
        }
    }

    /// Explains a finding by the events of the server group that it is about.
    fn of_its_group(record: &Record, servers: usize, finding: &Finding) -> Self {
        let (group, mut local) = (GroupRecord::of_finding(record, servers, finding), finding.clone());
        if local.group.take() != group.layout.name {
            local.node = None; // It is a client.
        }
        let mut story = Self::of_group(&group, &local).in_group(&group);
        if let Some(name) = finding.group.as_ref().filter(|_| finding.code != Code::Registered) {
            story.headline = format!("Group {name}: {}", story.headline);
        }
        story
    }

    /// Adapts a story about one server group to a run with several groups. It prefixes each line with the group's name,
    /// and converts the group's server numbers to the run's node numbers.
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
        story.rule = rule_of(finding);
        story.hint = story.hint.or_else(|| persistence_failures::shown_at_restart(&failed));
        no_ops::mention(&mut story, &failed);
        story.since_us = story.since_us.or_else(|| micros(finding.waited_since?));
        let is_late = finding.waited_since.is_some() || matches!(finding.kind, Kind::Liveness | Kind::Stuck);
        story.servers = server_table::table(&failed, is_late);
        if is_late {
            story.faults = fault_summary::last_faults(&trace, failed.before, group);
            // One fault is a step already.
            if story.faults.len() == 1 {
                story.faults.clear();
            }
        }
        story
    }
}

fn rule_of(finding: &Finding) -> Option<String> {
    finding.rule_id()?.statement()
}

fn step(event: &TypedEvent<'_>, text: impl Into<String>) -> Step {
    stepped(event.raw, text)
}

fn micros(moment: Duration) -> Option<u64> {
    moment.as_micros().try_into().ok()
}

/// Returns the headline of a finding with a capital first letter. For a panic, and for a use of the machine, it is the
/// shortened message.
fn headline(finding: &Finding) -> String {
    let is_quoted = finding.code == Code::Panic || finding.code == Code::OutsideWorld && finding.quoted.is_some();
    let text = if is_quoted { shortened(&finding.sentence(), PANIC_CHARS_MAX) } else { finding.headline() };
    if text.split(' ').next().is_some_and(|word| word.contains("/S")) {
        return text; // It begins with the name of a server.
    }
    let mut chars = text.chars();
    let first: String = chars.next().into_iter().flat_map(char::to_uppercase).collect();
    first + chars.as_str()
}

/// Truncates a text to `chars_max` characters, and ends it with `..` if it was cut.
fn shortened(text: &str, chars_max: usize) -> String {
    if text.chars().count() <= chars_max {
        return text.to_owned();
    }
    text.chars().take(chars_max - 2).chain("..".chars()).collect()
}

/// Sorts the steps of an explanation, and limits them to `STEPS_MAX` by keeping the first two and the last ones.
fn at_most(mut steps: Vec<Step>) -> Vec<Step> {
    steps.sort_by_key(|step| (step.event, step.at));
    steps.dedup();
    if steps.len() > STEPS_MAX {
        steps.drain(2..steps.len() + 2 - STEPS_MAX);
    }
    steps
}
