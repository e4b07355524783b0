//! Handles Unix signals, so that the process survives a fault in a simulation and the watchdog can sample stacks.
//!
//! | Signal | Cause | Effect on the OS thread |
//! |---|---|---|
//! | SIGSEGV or SIGBUS in a guard page | A simulated thread overflowed its stack | Sleeps forever |
//! | Any other SIGSEGV or SIGBUS, SIGILL, SIGFPE | A bug in unsafe code | Sleeps forever |
//! | SIGTRAP | A trap instruction, which compilers emit on Arm where x86-64 raises SIGILL | Sleeps forever |
//! | SIGABRT | A destructor panicked during unwinding, or `abort` was called | Sleeps forever |
//! | SIGURG | The watchdog requested a stack sample | Continues |
//!
//! A signal is recorded only if it arrives on an OS thread that is running a simulation. Other fatal signals, including
//! those sent to the whole process, are passed to the previous handler. If a program later installs its own handlers,
//! it loses these reports but is otherwise unaffected.
//!
//! `signal_mailbox.rs` stores what a handler records. The watchdog evaluates it on another thread.

use std::mem::MaybeUninit;
use std::ptr;
use std::sync::Once;
use std::sync::atomic::{AtomicPtr, Ordering};

use super::signal_mailbox::{Mailbox, SignalKind};
use crate::base::execution_mode::{Mode, mode};
use crate::base::stack_traces::as_return_address;
use crate::sim::current_simulation::with;
use crate::sim::fiber;

/// The signal that asks a thread for its stack trace. It is ignored by default, so a stray one does no harm.
const SAMPLE_SIGNAL: libc::c_int = libc::SIGURG;

/// The size of the stack that signal handlers run on. The unwinder alone takes several thousand bytes.
const ALTERNATE_STACK_BYTES: usize = 64 * 1024;

/// The value of `si_code` for a signal sent with `kill`. Signals sent in other ways have a lower code on Linux and the
/// same code on macOS. A higher code indicates a processor fault.
const SENT_BY_KILL: libc::c_int = 0;

/// The handlers that were installed before, for signals that a simulation does not handle.
static PREVIOUS: [AtomicPtr<libc::sigaction>; FATAL.len()] = [const { AtomicPtr::new(ptr::null_mut()) }; FATAL.len()];
const FATAL: [libc::c_int; 6] = [libc::SIGSEGV, libc::SIGBUS, libc::SIGABRT, libc::SIGILL, libc::SIGFPE, libc::SIGTRAP];

pub(super) fn install() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        for (previous, signal) in PREVIOUS.iter().zip(FATAL) {
            // `SA_NODEFER` leaves the signal unblocked, so a fault inside the handler invokes the handler again.
            let flags = libc::SA_SIGINFO | libc::SA_ONSTACK | libc::SA_NODEFER;
            if let Some(action) = set_handler(signal, on_fatal, flags) {
                previous.store(Box::leak(Box::new(action)), Ordering::Release);
            }
        }
        set_handler(SAMPLE_SIGNAL, on_sample_request, libc::SA_SIGINFO | libc::SA_ONSTACK | libc::SA_RESTART);
    });
}

type Handler = extern "C" fn(libc::c_int, *mut libc::siginfo_t, *mut libc::c_void);

fn set_handler(signal: libc::c_int, handler: Handler, flags: libc::c_int) -> Option<libc::sigaction> {
    // SAFETY: all zeros is a valid `sigaction`, and `sigemptyset` then initializes `sa_mask`. The handler has the
    // signature that `SA_SIGINFO` requires and is never unloaded. `previous` is fully initialized if the call succeeds,
    // and is not read otherwise.
    unsafe {
        let mut action: libc::sigaction = MaybeUninit::zeroed().assume_init();
        action.sa_sigaction = handler as *const () as usize;
        action.sa_flags = flags;
        libc::sigemptyset(&raw mut action.sa_mask);
        let mut previous = MaybeUninit::uninit();
        let done = libc::sigaction(signal, &raw const action, previous.as_mut_ptr());
        (done == 0).then(|| previous.assume_init())
    }
}

