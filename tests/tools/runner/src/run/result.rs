//! Defines the results of a job. A [`Run`] holds the [`Outcome`], and a [`Report`] adds any details obtained later by
//! shrinking or rerunning the job.

use std::time::Duration;

use grading::check::{Code, Finding, Kind, RuleId, Signature};
use grading::harness::Stats;
use labsim::ThreadStack;
use labsim::decision::Taken;
use labsim::note::Note;
use serde::{Deserialize, Serialize};
use story::Story;

use super::captured_output::Output;
use super::continuation::Continuation;
use super::job::Job;
use super::saved::Saved;
use super::sources::quoted_path;
use super::statement::{Change, Statement};
use super::swarm_scenario::SwarmScenario;
use super::transcript::Transcript;
use super::variations::Variations;
use super::{as_json, strictness};

/// The result of running one test with one seed. A worker process sends a `Run<()>`, because its pool knows the job.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Run<J = Job> {
    /// The test and the seed.
    pub job: J,
    /// Whether the run passed.
    pub outcome: Outcome,
    /// The measurements of the run, such as times, operations and RPCs.
    pub stats: Stats,
    /// The state in which the run left its process: intact, damaged or dead.
    pub(crate) process: ProcessState,
    /// The run's warnings that were not fatal, without repeats, in the order in which they were found.
    #[serde(with = "as_json")]
    pub warnings: Vec<Finding>,
    /// Remarks for the reader that do not affect the score.
    pub remarks: Vec<String>,
    /// The faults that the test has injected, one per line.
    pub faults: Vec<String>,
    /// The faults, preemptions and other random decisions that the run took. It is filled in only during shrinking, and
    /// in the replay of a `.run` file.
    pub decisions: Taken,
    /// How the run ends if it continues after its violation. Only a graded run that breaks a safety rule of Raft has
    /// this.
    #[serde(skip)]
    pub(crate) continuation: Option<Continuation>,
    /// What the run printed in a worker process, unless the output was shown live.
    #[serde(skip)]
    pub(crate) output: Output,
}

/// The verdict on a run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub enum Outcome {
    /// No check failed.
    #[default]
    Passed,
    /// A check failed, or the program panicked, hung or died.
    Failed(Box<Failure>),
    /// The test failed in a shrunk run, but that counts as a pass: the test may depend on a fault that shrinking has
    /// removed.
    Excused(#[serde(with = "as_json")] Box<Finding>),
    /// The run has no verdict, because the host machine did not let it finish. The string says why.
    Unknown(String),
}

/// The finding that failed a run, and the evidence for it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Failure {
    /// The finding that failed the run: which check failed, and on what data.
    #[serde(with = "as_json")]
    pub finding: Finding,
    /// Which thread was running when the failure was found, with the time and its source line.
    pub(crate) caused_by: Option<CausedBy>,
    /// True if the run hit a limit that depends on the host machine, so that a rerun may end differently.
    pub(crate) depends_on_machine: bool,
    /// The last notes that the program has left with `labsim::note!`.
    pub(crate) notes: Vec<Note>,
    /// The stack of every thread that was alive, if `LAB_STACKS` asked for them.
    pub(crate) stacks: Vec<ThreadStack>,
}

impl From<Finding> for Failure {
    fn from(finding: Finding) -> Self {
        Self { finding, caused_by: None, depends_on_machine: false, notes: Vec::new(), stacks: Vec::new() }
    }
}

impl From<Finding> for Outcome {
    fn from(finding: Finding) -> Self {
        Self::Failed(Box::new(finding.into()))
    }
}

/// Where a run failed: the thread that was running, the time, and the source line.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct CausedBy {
    /// The name of the thread's node, if it belongs to a node.
    pub node: Option<String>,
    /// The name of the thread.
    pub thread: String,
    /// The time within the run at which the failure happened.
    pub at: Duration,
    /// The source line, if one is to blame.
    pub place: Option<String>,
    /// The backtrace of a panic, if one was requested.
    pub backtrace: Option<String>,
}

