//! A sweep of seeds as a test, and its report.
//!
//! Boundary: chooses seeds, and prints. One run is the engine's.

use std::fmt::Write;
use std::io;
use std::ops::{Range, RangeInclusive};
use std::panic::{AssertUnwindSafe, Location, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::base::clock::{Seconds, nanos};
use crate::base::config::Config;
use crate::base::failure::{Failure, ThreadStack};
use crate::base::hints::hints_near;
use crate::base::outcome::{Outcome, TraceStep};
use crate::dispatch;
use crate::sim::{self, Core};
use crate::sync::CANNOT_RESET;

/// How many of the last turns of threads a report shows.
const TURNS_SHOWN: usize = 12;
/// A run with more steps is not traced: that takes 32 bytes a switch.
const TRACED_STEPS_MAX: u64 = 1_000_000;

/// Runs `body` under 1000 seeds, with [`Config::lenient`]. For the body of a `#[test]`.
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
/// As [`Check::run`].
#[track_caller]
pub fn check(body: impl Fn() + Send + Sync + 'static) {
    Check::new().run(body);
}

/// A [`check`] with other seeds, or another configuration.
///
/// ```
/// use labsim::{Check, LeftBehind, thread};
/// let check = Check::new().seeds(0..50).config(|config| config.rules.left_behind = LeftBehind::Finish);
/// let red = check.find(|| drop(thread::spawn("forgotten", thread::park))).expect("it never ends");
/// assert_eq!(red.seed, 0);
/// ```
#[derive(Clone, Debug)]
#[must_use = "it runs nothing by itself"]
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
    /// Seeds `0..1000`, with [`Config::lenient`].
    pub fn new() -> Self {
        Self { seeds: 0..=999, config: Config::lenient(0) }
    }

    /// The same with these seeds.
    ///
    /// # Panics
    ///
    /// If there are none.
    #[track_caller]
    pub fn seeds(self, seeds: Range<u64>) -> Self {
        assert!(!seeds.is_empty(), "the seeds {seeds:?} are none, so nothing would be checked");
        Self { seeds: seeds.start..=seeds.end - 1, ..self }
    }

    /// The same with a changed configuration. Its seed does not count.
    #[track_caller]
    pub fn config(mut self, change: impl FnOnce(&mut Config)) -> Self {
        change(&mut self.config);
        self.config.assert_valid();
        self
    }

    /// The outcome of the first seed that fails, if one does. Prints nothing.
    #[track_caller]
    pub fn find(&self, body: impl Fn() + Send + Sync + 'static) -> Option<Outcome<()>> {
        Some(self.clone().sweep(&(Arc::new(body) as Body))).filter(|outcome| outcome.result.is_err())
    }

    /// Runs `body` under each seed. In the environment, `LAB_SEED=S` chooses one seed instead, and `LAB_SEEDS=N` or
    /// `LAB_SEEDS=A..B` several.
    ///
    /// # Panics
    ///
    /// At the first seed that fails, with its report and the command that runs it again.
    #[track_caller]
    pub fn run(&self, body: impl Fn() + Send + Sync + 'static) {
        self.clone().run_boxed(Box::new(body));
    }

    #[track_caller]
    fn run_boxed(mut self, body: Box<dyn Fn() + Send + Sync>) {
        for (name, expected) in
            [("LAB_SEEDS", "a count, such as 500, or a range, such as 10..20"), ("LAB_SEED", "a number from 0 on")]
        {
            let Some(text) = std::env::var_os(name).filter(|text| !text.is_empty()) else { continue };
            let text = text.to_string_lossy();
            let seeds = if name == "LAB_SEED" { number(&text).map(|seed| seed..=seed) } else { parse_seeds(&text) };
            let Some(seeds) = seeds else { panic!("{name} is `{text}`; set it to {expected}") };
            self.seeds = seeds;
        }
        let has_used_objects = Arc::new(AtomicBool::new(false));
        let seen = Arc::clone(&has_used_objects);
        let body = &(Arc::new(move || {
            body();
            seen.fetch_or(sim::with(Core::has_used_objects), Ordering::Relaxed);
        }) as Body);
        let outcome = self.clone().sweep(body);
        if let Err(failure) = &outcome.result {
            panic!("{}", self.report(&outcome, failure, body));
        }
        warn_if_unseen(&outcome, has_used_objects.load(Ordering::Relaxed));
    }

    /// The outcome of the first seed that fails, or else of the last one.
    #[track_caller]
    fn sweep(mut self, body: &Body) -> Outcome<()> {
        let place = Location::caller();
        dispatch::hook::install();
        loop {
            let (config, body) = (self.config.clone(), Arc::clone(body));
            let runs = self.seeds.clone().map(move |seed| {
                let body = Arc::clone(&body);
                let main = move || {
                    if let Err(payload) = catch_unwind(AssertUnwindSafe(&*body)) {
                        sim::with(|core| core.body_panicked(payload.as_ref(), place));
                    }
                };
                (Config { seed, ..config.clone() }, Box::new(main) as Box<dyn FnOnce() + Send>)
            });
            let outcome = sim::sweep(Box::new(runs), self.config.stall_limit, place);
            if outcome.result.is_err() || outcome.seed == *self.seeds.end() {
                return outcome;
            }
            // A thread that was left behind could not be unwound. That would cost an OS thread in each run.
            self.config.rules.unwinds_at_end &= !outcome.abandoned;
            self.seeds = outcome.seed + 1..=*self.seeds.end();
        }
    }

    #[track_caller]
    fn report(&self, outcome: &Outcome<()>, failure: &Failure, body: &Body) -> String {
        let seed = outcome.seed;
        let config = Config { seed, trace: true, record: true, ..self.config.clone() };
        let mut text = format!("seed {seed} fails, after {} that passed: {failure}\n", seed - self.seeds.start());
        text += failure.backtrace.as_deref().unwrap_or_default();
        for ThreadStack { thread, stack } in &failure.stacks {
            let _ = write!(text, "the stack of {thread}:\n{stack}");
        }
        outcome.notes.iter().for_each(|note| _ = writeln!(text, "{note}"));
        if !outcome.abandoned && !failure.kind.depends_on_machine() && outcome.steps <= TRACED_STEPS_MAX {
            let scheduler = config.chosen_scheduler();
            println!("-- seed {seed} fails; what it prints follows --"); // Tells its prints from those of all runs before.
            let again = Self { seeds: seed..=seed, config }.sweep(body);
            if again.hash == outcome.hash && again.result.is_err() {
                let _ = write!(text, "the last turns, under the scheduler {scheduler:?}:\n{}", turns(&again));
            } else {
                text += "a second run of this seed went another way: something bypasses labsim, such as a static of \
                         std's types, or the order of a HashMap without `labsim::interpose!();`\n";
            }
        }
        if failure.message == CANNOT_RESET {
            return text; // No seed shows that alone.
        }
        // The test runner names each thread after its test.
        let thread = std::thread::current();
        match thread.name().filter(|name| *name != "main") {
            Some(test) => {
                let package = std::env::var("CARGO_PKG_NAME").map_or(String::new(), |name| format!(" -p {name}"));
                text + &format!("run it again: LAB_SEED={seed} cargo test{package} -- --exact {test}")
            }
            None => text + &format!("run it again: the same command, with LAB_SEED={seed} before it"),
        }
    }
}

