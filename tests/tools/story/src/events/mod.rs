//! Decodes the recorded events of a run, and converts them to and from files.
//!
//! [`grading::events`] lists the kinds of events. A reader that takes the events in order has every server's state at
//! any moment, and can trace each change back to its cause.
//!
//! | file | is |
//! |---|---|
//! | `derived_fields.rs` | fields that are known only when the run is over |
//! | `service_flow.rs` | the derived fields that connect a service's code with entries and snapshots |
//! | `typed.rs` | events into types |
//! | `searches.rs`, `calls.rs` | the events that are related to an event, or to a client's call |
//! | `server_groups.rs` | the groups of servers, and the events of one group |
//! | `state_replay.rs` | events into states |
//! | `event_descriptions.rs` | an event as a line to read |
//! | `cause_chains.rs` | each change of one thing, and its cause |
//! | `ndjson.rs`, `read.rs` | the whole record as lines of JSON, and back |
//! | `text_log.rs` | the whole record as lines that other tools read |
//!
//! [`complete()`] adds these fields:
//!
//! | to | field | says |
//! |---|---|---|
//! | the last `cut`, `heal` or `link` of a moment | `groups` | which servers of a group reach each other, if that has changed |
//! | `timer` | `led_to` | the number of the first message or change of state that it caused, or null |
//! | `result` | `answered_by`, `entry` | the server that answered, and the entry that it appended for the request, or null |
//! | `deliver` of a client's request | `entry`, `entry_term` | the log entry that the server appended for it |
//! | `flow` in which a service takes an `ApplyMsg` | `index`; `term` of a command | which message it is |
//! | the same | `handled_in`, `decoded_in` | the `flow` events of the critical section that handles it, and of its decoding |
//! | the same, for a snapshot | `made_in`, `encoded_in` | the `flow` events of the section that made it, and of its encoding |
//! | `snapshot` | `made_in` | the `flow` event of the service's section that made it |
//! | `sync` | `request` | the `deliver` event of the request that it belongs to |
//!
//! Boundary: reads and writes events. Judges nothing.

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
