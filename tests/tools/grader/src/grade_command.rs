//! Implements `lab grade`.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::Args;
use course_config::{Part, Shard};

use crate::class::Class;
use crate::files;
use crate::grade::{Assignment, Grade};
use crate::grader::{Grader, MachineOptions};
use crate::installation::Installation;
use crate::interrupt::{interrupted, note_signals};
use crate::journal::{self, Header, Journal, Limits};
use crate::kit::{self, KitOptions, Platform};
use crate::regrading::{RegradeOptions, Regrading};
use crate::results::{self, ResultOptions};
use crate::sandbox::Sandbox;
use crate::secret::Secret;
use crate::separation;
use crate::status::Status;
use crate::submission::{self, Submission};
use crate::workspace::Workspace;

/// The exit code for a problem with the grading machine. All `lab` commands use the same code.
const MACHINE_FAULT: u8 = 70;

/// Grade a class's submissions.
///
/// Each submission is compiled and tested in a sandbox, using seeds derived from a secret. Run the same command again
/// to resume after an interruption or to regrade the submissions that have changed.
#[derive(Args, Debug)]
#[command(after_help = "Example: lab grade submissions.zip --parts 2a,2b --workspace my-starter --out lab2")]
pub struct GradeArguments {
    /// Student folders or archives, folders that contain them, or bulk downloads from Canvas, Moodle or Gradescope
    #[arg(value_name = "SUBMISSIONS", required_unless_present = "kit")]
    submissions: Vec<PathBuf>,
    /// The parts to grade, such as 2a,2b [default: all parts in the workspace except optional and bonus parts]
    #[arg(long, value_name = "PARTS", value_delimiter = ',')]
    parts: Vec<String>,
    /// The starter that you gave to students, which defines the tests and points [default: a new starter; the
    /// installed `lab` requires this flag inside a workspace]
    #[arg(long, value_name = "DIR")]
    workspace: Option<PathBuf>,
    /// The folder to write the results to
    #[arg(long, value_name = "DIR", default_value = "grades")]
    out: PathBuf,
    /// The secret file used to derive the seeds; created if it does not exist [default: `secret` in the output folder]
    #[arg(long, value_name = "FILE")]
    secret: Option<PathBuf>,
    /// Use the public seeds that students run, so that you can share reports before the deadline
    #[arg(long, conflicts_with = "secret")]
    public: bool,
    /// The number of seeds per test [default: as set in tests/course.toml]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=1000))]
    seeds: Option<u64>,
    /// The time limit per submission; runs that do not finish in time count as failures
    #[arg(long, value_name = "SECONDS", default_value_t = crate::class::TIME_LIMIT_S, value_parser = clap::value_parser!(u32).range(1..=86_400))]
    time_limit: u32,
    /// The number of submissions to grade in parallel [default: the number of CPUs]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    /// Grade shard I of N, to split a class across machines; merge the shards with `lab report`
    #[arg(long, value_name = "I/N")]
    shard: Option<Shard>,
    #[command(flatten)]
    results: ResultOptions,
    #[command(flatten)]
    regrade: RegradeOptions,
    #[command(flatten)]
    machine: MachineOptions,
    #[command(flatten)]
    kit: KitOptions,
}

