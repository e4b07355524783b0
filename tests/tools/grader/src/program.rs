//! Compiles one submission against the prebuilt framework, and runs `lab` on it.
//!
//! Both happen in a sandbox *cell*, which is a private folder for that submission. Within the cell, `workspace`
//! contains the submission's sources, and `built` contains the compiler's output.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use starter::Files;

use crate::files::at;
use crate::framework::{Framework, Unit, stem_of};
use crate::sandbox::{Call, Cell, Finished, Limit, Policy, Role};

/// The environment variable that tells a supervisor how to start its worker (`runner/src/run/submission.rs`).
const SUBMISSION_VARIABLE: &str = "LAB_HAND_IN";
/// The CPU time limit for one compiler invocation. The reference Raft needs only a few seconds.
const COMPILER_CPU_MAX: Duration = Duration::from_secs(120);
/// The folder in the cell's workspace where a supervisor keeps its files.
const RESULTS: &str = "target";

/// A submission in its sandbox cell.
pub(crate) struct Program<'a> {
    framework: &'a Framework,
    cell: Cell<'a>,
    memory_mib: u64,
    /// The total CPU time used by this submission's processes.
    pub(crate) cpu: Duration,
}

pub(crate) struct CompileError {
    /// The folder of the crate that failed to compile, which may be a provided crate that depends on the submission.
    pub(crate) folder: String,
    pub(crate) messages: String,
}

impl<'a> Program<'a> {
    /// Writes the files of a workspace into the cell.
    pub(crate) fn new(
        framework: &'a Framework,
        cell: Cell<'a>,
        files: &Files,
        memory_mib: u64,
    ) -> Result<Self, String> {
        let program = Self { framework, cell, memory_mib, cpu: Duration::ZERO };
        program.write(files)?;
        for folder in [program.built(), program.root().join(RESULTS)] {
            fs::create_dir(&folder).map_err(at(&folder))?;
        }
        Ok(program)
    }

    /// Adds files to the cell's workspace, or replaces them.
    pub(crate) fn write(&self, files: &Files) -> Result<(), String> {
        starter::write_over(files, &self.root())
    }

    fn root(&self) -> PathBuf {
        self.cell.path().join("workspace")
    }

    fn built(&self) -> PathBuf {
        self.cell.path().join("built")
    }

    /// Compiles the submitted crates listed in `own`, and links them with the tests. The remaining crates come from the
    /// grading workspace. The outer error indicates a machine fault.
    pub(crate) fn compile(
        &mut self,
        own: &BTreeSet<String>,
        deadline: Instant,
    ) -> Result<Result<(), CompileError>, String> {
        let mut compiled = BTreeSet::new();
        for unit in &self.framework.description.units {
            let is_own = own.contains(&unit.folder);
            if !is_own && !unit.dependencies().any(|stem| compiled.contains(stem)) {
                self.copy_given(unit)?;
                continue;
            }
            if let Some(messages) = self.compile_unit(unit, is_own, deadline)? {
                return Ok(Err(CompileError { folder: unit.folder.clone(), messages: self.without_paths(&messages) }));
            }
            compiled.insert(unit.stem());
        }
        Ok(Ok(()))
    }

    /// Copies a crate's prebuilt library from the framework into the cell.
    fn copy_given(&self, unit: &Unit) -> Result<(), String> {
        ["rlib", "rmeta"].iter().try_for_each(|ending| {
            let name = format!("lib{}.{ending}", unit.stem());
            let given = self.framework.given_libraries().join(&name);
            fs::copy(&given, self.built().join(name)).map(drop).map_err(at(&given))
        })
    }

