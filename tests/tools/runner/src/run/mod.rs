//! Runs tests with given seeds, either in the current process or in worker processes.
//!
//! A [`Job`] specifies a test and a seed, and a [`Run`] is its result. [`Run::once`] executes a job in the current
//! process. A [`Pool`] executes jobs in worker processes, so that the caller survives a run that crashes. Sweeps,
//! shrinking and reruns all use a pool. A [`Report`] combines a run with any details obtained by shrinking or rerunning
//! it.
//!
//! Boundary: This module runs tests and returns their results. It does not format reports.

mod as_json;
mod captured_output;
mod continuation;
mod determinism;
mod endless_loop;
mod flood;
mod hang;
mod harm_planner;
mod harm_search;
mod interrupt;
mod job;
pub(crate) mod known_failures;
pub(crate) mod logger;
pub(crate) mod logger_detection;
mod machine_delay;
pub(crate) mod once;
pub(crate) mod outline;
pub(crate) mod own_test;
mod part_search;
pub(crate) mod paths;
pub(crate) mod pool;
pub(crate) mod print_check;
pub(crate) mod printed_lines;
pub(crate) mod provided_code;
pub(crate) mod record_budget;
mod rerun;
mod result;
mod saved;
pub(crate) mod scan_cache;
mod scenario;
mod seeds;
mod shrink;
pub mod sources;
pub(crate) mod statement;
pub(crate) mod strictness;
pub(crate) mod submission;
mod swarm_scenario;
pub(crate) mod trace_diff;
mod transcript;
mod variations;

pub(crate) use self::captured_output::{Output, without_controls};
pub(crate) use self::continuation::Continuation;
pub(crate) use self::hang::Hangs;
pub(crate) use self::harm_search::first_violation;
pub use self::harm_search::{HarmSearch, HarmSearcher};
pub(crate) use self::interrupt::{interrupted, note_signals};
pub use self::job::{Job, Jobs, Mode, TestCase};
pub use self::once::record;
pub use self::part_search::PartSearch;
pub use self::pool::{FailFast, Limits, Pool, Setting, VERB};
#[cfg(test)]
pub(crate) use self::result::CausedBy;
pub use self::result::{Failure, Original, Outcome, Report, Run};
pub(crate) use self::result::{FailureSignature, ProcessState};
pub use self::saved::Saved;
pub use self::scenario::ScenarioFile;
pub(crate) use self::scenario::path_in;
pub use self::seeds::{SeedRange, parse_seed};
pub use self::shrink::{Search, ShrinkBudget, ShrinkResult};
pub(crate) use self::swarm_scenario::SwarmScenario;
pub(crate) use self::variations::{VariationBudget, Variations};

/// Returns the value of an environment variable, unless it is unset or empty.
pub(crate) fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}
