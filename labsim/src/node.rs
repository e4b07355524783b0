//! Simulates nodes: machines that run threads, and can crash and restart.
//!
//! A node has a name, a disk, and links to the other nodes. A *life* of a node is the time from a start to the next
//! crash. Threads belong to the life in which they were spawned, and die with it: no thread of a crashed node takes
//! another step. Their destructors run, but have no effect on other threads. A restart begins the next life, with what
//! the disk has kept.
//!
//! On OS threads a crash takes effect at the thread's next call into labsim, and wakes the thread
//! if it waits in one. Until then its effects on disk and links are void.
//!
//! A node can also be *paused*, as a process is when its virtual machine moves to
//! another host, and its clock can go wrong. A lease that relies on running without
//! a pause, or on a correct clock, breaks here.
//!
//! Boundary: knows lives and thread start. What connects nodes is in
//! [`links`](crate::links), what they store is in [`disk`](crate::disk).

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

/// A handle to a simulated machine of the current run. Copies name the same machine.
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
///     rx.recv() // The worker died, and its end of the channel with it.
/// });
/// assert!(outcome.result.unwrap().is_err());
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Node {
    id: NodeId,
}

impl Node {
    /// Adds a node to the current run. It is up, and has an empty disk.
    ///
    /// # Panics
    ///
    /// Panics outside of `simulate` and `run_real`.
    #[track_caller]
    pub fn new(name: impl Into<Arc<str>>) -> Self {
        let name = name.into();
        let id = dispatch::on_world(|world| world.nodes.lock().add(name));
        Self { id }
    }

    /// The machine that the calling thread belongs to, if any.
    pub fn current() -> Option<Self> {
        dispatch::direct_node_calls::acting_incarnation()
            .ok()
            .flatten()
            .map(|incarnation| Self { id: incarnation.node })
    }

    /// Runs `call` on the calling thread as if that thread belonged to this node, so a test can call a server's code
    /// directly. Threads that `call` spawns belong to the node and die with it, and [`current`](Self::current) returns
    /// the node. As in [`visit`], the calling thread survives a crash of the node, but the threads that it spawns after
    /// the crash never run. This method never switches threads by itself.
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
    /// If the node is down, and in the cases of [`visit`].
    #[track_caller]
    pub fn visit<T>(self, call: impl FnOnce() -> T) -> Result<T, Crashed> {
        dispatch::direct_node_calls::visit_host(self.current_incarnation().ok().flatten().ok_or(Crashed)?, false, call)
    }

    /// Runs `call` as [`visit`](Self::visit) does, for code that may need the node's other threads, such as a method that
    /// asks an event loop through a channel. If the node crashes, those threads never answer. So `call` then ends at its
    /// present or next wait for a channel, a condition or a time, and a panic in it does not fail the run.
    ///
    /// On OS threads a wait is not ended, unless the crash closes its channel.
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
    /// If `call` has ended in this way, and in the cases of [`visit`](Self::visit).
    #[track_caller]
    pub fn visit_while_up<T>(self, call: impl FnOnce() -> T) -> Result<T, Crashed> {
        dispatch::direct_node_calls::visit_host(self.current_incarnation().ok().flatten().ok_or(Crashed)?, true, call)
    }

    /// The node's number.
    pub fn id(self) -> NodeId {
        self.id
    }

    /// Returns the first node of the current run that has this name.
    #[track_caller]
    pub fn named(name: &str) -> Option<Self> {
        let count = dispatch::on_world(|world| world.nodes.lock().nodes.len());
        (0..).take(count).map(|id| Self { id: NodeId(id) }).find(|node| *node.name() == *name)
    }

    /// The node's name.
    #[track_caller]
    pub fn name(self) -> Arc<str> {
        dispatch::on_world(|world| world.nodes.lock().name(self.id))
    }

    /// True until the node crashes, and again once it is restarted.
    #[track_caller]
    pub fn is_up(self) -> bool {
        dispatch::begin_operation(std::panic::Location::caller());
        dispatch::on_world(|world| world.nodes.lock().get(self.id).up)
    }

    /// How often the node has been restarted.
    ///
    /// Two readings that agree prove that it did not restart between them.
    #[track_caller]
    pub fn incarnation(self) -> u32 {
        dispatch::begin_operation(std::panic::Location::caller());
        dispatch::on_world(|world| world.nodes.lock().get(self.id).incarnation)
    }

    /// True if the node is up and has been restarted exactly `incarnation` times. The call never switches threads, so a loop
    /// that polls only this never ends.
    #[track_caller]
    pub fn is_in_incarnation(self, incarnation: u32) -> bool {
        dispatch::on_world(|world| world.is_current(Incarnation { node: self.id, number: incarnation }))
    }

    /// The former name of [`incarnation`](Self::incarnation).
    #[doc(hidden)]
    #[track_caller]
    pub fn life(self) -> u32 {
        self.incarnation()
    }

    /// The former name of [`is_in_incarnation`](Self::is_in_incarnation).
    #[doc(hidden)]
    #[track_caller]
    pub fn is_in_life(self, incarnation: u32) -> bool {
        self.is_in_incarnation(incarnation)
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
            .start(self.current_incarnation(), delay, std::panic::Location::caller(), thread::boxed(body))
            .expect(load::REFUSED)
    }

    /// Delays the start of each new thread on the node by a random time from `range`. An empty range turns the delay
    /// off. The delay reveals code that relies on threads starting in order.
    #[track_caller]
    pub fn set_start_delay(self, range: Range<Duration>) {
        if dispatch::is_dying() {
            return;
        }
        dispatch::on_world(|world| world.nodes.lock().get_mut(self.id).start_delay = range);
    }

