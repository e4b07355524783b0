//! Drops repeated log lines, so that a fault which recurs with every heartbeat is logged once.
//!
//! The memory and the rate of lines are bounded, whatever callers send.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::admission_policy::Gate;
use crate::connection_error::printable;

/// The maximum number of remembered log lines. A further line replaces one that is older than [`PERIOD`], or is
/// dropped.
const LINES_MAX: usize = 256;
const PERIOD: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct Reports {
    gate: Option<Arc<dyn Gate>>,
    /// The recently logged lines about servers that this process cannot call, and about limits that were reached. Lines
    /// about refused callers are remembered separately, so a flood of them cannot displace these.
    of_servers: Mutex<Lines>,
    of_callers: Mutex<Lines>,
}

/// The remembered log lines, each with the time at which it was last logged.
#[derive(Default)]
struct Lines(BTreeMap<String, Instant>);

impl Reports {
    pub(super) fn to(gate: Arc<dyn Gate>) -> Self {
        Self { gate: Some(gate), ..Self::default() }
    }

    pub(super) fn cannot_call(&self, address: &str, why: &str) {
        self.report(&self.of_servers, &format!("cannot call {address}: {why}"), Duration::MAX);
    }

    /// Notes that a call to the server at `address` has succeeded, so that the next failure to call it is logged again.
    pub(super) fn has_called(&self, address: &str) {
        let beginning = printable(&format!("cannot call {address}: "));
        self.of_servers.lock().0.retain(|line, _| !line.starts_with(&beginning));
    }

    pub(super) fn refused(&self, caller: std::net::IpAddr, why: &str) {
        self.report(&self.of_callers, &format!("refused a caller at {caller}: {why}"), Duration::MAX);
    }

    pub(super) fn reached_limit(&self, line: &str) {
        self.report(&self.of_servers, line, PERIOD);
    }

    fn report(&self, lines: &Mutex<Lines>, line: &str, pause: Duration) {
        let Some(gate) = &self.gate else { return };
        let line = printable(line);
        let is_new = lines.lock().add(&line, pause, Instant::now());
        if is_new {
            gate.report(&line);
        }
    }
}

impl Lines {
    /// Returns whether `line` should be logged now, and remembers it if so. Returns false if the line was logged less
    /// than `pause` ago, or if too many lines are remembered.
    fn add(&mut self, line: &str, pause: Duration, now: Instant) -> bool {
        let is_new = match self.0.get(line) {
            Some(then) => now - *then >= pause,
            None => {
                if self.0.len() == LINES_MAX {
                    self.0.retain(|_, then| now - *then < PERIOD);
                }
                self.0.len() < LINES_MAX
            }
        };
        if is_new {
            self.0.insert(line.to_owned(), now);
        }
        is_new
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_bounded_in_number_and_in_rate() {
        let (mut lines, now) = (Lines::default(), Instant::now());
        assert!(lines.add("limit", PERIOD, now) && !lines.add("limit", PERIOD, now + PERIOD / 2));
        assert!(lines.add("once", Duration::MAX, now) && !lines.add("once", Duration::MAX, now + 9 * PERIOD));
        assert!(lines.add("limit", PERIOD, now + PERIOD));
        let added = (0..1000).filter(|n| lines.add(&n.to_string(), Duration::MAX, now + PERIOD)).count();
        assert_eq!((added, lines.0.len()), (LINES_MAX - 1, LINES_MAX));
        assert!(lines.add("later", Duration::MAX, now + 2 * PERIOD));
    }
}
