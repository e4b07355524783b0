//! Simulates nodes: machines that run threads, and can crash and restart.
//!
//! A node has a name, a disk, and links to the other nodes. An *incarnation* of a node lasts from startup until the
//! next crash. Each thread belongs to the incarnation that it was spawned in, and performs no further operations once
//! that incarnation crashes. Its destructors still run, but have no effect on other threads. A restart begins a new
//! incarnation with the data that was synced to disk.
//!
//! On OS threads, a crash takes effect at each thread's next operation (see [`Node::pause`]), and interrupts most
//! blocking labsim calls, though not a wait for a lock or for the end of a thread scope. Until the crash takes effect,
//! the thread's changes to disks and links are ignored.
//!
//! A node can also be *paused*, like a process during a virtual machine migration, and its clock can drift or jump.
//! These faults break leases that assume uninterrupted execution or an accurate clock.
//!
//! Boundary: this module manages incarnations and starts threads. See [`links`](crate::links) for the network and
//! [`disk`](crate::disk) for storage.

use std::borrow::Cow;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::base::execution_mode::{Mode, mode};
use crate::base::ids::{Down, Incarnation};
use crate::base::load;
use crate::base::node_clock::NodeClock;
use crate::disk::Disk;
use crate::sim::{self, Core};
use crate::thread::{self, JoinHandle};
use crate::world::World;
use crate::{dispatch, real, record, time};

pub use crate::base::ids::NodeId;
pub use crate::base::unwinding::Crashed;
pub use crate::dispatch::direct_node_calls::visit;

/// A handle to a simulated machine in the current run. Copies refer to the same machine.
///
/// ```
/// use labsim::{Config, node::Node, simulate, thread, time::Duration};
/// let outcome = simulate(Config::seed(1), || {
///     let server = Node::new("server");
///     let (tx, rx) = labsim::channel::unbounded();
///     server.spawn("worker", move || {
///         thread::sleep(Duration::from_millis(10));
///         let _ = tx.send("done");
///     });
///     server.crash();
///     rx.recv() // The crash killed the worker, which dropped the sender.
/// });
/// assert!(outcome.result.unwrap().is_err());
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Node {
    id: NodeId,
}

impl Node {
    /// Adds a node to the current run. The new node is up and has an empty disk.
    ///
    /// # Panics
    ///
    /// Panics if called outside `simulate` or `run_real`.
    #[track_caller]
    pub fn new(name: impl Into<Arc<str>>) -> Self {
        let name = name.into();
        let id = dispatch::on_world(|world| world.nodes.lock().add(name));
        Self { id }
    }

    /// Returns the node that the calling thread belongs to, if any.
    pub fn current() -> Option<Self> {
        dispatch::direct_node_calls::acting_incarnation()
            .ok()
            .flatten()
            .map(|incarnation| Self { id: incarnation.node })
    }

    /// Runs `call` on the calling thread as if that thread belonged to this node, so a test can call a server's code
    /// directly. Threads that `call` spawns belong to the node and die with it, and [`current`](Self::current) returns
    /// the node. As in [`visit`], the calling thread survives a crash of the node, but the threads that it spawns after
    /// the crash never run. The calling thread keeps its own clock and random stream, and continues to run if the node
    /// is paused. This method never switches threads by itself.
    ///
    /// ```
    /// use labsim::{Config, node::Node, simulate, thread};
    /// simulate(Config::seed(1), || {
    ///     let server = Node::new("server");
    ///     let worker = server.visit(|| thread::spawn("worker", Node::current)).unwrap();
    ///     assert_eq!(worker.join().unwrap(), Some(server));
    ///     assert_eq!(Node::current(), None);
    /// }).result.unwrap();
    /// ```
    ///
    /// # Errors
    ///
    /// Returns an error if the node is down, and whenever [`visit`] would.
    #[track_caller]
    pub fn visit<T>(self, call: impl FnOnce() -> T) -> Result<T, Crashed> {
        dispatch::direct_node_calls::visit_host(self.current_incarnation().ok().flatten().ok_or(Crashed)?, false, call)
    }

