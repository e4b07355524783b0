//! Defines the command-line flags for a server's timeouts and limits, and applies them.

use std::time::Duration;

use anyhow::{Result, ensure};
use clap::{Args, value_parser};
use labsim::{environment, note};
use raft_config::{Extensions, Limits, Timeouts};

use crate::raft_feature_probe;

/// The maximum number of client sessions that a server keeps. Each command-line `put` opens a session. Sessions are
/// replicated state, so this number must be the same on all servers.
const SESSIONS_MAX: usize = 10_000;

#[derive(Args, Clone, Copy)]
#[command(next_help_heading = "Tuning")]
pub(crate) struct Tuning {
    /// The minimum election timeout; each timeout is chosen at random, up to twice this value
    #[arg(long, value_name = "MS", default_value_t = 500, value_parser = value_parser!(u64).range(2..=600_000))]
    election_ms: u64,
    /// The time between an idle leader's heartbeats; make it longer than a network round trip plus a disk sync
    #[arg(long, value_name = "MS", default_value_t = 100, value_parser = value_parser!(u64).range(1..=300_000))]
    heartbeat_ms: u64,
    /// The maximum number of non-empty AppendEntries requests in flight to each follower
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = value_parser!(u16).range(1..=32))]
    window: u16,
    /// Take a snapshot when the log reaches this size, or a quarter of the last snapshot's size if that is more
    #[arg(long, value_name = "KIB", default_value_t = 16_384, value_parser = value_parser!(u32).range(1..))]
    snapshot_kib: u32,
}

impl Tuning {
    pub(crate) fn check(self) -> Result<()> {
        let least = 2 * self.heartbeat_ms;
        ensure!(
            self.election_ms >= least,
            "a single late heartbeat would trigger an election; use --election-ms {least} or more"
        );
        Ok(())
    }

    /// Returns these settings as command-line flags, which `up` passes to each server process that it starts.
    pub(crate) fn flags(self) -> [String; 4] {
        let Self { election_ms, heartbeat_ms, window, snapshot_kib } = self;
        [
            format!("--election-ms={election_ms}"),
            format!("--heartbeat-ms={heartbeat_ms}"),
            format!("--window={window}"),
            format!("--snapshot-kib={snapshot_kib}"),
        ]
    }

    pub(crate) fn election(self) -> Duration {
        Duration::from_millis(self.election_ms)
    }

    /// Sets Raft's timeouts and limits for this process, and returns the settings of the key-value service.
    pub(crate) fn apply(self) -> kvraft::Settings {
        let heartbeat = Duration::from_millis(self.heartbeat_ms);
        environment::set(Timeouts { election: self.election()..2 * self.election(), heartbeat });
        let mut limits = Limits::real_cluster();
        limits.window = self.window.into();
        environment::set(limits);
        environment::set(Extensions::real_cluster());
        if !raft_feature_probe::reads_timeouts() {
            note!(
                "start",
                "this Raft uses its own timeouts and ignores the timeout flags; see kvraft/cluster/README.md for how \
                 to support them"
            );
        }
        let max_raft_state = Some((self.snapshot_kib as usize).saturating_mul(1024));
        kvraft::Settings {
            max_raft_state,
            reads: kvraft::Reads::Index,
            sessions_max: SESSIONS_MAX,
            ..Default::default()
        }
    }
}
