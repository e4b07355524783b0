//! Measures system load, so that wall-clock limits can exclude time spent waiting for a CPU.
//!
//! On a busy machine, a runnable thread may have to wait for a CPU. That is not the program's fault, so code that
//! enforces a wall-clock limit asks a [`Load`] how much of the elapsed time to count. There are two cases. A
//! computation makes progress only while its threads are running ([`Load::work`]). A thread that waits for another
//! thread only needs that thread to run briefly ([`Load::wait`]).
//!
//! Linux reports per-thread scheduling statistics in `/proc/PID/task/TID/stat` and `schedstat` (see `sched-stats` in
//! the kernel documentation). On other systems, the statistics are unavailable and all elapsed time counts. Set
//! `LAB_WATCHDOG=clock` to get the same behavior on Linux.
//!
//! `sim/watchdog` uses these measurements. They are public because the test runner uses them for its worker processes.

use std::collections::BTreeMap;
use std::fs;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

use crate::base::shared_sort;

/// The panic message used when a run cannot start because the OS fails to create a thread.
pub const REFUSED: &str = "failed to spawn an OS thread";

/// How often [`receive`] checks whether a thread of this process is starved of CPU time.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// The CPU usage of one thread, as the operating system reports it.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct Usage {
    /// The total CPU time that the thread has used.
    pub cpu: Duration,
    /// The total time that the thread has spent waiting for a CPU, excluding any wait that is still in progress.
    pub waited: Duration,
    /// The number of minor page faults.
    pub page_faults: u64,
    /// The number of page faults that required a disk read.
    pub major_faults: u64,
    /// True if the thread is not runnable, because it is blocked in a system call or on a lock.
    pub is_asleep: bool,
    /// The CPU time that the thread has used since the previous sample.
    pub ran: Duration,
    /// The time that the thread has spent waiting for a CPU since the previous sample.
    pub was_kept: Duration,
    /// True if the thread has had a major page fault since the previous sample.
    pub was_swapped: bool,
}

/// Samples the threads of a process to measure how long they wait for a CPU.
#[derive(Debug, Default)]
pub struct Load {
    /// The id of the sampled process, or `None` for this process.
    process: Option<u32>,
    threads: BTreeMap<i32, Usage>,
}

impl Load {
    /// Creates a sampler for all threads in this process except the calling thread.
    pub fn of_this_process() -> Self {
        Self::default()
    }

    /// Creates a sampler for the process with the given id.
    pub fn of(process: u32) -> Self {
        Self { process: Some(process), ..Self::default() }
    }

    /// Returns how much of `passed`, the real time since the last call, counts toward a time limit on a computation.
    /// Time spent waiting for a CPU is subtracted. The first call returns zero, because there is no earlier sample to
    /// compare with.
    pub fn work(&mut self, passed: Duration) -> Duration {
        self.sample().map_or(passed, |is_first| {
            let time_waiting = self.threads.values().map(|usage| usage.time_waiting(passed)).max();
            if is_first { Duration::ZERO } else { passed.saturating_sub(time_waiting.unwrap_or_default()) }
        })
    }

    /// Returns how much of `passed`, the real time since the last call, counts toward a timeout. The result is zero if
    /// some runnable thread got no CPU time during that interval, and all of `passed` otherwise.
    pub fn wait(&mut self, passed: Duration) -> Duration {
        self.sample().map_or(passed, |is_first| {
            let is_suspended = is_first || self.threads.values().any(Usage::is_starved);
            if is_suspended { Duration::ZERO } else { passed }
        })
    }

    /// Takes a new sample of each thread's CPU usage. Returns whether it is the first sample, or `None` if the OS
    /// reports no usage.
    fn sample(&mut self) -> Option<bool> {
        let now = self.read()?;
        let before = std::mem::replace(&mut self.threads, now);
        for (id, usage) in &mut self.threads {
            *usage = usage.since(&before.get(id).copied().unwrap_or_default());
        }
        Some(before.is_empty())
    }

    /// Returns the CPU usage of the thread with this OS thread id, as of the last sample.
    pub fn thread(&self, id: i32) -> Option<&Usage> {
        self.threads.get(&id)
    }

    /// Returns true if the OS has reported per-thread usage.
    pub(crate) fn is_known(&self) -> bool {
        !self.threads.is_empty()
    }

