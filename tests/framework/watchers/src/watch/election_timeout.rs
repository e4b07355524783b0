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
                (String::new(), place.flatten())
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
mod tests {
    use super::*;
    use crate::watch::Watcher;
    use crate::watch::test_fixtures::{message_event, view_of};
    use raft_interface::{AppendEntriesReply, EntryId, RequestVoteArgs, RequestVoteReply};
    use testbed::check::Violation;

    /// One action of server S0 in a scripted unit test of the election timeout check. The first field, if any, is its
    /// time in milliseconds.
    #[derive(Clone, Copy)]
    enum Event {
        Starts(u64),
        Leads,
        /// S0 starts an election by sending a RequestVote. The fields are the time in milliseconds and the term.
        Begins(u64, Term),
        /// S0 publishes its state. The fields are the time in milliseconds, its term, and whether it is a candidate
        /// (true) or a follower.
        Shows(u64, Term, bool),
        /// S0 publishes its state as a follower that has voted. The fields are the time in milliseconds, its term, and
        /// the server that it voted for.
        Votes(u64, Term, u32),
        /// S0 restarts. The fields are the time in milliseconds, and the term and the `voted_for` that it reads from
        /// its disk.
        Restarts(u64, Term, u32),
        /// S0 publishes its state as a candidate without its own vote, as if it had kept that role on learning of a new
        /// term. The fields are the time in milliseconds and the term.
        Keeps(u64, Term),
        /// S0 receives a TimeoutNow request (leadership transfer), which allows it to start one election early.
        TimeoutNow,
        /// S0 resets its election timer as a follower, at this time in milliseconds.
        Waits(u64),
        /// S0 resets its election timer as a candidate. The fields are the time in milliseconds and its term.
        Moves(u64, Term),
        /// S0 receives a RequestVote reply that rejects the vote. The fields are the time in milliseconds and the
        /// reply's term.
        Answer(u64, Term),
        /// S0 receives an AppendEntries and replies. The fields are the time, the request's term and the reply's term.
        Heard(u64, Term, Term),
        /// S0 receives a RequestVote from S2, and rejects it. The fields are the time in milliseconds and the request's
        /// term.
        Other(u64, Term),
        /// S0 receives a RequestVote from S1, and replies. The fields are the time in milliseconds, the request's term,
        /// and whether S0 grants its vote.
        Asked(u64, Term, bool),
    }
    use Event::{Answer, Asked, Begins, Heard, Keeps, Leads, Moves, Other, Restarts, Shows, Starts, Votes, Waits};

    fn state(watcher: &mut ElectionTimeout) -> &mut ServerState {
        watcher.servers.or_default(ServerId(0))
    }

