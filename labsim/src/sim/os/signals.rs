//! Handles Unix signals, so that the process survives a fault in a simulation and the watchdog can sample stacks.
//!
//! | signal | means | here |
//! |---|---|---|
//! | SIGSEGV, SIGBUS | a simulated thread has overflowed its stack, if the address is in its guard page | noted; the OS thread sleeps for ever |
//! | the same, SIGILL, SIGFPE | unsafe code went wrong, anywhere else | the same |
//! | SIGABRT | a destructor panicked during unwinding, or something called `abort` | the same |
//! | SIGURG | the watchdog asks where the thread is | noted; the thread goes on |
//!
//! A signal is recorded only on a simulation's OS thread, while it simulates. Otherwise, and for a signal sent to the
//! whole process, the previous handler decides. A program that installs its own handlers later loses these reports and
//! nothing else.
//!
//! `signal_mailbox.rs` stores what a handler records. The watchdog evaluates it on another thread.

use std::mem::MaybeUninit;
use std::ptr;
use std::sync::Once;
use std::sync::atomic::{AtomicPtr, Ordering};

use super::signal_mailbox::SignalKind;
use crate::base::execution_mode::{Mode, mode};
use crate::base::stack_traces::as_return_address;
use crate::sim::current_simulation::with;
use crate::sim::fiber;

/// The signal that asks a thread for its stack trace. It is ignored by default, so a stray one does no harm.
const SAMPLE_SIGNAL: libc::c_int = libc::SIGURG;

/// The size of the stack that signal handlers run on. The unwinder alone takes several thousand bytes.
const ALTERNATE_STACK_BYTES: usize = 64 * 1024;

/// The value of `si_code` for a signal that was sent with `kill`. Signals sent in other ways have lower codes on Linux
/// and this code on macOS. Processor faults have higher codes, so comparing with it tells the two apart.
const SENT_BY_KILL: libc::c_int = 0;

/// The handlers that were installed before, for signals that a simulation does not handle.
static PREVIOUS: [AtomicPtr<libc::sigaction>; FATAL.len()] = [const { AtomicPtr::new(ptr::null_mut()) }; FATAL.len()];
const FATAL: [libc::c_int; 5] = [libc::SIGSEGV, libc::SIGBUS, libc::SIGABRT, libc::SIGILL, libc::SIGFPE];

