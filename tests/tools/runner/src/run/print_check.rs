//! Finds out whether this process can still print, that is, whether no dead or stuck thread holds the lock of stdout or
//! stderr. Those locks have no timeout, so another thread has to take them.

use std::io::Write;
use std::sync::mpsc::{self, Receiver, Sender};
use std::time::Duration;

use labsim::load;

/// A thread that takes the locks on request. A worker keeps it, because starting a thread is a large part of a short run.
pub(crate) struct PrintCheck {
    requests: Sender<()>,
    answers: Receiver<()>,
}

impl PrintCheck {
    pub(crate) fn start() -> Self {
        let (requests, requested) = mpsc::channel();
        let (answer, answers) = mpsc::channel();
        let _ = std::thread::Builder::new().spawn(move || {
            for () in requested {
                let _ = std::io::stdout().flush(); // Only the lock matters, so write errors are ignored.
                drop(std::io::stderr().lock());
                print!(""); // The test harness's output capture has a separate lock.
                let _ = answer.send(());
            }
        });
        Self { requests, answers }
    }

    /// True if the thread flushes stdout and takes both locks within `timeout`. If the OS refused to start it, printing is
    /// assumed to work.
    pub(crate) fn passes(&self, timeout: Duration) -> bool {
        self.requests.send(()).is_err() || load::receive(&self.answers, timeout).is_ok()
    }
}
