//! Reports servers that reuse one election timeout instead of choosing a new random timeout for each election (§5.2).
//!
//! If a server receives no messages, the time between two of its elections equals its timeout. Repeated values alone
//! prove little, because a program that polls its deadline infrequently can produce only a few distinct values. This
//! check therefore reports a problem only if the timeouts differ between servers but never vary on any one server.

use std::time::Duration;

use raft_interface::{ServerId, Term};

use super::server_map::ServerMap;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, MessageEvent, RaftMessage, millis};
use testbed::check::{Code, Finding};

/// The largest difference between two timeouts that count as equal.
const TOLERANCE: Duration = Duration::from_millis(3);
/// The probability below which the repetitions are not attributed to chance.
const CHANCE_MAX: f64 = 1e-9;

#[derive(Debug, Default)]
pub(super) struct FixedTimeouts {
    /// The term and the start of each server's last election. The start is `None` once the server has received a message.
    elections: ServerMap<(Term, Option<Duration>)>,
    /// Each server's timeout, and how often it was measured.
    timeouts: ServerMap<(Duration, u32)>,
    /// True once a server has used two different timeouts, or the warning was reported.
    is_decided: bool,
}

impl Watcher for FixedTimeouts {
    fn crashes(&mut self, server: ServerId) {
        self.elections.remove(server);
        self.timeouts.remove(server);
    }

    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        match event.payload {
            _ if self.is_decided => {}
            _ if !event.leaves => self.elections.or_default(event.to).1 = None,
            RaftMessage::RequestVote(_) => return self.note_request(model, event),
            _ => {}
        }
        Ok(())
    }
}

impl FixedTimeouts {
    fn note_request(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        let (term, start) = self.elections.or_default(event.from);
        if event.term() <= *term {
            return Ok(());
        }
        *term = event.term();
        let Some(since) = start.replace(event.at) else { return Ok(()) };

        let timeout = event.at.saturating_sub(since);
        let (usual, count) = self.timeouts.or_insert_with(event.from, || (timeout, 0));
        *count += 1;
        self.is_decided = usual.abs_diff(timeout) > TOLERANCE;
        if self.is_decided || self.chance() > CHANCE_MAX {
            return Ok(());
        }
        self.is_decided = true;
        let finding = Finding::of(Code::TimeoutNotRedrawn, event.from, event.at).actual(millis(timeout)).since(since);
        Err(Box::new(finding.place(model.server(event.from).sections.role).evidence([since, event.at])))
    }

    /// Estimates the probability that every server would repeat its timeout this often by chance, if each timeout were
    /// drawn at random from all the measured values.
    fn chance(&self) -> f64 {
        let all = || self.timeouts.iter().map(|(_, measured)| *measured);
        let total: u32 = all().map(|(_, count)| count).sum();
        let mut chance = 1.0;
        for (timeout, count) in all() {
            let equal = all().filter(|(other, _)| other.abs_diff(timeout) <= 2 * TOLERANCE);
            let share = f64::from(equal.map(|(_, count)| count).sum::<u32>()) / f64::from(total);
            (1..count).for_each(|_| chance *= share);
        }
        chance
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::{id, message_event, request_vote};

    /// Returns true if three isolated candidates get the warning. `timeout_ms` takes a server and a term.
    fn warns(timeout_ms: fn(u64, Term) -> u64) -> bool {
        let mut watcher = FixedTimeouts::default();
        let mut clocks = [Duration::ZERO; 3];
        (1..12).flat_map(|term| [(0, term), (1, term), (2, term)]).any(|(server, term)| {
            let clock = &mut clocks[server as usize];
            *clock += Duration::from_millis(timeout_ms(server.into(), term));
            let args = request_vote(term, ServerId(server), id(0, 0));
            let event = MessageEvent { at: *clock, ..message_event(server, 3, true, RaftMessage::RequestVote(&args)) };
            watcher.hear(&ClusterModel::new(4), &event).is_err()
        })
    }

    #[test]
    fn only_timeouts_that_depend_on_the_server_alone_get_a_warning_2a() {
        assert!(warns(|server, term| 300 + 50 * server + term % 2));
        assert!(!warns(|server, term| 300 + 50 * ((server + term) % 3)));
        assert!(!warns(|_, _| 400), "a slow ticker may round all timeouts to one value");
    }
}
