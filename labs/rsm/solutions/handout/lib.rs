//! A state machine that is replicated with Raft, and a versioned key-value store that runs on it.
//!
//! | File | Contents |
//! |---|---|
//! | `rsm.rs` | The replicated state machine |
//! | `store.rs` | The keys and values, as a state machine |
//! | `message.rs` | The requests that a clerk sends |
//! | `server.rs` | The RPC handlers |
//! | `clerk.rs` | The client |

mod clerk;
mod message;
mod rsm;
mod server;
mod store;

pub use self::clerk::Clerk;
pub use self::rsm::Rsm;
pub use self::server::KvServer;