    /// Like [`visit`](Self::visit), but for code that may depend on the node's other threads, such as a method that
    /// sends a request to an event loop. If the node crashes, those threads will never respond. In that case, `call` is
    /// aborted at its current or next wait on a channel, condition variable or timer, and a panic in `call` does not
    /// fail the run.
    ///
    /// On OS threads, a wait is interrupted only if the crash disconnects the channel that it is waiting on.
    ///
    /// ```
    /// use labsim::{Config, channel, node::{Crashed, Node}, simulate};
    /// simulate(Config::seed(1), || {
    ///     let server = Node::new("server");
    ///     let (_reply_tx, reply_rx) = channel::bounded::<u64>(1);
    ///     server.spawn("loop", move || server.crash());
    ///     assert_eq!(server.visit_while_up(|| reply_rx.recv().unwrap()), Err(Crashed));
    /// }).result.unwrap();
    /// ```
    ///
    /// # Errors
    ///
    /// Returns an error if `call` was aborted by a crash, and whenever [`visit`](Self::visit) would.
    #[track_caller]
    pub fn visit_while_up<T>(self, call: impl FnOnce() -> T) -> Result<T, Crashed> {
        dispatch::direct_node_calls::visit_host(self.current_incarnation().ok().flatten().ok_or(Crashed)?, true, call)
    }

    /// Returns the node's id.
    pub fn id(self) -> NodeId {
        self.id
    }

    /// Returns the first node in the current run with the given name.
    #[track_caller]
    pub fn named(name: &str) -> Option<Self> {
        let count = dispatch::on_world(|world| world.nodes.lock().nodes.len());
        (0..).take(count).map(|id| Self { id: NodeId(id) }).find(|node| *node.name() == *name)
    }

    /// Returns the node's name.
    #[track_caller]
    pub fn name(self) -> Arc<str> {
        dispatch::on_world(|world| world.nodes.lock().name(self.id))
    }

    /// Returns true if the node is up: it has never crashed, or has been restarted since its last crash.
    #[track_caller]
    pub fn is_up(self) -> bool {
        dispatch::begin_operation(std::panic::Location::caller());
        dispatch::on_world(|world| world.nodes.lock().get(self.id).up)
    }

    /// Returns the number of times that the node has been restarted.
    ///
    /// If two calls return the same number, the node did not restart between them.
    #[track_caller]
    pub fn incarnation(self) -> u32 {
        dispatch::begin_operation(std::panic::Location::caller());
        dispatch::on_world(|world| world.nodes.lock().get(self.id).incarnation)
    }

    /// Returns true if the node is up and has been restarted exactly `incarnation` times. This method never switches
    /// threads, so a loop that does nothing but poll it will spin forever.
    #[track_caller]
    pub fn is_in_incarnation(self, incarnation: u32) -> bool {
        dispatch::on_world(|world| world.is_current(Incarnation { node: self.id, number: incarnation }))
    }

