//! Kills or pauses the OS threads of a real-time run when their node crashes or is paused.
//!
//! An OS thread cannot be stopped from outside, so cancellation is cooperative. Each node incarnation has a channel
//! that never carries a message and is disconnected when the incarnation ends. A thread checks this channel on every
//! call into labsim, and selects on it whenever it blocks. Pauses take effect at the same points: the thread blocks for
//! as long as its node is paused.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::mem::DropGuard;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use crossbeam_channel::{Receiver, Sender, TryRecvError};
use parking_lot::Mutex;

use super::wait::Parker;
use crate::base::execution_mode::{Mode, mode, set_mode};
use crate::base::failure::Failure;
use crate::base::ids::Incarnation;
use crate::base::node_clock::NodeClock;
use crate::base::unwinding::Dying;
use crate::world::World;

thread_local! {
    static CURRENT: RefCell<Option<RealThread>> = const { RefCell::new(None) };
    /// The nesting depth of lock observers (callbacks that run when a lock is released) on this thread. While it is
    /// nonzero, the thread keeps running even if its node is paused.
    static OBSERVING: Cell<u32> = const { Cell::new(0) };
    /// The number of channel operations that this thread has selected but not yet completed. While it is nonzero, the
    /// thread cannot be killed or paused.
    static FINISHING: Cell<u32> = const { Cell::new(0) };
}

#[derive(Clone)]
pub(crate) struct RealThread {
    pub(crate) world: Arc<World>,
    pub(crate) incarnation: Option<Incarnation>,
    pub(super) shared: Arc<Shared>,
    pub(super) control: Arc<ThreadControl>,
    pub(super) parker: Parker,
}

/// The state shared by all threads in a real-time run: the controls for killing or pausing each node's threads, and the
/// number of live threads.
pub(super) struct Shared {
    /// The controls that cancel or pause threads, by node incarnation. The key `None` is for threads without a node.
    /// The whole map is `None` once the run is over.
    control: Mutex<Option<BTreeMap<Option<Incarnation>, Arc<ThreadControl>>>>,
    pub(super) threads: AtomicUsize,
}

/// Both ends of a channel that carries no messages. It signals an event by being disconnected.
type Ends = (Sender<()>, Receiver<()>);

/// The channels that cancel or pause the threads of one incarnation of a node.
pub(super) struct ThreadControl {
    /// Dropping this sender kills the node's threads, because that disconnects `cancelled`. Nothing is ever sent on it.
    alive: Mutex<Option<Sender<()>>>,
    /// Disconnected when the node crashes or the run ends. Threads check it to find out whether they have been killed.
    cancelled: Receiver<()>,
    is_paused: AtomicBool,
    /// The channel on which a paused node's threads wait, or `None` if the node is not paused. Resuming the node drops
    /// it, which wakes them.
    pause_channel: Mutex<Option<Ends>>,
}

impl ThreadControl {
    fn new() -> Self {
        let (alive, cancelled) = crossbeam_channel::bounded(0);
        Self {
            alive: Mutex::new(Some(alive)),
            cancelled,
            is_paused: AtomicBool::default(),
            pause_channel: Mutex::default(),
        }
    }

    fn cancel(&self) {
        let alive = self.alive.lock().take();
        drop(alive);
    }

    fn pause(&self) {
        let mut pause_channel = self.pause_channel.lock();
        pause_channel.get_or_insert_with(|| crossbeam_channel::bounded(0));
        self.is_paused.store(true, Ordering::SeqCst);
    }

    fn resume(&self) {
        let mut pause_channel = self.pause_channel.lock();
        self.is_paused.store(false, Ordering::SeqCst);
        let resumed = pause_channel.take();
        drop(pause_channel);
        drop(resumed); // Disconnecting the channel wakes the paused threads.
    }

    /// Blocks the calling thread while its node is paused. Also returns if the node crashes or the run ends.
    fn wait_until_resumed(&self) {
        loop {
            let Some(resumed) = self.pause_channel.lock().as_ref().map(|(_, resumed)| resumed.clone()) else { return };
            crossbeam_channel::select_biased! {
                recv(self.cancelled) -> _ => return,
                recv(resumed) -> _ => {}
            }
        }
    }
}

impl RealThread {
    pub(crate) fn is_dead(&self) -> bool {
        self.control.cancelled.try_recv() == Err(TryRecvError::Disconnected)
    }

    /// Returns the clock of the thread's node. Returns `None` if the thread has no node, or if no clock has been
    /// changed in this run.
    fn own_clock(&self) -> Option<NodeClock> {
        if !self.world.own_clocks.load(Ordering::SeqCst) {
            return None;
        }
        self.incarnation.map(|incarnation| self.world.nodes.lock().clock(incarnation.node))
    }
}

/// Runs `f` on the state of the calling thread. Returns `None` unless the thread belongs to a real-time run.
pub(crate) fn with<R>(f: impl FnOnce(&RealThread) -> R) -> Option<R> {
    // Check the mode first, because another thread-local's destructor may call this after `CURRENT` has been destroyed.
    (mode() == Mode::Real).then(|| CURRENT.with_borrow(|current| current.as_ref().map(f)))?
}

/// Blocks the calling thread while its node is paused, and terminates the thread if the node has crashed or the run is
/// over.
///
/// A thread that is already unwinding is not interrupted, so its destructors run to completion.
#[inline]
pub(crate) fn check() {
    if is_paused() {
        block_while_paused();
    }
    check_alive();
}

