//! Checks that a leader sends its first heartbeats (Leaders.1) and each new command (Economy) immediately, without
//! waiting for the next heartbeat.
//!
//! The check allows a grace period, because one thread may hand the work to a separate sender thread. The sender may
//! also be unable to acquire the lock while more commands keep arriving, if each is saved to disk under the lock.
//! Finally, a leader that sends one request at a time may hold back a command while its previous request is unanswered.

use std::collections::VecDeque;
use std::time::Duration;

use labsim::sync::last_section;
use raft_interface::{Index, RoleName, ServerId, Term, View};

use super::findings::time_limit;
use super::late_replies::is_late;
use super::server_map::{PairMap, ServerMap};
use super::state_change_locations::Section;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, MessageEvent, RaftMessage, ViewDiff, at};
use testbed::check::{Code, Finding};

/// How long a leader may take to send a first heartbeat or a new entry: half of the course's heartbeat interval.
const PROMPT: Duration = Duration::from_millis(50);
/// The number of threads that may have to start one after another before a request is sent: for example, one for the
/// round, one for the peer, and one to enforce a timeout. The simulator may delay each of them.
const THREADS_IN_A_ROW: u32 = 4;
/// After this time, a call without a reply counts as lost.
const CALL: Duration = Duration::from_secs(8);

fn allowed_delay(model: &ClusterModel) -> Duration {
    PROMPT + THREADS_IN_A_ROW * model.slack()
}

/// The watcher that reports a leader that is late in sending its first heartbeats or new entries.
#[derive(Debug, Default)]
pub(crate) struct SendDeadline {
    /// The election wins and new entries that leaders still have to send to their peers. At most one is tracked for
    /// each leader at a time.
    due: Vec<News>,
    /// The earliest time at which any leader can be late. Until then, the watcher skips its check.
    next_check: Duration,
    /// For each leader, its term and its last log index, which are used to detect newly appended entries.
    ends: ServerMap<(Term, Index)>,
    sent: PairMap<Sent>,
    /// True once a leader has sent a peer a request while an earlier one was unanswered. The program evidently does not
    /// wait for replies, so the report does not blame a pending call for a late heartbeat.
    has_overlapped: bool,
}

/// Something that a leader must tell its peers immediately: that it is elected, or that it has new entries.
#[derive(Clone, Copy, Debug)]
struct News {
    leader: ServerId,
    term: Term,
    since: Duration,
    /// When the leader last appended an entry. The deadline for sending is measured from this time.
    grown: Duration,
    /// The index of the first entry that the leader has to send, or `None` if it is newly elected and has to send its
    /// first heartbeats.
    entry: Option<Index>,
    /// The critical section in which the leader was elected or appended the entry, for the failure report.
    section: Section,
}

/// A record of the requests that a leader has sent to one peer.
#[derive(Clone, Debug, Default)]
struct Sent {
    term: Term,
    at: Duration,
    /// The highest log index up to which the leader has sent this peer its log in the term `term`.
    last: Index,
    /// The id and the send time of each call that has no reply yet.
    open: VecDeque<(u64, Duration)>,
    /// True if the last request left while an earlier request had no reply yet.
    overlaps: bool,
    heard: Duration,
    /// True if the peer's last reply was to an AppendEntries, and arrived early enough to be definitely seen.
    may_be_rejection: bool,
    /// The AppendEntries requests that may be lost: they have no reply, and their entries were not sent again. Each
    /// item has the call id, the index of the first entry, and the send time.
    unanswered: Vec<(u64, Index, Duration)>,
    /// The leader's last critical section before its latest request to the peer, for the failure report.
    section: Section,
}

impl Watcher for SendDeadline {
    /// Forgets what a crashed server still had to send, even if its threads keep publishing its state.
    fn crashes(&mut self, server: ServerId) {
        self.due.retain(|news| news.leader != server);
        self.ends.remove(server);
        self.sent.remove_if(|(leader, _)| leader == server);
    }

    /// Reports a leader whose deadline for sending its first heartbeats or a new entry has passed by the time `moment`.
    #[inline]
    fn check_due(&mut self, model: &ClusterModel, moment: Duration) -> CheckResult {
        if moment < self.next_check { Ok(()) } else { self.judge_overdue(model, moment) }
    }

