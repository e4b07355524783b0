//! The messages that your clerk and server exchange. You design them in lab 1A; the tests do not inspect them.
//!
//! Any type that implements `Debug`, `Serialize` and `Deserialize` can be a message. This includes the types in
//! `interface.rs`, `String`, numbers, and an `Option` or `Result` of these types.

use serde::{Deserialize, Serialize};

/// The arguments of the Get RPC. You are free to change this type.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct GetArgs {
    pub(crate) key: String,
}
