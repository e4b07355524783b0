//! Explains how the servers handled a client call: which server appended it, what happened to its log entry, and what
//! reply was sent.
//!
//! This module examines the service's messages and the Raft log, while `walk` traces the service's state. Each log
//! entry is attributed to the request that caused it to be appended.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use raft_interface::{EntryId, Index, RoleName, ServerId, Term};

use super::failed_run::{Event, fact};
use super::{Fact, FailedRun, Field, STEPS_MAX, Step, Story, at_most, shortened, step};
use crate::events::RaftEvent::{self, Append, Applied, Boot, Crash, Invoke, Role, Snapshot, State};
use crate::events::call_results;
use crate::events::event_descriptions::{seconds, short};
use crate::events::{Body, ClientCall, Message, TypedEvent};
use grading::check::{Code, Rule};

/// The most client calls that the explanation of a failure shows.
const CALLS_SHOWN: usize = 2;
/// How many attempts of a client's call are shown: the first ones and the last one.
const TRIES_SHOWN: usize = 3;
/// The number of characters after which the text of a server's reply is truncated.
const ANSWER_CHARS_MAX: usize = 40;
/// The number of characters after which the text of a client's call is truncated.
const CALL_CHARS_MAX: usize = 50;
/// The longest time after a call at which its first log entry still counts as simultaneous.
const SAME_MOMENT: Duration = Duration::from_millis(10);

/// A client's call and how the servers handled it, reconstructed from the recorded events.
#[derive(Debug)]
pub(super) struct Served<'a> {
    pub(super) invoke: Event<'a>,
    pub(super) client: u64,
    pub(super) what: String,
    /// The event at which the call returned to the client, if it did.
    result: Option<Event<'a>>,
    tries: Vec<Try<'a>>,
    has_equal_attempts: bool,
    /// The event number of the reply that the client accepted, if any.
    accepted: Option<u64>,
    /// The snapshots that servers have installed, or have started from, since the call began.
    restored: Vec<Restored<'a>>,
    /// The log entries that stale requests of this client have created since this call began, each with its append
    /// event and its index. Those requests belong to earlier calls, and the network delayed them.
    late_copies: Vec<(Event<'a>, Index)>,
}

/// One request of a client's call that has reached a server. Retries and duplicates give a call several of these.
#[derive(Debug)]
struct Try<'a> {
    arrival: Event<'a>,
    server: ServerId,
    /// The event in which the server appended the request to its log, and the id of the new entry.
    entry: Option<(Event<'a>, EntryId)>,
    /// The event in which the request's log entry was overwritten, and the term of the new entry.
    replaced: Option<(Event<'a>, Term)>,
    /// The event in which the server stopped leading before it replied, if it did.
    deposed: Option<Event<'a>>,
    crashed: Option<Event<'a>>,
    /// The reply, and the last applied index of its server at that time.
    answer: Option<(Event<'a>, Index)>,
}

/// The event in which a server installs a snapshot or restarts from one, and the snapshot's last index.
type Restored<'a> = (Event<'a>, Index);

/// The server that sent a client the wrong reply, and the event in which it sent it.
type Reader<'a> = Option<(ServerId, Event<'a>)>;

/// The kind of bug that the recorded events show in the handling of a call. The same bug gives the same kind.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Verdict {
    /// The server replied to the call although the call's log entry had been overwritten.
    Replaced,
    /// The call was appended to the log twice, with a delayed duplicate of the same client's earlier call between the
    /// two entries. That duplicate may have reset the service's duplicate detection.
    TwiceAroundLateCopy,
    /// The call was appended to the log twice, and the server that gave the wrong reply had loaded a snapshot that ends
    /// between the two entries. The snapshot may lack the state for duplicate detection.
    TwiceBesideSnapshot,
    /// The log has two entries for the same client call.
    Twice,
    /// The call was answered, but the log has no entry for it.
    NotInLog,
}

/// The importance of a step in an explanation, from low to high. If there are too many steps, the least important go
/// first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Weight {
    PlainAnswer,
    Other,
    Entry,
    Bug,
    Call,
}

