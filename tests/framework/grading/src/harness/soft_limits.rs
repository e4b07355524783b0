//! Warns when a run uses more resources than an efficient program needs. These limits are soft, because exceeding them
//! does not make a program incorrect.
//!
//! A measurement above its soft limit produces a warning, and the run continues. A measurement is recorded only if the
//! program alone is responsible for it. The number of leaders and the call latency therefore count only in runs where
//! no server crashed and no link was cut, held or slowed down.
//!
//! Hard limits, which fail a run, are checked by the `economy` method.

use std::ops::Range;
use std::time::Duration;

use super::{RaftGroup, SNAPSHOT_FILE, Service};
use crate::check::{Code, Finding, ResourceUsage};
use crate::measurement_labels;
use crate::student::student;

/// The soft limit on the number of leaders in a run whose only faults are lost messages. One leader is expected, but
/// several lost heartbeats in a row may cause another election.
const LEADERS: u64 = 6;
/// The number of consecutive heartbeats that an election timeout should allow an unreliable network to lose.
const LOST_HEARTBEATS: u32 = 3;
/// The warnings about bugs that depose a working leader, whatever the election timeout is.
const DEPOSING_BUGS: [Code; 5] = [
    Code::ElectionTooEarly,
    Code::HeartbeatLate,
    Code::CandidateIgnoresLeader,
    Code::NeedlessStepDown,
    Code::NonMemberCampaigns,
];
/// The soft limit on the mean duration of a call in milliseconds, with concurrent clients on a reliable network.
const CALL_MS: u64 = 30;
/// The most snapshots that a key-value server may take per hundred commands without a warning. It applies to tests that
/// set `max_raft_state`.
const SNAPSHOTS: u64 = 10;
/// The soft limit on the bytes that a server writes to its disk per command, when it takes snapshots.
const DISK_BYTES: u64 = 2000;
/// The allowance in a snapshot for the session table and encoding overhead, in bytes.
const SESSION_BYTES: usize = 2000;

/// The label under which reports count the entries by which an AppendEntries exceeded the batch limit.
const EXCESS: &str = "entries more than `Settings::batch_entries` in one AppendEntries";

/// Returns a hint on how to reduce the measurement with the label `what`, such as disk bytes per command, for a warning
/// about its soft limit. Returns `None` if there is no hint.
pub fn advice(what: &str) -> Option<String> {
    let helps = match what {
        measurement_labels::LEADERS => "replay the run to see why each election started",
        EXCESS => {
            "check AppendEntries.5 first, because smaller batches expose a follower that commits past the last entry \
             in the request; then limit each request to `batch_entries` entries, and send the rest when the reply \
             arrives"
        }
        measurement_labels::CALL_MS => {
            "check that Raft sends a new entry without waiting for a heartbeat, and that each handler is woken as \
             soon as its command is applied"
        }
        measurement_labels::SNAPSHOTS => {
            "count the command bytes applied since your last snapshot, and take another snapshot when that count \
             reaches the limit; Raft's files also hold unapplied entries, so their size may stay above the limit"
        }
        measurement_labels::DISK_BYTES => {
            "each snapshot writes the whole state, so keep the state small and take a snapshot only when the log \
             reaches its limit; if you use your own Raft, save only after a change, or append new entries to a file"
        }
        _ => return None,
    };
    Some(helps.to_owned())
}

impl RaftGroup {
    /// Records an efficiency measurement, `most`, and warns if it exceeds the soft limit `usual`. `what` is its label,
    /// such as `bytes written`, which the warning prints after the number. Over several runs, the highest value counts.
    pub fn check_soft_limit(&self, most: u64, usual: u64, what: &str) {
        self.check_soft_limit_with(most, usual, what, || advice(what));
    }

    /// Like [`check_soft_limit`](Self::check_soft_limit), but with advice that is specific to this run.
    fn check_soft_limit_with(&self, most: u64, usual: u64, what: &str, advice: impl FnOnce() -> Option<String>) {
        let usage = ResourceUsage { most, allowed: usual, is_usual: true };
        self.artifacts().usage.lock().entry(what.to_owned()).or_insert(usage).merge(usage);
        // The watchers have already reported an oversized batch, including its source line.
        if most > usual && what != EXCESS {
            let mut finding = Finding::new(Code::Thrift).figure(what).actual(most).expected(usual).by_omission();
            finding.guess = advice();
            self.report(finding);
        }
    }

