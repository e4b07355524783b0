//! Defines `RunSet`, a set of (test, seed) pairs that is stored as ranges of seeds.
//!
//! A sweep runs consecutive seeds, so even a million runs need only a few ranges.

use std::collections::BTreeMap;

use course_config::Shard;
use rangemap::RangeSet;
use serde::{Deserialize, Serialize};

use crate::report::ShardLabel;
use crate::run::{Jobs, SeedRange, TestCase};
use grading::suites::Registry;
use grading::watch::Strictness;

/// A set of runs. In JSON, each test has a list of ranges such as `0..20`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(into = "BTreeMap<String, Vec<String>>", try_from = "BTreeMap<String, Vec<String>>")]
pub(in crate::cli) struct RunSet(BTreeMap<String, RangeSet<u64>>);

impl RunSet {
    pub(in crate::cli) fn add(&mut self, test: &str, seeds: SeedRange) {
        if !seeds.is_empty() {
            self.0.entry(test.to_owned()).or_default().insert(seeds.first..seeds.end);
        }
    }

    pub(in crate::cli) fn contains(&self, test: &str, seed: u64) -> bool {
        self.0.get(test).is_some_and(|seeds| seeds.contains(&seed))
    }

    pub(in crate::cli) fn len(&self) -> u64 {
        self.ranges().fold(0, |sum, (_, seeds)| sum.saturating_add(seeds.len()))
    }

    pub(in crate::cli) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(in crate::cli) fn tests(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// Returns true if this set has exactly the seeds of `others` for each of the tests in `others`.
    pub(in crate::cli) fn has_same_seeds(&self, others: &Self) -> bool {
        others.0.iter().all(|(test, seeds)| self.0.get(test) == Some(seeds))
    }

    fn seeds(&self, test: &str) -> impl Iterator<Item = SeedRange> {
        self.0
            .get(test)
            .into_iter()
            .flat_map(RangeSet::iter)
            .map(|seeds| SeedRange { first: seeds.start, end: seeds.end })
    }

    fn ranges(&self) -> impl Iterator<Item = (&str, SeedRange)> {
        self.0.keys().flat_map(|test| self.seeds(test).map(move |seeds| (test.as_str(), seeds)))
    }

    pub(in crate::cli) fn without(&self, others: &Self) -> Self {
        let mut left = Self::default();
        for (test, seeds) in self.ranges() {
            match others.0.get(test) {
                None => left.add(test, seeds),
                Some(others) => others
                    .gaps(&(seeds.first..seeds.end))
                    .for_each(|gap| left.add(test, SeedRange { first: gap.start, end: gap.end })),
            }
        }
        left
    }

    /// Returns the union of this set and `others`.
    pub(in crate::cli) fn and(mut self, others: &Self) -> Self {
        others.ranges().for_each(|(test, seeds)| self.add(test, seeds));
        self
    }

    /// Returns the runs of one shard. Each test's seeds are split evenly among the shards, because tests differ in
    /// cost.
    pub(in crate::cli) fn of_shard(&self, shard: Shard) -> (Self, ShardLabel) {
        let (mut runs, mut position) = (Self::default(), 0);
        for (test, seeds) in self.ranges() {
            // Leftover seeds are assigned round-robin, continuing from one test to the next.
            let count = u64::from(shard.count);
            let (each, left_over) = (seeds.len() / count, seeds.len() % count);
            let first = seeds.first + each * u64::from(shard.number - 1);
            runs.add(test, SeedRange { first, end: first + each });
            for seed in seeds.end - left_over..seeds.end {
                if shard.has(position) {
                    runs.add(test, SeedRange::only(seed));
                }
                position += 1;
            }
        }
        let sweep = crc32fast::hash(&serde_json::to_vec(self).expect("names and ranges are valid JSON"));
        let label = ShardLabel { shard, sweep, planned: runs.len() };
        (runs, label)
    }

    /// Converts the set to the ordered list of jobs that the worker processes execute. Whole tests come first, in
    /// registry order, and then the single scenarios that `--only` selects and the scenario files.
    pub(in crate::cli) fn jobs(&self, registry: &Registry, strictness: Strictness) -> Jobs {
        let scenarios = self.0.keys().filter_map(|name| TestCase::find(registry, name)).filter(|case| !case.is_whole());
        let cases = registry.with_steps().map(TestCase::whole).chain(scenarios);
        let ranges = |case: TestCase| Vec::from_iter(self.seeds(&case.to_string()).map(|seeds| (case, seeds)));
        Jobs::new(cases.flat_map(ranges), strictness)
    }

    /// Returns a checksum of the lines of each scenario file in this set that can be read.
    pub(in crate::cli) fn scenario_digests(&self, registry: &Registry) -> Vec<u32> {
        let files = self.0.keys().filter_map(|name| TestCase::find(registry, name)?.file);
        files.map(|file| crc32fast::hash(file.text.as_bytes())).collect()
    }

    /// Returns the names of the tests in this set that `registry` does not have.
    pub(in crate::cli) fn unknown<'a>(&'a self, registry: &'a Registry) -> impl Iterator<Item = &'a str> {
        self.tests().filter(|test| TestCase::find(registry, test).is_none())
    }
}

impl From<RunSet> for BTreeMap<String, Vec<String>> {
    fn from(runs: RunSet) -> Self {
        let mut written = Self::new();
        for (test, seeds) in runs.ranges() {
            written.entry(test.to_owned()).or_default().push(seeds.to_string());
        }
        written
    }
}

impl TryFrom<BTreeMap<String, Vec<String>>> for RunSet {
    type Error = String;

