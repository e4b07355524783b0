//! Writes Raft-specific events, such as term changes and commits, into the event log of a run.
//!
//! labsim and labrpc record what threads, machines and messages do. The recorder adds the contents of messages, and
//! the changes of each server's state since its last view. The crate `story` reads these events.
//!
//! For one of Raft's messages, an event has its fields; for any other, it has `says`, the message
//! as `Debug` prints it. A `send` also has `nth`, the number by which a scenario file names its call.
//! Further kinds, besides those of [`labsim::record`] and of labrpc's
//! messages:
//!
//! | kind | fields | when |
//! |---|---|---|
//! | `group` | `name`, `first`, `servers`, `is_raft`: a [`GroupLayout`](crate::topology::GroupLayout) | the test adds a group |
//! | `values` | `names` and `values`, as lists of texts; `changes`, in words | a value has changed that a watcher of the test's own judges |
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
//! | `invoke`, `result` | `client`, `what`, `call`, `text` if `what` is shortened; `invoke`, `outcome`, `ending`, `returned` | a client of the service makes a call, the first one with number 0; the call has its answer. `outcome` is a text for people. For a key-value clerk, `ending` is `done`, `failed`, `unknown` or `value`, and `returned` is that value |
//! | `kill` | `server` | the test is over, and calls `Raft::kill` |
//! | `clock` | `server`, `percent` | the server's clock runs at this speed from now on; a `due_us` is a time of that clock |
//! | `check` | `what` | the test has made a check, and found nothing wrong |
//! | `violation` | `rule`, `kind`, `message`, `moments_us`, `waited_since_us`, `sent_since_us`, `is_omission`, `code`, `class`; `finding`, which has all fields of the [`Finding`](crate::check::Finding) | a finding ends the run |
//! | `warning` | the fields of a `violation` | a warning is given for the first time |
//!
//! A lab with watchers of its own may record further kinds. It gives such an event the field `narration`, a sentence for
//! the story of each finding that cites the event's time, and `is_highlight` if the story of a green run shows it.
//!
//! The field `server` is the number of a node. The servers in `vote`, `candidate`, `peers`, `old` and `new` are numbered
//! within that node's group.
//!
//! Boundary: writes events, and only while a run is recorded. Judges nothing, and reads no record.

mod recorder;
pub mod value_formatting;

pub use self::recorder::{
    Recorder, amend, applies, calls, checks, explains, finding, installs, invokes, kills, results, returns,
    short_digest, violation, warning,
};
pub(crate) use self::recorder::{drifts, group, members, published, results_in};
