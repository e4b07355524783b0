//! Adds the features that a cluster on real machines needs beyond the Raft paper. No lab requires them.
//!
//! Each extension has its own file, and adds only a field and a few calls to the core algorithm. Section numbers refer
//! to Ongaro's thesis, "Consensus: Bridging Theory and Practice".
//!
//! | file | thesis | what it does | in the labs |
//! |---|---|---|---|
//! | `pipelining.rs` | §10.2.2 | sends entries in batches, several batches at a time | on |
//! | `snapshot_chunks.rs` | §5.1 | sends a large snapshot in chunks | on |
//! | `apply_channel_backlog.rs` | | estimates which entries the service has received | on |
//! | `disk_watchdog.rs` | | makes a leader step down if its disk hangs | on |
//! | `log_loss_detection.rs` | | repairs a follower whose disk has lost entries | on |
//! | `compaction_deferral.rs` | | keeps the log for a follower that is catching up | off |
//! | `pre_vote.rs` | §9.6 | keeps a server that cannot win from incrementing its term | off |
//! | `check_quorum.rs` | §6.2 | makes a leader step down if it cannot reach a majority | off |
//! | `leadership_transfer.rs` | §3.10 | transfers leadership before a leader shuts down | not called |
//!
//! Use [`raft_config::Extensions`] and [`raft_config::Limits`] to enable the extensions that are off in the labs.
//!
//! Boundary: extensions affect only performance and availability. They never decide who wins an election or which
//! entries are committed.

mod apply_channel_backlog;
mod check_quorum;
mod compaction_deferral;
mod disk_watchdog;
#[cfg(test)]
mod election_tests;
mod leadership_transfer;
mod log_loss_detection;
mod pipelining;
mod pre_vote;
#[cfg(test)]
mod replication_traffic_tests;
mod snapshot_chunks;

use std::sync::Arc;

use labrpc::Service;
use labsim::time::Instant;

pub(crate) use self::apply_channel_backlog::Backlog;
pub(crate) use self::compaction_deferral::SkippedSnapshots;
pub(crate) use self::leadership_transfer::LeadershipTransfer;
pub(crate) use self::log_loss_detection::LossDetector;
pub(crate) use self::pipelining::Flow;
pub(crate) use self::snapshot_chunks::{ChunkBuffer, SnapshotChunk, SnapshotData};
use crate::peer::Raft;
use crate::state::State;

/// The number of election timeouts without a response after which a follower or a disk counts as unresponsive.
const UNRESPONSIVE_TIMEOUTS: u32 = 10;

impl Raft {
    /// Returns the handlers for the RPCs that are not in the paper: snapshot chunks, pre-vote and leadership transfer.
    pub(crate) fn extension_service(self: &Arc<Self>) -> Service {
        let [chunks, pre_votes, transfers, timeouts] = [(); 4].map(|()| Arc::clone(self));
        Service::new()
            .method_later(snapshot_chunks::METHOD, move |chunk, responder| chunks.answer_chunk(chunk, responder))
            .method(pre_vote::METHOD, move |args| pre_votes.answer_pre_vote(&args))
            .method(raft_config::TRANSFER_LEADERSHIP, move |()| transfers.transfer_leadership())
            .method(leadership_transfer::TIMEOUT_NOW, move |term| timeouts.answer_timeout_now(term))
    }
}

impl State {
    /// Returns true if `now` is more than `UNRESPONSIVE_TIMEOUTS` election timeouts after `since`.
    fn is_unresponsive(&self, since: Instant, now: Instant) -> bool {
        now > since + UNRESPONSIVE_TIMEOUTS * self.tuning.timeouts.election.end
    }
}