/// Handles a fatal signal. If a simulated thread caused it, records the signal and sleeps forever. Otherwise, forwards
/// the signal to the previous handler.
extern "C" fn on_fatal(signal: libc::c_int, info: *mut libc::siginfo_t, context: *mut libc::c_void) {
    if mode() == Mode::Simulated {
        // SAFETY: the kernel passes a valid `siginfo_t` to a handler installed with SA_SIGINFO. Its address is
        // meaningful for faults, and its sender for signals that were sent. In other cases, these fields are
        // meaningless but still safe to read.
        let (address, code, sender) = unsafe { ((*info).si_addr() as usize, (*info).si_code, (*info).si_pid()) };
        if let Some(kind) = classify(signal, code, address, sender) {
            store_report(kind, interrupted_at(context));
            sleep_forever();
        }
    }
    let at = FATAL.iter().position(|fatal| *fatal == signal);
    let previous = at.map_or(ptr::null_mut(), |at| PREVIOUS[at].load(Ordering::Acquire));
    // Reinstall the previous handler. A fault recurs when this handler returns, and then reaches that handler. A signal
    // that was sent explicitly does not recur, so it is raised again. It is not blocked, so it has been handled by the
    // time `raise` returns. std's handler only restores the default action and expects the fault to recur, so in that
    // case the signal is raised a second time.
    //
    // SAFETY: `previous` is either null or a leaked box that was initialized before it was stored. All of these
    // functions are async-signal-safe, and `info` is valid as explained above. `now` is initialized if `sigaction`
    // succeeds, and is not read otherwise.
    unsafe {
        if previous.is_null() {
            libc::signal(signal, libc::SIG_DFL);
        } else {
            libc::sigaction(signal, previous, ptr::null_mut());
        }
        // A trap does not recur on x86-64 either, because execution resumes after the instruction.
        if (*info).si_code <= SENT_BY_KILL || signal == libc::SIGTRAP {
            libc::raise(signal);
            let mut now = MaybeUninit::<libc::sigaction>::uninit();
            let is_known = libc::sigaction(signal, ptr::null(), now.as_mut_ptr()) == 0;
            if is_known && now.assume_init_ref().sa_sigaction == libc::SIG_DFL {
                libc::raise(signal);
            }
        }
    }
}

/// Classifies a signal on a simulation's OS thread as a stack overflow, an abort or another fault. Returns `None` if no
/// simulated thread caused it, as when another process sent it.
fn classify(signal: libc::c_int, code: libc::c_int, address: usize, sender: libc::pid_t) -> Option<SignalKind> {
    match signal {
        // A signal from another process targets this whole process, not one thread. Only the sender identifies that
        // case, because macOS gives `abort` and `kill` the same code (`psignal_internal` in XNU).
        libc::SIGABRT => (u32::try_from(sender) == Ok(std::process::id())).then_some(SignalKind::Abort),
        // A trap without a sender comes from the processor, even if the system provides no code for it.
        libc::SIGTRAP if code > SENT_BY_KILL || sender == 0 => Some(SignalKind::Trap),
        _ if code <= SENT_BY_KILL => None,
        libc::SIGSEGV | libc::SIGBUS if fiber::is_in_guard(address) => Some(SignalKind::StackOverflow),
        libc::SIGSEGV => Some(SignalKind::Segv),
        libc::SIGBUS => Some(SignalKind::Bus),
        libc::SIGILL => Some(SignalKind::Ill),
        libc::SIGFPE => Some(SignalKind::Fpe),
        _ => None,
    }
}

extern "C" fn on_sample_request(_signal: libc::c_int, _info: *mut libc::siginfo_t, context: *mut libc::c_void) {
    // The stack cannot be walked in the middle of a fiber switch.
    if mode() == Mode::Simulated && !fiber::is_switching() {
        store_report(SignalKind::Sampled, interrupted_at(context));
    }
}

