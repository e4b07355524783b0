//! Adds the features that the key-value service needs on real machines, beyond lab parts 3A and 3B. The crate docs list
//! the files.
//!
//! Boundary: an extension changes when a command is served and what it costs, and never the effect of the command.

mod admission;
mod backoff;
mod call_failure;
mod clerk_admission_check;
mod cow_map;
mod uncommitted_bytes_limit;

pub(crate) use self::admission::{Admission, CommandSummary};
pub(crate) use self::backoff::Backoff;
pub use self::call_failure::{CallFailure, Cause};
pub(crate) use self::clerk_admission_check::Preflight;
pub(crate) use self::cow_map::CowMap;
