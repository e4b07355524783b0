//! Implements `check`, which runs the body of a test under many seeds and reports the first failure.
//!
//! Boundary: this module chooses which seeds to run, and leaves their execution to `simulate`.

mod failure_report;
pub(crate) mod saved_run;
mod shrinking;

use std::ops::{Range, RangeInclusive};
use std::panic::Location;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use self::failure_report::warn_if_labsim_unused;
use self::shrinking::Program;
use crate::base::config::Config;
use crate::base::ids::CallSite;
use crate::base::outcome::Outcome;
use crate::dispatch;
use crate::shrink::RunFile;
use crate::sim::{self, Core};

/// Runs a test's `body` in a simulation under 1000 seeds, with [`Config::lenient`]. Call it from a `#[test]`.
///
/// ```
/// use labsim::std_like::{sync::mpsc, thread};
/// labsim::check(|| {
///     let (tx, rx) = mpsc::channel();
///     thread::spawn(move || tx.send(7).unwrap());
///     assert_eq!(rx.recv(), Ok(7));
/// });
/// ```
///
/// # Panics
///
/// Panics at the first seed that fails, as [`Check::run`] does.
#[track_caller]
pub fn check(body: impl Fn() + Send + Sync + 'static) {
    Check::new().run(body);
}

/// A builder for running a [`check`] with custom seeds or a custom configuration.
///
/// ```
/// use labsim::{Check, LeftBehind, thread};
/// let check = Check::new().seeds(0..50).config(|config| config.rules.left_behind = LeftBehind::Finish);
/// let failed = check.find(|| drop(thread::spawn("forgotten", thread::park))).expect("it never ends");
/// assert_eq!(failed.seed, 0);
/// ```
#[derive(Clone, Debug)]
#[must_use = "a `Check` does nothing until you call `run`"]
pub struct Check {
    seeds: RangeInclusive<u64>,
    config: Config,
}

type Body = Arc<dyn Fn() + Send + Sync>;

impl Default for Check {
    fn default() -> Self {
        Self::new()
    }
}

impl Check {
    /// Creates a check that runs the seeds `0..1000` with [`Config::lenient`].
    pub fn new() -> Self {
        Self { seeds: 0..=999, config: Config::lenient(0) }
    }

    /// Sets the seeds to run.
    ///
    /// # Panics
    ///
    /// Panics if the range is empty.
    #[track_caller]
    pub fn seeds(self, seeds: Range<u64>) -> Self {
        assert!(!seeds.is_empty(), "the seed range {seeds:?} is empty, so nothing would be checked");
        Self { seeds: seeds.start..=seeds.end - 1, ..self }
    }

    /// Changes the configuration of the runs. The seed in the configuration is ignored.
    #[track_caller]
    pub fn config(mut self, change: impl FnOnce(&mut Config)) -> Self {
        change(&mut self.config);
        self.config.assert_valid();
        self
    }

    /// Runs `body` under each seed, and returns the outcome of the first seed that fails, if one does. Prints nothing.
    #[track_caller]
    pub fn find(&self, body: impl Fn() + Send + Sync + 'static) -> Option<Outcome<()>> {
        Some(self.clone().sweep(&(Arc::new(body) as Body), Location::caller()))
            .filter(|outcome| outcome.result.is_err())
    }

    /// Finds the first seed under which `body` fails, and shrinks that run to the fewest faults and preemptions.
    /// Returns `None` if all seeds pass, or if the failed run cannot be repeated. Prints nothing.
    #[track_caller]
    pub fn smallest(&self, body: impl Fn() + Send + Sync + 'static) -> Option<RunFile> {
        let body = Arc::new(body) as Body;
        let place = Location::caller();
        let outcome = self.clone().sweep(&body, place);
        Some(self.program(outcome.seed, &body, place).smallest(&outcome)?.0)
    }

    fn program(&self, seed: u64, body: &Body, place: CallSite) -> Program {
        Program { config: Config { seed, ..self.config.clone() }, body: Arc::clone(body), place }
    }

