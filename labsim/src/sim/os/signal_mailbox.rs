//! Defines the mailbox in which a signal handler leaves a stack trace for the watchdog.
//!
//! A signal can interrupt any code, including the allocator or a lock holder, so a handler may only write to
//! preallocated memory. Each run has a few hundred atomics for this purpose. The handler fills them in and sets `state`
//! last. The watchdog, which runs on another OS thread, reads `state` first.
//!
//! See `signals.rs` for the handlers and `stack_traces.rs` for how addresses are resolved.

use std::sync::atomic::{AtomicU8, AtomicU32, AtomicU64, AtomicUsize, Ordering, fence};

use crate::base::stack_traces::DEPTH_MAX;

/// The longest thread name that is kept, in bytes.
const NAME_BYTES: usize = 64;

/// How many of the [`DEPTH_MAX`] frames of a stored stack trace are reserved for the innermost calls. The remaining
/// entries form a ring buffer that ends up holding the outermost calls, so a deeper stack loses only its middle frames.
const INNERMOST: usize = DEPTH_MAX / 2;

/// Returns the index in `Mailbox::addresses` for the frame at `depth`, where 0 is the innermost frame. In a very deep
/// stack, the outer frames overwrite the middle ones.
fn index_of(depth: usize) -> usize {
    if depth < INNERMOST { depth } else { INNERMOST + (depth - INNERMOST) % (DEPTH_MAX - INNERMOST) }
}

const EMPTY: u32 = 0;

/// The flag that is set in `Mailbox::state` while a signal handler is filling the mailbox.
const BEING_FILLED: u32 = 1 << 8;

/// Why a signal handler ran on a simulation's OS thread. All reasons but `Sampled` are fatal, and leave the thread
/// asleep in the handler forever.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::sim) enum SignalKind {
    /// A simulated thread ran into the guard page of its stack.
    StackOverflow = 1,
    /// The process was about to be aborted.
    Abort = 2,
    /// The thread caused a segmentation fault (SIGSEGV) that is not a stack overflow.
    Segv = 3,
    Bus = 4,
    Ill = 5,
    Fpe = 6,
    Trap = 7,
    /// No fault has occurred: the watchdog sent a signal to sample the thread's stack trace, and the thread continues
    /// afterwards.
    Sampled = 8,
}

impl SignalKind {
    const ALL: [Self; 8] =
        [Self::StackOverflow, Self::Abort, Self::Segv, Self::Bus, Self::Ill, Self::Fpe, Self::Trap, Self::Sampled];

    fn from_code(code: u32) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| *kind as u32 == code)
    }

    /// Returns the signal's name and its likely cause for a processor fault, and `None` otherwise.
    pub(in crate::sim) fn fault(self) -> Option<(&'static str, &'static str)> {
        match self {
            Self::Segv => Some(("SIGSEGV", "unsafe code accessed invalid memory")),
            Self::Bus => Some(("SIGBUS", "unsafe code accessed nonexistent or misaligned memory")),
            Self::Ill => Some(("SIGILL", "illegal instruction, possibly because unsafe code overwrote memory")),
            Self::Fpe => Some(("SIGFPE", "unsafe code divided by zero, or the result was too large")),
            Self::Trap => Some(("SIGTRAP", "trap instruction, possibly because unsafe code has undefined behavior")),
            Self::StackOverflow | Self::Abort | Self::Sampled => None,
        }
    }
}

/// The mailbox in which a run's signal handlers leave a stack trace for the watchdog.
///
/// The handlers of one OS thread fill it, and may interrupt each other. The watchdog empties it. The record of a fatal
/// signal is never lost: it replaces a sample, even one that is being read.
pub(in crate::sim) struct Mailbox {
    state: AtomicU32,
    depth: AtomicUsize,
    addresses: [AtomicUsize; DEPTH_MAX],
    name_bytes: AtomicUsize,
    name: [AtomicU8; NAME_BYTES],
    /// The ID of the interrupted thread's node plus one, or 0 if it has no node.
    node: AtomicU32,
    /// The run's operation count at the latest signal. It remains after the watchdog has emptied the mailbox.
    operation: AtomicU64,
}

#[derive(Clone)]
pub(in crate::sim) struct SignalReport {
    pub(in crate::sim) kind: SignalKind,
    pub(in crate::sim) addresses: Vec<usize>,
    /// The name of the interrupted thread, or an empty string if it could not be read.
    pub(in crate::sim) thread: String,
    pub(in crate::sim) node: Option<u32>,
    /// The run's operation count when the signal arrived.
    pub(in crate::sim) operation: u64,
}

