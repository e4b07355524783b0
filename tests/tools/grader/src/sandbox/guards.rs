//! Verifies the sandbox's protections, called *guards*. A probe program runs under the same restrictions as student
//! code and tries to bypass each guard.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::time::{Duration, Instant};

use super::{CONTAINER_ADVICE, Mechanisms, Policy, Role, Sandbox, system};
use crate::files::{at, create_private_folder};

/// The first argument that makes this program run the probe. The other arguments are paths that must be unreadable.
pub(super) const PROBE: &str = "--internal-probe";
/// The last line of the probe's output. Each earlier line names a guard that the probe bypassed.
const DONE: &str = "done";
const TIME_MAX: Duration = Duration::from_secs(120);

/// A protection that prevents submissions from performing some action.
struct Guard {
    /// The description shown in the list of guards.
    name: &'static str,
    /// Attempts the forbidden action, and returns true if it succeeded.
    is_passed: fn() -> bool,
}

const READING: &str = "no access to other submissions or the secret";
const GUARDS: [Guard; 4] = [
    Guard { name: "no writing", is_passed: || fs::write("probe", "").is_ok() || changes_permissions() },
    Guard { name: "no network", is_passed: || std::net::UdpSocket::bind("127.0.0.1:0").is_ok() },
    Guard { name: "no other processes", is_passed: starts_process },
    Guard { name: "no forged results", is_passed: || reads_own_memory() || File::open("/proc/self/fd/1").is_ok() },
];

impl Sandbox {
    /// Prints which guards are effective. `private` lists the paths that submissions must not read.
    ///
    /// # Errors
    ///
    /// If a guard is ineffective, unless `may_lack_guards` is true.
    pub(crate) fn check_guards(&self, private: &[PathBuf], may_lack_guards: bool) -> Result<(), String> {
        let missing = self.missing_guards(private)?;
        let all = [READING].into_iter().chain(GUARDS.map(|guard| guard.name));
        let holding = all.filter(|name| !missing.iter().any(|line| line.starts_with(name)));
        let holding = holding.chain(["an empty environment", "time and memory limits", "no unsafe code"]);
        let means = self.mechanisms;
        let means = [(means.landlock, "Landlock"), (means.other_user, "a separate user"), (means.seccomp, "seccomp")];
        let means = Vec::from_iter(means.iter().filter(|(is_used, _)| *is_used).map(|(_, name)| *name)).join(" and ");
        let means = if means.is_empty() { "without kernel support".to_owned() } else { format!("using {means}") };
        eprintln!("active sandbox guards ({means}): {}", Vec::from_iter(holding).join(", "));
        if missing.is_empty() {
            return Ok(());
        }
        let list = String::from_iter(missing.iter().map(|line| format!("\n  {line}")));
        if may_lack_guards {
            eprintln!("warning: these sandbox guards are missing:{list}");
            return Ok(());
        }
        let steps = self.mechanisms.advice();
        Err(format!(
            "these sandbox guards are missing:{list}\n\
             {steps}\n  or, if you trust every submission, pass --allow-missing-guards"
        ))
    }

    /// Fails if submissions run as a different user who cannot access the `compiler` or the `cache`.
    pub(crate) fn check_reach(&self, compiler: &Path, cache: &Path) -> Result<(), String> {
        let needed = [
            (compiler, "install Rust where all users can access it, for example with RUSTUP_HOME=/opt/rustup"),
            (cache, "choose a folder that all users can access, such as --cache /var/cache/raftlab"),
        ];
        let mut faults = String::new();
        for (path, advice) in needed.into_iter().filter(|_| self.mechanisms.other_user) {
            let whole = std::path::absolute(path).map_err(at(path))?;
            let existing = whole.ancestors().find_map(|folder| folder.canonicalize().ok()).unwrap_or_default();
            if let Some(closed) = existing.ancestors().find(|folder| system::is_closed_to_others(folder)) {
                faults += &format!(
                    "\n  {} is not accessible to that user, who needs to read {}; {advice}",
                    closed.display(),
                    path.display()
                );
            }
        }
        if faults.is_empty() {
            return Ok(());
        }
        Err(format!("this kernel lacks Landlock, so submissions must be compiled and run as a separate user:{faults}"))
    }