    #[inline]
    fn observe(&mut self, model: &ClusterModel, _diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        if model.in_force(view.server).index != model.in_force_before(view.server).index {
            self.due.retain(|news| news.leader != view.server); // The configuration changed, so the peers may differ.
        }
        let late = self.check_due(model, moment);
        self.note_view(view, model.server(view.server).is_down, moment);
        late?; // Returning `late` would copy the large `Result` even if it is `Ok`.
        Ok(())
    }

    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        if event.leaves && !self.has_overlapped && event.is_a_leaders() {
            let last_open = self.sent.get((event.from, event.to)).and_then(|sent| sent.open.back());
            self.has_overlapped = last_open.is_some_and(|(_, since)| *since + CALL > event.at);
        }
        let late = self.check_due(model, event.at);
        self.note_message(model, event);
        late?; // Returning `late` would copy the large `Result` even if it is `Ok`.
        Ok(())
    }
}

impl SendDeadline {
    #[cold]
    fn judge_overdue(&mut self, model: &ClusterModel, moment: Duration) -> CheckResult {
        let allowed = allowed_delay(model);
        while let Some(at) = self.due.iter().position(|news| news.grown + allowed < moment) {
            let news = self.due.remove(at);
            let has_sent = |peer: &ServerId| {
                // Excuse a peer that may be receiving a snapshot chunk through a custom RPC. Also skip a new member
                // that the leader does not track yet, which `heartbeats.rs` reports later.
                let is_busy = model.other_calls.get((news.leader, *peer)).is_some_and(|since| *since + CALL > moment);
                let is_unknown = || model.server(news.leader).progress.iter().all(|of| of.server != *peer);
                if is_busy && news.entry.is_some() || model.has_changes() && is_unknown() {
                    return true;
                }
                let Some(sent) = self.sent.get((news.leader, *peer)) else { return false };
                let has_news = news.entry.is_none_or(|entry| sent.last >= entry || sent.at >= news.since);
                // If two overlapping requests are rejected, the second rejection tells the leader nothing new, so it
                // does not have to react.
                let is_stale =
                    sent.overlaps && model.server(news.leader).answers.get(peer) == Some(&(news.term, false));
                let is_waiting = !sent.open.is_empty() || sent.heard + allowed >= moment;
                let may_wait = news.entry.is_some() && (is_waiting || is_stale);
                sent.term == news.term && has_news || may_wait
            };
            if model.server(news.leader).last_view.is_some_and(|last_view| last_view.leads(news.term))
                && let Some(peer) = model.peers(news.leader).find(|peer| !has_sent(peer))
            {
                return Err(Box::new(self.breach(model, &news, peer, moment)));
            }
        }
        self.next_check = self.due.iter().map(|news| news.grown).fold(moment, Duration::min) + allowed;
        Ok(())
    }

    fn note_view(&mut self, view: &View, is_down: bool, moment: Duration) {
        let View { server: leader, role, term, last, .. } = *view;
        if role != RoleName::Leader || is_down {
            self.ends.remove(leader);
            return;
        }
        let before = self.ends.insert(leader, (term, last.index)).filter(|(before, _)| *before == term);
        let news = |entry| News { leader, term, since: moment, grown: moment, entry, section: last_section() };
        match (before, self.due.iter_mut().find(|news| news.leader == leader)) {
            (None, _) => self.due.push(news(None)),
            (Some((_, end)), model) if last.index > end => match model {
                Some(News { entry: Some(_), grown, .. }) => *grown = moment,
                Some(_) => {}
                None => self.due.push(news(Some(end + 1))),
            },
            _ => {}
        }
    }

    fn note_message(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) {
        let last = match event.payload {
            RaftMessage::AppendEntries(args) => args.prev.index + args.entries.len() as Index,
            RaftMessage::InstallSnapshot(args) => args.last_included.index,
            RaftMessage::Appended(_) | RaftMessage::Installed(_) if !event.leaves => {
                if let Some(sent) = self.sent.get_mut((event.to, event.from)) {
                    if let Some(at) = sent.open.iter().rposition(|(call, _)| *call == event.call) {
                        sent.open.remove(at);
                    }
                    sent.unanswered.retain(|(call, ..)| *call != event.call);
                    sent.heard = event.at;
                    sent.may_be_rejection = matches!(event.payload, RaftMessage::Appended(_)) && !is_late(model, event);
                }
                return;
            }
            _ => return,
        };
        if event.leaves {
            let sent = self.sent.or_default((event.from, event.to));
            match event.payload {
                RaftMessage::AppendEntries(args) if !args.entries.is_empty() => {
                    let confirmed = model.server(event.from).confirmed(event.term(), event.to);
                    let is_pending = |first: Index| first > confirmed && !(args.prev.index + 1..=last).contains(&first);
                    sent.unanswered.retain(|(_, first, _)| sent.term == event.term() && is_pending(*first));
                    sent.unanswered.push((event.call, args.prev.index + 1, event.at));
                }
                RaftMessage::AppendEntries(_) if sent.term == event.term() => {}
                _ => sent.unanswered.clear(),
            }
            let last = if sent.term == event.term() { last.max(sent.last) } else { last };
            (sent.term, sent.at, sent.last, sent.section) = (event.term(), event.at, last, last_section());
            while sent.open.front().is_some_and(|(_, since)| *since + CALL <= event.at) {
                sent.open.pop_front();
            }
            sent.overlaps = !sent.open.is_empty();
            sent.open.push_back((event.call, event.at));
        }
    }

