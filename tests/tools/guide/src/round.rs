//! Runs one round of tests. A round builds `lab` with cargo, starts the new executable, and relays the progress and
//! results of both processes.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::time::{Duration, Instant, SystemTime};

use clap::Args;
use course_config::{Course, Metadata, workspace_around};
use plumbing::build_output::{Artifact, CompilerMessage};
use plumbing::build_progress::Progress;
use plumbing::cargo::Program;

use crate::child::{Child, Output};
use crate::message::{Message, RunName, Standing};
use crate::{JOBS_VARIABLE, ROUND_VERB};

/// The maximum number of compiler errors shown. Later errors are often caused by the first.
const ERRORS_SHOWN: usize = 3;
/// The maximum number of times that a round rebuilds because cargo missed a change.
const REBUILDS_MAX: u32 = 3;
/// The coarsest timestamp resolution of any common file system (FAT).
const FILE_TIME_RESOLUTION: Duration = Duration::from_secs(2);
/// How long the first build runs before the student is told that it takes a few minutes.
const LONG_BUILD_SECONDS: u64 = 10;

// The arguments that `watch`, `next` and `hint` share. Clap would show a doc comment in their help.
#[derive(Args)]
pub(crate) struct Options {
    /// The part to start with, such as 2a [default: the first unfinished part]
    part: Option<String>,
    /// The number of runs to execute in parallel [default: one per processor]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    jobs: Option<u16>,
}

/// The settings for the rounds of one command.
#[derive(Clone)]
pub(crate) struct Request {
    pub(crate) root: PathBuf,
    /// The part named on the command line.
    pub(crate) part: Option<String>,
    jobs: Option<u16>,
    /// True if `part` should be regraded even if it is done. This is cleared once a round has produced a result.
    pub(crate) reopens: bool,
    /// True if `lab` has never been built in this workspace.
    pub(crate) is_first_build: bool,
    /// The failing run that the student wants to skip. The request applies to one round only.
    pub(crate) run_to_skip: Option<RunName>,
}

impl Request {
    /// Finds the workspace that contains the current directory, and checks that `part` is one of its parts.
    pub(crate) fn new(Options { part, jobs }: Options) -> Result<Self, String> {
        let root = workspace()?;
        let part = part.map(|part| part.to_lowercase());
        if let Some(part) = &part {
            let course = Course::read(&root)?;
            course.reject_dropped(&[part])?;
            let all = course.parts.into_iter().map(|part| part.name).collect();
            let own: Vec<String> = Metadata::read(&root)?.parts.unwrap_or(all);
            if !own.iter().any(|own| own.eq_ignore_ascii_case(part)) {
                return Err(format!("this workspace has no part `{part}`; choose one of {}", own.join(", ")));
            }
        }
        let is_first_build = !Program::LAB.executable_in(&built_folder()).is_file();
        Ok(Self { root, reopens: part.is_some(), part, jobs, is_first_build, run_to_skip: None })
    }
}

/// Returns the root of the workspace that contains the current directory.
///
/// # Errors
///
/// If there is none.
pub fn workspace() -> Result<PathBuf, String> {
    let here = std::env::current_dir().map_err(|error| format!("could not read the current folder: {error}"))?;
    workspace_around(&here).ok_or_else(|| "this folder is not in a Raftlab workspace; `cd` into one first".to_owned())
}

/// Returns the folder of this executable, in which cargo also puts the workspace's other programs.
pub fn built_folder() -> PathBuf {
    let mut path = std::env::current_exe().unwrap_or_default();
    path.pop();
    path
}

pub(crate) enum Event {
    /// A description of what the round is currently doing.
    Activity(String),
    /// The round's result, which a later event may replace.
    Standing(Box<Standing>),
    End(Result<(), Trouble>),
}

/// Why a round could not run the tests.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Trouble {
    /// The workspace does not compile. The string contains the first few errors.
    Build(String),
    /// Any other error, with its message.
    Other(String),
}

/// A round in progress. Dropping it kills its processes.
pub(crate) struct Round {
    request: Request,
    child: Child,
    /// The state of the build, or `None` once it has finished.
    build: Option<Build>,
    /// The lines of the child process that are not messages.
    printed: Vec<String>,
    rebuilds: u32,
    began: Instant,
}

/// The information collected from cargo's output during a build.
#[derive(Default)]
struct Build {
    is_first: bool,
    errors: Vec<String>,
    program: Option<PathBuf>,
    progress: Progress,
    told: String,
}

impl Round {
    pub(crate) fn begin(request: &Request) -> Result<Self, Trouble> {
        let mut cargo = Program::LAB.build(&request.root);
        cargo.args(["--message-format", "json", "--color", "never"]);
        let child = Child::spawn(cargo).map_err(|error| unstarted("cargo", &error))?;
        Ok(Self {
            request: request.clone(),
            child,
            build: Some(Build { is_first: request.is_first_build, progress: Progress::begin(), ..Build::default() }),
            printed: Vec::new(),
            rebuilds: 0,
            began: Instant::now(),
        })
    }

    pub(crate) fn is_building(&self) -> bool {
        self.build.is_some()
    }

    pub(crate) fn poll(&mut self) -> Option<Event> {
        loop {
            let Some(output) = self.child.poll() else {
                return self.build.as_mut()?.news(self.began.elapsed()).map(Event::Activity);
            };
            let event = match output {
                Output::Line(line) => self.read(line),
                Output::Exit(status) => self.handle_exit(status),
            };
            if let Some(event) = event.unwrap_or_else(|trouble| Some(Event::End(Err(trouble)))) {
                return Some(event);
            }
        }
    }

