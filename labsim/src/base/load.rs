//! Measures the load of the machine, so that wall-clock limits do not count the time spent waiting for a processor.
//!
//! On a busy machine a thread that could run waits for a processor. That time says nothing about
//! the program, so code with a limit on the machine's clock asks a [`Load`] how much of the time
//! counts. Work makes progress only while its threads have a processor ([`Load::work`]). A thread
//! that waits for another one needs only a moment of that thread's time ([`Load::wait`]).
//!
//! Linux reports this for each thread, in `/proc/PID/task/TID/stat` and `schedstat` (see
//! `sched-stats` in the kernel's documentation). On other systems nothing is known, and all time
//! counts. `LAB_WATCHDOG=clock` has Linux behave like them.
//!
//! `sim/watchdog` uses these measurements. They are public because the test runner uses them for its worker processes.

use std::collections::BTreeMap;
use std::fs;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

/// The text in the panic message of a run that cannot start because the OS refuses to create a thread.
pub const REFUSED: &str = "failed to spawn an OS thread";

/// How often [`receive`] checks whether a thread of this process is starved of CPU time.
const CHECK_EVERY: Duration = Duration::from_millis(50);

/// The CPU usage of one thread, as the operating system reports it.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct Usage {
    /// The time for which the thread has had a processor.
    pub cpu: Duration,
    /// The time for which the thread was runnable but had no processor. A wait that still goes on is not included.
    pub waited: Duration,
    /// How often the thread touched a page that was not in memory.
    pub page_faults: u64,
    /// How many page faults needed a read from a disk.
    pub major_faults: u64,
    /// True if the thread does not want a processor, because it is in a system call or waits for a lock.
    pub is_asleep: bool,
    /// The CPU time that the thread has used since the previous sample.
    pub ran: Duration,
    /// The time for which the thread was runnable but had no processor, since the previous sample.
    pub was_kept: Duration,
    /// True if the thread has had a major page fault since the previous sample.
    pub was_swapped: bool,
}

/// Samples the threads of a process, to find out how long they had to wait for a processor.
#[derive(Debug, Default)]
pub struct Load {
    /// The id of the sampled process, or None for this process.
    process: Option<u32>,
    threads: BTreeMap<i32, Usage>,
}

impl Load {
    /// Creates a sampler of this process's threads, except the calling thread.
    pub fn of_this_process() -> Self {
        Self::default()
    }

    /// Creates a sampler of the threads of the process with this id.
    pub fn of(process: u32) -> Self {
        Self { process: Some(process), ..Self::default() }
    }

    /// Returns how much of `passed`, the real time since the last call, counts against a time limit on the sampled
    /// threads' work. The time that a thread spent waiting for a processor is subtracted. The first call has no earlier
    /// sample, and returns zero.
    pub fn work(&mut self, passed: Duration) -> Duration {
        self.sample().map_or(passed, |is_first| {
            let kept_waiting = self.threads.values().map(|usage| usage.kept_waiting(passed)).max();
            if is_first { Duration::ZERO } else { passed.saturating_sub(kept_waiting.unwrap_or_default()) }
        })
    }

    /// Returns how much of `passed`, the time since the last call, counts against a timeout. That is all of it, or zero
    /// if some runnable thread got no processor in all that time.
    pub fn wait(&mut self, passed: Duration) -> Duration {
        self.sample().map_or(passed, |is_first| {
            let is_stuck = is_first || self.threads.values().any(Usage::had_no_turn);
            if is_stuck { Duration::ZERO } else { passed }
        })
    }

    /// Takes a new sample of each thread's CPU usage. Returns whether it is the first sample, or None if the OS reports
    /// no usage.
    fn sample(&mut self) -> Option<bool> {
        let now = self.read()?;
        let before = std::mem::take(&mut self.threads);
        let since = |(id, usage): (i32, Usage)| (id, usage.since(&before.get(&id).copied().unwrap_or_default()));
        self.threads = now.into_iter().map(since).collect();
        Some(before.is_empty())
    }

    /// Returns the CPU usage of the thread with this OS thread id, as of the last sample.
    pub fn thread(&self, id: i32) -> Option<&Usage> {
        self.threads.get(&id)
    }

