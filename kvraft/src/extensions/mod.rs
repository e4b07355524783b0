//! Features beyond lab parts 3A and 3B that the key-value service needs in a real deployment. The crate documentation
//! describes each file.
//!
//! Boundary: an extension may change when a command is served and how much it costs, but never what the command does.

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
