//! The watchdog, a separate OS thread that detects simulations that have stopped making progress.
//!
//! The scheduler cannot detect a loop that never calls into labsim, a std lock that is never released, a stack overflow
//! or unbounded memory use. A single watchdog thread therefore checks all running simulations several times a second.
//!
//! If a run stops performing operations, the watchdog samples its stack and sends the outcome on its behalf. The run's
//! OS thread cannot be killed, so it is *abandoned*: it keeps sleeping or spinning until the process exits, or is
//! parked at its next call into labsim. If a run is still making progress but exceeds its CPU or memory limit, the
//! watchdog asks it to fail at its next operation.
//!
//! The watchdog counts the CPU time of the run's OS thread, plus any time that this thread sleeps while no thread in
//! the process is waiting for a processor (see [`Load`]). A busy machine therefore does not cause false alarms. The
//! limits are disabled under a debugger, because a thread at a breakpoint also appears stalled.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use self::process_status::{cpu_time_of_process, memory_in_use};
use self::shared_run_state::{Progress, RUN_BEGAN, RUNS, StopRequest};
use super::core::Core;
use super::os::exit::{self, park_forever};
use crate::base::failure::FailureKind;
use crate::base::ids::CallSite;
use crate::base::load::{Load, REFUSED, Usage};

mod cpu_limit;
mod cpu_profile;
mod failure_diagnosis;
mod process_status;
mod shared_run_state;

pub(crate) use self::process_status::is_traced;
pub(super) use self::shared_run_state::{Fate, OutcomeSender, SharedRunState};

const CHECK_EVERY: Duration = Duration::from_millis(50);

/// Many runs end within this time. For them, even a check by the watchdog or a thread's wake-up is a noticeable cost.
pub(super) const SHORT_RUN: Duration = Duration::from_millis(25);

/// Starts the watchdog thread unless it is already running.
///
/// This must not be called on a run's OS thread. A new thread frees some memory that its parent allocated. glibc lets
/// the new thread reuse that memory, but takes the parent's allocator lock to grow or free it. If the parent were a run
/// that got stuck inside the allocator, the watchdog would block on that lock forever.
pub(super) fn start_watchdog() {
    static STARTED: AtomicBool = AtomicBool::new(false);
    if STARTED.swap(true, Ordering::Relaxed) {
        return;
    }
    let watchdog = std::thread::Builder::new().name("watchdog".to_owned());
    watchdog.spawn(watch).expect(REFUSED);
}

fn watch() {
    let mut load = Load::of_this_process();
    loop {
        let mut runs = RUNS.lock();
        // A short run may finish before this thread wakes up. Continue anyway instead of waiting again, so that a
        // series of short runs does not wake the watchdog once per run.
        if runs.is_empty() {
            RUN_BEGAN.wait(&mut runs);
        }
        drop(runs);
        std::thread::sleep(CHECK_EVERY);
        // A fatal run stays in the list, so this delays the countdown to the exit by one check at most.
        if RUNS.lock().iter().all(|run| run.began.elapsed() < SHORT_RUN) {
            continue;
        }
        let passed = load.wait(CHECK_EVERY);
        exit::advance_countdown(passed);
        let runs = RUNS.lock();
        for run in runs.iter() {
            run.check(&load, passed);
        }
        let used = memory_in_use();
        // If several runs are active, blame the one that has touched the most new memory.
        let top_allocator =
            runs.iter().filter(|run| !run.is_over()).max_by_key(|run| run.progress.lock().new_page_faults);
        if let Some(run) = top_allocator {
            let memory_growth = run.memory_growth(used);
            if memory_growth > run.memory_limit && !is_traced() {
                run.handle_memory_limit(memory_growth);
            }
        }
    }
}

