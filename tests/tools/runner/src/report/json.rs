//! Formats the summary of a sweep (a batch of runs over many seeds) and the list of tests as JSON lines.

use std::collections::BTreeSet;
use std::time::Duration;

use course_config::Shard;
use serde::{Deserialize, Serialize};

use super::card::Card;
use super::points::{self, PartPoints};
use crate::run::{PartSearch, sources, strictness};
use crate::units::micros;
use grading::check::Harm;
use grading::suites::{LabTest, Registry, points_digest};
use grading::watch::Strictness;

/// Identifies one shard of a larger sweep, so that `lab report` can detect missing shards.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct ShardLabel {
    pub(crate) shard: Shard,
    /// A checksum of the tests and seeds of all shards together.
    pub(crate) sweep: u32,
    /// The number of runs planned for this shard.
    pub(crate) planned: u64,
}

#[derive(Serialize)]
struct SummaryLine<'a> {
    summary: bool,
    runs: u64,
    passed: u64,
    failed: u64,
    unknown: u64,
    cpu_us: u64,
    /// The duration of the sweep. It is less than the sum over its runs if they ran in parallel.
    wall_us: u64,
    points: f64,
    of: u64,
    parts: Vec<PartLine<'a>>,
    /// True if a part's score depends on a harm search that was not run, or on a search or a run that was cut short.
    provisional: bool,
    /// Which warnings fail a run, as a value of `LAB_STRICT`. It is null if none does.
    strict: Option<&'static str>,
    /// The version of the tests.
    tests: &'static str,
    /// A hash of the course's scoring settings (points and weights) that the score was computed with.
    course: String,
    /// A hash of the source files. If the sources change, the same seeds produce different runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    sources: Option<&'a str>,
    #[serde(flatten)]
    shard: Option<ShardLabel>,
}

#[derive(Serialize)]
struct PartLine<'a> {
    part: &'static str,
    points: f64,
    of: u64,
    lost: LostPoints,
    warned_rules: &'a BTreeSet<String>,
    safety_violation: bool,
    limited: bool,
    capped: bool,
    harm: Option<Harm>,
    /// The command-line arguments that select the harmful run.
    #[serde(skip_serializing_if = "Option::is_none")]
    harmful: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    runs_without_harm: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    search: Option<PartSearch>,
    /// The command that computes the final score, if the points are provisional.
    #[serde(skip_serializing_if = "Option::is_none")]
    settled_by: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    optional: bool,
}

#[derive(Serialize)]
struct LostPoints {
    failures: f64,
    warnings: f64,
    #[serde(skip_serializing_if = "Option::is_none")]
    violations: Option<f64>,
    safety_cap: f64,
}

impl<'a> PartLine<'a> {
    fn of(part: &'a PartPoints, card: &Card, registry: &Registry) -> Self {
        let safety = card.safety(registry, part.part);
        let runs_without_harm = safety.runs_without_harm();
        let violations = runs_without_harm.map(|_| points(part.lost_to_violations));
        let (harm, harmful) = safety.harm.unzip();
        let [failures, warnings, safety_cap] =
            [part.lost_to_failures, part.lost_to_warnings, part.lost_to_safety_cap].map(points);
        Self {
            part: part.part.name,
            points: points(part.tenths),
            of: part.of,
            lost: LostPoints { failures, warnings, violations, safety_cap },
            warned_rules: &part.warned_rules,
            safety_violation: part.has_safety_violation,
            limited: part.is_limited,
            capped: part.is_capped,
            harm,
            harmful,
            runs_without_harm,
            search: safety.search,
            settled_by: card.full_command(registry, part.part).or_else(|| card.settling_command(registry, part.part)),
            optional: part.part.is_optional(),
        }
    }
}

fn points(tenths: u64) -> f64 {
    tenths as f64 / 10.0
}

/// Formats the JSON summary that ends a sweep's output. `source_digest` is a hash of the sources that were tested.
pub(crate) fn sweep_summary(
    card: &Card,
    wall: Duration,
    registry: &Registry,
    strictness: Strictness,
    source_digest: Option<&str>,
    shard: Option<ShardLabel>,
) -> String {
    let (total, parts) = (card.total(), card.points(registry));
    let earned = points::total(&parts);
    let lines = Vec::from_iter(parts.iter().map(|part| PartLine::of(part, card, registry)));
    line(&SummaryLine {
        points: points(earned.tenths),
        of: earned.of,
        provisional: lines.iter().any(|part| part.settled_by.is_some()),
        parts: lines,
        strict: strictness::value(strictness),
        summary: true,
        runs: total.runs,
        passed: total.passed(),
        failed: total.failed,
        unknown: total.unknown,
        cpu_us: micros(total.cpu),
        wall_us: micros(wall),
        tests: sources::version(),
        course: points_digest(),
        sources: source_digest,
        shard,
    })
}

#[derive(Serialize)]
struct TestLine<'a> {
    part: &'a str,
    test: &'a str,
    title: &'a str,
    points: u32,
}

/// Formats a test for `cargo lab list --json`.
pub(crate) fn test_line(test: &LabTest) -> String {
    line(&TestLine { part: test.part.name, test: test.name, title: test.title, points: test.points })
}

fn line(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("strings and numbers are valid JSON")
}
