//! A linearizable key-value service on Raft. On each server, one thread owns all the state, so there are no locks.
//!
//! | File | Contents |
//! |---|---|
//! | `interface.rs` | Settings and error types |
//! | `message.rs` | What clerks and servers exchange |
//! | `clerk.rs` | The client |
//! | `server.rs` | The server's public handle, which turns calls into events |
//! | `event_loop.rs` | The thread that owns a server's state |
//! | `store.rs` | The replicated state machine |
//! | `waiters.rs` | The requests that wait for their commands to commit |

mod clerk;
mod event_loop;
mod interface;
mod message;
mod server;
mod store;
mod waiters;

pub use clerk::Clerk;
pub use interface::{ClerkError, Reads, Settings, Why};
pub use server::KvServer;