    /// Runs `body` with each seed and panics at the first failure. Unless `LAB_SHRINK=0` is set, the failed run is
    /// [shrunk](crate::shrink) and saved to a file in cargo's target folder.
    ///
    /// Environment variables override the seeds. `LAB_SEED=S` selects a single seed, and `LAB_SEEDS=N` or
    /// `LAB_SEEDS=A..B` selects a range. With `LAB_RUN=FILE`, the test that saved the run replays it instead. If an edit
    /// has made that run pass, variations of it are tried too, except with `--nocapture` or under a debugger.
    ///
    /// # Panics
    ///
    /// Panics at the first failing seed. The message contains the report and a command that reproduces the failure.
    #[track_caller]
    pub fn run(&self, body: impl Fn() + Send + Sync + 'static) {
        self.clone().run_boxed(Box::new(body));
    }

    #[track_caller]
    fn run_boxed(mut self, body: Box<dyn Fn() + Send + Sync>) {
        // The environment overrides the configured seeds. `LAB_SEED` is read last, so it takes precedence.
        for (name, expected) in
            [("LAB_SEEDS", "a count, such as 500, or a range, such as 10..20"), ("LAB_SEED", "a non-negative integer")]
        {
            let Some(text) = std::env::var_os(name).filter(|text| !text.is_empty()) else { continue };
            let text = text.to_string_lossy();
            let seeds = if name == "LAB_SEED" { number(&text).map(|seed| seed..=seed) } else { parse_seeds(&text) };
            let Some(seeds) = seeds else { panic!("{name} is `{text}`; set it to {expected}") };
            self.seeds = seeds;
        }

        // Track whether any run uses labsim's locks, channels or atomics, so that we can warn if none does.
        let has_used_objects = Arc::new(AtomicBool::new(false));
        let seen = Arc::clone(&has_used_objects);
        let body = &(Arc::new(move || {
            body();
            seen.fetch_or(sim::with(Core::has_used_objects), Ordering::Relaxed);
        }) as Body);
        let place = Location::caller();

        // A saved run replaces the whole sweep.
        if let Some((file, path)) = saved_run::of_this_test() {
            let Some(report) = saved_run::check(&self.program(file.seed, body, place), &file, &path) else {
                return;
            };
            panic!("{report}");
        }
        let outcome = self.clone().sweep(body, place);
        if let Err(failure) = &outcome.result {
            let seed = outcome.seed;
            let passed = outcome.seed - self.seeds.start();
            let report =
                failure_report::for_seed(&self.program(seed, body, place), &outcome, failure, *self.seeds.start());
            panic!("seed {seed} fails, after {passed} passed: {report}");
        }
        warn_if_labsim_unused(&outcome, has_used_objects.load(Ordering::Relaxed));
    }

    /// Runs the seeds in order. Returns the first failing outcome, or the last outcome if all seeds pass.
    fn sweep(mut self, body: &Body, place: CallSite) -> Outcome<()> {
        dispatch::panic_hook::install();
        loop {
            let config = Config { seed: *self.seeds.start(), ..self.config.clone() };
            let body = Arc::clone(body);
            let outcome = sim::simulate(config, Box::new(move || body()), place);
            if outcome.result.is_err() || outcome.seed == *self.seeds.end() {
                return outcome;
            }
            // If a leftover thread could not be unwound, do not unwind leftover threads in later runs. Otherwise, every
            // run would leak an OS thread.
            self.config.rules.unwinds_at_end &= !outcome.abandoned;
            self.seeds = outcome.seed + 1..=*self.seeds.end();
        }
    }
}

/// Parses a range of seeds: `N` for the first N seeds, or `A..B`. Returns `None` if it is malformed or empty.
fn parse_seeds(text: &str) -> Option<RangeInclusive<u64>> {
    let (first, end) = text.split_once("..").unwrap_or(("0", text));
    Some(number(first)?..=number(end)?.checked_sub(1)?).filter(|seeds| !seeds.is_empty())
}

fn number(text: &str) -> Option<u64> {
    let text = text.trim();
    text.strip_prefix("0x").map_or_else(|| text.parse(), |digits| u64::from_str_radix(digits, 16)).ok()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::parse_seeds;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn seed_ranges_round_trip(first: u64, end: u64, other in "[0-9x. é-]{0,8}") {
            prop_assert_eq!(parse_seeds(&format!(" {first}..{end:#x}\r")), (first < end).then(|| first..=end - 1));
            prop_assert_eq!(parse_seeds(&end.to_string()), end.checked_sub(1).map(|last| 0..=last));
            prop_assert!(parse_seeds(&other).is_none_or(|seeds| !seeds.is_empty()));
        }
    }
}
