//! Decodes the recorded events of a run, and reads and writes event files.
//!
//! [`grading::events`] lists the kinds of events. Replaying the events in order reconstructs every server's state at
//! any point in the run, and each change can be traced back to its cause.
//!
//! | File | Purpose |
//! |---|---|
//! | `decode/` | Decodes events into typed values. No other module looks up a field by name |
//! | `links/` | Derives the links that can be computed only after the run has finished |
//! | `trace.rs` | Finds the events that are linked to a given event |
//! | `reactions.rs` | Finds all that a server does because of one input |
//! | `server_groups.rs` | Finds the server groups and extracts each group's events |
//! | `state_replay.rs` | Reconstructs the state of the servers from events |
//! | `descriptions.rs` | Formats an event as a line of a log |
//! | `sentences.rs` | Formats an event as a sentence of a story |
//! | `cause_chains.rs` | Lists each change to a state field along with its cause |
//! | `ndjson.rs`, `read.rs` | Write and read a recorded run as JSON lines |
//! | `text_log.rs`, `log_filter.rs` | Write a recorded run as a text log for other tools, and filter that log |
//!
//! [`complete()`] adds the following fields:
//!
//! | Event | Added fields | Value |
//! |---|---|---|
//! | The last `cut`, `heal` or `link` at a given time | `groups` | The server group's new partition, if it changed |
//! | `send` | `diverted`, `diverted_by` | What the test did to the message, and whether a `scenario` or a `step` did it |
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
//! If a run ends in a stall, each `send` that its story describes as repeated also has the field `is_repetition`.
//!
//! Boundary: This module reads and writes events. It does not decide whether a run is correct.

mod cause_chains;
mod decode;
pub(crate) mod descriptions;
mod links;
mod log_filter;
mod ndjson;
mod reactions;
mod read;
pub(crate) mod sentences;
mod server_groups;
mod state_replay;
pub(crate) mod text_log;
mod trace;

pub use self::cause_chains::ViewField;
pub use self::decode::node_of;
pub(crate) use self::decode::rewriting::add_fields;
pub(crate) use self::decode::{
    Action, Body, Ending, Explanation, Held, Key, LossCause, Message, Promise, Thread, TypedEvent, Wait, What,
    server_id,
};
pub use self::descriptions::words;
pub use self::links::completion::add_faults;
pub(crate) use self::links::completion::{LinkChange, link_changes};
pub use self::log_filter::{LogFilter, find_node};
pub use self::ndjson::{Header, VERSION, write_ndjson};
pub(crate) use self::reactions::Share;
pub use self::read::{Recorded, read_ndjson, read_ndjson_header};
pub(crate) use self::server_groups::GroupRecord;
pub use self::server_groups::{find_server, topology};
pub use self::state_replay::{ClusterState, ServerState};
pub use self::text_log::{LogFormat, write_log};
pub(crate) use self::trace::{Event, Trace};
pub use crate::derived_fields::complete;
