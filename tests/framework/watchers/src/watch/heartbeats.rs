//! Checks that a leader sends something to every peer within each election timeout, whether or not its earlier messages
//! arrived (Leaders.1, §5.2).
//!
//! If a leader waits for a reply before sending again, one lost reply leaves the follower without heartbeats. The
//! follower then starts an election and deposes the leader.
//!
//! `send_deadline.rs` checks the first messages of a *new* leader.

use std::time::Duration;

use labsim::sync::last_section;
use raft_interface::{RoleName, ServerId, Term, View};

use super::server_map::ServerMap;
use super::state_change_locations::Section;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, MessageEvent, ViewDiff, at};
use crate::student::student;
use testbed::check::{Code, Finding};

/// The tolerance for a late heartbeat, because the sending thread may wait to be scheduled.
const LATE: Duration = Duration::from_millis(50);

#[derive(Debug, Default)]
pub(super) struct Heartbeats {
    leaders: ServerMap<Leads>,
    /// The earliest time at which any leader's heartbeat can become overdue.
    due: Duration,
}

#[derive(Debug)]
struct Leads {
    term: Term,
    /// For each peer, the time at which the leader last sent it a message.
    sent: ServerMap<Duration>,
    /// The source location to blame for a missing heartbeat: where the leader took its lock before its last message or,
    /// if it has sent none, when it was elected.
    section: Section,
}

fn limit(model: &ClusterModel) -> Duration {
    student().election_timeout().start + LATE + 3 * model.slack()
}

fn silent(
    model: &ClusterModel,
    leader: ServerId,
    term: Term,
    peer: ServerId,
    sent: Duration,
    moment: Duration,
) -> Finding {
    let server = model.server(leader);
    let finding = if model.has_changes() && server.progress.iter().all(|of| of.server != peer) {
        let (rule, why) = model.other_configuration(leader);
        let subject = format!("is the leader but has sent no AppendEntries to {peer}");
        Finding::of(Code::MemberNeglected, leader, moment)
            .rule(rule)
            .subject(subject)
            .detail(format!(" since {}; {why}", at(sent)))
    } else {
        let timeout = student().election_timeout().start.as_millis();
        Finding::of(Code::HeartbeatLate, leader, moment).detail(format!(
            "; {peer} may start an election after {timeout} ms of silence, so a leader must \
                  send heartbeats more often, whether or not earlier calls have returned"
        ))
    };
    finding.peer(peer).term(term).since(sent).evidence([sent]).by_omission()
}

impl Heartbeats {
    #[cold]
    fn judge_overdue(&mut self, model: &ClusterModel, moment: Duration) -> CheckResult {
        let limit = limit(model);
        self.due = moment + limit;
        let mut first = None;
        for (leader, Leads { term, sent, section }) in self.leaders.iter_mut() {
            for (peer, sent) in sent.iter_mut() {
                if moment >= *sent + limit {
                    let since = std::mem::replace(sent, moment);
                    first.get_or_insert_with(|| silent(model, leader, *term, peer, since, moment).place(*section));
                }
                self.due = self.due.min(*sent + limit);
            }
        }
        first.map(Box::new).map_or(Ok(()), Err)
    }
}

impl Watcher for Heartbeats {
    fn crashes(&mut self, server: ServerId) {
        self.leaders.remove(server);
    }

    #[inline]
    fn check_due(&mut self, model: &ClusterModel, moment: Duration) -> CheckResult {
        if moment < self.due { Ok(()) } else { self.judge_overdue(model, moment) }
    }

