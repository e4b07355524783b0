//! Parses the supervisor's `lab run --json` output. The format is documented in `tests/docs/formats.md`.

use std::collections::{BTreeMap, BTreeSet};

use course_config::part_of_stub;
use plumbing::run_json::{Class, Finding, NOT_TRIED, Run};
use serde::Deserialize;

use crate::grade::{Example, FindingSummary, PartGrade, TestGrade};

/// The length at which headlines are truncated, since a student's panic message can be arbitrarily long.
const HEADLINE_CHARS_MAX: usize = 200;

/// The combined results of a submission's runs.
#[derive(Debug, Default)]
pub(crate) struct Sweep {
    pub(crate) parts: Vec<PartGrade>,
    /// The distinct findings, most severe first.
    pub(crate) findings: Vec<FindingSummary>,
    /// The tests in which a thread blocks forever or spins.
    pub(crate) hanging_tests: BTreeSet<String>,
    /// The parts whose stubs a run has reached, such as `2A`.
    pub(crate) stubs: BTreeSet<String>,
    /// True if some runs count as failures because the time limit was reached before they could start.
    pub(crate) is_out_of_time: bool,
    /// The number of runs that have no verdict because of a problem with the machine.
    pub(crate) unknown_runs: u64,
    /// The total running time of each test, in seconds.
    pub(crate) test_seconds: BTreeMap<String, f64>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Line {
    Run(Box<Run>),
    Summary { parts: Vec<PartLine> },
}

#[derive(Deserialize)]
struct PartLine {
    part: String,
    points: f64,
    safety_violation: bool,
    #[serde(default)]
    capped: bool,
    runs_without_harm: Option<u64>,
    settled_by: Option<String>,
}

impl Sweep {
    /// Parses a supervisor's output. Returns `None` unless it consists only of runs followed by one summary.
    pub(crate) fn read(output: &[u8]) -> Option<Self> {
        let mut lines = output.trim_ascii_end().split(|byte| *byte == b'\n').map(serde_json::from_slice);
        let Line::Summary { parts } = lines.next_back()?.ok()? else { return None };
        let part = |line: PartLine| PartGrade {
            name: line.part,
            tenths: (line.points * 10.0).round() as u64,
            has_safety_violation: line.safety_violation,
            is_capped: line.capped,
            runs_without_harm: line.runs_without_harm,
            is_provisional: line.settled_by.is_some(),
            tests: Vec::new(),
        };
        let mut sweep = Self { parts: parts.into_iter().map(part).collect(), ..Self::default() };
        let mut worst_classes = BTreeMap::new();
        for line in lines {
            let Line::Run(run) = line.ok()? else { return None };
            sweep.add(&run, &mut worst_classes)?;
        }
        sweep.findings.sort_by_key(|summary| (summary.class, std::cmp::Reverse(summary.runs)));
        Some(sweep)
    }

