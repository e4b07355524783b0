//! The part of a run's record that is about Raft.
//!
//! labsim and labrpc record what threads, machines and messages do. The recorder here adds the
//! contents of messages, and the changes of each server's state since its last view. So a reader
//! that takes the events in order can have every server's state at any moment ([`Fold`]), and can
//! trace each change back to its cause.
//!
//! | file | is |
//! |---|---|
//! | `recorder.rs` | views and messages into events |
//! | `complete.rs` | fields that are known only when the run is over |
//! | `typed.rs` | events into types |
//! | `state.rs`, `fold.rs` | events into states, and the public view of those |
//! | `words.rs` | an event as a line to read |
//! | `why.rs` | each change of one thing, and its cause |
//! | `ndjson.rs`, `read.rs` | the whole record as lines of JSON, and back |
//! | `logs.rs` | the whole record as lines that other tools read |
//!
//! For one of Raft's messages, an event has its fields; for any other, it has `says`, the message
//! as `Debug` prints it. Further kinds, besides those of [`labsim::record`] and of labrpc's
//! messages:
//!
//! | kind | fields | when |
//! |---|---|---|
//! | `boot` | all of a server's state; `first_members`, if the first configuration has fewer than all servers | it publishes its first view after a start |
//! | `state` | all of a server's state, and `saved`, `saved_term`, `saved_vote` | now and then, so that a fold can begin in the middle |
//! | `term`, `role`, `vote` | `term`, `role`, `candidate` | the value has changed |
//! | `truncate` | `from`, `to` | entries were removed |
//! | `append` | `from`, `terms`, `digests` | entries were added |
//! | `snapshot` | `index`, `term` | its snapshot now ends there |
//! | `members` | `index`, `configuration` in words; its `stage`, and its `old` and `new` servers | another configuration is the latest in its log |
//! | `commit`, `applied` | `index` | it has risen |
//! | `progress` | `peers`, `next`, `matched` | a leader's knowledge of its peers has changed |
//! | `saved` | `index`, `term`, `vote` | its disk may have its log up to there, and these two, as far as the record shows |
//! | `deadline` | `due_us` | its election timer is set to that moment; null: it is off |
//! | `apply` | `index`, `command`, `digest` | its service receives a command to execute |
//! | `installed` | `index` | its service has installed a snapshot |
//! | `call`, `return` | `server`, `command`, `digest`; `index`, `term` | a client offers a command; it is accepted or not |
//! | `invoke`, `result` | `client`, `what`, `call`, `text` if `what` is shortened; `invoke`, `outcome` | a client of the service makes a call, the first one with number 0; the call has its answer |
//! | `kill` | `server` | the test is over, and calls `Raft::kill` |
//! | `check` | `what` | the test has made a check, and found nothing wrong |
//! | `violation` | `rule`, `kind`, `message`, `moments_us`, `waited_since_us`, `sent_since_us`, `is_omission`, `code`, `class`; `finding`, which has all fields of the [`Finding`](crate::check::Finding) | a finding ends the run |
//! | `warning` | the same | a warning is given for the first time |
//!
//! [`complete()`] adds these fields:
//!
//! | to | field | says |
//! |---|---|---|
//! | the last `cut`, `heal` or `link` of a moment | `groups` | which servers reach each other, if that has changed |
//! | `timer` | `led_to` | the number of the first message or change of state that it caused, or null |
//! | `result` | `answered_by`, `entry` | the server that answered, and the entry that it appended for the request, or null |
//!
//! Boundary: reads and writes events. Judges nothing.

pub(crate) mod complete;
mod fold;
mod logs;
mod ndjson;
mod read;
mod recorder;
mod state;
#[cfg(test)]
pub(crate) mod testing;
pub(crate) mod typed;
pub(crate) mod why;
pub(crate) mod words;

pub use self::complete::complete;
pub use self::fold::{Fold, Life};
pub use self::logs::{LogFormat, write_log};
pub use self::ndjson::{Header, VERSION, write_events, write_ndjson};
pub(crate) use self::read::finding_of;
pub use self::read::{Recorded, read_ndjson};
pub use self::recorder::{
    Recorder, amend, applies, calls, checks, explains, installs, invokes, kills, results, returns, short_digest,
    violation,
};
pub(crate) use self::recorder::{finding, members, warning};
pub(crate) use self::state::{ClusterState, ServerState};
pub use self::typed::node_of;
pub(crate) use self::typed::{Body, Message, RaftEvent, Trace, TypedEvent};
pub use self::why::{chain, why};
pub use self::words::words;

/// What happened in a run.
#[deprecated(note = "it is in `story`")]
pub type Story = crate::story::Story;
