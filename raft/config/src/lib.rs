//! Defines the settings of a Raft cluster: its servers (§6), its timeouts and its limits.
//!
//! These types are shared by the Raft implementation, its tests and the program that runs it as a process, so they are
//! defined outside the crate that students write. Students need them only for part 2E; see `raft/docs/2e.md`.
//!
//! Boundary: this crate defines data types and their encoding. The `raft` crate implements the rules of §6.

mod configuration;
mod configuration_history;
mod election_extensions;
mod endpoint_cache;
mod tuning;

use workspace_features as _;

pub use configuration::{Configuration, Servers};
pub use configuration_history::{Base, Configurations, Latest};
pub use election_extensions::{Extensions, TRANSFER_LEADERSHIP};
pub use endpoint_cache::Ends;
pub use tuning::{Limits, Timeouts};
