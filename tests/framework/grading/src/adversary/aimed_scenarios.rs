//! Generates small scenarios that turn one class of violation into harm, regardless of how the violation was first
//! found.
//!
//! `aimed_faults.rs` adds faults to the run in which a violation occurred. That approach fails if the harm requires a
//! fault long before the violation, because an early fault changes the run and the violation disappears. These
//! scenarios instead keep three servers in a state where any violation of the class is harmful, and try to provoke
//! violations for as long as that state lasts.

use labsim::time::Duration;
use scenario_file::{Part, Script};

use super::rng::Rng;
use crate::check::{Code, Finding, Rule};
use crate::harness::for_election_timeout;

/// Returns a scenario that targets the class of `violation` and uses only the features of `part`. `attempt` seeds the
/// random choices, and `election_timeout` is the longest timeout that the program declares.
///
/// Returns `None` for a part that tests a service or membership changes.
#[doc(hidden)]
pub fn aimed_scenario(violation: &Finding, part: Part, election_timeout: Duration, attempt: u64) -> Option<Script> {
    if part > Part::Snapshots {
        return None;
    }
    let text = format!("part {}\nseed {attempt}\n", part.name());
    let mut writer = Writer { text, part, election_timeout, rng: Rng::of_run(attempt) };
    if part == Part::Elections || loses_term_or_vote(violation) {
        writer.rival_candidates();
    } else {
        writer.bare_majorities();
    }
    writer.text.parse().ok()
}

fn loses_term_or_vote(violation: &Finding) -> bool {
    use Code::*;
    matches!(violation.rule, Some(Rule::OneVotePerTerm | Rule::RequestVote1 | Rule::Candidates2))
        || matches!(violation.code, TermFalls | AcceptsInPastTerm | StaleVotesCounted | CandidateWithoutOwnVote)
        || matches!(violation.code, TermNotSaved | VoteNotSaved | TermForgotten | VoteForgotten)
}

struct Writer {
    text: String,
    part: Part,
    election_timeout: Duration,
    rng: Rng,
}

impl Writer {
    fn line(&mut self, line: &str) {
        self.text.extend([line, "\n"]);
    }

    /// Draws a duration from the range, scales it to the program's election timeout, and formats it for a script.
    fn time(&mut self, least_ms: u64, most_ms: u64) -> String {
        format!("{}ms", for_election_timeout(self.election_timeout, self.rng.from(least_ms, most_ms)))
    }

    fn wait(&mut self, least_ms: u64, most_ms: u64) {
        let time = self.time(least_ms, most_ms);
        self.line(&format!("wait {time}"));
    }

    /// Makes S0's vote decide every election between S1 and S2, on a network with delays. All AppendEntries are
    /// dropped, so the loser is still requesting votes if S0 forgets its term or its vote.
    fn rival_candidates(&mut self) {
        let late_percent = self.rng.one_of(&[30, 50, 70]);
        let delay = self.time(300, 1500);
        self.line(&format!("network late {late_percent}% by {delay}"));
        self.line("whenever a server sends AppendEntries: drop");
        self.line("cut between S1 and S2");
        // If S2 does not learn of later terms from S0's requests, it keeps waiting for a vote in its old term.
        if self.rng.chance(0.5) {
            self.line("whenever S0 sends RequestVote to S2: drop");
        }
        if self.part.includes(Part::Persistence) && self.rng.chance(0.7) {
            let moment =
                self.rng.one_of(&["syncs 3 times", "syncs 4 times", "syncs 6 times", "receives RequestVote twice"]);
            self.line(&format!("whenever S0 {moment}: crash it for 1ms"));
        }
        self.line("wait 30s");
    }

    /// Makes leader A commit with only follower B, whose progress A has lost track of. B and C then elect a new leader.
    fn bare_majorities(&mut self) {
        if self.part.includes(Part::Snapshots) {
            let every = self.rng.one_of(&[1, 2, 3, 5]);
            self.line(&format!("snapshot-every {every}"));
        }
        let batch = self.rng.one_of(&[1, 3, 100, 100]);
        self.line(&format!("batch-entries {batch}"));
        self.line("wait for a leader as A\nname a follower B\nname a follower C");
        self.give("A");
        let fault = self.rng.one_of(&["cut from B to A", "cut from B to A", "hold from A to B", "isolate B"]);
        self.line(fault);
        // Stall A's service so that B takes a snapshot first. Only then does A send entries that B has compacted.
        if self.part.includes(Part::Snapshots) && self.rng.chance(0.5) {
            self.line("stall A for 2s");
        }
        self.give("A");
        self.line("isolate C");
        if self.rng.chance(0.5) {
            self.give("A");
        }
        self.line("connect B, release");
        self.give("A");
        if self.part.includes(Part::Persistence) && self.rng.chance(0.5) {
            self.line("crash B for 1ms");
        }
        self.line("isolate A, connect C\nwait for a new leader");
        self.give("the leader");
    }

    /// Submits a few commands, and waits long enough for a heartbeat to announce that they are committed.
    fn give(&mut self, server: &str) {
        let count = self.rng.from(2, 6);
        self.line(&format!("give {server} {count} commands"));
        self.wait(110, 250);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_scenario_is_valid_for_its_part() {
        for part in [Part::Elections, Part::Logs, Part::Persistence, Part::Snapshots] {
            for (attempt, code) in (0..40).zip([Code::TermFalls, Code::EntriesNotAppended].into_iter().cycle()) {
                let script = aimed_scenario(&Finding::new(code), part, Duration::from_millis(600), attempt);
                assert_eq!(script.map(|script| script.part()), Some(part), "{code}, attempt {attempt}");
            }
        }
    }
}
