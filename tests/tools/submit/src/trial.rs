//! Tests a submission with fresh seeds, and estimates how many points it would lose for any failures.
//!
//! The first round runs each test with one more seed than grading uses. Later rounds use up the remaining time,
//! dividing it among the tests in the same proportions as grading does.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};
use std::ops::Range;
use std::time::{Duration, Instant};

use course_config::Part;
use course_config::progress::STUB_MARKER;
use indicatif::{ProgressBar, ProgressStyle};
use plumbing::run_json::{Class, NOT_TRIED, Run};

use crate::lab::{Lab, Test};
use crate::print;
use crate::workspace::Workspace;

/// The first seed is drawn from this range, far above the seeds that a student has run.
const FIRST_SEEDS: Range<u64> = 100_000_000..900_000_000;
/// The maximum number of rounds. Each round is sized from the speed measured so far, so a few reach the deadline.
const ROUNDS_MAX: u32 = 4;

/// The accumulated results of one test.
struct Tally {
    test: Test,
    /// The number of seeds that grading uses for the test.
    graded: u64,
    /// The number of runs with a verdict. Skipped (`not-tried`) runs count as failures, as they do in grading.
    runs: u64,
    not_tried: u64,
    /// Maps each finding code to the first run that failed with it and the number of runs that did.
    failures: BTreeMap<String, (Run, u64)>,
}

/// Tests the `named` parts (by default, the parts that the student has started) for about `time`. Prints the results,
/// and returns the exit code of the runs.
pub(crate) fn run(mut lab: Lab, workspace: &Workspace, named: Vec<&Part>, time: Duration) -> Result<u8, String> {
    let (began, tests) = (Instant::now(), lab.list(&[])?);
    let (parts, chosen) = choose(&lab, workspace, named, &tests)?;
    if let Some(code) = lab.interruption() {
        return Ok(code);
    }
    if parts.is_empty() {
        print("\nYou have not started any part, so no tests were run. Run `cargo lab watch` to see your first task.\n");
        return Ok(0);
    }
    let others = Vec::from_iter(workspace.parts.iter().filter(|part| !parts.contains(part)));
    let others = if others.is_empty() { String::new() } else { format!(" (skipping {})", titles(&others)) };
    print(&format!(
        "\nTesting {}{others} with fresh seeds for {} s. Press Ctrl-C to stop early; the archive is already saved.\n",
        titles(&parts),
        time.as_secs()
    ));
    let tests = tests.into_iter().filter(|test| chosen.contains(&test.name));
    let mut tallies = Vec::from_iter(tests.map(|test| Tally {
        graded: workspace.graded_seeds(&test.name),
        test,
        runs: 0,
        not_tried: 0,
        failures: BTreeMap::new(),
    }));
    let is_overdue = make_rounds(&mut lab, &mut tallies, began + time)?;
    let code = lab.report()?;
    print(&format!("\n{}", seed_counts(&tallies)));
    let (tested, all) = (tallies.iter().filter(|tally| tally.runs > 0).count(), tallies.len());
    if lab.interruption().is_some() {
        if tested == 0 {
            print("The runs were interrupted before the first result.\n");
        } else {
            print(&format!("The runs were interrupted. The points above cover {tested} of {all} tests.\n"));
        }
    } else if is_overdue {
        print(&format!(
            "Testing continued past {} s so that every test could run with more seeds than the grader uses.\n",
            time.as_secs()
        ));
    }
    if tested > 0 {
        print(&failures(&tallies, workspace.course.weights));
    }
    Ok(lab.interruption().unwrap_or(code))
}

/// Returns the parts to test, and the names of their tests.
///
/// As in `lab watch`, a part counts as started if its first test reaches no stub or its first step passes. As in
/// `lab run`, unstarted bonus parts and unimplemented optional parts are skipped, along with any tests that need them.
fn choose<'a>(
    lab: &Lab,
    workspace: &'a Workspace,
    named: Vec<&'a Part>,
    tests: &[Test],
) -> Result<(Vec<&'a Part>, BTreeSet<String>), String> {
    let runs = lab.probe(&Vec::from_iter(named.iter().map(|part| &*part.name)))?;
    let runs_of = |part: &Part| {
        let tests = tests.iter().filter(|test| test.part == part.name);
        Vec::from_iter(tests.filter_map(|test| runs.iter().find(|run| run.test == test.name)))
    };
    let mut parts = named;
    if parts.is_empty() {
        let steps = lab.list(&["--steps"])?;
        for part in &workspace.parts {
            let lacks = |name: &String| workspace.parts.iter().any(|own| own.name == *name && !parts.contains(&own));
            let Some(first) = runs_of(part).first().copied().filter(|_| !part.needs.iter().any(lacks)) else {
                continue;
            };
            let is_begun = match steps.iter().find(|step| step.part == part.name) {
                _ if !first.finding.message.as_ref().is_some_and(|message| message.contains(STUB_MARKER)) => true,
                Some(step) => lab.probe(&[&step.name])?.iter().any(|run| run.verdict == "pass"),
                None => false,
            };
            parts.extend(is_begun.then_some(part));
        }
    }
    let chosen = parts.iter().flat_map(|part| runs_of(part)).map(|run| run.test.clone()).collect();
    Ok((parts, chosen))
}

