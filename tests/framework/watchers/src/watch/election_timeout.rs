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

mod needless_resets;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use labsim::sync::last_section;
use labsim::time::Instant;
use raft_interface::{RoleName, ServerId, Term, View};

use self::needless_resets::{NonReason, Occasion, Suspects};
use super::server_map::ServerMap;
use super::state_change_locations::Section;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, MessageEvent, RaftMessage, RequestSummary, ViewDiff, at, millis};
use crate::student::student;
use testbed::check::{Code, Finding};

/// The tolerance for an election that starts too early. A message that appears to have reset the timer may not have
/// been handled yet.
const EARLY: Duration = Duration::from_millis(5);
/// The tolerance for an election that starts too late, because a thread may wait to be scheduled, or for a lock.
const LATE: Duration = Duration::from_millis(60);

/// A check that reports an election that starts before the server's election timeout has passed, or long after it.
#[derive(Debug, Default)]
pub(crate) struct ElectionTimeout {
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
    /// If the server's last view shows a candidacy, its term and the time when it began.
    shows: Option<(Term, Duration)>,
    is_shown: bool,
    /// The deadline of the server's election timer, from its last published view.
    deadline: Option<Instant>,
    /// The time at which the server's election timer was set to fire, as published just before it became a candidate.
    /// It helps to explain an election that starts too early or too late.
    due: Option<Instant>,
    /// The time and the critical section of the last timer reset, not counting the reset on becoming a candidate.
    moved: Option<Reset>,
    /// The term of the server's last published candidacy, and the value of `moved` when that candidacy began. A reset
    /// between then and the first RequestVote cannot have delayed the election, so it must not be blamed.
    moved_before_candidacy: Option<(Term, Option<Reset>)>,
    /// The time at which the server last took part in an RPC that is not in the paper, such as a pre-vote. Such an RPC
    /// may reset its election timer, so it excuses a later election.
    other_call: Duration,
    /// The time at which a leader's request last arrived, or zero if the server has answered a leader since. The server
    /// may have reset its timer without replying.
    unanswered: Duration,
    /// True if the server has received a TimeoutNow since its last election, so that the next may start at any time.
    is_told_to_campaign: bool,
    /// The events since the server's last election at which it must not reset its timer, oldest first.
    non_reasons: Vec<NonReason>,
    /// The highest term in any message that the server has received.
    received: Term,
    /// The highest term in any message that the server has sent or received.
    term: Term,
    /// The call whose message last raised `term`.
    raising_call: Option<u64>,
    /// The term and the candidate of the last vote that the server has granted.
    voted: Option<(Term, ServerId)>,
}

/// An event that should reset a server's election timer, with the earliest and the latest time at which it may have
/// done so.
#[derive(Clone, Copy, Debug)]
struct Reason {
    since: Duration,
    until: Duration,
    /// The time of the event itself. A report measures the server's wait from this time.
    at: Duration,
    what: &'static str,
    /// The critical section in which the server handled the event.
    section: Section,
}

