//! How a test ends a run that has failed.
//!
//! Boundary: the test's own verdicts. Those of the watchers are in `watch`.

use std::sync::atomic::Ordering;

use labsim::time::Duration;
use raft::{Index, ServerId};

use super::{Lab, Service, servers};
use crate::check::{Broken, Kind, Spent};
use crate::{events, watch};

impl Lab {
    /// Ends the run.
    pub fn fail(&self, broken: Broken) -> ! {
        if self.shared.trail.is_off_script.load(Ordering::Relaxed) {
            self.shared.trail.is_excused.store(true, Ordering::Relaxed);
            labsim::fail("the test ends here: what it expects needs a fault that this run leaves out", broken);
            unreachable!("the run is over")
        }
        self.fail_in_any_case(broken)
    }

    /// Ends the run for a reason that holds whichever faults it had.
    pub(super) fn fail_in_any_case(&self, broken: Broken) -> ! {
        events::violation(&broken);
        labsim::fail(broken.message.clone(), broken);
        unreachable!("the run is over")
    }

    /// Ends the run because something did not happen in time. `rule` is `NoLeader` or `NoProgress`,
    /// and `message` is what the test waited for. The watchers add what `servers` have been doing
    /// instead since that moment.
    pub fn fail_waiting(&self, rule: &'static str, since: Duration, servers: &[usize], message: &str) -> ! {
        self.fail_waiting_beside(rule, since, servers, message, &[], &[])
    }

    /// As [`fail_waiting`](Self::fail_waiting), with `threads` that wait, and the moments of the
    /// test's calls.
    pub(super) fn fail_waiting_beside(
        &self,
        rule: &'static str,
        since: Duration,
        servers: &[usize],
        message: &str,
        threads: &[String],
        moments: &[Duration],
    ) -> ! {
        let among: Vec<ServerId> = servers.iter().map(|server| ServerId(*server as u32)).collect();
        // It is not known which commands a student's own service has received.
        let is_known = matches!(self.shared.service, Service::Recorder { .. });
        let received: Vec<Index> = (0..self.count()).filter(|_| is_known).map(|server| self.applied(server)).collect();
        let reason = self.shared.watchers.lock().why_no_progress(since, &among, &received);
        // A test that waits for a leader needs nothing else.
        let rule = if rule == "NoLeader" { rule } else { reason.rule };
        let kind = if rule == "Stuck" { Kind::Stuck } else { Kind::Liveness };
        // The threads come first: the servers may have nothing to do with the failure.
        let mut message = message.to_owned();
        threads.iter().for_each(|thread| message += &format!("\n{thread}"));
        message += &format!("\n{}", reason.text);
        // If no server has done anything, a thread sleeps that should not.
        if let Some(idle) = servers.first().filter(|_| reason.is_idle) {
            message += &format!("\nthreads of S{idle} that wait until they are woken:");
            watch::threads::waiting(servers::server_id(*idle))
                .iter()
                .for_each(|thread| message += &format!("\n  {thread}"));
        }
        message += &format!("\n{}", self.describe());
        let moments = reason.moments.iter().chain(moments).copied();
        let broken = Broken::new(kind, rule, message).since(moments).by_omission();
        self.fail(Broken { waited_since: Some(since), ..broken });
    }

    /// The servers that the test has not cut off.
    pub(crate) fn connected(&self) -> Vec<usize> {
        (0..self.count()).filter(|server| self.is_connected(*server)).collect()
    }

    /// Ends the run if it used more of something than is allowed; the report card shows the most
    /// that any run used. `what` continues the sentence after a number.
    pub fn economy(&self, most: u64, allowed: u64, what: &str) {
        self.limit(None, most, allowed, what);
    }

    /// As [`economy`](Self::economy), for the messages that were sent since `begun`: the report lists
    /// them.
    pub fn economy_since(&self, begun: Duration, most: u64, allowed: u64, what: &str) {
        self.limit(Some(begun), most, allowed, what);
    }

    fn limit(&self, begun: Option<Duration>, most: u64, allowed: u64, what: &str) {
        let spent = Spent { most, allowed, is_usual: false };
        self.shared.trail.spent.lock().entry(what.to_owned()).or_insert(spent).merge(spent);
        if most > allowed {
            let message = format!("{most} {what}, where {allowed} are allowed");
            self.fail(Broken { sent_since: begun, ..Broken::new(Kind::Limit, "Economy", message) });
        }
    }

    /// Ends the run unless `holds`. `message` is the condition that does not hold, and `rule` the
    /// broken promise. For something that is only late, use [`fail_waiting`](Self::fail_waiting).
    pub fn expect(&self, holds: bool, rule: &'static str, message: impl FnOnce() -> String) {
        if !holds {
            self.fail(Broken::new(Kind::Safety, rule, message()));
        }
    }
}
