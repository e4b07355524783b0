//! Ends the runs in which the watchdog found a fatal signal, a stall or too much memory, and builds their failure
//! messages.
//!
//! `mod.rs` decides when a run is checked, and `cpu_limit.rs` handles runs that are too slow.

use std::sync::atomic::Ordering;
use std::time::Duration;

use super::process_status::{is_traced, memory_in_use};
use super::shared_run_state::{ANSWER_WITHIN, Fate, Progress, SharedRunState, StopRequest, is_fatal, name_of};
use crate::base::failure::{Failure, FailureKind};
use crate::base::outcome::Outcome;
use crate::base::stack_traces::Stack;
use crate::sim::os::signal_mailbox::{SignalKind, SignalReport};

/// How long a run that is over its memory limit may go without an operation before it is abandoned.
const OVER_LIMIT_STALL_MAX: Duration = Duration::from_millis(300);

/// A stalled run is considered to be allocating without bound if the process grows by this many bytes during the stall.
/// The process must then exit. The run must also have caused `GROWS_PAGE_FAULTS` page faults, a threshold that is low
/// because pages may be large.
const GROWS_BYTES: u64 = 64 << 20;
const GROWS_PAGE_FAULTS: u64 = 64;

impl SharedRunState {
    /// Abandons a run that cannot end by itself, and sends an outcome with `failure` on its behalf. If `is_fatal` is
    /// true, the process must also exit. `threads_cpu` is the CPU time to report for the run's OS thread.
    pub(super) fn abandon(&self, failure: Failure, is_fatal: bool, threads_cpu: Duration) {
        let fate = if is_fatal { Fate::Fatal } else { Fate::Abandoned };
        if let Some(outcome) = self.take_outcome(fate, Some(failure)) {
            self.send(fate, Outcome { cpu: threads_cpu + self.nested_cpu(), ..outcome });
        }
    }

    /// Fails and abandons a run whose OS thread got a fatal signal, with a message that names the cause.
    pub(super) fn handle_fatal_signal(&self, report: &SignalReport) {
        let stack = Stack::from_addresses(&report.addresses);
        let thread = name_of(Some(report));
        let (kind, message) = match report.kind {
            SignalKind::StackOverflow => (
                FailureKind::StackOverflow,
                format!(
                    "thread `{thread}` overflowed its stack; check for infinite recursion (Config::stack_bytes sets \
                     the stack size of simulated threads)"
                ),
            ),
            SignalKind::Abort if stack.mentions("handle_alloc_error") => {
                (FailureKind::Memory, format!("thread `{thread}` ran out of memory: an allocation failed"))
            }
            SignalKind::Abort => (
                FailureKind::Panic,
                format!(
                    "thread `{thread}` aborted the program: it called `abort` or panicked where unwinding is not \
                     allowed"
                ),
            ),
            SignalKind::Segv
            | SignalKind::Bus
            | SignalKind::Ill
            | SignalKind::Fpe
            | SignalKind::Trap
            | SignalKind::Sampled => {
                let Some((signal, why)) = report.kind.fault() else { return };
                (FailureKind::Panic, format!("thread `{thread}` was killed by {signal}: {why}"))
            }
        };
        // A processor fault is fatal, because the unsafe code may have corrupted other memory too.
        let is_fatal = report.kind.fault().is_some() || holds_global_lock(&stack);
        self.abandon(self.failure(kind, message, Some(report), Some(&stack)), is_fatal, Duration::ZERO);
    }