pub(super) fn install() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        for (previous, signal) in PREVIOUS.iter().zip(FATAL) {
            // Not blocked meanwhile: a fault in a handler calls the handler again.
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
    // SAFETY: all of `sigaction` is integers, for which zero is a value; `sa_mask`
    // is then made empty by the function for it. The handler has the signature
    // that SA_SIGINFO asks for and is never unloaded. `previous` is written in
    // full if the call succeeds, and not read otherwise.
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

/// Handles a fatal signal. Records it and sleeps for ever if a simulated thread caused it, and else passes it on.
extern "C" fn on_fatal(signal: libc::c_int, info: *mut libc::siginfo_t, _context: *mut libc::c_void) {
    if mode() == Mode::Simulated {
        // SAFETY: the kernel passes a valid `siginfo_t` to a handler installed with
        // SA_SIGINFO. Its address is meaningful for faults, and its sender for signals
        // that were sent. Otherwise each is merely a number.
        let (address, code, sender) = unsafe { ((*info).si_addr() as usize, (*info).si_code, (*info).si_pid()) };
        if let Some(kind) = classify(signal, code, address, sender) {
            store_report(kind, None);
            sleep_forever();
        }
    }
    let at = FATAL.iter().position(|fatal| *fatal == signal);
    let previous = at.map_or(ptr::null_mut(), |at| PREVIOUS[at].load(Ordering::Acquire));
    // SAFETY: `previous` is null or a leaked box, filled before it was stored.
    // When the previous handler is back and this one returns, a fault happens
    // again, and that handler gets it. A signal that was sent would be lost, so it
    // is raised once more. This handler does not block it, so it has been handled
    // when `raise` returns. std's handler then puts the default back and relies on
    // the fault to happen again as well, so the signal is raised once more for
    // that. All these functions may be called in a handler, `info` is valid, as
    // above, and `now` is written if `sigaction` succeeds, and not read otherwise.
    unsafe {
        if previous.is_null() {
            libc::signal(signal, libc::SIG_DFL);
        } else {
            libc::sigaction(signal, previous, ptr::null_mut());
        }
        if (*info).si_code <= SENT_BY_KILL {
            libc::raise(signal);
            let mut now = MaybeUninit::<libc::sigaction>::uninit();
            let is_known = libc::sigaction(signal, ptr::null(), now.as_mut_ptr()) == 0;
            if is_known && now.assume_init_ref().sa_sigaction == libc::SIG_DFL {
                libc::raise(signal);
            }
        }
    }
}

/// Tells what a signal on a simulation's OS thread means: a stack overflow, an abort or another fault. Returns `None`
/// if no simulated thread caused it, as when another process sent it.
fn classify(signal: libc::c_int, code: libc::c_int, address: usize, sender: libc::pid_t) -> Option<SignalKind> {
    match signal {
        // A signal from another process is meant for the process, and not for a thread. Only the sender tells, since
        // macOS gives `abort` and `kill` the same code (`psignal_internal` in XNU).
        libc::SIGABRT => (u32::try_from(sender) == Ok(std::process::id())).then_some(SignalKind::Abort),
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
    // Between two stacks there is no stack to walk.
    if mode() == Mode::Simulated && !fiber::is_switching() {
        store_report(SignalKind::Sampled, interrupted_at(context));
    }
}

/// Returns the address of the instruction that a signal interrupted, given the third argument of its handler.
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn interrupted_at(context: *mut libc::c_void) -> Option<usize> {
    // SAFETY: the kernel passes a valid `ucontext_t` to a handler that was installed with `SA_SIGINFO`.
    let registers = unsafe { &(*context.cast::<libc::ucontext_t>()).uc_mcontext.gregs };
    Some(registers[libc::REG_RIP as usize] as usize)
}

#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
fn interrupted_at(_context: *mut libc::c_void) -> Option<usize> {
    None
}

/// Stores the stack trace and the name of the running simulated thread where the watchdog can read them. It runs in a
/// signal handler, and `kind` says why the signal came.
///
/// Allocates nothing, takes no lock and makes no system call, so `errno` does not change. It only reads thread-locals
/// that need no initialisation, and writes atomics.
fn store_report(kind: SignalKind, interrupted_at: Option<usize>) {
    with(|core| {
        let mailbox = &core.detectors.watchdog.mailbox;
        if !mailbox.begin(kind) {
            // A fatal signal comes twice if noting it has caused a fault: then the
            // notes so far must do. No sample interrupts a fatal signal.
            if kind != SignalKind::Sampled {
                mailbox.finish();
            }
            return;
        }
        core.publish_position();
        mailbox.set_operation(core.clock.operations());
        // Unless it was interrupted while it changed the table of threads.
        if let Ok(table) = core.threads.try_borrow()
            && let Some(thread) = table.slots.get(core.running.slot() as usize)
        {
            mailbox.set_thread(&thread.name, thread.incarnation.map(|incarnation| incarnation.node.0));
        }
        // SAFETY: the crate allows no other use at the same time, because on some
        // systems its unwinder is not safe for threads. On Unix it is
        // `_Unwind_Backtrace`, which is safe: it reads the stack of the calling
        // thread and the tables of the loaded objects. In a handler its own thread
        // may already hold the lock of those tables (inside `dlopen`), and that
        // lock is recursive. The closure stores into atomics, and does not resolve,
        // print or allocate.
        unsafe {
            backtrace::trace_unsynchronized(|frame| {
                let address = frame.ip() as usize;
                mailbox.add(if Some(address) == interrupted_at { as_return_address(address) } else { address });
                true
            });
        }
        mailbox.finish();
    });
}

fn sleep_forever() -> ! {
    loop {
        // SAFETY: waits for a signal; allowed in a handler.
        unsafe { libc::pause() };
    }
}

/// Writes `text` to standard error and ends the process at once, without taking any lock.
pub(super) fn exit_immediately(text: &str, code: i32) -> ! {
    // SAFETY: the text is valid for reads of its length; a standard error that is
    // closed makes `write` fail, which changes nothing. `_exit` runs no handler
    // and takes no lock.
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
    /// The kernel's id of the thread on Linux, and 0 on other systems.
    pub(in crate::sim) id: i32,
}

impl OsThread {
    pub(in crate::sim) fn current() -> Self {
        // SAFETY: has no preconditions.
        let thread = unsafe { libc::pthread_self() } as usize;
        #[cfg(target_os = "linux")]
        // By its number, for glibc has a function for it only since 2.30.
        // SAFETY: it takes no arguments, and always succeeds.
        let id = unsafe { libc::syscall(libc::SYS_gettid) } as i32;
        #[cfg(not(target_os = "linux"))]
        let id = 0;
        Self { thread, id }
    }

    /// Signals the thread to record its stack trace. The thread must still exist, so the caller holds the lock under
    /// which a thread unregisters itself.
    pub(in crate::sim) fn request_sample(&self) {
        // SAFETY: the thread exists, as said above, so its handle is valid. The
        // handler was installed before any simulation began.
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
        // SAFETY: the memory is ours alone and outlives its use: it is owned by the
        // value that puts the previous stack back when it is dropped. That value is
        // not `Send`, so this happens on the thread that it was installed on.
        // `previous` is written if the call succeeds, and not read otherwise.
        unsafe {
            let done = libc::sigaltstack(&raw const new, previous.as_mut_ptr());
            (done == 0).then(|| Self { _bytes: bytes, previous: previous.assume_init() })
        }
    }
}

impl Drop for AlternateStack {
    fn drop(&mut self) {
        // SAFETY: the previous stack is std's, which its thread removes after this
        // value is gone, or there was none. No handler runs on our stack now: while
        // one does, this thread does not get here.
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
}