    /// Runs the compiler on one crate, and returns its error messages if it fails.
    fn compile_unit(&mut self, unit: &Unit, is_own: bool, deadline: Instant) -> Result<Option<String>, String> {
        let Framework { toolchain, .. } = self.framework;
        let root = if is_own { self.root() } else { self.framework.workspace() };
        let mut readable = vec![root.clone(), self.framework.libraries(), toolchain.sysroot.clone()];
        readable.extend(if unit.is_program() { linker_folders() } else { Vec::new() });
        let (writable, memory_mib) = (vec![self.built()], self.memory_mib);
        let policy = Policy { role: Role::Tool, readable, writable, memory_mib, cpu: COMPILER_CPU_MAX };
        let done = self.cell.run(&policy, &toolchain.compiler(), deadline, |rustc| {
            self.add_arguments(unit, rustc);
            if is_own {
                rustc
                    .arg("--forbid=unsafe_code")
                    .args(toolchain.version.contains("nightly").then_some("-Zallow-features="));
            }
            if !is_own {
                // Use relative paths, so that reports name these files just as they do on the student's machine.
                rustc.arg(format!("--remap-path-prefix={}=", root.display()));
            }
            if unit.is_program() {
                rustc.envs(std::env::var_os("PATH").map(|path| ("PATH", path))).env("TMPDIR", self.built());
            }
            rustc.envs(&unit.environment).env("CARGO_MANIFEST_DIR", root.join(&unit.folder)).current_dir(&root)
        })?;
        self.cpu += done.cpu;
        Ok(match done.exceeded {
            Some(Limit::Memory) => Some(format!("error: the compiler needs more than {memory_mib} MiB of memory\n")),
            _ if done.exceeded.is_some() || done.cpu >= COMPILER_CPU_MAX => {
                Some("error: the compiler exceeded its time limit\n".to_owned())
            }
            _ if is_fault_of_machine(unit, &done) => {
                return Err(format!("the compiler failed ({}): {}", done.status, self.without_paths(&done.stderr)));
            }
            _ if done.status.code().is_none() => {
                Some(format!("error: the compiler crashed ({})\n{}", done.status, done.stderr))
            }
            _ if !done.status.success() => Some(done.stderr),
            _ if is_own => {
                self.foreign_file(unit)?.map(|path| format!("error: `{path}` is not part of the submission\n"))
            }
            _ => None,
        })
    }

    /// Adds the recorded arguments for `unit`, adjusted to use this cell's folders and human-readable diagnostics.
    fn add_arguments(&self, unit: &Unit, rustc: &mut Command) {
        let is_in_cell = |stem| self.framework.description.units.iter().any(|unit| Some(&*unit.stem()) == stem);
        let mut words = unit.arguments.iter().map(String::as_str).peekable();
        while let Some(word) = words.next() {
            match (word, words.peek().and_then(|value| value.split_once('='))) {
                ("--out-dir", _) | ("-L", Some(("dependency", _))) | ("-C", Some(("debuginfo", _))) => _ = words.next(),
                ("--extern", Some((name, path))) => {
                    let library = Path::new(path.rsplit('/').next().unwrap_or(path));
                    let folder = if is_in_cell(stem_of(library)) { self.built() } else { self.framework.libraries() };
                    rustc.arg(word).arg(format!("{name}={}", folder.join(library).display()));
                    words.next();
                }
                _ if ["--error-format", "--json", "--diagnostic-width"].iter().any(|flag| word.starts_with(flag)) => {}
                // Cargo asks for these warnings for its own use, and `--allow` cannot turn them off.
                _ if word.starts_with("--force-warn=") => {}
                _ => _ = rustc.arg(word),
            }
        }
        for folder in [self.built(), self.framework.libraries()] {
            rustc.arg("-L").arg(format!("dependency={}", folder.display()));
        }
        // Reports need debug information for lines but not for variables. Submissions are compiled in parallel, so each
        // one gets a single thread.
        rustc.args(["-Cdebuginfo=line-tables-only", "-Ccodegen-units=1", "--color=never", "--allow=warnings"]);
        rustc.arg("--out-dir").arg(self.built());
    }

    /// Returns a file outside the cell's workspace that the compiler read, according to its dep-info file. The sandbox
    /// does not prevent this: it allows reading the toolchain and, with a separate user, any world-readable file.
    fn foreign_file(&self, unit: &Unit) -> Result<Option<String>, String> {
        let (list, root) = (self.built().join(format!("{}.d", unit.stem())), self.root());
        let list = String::from_utf8_lossy(&fs::read(&list).map_err(at(&list))?).into_owned();
        // After the rules for the outputs, the dep-info file has a `PATH:` line for each input, followed by comments.
        let inputs = list.lines().filter(|line| !line.starts_with("# ")).filter_map(|line| line.strip_suffix(':'));
        let is_own = |path: &String| root.join(path).canonicalize().is_ok_and(|path| path.starts_with(&root));
        Ok(inputs.map(|path| path.replace("\\ ", " ")).find(|path| !is_own(path)))
    }

    /// Strips the grader's folders from the paths in `text`, because they differ between invocations.
    fn without_paths(&self, text: &str) -> String {
        let folders = [self.root(), self.cell.path().to_owned(), self.framework.workspace()];
        folders.iter().fold(text.to_owned(), |text, folder| text.replace(&format!("{}/", folder.display()), ""))
    }