    /// Fails a stalled run with a message that shows where it is hanging.
    ///
    /// If `answer` is `None`, this requests a stack sample and defers the failure to a later call, so the run may still
    /// recover by performing an operation. `used` is the CPU time of the run's OS thread if `is_of_thread` is true, and
    /// of the whole process otherwise.
    #[cold]
    pub(super) fn handle_stall(
        &self,
        answer: Option<SignalReport>,
        used: Duration,
        is_of_thread: bool,
        passed: Duration,
    ) {
        let limit = self.stall_limit;
        // Without per-thread measurements, the limit applies to wall-clock time. A loop on a busy machine gets only a
        // small share of that time, so the threshold is lower.
        let computes = used >= if is_of_thread { limit / 2 } else { limit / 20 };
        if is_traced() {
            *self.progress.lock() = Progress::default();
            return;
        }
        let Some(report) = answer else {
            let is_retrying = self.retry_sample(passed);
            if is_retrying {
                return;
            }
            let cause = if computes {
                "it seems to be looping without calling into labsim"
            } else {
                "it seems to be blocked on a std lock, a std channel or a system call; use labsim's locks and channels"
            };
            let message = format!(
                "the run made no progress for {} s, and its thread is not responding: {cause}",
                limit.as_secs()
            );
            self.abandon(self.failure(FailureKind::Stuck, message, None, None), false, used);
            return;
        };
        let stack = Stack::from_addresses(&report.addresses);
        // Process-wide CPU time may have been used by another run, so also check the stack for a blocking call.
        let busy = computes && (is_of_thread || known_wait(|name| stack.mentions(name)).is_none());
        if busy && stack.place().is_none() {
            // Occasionally, the stack cannot be walked from the interrupted instruction.
            let is_retrying = self.retry_sample(passed);
            if is_retrying {
                return;
            }
        }
        let prints = stack.is_in_printing();
        if !busy && prints {
            // The run is only blocked on a slow reader of its output, such as a pager.
            *self.progress.lock() = Progress::default();
            return;
        }
        let keeps_allocating = busy && self.keeps_allocating();
        let (kind, message) = if keeps_allocating && !prints {
            (FailureKind::Memory, describe_allocation_loop(Some(&report), self.memory_growth(memory_in_use())))
        } else {
            describe_stall(&report.thread, &stack, busy, limit)
        };
        // A thread that is stuck in a panic hook holds a lock that test runners also need.
        let is_fatal = keeps_allocating || stack.mentions("panic_with_hook");
        self.abandon(self.failure(kind, message, Some(&report), Some(&stack)), is_fatal, used);
    }

    /// Signals a stalled run for its stack trace once more, and returns true. Returns false, without a signal, if the
    /// watchdog has already been asking for `ANSWER_WITHIN`.
    fn retry_sample(&self, passed: Duration) -> bool {
        let mut progress = self.progress.lock();
        progress.unanswered_for += passed;
        let again = progress.unanswered_for < ANSWER_WITHIN;
        drop(progress);
        if again {
            self.request_sample();
        }
        again
    }

    /// Returns true if a stalled run keeps allocating, so that it would use up all memory if it were left running. An
    /// example is a loop that prints while the test runner captures the output.
    pub(super) fn keeps_allocating(&self) -> bool {
        let progress = self.progress.lock();
        // Another run may have caused the process to grow, but page faults are counted per thread.
        let memory_growth = memory_in_use().saturating_sub(progress.memory);
        memory_growth >= GROWS_BYTES && progress.stalled_page_faults >= GROWS_PAGE_FAULTS
    }

    /// Returns the number of bytes by which the process has grown during this run, given its current size `used`.
    /// Memory left allocated by earlier runs does not count.
    pub(super) fn memory_growth(&self, used: u64) -> u64 {
        match self.memory_before.load(Ordering::Relaxed) {
            0 => {
                self.memory_before.store(used, Ordering::Relaxed);
                0
            }
            before => used.saturating_sub(before),
        }
    }

    /// Fails a run that is over its memory limit: first by asking it to stop, and then by abandoning it.
    #[cold]
    pub(super) fn handle_memory_limit(&self, memory_growth: u64) {
        // A run that is still making progress will fail at its next operation and free its memory.
        let is_first_request = self.request_stop(StopRequest::OutOfMemory);
        if is_first_request {
            return;
        }
        let is_stalled = self.progress.lock().stalled_for >= OVER_LIMIT_STALL_MAX;
        if !is_stalled && memory_growth < 2 * self.memory_limit {
            return;
        }
        let report = self.sample_and_wait();
        if let Some(report) = report.as_ref().filter(|report| is_fatal(report)) {
            self.handle_fatal_signal(report);
            return;
        }
        let stack = report.as_ref().map(|report| Stack::from_addresses(&report.addresses));
        let message = describe_allocation_loop(report.as_ref(), memory_growth);
        let failure = self.failure(FailureKind::Memory, message, report.as_ref(), stack.as_ref());
        self.abandon(failure, true, Duration::ZERO);
    }
}

/// Returns the failure message for a thread that keeps allocating in a loop that never calls labsim.
fn describe_allocation_loop(report: Option<&SignalReport>, memory_growth: u64) -> String {
    format!(
        "thread `{}` keeps allocating memory ({} MiB so far) in a loop without calling into labsim",
        name_of(report),
        memory_growth >> 20
    )
}

/// Returns true if `stack` shows that a stopped thread holds the lock of the allocator or of a standard stream. All
/// threads need these locks, and the thread will never release them.
fn holds_global_lock(stack: &Stack) -> bool {
    stack.is_in_allocator() || stack.mentions("std::io::")
}

/// Parts of the function names of the common async runtimes.
const ASYNC_RUNTIMES: [&str; 6] =
    ["tokio::", "async_std::", "async_io::", "futures_executor::", "futures_lite::", "pollster::"];

