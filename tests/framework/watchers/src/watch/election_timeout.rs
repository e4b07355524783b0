//! Checks that a server starts an election when its election timeout expires, neither earlier nor much later
//! (Followers.2, §5.2).
//!
//! The timeout is measured from the last event that should reset the timer, which this module calls a *reason to wait*.
//! A server has a reason to wait when it starts, grants a vote, becomes a candidate, or receives a message from the
//! leader of its term, even if it rejects that message because of a gap in its log. The paper does not specify how long
//! a deposed leader waits, so its first timeout after stepping down is not checked.
//!
//! The watcher cannot see exactly when a server resets its timer, only that the reset happens between the arrival of
//! the message and the reply. The server gets the benefit of the doubt at both ends of that interval. Similarly, a
//! server may decide to become a candidate shortly before it sends its vote requests, so a message that arrives in
//! between does not count as a reason to wait.
//!
//! A server may also become a candidate and then learn of a higher term before sending any request. This resets its
//! timer without producing a message. If the server publishes views, they reveal the reset. Otherwise, the watcher
//! allows for a reset whenever a higher term arrives after the timer could have expired.
//!
//! An RPC that the paper does not define may be a pre-vote (§9.6 of the thesis), which delays the candidacy, or a
//! snapshot chunk. The server is therefore allowed, but not required, to treat such an RPC as a reason to wait. An RPC
//! named TimeoutNow (§3.10) permits one early election.

use std::collections::{BTreeMap, VecDeque};
use std::ops::RangeInclusive;
use std::time::Duration;

use labsim::sync::last_section;
use labsim::time::Instant;
use raft_interface::{RoleName, ServerId, Term, View};

use super::server_map::ServerMap;
use super::state_change_locations::Section;
use super::watcher::Watcher;
use super::{ClusterModel, MessageEvent, RaftMessage, RequestSummary, ViewDiff, at, millis};
use crate::student::student;
use testbed::check::{Code, Finding};

/// How much earlier than its timeout allows an election may start without a warning. A message that seems to have reset
/// the timer may still have been waiting in a thread.
const EARLY: Duration = Duration::from_millis(5);
/// The tolerance for an election that starts too late, because a thread may wait to be scheduled, or for a lock.
const LATE: Duration = Duration::from_millis(60);
/// The most events that a guess lists as possible resets of the timer. A longer list would not narrow the search.
const SUSPECTS_MAX: usize = 3;

/// A check that reports an election that starts before the server's election timeout has passed, or long after it.
#[derive(Debug, Default)]
pub struct ElectionTimeout {
    servers: ServerMap<ServerState>,
    /// The arrival time and the term of each request that is not answered yet, by call number.
    arrived: BTreeMap<u64, (Duration, Term)>,
}

/// The time at which a server has set its election timer, and the critical section in which it did so.
type Reset = (Duration, Section);

#[derive(Debug, Default)]
struct ServerState {
    /// The latest events that should have reset the server's election timer, such as a heartbeat or a granted vote,
    /// oldest first. Empty if none is known. More than one is kept because the server may have decided to start an
    /// election just before the newest ones arrived.
    reasons: VecDeque<Reason>,
    /// The last term in which the server has started an election.
    last_election: Term,
    /// The term in which the server is a candidate, according to its last published state, and the time when it became
    /// one.
    shows: Option<(Term, Duration)>,
    /// True if the server publishes its state as views.
    is_shown: bool,
    /// The deadline of the server's election timer, from its last published view.
    deadline: Option<Instant>,
    /// The time at which the server's election timer was set to fire, as published just before it became a candidate.
    /// It helps to explain an election that starts too early or too late.
    due: Option<Instant>,
    /// The time of the server's last reset of its election timer, and the source location where it took the lock for
    /// that. The reset on becoming a candidate does not count.
    moved: Option<Reset>,
    /// The term of the server's last published candidacy, and what `moved` was when that candidacy began. A later reset
    /// may come before the first request for votes leaves, but it has not delayed that election.
    moved_before_candidacy: Option<(Term, Option<Reset>)>,
    /// The time at which the server last took part in an RPC that is not in the paper, such as a pre-vote. Such an RPC
    /// may reset its election timer, so it excuses a later election.
    other_call: Duration,
    /// True if the server has received a TimeoutNow since its last election, so that the next may start at any time.
    is_told_to_campaign: bool,
    /// The time at which the server last moved to a higher term as a follower, and the source location where it took
    /// the lock for that. A late election may be blamed on a timer reset there.
    adopted: Option<(Duration, Section)>,
    /// When the server last rejected a request from the leader of an earlier term, and where it took the lock for that.
    /// A late election may be blamed on a timer reset there too.
    rejected_leader: Option<(Duration, Section)>,
    /// The events since the server's last election at which it must not reset its timer, oldest first.
    non_reasons: Vec<(Duration, &'static str)>,
    /// The highest term in any message that the server has received.
    received: Term,
    /// The highest term in any message that the server has sent or received.
    term: Term,
    /// The term and the candidate of the last vote that the server has granted.
    voted: Option<(Term, ServerId)>,
}

/// An event that should reset a server's election timer, with the earliest and the latest time at which it may have
/// done so.
#[derive(Clone, Copy, Debug)]
struct Reason {
    since: Duration,
    until: Duration,
    /// The time of the event itself, from which a report counts.
    at: Duration,
    what: &'static str,
    /// The source location at which the server took its lock to handle the event that should reset its election timer.
    section: Section,
}

impl Watcher for ElectionTimeout {
    fn begin_life(&mut self, model: &ClusterModel, server: ServerId, moment: Duration) {
        let state = self.servers.or_default(server);
        (state.shows, state.deadline, state.due, state.moved) = (None, None, None, None);
        state.moved_before_candidacy = None;
        if !state.is_shown {
            // The crash may have undone a candidacy, and no view will tell.
            state.last_election = 0;
        }
        state.reasons.clear();
        state.note(model, Reason { since: moment, until: moment, at: moment, what: "it started", section: None });
    }