/// Returns the address of the instruction that a signal interrupted, given the third argument of its handler.
#[allow(unreachable_code, unused_variables, reason = "each system compiles at most one of the statements")]
fn interrupted_at(context: *mut libc::c_void) -> Option<usize> {
    // SAFETY: the kernel passes a valid `ucontext_t` to a handler that was installed with `SA_SIGINFO`. On macOS, its
    // `uc_mcontext` points to the saved registers.
    unsafe {
        let saved = &(*context.cast::<libc::ucontext_t>()).uc_mcontext;
        #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
        return Some(saved.gregs[libc::REG_RIP as usize] as usize);
        #[cfg(all(target_os = "linux", target_arch = "aarch64"))]
        return Some(saved.pc as usize);
        #[cfg(all(target_os = "macos", target_arch = "x86_64"))]
        return Some((**saved).__ss.__rip as usize);
        #[cfg(all(target_os = "macos", target_arch = "aarch64"))]
        return Some((**saved).__ss.__pc as usize);
    }
    None
}

/// Stores the stack trace and the name of the running simulated thread where the watchdog can read them. It runs in a
/// signal handler, and `kind` is the reason for the signal.
///
/// Allocates nothing, takes no lock and makes no system call, so `errno` does not change. It only reads thread-locals
/// that need no initialization, and writes atomics.
fn store_report(kind: SignalKind, interrupted_at: Option<usize>) {
    with(|core| {
        let mailbox = &core.detectors.watchdog.mailbox;
        if !mailbox.begin(kind) {
            // A second fatal signal means that recording the first one caused a fault, so publish the partial report. A
            // sample request must leave the existing report alone.
            if kind != SignalKind::Sampled {
                mailbox.finish();
            }
            return;
        }
        core.publish_position();
        mailbox.set_operation(core.clock.operations());
        // The thread's name is unavailable if the signal interrupted a change to the thread table.
        if let Ok(table) = core.threads.try_borrow()
            && let Some(thread) = table.slots.get(core.running.slot() as usize)
        {
            mailbox.set_thread(&thread.name, thread.incarnation.map(|incarnation| incarnation.node.0));
        }
        let mut add_frame = begin_stack(mailbox, interrupted_at);
        // SAFETY: the backtrace crate forbids concurrent calls because its unwinder is not thread-safe on some systems.
        // On Unix it uses `_Unwind_Backtrace`, which is thread-safe: it reads the calling thread's stack and the tables
        // of loaded objects. The interrupted code may already hold the lock on those tables (inside `dlopen`), but that
        // lock is recursive. The closure only writes to atomics. It does not resolve symbols, print or allocate.
        unsafe {
            backtrace::trace_unsynchronized(|frame| {
                add_frame(frame.ip() as usize);
                true
            });
        }
        mailbox.finish();
    });
}

/// Starts a stack trace in `mailbox` with the interrupted instruction, and returns a function that adds each frame of a
/// stack walk. A walk does not always find that instruction: on Apple silicon, it continues at the last call instead.
fn begin_stack(mailbox: &Mailbox, interrupted_at: Option<usize>) -> impl FnMut(usize) {
    if let Some(instruction) = interrupted_at {
        mailbox.add(as_return_address(instruction));
    }
    let mut expected = interrupted_at;
    move |address| match expected.take_if(|instruction| *instruction == address) {
        // The walk's earlier frames belong to the signal handler.
        Some(_) => mailbox.keep_first_frame(),
        None => mailbox.add(address),
    }
}

fn sleep_forever() -> ! {
    loop {
        // SAFETY: `pause` only waits for a signal and is async-signal-safe.
        unsafe { libc::pause() };
    }
}

/// Writes `text` to standard error and ends the process immediately, without taking any lock.
pub(super) fn exit_immediately(text: &str, code: i32) -> ! {
    // SAFETY: `text` is valid for reads of its length. If standard error is closed, `write` fails harmlessly. `_exit`
    // runs no exit handlers and takes no locks.
    unsafe {
        libc::write(libc::STDERR_FILENO, text.as_ptr().cast(), text.len());
        libc::_exit(code)
    }
}

