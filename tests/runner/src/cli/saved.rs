//! `lab run` of files: those on the command line, or the student's saved runs before a sweep.
//!
//! They earn no points and cost none, and are in no record of a sweep: a student chooses them.
//!
//! Boundary: makes and reports their runs.

use std::process::ExitCode;

use super::chosen::Named;
use super::{USAGE, print};
use crate::report;
use crate::run::{Job, Pool, RunResult, Saved, Setting, interrupted};
use grading::check::Kind;
use grading::suites::{LabTest, Registry};

/// What runs of files have come to.
#[derive(Default)]
pub(super) struct Verdicts {
    /// The files that fail or cannot be read, with their exit codes.
    red: Vec<(u8, String)>,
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

    fn run(&mut self, job: Job, saved: &Saved, setting: &Setting, say: &dyn Fn(&RunResult)) {
        let Some(result) = Pool::new(setting).run_saved(job, saved) else {
            let line = format!("{} was not run to its end", saved.path);
            eprintln!("note: {line}");
            return self.red.push((interrupted().unwrap_or(Kind::Harness.exit_code()), line));
        };
        say(&result);
        let line = format!("a saved run fails: cargo lab run {}", result.arguments());
        self.red.extend(result.broken.map(|broken| (broken.kind.exit_code(), line)));
        if result.fatal && setting.workers == 0 {
            labsim::exit(self.code().map_or(0, i32::from));
        }
    }
}

fn text(result: &RunResult) -> String {
    if result.broken.is_some() { report::failure(result) + "\n" } else { report::passed(result) }
}

/// Runs the files that a command line names.
pub(super) fn run_files(
    paths: &[String],
    registry: &Registry,
    setting: &Setting,
    json: bool,
) -> Result<ExitCode, String> {
    let read = |path: &String| {
        let run = Named { what: path.clone(), seed: None, only: None }.choose(registry)?;
        Ok((
            run.job,
            run.saved.ok_or_else(|| format!("{path} is the record of a plain seed: cargo lab replay takes it"))?,
        ))
    };
    let say = |result: &RunResult| {
        print(&if json { report::run_line(result) + "\n" } else { text(result) });
        if json && result.broken.is_none() {
            eprint!("{}", report::passed(result));
        }
    };
    let mut verdicts = Verdicts::default();
    for (job, saved) in paths.iter().map(read).collect::<Result<Vec<_>, String>>()? {
        verdicts.run(job, &saved, setting, &say);
    }
    Ok(verdicts.code().map_or(ExitCode::SUCCESS, ExitCode::from))
}

/// Runs the saved runs of these tests. With `json`, their reports go to standard error.
pub(super) fn run_saved(tests: &[&LabTest], registry: &Registry, setting: &Setting, json: bool) -> Verdicts {
    let say = |result: &RunResult| if json { eprint!("{}", text(result)) } else { print(&text(result)) };
    let mut verdicts = Verdicts::default();
    for saved in Saved::all().into_iter().take_while(|_| interrupted().is_none()) {
        match saved.map(|saved| (saved.job(registry), saved)) {
            Err(error) => verdicts.red.push((USAGE, format!("error: {error}"))),
            Ok((Err(unknown), _)) => eprintln!("note: {unknown}"),
            Ok((Ok(job), saved)) if tests.iter().any(|test| saved.is_of(test)) => {
                verdicts.run(job, &saved, setting, &say)
            }
            Ok(_) => {}
        }
    }
    verdicts
}
