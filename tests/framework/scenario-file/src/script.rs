//! Defines `Script`, the contents of a scenario file, and the settings of its cluster.

use std::collections::BTreeMap;

use crate::{Action, Step};

/// The contents of a scenario file. It prints as such a file, and `str::parse` reads that text again.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct Script {
    /// The name of the test to whose run the steps are added. Without a test, the script has a cluster of its own.
    pub test: Option<String>,
    /// The seed that the file names.
    pub seed: Option<u64>,
    /// The lab part that the file names. [`part`](Self::part) also covers a file that names none.
    pub named_part: Option<Part>,
    /// The settings that the file gives. A setting without a number has the value 1.
    pub settings: BTreeMap<Setting, u64>,
    /// The steps, in the order in which they are played.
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

    /// Returns true if a script of this part may use what the part `other` adds. Only 2E may change the membership, and
    /// 2E may also run the service.
    pub fn includes(self, other: Self) -> bool {
        self == Self::Membership || other != Self::Membership && other <= self
    }
}

macro_rules! settings {
    ($($(#[$doc:meta])* $variant:ident = $word:literal, $range:expr, $part:ident;)*) => {
        /// A line at the top of a scenario file, which gives a size of the cluster, a limit, or a feature.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub enum Setting {
            $($(#[$doc])* $variant,)*
        }

        impl Setting {
            pub(crate) const WORDS: &[(&str, Self)] = &[$(($word, Self::$variant),)*];

            /// Returns the least and the greatest value of the setting, or `None` if it takes no number.
            pub(crate) fn range(self) -> Option<(u64, u64)> {
                match self { $(Self::$variant => $range,)* }
            }

            /// Returns the first lab part that has this setting.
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
    /// The number of servers in the first configuration, from `S0` on. The other servers wait until they are added.
    Members = "members", Some((1, 9)), Membership;
    /// Turns on pre-vote and check-quorum, in a Raft that reads `raft_config::Extensions`.
    PreVote = "pre-vote", None, Elections;
    /// The most entries in one AppendEntries.
    BatchEntries = "batch-entries", Some((1, MANY)), Elections;
    /// The value of `raft_config::Limits::batch_bytes`: the most bytes of commands in one AppendEntries.
    BatchBytes = "batch-bytes", Some((1, MANY)), Logs;
    /// The value of `raft_config::Limits::window`: the most AppendEntries in flight to one follower.
    Window = "window", Some((1, MANY)), Logs;
    /// The number of entries between two snapshots of the test's own service.
    SnapshotEvery = "snapshot-every", Some((1, MANY)), Snapshots;
    /// The value of `raft_config::Limits::piece_bytes`: the most bytes of a snapshot in one InstallSnapshot.
    PieceBytes = "piece-bytes", Some((1, MANY)), Snapshots;
    /// The value of `raft_config::Limits::snapshots_skipped`: how often a leader may put a snapshot off.
    SnapshotsSkipped = "snapshots-skipped", Some((0, MANY)), Snapshots;
    /// Runs the key-value service, with this number of clients that call all the time.
    Clients = "clients", Some((0, 16)), Service;
    /// Lets the key-value service answer a get without a log entry.
    ReadIndex = "read-index", None, Service;
    /// The most sessions that the key-value service keeps.
    Sessions = "sessions", Some((1, MANY)), Service;
    /// The value of `raft_config::Limits::command_bytes`: the largest command that the key-value service accepts.
    CommandBytes = "command-bytes", Some((32, MANY)), Service;
    /// The value of `raft_config::Limits::uncommitted_bytes`, at which the key-value service rejects commands.
    UncommittedBytes = "uncommitted-bytes", Some((1, MANY)), Service;
    /// The size of the log in bytes at which the key-value service takes a snapshot.
    MaxRaftState = "max-raft-state", Some((1, MANY)), ServiceSnapshots;
    /// The value of `raft_config::Limits::log_percent`: the log's size at a snapshot, in per cent of the last snapshot.
    LogPercent = "log-percent", Some((0, 1000)), ServiceSnapshots;
    /// Lets the test's own service take its snapshots at other indexes on each server, as a real service does.
    StaggeredSnapshots = "staggered-snapshots", None, Snapshots;
}

impl Script {
    /// The version of the language. A file may name it in a line `version 1`.
    pub const VERSION: u64 = 1;
    /// The size of the largest file that is read, in bytes.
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

    /// Iterates over the lab parts that add the settings and the actions of the script.
    fn parts_used(&self) -> impl Iterator<Item = Part> {
        self.settings.keys().map(|setting| setting.part()).chain(self.actions().map(Action::part))
    }

    /// Returns the lab part that the file names, or else the first part that has all its settings and actions.
    pub fn part(&self) -> Part {
        let used = || self.parts_used().max_by_key(|part| (*part == Part::Membership, *part));
        self.named_part.or_else(used).unwrap_or(Part::Elections)
    }

    /// Returns true if the servers run the key-value service, and not Raft alone.
    pub fn has_service(&self) -> bool {
        self.parts_used().chain(self.named_part).any(|part| part >= Part::Service)
    }
}
