//! Uses seccomp to restrict the system calls that a sandboxed program can make.
//!
//! A few calls are denied to every program. Workers, which run student code, are further restricted to the calls needed
//! for threads, memory, clocks and reading files. In a worker, any other call fails as if the kernel did not implement
//! it, which makes the C library fall back to an older call.

use std::collections::BTreeMap;

use seccompiler::SeccompCmpArgLen::{Dword, Qword};
use seccompiler::SeccompCmpOp::{Eq, Lt, MaskedEq};
use seccompiler::{BackendError, BpfProgram, SeccompAction, SeccompCondition, SeccompFilter, SeccompRule};

use crate::sandbox::{Call, Role};

/// Maps a system call number to conditions on its arguments, any of which may match. An empty list always matches.
type Rules = BTreeMap<i64, Vec<SeccompRule>>;

/// The calls that could open a network connection, access another process, or escape the grader's process group kill.
#[rustfmt::skip]
const DENIED: &[libc::c_long] = &[
    libc::SYS_socket, libc::SYS_io_uring_setup, libc::SYS_ptrace, libc::SYS_process_vm_readv, libc::SYS_process_vm_writev,
    libc::SYS_setsid, libc::SYS_setpgid,
];

/// The calls on a worker's allowlist. A separate denylist filter still restricts `openat` and denies `socket`.
#[rustfmt::skip]
const ALLOWED: &[libc::c_long] = &[
    // Memory.
    libc::SYS_brk, libc::SYS_mmap, libc::SYS_munmap, libc::SYS_mremap, libc::SYS_mprotect, libc::SYS_madvise,
    // Threads, and process startup and exit.
    libc::SYS_futex, libc::SYS_sched_yield, libc::SYS_sched_getaffinity, libc::SYS_set_tid_address, libc::SYS_rseq,
    libc::SYS_set_robust_list, libc::SYS_prctl, libc::SYS_seccomp, libc::SYS_execveat, libc::SYS_exit, libc::SYS_exit_group,
    // Signals.
    libc::SYS_rt_sigaction, libc::SYS_rt_sigprocmask, libc::SYS_rt_sigreturn, libc::SYS_sigaltstack,
    libc::SYS_restart_syscall,
    // Clocks, randomness, and information about the process and the system.
    libc::SYS_clock_gettime, libc::SYS_clock_getres, libc::SYS_clock_nanosleep, libc::SYS_nanosleep, libc::SYS_gettimeofday,
    libc::SYS_getrusage, libc::SYS_getrandom, libc::SYS_getpid, libc::SYS_gettid, libc::SYS_getppid, libc::SYS_getuid,
    libc::SYS_geteuid, libc::SYS_getgid, libc::SYS_getegid, libc::SYS_uname, libc::SYS_sysinfo, libc::SYS_getcwd,
    // I/O on open file descriptors, and read-only access to files.
    libc::SYS_read, libc::SYS_readv, libc::SYS_write, libc::SYS_writev, libc::SYS_close, libc::SYS_fcntl, libc::SYS_dup,
    libc::SYS_dup3, libc::SYS_ppoll, libc::SYS_openat, libc::SYS_getdents64, libc::SYS_fstat, libc::SYS_newfstatat,
    libc::SYS_statx, libc::SYS_readlinkat, libc::SYS_faccessat, libc::SYS_socket,
];

/// Additional calls allowed on x86-64, most of which are older forms of the calls in [`ALLOWED`].
#[cfg(target_arch = "x86_64")]
#[rustfmt::skip]
const ALLOWED_HERE: &[libc::c_long] = &[
    libc::SYS_arch_prctl, libc::SYS_pause, libc::SYS_time, libc::SYS_dup2, libc::SYS_poll, libc::SYS_open, libc::SYS_stat,
    libc::SYS_lstat, libc::SYS_readlink, libc::SYS_access,
];
#[cfg(not(target_arch = "x86_64"))]
const ALLOWED_HERE: &[libc::c_long] = &[];

/// The calls that open a file, each with the index of its flags argument.
#[cfg(target_arch = "x86_64")]
const OPENING: &[(libc::c_long, u8)] = &[(libc::SYS_openat, 2), (libc::SYS_open, 1)];
#[cfg(not(target_arch = "x86_64"))]
const OPENING: &[(libc::c_long, u8)] = &[(libc::SYS_openat, 2)];