    /// True if the system has reported the usage of threads.
    pub(crate) fn is_known(&self) -> bool {
        !self.threads.is_empty()
    }

    /// Reads the usage of each thread. Returns None where the system does not report it.
    fn read(&self) -> Option<BTreeMap<i32, Usage>> {
        if !cfg!(target_os = "linux") || std::env::var_os("LAB_WATCHDOG").is_some_and(|value| value == "clock") {
            return None;
        }
        let process = self.process.map_or_else(|| "self".to_owned(), |process| process.to_string());
        let myself = self.process.is_none().then(|| fs::read_link("/proc/thread-self").ok()).flatten();
        let threads = fs::read_dir(format!("/proc/{process}/task")).ok()?.filter_map(Result::ok);
        let others =
            threads.filter(|thread| myself.as_ref().and_then(|path| path.file_name()) != Some(&thread.file_name()));
        let read = |thread: fs::DirEntry| {
            let file = |name| fs::read_to_string(thread.path().join(name)).ok();
            let usage = parse(&file("stat")?, &file("schedstat").unwrap_or_default())?;
            Some((thread.file_name().to_str()?.parse().ok()?, usage))
        };
        Some(others.filter_map(read).collect())
    }
}

impl Usage {
    /// Returns how much of `passed`, the time since the previous sample, the thread spent asleep.
    pub fn slept(&self, passed: Duration) -> Duration {
        if self.is_asleep { passed.saturating_sub(self.ran) } else { Duration::ZERO }
    }

    /// Compares this sample of a thread's CPU usage with the `earlier` one, and returns it with the differences filled
    /// in (`ran`, `was_kept` and `was_swapped`).
    fn since(self, earlier: &Self) -> Self {
        Self {
            ran: self.cpu.saturating_sub(earlier.cpu),
            was_kept: self.waited.saturating_sub(earlier.waited),
            was_swapped: self.major_faults > earlier.major_faults,
            ..self
        }
    }

    /// True if the thread was runnable but got no CPU time since the previous sample. Waiting for swapped pages counts
    /// too, because no thread can run while the machine reads them back.
    fn had_no_turn(&self) -> bool {
        self.was_swapped || !self.is_asleep && self.ran.is_zero()
    }

    /// Returns how much of `passed`, the time since the previous sample, the thread spent waiting for a processor.
    fn kept_waiting(&self, passed: Duration) -> Duration {
        let rest = passed.saturating_sub(self.ran);
        // The present wait is reported only when the thread gets its turn.
        if self.was_swapped || !self.is_asleep { rest } else { rest.min(self.was_kept) }
    }
}

fn parse(stat: &str, schedstat: &str) -> Option<Usage> {
    /// The unit of the times in `/proc/PID/stat`, which is a hundredth of a second on every Linux.
    const TICK: Duration = Duration::from_millis(10);
    // The name in the second field may hold anything, a bracket included.
    let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
    // Counted from the state, which is field 3 in proc(5).
    let number = |at: usize| fields.get(at)?.parse::<u64>().ok();
    let ticks = u32::try_from(number(11)? + number(12)?).ok()?;
    let mut nanos = schedstat.split_whitespace().map_while(|field| field.parse().ok()).map(Duration::from_nanos);
    let (cpu, waited) = (nanos.next().unwrap_or_default(), nanos.next().unwrap_or_default());
    Some(Usage {
        // A kernel that was built without these figures reports 0.
        cpu: if cpu.is_zero() { TICK * ticks } else { cpu },
        waited,
        page_faults: number(7)?,
        major_faults: number(9)?,
        is_asleep: *fields.first()? != "R",
        ..Usage::default()
    })
}

