//! Checks that the terms in a server's messages never decrease: Monotone and AllServers.2 (§5.1).
//!
//! Once a server has sent or received a message in some term, it must never send a message with a lower term, even
//! after a restart. The check allows a grace period, because a thread may be delayed between building a message and
//! sending it. After a `wait-under-lock` warning, there is no deadline for adopting a received term.
//!
//! A message with a lower term is usually just delayed, which is harmless. But a crash discards all unsent messages, so
//! a lower term after a restart proves that the server has lost its term.
//!
//! A leader, or a server that has recently heard from a leader, may ignore a candidate (§6, "disruptive servers"). The
//! candidate's term then does not count as received. The paper allows this for the minimum election timeout, but this
//! check allows it until the server's own timeout expires. The exemption also applies to a server that becomes the
//! leader after a request arrives but before handling it.
//!
//! If a program sends pre-votes as RequestVote calls, no RequestVote term counts as received. Servers do not adopt the
//! term of a pre-vote, and the watcher cannot always tell on arrival whether a request is one.
//!
//! A server that replies to a leader must have adopted the leader's term, unless its own is higher. In contrast, §6
//! allows a server to reject a candidate without adopting the candidate's term.
//!
//! A server that has moved on to a later term may resend an old request. `message_rules.rs` checks that the server was
//! a candidate or the leader in that request's term. A server may also discard a RequestVote reply without reading it
//! if the election is over.

use std::time::Duration;

use raft_interface::{RoleName, ServerId, Term, View};

use super::late_replies::is_late;
use super::server_map::ServerMap;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, FindingLog, LastView, MessageEvent, RaftMessage, RequestSummary, ViewDiff};
use crate::student::student;
use testbed::check::{Code, Finding};

/// The time allowed between building a message and sending it, not counting the thread delays that the simulation adds.
/// Within this time, the message may still carry its sender's previous term.
const IN_THE_MAKING: Duration = Duration::from_millis(100);

/// The watcher that checks each outgoing message against the terms that its sender has sent and received.
#[derive(Debug, Default)]
pub(crate) struct Terms {
    servers: ServerMap<ServerTerms>,
}

#[derive(Debug, Default)]
struct ServerTerms {
    sent: Rising,
    received: Rising,
    /// The highest term that the server has sent in a reply or a leader's request, and when it first did. RequestVotes
    /// are excluded, because they may be sent before their term is saved.
    promised: (Term, Duration),
    /// The value of `promised` when the server last started.
    promised_before_start: (Term, Duration),
    /// When the server last was the leader, or last sent or received a leader's request.
    leader: Option<Duration>,
    /// The term and arrival time of each recent RequestVote whose term the server need not have adopted yet. If it
    /// hears from a leader before it handles them, it may ignore them (§6).
    candidates: Vec<(Term, Duration)>,
    /// The term, sender and RPC name of the last reply that raised the highest term the server had received.
    reply: Option<(Term, ServerId, &'static str)>,
}

/// The highest term in a server's sent or received messages, and an earlier such maximum, each with the time when it
/// was first seen. The earlier one is the lower bound for messages that were built just before the term rose.
#[derive(Clone, Copy, Debug, Default)]
struct Rising {
    highest: (Term, Duration),
    before: (Term, Duration),
}

impl ServerTerms {
    /// Notes that the server is the leader or hears from one at `moment`, which allows it to ignore RequestVotes (§6).
    /// Those that arrived more than [`late()`] ago still oblige it to adopt their terms.
    fn has_leader(&mut self, model: &ClusterModel, moment: Duration) {
        self.heed(model, moment);
        self.leader = self.leader.max(Some(moment));
        self.candidates.clear();
    }

    /// Requires the server to have adopted the term of each RequestVote that arrived more than [`late()`] before `moment`.
    /// Until then, a message from a leader could still allow it to ignore that request.
    #[inline]
    fn heed(&mut self, model: &ClusterModel, moment: Duration) {
        if self.candidates.is_empty() {
            return;
        }
        for (term, since) in self.candidates.extract_if(.., |(_, since)| moment > *since + late(model)) {
            self.received.note(model, term, since);
        }
    }

