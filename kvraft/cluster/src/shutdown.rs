//! Shuts a server down gracefully: it transfers leadership if it is the leader, answers pending requests, and exits
//! with code 0.
//!
//! Terminating the process in any other way is also safe. A graceful shutdown just saves clients from waiting for an
//! election timeout.
//!
//! Every wait in this module has a timeout, and none of them acquires a Raft lock.

use std::sync::{Arc, OnceLock, mpsc};
use std::time::{Duration, Instant};

use anyhow::Result;
use labrpc::{CallError, ClientEnd};
use labsim::note;
use raft_config::TRANSFER_LEADERSHIP;

use crate::metrics::Metrics;
use crate::spawn;

/// The maximum time to wait for another server to take over as leader.
const TRANSFER_TIME: Duration = Duration::from_secs(3);
/// The maximum time to wait for pending requests to be answered during shutdown.
const DRAIN_TIME: Duration = Duration::from_secs(1);
/// How long a server pauses before exiting, so that its last replies reach the network.
const FLUSH_TIME: Duration = Duration::from_millis(20);

/// A handle that shuts the process down gracefully. Until [`set_running`](Self::set_running) is called, a shutdown
/// exits immediately.
#[derive(Clone, Default)]
pub(crate) struct Shutdown(Arc<OnceLock<RunningServer>>);

struct RunningServer {
    /// An RPC endpoint for calling this server's own Raft.
    raft: ClientEnd,
    metrics: Arc<Metrics>,
}

impl Shutdown {
    /// Starts threads that shut the server down on SIGTERM or SIGINT. If `is_attached` is true, the server also shuts
    /// down when standard input is closed.
    pub(crate) fn listen(is_attached: bool) -> Result<Self> {
        let shutdown = Self::default();
        let signaled = shutdown.clone();
        on_signal(move |signal| {
            note!("stop", "{signal}: shutting down");
            signaled.transfer_leadership();
            signaled.exit()
        })?;
        if is_attached {
            let detached = shutdown.clone();
            // Skip the leadership transfer, because all servers started by `up` exit at the same time.
            spawn("shutdown", move || {
                let _ = std::io::copy(&mut std::io::stdin(), &mut std::io::sink());
                note!("stop", "standard input was closed: shutting down");
                detached.exit()
            })?;
        }
        Ok(shutdown)
    }

    /// Enables graceful shutdown once the server is serving requests. `raft` is the endpoint used to request a
    /// leadership transfer, and `metrics` provides the number of pending requests.
    pub(crate) fn set_running(&self, raft: ClientEnd, metrics: Arc<Metrics>) {
        self.0.get_or_init(|| RunningServer { raft, metrics });
    }

    /// Asks this server's Raft to transfer leadership if it is the leader. A Raft that does not implement this RPC
    /// rejects the call immediately.
    fn transfer_leadership(&self) {
        let Some(RunningServer { raft, .. }) = self.0.get() else { return };
        let (reply_tx, reply_rx) = mpsc::channel();
        raft.call_then("transfer", TRANSFER_LEADERSHIP, (), move |(), reply| _ = reply_tx.send(reply));
        match reply_rx.recv_timeout(TRANSFER_TIME) {
            Ok(Ok(true) | Err(CallError::Refused)) => {}
            _ => note!(
                "stop",
                "leadership was not transferred; if this server was the leader, the others will hold an election"
            ),
        }
    }

    /// Exits the process with code 0, after waiting a limited time for the requests in progress to be answered.
    pub(crate) fn exit(&self) -> ! {
        if let Some(RunningServer { metrics, .. }) = self.0.get() {
            let deadline = Instant::now() + DRAIN_TIME;
            while metrics.open_requests() > 0 && Instant::now() < deadline {
                std::thread::sleep(Duration::from_millis(1));
            }
            std::thread::sleep(FLUSH_TIME);
        }
        std::process::exit(0)
    }
}

/// Runs the callback `first` on a new thread when the first SIGTERM or SIGINT arrives, passing it the signal's name. A
/// second signal terminates the process immediately, with an exit code of 128 plus the signal number.
///
/// This also stops SIGXFSZ from killing the process. A write that exceeds `ulimit -f` fails instead, as it would on a
/// full disk.
#[cfg(unix)]
pub(crate) fn on_signal(first: impl FnOnce(&str) + Send + 'static) -> Result<()> {
    use signal_hook::consts::{SIGINT, SIGTERM, SIGXFSZ};

    let mut signals = signal_hook::iterator::Signals::new([SIGTERM, SIGINT, SIGXFSZ])?;
    spawn("signals", move || {
        let mut first = Some(first);
        for signal in signals.forever().filter(|signal| *signal != SIGXFSZ) {
            let Some(first) = first.take() else { std::process::exit(128 + signal) };
            let name = if signal == SIGTERM { "SIGTERM" } else { "SIGINT" };
            let spawned = spawn("shutdown", move || first(name));
            if spawned.is_err() {
                std::process::exit(128 + signal);
            }
        }
    })
}

/// Does nothing, since systems other than Unix have no such signals.
#[cfg(not(unix))]
pub(crate) fn on_signal(_first: impl FnOnce(&str) + Send + 'static) -> Result<()> {
    Ok(())
}

/// Asks a server that was started with `--attached` to shut down gracefully.
pub(crate) fn request(process: &mut std::process::Child) -> Result<()> {
    #[cfg(unix)]
    rustix::process::kill_process(rustix::process::Pid::from_child(process), rustix::process::Signal::TERM)?;
    #[cfg(not(unix))]
    drop(process.stdin.take());
    Ok(())
}
