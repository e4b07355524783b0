//! How OS threads die and pause with their node.
//!
//! An OS thread cannot be stopped from outside, so it is cancelled: each life has a channel that
//! carries nothing, and is disconnected when the life ends. A thread checks that channel at each
//! call into labsim, and each of its waits also waits for it. At the same places a thread stays while
//! the *gate* of its life is shut: its node is paused.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use crossbeam_channel::{Receiver, Sender, TryRecvError};
use parking_lot::Mutex;

use super::wait::Parker;
use crate::base::clock::NodeClock;
use crate::base::failure::Failure;
use crate::base::ids::Life;
use crate::base::mode::{Mode, mode, set_mode};
use crate::base::unwinding::{Dying, OnDrop};
use crate::world::World;

thread_local! {
    static CURRENT: RefCell<Option<RealThread>> = const { RefCell::new(None) };
    /// The number of lock observers that this thread is running at present.
    static OBSERVING: Cell<u32> = const { Cell::new(0) };
    /// How many selected operations the thread has yet to finish.
    static FINISHING: Cell<u32> = const { Cell::new(0) };
}

#[derive(Clone)]
pub(crate) struct RealThread {
    pub(crate) world: Arc<World>,
    pub(crate) life: Option<Life>,
    pub(super) shared: Arc<Shared>,
    pub(super) control: Arc<ThreadControl>,
    pub(super) parker: Parker,
}

/// What the threads of one real world share besides the world.
pub(super) struct Shared {
    /// The controls of each life, and of the threads that belong to no node. None when the run is over.
    control: Mutex<Option<BTreeMap<Option<Life>, Arc<ThreadControl>>>>,
    pub(super) threads: AtomicUsize,
}

/// A channel that carries nothing. It is disconnected when something happens.
type Ends = (Sender<()>, Receiver<()>);

/// The channels that cancel or pause the threads of one life.
pub(super) struct ThreadControl {
    /// The sender that is dropped to cancel the threads.
    alive: Mutex<Option<Sender<()>>>,
    /// The receiver that is disconnected when the threads are cancelled.
    cancelled: Receiver<()>,
    is_gate_shut: AtomicBool,
    /// While the node is paused, a channel that is disconnected when the node is resumed.
    gate: Mutex<Option<Ends>>,
}

impl ThreadControl {
    fn new() -> Self {
        let (alive, cancelled) = crossbeam_channel::bounded(0);
        Self { alive: Mutex::new(Some(alive)), cancelled, is_gate_shut: AtomicBool::default(), gate: Mutex::default() }
    }

    fn cancel(&self) {
        let alive = self.alive.lock().take();
        drop(alive);
    }

    fn shut_gate(&self) {
        let mut gate = self.gate.lock();
        gate.get_or_insert_with(|| crossbeam_channel::bounded(0));
        self.is_gate_shut.store(true, Ordering::SeqCst);
    }

    fn open_gate(&self) {
        let mut gate = self.gate.lock();
        self.is_gate_shut.store(false, Ordering::SeqCst);
        let opened = gate.take();
        drop(gate);
        drop(opened); // Lets the threads that wait here go on.
    }

    /// Waits until the node is resumed, or the thread is cancelled.
    fn pass_gate(&self) {
        loop {
            let Some(opened) = self.gate.lock().as_ref().map(|(_, opened)| opened.clone()) else { return };
            crossbeam_channel::select_biased! {
                recv(self.cancelled) -> _ => return,
                recv(opened) -> _ => {}
            }
        }
    }
}

impl RealThread {
    pub(crate) fn is_dead(&self) -> bool {
        self.control.cancelled.try_recv() == Err(TryRecvError::Disconnected)
    }

    /// The clock of the thread's node, if some node's clock goes wrong.
    fn own_clock(&self) -> Option<NodeClock> {
        if !self.world.own_clocks.load(Ordering::SeqCst) {
            return None;
        }
        self.life.map(|life| self.world.nodes.lock().clock(life.node))
    }
}

/// Runs `f` on the state of the calling thread. Returns None outside of real worlds.
pub(crate) fn with<R>(f: impl FnOnce(&RealThread) -> R) -> Option<R> {
    // The destructor of another thread-local may call this when `CURRENT` is gone.
    (mode() == Mode::Real).then(|| CURRENT.with_borrow(|current| current.as_ref().map(f)))?
}

