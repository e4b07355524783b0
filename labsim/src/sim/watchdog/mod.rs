//! The watchdog: another OS thread, which notices when a simulation makes no progress.
//!
//! The scheduler does not see a loop that calls nothing, a std lock that will never be released, a
//! stack overflow, or unlimited memory use. One thread of the process therefore checks all running
//! simulations a few times a second. A run that takes no step is asked where it is, and its outcome is
//! sent from here. Its own OS thread cannot be ended. It is *abandoned*: it sleeps, or spins on, until
//! the process ends, or until its next call into labsim. A run that takes steps, but has used up its CPU
//! time or the memory of the process, is ordered to fail at the next one.
//!
//! Two times count: the CPU time of the thread, and time in which it sleeps while no thread of the
//! process waits for a processor ([`Load`]). So a busy machine raises no alarm. Under a debugger
//! nothing counts, since a thread at a breakpoint takes no steps either.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use self::process_status::{cpu_time_of_process, memory_in_use};
use self::shared_run_state::{Order, Progress, RUN_BEGAN, RUNS};
use super::core::Core;
use super::os::exit::{self, park_for_ever};
use crate::base::failure::FailureKind;
use crate::base::ids::CallSite;
use crate::base::load::{Load, REFUSED, Usage};

mod cpu_limit;
mod cpu_profile;
mod failure_diagnosis;
mod process_status;
mod shared_run_state;

pub(super) use self::process_status::is_traced;
pub(super) use self::shared_run_state::{Ended, Fate, Pulse};

const CHECK_EVERY: Duration = Duration::from_millis(50);

/// Starts the watchdog's thread if there is none.
///
/// Never on the OS thread of a run. A new thread frees the memory that it was
/// started with. glibc gives such memory out again to the same thread, but grows
/// and frees it under a lock of the thread that had allocated it: a run that is
/// caught in the allocator holds that lock for ever.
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
        // A short run is over before this thread is awake. It goes on all the same: else each of them would wake it.
        if runs.is_empty() {
            RUN_BEGAN.wait(&mut runs);
        }
        drop(runs);
        std::thread::sleep(CHECK_EVERY);
        let passed = load.wait(CHECK_EVERY);
        exit::pass(passed);
        let runs = RUNS.lock();
        for pulse in runs.iter() {
            pulse.check(&load, passed);
        }
        let used = memory_in_use();
        // Of several runs, the one that touches most new memory is at fault.
        let greedy =
            runs.iter().filter(|pulse| !pulse.is_over()).max_by_key(|pulse| pulse.progress.lock().new_page_faults);
        if let Some(pulse) = greedy {
            let grown = pulse.grown(used);
            if grown > pulse.memory_limit && !is_traced() {
                pulse.judge_memory(grown);
            }
        }
    }
}

impl Pulse {
    /// Does the watchdog's periodic check of one run, for a fatal signal, a stall or too much CPU time. `passed` is the
    /// time since the last check, less any time in which the process waited for a processor. The caller must hold the
    /// lock on the list of runs, which keeps the run's OS thread alive.
    fn check(&self, load: &Load, passed: Duration) {
        if self.is_over() {
            return;
        }
        let answer = self.trap.take();
        if let Some(catch) = answer.as_ref().filter(|catch| shared_run_state::is_fatal(catch)) {
            self.judge_catch(catch);
            return;
        }
        let Some(id) = self.thread_id() else { return };
        let usage = load.thread(id);
        if usage.is_none() && load.is_known() {
            return; // It has begun since the load was sampled.
        }
        if let Some(used) = self.stall(usage, passed) {
            self.judge_stall(answer, used, usage.is_some(), passed);
        } else if let Some(failure) = self.spend(usage, passed, answer) {
            self.give_up(failure, self.grows(), usage.map_or(Duration::ZERO, |usage| usage.cpu));
        }
    }

    /// Checks whether the run has stalled, which means that it has taken no step for longer than `Config::stall_limit`.
    /// If so, returns the CPU time that it has used since its last step. Without a `usage`, that is the CPU time of the
    /// whole process.
    fn stall(&self, usage: Option<&Usage>, passed: Duration) -> Option<Duration> {
        let mut progress = self.progress.lock();
        // A run that had no processor since the last check keeps its last count.
        if let Some(usage) = usage.filter(|usage| !usage.ran.is_zero()) {
            progress.new_page_faults = usage.page_faults.saturating_sub(progress.page_faults);
            progress.page_faults = usage.page_faults;
            progress.still_page_faults += progress.new_page_faults;
        }
        let cpu = usage.map_or_else(cpu_time_of_process, |usage| usage.cpu);
        let steps = self.steps.load(Ordering::Relaxed);
        // While it waits for another simulation, that one is checked instead.
        if Some(steps) != progress.steps || self.waits_for_another.load(Ordering::Relaxed) {
            let (page_faults, new_page_faults) = (progress.page_faults, progress.new_page_faults);
            *progress = Progress {
                steps: Some(steps),
                cpu,
                memory: memory_in_use(),
                page_faults,
                new_page_faults,
                ..Progress::default()
            };
            return None;
        }
        let used = cpu.saturating_sub(progress.cpu);
        // Where the system reports nothing about a thread, the machine's clock counts.
        progress.slept += usage.map_or(passed, |usage| usage.slept(passed));
        progress.still_for = progress.slept + if usage.is_some() { used } else { Duration::ZERO };
        (progress.still_for >= self.stall_limit).then_some(used)
    }
}

