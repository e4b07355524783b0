//! Stops a run in which a server starts elections without waiting for its timer.
//!
//! Such a server cannot win, because its term changes before any vote arrives, and it deposes every other leader. Each
//! election also gives the other threads work, so the simulator does not see an endless loop. Without this check, the
//! run would continue until it reaches its limit on CPU time.

use std::time::Duration;

use raft_interface::{ServerId, Term};

use super::server_map::ServerMap;
use super::watcher::CheckResult;
use super::{MessageEvent, RaftMessage, millis};
use testbed::check::{Code, Finding};

/// The most elections that one server may start within `WINDOW`. A loop that polls every millisecond stays below it.
const ELECTIONS_MAX: u64 = 200;
const WINDOW: Duration = Duration::from_millis(100);

#[derive(Debug, Default)]
pub(super) struct RunawayElections {
    windows: ServerMap<Window>,
}

/// The elections that a server has started since `began`.
#[derive(Debug, Default)]
struct Window {
    began: Duration,
    elections: u64,
    last_term: Term,
}

impl RunawayElections {
    /// Counts a message, even if it looks like a pre-vote: a server that forgets to change its role sends those.
    #[inline]
    pub(super) fn hear(&mut self, event: &MessageEvent<'_>) -> CheckResult {
        match event.payload {
            RaftMessage::RequestVote(args) if event.leaves => self.count(event.from, args.term, event.at),
            _ => Ok(()),
        }
    }

    fn count(&mut self, server: ServerId, term: Term, at: Duration) -> CheckResult {
        let window = self.windows.or_default(server);
        if term <= window.last_term {
            return Ok(());
        }
        if at.saturating_sub(window.began) > WINDOW {
            *window = Window { began: at, ..Window::default() };
        }
        window.last_term = term;
        window.elections += 1;
        if window.elections <= ELECTIONS_MAX {
            return Ok(());
        }
        let lasted = millis(at.saturating_sub(window.began)).max(1);
        let finding = Finding::of(Code::RunawayElections, server, at).term(term);
        Err(Box::new(finding.actual(window.elections).subject(lasted.to_string()).place(labsim::sync::last_section())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns true if 5,000 elections with this `pause` between them are reported. Each asks two peers.
    fn is_reported(pause: Duration) -> bool {
        let mut watcher = RunawayElections::default();
        (2..10_000).any(|request| watcher.count(ServerId(0), u64::from(request / 2), pause * (request / 2)).is_err())
    }

    #[test]
    fn only_elections_without_a_wait_run_away() {
        assert!(is_reported(Duration::from_micros(100)));
        assert!(!is_reported(Duration::from_millis(1)));
    }
}
