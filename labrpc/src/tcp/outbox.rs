//! The frames that wait to be sent on a connection.
//!
//! One thread writes them, all that have come meanwhile at once. So no other thread ever waits for a peer that does
//! not read, and under load many frames share a system call.
//!
//! Boundary: one direction of one connection.

use std::io::Write;
use std::net::{Shutdown, TcpStream};
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex, MutexGuard};

use super::frame::{BUFFER_BYTES_MAX, BYTES_MAX, Frame, GREETING};

/// No frame is added to this many bytes.
const WAITING_BYTES_MAX: usize = 64 << 20;
/// The writer reports its progress after this many bytes.
const STEP_BYTES: usize = 256 << 10;

pub(super) struct Outbox {
    /// None once it is closed.
    waiting: Mutex<Option<Vec<u8>>>,
    changed: Condvar,
}

impl Outbox {
    pub(super) fn new() -> Self {
        Self { waiting: Mutex::new(Some(GREETING.to_vec())), changed: Condvar::new() }
    }

    /// Returns false if it is closed or full, or the frame is too large.
    pub(super) fn push(&self, frame: &Frame<'_>) -> bool {
        let fits = frame.name.len() + frame.body.len() <= BYTES_MAX;
        match &mut *self.waiting.lock() {
            Some(bytes) if fits && bytes.len() < WAITING_BYTES_MAX => frame.write(bytes),
            _ => return false,
        }
        self.changed.notify_one();
        true
    }

    pub(super) fn close(&self) {
        *self.waiting.lock() = None;
        self.changed.notify_one();
    }

    /// Writes until it is closed or the connection breaks, and ends the connection. Calls `progresses` during a long
    /// write, which no sign of life can overtake.
    pub(super) fn run(&self, mut stream: &TcpStream, progresses: impl Fn()) {
        let (mut bytes, mut gives_way_from) = (Vec::new(), Instant::now());
        let mut write = |step: &[u8]| {
            if step.len() == STEP_BYTES {
                progresses();
            }
            stream.write_all(step)
        };
        while self.take(&mut bytes, &mut gives_way_from) && bytes.chunks(STEP_BYTES).try_for_each(&mut write).is_ok() {
            bytes.clear();
            bytes.shrink_to(BUFFER_BYTES_MAX);
        }
        let _ = stream.shutdown(Shutdown::Both); // It may have ended already.
    }

    /// Waits for bytes, and exchanges them for an empty buffer. False if it is closed.
    fn take(&self, empty: &mut Vec<u8>, gives_way_from: &mut Instant) -> bool {
        let mut waiting = self.waiting.lock();
        self.changed.wait_while(&mut waiting, |waiting| waiting.as_ref().is_some_and(Vec::is_empty));
        MutexGuard::unlocked(&mut waiting, || give_way(gives_way_from));
        waiting.as_mut().map(|bytes| std::mem::swap(bytes, empty)).is_some()
    }
}

/// The writer has mostly interrupted the thread that woke it, which has more frames: it lets that one go on. But beside
/// programs that keep the CPU this costs a whole time slice, and is then left out for a while.
fn give_way(from: &mut Instant) {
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
