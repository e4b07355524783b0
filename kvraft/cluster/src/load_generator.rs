//! The `load` subcommand, which benchmarks a cluster with many clients, each making one call at a time.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use clap::{Args, value_parser};
use serde_json::json;

use crate::client::{BYTES_MAX, Client, seconds};
use crate::history_recorder::Call;
use crate::say;

/// The multiplier that turns a counter into a benchmark key, so that keys are not used in sorted order. It is odd, so
/// no two counter values give the same key.
const SCATTER: u32 = 0x9E37_79B1;

#[derive(Args)]
pub(crate) struct Load {
    /// The number of concurrent clients
    #[arg(long, value_name = "N", default_value_t = 64, value_parser = value_parser!(u16).range(1..=2000))]
    clients: u16,
    /// How many seconds the benchmark runs
    #[arg(long, default_value = "10", value_parser = seconds, conflicts_with = "calls")]
    seconds: Duration,
    /// End the benchmark after this many calls, instead of after --seconds
    #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(1..))]
    calls: Option<u64>,
    /// How many distinct keys the benchmark uses; the calls cycle through them
    #[arg(long, value_name = "N", default_value_t = 10_000, value_parser = value_parser!(u32).range(1..))]
    keys: u32,
    /// The prefix of all keys that the benchmark uses [default: load/, or with --history a new random prefix for each
    /// run]
    #[arg(long, value_name = "TEXT")]
    prefix: Option<String>,
    /// Pad each written value to at least this many bytes; every value is unique
    #[arg(long, value_name = "BYTES", default_value_t = 100, value_parser = value_parser!(u32).range(..BYTES_MAX as i64))]
    value_bytes: u32,
    /// The percentage of calls that are gets
    #[arg(long, value_name = "PERCENT", default_value_t = 0, value_parser = value_parser!(u8).range(..=100))]
    gets: u8,
    /// The percentage of calls that are appends; calls that are neither gets nor appends are puts
    #[arg(long, value_name = "PERCENT", default_value_t = 0, value_parser = value_parser!(u8).range(..=100))]
    appends: u8,
    /// How many milliseconds each client pauses between two calls
    #[arg(long, value_name = "MS", default_value_t = 0)]
    pause_ms: u16,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

#[derive(Default)]
struct Tally {
    /// A histogram: the number of calls for each latency, in hundredths of a millisecond.
    times: BTreeMap<u64, u64>,
    failed: u64,
}

impl Tally {
    fn calls(&self) -> u64 {
        self.times.values().sum()
    }

    fn percentile_ms(&self, percent: u64) -> f64 {
        let wanted = (self.calls() * percent).div_ceil(100);
        let mut passed = 0;
        let found = self.times.iter().find(|(_, count)| {
            passed += **count;
            passed >= wanted
        });
        found.map_or(0.0, |(time, _)| *time as f64 / 100.0)
    }
}

impl Load {
    pub(crate) fn run(&self, client: &Client) -> Result<()> {
        ensure!(self.gets + self.appends <= 100, "--gets and --appends add up to more than 100 percent");
        client.ends()?;
        // The history checker assumes that all keys start out empty, so a recorded run needs a fresh prefix.
        let default_prefix =
            if client.has_history() { format!("load-{:08x}/", rand::random::<u32>()) } else { "load/".to_owned() };
        let prefix = self.prefix.as_ref().unwrap_or(&default_prefix);
        let count = AtomicU64::new(0);
        let started = Instant::now();
        let tallies: Result<Vec<Tally>> = std::thread::scope(|scope| {
            let spawn_client = |_| {
                let client = client.sibling();
                let count = &count;
                scope.spawn(move || self.work(client, prefix, count, started))
            };
            let threads: Vec<_> = (0..self.clients).map(spawn_client).collect();
            // Refresh the member list periodically, because every member could be replaced before a failed call
            // triggers a refresh.
            let mut last_refresh = Instant::now();
            while !threads.iter().all(|thread| thread.is_finished()) {
                std::thread::sleep(Duration::from_millis(5));
                if last_refresh.elapsed() > Duration::from_secs(1) {
                    last_refresh = client.ends().map(|_| Instant::now())?;
                }
            }
            threads.into_iter().map(|thread| thread.join().expect("a panic ends the process")).collect()
        });

        // Merge the clients' histograms, so that the percentiles cover all calls.
        let seconds = started.elapsed().as_secs_f64();
        let mut all = Tally::default();
        for tally in tallies? {
            all.failed += tally.failed;
            tally.times.into_iter().for_each(|(time, count)| *all.times.entry(time).or_default() += count);
        }
        let calls = all.calls();
        let failed = all.failed;
        let [median, p99, max] = [50, 99, 100].map(|percent| all.percentile_ms(percent));
        let rate = (calls as f64 / seconds).round();
        if self.json {
            say(json!({
                "version": 1, "calls": calls, "failed": failed, "seconds": seconds, "per_second": rate,
                "median_ms": median, "p99_ms": p99, "max_ms": max,
            }))?;
        } else {
            say(format!(
                "{calls} calls in {seconds:.1} s: {rate} per second; median {median} ms, p99 {p99} ms, max {max} ms"
            ))?;
        }
        ensure!(failed == 0, "{failed} additional calls timed out. Run `status` to check the servers");
        Ok(())
    }

    fn work(&self, mut client: Client, prefix: &str, count: &AtomicU64, started: Instant) -> Result<Tally> {
        let mut tally = Tally::default();
        let dots = ".".repeat(self.value_bytes as usize);
        loop {
            let number = count.fetch_add(1, Ordering::Relaxed);
            let called = Instant::now();
            if self.calls.map_or(called - started >= self.seconds, |calls| number >= calls) {
                return Ok(tally);
            }
            let key = format!("{prefix}{:08x}", ((number % u64::from(self.keys)) as u32).wrapping_mul(SCATTER));
            let mut value = format!("<{number}>");
            value += dots.get(value.len()..).unwrap_or_default();
            let call = match rand::random_range(0..100) {
                drawn if drawn < self.gets => Call::Get,
                drawn if drawn < self.gets + self.appends => Call::Append(&value),
                _ => Call::Put(&value),
            };
            match client.call(&key, call)? {
                Ok(_) => *tally.times.entry(called.elapsed().as_micros() as u64 / 10).or_default() += 1,
                Err(_) => tally.failed += 1,
            }
            std::thread::sleep(Duration::from_millis(self.pause_ms.into()));
        }
    }
}
