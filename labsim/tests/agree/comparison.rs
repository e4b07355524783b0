//! Runs one test program in simulations and on OS threads, checks its outcomes against the model, and counts them.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use super::outcome_enumeration::{Grain, explore};
use super::program::{Outcome, Program};
use super::run;

/// If a program has at most this many possible outcomes, the simulations are expected to reach every one.
const FEW: usize = 8;

/// Limits on the work spent on one test program: model states, seeds and OS-thread runs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Effort {
    /// The maximum number of model states to explore. A program with more states is skipped.
    pub(crate) states_max: usize,
    /// The number of simulations that are always run.
    pub(crate) seeds_min: u64,
    /// The normal number of seeds per program. Testing stops early, though not before `seeds_min`, once the seeds have
    /// produced every outcome that the model predicts.
    pub(crate) seeds: u64,
    /// The maximum number of extra seeds to try if an expected outcome is still missing after the normal ones.
    pub(crate) seeds_more: u64,
    /// The number of runs on plain OS threads, outside any labsim run.
    pub(crate) outside_runs: u64,
    /// The number of runs on OS threads under `run_real`.
    pub(crate) real_world_runs: u64,
}

/// Statistics from comparing simulations with OS threads, summed over all test programs. Each distinct outcome of a
/// program is counted once.
#[derive(Clone, Default, Debug)]
pub(crate) struct Tally {
    pub(crate) programs: u64,
    /// The number of programs that were skipped because they have too many model states.
    pub(crate) too_large: u64,
    /// The number of programs that can deadlock, and so were not run on OS threads.
    pub(crate) may_deadlock: u64,
    pub(crate) simulations: u64,
    pub(crate) os_runs: u64,
    /// The number of outcomes that the model allows if threads may switch between any two operations.
    pub(crate) possible: u64,
    /// The number of outcomes that the model allows if threads switch only at the simulator's preemption points.
    pub(crate) at_points: u64,
    /// The number of outcomes that some simulation produced.
    pub(crate) simulated: u64,
    /// The number of simulated outcomes that, according to the model, require a thread switch somewhere other than a
    /// preemption point.
    pub(crate) beyond_points: u64,
    /// The number of outcomes that the model allows for the programs that were run on OS threads. Only programs that
    /// cannot deadlock are run that way.
    pub(crate) possible_on_os: u64,
    /// The number of outcomes that runs on OS threads produced.
    pub(crate) on_os: u64,
    /// The number of outcomes that OS threads produced but no simulation can, because they need a thread switch at a
    /// place where the simulator never preempts.
    pub(crate) on_os_between_points: u64,
    /// The number of OS-thread outcomes that are possible in a simulation but were not produced by any seed.
    pub(crate) missed: u64,
    /// Descriptions of the outcomes that are possible in a simulation but were not produced by any seed. These are
    /// collected only for programs with at most `FEW` possible outcomes, where the seeds should reach them all.
    pub(crate) unreached: Vec<String>,
    /// The number of test programs whose simulations covered all outcomes that the model predicts for the simulator.
    pub(crate) complete: u64,
    /// The number of test programs that have an outcome which no simulation can produce, because it needs a thread
    /// switch at a place where the simulator never preempts.
    pub(crate) with_gap: u64,
}

/// Runs `program` in simulations and on OS threads, checks each outcome against the model, and updates `tally`.
///
/// # Errors
///
/// If a run disagrees with the model, returns a description that includes the offending outcome.
pub(crate) fn examine(program: &Program, effort: Effort, tally: &mut Tally) -> Result<(), String> {
    let explored = |grain| explore(program, grain, effort.states_max);
    let Some((possible, at_points)) = explored(Grain::Operations).zip(explored(Grain::Points)) else {
        tally.too_large += 1;
        return Ok(());
    };
    assert!(at_points.is_subset(&possible), "the model contradicts itself about{program:?}");
    let program = Arc::new(program.clone());

    let mut simulated = BTreeSet::new();
    let mut seeds = 0..effort.seeds;
    while (seeds.start < effort.seeds_min || simulated.len() < at_points.len())
        && let Some(seed) = seeds.next()
    {
        simulate_once(&program, seed, &possible, &mut simulated)?;
    }
    tally.simulations += seeds.start;

    let may_deadlock = possible.iter().any(|outcome| outcome.end.is_none());
    let on_os = if may_deadlock { BTreeSet::new() } else { run_on_os(&program, effort, &possible)? };

    // Try more seeds until they have reproduced every OS-thread outcome that is possible in a simulation. If a
    // simulation has only a few possible outcomes, aim for all of them.
    let must_reach: BTreeSet<&Outcome> = match at_points.len() {
        ..=FEW => at_points.iter().collect(),
        _ => on_os.intersection(&at_points).collect(),
    };
    let mut seeds = effort.seeds..effort.seeds + effort.seeds_more;
    while !must_reach.iter().all(|outcome| simulated.contains(*outcome))
        && let Some(seed) = seeds.next()
    {
        simulate_once(&program, seed, &possible, &mut simulated)?;
        tally.simulations += 1;
    }
    let missed: Vec<_> = must_reach.into_iter().filter(|outcome| !simulated.contains(*outcome)).collect();
    if at_points.len() <= FEW {
        tally.unreached.extend(missed.iter().map(|outcome| program.text_with(Some(outcome))));
    }

    tally.programs += 1;
    tally.may_deadlock += u64::from(may_deadlock);
    tally.possible += possible.len() as u64;
    tally.at_points += at_points.len() as u64;
    tally.simulated += simulated.len() as u64;
    tally.beyond_points += simulated.difference(&at_points).count() as u64;
    tally.complete += u64::from(at_points.is_subset(&simulated));
    tally.with_gap += u64::from(at_points.len() < possible.len());
    if !may_deadlock {
        tally.possible_on_os += possible.len() as u64;
        tally.on_os += on_os.len() as u64;
        tally.os_runs += effort.outside_runs + effort.real_world_runs;
        tally.missed += missed.iter().filter(|outcome| on_os.contains(**outcome)).count() as u64;
        tally.on_os_between_points += on_os.difference(&at_points).count() as u64;
    }
    Ok(())
}

