// Generated from each lab's lab.toml and from tests/course.toml. To regenerate this file, run `lab starter DIR --update`
// for a starter, or `cargo lab generate` in the repository that contains the solutions.

//! Defines the constant that lists this workspace's lab parts.

use grading::suites::Part;

/// The parts of this workspace, in the order in which they are solved.
#[rustfmt::skip]
pub const PARTS: &[Part] = &[
    Part { name: "1a", title: "one server" },
    Part { name: "1b", title: "a lock" },
    Part { name: "2a", title: "leader election" },
    Part { name: "2b", title: "log agreement" },
    Part { name: "2c", title: "persistence" },
    Part { name: "2d", title: "log compaction" },
    Part { name: "2e", title: "membership changes" },
    Part { name: "3a", title: "key-value service" },
    Part { name: "3b", title: "key-value service with snapshots" },
    Part { name: "4a", title: "moving shards" },
    Part { name: "4b", title: "a controller fails" },
    Part { name: "4c", title: "several controllers" },
    Part { name: "mr", title: "MapReduce" },
    Part { name: "px", title: "Paxos for each key" },
    Part { name: "rsm", title: "a replicated state machine" },
    Part { name: "vkv", title: "a replicated versioned store" },
    Part { name: "tk", title: "a ticket server" },
];
