//! Defines `Script`, the contents of a scenario file, and the settings of its cluster.

use std::collections::BTreeMap;

use crate::{Action, Step};

/// The contents of a scenario file. `Display` writes the file's text, and `str::parse` reads it back.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Script {
    /// The name of the test that the steps are added to. If it is `None`, the script starts its own cluster.
    pub test: Option<String>,
    /// The seed from the file's `seed` line, if any.
    pub seed: Option<u64>,
    /// The lab part from the file's `part` line, if any. [`part`](Self::part) infers the part if there is no such line.
    pub named_part: Option<Part>,
    /// The settings in the file. A setting that takes no number, such as `pre-vote`, has the value 1.
    pub settings: BTreeMap<Setting, u64>,
    /// The steps, in execution order.
    pub steps: Vec<Step>,
    /// The line number of each step in its file. Empty for a generated script.
    pub lines: Vec<usize>,
}

/// The lab part whose requirements apply while a script runs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Part {
    /// Part 2A, which has elections only.
    Elections,
    /// Part 2B, which adds commands.
    Logs,
    /// Part 2C, which adds crashes.
    Persistence,
    /// Part 2D, which adds snapshots.
    Snapshots,
    /// Part 2E, which adds changes of membership.
    Membership,
    /// Part 3A, the key-value service.
    Service,
    /// Part 3B, the key-value service with snapshots.
    ServiceSnapshots,
}

impl Part {
    pub(crate) const NAMES: [(&str, Self); 7] = [
        ("2a", Self::Elections),
        ("2b", Self::Logs),
        ("2c", Self::Persistence),
        ("2d", Self::Snapshots),
        ("2e", Self::Membership),
        ("3a", Self::Service),
        ("3b", Self::ServiceSnapshots),
    ];

    /// Returns the part's name in lower case, such as `2a`.
    pub fn name(self) -> &'static str {
        Self::NAMES[self as usize].0
    }

    /// Returns the part with this name, such as `2a`.
    pub fn named(name: &str) -> Option<Self> {
        Self::NAMES.iter().find(|(own, _)| *own == name).map(|(_, part)| *part)
    }

    /// Returns true if a script for this part may use the features introduced in part `other`. A part includes all
    /// earlier parts, except that only 2E allows membership changes, and 2E also includes the key-value service.
    pub fn includes(self, other: Self) -> bool {
        self == Self::Membership || other != Self::Membership && other <= self
    }
}

macro_rules! settings {
    ($($(#[$doc:meta])* $variant:ident = $word:literal, $range:expr, $part:ident;)*) => {
        /// A line at the top of a scenario file that sets the cluster size or a limit, or enables a feature.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub enum Setting {
            $($(#[$doc])* $variant,)*
        }

        impl Setting {
            pub(crate) const WORDS: &[(&str, Self)] = &[$(($word, Self::$variant),)*];

            /// Returns the setting's minimum and maximum value, or `None` if it takes no number.
            pub(crate) fn range(self) -> Option<(u64, u64)> {
                match self { $(Self::$variant => $range,)* }
            }

            /// Returns the earliest lab part that supports this setting.
            pub(crate) fn part(self) -> Part {
                match self { $(Self::$variant => Part::$part,)* }
            }
        }
    };
}

const MANY: u64 = 1 << 30;

settings! {
    /// The number of servers.
    Servers = "servers", Some((1, 9)), Elections;
    /// The number of servers in the initial configuration, starting with `S0`. The others wait until they are added.
    Members = "members", Some((1, 9)), Membership;
    /// Turns on pre-vote and check-quorum, in a Raft that reads `raft_config::Extensions`.
    PreVote = "pre-vote", None, Elections;
    /// The maximum number of entries in one AppendEntries.
    BatchEntries = "batch-entries", Some((1, MANY)), Elections;
    /// Sets `raft_config::Limits::batch_bytes`: the maximum total size of the commands in one AppendEntries.
    BatchBytes = "batch-bytes", Some((1, MANY)), Logs;
    /// Sets `raft_config::Limits::window`: the maximum number of AppendEntries requests in flight to one follower.
    Window = "window", Some((1, MANY)), Logs;
    /// The number of log entries between two snapshots taken by the test service.
    SnapshotEvery = "snapshot-every", Some((1, MANY)), Snapshots;
    /// Sets `raft_config::Limits::piece_bytes`: the maximum size of the snapshot chunk in one InstallSnapshot.
    PieceBytes = "piece-bytes", Some((1, MANY)), Snapshots;
    /// Sets `raft_config::Limits::snapshots_skipped`: the maximum number of consecutive snapshots that a leader skips.
    SnapshotsSkipped = "snapshots-skipped", Some((0, MANY)), Snapshots;
    /// Runs the key-value service with this many clients, which send requests continuously.
    Clients = "clients", Some((0, 16)), Service;
    /// Lets the key-value service answer a get without a log entry.
    ReadIndex = "read-index", None, Service;
    /// The maximum number of client sessions that the key-value service keeps.
    Sessions = "sessions", Some((1, MANY)), Service;
    /// The value of `raft_config::Limits::command_bytes`: the largest command that the key-value service accepts.
    CommandBytes = "command-bytes", Some((32, MANY)), Service;
    /// Sets `raft_config::Limits::uncommitted_bytes`: the uncommitted size at which the service rejects new commands.
    UncommittedBytes = "uncommitted-bytes", Some((1, MANY)), Service;
    /// The size of the log in bytes at which the key-value service takes a snapshot.
    MaxRaftState = "max-raft-state", Some((1, MANY)), ServiceSnapshots;
    /// Sets `raft_config::Limits::log_percent`: the log size needed for a snapshot, as a percentage of the last one.
    LogPercent = "log-percent", Some((0, 1000)), ServiceSnapshots;
    /// Makes the test service take its snapshots at different indexes on each server, as a real service does.
    StaggeredSnapshots = "staggered-snapshots", None, Snapshots;
}

impl Script {
    /// The version of the language. A file may name it in a line `version 1`.
    pub const VERSION: u64 = 1;
    /// The maximum size of a scenario file, in bytes.
    pub const BYTES_MAX: usize = 64 << 10;

    /// Returns the value of a setting, if the script gives one.
    pub fn get(&self, setting: Setting) -> Option<u64> {
        self.settings.get(&setting).copied()
    }

    /// Returns the number of servers, which is 3 unless the script gives another number.
    pub fn servers(&self) -> usize {
        self.get(Setting::Servers).map_or(3, |servers| servers as usize)
    }

    /// Iterates over the actions of all steps.
    pub fn actions(&self) -> impl Iterator<Item = &Action> {
        self.steps.iter().flat_map(Step::actions)
    }

    /// Iterates over the lab parts that the script's settings and actions require.
    fn parts_used(&self) -> impl Iterator<Item = Part> {
        self.settings.keys().map(|setting| setting.part()).chain(self.actions().map(Action::part))
    }

    /// Returns the lab part that the file names, or else the earliest part that supports all its settings and actions.
    pub fn part(&self) -> Part {
        let used = || self.parts_used().max_by_key(|part| (*part == Part::Membership, *part));
        self.named_part.or_else(used).unwrap_or(Part::Elections)
    }

    /// Returns true if the servers run the key-value service, and not Raft alone.
    pub fn has_service(&self) -> bool {
        self.parts_used().chain(self.named_part).any(|part| part >= Part::Service)
    }
}