// The methods that fill the mailbox are only called by signal handlers, which some systems lack.
impl Mailbox {
    pub(in crate::sim) const fn new() -> Self {
        Self {
            state: AtomicU32::new(EMPTY),
            depth: AtomicUsize::new(0),
            addresses: [const { AtomicUsize::new(0) }; DEPTH_MAX],
            name_bytes: AtomicUsize::new(0),
            name: [const { AtomicU8::new(0) }; NAME_BYTES],
            node: AtomicU32::new(0),
            operation: AtomicU64::new(u64::MAX),
        }
    }

    /// Reserves the mailbox for a signal handler that wants to store a stack trace. Returns false if the mailbox is
    /// occupied, and then the handler must store nothing. As an exception, the trace of a fatal signal may overwrite
    /// one that the watchdog merely asked for. Nothing overwrites the trace of a fatal signal.
    pub(in crate::sim) fn begin(&self, kind: SignalKind) -> bool {
        let is_free = |state: u32| {
            let holds_sample = state & !BEING_FILLED == SignalKind::Sampled as u32;
            state == EMPTY || kind != SignalKind::Sampled && holds_sample
        };
        let begun = |state: u32| is_free(state).then_some(kind as u32 | BEING_FILLED);
        if self.state.try_update(Ordering::AcqRel, Ordering::Acquire, begun).is_err() {
            return false;
        }
        // Ensure that a reader that sees any of the following stores also sees the new state.
        fence(Ordering::SeqCst);
        self.depth.store(0, Ordering::Relaxed);
        self.name_bytes.store(0, Ordering::Relaxed);
        self.node.store(0, Ordering::Relaxed);
        true
    }

    /// Appends one frame's address to the stack trace in the mailbox. Called by a signal handler. If the stack is too
    /// deep, the middle is lost: the innermost frames are kept, and so are the outermost, which show the locks that the
    /// thread holds.
    pub(in crate::sim) fn add(&self, address: usize) {
        let depth = self.depth.load(Ordering::Relaxed);
        self.addresses[index_of(depth)].store(address, Ordering::Relaxed);
        self.depth.store(depth + 1, Ordering::Relaxed);
    }

    /// Discards all frames but the first. Called by a signal handler, after it has added a frame.
    pub(super) fn keep_first_frame(&self) {
        self.depth.store(1, Ordering::Relaxed);
    }

    /// Stores the name and the node of the thread. Called by a signal handler.
    pub(super) fn set_thread(&self, name: &str, node: Option<u32>) {
        let bytes = name.len().min(NAME_BYTES);
        for (slot, byte) in self.name.iter().zip(name.bytes()) {
            slot.store(byte, Ordering::Relaxed);
        }
        self.name_bytes.store(bytes, Ordering::Relaxed);
        self.node.store(node.map_or(0, |node| node.saturating_add(1)), Ordering::Relaxed);
    }

    /// Stores the run's operation count. Called by a signal handler.
    pub(super) fn set_operation(&self, operation: u64) {
        self.operation.store(operation, Ordering::Relaxed);
    }

    /// Returns the run's operation count at the latest signal, or `u64::MAX` if there was none.
    pub(in crate::sim) fn operation(&self) -> u64 {
        self.operation.load(Ordering::Relaxed)
    }

    /// Marks the mailbox as completely filled, so that the watchdog may read it. Called by a signal handler.
    pub(in crate::sim) fn finish(&self) {
        self.state.fetch_and(!BEING_FILLED, Ordering::Release);
    }

    /// Returns the stack trace that a signal handler has left, or `None` if there is no complete one. A sample is
    /// removed from the mailbox, but the report of a fatal signal remains.
    pub(in crate::sim) fn take(&self) -> Option<SignalReport> {
        let state = self.state.load(Ordering::Acquire);
        let kind = SignalKind::from_code(state)?;
        let report = self.copy(kind);
        if kind == SignalKind::Sampled {
            // If a fatal signal arrived during the copy, the copy may mix both reports and must be discarded.
            fence(Ordering::SeqCst);
            self.state.compare_exchange(state, EMPTY, Ordering::AcqRel, Ordering::Relaxed).ok()?;
        }
        Some(report)
    }

