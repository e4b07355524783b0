//! Defines the scenarios and their metrics, and formats each metric's median and 99th percentile across all seeds.

use std::fmt::Write;
use std::time::Duration;

use crate::trial::{Sample, Scenario, Victim};

/// The samples for one protocol, indexed by section and then by seed.
pub(crate) type Column = Vec<Vec<Sample>>;

/// A scenario and the metrics that the table shows for it.
pub(crate) struct Section {
    pub(crate) title: &'static str,
    pub(crate) scenario: Scenario,
    metrics: &'static [Metric],
}

/// A row label and the function that computes the row's value for one run.
type Metric = (&'static str, fn(&Sample) -> f64);

const PAUSE: Metric = ("longest pause between writes, ms", |sample| {
    millis(sample.writes.array_windows().map(|[earlier, later]| later.end - earlier.end).max().unwrap_or_default())
});
const MESSAGES: Metric = ("messages per write", |sample| per_write(sample, sample.messages));
const SYNCS: Metric = ("syncs per write", |sample| per_write(sample, sample.syncs));
const FAILED_PUTS: Metric = ("failed puts per 100 writes", |sample| per_write(sample, 100 * sample.failed_puts));
const WRITES: Metric = ("writes started per second", |sample| sample.writes.len() as f64);
const MEDIAN_WRITE: Metric = ("median write, ms", |sample| percentile(write_times(sample), 50));
const SLOWEST_WRITE: Metric = ("slowest write, ms", |sample| percentile(write_times(sample), 100));

const ALONE: Scenario = Scenario { clients: 1, shares_key: false, crash: None };
const OWN_KEYS: Scenario = Scenario { clients: 8, ..ALONE };

pub(crate) const SECTIONS: &[Section] = &[
    Section {
        title: "eight clients, the leader crashes",
        scenario: Scenario { crash: Some(Victim::Leader), ..OWN_KEYS },
        metrics: &[PAUSE],
    },
    Section {
        title: "eight clients, a follower crashes",
        scenario: Scenario { crash: Some(Victim::Follower), ..OWN_KEYS },
        metrics: &[PAUSE],
    },
    Section { title: "one client", scenario: ALONE, metrics: &[MESSAGES, SYNCS, MEDIAN_WRITE] },
    Section {
        title: "eight clients, separate keys",
        scenario: OWN_KEYS,
        metrics: &[MESSAGES, SYNCS, WRITES, SLOWEST_WRITE],
    },
    Section {
        title: "eight clients, one key",
        scenario: Scenario { shares_key: true, ..OWN_KEYS },
        metrics: &[MESSAGES, SYNCS, WRITES, SLOWEST_WRITE, FAILED_PUTS],
    },
];

pub(crate) fn render(seeds: u64, paxos: &Column, raft: Option<&Column>) -> String {
    let mut text =
        format!("Medians of {seeds} runs (99th percentiles in parentheses). Each failed put costs an extra get.\n\n");
    let mut row = |label: &str, [paxos, raft]: [&str; 2]| {
        writeln!(text, "{}", format!("{label:<36}{paxos:>18}{raft:>18}").trim_end()).expect("a String takes any text");
    };
    row("", ["Paxos", "Raft"]);
    for (index, section) in SECTIONS.iter().enumerate() {
        row(section.title, ["", ""]);
        for (label, metric) in section.metrics {
            let cell = |column: &Column| {
                let [median, tail] = [50, 99].map(|rank| rounded(percentile(column[index].iter().map(metric), rank)));
                format!("{median} ({tail})")
            };
            row(&format!("  {label}"), [&cell(paxos), &raft.map_or_else(|| "-".to_owned(), cell)]);
        }
    }
    text
}

fn millis(time: Duration) -> f64 {
    time.as_secs_f64() * 1000.0
}

fn per_write(sample: &Sample, count: u64) -> f64 {
    count as f64 / sample.writes.len() as f64
}

fn write_times(sample: &Sample) -> impl Iterator<Item = f64> {
    sample.writes.iter().map(|write| millis(write.end - write.start))
}

/// Returns the smallest value that is greater than or equal to `rank` percent of `values`, which must not be empty.
fn percentile(values: impl Iterator<Item = f64>, rank: usize) -> f64 {
    let mut values = Vec::from_iter(values);
    values.sort_by(f64::total_cmp);
    values[(values.len() * rank).div_ceil(100) - 1]
}

fn rounded(metric: f64) -> String {
    format!("{metric:.*}", usize::from(metric < 20.0))
}