/// Code that still uses std's threads or locks passes every seed. This says so, by the `last` run of a check.
#[track_caller]
fn warn_if_unseen(last: &Outcome<()>, has_used_objects: bool) {
    let place = Location::caller();
    let hints = hints_near(&place.to_string());
    let missing = match last.threads {
        1 if !hints.is_empty() || last.steps <= 2 => "thread",
        2.. if !has_used_objects => "lock, channel or atomic",
        _ => return,
    };
    let notes: String = hints.iter().flat_map(|hint| ["  note: ", hint, "\n"]).collect();
    let warning =
        format!("warning: the check at {place} has used no {missing} of labsim, and sees no race of std's\n{notes}");
    // Past the capture of the test runner, which hides what a passing test prints.
    let _ = io::Write::write_all(&mut io::stderr(), warning.as_bytes());
}

/// A line for each of the last times that a thread got the processor.
fn turns(Outcome { trace, record, .. }: &Outcome<()>) -> String {
    let mut text = String::new();
    for (at, turn) in trace.steps.iter().enumerate().skip(trace.steps.len().saturating_sub(TURNS_SHOWN)) {
        let is_own = |other: &&TraceStep| other.thread == turn.thread;
        let from = if trace.steps[..at].iter().any(|other| is_own(&other)) {
            format!("goes on at {}", turn.place)
        } else {
            "begins".to_owned()
        };
        let during = turn.nanos..trace.steps.get(at + 1).map_or(u64::MAX, |next| next.nanos);
        let event = |kind| {
            record.events.iter().rfind(|event| event.kind == kind && during.contains(&nanos(event.at.as_nanos())))
        };
        let to = match (
            event("preempt").and_then(|event| event.text_of("place")),
            trace.steps[at + 1..].iter().find(is_own),
        ) {
            (Some(place), _) => format!(", and is preempted at {place}"),
            (None, Some(next)) => format!(", and waits at {}", next.place),
            (None, None) if event("thread_end").is_some() => ", and ends".to_owned(),
            (None, None) => ", for its last turn".to_owned(),
        };
        let _ = writeln!(text, "  {} `{}` {from}{to}", Seconds(turn.nanos), trace.name(turn.thread));
    }
    text
}

/// `N` or `A..B`, if that is one seed at least.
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
        fn seeds_are_read_as_they_are_written(first: u64, end: u64, other in "[0-9x. é-]{0,8}") {
            prop_assert_eq!(parse_seeds(&format!(" {first}..{end:#x}\r")), (first < end).then(|| first..=end - 1));
            prop_assert_eq!(parse_seeds(&end.to_string()), end.checked_sub(1).map(|last| 0..=last));
            prop_assert!(parse_seeds(&other).is_none_or(|seeds| !seeds.is_empty()));
        }
    }
}
