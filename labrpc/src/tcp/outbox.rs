//! Queues the outgoing frames of a connection, and writes them in batches.
//!
//! One thread writes all waiting frames at once. So no other thread ever waits for a peer that does not read, and under
//! load many frames share a system call.

use std::net::Shutdown;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex, MutexGuard};

use super::frame::{BUFFER_BYTES_MAX, BYTES_MAX, Frame};
use super::limits::{Budget, SMALL_BYTES, Share};
use super::socket_halves::Output;

/// The outbox is full when this many bytes are waiting.
const WAITING_BYTES_MAX: usize = 64 << 20;
/// The bytes that each queued frame is charged against the server's memory limit, on top of its name and body.
const FRAME_OVERHEAD_BYTES: usize = 40;
/// Queued frames are written to the socket in chunks of this size. Each full chunk counts as a sign that the other side
/// is still alive.
const STEP_BYTES: usize = 256 << 10;

pub(super) struct Outbox {
    /// The frames that wait to be written, or None once the outbox is closed.
    waiting: Mutex<Option<Batch>>,
    changed: Condvar,
    /// The shared count of the reply bytes that wait for all clients, and its limit in bytes. None if this queue is
    /// exempt. Frames count only once this queue holds more than `SMALL_BYTES`.
    budget: Option<(Arc<Budget>, usize)>,
}

#[derive(Default)]
struct Batch {
    bytes: Vec<u8>,
    shares: Vec<Share>,
}

impl Outbox {
    pub(super) fn new(budget: Option<(Arc<Budget>, usize)>) -> Self {
        Self { waiting: Mutex::new(Some(Batch::default())), changed: Condvar::new(), budget }
    }

    /// Queues a frame. Returns false if the outbox is closed or full, or if the frame is too large.
    pub(super) fn push(&self, frame: &Frame<'_>) -> bool {
        let (size, mut waiting) = (frame.name.len() + frame.body.len(), self.waiting.lock());
        let Some(batch) = waiting.as_mut().filter(|batch| size <= BYTES_MAX && batch.bytes.len() < WAITING_BYTES_MAX)
        else {
            return false;
        };
        if let Some((budget, most)) = self.budget.as_ref().filter(|_| batch.bytes.len() + size > SMALL_BYTES) {
            let Some(share) = budget.take(size + FRAME_OVERHEAD_BYTES, *most) else { return false };
            batch.shares.push(share);
        }
        frame.write(&mut batch.bytes);
        drop(waiting);
        self.changed.notify_one();
        true
    }

    pub(super) fn close(&self) {
        *self.waiting.lock() = None;
        self.changed.notify_one();
    }

    /// Writes queued frames to the socket until the outbox closes or the connection breaks. Then shuts the socket down.
    /// A long write blocks pings, so it calls `progresses` for each full chunk, as a sign that the other side is alive.
    pub(super) fn run(&self, mut output: Output, progresses: impl Fn()) {
        let (mut batch, mut yields_from) = (Batch::default(), Instant::now());
        let kept_bytes = if self.budget.is_some() { 2 * SMALL_BYTES } else { BUFFER_BYTES_MAX };
        let mut write = |step: &[u8]| {
            if step.len() == STEP_BYTES {
                progresses();
            }
            output.send(step)
        };
        while self.take(&mut batch, &mut yields_from) && batch.bytes.chunks(STEP_BYTES).try_for_each(&mut write).is_ok()
        {
            batch.bytes.clear();
            batch.bytes.shrink_to(kept_bytes);
            batch.shares = Vec::new();
        }
        let _ = output.stream.shutdown(Shutdown::Both); // It may have ended already.
    }

    /// Waits until frames are queued, and moves them all into the empty batch `empty`. Returns false if the outbox is
    /// closed. From the time `yields_from` on, it first yields the CPU, so that more frames can join the batch.
    fn take(&self, empty: &mut Batch, yields_from: &mut Instant) -> bool {
        let mut waiting = self.waiting.lock();
        self.changed.wait_while(&mut waiting, |waiting| waiting.as_ref().is_some_and(|batch| batch.bytes.is_empty()));
        MutexGuard::unlocked(&mut waiting, || yield_to_sender(yields_from));
        waiting.as_mut().map(|batch| std::mem::swap(batch, empty)).is_some()
    }
}

/// Yields the CPU once before a write, so that other threads can queue more frames for it. Does nothing before the time
/// `from`. On a busy machine a yield costs a whole time slice, so after a slow yield `from` is set 100 ms ahead.
fn yield_to_sender(from: &mut Instant) {
    const SLICE: Duration = Duration::from_millis(2);
    const PAUSE: Duration = Duration::from_millis(100);
    let now = Instant::now();
    if now >= *from {
        std::thread::yield_now();
        if now.elapsed() > SLICE {
            *from = now + PAUSE;
        }
    }
}
