//! Builds the report card, which is the table of each test's points, passed seeds and resource use.
//!
//! Runs with an unknown result are left out: they count neither as passed nor as failed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::diagnostic::{COLUMNS, wrapped};
use super::part_safety::{PartSafety, TestSafety};
use super::points::{self, PartPoints, Points};
use super::run_json::{RunLine, RunSummary, Verdict};
use crate::run::{Job, PartSearch, TestCase, sources};
use crate::units::seconds;
use grading::check::{Kind, ResourceUsage, Rule};
use grading::harness::advice;
use grading::suites::{Part, Registry, Scoring};
use grading::watch::Goal;

/// The totals of a set of runs: their verdicts, times and network traffic.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    /// The number of runs.
    pub runs: u64,
    /// The number of failed runs.
    pub failed: u64,
    /// The number of runs with an unknown result.
    pub unknown: u64,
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
    fn add(&mut self, run: &RunLine) {
        self.runs += 1;
        self.failed += u64::from(run.verdict == Verdict::Fail);
        self.unknown += u64::from(run.verdict == Verdict::Unknown);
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
        self.elapsed += other.elapsed;
        self.wall += other.wall;
        self.cpu += other.cpu;
        self.rpcs += other.rpcs;
        self.bytes += other.bytes;
    }

    /// How many runs passed.
    pub fn passed(&self) -> u64 {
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
    /// The ids of the rules about which the test's runs had warnings.
    warned_rules: BTreeSet<String>,
    safety: TestSafety,
}

impl Row {
    /// Returns how many kinds of resource, such as RPCs or bytes, the test's runs used more of than an economical Raft
    /// needs.
    fn wasted(&self) -> u64 {
        self.usage.values().filter(|usage| is_waste(usage)).count() as u64
    }

    /// Returns the points that the test has earned, in proportion to its seeds that passed. The first element is before
    /// the deduction for wasted resources, and the second after it.
    fn points(&self, case: TestCase, scoring: Scoring) -> [Points; 2] {
        let known = self.tally.runs - self.tally.unknown;
        if known == 0 {
            return Default::default();
        }
        let of = u64::from(case.points());
        let wasted = if scoring == Scoring::Thrift { self.wasted().min(10) } else { 0 };
        let kept_runs = if matches!(scoring, Scoring::ByHarm(_)) { self.safety.kept_runs } else { 0 };
        [10, 10 - wasted].map(|kept| Points { tenths: of * kept * (self.tally.passed() + kept_runs) / known, of })
    }

    fn note_findings(&mut self, run: &RunSummary) {
        self.safety.note(run);
        self.warned_rules.extend(run.warnings.iter().filter_map(|warning| warning.rule.clone()));
        // A line of an earlier release has its thrift only in its figures. In a strict run, waste is the failure.
        if run.verdict == Verdict::Pass && run.spent.values().any(is_waste) {
            self.warned_rules.insert(Rule::Economy.id().to_owned());
        }
        if run.verdict == Verdict::Fail && !run.died {
            let end = (Duration::from_micros(run.virtual_us), run.seed);
            self.shortest = self.shortest.into_iter().chain([end]).min();
        }
    }
}

fn is_waste(usage: &ResourceUsage) -> bool {
    usage.is_usual && usage.most > usage.allowed
}

/// The most test rows that the short report card shows if there are no failures or warnings.
const ROWS_IF_PASSED: usize = 16;
const ROWS_BESIDE_REPORT: usize = 5;

/// The maximum width of the name column in the short report card. A longer name gets a line of its own.
const SHORT_NAME_WIDTH_MAX: usize = 44;

/// The width of the column of names in the long card, unless a name is longer.
const NAME_WIDTH: usize = 31;

/// A report card, to which runs are added one by one.
#[derive(Debug, Default)]
pub struct Card {
    rows: BTreeMap<String, Row>,
    total: Tally,
    worst: Option<Kind>,
    /// True if some runs were read from a results file that does not record coverage goals, the situations that a test
    /// should reach. The card then reports no goal as missed.
    lacks_goals: bool,
    searches: Vec<PartSearch>,
    /// The command that makes the searches for harm that this card lacks, if a command can go on from its runs.
    pub(crate) settled_by: Option<String>,
}

