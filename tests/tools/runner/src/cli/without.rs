//! Implements `lab why --without`, which repeats a run without one of its decisions, and compares the two runs.

use std::collections::BTreeSet;
use std::process::ExitCode;

use clap::ValueEnum;
use labsim::decision::{Decision, Kept, Kind, Taken};
use labsim::record::Record;
use labsim::shrink::{RunFile, Trial};
use story::{CallFault, FaultKind};

use super::diff::{self, verdict};
use super::run_selector::SelectedRun;
use super::{exit_code, print};
use crate::run::paths::variant_of;
use crate::run::sources::{quoted_path, root};
use crate::run::{Pool, Report, Run, Saved, Setting, strictness};

/// What `--without` removes from a call.
#[derive(Clone, Copy, ValueEnum)]
pub(super) enum Removed {
    /// The loss of a message, or the cut or crash that makes the call fail
    #[value(alias = "cut")]
    Loss,
    /// The second copy of the request
    Duplicate,
    /// A hold of its link or a pause of its server, or else the longest delay that the network adds
    Delay,
}

impl Removed {
    fn kind(self) -> FaultKind {
        match self {
            Self::Loss => FaultKind::Loss,
            Self::Duplicate => FaultKind::Duplicate,
            Self::Delay => FaultKind::Delay,
        }
    }
}

/// The call or the switch whose decision is omitted.
#[derive(Clone, Copy)]
pub(super) enum Subject {
    Call(u64, Option<Removed>),
    Switch(u64),
}

/// The run without a decision.
struct Altered {
    omitted: Decision,
    run: Run,
    /// The events, unless the run has hung or damaged its process.
    record: Option<Record>,
}

/// Compares `original`, whose result and events are given, with the run that lacks the decision behind `subject`.
pub(super) fn compare(
    original: &SelectedRun,
    (report, record, trace): (&Report, &Record, &labsim::Trace),
    subject: Subject,
) -> Result<ExitCode, String> {
    let (altered, heading, label, aftermath) = match subject {
        Subject::Switch(number) => {
            let altered = Altered::new(original, &story::preemption_before(record, trace, number)?.decision);
            (altered, format!("the preemption at switch {number}"), format!("switch-{number}"), String::new())
        }
        Subject::Call(number, removed) => {
            let faults = story::faults_of_call(record, trace, number)?;
            let (fault, altered) = without_fault(original, &faults, number, removed)?;
            let is_same_call = fault.is_of_one_call() && takings(trace, &altered.omitted).len() == 1;
            let fate = altered.record.as_ref().filter(|_| is_same_call);
            let fate = fate.and_then(|record| story::result_of_call(record, number));
            let aftermath = fate.map_or(String::new(), |fate| format!("the result of call {number} in B: {fate}\n"));
            let label = format!("call-{number}-{:?}", fault.kind).to_lowercase();
            (altered, format!("call {number}, {}", fault.words), label, aftermath)
        }
    };

    let taken = takings(trace, &altered.omitted);
    let Decision { at, text, .. } = taken[0];
    let repetitions =
        if taken.len() > 1 { format!(", and its {} later repetitions", taken.len() - 1) } else { String::new() };
    print(&format!("without {heading}\nB omits this decision{repetitions}: {:.6} {text}\n", at.as_secs_f64()));
    let lacks_verdict = altered.lacks_verdict(report);
    let outcome = if lacks_verdict { Saved::NO_VERDICT.to_owned() } else { verdict(&altered.run.clone().into()) };
    print(&format!("A: {} {}\nB: {outcome}\n{aftermath}", report.arguments(), verdict(report)));
    match &altered.record {
        Some(other) => print(&diff::difference([record, other]).unwrap_or_else(|| diff::IDENTICAL.to_owned())),
        None => eprintln!("note: B did not terminate normally, so it was neither recorded nor saved"),
    }
    if altered.record.is_some() {
        match altered.save(original, &label, lacks_verdict) {
            Ok(path) => {
                let flag = strictness::flag(original.job.strictness);
                print(&format!("B is saved: cargo lab replay {}{flag}\n", quoted_path(&path)));
            }
            Err(why) => eprintln!("note: B is not saved, because {why}"),
        }
    }
    Ok(exit_code(altered.run.kind()))
}

