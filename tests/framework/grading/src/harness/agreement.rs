//! Test helpers that submit commands to a Raft group and check, as a client would, whether they are committed.

use labsim::time::{Duration, Instant};
use raft_interface::{Bytes, Index, ServerId, Term};

use super::{BatchAllowance, RaftGroup};
use crate::check::{Code, Finding};
use crate::events;
use crate::watch::show;

/// The total time that [`RaftGroup::one`] waits for its command to be applied.
const ONE_BUDGET: Duration = Duration::from_secs(10);
/// The time in which an accepted command must be committed.
const COMMIT_BUDGET: Duration = Duration::from_secs(2);
/// How often a test checks whether the command is committed.
const COMMIT_POLL: Duration = Duration::from_millis(20);
/// How long [`RaftGroup::one`] waits before trying again when no server has accepted the command.
const NO_LEADER_WAIT: Duration = Duration::from_millis(50);
/// The number of times that [`RaftGroup::wait`] polls before it gives up.
const WAIT_POLLS: u32 = 30;
const WAIT_MIN: Duration = Duration::from_millis(10);
const WAIT_MAX: Duration = Duration::from_millis(1280);

/// How to treat a command that was accepted and is not committed in time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Retry {
    /// Offers the command again, perhaps to another server.
    Yes,
    /// Does not resubmit an accepted command that is slow to commit, and fails the test. It is for tests in which no
    /// fault could excuse the delay.
    No,
}

impl RaftGroup {
    /// Returns how many servers have applied `index`. The rule checks ensure that they all applied the same command.
    pub fn n_committed(&self, index: Index) -> usize {
        self.shared.applies.lock().at(index).0
    }

    /// The command that was applied at `index`, if any server has applied one.
    pub fn committed(&self, index: Index) -> Option<Bytes> {
        self.shared.applies.lock().at(index).1.cloned()
    }

    /// Returns the last index that a server's service has received since the server last started.
    pub fn applied(&self, server: usize) -> Index {
        self.shared.applies.lock().last(ServerId(server as u32))
    }

    /// Returns the commit index that a server last published, or `None` if it does not publish its state.
    pub(crate) fn shown_commit_index(&self, server: usize) -> Option<Index> {
        self.shared.watchers.lock().commit_index_of(ServerId(server as u32))
    }

    /// True if any server has applied `command` at `index`.
    pub fn is_agreed(&self, index: Index, command: &Bytes) -> bool {
        index.checked_sub(1).is_some_and(|before| {
            self.shared.applies.lock().agreed().nth(usize::try_from(before).expect("a log fits in memory"))
                == Some(command)
        })
    }

    /// Returns the index of the clients' `count`-th command. That is `count`, plus one for each no-op (§8) that was applied
    /// before it. If the command has not been applied yet, further no-ops may still raise its index.
    pub fn index_of_command(&self, count: u64) -> Index {
        let applies = self.shared.applies.lock();
        let no_ops = (1..).zip(applies.agreed()).filter(|(_, command)| command.is_empty());
        no_ops.fold(count, |due, (index, _): (Index, _)| due + Index::from(index <= due))
    }

    /// Returns the most no-ops that a leader of `term` can have in its log after all applied entries: one for each later term.
    #[doc(hidden)]
    pub fn unapplied_no_ops_max(&self, term: Term) -> u64 {
        term.saturating_sub(self.shared.applies.lock().highest_term())
    }

    /// Every command that was ever applied, in order. A no-op's command is empty.
    pub fn all_committed(&self) -> Vec<Bytes> {
        self.shared.applies.lock().agreed().cloned().collect()
    }

    /// Returns a note for a failure message that says that a leader, not a client, created the entry at `index`. For
    /// any other entry it returns an empty string.
    pub fn explain_index(&self, index: Index) -> String {
        self.shared.applies.lock().explain(index)
    }

    /// Fails if some server has applied `index`.
    pub fn check_not_committed(&self, index: Index) {
        let count = self.n_committed(index);
        if count > 0 {
            self.report_violation(
                Finding::new(Code::AppliedWithoutMajority).index(index).actual(count as u64).expected(0),
            );
        }
    }

    /// Offers `command` until a server accepts it, waits until `expected` servers have applied it, and returns its
    /// index.
    ///
    /// Fails after 10 seconds. With `Retry::No`, it also fails if the command is not applied within 2 seconds of being
    /// accepted. Both limits are extended while followers are catching up in full batches.
    pub fn one(&self, command: impl Into<Bytes>, expected: usize, retry: Retry) -> Index {
        self.one_within(ONE_BUDGET, command, expected, retry)
    }