/// Terminates the calling thread if its node has crashed or the run is over. Does not block if the node is paused.
#[inline]
pub(crate) fn check_alive() {
    if is_dead() {
        die();
    }
}

/// Returns true if the calling thread's node has crashed, or its run is over.
pub(crate) fn is_dead() -> bool {
    with(RealThread::is_dead) == Some(true)
}

/// Returns true if the calling thread must stop now because its node is paused. It is false while a lock's observer
/// callback runs, because threads of other nodes may be waiting for that callback to finish.
#[inline]
pub(crate) fn is_paused() -> bool {
    let must_pause = |thread: &RealThread| thread.control.is_paused.load(Ordering::SeqCst) && !thread.is_dead();
    with(must_pause) == Some(true) && OBSERVING.get() == 0 && FINISHING.get() == 0
}

#[cold]
pub(super) fn block_while_paused() {
    if let Some(control) = with(|thread| Arc::clone(&thread.control)) {
        control.wait_until_resumed();
    }
}

/// Blocks while the calling thread's node is paused, and then returns `result` unchanged. Terminates the thread if its
/// node has crashed.
pub(crate) fn stay<R>(result: R) -> R {
    check();
    result
}

/// Runs `observer`, the callback for releasing an observed lock. If the thread's node is paused in the meantime, the
/// pause is deferred until the callback returns.
pub(crate) fn observe(observer: impl FnOnce()) {
    OBSERVING.set(OBSERVING.get() + 1);
    let _restore = DropGuard::new((), |()| OBSERVING.set(OBSERVING.get() - 1));
    observer();
}

/// Converts the real time `nanos` to a reading of the current node's clock.
pub(crate) fn clock_reading(nanos: u64) -> u64 {
    with(RealThread::own_clock).flatten().map_or(nanos, |clock| clock.reading(nanos))
}

/// Converts a `duration` on the current node's clock to real time.
pub(crate) fn machine_time(duration: Duration) -> Duration {
    with(RealThread::own_clock).flatten().map_or(duration, |clock| clock.world_time(duration))
}

/// A guard that prevents its thread from being killed between selecting a channel operation and completing it. The
/// thread at the other end of the channel spins until the operation completes, so it would otherwise hang.
pub(crate) struct Finishing(());

impl Finishing {
    pub(crate) fn begin() -> Self {
        FINISHING.set(FINISHING.get() + 1);
        Self(())
    }
}

impl Drop for Finishing {
    fn drop(&mut self) {
        FINISHING.set(FINISHING.get() - 1);
    }
}

/// Terminates the calling thread by unwinding it, because its node has crashed or the run is over. If the thread is
/// already unwinding, this function returns normally, which lets a blocked destructor continue. It also returns if the
/// thread must first complete a channel operation that it has selected.
pub(crate) fn die() {
    // Do not unwind a second time, or in the middle of a selected operation (see `Finishing`).
    if !std::thread::panicking() && FINISHING.get() == 0 {
        std::panic::resume_unwind(Box::new(Dying));
    }
}

/// Returns a receiver that is disconnected when the calling thread's node crashes or its run ends. A blocking call adds
/// it to its `select`, so that a crash interrupts the wait.
pub(crate) fn cancellation() -> Receiver<()> {
    with(|thread| thread.control.cancelled.clone()).expect("the caller runs in a real world")
}

/// Records a failure and ends the calling thread's run.
pub(crate) fn fail(failure: Failure) {
    let Some(thread) = CURRENT.with_borrow(Clone::clone) else { return };
    thread.world.fail(failure);
    thread.shared.cancel_all();
}

impl Shared {
    pub(super) fn new() -> Self {
        Self { control: Mutex::new(Some(BTreeMap::new())), threads: AtomicUsize::default() }
    }

    pub(super) fn control_for(&self, incarnation: Option<Incarnation>) -> Arc<ThreadControl> {
        let mut control = self.control.lock();
        let Some(all) = &mut *control else {
            let control = ThreadControl::new();
            control.cancel(); // The run is over.
            return Arc::new(control);
        };
        Arc::clone(all.entry(incarnation).or_insert_with(|| Arc::new(ThreadControl::new())))
    }

    pub(super) fn cancel_all(&self) {
        let all = self.control.lock().take();
        all.into_iter().flatten().for_each(|(_, control)| control.cancel());
    }
}

/// Kills the threads that belong to `incarnation`. Does not return if the caller is one of them.
pub(crate) fn crash(incarnation: Incarnation) {
    control_for(incarnation).cancel();
    check();
}

/// Pauses the threads that belong to `incarnation` at their next call into labsim. If the caller is one of them, blocks
/// until they are resumed.
pub(crate) fn pause(incarnation: Incarnation) {
    control_for(incarnation).pause();
    check();
}

pub(crate) fn resume(incarnation: Incarnation) {
    control_for(incarnation).resume();
}

fn control_for(incarnation: Incarnation) -> Arc<ThreadControl> {
    with(|thread| thread.shared.control_for(Some(incarnation))).expect("a world has threads")
}

pub(super) fn enter(thread: RealThread) {
    CURRENT.with_borrow_mut(|current| *current = Some(thread));
    set_mode(Mode::Real);
}

pub(super) fn leave() {
    set_mode(Mode::Outside);
    let thread = CURRENT.with_borrow_mut(Option::take);
    drop(thread);
}
