//! The result of one run.
//!
//! `once.rs` fills it in.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Deref, DerefMut};
use std::time::Duration;

use labsim::ThreadStack;
use labsim::decision::Taken;
use labsim::note::Note;
use serde::{Deserialize, Serialize};

use super::output::Output;
use super::saved::Saved;
use super::sources::quoted;
use super::strict::strict_flag;
use super::sweep::Job;
use grading::check::{Finding, Kind, ResourceUsage, Signature, Violation};
use grading::suites::LabTest;
use grading::watch::{Goal, Strictness};
use story::Story;

/// How a test is run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mode {
    /// In virtual time, under its seed.
    Simulated,
    /// Simulated, with the record on and every promise checked against the disk. It is the same
    /// run, unless the checks find something earlier.
    Recorded,
    /// Twice, with results that must be the same: in two processes if there are workers, and
    /// otherwise in this one.
    Twice,
    /// On OS threads, in real time.
    Real,
}

/// A run that is over: its findings, and its result. A worker process sends it to its supervisor.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Run {
    /// Its figures and files. The field `broken` is a view of `finding`.
    pub result: RunResult,
    /// The finding that has ended it. None if it has passed, or if its result is unknown.
    pub finding: Option<Finding>,
    /// The first of each distinct warning after which it went on, in their order.
    pub warnings: Vec<Finding>,
    /// Which warnings would have ended it.
    pub strictness: Strictness,
}

/// How a run fails, without what differs from run to run. A smaller run has to fail in the same way.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct FailureSignature {
    finding: Signature,
    kind: Kind,
    /// The name of the thread at fault, without the numbers of servers and clients.
    thread: Option<String>,
}

impl Run {
    /// A run of which nothing is known yet.
    pub(crate) fn empty(Job { test, seed }: Job, mode: Mode, strictness: Strictness) -> Self {
        let result = RunResult { test, seed, real: mode == Mode::Real, ..RunResult::default() };
        Self { result, strictness, ..Self::default() }
    }

    /// The same run, ended by this finding or by none.
    pub(crate) fn with_finding(mut self, finding: Option<Finding>) -> Self {
        self.result.broken = finding.as_ref().map(Violation::from);
        Self { finding, ..self }
    }

    /// The words with which a command makes the same run, as strictly.
    pub fn command_arguments(&self) -> String {
        self.arguments() + &strict_flag(self.strictness)
    }

    /// How it has failed, if it has.
    pub(crate) fn failure_signature(&self) -> Option<FailureSignature> {
        let finding = self.finding.as_ref()?;
        let thread = finding.thread.as_ref().or(self.caused_by.as_ref().map(|by| &by.thread));
        // A history is judged by the thread that looks first.
        let thread = thread.filter(|_| !finding.is_omission && finding.kind != Kind::NotLinearizable);
        let thread = thread.map(|name| name.replace(|letter: char| letter.is_ascii_digit(), ""));
        Some(FailureSignature { finding: finding.signature(), kind: finding.kind, thread })
    }

    /// The last try of a run whose result is unknown, with a remark on that.
    pub(super) fn left_out(mut self) -> Self {
        let why = self.unknown.as_deref().unwrap_or_default();
        let remark = format!("unknown after {TRIES_MAX} tries, and left out of the points: {why}");
        self.result.warnings.push(remark);
        Self { warnings: Vec::new(), ..self }
    }
}

impl Deref for Run {
    type Target = RunResult;

    fn deref(&self) -> &RunResult {
        &self.result
    }
}

impl DerefMut for Run {
    fn deref_mut(&mut self) -> &mut RunResult {
        &mut self.result
    }
}