/// Receives with a timeout. Time in which a thread of this process is starved of CPU does not count, because that
/// thread may be the sender.
///
/// # Errors
///
/// Fails in the same cases as [`Receiver::recv_timeout`].
pub fn receive<T>(from: &Receiver<T>, patience: Duration) -> Result<T, RecvTimeoutError> {
    let (mut load, mut left) = (Load::of_this_process(), patience);
    loop {
        let moment = left.min(CHECK_EVERY);
        match from.recv_timeout(moment) {
            Err(RecvTimeoutError::Timeout) if !left.is_zero() => left -= load.wait(moment).min(left),
            result => return result,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    const MS: Duration = Duration::from_millis(1);
    const INTERVAL: Duration = Duration::from_millis(50);

    #[test]
    fn the_files_of_linux_are_parsed() {
        let stat = "7 (a) R (b) S 1 1 1 0 -1 64 12 0 3 0 5 2 0 0 20 0 1 0 99 1 1 1";
        let usage = Usage { cpu: 70 * MS, page_faults: 12, major_faults: 3, is_asleep: true, ..Usage::default() };
        assert_eq!(parse(stat, ""), Some(usage));
        assert_eq!(parse(stat, "0 0 0\n"), Some(usage));
        assert_eq!(
            parse(&stat.replace(") S ", ") R "), "71000000 9000000 4\n"),
            Some(Usage { cpu: 71 * MS, waited: 9 * MS, is_asleep: false, ..usage })
        );
        assert_eq!(parse("7 (short) R 1", ""), None);
    }

    /// Time in which a thread lacks a processor counts neither as work nor against a timeout. Each row has a thread's
    /// usage over 50 ms, the milliseconds that count as work, and whether the time counts against a timeout.
    #[test]
    fn time_without_a_processor_does_not_count() {
        let runs = Usage { is_asleep: false, ..Usage::default() };
        let sleeps = Usage { is_asleep: true, ..Usage::default() };
        let rows = [
            ("it runs", Usage { cpu: 50 * MS, ..runs }, 50, true),
            ("it would run", runs, 0, false),
            ("it had a turn", Usage { cpu: 3 * MS, waited: 200 * MS, ..runs }, 3, true),
            ("it sleeps", sleeps, 50, true),
            ("it has waited, and sleeps", Usage { cpu: 5 * MS, waited: 15 * MS, ..sleeps }, 35, true),
            ("it has waited for longer than that", Usage { waited: 200 * MS, ..sleeps }, 0, true),
            ("what it needs is read back from a disk", Usage { major_faults: 1, ..sleeps }, 0, false),
        ];
        for (what, now, work, is_wait) in rows {
            let usage = now.since(&Usage::default());
            assert_eq!((INTERVAL - usage.kept_waiting(INTERVAL), !usage.had_no_turn()), (work * MS, is_wait), "{what}");
        }
        let had_a_turn = Usage { cpu: 5 * MS, ..sleeps }.since(&Usage::default());
        assert_eq!((runs.slept(INTERVAL), had_a_turn.slept(INTERVAL)), (Duration::ZERO, 45 * MS));
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn working_and_sleeping_threads_are_distinguished() {
        let (go_tx, go_rx) = mpsc::channel::<()>();
        let (id_tx, id_rx) = mpsc::channel();
        let id = || fs::read_link("/proc/thread-self").unwrap().file_name().unwrap().to_str().unwrap().parse().unwrap();
        let other = std::thread::spawn(move || {
            id_tx.send(id()).unwrap();
            let _ = go_rx.recv();
            while go_rx.try_recv() == Err(mpsc::TryRecvError::Empty) {}
        });
        let (mut load, other_id): (_, i32) = (Load::of_this_process(), id_rx.recv().unwrap());
        let mut until = |is_so: fn(&Usage) -> bool| {
            while !load.thread(other_id).is_some_and(is_so) {
                std::thread::sleep(MS);
                load.wait(MS);
            }
        };
        until(|usage| usage.is_asleep);
        go_tx.send(()).unwrap();
        until(|usage| !usage.is_asleep && !usage.ran.is_zero());
        drop(go_tx);
        other.join().unwrap();
        assert!(load.thread(id()).is_none(), "the calling thread does not count");
        assert!(Load::of(std::process::id()).read().is_some_and(|threads| threads.contains_key(&id())));
    }

    #[test]
    fn a_receive_times_out_or_gets_the_message() {
        let (tx, rx) = mpsc::channel();
        assert_eq!(receive(&rx, 60 * MS), Err(RecvTimeoutError::Timeout));
        tx.send(7).unwrap();
        assert_eq!(receive(&rx, Duration::ZERO), Ok(7));
        drop(tx);
        assert_eq!(receive(&rx, 60 * MS), Err(RecvTimeoutError::Disconnected));
    }
}