impl GradeArguments {
    /// Grades the submissions.
    ///
    /// # Errors
    ///
    /// If an argument is invalid or this machine cannot grade. Problems with a submission are not errors.
    pub fn execute(self, installation: Installation) -> Result<ExitCode, String> {
        self.check_folders(installation)?;
        let workspace = self.workspace(installation)?;
        let parts = workspace.select(&self.parts)?;
        self.results.check(&self.out)?;
        if let Some(platform) = self.kit.kit {
            if matches!(platform, Platform::Slurm) {
                self.find_submissions(&workspace, &parts)?;
            }
            return self.kit.write(&self.kit_request(&workspace, &parts), installation).map(|()| ExitCode::SUCCESS);
        }
        let submissions = self.find_submissions(&workspace, &parts)?;
        let (shard, sandbox) = (self.shard.unwrap_or(Shard::WHOLE), Sandbox::new()?);
        note_signals();
        files::create_private_folder(&self.out)?;
        let (mut journal, earlier) = Journal::open(&self.out, shard)?;
        earlier.scratch.iter().for_each(|folder| Sandbox::remove_abandoned(folder));
        journal.note_scratch(sandbox.path())?;
        let first_seed = self.first_seed(&parts, &earlier)?;
        let private = self.submissions.iter().chain([&self.out]).chain(&self.secret).cloned();
        sandbox.check_guards(&Vec::from_iter(private), self.machine.allow_missing_guards)?;

        let names = Vec::from_iter(parts.iter().map(|part| part.name.as_str())).join(", ");
        let source =
            workspace.folder.as_ref().map_or("a new starter".to_owned(), |folder| folder.display().to_string());
        eprintln!("grading {names} with the tests from {source} (submissions: {})", submissions.len());
        let grader = Grader::new(workspace, parts, sandbox, &self.machine)?;
        let class = submissions.iter().map(|submission| submission.identity.key.clone()).collect();
        let header = Header { assignment: grader.assignment(first_seed, self.seeds), shard, class };
        self.compare(&header, &earlier)?;
        journal.begin(&header)?;
        results::export_skeleton(&self.out, &grader.workspace.skeleton(&grader.graded_crates()))?;

        let own = Vec::from_iter(
            (0..).zip(submissions).filter(|(position, _)| shard.has(*position)).map(|(_, submission)| submission),
        );
        let assignment = &header.assignment;
        let limits = self.limits();
        let jobs = self.jobs.map_or_else(|| std::thread::available_parallelism().map_or(1, usize::from), usize::from);
        let class = Class { grader: &grader, assignment, limits, out: &self.out, earlier: &earlier.entries };
        let graded = class.grade_all(&own, jobs, &mut journal);
        if let Some(code) = interrupted() {
            eprintln!("interrupted; completed grades have been saved, so you can run the same command to resume");
            return Ok(ExitCode::from(code));
        }
        let grades = graded?;
        journal.finish()?;
        if shard == Shard::WHOLE {
            files::print(&self.results.write(&self.out, assignment, &grades)?)?;
        } else {
            // A shard writes no results, so the folder does not remember its flags.
            let words = [self.out.clone().into_os_string()].into_iter().chain(self.results.arguments()?);
            let words = Vec::from_iter(words.map(|word| word.to_string_lossy().into_owned()));
            let arguments = shlex::try_join(words.iter().map(String::as_str)).unwrap_or_default();
            files::print(&format!(
                "shard {shard} finished; once all shards have finished, merge them with: lab report {arguments}\n"
            ))?;
        }
        Ok(exit_code(&grades))
    }

    fn workspace(&self, installation: Installation) -> Result<Workspace, String> {
        let Some(named) = &self.workspace else {
            let here =
                std::env::current_dir().map_err(|error| format!("cannot read the current directory: {error}"))?;
            return installation.starter(&self.parts, &here);
        };
        let workspace = Workspace::read(named, &self.parts)?;
        separation::check_not_part_of(&self.submissions, &workspace)?;
        Ok(workspace)
    }

    /// Finds the submissions, and checks that they can be graded into the output folder.
    fn find_submissions(&self, workspace: &Workspace, parts: &[Part]) -> Result<Vec<Submission>, String> {
        let reader = &workspace.reader(parts);
        let submissions = submission::find(&self.submissions, &reader.crates)?;
        let class = Vec::from_iter(submissions.iter().map(|submission| &submission.identity));
        self.results.check_new_class(&self.out, &class)?;
        let regrading =
            Regrading { reader, limits: self.limits(), has_secret_seeds: !self.public, options: &self.regrade };
        regrading.check(&submissions, &self.out)?;
        Ok(submissions)
    }

    fn limits(&self) -> Limits {
        Limits { time_s: self.time_limit, memory_mib: self.machine.memory }
    }