    /// Records the resource usage and the coverage of all groups, after the test has finished.
    pub fn sum_up(&self) {
        self.sum_up_groups();
    }

    pub(super) fn record_figures(&self) {
        let goals = self.shared.coverage.lock().seen().clone();
        goals.into_iter().for_each(|goal| self.artifacts().coverage.lock().see(goal));
        let excess = self.shared.watchers.lock().excess_entries();
        self.check_soft_limit(excess, 0, EXCESS);
        let is_disturbed = self.is_disturbed();
        if !is_disturbed {
            let leaders = self.shared.watchers.lock().leaders();
            self.check_soft_limit_with(leaders, LEADERS, measurement_labels::LEADERS, || {
                let lost = if self.is_reliable() { 0 } else { LOST_HEARTBEATS };
                let silence = student().heartbeat_interval().saturating_mul(lost + 1);
                leader_advice(&self.findings().warnings(), student().election_timeout(), silence)
            });
        }
        let Service::KeyValue { max_raft_state } = self.service() else { return };
        if let Some(mean) = self.shared.clients.mean_of_several().filter(|_| self.is_reliable() && !is_disturbed) {
            let millis = u64::try_from(mean.as_millis()).unwrap_or(u64::MAX);
            self.check_soft_limit(millis, CALL_MS, measurement_labels::CALL_MS);
        }
        let (commands, snapshots) = self.shared.watchers.lock().commands_and_snapshots();
        // These soft limits are calibrated for the key-value service. A custom service has different command sizes.
        let is_usual = self.shared.limits_log_size && self.shared.constructor.is_none();
        if max_raft_state.is_some() && commands > 0 && is_usual {
            let written = (0..self.count()).map(|server| self.counted_disk_bytes(server)).max().unwrap_or(0);
            let per_hundred = snapshots * 100 / commands;
            self.check_soft_limit(per_hundred, SNAPSHOTS, measurement_labels::SNAPSHOTS);
            self.check_soft_limit_with(written / commands, DISK_BYTES, measurement_labels::DISK_BYTES, || {
                let largest = (0..self.count()).map(|server| self.snapshot_bytes(server)).max().unwrap_or(0);
                disk_advice(per_hundred, largest, self.shared.clients.stored_bytes())
            });
        }
    }

    /// Returns the bytes written to a server's disk that count toward [`DISK_BYTES`]. An unchanged snapshot does not
    /// count, because `Disk::save` requires the snapshot every time that Raft saves its log.
    fn counted_disk_bytes(&self, server: usize) -> u64 {
        let disk = self.node(server).disk();
        // On OS threads, the server may write between these two reads.
        let unchanged = disk.rewritten_bytes(SNAPSHOT_FILE);
        disk.written_bytes().saturating_sub(unchanged)
    }
}

/// Returns the advice for a run with too many leaders. It blames the election `timeout` only if none of the run's
/// `warnings` explains the elections, and the timeout can expire during the `silence` that this network may cause.
fn leader_advice(warnings: &[Finding], timeout: Range<Duration>, silence: Duration) -> Option<String> {
    if let Some(cause) = warnings.iter().find(|warning| DEPOSING_BUGS.contains(&warning.code)) {
        return Some(format!("fix the `{}` warning first, because that bug can cause extra elections", cause.code));
    }
    if timeout.start > silence {
        return advice(measurement_labels::LEADERS);
    }
    Some(format!(
        "raft::ELECTION_TIMEOUT is {} to {} ms, but {} ms can pass between two heartbeats that arrive",
        timeout.start.as_millis(),
        timeout.end.as_millis(),
        silence.as_millis()
    ))
}

