//! Finds out whether this process can still print, that is, whether no dead or stuck thread holds the lock of stdout or
//! stderr. Those locks have no timeout, so one thread has to take them while another watches the clock.

use std::io::Write;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use labsim::load::{self, Load};
use parking_lot::Mutex;

/// How often a [`PrintCheck`] looks for a blocked caller.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// True if a new thread flushes stdout and takes both locks within `timeout`. If the OS refuses to start it, printing is
/// assumed to work.
pub(crate) fn can_print(timeout: Duration) -> bool {
    let (answer, answers) = mpsc::channel();
    let started = std::thread::Builder::new().spawn(move || {
        take_locks();
        let _ = answer.send(());
    });
    started.is_err() || load::receive(&answers, timeout).is_ok()
}

fn take_locks() {
    let _ = std::io::stdout().flush(); // Only the lock matters, so write errors are ignored.
    drop(std::io::stderr().lock());
    print!(""); // The test harness's output capture has a separate lock.
}

/// Takes the locks on the caller's own thread, because waking another thread is a noticeable part of a short run.
///
/// The caller may block forever, so it first hands over a value, such as the result that it has yet to report.
pub(crate) struct PrintCheck<T>(Arc<Mutex<Option<Pending<T>>>>);

/// A check that has begun and has not ended.
struct Pending<T> {
    value: T,
    waited: Duration,
}

impl<T: Send + 'static> PrintCheck<T> {
    /// Starts a thread that calls `give_up` with the value of the first check that takes longer than `timeout`.
    pub(crate) fn start(timeout: Duration, give_up: impl FnOnce(T) -> ! + Send + 'static) -> Self {
        let shared = Arc::new(Mutex::new(None::<Pending<T>>));
        let watched = Arc::clone(&shared);
        std::thread::spawn(move || {
            let mut load = Load::of_this_process();
            loop {
                std::thread::sleep(POLL_INTERVAL);
                let mut pending = watched.lock();
                if let Some(overdue) = pending.take_if(|check| check.waited >= timeout) {
                    give_up(overdue.value); // This keeps the mutex, so that the check cannot end after all.
                }
                if let Some(check) = pending.as_mut() {
                    check.waited += load.wait(POLL_INTERVAL);
                }
            }
        });
        Self(shared)
    }

    /// Flushes stdout, takes both locks and returns `value`. If that takes too long, this call never returns.
    pub(crate) fn pass(&self, value: T) -> T {
        *self.0.lock() = Some(Pending { value, waited: Duration::ZERO });
        take_locks();
        self.0.lock().take().expect("the other thread keeps the mutex if it takes the value").value
    }
}
