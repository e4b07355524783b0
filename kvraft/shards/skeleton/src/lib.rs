//! A sharded key-value store, which you write in labs 4A, 4B and 4C. Start with this crate's `README.md`; the handout
//! for each part is in `docs`.
//!
//! | file | contents |
//! |---|---|
//! | `interface.rs` | provided: settings, errors, and the requests that move a shard |
//! | `message.rs` | the clerk's requests, which you extend |
//! | `controller.rs` | the controller (start here) |
//! | `server.rs` | one server in a group |
//! | `clerk.rs` | the client |

#![allow(dead_code)] // Remove this line once you use all the provided code.

mod clerk;
mod controller;
mod interface;
mod message;
mod server;

pub use clerk::Clerk;
pub use controller::Controller;
pub use interface::{
    DeleteArgs, FreezeArgs, FreezeReply, InstallArgs, Refusal, SessionExpired, Settings, StepReply, Write,
};
pub use message::{GetArgs, GetReply, WriteArgs, WriteReply};
pub use server::ShardServer;
