//! A second solution of labs 4A, 4B and 4C, which a model has written from the handouts alone. `cargo lab habits` puts it
//! in place of `kvraft/shards/src`, to check that the tests accept other designs.
//!
//! | file | is |
//! |---|---|
//! | `interface.rs` | given: the settings, the refusals, and the three steps of a move |
//! | `message.rs` | the names of the methods, and the requests of a clerk |
//! | `shard.rs` | one shard at one group: its values, its duplicate table, and its fence |
//! | `machine.rs` | the state machine of a group |
//! | `server.rs` | one server of a group |
//! | `group_caller.rs` | the search for a group's leader |
//! | `config_store.rs` | the access to the store of configurations |
//! | `clerk.rs` | the client |
//! | `controller.rs` | the controller, which moves the shards |

mod clerk;
mod config_store;
mod controller;
mod group_caller;
mod interface;
mod machine;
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
