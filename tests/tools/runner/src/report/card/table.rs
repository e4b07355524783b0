//! Formats the short and long versions of the report card.

use std::time::Duration;

use grading::suites::Registry;
use grading::watch::Goal;

use super::{Card, Row, Tally};
use crate::report::diagnostic::{COLUMNS, wrapped};
use crate::report::points::{self, Points};
use crate::run::sources;
use crate::units::seconds;

/// The most test rows that the short report card shows if there are no failures or warnings.
const ROWS_IF_PASSED: usize = 16;
const ROWS_BESIDE_REPORT: usize = 5;

/// The maximum width of the name column in the short report card. A longer name gets a line of its own.
const SHORT_NAME_WIDTH_MAX: usize = 44;

/// The minimum width of the name column in the long report card.
const NAME_WIDTH: usize = 31;

/// A row of the report card's table, for a test, a lab part or the total.
struct TableRow {
    name: String,
    points: Points,
    tally: Tally,
    remark: Option<String>,
}

impl TableRow {
    fn score(&self) -> String {
        let is_undetermined = self.tally.cut_short > 0 && self.points.of > 0;
        if is_undetermined { format!("?/{}", self.points.of) } else { self.points.to_string() }
    }

    fn seeds(&self) -> String {
        format!("{}/{}", self.tally.passed(), self.tally.runs - self.tally.unknown)
    }
}

impl Card {
    /// Builds the rows of the card's table: the tests for which `is_shown` is true, their lab parts, and the total.
    fn table(&self, registry: &Registry, is_shown: impl Fn(&Row) -> bool) -> Vec<TableRow> {
        let (rows, parts, mut table) = (self.rows(registry), self.points(registry), Vec::new());
        for part in &parts {
            let tests = Vec::from_iter(rows.iter().filter(|(case, _)| case.test.part.name == part.part.name));
            let (mut tally, mut hidden_failures, mut is_sum_needed) = (Tally::default(), 0, tests.len() > 1);
            for (case, row) in &tests {
                tally.merge(&row.tally);
                let points = row.points(*case);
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
    pub(crate) fn short(&self, registry: &Registry, wall: Duration) -> String {
        let has_findings = self.total.failed > 0 || self.rows.values().any(|row| !row.warned_rules.is_empty());
        let room = if has_findings { ROWS_BESIDE_REPORT } else { ROWS_IF_PASSED };
        let failing = self.rows.values().filter(|row| row.tally.failed > 0).count();
        let table = self.table(registry, |row| self.rows.len() <= room || failing <= room && row.tally.failed > 0);
        let width = |cell: &dyn Fn(&TableRow) -> String| table.iter().map(|row| cell(row).len()).fold(6, usize::max);
        let (points_width, seeds_width) = (width(&TableRow::score), width(&TableRow::seeds));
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
            text += &columns(&row.name, &row.score(), &row.seeds(), row.remark.as_deref().unwrap_or_default());
        }
        let mut remarks = self.penalties(registry);
        remarks.extend(self.undetermined_points());
        remarks.extend(self.unknown_runs(registry).into_iter().chain(self.lack_of_views(registry)));
        let runs = if self.total.runs == 1 { "1 run".to_owned() } else { format!("{} runs", self.total.runs) };
        remarks.push(format!("{runs} in {}; tests {}", seconds(wall), sources::version()));
        text + &remarks.iter().map(|remark| wrapped(remark, COLUMNS, 2).join("\n") + "\n").collect::<String>()
    }

    /// Formats the long report card, with a row for each test, times, traffic, and resource use against its limits.
    pub(crate) fn long(&self, registry: &Registry, wall: Duration) -> String {
        let rows = self.rows(registry);
        let width = rows.iter().map(|(case, _)| case.to_string().len()).fold(NAME_WIDTH, usize::max);
        let columns = |[name, points, seeds, elapsed, wall, rpcs, bytes]: [&str; 7]| {
            format!("{name:<width$} {points:>10} {seeds:>13} {elapsed:>11} {wall:>9} {rpcs:>10} {bytes:>12}")
        };
        let mut lines = vec![columns(["test", "points", "seeds", "virtual", "wall", "RPCs", "bytes"])];
        for row @ TableRow { name, tally, .. } in &self.table(registry, |_| true) {
            let [elapsed, wall] = [tally.elapsed, tally.wall].map(seconds);
            let [rpcs, bytes] = [tally.rpcs, tally.bytes].map(|count| count.to_string());
            lines.push(columns([name, &row.score(), &row.seeds(), &elapsed, &wall, &rpcs, &bytes]));
        }
        lines.extend(self.penalties(registry));
        lines.extend(self.undetermined_points());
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
            let advice = if tally.runs < test.seeds() { "try more seeds" } else { "this does not affect your score" };
            for what in test.must_see.iter().filter(|goal| !goals.contains(goal)).map(|goal| goal.describe()) {
                lines.push(format!(
                    "note: {} is meant to test {what}, but no seed reached that case; {advice}",
                    test.name
                ));
            }
        }
        lines.extend(waste);
        let (runs, cpu) = (self.total.runs, seconds(self.total.cpu));
        let (wall, version) = (seconds(wall), sources::version());
        let noun = if runs == 1 { "run" } else { "runs" };
        lines.push(format!("{runs} {noun} in {wall} of wall time, {cpu} of CPU time; tests {version}"));
        lines.join("\n") + "\n"
    }
}