    fn judged(steps: &[Event]) -> Result<(), Violation> {
        let (mut watcher, model) = (ElectionTimeout::default(), ClusterModel::new(3));
        for (call, step) in (1..).zip(steps) {
            let at = |millis, event| MessageEvent { at: Duration::from_millis(millis), call, ..event };
            let asks = |term, candidate| RequestVoteArgs { term, candidate, last: EntryId::default() };
            match *step {
                Starts(millis) => watcher.begin_life(&model, ServerId(0), Duration::from_millis(millis)),
                Leads => state(&mut watcher).reasons.clear(),
                Event::TimeoutNow => super::Watcher::timeout_now(&mut watcher, ServerId(0)),
                Begins(millis, term) => {
                    let args = asks(term, ServerId(0));
                    watcher.hear(&model, &at(millis, message_event(0, 1, true, RaftMessage::RequestVote(&args))))?;
                }
                Shows(millis, term, is_candidate) => {
                    let role = if is_candidate { RoleName::Candidate } else { RoleName::Follower };
                    let voted_for = is_candidate.then_some(ServerId(0));
                    let view = View { term, role, voted_for, ..view_of(0) };
                    state(&mut watcher).shows(&model, Duration::from_millis(millis), &view);
                }
                Votes(millis, term, voted_for) | Restarts(millis, term, voted_for) => {
                    let view = View { term, voted_for: Some(ServerId(voted_for)), ..view_of(0) };
                    if let Restarts(..) = *step {
                        watcher.begin_life(&model, ServerId(0), Duration::from_millis(millis));
                        watcher.observe(&model, &ViewDiff::default(), &view, Duration::from_millis(millis))?;
                    }
                    state(&mut watcher).shows(&model, Duration::from_millis(millis), &view);
                }
                Keeps(millis, term) => {
                    let view = View { term, role: RoleName::Candidate, ..view_of(0) };
                    state(&mut watcher).shows(&model, Duration::from_millis(millis), &view);
                }
                Waits(millis) => {
                    let election_deadline = Some(Instant::now());
                    let view = View { election_deadline, ..view_of(0) };
                    state(&mut watcher).shows_deadline(Duration::from_millis(millis), &view);
                }
                Moves(millis, term) => {
                    let (election_deadline, role) = (Some(Instant::now()), RoleName::Candidate);
                    let view = View { term, role, election_deadline, ..view_of(0) };
                    state(&mut watcher).shows_deadline(Duration::from_millis(millis), &view);
                }
                Answer(millis, term) => {
                    let reply = RequestVoteReply { term, granted: false };
                    watcher.hear(&model, &at(millis, message_event(1, 0, false, RaftMessage::Vote(&reply))))?;
                }
                Heard(millis, asked, answered) => {
                    let args = raft_interface::AppendEntriesArgs {
                        term: asked,
                        leader: ServerId(1),
                        prev: EntryId::default(),
                        entries: Vec::new(),
                        leader_commit: 0,
                    };
                    let reply = AppendEntriesReply { term: answered, ..Default::default() };
                    watcher.hear(&model, &at(millis, message_event(1, 0, false, RaftMessage::AppendEntries(&args))))?;
                    watcher.hear(&model, &at(millis, message_event(0, 1, true, RaftMessage::Appended(&reply))))?;
                }
                Other(millis, term) => {
                    let (args, reply) = (asks(term, ServerId(2)), RequestVoteReply { term, granted: false });
                    watcher.hear(&model, &at(millis, message_event(2, 0, false, RaftMessage::RequestVote(&args))))?;
                    watcher.hear(&model, &at(millis, message_event(0, 2, true, RaftMessage::Vote(&reply))))?;
                }
                Asked(millis, term, granted) => {
                    let (args, reply) = (asks(term, ServerId(1)), RequestVoteReply { term, granted });
                    watcher.hear(&model, &at(millis, message_event(1, 0, false, RaftMessage::RequestVote(&args))))?;
                    watcher.hear(&model, &at(millis, message_event(0, 1, true, RaftMessage::Vote(&reply))))?;
                }
            }
        }
        Ok(())
    }

    #[test]
    fn a_candidacy_that_a_crash_has_undone_may_come_again_2c() {
        let unsaved = [Starts(0), Shows(300, 2, true), Shows(310, 3, false), Restarts(320, 1, 1)];
        assert_eq!(judged(&[&unsaved[..], &[Begins(620, 2), Begins(950, 3)]].concat()), Ok(()));
    }

    #[test]
    fn a_server_without_views_may_repeat_a_term_after_a_crash_2c() {
        judged(&[Starts(0), Begins(300, 1), Starts(310), Begins(700, 1), Begins(1100, 2)]).unwrap();
    }

    #[test]
    fn a_server_may_become_a_candidate_after_an_election_timeout_2a() {
        judged(&[Starts(0), Begins(250, 1), Begins(750, 2)]).unwrap();
        judged(&[Starts(0), Heard(200, 1, 1), Begins(600, 2)]).unwrap();
        judged(&[Starts(0), Asked(200, 1, true), Begins(600, 2)]).unwrap();
        judged(&[Starts(0), Begins(300, 1), Begins(301, 1)]).unwrap(); // It asks another server.
        judged(&[Starts(0), Begins(300, 1), Leads, Begins(900, 2)]).unwrap();
        judged(&[Starts(0), Heard(298, 1, 1), Begins(300, 2)]).unwrap(); // It had decided.
    }

