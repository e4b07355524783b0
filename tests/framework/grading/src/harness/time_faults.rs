//! Pauses servers, stalls their services and makes their clocks drift. Affected servers are exempt from timing checks.

use std::sync::atomic::Ordering;

use labsim::time::Duration;
use testbed::check::Code;

use super::RaftGroup;
use crate::events;
use crate::harness::server_id;

impl RaftGroup {
    /// Freezes all threads of a server until it is resumed or crashes. Meanwhile the test treats it as a server that is
    /// down. If the caller is one of the server's threads, this returns when the server is resumed.
    pub(crate) fn pause(&self, server: usize) {
        self.disturb();
        self.shared.paused[server].store(true, Ordering::Relaxed);
        self.shared.excuse_timing(server);
        self.node(server).pause();
    }

    pub(crate) fn resume(&self, server: usize) {
        self.shared.end_pause(server);
        self.node(server).resume();
    }

    /// Makes a server's clock run faster by `rate_ppm` parts per million, or slower if the number is negative.
    #[doc(hidden)]
    pub fn drift(&self, server: usize, rate_ppm: i32) {
        self.shared.watchers.lock().distrust_clock(server_id(server));
        events::drifts(self.node(server).id().0 as usize, rate_ppm);
        self.node(server).set_clock_rate(rate_ppm);
    }

    /// Keeps reporting the warning `code` even for servers that were paused or whose clocks drift.
    #[doc(hidden)]
    pub fn never_excuse(&self, code: Code) {
        self.shared.watchers.lock().never_excuse(code);
    }

    /// Makes the test's recording service on `server` delay its next apply message until `duration` has passed.
    #[doc(hidden)]
    pub fn stall(&self, server: usize, duration: Duration) {
        *self.shared.stalled_until[server].lock() = labsim::elapsed() + duration;
        self.shared.excuse_timing(server);
    }

    /// Suspends the timing checks of a server for `duration`, such as those of its heartbeats. Call this before the
    /// test kills or delays the server in a way that the group cannot see.
    pub fn allow_delays(&self, server: usize, duration: Duration) {
        self.stall(server, duration);
    }

    /// Returns true if a server is up, and neither paused nor stalled.
    pub(crate) fn is_running(&self, server: usize) -> bool {
        self.is_up(server) && self.shared.held_up_until(server) <= labsim::elapsed()
    }

    pub(super) fn wait_while_stalled(&self, server: usize) {
        while labsim::elapsed() < *self.shared.stalled_until[server].lock() {
            self.run_for(Duration::from_millis(10));
        }
    }

    /// Resumes a server, its stalled threads and its service, and ends its clock drift.
    pub(crate) fn thaw(&self, server: usize) {
        let stalled_until = std::mem::take(&mut *self.shared.stalled_until[server].lock());
        if labsim::elapsed() < stalled_until {
            self.shared.excuse_timing(server);
        }
        self.end_thread_stalls(server);
        self.resume(server);
        self.node(server).set_clock_rate(0);
    }
}

impl super::Shared {
    /// Notes that a server is no longer paused, because it is resumed or crashes.
    pub(super) fn end_pause(&self, server: usize) {
        if self.paused[server].swap(false, Ordering::Relaxed) {
            self.excuse_timing(server);
        }
    }

    /// Returns the time until which a server is paused, or may have a stalled thread or service. It may be in the past.
    fn held_up_until(&self, server: usize) -> Duration {
        if self.paused[server].load(Ordering::Relaxed) {
            return Duration::MAX;
        }
        self.thread_stalls.lock().end_of(server).max(*self.stalled_until[server].lock())
    }

    /// Tells the watchers to skip a server's timing checks until its pauses and stalls end.
    pub(super) fn excuse_timing(&self, server: usize) {
        let until = self.held_up_until(server).max(labsim::elapsed());
        self.watchers.lock().skip_timing(server_id(server), until);
    }
}

#[cfg(test)]
mod tests {
    use crate::harness::stub_server::StubServer;

    #[test]
    fn a_paused_server_is_not_described_as_down() {
        let message = StubServer::IDLE.failure_of(|lab| {
            lab.pause(1);
            lab.crash(2);
            lab.check_one_leader();
        });
        assert!(message.contains("S1: paused\n  S2: down"), "{message}");
    }
}