/// The result of one run. A worker process does not send the facts that only its supervisor knows.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct RunResult {
    /// The test.
    #[serde(skip)]
    pub test: &'static LabTest,
    /// Its seed.
    pub seed: u64,
    /// On OS threads: no seed reproduces it.
    pub real: bool,
    /// The broken promise, if there is one.
    pub broken: Option<Violation>,
    /// Why the result is unknown, if the machine did not let the run finish. Then nothing was
    /// broken.
    pub unknown: Option<String>,
    /// The step that broke it.
    pub caused_by: Option<CausedBy>,
    /// Its OS thread could not be ended.
    pub abandoned: bool,
    /// It reached a limit of the machine: on another machine, or the next time, that may happen
    /// earlier, later, or not at all.
    pub by_machine: bool,
    /// It will also end the process: see `labsim::exit`.
    pub fatal: bool,
    /// The stack of every thread that was alive, if `LAB_STACKS` asked for them.
    pub stacks: Vec<ThreadStack>,
    /// Its process ended with it. Only its output and `wall` are known; other times, coverage goals
    /// and notes are lost.
    #[serde(skip)]
    pub died: Option<Died>,
    /// Its result when it was made once more in a process of its own, if that differs.
    #[serde(skip)]
    pub alone: Option<String>,
    /// When the whole run broke the same rule, if this one was made smaller.
    #[serde(skip)]
    pub whole: Option<Duration>,
    /// The decisions of that whole run.
    #[serde(skip)]
    pub taken_by_whole: Taken,
    /// The search for it ended before each decision was known to be needed.
    #[serde(skip)]
    pub may_shrink: bool,
    /// When its faults ended, if it is the run of a file.
    pub repairs: Vec<(Duration, String)>,
    /// Its file, if it is not the run of the plain seed.
    pub saved: Option<Saved>,
    /// Its decisions. The run of a plain seed does not list them.
    pub taken: Taken,
    /// The test's verdict, if that does not count: it needs a fault that the run has left out.
    pub excused: Option<Violation>,
    /// The number of its servers.
    pub servers: usize,
    /// The events that led to its failure, if it was recorded.
    pub story: Option<Story>,
    /// The file with its page, from the root of the workspace, if it was recorded and there is one.
    pub page: Option<String>,
    /// The rule that the run broke at first, and when, before its record showed an earlier cause.
    #[serde(skip)]
    pub symptom: Option<(&'static str, Duration)>,
    /// Its output, if it failed in a worker process and the output was not shown.
    #[serde(skip)]
    pub output: Output,
    /// The last notes.
    pub notes: Vec<Note>,
    /// Things worth a mention that are no failures.
    pub warnings: Vec<String>,
    /// The faults of its servers, one per line.
    pub faults: Vec<String>,
    /// The coverage goals that it has reached.
    pub sights: BTreeSet<Goal>,
    /// How much it used of things that have a limit, by their names.
    pub spent: BTreeMap<String, ResourceUsage>,
    /// Virtual time that passed; on OS threads, real time.
    pub elapsed: Duration,
    /// Wall time that passed.
    pub wall: Duration,
    /// How much of the wall time a worker process could use: on a busy machine it waits for a processor.
    #[serde(skip)]
    pub usable: Duration,
    /// CPU time of the simulation's thread; of both runs, if there were two.
    pub cpu: Duration,
    /// Steps of all threads.
    pub steps: u64,
    /// The number of calls.
    pub rpcs: u64,
    /// Bytes that crossed the network.
    pub bytes: u64,
    /// The digest of every step.
    pub hash: u64,
}

impl RunResult {
    /// True if a rerun would leave a record: the run has neither ended its process nor reached a limit of the machine.
    pub(crate) fn has_record(&self) -> bool {
        self.died.is_none() && !self.fatal && !self.by_machine
    }

    /// True if it has ended as the test waited in vain, after a fault was left out. That proves nothing.
    pub(crate) fn has_no_verdict(&self) -> bool {
        self.excused.as_ref().is_some_and(|broken| broken.waited_since.is_some())
    }

    /// The words by which a command names it.
    pub fn arguments(&self) -> String {
        self.saved
            .as_ref()
            .map_or_else(|| format!("{} --seed {}", self.test.name, self.seed), |saved| quoted(&saved.path))
    }

    /// Its test and its seed.
    pub fn job(&self) -> Job {
        Job { test: self.test, seed: self.seed }
    }
}

/// How often a run is tried if the machine does not let it finish.
pub(super) const TRIES_MAX: u32 = 3;

/// A run that ended with its process, whichever of the two ended first.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Died {
    /// How many runs the process had made before. Each may have left something behind.
    pub runs_before: u64,
}

/// The step that failed a run: its thread, time and place.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CausedBy {
    /// The node, if the thread belongs to one.
    pub node: Option<String>,
    /// The thread.
    pub thread: String,
    /// When.
    pub at: Duration,
    /// The source line, if one is to blame.
    pub place: Option<String>,
    /// The stack of a panic, if it was asked for.
    pub backtrace: Option<String>,
}