/// Blocks the calling thread while its node is paused, and ends it if its node has crashed or its run is over.
///
/// Does nothing while it unwinds: destructors run to their end.
#[inline]
pub(crate) fn check() {
    if is_paused() {
        stay_while_paused();
    }
    check_alive();
}

/// Ends the calling thread if its node has crashed or its run is over. Does not wait while the node is paused.
#[inline]
pub(crate) fn check_alive() {
    if is_dead() {
        die();
    }
}

/// True if the calling thread's node has crashed, or its run is over.
pub(crate) fn is_dead() -> bool {
    with(RealThread::is_dead) == Some(true)
}

/// True if the calling thread must not go on at present: its node is paused. Its
/// observers run to their end first, since threads of other nodes may be waiting
/// for the same listener.
#[inline]
pub(crate) fn is_paused() -> bool {
    let is_held_back = |thread: &RealThread| thread.control.is_gate_shut.load(Ordering::SeqCst) && !thread.is_dead();
    with(is_held_back) == Some(true) && OBSERVING.get() == 0 && FINISHING.get() == 0
}

#[cold]
pub(super) fn stay_while_paused() {
    if let Some(control) = with(|thread| Arc::clone(&thread.control)) {
        control.pass_gate();
    }
}

/// Passes the result of a wait through, after blocking for as long as the thread's node is paused.
pub(crate) fn stay<R>(result: R) -> R {
    check();
    result
}

/// Runs an observer of a lock: a pause takes effect after it.
pub(crate) fn observe(observer: impl FnOnce()) {
    OBSERVING.set(OBSERVING.get() + 1);
    let _restore = OnDrop(|| OBSERVING.set(OBSERVING.get() - 1));
    observer();
}

/// What the clock of the calling thread's node shows when the machine's shows
/// `nanos`.
pub(crate) fn clock_reading(nanos: u64) -> u64 {
    with(RealThread::own_clock).flatten().map_or(nanos, |clock| clock.reading(nanos))
}

/// How long the machine takes until the clock of the calling thread's node has
/// counted `duration`.
pub(crate) fn machine_time(duration: Duration) -> Duration {
    with(RealThread::own_clock).flatten().map_or(duration, |clock| clock.world_time(duration))
}

/// A guard that keeps its thread from being ended while a selected operation is half done. The thread at the other end
/// spins until the operation is finished.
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

/// Ends a thread that was cancelled while it waited. Returns only if the thread is unwinding already, so that its
/// destructor stops waiting, or if it has a selected operation to finish first.
pub(crate) fn die() {
    // It unwinds already, or has an operation to finish (see [`Finishing`]).
    if !std::thread::panicking() && FINISHING.get() == 0 {
        std::panic::resume_unwind(Box::new(Dying));
    }
}

/// A channel that is disconnected when the calling thread is cancelled, for a selection.
pub(crate) fn cancellation() -> Receiver<()> {
    with(|thread| thread.control.cancelled.clone()).expect("the caller runs in a real world")
}

/// Records a failure of the calling thread's world and ends its run.
pub(crate) fn fail(failure: Failure) {
    let Some(thread) = CURRENT.with_borrow(Clone::clone) else { return };
    thread.world.fail(failure);
    thread.shared.cancel_all();
}

impl Shared {
    pub(super) fn new() -> Self {
        Self { control: Mutex::new(Some(BTreeMap::new())), threads: AtomicUsize::default() }
    }

    pub(super) fn reins_of(&self, life: Option<Life>) -> Arc<ThreadControl> {
        let mut control = self.control.lock();
        let Some(all) = &mut *control else {
            let control = ThreadControl::new();
            control.cancel(); // The run is over.
            return Arc::new(control);
        };
        Arc::clone(all.entry(life).or_insert_with(|| Arc::new(ThreadControl::new())))
    }

    pub(super) fn cancel_all(&self) {
        let all = self.control.lock().take();
        all.into_iter().flatten().for_each(|(_, control)| control.cancel());
    }
}

/// Kills the threads of `life`. Does not return if the caller is one of them.
pub(crate) fn crash(life: Life) {
    reins_of(life).cancel();
    check();
}

/// Lets the threads of `life` go no further than to their next call into
/// labsim. If the caller is one of them, returns when they are resumed.
pub(crate) fn pause(life: Life) {
    reins_of(life).shut_gate();
    check();
}

pub(crate) fn resume(life: Life) {
    reins_of(life).open_gate();
}

fn reins_of(life: Life) -> Arc<ThreadControl> {
    with(|thread| thread.shared.reins_of(Some(life))).expect("a world has threads")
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