/// Returns the advice for a server that writes too much to disk. `per_hundred` is the number of snapshots per hundred
/// commands, `snapshot_bytes` is the largest snapshot's size, and `stored_bytes` is the size of all keys and values.
fn disk_advice(per_hundred: u64, snapshot_bytes: usize, stored_bytes: usize) -> Option<String> {
    let is_large = snapshot_bytes > stored_bytes + stored_bytes / 2 + SESSION_BYTES;
    let large = format!(
        "a snapshot takes {snapshot_bytes} bytes, but the keys and values total only {stored_bytes}; for each clerk, \
         store just one number rather than values or replies, since a Get can safely run again"
    );
    let frequent = format!("the service took {per_hundred} snapshots per 100 commands, so take fewer");
    match (is_large, per_hundred > SNAPSHOTS) {
        (true, false) => Some(large),
        (true, true) => Some(format!("{frequent}; also, {large}")),
        (false, true) => Some(format!("each snapshot writes the whole store, and {frequent}")),
        (false, false) => advice(measurement_labels::DISK_BYTES),
    }
}

#[cfg(test)]
mod tests {
    use labsim::{Config, simulate};

    use super::*;
    use crate::harness::{Lab, RunArtifacts, Setup};
    use crate::watch::FindingLog;

    /// Saves 10 bytes of state with each of these snapshots, and returns the bytes that count toward the limit.
    fn counted_after_saving(snapshots: &'static [&[u8]]) -> u64 {
        let outcome = simulate(Config::seed(1), move || {
            FindingLog::default().install();
            let lab = Lab::new(&Setup::reliable(3).key_value(Some(100)), RunArtifacts::default());
            for snapshot in snapshots {
                lab.node(1).disk().save(vec![0; 10], snapshot.to_vec());
            }
            lab.counted_disk_bytes(1)
        });
        outcome.result.unwrap()
    }

    #[test]
    fn an_unchanged_snapshot_counts_only_once() {
        assert_eq!(counted_after_saving(&[&[1; 1000], &[1; 1000], &[1; 1000]]), 30 + 1000);
    }

    #[test]
    fn a_changed_snapshot_counts_even_if_its_length_is_the_same() {
        assert_eq!(counted_after_saving(&[&[1; 1000], &[2; 1000], &[1; 1000]]), 30 + 3000);
        assert_eq!(counted_after_saving(&[&[1; 1000], &[1; 1001]]), 20 + 2001);
    }

    #[test]
    fn the_advice_on_disk_bytes_names_what_is_too_much() {
        let says = |per_hundred, snapshot_bytes| {
            let advice = disk_advice(per_hundred, snapshot_bytes, 20_000).unwrap();
            ["take fewer", "total only 20000", "append new entries"].map(|part| advice.contains(part))
        };
        assert_eq!(says(5, 41_000), [false, true, false]);
        assert_eq!(says(50, 21_000), [true, false, false]);
        assert_eq!(says(50, 41_000), [true, true, false]);
        assert_eq!(says(5, 21_000), [false, false, true]);
    }

    #[test]
    fn the_timeout_is_blamed_for_extra_leaders_only_if_nothing_else_explains_them() {
        let says = |warnings: &[Code], timeout_ms| {
            let warnings = Vec::from_iter(warnings.iter().copied().map(Finding::new));
            let timeout = Duration::from_millis(timeout_ms);
            let advice = leader_advice(&warnings, timeout..timeout * 2, Duration::from_millis(400)).unwrap();
            ["ELECTION_TIMEOUT", "election-too-early"].map(|part| advice.contains(part))
        };
        assert_eq!(says(&[Code::ApplyLate], 150), [true, false]);
        assert_eq!(says(&[Code::ApplyLate, Code::ElectionTooEarly], 150), [false, true]);
        assert_eq!(says(&[], 1000), [false, false]);
        // The report card uses this generic advice, which has no evidence for blaming the timeout.
        assert!(!advice(measurement_labels::LEADERS).unwrap().contains("ELECTION_TIMEOUT"));
    }

    #[test]
    fn the_advice_on_long_batches_warns_of_the_commit_bug_that_they_hide() {
        for text in [Code::BatchTooLong.reason(), &advice(EXCESS).unwrap()] {
            assert!(text.contains("AppendEntries.5 first"), "{text}");
        }
    }

    #[test]
    fn no_finding_claims_that_the_code_is_correct() {
        for code in Code::ALL {
            assert!(!code.reason().contains("is correct"), "{code}: {}", code.reason());
        }
    }
}
