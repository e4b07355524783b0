//! A leader sends news at once: to all peers when it is elected (Leaders.1), and a command when it
//! has received it (Economy), not with the next heartbeat.
//!
//! The thread that has the news may first hand it to another thread, so some time is allowed. While more commands come,
//! each with the lock held until it is on disk, that second thread may not get the lock. And a leader that sends one
//! request at a time may keep a command for the next request, as long as the last one has no answer.
//!
//! Boundary: a list of messages that are due. Knows servers that publish their role.

use std::collections::BTreeMap;
use std::time::Duration;

use raft::{Index, RoleName, ServerId, Term, View};

use super::{Known, Said, ViewDiff, Watcher, Wire, at};
use crate::check::{Broken, Kind};

/// News may take this long to pass through a leader's threads: half of the heartbeat interval that
/// the course asks for.
const PROMPT: Duration = Duration::from_millis(50);
/// After this time, a call without an answer counts as lost.
const CALL: Duration = Duration::from_secs(8);

/// The news that leaders have to send, and the messages that they have sent.
#[derive(Debug, Default)]
pub struct Prompt {
    /// The news that is due; of a leader's commands, one at a time.
    due: Vec<News>,
    /// The last index in each leader's log.
    ends: BTreeMap<ServerId, (Term, Index)>,
    /// The last message of each leader to each of its peers.
    sent: BTreeMap<(ServerId, ServerId), Sent>,
}

/// News that a leader has, and its peers do not.
#[derive(Clone, Copy, Debug)]
struct News {
    leader: ServerId,
    term: Term,
    since: Duration,
    /// When the last entry was added to it.
    grown: Duration,
    /// The first new entry. None: the news is that it leads.
    entry: Option<Index>,
}

/// The messages of a leader to a peer.
#[derive(Clone, Debug, Default)]
struct Sent {
    term: Term,
    /// When the last of them left.
    at: Duration,
    /// The last entry that they covered, in that term.
    last: Index,
    /// The calls that have no answer, and when they were made.
    open: Vec<(u64, Duration)>,
    /// When the last answer came.
    heard: Duration,
    /// That answer was to a snapshot, and not to entries.
    is_of_snapshot: bool,
}

impl Watcher for Prompt {
    /// It has no more news to send, whatever its threads may still publish.
    fn crashes(&mut self, server: ServerId) {
        self.due.retain(|news| news.leader != server);
        self.ends.remove(&server);
        self.sent.retain(|(leader, _), _| *leader != server);
    }

    /// Leaders must have sent the news that was due before this event.
    fn check_due(&mut self, known: &Known, moment: Duration) -> Result<(), Broken> {
        let allowed = PROMPT + known.slack();
        while let Some(at) = self.due.iter().position(|news| news.grown + allowed < moment) {
            let news = self.due.remove(at);
            let has_sent = |peer: &ServerId| {
                // A call of its own may carry a piece of a snapshot. A member that it does not know is reported later.
                let is_busy = known.other_calls.get(&(news.leader, *peer)).is_some_and(|since| *since + CALL > moment);
                let is_unknown = || known.server(news.leader).progress.iter().all(|of| of.server != *peer);
                if is_busy && news.entry.is_some() || known.has_changes() && is_unknown() {
                    return true;
                }
                let Some(sent) = self.sent.get(&(news.leader, *peer)) else { return false };
                let has_news = news.entry.is_none_or(|entry| sent.last >= entry || sent.at >= news.since);
                let may_wait = news.entry.is_some() && (!sent.open.is_empty() || sent.heard + allowed >= moment);
                sent.term == news.term && has_news || may_wait
            };
            if known.server(news.leader).last_view.is_some_and(|last_view| last_view.leads(news.term))
                && let Some(peer) = known.peers(news.leader).find(|peer| !has_sent(peer))
            {
                return Err(self.breach(known, &news, peer, moment));
            }
        }
        Ok(())
    }

    fn observe(&mut self, known: &Known, _diff: &ViewDiff, view: &View, moment: Duration) -> Result<(), Broken> {
        if known.in_force(view.server).index != known.in_force_before(view.server).index {
            self.due.retain(|news| news.leader != view.server); // It was news for other peers.
        }
        self.check_due(known, moment)?;
        self.note_view(view, known.server(view.server).is_down, moment);
        Ok(())
    }

    fn hear(&mut self, known: &Known, wire: &Wire<'_>) -> Result<(), Broken> {
        self.check_due(known, wire.at)?;
        self.note_message(wire);
        Ok(())
    }
}

