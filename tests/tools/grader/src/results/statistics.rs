//! Computes class statistics: the score distribution, the most common findings, and the tests that fail most often.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::grade::{FindingSummary, Grade};

/// The distribution of a class's scores for one part or for the total. Scores are in tenths of a point.
pub(super) struct Distribution {
    /// The number of submissions in each tenth of the score range, followed by the number with full points.
    pub(super) bins: [usize; 11],
    pub(super) median: u64,
    pub(super) mean: u64,
}

pub(super) struct CommonFinding<'a> {
    /// The most severe occurrence.
    pub(super) example: (&'a Grade, &'a FindingSummary),
    pub(super) grades: Vec<&'a Grade>,
}

pub(super) struct FailedTest<'a> {
    pub(super) name: &'a str,
    pub(super) failed: usize,
    /// The number of submissions for which at least one run of the test produced a result.
    pub(super) ran: usize,
}

impl Distribution {
    /// Returns the distribution of `tenths` out of `of` whole points, or `None` if there are no grades.
    pub(super) fn new(mut tenths: Vec<u64>, of: u64) -> Option<Self> {
        tenths.sort_unstable();
        let count = tenths.len();
        let median = (tenths.get(count / 2)? + tenths[(count - 1) / 2]).div_ceil(2);
        let mean = (tenths.iter().sum::<u64>() + count as u64 / 2) / count as u64;
        let mut bins = [0; 11];
        for tenths in tenths {
            bins[tenths.checked_div(of).map_or(10, |bin| bin.min(10)) as usize] += 1;
        }
        Some(Self { bins, median, mean })
    }
}

/// Returns the class's findings grouped by code and rule, starting with those that affect the most submissions.
pub(super) fn common_findings(grades: &[Grade]) -> Vec<CommonFinding<'_>> {
    let mut all = BTreeMap::new();
    for grade in grades {
        for finding in &grade.findings {
            let new = CommonFinding { example: (grade, finding), grades: Vec::new() };
            let common = all.entry((&finding.code, &finding.rule)).or_insert(new);
            if finding.class < common.example.1.class {
                common.example = (grade, finding);
            }
            if common.grades.last().is_none_or(|last| last.submission.key != grade.submission.key) {
                common.grades.push(grade);
            }
        }
    }
    let mut all = Vec::from_iter(all.into_values());
    all.sort_by_key(|common| (Reverse(common.grades.len()), common.example.1.class));
    all
}

/// Returns the failing tests, starting with those that fail for the most submissions.
pub(super) fn failed_tests(grades: &[Grade]) -> Vec<FailedTest<'_>> {
    let mut all = BTreeMap::new();
    for test in grades.iter().flat_map(|grade| &grade.parts).flat_map(|part| &part.tests) {
        let counts = all.entry(&test.name).or_insert(FailedTest { name: &test.name, failed: 0, ran: 0 });
        counts.failed += usize::from(test.failed > 0);
        counts.ran += usize::from(test.failed + test.passed > 0);
    }
    let mut all = Vec::from_iter(all.into_values().filter(|test| test.failed > 0));
    all.sort_by_key(|test| Reverse(test.failed));
    all
}
