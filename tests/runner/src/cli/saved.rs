//! `lab run` of files: those on the command line, or the student's saved runs before a sweep.
//!
//! They earn no points and cost none, and are in no record of a sweep: a student chooses them.

use std::process::ExitCode;

use super::chosen::Named;
use super::flags::StrictFlag;
use super::{USAGE, print};
use crate::report::{self, RunSummary, Style};
use crate::run::{Job, Pool, Run, Saved, Setting, interrupted};
use grading::check::Kind;
use grading::suites::{LabTest, Registry};
use grading::watch::Strictness;

/// What runs of files have come to.
#[derive(Default)]
pub(super) struct Verdicts {
    /// The files that fail or cannot be read, with their exit codes.
    red: Vec<(u8, String)>,
    /// The runs whose findings are still to be reported, together with those of a sweep.
    pub(super) unreported: Vec<Run>,
}

impl Verdicts {
    /// The lowest exit code of them.
    pub(super) fn code(&self) -> Option<u8> {
        self.red.iter().map(|(code, _)| *code).min()
    }

    /// A line for each, to be printed after a card that knows nothing of them.
    pub(super) fn reminder(&self) -> String {
        self.red.iter().flat_map(|(_, line)| [line, "\n"]).collect()
    }

    /// Makes a run. `say` reports it, or returns it for a later report.
    fn run(
        &mut self,
        job: Job,
        saved: &Saved,
        setting: &Setting,
        strictness: Strictness,
        say: &dyn Fn(Run) -> Option<Run>,
    ) {
        let Some(run) = Pool::new(setting).replay(job, strictness, saved) else {
            let line = format!("{} was not run to its end", saved.path);
            eprintln!("note: {line}");
            return self.red.push((interrupted().unwrap_or(Kind::Harness.exit_code()), line));
        };
        let line = format!("a saved run fails: cargo lab run {}", run.command_arguments());
        self.red.extend(run.finding.as_ref().map(|finding| (finding.kind.exit_code(), line)));
        let ends_process = run.fatal && setting.workers == 0;
        self.unreported.extend(say(run));
        if ends_process {
            labsim::exit(self.code().map_or(0, i32::from));
        }
    }
}

fn text(run: &Run, style: Style) -> String {
    match run.finding {
        Some(_) if style.is_verbose => report::whole(run, style) + "\n",
        Some(_) => report::whole(run, style),
        None => report::warnings(run, style, |_| true) + &report::file_verdict(run),
    }
}

/// Runs the files that a command line names.
pub(super) fn run_files(
    paths: &[String],
    registry: &Registry,
    setting: &Setting,
    strict: StrictFlag,
    json: bool,
    style: Style,
) -> Result<ExitCode, String> {
    let read = |path: &String| {
        let run = Named { what: path.clone(), seed: None, only: None, strict }.choose(registry)?;
        let saved =
            run.saved.ok_or_else(|| format!("{path} is the record of a plain seed: cargo lab replay takes it"))?;
        Ok((run.job, saved, run.strictness))
    };
    let say = |run: Run| {
        print(&if json { RunSummary::of(&run).json() + "\n" } else { text(&run, style) });
        if json && run.finding.is_none() {
            eprint!("{}", report::file_verdict(&run));
        }
        None
    };
    let mut verdicts = Verdicts::default();
    for (job, saved, strictness) in paths.iter().map(read).collect::<Result<Vec<_>, String>>()? {
        verdicts.run(job, &saved, setting, strictness, &say);
    }
    Ok(verdicts.code().map_or(ExitCode::SUCCESS, ExitCode::from))
}

/// Runs the saved runs of these tests. With `json`, their reports go to standard error.
pub(super) fn run_saved(
    tests: &[&LabTest],
    registry: &Registry,
    setting: &Setting,
    strictness: Strictness,
    json: bool,
    style: Style,
) -> Verdicts {
    let say = |run: Run| {
        if json {
            eprint!("{}", text(&run, Style::for_stderr(style.is_verbose)));
        } else if style.is_verbose || run.fatal {
            print(&text(&run, style));
        } else {
            if run.finding.is_none() {
                print(&report::file_verdict(&run));
            }
            return Some(run);
        }
        None
    };
    let mut verdicts = Verdicts::default();
    for saved in Saved::all().into_iter().take_while(|_| interrupted().is_none()) {
        match saved.map(|saved| (saved.job(registry), saved)) {
            Err(error) => verdicts.red.push((USAGE, format!("error: {error}"))),
            Ok((Err(unknown), _)) => eprintln!("note: {unknown}"),
            Ok((Ok(job), saved)) if tests.iter().any(|test| saved.is_of(test)) => {
                verdicts.run(job, &saved, setting, strictness, &say);
            }
            Ok(_) => {}
        }
    }
    verdicts
}
