//! Shrinks the first run that a planted bug causes to fail. Measures the size of the shrunk run and checks whether it
//! still exposes the bug.

use std::fmt;
use std::path::Path;

use labsim::decision::{Kind, Taken};
use serde::Serialize;

use super::detection_trial::pool;
use ::tests::check::Finding;
use grading::watch::Strictness;
use runner::run::{Job, Run, Setting};
use runner::units::micros;
use runner::worker;

/// How many times a shrunk failing run is replayed to check that it fails again, each time in a new process.
const REPLAYS: usize = 100;

/// Measurements of a failed run before and after shrinking. Each pair holds the original value and the shrunk one.
#[derive(Clone, Debug, Serialize)]
pub struct Shrunk {
    faults: [usize; 2],
    preemptions: [usize; 2],
    decisions: [usize; 2],
    virtual_us: [u64; 2],
    /// The CPU time that shrinking took, in microseconds.
    cpu_us: u64,
    minimal: bool,
    /// Whether the shrunk run fails with the same error code and at the same source line as the original run.
    same_place: bool,
    /// How many of the 100 replays of the shrunk run failed in the same way as the original run.
    replays: usize,
    /// Whether the unmodified solution passes when the shrunk run is replayed on it. If not, the shrunk run fails for a
    /// reason other than the planted bug.
    solution_passes: bool,
    /// The contents of the file from which the shrunk run can be replayed.
    file: String,
}

impl Shrunk {
    /// Shrinks the failed run `job` of the `lab` binary `program`, and measures the result. Returns `None` if the run
    /// cannot be shrunk.
    pub fn of(program: &Path, job: Job) -> Option<Self> {
        let job = Job { strictness: Strictness::Strict, ..job };
        let whole = pool(program, 1).rerun(job)?.run;
        let mut pool = pool(program, 1);
        let shrunk = pool.shrink(&whole)?;
        let small = &shrunk.report.run;
        let saved = shrunk.report.saved.as_ref()?;
        let original = shrunk.report.original.as_ref()?;
        let signature = |run: &Run| run.finding().map(Finding::signature);
        let count = |is_counted: fn(Kind) -> bool| {
            [&original.decisions, &small.decisions].map(|taken: &Taken| taken.count(is_counted))
        };
        Some(Self {
            faults: count(Kind::is_fault),
            preemptions: count(Kind::is_preemption),
            decisions: count(|_| true),
            virtual_us: [whole.stats.elapsed, small.stats.elapsed].map(micros),
            cpu_us: micros(shrunk.cpu),
            minimal: shrunk.is_minimal,
            same_place: signature(small) == signature(&whole),
            replays: (0..REPLAYS)
                .filter_map(|_| pool.replay(job, saved))
                .filter(|replay| signature(&replay.run) == signature(&whole))
                .count(),
            solution_passes: worker::pool(&Setting::of(0)).replay(job, saved)?.run.finding().is_none(),
            file: saved.file.to_string(),
        })
    }
}

impl fmt::Display for Shrunk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { faults, preemptions, replays, .. } = self;
        let [before, after, cpu] = [self.virtual_us[0], self.virtual_us[1], self.cpu_us].map(|us| us as f64 / 1e6);
        write!(f, "faults {} to {}, preemptions {} to {}, ", faults[0], faults[1], preemptions[0], preemptions[1])?;
        write!(f, "{before:.3}s to {after:.3}s, in {cpu:.2}s of CPU; {replays} of {REPLAYS} replays")?;
        f.write_str(if self.same_place { "" } else { "; FAILS AT A DIFFERENT LOCATION" })?;
        f.write_str(if self.solution_passes { "" } else { "; THE SOLUTION FAILS TOO" })
    }
}
