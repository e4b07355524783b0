//! Formats the `lab bugs` results table, which shows which test found each planted bug and how quickly.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Serialize;

use super::bug::Bug;
use super::detection_trial::Block;
use super::lost_points::Harm;
use super::report_accuracy::{Accuracy, MeasuredReport};
use super::shrink_measurement::Shrunk;
use ::tests::check::{Class, RuleId};

/// A bug counts as found if the tests detect it in at least this percentage of the seed blocks.
const ENOUGH_PERCENT: usize = 95;

/// The column headings of the table that `lab bugs` prints.
pub const HEADING: &str =
    "bug                            part    found  seeds: median, worst   CPU to find    named  location   top finding";

/// A row of the `lab bugs` table: a planted bug, and its result for each block of seeds.
#[derive(Clone, Debug)]
pub struct Row<'a> {
    /// The bug that was measured.
    pub bug: &'a Bug,
    /// The result for each block of seeds. There is at least one.
    pub blocks: Vec<Block>,
}

impl Row<'_> {
    /// Returns whether the tests detected the bug in at least 95% of the seed blocks.
    pub fn is_found(&self) -> bool {
        self.found() * 100 >= ENOUGH_PERCENT * self.blocks.len()
    }

    /// Counts the seed blocks in which a test detected the bug.
    pub fn found(&self) -> usize {
        self.blocks.iter().filter(|block| block.detection.is_some()).count()
    }

    /// Counts the seed blocks whose failure named a rule that correctly diagnoses the bug.
    fn named(&self) -> usize {
        self.blocks.iter().filter(|block| is_named(self.bug, block)).count()
    }

    /// Returns how accurately the first failure report locates the bug.
    pub fn accuracy(&self) -> Option<Accuracy> {
        Some(self.report()?.accuracy)
    }

    /// Returns the failure report of the first block that detected the bug.
    pub fn report(&self) -> Option<&MeasuredReport> {
        self.blocks.iter().find_map(|block| block.report.as_ref())
    }

    /// Returns true if the first finding is a safety violation.
    pub fn is_safety_bug(&self) -> bool {
        let first = self.blocks.iter().find_map(|block| block.detection.as_ref());
        first.is_some_and(|detection| detection.finding.class() == Class::Safety)
    }

    /// Formats this row as a line of the `lab bugs` table.
    pub fn render(&self) -> String {
        let count = self.blocks.len();
        // A block that missed the bug sorts after all other blocks.
        let mut seeds: Vec<u64> = self
            .blocks
            .iter()
            .map(|block| block.detection.as_ref().map_or(u64::MAX, |detection| detection.seeds))
            .collect();
        seeds.sort_unstable();
        let seeds_at = |nth: usize| if seeds[nth] == u64::MAX { "-".to_owned() } else { seeds[nth].to_string() };
        let mut cpu: Vec<Duration> = self.blocks.iter().map(|block| block.cpu).collect();
        cpu.sort_unstable();
        format!(
            "{:<30} {:>4} {:>8} {:>9}, {:>5} {:>18} {:>8}  {:<9}  {}",
            self.bug.name,
            self.bug.part,
            format!("{}/{count}", self.found()),
            seeds_at(count / 2),
            seeds_at(count - 1),
            format!("{:.3}s", cpu[count / 2].as_secs_f64()),
            format!("{}/{count}", self.named()),
            self.accuracy().map_or("-", Accuracy::name),
            self.mostly()
        )
        .trim_end()
        .to_owned()
    }

    /// Returns the rule and test that detected the bug most often, as `RULE in TEST`. A tie goes to the first by name.
    fn mostly(&self) -> String {
        let mut counts: BTreeMap<String, usize> = BTreeMap::new();
        for detection in self.blocks.iter().filter_map(|block| block.detection.as_ref()) {
            let name = detection.finding.rule_id().map_or(detection.finding.kind.name(), RuleId::as_str);
            *counts.entry(format!("{name} in {}", detection.test)).or_default() += 1;
        }
        let most = counts.into_iter().max_by(|(one, a), (two, b)| a.cmp(b).then(two.cmp(one)));
        most.map(|(what, _)| what).unwrap_or_default()
    }
}

fn is_named(bug: &Bug, block: &Block) -> bool {
    let rule = block.detection.as_ref().and_then(|detection| detection.finding.rule_id());
    rule.is_some_and(|rule| bug.is_named_by(rule))
}