    /// Shows that a server may or may not reset its election timer when it grants the same vote again to a duplicated
    /// RequestVote. Neither is reported.
    #[test]
    fn a_repeated_vote_may_restart_the_timer_or_not_2a() {
        for elected in [460, 960] {
            judged(&[Starts(0), Asked(200, 1, true), Asked(400, 1, true), Begins(elected, 2)]).unwrap();
            // It rejected another candidate meanwhile.
            let rejected = Other(300, 1);
            judged(&[Starts(0), Asked(200, 1, true), rejected, Asked(400, 1, true), Begins(elected, 2)]).unwrap();
        }
        // The vote was given before the server restarted, and perhaps never left.
        judged(&[Starts(0), Restarts(100, 1, 1), Asked(200, 1, true), Begins(360, 2)]).unwrap();
        judged(&[Starts(0), Restarts(100, 1, 2), Asked(200, 2, true), Begins(360, 3)]).expect_err("it is a new vote");
        let too_early = "too early, 200 ms after it granted a vote";
        let broken =
            judged(&[Starts(0), Asked(200, 1, true), Asked(400, 2, true), Begins(600, 3)]).expect_err(too_early);
        assert!(broken.message.contains(too_early), "{}", broken.message);
    }

    #[test]
    fn an_early_election_is_reported_with_the_time_since_the_last_heartbeat_2a() {
        let steps = [Starts(0), Heard(197, 1, 1), Heard(297, 1, 1), Begins(300, 2)];
        let broken = judged(&steps).expect_err("it has just heard from its leader");
        assert!(broken.message.contains("too early, 3 ms after it heard from its leader"), "{}", broken.message);
    }

    #[test]
    fn a_timeout_now_allows_one_early_candidacy() {
        judged(&[Starts(0), Heard(200, 1, 1), Event::TimeoutNow, Begins(210, 2)]).unwrap();
        judged(&[Starts(0), Event::TimeoutNow, Begins(100, 1), Begins(200, 2)]).expect_err("the second is too early");
    }

    #[test]
    fn a_role_that_is_kept_in_a_new_term_is_no_new_candidacy_2a() {
        judged(&[Starts(0), Shows(300, 1, true), Keeps(500, 7), Begins(620, 8)]).unwrap();
    }

    /// Shows that a candidacy counts as a timer reset even if the server learns of a higher term before it sends any
    /// request.
    #[test]
    fn a_candidacy_without_messages_restarts_the_timer_2a() {
        judged(&[Starts(0), Answer(300, 7), Begins(750, 8)]).unwrap(); // It publishes nothing.
        judged(&[Starts(0), Shows(300, 1, true), Shows(301, 7, false), Begins(750, 8)]).unwrap();
        // It has voted for itself, and becomes a candidate when that is on disk.
        judged(&[Starts(0), Votes(300, 1, 0), Shows(301, 7, false), Begins(750, 8)]).unwrap();
        judged(&[Starts(0), Votes(300, 1, 0), Heard(400, 1, 1), Shows(420, 7, false), Begins(850, 8)]).unwrap();
        // Its requests leave when it is no longer a candidate.
        judged(&[Starts(0), Shows(300, 1, true), Shows(301, 7, false), Begins(340, 1), Begins(750, 8)]).unwrap();
        for (steps, why) in [
            (&[Starts(0), Answer(100, 7), Begins(650, 8)][..], "too late, 650 ms after it started"),
            (&[Starts(0), Shows(300, 0, false), Answer(300, 7), Begins(750, 8)], "too late, 750 ms after it started"),
        ] {
            let broken = judged(steps).expect_err(why);
            assert!(broken.message.contains(why), "{}", broken.message);
        }
    }

    /// Shows that when a needless timer reset delays an election, the report gives the time of that reset.
    #[test]
    fn a_timer_that_is_set_for_no_reason_is_reported_2a() {
        let steps = [Starts(0), Waits(0), Heard(100, 1, 1), Waits(100), Begins(700, 2)];
        let broken = judged(&steps).expect_err("600 ms are too many");
        assert!(broken.message.ends_with("250 to 500 ms)"), "{}", broken.message);
        assert_eq!(broken.moments, []);
        let steps = [Starts(0), Waits(0), Heard(100, 1, 1), Waits(100), Waits(300), Begins(700, 2)];
        let broken = judged(&steps).expect_err("600 ms are too many");
        let again = "250 to 500 ms); it reset its timer at 0.300s without a valid reason";
        assert!(broken.message.ends_with(again), "{}", broken.message);
        assert_eq!(broken.moments, [Duration::from_millis(300)]);
    }

    #[test]
    fn a_reset_after_the_candidacy_is_not_blamed_for_its_delay_2a() {
        let steps = [Starts(0), Waits(0), Waits(300), Moves(700, 1), Waits(701), Begins(702, 1)];
        let broken = judged(&steps).expect_err("700 ms are too many");
        assert_eq!(broken.moments, [Duration::from_millis(300)]);
    }