    fn other_call(&mut self, _model: &ClusterModel, server: ServerId, moment: Duration) {
        self.servers.or_default(server).other_call = moment;
    }

    fn timeout_now(&mut self, server: ServerId) {
        self.servers.or_default(server).is_told_to_campaign = true;
    }

    #[inline]
    fn repeats(&mut self, _model: &ClusterModel, view: &View, moment: Duration) -> Result<(), Finding> {
        self.servers.or_default(view.server).shows_deadline(moment, view);
        Ok(())
    }

    #[inline]
    fn observe(&mut self, model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> Result<(), Finding> {
        let state = self.servers.or_default(view.server);
        state.shows_deadline(moment, view);
        if view.role == RoleName::Follower && diff.before.is_some_and(|before| before.term < view.term) {
            state.adopted = Some((moment, last_section()));
            state.non_reasons.push((moment, "adopted a higher term"));
        }
        if diff.before.is_none() {
            // A crash undoes the candidacies that were not saved, and their terms come again.
            state.last_election = state.last_election.min(view.term);
        }
        // The vote on its disk was perhaps sent before the restart.
        if let (None, Some(candidate)) = (diff.before, view.voted_for) {
            state.voted = Some((view.term, candidate));
        }
        state.shows(model, moment, view);
        Ok(())
    }

    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> Result<(), Finding> {
        let state = self.servers.or_default(if event.leaves { event.from } else { event.to });
        state.hears_of_a_term(model, event);
        if !event.leaves {
            state.received = state.received.max(event.term());
            if RequestSummary::read(&event.payload).is_some() {
                self.arrived.insert(event.call, (event.at, event.term()));
            } else if !state.reasons.is_empty() {
                // A leader has no reasons to wait, so its many replies are not stored.
                state.non_reasons.push((event.at, "received a reply"));
            }
            return Ok(());
        }
        let (what, vote) = match event.payload {
            RaftMessage::RequestVote(_) if model.is_request_of_follower(event) => return Ok(()),
            RaftMessage::RequestVote(args) => return state.begins_election(model, event.from, args.term, event.at),
            RaftMessage::AppendEntries(_) | RaftMessage::InstallSnapshot(_) => {
                state.reasons.clear(); // It leads: it does not wait for a leader.
                return Ok(());
            }
            RaftMessage::Vote(reply) if !reply.granted => {
                self.arrived.remove(&event.call);
                state.non_reasons.push((event.at, "denied a vote"));
                return Ok(());
            }
            RaftMessage::Vote(_) => ("it granted a vote", model.vote(event)),
            RaftMessage::Appended(_) | RaftMessage::Installed(_) => ("it heard from its leader", None),
        };
        // Only a reply ends a call: the sending of a deferred request may be checked after its arrival.
        let arrived = self.arrived.remove(&event.call);
        let is_repeated = vote.is_some() && vote == state.voted;
        state.voted = vote.or(state.voted);
        // A reply in a higher term goes to a leader that has been deposed. A vote was given in the term of its request.
        let Some((since, _)) = arrived.filter(|(_, term)| vote.is_some() || *term >= event.term()) else {
            state.rejected_leader = Some((event.at, last_section()));
            // The second reply to a duplicated request has no arrival, and may go to the current leader.
            state.non_reasons.extend(arrived.map(|_| (event.at, "rejected a leader from an earlier term")));
            return Ok(());
        };
        match state.reasons.back_mut() {
            // Its timer may still count from the moment when it gave that vote.
            Some(last) if is_repeated => last.until = event.at,
            _ => state.note(model, Reason { since, until: event.at, at: since, what, section: last_section() }),
        }
        Ok(())
    }
}

impl ServerState {
    /// Notes the deadline of the election timer in a view.
    #[inline]
    fn shows_deadline(&mut self, moment: Duration, view: &View) {
        if self.deadline == view.election_deadline {
            return; // Nearly always.
        }
        let due = std::mem::replace(&mut self.deadline, view.election_deadline);
        let is_new = view.term > self.last_election && self.shows.is_none_or(|(term, _)| term != view.term);
        if is_new && (view.role == RoleName::Candidate || view.voted_for == Some(view.server)) {
            self.due = due;
            self.moved_before_candidacy = Some((view.term, self.moved));
        } else {
            self.moved = Some((moment, last_section()));
        }
    }