    /// Crashes the node. Does nothing if it is down.
    ///
    /// When this returns, none of its threads will take another step, and what
    /// was not synced to its disk is gone. Does not return if the caller is one
    /// of its own threads.
    #[track_caller]
    pub fn crash(self) {
        let take_down = |world: &World| {
            // Down first: a write that comes too late finds its life over.
            let incarnation = world.nodes.lock().take_down(self.id);
            if let Some(disk) = world.disks.lock().get_mut(&self.id) {
                disk.lose_unsynced();
            }
            incarnation
        };
        self.change("crash", take_down, Core::crash, real::crash);
    }

    /// The shared implementation of `crash`, `pause` and `resume`, which it records as an event named `kind`. `change`
    /// updates the node's state, and returns the affected incarnation, if any. Then `simulated` (in a simulation) or
    /// `real` (on OS threads) kills, pauses or resumes that incarnation's threads.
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
            return; // A dying thread has no effect on others.
        }
        let Some(incarnation) = dispatch::on_world(change) else { return };
        record::machine(kind, self.id);
        match mode() {
            Mode::Simulated => sim::with(|core| simulated(core, incarnation)),
            Mode::Real | Mode::Outside => real(incarnation),
        }
    }

    /// Restarts a crashed node. It begins with no threads, and with what its disk has kept.
    ///
    /// # Panics
    ///
    /// Panics if the node is up: crash it first.
    #[track_caller]
    pub fn restart(self) {
        dispatch::check();
        if dispatch::is_dying() {
            return; // A dying thread has no effect on others.
        }
        let was_up = dispatch::on_world(|world| world.nodes.lock().get_mut(self.id).begin_incarnation());
        assert!(!was_up, "cannot restart {self} while it is up; crash it first");
        record::machine("restart", self.id);
    }

    /// Pauses the node, as if the operating system had stopped the process. Does nothing if it is
    /// paused or down.
    ///
    /// When this returns, none of its threads will take another step until [`resume`](Self::resume). Meanwhile its
    /// timers come due and wake-ups arrive, but its threads notice only when they go on. A lock that they hold stays
    /// taken, and a notification that one of them has received is not passed to others. Threads that are started on the
    /// node begin when it is resumed. Links, disk and clock are untouched. If the caller is one of its threads, this
    /// returns when the node is resumed; an observer of a lock is paused as soon as the lock is released.
    ///
    /// On OS threads a pause takes effect at each thread's next call into labsim, or where that
    /// returns from a wait.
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

    /// Lets the threads of a paused node go on. Does nothing if it is not
    /// paused. A crash ends a pause, too.
    #[track_caller]
    pub fn resume(self) {
        let resume = |world: &World| world.nodes.lock().change_paused(self.id, false);
        self.change("resume", resume, Core::resume, real::resume);
    }

    /// True from [`pause`](Self::pause) until [`resume`](Self::resume) or a crash.
    #[track_caller]
    pub fn is_paused(self) -> bool {
        dispatch::begin_operation(std::panic::Location::caller());
        dispatch::on_world(|world| world.nodes.lock().get(self.id).paused)
    }

    /// Makes the node's clock run faster by `rate_ppm` parts per million from now on, or slower if the number is
    /// negative. A new node has the rate 0.
    ///
    /// On the node's threads [`Instant::now`](crate::time::Instant::now) reads this clock, and
    /// sleeps, time-outs and deadlines go by it, those that are under way included. It continues
    /// from what it shows, and runs on through pauses, crashes and restarts.
    ///
    /// All else goes by the world's time: links, disks, notes, limits,
    /// [`Outcome::elapsed`](crate::Outcome::elapsed), and threads without a node. On OS threads a
    /// wait that is under way keeps its end.
    ///
    /// ```
    /// use labsim::{Config, node::Node, simulate, thread, time::Duration};
    /// let outcome = simulate(Config::seed(1), || {
    ///     let hasty = Node::new("hasty");
    ///     hasty.set_clock_rate(250_000); // Four seconds seem five to it.
    ///     hasty.spawn("sleeper", || thread::sleep(Duration::from_secs(5))).join().unwrap();
    /// });
    /// assert_eq!(outcome.elapsed.as_secs(), 4);
    /// ```
    ///
    /// # Panics
    ///
    /// If the rate is beyond 900,000 either way: a clock that stands still or
    /// runs back is not a clock.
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
    /// There is no way to put a clock back, since the clock of a running machine is monotonic. To have one node behind
    /// the others, put the other clocks forward.
    ///
    /// ```
    /// use labsim::{Config, node::Node, simulate, time::{Duration, Instant}};
    /// let outcome = simulate(Config::seed(1), || {
    ///     let ahead = Node::new("ahead");
    ///     ahead.put_clock_forward(Duration::from_secs(60));
    ///     ahead.spawn("reader", Instant::now).join().unwrap() - Instant::now()
    /// });
    /// assert!(outcome.result.unwrap() > Duration::from_secs(59));
    /// ```
    ///
    /// # Panics
    ///
    /// If the clock would show more than 584 years.
    #[track_caller]
    pub fn put_clock_forward(self, ahead: Duration) {
        self.change_clock(|clock, now| {
            clock.put_forward(now, ahead).expect("clock overflow: the maximum time is 584 years")
        });
    }

    #[track_caller]
    fn change_clock(self, change: impl FnOnce(NodeClock, u64) -> NodeClock) {
        dispatch::check();
        if dispatch::is_dying() {
            return; // A dying thread has no effect on others.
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
    /// If the node is down.
    #[track_caller]
    pub fn disk(self) -> Disk {
        if mode() == Mode::Real {
            real::check(); // A thread that died with the node has no disk to ask for.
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