    /// Reads the usage of each thread. Returns `None` where the system does not report it.
    fn read(&self) -> Option<BTreeMap<i32, Usage>> {
        if !cfg!(target_os = "linux") || std::env::var_os("LAB_WATCHDOG").is_some_and(|value| value == "clock") {
            return None;
        }
        let process = self.process.map_or_else(|| "self".to_owned(), |process| process.to_string());
        let own_thread = self.process.is_none().then(|| fs::read_link("/proc/thread-self").ok()).flatten();
        let threads = fs::read_dir(format!("/proc/{process}/task")).ok()?.filter_map(Result::ok);
        let others =
            threads.filter(|thread| own_thread.as_ref().and_then(|path| path.file_name()) != Some(&thread.file_name()));
        let read_usage = |thread: fs::DirEntry| {
            let file = |name| fs::read_to_string(thread.path().join(name)).ok();
            let usage = parse(&file("stat")?, &file("schedstat").unwrap_or_default())?;
            Some((thread.file_name().to_str()?.parse().ok()?, usage))
        };
        Some(shared_sort::collect(others.filter_map(read_usage)))
    }
}

impl Usage {
    /// Returns how much of `passed`, the time since the previous sample, the thread spent asleep.
    pub fn slept(&self, passed: Duration) -> Duration {
        if self.is_asleep { passed.saturating_sub(self.ran) } else { Duration::ZERO }
    }

    /// Returns this sample with `ran`, `was_kept` and `was_swapped` computed relative to the `earlier` sample.
    fn since(self, earlier: &Self) -> Self {
        Self {
            ran: self.cpu.saturating_sub(earlier.cpu),
            was_kept: self.waited.saturating_sub(earlier.waited),
            was_swapped: self.major_faults > earlier.major_faults,
            ..self
        }
    }

    /// Returns true if the thread was runnable but has had no CPU time since the previous sample. A major page fault
    /// also counts, because a thread cannot run while its pages are being swapped in.
    fn is_starved(&self) -> bool {
        self.was_swapped || !self.is_asleep && self.ran.is_zero()
    }

    /// Returns how much of `passed`, the time since the previous sample, the thread spent waiting for a CPU.
    fn time_waiting(&self, passed: Duration) -> Duration {
        let rest = passed.saturating_sub(self.ran);
        // The kernel does not report a wait until the thread runs again, so `was_kept` omits a wait in progress.
        if self.was_swapped || !self.is_asleep { rest } else { rest.min(self.was_kept) }
    }
}

fn parse(stat: &str, schedstat: &str) -> Option<Usage> {
    /// The unit of the times in `/proc/PID/stat`, which is 10 ms on all Linux systems.
    const TICK: Duration = Duration::from_millis(10);
    // The second field is the thread name, which may contain any character, including a parenthesis.
    let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
    // Index 0 is the thread state, which is field 3 in proc(5).
    let number = |at: usize| fields.get(at)?.parse::<u64>().ok();
    let ticks = u32::try_from(number(11)? + number(12)?).ok()?;
    let mut nanos = schedstat.split_whitespace().map_while(|field| field.parse().ok()).map(Duration::from_nanos);
    let cpu = nanos.next().unwrap_or_default();
    let waited = nanos.next().unwrap_or_default();
    Some(Usage {
        // A kernel built without scheduler statistics reports 0.
        cpu: if cpu.is_zero() { TICK * ticks } else { cpu },
        waited,
        page_faults: number(7)?,
        major_faults: number(9)?,
        is_asleep: *fields.first()? != "R",
        ..Usage::default()
    })
}

/// Receives a message with a timeout. The timeout is suspended while any thread in this process is starved of CPU time,
/// because that thread may be the sender.
///
/// # Errors
///
/// Fails in the same cases as [`Receiver::recv_timeout`].
pub fn receive<T>(from: &Receiver<T>, timeout: Duration) -> Result<T, RecvTimeoutError> {
    let mut load = Load::of_this_process();
    let mut left = timeout;
    loop {
        let interval = left.min(CHECK_INTERVAL);
        match from.recv_timeout(interval) {
            Err(RecvTimeoutError::Timeout) if !left.is_zero() => left -= load.wait(interval).min(left),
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
    fn proc_files_are_parsed() {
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

    /// Time spent waiting for a CPU counts neither as work nor toward a timeout. Each row lists a thread's usage over
    /// 50 ms, the milliseconds that count as work, and whether the interval counts toward a timeout.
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
            assert_eq!((INTERVAL - usage.time_waiting(INTERVAL), !usage.is_starved()), (work * MS, is_wait), "{what}");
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
        let mut load = Load::of_this_process();
        let other_id: i32 = id_rx.recv().unwrap();
        let mut wait_until = |condition: fn(&Usage) -> bool| {
            while !load.thread(other_id).is_some_and(condition) {
                std::thread::sleep(MS);
                load.wait(MS);
            }
        };
        wait_until(|usage| usage.is_asleep);
        go_tx.send(()).unwrap();
        wait_until(|usage| !usage.is_asleep && !usage.ran.is_zero());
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