    /// For a server without views, checks that an outgoing message's term is not below one that it sent before its last
    /// restart. If the message is a reply, `asked` is the term of the request.
    fn keeps_promise(&mut self, event: &MessageEvent<'_>, asked: Option<Term>) -> CheckResult {
        let term = event.term();
        // A reply's term proves nothing if it is 0 or equals the request's term, since it may be unset or copied.
        let is_own_term = term > 0 && asked != Some(term);
        let is_promise = match event.payload {
            RaftMessage::RequestVote(_) => false,
            RaftMessage::Vote(reply) => reply.granted || is_own_term,
            _ => true,
        };
        if is_promise && term > self.promised.0 {
            self.promised = (term, event.at);
        }
        let (promised, since) = self.promised_before_start;
        if term >= promised || !is_own_term {
            return Ok(());
        }
        let finding = Finding::of(Code::TermForgotten, event.from, event.at).term(promised).since(since);
        Err(Box::new(finding.subject(format!("term {term} or less")).evidence([since, event.at])))
    }
}

impl Rising {
    fn note(&mut self, model: &ClusterModel, term: Term, moment: Duration) {
        if term > self.highest.0 {
            // The term may rise several times within one grace period, so update `before` only after that period.
            if self.highest.1 + late(model) <= moment {
                self.before = self.highest;
            }
            self.highest = (term, moment);
        }
    }

    /// Returns the highest term that was first seen more than `late` before `moment`, and when it was seen. A message
    /// that leaves at `moment` should not have a lower term, even if it was delayed.
    fn settled(&self, moment: Duration, late: Duration) -> (Term, Duration) {
        if self.highest.1 + late < moment { self.highest } else { self.before }
    }
}

/// Returns how long a message may take from being built to being sent in this run. This includes the wait for a lock
/// whose holders write to the disk.
fn late(model: &ClusterModel) -> Duration {
    IN_THE_MAKING + 3 * model.slack()
}

impl Watcher for Terms {
    fn reads_view(&self) -> bool {
        true
    }

    /// Resets the record of a server's terms when it starts. It may forget the terms that it only received, since it
    /// may not have saved them, but not those that it has sent. It may also ignore candidates for a while, as lease
    /// reads require: it may have heard from a leader just before the crash.
    fn begin_life(&mut self, _model: &ClusterModel, server: ServerId, moment: Duration) {
        let terms = self.servers.or_default(server);
        let ServerTerms { sent, promised, .. } = *terms;
        *terms =
            ServerTerms { sent, promised, promised_before_start: promised, leader: Some(moment), ..Default::default() };
    }

