//! A thread pool for handlers that may block. Each running request has its own thread.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Condvar, Mutex, MutexGuard};

const JOBS_MAX: usize = 1024;
/// A worker thread exits after being idle for this long.
const IDLE_MAX: Duration = Duration::from_secs(5);

type Job = Box<dyn FnOnce() + Send>;

#[derive(Default)]
pub(super) struct Pool {
    state: Mutex<State>,
    has_job: Condvar,
    thread_ended: Condvar,
}

#[derive(Default)]
struct State {
    waiting: VecDeque<Job>,
    /// The number of jobs that are queued or running. The pool has at least as many threads.
    jobs: usize,
    threads: usize,
    is_stopped: bool,
}

impl Pool {
    /// Runs `job` on an idle thread, spawning one if necessary. Drops the job if the pool is full or the thread cannot
    /// be spawned.
    pub(super) fn run(self: &Arc<Self>, job: Job) {
        let mut state = self.state.lock();
        if state.jobs == state.threads {
            // Every thread is busy, so this job needs a new one.
            if state.jobs == JOBS_MAX {
                return;
            }
            let pool = Arc::clone(self);
            let spawned = super::spawn("handler", move || pool.work());
            if spawned.is_err() {
                return;
            }
            state.threads += 1;
        }
        state.jobs += 1;
        state.waiting.push_back(job);
        self.has_job.notify_one();
    }

    fn work(&self) {
        let mut state = self.state.lock();
        let mut is_idle = false;
        loop {
            is_idle = match state.waiting.pop_front() {
                Some(job) => {
                    // If the job panics, the panic hook reports it and the caller gets `Lost`.
                    let _ = MutexGuard::unlocked(&mut state, || catch_unwind(AssertUnwindSafe(job)));
                    state.jobs -= 1;
                    false
                }
                None if is_idle || state.is_stopped => break,
                None => self.has_job.wait_for(&mut state, IDLE_MAX).timed_out(),
            };
        }
        state.threads -= 1;
        self.thread_ended.notify_all();
    }

    /// Stops the pool, and waits until all jobs are done.
    pub(super) fn stop(&self) {
        let mut state = self.state.lock();
        state.is_stopped = true;
        self.has_job.notify_all();
        self.thread_ended.wait_while(&mut state, |state| state.threads > 0);
    }
}
