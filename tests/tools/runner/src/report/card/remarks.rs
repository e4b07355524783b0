//! Formats the remarks below the report card's table, which explain any deductions and any caveats about the score.

use grading::check::ResourceUsage;
use grading::harness::advice;
use grading::suites::{Registry, course};
use grading::watch::Goal;

use super::{Card, Row, Tally, is_waste};
use crate::run::TestCase;

/// The note for a Raft that has passed tests without publishing a view.
pub(crate) const NO_VIEWS: &str = "note: no server publishes its state (raft/docs/interface.md#publishing-your-state), so \
                                   fewer rules are checked and bugs are detected later";

impl Card {
    /// Returns the report card's lines that explain deductions other than those for failed runs: for warnings, and for
    /// the cap after a safety violation. Lab parts with the same reason share a line.
    pub(super) fn penalties(&self, registry: &Registry) -> Vec<String> {
        let weights = course().weights;
        let mut reasons: Vec<(String, Vec<&str>, u64)> = Vec::new();
        for part in self.points(registry) {
            let rules = Vec::from_iter(part.warned_rules.iter().map(String::as_str)).join(", ");
            let cap = part.is_capped.then(|| format!(", which caps a part at {}%", weights.safety_cap_percent));
            let cap = format!("a safety violation{}", cap.unwrap_or_default());
            for (reason, lost) in
                [(format!("warnings about {rules}"), part.lost_to_warnings), (cap, part.lost_to_safety_cap)]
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
        reasons.into_iter().map(line).chain(self.safety_remarks(registry)).collect()
    }

    /// Returns lines that describe each part's penalty for rule violations, any harm found, and which scores are
    /// provisional.
    fn safety_remarks(&self, registry: &Registry) -> Vec<String> {
        let mut lines = Vec::new();
        if self.rows(registry).iter().any(|(case, row)| row.safety.kept_runs > 0 && case.points() > 0) {
            lines.push("A failed test may keep its points, because safety penalties apply to its part.".to_owned());
        }
        let mut provisional: Vec<(String, Vec<&str>)> = Vec::new();
        for points in self.points(registry).iter().filter(|points| points.of > 0) {
            lines.extend(self.safety(registry, points.part).remark(points));
            let Some(command) = self.settling_command(registry, points.part) else { continue };
            match provisional.iter_mut().find(|(known, _)| *known == command) {
                Some((_, parts)) => parts.push(points.part.name),
                None => provisional.push((command, vec![points.part.name])),
            }
        }
        let line = |(command, parts): (String, Vec<&str>)| {
            format!("{}: provisional score; to search for harm, run: {command}", parts.join(", "))
        };
        lines.into_iter().chain(provisional.into_iter().map(line)).collect()
    }

    /// Returns two lists of lines for the long report card. The first gives the highest measured use of each resource
    /// that has a limit, and the second warns of each resource that was wasted.
    pub(super) fn figures(&self, registry: &Registry) -> (Vec<String>, Vec<String>) {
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
            waste.push(format!("warning: {names}: up to {most} {what}; an efficient solution needs {needed}{advice}"));
        }
        (limits, waste)
    }

    /// Returns the line that explains the question marks in the table, if any run was cut short.
    pub(super) fn undetermined_points(&self) -> Option<String> {
        let runs = match self.total.cut_short {
            0 => return None,
            1 => "1 run was".to_owned(),
            count => format!("{count} runs were"),
        };
        Some(format!(
            "{runs} cut short, stuck at the same place as an earlier run. Points shown as ? are undetermined. With \
             --seed N or --json, no run is cut short."
        ))
    }

    pub(super) fn unknown_runs(&self, registry: &Registry) -> Vec<String> {
        let rows = self.rows(registry).into_iter().filter(|(_, row)| row.tally.unknown > 0);
        rows.map(|(case, Row { tally: Tally { unknown, runs, .. }, .. })| {
            format!("{case}: {unknown} of {runs} runs were inconclusive and do not affect the score")
        })
        .collect()
    }

    /// Returns a note if no Raft server published its view. The note is omitted if every Raft run failed, because the
    /// runs may have ended before a server could publish.
    pub(super) fn lack_of_views(&self, registry: &Registry) -> Option<String> {
        let has_views = self.rows.values().any(|row| row.goals.contains(&Goal::View));
        let has_passed =
            self.rows(registry).iter().any(|(case, row)| case.test.setup.servers > 0 && row.tally.passed() > 0);
        (has_passed && !has_views && !self.lacks_goals).then(|| NO_VIEWS.to_owned())
    }
}