    fn try_from(written: BTreeMap<String, Vec<String>>) -> Result<Self, String> {
        let mut runs = Self::default();
        for (test, seeds) in written {
            for seeds in seeds {
                runs.add(&test, seeds.parse()?);
            }
        }
        Ok(runs)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    /// Generates a random `RunSet` of two tests, together with the same runs as a plain set.
    fn some() -> impl Strategy<Value = (RunSet, BTreeSet<(&'static str, u64)>)> {
        let range = (prop::sample::select(vec!["a_2a", "b_2a"]), 0..30_u64, 0..10_u64);
        prop::collection::vec(range, 0..8).prop_map(|ranges| {
            let (mut runs, mut each) = (RunSet::default(), BTreeSet::new());
            for (test, first, length) in ranges {
                runs.add(test, SeedRange { first, end: first + length });
                each.extend((first..first + length).map(|seed| (test, seed)));
            }
            (runs, each)
        })
    }

    fn listed(runs: &RunSet) -> BTreeSet<(&str, u64)> {
        runs.ranges().flat_map(|(test, seeds)| seeds.iter().map(move |seed| (test, seed))).collect()
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 200, failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn shards_divide_the_runs_evenly((runs, _) in some(), count in 1..12_u32) {
            let first: Shard = format!("1/{count}").parse().unwrap();
            let shards = Vec::from_iter(first.siblings().map(|shard| runs.of_shard(shard).0));
            prop_assert_eq!(&shards.iter().fold(RunSet::default(), RunSet::and), &runs);
            prop_assert_eq!(shards.iter().map(RunSet::len).sum::<u64>(), runs.len());
            prop_assert!(shards.iter().all(|shard| shard.len() <= runs.len().div_ceil(count.into())));
        }

        #[test]
        fn ranges_are_the_runs_in_them((runs, each) in some(), (others, other_each) in some()) {
            prop_assert_eq!(&listed(&runs), &each);
            prop_assert_eq!(runs.len(), each.len() as u64);
            let (rest, all) = (runs.without(&others), runs.clone().and(&others));
            prop_assert_eq!(listed(&rest), each.difference(&other_each).copied().collect());
            prop_assert_eq!(listed(&all), each.union(&other_each).copied().collect());
            let written = serde_json::to_string(&runs).expect("names and numbers are valid JSON");
            prop_assert_eq!(serde_json::from_str::<RunSet>(&written).expect("it is one"), runs);
        }
    }

    #[test]
    fn consecutive_runs_are_a_few_ranges() {
        let mut runs = RunSet::default();
        (0..10_000).filter(|seed| *seed != 17).for_each(|seed| runs.add("a_2a", SeedRange::only(seed)));
        assert_eq!(serde_json::to_string(&runs).expect("it is JSON"), r#"{"a_2a":["0..17","18..10000"]}"#);
    }

    #[test]
    fn jobs_are_in_the_order_of_the_registry() {
        let mut runs = RunSet::default();
        for test in ["reelection_2a", "gone_2a", "initial_election_2a"] {
            runs.add(test, SeedRange { first: 3, end: 5 });
        }
        let registry = Registry::labs();
        let jobs: Vec<_> =
            runs.jobs(&registry, Strictness::Lenient).iter().map(|job| (job.case.test.name, job.seed)).collect();
        let [first, second] = ["initial_election_2a", "reelection_2a"];
        assert_eq!(jobs, [(first, 3), (first, 4), (second, 3), (second, 4)]);
        assert_eq!(runs.unknown(&registry).collect::<Vec<_>>(), ["gone_2a"]);
    }
}
