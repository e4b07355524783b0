//! A sharded key-value store: the solution to lab parts 4A, 4B and 4C.
//!
//! A single Raft group's throughput is limited by its leader. To scale further, the keys are divided into twelve
//! *shards*, which are spread over several groups. A *configuration* specifies which group owns each shard.
//! Configurations are kept in the *configuration store*, a single [`versioned`] server. A *controller* changes the
//! configuration and moves shards between groups. The groups never contact each other or the configuration store.
//!
//! ```text
//!   Clerk ─── get ───> configurations <─── get, put ─── Controller
//!     │                                                     │
//!     └── Get, Write ──> group 1, group 2, .. <── Freeze, Install, Delete
//! ```
//!
//! # Moving a shard
//!
//! Suppose that group 1 owns shard 3 in configuration 6, and configuration 7 assigns the shard to group 2.
//!
//! 1. **Claim.** The controller stores configuration 7 under the key `next` with a versioned put. If several
//!    controllers compete, only one succeeds, so there is only one configuration 7.
//! 2. **Freeze(3, 7)** goes through group 1's log. From that entry on, the group rejects all reads and writes for the
//!    shard. The reply contains the shard's values and sessions.
//! 3. **Install(3, 7, data)** goes through group 2's log. The group serves the shard from that entry on.
//! 4. **Delete(3, 7)** goes through group 1's log. The group discards the data but remembers the number 7.
//! 5. **Publish.** When all shards have moved, the controller stores configuration 7 under the key `current`.
//!
//! When group 1 rejects a request, the clerk rereads `current` until group 2 is listed as the owner, and then sends the
//! same request to group 2. If group 1 executed a write before the Freeze, group 2 finds the write in the shard's
//! sessions and does not execute it again.
//!
//! # Crashes during a move
//!
//! A group may crash at any time. Each phase is recorded in its log, and its snapshots include the frozen shards and
//! the configuration numbers, so the controller only has to retry the phase until the group has a leader again.
//!
//! If the controller crashes, its successor sees that `next` is ahead of `current` and repeats every phase:
//!
//! | Crash after | The shard is | The successor |
//! |---|---|---|
//! | Claim | served by group 1 | runs every phase for the first time |
//! | Freeze | frozen at group 1, and not served | gets the same data from its own Freeze, and continues |
//! | Install | served by group 2, frozen at group 1 | leaves group 2's possibly newer data intact, and sends Delete |
//! | Delete | served by group 2 | stops at the Freeze, which is rejected as outdated |
//!
//! A controller that appeared to be dead may also resume many changes later. The groups then reject its requests
//! because each has recorded a higher configuration number for the shard, and the store rejects its put because the key
//! has a higher version.
//!
//! # Source files
//!
//! Read them in this order.
//!
//! | File | Contents |
//! |---|---|
//! | `interface.rs`, `message.rs` | the requests and replies |
//! | `shard.rs` | the data that moves between groups: one shard's values and sessions |
//! | `group_state.rs` | a group's state machine, including the three phases of a move |
//! | `server.rs` | the RPC handlers, built on a [`replica::Replica`] |
//! | `group_caller.rs` | the search for a group's leader |
//! | `config_store.rs` | the keys `current` and `next` |
//! | `clerk.rs` | the client |
//! | `controller.rs` | configuration changes, and recovery from interrupted ones |
//!
//! # What is left out
//!
//! The configuration store must not crash. Shards move one at a time, each in a single message, and clerks learn about
//! a new owner only when the whole change is complete. A group that fails permanently blocks any change that involves
//! it, and therefore all later changes. A dead controller is not replaced automatically. Reads go through the log.
//! There are no multi-key operations.
//!
//! Boundary: uses labrpc, labsim and the public interfaces of raft, replica, versioned and shard-config. Does not
//! depend on the lab 3 service or on any test.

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
