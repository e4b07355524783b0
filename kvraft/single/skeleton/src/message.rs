//! The requests and replies between your clerk and your server, which you design in lab 1A. The tests never look into them.
//!
//! A message is any type that derives `Debug`, `Serialize` and `Deserialize`. The types of `interface.rs` do, and so do
//! `String`, numbers, and an `Option` or a `Result` of such types.

use serde::{Deserialize, Serialize};

/// The request of a get. It is a suggestion: change it as you like.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct GetArgs {
    pub(crate) key: String,
}
