//! Applies the sandbox's restrictions to the current process on Linux, and then executes the target program in its
//! place.

mod process;
mod syscalls;

use std::ffi::{CString, OsStr, OsString};
use std::fs;
use std::io;
use std::os::fd::AsFd;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{ExitCode, ExitStatus};

use landlock::{
    ABI, Access, AccessFs, CompatLevel, Compatible, Ruleset, RulesetAttr, RulesetCreatedAttr, RulesetError, Scope,
    path_beneath_rules,
};
use nix::fcntl::{AT_FDCWD, AtFlags};
use nix::unistd::execveat;
use rustix::fs::{FileType, Mode};
use rustix::process::{Resource, Rlimit, Signal};
use rustix::thread::{CapabilitySet, CapabilitySets};

pub(super) use self::process::run;
use super::{Mechanisms, Policy, Role};

/// The paths that dynamically linked programs need to read. The last two are the Nix and Guix stores.
const SYSTEM_LIBRARIES: [&str; 7] =
    ["/lib", "/lib64", "/usr/lib", "/usr/lib64", "/etc/ld.so.cache", "/nix/store", "/gnu/store"];
/// The largest file that a confined program may write.
const FILE_BYTES_MAX: u64 = 1 << 30;
/// The exit code and message prefix with which the launcher reports that it could not set up the sandbox.
const NOT_CONFINED: (u8, &str) = (125, "the sandbox cannot start");

/// Detects which sandboxing features the kernel supports.
pub(super) fn mechanisms() -> Result<Mechanisms, String> {
    // Try each feature on a throwaway thread, since Landlock and seccomp restrict only the calling thread.
    let works = |attempt: fn() -> bool| std::thread::spawn(attempt).join().unwrap_or(false);
    let landlock = works(|| restrict_files(&[], &[]).is_ok());
    let seccomp = works(|| syscalls::restrict(Role::Tool).is_ok());
    // Check that `chown` works, because root may be the only user in a user namespace.
    let give_away = |file: fs::File| std::os::unix::fs::fchown(file, Some(super::OTHER_USERS.end), None);
    let other_user =
        !landlock && rustix::process::geteuid().is_root() && tempfile::tempfile().and_then(give_away).is_ok();
    if other_user {
        // The other user must be able to read the framework. All private files are in folders that only root can
        // access.
        rustix::process::umask(Mode::from_raw_mode(0o022));
    }
    Ok(Mechanisms { landlock, seccomp, other_user })
}

pub(super) fn was_killed_by_filter(status: ExitStatus) -> bool {
    status.signal() == Some(libc::SIGSYS)
}

/// Returns true if other users can neither enter this folder nor execute this file.
pub(super) fn is_closed_to_others(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|metadata| metadata.permissions().mode() & 0o001 == 0)
}

pub(super) fn set_mode(path: &Path, mode: u32) -> io::Result<()> {
    fs::set_permissions(path, fs::Permissions::from_mode(mode))
}

/// Makes `user` the owner of a folder and its contents. Links are not followed.
pub(super) fn give(path: &Path, user: u32) -> io::Result<()> {
    std::os::unix::fs::lchown(path, Some(user), Some(user))?;
    if fs::symlink_metadata(path)?.is_dir() {
        fs::read_dir(path)?.try_for_each(|entry| give(&entry?.path(), user))?;
    }
    Ok(())
}

/// Confines this process, and replaces it with the command in `words`. Returns only on failure.
pub(super) fn become_confined(mechanisms: Mechanisms, policy: &Policy, words: &[OsString]) -> ExitCode {
    let Err(error) = confine(mechanisms, policy).and_then(|()| execute(words));
    eprintln!("{} {}: {error}", NOT_CONFINED.1, words[0].display());
    ExitCode::from(NOT_CONFINED.0)
}