/// The state in which a run has left its process.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) enum ProcessState {
    /// The process is undamaged, and can run further jobs.
    #[default]
    Intact,
    /// The OS thread of the run could not be ended. It still spins or sleeps, with every lock that it holds.
    ThreadAbandoned,
    /// The run damaged the process, for example by leaving a stuck thread that holds the stdout lock. The process must
    /// exit by calling `labsim::exit`.
    MustExit {
        /// True if, in addition, the OS thread of the run is stuck and could not be ended.
        is_thread_abandoned: bool,
    },
    /// The process died or was killed. Only the run's output and its wall time are known.
    Died {
        /// How many runs the process had completed before. Each of them may have left state behind.
        runs_before: u64,
    },
}

impl ProcessState {
    pub(crate) fn new(is_thread_abandoned: bool, must_exit: bool) -> Self {
        match (must_exit, is_thread_abandoned) {
            (true, _) => Self::MustExit { is_thread_abandoned },
            (false, true) => Self::ThreadAbandoned,
            (false, false) => Self::Intact,
        }
    }

    pub(crate) fn is_thread_abandoned(self) -> bool {
        matches!(self, Self::ThreadAbandoned | Self::MustExit { is_thread_abandoned: true })
    }

    pub(crate) fn must_exit(self) -> bool {
        matches!(self, Self::MustExit { .. })
    }

    pub(crate) fn has_died(self) -> bool {
        matches!(self, Self::Died { .. })
    }
}

/// The identity of a failure, without the details that vary between runs. Shrinking must preserve it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct FailureSignature {
    #[serde(with = "as_json")]
    finding: Signature,
    kind: Kind,
    /// The name of the thread at fault with its digits removed, so that the same thread of another server or client
    /// compares equal.
    thread: Option<String>,
}

impl<J> Run<J> {
    pub(super) fn with_job<K>(self, job: K) -> Run<K> {
        let Self { job: _, outcome, stats, process, warnings, remarks, faults, decisions, continuation, output } = self;
        Run { job, outcome, stats, process, warnings, remarks, faults, decisions, continuation, output }
    }
}

impl Run {
    /// Creates a result that has only a job and an outcome, and no measurements.
    pub(crate) fn new(job: Job, outcome: Outcome) -> Self {
        Run { outcome, ..Run::<()>::default() }.with_job(job)
    }

    /// True if the run has passed, and its measurements are all that it has to report.
    pub(super) fn is_plain_pass(&self) -> bool {
        let Self { job: _, stats: _, outcome, process, warnings, remarks, faults, decisions, continuation, output } =
            self;
        let Taken { counts, names, has_variants, story } = decisions;
        matches!((outcome, process, continuation), (Outcome::Passed, ProcessState::Intact, None))
            && warnings.is_empty()
            && remarks.is_empty()
            && faults.is_empty()
            && counts.is_empty()
            && names.is_empty()
            && !has_variants
            && story.is_empty()
            && output.is_empty()
    }

    /// Returns the finding and the evidence with which the run failed, or `None` if it did not fail.
    pub fn failure(&self) -> Option<&Failure> {
        if let Outcome::Failed(failure) = &self.outcome { Some(failure) } else { None }
    }

    pub(crate) fn failure_mut(&mut self) -> Option<&mut Failure> {
        if let Outcome::Failed(failure) = &mut self.outcome { Some(failure) } else { None }
    }

    /// Returns the finding that failed the run.
    pub fn finding(&self) -> Option<&Finding> {
        self.failure().map(|failure| &failure.finding)
    }

    /// True if both runs passed, or both failed with the same kind, rule, message and evidence.
    pub(crate) fn has_same_verdict(&self, other: &Self) -> bool {
        let key = |finding: &Finding| (finding.kind, finding.rule_id(), finding.message(), finding.moments.clone());
        self.finding().map(key) == other.finding().map(key)
    }

    /// Returns the kind of the failure, which decides the exit code.
    pub fn kind(&self) -> Option<Kind> {
        self.finding().map(|finding| finding.kind)
    }

    pub(crate) fn caused_by(&self) -> Option<&CausedBy> {
        self.failure()?.caused_by.as_ref()
    }

    pub(crate) fn is_unknown(&self) -> bool {
        matches!(self.outcome, Outcome::Unknown(_))
    }

