//! A second solution to labs 4A, 4B and 4C, written by a language model from the handouts alone. `cargo lab habits`
//! substitutes it for `kvraft/shards/src` to check that the tests accept other designs.
//!
//! | File | Contents |
//! |---|---|
//! | `interface.rs` | The provided settings, errors, and requests for the three phases of a move |
//! | `message.rs` | The RPC method names and the clerk's requests |
//! | `shard.rs` | A group's state for one shard: its values, duplicate table and fencing number |
//! | `machine.rs` | A group's state machine |
//! | `server.rs` | One server in a group |
//! | `group_caller.rs` | Finding a group's leader |
//! | `config_store.rs` | Access to the configuration store |
//! | `clerk.rs` | The client |
//! | `controller.rs` | The controller, which moves the shards |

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
