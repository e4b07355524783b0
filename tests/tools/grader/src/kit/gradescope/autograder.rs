//! Grades one submission inside Gradescope's container. This code is invoked by the `setup.sh` and `run_autograder`
//! scripts.
//!
//! The public seeds run first, with a time limit that reserves most of the available time for the secret seeds.
//! Everything that a student can see before grades are published is therefore determined before the first secret run
//! starts. The secret runs cannot change those results, no matter how long the runs take.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use super::results_file::{self, Outcome};
use super::schedule::{self, Schedule};
use super::{SECRET, SETTINGS, Settings, WORKSPACE};
use crate::files::{self, at};
use crate::grade::{Assignment, Grade};
use crate::grader::{Build, Grader, MachineOptions, Searches};
use crate::interrupt::note_signals;
use crate::kit::replace;
use crate::sandbox::Sandbox;
use crate::secret::Secret;
use crate::status::Status;
use crate::student_report;
use crate::submission::{Account, Identity, Submission};
use crate::workspace::Workspace;

/// The first argument that the kit's scripts pass. It is followed by the step, Gradescope's root folder and the cache.
const AUTOGRADER: &str = "--internal-autograder";
/// The Gradescope paths that submissions must not read. The metadata contains the results of earlier submissions.
const PRIVATE: [&str; 5] = ["source", "source/secret", "submission", "submission_metadata.json", "results"];

/// A grader that is set up for Gradescope's folder layout.
struct Autograder {
    root: PathBuf,
    settings: Settings,
    grader: Grader,
    first_secret_seed: u64,
}

/// If one of the kit's scripts started this process, runs the setup or grading step and returns its exit code.
pub(crate) fn run_as_autograder() -> Option<ExitCode> {
    let (start, words) = (Instant::now(), Vec::<OsString>::from_iter(std::env::args_os().skip(1)));
    let [_, step, root, cache] = <&[OsString; 4]>::try_from(&words[..]).ok().filter(|words| words[0] == AUTOGRADER)?;
    note_signals();
    let done = Autograder::new(Path::new(root), Path::new(cache)).and_then(|autograder| match step.to_str() {
        Some("grade") => autograder.grade(start),
        _ => autograder.grader.check_machine().map(|()| eprintln!("the autograder is ready")),
    });
    Some(done.inspect_err(|message| eprintln!("error: {message}")).map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS))
}

impl Autograder {
    /// Checks the sandbox's guards, and builds the framework if it is not cached.
    fn new(root: &Path, cache: &Path) -> Result<Self, String> {
        let source = root.join("source");
        let (path, secret) = (source.join(SETTINGS), source.join(SECRET));
        let settings = Settings::parse(&fs::read(&path).map_err(at(&path))?)?;
        let workspace = Workspace::read(&source.join(WORKSPACE), &[])?;
        let parts = workspace.select(&settings.parts)?;
        // Fail if the secret is missing, because creating a new one would give each submission different seeds.
        fs::metadata(&secret).map_err(at(&secret))?;
        let names = Vec::from_iter(parts.iter().map(|part| part.name.as_str()));
        let first_secret_seed = Secret::read_or_create(&secret)?.first_seed(&names);
        let Settings { memory_mib: memory, allow_missing_guards, .. } = settings;
        let (sandbox, private) = (Sandbox::new()?, PRIVATE.iter().map(|name| root.join(name)));
        sandbox.check_guards(&Vec::from_iter(private.filter(|path| path.exists())), allow_missing_guards)?;
        let machine = MachineOptions { cache: Some(cache.to_owned()), memory, allow_missing_guards };
        let grader = Grader::new(workspace, parts, sandbox, &machine)?;
        Ok(Self { root: root.to_owned(), settings, grader, first_secret_seed })
    }

