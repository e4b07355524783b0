//! Generates random job inputs and task durations.

use std::collections::BTreeSet;
use std::ops::Range;

use labsim::time::Duration;
use mapreduce_interface::partition;
use testbed::Testbed;

/// The keys that most jobs use. With up to five reduce tasks, every task gets at least one key.
const WORDS: [&str; 12] =
    ["ant", "camel", "eel", "goat", "ibis", "jaguar", "lion", "mouse", "penguin", "seal", "wolf", "yak"];
/// Keys that a custom file format is likely to split, trim or merge by mistake.
const ODD_KEYS: [&str; 12] =
    ["two words", "", " ", "a", "A", "a ", "two\nlines", "a\ttab", "a\r", r"a\n", "größe 日本", "\"a\",b:c=d;e|f/g"];

pub(crate) struct Workload {
    pub(crate) inputs: Vec<Input>,
    pub(crate) reduces: usize,
    /// How long each reduce task takes, apart from its file operations.
    pub(crate) reduce_times: Vec<Duration>,
    /// A string that is appended to every value.
    pub(crate) value_suffix: &'static str,
}

pub(crate) struct Input {
    pub(crate) name: String,
    /// The keys that map returns for this input. A key may occur several times.
    pub(crate) keys: Vec<&'static str>,
    pub(crate) map_time: Duration,
}

impl Workload {
    /// Generates a word count job whose tasks take up to 1.5 s each.
    pub(crate) fn words(testbed: &Testbed, inputs: usize, reduces: usize) -> Self {
        Self::of_keys(testbed, &WORDS, inputs, reduces)
    }

    /// Generates a job with unusual names, keys and values, an empty input, and more reduce tasks than keys. Some task
    /// numbers have two digits, so one file name may be a prefix of another.
    pub(crate) fn odd(testbed: &Testbed) -> Self {
        let inputs = if testbed.chance(0.25) { 12 } else { 3 };
        // With 14 partitions, partitions 10 to 12 contain keys. With 13, all the two-digit partitions would be empty.
        let mut workload = Self::of_keys(testbed, &ODD_KEYS, inputs, 14).taking(testbed, 10..100);
        workload.value_suffix = " and\tmore\n";
        workload.inputs[0].name = "a long book.txt".to_owned();
        workload.inputs[1].keys.clear();
        workload
    }

    fn of_keys(testbed: &Testbed, keys: &[&'static str], inputs: usize, reduces: usize) -> Self {
        let input = |number| {
            // The first input contains every key at least once.
            let count = || if number == 0 { 1 + testbed.below(2) } else { testbed.below(3) };
            let mut keys = Vec::from_iter(keys.iter().flat_map(|key| (0..count()).map(|_| *key)));
            keys.sort_by_cached_key(|_| testbed.below(1000));
            Input { name: format!("in-{number}"), keys, map_time: Duration::ZERO }
        };
        let inputs = (0..inputs).map(input).collect();
        // Sometimes give all tasks the same length, so that the workers report their completion concurrently.
        let range_ms = if testbed.chance(0.3) { 700..701 } else { 10..1500 };
        Self { inputs, reduces, reduce_times: Vec::new(), value_suffix: "" }.taking(testbed, range_ms)
    }

    /// Assigns each task a new random duration from `range_ms`.
    pub(crate) fn taking(mut self, testbed: &Testbed, range_ms: Range<u64>) -> Self {
        let draw = || Duration::from_millis(range_ms.start + testbed.below(range_ms.end - range_ms.start));
        self.inputs.iter_mut().for_each(|input| input.map_time = draw());
        self.reduce_times = (0..self.reduces).map(|_| draw()).collect();
        self
    }

    /// Returns the keys that must appear in the output.
    pub(crate) fn keys(&self) -> BTreeSet<&'static str> {
        self.inputs.iter().flat_map(|input| &input.keys).copied().collect()
    }

    /// Returns the duration of the reduce task for `key` if `key` is the task's smallest key, and `None` otherwise.
    /// This way, each task's running time is simulated in a single call.
    pub(crate) fn reduce_time(&self, key: &str) -> Option<Duration> {
        let task = partition(key, self.reduces);
        let is_lower = |other: &&str| *other < key && partition(other, self.reduces) == task;
        (!self.inputs[0].keys.iter().any(is_lower)).then(|| self.reduce_times[task])
    }
}

impl Input {
    pub(crate) fn contents(&self) -> String {
        self.keys.chunks(5).map(|line| line.join(" ") + "\n").collect()
    }

    /// Returns how many values map emits for `key` from this input.
    pub(crate) fn count_of(&self, key: &str) -> usize {
        self.keys.iter().filter(|own| **own == key).count()
    }
}
