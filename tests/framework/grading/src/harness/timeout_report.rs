//! Builds the failure report for a wait that timed out, including a diagnosis and a list of blocked threads.
//!
//! `watch/timeout_diagnosis.rs` explains what the servers were doing during the wait.

use std::collections::BTreeSet;

use labsim::shared_sort;
use labsim::time::Duration;
use labsim::watch::{WaitReason, WaitingThread, waiting_thread_infos};
use raft_interface::{Index, ServerId};

use super::{RaftGroup, Service};
use crate::check::{Code, Finding, Kind, Rule};
use crate::harness::server_id;
use crate::watch::{self, Diagnosis};

/// A thread counts as blocked if it has waited this long.
const BLOCKED_MIN: Duration = Duration::from_secs(1);
/// The most blocked threads that a finding lists.
const THREADS_NAMED: usize = 3;

impl RaftGroup {
    /// Ends the run because something did not happen in time. `rule` is `NoLeader` or `NoProgress`, and `message` says
    /// what the test waited for. The report adds what `servers` did from the time `since` on.
    pub fn fail_waiting(&self, rule: &'static str, since: Duration, servers: &[usize], message: &str) -> ! {
        self.end(self.timeout_finding(rule == Rule::NoLeader.id(), since, servers, message, None))
    }

    /// Builds the finding for a wait that has timed out, with a diagnosis of why the servers made no progress, for
    /// [`fail_waiting`](Self::fail_waiting). `called_at` is the start time of a client's unanswered call, if any.
    pub(super) fn timeout_finding(
        &self,
        for_leader: bool,
        since: Duration,
        servers: &[usize],
        message: &str,
        called_at: Option<Duration>,
    ) -> Finding {
        let among: Vec<ServerId> = servers.iter().copied().map(server_id).collect();
        // Only the test's recording service reports which commands it has received.
        let is_known = matches!(self.shared.service, Service::Recorder { .. });
        let received: Vec<Index> = (0..self.count()).filter(|_| is_known).map(|server| self.applied(server)).collect();
        let diagnosis = self.shared.watchers.lock().diagnose(since, &among, &received);
        // If the test was waiting for a leader, report `NoLeader` regardless of the diagnosis.
        let rule = if for_leader { Rule::NoLeader } else { diagnosis.rule.unwrap_or(Rule::NoProgress) };
        let code = if rule == Rule::NoLeader { Code::NoLeader } else { Code::NoProgress };
        let finding = Finding::quoting(code, message).rule(rule).since(since).waited_since(since);
        let mut finding = finding.evidence(diagnosis.moments.iter().copied().chain(called_at));
        finding.kind = if rule == Rule::Stuck { Kind::Stuck } else { Kind::Liveness };
        finding.node = diagnosis.server.map(u32::from);
        finding.peer = diagnosis.peer.map(u32::from);
        finding.awaited = among.iter().map(|server| server.0).collect();
        finding.term = diagnosis.term;
        finding.index = diagnosis.index;
        finding.actual = diagnosis.interval.and_then(|interval| interval.as_millis().try_into().ok());
        finding.servers = self.describe().lines().map(str::to_owned).collect();

        let blocked = self.blocked_threads(&among, &diagnosis, called_at.is_some());
        let mut lines: Vec<String> = blocked.iter().map(|(_, thread)| thread.to_string()).collect();
        // A leftover thread may be blocked harmlessly, so blame one only if the messages do not explain the timeout.
        let is_unexplained = diagnosis.is_idle || rule == Rule::Stuck || diagnosis.is_committing && !is_known;
        let is_there = |(server, _): &&(ServerId, WaitingThread)| diagnosis.server.is_none_or(|meant| meant == *server);
        if let Some((server, thread)) = blocked.first().filter(|_| is_unexplained).filter(is_there) {
            (finding.node, finding.thread) = (Some(server.0), Some(thread.name.clone()));
            finding = finding.since(thread.since).place(Some(thread.place));
            finding.notes.append(&mut lines);
        }
        finding.notes.extend(diagnosis.facts.into_iter().chain(lines));
        // If no request was ever sent, the report has no sender to trace, so list all of a server's waiting threads.
        let has_never_sent = diagnosis.is_idle && self.network().traffic().calls() == 0;
        if let Some(idle) = among.first().filter(|_| has_never_sent && blocked.is_empty()) {
            let mut threads = watch::threads::of_raft(self.node(idle.0 as usize).id()).peekable();
            if threads.peek().is_some() {
                finding.notes.push(format!("threads on {idle} that are waiting to be woken:"));
            }
            finding.notes.extend(threads.map(|thread| format!("  {thread}")));
        }
        finding
    }

    /// Returns the threads of the servers in `among` that have long been blocked on a channel send or a lock, one for
    /// each source line. If `client_waits` is true, it also returns handlers of client RPCs that have long been blocked
    /// on anything.
    ///
    /// The diagnosed server's threads come first, and blocked senders precede the threads that may be waiting for them.
    fn blocked_threads(
        &self,
        among: &[ServerId],
        diagnosis: &Diagnosis,
        client_waits: bool,
    ) -> Vec<(ServerId, WaitingThread)> {
        let is_blocked = |(_, thread): &(ServerId, WaitingThread)| {
            let is_serving = client_waits && self.is_served_method(&thread.name);
            let is_held_up = matches!(thread.reason, WaitReason::Send | WaitReason::Lock);
            (is_serving || is_held_up) && labsim::elapsed() >= thread.since + BLOCKED_MIN
        };
        let of = |&server: &ServerId| {
            waiting_thread_infos(self.node(server.0 as usize).id()).into_iter().map(move |thread| (server, thread))
        };
        let mut all: Vec<_> = among.iter().flat_map(of).filter(is_blocked).collect();
        shared_sort::by_key(&mut all, |(server, thread)| {
            (Some(*server) != diagnosis.server, thread.reason != WaitReason::Send, thread.since)
        });
        let mut places = BTreeSet::new();
        all.into_iter().filter(|(_, thread)| places.insert(thread.place)).take(THREADS_NAMED).collect()
    }
}