    fn copy(&self, kind: SignalKind) -> SignalReport {
        let depth = self.depth.load(Ordering::Relaxed);
        let kept = (0..depth.min(INNERMOST)).chain(depth.saturating_sub(DEPTH_MAX - INNERMOST).max(INNERMOST)..depth);
        let addresses = kept.map(|depth| self.addresses[index_of(depth)].load(Ordering::Relaxed)).collect();
        let bytes = self.name_bytes.load(Ordering::Relaxed).min(NAME_BYTES);
        let name: Vec<u8> = self.name[..bytes].iter().map(|slot| slot.load(Ordering::Relaxed)).collect();
        let thread = String::from_utf8_lossy(&name).into_owned();
        let node = self.node.load(Ordering::Relaxed).checked_sub(1);
        SignalReport { kind, addresses, thread, node, operation: self.operation() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fill(mailbox: &Mailbox, kind: SignalKind, addresses: impl IntoIterator<Item = usize>) {
        assert!(mailbox.begin(kind));
        addresses.into_iter().for_each(|address| mailbox.add(address));
        mailbox.finish();
    }

    #[test]
    fn a_sample_stays_until_it_is_taken_out() {
        let mailbox = Mailbox::new();
        assert!(mailbox.take().is_none());
        assert!(mailbox.begin(SignalKind::Sampled));
        assert!(mailbox.take().is_none(), "it is not complete");
        mailbox.add(7);
        mailbox.set_thread("ticker", Some(2));
        mailbox.finish();
        assert!(!mailbox.begin(SignalKind::Sampled), "it is full");
        let report = mailbox.take().expect("it is complete");
        assert_eq!((report.kind, report.addresses, report.node), (SignalKind::Sampled, vec![7], Some(2)));
        assert_eq!(report.thread, "ticker");
        assert!(mailbox.take().is_none(), "it was taken out");
        fill(&mailbox, SignalKind::Sampled, [8, 9]);
        assert_eq!(mailbox.take().map(|report| (report.addresses, report.thread)), Some((vec![8, 9], String::new())));
    }

    #[test]
    fn a_fatal_report_replaces_only_a_sample() {
        for fatal in SignalKind::ALL.into_iter().filter(|kind| *kind != SignalKind::Sampled) {
            for is_complete in [false, true] {
                let mailbox = Mailbox::new();
                assert!(mailbox.begin(SignalKind::Sampled));
                mailbox.add(7);
                if is_complete {
                    mailbox.finish();
                }
                fill(&mailbox, fatal, [1, 2]);
                for later in SignalKind::ALL {
                    assert!(!mailbox.begin(later), "{later:?} after {fatal:?}");
                }
                for _ in 0..2 {
                    let report = mailbox.take().expect("it is complete, and stays");
                    assert_eq!((report.kind, report.addresses), (fatal, vec![1, 2]));
                }
            }
        }
    }

    /// A concurrent reader must see a fatal signal's stack trace intact, never mixed with the sample that it
    /// overwrites.
    #[test]
    fn a_fatal_report_is_not_lost_while_a_sample_is_read() {
        for round in 0..2000 {
            let mailbox = Mailbox::new();
            let first_read = std::thread::scope(|scope| {
                let filler = scope.spawn(|| {
                    for _ in 0..round % 4 {
                        if mailbox.begin(SignalKind::Sampled) {
                            (0..round % 50).for_each(|_| mailbox.add(7));
                            mailbox.finish();
                        }
                    }
                    fill(&mailbox, SignalKind::Abort, [1; 60]);
                });
                loop {
                    let is_filled = filler.is_finished();
                    match mailbox.take() {
                        Some(report) if report.kind == SignalKind::Sampled => {
                            assert!(report.addresses.iter().all(|address| *address == 7), "round {round}");
                        }
                        Some(report) => return report,
                        None => assert!(!is_filled, "it is lost"),
                    }
                }
            });
            assert_eq!((first_read.kind, first_read.addresses), (SignalKind::Abort, vec![1; 60]), "round {round}");
        }
    }

    #[test]
    fn long_stacks_and_names_are_truncated() {
        let mailbox = Mailbox::new();
        assert!(mailbox.begin(SignalKind::Abort));
        (0..1000).for_each(|depth| mailbox.add(depth));
        mailbox.set_thread(&"x".repeat(NAME_BYTES + 10), None);
        mailbox.finish();
        let report = mailbox.take().expect("it is complete");
        assert_eq!((report.thread.len(), report.node), (NAME_BYTES, None));
        let kept: Vec<usize> = (0..DEPTH_MAX / 2).chain(1000 - DEPTH_MAX / 2..1000).collect();
        assert_eq!(report.addresses, kept, "the first and the last");
    }
}