/// Explains a failure by how the servers handled the client calls that the finding cites. Returns `None` if it cites
/// none.
pub(super) fn calls(failed: &FailedRun<'_>) -> Option<Story> {
    let finding = failed.finding;
    let invokes = failed.before.iter().filter(|event| finding.moments.contains(&event.at));
    let mut calls = Vec::from_iter(invokes.filter_map(|invoke| Served::find(failed, invoke)).take(CALLS_SHOWN));
    // The call with the wrong answer is cited first, and goes last, even if the other call began later.
    if finding.code == Code::NotLinearizable {
        calls.sort_by_key(|call| finding.moments.first() == Some(&call.invoke.at));
    }
    let reader = calls.last()?.accepted_reply();
    // A call may be in the log twice. Only a client's answer shows that it was executed twice.
    let is_doubled = finding.rule == Some(Rule::ExactlyOnce);
    let is_shown = |verdict: &Verdict| is_doubled || matches!(verdict, Verdict::Replaced | Verdict::NotInLog);
    let verdict = calls.iter().filter_map(|call| call.verdict(reader)).filter(is_shown).min();
    let wrong = calls.iter().find(|call| call.verdict(reader) == verdict);
    let hint = match verdict {
        Some(Verdict::TwiceAroundLateCopy) if wrong.is_some_and(|call| call.has_equal_attempts) => Some(
            "a delayed duplicate of the client's earlier call was logged between this call's two entries; an old \
             duplicate must not overwrite the service's record of newer calls",
        ),
        _ if finding.waited_since.is_some() && calls.iter().any(Served::is_left_waiting) => Some(
            "a server appended the call, lost leadership and never replied; the handler must return when \
             leadership is lost or after a timeout",
        ),
        _ => None,
    };
    let headline = match verdict {
        Some(Verdict::Replaced) => "A call is answered even though its entry was replaced",
        _ if is_doubled => "A client call is executed twice",
        _ if finding.code == Code::NotLinearizable => "The clients' calls are not linearizable",
        _ => "",
    };
    let mut story = Story {
        headline: headline.to_owned(),
        hint: hint.map(str::to_owned),
        steps: merged(&calls, |call| call.describe(failed, verdict)),
        facts: wrong.and_then(|call| call.facts(verdict?)).unwrap_or_default(),
        mistake: verdict.map(|verdict| format!("{verdict:?}")),
        ..Story::default()
    };
    if let ([write, read], Some((_, reply))) = (&calls[..], reader) {
        if !is_doubled {
            old_answer(&mut story, failed, write, read);
        }
        // The leader may have changed in between.
        let between = write.invoke.number..reply.number;
        let won = failed.before.iter().rfind(|event| between.contains(&event.number) && event.won_term().is_some());
        if story.steps.len() < STEPS_MAX {
            story.steps.extend(won.and_then(|won| failed.described(won)));
        }
    }
    story.steps = at_most(story.steps);
    Some(story)
}

/// Explains a failure by how the servers handled the client call that took longest.
pub(super) fn slowest(failed: &FailedRun<'_>) -> Option<Story> {
    let took = |result: Event<'_>| {
        let RaftEvent::Result { invoke } = result.what else { return None };
        Some((result.at.saturating_sub(failed.trace.event(invoke)?.at), invoke))
    };
    let (took, invoke) = failed.before.iter().filter_map(took).max()?;
    let call = Served::find(failed, failed.trace.event(invoke)?)?;
    let result = step(
        call.result?,
        format!("client {} gets its reply after {} ms; no call took longer", call.client, took.as_millis()),
    );
    Some(failed.story(call.describe(failed, None).into_iter().map(|(_, step)| Some(step)).chain([Some(result)])))
}

/// Merges the story lines of several client calls in time order, and drops the least important until at most
/// `STEPS_MAX` remain. The line that introduces each call is kept, and so is the last line.
fn merged(calls: &[Served<'_>], describe: impl Fn(&Served<'_>) -> Vec<(Weight, Step)>) -> Vec<Step> {
    let of_call = |(call, served)| describe(served).into_iter().map(move |(weight, step)| (call, weight, step));
    let mut all: Vec<(usize, Weight, Step)> = calls.iter().enumerate().flat_map(of_call).collect();
    all.sort_by_key(|(.., step)| step.event);
    while all.len() > STEPS_MAX {
        all.remove((0..all.len() - 1).min_by_key(|at| (all[*at].1, Reverse(all[*at].0))).expect("there are many"));
    }
    // After a step of another call, "it" would mean that one.
    let mut last = 0;
    let named = |(call, weight, mut step): (usize, Weight, Step)| {
        if std::mem::replace(&mut last, call) != call && weight != Weight::Call {
            step.text = format!("{}: {}", calls[call].what, step.text);
        }
        step
    };
    all.into_iter().map(named).collect()
}