/// Returns each time that a run takes `decision`. A scenario's `whenever` is one decision, however often it fires.
fn takings<'a>(trace: &'a labsim::Trace, decision: &Decision) -> Vec<&'a Decision> {
    trace.decisions.iter().map(|it| &it.decision).filter(|other| other.name == decision.name).collect()
}

/// Finds the most important fault of a call that goes away with one decision, and returns the run without it.
fn without_fault<'a>(
    original: &SelectedRun,
    faults: &'a [CallFault<'a>],
    call: u64,
    removed: Option<Removed>,
) -> Result<(&'a CallFault<'a>, Altered), String> {
    let kind = removed.map(Removed::kind).or(faults.first().map(|fault| fault.kind));
    let wanted = Vec::from_iter(faults.iter().filter(|fault| Some(fault.kind) == kind));
    for fault in &wanted {
        for suspect in &fault.suspects {
            let altered = Altered::new(original, &suspect.decision);
            if !altered.record.as_ref().is_some_and(|record| fault.occurs_in(record)) {
                return Ok((fault, altered));
            }
        }
    }
    let reason = match (wanted.first(), kind) {
        (Some(fault), _) => {
            format!(
                "no single decision is responsible for {} in call {call}: the test always causes it, or several decisions do",
                fault.words
            )
        }
        (None, Some(kind)) => format!("call {call} has no {}", format!("{kind:?}").to_lowercase()),
        (None, None) => format!("no decision has lost, delayed or duplicated call {call}"),
    };
    Err(format!("{reason}; omit --without to see what happens to the call"))
}

impl Altered {
    fn new(original: &SelectedRun, omitted: &Decision) -> Self {
        let (run, record) =
            original.recorded_with(&Trial::whole(Kept { omitted: Some(omitted.name), ..original.kept() }));
        Self { omitted: omitted.clone(), run, record }
    }

    /// Returns true if the run does not fail, but a scripted test relies on the fault that it lacks.
    fn lacks_verdict(&self, original: &Report) -> bool {
        let lacks_fault = self.omitted.name.kind() == Kind::Fault || original.lacks_fault_of_test();
        lacks_fault && self.run.stats.is_off_script && self.run.failure().is_none()
    }

    /// Writes the run to a `.run` file, and returns its path. The file lists the decisions of the omitted one's kind.
    fn save(&self, original: &SelectedRun, label: &str, lacks_verdict: bool) -> Result<String, String> {
        let (job, kind) = (original.job, self.omitted.name.kind());
        let Taken { names, .. } = &self.run.decisions;
        if self.run.decisions.count(|other| other == kind) > Taken::LISTED_MAX {
            return Err(format!("it has more than {} decisions of the kind `{}`", Taken::LISTED_MAX, kind.word()));
        }
        let mut kept = original.kept();
        kept.kinds.remove(&kind);
        kept.names = BTreeSet::from_iter(names.iter().copied().filter(|name| !kept.kinds.contains(&name.kind())));

        let path = variant_of(job, original.saved.as_ref(), &format!("-without-{label}"));
        let file = RunFile { test: job.case.stored(), seed: job.seed, kept, ..RunFile::default() };
        let described = Pool::new(&Setting::of(1)).describe(job, Saved { path: path.clone(), file });
        let file = described.map(|saved| saved.file).filter(|file| file.hash == self.run.stats.hash);
        let mut file = file.ok_or("a new process did not repeat it")?;
        if lacks_verdict {
            Saved::NO_VERDICT.clone_into(&mut file.breaks);
        }
        let written = file.write(&root().unwrap_or_default().join(&path));
        written.map_err(|error| format!("{path} cannot be written: {error}"))?;
        Ok(path)
    }
}