    fn shows(&mut self, model: &ClusterModel, moment: Duration, view: &View) {
        self.is_shown = true;
        let leads = view.role == RoleName::Leader;
        if leads {
            self.reasons.clear();
        }
        // A candidate has voted for itself, and may show that role only when the vote is on disk. A candidate without
        // its own vote is slow to follow a new term.
        let is_candidate = !leads && view.voted_for == Some(view.server);
        // A follower that has learned its term from a message may have kept its vote of the term before.
        let is_doubtful = view.role == RoleName::Follower && view.term <= self.received;
        if is_candidate && is_doubtful && self.shows.is_none_or(|(term, _)| term != view.term) {
            self.shows = None;
            self.reasons.back_mut().into_iter().for_each(|last| last.until = moment);
            return;
        }
        let before = self.shows;
        let kept = before.filter(|(term, _)| is_candidate && *term == view.term);
        self.shows = kept.or(is_candidate.then_some((view.term, moment)));
        let hidden = before.filter(|(term, _)| kept.is_none() && !leads && *term > self.last_election);
        if let Some((term, since)) = hidden {
            self.last_election = term; // Its requests may leave yet: it saves first.
            // It may have followed a leader of that term since.
            if self.reasons.back().is_none_or(|last| last.since <= since) {
                self.note(
                    model,
                    Reason { since, until: since, at: since, what: "it became a candidate", section: None },
                );
            }
        }
    }

    fn note(&mut self, model: &ClusterModel, reason: Reason) {
        let decided = reason.since.saturating_sub(EARLY + model.slack());
        while self.reasons.get(1).is_some_and(|second| second.since <= decided) {
            self.reasons.pop_front();
        }
        self.reasons.push_back(reason);
    }

    /// Tracks the highest term in a server's messages, and excuses a late election after a higher term arrives. This is
    /// for a server that publishes no state: it may have become a candidate, and so reset its timer, just before that
    /// message made it a follower again.
    #[inline]
    fn hears_of_a_term(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) {
        if event.term() <= self.term {
            return;
        }
        self.term = event.term();
        let (timeout, slack) = (student().election_timeout(), model.slack());
        if !event.leaves
            && !self.is_shown
            && let Some(last) = self.reasons.back_mut()
            && event.at + EARLY + slack >= last.since + timeout.start
            && event.at <= last.until.max(self.other_call) + timeout.end + LATE + slack
        {
            last.until = event.at;
        }
    }

    /// Looks for an event after `since` at which a server that shows no timer may have restarted it without a reason, so
    /// that its election began at `moment`.
    fn suspected_reset(&self, since: Duration, moment: Duration) -> Option<Reset> {
        let suspects = [self.adopted, self.rejected_leader].into_iter().flatten();
        suspects.filter(|(when, _)| since < *when && *when <= latest_reset(moment)).max_by_key(|(when, _)| *when)
    }

