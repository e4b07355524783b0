//! A test under a seed, and many of them at once.
//!
//! [`Run::once`] makes a run in this process. [`supervise_runs`], which `lab run` uses, makes them in other
//! processes, so that a run may kill its process.
//!
//! Boundary: runs tests and returns their results. Only `under_cargo.rs` prints.

mod alone;
mod interrupt;
mod lateness;
mod once;
mod output;
mod result;
mod saved;
mod seeds;
mod smaller;
pub mod sources;
mod strict;
mod supervisor;
mod sweep;
mod trace;
mod twice;
mod under_cargo;
mod wire;
mod witness;
mod worker;

pub use self::interrupt::{interrupted, note_signals};
pub use self::once::run_watching;
pub use self::output::Output;
pub(crate) use self::result::FailureSignature;
pub use self::result::{CausedBy, Died, Mode, Run, RunResult};
pub use self::saved::Saved;
pub use self::seeds::{SeedRange, parse_seed};
pub(crate) use self::smaller::Search;
pub use self::smaller::{ShrinkBudget, ShrunkRun};
pub(crate) use self::strict::{parse_strictness, strict_flag, strict_value, strictness_from_environment};
pub(crate) use self::supervisor::supervise_rest;
pub use self::supervisor::{FailFast, Limits, Pool, Setting, VERB, had_to_be_stopped, supervise_runs};
pub(crate) use self::sweep::sweep_here;
pub use self::sweep::{Job, Jobs};
pub use self::twice::has_ended;
pub use self::under_cargo::{CARGO_TEST_SEEDS, cargo_test, cargo_test_of};
pub use self::worker::serve;
pub use crate::compat::{
    Shrinker, Smaller, again_alone, run_alone, run_once, run_recorded, run_until_known, smaller, supervise,
    supervise_after, sweep,
};
