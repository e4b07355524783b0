//! Accumulates the results of runs and harm searches for the report card, a table that shows each test's points,
//! passing seeds and resource usage.
//!
//! Runs with an unknown result count as neither passed nor failed.

mod remarks;
mod table;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub(crate) use self::remarks::NO_VIEWS;
use super::part_safety::{PartSafety, TestSafety};
use super::points::{PartPoints, Points};
use super::run_json::{RunSummary, Verdict};
use crate::run::{Job, PartSearch, TestCase};
use grading::check::{Kind, ResourceUsage, Rule};
use grading::suites::{Part, Registry, course};
use grading::watch::Goal;

/// The totals of a set of runs: their verdicts, times and network traffic.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tally {
    /// The number of runs.
    pub runs: u64,
    /// The number of failed runs.
    pub failed: u64,
    /// The number of runs with an unknown result.
    pub unknown: u64,
    /// The number of failed runs that were cut short. They might have passed, so the points are undetermined.
    pub cut_short: u64,
    /// The virtual time of all runs.
    pub elapsed: Duration,
    /// The sum of the wall times of all runs.
    pub wall: Duration,
    /// The CPU time of all runs.
    pub cpu: Duration,
    /// The number of RPCs in all runs.
    pub rpcs: u64,
    /// The bytes that crossed the network in all runs.
    pub bytes: u64,
}

impl Tally {
    fn add(&mut self, run: &RunSummary) {
        self.runs += 1;
        self.failed += u64::from(run.verdict == Verdict::Fail);
        self.unknown += u64::from(run.verdict == Verdict::Unknown);
        self.cut_short += u64::from(run.was_stopped_early());
        self.elapsed += Duration::from_micros(run.virtual_us);
        self.wall += Duration::from_micros(run.wall_us);
        self.cpu += Duration::from_micros(run.cpu_us);
        self.rpcs += run.rpcs;
        self.bytes += run.bytes;
    }

    fn merge(&mut self, other: &Self) {
        self.runs += other.runs;
        self.failed += other.failed;
        self.unknown += other.unknown;
        self.cut_short += other.cut_short;
        self.elapsed += other.elapsed;
        self.wall += other.wall;
        self.cpu += other.cpu;
        self.rpcs += other.rpcs;
        self.bytes += other.bytes;
    }

    /// How many runs passed.
    pub(crate) fn passed(&self) -> u64 {
        self.runs - self.failed - self.unknown
    }
}

/// The accumulated results of all runs of one test on the report card.
#[derive(Debug, Default)]
struct Row {
    tally: Tally,
    goals: BTreeSet<Goal>,
    usage: BTreeMap<String, ResourceUsage>,
    /// The virtual time and the seed of the shortest failed run.
    shortest: Option<(Duration, u64)>,
    /// The ids of the rules that caused warnings in the test's runs.
    warned_rules: BTreeSet<String>,
    safety: TestSafety,
}

impl Row {
    /// Returns the test's points, which are proportional to the number of seeds that passed.
    fn points(&self, case: TestCase) -> Points {
        let known = self.tally.runs - self.tally.unknown;
        if known == 0 {
            return Points::default();
        }
        let of = u64::from(case.points());
        Points { tenths: of * 10 * (self.tally.passed() + self.safety.kept_runs) / known, of }
    }

    fn note_findings(&mut self, run: &RunSummary) {
        self.safety.note(run);
        self.warned_rules.extend(run.warnings.iter().filter_map(|warning| warning.rule.clone()));
        // Results from earlier releases have no efficiency warnings, only resource measurements. In a strict run,
        // wasting a resource is the failure itself.
        if run.verdict == Verdict::Pass && run.usage.values().any(is_waste) {
            self.warned_rules.insert(Rule::Economy.id().to_owned());
        }
        if run.verdict == Verdict::Fail && !run.died && !run.was_stopped_early() {
            let end = (Duration::from_micros(run.virtual_us), run.seed);
            self.shortest = self.shortest.into_iter().chain([end]).min();
        }
    }
}

fn is_waste(usage: &ResourceUsage) -> bool {
    usage.is_usual && usage.most > usage.allowed
}

/// A report card, to which runs are added one by one.
#[derive(Debug, Default)]
pub(crate) struct Card {
    rows: BTreeMap<String, Row>,
    total: Tally,
    worst: Option<Kind>,
    /// True if some runs were read from a results file that does not record coverage goals, the situations that a test
    /// should reach. The card then reports no goal as missed.
    lacks_goals: bool,
    searches: Vec<PartSearch>,
    /// The command that completes this card by running its missing harm searches, if there is such a command.
    pub(crate) settled_by: Option<String>,
}

impl Card {
    /// Adds the result of a run to the report card.
    pub(crate) fn count(&mut self, run: &RunSummary) {
        let row = self.rows.entry(run.test.clone()).or_default();
        row.tally.add(run);
        row.goals.extend(&run.goals);
        for (what, usage) in &run.usage {
            row.usage.entry(what.clone()).or_insert(*usage).merge(*usage);
        }
        row.note_findings(run);
        self.total.add(run);
        self.worst = self.worst.into_iter().chain(run.kind).min();
    }

    /// Corrects the card when a second result arrives for a run that it has already counted. The new verdict in `run`
    /// replaces a pass, or an unknown result if `was_unknown` is true.
    pub(crate) fn count_again(&mut self, run: &RunSummary, was_unknown: bool) {
        let Some(row) = self.rows.get_mut(&run.test) else { return };
        for tally in [&mut row.tally, &mut self.total] {
            tally.unknown -= u64::from(was_unknown);
            tally.failed += u64::from(run.verdict == Verdict::Fail);
        }
        row.note_findings(run);
        self.worst = self.worst.into_iter().chain(run.kind).min();
    }