    fn kit_request<'a>(&'a self, workspace: &'a Workspace, parts: &'a [Part]) -> kit::Request<'a> {
        kit::Request {
            workspace,
            parts,
            submissions: &self.submissions,
            out: &self.out,
            secret: (!self.public).then(|| self.secret_file()),
            seed_count: self.seeds,
            time_limit_s: self.time_limit,
            jobs: self.jobs,
            results: &self.results,
            regrade: &self.regrade,
            machine: &self.machine,
        }
    }

    fn secret_file(&self) -> PathBuf {
        self.secret.clone().unwrap_or_else(|| self.out.join("secret"))
    }

    /// Rejects trusted paths that a student could control, and an output folder that contains unrelated files.
    fn check_folders(&self, installation: Installation) -> Result<(), String> {
        let workspace = self.workspace.as_deref().or(installation.folder()).map(Path::to_owned);
        // Cargo and rustup obey configuration files in any folder above the cache or the temporary folder.
        let trusted = [
            (workspace, "the workspace", "--workspace"),
            (Some(self.out.clone()), "the output folder", "--out"),
            (self.secret.clone(), "the secret", "--secret"),
            (self.machine.cache().ok(), "the cache", "--cache"),
            (Some(std::env::temp_dir()), "the temporary folder", "TMPDIR"),
        ];
        for (path, what, setting) in trusted {
            path.map_or(Ok(()), |path| separation::check_outside(&self.submissions, &path, what, setting))?;
        }
        let out = &self.out;
        let mut names = std::fs::read_dir(out).into_iter().flatten().flatten().map(|entry| entry.file_name());
        if names.any(|name| name == crate::class::STUDENTS) && journal::find(out)?.is_empty() {
            return Err(format!(
                "{} contains a `students` folder that the grader did not create; choose a different --out",
                self.out.display()
            ));
        }
        Ok(())
    }

    fn first_seed(&self, parts: &[Part], earlier: &journal::Contents) -> Result<u64, String> {
        if self.public {
            return Ok(0);
        }
        let path = self.secret_file();
        if !earlier.entries.is_empty() && !path.exists() {
            let (out, path) = (self.out.display(), path.display());
            return Err(format!(
                "{out} already contains grades, but the secret file {path} is missing; use the same --secret or \
                 --public option as before"
            ));
        }
        Ok(Secret::read_or_create(&path)?.first_seed(&Vec::from_iter(parts.iter().map(|part| part.name.as_str()))))
    }

    /// Fails if the existing grades are for a different assignment, and reports any previously graded submissions that
    /// this command omits.
    fn compare(&self, header: &Header, earlier: &journal::Contents) -> Result<(), String> {
        let Some(before) = earlier.header.as_ref().filter(|_| !earlier.entries.is_empty()) else { return Ok(()) };
        if let Some(difference) = difference(&before.assignment, &header.assignment) {
            return Err(format!(
                "{} contains grades produced with {difference}; choose a different --out (to regrade the same \
                 uploads on the same seeds, pass the original secret with --secret)",
                self.out.display()
            ));
        }
        let gone = Vec::from_iter(before.class.iter().filter(|key| header.class.binary_search(key).is_err()));
        if let Some(first) = gone.first() {
            eprintln!(
                "note: this command omits {} of the previously graded submissions, such as {first}; omitted \
                 submissions keep their reports but do not appear in the class results until you include them again",
                gone.len()
            );
        }
        // Remove the old exports, or a renamed submission would look like a copy of itself.
        gone.iter().try_for_each(|key| results::export_sources(&self.out, key, &Default::default()))
    }
}

/// Describes the first difference between two assignments, or returns `None` if they are equal.
pub(crate) fn difference(a: &Assignment, b: &Assignment) -> Option<&'static str> {
    let names = |assignment: &Assignment| Vec::from_iter(assignment.parts.iter().map(|part| part.name.clone()));
    let differences = [
        (names(a) != names(b), "different parts"),
        (a.first_seed != b.first_seed, "a different secret"),
        (a.seed_count != b.seed_count, "a different number of seeds"),
        (a.toolchain != b.toolchain, "a different compiler"),
        (a != b, "a different or modified workspace"),
    ];
    differences.into_iter().find_map(|(differs, words)| differs.then_some(words))
}

/// Returns success unless a machine fault left a submission ungraded.
pub(crate) fn exit_code(grades: &[Grade]) -> ExitCode {
    let count = grades.iter().filter(|grade| grade.status == Status::MachineFault).count();
    if count == 0 {
        return ExitCode::SUCCESS;
    }
    eprintln!(
        "error: {count} of the submissions could not be graded because of a problem with this machine; run the same \
         `lab grade` command to retry them"
    );
    ExitCode::from(MACHINE_FAULT)
}