impl SharedRunState {
    /// Does the watchdog's periodic check of one run, for a fatal signal, a stall or too much CPU time. `passed` is the
    /// time since the last check, less any time in which the process waited for a processor. The caller must hold the
    /// lock on the list of runs, which keeps the run's OS thread alive.
    fn check(&self, load: &Load, passed: Duration) {
        if self.is_over() {
            return;
        }
        let answer = self.mailbox.take();
        if let Some(report) = answer.as_ref().filter(|report| shared_run_state::is_fatal(report)) {
            self.handle_fatal_signal(report);
            return;
        }
        let Some(id) = self.thread_id() else { return };
        let usage = load.thread(id);
        if usage.is_none() && load.is_known() {
            return; // The run started after the load was sampled.
        }
        if let Some(used) = self.stall(usage, passed) {
            self.handle_stall(answer, used, usage.is_some(), passed);
        } else if let Some(failure) = self.check_cpu_limit(usage, passed, answer) {
            self.abandon(failure, self.keeps_allocating(), usage.map_or(Duration::ZERO, |usage| usage.cpu));
        }
    }

    /// Checks whether the run has stalled, which means that it has performed no operation for longer than
    /// `Config::stall_limit`. If so, returns the CPU time that it has used since its last operation. Without a `usage`,
    /// that is the CPU time of the whole process.
    fn stall(&self, usage: Option<&Usage>, passed: Duration) -> Option<Duration> {
        let mut progress = self.progress.lock();
        // If the OS has not scheduled the run since the last check, keep the previous page fault counts.
        if let Some(usage) = usage.filter(|usage| !usage.ran.is_zero()) {
            progress.new_page_faults = usage.page_faults.saturating_sub(progress.page_faults);
            progress.page_faults = usage.page_faults;
            progress.stalled_page_faults += progress.new_page_faults;
        }
        let cpu = usage.map_or_else(cpu_time_of_process, |usage| usage.cpu);
        let operations = self.operations.load(Ordering::Relaxed);
        // A run that is waiting for another simulation is not stalled. The other simulation is checked separately.
        if Some(operations) != progress.operations || self.waits_for_another.load(Ordering::Relaxed) {
            let page_faults = progress.page_faults;
            let new_page_faults = progress.new_page_faults;
            *progress = Progress {
                operations: Some(operations),
                cpu,
                memory: memory_in_use(),
                page_faults,
                new_page_faults,
                ..Progress::default()
            };
            return None;
        }
        let used = cpu.saturating_sub(progress.cpu);
        // Fall back to wall-clock time if the system provides no per-thread statistics.
        progress.slept += usage.map_or(passed, |usage| usage.slept(passed));
        progress.stalled_for = progress.slept + if usage.is_some() { used } else { Duration::ZERO };
        (progress.stalled_for >= self.stall_limit).then_some(used)
    }
}

impl Core {
    /// Tells the watchdog that the next operation is a disk write, if it has sampled the run since the previous
    /// operation.
    pub(crate) fn announce_disk_write(&self) {
        if self.detectors.watchdog.mailbox.operation() == self.clock.operations() {
            self.detectors.watchdog.operations_before_writes.lock().push(self.clock.operations());
        }
    }

    /// Publishes the run's operation count, virtual time and hash for the watchdog. May be called in a signal handler.
    pub(super) fn publish_position(&self) {
        self.report_progress();
        self.detectors.watchdog.nanos.store(self.now(), Ordering::Relaxed);
        self.detectors.watchdog.hash.store(self.recording.hash(), Ordering::Relaxed);
    }

    /// If the watchdog has asked the run to stop for exceeding its CPU or memory limit, fails the run and returns true.
    /// Parks forever if the watchdog has already sent the run's outcome.
    #[inline]
    pub(super) fn poll_watchdog(&self, place: Option<CallSite>) -> bool {
        if self.detectors.has_stop_request() { self.handle_stop_request(place) } else { false }
    }

