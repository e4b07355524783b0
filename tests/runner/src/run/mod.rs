//! A test under a seed, and many of them at once.
//!
//! `sweep` makes runs in this process. `supervise`, which `lab run` uses, makes them in other
//! processes, so that a run may kill its process.
//!
//! Boundary: runs tests and returns their results. Prints nothing.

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
mod supervisor;
mod sweep;
mod trace;
mod twice;
mod under_cargo;
mod wire;
mod worker;

pub use self::alone::{again_alone, run_alone};
pub use self::interrupt::{interrupted, note_signals};
pub use self::once::{run_once, run_recorded, run_until_known, run_watching};
pub use self::output::Output;
pub use self::result::{CausedBy, Died, Mode, RunResult};
pub use self::saved::Saved;
pub use self::seeds::{SeedRange, parse_seed};
pub use self::smaller::{Effort, Shrinker, Smaller, smaller};
pub use self::supervisor::{Limits, Patience, Pool, Setting, VERB, had_to_be_stopped, supervise, supervise_after};
pub use self::sweep::{Job, Jobs, sweep};
pub use self::twice::has_ended;
pub use self::under_cargo::{CARGO_TEST_SEEDS, cargo_test, cargo_test_of};
pub use self::worker::serve;
