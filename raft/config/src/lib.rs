//! Defines the settings of a Raft cluster: its servers (§6), its timeouts and its limits.
//!
//! A Raft, its tests and the program that runs it as a process all need these types, so they are not in the crate that
//! a student writes. Only part 2E needs them, and `raft/docs/2e.md` says how.
//!
//! Boundary: data and its bytes. The rules of §6 are Raft's.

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
