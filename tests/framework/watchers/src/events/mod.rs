//! Writes Raft-specific events, such as term changes and commits, into the event log of a run.
//!
//! labsim and labrpc record what threads, machines and messages do. The recorder adds the contents of messages, and
//! the changes of each server's state since its last view. The crate `story` reads these events.
//!
//! For one of Raft's messages, an event has its fields; for any other, it has `says`, the message
//! as `Debug` prints it. A `send` also has `nth`, the number by which a scenario file names its call.
//! The event of an AppendEntries request lists the `terms` of its entries and the `digest` of its first command, and
//! its `send` has the `digests` of all commands. An InstallSnapshot request has the `digest` of its data.
//! Further kinds, besides those of [`labsim::record`], of labrpc's messages and of the testbed:
//!
//! | kind | fields | when |
//! |---|---|---|
//! | `boot` | all of a server's state; `first_members`, if the first configuration has fewer than all servers | it publishes its first view after a start |
//! | `state` | all of a server's state, and `saved`, `saved_term`, `saved_vote` | now and then, so that a fold can begin in the middle |
//! | `term`, `role`, `vote` | `term`, `role`, `candidate` | the value has changed |
//! | `truncate` | `from`, `to` | entries were removed |
//! | `log_mismatch` | `last`, `expected` | the last index stopped agreeing with the published changes |
//! | `append` | `from`, `terms`, `digests` | entries were added |
//! | `snapshot` | `index`, `term` | its snapshot now ends there |
//! | `members` | `index`, `configuration` in words; its `stage`, and its `old` and `new` servers | another configuration is the latest in its log |
//! | `commit`, `applied` | `index` | it has risen |
//! | `progress` | `peers`, `next`, `matched` | a leader's knowledge of its peers has changed |
//! | `saved` | `index`, `term`, `vote` | its disk may have its log up to there, and these two, as far as the record shows |
//! | `deadline` | `due_us` | its election timer is set to that moment; null: it is off |
//! | `apply` | `index`, `command`, `digest` | its service receives a command to execute |
//! | `installed`, `compact` | `index`, `digest` | the tests' service has installed a snapshot, or passes one to Raft |
//! | `probe` | `server`, `lacks`: `vote`, `entry` or null; `index`, `since_us` | a copy of a server without a view was restarted from its disk, to check the promise that it made at that time |
//! | `call`, `return` | `server`, `command`, `digest`; `index`, `term` | a client offers a command; it is accepted or not |
//! | `kill` | `server` | the test is over, and calls `Raft::kill` |
//! | `diversion` | `call`, `leg`, `fate` in words | a scenario drops, delays or duplicates the message that has just left |
//! | `recovery` | | the faults are over, and the final recovery check begins |
//! | `clock` | `server`, `percent` | the server's clock runs at this speed from now on; a `due_us` is a time of that clock |
//!
//! The field `server` is the number of a node. The servers in `vote`, `candidate`, `peers`, `old` and `new` are numbered
//! within that node's group.
//!
//! Boundary: writes events, and only while a run is recorded. Judges nothing, and reads no record.

mod recorder;
pub mod value_formatting;

pub use testbed::events::{checks, finding, invokes, results, violation, warning};

pub(crate) use self::recorder::members;
pub use self::recorder::{
    Recorder, amend, applies, begins_recovery, calls, diverts, drifts, explains, follow_values, installs, kills,
    results_in, returns, short_digest, transfers_snapshot,
};
