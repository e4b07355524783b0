//! Defines the background network, disk and thread faults that apply during one adversary scenario.
//!
//! A *delicate* scenario depends on a precise message order, which background faults would disrupt, so it usually runs
//! on a clean network. The other scenarios are more effective with background faults.

use std::fmt;

use labsim::decision::Kind;
use labsim::links::Link;
use labsim::time::Duration;

use super::rng::Rng;
use crate::harness::Lab;

/// The lane in which slow-link faults are numbered for shrinking. Using a separate lane keeps them from shifting the
/// numbers of other faults.
const WEATHER_LANE: u64 = 2;

/// The minimum latency of a message between servers.
pub(super) const DELAY_MIN: Duration = Duration::from_micros(200);

/// The rates and delays of the background faults that affect messages, disk syncs and new threads during one fault
/// scenario.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct FaultProfile {
    /// The maximum latency of a message without extra delays, in milliseconds.
    pub delay_ms_max: u64,
    /// The probability that a message is lost.
    pub loss: f64,
    /// The probability that a request arrives twice.
    pub duplicate: f64,
    /// The probability that a message gets an extra delay, and the longest such delay in milliseconds.
    pub tail: (f64, u64),
    /// Whether two of three replies are delayed by up to two seconds, as in MIT's original tests.
    pub long_reordering: bool,
    /// The longest time that a disk sync takes, in milliseconds.
    pub disk_ms_max: u64,
    /// The longest time until a new thread starts, in microseconds.
    pub start_us_max: u64,
    /// The one-way links that are slower than the others, each as `(from, to, extra delay in milliseconds)`.
    pub slow: Vec<(usize, usize, u64)>,
}

impl FaultProfile {
    /// Returns a random profile for a reliable network: messages and thread starts are delayed, but no message is lost
    /// and disk syncs take no time. If `is_delicate`, the scenario needs a precise order of messages, so their delays
    /// stay short.
    pub(super) fn clean(rng: &mut Rng, is_delicate: bool) -> Self {
        let delays: &[u64] = if is_delicate { &[1, 1, 5] } else { &[1, 5, 27] };
        Self { delay_ms_max: rng.one_of(delays), start_us_max: rng.one_of(&[200, 5_000, 30_000]), ..Self::default() }
    }

    /// Draws a profile that may lose, duplicate and reorder messages, and slow down links and disks.
    pub(super) fn rough(rng: &mut Rng, servers: usize) -> Self {
        let delay_ms_max = rng.one_of(&[1, 5, 27, 27, 60]);
        let loss = rng.one_of(&[0.0, 0.0, 0.05, 0.1, 0.2]);
        let duplicate = rng.one_of(&[0.0, 0.0, 0.1]);
        let tail = (rng.one_of(&[0.0, 0.0, 0.1, 0.3]), rng.one_of(&[200, 500, 1500]));
        let long_reordering = rng.chance(0.15);
        let disk_ms_max = rng.one_of(&[0, 0, 2, 10]);
        let start_us_max = rng.one_of(&[200, 200, 5_000, 20_000]);
        let mut slow = Vec::new();
        if rng.chance(0.3) {
            for from in 0..servers {
                for to in (0..servers).filter(|to| *to != from) {
                    if rng.chance(0.3) {
                        slow.push((from, to, rng.from(20, 150)));
                    }
                }
            }
        }
        Self { delay_ms_max, loss, duplicate, tail, long_reordering, disk_ms_max, start_us_max, slow }
    }

    /// Returns whether this profile has any fault beyond ordinary delays of messages and thread starts.
    pub(crate) fn is_rough(&self) -> bool {
        let Self { loss, duplicate, tail, long_reordering, disk_ms_max, slow, .. } = self;
        let sum = loss + duplicate + tail.0;
        sum > 0.0 || *long_reordering || *disk_ms_max > 0 || !slow.is_empty()
    }

    /// Returns the longest delay that late thread starts and slow disks can cause together under this profile.
    pub(super) fn slack(&self) -> Duration {
        // A sync may have to wait for the syncs of several other threads.
        const IN_A_ROW: u32 = 4;
        Duration::from_micros(self.start_us_max) + IN_A_ROW * Duration::from_millis(self.disk_ms_max)
    }

    /// Applies this profile to all links and threads, and to the disks of running servers. A link that is cut, or
    /// that is holding back messages, stays that way.
    pub(super) fn apply_to(&self, lab: &Lab) {
        let micros = Duration::from_micros;
        let millis = Duration::from_millis;
        for from in 0..lab.count() {
            for to in (0..lab.count()).filter(|to| *to != from) {
                let slow = self.slow.iter().find(|link| (link.0, link.1) == (from, to)).map(|link| link.2);
                let is_kept = |ms: &u64| {
                    lab.keeps(Kind::Fault, WEATHER_LANE, || {
                        format!(
                            "the link from {from} to {to} is {ms} ms slower",
                            from = lab.name_of(from),
                            to = lab.name_of(to)
                        )
                    })
                };
                let slow = slow.filter(is_kept).unwrap_or(0);
                let (least, most) = (DELAY_MIN, millis(self.delay_ms_max) + micros(1));
                lab.change_link(from, to, |link| {
                    *link = Link {
                        up: link.up,
                        held: link.held,
                        loss: self.loss,
                        delay: least + millis(slow)..most + millis(slow),
                        duplicate: self.duplicate,
                        reorder: self.tail.0,
                        reorder_delay: Duration::ZERO..millis(self.tail.1),
                    };
                });
            }
            if lab.is_up(from) {
                lab.set_sync_delay(from, millis(self.disk_ms_max));
            }
            lab.set_start_delay(from, micros(self.start_us_max));
        }
        lab.network().set_long_reordering(self.long_reordering);
    }
}

impl fmt::Display for FaultProfile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} network", if self.is_rough() { "faulty" } else { "clean" })?;
        write!(f, ", delay 0-{} ms", self.delay_ms_max)?;
        if self.loss > 0.0 {
            write!(f, ", {}% lost", (100.0 * self.loss).round())?;
        }
        if self.duplicate > 0.0 {
            write!(f, ", {}% duplicated", (100.0 * self.duplicate).round())?;
        }
        if self.tail.0 > 0.0 {
            write!(f, ", {}% late by 0-{} ms", (100.0 * self.tail.0).round(), self.tail.1)?;
        }
        if self.long_reordering {
            write!(f, ", replies reordered")?;
        }
        if !self.slow.is_empty() {
            write!(f, ", {} slow links", self.slow.len())?;
        }
        if self.disk_ms_max > 0 {
            write!(f, ", disk 0-{} ms", self.disk_ms_max)?;
        }
        if self.start_us_max >= 1000 {
            write!(f, ", threads 0-{} ms late", self.start_us_max / 1000)?;
        }
        Ok(())
    }
}