impl Core {
    /// Publishes the run's step count, so that the watchdog sees progress.
    #[inline]
    pub(super) fn beat(&self) {
        self.pulse.steps.store(self.steps.get(), Ordering::Relaxed);
    }

    /// Tells the watchdog that the next step is a disk write, if it has sampled the run since the previous step.
    pub(crate) fn announce_disk_write(&self) {
        if self.pulse.trap.step() == self.steps.get() {
            self.pulse.steps_before_writes.lock().push(self.steps.get());
        }
    }

    /// Publishes the run's step count, virtual time and hash for the watchdog. May be called in a signal handler.
    pub(super) fn publish_position(&self) {
        self.beat();
        self.pulse.nanos.store(self.now.get(), Ordering::Relaxed);
        self.pulse.hash.store(self.hash.get(), Ordering::Relaxed);
    }

    /// Carries out the watchdog's order to fail the run for its CPU time or memory, and returns true if it did. Parks
    /// for ever if the watchdog has already sent the run's outcome.
    #[inline]
    pub(super) fn obey_watchdog(&self, place: Option<CallSite>) -> bool {
        self.pulse.has_orders() && self.obey(place)
    }

    #[cold]
    fn obey(&self, place: Option<CallSite>) -> bool {
        if self.pulse.is_over() {
            park_for_ever();
        }
        if self.stopping.get() {
            return false;
        }
        match self.pulse.take_order() {
            None => return false,
            Some(Order::OutOfMemory) => {
                // Between two threads, the place is where the last one stopped.
                let stopped = || Some(self.schedule.borrow().slots.get(self.current.get() as usize)?.place);
                let message = format!(
                    "the run used {} MiB of memory, which exceeds its limit; thread `{}` was running",
                    self.pulse.grown(memory_in_use()) >> 20,
                    self.current_name()
                );
                self.fail(FailureKind::Memory, message, place.or_else(stopped));
            }
            Some(Order::TooSlow(too_slow)) => {
                // The thread that was sampled is to blame, and not the one that takes this step.
                self.world.fail(too_slow(Duration::from_nanos(self.now.get())));
                self.stopping.set(true);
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

    /// The number of rounds in `restless`, which makes the run last about a second.
    const ROUNDS: usize = 1000;

    /// Runs a test simulation that switches threads at every step and keeps spawning new ones. It sends its `Pulse`,
    /// the state that it shares with the watchdog, to `begun`, so that the test can sample its stack.
    fn restless(begun: mpsc::Sender<Arc<Pulse>>) -> Outcome<u64> {
        let config = Config { busy_limit: u64::MAX, ..Config::seed(7) };
        let place = Location::caller();
        let body = move |core: &Core| {
            begun.send(Arc::clone(&core.pulse)).expect("the test receives it");
            let add = move || (0..150).for_each(|_| with(|core| core.point(place)));
            for _ in 0..ROUNDS {
                let adders = [(); 4].map(|()| core.spawn(NewThread::of_the_world("adder"), add).expect("they are few"));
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
        let quiet = restless(begun_tx);
        drop(begun_rx);

        let (begun_tx, begun_rx) = mpsc::channel::<Arc<Pulse>>();
        let asker = std::thread::spawn(move || {
            let (mut asked, mut answered, mut named) = (0_u64, 0, 0);
            let Ok(pulse) = begun_rx.recv() else { return (0, 0, 0) };
            while pulse.thread_id().is_some() {
                pulse.ask();
                asked += 1;
                for _ in 0..3000 {
                    if let Some(catch) = pulse.trap.take() {
                        assert!(!shared_run_state::is_fatal(&catch));
                        answered += 1;
                        named += u64::from(catch.thread == "adder" && catch.addresses.len() > 5);
                        break;
                    }
                    std::hint::spin_loop();
                }
            }
            (asked, answered, named)
        });
        let asked = restless(begun_tx);
        let (count, answered, named) = asker.join().unwrap();
        println!("asked {count} times, {answered} answers, {named} by an adder");
        assert!(answered > 20 && named > 5, "of {count}, {answered} were answered, {named} by an adder");
        let facts = |outcome: Outcome<u64>| (outcome.hash, outcome.steps, outcome.elapsed, outcome.result.unwrap());
        assert_eq!(facts(asked), facts(quiet));
    }
}