/// Detects a stale read, and if there is one, rewrites the headline, hint and facts of `story` to say so. A read is
/// stale if `read` began after `write` returned, but its server had not yet applied that write.
fn old_answer(story: &mut Story, failed: &FailedRun<'_>, write: &Served<'_>, read: &Served<'_>) -> Option<()> {
    let ((writer, wrote, has), (Try { server, .. }, reply, applied)) = (write.answered()?, read.answered()?);
    let entry = write.kept().map(|(_, entry)| entry.index).min().filter(|entry| applied < *entry)?;
    write.result.filter(|result| result.number < read.invoke.number)?;
    story.headline = format!("{server} answers a read before applying entry {entry}, an acknowledged write");
    // Without a view, a leader may have an entry that it never sent.
    story.hint = (failed.has_views() && read.tries.iter().all(|one| one.entry.is_none())).then(|| {
        "the read bypassed the log; before answering such a read, a leader must confirm its leadership with a \
         majority and apply all committed entries"
            .to_owned()
    });
    story.facts = vec![
        fact(wrote, Field::Message, format!("{} has applied up to {has}", writer.server)),
        fact(reply, Field::Message, format!("{server} answers later but has applied only up to {applied}")),
    ];
    Some(())
}

impl<'a> Served<'a> {
    /// Reconstructs the client call that begins with the event `invoke`. Returns `None` for any other kind of event.
    pub(super) fn find(failed: &FailedRun<'a>, invoke: Event<'a>) -> Option<Self> {
        let Invoke { client, what } = invoke.what else { return None };
        let (earlier, later) =
            failed.before.split_at(failed.before.partition_point(|event| event.number <= invoke.number));
        let call = ClientCall::of(failed.trace, invoke);
        let sent_earlier = earlier.iter().filter(|event| event.node == invoke.node).filter_map(TypedEvent::sent);
        let old: BTreeSet<u64> = sent_earlier.map(|sent| sent.call).collect();
        let restored = |event: Event<'a>| match &event.what {
            Boot(whole) => Some((event, whole.state.log.base.index)),
            // A snapshot that goes beyond what the server has applied is not its own.
            Snapshot(base) if base.index > applied_before(failed, event)? => Some((event, base.index)),
            _ => None,
        };
        let appended = failed.trace.appends_by_origin(later);
        let late_copy = |(arrival, append): (&u64, &Event<'a>)| {
            old.contains(&failed.trace.event(*arrival)?.arrived()?.call)
                .then_some((*append, first_entry(append)?.index))
        };
        let arrivals = call.arrivals.iter().filter(|arrival| arrival.number < failed.end.number);
        let digests = BTreeSet::from_iter(call.attempts.iter().filter_map(|send| failed.trace.call_of(send)?.digest()));
        Some(Self {
            invoke,
            client,
            what: shortened(what, CALL_CHARS_MAX),
            result: call.result,
            has_equal_attempts: digests.len() <= 1,
            tries: arrivals
                .filter_map(|event| Try::find(failed, event, appended.get(&event.number).copied()))
                .collect(),
            accepted: call.replies.last().map(|reply| reply.number),
            restored: later.iter().filter_map(restored).collect(),
            late_copies: appended.iter().filter_map(late_copy).collect(),
        })
    }

    /// Returns the attempt whose reply the client accepted, that reply, and the server's last applied index at that
    /// time.
    fn answered(&self) -> Option<(&Try<'a>, Event<'a>, Index)> {
        self.tries.iter().find_map(|one| {
            let (reply, applied) = one.answer.filter(|(reply, _)| Some(reply.number) == self.accepted)?;
            Some((one, reply, applied))
        })
    }

    /// Returns the reply that the client accepted, with its server.
    pub(super) fn accepted_reply(&self) -> Option<(ServerId, Event<'a>)> {
        self.answered().map(|(one, reply, _)| (one.server, reply))
    }

    /// True if the clerk has returned an error.
    pub(super) fn has_failed(&self) -> bool {
        self.result.is_some_and(|result| call_results::is_error(result.raw))
    }

    /// True if the client is left waiting for a deposed leader: the server appended the call's last request, lost its
    /// leadership, and has neither replied nor crashed.
    fn is_left_waiting(&self) -> bool {
        let is_left = |last: &Try<'_>| last.entry.is_some() && last.deposed.is_some() && last.crashed.is_none();
        self.tries.last().is_some_and(|last| last.answer.is_none() && is_left(last))
    }

    /// Returns the log entries of the call that were not overwritten.
    pub(super) fn kept(&self) -> impl Iterator<Item = (Event<'a>, EntryId)> {
        self.tries.iter().filter(|one| one.replaced.is_none()).filter_map(|one| one.entry)
    }

    /// True if this call was appended to the log more than once, with one entry at or before `index` and another after
    /// it.
    fn is_parted_at(&self, index: Index) -> bool {
        self.kept().any(|(_, entry)| entry.index <= index) && self.kept().any(|(_, entry)| entry.index > index)
    }

    /// Returns the last snapshot that the wrongly replying server (`reader`) had loaded before it sent its reply.
    fn restored_by(&self, reader: Reader<'_>) -> Option<Restored<'a>> {
        let (server, reply) = reader?;
        let last = self.restored.iter().rfind(|(event, _)| event.node == Some(server) && event.number < reply.number);
        last.copied().filter(|(_, to)| *to > 0)
    }

    /// Returns a delayed duplicate of an earlier call whose log entry is between two entries of this call.
    fn late_copy(&self) -> Option<(Event<'a>, Index)> {
        self.late_copies.iter().copied().find(|(_, index)| self.is_parted_at(*index))
    }

    /// Returns the kind of bug that the recorded events show in the handling of this call, if any.
    fn verdict(&self, reader: Reader<'_>) -> Option<Verdict> {
        let (answered, reply, _) = self.answered()?;
        if answered.replaced.is_some_and(|(event, _)| event.number < reply.number) {
            return Some(Verdict::Replaced);
        }
        match self.kept().count() {
            0 => Some(Verdict::NotInLog),
            1 => None,
            _ if self.late_copy().is_some() => Some(Verdict::TwiceAroundLateCopy),
            _ if self.restored_by(reader).is_some_and(|(_, to)| self.is_parted_at(to)) => {
                Some(Verdict::TwiceBesideSnapshot)
            }
            _ => Some(Verdict::Twice),
        }
    }

    /// Returns the two contradictory facts that a report shows for the bug `verdict`: what the client saw of its call,
    /// and what happened to the call in the log.
    fn facts(&self, verdict: Verdict) -> Option<Vec<Fact>> {
        let ((answered, reply, _), mut kept) = (self.answered()?, self.kept());
        let both = match verdict {
            Verdict::Replaced => [
                (answered.replaced?.0, format!("the call's entry {} is replaced", answered.entry?.1.index)),
                (reply, "the client accepts the reply".to_owned()),
            ],
            Verdict::NotInLog => return None,
            _ => {
                let ((_, first), (again, second)) = (kept.next()?, kept.last()?);
                let twice =
                    format!("it is appended as entries {} and {} and takes effect twice", first.index, second.index);
                [(self.invoke, "the client makes the call once".to_owned()), (again, twice)]
            }
        };
        Some(both.map(|(event, text)| fact(event, Field::Message, text)).into())
    }

    /// Returns the story lines for this client call, each with its importance: the call, and what the servers did with
    /// it. `wrong` is the kind of bug, if it is known.
    fn describe(&self, failed: &FailedRun<'_>, wrong: Option<Verdict>) -> Vec<(Weight, Step)> {
        let (mut steps, mut silent) = (Vec::new(), Vec::new());
        let answered = self.answered().map(|(one, ..)| one.arrival.number);
        let matters = |one: &&Try<'_>| one.entry.is_some() || answered.is_none_or(|it| it == one.arrival.number);
        let tries: Vec<&Try<'_>> = self.tries.iter().filter(matters).collect();
        let chosen = tries.iter().enumerate().filter(|(nth, _)| *nth + 1 < TRIES_SHOWN || *nth + 1 == tries.len());
        for (_, one) in chosen {
            let server = one.server;
            let mut add = |weight, event, what: &str| {
                // The source lines of these events are in Raft, which is not at fault.
                steps.push((weight, Step { place: None, ..step(event, format!("{server} {what}")) }));
            };
            if let Some((event, EntryId { index, term })) = one.entry {
                add(Weight::Entry, event, &format!("appends it as entry {index} of term {term}"));
                // A server that has answered correctly may stop leading at any time.
                if let Some(event) = one.deposed.filter(|_| one.answer.is_none() || one.replaced.is_some()) {
                    add(Weight::Other, event, "loses leadership");
                }
                if let Some((event, term)) = one.replaced {
                    add(Weight::Entry, event, &format!("replaces it with entry {index} of term {term}"));
                }
            } else if one.answer.is_none() {
                add(Weight::Other, one.arrival, "receives the request");
            }
            if let Some((event, applied)) = one.answer {
                let (weight, remark) = if one.entry.is_none() && wrong == Some(Verdict::NotInLog) && failed.has_views()
                {
                    (Weight::Bug, " without appending an entry")
                } else if one.replaced.is_some_and(|(replaced, _)| replaced.number < event.number) {
                    (Weight::Bug, ", although its entry was replaced")
                } else {
                    (Weight::PlainAnswer, "")
                };
                add(weight, event, &format!("has applied up to {applied} and answers {}{remark}", says(event)));
            } else if let Some(event) = one.crashed {
                add(Weight::Other, event, "crashes before replying");
            } else {
                silent.push((Weight::Other, failed.last_step(format!("{server} has not answered"))));
            }
        }
        if let Some((event, index)) = self.late_copy()
            && let Some(server) = event.node
        {
            let text =
                format!("{server} appends a late duplicate of client {}'s earlier call as entry {index}", self.client);
            steps.push((Weight::Bug, step(event, text)));
        }
        steps.sort_by_key(|(_, step)| step.event);
        let left_out = tries.len().saturating_sub(TRIES_SHOWN);
        let more = if left_out == 0 { String::new() } else { format!(" (and {left_out} more attempts)") };
        let mut call = step(self.invoke, format!("client {} calls {}{more}", self.client, self.what));
        // That a server takes it into its log comes with the call.
        if steps.first().is_some_and(|(weight, _)| *weight == Weight::Entry) {
            let (_, first) = steps.remove(0);
            call.text += &format!("; {}", first.text);
            if first.at > call.at + SAME_MOMENT {
                call.text += &format!(" at {}", seconds(first.at));
            }
        }
        [(Weight::Call, call)].into_iter().chain(steps).chain(silent).collect()
    }
}

