//! Decodes the recorded events of a run, and reads and writes event files.
//!
//! [`grading::events`] lists the kinds of events. Replaying the events in order reconstructs every server's state at
//! any point in the run, and each change can be traced back to its cause.
//!
//! | File | Purpose |
//! |---|---|
//! | `derived_fields.rs` | Adds the fields that can be computed only after the run has finished |
//! | `service_flow.rs` | Derives the fields that link a service's code to log entries and snapshots |
//! | `typed.rs` | Decodes events into typed values |
//! | `searches.rs`, `calls.rs` | Find the events related to a given event or client call |
//! | `server_groups.rs` | Finds the server groups and extracts each group's events |
//! | `state_replay.rs` | Reconstructs the state of the servers from events |
//! | `event_descriptions.rs` | Formats an event as a human-readable line |
//! | `cause_chains.rs` | Lists each change to a state field along with its cause |
//! | `ndjson.rs`, `read.rs` | Write and read a recorded run as JSON lines |
//! | `text_log.rs` | Writes a recorded run as a text log for other tools |
//!
//! [`complete()`] adds the following fields:
//!
//! | Event | Added fields | Value |
//! |---|---|---|
//! | The last `cut`, `heal` or `link` at a given time | `groups` | The server group's new partition, if it changed |
//! | `timer` | `led_to` | The event number of the first message or state change that the timer caused, or null |
//! | `result` | `answered_by`, `entry` | The server that replied and the entry that it appended for the call, or null |
//! | `deliver` (client request) | `entry`, `entry_term` | The log entry that the server appended for the request |
//! | `flow` (a service receives an `ApplyMsg`) | `index`, `term` | The log index and, for a command, the term |
//! | `flow` (as above) | `handled_in` | The `flow` event of the critical section that handled the message |
//! | `flow` (as above) | `decoded_in` | The `flow` event in which the message was decoded |
//! | `flow` (a service receives a snapshot) | `made_in` | The `flow` event of the critical section that created it |
//! | `flow` (as above) | `encoded_in` | The `flow` event in which the snapshot was encoded |
//! | `snapshot` | `made_in` | The `flow` event of the critical section in which the service created the snapshot |
//! | `sync` | `request` | The `deliver` event of the request that led to the sync |
//!
//! Boundary: This module reads and writes events. It does not decide whether a run is correct.

pub(crate) mod call_results;
mod calls;
pub(crate) mod cause_chains;
pub(crate) mod derived_fields;
mod disk_owners;
mod elections;
pub(crate) mod event_descriptions;
mod ndjson;
mod read;
mod searches;
mod server_groups;
mod service_flow;
pub(crate) mod state_replay;
#[cfg(test)]
pub(crate) mod testing;
mod text_log;
pub(crate) mod typed;

pub(crate) use self::calls::ClientCall;
pub use self::cause_chains::{chain, why};
pub use self::derived_fields::complete;
pub use self::event_descriptions::words;
pub use self::ndjson::{Header, VERSION, write_events, write_ndjson};
pub(crate) use self::read::finding_of;
pub use self::read::{Recorded, read_ndjson};
pub(crate) use self::server_groups::GroupRecord;
pub use self::server_groups::{find_server, topology};
pub(crate) use self::state_replay::{ClusterState, ServerState};
pub use self::text_log::{LogFormat, write_log};
pub use self::typed::node_of;
pub(crate) use self::typed::{Body, Message, RaftEvent, Trace, TypedEvent};
#[doc(hidden)]
pub use crate::compat::{Fold, Life};
