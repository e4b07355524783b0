//! Sets the latency of client requests in a script, and slows down retries that keep failing.
//!
//! Servers reject a client for as long as the cluster has no leader, or as long as `read at` or `write at` pins the
//! client to a follower. At full speed, those retries would account for most of a run's messages. They must not stop
//! altogether, because a server may be elected at any time.

use std::ops::Range;

use labrpc::ObservedMessage;
use labsim::links;
use labsim::time::Duration;

use super::super::injector::Injector;

/// The latency of a client's request. Without it, a clerk that retries without sleeping would flood the followers.
pub(super) const CLIENT_DELAY: Range<Duration> = Duration::from_millis(2)..Duration::from_millis(6);
/// The latency of a request once its call has been pending for longer than the full-speed period.
const SLOW_DELAY: Range<Duration> = Duration::from_millis(20)..Duration::from_millis(150);
/// How long a call is retried at full speed. This is enough for an ordinary change of leader.
const FULL_SPEED_TIME: Duration = Duration::from_millis(800);
/// How long the call of a pinned client is retried at full speed. This is enough for a few round trips to a leader.
const PINNED_FULL_SPEED_TIME: Duration = Duration::from_millis(150);

impl Injector {
    /// Sets the delay of a request that `client` is about to send, if the script slows down retries.
    pub(super) fn delay_request(&self, client: usize, request: &ObservedMessage<'_>) {
        let is_pinned = self.with_script(|state| state.slows_retries.then(|| state.pinned_clients.contains(&client)));
        let Some(is_pinned) = is_pinned else { return };
        let Some(lab) = self.lab.get() else { return };
        let full_speed_time = if is_pinned { PINNED_FULL_SPEED_TIME } else { FULL_SPEED_TIME };
        let is_overdue = lab.pending_for(client as u64).is_some_and(|pending| pending > full_speed_time);
        let delay = if is_overdue { SLOW_DELAY } else { CLIENT_DELAY };
        links::change(request.caller, request.server, |link| link.delay = delay);
    }
}