    fn read(&mut self, line: String) -> Result<Option<Event>, Trouble> {
        if !line.starts_with('{') {
            if !self.build.as_mut().is_some_and(|build| build.progress.read(&line)) {
                self.printed.push(line);
            }
            return Ok(None);
        }
        if let Some(build) = &mut self.build {
            build.read(&line);
            return Ok(None);
        }
        match serde_json::from_str(&line) {
            Ok(Message::Activity(activity)) => Ok(Some(Event::Activity(activity))),
            Ok(Message::Standing(standing)) => Ok(Some(Event::Standing(standing))),
            Ok(Message::Stale(files)) => self.build_again(&files).map(|()| None),
            Err(_) => Err(Trouble::Other("the tests were updated; restart this command".to_owned())),
        }
    }

    /// Starts `lab` when cargo exits, and ends the round when `lab` exits.
    fn handle_exit(&mut self, status: ExitStatus) -> Result<Option<Event>, Trouble> {
        let printed = std::mem::take(&mut self.printed).join("\n");
        match self.build.take() {
            Some(Build { program: Some(program), .. }) if status.success() => {
                let mut lab = Command::new(program);
                lab.arg(ROUND_VERB).args(&self.request.part).args(self.request.reopens.then_some("--reopen"));
                lab.envs(self.request.jobs.map(|jobs| (JOBS_VARIABLE, jobs.to_string())));
                if let Some(RunName { test, seed }) = &self.request.run_to_skip {
                    lab.args(["--pass-over", test, "--seed", &seed.to_string()]);
                }
                self.child = Child::spawn(lab).map_err(|error| unstarted("lab", &error))?;
                Ok(Some(Event::Activity("Testing".to_owned())))
            }
            Some(build) => Err(Trouble::Build(build.first_errors().unwrap_or(printed))),
            None if status.success() => Ok(Some(Event::End(Ok(())))),
            None if printed.is_empty() => Err(Trouble::Other(format!("the test process crashed ({status})"))),
            None => Err(Trouble::Other(printed.trim_start_matches("error: ").to_owned())),
        }
    }

    /// Advances the modification times of `files` and restarts the round. Cargo misses a change if the file's time is
    /// not later than the last build, which happens when a file server's clock is behind.
    fn build_again(&mut self, files: &[PathBuf]) -> Result<(), Trouble> {
        if self.rebuilds == REBUILDS_MAX {
            let file = files.first().map_or(Path::new("a file"), PathBuf::as_path).display();
            return Err(Trouble::Other(format!("cargo did not detect the change to {file}; run `cargo clean`")));
        }
        let time = SystemTime::now() + FILE_TIME_RESOLUTION * self.rebuilds;
        for file in files {
            let _ = File::options().write(true).open(file).and_then(|file| file.set_modified(time));
        }
        *self = Self { rebuilds: self.rebuilds + 1, ..Self::begin(&self.request)? };
        Ok(())
    }
}

impl Build {
    /// Returns a line that describes the build's progress, or `None` if it has not changed since the last call.
    fn news(&mut self, elapsed: Duration) -> Option<String> {
        let is_long = elapsed.as_secs() >= LONG_BUILD_SECONDS;
        let remark = if self.is_first && is_long { ". The first build takes a few minutes" } else { "" };
        let line = self.progress.summary(elapsed) + remark;
        (std::mem::replace(&mut self.told, line.clone()) != line).then_some(line)
    }

    /// Records the executable or the error in one of cargo's JSON messages.
    fn read(&mut self, line: &str) {
        if let Ok(Artifact { executable: Some(program), .. }) = serde_json::from_str(line) {
            self.program = Some(program);
        } else if let Ok(CompilerMessage { message, .. }) = serde_json::from_str(line) {
            self.errors.extend(message.rendered.filter(|_| message.level.starts_with("error")));
        }
    }

    fn first_errors(&self) -> Option<String> {
        let (shown, others) = self.errors.split_at(self.errors.len().min(ERRORS_SHOWN));
        let more = (!others.is_empty()).then(|| format!("Run `cargo build` to see all {} errors.", self.errors.len()));
        (!shown.is_empty()).then(|| shown.concat() + &more.unwrap_or_default())
    }
}

fn unstarted(program: &str, error: &io::Error) -> Trouble {
    Trouble::Other(format!("could not start {program}: {error}"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_slow_rebuild_is_not_called_the_first_build() {
        assert_eq!(Build::default().news(Duration::from_secs(75)).unwrap(), "Building (1:15)");
    }

    #[test]
    fn a_build_reports_its_progress_once_per_second() {
        let mut build = Build { is_first: true, ..Build::default() };
        let lines = ["   Compiling log v0.4.1", "error: no", "   Compiling story v0.2.0 (/a b)"];
        assert_eq!(lines.map(|line| build.progress.read(line)), [true, false, true]);
        let news = [2000, 2900, 75_000].map(|millis| build.news(Duration::from_millis(millis)).unwrap_or_default());
        assert_eq!(
            news,
            [
                "Compiling story (crate 2, 0:02)",
                "",
                "Compiling story (crate 2, 1:15). The first build takes a few minutes"
            ]
        );
    }

    #[test]
    fn the_first_errors_are_shown_and_no_warnings() {
        let mut build = Build::default();
        let mut add = |level: &str, text: &str| {
            build.read(&json!({"message": {"level": level, "spans": [], "rendered": text}}).to_string());
            build.first_errors()
        };
        assert_eq!(add("warning", "unused\n"), None);
        assert_eq!(add("error", "a\n").as_deref(), Some("a\n"));
        let last = ["b\n", "c\n", "d\n"].map(|text| add("error", text))[2].clone();
        assert_eq!(last.as_deref(), Some("a\nb\nc\nRun `cargo build` to see all 4 errors."));
    }
}