    /// Notes that a server is the leader as soon as it publishes that role, because it may not have sent anything yet.
    #[inline]
    fn observe(&mut self, model: &ClusterModel, _diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        if view.role == RoleName::Leader {
            self.servers.or_default(view.server).has_leader(model, moment);
        }
        Ok(())
    }

    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        let (term, moment) = (event.term(), event.at);
        let me = if event.leaves { event.from } else { event.to };
        let shows = model.server(me).last_view;
        let terms = self.servers.or_default(me);
        // A leader that is the only member sends no messages, so recognize it by its view.
        let leads_alone = || shows.is_some_and(|view| view.role == RoleName::Leader) && model.is_alone(me);
        if event.is_a_leaders() || leads_alone() {
            terms.has_leader(model, moment);
        }
        terms.heed(model, moment);
        let asked = model.asked(event.call).map(|asked| asked.term());
        if !event.leaves {
            let has_a_leader = || {
                terms
                    .leader
                    .is_some_and(|since| moment.saturating_sub(since) < student().election_timeout().end + late(model))
            };
            // True if the server is still a candidate in the term of the request that this reply answers.
            let has_asked =
                |last_view: LastView| last_view.role == RoleName::Candidate && asked == Some(last_view.term);
            match event.payload {
                RaftMessage::RequestVote(_) if has_a_leader() || model.has_pre_votes => {}
                RaftMessage::RequestVote(_) => terms.candidates.push((term, moment)),
                // `step_down.rs` finds out whether the server has seen a late reply.
                RaftMessage::Vote(_) | RaftMessage::Appended(_) | RaftMessage::Installed(_)
                    if is_late(model, event) => {}
                RaftMessage::Vote(_) if shows.is_some_and(|last_view| !has_asked(last_view)) => {}
                _ => {
                    if term > terms.received.highest.0 && RequestSummary::read(&event.payload).is_none() {
                        terms.reply = Some((term, event.from, request_of(event)));
                    }
                    terms.received.note(model, term, moment);
                }
            }
            return Ok(());
        }
        let own = shows.map(|last_view| last_view.term);
        let is_reply = RequestSummary::read(&event.payload).is_none();
        if own.is_none() && !model.is_volatile {
            terms.keeps_promise(event, asked.filter(|_| is_reply))?;
        }
        if !is_reply && own.is_some_and(|own| own > term) {
            return Ok(()); // An old request, built before the server moved to a later term.
        }
        // Nearly always, the server has already sent this term, and has seen no higher one. None of the checks below
        // can fail then. If you add one that can, put it above this shortcut.
        let is_current = term == terms.sent.highest.0 && term >= terms.received.highest.0;
        let answers_in_term =
            || asked == Some(term) && model.open(me, event.call).is_none_or(|open| open.term_before <= term);
        if is_current && (!is_reply || answers_in_term()) {
            return Ok(());
        }
        let late = late(model);
        let (sent, received) = (terms.sent.settled(moment, late), terms.received.settled(moment, late));
        // A message that leaves just after a pause may have been built before that pause.
        let sent = if model.excuses.was_paused(me, moment.saturating_sub(late)) { Default::default() } else { sent };
        // After a `wait-under-lock` warning, the thread that received the higher term may still be blocked.
        let received = if term < received.0 && has_waited_under_lock() { Default::default() } else { received };
        if !model.may_save_candidacy_later(event) {
            terms.sent.note(model, term, moment);
        }
        let finding = |code, (higher, since)| {
            Finding::of(code, me, moment)
                .peer(event.to)
                .term(own.unwrap_or(term))
                .actual(term)
                .expected(higher)
                .since(since)
        };
        let accepts = matches!(event.payload, RaftMessage::Vote(reply) if reply.granted)
            || matches!(event.payload, RaftMessage::Appended(reply) if reply.success);
        if let Some(asked) = asked.filter(|_| is_reply) {
            // For a server that publishes views, `message_rules.rs` checks this more precisely.
            if accepts && asked < sent.0 && own.is_none() {
                return Err(Box::new(finding(Code::AcceptsInPastTerm, sent).actual(asked)));
            }
            let must_adopt = asked > term && (accepts || event.answers_a_leader());
            if must_adopt && let Some(own) = own.filter(|own| *own < asked) {
                let (code, actual) =
                    if accepts { (Code::AppendAcceptedInLowerTerm, own) } else { (Code::HigherTermNotAdopted, term) };
                return Err(Box::new(
                    finding(code, (asked, moment)).actual(actual).subject(request_of(event)).evidence([moment]),
                ));
            }
            let before = model.open(me, event.call).map_or(0, |open| open.term_before);
            if must_adopt || term < before || term < sent.0.max(received.0) && own.is_some_and(|own| own > term) {
                let finding = finding(Code::ReplyTermStale, (own.unwrap_or(asked), moment));
                return Err(Box::new(finding.subject(request_of(event)).evidence([moment])));
            }
        }
        if term < sent.0 {
            return Err(Box::new(finding(Code::MessageOfPastTerm, sent)));
        }
        if term < received.0 {
            let finding = finding(Code::HigherTermNotAdopted, received);
            // If the higher term came in a reply, blame the code that handled the reply, not the current sender.
            let Some((_, peer, request)) = terms.reply.filter(|(brought, ..)| *brought == received.0) else {
                return Err(Box::new(finding));
            };
            let finding = finding.peer(peer).detail(format!(", in {peer}'s reply to {request}")).evidence([received.1]);
            return Err(Box::new(finding.place(model.server(me).sections.higher_reply).by_omission()));
        }
        Ok(())
    }
}

#[cold]
fn has_waited_under_lock() -> bool {
    FindingLog::installed().is_some_and(|log| log.warnings().iter().any(|warning| warning.code == Code::WaitUnderLock))
}

