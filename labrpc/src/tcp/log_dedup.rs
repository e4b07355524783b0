//! Suppresses duplicate log lines, so that an error that recurs on every heartbeat is logged only once.
//!
//! Both memory use and the logging rate are bounded, regardless of what callers send.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::admission_policy::Gate;
use crate::connection_error::printable;

/// The maximum number of log lines to remember. At the limit, lines older than [`PERIOD`] are evicted. If there are
/// none, the new line is dropped.
const LINES_MAX: usize = 256;
const PERIOD: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct Reports {
    gate: Option<Arc<dyn Gate>>,
    /// Recently logged lines about failed outgoing connections and exceeded limits. Lines about rejected callers are
    /// stored separately, so that a flood of rejections cannot evict these lines.
    server_lines: Mutex<Lines>,
    caller_lines: Mutex<Lines>,
}

/// The remembered log lines, each with the time at which it was last logged.
#[derive(Default)]
struct Lines(BTreeMap<String, Instant>);

impl Reports {
    pub(super) fn to(gate: Arc<dyn Gate>) -> Self {
        Self { gate: Some(gate), ..Self::default() }
    }

    pub(super) fn cannot_call(&self, address: &str, why: &str) {
        self.report(&self.server_lines, &format!("cannot call {address}: {why}"), Duration::MAX);
    }

    /// Records a successful call to `address`, so that the next failure to reach that server is logged again.
    pub(super) fn call_succeeded(&self, address: &str) {
        let prefix = printable(&format!("cannot call {address}: "));
        self.server_lines.lock().0.retain(|line, _| !line.starts_with(&prefix));
    }

    pub(super) fn refused(&self, caller: std::net::IpAddr, why: &str) {
        self.report(&self.caller_lines, &format!("refused a caller at {caller}: {why}"), Duration::MAX);
    }

    pub(super) fn reached_limit(&self, line: &str) {
        self.report(&self.server_lines, line, PERIOD);
    }

    fn report(&self, lines: &Mutex<Lines>, line: &str, min_interval: Duration) {
        let Some(gate) = &self.gate else { return };
        let line = printable(line);
        let is_new = lines.lock().add(&line, min_interval, Instant::now());
        if is_new {
            gate.report(&line);
        }
    }
}

impl Lines {
    /// Returns whether `line` should be logged now, and remembers it if so. Returns false if the line was logged less
    /// than `min_interval` ago, or if too many lines are remembered.
    fn add(&mut self, line: &str, min_interval: Duration, now: Instant) -> bool {
        let is_new = match self.0.get(line) {
            Some(logged_at) => now - *logged_at >= min_interval,
            None => {
                if self.0.len() == LINES_MAX {
                    self.0.retain(|_, logged_at| now - *logged_at < PERIOD);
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
        let mut lines = Lines::default();
        let now = Instant::now();
        assert!(lines.add("limit", PERIOD, now) && !lines.add("limit", PERIOD, now + PERIOD / 2));
        assert!(lines.add("once", Duration::MAX, now) && !lines.add("once", Duration::MAX, now + 9 * PERIOD));
        assert!(lines.add("limit", PERIOD, now + PERIOD));
        let added = (0..1000).filter(|n| lines.add(&n.to_string(), Duration::MAX, now + PERIOD)).count();
        assert_eq!((added, lines.0.len()), (LINES_MAX - 1, LINES_MAX));
        assert!(lines.add("later", Duration::MAX, now + 2 * PERIOD));
    }
}