    pub(crate) fn depends_on_machine(&self) -> bool {
        self.failure().is_some_and(|failure| failure.depends_on_machine)
    }

    /// True if the run was starved, or was stopped at a limit on CPU time, wall time, memory or output.
    pub(crate) fn is_cut_short(&self) -> bool {
        let is_limit = |end: &Finding| matches!(end.code, Code::MachineLimit | Code::ThreadStuck);
        let was_killed = self.process.has_died() && self.finding().is_some_and(is_limit);
        self.is_unknown() || self.depends_on_machine() || was_killed
    }

    /// True if the run left its process intact and did not hit a limit that depends on the host machine.
    pub(crate) fn has_ended_cleanly(&self) -> bool {
        self.process == ProcessState::Intact && !self.depends_on_machine()
    }

    /// True if a rerun can be recorded: the run neither ended its process nor hit a limit of the host machine.
    pub(crate) fn can_be_recorded(&self) -> bool {
        !self.process.has_died() && !self.process.must_exit() && !self.depends_on_machine()
    }

    /// True if a thread looped without another operation, until the run was abandoned.
    pub(crate) fn loops_forever(&self) -> bool {
        let memory = Some(labsim::FailureKind::Memory.to_string());
        let is_loop = |finding: &Finding| finding.code == Code::BusyLoop || finding.figure == memory;
        self.process.is_thread_abandoned() && self.finding().is_some_and(is_loop)
    }

    /// Returns the finding if the test timed out waiting, but the run counts as a pass because shrinking may have
    /// removed a fault that the test depends on. Such a run proves nothing.
    pub(crate) fn excused_wait(&self) -> Option<&Finding> {
        match &self.outcome {
            Outcome::Excused(finding) if finding.waited_since.is_some() => Some(finding),
            _ => None,
        }
    }

    pub(crate) fn failure_signature(&self) -> Option<FailureSignature> {
        let finding = self.finding()?;
        let thread = finding.thread.as_ref().or(self.caused_by().map(|by| &by.thread));
        // Ignore the thread for omissions and linearizability failures, which any thread may detect.
        let thread = thread.filter(|_| !finding.is_omission && finding.kind != Kind::NotLinearizable);
        let thread = thread.map(|name| name.replace(|letter: char| letter.is_ascii_digit(), ""));
        Some(FailureSignature { finding: finding.signature(), kind: finding.kind, thread })
    }

    /// True if both runs performed the same operations and ended in the same way.
    pub(crate) fn is_same_as(&self, other: &Self) -> bool {
        let digest = |Self { stats, process, .. }: &Self| {
            (stats.hash, stats.steps, stats.elapsed, stats.rpcs, stats.bytes, process.has_died())
        };
        digest(self) == digest(other) && self.has_same_verdict(other)
    }

    /// Describes the end of the run in one line.
    pub(crate) fn ending(&self) -> String {
        self.finding().map_or("it passed".to_owned(), Finding::sentence)
    }
}

/// A run with everything that its report shows.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Report<J = Job> {
    /// The run that is reported. After shrinking, this is the shrunk run.
    pub run: Run<J>,
    /// The `.run` file that selects the run's faults and other random decisions, or `None` if the seed alone does.
    pub saved: Option<Saved>,
    /// The duration and the random decisions (such as faults) of the run before shrinking, if it was shrunk.
    pub original: Option<Original>,
    /// The events that led to the failure, if the run was recorded.
    #[serde(with = "as_json")]
    pub story: Option<Story>,
    /// The place to start, if the run was recorded.
    pub(crate) mark: Option<story::Mark>,
    /// Where the time went, if the run was too slow.
    pub(crate) account: Option<story::TimeAccount>,
    /// The change to a field of a server's view that the failure is about, if the run was recorded.
    pub(crate) change: Option<Change>,
    /// The statement that made that change, if it was found.
    pub(crate) statement: Option<Statement>,
    /// The program's own output, if the run was recorded and failed.
    pub(crate) transcript: Option<Transcript>,
    /// The path of the run's HTML page, relative to the root of the workspace.
    pub(crate) page: Option<String>,
    /// The time and the description of each event that ends a fault, such as a restart or a healed link. It is filled
    /// in only if the run was replayed from a `.run` file.
    pub(crate) repairs: Vec<(Duration, String)>,
    /// If a check of the disk found unsaved state and ended the run early: the rule that the run breaks later without
    /// that check, and when.
    pub(crate) symptom: Option<(RuleId, Duration)>,
    /// How the run ended when it was repeated in a fresh process, if that differs from the first result.
    pub(crate) isolated_ending: Option<String>,
    /// True if recording the run would exceed the budget of a report.
    pub(crate) is_too_long: bool,
    /// For a swarm test, a scenario file that fails in the same way.
    #[serde(skip)]
    pub(crate) scenario: Option<SwarmScenario>,
    /// The variations that were tried because a saved run passed. If `run` failed, it is one of those variations.
    #[serde(skip)]
    pub(crate) variations: Option<Variations>,
}

