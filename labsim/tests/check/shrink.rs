//! Tests shrinking, which searches for the fewest random decisions (faults, preemptions) that a failure needs.

use labsim::decision::{self, Decider, Kept, Kind, Name, Taken};
use labsim::node::Node;
use labsim::shrink::{RunFile, Runner, ShrinkResult, Trial, TrialResult, Verdict, shrink};
use labsim::sync::Mutex;
use labsim::time::Duration;
use labsim::{Check, Config, Outcome, Preemption, rand, simulate, thread};

use super::assert_says;

fn run<T: Send + 'static>(seed: u64, kept: Kept, body: fn() -> T) -> (Outcome<T>, Taken) {
    let decider = Decider::new(kept);
    let theirs = decider.clone();
    (simulate(Config::lenient(seed), move || (theirs.install(), body()).1), decider.take())
}

fn kinds(file: &RunFile) -> Vec<Kind> {
    file.story.iter().map(|decision| decision.name.kind()).collect()
}

/// Runs three threads that increment a counter 30 times in total, and returns the final value. The code has a race that
/// can lose updates.
pub(super) fn sum() -> u32 {
    let sum = Mutex::new(0);
    let add = |_| {
        let read = *sum.lock();
        *sum.lock() = read + 1;
    };
    thread::scope(|scope| (0..3).for_each(|_| drop(scope.spawn("adder", || (0..10).for_each(add)))));
    sum.into_inner()
}

#[test]
fn only_the_upper_half_of_a_variant_changes_the_schedule() {
    let [usual, low, high] = [0, 1, 1 << 32].map(|variant| run(1, Kept { variant, ..Kept::all() }, sum).0.hash);
    assert_eq!(low, usual);
    assert_ne!(high, usual);
}

#[test]
fn a_seed_all_of_its_decisions_and_the_list_of_them_are_one_run() {
    for seed in 0..64 {
        let (all, taken) = run(seed, Kept::all(), sum);
        let (listed, again) = run(seed, Kept { names: taken.names.iter().copied().collect(), ..Kept::default() }, sum);
        assert_eq!([all.hash, listed.hash], [simulate(Config::lenient(seed), sum).hash; 2], "seed {seed}");
        assert_eq!(taken, again);
        let (calm, none) = run(seed, Kept::default(), sum);
        assert_eq!((calm.result.unwrap(), none.names.len()), (30, 0), "seed {seed}");
    }
}

#[test]
fn a_lost_update_needs_one_preemption() {
    let check = Check::new().config(|config| config.preemption = Some(Preemption::OneIn(1)));
    let file = check.smallest(|| assert_eq!(sum(), 30)).unwrap();
    assert_eq!((kinds(&file), file.neighbour), (vec![Kind::Preemption], Some(file.story[0].name)), "{file}");
    assert_says(&file, &format!("`adder` is preempted at {}", file!()));
}

#[test]
fn a_late_thread_and_a_slow_sync_are_decisions() {
    let slow = || {
        let (node, range) = (Node::new("N"), Duration::ZERO..Duration::from_millis(100));
        node.set_start_delay(range.clone());
        node.disk().set_sync_delay(range);
        for _ in 0..50 {
            let begun = labsim::elapsed();
            node.spawn("saver", move || node.disk().sync()).join().unwrap();
            assert!(labsim::elapsed() - begun < Duration::from_millis(180));
        }
    };
    assert_eq!(kinds(&Check::new().smallest(slow).unwrap()), [Kind::LateStart, Kind::SlowSync]);
}

#[test]
fn a_spurious_wakeup_is_a_decision() {
    let check = Check::new().config(|config| config.rules.spurious_wake_ups = true);
    let naps = || {
        (0..100).for_each(|_| thread::park_timeout(Duration::from_millis(1)));
        assert!(labsim::elapsed() >= Duration::from_millis(100));
    };
    assert_eq!(kinds(&check.smallest(naps).unwrap()), [Kind::WakeUp]);
}

#[test]
fn a_smaller_run_that_fails_elsewhere_is_not_taken() {
    let body = || {
        let sent =
            Vec::from_iter((0..300).filter(|n| decision::keeps(Name(Kind::Operation, 0, *n), || format!("{n}\n"))));
        assert!(sent.contains(&3), "it is wrong");
        assert!(!sent.contains(&77) || !sent.contains(&201), "it is wrong");
    };
    let file = Check::new().smallest(body).unwrap();
    assert_eq!(Vec::from_iter(file.story.iter().map(|decision| &*decision.text)), ["3", "77", "201"]);
    assert_eq!(file.neighbour, Some(Name(Kind::Operation, 0, 201)), "the last one");
}

#[test]
fn other_random_numbers_may_stand_in_for_a_decision() {
    // This decision affects the result only because it consumes a random number.
    let body = || {
        let draws = || {
            decision::keeps(Name(Kind::Operation, 0, 0), String::new).then(rand::next_u64);
            rand::chance(0.5)
        };
        assert!(Node::new("N").spawn("draws", draws).join().unwrap());
    };
    let files = Vec::from_iter((0..20).filter_map(|seed| Check::new().seeds(seed..seed + 1).smallest(body)));
    assert!(files.iter().all(|file| file.story.is_empty()) && files.iter().any(|file| file.kept.variant > 0));
}

/// A fake `Runner` that lets the shrinker be tested without a simulation. It pretends that a run loses up to 150
/// messages, and fails whenever three particular ones are all lost.
struct Losses {
    width: usize,
    trials_left: usize,
}

impl Runner for Losses {
    fn run(&mut self, trials: &[Trial]) -> Option<Vec<TrialResult>> {
        self.trials_left = self.trials_left.checked_sub(trials.len())?;
        let make = |trial: &Trial| {
            let names = Vec::from_iter((0..150).map(|n| Name(Kind::Loss, 0, n)).filter(|name| trial.kept.has(*name)));
            let fails = [5, 60, 61].iter().all(|n| trial.kept.has(Name(Kind::Loss, 0, *n)));
            let taken = Taken { counts: [(Kind::Loss, names.len())].into(), names, ..Taken::default() };
            let verdict = if fails { Verdict::Same } else { Verdict::Passed };
            TrialResult { verdict, taken, elapsed: Duration::ZERO, steps: 10_000, overhead: 0 }
        };
        Some(trials.iter().map(make).collect())
    }

    fn width(&self) -> usize {
        self.width
    }
}

fn search(width: usize, budget: u64, trials_left: usize) -> ShrinkResult {
    let mut runner = Losses { width, trials_left };
    let first = runner.run(&[Trial::whole(Kept::all())]).unwrap().remove(0);
    shrink(Kept::all(), first, budget, &mut runner)
}

#[test]
fn the_budget_decides_the_result_and_the_workers_do_not() {
    for trials in 0..80 {
        let [one, many] = [1, 7].map(|width| search(width, trials * 10_000, usize::MAX));
        assert_eq!(format!("{one:?}"), format!("{many:?}"));
        assert!(one.trials <= trials + 1 && (!one.is_minimal || one.kept.names.len() == 3), "{trials}: {one:?}");
    }
    assert!(search(1, 800_000, usize::MAX).is_minimal);
}

#[test]
fn a_search_that_is_stopped_keeps_the_best_run_so_far() {
    let stopped = search(1, u64::MAX, 10);
    assert!(!stopped.is_minimal && (4..150).contains(&stopped.kept.names.len()), "{stopped:?}");
    assert!(stopped.kept.has(Name(Kind::Loss, 0, 60)));
}
