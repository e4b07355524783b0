//! Runs a program with resource limits, an empty environment, no network access, and restricted file access.
//!
//! A sandboxed program is launched through a copy of this executable, which restricts itself and then executes the
//! program in its place. Landlock limits which files the program can read. If the kernel lacks Landlock and the grader
//! is running as root, the program runs as a different user instead. Seccomp enforces the remaining restrictions.
//! [`Sandbox::missing_guards`] verifies each protection by trying to bypass it.
//!
//! Boundary: this module deals only with programs, paths and limits. It knows nothing about submissions.

mod guards;
#[cfg_attr(target_os = "linux", path = "linux/mod.rs")]
#[cfg_attr(not(target_os = "linux"), path = "other_systems.rs")]
mod system;

use std::ffi::{OsStr, OsString};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, ExitStatus};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use tempfile::TempDir;

use crate::files::at;

/// The first argument that makes this program confine itself and then execute the command in its other arguments.
const CONFINE: &str = "--internal-confine";
const FOLDER_PREFIX: &str = "raftlab-grade-";
/// The advice for a machine that cannot sandbox submissions.
const CONTAINER_ADVICE: &str = "grade as root in a Linux container: start it with `docker run --rm -it -v \"$PWD:/root/class\" \
    -w /root/class rust bash`, install `lab` in it, and add `--cache /var/cache/raftlab` to this command";
/// The user IDs for confined programs when they must run as a separate user. Debian allocates no users in this range.
const OTHER_USERS: std::ops::Range<u32> = 61_000..64_000;

/// What a confined program may do.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Policy {
    pub(crate) role: Role,
    /// The files and folders that the program may read and execute, in addition to the system libraries.
    pub(crate) readable: Vec<PathBuf>,
    pub(crate) writable: Vec<PathBuf>,
    /// The limit on the program's anonymous resident memory.
    pub(crate) memory_mib: u64,
    /// The CPU time limit. The kernel enforces it even if the grader is killed.
    pub(crate) cpu: Duration,
}

/// How much a confined program is trusted.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Role {
    /// A trusted program that processes untrusted input, such as the compiler or a supervisor.
    Tool,
    /// A program that runs a student's code. It can neither write a file nor start a process.
    Worker,
    /// A worker that is killed on its first denied call of the given kind (of any kind if `None`). This reveals denials
    /// that would go unnoticed in an ordinary worker, whose code can ignore the error.
    Watched(Option<Call>),
}

/// A kind of call that the sandbox does not allow a worker to make.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Call {
    WriteFile,
    Socket,
    Process,
}

/// The kernel features that are available for confining programs.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Mechanisms {
    landlock: bool,
    seccomp: bool,
    /// True if programs run as a separate user, which happens when the grader is root and the kernel lacks Landlock.
    other_user: bool,
}

/// The grader's scratch folder, in which confined programs run. The folder is deleted when this value is dropped.
pub(crate) struct Sandbox {
    folder: TempDir,
    mechanisms: Mechanisms,
    /// A counter that assigns different user IDs to cells that exist at the same time.
    next_user: AtomicU32,
}

/// The folder and user account for one submission's processes. The folder is deleted when this value is dropped.
pub(crate) struct Cell<'a> {
    sandbox: &'a Sandbox,
    folder: TempDir,
    user: Option<u32>,
}

pub(crate) struct Finished {
    pub(crate) status: ExitStatus,
    /// The limit that the program exceeded, if any.
    pub(crate) exceeded: Option<Limit>,
    pub(crate) stdout: Vec<u8>,
    /// The standard error, truncated if it is long.
    pub(crate) stderr: String,
    /// The CPU time of the program and of the children that it has waited for.
    pub(crate) cpu: Duration,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Limit {
    Time,
    Memory,
    Output,
}

impl Call {
    pub(crate) const ALL: [Self; 3] = [Self::WriteFile, Self::Socket, Self::Process];
}

impl Finished {
    /// Returns true if a [watched](Role::Watched) worker was killed for making a denied call.
    pub(crate) fn has_made_watched_call(&self) -> bool {
        system::was_killed_by_filter(self.status)
    }
}

impl Sandbox {
    /// Creates the scratch folder, and detects the kernel's sandboxing features.
    pub(crate) fn new() -> Result<Self, String> {
        let mechanisms = system::mechanisms()?;
        let temporary = std::env::temp_dir().canonicalize().map_err(at(&std::env::temp_dir()))?;
        let folder = tempfile::Builder::new().prefix(FOLDER_PREFIX).tempdir_in(&temporary).map_err(at(&temporary))?;
        let sandbox = Self { folder, mechanisms, next_user: AtomicU32::new(std::process::id().wrapping_mul(101)) };
        // Launch from a copy: a separate user may be unable to access this executable, or an update may replace it.
        let copied = std::env::current_exe().and_then(|program| fs::copy(program, sandbox.launcher()));
        copied.and_then(|_| system::set_mode(&sandbox.launcher(), 0o755)).map_err(at(&sandbox.launcher()))?;
        system::set_mode(sandbox.path(), 0o711).map_err(at(sandbox.path()))?;
        Ok(sandbox)
    }