    /// Adds a run to the totals. `worst_classes` tracks the severity of each test's example failure.
    fn add(&mut self, run: &Run, worst_classes: &mut BTreeMap<String, Option<Class>>) -> Option<()> {
        let tests = &mut self.parts.iter_mut().find(|part| part.name == run.part)?.tests;
        if tests.last().is_none_or(|test| test.name != run.test) {
            tests.push(TestGrade { name: run.test.clone(), passed: 0, failed: 0, failure: None });
        }
        let (test, is_tried) = (tests.last_mut()?, run.finding.code.as_deref() != Some(NOT_TRIED));
        match &*run.verdict {
            "pass" => test.passed += 1,
            "fail" => test.failed += 1,
            _ => self.unknown_runs += 1,
        }
        *self.test_seconds.entry(run.test.clone()).or_default() += run.wall_us.unwrap_or(0) as f64 / 1e6;
        let failure = (run.verdict == "fail").then_some(&run.finding);
        if let Some(finding) =
            failure.filter(|finding| worst_classes.get(&run.test).is_none_or(|worst| finding.class < *worst))
        {
            worst_classes.insert(run.test.clone(), finding.class);
            test.failure = Some(example(run, finding));
        }
        self.stubs.extend(stub_of(&run.finding).map(str::to_owned));
        self.is_out_of_time |= !is_tried && run.finding.figure.as_deref() == Some("deadline");
        if run.kind.as_deref() == Some("stuck") {
            self.hanging_tests.insert(run.test.clone());
        }
        let mut codes = BTreeSet::new();
        for finding in failure.filter(|_| is_tried).into_iter().chain(&run.warnings) {
            let (code, class) = finding.code.clone().zip(finding.class)?;
            if !codes.insert(code.clone()) {
                continue;
            }
            match self.findings.iter_mut().find(|summary| summary.code == code) {
                Some(summary) => summary.runs += 1,
                None => self.findings.push(FindingSummary {
                    code,
                    class,
                    rule: finding.rule.clone(),
                    runs: 1,
                    example: example(run, finding),
                }),
            }
        }
        Some(())
    }
}

/// Returns the headline of a finding of `run`, and the arguments that repeat the run.
fn example(run: &Run, finding: &Finding) -> Example {
    let mut arguments = vec![run.test.clone(), "--seed".to_owned(), run.seed.clone()];
    let warning = finding.code.as_ref().filter(|_| finding.class == Some(Class::Warning));
    arguments.extend(warning.map(|code| format!("--strict={code}")));
    let stub = stub_of(finding).map(|part| format!("part {part} is not implemented yet"));
    let headline =
        stub.iter().chain(&finding.headline).take(1).flat_map(|text| text.lines().next()).flat_map(str::chars);
    Example { headline: headline.take(HEADLINE_CHARS_MAX).collect(), arguments }
}

/// Returns the name of a part if `finding` is the panic of one of its stubs.
fn stub_of(finding: &Finding) -> Option<&str> {
    part_of_stub(finding.message.as_deref()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SUMMARY: &str = r#"{"summary":true,"parts":[{"part":"2a","points":9.3,"of":20,"safety_violation":true}]}"#;

    fn run(test: &str, seed: u64, finding: &str, warnings: &str) -> String {
        let verdict = if finding.is_empty() { "pass" } else { "fail" };
        format!(
            r#"{{"test":"{test}","part":"2a","seed":"{seed}","verdict":"{verdict}",{finding}"warnings":[{warnings}]}}"#
        )
    }

    #[test]
    fn runs_become_points_examples_and_findings() {
        let late = r#"{"code":"late","class":"warning","headline":"late\nand more"}"#;
        let lines = [
            run("a_2a", 1, "", &format!("{late},{late}")),
            run("a_2a", 2, r#""code":"spin","class":"failure","kind":"stuck","#, late),
            run("a_2a", 3, r#""code":"two-leaders","class":"safety","#, ""),
            run("b_2a", 1, r#""code":"not-tried","class":"failure","figure":"deadline","#, ""),
            SUMMARY.to_owned(),
        ];
        let sweep = Sweep::read(lines.join("\n").as_bytes()).unwrap();
        let findings = sweep.findings.iter().map(|summary| (summary.runs, summary.example.arguments.join(" ")));
        let expected = [(1, "a_2a --seed 3"), (1, "a_2a --seed 2"), (2, "a_2a --seed 1 --strict=late")];
        assert_eq!(Vec::from_iter(findings), expected.map(|(runs, words)| (runs, words.to_owned())));
        assert_eq!(sweep.findings[2].example.headline, "late");
        let [first, second] = &sweep.parts[0].tests[..] else { panic!("{sweep:?}") };
        assert_eq!((sweep.parts[0].tenths, first.passed, first.failed, second.failed), (93, 1, 2, 1));
        assert_eq!(first.failure.as_ref().unwrap().command(), "cargo lab run a_2a --seed 3");
        assert!(sweep.is_out_of_time && sweep.hanging_tests.iter().eq(["a_2a"]));
    }

    #[test]
    fn a_part_says_whether_it_is_limited_and_whether_its_search_was_cut_short() {
        let sentence = |keys: &str| {
            let summary = SUMMARY.replace(r#""of":20,"#, keys);
            Sweep::read(summary.as_bytes()).unwrap().parts[0].safety_sentence().unwrap()
        };
        assert!(sentence(r#""limited":true,"capped":true,"#).contains("is capped"));
        assert_eq!(sentence(r#""limited":true,"capped":false,"#), "The tests of this part found a safety violation.");
        assert!(sentence(r#""runs_without_harm":70,"#).ends_with("No harm was found in 70 runs."));
        assert!(sentence(r#""runs_without_harm":7,"settled_by":"cargo lab run 2a","#).contains("provisional"));
    }

    #[test]
    fn output_with_anything_else_in_it_is_no_result() {
        let passed = run("a_2a", 1, "", "");
        assert!(Sweep::read(format!("{passed}\n{SUMMARY}\n").as_bytes()).is_some());
        for wrong in
            [String::new(), passed.clone(), format!("{SUMMARY}\n{SUMMARY}"), format!("hello\n{passed}\n{SUMMARY}")]
        {
            assert!(Sweep::read(wrong.as_bytes()).is_none(), "{wrong}");
        }
    }

    #[test]
    fn a_forged_code_stays_one_word_of_a_command() {
        let arguments = ["a_2a", "--strict=x; rm -rf ~\n"].map(str::to_owned).into();
        let example = Example { headline: String::new(), arguments };
        assert_eq!(example.command(), "cargo lab run a_2a '--strict=x??rm?-rf???'");
    }
}