/// Runs the tests in rounds until the `deadline`. Returns true if the first round alone exceeded the deadline.
fn make_rounds(lab: &mut Lab, tallies: &mut [Tally], deadline: Instant) -> Result<bool, String> {
    // All tests in a sweep use the same seeds, so group the tests by their graded seed count and run a sweep per group.
    let mut groups = BTreeMap::<u64, Vec<String>>::new();
    tallies.iter().for_each(|Tally { test, graded, .. }| groups.entry(*graded).or_default().push(test.name.clone()));
    let mut next_seed = FIRST_SEEDS.start + RandomState::new().hash_one(()) % (FIRST_SEEDS.end - FIRST_SEEDS.start);
    let style = ProgressStyle::with_template("{bar:30} {pos}/{len}  {eta}").expect("the template is right");
    let (bar, began) = (ProgressBar::new(0).with_style(style.progress_chars("=> ")), Instant::now());
    // The size of the next round and of all finished rounds, as multiples of the seed counts that grading uses.
    let (mut share, mut shares_made) = (1.0, 0.0);
    let mut is_overdue = false;
    for round in 0..ROUNDS_MAX {
        let count = |graded: u64| (graded as f64 * share) as u64 + u64::from(round == 0);
        if groups.keys().any(|graded| count(*graded) == 0) {
            break;
        }
        bar.inc_length(groups.iter().map(|(graded, tests)| count(*graded) * tests.len() as u64).sum());
        for (graded, tests) in &groups {
            let seeds = next_seed..next_seed + count(*graded);
            next_seed = seeds.end;
            lab.sweep(&Vec::from_iter(tests.iter().map(String::as_str)), seeds, |run| {
                bar.inc(1);
                if let Some(tally) = tallies.iter_mut().find(|tally| tally.test.name == run.test) {
                    tally.add(run);
                }
            })?;
        }
        let left = deadline.saturating_duration_since(Instant::now());
        is_overdue |= round == 0 && left.is_zero();
        shares_made += share;
        share = shares_made * left.div_duration_f64(began.elapsed());
    }
    bar.finish_and_clear();
    Ok(is_overdue)
}

impl Tally {
    fn add(&mut self, run: Run) {
        self.runs += u64::from(run.verdict != "unknown");
        match run.finding.code.clone().filter(|_| run.verdict == "fail") {
            Some(code) if code == NOT_TRIED => self.not_tried += 1,
            Some(code) => self.failures.entry(code).or_insert((run, 0)).1 += 1,
            None => {}
        }
    }

    /// Returns the penalty for `count` failed runs, in tenths of a point, including their share of the skipped runs.
    fn lost_tenths(&self, count: u64) -> u64 {
        let failed: u64 = self.failures.values().map(|(_, count)| count).sum();
        (u64::from(self.test.points) * 10 * count * (failed + self.not_tried)).div_ceil(failed * self.runs)
    }
}

/// Returns lines that compare the number of seeds that each test ran with the number that grading uses.
fn seed_counts(tallies: &[Tally]) -> String {
    let mut counts = BTreeMap::<(u64, u64), usize>::new();
    tallies.iter().for_each(|tally| *counts.entry((tally.graded, tally.runs - tally.not_tried)).or_default() += 1);
    let line = |((graded, made), tests): ((u64, u64), usize)| {
        let tests = if tests == 1 { "1 test".to_owned() } else { format!("{tests} tests each") };
        format!("{tests} ran with {made} fresh seeds; grading uses {graded}.\n")
    };
    counts.into_iter().map(line).collect()
}

/// Lists each finding that caused runs of a part to fail, with its penalty and the command to reproduce its first run.
/// Safety violations come last, where they are most visible.
fn failures(tallies: &[Tally], weights: course_config::Weights) -> String {
    let mut findings = BTreeMap::<(bool, &str, &str), Vec<(&Tally, &Run, u64)>>::new();
    for tally in tallies {
        for (code, (run, count)) in &tally.failures {
            let is_violation = run.finding.class == Some(Class::Safety);
            findings.entry((is_violation, &tally.test.part, code)).or_default().push((tally, run, *count));
        }
    }
    let mut text = if findings.is_empty() { "No runs failed.\n" } else { "\n" }.to_owned();
    for ((is_violation, part, code), tests) in findings {
        let points: u32 = tallies.iter().filter(|tally| tally.test.part == part).map(|tally| tally.test.points).sum();
        let (title, runs, first) = (part.to_uppercase(), tests.iter().map(|(.., count)| count).sum(), tests[0].1);
        let kept = f64::from(points) * weights.safety_cap_percent / 100.0;
        let cost = if points == 0 {
            "which does not affect your score".to_owned()
        } else if first.continuation.is_some() {
            let share = weights.violations_percent;
            format!(
                "a safety violation: the penalty is {share}% of {title}, and if it causes harm, {title} earns at most \
                 {kept:.1} of {points} points"
            )
        } else if is_violation {
            format!(
                "a safety violation: if it occurs in any graded run, {title} earns at most {kept:.1} of {points} \
                 points"
            )
        } else {
            let tenths: u64 = tests.iter().map(|(tally, _, count)| tally.lost_tenths(*count)).sum();
            format!("which would cost you about {:.1} of {points} points", tenths as f64 / 10.0)
        };
        let (runs, tests) = (counted(runs, "run"), counted(tests.len() as u64, "test"));
        text += &format!("{title}: {code} in {runs} of {tests}, {cost}\n");
        text += &format!("  cargo lab run {} --seed {}\n", first.test, first.seed);
    }
    text
}

fn counted(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

fn titles(parts: &[&Part]) -> String {
    Vec::from_iter(parts.iter().map(|part| part.name.to_uppercase())).join(", ")
}