/// The advice for a loop that never calls labsim. labsim cannot tell a loop that polls from one that only computes.
const LOOP_ADVICE: &str = "check the loop's exit condition; if it depends on another thread or on time, wait with a \
                           Condvar, a channel or a sleep";

/// Returns the failure kind and message for a stalled thread, based on its stack trace. The message omits the source
/// line, which is the failure's `place`.
fn describe_stall(thread: &str, stack: &Stack, busy: bool, limit: Duration) -> (FailureKind, String) {
    let seconds = limit.as_secs_f32();
    if busy {
        let message = format!(
            "thread `{thread}` ran without calling into labsim for {seconds:.1} s of real time\n  {LOOP_ADVICE}"
        );
        return (FailureKind::BusyLoop, message);
    }
    let what = match (known_wait(|name| stack.mentions(name)), stack.callee()) {
        // An async runtime blocks on std primitives internally. Report the runtime, which is what the program uses.
        _ if ASYNC_RUNTIMES.iter().any(|name| stack.mentions(name)) => {
            "an async runtime; its timers and threads are not simulated, so use \
             labsim::thread::spawn(\"name\", move || work()), labsim::thread::sleep and labsim::channel \
             instead of async code"
                .to_owned()
        }
        (Some((what, instead)), _) => format!("{what}; use {instead}"),
        (None, Some(callee)) => format!("a system call in {callee}; simulated code must not use blocking I/O"),
        (None, None) => "a system call; simulated code must not use blocking I/O".to_owned(),
    };
    (FailureKind::OutsideWorld, format!("thread `{thread}` is blocked on {what}"))
}

/// Returns the std primitive that a stalled thread is blocked on, and the recommended replacement. `mentions` searches
/// the function names in the thread's stack trace.
fn known_wait(mentions: impl Fn(&str) -> bool) -> Option<(&'static str, &'static str)> {
    const MUTEX: &str = "labsim::sync::Mutex, as in `let guard = mutex.lock();`";
    const CHANNEL: &str = "labsim::channel, as in `let (tx, rx) = labsim::channel::unbounded();`";
    // These are the names of std's internal functions. If they change, the report falls back to a generic message.
    let known: [(&[&str], &str, &str); 11] = [
        // This entry comes first, because reading standard input may block on a mutex inside std.
        (&["Stdin"], "standard input", "a constant"),
        (&["Mutex", "lock_contended"], "a std::sync::Mutex", MUTEX),
        // On macOS, std's Mutex wraps a pthread mutex. System functions may get wrong names there, so these are std's.
        (&["sys::sync::mutex::pthread::Mutex"], "a std::sync::Mutex", MUTEX),
        (&["sys::pal::unix::sync::mutex::Mutex"], "a std::sync::Mutex", MUTEX),
        (&["RwLock", "contended"], "a std::sync::RwLock", "labsim::sync::RwLock, as in `let guard = lock.read();`"),
        (&["std::sync::barrier"], "a std::sync::Barrier", "labsim::sync::Barrier"),
        (&["std::sync::mpsc"], "a std::sync::mpsc channel", CHANNEL),
        (&["std::sync::mpmc"], "a std::sync::mpsc channel", CHANNEL),
        (&["sync::once::"], "a std::sync::Once, OnceLock or LazyLock", "labsim::sync::OnceLock"),
        (&["Condvar", "wait"], "a std::sync::Condvar", "labsim::sync::Condvar, as in `condvar.wait(&mut guard);`"),
        (&["thread", "park"], "std::thread::park", "labsim::thread::park"),
    ];
    let found = known.into_iter().find(|(parts, ..)| parts.iter().all(|part| mentions(part)));
    found.map(|(_, what, instead)| (what, instead))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_wait_for_a_mutex_is_recognized_in_the_stacks_of_macos() {
        // The names of system functions are unreliable there, so only std's frame counts.
        for stack in [
            "_os_unfair_lock_unlock std::sys::sync::mutex::pthread::Mutex::lock",
            "_mach_msg _pthread_getspecific std::sys::pal::unix::sync::mutex::Mutex::lock",
            "_mach_msg <std::sys::pal::unix::sync::mutex::Mutex>::lock",
        ] {
            let wait = super::known_wait(|name| stack.contains(name));
            assert_eq!(wait.map(|(what, _)| what), Some("a std::sync::Mutex"), "{stack}");
        }
    }

    #[test]
    fn a_misnamed_system_function_is_not_taken_for_a_mutex() {
        let stack = "_pthread_mutex_init std::fs::File::read own::sync::mutex::Mutex::lock";
        assert_eq!(super::known_wait(|name| stack.contains(name)), None);
    }
}