    /// Tells the card that some runs were read from a results file that does not record coverage goals, the situations
    /// that a test should reach. The card then reports no goal as missed.
    pub(crate) fn ignore_goals(&mut self) {
        self.lacks_goals = true;
    }

    /// Shortens a run's line for the results file, by removing the coverage goals that earlier runs of the test have
    /// already reached and the resource measurements that do not set a new maximum.
    pub(crate) fn strip(&self, run: &mut RunSummary) {
        let Some(row) = self.rows.get(&run.test) else { return };
        run.goals.retain(|goal| !row.goals.contains(goal));
        run.usage.retain(|what, usage| row.usage.get(what).is_none_or(|known| known.most < usage.most));
    }

    /// Returns the sums over all runs.
    pub(crate) fn total(&self) -> &Tally {
        &self.total
    }

    /// Returns the most severe kind of failure among the runs, which is the one with the lowest exit code. If no run
    /// failed but a test has only unknown results, it returns `Kind::Harness`, a fault of the tests or the machine.
    pub(crate) fn worst(&self) -> Option<Kind> {
        let is_unknown = |row: &Row| row.tally.unknown == row.tally.runs;
        self.worst.or_else(|| self.rows.values().any(is_unknown).then_some(Kind::Harness))
    }

    /// Returns the card's rows: whole tests in registry order, and then single scenarios and scenario files.
    fn rows(&self, registry: &Registry) -> Vec<(TestCase, &Row)> {
        let order = Vec::from_iter(registry.with_steps());
        let position = |case: &TestCase| order.iter().position(|test| test.name == case.test.name && case.is_whole());
        let mut rows =
            Vec::from_iter(self.rows.iter().filter_map(|(name, row)| Some((TestCase::find(registry, name)?, row))));
        rows.sort_by_cached_key(|(case, _)| position(case).unwrap_or(usize::MAX));
        rows
    }

    /// Returns the points earned in each lab part, for the parts in which at least one test was run.
    pub(crate) fn points(&self, registry: &Registry) -> Vec<PartPoints> {
        let rows = self.rows(registry);
        let of_part = |part: Part| {
            let rows = Vec::from_iter(rows.iter().filter(|(case, _)| case.test.part.name == part.name));
            let points = rows.iter().map(|(case, row)| row.points(*case)).reduce(Points::and)?;
            // Findings in handout steps do not affect the score.
            let rows = Vec::from_iter(rows.into_iter().filter(|(case, _)| case.test.handout_step().is_none()));
            let warned_rules = rows.iter().flat_map(|(_, row)| row.warned_rules.iter().cloned()).collect();
            Some(PartPoints::new(part, points, warned_rules, &self.safety(registry, part), course().weights))
        };
        registry.parts.iter().copied().filter_map(of_part).collect()
    }

    pub(crate) fn add_search(&mut self, search: PartSearch) {
        self.searches.push(search);
    }

    /// Summarizes the safety violations and harm found by the runs and searches of `part`, ignoring handout steps.
    pub(super) fn safety(&self, registry: &Registry, part: Part) -> PartSafety {
        let mut safety = PartSafety::default();
        for (case, row) in self.rows(registry) {
            if case.test.part.name == part.name && case.test.handout_step().is_none() {
                safety.add_test(case, &row.safety);
            }
        }
        self.searches.iter().filter(|search| search.part == part.name).for_each(|search| safety.add_search(search));
        safety
    }

    /// Returns the starting run of each harm search that this card still needs. A part is searched only if all its
    /// tests were run, so that a student who examines a few runs does not have to wait for a search.
    pub(crate) fn due_searches(&self, registry: &Registry) -> Vec<Job> {
        let parts = registry.parts.iter().filter(|part| self.has_whole(registry, **part));
        parts.filter_map(|part| self.unsettled(registry, *part)).collect()
    }

    fn has_whole(&self, registry: &Registry, part: Part) -> bool {
        let mut tests = registry.all().filter(|test| test.part.name == part.name);
        tests.all(|test| self.rows.contains_key(test.name) || test.unbegun_other_part().is_some())
    }

    fn has_points(&self, registry: &Registry, part: Part) -> bool {
        self.rows(registry).iter().any(|(case, _)| case.test.part.name == part.name && case.points() > 0)
    }

    /// Returns the first violation of `part`, if the part's points depend on a search that has not been run.
    fn unsettled(&self, registry: &Registry, part: Part) -> Option<Job> {
        self.safety(registry, part).unsettled().filter(|_| self.has_points(registry, part))
    }

    /// If runs of `part` were cut short, returns the command that determines its points.
    pub(super) fn full_command(&self, registry: &Registry, part: Part) -> Option<String> {
        let is_cut_short = |(case, row): &(TestCase, &Row)| case.test.part.name == part.name && row.tally.cut_short > 0;
        self.rows(registry).iter().any(is_cut_short).then(|| format!("cargo lab run {} --json", part.name))
    }

    /// If the score of `part` is provisional, returns the command that runs the missing harm search.
    pub(super) fn settling_command(&self, registry: &Registry, part: Part) -> Option<String> {
        let rerun = format!("cargo lab run {}", part.name);
        let safety = self.safety(registry, part);
        if safety.lacks_continuation && !safety.is_limited {
            return self.has_points(registry, part).then_some(rerun);
        }
        self.unsettled(registry, part)?;
        Some(self.settled_by.clone().filter(|_| self.has_whole(registry, part)).unwrap_or(rerun))
    }
}
