//! Divides the autograder's time limit among its phases, and estimates whether the limit is long enough.

use std::collections::BTreeMap;
use std::time::Duration;

use course_config::{Course, Part, Seeds};

/// The number of seeds per test that a part's `cpu_seconds` assumes.
const COSTED_SEEDS: u64 = 20;
/// The assumed CPU-seconds of a part that does not set `cpu_seconds`.
const OTHER_PART_COST: u64 = 20;
/// The CPU time for compiling and linking a submission.
const COMPILER_COST: Duration = Duration::from_secs(20);
/// Gradescope gives half a CPU by default.
const SECONDS_PER_CPU_SECOND: u32 = 2;
/// A correct submission that is slower than the solution by this factor must still receive full points.
const SLOWNESS: f64 = 1.5;
/// The maximum time reserved for Gradescope's own work before the timeout.
const RESERVE_MAX: Duration = Duration::from_secs(5 * 60);
const PUBLIC_TIME_MAX: Duration = Duration::from_secs(2 * 60);

/// The deadlines of an autograder, counted from its start.
#[derive(Clone, Copy, Debug)]
pub(super) struct Schedule {
    /// Graded runs that have not finished by this time count as failures.
    pub(super) runs: Duration,
    /// Any sections of the report that are not ready by this time are omitted.
    pub(super) report: Duration,
    /// The `run_autograder` script stops the grader at this time.
    pub(super) end: Duration,
}

impl Schedule {
    pub(super) fn new(timeout_minutes: u32) -> Self {
        let timeout = Duration::from_secs(60) * timeout_minutes;
        let end = timeout - RESERVE_MAX.min(timeout / 2) - Duration::from_secs(4);
        Self { runs: end - Duration::from_secs(20).min(end / 5), report: end - Duration::from_secs(3), end }
    }

    /// Returns the time budget for the public seeds if they start at `now`. The rest is reserved for the secret seeds.
    pub(super) fn public_share(self, now: Duration) -> Duration {
        PUBLIC_TIME_MAX.min(self.runs.saturating_sub(now) / 4)
    }

    /// Returns true if runs that cost the solution `cpu` are likely to finish in time in a default container.
    fn has_room_for(self, cpu: Duration) -> bool {
        let compiled = COMPILER_COST * SECONDS_PER_CPU_SECOND;
        compiled + self.public_share(compiled) + cpu.mul_f64(SLOWNESS) * SECONDS_PER_CPU_SECOND <= self.runs
    }
}

/// Returns the mean number of graded seeds per test, weighted by each test's running time in `test_seconds`.
pub(super) fn mean_seeds(seeds: &Seeds, test_seconds: &BTreeMap<String, f64>) -> u64 {
    let graded: f64 = test_seconds.iter().map(|(test, seconds)| seeds.of(test) as f64 * seconds).sum();
    (graded / test_seconds.values().sum::<f64>()).ceil() as u64
}

/// Estimates the CPU-seconds of a part. `seed_count` replaces the course's number of seeds for every test.
fn cost_of(course: &Course, part: &Part, seed_count: Option<u64>) -> u64 {
    let runs = part.tests.keys().map(|test| seed_count.unwrap_or_else(|| course.seeds.of(test)));
    let costed_runs = COSTED_SEEDS * part.tests.len().max(1) as u64;
    part.cpu_seconds.unwrap_or(OTHER_PART_COST).saturating_mul(runs.fold(0, u64::saturating_add)) / costed_runs
}

fn total_cost(course: &Course, parts: &[String], seed_count: Option<u64>) -> Duration {
    let costs = parts.iter().filter_map(|name| course.part(name)).map(|part| cost_of(course, part, seed_count));
    Duration::from_secs(costs.fold(0, u64::saturating_add))
}

/// Returns the shortest of Gradescope's timeouts in which a correct submission finishes, if there is one.
pub(super) fn needed_minutes(course: &Course, parts: &[String], seed_count: Option<u64>) -> Option<u32> {
    let cpu = total_cost(course, parts, seed_count);
    [10, 20, 30, 40].into_iter().find(|minutes| Schedule::new(*minutes).has_room_for(cpu))
}

/// Returns a warning if a correct submission could lose points by running out of time.
pub(super) fn warning(
    timeout_minutes: u32,
    course: &Course,
    parts: &[String],
    seed_count: Option<u64>,
) -> Option<String> {
    let cpu = total_cost(course, parts, seed_count);
    let advice = match needed_minutes(course, parts, seed_count) {
        _ if Schedule::new(timeout_minutes).has_room_for(cpu) => return None,
        Some(minutes) => format!("regenerate the kit with --timeout {minutes}"),
        None => "grade fewer --parts or --seeds".to_owned(),
    };
    Some(format!(
        "a {timeout_minutes}-minute timeout is too short for a container with half a CPU: grading may take {} \
         CPU-seconds, and unfinished runs count as failures; {advice}, or choose a larger container on Gradescope",
        cpu.as_secs()
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_seeds_of_a_slow_test_weigh_more() {
        let text = b"[seeds]\ndefault = 20\nadversary = 100\ntests = { reliable_churn_2c = 5 }";
        let seeds = Course::parse(Some(text), Vec::new()).unwrap().seeds;
        let times = [("reliable_churn_2c", 8.0), ("persist1_2c", 1.0), ("swarm_2c", 1.0)];
        assert_eq!(mean_seeds(&seeds, &times.map(|(test, seconds)| (test.to_owned(), seconds)).into()), 16);
    }

    #[test]
    fn the_warning_counts_the_seeds_of_every_test() {
        let warns = |seeds: &str| {
            let course = Course::parse(Some(format!("[seeds]\ndefault = 20\n{seeds}").as_bytes()), Vec::new()).unwrap();
            warning(10, &course, &["2c".to_owned()], None).is_some()
        };
        assert!(!warns("adversary = 40"));
        assert!(warns("adversary = 4000"));
        assert!(warns("adversary = 40\ntests.figure8_2c = 4000"));
    }
}
