//! Examines the requests that a clerk has sent to decide whether the clerk is to blame for an unanswered call.
//!
//! Students define their own reply types, so the tests can see only where a request was sent and whether a server is
//! still handling it. A clerk is blamed if it fails to try a working leader, or if it has stopped sending requests.

use std::collections::{BTreeMap, VecDeque};

use labrpc::{CallPhase, ObservedMessage};
use labsim::links;
use labsim::node::{Node, NodeId};
use labsim::time::Duration;
use labsim::watch::waiting_thread_infos;

use super::RaftGroup;
use crate::check::at;
use crate::check::{Code, Finding, Rule};
use crate::harness::server_id;

/// How long a request is remembered. This equals the time that a test waits for a reply.
const MEMORY: Duration = Duration::from_secs(20);
/// How long a clerk may go without sending a request, or without trying the leader. A lost call fails within 7 s.
const LAPSE: Duration = Duration::from_secs(10);
/// A clerk is blamed only if it tried one server this often without trying the leader. A round-robin clerk never does.
const REPEATS: usize = 3;

/// The recent requests to a group's servers, keyed by the sender's node.
#[derive(Default)]
pub(super) struct Tries(BTreeMap<NodeId, VecDeque<Try>>);

#[derive(Clone, Copy)]
struct Try {
    call: u64,
    sent_at: Duration,
    server: usize,
    /// True from the arrival of the request until the server's reply.
    is_handled: bool,
}

impl Tries {
    pub(super) fn note(&mut self, message: &ObservedMessage<'_>, server: usize) {
        let tries = self.0.entry(message.caller.id()).or_default();
        if message.phase == CallPhase::RequestLeaves {
            let sent_at = labsim::elapsed();
            while tries.front().is_some_and(|oldest| oldest.sent_at + MEMORY < sent_at) {
                tries.pop_front();
            }
            tries.push_back(Try { call: message.call, sent_at, server, is_handled: false });
        } else if let Some(known) = tries.iter_mut().rfind(|known| known.call == message.call) {
            known.is_handled = message.phase == CallPhase::RequestArrives;
        }
    }
}

impl RaftGroup {
    /// Returns a finding if the clerk on node `clerk` is to blame for an unanswered call. The call began at
    /// `called_at`, and the test has been waiting for it since `since`. `message` says what the test waited for.
    #[doc(hidden)]
    pub fn clerk_at_fault(&self, clerk: Node, called_at: Duration, since: Duration, message: &str) -> Option<Finding> {
        let mut tries = Vec::from(self.shared.clients.tries.lock().0.get(&clerk.id()).cloned().unwrap_or_default());
        tries.retain(|one| one.sent_at >= called_at);
        if labsim::elapsed() < since + LAPSE {
            return None;
        }
        let finding = Finding::quoting(Code::ClerkStuck, message).since(since).evidence([called_at]).by_omission();
        let finding = finding.waited_since(since);
        let last_sent_at = tries.last().map_or(called_at, |last| last.sent_at);
        let mut finding = match labsim::elapsed() < last_sent_at.max(since) + LAPSE {
            true => self.leader_left_out(finding, clerk, &tries, since)?,
            false => silent_clerk(finding, clerk, &tries, last_sent_at)?,
        };
        finding.servers = self.describe().lines().map(str::to_owned).collect();
        Some(finding)
    }

    fn leader_left_out(&self, mut finding: Finding, clerk: Node, tries: &[Try], since: Duration) -> Option<Finding> {
        let among = Vec::from_iter(self.connected().into_iter().map(server_id));
        let diagnosis = self.shared.watchers.lock().diagnose(since, &among, &[]);
        let (leader, term) = diagnosis.server.zip(diagnosis.term).filter(|_| diagnosis.rule != Some(Rule::Stuck))?;
        let number = leader.0 as usize;
        let is_useful = |server: usize| self.reaches(clerk, server) && self.has_majority(server);
        let asked = tries.iter().rposition(|one| one.server == number);
        let since_asked = &tries[asked.map_or(0, |asked| asked + 1)..];
        let mut counts = BTreeMap::<usize, usize>::new();
        since_asked.iter().for_each(|one| *counts.entry(one.server).or_default() += 1);
        let begun = since_asked.first()?.sent_at;
        let (&favourite, &most) = counts.iter().max_by_key(|(_, count)| **count)?;
        if labsim::elapsed() < begun + LAPSE || most < REPEATS || !is_useful(number) {
            return None;
        }
        let shares =
            Vec::from_iter(counts.iter().map(|(server, count)| format!("{count} to {}", self.name_of(*server))));
        finding.notes.push(format!("requests from {clerk} to this cluster since {}: {}", at(begun), shares.join(", ")));
        for server in counts.into_keys().filter(|server| !is_useful(*server)) {
            let flaw = match (self.is_up(server), self.reaches(clerk, server)) {
                (false, _) => "is down".to_owned(),
                (true, false) => format!("is cut off from {clerk}"),
                (true, true) => "cannot reach a majority".to_owned(),
            };
            finding.notes.push(format!("{} {flaw}", self.name_of(server)));
        }
        finding
            .notes
            .push(format!("{} became the leader of term {term}, and {clerk} can reach it", self.name_of(number)));
        let mut to_favourite = since_asked.iter().filter(|one| one.server == favourite).map(|one| one.sent_at);
        finding.moments.extend([to_favourite.next(), to_favourite.next_back()].into_iter().flatten());
        (finding.peer, finding.term) = (Some(leader.0), Some(term));
        Some(finding.detail(": the clerk is not contacting the leader"))
    }

    /// True if `server` is up, and the links between `from` and that server work in both directions.
    fn reaches(&self, from: Node, server: usize) -> bool {
        self.is_up(server) && links::is_up(from, self.node(server)) && links::is_up(self.node(server), from)
    }

    fn has_majority(&self, server: usize) -> bool {
        2 * (0..self.count()).filter(|peer| self.reaches(self.node(server), *peer)).count() > self.count()
    }
}

/// Completes the finding about a clerk that has stopped sending. Returns `None` if a server is handling its request.
fn silent_clerk(mut finding: Finding, clerk: Node, tries: &[Try], last_sent_at: Duration) -> Option<Finding> {
    if tries.iter().any(|one| one.is_handled) {
        return None;
    }
    // A clerk of a sharded service may be calling other groups, whose requests are not in `tries`.
    let silence = format!("the clerk has sent no requests to this cluster since {}", at(last_sent_at));
    finding.notes.push(format!("{silence}, and none of its servers is handling one"));
    finding.moments.extend(tries.last().map(|last| last.sent_at));
    let threads = waiting_thread_infos(clerk.id());

    finding.notes.extend(threads.iter().map(ToString::to_string));
    let finding = finding.place(threads.first().map(|thread| thread.place));
    Some(finding.guess_if(threads.is_empty(), "the clerk sleeps for too long"))
}