    /// Grades the submission. The results file is rewritten after each stage, so a crash loses only the current stage.
    fn grade(&self, start: Instant) -> Result<(), String> {
        let schedule = Schedule::new(self.settings.timeout_minutes);
        let log = |what: &str| eprintln!("after {} s: {what}", start.elapsed().as_secs());
        let contents = self.grader.reader().read(&Submission::at(&self.root.join("submission")));
        // If the compiler hangs, leave time to check whether the machine is at fault.
        let mut build = self.grader.build(contents, start + schedule.runs * 2 / 3)?;
        log("compilation finished");
        let public = self.public_outcome(&mut build, schedule.public_share(start.elapsed())).unwrap_or_else(|fault| {
            log(&format!("autograder fault while running the public seeds: {fault}"));
            Outcome {
                assignment: self.grader.assignment(0, self.settings.seed_count),
                grade: None,
                report: String::new(),
            }
        });
        log("finished running the public seeds");
        let path = self.root.join("results/results.json");
        let write = |secret: &Outcome| replace(&path, results_file::text(&public, secret).as_bytes(), 0o644);
        let assignment = self.grader.assignment(self.first_secret_seed, self.settings.seed_count);
        let mut secret = Outcome { assignment, grade: None, report: String::new() };
        write(&secret)?;
        let grade = self.sweep(&mut build, "Your grade", &secret.assignment, Searches::Made, start + schedule.runs)?;
        secret.report = student_report::summary(&secret.assignment, &grade);
        secret.grade = Some(grade.clone());
        write(&secret)?;
        log(secret.report.trim_end());
        if grade.is_open() {
            log(&format!("review this submission before you publish its score. {}", grade.advice.join(" ")));
        }
        secret.report = student_report::report(&mut build, &secret.assignment, &grade, start + schedule.report)?;
        write(&secret)
    }

    /// Runs as many public seeds as fit in `time`, reserving a quarter of that time for the report.
    fn public_outcome(&self, build: &mut Build, time: Duration) -> Result<Outcome, String> {
        const TITLE: &str = "Score with the public seeds";
        let start = Instant::now();
        let deadline = start + time * 3 / 4;
        let usual = self.grader.assignment(0, self.settings.seed_count);
        if build.program.is_none() {
            let grade = self.sweep(build, TITLE, &usual, Searches::Made, deadline)?;
            let report = student_report::report(build, &usual, &grade, deadline)?;
            return Ok(Outcome { assignment: usual, grade: Some(grade), report });
        }
        let seeds = &self.grader.workspace.course.seeds;
        let most = seeds.tests.values().copied().fold(seeds.default.max(seeds.adversary), Ord::max);
        let [least, most] = [seeds.default.min(seeds.adversary), most]
            .map(|count| self.settings.seed_count.unwrap_or(count.get().into()));
        // Time one seed to estimate how many will fit. If more seeds may follow, skip the harm search, which would skew
        // the estimate. Other seeds may be slower, so plan to use only two thirds of the remaining time.
        let searches = if most > 1 { Searches::LeftOut } else { Searches::Made };
        let mut assignment = self.grader.assignment(0, Some(1));
        let mut grade = self.sweep(build, TITLE, &assignment, searches, deadline)?;
        let left = deadline.saturating_duration_since(Instant::now());
        let fitting = (left * 2 / 3).div_duration_f64(start.elapsed()) as u64;
        if fitting.min(most) > 1 && grade.status != Status::Hangs {
            let needed = self.settings.seed_count.unwrap_or_else(|| schedule::mean_seeds(seeds, &build.test_seconds));
            let more = if fitting >= needed { usual } else { self.grader.assignment(0, Some(fitting.min(least))) };
            let more_grade = self.sweep(build, TITLE, &more, Searches::Made, deadline)?;
            // Past the deadline, `Graded` means that all runs finished and only a harm search was cut short.
            if Instant::now() < deadline || more_grade.status == Status::Graded {
                (assignment, grade) = (more, more_grade);
            } else {
                // The estimate was wrong, and the runs that were cut off would look like bugs in the student's code.
                forget_runs(build)?;
            }
        }
        let report = student_report::report(build, &assignment, &grade, start + time)?;
        Ok(Outcome { assignment, grade: Some(grade), report })
    }

    /// Runs the tests as `lab grade` does. `title` is shown in place of the student's name.
    fn sweep(
        &self,
        build: &mut Build,
        title: &str,
        assignment: &Assignment,
        searches: Searches,
        deadline: Instant,
    ) -> Result<Grade, String> {
        forget_runs(build)?;
        let identity = Identity::new(String::new(), title.to_owned(), Account::None);
        self.grader.grade(build, identity, assignment, searches, deadline)
    }
}

/// Deletes the supervisor's saved results, so that a worker cannot read anything about an earlier sweep.
fn forget_runs(build: &Build) -> Result<(), String> {
    build.program.as_ref().map_or(Ok(()), |program| files::remove_folder(&program.results_file("lab")))
}