    #[cold]
    fn handle_stop_request(&self, place: Option<CallSite>) -> bool {
        if self.detectors.watchdog.is_over() {
            park_forever();
        }
        if self.ending.is_over() {
            return false;
        }
        match self.detectors.watchdog.take_stop_request() {
            None => return false,
            Some(StopRequest::OutOfMemory) => {
                // If no thread is running, report the location where the last one stopped.
                let stopped = || Some(self.threads.borrow().slots.get(self.running.slot() as usize)?.place);
                let message = format!(
                    "the run used {} MiB of memory, which exceeds its limit; thread `{}` was running",
                    self.detectors.watchdog.memory_growth(memory_in_use()) >> 20,
                    self.current_name()
                );
                self.fail(FailureKind::Memory, message, place.or_else(stopped));
            }
            Some(StopRequest::TooSlow(too_slow)) => {
                // Attribute the failure to the sampled thread, not to the one that happens to be running.
                self.world.fail(too_slow(Duration::from_nanos(self.now())));
                self.ending.stop();
            }
        }
        true
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::panic::Location;
    use std::sync::{Arc, mpsc};

    use super::*;
    use crate::base::config::Config;
    use crate::base::outcome::Outcome;
    use crate::base::scheduler::Preemption;
    use crate::sim::{NewThread, simulate, with};

    /// The number of rounds in `run_with_many_switches`, which makes the run last about a second.
    const ROUNDS: usize = 1000;

    /// Runs a simulation that may switch threads at every operation and keeps spawning new ones. Sends the run's shared
    /// state to `begun` so that the test can sample its stack.
    fn run_with_many_switches(begun: mpsc::Sender<Arc<SharedRunState>>) -> Outcome<u64> {
        let config = Config { busy_limit: u64::MAX, ..Config::seed(7) };
        let place = Location::caller();
        let body = move |core: &Core| {
            begun.send(Arc::clone(&core.detectors.watchdog)).expect("the test receives it");
            let add = move || (0..150).for_each(|_| with(|core| core.point(place)));
            for _ in 0..ROUNDS {
                let adders = [(); 4].map(|()| core.spawn(NewThread::without_node("adder"), add).expect("they are few"));
                core.sleep_in_world(Duration::from_micros(3), place);
                adders.into_iter().for_each(|adder| core.join(adder, place));
            }
            core.now()
        };
        simulate(config.preemption(Preemption::OneIn(1)), Box::new(|| with(body)), place)
    }

    /// Shows that thousands of stack samples, some during fiber switches, do not change a run's hash or result.
    #[test]
    fn sampling_changes_nothing_in_a_run() {
        let (begun_tx, begun_rx) = mpsc::channel();
        let quiet = run_with_many_switches(begun_tx);
        drop(begun_rx);

        let (begun_tx, begun_rx) = mpsc::channel::<Arc<SharedRunState>>();
        let asker = std::thread::spawn(move || {
            let mut asked = 0_u64;
            let mut answered = 0;
            let mut named = 0;
            let Ok(run) = begun_rx.recv() else { return (0, 0, 0) };
            while run.thread_id().is_some() {
                run.request_sample();
                asked += 1;
                for _ in 0..3000 {
                    if let Some(report) = run.mailbox.take() {
                        assert!(!shared_run_state::is_fatal(&report));
                        answered += 1;
                        named += u64::from(report.thread == "adder" && report.addresses.len() > 5);
                        break;
                    }
                    std::hint::spin_loop();
                }
            }
            (asked, answered, named)
        });
        let asked = run_with_many_switches(begun_tx);
        let (count, answered, named) = asker.join().unwrap();
        println!("asked {count} times, {answered} answers, {named} by an adder");
        assert!(answered > 20 && named > 5, "of {count}, {answered} were answered, {named} by an adder");
        let facts = |outcome: Outcome<u64>| (outcome.hash, outcome.steps, outcome.elapsed, outcome.result.unwrap());
        assert_eq!(facts(asked), facts(quiet));
    }
}
