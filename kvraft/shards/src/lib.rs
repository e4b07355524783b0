//! A sharded key-value store: the solution of lab parts 4A, 4B and 4C.
//!
//! One Raft group can do only as much as its leader. So the keys are divided into twelve *shards*, and several groups
//! each serve some of the shards. A *configuration* says which group owns which shard. The configurations lie in one
//! [`versioned`] server. A *controller* changes them, and carries the shards from group to group. The groups talk
//! neither to each other nor to that server.
//!
//! ```text
//!   Clerk ─── get ───> configurations <─── get, put ─── Controller
//!     │                                                     │
//!     └── Get, Write ──> group 1, group 2, .. <── Freeze, Install, Delete
//! ```
//!
//! # One move
//!
//! Configuration 7 gives shard 3 to group 2, and in configuration 6 group 1 owns it.
//!
//! 1. **Claim.** The controller stores configuration 7 under the key `next`, by a versioned put. Of several
//!    controllers only one succeeds, so there is only one configuration 7.
//! 2. **Freeze(3, 7)** goes through the log of group 1. From that entry on, the group refuses all reads and writes of
//!    the shard. The reply has the shard's values and its sessions.
//! 3. **Install(3, 7, data)** goes through the log of group 2, which serves the shard from that entry on.
//! 4. **Delete(3, 7)** goes through the log of group 1. The group forgets the data, and keeps the number 7.
//! 5. **Publish.** When all shards have moved, the controller stores configuration 7 under the key `current`.
//!
//! A clerk that group 1 refuses reads `current` until it names group 2, and sends the same request there. If group 1
//! had executed that write before the Freeze, group 2 finds it in the shard's sessions, and does not execute it again.
//!
//! # What may crash between two steps
//!
//! A group may crash at any time. Each step is in its log, and its snapshot has the frozen shards and the numbers. So
//! the controller repeats the step until the group has a leader again.
//!
//! If the controller crashes, its successor finds `next` ahead of `current`, and takes all steps again:
//!
//! | the last step was | the shard is | the successor's steps |
//! |---|---|---|
//! | the claim | served by group 1 | are all new |
//! | Freeze | frozen at group 1, and served by nobody | get the same data from the Freeze, and go on |
//! | Install | served by group 2, and frozen at group 1 | change nothing at group 2, which may have newer writes, and delete |
//! | Delete | served by group 2 | end at the Freeze, which is refused as outdated |
//!
//! A controller that seemed dead may also go on, many changes later. Then each group refuses its steps, because the
//! shard has a higher number there, and the store refuses its put, because the key has a higher version.
//!
//! # The files
//!
//! Read them in this order.
//!
//! | file | contains |
//! |---|---|
//! | `interface.rs`, `message.rs` | the requests and replies |
//! | `shard.rs` | what travels: the values and the sessions of one shard |
//! | `group_state.rs` | the state machine of a group, with the three steps |
//! | `server.rs` | the RPC handlers, on a [`replica::Replica`] |
//! | `group_caller.rs` | the search for a group's leader |
//! | `config_store.rs` | the keys `current` and `next` |
//! | `clerk.rs` | the client |
//! | `controller.rs` | a change of the configuration, and its recovery |
//!
//! # What is left out
//!
//! The server of the configurations must not crash. Shards move one after the other and in one message each, and clerks
//! learn of a new owner only when the whole change is complete. A group that is gone for good blocks its change, and
//! with that all later changes. Nothing starts a successor for a dead controller. Reads go through the log. No call
//! spans two keys.
//!
//! Boundary: uses the public interfaces of raft, replica, versioned and shard-config, and labrpc and labsim. Knows
//! neither the service of lab 3 nor a test.

mod clerk;
mod config_store;
mod controller;
mod group_caller;
mod group_state;
mod interface;
mod message;
mod server;
mod shard;

pub use clerk::Clerk;
pub use controller::Controller;
pub use interface::{
    DeleteArgs, FreezeArgs, FreezeReply, InstallArgs, Refusal, SessionExpired, Settings, StepReply, Write,
};
pub use message::{GetArgs, GetReply, WriteArgs, WriteReply};
pub use server::ShardServer;

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