/// The calls other than `open` that std uses to modify files.
#[rustfmt::skip]
const CHANGING_FILES: &[libc::c_long] = &[
    libc::SYS_mkdirat, libc::SYS_unlinkat, libc::SYS_renameat2, libc::SYS_linkat, libc::SYS_symlinkat, libc::SYS_fchmodat,
    libc::SYS_fchownat, libc::SYS_utimensat, libc::SYS_chdir, libc::SYS_fsync, libc::SYS_fdatasync, libc::SYS_flock,
];
/// The x86-64 legacy calls that modify files, and those that are used to start a process.
#[cfg(target_arch = "x86_64")]
#[rustfmt::skip]
const OLDER_FORMS: (&[libc::c_long], &[libc::c_long]) = (
    &[
        libc::SYS_creat, libc::SYS_mkdir, libc::SYS_rmdir, libc::SYS_unlink, libc::SYS_rename, libc::SYS_renameat,
        libc::SYS_link, libc::SYS_symlink, libc::SYS_chmod, libc::SYS_chown,
    ],
    &[libc::SYS_fork, libc::SYS_vfork, libc::SYS_pipe],
);
#[cfg(not(target_arch = "x86_64"))]
const OLDER_FORMS: (&[libc::c_long], &[libc::c_long]) = (&[], &[]);

/// A worker cannot read a file at or beyond this offset. This protects `/proc/self/mem`, where the offset is an
/// address, because the kernel maps position-independent programs above it.
const OFFSET_MAX: u64 = 1 << 32;

/// Restricts the calling thread, and the threads and programs that it starts.
pub(super) fn restrict(role: Role) -> Result<(), seccompiler::Error> {
    let mut denied = unconditional(DENIED);
    if role != Role::Tool {
        apply(allowed_to_workers()?, SeccompAction::Errno(libc::ENOSYS as u32), SeccompAction::Allow)?;
        denied.extend(opening_to_write()?);
    }
    if let Role::Watched(watched) = role {
        // When several filters match, the kernel applies the most severe action, so killing overrides an error code.
        for call in Call::ALL.into_iter().filter(|call| watched.is_none_or(|watched| watched == *call)) {
            apply(rules_of(call)?, SeccompAction::Allow, SeccompAction::KillProcess)?;
        }
    }
    apply(denied, SeccompAction::Allow, SeccompAction::Errno(libc::EACCES as u32))
}

fn opening_to_write() -> Result<Rules, BackendError> {
    let flags = [libc::O_WRONLY, libc::O_RDWR, libc::O_CREAT, libc::O_TRUNC].map(|flag| flag as u64);
    let mut rules = Rules::new();
    for (call, position) in OPENING {
        let has = |flag| SeccompRule::new(vec![SeccompCondition::new(*position, Dword, MaskedEq(flag), flag)?]);
        rules.insert(*call, flags.into_iter().map(has).collect::<Result<_, _>>()?);
    }
    Ok(rules)
}

/// Returns the system calls of the given kind, all of which are denied by a worker's filters.
fn rules_of(call: Call) -> Result<Rules, BackendError> {
    let (older_changes, older_starts) = OLDER_FORMS;
    Ok(match call {
        Call::WriteFile => {
            let mut rules = unconditional(&[CHANGING_FILES, older_changes].concat());
            rules.extend(opening_to_write()?);
            rules
        }
        Call::Socket => unconditional(&[libc::SYS_socket, libc::SYS_socketpair]),
        Call::Process => {
            let mut rules = unconditional(&[&[libc::SYS_execve, libc::SYS_pipe2], older_starts].concat());
            let is_no_thread = SeccompCondition::new(0, Dword, MaskedEq(libc::CLONE_THREAD as u64), 0)?;
            rules.insert(libc::SYS_clone, vec![SeccompRule::new(vec![is_no_thread])?]);
            rules
        }
    })
}

fn allowed_to_workers() -> Result<Rules, BackendError> {
    let condition = SeccompCondition::new;
    let (thread, own) = (libc::CLONE_THREAD as u64, u64::from(std::process::id()));
    let conditional = [
        (libc::SYS_clone, vec![condition(0, Dword, MaskedEq(thread), thread)?]),
        (libc::SYS_tgkill, vec![condition(0, Dword, Eq, own)?]),
        (libc::SYS_prlimit64, vec![condition(0, Dword, Eq, 0)?]),
        (libc::SYS_pread64, vec![condition(3, Qword, Lt, OFFSET_MAX)?]),
        (libc::SYS_lseek, vec![condition(1, Qword, Lt, OFFSET_MAX)?, condition(2, Dword, Eq, libc::SEEK_SET as u64)?]),
        (libc::SYS_lseek, vec![condition(1, Qword, Eq, 0)?]),
    ];
    let mut rules = unconditional(&[ALLOWED, ALLOWED_HERE].concat());
    for (call, conditions) in conditional {
        rules.entry(call).or_default().push(SeccompRule::new(conditions)?);
    }
    Ok(rules)
}

fn unconditional(calls: &[libc::c_long]) -> Rules {
    calls.iter().map(|call| (*call, Vec::new())).collect()
}

fn apply(rules: Rules, otherwise: SeccompAction, on_match: SeccompAction) -> Result<(), seccompiler::Error> {
    let filter = SeccompFilter::new(rules, otherwise, on_match, std::env::consts::ARCH.try_into()?)?;
    seccompiler::apply_filter(&BpfProgram::try_from(filter)?)
}