impl Prompt {
    fn note_view(&mut self, view: &View, is_down: bool, moment: Duration) {
        let View { server: leader, role, term, last, .. } = *view;
        if role != RoleName::Leader || is_down {
            self.ends.remove(&leader);
            return;
        }
        let before = self.ends.insert(leader, (term, last.index)).filter(|(before, _)| *before == term);
        let news = |entry| News { leader, term, since: moment, grown: moment, entry };
        match (before, self.due.iter_mut().find(|news| news.leader == leader)) {
            (None, _) => self.due.push(news(None)),
            (Some((_, end)), known) if last.index > end => match known {
                Some(News { entry: Some(_), grown, .. }) => *grown = moment,
                Some(_) => {}
                None => self.due.push(news(Some(end + 1))),
            },
            _ => {}
        }
    }

    fn note_message(&mut self, wire: &Wire<'_>) {
        let last = match wire.said {
            Said::AppendEntries(args) => args.prev.index + args.entries.len() as Index,
            Said::InstallSnapshot(args) => args.last_included.index,
            Said::Appended(_) | Said::Installed(_) if !wire.leaves => {
                if let Some(sent) = self.sent.get_mut(&(wire.to, wire.from)) {
                    sent.open.retain(|(call, _)| *call != wire.call);
                    sent.heard = wire.at;
                    sent.is_of_snapshot = matches!(wire.said, Said::Installed(_));
                }
                return;
            }
            _ => return,
        };
        if wire.leaves {
            let sent = self.sent.entry((wire.from, wire.to)).or_default();
            let last = if sent.term == wire.term() { last.max(sent.last) } else { last };
            (sent.term, sent.at, sent.last) = (wire.term(), wire.at, last);
            sent.open.retain(|(_, since)| *since + CALL > wire.at);
            sent.open.push((wire.call, wire.at));
        }
    }

    fn breach(&self, known: &Known, news: &News, peer: ServerId, moment: Duration) -> Broken {
        let News { leader, term, since, entry, .. } = *news;
        let (since_shown, now) = (at(since), at(moment));
        let sent = self.sent.get(&(leader, peer)).cloned().unwrap_or_default();
        let Some(entry) = entry else {
            let waits = sent.open.last().map_or(String::new(), |(_, when)| {
                format!("; it asked {peer} something at {}, and has no answer: is it waiting for that?", at(*when))
            });
            let message = format!(
                "{leader} leads term {term} since {since_shown}, and up to {now} it has sent {peer} nothing: a new \
                 leader sends heartbeats at once{waits}"
            );
            return Broken::new(Kind::Liveness, "Leaders.1", message).since([since]).by_omission();
        };
        // An answer to a snapshot is no refusal, even if a request was refused before.
        if !sent.is_of_snapshot && known.server(leader).answers.get(&peer) == Some(&(term, false)) {
            let message = format!(
                "{peer} refused an AppendEntries of {leader} at {}, and up to {now} {leader} has sent it nothing: it must \
                 try an earlier entry at once, not with the next heartbeat",
                at(sent.heard)
            );
            return Broken::new(Kind::Limit, "Economy", message).since([sent.heard]).by_omission();
        }
        let came = if sent.heard.is_zero() { String::new() } else { format!(", which came at {}", at(sent.heard)) };
        let message = format!(
            "{leader} has had entry {entry} since {since_shown}, and up to {now} it has sent {peer} nothing, although \
             {peer} had answered all that it was asked: a leader must send a command at once, not with the next \
             heartbeat. Is the thread that sends notified, or does it still wait for {peer}'s answer{came}?"
        );
        Broken::new(Kind::Limit, "Economy", message).since([since]).by_omission()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::testing::{Cluster, S0, S1, S2, ViewExt, append, id, installed, no, view, yes};

    /// S0 becomes the leader of term 3 of three servers, and does these things at given milliseconds.
    enum Event {
        /// It sends a peer its log up to an entry.
        Sends(ServerId, Index),
        /// A peer accepts its last message.
        Answered(ServerId),
        /// A peer refuses its last message, because it lacks the entry before the new ones.
        Refused(ServerId),
        /// A peer answers its last message, which was a snapshot.
        Installed(ServerId),
        /// Its log has this number of entries.
        Has(usize),
        Follows,
        Crashes,
    }
    use Event::{Answered, Crashes, Follows, Has, Installed, Refused, Sends};

    fn judged(events: &[(u64, Event)], until: u64) -> Option<Broken> {
        let mut cluster = Cluster::new(3);
        cluster.known.allow(Duration::from_millis(10));
        let mut watcher = Prompt::default();
        let shows = |cluster: &mut Cluster, watcher: &mut Prompt, view: View| {
            cluster.publish(&view);
            watcher.note_view(&view, cluster.known.server(S0).is_down, cluster.moment);
        };
        shows(&mut cluster, &mut watcher, view(S0, 3, &[]).leads());
        let begun = cluster.moment;
        for (call, (millis, event)) in (1..).zip(events) {
            cluster.moment = begun + Duration::from_millis(*millis);
            if let Err(broken) = watcher.check_due(&cluster.known, cluster.moment) {
                return Some(broken);
            }
            match *event {
                Sends(peer, last) => {
                    let heartbeat = append(3, S0, id(3, last), &[]);
                    watcher.note_message(&cluster.wire(call, S0, peer, true, Said::AppendEntries(&heartbeat)));
                }
                Answered(peer) | Refused(peer) => {
                    let open = watcher.sent[&(S0, peer)].open.last().expect("it was asked").0;
                    let reply = if matches!(event, Refused(_)) { no(3) } else { yes(3) };
                    watcher.note_message(&cluster.wire(open, peer, S0, false, Said::Appended(&reply)));
                    let asked = cluster.ask(S0, peer, Said::AppendEntries(&append(3, S0, id(3, 0), &[])));
                    cluster.answer(asked, peer, S0, Said::Appended(&reply));
                }
                Installed(peer) => {
                    let open = watcher.sent[&(S0, peer)].open.last().expect("it was asked").0;
                    watcher.note_message(&cluster.wire(open, peer, S0, false, Said::Installed(&installed(3))));
                }
                Has(count) => shows(&mut cluster, &mut watcher, view(S0, 3, &vec![3; count]).leads()),
                Follows => shows(&mut cluster, &mut watcher, view(S0, 3, &[])),
                Crashes => {
                    cluster.known.crashes(S0);
                    watcher.crashes(S0);
                }
            }
        }
        watcher.check_due(&cluster.known, begun + Duration::from_millis(until)).err()
    }

    #[test]
    fn a_new_leader_sends_heartbeats_at_once_2a() {
        let broken = judged(&[(1, Sends(S1, 0))], 100).expect("S2 was sent nothing");
        assert_eq!(broken.rule, Some("Leaders.1"));
        assert!(broken.message.contains("it has sent S2 nothing"), "{}", broken.message);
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
        assert_eq!(broken.rule, Some("Economy"));
        assert!(broken.message.contains("it has sent S2 nothing"), "{}", broken.message);
        assert_eq!(
            starts(vec![(101, Sends(S1, 1)), (140, Sends(S2, 0))], 1000),
            None,
            "it finds out where the log of S2 ends"
        );
        assert_eq!(starts(vec![(101, Sends(S1, 1)), (102, Sends(S2, 1)), (103, Has(3))], 120), None);
        assert!(starts(vec![(101, Sends(S1, 1)), (190, Sends(S2, 1))], 1000).is_some(), "that was the next heartbeat");
    }

    /// A client that never pauses may keep the lock from the thread that sends.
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
        assert!(broken.message.contains("S0 has had entry 1 since 0.10"), "{}", broken.message);
    }

