//! Queues a connection's outgoing frames and writes them in batches.
//!
//! A dedicated thread writes all queued frames together. As a result, no other thread blocks if the peer stops reading,
//! and under load many frames share one system call.

use std::net::Shutdown;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex, MutexGuard};

use super::frame::{BUFFER_BYTES_MAX, BYTES_MAX, Frame};
use super::limits::{Budget, Reservation, SMALL_BYTES};
use super::socket_halves::Output;

/// The outbox is full when this many bytes are waiting.
const WAITING_BYTES_MAX: usize = 64 << 20;
/// The per-frame overhead that counts toward the server's memory limit, in addition to the frame's name and body.
const FRAME_OVERHEAD_BYTES: usize = 40;
/// Queued frames are written to the socket in chunks of this size. Each full chunk counts as a sign that the other side
/// is still alive.
const CHUNK_BYTES: usize = 256 << 10;

pub(super) struct Outbox {
    /// The frames waiting to be written, or `None` once the outbox is closed.
    waiting: Mutex<Option<Batch>>,
    changed: Condvar,
    /// The budget for unread replies that all clients share, and its limit in bytes, or `None` if this queue is exempt.
    /// Frames count toward the budget only when this queue holds more than `SMALL_BYTES`.
    budget: Option<(Arc<Budget>, usize)>,
}

#[derive(Default)]
struct Batch {
    bytes: Vec<u8>,
    reservations: Vec<Reservation>,
}

impl Outbox {
    pub(super) fn new(budget: Option<(Arc<Budget>, usize)>) -> Self {
        Self { waiting: Mutex::new(Some(Batch::default())), changed: Condvar::new(), budget }
    }

    /// Queues a frame. Returns false if the outbox is closed or full, or if the frame is too large.
    pub(super) fn push(&self, frame: &Frame<'_>) -> bool {
        let size = frame.name.len() + frame.body.len();
        let mut waiting = self.waiting.lock();
        let Some(batch) = waiting.as_mut() else { return false };
        if size > BYTES_MAX || batch.bytes.len() >= WAITING_BYTES_MAX {
            return false;
        }
        if let Some((budget, limit)) = &self.budget
            && batch.bytes.len() + size > SMALL_BYTES
        {
            let Some(reservation) = budget.reserve(size + FRAME_OVERHEAD_BYTES, *limit) else { return false };
            batch.reservations.push(reservation);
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

    /// Writes queued frames until the outbox closes or the connection breaks, then shuts down the socket.
    ///
    /// No pings can be sent during a long write, so `on_progress` is called for each full chunk to signal that the
    /// other side is still alive.
    pub(super) fn run(&self, mut output: Output, on_progress: impl Fn()) {
        let mut batch = Batch::default();
        let mut next_yield = Instant::now();
        let retained_capacity = if self.budget.is_some() { 2 * SMALL_BYTES } else { BUFFER_BYTES_MAX };
        let mut write = |chunk: &[u8]| {
            if chunk.len() == CHUNK_BYTES {
                on_progress();
            }
            output.send(chunk)
        };
        while self.next_batch(&mut batch, &mut next_yield) {
            let written = batch.bytes.chunks(CHUNK_BYTES).try_for_each(&mut write);
            if written.is_err() {
                break;
            }
            // Reuse the buffer, but release its excess capacity and its memory reservations.
            batch.bytes.clear();
            batch.bytes.shrink_to(retained_capacity);
            batch.reservations = Vec::new();
        }
        let _ = output.stream.shutdown(Shutdown::Both); // The socket may already be closed.
    }

    /// Waits until frames are queued, then moves them all into `empty`. Returns false if the outbox is closed. If the
    /// time `next_yield` has passed, yields the CPU first so that more frames can join the batch.
    fn next_batch(&self, empty: &mut Batch, next_yield: &mut Instant) -> bool {
        let mut waiting = self.waiting.lock();
        self.changed.wait_while(&mut waiting, |waiting| waiting.as_ref().is_some_and(|batch| batch.bytes.is_empty()));
        MutexGuard::unlocked(&mut waiting, || yield_to_sender(next_yield));
        let Some(batch) = waiting.as_mut() else { return false };
        std::mem::swap(batch, empty);
        true
    }
}

/// Yields the CPU before a write so that other threads can queue more frames. Does nothing until the time `next_yield`.
///
/// On a busy machine, yielding costs a whole time slice, so a slow yield disables yielding for 100 ms.
fn yield_to_sender(next_yield: &mut Instant) {
    const SLICE: Duration = Duration::from_millis(2);
    const PAUSE: Duration = Duration::from_millis(100);
    let now = Instant::now();
    if now >= *next_yield {
        std::thread::yield_now();
        if now.elapsed() > SLICE {
            *next_yield = now + PAUSE;
        }
    }
}