/// Runs `program` repeatedly on OS threads, both plain ones and under `run_real`, and returns the outcomes that
/// occurred. Returns an error if a run fails, or has an outcome that is not in the model's set `possible`.
fn run_on_os(
    program: &Arc<Program>,
    effort: Effort,
    possible: &BTreeSet<Outcome>,
) -> Result<BTreeSet<Outcome>, String> {
    let outside = run::outside(program, effort.outside_runs).map(|outcome| ("OS threads", outcome));
    let real = (0..effort.real_world_runs).map(|seed| ("a real world", run::in_a_real_world(program, seed)));
    let mut on_os = BTreeSet::new();
    for (world, outcome) in outside.chain(real) {
        let outcome = outcome.map_err(|failure| format!("{world} failed: {failure}"))?;
        if !possible.contains(&outcome) {
            return Err(format!("{world} did what the model rules out:\n{}", program.text_with(Some(&outcome))));
        }
        on_os.insert(outcome);
    }
    Ok(on_os)
}

/// Shrinks a test program that disagrees with the model. Returns the smallest program that still disagrees, and a
/// description of the disagreement.
pub(crate) fn smallest(mut program: Program, mut difference: String, effort: Effort) -> (Program, String) {
    // A disagreement may be rare, so run each candidate with all the normal seeds. Extra seeds are not needed, because
    // an unreached outcome does not count as a disagreement.
    let effort = Effort { seeds_min: effort.seeds, seeds_more: 0, ..effort };
    let mut smaller = program.smaller();
    while let Some(candidate) = smaller.next() {
        if let Err(still) = examine(&candidate, effort, &mut Tally::default()) {
            smaller = candidate.smaller();
            (program, difference) = (candidate, still);
        }
    }
    (program, difference)
}

fn simulate_once(
    program: &Arc<Program>,
    seed: u64,
    possible: &BTreeSet<Outcome>,
    simulated: &mut BTreeSet<Outcome>,
) -> Result<(), String> {
    let outcome = run::in_simulation(program, seed).map_err(|failure| format!("seed {seed} failed: {failure}"))?;
    if !possible.contains(&outcome) {
        return Err(format!("seed {seed} did what the model rules out:\n{}", program.text_with(Some(&outcome))));
    }
    simulated.insert(outcome);
    Ok(())
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let share = |part: u64, whole: u64| 100.0 * part as f64 / whole.max(1) as f64;
        writeln!(
            f,
            "{} programs ({} more are too large); {} may wait for ever",
            self.programs, self.too_large, self.may_deadlock
        )?;
        writeln!(
            f,
            "{} outcomes are possible, {} of them ({:.1} %) with switches at the simulation's points, where {} programs miss some",
            self.possible,
            self.at_points,
            share(self.at_points, self.possible),
            self.with_gap
        )?;
        writeln!(
            f,
            "{} simulations reach {} of these ({:.1} %), all of them in {} programs; {} besides",
            self.simulations,
            self.simulated - self.beyond_points,
            share(self.simulated - self.beyond_points, self.at_points),
            self.complete,
            self.beyond_points
        )?;
        write!(
            f,
            "{} runs on OS threads reach {} of {} ({:.1} %), {} of them where the simulation has no point, and {} that no seed did",
            self.os_runs,
            self.on_os,
            self.possible_on_os,
            share(self.on_os, self.possible_on_os),
            self.on_os_between_points,
            self.missed
        )
    }
}
