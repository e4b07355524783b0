//! Writes Raft-specific events, such as term changes and commits, into the event log of a run.
//!
//! labsim and labrpc record thread, machine and message events. This module adds the contents of each message, and the
//! changes in each server's state since its previous view. The `story` crate reads these events.
//!
//! The event for a Raft message contains the message's fields. For any other message, the `says` field holds its
//! `Debug` output. A `send` event also includes `nth`, the number that a scenario file uses to refer to the call. The
//! event for an AppendEntries request lists the `terms` of its entries and the `digest` of its first command, and its
//! `send` event includes the `digests` of all commands, and `has_configuration` if one of them is a configuration. The
//! event for an InstallSnapshot request includes the `digest` of its data.
//!
//! The following kinds of events are recorded in addition to those from [`labsim::record`], labrpc and the testbed:
//!
//! | kind | fields | recorded when |
//! |---|---|---|
//! | `boot` | the server's full state, and `first_members` if only some servers are initial members | a server publishes its first view after starting |
//! | `state` | the server's full state, `saved`, `saved_term`, `saved_vote` | periodically, so that a reader can reconstruct the state without starting from the beginning |
//! | `term`, `role`, `vote` | `term`, `role`, `candidate` | the value has changed |
//! | `truncate` | `from`, `to` | entries were removed |
//! | `log_mismatch` | `last`, `expected` | the last index stopped agreeing with the published changes |
//! | `append` | `from`, `terms`, `digests` | entries were added |
//! | `snapshot` | `index`, `term` | the last entry covered by the server's snapshot has changed |
//! | `members` | `index`, `configuration` (as text), `stage`, `old`, `new` | the latest configuration in the log has changed |
//! | `membership` | `server` (the group's first), `first_members` | a group is created in which only some servers are initial members |
//! | `commit`, `applied` | `index` | the index has increased |
//! | `progress` | `peers`, `next`, `matched` | a leader's knowledge of its peers has changed |
//! | `saved` | `index`, `term`, `vote` | the server may have saved this term, this vote and its log up to `index` |
//! | `deadline` | `due_us` | the election timer is set, or is turned off (`due_us` is null) |
//! | `apply` | `index`, `command`, `digest` | the service receives a command to execute |
//! | `installed`, `compact` | `index`, `digest` | the tests' service has installed a snapshot, or passes one to Raft |
//! | `probe` | `server`, `lacks` (`vote`, `entry` or null), `index`, `since_us` | a server that publishes no views is started from a copy of its disk, to check a promise made at `since_us` |
//! | `call`, `return` | `server`, `command`, `digest`; `index`, `term` | a client submits a command; the server accepts or rejects it |
//! | `kill` | `server` | the test finishes and calls `Raft::kill` |
//! | `diversion` | `call`, `leg`, `fate` (as text), `by` | a scenario or a step drops, delays or duplicates the message that was just sent |
//! | `recovery` | | the faults are over, and the final recovery check begins |
//! | `recovered` | | that check has passed, and the test continues with histories of terms |
//! | `service_stall` | `server`, `duration_us` | a scenario makes the tests' service stop reading what Raft delivers |
//! | `clock` | `server`, `percent` | the speed of the server's clock changes (`due_us` is measured on that clock) |
//!
//! The `server` field holds a node number. The servers in `vote`, `candidate`, `peers`, `old` and `new` are numbered
//! within that node's group.
//!
//! Boundary: this module only writes events, and only while a run is being recorded. It does not check rules or read
//! records.

mod recorder;
pub mod value_formatting;

pub use testbed::events::{checks, finding, invokes, results, warning};

pub(crate) use self::recorder::members;
pub use self::recorder::{
    Recorder, amend, applies, begins_recovery, calls, diverts, drifts, ends_recovery, explains, follow_values,
    installs, kills, results_in, returns, short_digest, stalls_service, transfers_snapshot,
};