/// A handle to an OS thread, by which the watchdog can signal it to record its stack trace.
#[derive(Clone, Copy, Debug)]
pub(in crate::sim) struct OsThread {
    /// The thread's `pthread_t`. Some systems make that a pointer, so it is kept as a number to be sent to the
    /// watchdog.
    thread: usize,
    /// The kernel's ID of the thread on Linux, and 0 on other systems.
    pub(in crate::sim) id: i32,
}

impl OsThread {
    pub(in crate::sim) fn current() -> Self {
        // SAFETY: `pthread_self` has no preconditions.
        let thread = unsafe { libc::pthread_self() } as usize;
        #[cfg(target_os = "linux")]
        // Use a raw system call, because glibc has only provided a `gettid` wrapper since version 2.30.
        // SAFETY: `gettid` takes no arguments and always succeeds.
        let id = unsafe { libc::syscall(libc::SYS_gettid) } as i32;
        #[cfg(not(target_os = "linux"))]
        let id = 0;
        Self { thread, id }
    }

    /// Signals the thread to record its stack trace. The thread must still exist, so the caller holds the lock under
    /// which a thread unregisters itself.
    pub(in crate::sim) fn request_sample(&self) {
        // SAFETY: the caller guarantees that the thread exists, so its handle is valid. The handler was installed
        // before any simulation began.
        unsafe { libc::pthread_kill(self.thread as libc::pthread_t, SAMPLE_SIGNAL) };
    }
}

/// A separate stack for the signal handlers of an OS thread, whose own stack may have overflowed.
pub(super) struct AlternateStack {
    _bytes: Box<[MaybeUninit<u8>]>,
    previous: libc::stack_t,
}

impl AlternateStack {
    /// Gives the calling OS thread a separate stack for signal handlers, until it drops the result.
    pub(super) fn install() -> Option<Self> {
        let mut bytes = Box::new_uninit_slice(ALTERNATE_STACK_BYTES);
        let new = libc::stack_t { ss_sp: bytes.as_mut_ptr().cast(), ss_flags: 0, ss_size: ALTERNATE_STACK_BYTES };
        let mut previous = MaybeUninit::uninit();
        // SAFETY: the returned value owns the memory exclusively and restores the previous stack before freeing it. The
        // value is not `Send`, so it is dropped on the thread that installed it. `previous` is initialized if the call
        // succeeds, and is not read otherwise.
        unsafe {
            let done = libc::sigaltstack(&raw const new, previous.as_mut_ptr());
            (done == 0).then(|| Self { _bytes: bytes, previous: previous.assume_init() })
        }
    }
}

impl Drop for AlternateStack {
    fn drop(&mut self) {
        // SAFETY: the previous stack, if any, belongs to std, which removes it only after this value is dropped. No
        // handler is using our stack, because this thread cannot reach this code while it is running a handler.
        unsafe {
            libc::sigaltstack(&raw const self.previous, ptr::null_mut());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sender_distinguishes_abort_from_kill() {
        let own = std::process::id() as libc::pid_t;
        // The codes of `abort` on Linux and on macOS.
        for code in [-6, 0] {
            assert_eq!(classify(libc::SIGABRT, code, 0, own), Some(SignalKind::Abort));
            assert_eq!(classify(libc::SIGABRT, code, 0, own + 1), None);
        }
    }

    fn stack_of(interrupted_at: Option<usize>, walk: &[usize]) -> Vec<usize> {
        let mailbox = Mailbox::new();
        assert!(mailbox.begin(SignalKind::Sampled));
        walk.iter().copied().for_each(begin_stack(&mailbox, interrupted_at));
        mailbox.finish();
        mailbox.take().expect("it is complete").addresses
    }

    #[test]
    fn a_stack_begins_at_the_interrupted_instruction_even_if_the_walk_misses_it() {
        let (handler, interrupted, caller) = (100, 200, 300);
        let first = as_return_address(interrupted);
        assert_eq!(stack_of(Some(interrupted), &[handler, caller]), [first, handler, caller]);
        assert_eq!(stack_of(Some(interrupted), &[handler, interrupted, caller]), [first, caller]);
        assert_eq!(stack_of(None, &[handler, caller]), [handler, caller]);
    }
}
