//! Test helpers that check, as a client would, which servers are leaders and which terms they are in.

use labsim::shared_sort;
use labsim::time::Duration;
use raft_interface::Term;

use super::RaftGroup;
use crate::check::{Code, Finding, Rule};
use crate::events;
use crate::harness::server_id;

/// The number of times that [`RaftGroup::check_one_leader`] polls before it gives up.
const LEADER_POLLS: u32 = 10;
/// The shortest pause before each poll for a leader, in milliseconds. A random amount is added to it.
const LEADER_POLL_MS: u64 = 450;
const LEADER_POLL_MS_MORE: u64 = 100;

impl RaftGroup {
    /// The connected servers that claim to lead, with their terms.
    pub fn connected_leaders(&self) -> Vec<(Term, usize)> {
        let leads = |server| self.status(server).filter(|(_, leads)| *leads).map(|(term, _)| (term, server));
        self.connected().into_iter().filter_map(leads).collect()
    }

    /// Waits for a leader among the connected servers, and returns the leader of the highest term.
    /// Fails if a term has two leaders, or if no leader appears within about five seconds.
    pub fn check_one_leader(&self) -> usize {
        let begun = labsim::elapsed();
        for _ in 0..LEADER_POLLS {
            let wait_ms = LEADER_POLL_MS + self.below(LEADER_POLL_MS_MORE);
            self.run_for(Duration::from_millis(wait_ms));

            let mut leaders = self.connected_leaders();
            shared_sort::by_key(&mut leaders, |leader| *leader);
            for pair in leaders.windows(2) {
                if pair[0].0 == pair[1].0 {
                    let ((term, one), (_, other)) = (pair[0], pair[1]);
                    let finding =
                        about(Code::TwoLeaders, one).peer(server_id(other)).term(term).seen_from_outside(true);
                    self.end(finding.detail(format!(": S{one} and S{other}")));
                }
            }
            if let Some((term, server)) = leaders.last() {
                events::checks(|| format!("S{server} leads term {term}"));
                return *server;
            }
        }
        let waited = (labsim::elapsed() - begun).as_secs_f64();
        let message = format!("no connected server claimed to lead in any of {LEADER_POLLS} checks over {waited:.1} s");
        self.fail_waiting("NoLeader", begun, &self.connected(), &message)
    }

    /// The term that all connected servers agree on. Fails if they do not.
    pub fn check_terms(&self) -> Term {
        let term = |server| self.status(server).map(|(term, _)| (server, term));
        let terms: Vec<(usize, Term)> = self.connected().into_iter().filter_map(term).collect();
        let Some((first, term)) = terms.first().copied() else {
            self.end(Finding::quoting(Code::HarnessFault, "no server is connected"));
        };
        if let Some((other, other_term)) = terms.iter().find(|(_, other)| *other != term) {
            self.end(about(Code::TermsDisagree, first).peer(server_id(*other)).actual(term).expected(*other_term));
        }
        term
    }

    /// Fails if a connected server claims to lead. Tests call it when the connected servers are too few for a majority,
    /// and the former leader was replaced.
    pub fn check_no_leader(&self) {
        if let Some((term, server)) = self.connected_leaders().first().copied() {
            let terms = (0..self.count()).filter_map(|other| Some((self.status(other)?.0, other)));
            let Some((latest, other)) = terms.max().filter(|(latest, _)| *latest > term) else {
                return self.report_violation(about(Code::LeaderWithoutQuorum, server).term(term));
            };
            // Another server has a higher term, so this is an old leader that has failed to step down.
            let finding = about(Code::OldLeaderRemains, server).peer(server_id(other)).term(term).expected(latest);
            let finding = finding.detail(format!("; S{other} is in term {latest}"));
            let why = self.shared.watchers.lock().why_silent(server);
            self.end(match why {
                Some(why) => finding.rule(Rule::Leaders1).detail(format!(": {why}")),
                None => finding,
            });
        }
    }
}

fn about(code: Code, server: usize) -> Finding {
    Finding::of(code, server_id(server), labsim::elapsed())
}

#[cfg(test)]
mod tests {
    use crate::harness::stub_server::StubServer;

    #[test]
    fn a_leader_between_two_polls_is_not_denied() {
        let leads_briefly = StubServer { status: |ms| (1, (100..200).contains(&ms)), ..StubServer::IDLE };
        let message = leads_briefly.failure_of(|lab| _ = lab.check_one_leader());
        assert!(message.starts_with("no connected server claimed to lead in any of 10 checks"), "{message}");
    }
}