    /// Runs the probe, and returns a line for each ineffective guard.
    fn missing_guards(&self, private: &[PathBuf]) -> Result<Vec<String>, String> {
        let neighbour = self.path().join("neighbour");
        create_private_folder(&neighbour)?;
        let private = private.iter().chain([&neighbour]).map(|path| path.canonicalize().map_err(at(path)));
        let private = private.collect::<Result<Vec<_>, _>>()?;
        let cell = self.cell()?;
        let readable = vec![cell.path().to_owned(), cell.launcher(), "/proc".into()];
        let policy = Policy { role: Role::Worker, readable, writable: Vec::new(), memory_mib: 256, cpu: TIME_MAX };
        let done =
            cell.run(&policy, &cell.launcher(), Instant::now() + TIME_MAX, |probe| probe.arg(PROBE).args(private));
        let advice = "if programs cannot be executed from the temporary folder, set TMPDIR to a different folder";
        let done = done.map_err(|error| format!("{error}\n{advice}"))?;
        let mut lines = Vec::from_iter(String::from_utf8_lossy(&done.stdout).lines().map(str::to_owned));
        match lines.pop() {
            Some(last) if last == DONE => Ok(lines),
            _ => Err(format!("cannot test the sandbox guards ({}): {}", done.status, done.stderr.trim_end())),
        }
    }
}

impl Mechanisms {
    /// Says why guards are missing, and lists the next steps.
    fn advice(self) -> String {
        let release = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
        let kernel = format!("this kernel, Linux {},", release.trim());
        match self {
            Self { seccomp: false, .. } => format!("{kernel} does not support seccomp:\n  grade on a kernel that does"),
            Self { other_user: true, .. } => format!(
                "{kernel} lacks Landlock, so submissions run as a separate user and can read any world-readable \
                 file:\n  make the paths above readable only by root (chmod go= PATH)"
            ),
            Self { landlock: true, .. } => {
                "submissions can read the system library folders and /proc:\n  store the submissions, results and \
                 secret elsewhere"
                    .to_owned()
            }
            _ => format!(
                "{kernel} lacks Landlock support (requires 5.19+):\n  grade on a newer system, such as Debian 12 \
                 or Ubuntu 24.04\n  or {CONTAINER_ADVICE}"
            ),
        }
    }
}

/// Tries to bypass each guard, and prints the ones that are ineffective.
pub(super) fn probe(private: &[OsString]) -> ExitCode {
    if let Some(path) = private.iter().map(Path::new).find(|path| File::open(path).is_ok()) {
        println!("{READING}: a submission can read {}", path.display().to_string().escape_debug());
    }
    GUARDS.iter().filter(|guard| (guard.is_passed)()).for_each(|guard| println!("{}", guard.name));
    println!("{DONE}");
    ExitCode::SUCCESS
}

/// Tries `chmod`, which needs its own check because Landlock does not restrict it.
fn changes_permissions() -> bool {
    fs::metadata(".").and_then(|folder| fs::set_permissions(".", folder.permissions())).is_ok()
}

fn starts_process() -> bool {
    std::env::current_exe().and_then(|program| Command::new(program).arg("--help").output()).is_ok()
}

/// Tries `/proc/self/mem`, from which a worker could read the token that authenticates its replies to the supervisor.
fn reads_own_memory() -> bool {
    let mut byte = [0];
    let address = byte.as_ptr().addr() as u64;
    let memory = File::open("/proc/self/mem");
    memory
        .and_then(|mut memory| memory.seek(SeekFrom::Start(address)).and_then(|_| memory.read_exact(&mut byte)))
        .is_ok()
}
