//! Makes any correct Raft act out a *history of terms*: who leads each term, how many calls that leader gets, and who
//! receives its log.
//!
//! Some bugs of a service need a history so specific that random faults never produce it. The *puppeteer* produces it
//! from outside, by dropping and delaying messages. It never forges a message or changes a clock, so leases remain
//! valid and the timing checks still apply.
//!
//! | File | Contents |
//! |---|---|
//! | `logs.rs` | a model that predicts the servers' logs and votes |
//! | `puppeteer.rs` | the sequence of elections, calls and waits |
//! | `gate.rs` | the rules that decide which messages arrive meanwhile |
//! | `interceptor.rs` | the network observer that enforces those rules |
//! | `fates.rs` | the choice of histories for graded runs |
//! | `fate_table.rs`, `fate_search.rs` | a few histories for each fate of a call, and the test that computes them |

#[cfg(test)]
mod fate_search;
#[rustfmt::skip]
mod fate_table;
mod fates;
mod gate;
mod interceptor;
mod logs;
mod puppeteer;

pub use self::interceptor::Cue;

/// A sequence of terms, which [`RaftGroup::act_out`](super::RaftGroup::act_out) makes the servers follow.
///
/// Servers are numbered from the one that leads when the history begins. If that is S2 of three servers, then 0 stands
/// for S2, 1 for S0, and 2 for S1. In this example, a leader's entry is replaced, and that server then leads again:
///
/// ```
/// # use grading::harness::TermHistory;
/// let history = TermHistory::new().term(0, 1, &[]).term(1, 1, &[0]).term(0, 1, &[1, 2]);
/// ```
#[derive(Clone, Default, Debug)]
#[non_exhaustive]
#[must_use]
pub struct TermHistory {
    terms: Vec<PlannedTerm>,
}

#[derive(Clone, Default, Debug)]
struct PlannedTerm {
    leader: usize,
    calls: usize,
    receivers: Vec<usize>,
    loses_acknowledgments: bool,
    /// The server that crashes and restarts at the end of the term.
    restarted: Option<usize>,
    /// True if the leader gets extra calls until the cut-off former leaders among its receivers need a snapshot.
    sends_snapshot: bool,
    /// True if threads of the cut-off former leaders stall, so that their calls race with the new leader's entries.
    stalls_calls: bool,
}

impl TermHistory {
    /// Creates a history without terms.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a term in which `leader` gets `calls` calls, and only `receivers` receive its log. If the first term's
    /// leader is 0, that server's current term continues.
    pub fn term(mut self, leader: usize, calls: usize, receivers: &[usize]) -> Self {
        let receivers = receivers.iter().copied().filter(|server| *server != leader).collect();
        self.terms.push(PlannedTerm { leader, calls, receivers, ..PlannedTerm::default() });
        self
    }

    /// Drops the replies that acknowledge the latest term's last entry, so that its leader cannot commit that entry.
    ///
    /// # Panics
    ///
    /// Panics if the history has no term yet.
    pub fn losing_acknowledgments(mut self) -> Self {
        self.latest_term().loses_acknowledgments = true;
        self
    }

    /// Crashes and restarts `server` at the end of the latest term.
    ///
    /// # Panics
    ///
    /// Panics if the history has no term yet.
    pub fn restarting(mut self, server: usize) -> Self {
        self.latest_term().restarted = Some(server);
        self
    }

    /// Returns the total number of calls, excluding the extra calls that force a snapshot.
    pub(crate) fn calls(&self) -> usize {
        self.terms.iter().map(|term| term.calls).sum()
    }

    pub(crate) fn may_fill_log(&self) -> bool {
        self.terms.iter().any(|term| term.sends_snapshot)
    }

    fn latest_term(&mut self) -> &mut PlannedTerm {
        self.terms.last_mut().expect("the history has no term yet; call `term` first")
    }

    /// Returns an error if no Raft group with this many servers can follow the history.
    fn validate(&self, servers: usize) -> Result<(), String> {
        let mut logs = logs::Logs::new(servers);
        for (number, term) in (1..).zip(&self.terms) {
            let mut named = term.receivers.iter().chain(&term.restarted).chain([&term.leader]);
            if let Some(server) = named.find(|server| **server >= servers) {
                return Err(format!("term {number} names server {server}; use a number below {servers}"));
            }
            if !logs.is_electable(term.leader) {
                return Err(format!(
                    "server {} cannot win term {number}, because its log is behind; add it to an earlier term's receivers",
                    term.leader
                ));
            }
            logs.play(term.leader, term.calls, &term.receivers);
        }
        Ok(())
    }
}

impl PlannedTerm {
    /// Converts this term's relative server numbers to actual ones. Relative number 0 becomes `first`.
    fn counted_from(&self, first: usize, servers: usize) -> Self {
        let actual = |server: usize| (first + server) % servers;
        let mut receivers = Vec::from_iter(0..servers);
        receivers.retain(|server| self.receivers.iter().any(|receiver| actual(*receiver) == *server));
        Self { leader: actual(self.leader), receivers, restarted: self.restarted.map(actual), ..*self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_impossible_history_is_rejected_with_its_term() {
        let committed = TermHistory::new().term(0, 1, &[1]);
        assert_eq!(committed.clone().term(2, 1, &[]).validate(5), Ok(()));

        let behind = committed.clone().term(2, 1, &[]).validate(3).unwrap_err();
        assert!(behind.starts_with("server 2 cannot win term 2,"), "{behind}");
        let missing = committed.restarting(3).validate(3).unwrap_err();
        assert_eq!(missing, "term 1 names server 3; use a number below 3");
    }
}