    fn breach(&self, model: &ClusterModel, news: &News, peer: ServerId, moment: Duration) -> Finding {
        let News { leader, term, since, entry, section, .. } = *news;
        let sent = self.sent.get((leader, peer)).cloned().unwrap_or_default();
        let finding = |code, since| {
            Finding::of(code, leader, moment).peer(peer).term(term).since(since).evidence([since]).by_omission()
        };
        let late = |code, since| finding(code, since).subject(time_limit(allowed_delay(model)));
        let Some(entry) = entry else {
            // Suspect that the leader is waiting for a pending call only if it has sent a heartbeat to another peer.
            let has_begun = self.sent.iter().any(|((from, _), sent)| from == leader && sent.term == term);
            let open =
                sent.open.back().filter(|_| has_begun && !self.has_overlapped).map_or(String::new(), |(_, when)| {
                    format!(
                        "; it sent heartbeats to other servers, but its call to {peer} at {} had no reply",
                        at(*when)
                    )
                });
            let finding = late(Code::FirstHeartbeatLate, since).place(section);
            return finding.detail(format!(": a new leader must send heartbeats immediately{open}"));
        };
        // A reply to a snapshot does not count as a rejection, even if an earlier request was rejected.
        if sent.may_be_rejection && model.server(leader).answers.get(&peer) == Some(&(term, false)) {
            let finding = late(Code::RetryLate, sent.heard).place(sent.section);
            return finding.detail(": a leader must retry with an earlier entry immediately");
        }
        let confirmed = model.server(leader).confirmed(term, peer);
        let lost = sent.unanswered.iter().filter(|(_, first, _)| sent.term == term && *first > confirmed);
        if let Some(&(_, first, left)) = lost.min_by_key(|(_, first, _)| *first) {
            return finding(Code::LostRequestNotResent, left).index(first).place(sent.section);
        }
        late(Code::CommandSentLate, since)
            .index(entry)
            .place(section)
            .detail(format!(", although no call to {peer} was pending: a leader must send new commands immediately"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::{Cluster, S0, S1, S2, ViewExt, append, id, installed, no, rule_id, view, yes};

    /// A step in a test scenario, in which S0 is the leader of term 3 among three servers.
    enum Event {
        /// The leader sends a peer its log up to the given index.
        Sends(ServerId, Index),
        /// A peer accepts the leader's last request.
        Answered(ServerId),
        /// A peer rejects the leader's last request, because it lacks the entry before the new ones.
        Rejected(ServerId),
        /// A peer replies to the leader's last request, which was an InstallSnapshot.
        Installed(ServerId),
        /// The leader appends entries until its log has this many.
        Has(usize),
        Follows,
        Crashes,
    }
    use Event::{Answered, Crashes, Follows, Has, Installed, Rejected, Sends};
    use testbed::check::Rule;

    fn judged(events: &[(u64, Event)], until: u64) -> Option<Box<Finding>> {
        let mut cluster = Cluster::new(3);
        cluster.model.allow(Duration::from_millis(10) / THREADS_IN_A_ROW);
        let mut watcher = SendDeadline::default();
        let shows = |cluster: &mut Cluster, watcher: &mut SendDeadline, view: View| {
            cluster.publish(&view);
            watcher.note_view(&view, cluster.model.server(S0).is_down, cluster.moment);
        };
        shows(&mut cluster, &mut watcher, view(S0, 3, &[]).leads());
        let begun = cluster.moment;
        for (call, (millis, event)) in (1..).zip(events) {
            cluster.moment = begun + Duration::from_millis(*millis);
            if let Err(broken) = watcher.check_due(&cluster.model, cluster.moment) {
                return Some(broken);
            }
            match *event {
                Sends(peer, last) => {
                    let heartbeat = append(3, S0, id(3, last), &[]);
                    watcher.note_message(
                        &cluster.model,
                        &cluster.message_event(call, S0, peer, true, RaftMessage::AppendEntries(&heartbeat)),
                    );
                }
                Answered(peer) | Rejected(peer) => {
                    let open = watcher.sent.get((S0, peer)).unwrap().open.back().expect("it was asked").0;
                    let reply = if matches!(event, Rejected(_)) { no(3) } else { yes(3) };
                    watcher.note_message(
                        &cluster.model,
                        &cluster.message_event(open, peer, S0, false, RaftMessage::Appended(&reply)),
                    );
                    let asked = cluster.ask(S0, peer, RaftMessage::AppendEntries(&append(3, S0, id(3, 0), &[])));
                    cluster.answer(asked, peer, S0, RaftMessage::Appended(&reply));
                }
                Installed(peer) => {
                    let open = watcher.sent.get((S0, peer)).unwrap().open.back().expect("it was asked").0;
                    watcher.note_message(
                        &cluster.model,
                        &cluster.message_event(open, peer, S0, false, RaftMessage::Installed(&installed(3))),
                    );
                }
                Has(count) => shows(&mut cluster, &mut watcher, view(S0, 3, &vec![3; count]).leads()),
                Follows => shows(&mut cluster, &mut watcher, view(S0, 3, &[])),
                Crashes => {
                    cluster.model.crashes(S0);
                    watcher.crashes(S0);
                }
            }
        }
        watcher.check_due(&cluster.model, begun + Duration::from_millis(until)).err()
    }

    #[test]
    fn a_new_leader_sends_heartbeats_immediately_2a() {
        let broken = judged(&[(1, Sends(S1, 0))], 100).expect("S2 was sent nothing");
        assert_eq!(broken.rule, Some(Rule::Leaders1));
        assert!(broken.message().contains("it had sent no AppendEntries to S2"), "{}", broken.message());
        assert_eq!(judged(&[(1, Sends(S1, 0))], 50), None, "it may be about to send it");
        assert_eq!(judged(&[(1, Sends(S1, 0)), (30, Sends(S2, 0))], 1000), None);
        assert!(judged(&[(1, Sends(S1, 0)), (90, Sends(S2, 0))], 1000).is_some(), "that was the next heartbeat");
        assert_eq!(judged(&[(1, Sends(S1, 0)), (30, Follows)], 1000), None, "it no longer leads");
        assert_eq!(judged(&[(1, Sends(S1, 0)), (30, Crashes)], 1000), None);
        assert_eq!(judged(&[(1, Crashes), (2, Has(1))], 1000), None, "one of its threads still publishes a view");
    }

    #[test]
    fn a_command_does_not_wait_for_a_heartbeat_2b() {
        let starts = |rest: Vec<(u64, Event)>, until| {
            let first = [(1, Sends(S1, 0)), (1, Sends(S2, 0)), (2, Answered(S1)), (2, Answered(S2)), (100, Has(1))];
            judged(&first.into_iter().chain(rest).collect::<Vec<_>>(), until)
        };
        let broken = starts(vec![(101, Sends(S1, 1))], 200).expect("S2 was sent nothing");
        assert_eq!(broken.rule, Some(Rule::Economy));
        assert!(broken.message().contains("it had sent nothing to S2"), "{}", broken.message());
        assert_eq!(
            starts(vec![(101, Sends(S1, 1)), (140, Sends(S2, 0))], 1000),
            None,
            "it finds out where the log of S2 ends"
        );
        assert_eq!(starts(vec![(101, Sends(S1, 1)), (102, Sends(S2, 1)), (103, Has(3))], 120), None);
        assert!(starts(vec![(101, Sends(S1, 1)), (190, Sends(S2, 1))], 1000).is_some(), "that was the next heartbeat");
    }

    #[test]
    fn a_leader_need_not_react_to_a_rejection_that_crossed_another_2b() {
        let rejects = |times| {
            let begin = [(1, Sends(S1, 0)), (1, Sends(S2, 0)), (2, Answered(S1)), (2, Answered(S2))];
            let (asks, rejections) = ((0..times).map(|_| (80, Sends(S2, 0))), (0..times).map(|_| (90, Rejected(S2))));
            let command = [(100, Has(1)), (101, Sends(S1, 1))];
            judged(&Vec::from_iter(begin.into_iter().chain(asks).chain(rejections).chain(command)), 200)
        };
        assert!(
            rejects(1).is_some_and(|violation| violation.message().contains("retry with an earlier entry immediately"))
        );
        assert_eq!(rejects(2), None);
    }

    /// A leader may send entries late while new commands keep arriving, because handling them may keep its sending
    /// thread from getting the lock.
    #[test]
    fn a_leader_that_receives_more_commands_may_send_later_2b() {
        let starts = |last| {
            let answered = [(1, Sends(S1, 0)), (1, Sends(S2, 0)), (2, Answered(S1)), (2, Answered(S2))];
            let given = [(100, Has(1)), (130, Has(2)), (170, Has(3)), (210, Has(4))];
            let sent = [(last, Sends(S1, 4)), (last, Sends(S2, 4))];
            judged(&answered.into_iter().chain(given).chain(sent).collect::<Vec<_>>(), 1000)
        };
        assert_eq!(starts(260), None);
        let broken = starts(290).expect("it had a pause");
        assert!(broken.message().contains("S0 appended entry 1 at 0.10"), "{}", broken.message());
    }

    #[test]
    fn a_rejection_is_followed_by_another_request_immediately_2b() {
        let rejects = |rest: Vec<(u64, Event)>| {
            let first = [(1, Sends(S1, 0)), (1, Sends(S2, 0)), (2, Answered(S1)), (99, Has(1)), (100, Sends(S1, 1))];
            judged(&first.into_iter().chain([(100, Rejected(S2))]).chain(rest).collect::<Vec<_>>(), 190)
        };
        let broken = rejects(vec![]).expect("S2 is sent nothing");
        assert_eq!(broken.rule, Some(Rule::Economy));
        assert!(broken.message().starts_with("S2 rejected an AppendEntries from S0 at 0.10"), "{}", broken.message());
        assert_eq!(rejects(vec![(130, Sends(S2, 0))]), None);
        // S2 receives and installs a snapshot after the rejection, so the report must not blame a late retry.
        let snapshot = [(1, Sends(S1, 0)), (1, Sends(S2, 0)), (2, Answered(S1)), (2, Rejected(S2)), (3, Sends(S2, 0))];
        let entry = [(99, Has(1)), (100, Sends(S1, 1)), (100, Installed(S2))];
        let events: Vec<_> = snapshot.into_iter().chain(entry).collect();
        let broken = judged(&events, 190).expect("S2 is sent no entry");
        assert!(broken.message().starts_with("S0 appended entry 1 at"), "{}", broken.message());
    }

    /// A leader that awaits a peer's reply may hold back new commands until its next request to that peer.
    #[test]
    fn a_leader_that_waits_for_an_answer_may_keep_a_command_2b() {
        let events = || vec![(1, Sends(S1, 0)), (1, Sends(S2, 0)), (2, Answered(S1)), (3, Has(1)), (4, Sends(S1, 1))];
        assert_eq!(judged(&events(), 1000), None, "S2 has not answered");
        let late = events().into_iter().chain([(60, Answered(S2))]);
        assert_eq!(judged(&late.collect::<Vec<_>>(), 100), None, "S2 has only just answered");
        let answered: Vec<_> = events().into_iter().take(3).chain([(2, Answered(S2)), (100, Has(1))]).collect();
        assert_eq!(judged(&answered, 1000).and_then(rule_id), Some("Economy"));
    }

    /// Returns the finding, if any, when S0 has an unanswered call to S2 from term 2, wins term 3, and sends its first
    /// heartbeat to S1 immediately but to S2 only after `millis` ms.
    fn first_heartbeat_after(millis: u64, slack_ms: u64) -> Option<Box<Finding>> {
        let mut cluster = Cluster::new(3);
        cluster.model.allow(Duration::from_millis(slack_ms));
        let mut watcher = SendDeadline::default();
        let sends = |cluster: &Cluster, watcher: &mut SendDeadline, term, peer| {
            let heartbeat = append(term, S0, id(0, 0), &[]);
            let event = cluster.message_event(term, S0, peer, true, RaftMessage::AppendEntries(&heartbeat));
            watcher.hear(&cluster.model, &event).err()
        };
        sends(&cluster, &mut watcher, 2, S2);
        cluster.show(&mut watcher, &view(S0, 3, &[]).leads()).unwrap();
        sends(&cluster, &mut watcher, 3, S1);
        cluster.moment += Duration::from_millis(millis);
        sends(&cluster, &mut watcher, 3, S2)
    }

    #[test]
    fn several_threads_in_a_row_may_start_late_2a() {
        assert_eq!(first_heartbeat_after(90, 30), None);
    }

    #[test]
    fn an_open_call_that_the_leader_does_not_wait_for_is_not_suspected_2a() {
        let late = first_heartbeat_after(90, 0).expect("nothing has delayed its threads");
        assert!(!late.message().contains("had no reply"), "{}", late.message());
    }
}