    #[cold]
    fn begins_election(
        &mut self,
        model: &ClusterModel,
        me: ServerId,
        term: Term,
        moment: Duration,
    ) -> Result<(), Finding> {
        if term <= self.last_election {
            return Ok(()); // The same candidacy, to another server.
        }
        let (timeout, slack) = (student().election_timeout(), model.slack());
        self.last_election = term;
        let began = self.shows.take().filter(|(shown, _)| *shown == term).map_or(moment, |(_, since)| since);
        let before_candidacy = self.moved_before_candidacy.take().filter(|(shown, _)| *shown == term);
        let last_moved = self.moved.take();
        let moved = before_candidacy.map_or(last_moved, |(_, moved)| moved);
        let due = self.due.take().and_then(Instant::since_start);
        let non_reasons = std::mem::take(&mut self.non_reasons);
        let decided = moment.saturating_sub(EARLY + slack);
        let last = self.reasons.iter().rfind(|reason| reason.since <= decided).copied();
        let latest = self.reasons.iter().rfind(|reason| reason.at <= began).copied();
        let candidacy = model.server(me).sections.role;
        self.note(
            model,
            Reason { since: decided, until: moment, at: moment, what: "it became a candidate", section: candidacy },
        );
        let may_be_early = std::mem::take(&mut self.is_told_to_campaign);
        let Some(last) = last else { return Ok(()) };
        let until = last.until.max(self.other_call);
        let (longest, shortest) = (moment.saturating_sub(last.since), moment.saturating_sub(until));
        let is_late = shortest > timeout.end + LATE + slack;
        let (code, reported, limit) = if !may_be_early && longest + EARLY + slack < timeout.start {
            // The verdict ignores the newest events, in the server's favor. The report has to name the real last one.
            (Code::ElectionTooEarly, latest.unwrap_or(last), timeout.start)
        } else if is_late {
            (Code::ElectionTooLate, last, timeout.end)
        } else {
            return Ok(());
        };
        let Reason { what, section, .. } = reported;
        let waited = moment.saturating_sub(reported.at);
        let was_set = moved.is_some_and(|(moved, _)| moved + EARLY >= reported.since);
        // The record of that moment shows why it set its deadline.
        let again = moved.filter(|(moved, _)| is_late && *moved > until + EARLY);
        let mut guess = None;
        let (seen, place) = match (again, due) {
            (Some((moved, place)), _) => {
                (format!("; it reset its timer at {} without a valid reason", at(moved)), place)
            }
            (None, Some(due)) if is_late && due + LATE < moment => {
                (format!("; its timer had expired at {}", at(due)), candidacy)
            }
            (None, Some(_)) if !is_late && !was_set => {
                ("; it did not reset its timer at that point".to_owned(), section)
            }
            (None, Some(_)) => (String::new(), moved.and_then(|(_, place)| place)),
            (None, None) if is_late => {
                let (suspect, place) = self.suspected_reset(until + EARLY, moment).unzip();
                let earliest = moment.saturating_sub(timeout.end + LATE + slack);
                guess = suspect.and_then(|suspect| guess_reset(&non_reasons, suspect, earliest..=latest_reset(moment)));
                // Without the guess, a mark would single out one of the events for no reason.
                (String::new(), place.flatten().filter(|_| guess.is_some()))
            }
            (None, None) => (String::new(), section),
        };
        let (start, end) = (timeout.start.as_millis(), timeout.end.as_millis());
        let finding = Finding::of(code, me, moment).term(term).actual(millis(waited)).expected(millis(limit));
        let cited = if code == Code::ElectionTooEarly { Some(reported.at) } else { again.map(|(moved, _)| moved) };
        let mut finding = finding.subject(what).since(last.since).place(place.or(candidacy)).evidence(cited);
        finding.guess = guess;
        Err(finding.detail(format!(" (raft::ELECTION_TIMEOUT is {start} to {end} ms){seen}")))
    }
}

/// Returns the latest time at which a timer can have been reset, if it has expired by `moment`.
fn latest_reset(moment: Duration) -> Duration {
    (moment + EARLY).saturating_sub(student().election_timeout().start)
}

/// Lists all `events` in the `period` in which a reset of the timer would explain a late election, since nothing tells
/// them apart. Returns `None` if they are too many, or do not include the event at `suspect`, which the report marks.
fn guess_reset(events: &[(Duration, &str)], suspect: Duration, period: RangeInclusive<Duration>) -> Option<String> {
    let fitting = Vec::from_iter(events.iter().filter(|(when, _)| period.contains(when)));
    if fitting.len() > SUSPECTS_MAX || fitting.iter().all(|(when, _)| *when != suspect) {
        return None;
    }
    let listed = Vec::from_iter(fitting.iter().map(|(when, what)| format!("{what} at {}", at(*when))));
    Some(format!("the server reset its timer when it {}, which is no reason to do so", listed.join(", or ")))
}

#[cfg(test)]
mod tests;
