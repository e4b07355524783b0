//! The types provided for this lab. `machine.rs` defines the state machine trait, and `interface.rs` defines the
//! store's client operations, which are the same as in part 1A.
//!
//! Boundary: contains only types and traits.

mod interface;
mod machine;

pub use self::interface::{KeyValue, PutError, Version, Versioned};
pub use self::machine::{Machine, NoResult};

/// Makes cargo rebuild this crate for each workspace that shares a build folder; see `.cargo/config.toml`.
const _: Option<&str> = option_env!("RAFTLAB_WORKSPACE");