    /// Returns the policy and the path of the `lab` that contains the student's code.
    fn worker(&self, deadline: Instant) -> (Policy, PathBuf) {
        let program = self.built().join(self.framework.description.units.last().map(Unit::stem).unwrap_or_default());
        let (readable, memory_mib) = (vec![self.root(), program.clone(), "/proc".into()], self.memory_mib);
        let cpu = deadline.saturating_duration_since(Instant::now());
        (Policy { role: Role::Worker, readable, writable: Vec::new(), memory_mib, cpu }, program)
    }

    /// Runs the supervisor with these arguments. It executes every run in the worker, subject to the memory limit.
    pub(crate) fn supervise(&mut self, arguments: &[&str], deadline: Instant) -> Result<Finished, String> {
        let (worker, program) = self.worker(deadline);
        let words = self.cell.words(&worker, &program)?;
        let command = shlex::try_join(words.iter().map(String::as_str)).map_err(|error| error.to_string())?;
        let supervisor = self.framework.supervisor();
        let readable = [worker.readable, vec![supervisor.clone(), self.cell.launcher()]].concat();
        let policy = Policy { role: Role::Tool, readable, writable: vec![self.root().join(RESULTS)], ..worker };
        let limit = format!("--limit-memory-mib={}", self.memory_mib);
        let limit = (arguments.first() == Some(&"run")).then_some(limit.as_str());
        self.start(&policy, &supervisor, &[arguments, limit.as_slice()].concat(), &command, deadline)
    }

    /// Runs the worker without a supervisor. Its output is untrusted, because the student's code can print anything.
    pub(crate) fn run_unsupervised(&mut self, arguments: &[&str], deadline: Instant) -> Result<Finished, String> {
        let (policy, program) = self.worker(deadline);
        self.start(&policy, &program, arguments, "", deadline)
    }

    /// Runs the worker without a supervisor, and kills it on its first denied call of the given kind, or of any kind if
    /// none is given.
    pub(crate) fn run_watched(
        &mut self,
        call: Option<Call>,
        arguments: &[&str],
        deadline: Instant,
    ) -> Result<Finished, String> {
        let (policy, program) = self.worker(deadline);
        self.start(&Policy { role: Role::Watched(call), ..policy }, &program, arguments, "", deadline)
    }

    fn start(
        &mut self,
        policy: &Policy,
        program: &Path,
        arguments: &[&str],
        worker_command: &str,
        deadline: Instant,
    ) -> Result<Finished, String> {
        let root = self.root();
        let done = self.cell.run(policy, program, deadline, |lab| {
            lab.args(arguments).env(SUBMISSION_VARIABLE, worker_command).current_dir(root)
        })?;
        self.cpu += done.cpu;
        Ok(done)
    }

    /// Returns the path of a file in the results folder, which the supervisor can write to but workers cannot.
    pub(crate) fn results_file(&self, name: &str) -> PathBuf {
        self.root().join(RESULTS).join(name)
    }
}

/// Returns true if the compiler failed for a reason that may be unrelated to the sources, such as a full disk.
fn is_fault_of_machine(unit: &Unit, done: &Finished) -> bool {
    let status = done.status.to_string();
    let was_killed = ["SIGKILL", "SIGBUS"].iter().any(|signal| status.contains(signal));
    let lacks_room =
        ["No space left", "quota exceeded", "Cannot allocate"].iter().any(|words| done.stderr.contains(words));
    // The binary crate contains only `main`, so its failure is a link error that is not blamed on the student.
    !done.status.success() && (unit.is_program() || was_killed || lacks_room)
}

/// Returns the non-library paths that the linker needs, including any `cc` provided by a cluster's module system.
fn linker_folders() -> Vec<PathBuf> {
    const USUAL: [&str; 7] = [
        "/bin",
        "/usr/bin",
        "/usr/libexec",
        "/usr/local/bin",
        "/usr/local/lib",
        "/usr/local/libexec",
        "/etc/ld.so.conf",
    ];
    let path = std::env::var_os("PATH").unwrap_or_default();
    let found =
        ["cc", "ld"].map(|name| std::env::split_paths(&path).find_map(|folder| folder.join(name).canonicalize().ok()));
    let prefixes = found.iter().flatten().filter_map(|program| program.parent()?.parent());
    let own = prefixes.flat_map(|prefix| ["bin", "lib", "lib64", "libexec"].map(|name| prefix.join(name)));
    own.chain(USUAL.map(PathBuf::from)).collect()
}