    #[test]
    fn a_refusal_is_followed_by_another_request_at_once_2b() {
        let refuses = |rest: Vec<(u64, Event)>| {
            let first = [(1, Sends(S1, 0)), (1, Sends(S2, 0)), (2, Answered(S1)), (99, Has(1)), (100, Sends(S1, 1))];
            judged(&first.into_iter().chain([(100, Refused(S2))]).chain(rest).collect::<Vec<_>>(), 190)
        };
        let broken = refuses(vec![]).expect("S2 is sent nothing");
        assert_eq!(broken.rule, Some("Economy"));
        assert!(broken.message.starts_with("S2 refused an AppendEntries of S0 at 0.10"), "{}", broken.message);
        assert_eq!(refuses(vec![(130, Sends(S2, 0))]), None);
        // It received a snapshot after the refusal, and has installed it.
        let snapshot = [(1, Sends(S1, 0)), (1, Sends(S2, 0)), (2, Answered(S1)), (2, Refused(S2)), (3, Sends(S2, 0))];
        let entry = [(99, Has(1)), (100, Sends(S1, 1)), (100, Installed(S2))];
        let events: Vec<_> = snapshot.into_iter().chain(entry).collect();
        let broken = judged(&events, 190).expect("S2 is sent no entry");
        assert!(broken.message.starts_with("S0 has had entry 1 since"), "{}", broken.message);
    }

    /// With one request at a time, the next one also has the commands that have come meanwhile.
    #[test]
    fn a_leader_that_waits_for_an_answer_may_keep_a_command_2b() {
        let events = || vec![(1, Sends(S1, 0)), (1, Sends(S2, 0)), (2, Answered(S1)), (3, Has(1)), (4, Sends(S1, 1))];
        assert_eq!(judged(&events(), 1000), None, "S2 has not answered");
        let late = events().into_iter().chain([(60, Answered(S2))]);
        assert_eq!(judged(&late.collect::<Vec<_>>(), 100), None, "S2 has only just answered");
        let answered: Vec<_> = events().into_iter().take(3).chain([(2, Answered(S2)), (100, Has(1))]).collect();
        assert_eq!(judged(&answered, 1000).and_then(|broken| broken.rule), Some("Economy"));
    }
}
