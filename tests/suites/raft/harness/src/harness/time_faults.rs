//! Pauses servers, stalls their services and makes their clocks drift. The rule checks do not judge the timing of such a
//! server.

use std::sync::atomic::Ordering;

use labsim::time::Duration;

use super::RaftGroup;
use crate::events;
use crate::harness::server_id;

impl RaftGroup {
    /// Freezes all threads of a server until it is resumed or crashes. Meanwhile the test treats it as a server that is
    /// down. If the caller is one of the server's threads, this returns when the server is resumed.
    pub(crate) fn pause(&self, server: usize) {
        self.disturb();
        self.shared.paused[server].store(true, Ordering::Relaxed);
        self.shared.watchers.lock().skip_timing(server_id(server), Duration::MAX);
        self.node(server).pause();
    }

    /// Lets the threads of a paused server go on.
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

    /// Makes the test's own service on a server put off its next message until `duration` has passed.
    #[doc(hidden)]
    pub fn stall(&self, server: usize, duration: Duration) {
        let until = labsim::elapsed() + duration;
        *self.shared.stalled_until[server].lock() = until;
        if !self.shared.paused[server].load(Ordering::Relaxed) {
            self.shared.watchers.lock().skip_timing(server_id(server), until);
        }
    }

    pub(super) fn wait_while_stalled(&self, server: usize) {
        while labsim::elapsed() < *self.shared.stalled_until[server].lock() {
            self.run_for(Duration::from_millis(10));
        }
    }

    /// Resumes a server and its service, and gives its clock the true rate.
    pub(crate) fn thaw(&self, server: usize) {
        *self.shared.stalled_until[server].lock() = Duration::ZERO;
        self.resume(server);
        self.node(server).set_clock_rate(0);
    }
}

impl super::Shared {
    /// Notes that a server is no longer paused, because it is resumed or crashes.
    pub(super) fn end_pause(&self, server: usize) {
        if self.paused[server].swap(false, Ordering::Relaxed) {
            let until = labsim::elapsed().max(*self.stalled_until[server].lock());
            self.watchers.lock().skip_timing(server_id(server), until);
        }
    }
}
