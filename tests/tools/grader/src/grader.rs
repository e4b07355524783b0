//! Grades a single submission: compiles as many of its crates as possible, tests the parts that compiled, and reports
//! any problems.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::PathBuf;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use clap::Args;
use course_config::{Part, without_unsafe_words};
use starter::Files;

use crate::framework::{Framework, Toolchain};
use crate::grade::{AssignedPart, Assignment, Grade, PartGrade};
use crate::program::{CompileError, Program};
use crate::sandbox::{Limit, Sandbox};
use crate::status::Status;
use crate::submission::{Contents, Defect, Identity, Reader};
use crate::sweep::Sweep;
use crate::workspace::{Workspace, is_source_of};
use crate::{compiler_notes, denials};

/// How long a supervisor may take to print its results after the time limit.
const WIND_UP_TIME: Duration = Duration::from_secs(15);
/// The minimum time allowed for checking failed runs for sandbox denials, even after the time limit has passed.
const DENIAL_SEARCH_TIME_MIN: Duration = Duration::from_secs(5);
/// The time limit for compiling the skeleton code.
const SKELETON_TIME_MAX: Duration = Duration::from_secs(10 * 60);

/// The error for unsafe code that the compiler's `unsafe_code` lint misses.
const NO_UNSAFE: &str = "error: submissions must not contain unsafe code, even in macros or tests";
/// The replacement for a source file that uses escape sequences to spell a word such as `unsafe`.
const REJECTED_FILE: &str = "compile_error!(\"this file uses escapes to spell a forbidden word\");";

/// Options for the machine that compiles and runs the submissions.
#[derive(Args, Clone, Debug)]
#[command(next_help_heading = "Machine options")]
pub(crate) struct MachineOptions {
    /// The folder for cached test builds [default: raftlab in XDG_CACHE_HOME or ~/.cache]
    #[arg(long, value_name = "DIR")]
    pub(crate) cache: Option<PathBuf>,
    /// The memory limit for the compiler and for each run, in MiB
    #[arg(long, value_name = "MIB", default_value_t = 2048, value_parser = clap::value_parser!(u32).range(256..))]
    // 448 MiB leaves room in Gradescope's 768 MB for the grader, the supervisor, and a worker's growth between checks.
    #[arg(default_value_if("kit", "gradescope", "448"))]
    pub(crate) memory: u32,
    /// Grade even if some sandbox protections are unavailable on this machine
    #[arg(long)]
    pub(crate) allow_missing_guards: bool,
}

/// The state needed to grade submissions. It can be shared between threads.
pub(crate) struct Grader {
    pub(crate) workspace: Workspace,
    parts: Vec<Part>,
    framework: Framework,
    sandbox: Sandbox,
    memory_mib: u64,
    /// Whether this machine can compile the skeletons in the sandbox. This is checked when a submission fails to
    /// compile.
    compiles_skeletons: OnceLock<Result<(), String>>,
}

/// Whether to search for harm in a part that violates a safety rule. Without the search, its score is provisional.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Searches {
    Made,
    LeftOut,
}

/// The result of trying to compile a submission.
pub(crate) struct Build<'a> {
    /// `None` if no part can be run.
    pub(crate) program: Option<Program<'a>>,
    /// The parts whose crates were submitted and compile.
    runnable: Vec<&'a str>,
    /// The submission's problems, each with a one-sentence description.
    problems: Vec<(Status, String)>,
    notes: Vec<String>,
    /// The notes that only the instructor reads.
    advice: Vec<String>,
    /// The submitted files that `program` was compiled from.
    sources: Files,
    /// The compiler's output for the crates that failed to compile.
    pub(crate) compiler_messages: String,
    /// The CPU time spent on failed compilation attempts.
    wasted_cpu: Duration,
    /// The total running time of each test in the latest sweep, in seconds.
    pub(crate) test_seconds: BTreeMap<String, f64>,
}

impl MachineOptions {
    pub(crate) fn cache(&self) -> Result<PathBuf, String> {
        let named = std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from).filter(|folder| folder.is_absolute());
        let usual = named.or_else(|| Some(std::env::home_dir()?.join(".cache"))).map(|folder| folder.join("raftlab"));
        self.cache
            .clone()
            .or(usual)
            .ok_or_else(|| "cannot find your home folder; specify a cache folder with --cache".to_owned())
    }
}

impl Grader {
    /// Builds the framework if it is not cached. The caller must have checked the sandbox's guards.
    pub(crate) fn new(
        workspace: Workspace,
        parts: Vec<Part>,
        sandbox: Sandbox,
        machine: &MachineOptions,
    ) -> Result<Self, String> {
        let cache = machine.cache()?;
        sandbox.check_reach(&Toolchain::of(&workspace.files)?.compiler(), &cache)?;
        let framework = Framework::prepare(&workspace, &cache)?;
        Ok(Self {
            workspace,
            parts,
            framework,
            sandbox,
            memory_mib: machine.memory.into(),
            compiles_skeletons: OnceLock::new(),
        })
    }