    /// Shows that a candidate that resets its timer after sending its requests, and so campaigns again too late, is
    /// reported.
    #[test]
    fn a_candidate_that_moves_its_timer_is_reported_2a() {
        let steps = [Starts(0), Waits(0), Shows(300, 1, true), Begins(300, 1), Moves(500, 1), Begins(900, 2)];
        let broken = judged(&steps).expect_err("600 ms are too many");
        assert!(broken.message.ends_with("it reset its timer at 0.500s without a valid reason"), "{}", broken.message);
    }

    #[test]
    fn an_election_too_early_or_too_late_is_reported_with_the_reason_2a() {
        let rows: [(&[Event], &str); 7] = [
            (&[Starts(0), Begins(200, 1)], "too early, 200 ms after it started"),
            (&[Starts(0), Begins(600, 1)], "too late, 600 ms after it started"),
            (&[Starts(0), Begins(300, 1), Begins(400, 2)], "too early, 100 ms after it became a candidate"),
            // The leader's request was rejected, but it still counts as heard.
            (&[Starts(0), Heard(200, 1, 1), Begins(300, 2)], "too early, 100 ms after it heard from its leader"),
            (&[Starts(0), Asked(200, 1, true), Begins(300, 2)], "too early, 100 ms after it granted a vote"),
            // Neither a rejection nor a leader of an earlier term is a reason to wait longer.
            (
                &[Starts(0), Shows(0, 0, false), Asked(400, 1, false), Begins(700, 2)],
                "too late, 700 ms after it started",
            ),
            (&[Starts(0), Shows(0, 0, false), Heard(400, 1, 2), Begins(700, 3)], "too late, 700 ms after it started"),
        ];
        for (steps, why) in rows {
            let broken = judged(steps).expect_err(why);
            assert_eq!(broken.rule, Some("Followers.2"));
            assert!(broken.message.contains(why), "{}", broken.message);
        }
    }

    #[test]
    fn a_late_election_names_the_rejected_leader_only_if_the_time_fits_2a() {
        let message = |rejected| {
            let steps = [Starts(0), Shows(0, 0, false), Heard(rejected, 1, 2), Begins(700, 3)];
            judged(&steps).expect_err("700 ms are too many").message
        };
        assert!(message(400).contains("it rejected a leader from an earlier term at 0.400s"), "{}", message(400));
        assert!(!message(600).contains("rejected"), "{}", message(600));
    }

    #[test]
    fn a_late_election_names_all_events_that_fit_or_none_2a() {
        let message = |others: &[Event]| {
            let steps = [&[Starts(0), Heard(50, 2, 2), Heard(300, 1, 2)], others, &[Begins(750, 3)]].concat();
            judged(&steps).expect_err("700 ms are too many").message
        };
        let all = message(&[Other(350, 2), Answer(400, 2), Other(600, 2)]);
        let fitting = "when it rejected a leader from an earlier term at 0.300s, or denied a vote at 0.350s, or \
             received a reply at 0.400s, which";
        assert!(all.contains(fitting), "{all}");
        let too_many = message(&[Other(350, 2), Other(360, 2), Other(370, 2)]);
        assert!(!too_many.contains("guess"), "{too_many}");
    }

    #[test]
    fn an_event_more_than_a_timeout_before_a_late_election_is_not_suspected_2a() {
        let steps = [Starts(0), Heard(50, 2, 2), Heard(300, 1, 2), Begins(2000, 3)];
        let message = judged(&steps).expect_err("1950 ms are too many").message;
        assert!(!message.contains("guess"), "{message}");
    }

    #[test]
    fn an_early_election_cites_the_event_that_it_is_measured_from_2a() {
        let rows: [(&[Event], u64); 4] = [
            (&[Starts(10), Begins(200, 1)], 10),
            (&[Starts(0), Begins(300, 1), Begins(400, 2)], 300),
            (&[Starts(0), Asked(200, 1, true), Begins(300, 2)], 200),
            (&[Starts(0), Heard(197, 1, 1), Heard(297, 1, 1), Begins(300, 2)], 297),
        ];
        for (steps, cited) in rows {
            assert_eq!(judged(steps).expect_err("it is early").moments, [Duration::from_millis(cited)]);
        }
    }
}