/// Returns the name of the RPC to which a request or a reply belongs.
fn request_of(event: &MessageEvent<'_>) -> &'static str {
    match event.payload {
        RaftMessage::RequestVote(_) | RaftMessage::Vote(_) => "a RequestVote",
        RaftMessage::AppendEntries(_) | RaftMessage::Appended(_) => "an AppendEntries",
        RaftMessage::InstallSnapshot(_) | RaftMessage::Installed(_) => "an InstallSnapshot",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::message_event;
    use crate::watch::test_fixtures::view_of;
    use crate::watch::test_fixtures::{Cluster, S0, S1, append, id, request_vote, rule_id, see, view, vote};
    use raft_interface::{AppendEntriesReply, RequestVoteReply};

    /// Runs the term check on a series of S0's messages, and returns the id of the rule that the last one breaks, if
    /// any. Each tuple is the time in milliseconds, the message's term, and whether S0 sends it (true) or receives it.
    fn rule(steps: &[(u64, Term, bool)]) -> Option<&'static str> {
        let mut watcher = Terms::default();
        let (last, before) = steps.split_last().expect("there are steps");
        let mut hear = |(millis, term, says): &(u64, Term, bool)| {
            let reply = AppendEntriesReply { term: *term, ..Default::default() };
            let (from, to) = if *says { (0, 1) } else { (1, 0) };
            let payload = MessageEvent {
                at: Duration::from_millis(*millis),
                ..message_event(from, to, *says, RaftMessage::Appended(&reply))
            };
            watcher.hear(&ClusterModel::new(2), &payload)
        };
        before.iter().for_each(|step| hear(step).unwrap());
        hear(last).err().and_then(rule_id)
    }

    #[test]
    fn a_message_may_have_been_built_before_a_pause_2a() {
        let judge = |resumed_ms| {
            let (mut watcher, mut model) = (Terms::default(), ClusterModel::new(3));
            model.excuses.resumed.insert(S0, Duration::from_millis(resumed_ms));
            [(100, 3), (1500, 2)].into_iter().try_for_each(|(millis, term)| {
                let reply = AppendEntriesReply { term, ..Default::default() };
                let event = message_event(0, 1, true, RaftMessage::Appended(&reply));
                watcher.hear(&model, &MessageEvent { at: Duration::from_millis(millis), ..event })
            })
        };
        assert_eq!(judge(1499), Ok(()));
        assert_eq!(judge(1000).map_err(rule_id), Err(Some("Monotone")));
    }

    #[test]
    fn a_server_sends_no_message_in_a_lower_term_again_2a() {
        assert_eq!(rule(&[(0, 3, true), (500, 3, true), (501, 4, true)]), None);
        assert_eq!(rule(&[(0, 3, true), (500, 4, true), (510, 3, true)]), None, "the message was about to leave");
        assert_eq!(rule(&[(0, 3, true), (500, 4, true), (501, 5, true), (510, 3, true)]), None, "so was this one");
        assert_eq!(rule(&[(0, 3, true), (500, 2, true)]), Some("Monotone"));
        assert_eq!(rule(&[(0, 3, true), (500, 4, true), (501, 5, true), (502, 2, true)]), Some("Monotone"));
    }

    #[test]
    fn an_answer_to_a_leader_is_in_no_lower_term_2a() {
        for (asked, answered, rule) in [(3, 3, None), (3, 4, None), (3, 2, Some("AllServers.2"))] {
            let mut cluster = Cluster::new(2);
            let call = cluster.ask(S1, S0, RaftMessage::AppendEntries(&append(asked, S1, id(0, 0), &[])));
            let reply = AppendEntriesReply { term: answered, ..Default::default() };
            let says = cluster.message_event(call, S0, S1, true, RaftMessage::Appended(&reply));
            let rejects = RequestVoteReply { term: answered, granted: false };
            let asks = cluster.ask(S1, S0, RaftMessage::RequestVote(&request_vote(asked, S1, id(0, 0))));
            Terms::default()
                .hear(&cluster.model, &cluster.message_event(asks, S0, S1, true, RaftMessage::Vote(&rejects)))
                .unwrap();
            let broken = Terms::default().hear(&cluster.model, &says).err();
            assert_eq!(broken.and_then(rule_id), rule, "{asked} {answered}");
        }
    }

    /// After a restart, a server may not fall below a term that it has sent, but may forget one that it only received.
    #[test]
    fn a_sent_term_survives_a_restart_2a() {
        let hears = |messages: [(bool, MessageEvent<'_>); 3]| {
            let mut watcher = Terms::default();
            let judge = |(is_next_incarnation, event): (bool, MessageEvent<'_>)| {
                if is_next_incarnation {
                    watcher.begin_life(&ClusterModel::new(2), S0, Duration::ZERO);
                }
                watcher.hear(&ClusterModel::new(2), &event).err().and_then(rule_id)
            };
            messages.map(judge)
        };
        let replies = [2, 3].map(|term| AppendEntriesReply { term, ..Default::default() });
        let says = |millis, reply| MessageEvent {
            at: Duration::from_millis(millis),
            ..message_event(0, 1, true, RaftMessage::Appended(reply))
        };
        let [two, three] = &replies;
        let rules = hears([(false, says(0, three)), (true, says(500, three)), (false, says(1000, two))]);
        let forgotten = Some("PersistedBeforePromised");
        assert_eq!(rules, [None, None, forgotten]);
        assert_eq!(hears([(false, says(0, three)), (true, says(50, two)), (false, says(60, three))])[1], forgotten);

        let (heartbeat, asks) = (append(2, S1, id(0, 0), &[]), request_vote(3, S1, id(0, 0)));
        let received =
            |millis, payload| MessageEvent { at: Duration::from_millis(millis), ..message_event(1, 0, false, payload) };
        let rules = hears([
            (false, received(0, RaftMessage::RequestVote(&asks))),
            (true, says(500, two)),
            (false, says(1000, two)),
        ]);
        assert_eq!(rules, [None; 3], "the request came before the restart");
        let rules = hears([
            (false, received(0, RaftMessage::AppendEntries(&heartbeat))),
            (true, received(1000, RaftMessage::RequestVote(&asks))),
            (false, says(1500, two)),
        ]);
        assert_eq!(rules[2], Some("AllServers.2"), "the leader's message came long before the restart");
        let rules = hears([
            (false, received(0, RaftMessage::AppendEntries(&heartbeat))),
            (true, received(1, RaftMessage::RequestVote(&asks))),
            (false, says(500, two)),
        ]);
        assert_eq!(rules, [None; 3], "it may have heard the leader just before it crashed");
    }

    #[test]
    fn a_server_follows_a_received_term_2a() {
        assert_eq!(rule(&[(0, 3, false), (10, 2, true)]), None, "the message was about to leave");
        assert_eq!(rule(&[(0, 3, false), (500, 2, true)]), Some("AllServers.2"));
        let mut watcher = Terms::default();
        let reply = |term| AppendEntriesReply { term, ..Default::default() };
        watcher.hear(&ClusterModel::new(2), &message_event(1, 0, false, RaftMessage::Appended(&reply(3)))).unwrap();
        watcher.begin_life(&ClusterModel::new(2), ServerId(0), Duration::ZERO);
        let late = reply(2);
        let late =
            MessageEvent { at: Duration::from_secs(1), ..message_event(0, 1, true, RaftMessage::Appended(&late)) };
        watcher.hear(&ClusterModel::new(2), &late).unwrap(); // The crash may have lost the received term.
    }

    /// A server that has moved on to term 5 may resend its RequestVote of term 3, but may not reply in term 3.
    #[test]
    fn an_old_request_may_be_sent_again_2a() {
        let (asks, rejection) = (request_vote(3, S0, id(0, 0)), vote(3));
        let mut cluster = Cluster::new(2);
        cluster.publish(&View { role: RoleName::Candidate, ..view(S0, 3, &[]) });
        let mut watcher = Terms::default();
        let mut hear = |cluster: &Cluster, millis, payload| {
            let event = MessageEvent { at: Duration::from_millis(millis), ..message_event(0, 1, true, payload) };
            watcher.hear(&cluster.model, &event).err().and_then(rule_id)
        };
        assert_eq!(hear(&cluster, 0, RaftMessage::RequestVote(&asks)), None);
        let later = vote(5);
        assert_eq!(hear(&cluster, 10, RaftMessage::Vote(&later)), None);
        assert_eq!(
            hear(&cluster, 900, RaftMessage::RequestVote(&asks)),
            Some("Monotone"),
            "it publishes that it is still in term 3"
        );
        cluster.publish(&view(S0, 5, &[]));
        assert_eq!(hear(&cluster, 1000, RaftMessage::RequestVote(&asks)), None);
        assert_eq!(hear(&cluster, 1000, RaftMessage::Vote(&rejection)), Some("Monotone"), "an answer is never old");
    }

    /// A server may ignore the higher term in a RequestVote reply only if that election is over.
    #[test]
    fn an_answer_to_an_election_that_is_over_may_be_dropped_2a() {
        for (now, rule) in [(3, Some("AllServers.2")), (4, None)] {
            let mut cluster = Cluster::new(2);
            let campaigns = |term| View { role: RoleName::Candidate, ..view(S0, term, &[]) };
            cluster.publish(&campaigns(3));
            let call = cluster.ask(S0, S1, RaftMessage::RequestVote(&request_vote(3, S0, id(0, 0))));
            cluster.publish(&campaigns(now));
            let mut watcher = Terms::default();
            let rejection = RequestVoteReply { term: 7, granted: false };
            watcher
                .hear(&cluster.model, &cluster.message_event(call, S1, S0, false, RaftMessage::Vote(&rejection)))
                .unwrap();
            cluster.publish(&campaigns(4));
            cluster.moment += Duration::from_secs(1);
            let asks = request_vote(4, S0, id(0, 0));
            let broken = watcher
                .hear(&cluster.model, &cluster.message_event(9, S0, S1, true, RaftMessage::RequestVote(&asks)))
                .err();
            assert_eq!(broken.and_then(rule_id), rule);
        }
    }

    #[test]
    fn a_candidate_may_be_ignored_while_there_is_a_leader_2a() {
        let (heartbeat, asks) = (append(2, S1, id(0, 0), &[]), request_vote(3, S1, id(0, 0)));
        for (millis, rule) in [(100, None), (480, None), (900, Some("AllServers.2"))] {
            let mut watcher = Terms::default();
            let mut hear = |millis, to, leaves, payload| {
                watcher.hear(
                    &ClusterModel::new(2),
                    &MessageEvent { at: Duration::from_millis(millis), ..message_event(1 - to, to, leaves, payload) },
                )
            };
            hear(0, 0, false, RaftMessage::AppendEntries(&heartbeat)).unwrap();
            hear(millis, 0, false, RaftMessage::RequestVote(&asks)).unwrap();
            let answer = AppendEntriesReply { term: 2, ..Default::default() };
            let broken = hear(1500, 1, true, RaftMessage::Appended(&answer)).err();
            assert_eq!(broken.and_then(rule_id), rule, "{S0} after {millis} ms");
        }
        // S0 is the leader itself, which only its messages reveal.
        for (says_millis, rule) in [(0, None), (900, Some("AllServers.2"))] {
            let mut watcher = Terms::default();
            let mut hear = |millis, from, leaves, payload| {
                watcher.hear(
                    &ClusterModel::new(2),
                    &MessageEvent {
                        at: Duration::from_millis(millis),
                        ..message_event(from, 1 - from, leaves, payload)
                    },
                )
            };
            let leads = append(2, S0, id(0, 0), &[]);
            hear(0, 0, true, RaftMessage::AppendEntries(&leads)).unwrap();
            hear(says_millis + 100, 1, false, RaftMessage::RequestVote(&asks)).unwrap();
            let broken = hear(1500, 0, true, RaftMessage::AppendEntries(&leads)).err();
            assert_eq!(broken.and_then(rule_id), rule, "{says_millis} ms after its message");
        }
        // S0 receives the request, but becomes the leader before handling it.
        let mut watcher = Terms::default();
        watcher.hear(&ClusterModel::new(2), &message_event(1, 0, false, RaftMessage::RequestVote(&asks))).unwrap();
        see(&mut watcher, Duration::from_millis(50), &View { role: RoleName::Leader, ..view_of(0) }).unwrap();
        let late = MessageEvent {
            at: Duration::from_secs(1),
            ..message_event(0, 1, true, RaftMessage::AppendEntries(&heartbeat))
        };
        watcher.hear(&ClusterModel::new(2), &late).unwrap();
        // S0 has just been elected, and has not sent anything yet.
        for (role, rule) in [(RoleName::Leader, None), (RoleName::Follower, Some("AllServers.2"))] {
            let mut watcher = Terms::default();
            see(&mut watcher, Duration::ZERO, &View { role, ..view_of(0) }).unwrap();
            watcher.hear(&ClusterModel::new(2), &message_event(1, 0, false, RaftMessage::RequestVote(&asks))).unwrap();
            let late = MessageEvent {
                at: Duration::from_secs(1),
                ..message_event(0, 1, true, RaftMessage::AppendEntries(&heartbeat))
            };
            let broken = watcher.hear(&ClusterModel::new(2), &late).err();
            assert_eq!(broken.and_then(rule_id), rule);
        }
    }

    #[test]
    fn a_server_that_stays_in_a_lower_term_is_reported_with_its_own_term_2a() {
        let mut cluster = Cluster::new(2);
        cluster.publish(&view(S0, 2, &[]));
        let call = cluster.ask(S1, S0, RaftMessage::RequestVote(&request_vote(3, S1, id(0, 0))));
        let granted = vote(0);
        let reply = cluster.message_event(call, S0, S1, true, RaftMessage::Vote(&granted));
        let message = Terms::default().hear(&cluster.model, &reply).unwrap_err().message();
        assert!(message.ends_with("it stayed in term 2"), "{message}");
    }
}