/// Executes the program with `execveat`, because workers are denied `execve`, which std's `exec` would use.
fn execute(words: &[OsString]) -> Result<!, Box<dyn std::error::Error>> {
    let variables = std::env::vars_os().map(|(name, value)| [name, value].join(OsStr::new("=")));
    let in_c = |words: &[OsString]| {
        words.iter().map(|word| CString::new(word.as_encoded_bytes())).collect::<Result<Vec<_>, _>>()
    };
    let (arguments, variables) = (in_c(words)?, in_c(&Vec::from_iter(variables))?);
    execveat(AT_FDCWD, &arguments[0], &arguments, &variables, AtFlags::empty())?
}

fn confine(mechanisms: Mechanisms, policy: &Policy) -> Result<(), Box<dyn std::error::Error>> {
    let limits = [(Resource::Core, 0), (Resource::Cpu, policy.cpu.as_secs() + 1), (Resource::Fsize, FILE_BYTES_MAX)];
    for (resource, limit) in limits {
        let limit = Some(rustix::process::getrlimit(resource).maximum.map_or(limit, |maximum| maximum.min(limit)));
        rustix::process::setrlimit(resource, Rlimit { current: limit, maximum: limit })?;
    }
    match policy.role {
        // Workers need no death signal, as they exit with their supervisor. The signal would also kill them too early,
        // when the thread that spawned them exits.
        Role::Tool => rustix::process::set_parent_process_death_signal(Some(Signal::KILL))?,
        Role::Worker | Role::Watched(_) => close_pipes_to_readers()?,
    }
    // If the machine still runs out of memory, the OOM killer should pick a confined program and not the grader.
    let _ = fs::write("/proc/self/oom_score_adj", "500");
    // This flag prevents even root from regaining its capabilities when it executes the program.
    rustix::thread::set_no_new_privs(true)?;
    let none = CapabilitySet::empty();
    rustix::thread::set_capabilities(None, CapabilitySets { effective: none, permitted: none, inheritable: none })?;
    if mechanisms.landlock {
        restrict_files(&policy.readable, &policy.writable)?;
    }
    if mechanisms.seccomp {
        syscalls::restrict(policy.role)?;
    }
    Ok(())
}

/// Prevents the standard streams from being reopened through `/proc`, which Landlock cannot forbid for pipes. A
/// student's code could otherwise read the worker's replies and learn the token that authenticates them.
fn close_pipes_to_readers() -> io::Result<()> {
    for stream in [io::stdin().as_fd(), io::stdout().as_fd(), io::stderr().as_fd()] {
        if FileType::from_raw_mode(rustix::fs::fstat(stream)?.st_mode) == FileType::Fifo {
            match rustix::fs::fchmod(stream, Mode::empty()) {
                Ok(()) | Err(rustix::io::Errno::PERM) => {} // This user already cannot open another user's pipe.
                Err(error) => return Err(error.into()),
            }
        }
    }
    Ok(())
}

fn restrict_files(readable: &[PathBuf], writable: &[PathBuf]) -> Result<(), RulesetError> {
    const KNOWN: ABI = ABI::V6;
    let readable = readable.iter().map(PathBuf::as_path).chain(SYSTEM_LIBRARIES.map(Path::new));
    let writable = writable.iter().map(PathBuf::as_path).chain([Path::new("/dev/null")]);
    // Require ABI version 2, because version 1 forbids moving files between folders, which the compiler does.
    let ruleset = Ruleset::default()
        .set_compatibility(CompatLevel::HardRequirement)
        .handle_access(AccessFs::from_all(ABI::V2))?;
    let ruleset = ruleset.set_compatibility(CompatLevel::BestEffort).handle_access(AccessFs::from_all(KNOWN))?;
    let ruleset = ruleset.scope(Scope::from_all(KNOWN))?.create()?;
    let ruleset = ruleset.add_rules(path_beneath_rules(readable, AccessFs::from_read(KNOWN)))?;
    ruleset.add_rules(path_beneath_rules(writable, AccessFs::from_all(KNOWN)))?.restrict_self().map(drop)
}
