//! Counts what a class has in common: the spread of its points, its mistakes, and the tests that it fails.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::grade::{Grade, Mistake};

/// The points of a class in one part, or in all parts. Points are in tenths.
pub(super) struct Distribution {
    /// The number of hand-ins in each tenth of the range, and last the number with full points.
    pub(super) bins: [usize; 11],
    pub(super) median: u64,
    pub(super) mean: u64,
}

/// A finding that occurs in one or more hand-ins.
pub(super) struct CommonMistake<'a> {
    /// The occurrence of the worst class.
    pub(super) example: (&'a Grade, &'a Mistake),
    pub(super) grades: Vec<&'a Grade>,
}

/// A test that fails in one or more hand-ins.
pub(super) struct FailedTest<'a> {
    pub(super) name: &'a str,
    pub(super) failed: usize,
    /// The number of hand-ins in which a run of the test has a result.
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

/// Returns the mistakes of the class by code and rule, those of the most hand-ins first.
pub(super) fn common_mistakes(grades: &[Grade]) -> Vec<CommonMistake<'_>> {
    let mut all = BTreeMap::new();
    for grade in grades {
        for mistake in &grade.mistakes {
            let new = CommonMistake { example: (grade, mistake), grades: Vec::new() };
            let common = all.entry((&mistake.code, &mistake.rule)).or_insert(new);
            if mistake.class < common.example.1.class {
                common.example = (grade, mistake);
            }
            if common.grades.last().is_none_or(|last| last.hand_in.key != grade.hand_in.key) {
                common.grades.push(grade);
            }
        }
    }
    let mut all = Vec::from_iter(all.into_values());
    all.sort_by_key(|common| (Reverse(common.grades.len()), common.example.1.class));
    all
}

/// Returns the tests that fail, those that fail in the most hand-ins first.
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