    /// Starts a thread on the node. The thread dies when the node crashes.
    ///
    /// If the node is down the thread never starts, and joining it returns an error.
    #[track_caller]
    pub fn spawn<T: Send + 'static>(
        self,
        name: impl Into<Cow<'static, str>>,
        body: impl FnOnce() -> T + Send + 'static,
    ) -> JoinHandle<T> {
        self.spawn_after(Duration::ZERO, name, body)
    }

    /// Starts a thread on the node that begins to run after `delay`. Use it to model a message in flight: the thread
    /// dies if the receiving node crashes, and no thread has to sleep.
    #[track_caller]
    pub fn spawn_after<T: Send + 'static>(
        self,
        delay: Duration,
        name: impl Into<Cow<'static, str>>,
        body: impl FnOnce() -> T + Send + 'static,
    ) -> JoinHandle<T> {
        thread::Builder::named(name)
            .start(self.current_incarnation(), delay, std::panic::Location::caller(), body)
            .expect(load::REFUSED)
    }

    /// A cheaper [`spawn_after`](Self::spawn_after) for a thread that is never joined. labrpc starts such a thread for
    /// each request.
    #[doc(hidden)]
    #[track_caller]
    pub fn spawn_detached_after(self, delay: Duration, name: &'static str, body: impl FnOnce() + Send + 'static) {
        thread::start_detached(name.into(), self.current_incarnation(), delay, body);
    }

    /// Delays the start of each new thread on the node by a random time from `range`. `a..a` is a fixed delay of `a`,
    /// and `Duration::ZERO..Duration::ZERO` turns the delay off. The delay reveals code that relies on threads starting
    /// in order.
    #[track_caller]
    pub fn set_start_delay(self, range: Range<Duration>) {
        if dispatch::is_dying() {
            return;
        }
        dispatch::on_world(|world| world.nodes.lock().get_mut(self.id).start_delay = range);
    }

    /// Crashes the node. Does nothing if it is down.
    ///
    /// Once this returns, the node's threads perform no further operations, and its unsynced writes are lost. If the
    /// calling thread belongs to the node, this method does not return.
    #[track_caller]
    pub fn crash(self) {
        let take_down = |world: &World| {
            // Mark the node as down before discarding unsynced data, so that any later write is rejected.
            let incarnation = world.nodes.lock().take_down(self.id);
            if let Some(disk) = world.disks.lock().get_mut(&self.id) {
                disk.lose_unsynced();
            }
            incarnation
        };
        self.change("crash", take_down, Core::crash, real::crash);
    }

    /// Implements `crash`, `pause` and `resume`, and records an event of the given `kind`. `change` updates the node's
    /// state and returns the affected incarnation, if any. Then `simulated` (in a simulation) or `real` (on OS threads)
    /// kills, pauses or resumes that incarnation's threads.
    #[track_caller]
    fn change(
        self,
        kind: &'static str,
        change: impl FnOnce(&World) -> Option<Incarnation>,
        simulated: impl FnOnce(&Core, Incarnation),
        real: fn(Incarnation),
    ) {
        dispatch::check();
        if dispatch::is_dying() {
            return; // A thread that is being killed must not affect other threads.
        }
        let Some(incarnation) = dispatch::on_world(change) else { return };
        record::machine(kind, self.id);
        match mode() {
            Mode::Simulated => sim::with(|core| simulated(core, incarnation)),
            Mode::Real | Mode::Outside => real(incarnation),
        }
    }

    /// Restarts a crashed node. The node starts with no threads, and its disk contains the data that was synced before
    /// the crash.
    ///
    /// # Panics
    ///
    /// Panics if the node is up: crash it first.
    #[track_caller]
    pub fn restart(self) {
        dispatch::check();
        if dispatch::is_dying() {
            return; // A thread that is being killed must not affect other threads.
        }
        let was_up = dispatch::on_world(|world| world.nodes.lock().get_mut(self.id).begin_incarnation());
        assert!(!was_up, "cannot restart {self} while it is up; crash it first");
        record::machine("restart", self.id);
    }

    /// Pauses the node, as if the operating system had stopped the process. Does nothing if it is
    /// paused or down.
    ///
    /// Once this returns, the node's threads perform no operations until [`resume`](Self::resume) is called. Timers
    /// still expire and wakeups still arrive, but the threads do not notice until they resume. They keep any locks that
    /// they hold, and a notification sent to one of them is not passed on to another thread. Threads spawned on a
    /// paused node start when it resumes. The node's links, disk and clock are unaffected.
    ///
    /// If the calling thread belongs to the node, this method blocks until the node is resumed. If it is called from a
    /// lock's observer, the thread pauses as soon as the lock is released.
    ///
    /// On OS threads, a pause takes effect when a thread wakes up from a blocking labsim call or starts an operation,
    /// such as locking, using a channel, writing to disk or reading the clock. Reading the disk, drawing a random
    /// number and accessing link settings are not operations.
    ///
    /// ```
    /// use labsim::{Config, node::Node, simulate, thread, time::{Duration, Instant}};
    /// let outcome = simulate(Config::seed(1), || {
    ///     let server = Node::new("server");
    ///     let nap = server.spawn("nap", || {
    ///         let begun = Instant::now();
    ///         thread::sleep(Duration::from_secs(1));
    ///         begun.elapsed()
    ///     });
    ///     thread::sleep(Duration::from_millis(500));
    ///     server.pause();
    ///     thread::sleep(Duration::from_secs(9));
    ///     server.resume();
    ///     nap.join().unwrap()
    /// });
    /// assert_eq!(outcome.result.unwrap().as_millis(), 9_500);
    /// ```
    #[track_caller]
    pub fn pause(self) {
        let place = std::panic::Location::caller();
        let pause = |world: &World| world.nodes.lock().change_paused(self.id, true);
        self.change("pause", pause, |core, incarnation| core.pause(incarnation, place), real::pause);
    }

    /// Resumes the threads of a paused node. Does nothing if the node is not paused. A crash also ends a pause.
    #[track_caller]
    pub fn resume(self) {
        let resume = |world: &World| world.nodes.lock().change_paused(self.id, false);
        self.change("resume", resume, Core::resume, real::resume);
    }

    /// Returns true if the node has been [paused](Self::pause), and has not [resumed](Self::resume) or crashed since.
    #[track_caller]
    pub fn is_paused(self) -> bool {
        dispatch::begin_operation(std::panic::Location::caller());
        dispatch::on_world(|world| world.nodes.lock().get(self.id).paused)
    }

    /// Makes the node's clock run fast by `rate_ppm` parts per million, or slow if the value is negative. The initial
    /// value is 0.
    ///
    /// The node's threads use this clock for [`Instant::now`](crate::time::Instant::now), and for all sleeps, timeouts
    /// and deadlines, including those already in progress. The clock continues from its current reading, and keeps
    /// running through pauses, crashes and restarts.
    ///
    /// Everything else uses the run's global clock: links, disks, notes, limits,
    /// [`Outcome::elapsed`](crate::Outcome::elapsed), and threads that do not belong to a node. On OS threads, waits
    /// that are already in progress are not affected.
    ///
    /// ```
    /// use labsim::{Config, node::Node, simulate, thread, time::Duration};
    /// let outcome = simulate(Config::seed(1), || {
    ///     let fast = Node::new("fast");
    ///     fast.set_clock_rate(250_000); // This clock counts five seconds for every four that pass.
    ///     fast.spawn("sleeper", || thread::sleep(Duration::from_secs(5))).join().unwrap();
    /// });
    /// assert_eq!(outcome.elapsed.as_secs(), 4);
    /// ```
    ///
    /// # Panics
    ///
    /// Panics if `rate_ppm` is outside `-900_000..=900_000`. The limit ensures that a clock never stops or runs
    /// backward.
    #[track_caller]
    pub fn set_clock_rate(self, rate_ppm: i32) {
        let max = NodeClock::RATE_PPM_MAX;
        assert!(
            (-max..=max).contains(&rate_ppm),
            "a clock drift of {rate_ppm} ppm is out of range; the maximum is {max} in either direction"
        );
        self.change_clock(|clock, now| clock.with_rate(now, rate_ppm));
    }

    /// Makes the node's clock jump forward by `ahead`. The timeouts of its threads expire that much earlier.
    ///
    /// A clock cannot be set back, because a running machine's clock is monotonic. To make one node lag behind, advance
    /// the clocks of all the others.
    ///
    /// ```
    /// use labsim::{Config, node::Node, simulate, time::{Duration, Instant}};
    /// let outcome = simulate(Config::seed(1), || {
    ///     let ahead = Node::new("ahead");
    ///     ahead.advance_clock(Duration::from_secs(60));
    ///     ahead.spawn("reader", Instant::now).join().unwrap() - Instant::now()
    /// });
    /// assert!(outcome.result.unwrap() > Duration::from_secs(59));
    /// ```
    ///
    /// # Panics
    ///
    /// Panics if the clock's reading would exceed 584 years.
    #[track_caller]
    pub fn advance_clock(self, ahead: Duration) {
        self.change_clock(|clock, now| {
            clock.advanced_by(now, ahead).expect("clock overflow: the maximum time is 584 years")
        });
    }

    #[track_caller]
    fn change_clock(self, change: impl FnOnce(NodeClock, u64) -> NodeClock) {
        dispatch::check();
        if dispatch::is_dying() {
            return; // A thread that is being killed must not affect other threads.
        }
        let now = dispatch::in_simulation(Core::now).unwrap_or_else(time::machine_nanos);
        let (former, clock) = dispatch::on_world(|world| {
            let mut nodes = world.nodes.lock();
            let node = nodes.get_mut(self.id);
            let former = node.clock;
            node.clock = change(former, now);
            world.own_clocks.store(true, Ordering::SeqCst);
            (former, node.clock)
        });
        dispatch::in_simulation(|core| core.clock_changed(self.id, former, clock));
    }

    /// Returns a handle to the node's disk, which is valid until the node crashes.
    ///
    /// # Panics
    ///
    /// Panics if the node is down.
    #[track_caller]
    pub fn disk(self) -> Disk {
        if mode() == Mode::Real {
            real::check(); // If the caller's node has crashed, terminate the thread instead of panicking below.
        }
        let incarnation = self.current_incarnation();
        let incarnation =
            incarnation.unwrap_or_else(|_| panic!("cannot access the disk of a node that is down; restart it first"));
        Disk::of(incarnation.expect("a node has lives"))
    }

    #[track_caller]
    fn current_incarnation(self) -> Result<Option<Incarnation>, Down> {
        dispatch::on_world(|world| world.nodes.lock().incarnation(self.id)).map(Some).ok_or(Down)
    }
}

impl fmt::Display for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match dispatch::with_world(|world| world.nodes.lock().name(self.id)) {
            Some(name) => f.write_str(&name),
            None => write!(f, "node {}", self.id.0),
        }
    }
}
