//! Thrift: resources that a run used although a frugal program does not need them. No rule forbids it.
//!
//! Each figure has a usual amount: more is a warning, and the run goes on. A
//! figure is only recorded if nothing but the program explains it. So leaders and the speed of
//! calls count only in a run in which no server crashed and no link was cut, held back or slowed
//! down.
//!
//! The limits that fail a run are in `economy`.

use std::ops::Range;

use super::{RaftGroup, Service};
use crate::check::{Code, Finding, ResourceUsage, figures};
use crate::student::student;

/// The leaders in a run whose network only loses messages: one is expected. Several lost heartbeats in a row may cost
/// another.
const LEADERS: u64 = 6;
/// The mean time from a client's call to its answer in milliseconds, if several clients call at
/// once and the network loses nothing.
const CALL_MS: u64 = 30;
/// The snapshots that a server makes for a hundred commands, if its log has to stay short.
const SNAPSHOTS: u64 = 10;
/// The bytes that a server writes to its disk for each command, if it makes snapshots.
const DISK_BYTES: u64 = 2000;

/// The name of the figure that counts by how much a batch was too long.
const EXCESS: &str = "entries more than `Settings::batch_entries` in one AppendEntries";

/// Advice for a program that uses more than the usual amount of `what`.
pub fn advice(what: &str) -> Option<String> {
    let helps = match what {
        figures::LEADERS => {
            let Range { start, end } = student().election_timeout();
            let (start, end) = (start.as_millis(), end.as_millis());
            return Some(format!(
                "raft::ELECTION_TIMEOUT is {start} to {end} ms, and has to outlast several lost heartbeats"
            ));
        }
        EXCESS => "send no more at a time, and the rest when the answer comes",
        figures::CALL_MS => "wake the call whose command is applied, and not just one of those that wait",
        figures::SNAPSHOTS => {
            "count the bytes of the commands since your last snapshot, and make the next one when they reach the limit; Raft's \
             files also have entries that are not applied yet, and may stay above it"
        }
        figures::DISK_BYTES => {
            "each snapshot writes the whole store, so make fewer; a Raft of your own should append new entries to a file, and \
             write a snapshot only when it is new"
        }
        _ => return None,
    };
    Some(helps.to_owned())
}

impl RaftGroup {
    /// Records how much a run used of something that has only a usual amount. `what` continues the sentence after a
    /// number. Of several runs, the highest amount counts.
    pub fn thrift(&self, most: u64, usual: u64, what: &str) {
        let spent = ResourceUsage { most, allowed: usual, is_usual: true };
        self.artifacts().spent.lock().entry(what.to_owned()).or_insert(spent).merge(spent);
        // The watchers have warned of a long batch, with its line.
        if most > usual && what != EXCESS {
            let finding = Finding::new(Code::Thrift).figure(what).actual(most).expected(usual).by_omission();
            self.report(finding.detail(advice(what).map_or(String::new(), |advice| format!(": {advice}"))));
        }
    }

    /// Records the figures of all groups of a run whose test has finished.
    pub fn sum_up(&self) {
        self.sum_up_groups();
    }

    pub(super) fn record_figures(&self) {
        let goals = self.shared.coverage.lock().seen().clone();
        goals.into_iter().for_each(|goal| self.artifacts().sights.lock().see(goal));
        let excess = self.shared.watchers.lock().excess_entries();
        self.thrift(excess, 0, EXCESS);
        let is_disturbed = self.is_disturbed();
        if !is_disturbed {
            let leaders = self.shared.coverage.lock().leaders();
            self.thrift(leaders, LEADERS, figures::LEADERS);
        }
        let Service::KeyValue { max_raft_state } = self.service() else { return };
        if let Some(mean) = self.shared.clients.mean_of_several().filter(|_| self.is_reliable() && !is_disturbed) {
            let millis = u64::try_from(mean.as_millis()).unwrap_or(u64::MAX);
            self.thrift(millis, CALL_MS, figures::CALL_MS);
        }
        let (commands, snapshots) = self.shared.watchers.lock().commands_and_snapshots();
        if max_raft_state.is_some() && commands > 0 {
            let written = (0..self.count()).map(|server| self.node(server).disk().written_bytes()).max().unwrap_or(0);
            self.thrift(snapshots * 100 / commands, SNAPSHOTS, figures::SNAPSHOTS);
            self.thrift(written / commands, DISK_BYTES, figures::DISK_BYTES);
        }
    }
}