    pub(crate) fn path(&self) -> &Path {
        self.folder.path()
    }

    /// Removes the scratch folder that a killed grader left behind. Does nothing if `path` is not named like one.
    pub(crate) fn remove_abandoned(path: &Path) {
        if path.file_name().and_then(OsStr::to_str).is_some_and(|name| name.starts_with(FOLDER_PREFIX)) {
            let _ = fs::remove_dir_all(path);
        }
    }

    fn launcher(&self) -> PathBuf {
        self.path().join("launcher")
    }

    pub(crate) fn cell(&self) -> Result<Cell<'_>, String> {
        let folder = tempfile::Builder::new().prefix("cell-").tempdir_in(self.path()).map_err(at(self.path()))?;
        system::set_mode(folder.path(), 0o700).map_err(at(folder.path()))?;
        let number = self.next_user.fetch_add(1, Ordering::Relaxed) % (OTHER_USERS.end - OTHER_USERS.start);
        Ok(Cell { sandbox: self, folder, user: self.mechanisms.other_user.then_some(OTHER_USERS.start + number) })
    }
}

impl Cell<'_> {
    pub(crate) fn path(&self) -> &Path {
        self.folder.path()
    }

    /// Returns the command line that starts `program` under `policy`. A confined program that can read the
    /// [launcher](Self::launcher) can use this command to start another program with tighter restrictions.
    pub(crate) fn words(&self, policy: &Policy, program: &Path) -> Result<Vec<String>, String> {
        let text = |path: &Path| path.to_str().map(str::to_owned);
        let rules = serde_json::to_string(&(self.sandbox.mechanisms, policy)).ok();
        let words = [text(&self.launcher()), Some(CONFINE.to_owned()), rules, text(program)];
        let words = words.into_iter().collect::<Option<_>>();
        words.ok_or_else(|| "the cache, compiler and TMPDIR paths must be valid UTF-8".to_owned())
    }

    pub(crate) fn launcher(&self) -> PathBuf {
        self.sandbox.launcher()
    }

    /// Runs `program` under `policy` until it exits or exceeds a limit, and then kills any processes that it started.
    /// `prepare` sets the arguments, the working directory and the environment.
    ///
    /// # Errors
    ///
    /// If the program cannot be started or confined, or the grader is interrupted.
    pub(crate) fn run(
        &self,
        policy: &Policy,
        program: &Path,
        deadline: Instant,
        prepare: impl FnOnce(&mut Command) -> &mut Command,
    ) -> Result<Finished, String> {
        if let Some(user) = self.user {
            system::give(self.path(), user).map_err(at(self.path()))?;
        }
        let words = self.words(policy, program)?;
        let mut command = Command::new(&words[0]);
        prepare(command.args(&words[1..]).env_clear().current_dir(self.path()));
        system::run(command, self.user, policy.memory_mib, deadline)
    }
}

/// If the grader started this process as the launcher or the guard probe, runs that mode and returns its exit code.
pub(crate) fn run_internal() -> Option<ExitCode> {
    let words = Vec::<OsString>::from_iter(std::env::args_os().skip(1));
    match &words[..] {
        [mode, rules, command @ ..] if mode == CONFINE && !command.is_empty() => {
            let (mechanisms, policy) = serde_json::from_slice(rules.as_encoded_bytes()).ok()?;
            Some(system::become_confined(mechanisms, &policy, command))
        }
        [mode, private @ ..] if mode == guards::PROBE => Some(guards::probe(private)),
        _ => None,
    }
}
