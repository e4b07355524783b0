//! Runs one simulated call on the caller's thread. README.md explains the eight numbered stages.
//!
//! Four layers can drop a message: its *link* (`Link::fate` in labsim), the *rules* of MIT's unreliable network
//! (`unreliable.rs`), a *diversion* that a test applies to this particular message, and an *arrival fault*. A crash or
//! the caller's timeout can also end a call. In each case, this file chooses how long the call takes to fail.
//! `route.rs` then waits that long, but never past the timeout, and returns `CallError::Lost`.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use labsim::links::{self, Fate};
use labsim::time::Instant;

use crate::call_id::{CallId, Leg};
use crate::cause::Cause::{
    Abandoned, ArrivalFault, Corrupted, Cut, NoServer, RequestGone, ReturnCut, Rules, ServerGone, Timeout,
};
use crate::deadline::Deadline;
use crate::delivery::{Delivery, RequestStatus};
use crate::diversion::Decision;
use crate::network_state::{NetworkState, Server};
use crate::no_reply::{NoReply, Wait};
use crate::observe::CallPhase;
use crate::packet::Packet;
use crate::unreliable::DelayOrLoss;

/// How often a waiting caller checks whether the server has crashed or a link has been cut.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// A simulated call in progress.
pub(crate) struct Call<'a> {
    pub(crate) id: CallId,
    pub(crate) network: &'a Arc<NetworkState>,
    pub(crate) deadline: Deadline,
    /// Checks whether a reply can still be decoded after a fault has modified its bytes.
    pub(crate) is_decodable: fn(&[u8]) -> bool,
}

impl Call<'_> {
    /// Sends `request` to the server and returns the reply.
    ///
    /// Each `lose(cause, wait)` below records a lost message and makes the call fail after `wait`.
    pub(crate) fn run(&self, request: Packet) -> Result<Packet, NoReply> {
        let Self { id, network, .. } = *self;

        // 1. Count the request's bytes, whether or not it arrives.
        network.traffic.count_bytes(request.bytes.len());

        // 2. Fail if the link is cut or no server is running. The caller cannot tell these cases apart.
        let server = network.server(id.server).filter(|server| server.is_alive());
        let by_link = id.fate_on_link(Leg::Request);
        let Some(server) = server.filter(|_| by_link != Fate::Cut) else {
            return request.lose(if by_link == Fate::Cut { Cut } else { NoServer }, self.wait_after_cut());
        };

        // 3. The link, a diversion or the rules may drop the request. Their delays add up.
        let rules = network.unreliability.draw(id);
        let Decision { fate, layer, diversion_delay } = network.diversions.apply(id, CallPhase::RequestLeaves, by_link);
        let Fate::Arrives { after, again_after } = fate else {
            return request.lose(layer, self.wait_after_loss());
        };
        let by_rules = rules.for_request();
        let delay = by_rules.delay + diversion_delay;
        if by_rules.is_lost {
            return request.lose(Rules, Wait::Delay(delay));
        }
        request.trace.record_delays(after, by_rules.delay, diversion_delay);
        let duplicate = again_after.map(|after| (layer, after));

        // 4. Other threads deliver the request, apply the arrival faults and run the handler.
        let delivery = Delivery::start(network, id, &server, request, delay, after, duplicate);

        // 5. Wait for the reply, and drop it if the server is gone or a link is cut. From here on, the call may fail
        // even though its handler has run.
        let reply = self.wait_for_reply(&delivery, &server, delay)?;
        if !network.still_serves(&server) {
            return reply.lose(ServerGone, Wait::None);
        } else if !links::is_up(id.caller, id.server) {
            return reply.lose(Cut, Wait::None);
        } else if !links::is_up(id.server, id.caller) {
            // MIT's network never cuts only the return link, so treat this case like the cut in stage 2.
            return reply.lose(ReturnCut, self.wait_after_cut());
        }
        self.deliver_reply(reply, rules.for_reply())
    }

    /// Waits for the first reply, checking periodically whether one can still arrive.
    #[inline]
    fn wait_for_reply(&self, delivery: &Delivery, server: &Arc<Server>, delay: Duration) -> Result<Packet, NoReply> {
        let Self { id, network, deadline, .. } = *self;
        let mut next_check = Instant::now() + delay;
        loop {
            next_check += CHECK_INTERVAL;
            let cause = match delivery.wait_until(deadline.limit(next_check)) {
                RequestStatus::Answered(reply) => return Ok(reply),
                RequestStatus::Abandoned => return Err(NoReply::lost(Abandoned, self.wait_after_loss())),
                _ if deadline.expires_by(next_check) => Timeout,
                _ if !links::is_up(id.caller, id.server) => Cut,
                _ if !links::is_up(id.server, id.caller) => ReturnCut,
                _ if !network.still_serves(server) => ServerGone,
                RequestStatus::Gone => RequestGone,
                RequestStatus::Pending => continue,
            };
            return Err(NoReply::lost(cause, Wait::Over));
        }
    }

    /// Sends the handler's reply back across the network to the caller.
    #[inline]
    fn deliver_reply(&self, mut reply: Packet, by_rules: DelayOrLoss) -> Result<Packet, NoReply> {
        let Self { id, network, deadline, is_decodable } = *self;

        // 6. The rules, the link or a diversion may drop the reply.
        if by_rules.is_lost {
            return reply.lose(Rules, Wait::None);
        }
        let by_link = id.fate_on_link(Leg::Reply);
        let Decision { fate, layer, diversion_delay } = network.diversions.apply(id, CallPhase::ReplyLeaves, by_link);
        let Fate::Arrives { after, .. } = fate else {
            return reply.lose(layer, self.wait_after_loss());
        };

        // 7. The reply travels back, waiting if its link is held. The call may time out in the meantime.
        reply.trace.record_delays(after, by_rules.delay, diversion_delay);
        let delay = after + by_rules.delay + diversion_delay;
        let is_in_time =
            deadline.wait_for_arrival(id.server, id.caller, delay, &|| reply.trace.record_hold(Leg::Reply));
        if !is_in_time {
            return reply.lose(Timeout, Wait::None);
        }

        // 8. An arrival fault may drop or corrupt the reply. If the reply is still usable, count it and deliver it.
        if !reply.is_refusal {
            match network.apply_arrival_faults(id, Leg::Reply, std::mem::take(&mut reply.bytes)) {
                Some(arrived) if !arrived.is_changed || is_decodable(&arrived.bytes) => reply.bytes = arrived.bytes,
                Some(_) => return reply.lose(Corrupted, self.wait_after_loss()),
                None => return reply.lose(ArrivalFault, self.wait_after_loss()),
            }
        }
        network.traffic.count_bytes(reply.bytes.len());
        reply.arrive()
    }

    /// Picks how long a call takes to fail if the server is down or a link is cut. The limits match MIT's network.
    fn wait_after_cut(&self) -> Wait {
        self.random_wait(if self.network.short_delays.load(Ordering::Relaxed) { 100 } else { 7000 })
    }

    /// Picks how long a call takes to fail after a kind of loss that MIT's network does not simulate. Without this
    /// wait, a caller that retries would flood a link that drops every message.
    fn wait_after_loss(&self) -> Wait {
        self.random_wait(100)
    }

    fn random_wait(&self, limit_ms: u32) -> Wait {
        Wait::Random { ms: self.id.stream("gives up").below(limit_ms.into()) as u32, limit_ms }
    }
}