    /// Like [`one`](Self::one), but with `budget` as the overall time limit.
    pub fn one_within(&self, budget: Duration, command: impl Into<Bytes>, expected: usize, retry: Retry) -> Index {
        let command = command.into();
        let (begun, since) = (Instant::now(), labsim::elapsed());
        let (mut first, mut promised) = (0, Vec::new());
        let batches = BatchAllowance::begin(self);
        while begun.elapsed() < budget + batches.gained(self) {
            // Try every server in turn, including the one that was tried last, which may be the leader by now.
            let mut taken = None;
            for _ in 0..self.count() {
                first = (first + 1) % self.count();
                if self.is_connected(first) {
                    taken = self.start(first, command.clone());
                }
                if taken.is_some() {
                    break;
                }
            }
            let Some((index, _)) = taken else {
                self.run_for(NO_LEADER_WAIT);
                continue;
            };
            if self.is_applied_soon(index, &command, expected, retry) {
                events::checks(|| format!("{expected} servers have applied index {index}"));
                return index;
            }
            promised.push(index);
            if retry == Retry::No {
                break;
            }
        }
        let waited = begun.elapsed().as_secs_f64();
        let applied = (1..).zip(self.all_committed()).filter(|(_, other)| *other == command).map(|(index, _)| index);
        let applied: Vec<Index> = applied.collect();
        let has_it = |server: &usize| applied.first().is_some_and(|index| self.applied(*server) >= *index);
        let have: Vec<String> = (0..self.count()).filter(has_it).map(|server| format!("S{server}")).collect();
        // After a retry, the command may legitimately be at the index that any of the attempts returned.
        let unpromised = applied.iter().rfind(|index| !promised.contains(index));
        let failure = shortfall(&have, expected, unpromised.is_some());
        let mut message =
            format!("{expected} servers should have applied {} in {waited:.1} s, but {failure}", show(&command));
        if let Some((index, promised)) = unpromised.zip(promised.last()) {
            message += &format!("; `start` returned index {promised}, but the command was applied at index {index}");
        }
        self.fail_waiting("NoProgress", since, &self.connected(), &message)
    }

    fn is_applied_soon(&self, index: Index, command: &Bytes, expected: usize, retry: Retry) -> bool {
        let (taken, batches) = (Instant::now(), BatchAllowance::begin(self));
        let gained = || if retry == Retry::No { batches.gained(self) } else { Duration::ZERO };
        while taken.elapsed() < COMMIT_BUDGET + gained() {
            let is_done = match self.shared.applies.lock().at(index) {
                (count, Some(applied)) => count >= expected && applied == command,
                (_, None) => false,
            };
            if is_done {
                return true;
            }
            self.run_for(COMMIT_POLL);
        }
        false
    }

    /// Waits until `expected` servers have applied `index`, and returns the command there. Returns `None` if a server's
    /// term rises above `term` first, because the index may then never be applied.
    pub fn wait(&self, index: Index, expected: usize, term: Option<Term>) -> Option<Bytes> {
        let since = labsim::elapsed();
        let mut pause = WAIT_MIN;
        for _ in 0..WAIT_POLLS {
            if self.n_committed(index) >= expected {
                break;
            }
            self.run_for(pause);
            pause = (2 * pause).min(WAIT_MAX);
            let is_over = |term| (0..self.count()).filter_map(|server| self.status(server)).any(|(now, _)| now > term);
            if term.is_some_and(is_over) {
                return None;
            }
        }
        let count = self.n_committed(index);
        if count < expected {
            let message = format!("{expected} servers should have applied index {index} by now, but {count} did");
            self.fail_waiting("NoProgress", since, &self.connected(), &message);
        }
        self.committed(index)
    }
}

/// Returns the end of a timeout message. `servers` have applied the command that the test was waiting for, and `is_misplaced`
/// is true if that happened at an index that `start` did not return.
fn shortfall(servers: &[String], expected: usize, is_misplaced: bool) -> String {
    let names = servers.join(", ");
    match servers {
        [] => "none did".to_owned(),
        _ if servers.len() < expected => format!("only {names} did"),
        _ if is_misplaced => format!("{names} applied it at another index"),
        _ => format!(
            "no attempt was applied by that many within {} s of its call to `start`; {names} applied it later",
            COMMIT_BUDGET.as_secs()
        ),
    }
}

#[cfg(test)]
mod tests {
    use labsim::{Config, simulate};

    use super::*;
    use crate::check::Finding;
    use crate::harness::stub_server::StubServer;
    use crate::harness::{Lab, RunArtifacts, Setup};

    #[test]
    fn a_test_can_set_its_own_time_limit_2b() {
        let waits = |budget: Option<u64>| {
            let outcome = simulate(Config::seed(3), move || {
                let lab = Lab::new(&Setup::reliable(3), RunArtifacts::default());
                (0..3).for_each(|server| lab.disconnect(server));
                match budget.map(Duration::from_secs) {
                    Some(budget) => lab.one_within(budget, "a", 3, Retry::Yes),
                    None => lab.one("a", 3, Retry::Yes),
                };
            });
            Finding::from_failure(&outcome.result.unwrap_err()).message()
        };
        assert!(
            waits(None).starts_with("3 servers should have applied `a` in 10.0 s, but none did"),
            "{}",
            waits(None)
        );
        assert!(waits(Some(30)).starts_with("3 servers should have applied `a` in 30.0 s"), "{}", waits(Some(30)));
    }

    #[test]
    fn an_index_from_an_earlier_attempt_is_not_reported_as_wrong() {
        fn only_s0_applies_index_1(lab: &Lab) {
            lab.shared.applies.lock().receive(labsim::elapsed(), ServerId(0), 1, &Bytes::from("a")).unwrap();
            lab.one("a", 3, Retry::Yes);
        }
        let says = |start| StubServer { start, ..StubServer::IDLE }.failure_of(only_s0_applies_index_1);

        let message = says(|ms| Some(if ms < 1000 { 1 } else { 2 }));
        assert!(!message.contains("`start` returned"), "{message}");
        let message = says(|_| Some(2));
        assert!(message.contains("`start` returned index 2, but the command was applied at index 1"), "{message}");
    }

    #[test]
    fn a_timeout_names_the_servers_that_have_applied_the_command_2b() {
        let servers = ["S0", "S2"].map(str::to_owned);
        assert_eq!(shortfall(&servers, 3, false), "only S0, S2 did");
        assert_eq!(shortfall(&servers, 2, true), "S0, S2 applied it at another index");
        assert!(shortfall(&servers, 2, false).starts_with("no attempt was applied by that many within 2 s"));
    }
}