#[derive(Serialize)]
struct BlockLine<'a> {
    bug: &'a str,
    part: &'a str,
    found: bool,
    seeds_to_find: Option<u64>,
    cpu_us: u64,
    rule_wanted: &'a [String],
    rule_named: Option<&'a str>,
    named: bool,
    first_seed: String,
    test: Option<&'a str>,
    seed: Option<String>,
    kind: Option<&'a str>,
    message: Option<String>,
    code: Option<&'static str>,
    class: Option<Class>,
    #[serde(skip_serializing_if = "Option::is_none")]
    report: Option<&'a MeasuredReport>,
    #[serde(skip_serializing_if = "Option::is_none")]
    harm: Option<&'a Harm>,
    #[serde(skip_serializing_if = "Option::is_none")]
    shrunk: Option<&'a Shrunk>,
}

/// Formats a bug's result for one block of seeds as a line of JSON.
pub fn block_line(bug: &Bug, block: &Block) -> String {
    let detection = block.detection.as_ref();
    let line = BlockLine {
        bug: &bug.name,
        part: &bug.part,
        found: detection.is_some(),
        seeds_to_find: detection.map(|detection| detection.seeds),
        cpu_us: u64::try_from(block.cpu.as_micros()).unwrap_or(u64::MAX),
        rule_wanted: &bug.named_by,
        rule_named: detection.and_then(|detection| detection.finding.rule_id()).map(RuleId::as_str),
        named: is_named(bug, block),
        first_seed: block.first_seed.to_string(),
        test: detection.map(|detection| detection.test),
        seed: detection.map(|detection| detection.seed.to_string()),
        kind: detection.map(|detection| detection.finding.kind.name()),
        message: detection.map(|detection| detection.finding.message()),
        code: detection.map(|detection| detection.finding.definition().name()),
        class: detection.map(|detection| detection.finding.class()),
        report: block.report.as_ref(),
        harm: block.harm.as_ref(),
        shrunk: block.shrunk.as_ref(),
    };
    serde_json::to_string(&line).expect("plain data is valid JSON")
}

#[cfg(test)]
mod tests {
    use super::super::detection_trial::Detection;
    use super::*;
    use ::tests::check::{Kind, Violation};

    fn bug() -> Bug {
        let text = "# 07: a title\n# Part: 2b\n# Breaks: StaleReply.\n# Leads to: ruin.\n# Named by: StaleReply\n\
                    in a.rs\nreplace  a\nwith  b\n";
        Bug::parse("07-stale-reply", text).unwrap()
    }

    fn block(detection: Option<(u64, &'static str)>) -> Block {
        let detection = detection.map(|(seeds, rule)| Detection {
            seeds,
            test: "rejoin_2b",
            seed: 99 + seeds,
            finding: Violation::new(Kind::Safety, rule, "facts").into(),
        });
        Block { shrunk: None, harm: None, report: None, first_seed: 100, detection, cpu: Duration::from_millis(5) }
    }

    #[test]
    fn a_row_sums_its_blocks_up() {
        let bug = bug();
        let mut blocks = vec![block(Some((1, "StaleReply"))); 94];
        blocks.extend(vec![block(Some((7, "Figure3.LogMatching"))); 2]);
        blocks.push(block(None));
        let row = Row { bug: &bug, blocks };
        assert!(row.is_found());
        let expected = "07-stale-reply                   2b    96/97         1,     -             0.005s    94/97  -          \
                        StaleReply in rejoin_2b";
        assert_eq!(row.render(), expected);
        let place = |what: &str| HEADING.find(what).unwrap() + what.len();
        assert_eq!(place("found"), expected.find("96/97").unwrap() + 5);
        assert_eq!(place("CPU to find"), expected.find("0.005s").unwrap() + 6);
        assert!(!Row { bug: &bug, blocks: vec![block(None)] }.is_found());
    }

    #[test]
    fn a_line_has_what_a_program_wants() {
        let found = block_line(&bug(), &block(Some((3, "StaleReply"))));
        let expected = r#"{"bug":"07-stale-reply","part":"2b","found":true,"seeds_to_find":3,"cpu_us":5000,"rule_wanted":["StaleReply"],"rule_named":"StaleReply","named":true,"first_seed":"100","test":"rejoin_2b","seed":"102","kind":"safety","message":"facts","code":"test-finds-violation","class":"safety"}"#;
        assert_eq!(found, expected);
        let missed = block_line(&bug(), &block(None));
        assert!(missed.contains(r#""found":false,"seeds_to_find":null"#), "{missed}");
    }
}
