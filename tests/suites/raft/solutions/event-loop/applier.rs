//! Delivers committed commands and snapshots to the service from a separate thread.
//!
//! The event loop cannot wait for the service, which may itself be waiting for the loop in `start` or `snapshot`.

use labsim::channel::{self, Receiver, Sender, select};
use labsim::thread;

use crate::interface::ApplyMsg;

/// A queue of messages for the service. Dropping it stops its thread, even if messages remain.
pub(crate) struct Applier {
    queue: Sender<ApplyMsg>,
    /// Nothing is sent on this channel. Closing it interrupts a send to a service that no longer receives.
    _stop: Sender<()>,
}

impl Applier {
    pub(crate) fn spawn(apply: Sender<ApplyMsg>) -> Self {
        let (queue, queued) = channel::unbounded();
        let (stop, stopped) = channel::bounded(0);
        thread::spawn("applier", move || deliver(&queued, &apply, &stopped));
        Self { queue, _stop: stop }
    }

    /// Queues `message` without blocking. It is dropped if the service has shut down.
    pub(crate) fn push(&self, message: ApplyMsg) {
        _ = self.queue.send(message);
    }
}

fn deliver(queued: &Receiver<ApplyMsg>, apply: &Sender<ApplyMsg>, stopped: &Receiver<()>) {
    for message in queued {
        let is_delivered = select! {
            send(apply, message) -> result => result.is_ok(),
            recv(stopped) -> _ => false,
        };
        if !is_delivered {
            return;
        }
    }
}