impl Card {
    /// Adds the result of a run to the report card.
    pub fn count(&mut self, run: &RunSummary) {
        let row = self.rows.entry(run.test.clone()).or_default();
        row.tally.add(run);
        row.goals.extend(&run.sights);
        for (what, usage) in &run.spent {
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
    pub fn lacks_sights(&mut self) {
        self.lacks_goals = true;
    }

    /// Shortens a run's line for the results file. It removes the coverage goals that earlier runs of the test have
    /// already reached, and the resource measurements that are no new maximum.
    pub fn strip(&self, run: &mut RunLine) {
        let Some(row) = self.rows.get(&run.test) else { return };
        run.sights.retain(|goal| !row.goals.contains(goal));
        run.spent.retain(|what, usage| row.usage.get(what).is_none_or(|known| known.most < usage.most));
    }

    /// Returns the sums over all runs.
    pub fn total(&self) -> &Tally {
        &self.total
    }

    /// Returns the most severe kind of failure among the runs, which is the one with the lowest exit code. If no run
    /// failed but a test has only unknown results, it returns `Kind::Harness`, a fault of the tests or the machine.
    pub fn worst(&self) -> Option<Kind> {
        let is_unknown = |row: &Row| row.tally.unknown == row.tally.runs;
        self.worst.or_else(|| self.rows.values().any(is_unknown).then_some(Kind::Harness))
    }

    /// Returns the card's rows: whole tests in registry order, and then single scenarios and scenario files.
    fn rows(&self, registry: &Registry) -> Vec<(TestCase, &Row)> {
        let order = Vec::from_iter(registry.with_steps());
        let position = |case: &TestCase| order.iter().position(|test| test.name == case.test.name && case.is_whole());
        let mut rows =
            Vec::from_iter(self.rows.iter().filter_map(|(name, row)| Some((TestCase::find(registry, name)?, row))));
        rows.sort_by_key(|(case, _)| position(case).unwrap_or(usize::MAX));
        rows
    }

    /// Returns the points earned in each lab part, for the parts in which at least one test was run.
    pub fn points(&self, registry: &Registry, scoring: Scoring) -> Vec<PartPoints> {
        let rows = self.rows(registry);
        let of_part = |part: Part| {
            let rows = Vec::from_iter(rows.iter().filter(|(case, _)| case.test.part.name == part.name));
            let sum = |[a, b]: [Points; 2], [c, d]: [Points; 2]| [a.and(c), b.and(d)];
            let points = rows.iter().map(|(case, row)| row.points(*case, scoring)).reduce(sum)?;
            // What a step of a handout finds costs no points.
            let rows = Vec::from_iter(rows.into_iter().filter(|(case, _)| case.test.handout_step().is_none()));
            let warned_rules = rows.iter().flat_map(|(_, row)| row.warned_rules.iter().cloned()).collect();
            Some(PartPoints::new(part, points, warned_rules, &self.safety(registry, part), scoring))
        };
        registry.parts.iter().copied().filter_map(of_part).collect()
    }

    /// Adds the result of a search for harm.
    pub(crate) fn add_search(&mut self, search: PartSearch) {
        self.searches.push(search);
    }

    /// Returns what the runs of `part` and its search have shown of its safety. Steps of the handouts do not count.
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

    /// Returns the runs at which the searches for harm begin that this card lacks. Only a part that was run with all its
    /// tests is searched, so that a student who examines a few runs does not wait.
    pub(crate) fn due_searches(&self, registry: &Registry) -> Vec<Job> {
        let parts = registry.parts.iter().filter(|part| self.has_whole(registry, **part));
        parts.filter_map(|part| self.unsettled(registry, *part)).collect()
    }

    fn has_whole(&self, registry: &Registry, part: Part) -> bool {
        let mut tests = registry.all().filter(|test| test.part.name == part.name);
        tests.all(|test| self.rows.contains_key(test.name) || test.unbegun_other_part().is_some())
    }

    /// Returns the first violation of `part`, if the part's points depend on a search that was not made.
    fn unsettled(&self, registry: &Registry, part: Part) -> Option<Job> {
        let has_points =
            self.rows(registry).iter().any(|(case, _)| case.test.part.name == part.name && case.points() > 0);
        self.safety(registry, part).unsettled().filter(|_| has_points)
    }

    /// Returns the command that settles the points of `part`, if they are provisional.
    pub(super) fn settling_command(&self, registry: &Registry, part: Part) -> Option<String> {
        self.unsettled(registry, part)?;
        let own = self.settled_by.clone().filter(|_| self.has_whole(registry, part));
        Some(own.unwrap_or_else(|| format!("cargo lab run {}", part.name)))
    }

    /// Builds the rows of the card's table: the tests for which `is_shown` is true, their lab parts, and the total.
    fn table(&self, registry: &Registry, scoring: Scoring, is_shown: impl Fn(&Row) -> bool) -> Vec<TableRow> {
        let (rows, parts, mut table) = (self.rows(registry), self.points(registry, scoring), Vec::new());
        for part in &parts {
            let tests = Vec::from_iter(rows.iter().filter(|(case, _)| case.test.part.name == part.part.name));
            let (mut tally, mut hidden_failures, mut is_sum_needed) = (Tally::default(), 0, tests.len() > 1);
            for (case, row) in &tests {
                tally.merge(&row.tally);
                let [_, points] = row.points(*case, scoring);
                is_sum_needed |= !is_shown(row) || points != part.points();
                if is_shown(row) {
                    table.push(TableRow { name: case.to_string(), points, tally: row.tally.clone(), remark: None });
                } else {
                    hidden_failures += usize::from(row.tally.failed > 0);
                }
            }
            if is_sum_needed || part.stands_apart(&parts) {
                let name = format!("part {}: {}", part.part.name, part.part.title);
                let remark = (hidden_failures > 0).then(|| format!("{hidden_failures} of {} tests fail", tests.len()));
                let remark = remark.or_else(|| part.stands_apart(&parts).then(|| "not in the total".to_owned()));
                table.push(TableRow { name, points: part.points(), tally, remark });
            }
        }
        let total = points::total(&parts);
        table.push(TableRow { name: "total".to_owned(), points: total, tally: self.total.clone(), remark: None });
        table
    }

    /// Formats the short report card, in 80 columns. If there are many tests, it shows only the failing ones, or only
    /// the lab parts.
    pub(crate) fn short(&self, registry: &Registry, scoring: Scoring, wall: Duration) -> String {
        let has_findings = self.total.failed > 0 || self.rows.values().any(|row| !row.warned_rules.is_empty());
        let room = if has_findings { ROWS_BESIDE_REPORT } else { ROWS_IF_PASSED };
        let failing = self.rows.values().filter(|row| row.tally.failed > 0).count();
        let table =
            self.table(registry, scoring, |row| self.rows.len() <= room || failing <= room && row.tally.failed > 0);
        let width = |cell: &dyn Fn(&TableRow) -> String| table.iter().map(|row| cell(row).len()).fold(6, usize::max);
        let (points_width, seeds_width) = (width(&|row| row.points.to_string()), width(&TableRow::seeds));
        let remark_width = table.iter().filter_map(|row| Some(row.remark.as_ref()?.len() + 2)).max().unwrap_or(0);
        let name_room = COLUMNS.saturating_sub(points_width + seeds_width + remark_width + 4).min(SHORT_NAME_WIDTH_MAX);
        let name_width = width(&|row| row.name.clone()).min(name_room);
        let columns = |name: &str, points: &str, seeds: &str, remark: &str| {
            let (above, name) = if name.len() > name_width { (format!("{name}\n"), "") } else { (String::new(), name) };
            let line = format!("{name:<name_width$}  {points:>points_width$}  {seeds:>seeds_width$}  {remark}");
            above + line.trim_end() + "\n"
        };
        let mut text = columns("test", "points", "seeds", "");
        for row in &table {
            text +=
                &columns(&row.name, &row.points.to_string(), &row.seeds(), row.remark.as_deref().unwrap_or_default());
        }
        let mut remarks = self.costs(registry, scoring);
        remarks.extend(self.unknown_runs(registry).into_iter().chain(self.lack_of_views(registry)));
        let runs = if self.total.runs == 1 { "1 run".to_owned() } else { format!("{} runs", self.total.runs) };
        remarks.push(format!("{runs} in {}; tests {}", seconds(wall), sources::version()));
        text + &remarks.iter().map(|remark| wrapped(remark, COLUMNS, 2).join("\n") + "\n").collect::<String>()
    }

    /// Formats the long report card, with a row for each test, times, traffic, and resource use against its limits.
    pub(crate) fn long(&self, registry: &Registry, scoring: Scoring, wall: Duration) -> String {
        let rows = self.rows(registry);
        let width = rows.iter().map(|(case, _)| case.to_string().len()).fold(NAME_WIDTH, usize::max);
        let columns = |[name, points, seeds, elapsed, wall, rpcs, bytes]: [&str; 7]| {
            format!("{name:<width$} {points:>10} {seeds:>13} {elapsed:>11} {wall:>9} {rpcs:>10} {bytes:>12}")
        };
        let mut lines = vec![columns(["test", "points", "seeds", "virtual", "wall", "RPCs", "bytes"])];
        for row @ TableRow { name, points, tally, .. } in &self.table(registry, scoring, |_| true) {
            let [elapsed, wall] = [tally.elapsed, tally.wall].map(seconds);
            let [rpcs, bytes] = [tally.rpcs, tally.bytes].map(|count| count.to_string());
            lines.push(columns([name, &points.to_string(), &row.seeds(), &elapsed, &wall, &rpcs, &bytes]));
        }
        lines.extend(self.costs(registry, scoring));
        let (limits, waste) = self.figures(registry);
        lines.extend(limits.into_iter().chain(self.unknown_runs(registry)));
        for (name, Row { tally: Tally { failed, runs, .. }, shortest, .. }) in &rows {
            if let Some((elapsed, seed)) = shortest.filter(|_| *runs > 1) {
                let time = seconds(elapsed);
                lines.push(format!("{name}: {failed} of {runs} seeds failed; the shortest is --seed {seed}, {time}"));
            }
        }
        lines.extend(self.lack_of_views(registry));
        for (case, Row { tally, goals, .. }) in &rows {
            if tally.passed() < tally.runs || self.lacks_goals || !goals.contains(&Goal::View) || !case.is_whole() {
                continue; // A failed run ended before it could reach its goals, and a single scenario has none.
            }
            let test = case.test;
            let advice = if tally.runs < test.seeds() { "try more seeds" } else { "that costs no points" };
            for what in test.must_see.iter().filter(|goal| !goals.contains(goal)).map(|goal| goal.describe()) {
                lines.push(format!("note: {} should test {what}, and no seed came to that: {advice}", test.name));
            }
        }
        lines.extend(waste);
        let (runs, cpu) = (self.total.runs, seconds(self.total.cpu));
        let (wall, version) = (seconds(wall), sources::version());
        lines.push(format!("{runs} runs in {wall} of wall time, {cpu} of CPU time; tests {version}"));
        lines.join("\n") + "\n"
    }

    /// Returns the report card's lines that explain deductions other than those for failed runs: for warnings, wasted
    /// resources, and the cap after a safety violation. Lab parts with the same reason share a line.
    fn costs(&self, registry: &Registry, scoring: Scoring) -> Vec<String> {
        let Scoring::ByHarm(weights) = scoring else {
            let rows =
                self.rows(registry).into_iter().filter(|(_, row)| scoring == Scoring::Thrift && row.wasted() > 0);
            let tests = Vec::from_iter(rows.map(|(case, _)| case.to_string())).join(", ");
            let cost = format!("{tests}: each figure with a warning about thrift costs a tenth of the test's points");
            return Vec::from_iter((!tests.is_empty()).then_some(cost));
        };
        let mut reasons: Vec<(String, Vec<&str>, u64)> = Vec::new();
        for part in self.points(registry, scoring) {
            let rules = Vec::from_iter(part.warned_rules.iter().map(String::as_str)).join(", ");
            let cap = format!("a safety violation, which limits a part to {} %", weights.safety_cap_percent);
            for (reason, lost) in
                [(format!("warnings of {rules}"), part.lost_to_warnings), (cap, part.lost_to_safety_cap)]
            {
                match reasons.iter_mut().find(|(known, ..)| *known == reason) {
                    _ if lost == 0 => {}
                    Some((_, parts, sum)) => {
                        parts.push(part.part.name);
                        *sum += lost;
                    }
                    None => reasons.push((reason, vec![part.part.name], lost)),
                }
            }
        }
        let line = |(reason, parts, lost): (String, Vec<&str>, u64)| {
            format!("{}: {}.{} points lost for {reason}", parts.join(", "), lost / 10, lost % 10)
        };
        reasons.into_iter().map(line).chain(self.safety_remarks(registry, scoring)).collect()
    }

    /// Returns the lines that say what each part's broken rules cost, what harm was found, and what is provisional.
    fn safety_remarks(&self, registry: &Registry, scoring: Scoring) -> Vec<String> {
        let mut lines = Vec::new();
        let mut provisional: Vec<(String, Vec<&str>)> = Vec::new();
        for points in self.points(registry, scoring).iter().filter(|points| points.of > 0) {
            lines.extend(self.safety(registry, points.part).remark(points));
            let Some(command) = self.settling_command(registry, points.part) else { continue };
            match provisional.iter_mut().find(|(known, _)| *known == command) {
                Some((_, parts)) => parts.push(points.part.name),
                None => provisional.push((command, vec![points.part.name])),
            }
        }
        let line = |(command, parts): (String, Vec<&str>)| {
            format!("{}: provisional until a search for harm: {command}", parts.join(", "))
        };
        lines.into_iter().chain(provisional.into_iter().map(line)).collect()
    }

    /// Returns two lists of lines for the long report card. The first gives the highest measured use of each resource
    /// that has a limit, and the second warns of each resource that was wasted.
    fn figures(&self, registry: &Registry) -> (Vec<String>, Vec<String>) {
        let mut figures: Vec<(&str, Vec<(TestCase, ResourceUsage)>)> = Vec::new();
        for (case, row) in self.rows(registry) {
            for (what, usage) in row.usage.iter().filter(|(_, usage)| !usage.is_usual || is_waste(usage)) {
                match figures.iter_mut().find(|(known, _)| known == what) {
                    Some((_, tests)) => tests.push((case, *usage)),
                    None => figures.push((what, vec![(case, *usage)])),
                }
            }
        }
        let (mut limits, mut waste) = (Vec::new(), Vec::new());
        for (what, tests) in figures {
            let highest = tests.iter().rev().max_by_key(|(_, usage)| usage.most);
            let Some((name, ResourceUsage { most, allowed, is_usual })) = highest else { continue };
            if !is_usual {
                limits.push(format!("{name}: up to {most} {what} (limit {allowed})"));
                continue;
            }
            let names = Vec::from_iter(tests.iter().map(|(case, _)| case.to_string())).join(", ");
            let needed = if *allowed == 0 { "none".to_owned() } else { format!("at most {allowed}") };
            let advice = advice(what).map_or(String::new(), |advice| format!(": {advice}"));
            waste.push(format!("warning: {names}: up to {most} {what}; a frugal program needs {needed}{advice}"));
        }
        (limits, waste)
    }

    fn unknown_runs(&self, registry: &Registry) -> Vec<String> {
        let rows = self.rows(registry).into_iter().filter(|(_, row)| row.tally.unknown > 0);
        rows.map(|(case, Row { tally: Tally { unknown, runs, .. }, .. })| {
            format!("{case}: {unknown} of {runs} runs are unknown, and left out of the points")
        })
        .collect()
    }

    /// Returns a note for the card if no Raft published its state to the tests. There is none if all its runs failed, as
    /// they may have had no time to publish it.
    fn lack_of_views(&self, registry: &Registry) -> Option<String> {
        let has_views = self.rows.values().any(|row| row.goals.contains(&Goal::View));
        let note = "note: no server shows its state (raft/docs/interface.md#what-you-show): fewer rules are checked, and later";
        let has_passed =
            self.rows(registry).iter().any(|(case, row)| case.test.setup.servers > 0 && row.tally.passed() > 0);
        (has_passed && !has_views && !self.lacks_goals).then(|| note.to_owned())
    }
}

/// A row of the report card's table, for a test, a lab part or the total.
struct TableRow {
    name: String,
    points: Points,
    tally: Tally,
    remark: Option<String>,
}

impl TableRow {
    fn seeds(&self) -> String {
        format!("{}/{}", self.tally.passed(), self.tally.runs - self.tally.unknown)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::{Continuation, Outcome, Run};
    use grading::check::{Code, Finding, Harm};
    use grading::suites::Weights;

    #[test]
    fn a_card_of_stripped_lines_is_the_same_card() {
        let (mut whole, mut stored) = (Card::default(), Card::default());
        for (name, seed) in [("rpc_bytes_2b", 0), ("rpc_bytes_2b", 1), ("backup_2b", 0), ("backup_2b", 1)] {
            let mut run = run(name, ((name, seed) == ("backup_2b", 1)).then_some(Code::NoProgress), &[]);
            run.line.seed = seed;
            run.line.spent.insert("bytes".to_owned(), ResourceUsage { most: 7 - seed, allowed: 9, is_usual: false });
            whole.count(&run);
            stored.strip(&mut run.line);
            assert_eq!((run.sights.is_empty(), run.spent.is_empty()), (seed == 1, seed == 1), "{run:?}");
            stored.count(&serde_json::from_str(&run.whole()).expect("it is a line"));
        }
        let [card, expected] = [&stored, &whole].map(|card| card.long(&Registry::labs(), by_harm(), Duration::ZERO));
        assert_eq!((&card, stored.worst()), (&expected, Some(Kind::Liveness)));
        for part in ["up to 7 bytes (limit 9)", "backup_2b: 1 of 2 seeds failed; the shortest is --seed 1", "3/4"] {
            assert!(card.contains(part), "{part}: {card}");
        }
    }

    /// A run with an unknown result counts neither as passed nor as failed in the points.
    #[test]
    fn what_is_unknown_is_left_out_of_the_points() {
        let card_of = |runs: &str| {
            let mut card = Card::default();
            for letter in runs.chars() {
                let mut run = Run::sample("reelection_2a", 0, (letter == 'f').then(|| Finding::new(Code::NoProgress)));
                if letter == '?' {
                    run.outcome = Outcome::Unknown("it had no processor".to_owned());
                }
                card.count(&(&run).into());
            }
            (card.long(&Registry::labs(), by_harm(), Duration::ZERO), card.worst())
        };
        let (card, worst) = card_of(".?.?f.");
        let row = card.lines().nth(1).expect("there is a row").split_whitespace().take(3).collect::<Vec<_>>();
        let points = f64::from(grading::suites::find("reelection_2a").expect("it is a test").points);
        assert_eq!(row, ["reelection_2a", &format!("{:.1}/{points}", 0.75 * points), "3/4"], "{card}");
        assert!(card.contains("reelection_2a: 2 of 6 runs are unknown, and left out of the points\n"), "{card}");
        assert_eq!(worst, Some(Kind::Liveness));
        assert_eq!(card_of("..?").1, None, "all that is known passed");
        let (card, worst) = card_of("???");
        assert!(card.contains("0.0/0") && worst == Some(Kind::Harness), "nothing is known of it: {card}");
    }

    #[test]
    fn a_raft_that_shows_no_state_gets_a_note_unless_all_its_runs_failed() {
        let has_note = |test, finding: Option<Code>| {
            let mut card = Card::default();
            card.count(&(&Run::sample(test, 0, finding.map(Finding::new))).into());
            card.long(&Registry::labs(), by_harm(), Duration::ZERO).contains("note: no server shows its state")
        };
        assert!(has_note("reelection_2a", None));
        assert!(!has_note("reelection_2a", Some(Code::NoProgress)));
        assert!(!has_note("reliable_put_1a", None), "this part has no Raft");
    }

    /// Builds the summary of a run of `test` that ends with `finding`, if any, and has these warnings.
    fn run(test: &str, finding: Option<Code>, warnings: &[Code]) -> RunSummary {
        let mut run = Run::sample(test, 0, finding.map(Finding::new));
        run.warnings = warnings.iter().copied().map(Finding::new).collect();
        run.stats.goals.insert(Goal::View);
        RunSummary::from(&run)
    }

    fn by_harm() -> Scoring {
        Scoring::ByHarm(Weights::default())
    }

    /// Returns a card of two seeds of each test of 2A and 2B. In `reelection_2a`, seed 1 breaks a rule and goes on.
    fn card_with(continuation: Option<Continuation>) -> Card {
        let mut card = Card::default();
        for test in Registry::labs().all().filter(|test| ["2a", "2b"].contains(&test.part.name)) {
            card.count(&run(test.name, None, &[]));
            let mut second = run(test.name, (test.name == "reelection_2a").then_some(Code::SecondVote), &[]);
            second.line.seed = 1;
            second.continuation = continuation.clone().filter(|_| second.verdict == Verdict::Fail);
            card.count(&serde_json::from_str(&second.whole()).expect("it is a line"));
        }
        card
    }

    fn search(from: &str, harm: Option<Harm>) -> PartSearch {
        let harmful = harm.map(|_| "swarm_2a --seed 9".to_owned());
        PartSearch {
            part: "2a".to_owned(),
            from: from.to_owned(),
            runs: 70,
            steps: 1,
            harm,
            harmful,
            is_complete: true,
        }
    }

    /// Returns the tenths of 2A and 2B, and the words of the short card.
    fn graded(card: &Card) -> (Vec<u64>, String) {
        let text = card.short(&Registry::labs(), by_harm(), Duration::ZERO);
        let tenths = card.points(&Registry::labs(), by_harm()).iter().map(|part| part.tenths).collect();
        (tenths, Vec::from_iter(text.split_whitespace()).join(" "))
    }

    #[test]
    fn only_harm_limits_a_part_and_the_card_is_provisional_until_its_search() {
        let mut card = card_with(Some(Continuation { passed: true, ..Continuation::default() }));
        let due = |card: &Card| Vec::from_iter(card.due_searches(&Registry::labs()).iter().map(Job::to_string));
        assert_eq!(due(&card), ["reelection_2a --seed 1"]);
        card.add_search(search("reelection_2a --seed 7", None));
        let (tenths, text) = graded(&card);
        assert!(
            tenths == [170, 300] && text.contains("provisional until a search for harm: cargo lab run 2a"),
            "{text}"
        );

        card.add_search(search("reelection_2a --seed 1", None));
        let (tenths, text) = graded(&card);
        assert!(text.contains("2a: 3.0 points lost for broken safety rules; no harm was found in 71 runs"), "{text}");
        assert!(tenths == [170, 300] && !text.contains("provisional") && due(&card).is_empty(), "{text}");
        assert_eq!(card.worst(), Some(Kind::Safety));

        card.add_search(search("reelection_2a --seed 7", Some(Harm::TwoLeaders)));
        let (tenths, text) = graded(&card);
        assert!(
            tenths == [100, 300] && text.contains("lead one term: cargo lab run swarm_2a --seed 9 --harm"),
            "{text}"
        );
    }

    #[test]
    fn a_run_that_fails_when_it_goes_on_loses_its_share_and_an_older_line_keeps_its_price() {
        assert_eq!(graded(&card_with(Some(Continuation::default()))).0, [150, 300]);
        let older = card_with(None);
        assert!(graded(&older).0 == [100, 300] && older.due_searches(&Registry::labs()).is_empty());
    }

    #[test]
    fn waste_costs_what_the_handout_says_and_names_each_test() {
        let (registry, mut card) = (Registry::labs(), Card::default());
        for (test, most) in [("count_2b", 8), ("backup_2b", 9), ("basic_agree_2b", 7)] {
            let mut run = run(test, None, &[]);
            run.line.spent.insert("leaders".to_owned(), ResourceUsage { most, allowed: 7, is_usual: true });
            card.count(&run);
        }
        let points = |name| u64::from(registry.find(name).expect("it is there").points);
        let lost = [Scoring::FailuresOnly, Scoring::Thrift, by_harm()]
            .map(|scoring| card.points(&registry, scoring)[0].lost_to_warnings);
        let wasteful = points("count_2b") + points("backup_2b");
        assert_eq!(lost, [0, wasteful, (wasteful + points("basic_agree_2b")).div_ceil(5)]);
        let text = card.long(&registry, Scoring::Thrift, Duration::ZERO);
        assert!(
            text.contains("warning: backup_2b, count_2b: up to 9 leaders; a frugal program needs at most 7\n"),
            "{text}"
        );
        assert!(text.contains("backup_2b, count_2b: each figure"), "{text}");
    }

    #[test]
    fn findings_count_for_their_part_and_the_short_card_says_so() {
        let (registry, mut card) = (Registry::labs(), Card::default());
        for test in registry.all() {
            (0..100).for_each(|_| card.count(&run(test.name, None, &[])));
        }
        // Two codes of one rule, and one of another rule.
        card.count(&run("reelection_2a", None, &[Code::HeartbeatLate, Code::FirstHeartbeatLate]));
        card.count(&run("many_elections_2a", None, &[Code::HeartbeatLate, Code::WaitUnderLock]));
        card.count(&run("adversary_2b --only 3", Some(Code::TwoLeaders), &[]));
        card.count(&run("persist1_2c", Some(Code::NoProgress), &[]));
        let longest = registry.all().max_by_key(|test| test.name.len()).expect("there are tests").name;
        let mut alone = Card::default();
        alone.count(&run(longest, Some(Code::Panic), &[]));
        let text = alone.short(&registry, by_harm(), Duration::ZERO);
        assert!(text.contains(longest) && text.lines().all(|line| line.len() <= COLUMNS), "{text}");
        // A strict run that a warning has ended is no safety violation, whatever its exit code is.
        card.count(&run("adversary_2d", Some(Code::MatchIndexFalls), &[]));
        let tenths = Vec::from_iter(card.points(&registry, by_harm()).iter().map(|part| part.tenths));
        assert_eq!(tenths, [100, 100, 192, 150, 299, 199, 0, 600, 400]);
        let text = card.short(&registry, by_harm(), Duration::ZERO);
        for part in [
            "2a: 0.8 points lost for warnings of Leaders.1, LockHeld\n",
            "2b: 15.0 points lost for a safety",
            "persist1_2c",
        ] {
            assert!(text.contains(part), "{part}: {text}");
        }
        assert!(!text.contains("backup_2b") && !text.contains("more seeds"), "{text}");

        registry.all().for_each(|test| card.count(&run(test.name, Some(Code::Panic), &[])));
        let text = card.short(&registry, by_harm(), Duration::ZERO);
        assert!(text.contains("5 of 5 tests fail") && text.lines().count() <= 15, "{text}");
        assert!(text.lines().all(|line| line.len() <= COLUMNS), "{text}");
    }
}