impl<'a> Try<'a> {
    /// Reconstructs what a server did with one client request: whether it appended it, replied, was deposed or crashed.
    /// `arrival` is the request's delivery, and `append` the log append that it caused. Only nearby events are read,
    /// since a call may have thousands of attempts.
    fn find(failed: &FailedRun<'a>, arrival: Event<'a>, append: Option<Event<'a>>) -> Option<Self> {
        let server = arrival.arrived()?.to;
        let after = |since: Event<'_>| {
            let later = &failed.before[failed.before.partition_point(|event| event.number <= since.number)..];
            later.iter().filter(move |event| event.node == Some(server))
        };
        let reply = after(arrival).find(|event| event.sent().is_some_and(|sent| sent.delivery == Some(arrival.number)));
        let open = || after(arrival).take_while(|event| reply.is_none_or(|reply| event.number < reply.number));
        let entry = append.and_then(|event| Some((event, first_entry(event)?)));
        let entry = entry.or_else(|| Some((arrival, arrival.entry()?)));
        let replaced = entry.and_then(|(event, was)| {
            after(event)
                .find_map(|event| Some((event, event.appended(was.index).filter(|new| new.term != was.term)?.term)))
        });
        Some(Self {
            arrival,
            server,
            entry,
            replaced,
            deposed: open()
                .take_while(|event| !matches!(event.what, Crash))
                .find(is!(Role { before: RoleName::Leader, .. })),
            crashed: open().find(is!(Crash)),
            answer: reply.map(|reply| (reply, applied_before(failed, reply).unwrap_or_default())),
        })
    }
}

/// Returns the beginning of the reply that a service sends in `event`.
pub(super) fn says(event: Event<'_>) -> String {
    let says = if let Some(Message { body: Body::Other(Some(says)), .. }) = event.sent() { says } else { "nothing" };
    short(says, ANSWER_CHARS_MAX)
}

/// Returns the last applied index that the server of `event` had before that event.
fn applied_before(failed: &FailedRun<'_>, event: Event<'_>) -> Option<Index> {
    let earlier = &failed.before[..failed.before.partition_point(|other| other.number < event.number)];
    earlier.iter().rev().filter(|other| other.node == event.node).find_map(|other| match &other.what {
        Applied { index, .. } => Some(*index),
        Boot(whole) | State(whole) => Some(whole.state.applied),
        Crash => Some(0),
        _ => other.received_index(),
    })
}

/// Returns the index and the term of the first entry that an append event adds to a log, or `None` for any other event.
fn first_entry(event: Event<'_>) -> Option<EntryId> {
    let Append { from, entries } = &event.what else { return None };
    Some(EntryId { index: *from, term: entries.first()?.term })
}