impl Report {
    /// Returns the mark, unless it is the finding's own location.
    pub(crate) fn own_mark(&self) -> Option<&story::Mark> {
        self.mark.as_ref().filter(|mark| mark.kind != story::MarkKind::Reported)
    }

    pub(crate) fn marked_place(&self) -> Option<&str> {
        match self.own_mark() {
            Some(mark) => mark.place.as_deref(),
            None => self.run.finding()?.place.as_deref(),
        }
    }

    /// Returns the statement that changed the affected field, if the report marks that statement.
    pub(crate) fn marked_statement(&self) -> Option<&Statement> {
        self.statement.as_ref().filter(|statement| self.marked_place() == Some(&statement.place))
    }
}

/// The size of a run before it was shrunk.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Original {
    /// When the original run failed.
    pub elapsed: Duration,
    /// The random decisions of the run before shrinking, such as faults and preemptions.
    pub decisions: Taken,
    /// True if the shrunk run is minimal: shrinking has shown that the failure needs every fault and other random
    /// decision that is left.
    pub is_fully_shrunk: bool,
}

impl From<Run> for Report {
    fn from(run: Run) -> Self {
        let empty = Report::<()>::default().with_job(run.job);
        Self { run, ..empty }
    }
}

impl<J> Report<J> {
    /// Returns this report with `job` in place of its job. A worker uses it to strip the job before it sends the
    /// report, and the pool to put the job back.
    pub(crate) fn with_job<K>(self, job: K) -> Report<K> {
        let Self {
            run,
            saved,
            original,
            story,
            mark,
            account,
            change,
            statement,
            transcript,
            page,
            repairs,
            symptom,
            isolated_ending,
            is_too_long,
            scenario,
            variations,
        } = self;
        Report {
            run: run.with_job(job),
            saved,
            original,
            story,
            mark,
            account,
            change,
            statement,
            transcript,
            page,
            repairs,
            symptom,
            isolated_ending,
            is_too_long,
            scenario,
            variations,
        }
    }
}

impl Report {
    /// Returns true if the run does not fail, but its test relies on a fault that `lab why --without` has omitted.
    pub(crate) fn lacks_fault_of_test(&self) -> bool {
        let was_saved_so = self.saved.as_ref().is_some_and(|saved| saved.file.breaks == Saved::NO_VERDICT);
        was_saved_so && self.run.stats.is_off_script && self.run.failure().is_none()
    }

    /// Returns the arguments by which a command selects the run: a file, or a test and a seed.
    pub fn arguments(&self) -> String {
        self.saved.as_ref().map_or_else(|| self.run.job.to_string(), |saved| quoted_path(&saved.path))
    }

    /// Returns the command-line arguments that select the run, plus the `--strict` flag if warnings fail it.
    pub(crate) fn command_arguments(&self) -> String {
        self.arguments() + &strictness::flag(self.run.job.strictness)
    }
}

#[cfg(test)]
impl Run {
    /// Builds a sample result for unit tests, which fails with `finding`, or passes if there is none.
    pub(crate) fn sample(test: &str, seed: u64, finding: Option<Finding>) -> Self {
        let case = super::TestCase::find(&grading::suites::Registry::labs(), test).expect("the test exists");
        Self::new(Job { case, ..Job::new(case.test, seed) }, finding.map_or(Outcome::Passed, Outcome::from))
    }
}