impl Watcher for ElectionTimeout {
    fn begin_life(&mut self, model: &ClusterModel, server: ServerId, moment: Duration) {
        let state = self.servers.or_default(server);
        (state.shows, state.deadline, state.due, state.moved) = (None, None, None, None);
        state.moved_before_candidacy = None;
        if !state.is_shown {
            // The crash may have lost an unsaved candidacy, which cannot be detected without views, so allow any term.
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
    fn repeats(&mut self, _model: &ClusterModel, view: &View, moment: Duration) -> CheckResult {
        self.servers.or_default(view.server).shows_deadline(moment, view);
        Ok(())
    }

    #[inline]
    fn observe(&mut self, model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        let state = self.servers.or_default(view.server);
        state.shows_deadline(moment, view);
        if view.role == RoleName::Follower && diff.before.is_some_and(|before| before.term < view.term) {
            state.note_non_reason(moment, Occasion::AdoptedTerm, last_section());
        }
        if diff.before.is_none() {
            // A crash loses any unsaved candidacy, so the server may campaign in the same term again.
            state.last_election = state.last_election.min(view.term);
            // The timer was set during the start, and not by the critical section that happens to publish it first.
            state.moved = state.moved.map(|(at, _)| (at, None));
        }
        // The restored vote may have been sent before the restart, so treat granting it again as a repeat.
        if let (None, Some(candidate)) = (diff.before, view.voted_for) {
            state.voted = Some((view.term, candidate));
        }
        state.shows(model, moment, view);
        Ok(())
    }

    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        let state = self.servers.or_default(if event.leaves { event.from } else { event.to });
        state.hears_of_a_term(model, event);
        if !event.leaves {
            state.received = state.received.max(event.term());
            if event.is_a_leaders() && event.term() >= state.term {
                state.unanswered = event.at;
            }
            if RequestSummary::read(&event.payload).is_some() {
                self.arrived.insert(event.call, (event.at, event.term()));
            } else if !state.reasons.is_empty() {
                // `reasons` is empty for a leader, so this avoids storing the many replies that a leader receives.
                state.note_non_reason(event.at, Occasion::ReceivedReply, None);
            }
            return Ok(());
        }
        let (what, vote) = match event.payload {
            RaftMessage::RequestVote(_) if model.is_request_of_follower(event) => return Ok(()),
            RaftMessage::RequestVote(args) => return state.begins_election(model, event.from, args.term, event.at),
            RaftMessage::AppendEntries(_) | RaftMessage::InstallSnapshot(_) => {
                state.reasons.clear(); // A leader has no election timer.
                return Ok(());
            }
            RaftMessage::Vote(reply) if !reply.granted => {
                self.arrived.remove(&event.call);
                // A view shows the adoption of a term as an event of its own.
                let has_adopted = !state.is_shown && state.raising_call == Some(event.call);
                let occasion = if has_adopted { Occasion::DeniedVoteInNewTerm } else { Occasion::DeniedVote };
                state.note_non_reason(event.at, occasion, last_section());
                return Ok(());
            }
            RaftMessage::Vote(_) => ("it granted a vote", model.vote(event)),
            RaftMessage::Appended(_) | RaftMessage::Installed(_) => {
                state.unanswered = Duration::ZERO;
                ("it heard from its leader", None)
            }
        };
        // Only replies remove a call from `arrived`: a deferred request's sending may be checked after its arrival.
        let arrived = self.arrived.remove(&event.call);
        let is_repeated = vote.is_some() && vote == state.voted;
        state.voted = vote.or(state.voted);
        // A reply with a higher term than its request rejects a deposed leader, which is no reason to wait. A granted
        // vote always is a reason to wait, even if its reply carries a later term.
        let Some((since, _)) = arrived.filter(|(_, term)| vote.is_some() || *term >= event.term()) else {
            // The second reply to a duplicated request has no entry in `arrived`, and may not be a rejection at all.
            if arrived.is_some() {
                state.note_non_reason(event.at, Occasion::RejectedLeader, last_section());
            }
            return Ok(());
        };
        match state.reasons.back_mut() {
            // A server that repeats a vote may or may not reset its timer, so allow both.
            Some(last) if is_repeated => last.until = event.at,
            _ => state.note(model, Reason { since, until: event.at, at: since, what, section: last_section() }),
        }
        Ok(())
    }
}

impl ServerState {
    #[inline]
    fn shows_deadline(&mut self, moment: Duration, view: &View) {
        if self.deadline == view.election_deadline {
            return;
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
        // Identify a candidate by its vote for itself, not by its role. A server may publish the role only after saving
        // that vote, and a candidate without that vote has adopted a new term but not yet stepped down.
        let is_candidate = !leads && view.voted_for == Some(view.server);
        // If a follower learned its term from a message, its vote for itself may be left over from the previous term.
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
            // The candidacy ended before its requests were sent, though they may still be sent later.
            self.last_election = term;
            // The candidacy reset the timer. Record that, unless a later reason to wait is already recorded.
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
        self.raising_call = Some(event.call);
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

    fn note_non_reason(&mut self, at: Duration, occasion: Occasion, section: Section) {
        self.non_reasons.push(NonReason { at, occasion, section });
    }

    #[cold]
    fn begins_election(&mut self, model: &ClusterModel, me: ServerId, term: Term, moment: Duration) -> CheckResult {
        if term <= self.last_election {
            return Ok(()); // Another request of the same election.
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
        let until = last.until.max(self.other_call).max(self.unanswered);
        let (longest, shortest) = (moment.saturating_sub(last.since), moment.saturating_sub(until));
        let is_late = shortest > timeout.end + LATE + slack;
        let (code, reported, limit) = if !may_be_early && longest + EARLY + slack < timeout.start {
            // The check ignores the newest events in the server's favor, but the report must name the latest one.
            (Code::ElectionTooEarly, latest.unwrap_or(last), timeout.start)
        } else if is_late {
            (Code::ElectionTooLate, last, timeout.end)
        } else {
            return Ok(());
        };
        let Reason { what, section, .. } = reported;
        let waited = moment.saturating_sub(reported.at);
        let was_set = moved.is_some_and(|(moved, _)| moved + EARLY >= reported.since);
        // Find a needless reset that delayed the election. The report cites it, so that its cause can be seen.
        let again = moved.filter(|(moved, _)| is_late && *moved > until + EARLY);
        let mut suspects = Suspects::default();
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
                let earliest = moment.saturating_sub(timeout.end + LATE + slack);
                let latest = (moment + EARLY).saturating_sub(timeout.start);
                suspects = Suspects::within(earliest..=latest, non_reasons);
                // Point to the suspected critical section only if there is a guess that explains why.
                (String::new(), suspects.guess().and(suspects.section()))
            }
            (None, None) => (String::new(), section),
        };
        let (start, end) = (timeout.start.as_millis(), timeout.end.as_millis());
        let finding = Finding::of(code, me, moment).term(term).actual(millis(waited)).expected(millis(limit));
        let cited = if code == Code::ElectionTooEarly { Some(reported.at) } else { again.map(|(moved, _)| moved) };
        let cited = cited.into_iter().chain(suspects.times());
        let mut finding = finding.subject(what).since(last.since).place(place.or(candidacy)).evidence(cited);
        finding.guess = suspects.guess();
        Err(Box::new(finding.detail(format!(" (raft::ELECTION_TIMEOUT is {start} to {end} ms){seen}"))))
    }
}

#[cfg(test)]
mod tests;
