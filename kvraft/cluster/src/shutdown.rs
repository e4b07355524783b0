//! Shuts a server down gracefully. A leader transfers its leadership, open requests get replies, and the exit code
//! is 0.
//!
//! Any other way to end the process is safe too. A graceful shutdown only spares the clients an election timeout.
//!
//! Each wait here has a limit, and none takes a lock of Raft.

use std::sync::{Arc, OnceLock, mpsc};
use std::time::{Duration, Instant};

use anyhow::Result;
use labrpc::{CallError, ClientEnd};
use labsim::note;
use raft_config::TRANSFER_LEADERSHIP;

use crate::metrics::Metrics;
use crate::spawn;

/// The longest wait for another server to take the leadership.
const TRANSFER_TIME: Duration = Duration::from_secs(3);
/// How long a server that shuts down waits at most for its requests in progress to be answered.
const DRAIN_TIME: Duration = Duration::from_secs(1);
/// How long a server that shuts down pauses just before it exits, so that its last replies reach the network.
const FLUSH_TIME: Duration = Duration::from_millis(20);

/// A handle that shuts the process down gracefully. Until [`set_running`](Self::set_running) is called, a shutdown
/// exits at once.
#[derive(Clone, Default)]
pub(crate) struct Shutdown(Arc<OnceLock<RunningServer>>);

struct RunningServer {
    /// An RPC endpoint for calling this server's own Raft.
    raft: ClientEnd,
    metrics: Arc<Metrics>,
}

impl Shutdown {
    /// Starts threads that shut the server down on SIGTERM or SIGINT. If `is_attached`, the end of standard input does
    /// so too.
    pub(crate) fn listen(is_attached: bool) -> Result<Self> {
        let shutdown = Self::default();
        let signalled = shutdown.clone();
        on_signal(move |signal| {
            note!("stop", "{signal}: shutting down");
            signalled.hand_over();
            signalled.exit()
        })?;
        if is_attached {
            let detached = shutdown.clone();
            // The other servers of `up` end at the same moment, so there is nobody to hand over to.
            spawn("shutdown", move || {
                let _ = std::io::copy(&mut std::io::stdin(), &mut std::io::sink());
                note!("stop", "standard input was closed: shutting down");
                detached.exit()
            })?;
        }
        Ok(shutdown)
    }

    /// Turns on graceful shutdown, once the server is serving requests. `raft` is the endpoint through which a shutdown
    /// asks this server to transfer its leadership, and `metrics` tells how many requests are unanswered.
    pub(crate) fn set_running(&self, raft: ClientEnd, metrics: Arc<Metrics>) {
        self.0.get_or_init(|| RunningServer { raft, metrics });
    }

    /// Asks this server's Raft to transfer the leadership, if it leads. A Raft that lacks this RPC refuses at once.
    fn hand_over(&self) {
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

/// Runs the callback `first` on a new thread when the first SIGTERM or SIGINT arrives, and passes it the signal's name.
/// A second signal exits at once, with the code 128 plus the signal's number.
///
/// SIGXFSZ no longer kills the process: a write beyond `ulimit -f` fails instead, as on a full disk.
#[cfg(unix)]
pub(crate) fn on_signal(first: impl FnOnce(&str) + Send + 'static) -> Result<()> {
    use signal_hook::consts::{SIGINT, SIGTERM, SIGXFSZ};

    let mut signals = signal_hook::iterator::Signals::new([SIGTERM, SIGINT, SIGXFSZ])?;
    spawn("signals", move || {
        let mut first = Some(first);
        for signal in signals.forever().filter(|signal| *signal != SIGXFSZ) {
            let Some(first) = first.take() else { std::process::exit(128 + signal) };
            let name = if signal == SIGTERM { "SIGTERM" } else { "SIGINT" };
            if spawn("shutdown", move || first(name)).is_err() {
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

/// Asks a server that was started with `--attached` to end cleanly.
pub(crate) fn request(process: &mut std::process::Child) -> Result<()> {
    #[cfg(unix)]
    rustix::process::kill_process(rustix::process::Pid::from_child(process), rustix::process::Signal::TERM)?;
    #[cfg(not(unix))]
    drop(process.stdin.take());
    Ok(())
}
