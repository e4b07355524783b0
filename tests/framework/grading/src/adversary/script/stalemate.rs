//! Detects stalemates, in which a majority of the servers can reach each other during a fault but fail to elect a
//! leader.
//!
//! Basic Raft guarantees little progress under a partial partition. The cluster may lose its leader repeatedly. A
//! leader that can send but not receive keeps its followers from campaigning, and a candidate in the same position can
//! use up their votes forever. For this reason, any successful election ends a stalemate. A warning is reported only if
//! one member of the majority keeps denying its vote to another, and no member votes for a server outside the majority.

use std::cmp::Reverse;

use labsim::shared_sort;
use labsim::time::Duration;
use scenario_file::{Repeat, Step};

use super::super::director::{Director, Leader};
use super::super::heal::connected_wait;
use super::super::script_state::Ballots;
use super::reachability::{connected_majority, reach_each_other, reaches, reaches_majority};
use crate::check::{Code, Finding};
use crate::harness::for_declared_timeouts;

/// How long a majority may stay without a leader, in milliseconds. This is ten typical election timeouts.
pub(super) const STALEMATE_LIMIT_MS: u64 = 5000;
const SAMPLE_INTERVAL: Duration = Duration::from_millis(50);
/// How long a server must keep rejecting a candidate before it is reported, in milliseconds. A few rejections are
/// normal in any election.
const REJECTING_MS: u64 = 4000;
/// If no vote has been refused for this many milliseconds, a script stops extending its wait for a leader.
const REJECTION_GAP_MS: u64 = 1500;

/// Samples a cluster's links while a script waits, without performing any simulator operations.
#[derive(Default)]
pub(super) struct StalemateWatcher {
    next_sample: Duration,
    present: Option<Stalemate>,
}

/// A period during which one majority stays fully connected, but no leader can reach a majority.
struct Stalemate {
    since: Duration,
    majority: Vec<usize>,
    last_leader: Option<Leader>,
    is_reported: bool,
}

impl StalemateWatcher {
    /// Returns true if the current stalemate may yet produce a warning, so the script should keep waiting for a leader.
    pub(super) fn is_pending(&self, director: &Director<'_>) -> bool {
        let Some(stalemate) = self.present.as_ref().filter(|stalemate| !stalemate.is_reported) else { return false };
        let is_recent = |ballots: &Ballots| labsim::elapsed() < ballots.last_rejection + declared(REJECTION_GAP_MS);
        stalemate.rejections(director).iter().any(|(_, ballots)| is_recent(ballots))
    }

    pub(super) fn sample(&mut self, director: &Director<'_>) {
        let now = labsim::elapsed();
        if now < self.next_sample {
            return;
        }
        self.next_sample = now + SAMPLE_INTERVAL;
        let (lab, last_leader) = (director.lab, director.last_leader());
        if last_leader.is_some_and(|leader| reaches_majority(lab, leader.server)) || !is_judgeable(director) {
            self.present = None;
            return;
        }
        match &mut self.present {
            Some(stalemate) if stalemate.last_leader == last_leader && reach_each_other(lab, &stalemate.majority) => {
                if stalemate.is_overdue() && !stalemate.is_reported {
                    stalemate.is_reported = stalemate.warn(director);
                }
            }
            _ => {
                director.injector.with_script(|state| state.ballots.clear());
                let begin = |majority| Stalemate { since: now, majority, last_leader, is_reported: false };
                self.present = connected_majority(lab).map(begin);
            }
        }
    }
}

impl Stalemate {
    fn is_overdue(&self) -> bool {
        labsim::elapsed() >= self.since + declared(STALEMATE_LIMIT_MS)
    }

    /// Returns each pair of servers in the majority where the voter has rejected the candidate. The result is empty if
    /// any member has voted for a server outside the majority.
    fn rejections(&self, director: &Director<'_>) -> Vec<((usize, usize), Ballots)> {
        let mut all = director.injector.with_script(|state| Vec::from_iter(state.ballots.clone()));
        all.retain(|((voter, _), _)| self.majority.contains(voter));
        let is_member = |candidate: &usize| self.majority.contains(candidate);
        let is_distracted = all.iter().any(|((_, candidate), ballots)| ballots.has_granted && !is_member(candidate));
        all.retain(|((_, candidate), ballots)| !is_distracted && ballots.rejections > 0 && is_member(candidate));
        all
    }

    /// Reports the servers that have kept rejecting a candidate, and returns true if there are any.
    fn warn(&self, director: &Director<'_>) -> bool {
        let (lab, mut rejections) = (director.lab, self.rejections(director));
        rejections.retain(|(_, ballots)| ballots.last_rejection - ballots.first_rejection >= declared(REJECTING_MS));
        // Blame a voter that has never granted its vote first, since it is the more likely cause.
        shared_sort::by_key(&mut rejections, |(_, ballots)| (ballots.has_granted, Reverse(ballots.rejections)));
        let Some(&((voter, _), _)) = rejections.first() else { return false };
        let waited = connected_wait("a majority", &self.majority, self.since);
        let message = format!("{waited}, but no new leader appeared; S{voter} keeps refusing its vote");
        let mut finding = Finding::quoting(Code::MajorityWithoutLeader, message).waited_since(self.since).by_omission();
        finding.node = Some(voter as u32);
        for ((voter, candidate), ballots) in rejections {
            finding.notes.push(format!("S{voter} refused to vote for S{candidate} {} times", ballots.rejections));
        }
        if let Some(Leader { server, term }) = self.last_leader.filter(|leader| reaches(lab, leader.server, voter)) {
            finding.notes.push(format!(
                "S{server}, which led term {term}, can reach S{voter} but has no reliable two-way links to a majority"
            ));
        }
        lab.report(finding);
        true
    }
}

fn declared(ms: u64) -> Duration {
    Duration::from_millis(for_declared_timeouts(ms))
}

/// Returns true if a connected majority can be required to elect a leader. It cannot if a `whenever` step is active, a
/// clock may drift, or the membership is not fixed.
pub(super) fn is_judgeable(director: &Director<'_>) -> bool {
    let has_standing_fault = director.injector.with_script(|state| {
        state.armed.iter().any(|step| matches!(state.script.steps[*step], Step::On(Repeat::Always, ..)))
            || state.has_drift
    });
    !has_standing_fault && director.lab.has_fixed_members()
}