    /// Returns the assignment that consists of this grader's parts and the given seeds.
    pub(crate) fn assignment(&self, first_seed: u64, seed_count: Option<u64>) -> Assignment {
        let Framework { description, toolchain, digest, .. } = &self.framework;
        let assigned = |part: &Part| AssignedPart {
            name: part.name.clone(),
            title: part.title.clone(),
            of: description.tests.iter().filter(|test| test.part == part.name).map(|test| test.points).sum(),
            is_in_total: !part.optional || self.parts.iter().all(|part| part.optional),
        };
        let (tests, toolchain) = (description.version.clone(), toolchain.version.clone());
        Assignment {
            parts: self.parts.iter().map(assigned).collect(),
            first_seed,
            seed_count,
            tests,
            toolchain,
            framework: digest.clone(),
        }
    }

    /// Returns the student crates that the graded parts need.
    pub(crate) fn graded_crates(&self) -> BTreeSet<String> {
        self.workspace.crates_of_all(&self.parts)
    }

    pub(crate) fn reader(&self) -> Reader {
        self.workspace.reader(&self.parts)
    }

    /// Compiles a submission. If one of its crates is missing or does not compile, the parts that do not need that
    /// crate can still be run.
    ///
    /// # Errors
    ///
    /// If the machine is at fault, or the grader is interrupted.
    pub(crate) fn build(&self, contents: Result<Contents, Defect>, deadline: Instant) -> Result<Build<'_>, String> {
        let mut build = Build {
            program: None,
            runnable: Vec::new(),
            problems: Vec::new(),
            notes: Vec::new(),
            advice: Vec::new(),
            sources: Files::new(),
            compiler_messages: String::new(),
            wasted_cpu: Duration::ZERO,
            test_seconds: BTreeMap::new(),
        };
        let Contents { files, notes, advice, is_guessed } = match contents {
            Ok(contents) => contents,
            Err(Defect { status, reason, advice }) => {
                return Ok(Build { problems: vec![(status, reason)], advice: vec![advice], ..build });
            }
        };
        build.notes = notes;
        build.advice = advice;
        let has = |folder: &String| files.keys().any(|path| is_source_of(&[folder.clone()].into(), path));
        let mut present = BTreeSet::from_iter(self.workspace.student_crates().into_iter().filter(has));
        let mut attempts = self.attempts(&present);
        let missing = Vec::from_iter(self.graded_crates().difference(&present).map(|folder| format!("{folder}/src")));
        if !missing.is_empty() {
            build.problems.push((Status::Incomplete, format!("the submission is missing {}", missing.join(" and "))));
        }
        while let Some(own) = attempts.pop_front() {
            let (program, compiled) = self.compile(&files, &own, deadline)?;
            let Err(CompileError { folder, messages }) = compiled else {
                let runnable = self.parts.iter().filter(|part| self.workspace.crates_of(part).is_subset(&own));
                return Ok(Build {
                    program: Some(program),
                    runnable: runnable.map(|part| &*part.name).collect(),
                    sources: files.into_iter().filter(|(path, _)| is_source_of(&own, path)).collect(),
                    ..build
                });
            };
            build.wasted_cpu += program.cpu;
            self.check_machine()?;
            // A skeleton crate failed to compile against the submitted ones, so retry with the student's version of it.
            if present.contains(&folder) && !own.contains(&folder) {
                attempts.push_front(own.into_iter().chain([folder]).collect());
                continue;
            }
            if present.remove(&folder) {
                attempts.retain(|attempt| !attempt.contains(&folder));
            }
            if !build.compiler_messages.contains(&messages) {
                let first =
                    messages.lines().find(|line| line.starts_with("error")).unwrap_or("the compiler gave no details");
                build.notes.extend(compiler_notes::of(&self.workspace, &folder, &files, &messages));
                let what =
                    if own.contains(&folder) { folder } else { format!("{folder}, which depends on the submission") };
                build.problems.push((Status::DoesNotCompile, format!("in {what}: {first}")));
                build.compiler_messages += &messages;
            }
        }
        if is_guessed {
            // The crate was only a guess, so the `src` folder may belong to a different crate.
            build.problems.push((
                Status::Empty,
                "No crate was found in the submission, and its `src` folder does not compile.".to_owned(),
            ));
        }
        Ok(build)
    }

    /// Returns the combinations of `present` crates that can run some parts, highest attainable score first.
    fn attempts(&self, present: &BTreeSet<String>) -> VecDeque<BTreeSet<String>> {
        let needs = Vec::from_iter(self.parts.iter().map(|part| self.workspace.crates_of(part)));
        let mut sets = BTreeSet::new();
        for need in needs.iter().filter(|need| need.is_subset(present)) {
            sets.extend(Vec::from_iter(sets.iter().map(|set| set | need).chain([need.clone()])));
        }
        let parts = self.assignment(0, None).parts;
        let worth = |set: &BTreeSet<String>| {
            let runnable = needs.iter().zip(&parts).filter(|(need, _)| need.is_subset(set));
            runnable
                .fold((0, 0), |(total, all), (_, part)| (total + part.of * u64::from(part.is_in_total), all + part.of))
        };
        let mut sets = Vec::from_iter(sets);
        sets.sort_by_key(|set| std::cmp::Reverse((worth(set), set.len())));
        sets.into()
    }

    /// Compiles the submitted crates listed in `own`, after disabling words such as `unsafe`.
    fn compile(
        &self,
        files: &Files,
        own: &BTreeSet<String>,
        deadline: Instant,
    ) -> Result<(Program<'_>, Result<(), CompileError>), String> {
        let sources = Files::from_iter(
            files.iter().filter(|(path, _)| is_source_of(own, path)).map(|(path, bytes)| (path.clone(), bytes.clone())),
        );
        let masked =
            Files::from_iter(sources.iter().map(|(path, bytes)| {
                (path.clone(), without_unsafe_words(bytes).unwrap_or_else(|| REJECTED_FILE.into()))
            }));
        let mut program = self.program_of(&masked, own)?;
        let mut compiled = program.compile(own, deadline)?;
        if let (Err(error), true) = (&mut compiled, masked != sources) {
            // Compile the unmasked sources to get error messages that match the student's text. The result never runs.
            let mut original = self.program_of(&sources, own)?;
            let own_error =
                original.compile(own, deadline).ok().and_then(Result::err).filter(|other| other.folder == error.folder);
            error.messages =
                own_error.map_or_else(|| format!("{NO_UNSAFE}\n{}", error.messages), |other| other.messages);
            program.cpu += original.cpu;
        }
        program.write(&sources)?; // Restore the unmasked sources, because reports quote them.
        Ok((program, compiled))
    }

    fn program_of(&self, sources: &Files, own: &BTreeSet<String>) -> Result<Program<'_>, String> {
        let mut workspace = self.workspace.surroundings();
        workspace.retain(|path, _| !is_source_of(own, path));
        workspace.extend(self.framework.lock_file()?.into_iter().chain(sources.clone()));
        Program::new(&self.framework, self.sandbox.cell()?, &workspace, self.memory_mib)
    }

    /// Checks that the skeleton code compiles in the sandbox, so that a machine problem is not blamed on a student.
    pub(crate) fn check_machine(&self) -> Result<(), String> {
        let attempt = || {
            let crates = self.graded_crates();
            let (_, compiled) =
                self.compile(&self.workspace.skeleton(&crates), &crates, Instant::now() + SKELETON_TIME_MAX)?;
            compiled.map_err(|error| {
                format!(
                    "the workspace's own code does not compile in the sandbox:\n\
                     {}if this is a permission error, put --cache and TMPDIR on a local disk instead of a shared \
                     folder",
                    error.messages
                )
            })
        };
        self.compiles_skeletons.get_or_init(attempt).clone()
    }

    /// Runs an assignment's tests on a compiled submission. Runs that have not finished by the `deadline` count as
    /// failures. If a harm search has not finished by then, the score is provisional.
    ///
    /// # Errors
    ///
    /// If the machine is at fault, or the grader is interrupted.
    pub(crate) fn grade(
        &self,
        build: &mut Build,
        submission: Identity,
        assignment: &Assignment,
        searches: Searches,
        deadline: Instant,
    ) -> Result<Grade, String> {
        let mut problems = build.problems.clone();
        let mut advice = build.advice.clone();
        let mut sweep = match &mut build.program {
            Some(program) => self.sweep(program, &build.runnable, assignment, searches, deadline, &mut problems)?,
            None => Sweep::default(),
        };
        build.test_seconds = std::mem::take(&mut sweep.test_seconds);
        if sweep.is_out_of_time {
            problems.push((
                Status::Hangs,
                "the time limit was reached, so the remaining runs count as failures".to_owned(),
            ));
        }
        if let Some(first) = sweep.hanging_tests.first() {
            let others = Some(sweep.hanging_tests.len() - 1).filter(|count| *count > 0);
            let others = others.map_or(String::new(), |count| format!(" and {count} more"));
            problems.push((Status::Hangs, format!("some runs hung in test {first}{others}")));
        }
        problems.extend(self.stub_note(&build.sources, &sweep).map(|note| (Status::Graded, note)));
        if sweep.unknown_runs > 0 {
            problems.push((
                Status::MachineFault,
                "the machine did not have enough CPU time or memory for some runs".to_owned(),
            ));
            advice.push("Run `lab grade` again.".to_owned());
        }
        if let Some(program) = &mut build.program
            && let Some(denial) = denials::find(
                program,
                &build.sources,
                &sweep,
                assignment.first_seed,
                deadline.max(Instant::now() + DENIAL_SEARCH_TIME_MIN),
            )?
        {
            problems.push((if denial.has_stopped { Status::Stopped } else { Status::Graded }, denial.note));
            advice.push(
                "To see how the blocked call affects the score, remove it from a copy of the submission and grade the \
                 copy."
                    .to_owned(),
            );
        }
        if sweep.findings.iter().any(|found| found.code == "machine-limit" && found.example.headline.contains("memory"))
        {
            advice.push(format!("Some runs ran out of memory; the --memory limit is {} MiB.", self.memory_mib));
        }
        if sweep.parts.iter().any(|part| part.is_provisional) {
            let note = "the search for harm did not finish, so the score is provisional";
            problems.push((Status::Graded, note.to_owned()));
            advice.push("Grade again with a higher --time-limit.".to_owned());
            advice.push(
                "If the score is still provisional, run the command in the student's report to see which limit is \
                 exceeded. Raise that limit or enter the score manually."
                    .to_owned(),
            );
        }
        problems.sort_by_key(|(status, _)| (*status != Status::MachineFault, *status));
        let parts =
            assignment.parts.iter().map(|part| match sweep.parts.iter().position(|run| run.name == part.name) {
                Some(position) => sweep.parts.remove(position),
                None => PartGrade::not_run(part),
            });
        Ok(Grade {
            submission,
            status: problems.first().map_or(Status::Graded, |(status, _)| *status),
            notes: problems.into_iter().map(|(_, sentence)| sentence).chain(build.notes.clone()).collect(),
            advice,
            parts: parts.collect(),
            findings: sweep.findings,
            has_page: false,
            cpu_ms: build.cpu_ms(),
        })
    }

    /// Returns a note if runs have reached the skeleton's stubs. The student may have submitted the wrong files.
    fn stub_note(&self, sources: &Files, sweep: &Sweep) -> Option<String> {
        sweep.stubs.first()?;
        let skeleton = self.workspace.skeleton(&self.graded_crates());
        // An editor or Git may have changed the line endings.
        let is_unchanged = |(path, bytes): (&PathBuf, &Vec<u8>)| {
            let lines = |bytes: &[u8]| String::from_utf8_lossy(bytes).replace("\r\n", "\n");
            sources.get(path).is_some_and(|own| lines(own) == lines(bytes))
        };
        if skeleton.iter().all(is_unchanged) {
            return Some(
                "the submitted code is the unchanged skeleton; check that these are the right files".to_owned(),
            );
        }
        let parts = self.workspace.course.parts.iter().map(|part| part.name.to_uppercase());
        let parts = Vec::from_iter(parts.filter(|part| sweep.stubs.contains(part)));
        (!parts.is_empty()).then(|| format!("the code still has the skeleton's stubs for {}", parts.join(", ")))
    }

    fn sweep(
        &self,
        program: &mut Program,
        parts: &[&str],
        assignment: &Assignment,
        searches: Searches,
        deadline: Instant,
        problems: &mut Vec<(Status, String)>,
    ) -> Result<Sweep, String> {
        let flags = [
            format!("--seeds={}", assignment.seeds()),
            format!("--limit-sweep-ms={}", deadline.saturating_duration_since(Instant::now()).as_millis()),
        ];
        let mut arguments = [&["run", "--json", "--jobs=1"], &flags.each_ref().map(String::as_str)[..], parts].concat();
        if searches == Searches::LeftOut {
            arguments.push("--search-steps=0");
        }
        let done = program.supervise(&arguments, deadline.max(Instant::now()) + WIND_UP_TIME)?;
        if matches!(done.exceeded, Some(Limit::Memory | Limit::Output)) {
            problems.push((Status::TooLarge, "the runs produced too much output to process".to_owned()));
            return Ok(Sweep::default());
        }
        // If a supervisor cannot get a worker, it still prints a summary of the runs so far, but also reports an error.
        let has_lost_worker = done.stderr.lines().any(|line| line.starts_with("error: "));
        let sweep = Sweep::read(&done.stdout).filter(|_| !has_lost_worker);
        sweep.ok_or_else(|| format!("the tests did not finish ({}): {}", done.status, done.stderr.trim()))
    }
}

impl Build<'_> {
    pub(crate) fn cpu_ms(&self) -> u64 {
        (self.wasted_cpu + self.program.as_ref().map_or(Duration::ZERO, |program| program.cpu)).as_millis() as u64
    }
}