    #[inline]
    fn observe(&mut self, model: &ClusterModel, _diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        let View { server: me, role, term, .. } = *view;
        if role != RoleName::Leader || model.server(me).is_down {
            self.leaders.remove(me);
        } else if self.leaders.get(me).is_none_or(|leads| leads.term != term) {
            let sent = model.peers(me).map(|peer| (peer, moment)).collect();
            self.leaders.insert(me, Leads { term, sent, section: last_section() });
            self.due = self.due.min(moment + limit(model));
        } else if let Some(Leads { sent, .. }) = self.leaders.get_mut(me).filter(|_| model.has_changes()) {
            *sent = model.peers(me).map(|peer| (peer, sent.get(peer).copied().unwrap_or(moment))).collect();
        }
        self.check_due(model, moment)
    }

    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        let late = self.check_due(model, event.at);
        if event.leaves
            && event.is_a_leaders()
            && let Some(leads) = self.leaders.get_mut(event.from)
            && let Some(sent) = leads.sent.get_mut(event.to)
        {
            (*sent, leads.section) = (event.at, last_section());
        }
        late?; // Returning `late` would copy the large `Result` even if it is `Ok`.
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::message_event::RaftMessage;
    use crate::watch::test_fixtures::{Cluster, S0, S1, S2, ViewExt, append, id, view};
    use testbed::check::Rule;

    /// Runs the heartbeat check on S0, the leader of term 3, and returns the time and the message of the first finding,
    /// if any. `sends` lists S0's heartbeats as pairs of a time in milliseconds and a receiver. `then` is a state to
    /// publish after 200 ms.
    fn silence(sends: &[(u64, ServerId)], then: Option<View>) -> Option<(u64, String)> {
        let (mut cluster, mut watcher) = (Cluster::new(3), Heartbeats::default());
        cluster.show(&mut watcher, &view(S0, 3, &[]).leads()).unwrap();
        let (begun, heartbeat) = (cluster.moment, append(3, S0, id(0, 0), &[]));
        for millis in 0..2000 {
            cluster.moment = begun + Duration::from_millis(millis);
            let judged = watcher.repeats(&cluster.model, &view(S1, 3, &[]), cluster.moment);
            if let Err(broken) = judged {
                assert_eq!(broken.rule, Some(Rule::Leaders1));
                return Some((millis, broken.message()));
            }
            for (_, peer) in sends.iter().filter(|(at, _)| *at == millis) {
                watcher
                    .hear(
                        &cluster.model,
                        &cluster.message_event(1, S0, *peer, true, RaftMessage::AppendEntries(&heartbeat)),
                    )
                    .unwrap();
            }
            if let Some(view) = then.as_ref().filter(|_| millis == 200) {
                cluster.show(&mut watcher, view).unwrap();
            }
        }
        None
    }

    #[test]
    fn no_peer_is_left_without_heartbeats_2a() {
        let every = |peer, ms: u64| (0..20_u64).map(move |count| (count * ms, peer));
        let both: Vec<_> = every(S1, 100).chain(every(S2, 100)).collect();
        assert_eq!(silence(&both, None), None);
        let limit = u64::try_from((student().election_timeout().start + LATE).as_millis()).unwrap();
        let one: Vec<_> = every(S1, 100).chain([(100, S2)]).collect();
        let (millis, message) = silence(&one, None).expect("S2 hears nothing after 0.1 s");
        assert_eq!(millis, 100 + limit);
        assert!(message.contains("it sent no AppendEntries to S2 from 0.1"), "{message}");
        assert_eq!(silence(&one, Some(view(S0, 4, &[]))), None, "it has stepped down");
    }

    #[test]
    fn a_crashed_leader_need_not_send_heartbeats_2c() {
        let (mut cluster, mut watcher) = (Cluster::new(3), Heartbeats::default());
        cluster.show(&mut watcher, &view(S0, 3, &[]).leads()).unwrap();
        cluster.model.crashes(S0);
        watcher.crashes(S0);
        cluster.show(&mut watcher, &view(S0, 3, &[3]).leads()).unwrap(); // One of its threads still runs.
        cluster.moment += Duration::from_secs(9);
        watcher.repeats(&cluster.model, &view(S1, 3, &[]), cluster.moment).unwrap();
    }
}
