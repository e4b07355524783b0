//! Implements scoped threads, which may borrow from the thread that spawned them.
//!
//! A scope ends when all of its threads have, so what they borrow outlives them. The compiler
//! cannot see that: a thread's body must own all it uses. Here one unsafe line erases the body's
//! lifetime, and everything else in the file makes sure that this is sound.
//!
//! The proof rests on a count. `Data::running` is the number of bodies that exist, begun or not. It
//! goes down when a body and all that it owned is dropped, and whatever happens to the thread of
//! the scope, its frame stays until the count is 0.
//!
//! How threads start, end and die is in `start.rs` and below.

use std::any::Any;
use std::borrow::Cow;
use std::io;
use std::marker::PhantomData;
use std::panic::{AssertUnwindSafe, Location, RefUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

use super::identity::{Handle, Named, Thread, Unnamed};
use super::start::{Builder, JoinHandle, Result, run_body};
use crate::base::execution_mode::{Mode, mode};
use crate::base::ids::{CallSite, Incarnation};
use crate::base::load;
use crate::base::unwinding::{Dying, OnDrop};
use crate::sim::{self, Owner, ThreadKey};
use crate::sync::opaque;
use crate::{dispatch, real};

/// Runs `body`, which may spawn threads that borrow what the caller owns, and
/// waits for all of them, as `std::thread::scope`.
///
/// ```
/// use labsim::{Config, simulate, thread};
/// let outcome = simulate(Config::seed(1), || {
///     let log = vec![1, 2, 3, 4];
///     let (early, late) = log.split_at(2);
///     thread::scope(|scope| {
///         let early = scope.spawn("early", || early.iter().sum::<i32>());
///         let late = scope.spawn("late", || late.iter().sum::<i32>());
///         (early.join().unwrap(), late.join().unwrap())
///     })
/// });
/// assert_eq!(outcome.result.unwrap(), (3, 7));
/// ```
///
/// The scope's threads belong to the caller's node and die with it. On OS threads
/// a crash takes effect at each one's next call into labsim, and the caller's
/// stack stays until they all have noticed.
///
/// # Panics
///
/// If `body` panics, after the threads have ended; or if a thread panicked that was
/// not joined. In a world that fails the run, unless its [`Rules`](crate::Rules) let panics be caught.
///
/// A simulated run is given up if the calling thread must be unwound while one of
/// its threads cannot be: when a destructor of that one needs a lock that the
/// caller holds.
#[track_caller]
pub fn scope<'env, F, T>(body: F) -> T
where
    F: for<'scope> FnOnce(&'scope Scope<'scope, 'env>) -> T,
{
    open_scope(body)
}

#[track_caller]
pub(crate) fn open_scope<'env, N, T>(body: impl for<'scope> FnOnce(&'scope Scope<'scope, 'env, N>) -> T) -> T {
    let place = Location::caller();
    let scope = Scope {
        naming: PhantomData,
        owner: Owner::new(),
        mode: mode(),
        incarnation: dispatch::incarnation(),
        opened_while_dying: dispatch::is_dying(),
        children: Mutex::new(Vec::new()),
        data: Arc::new(Data::default()),
        scope: PhantomData,
        env: PhantomData,
    };
    scope.enter(place);

    let result = catch_unwind(AssertUnwindSafe(|| body(&scope)));
    // Nothing unwinds this frame before all threads have ended, except by a bug of this crate: then
    // the process ends.
    let abort_on_unwind = OnDrop(|| std::process::abort());
    let wait = || scope.wait_for_children(place);
    let end_of_caller = if result.is_err() && scope.mode == Mode::Simulated {
        sim::with(|core| core.holding_panic(wait))
    } else {
        wait()
    };
    scope.assert_all_ended(place);
    abort_on_unwind.cancel();

    if let Err(end) = end_of_caller {
        resume_unwind(end); // Drops `result`.
    }
    // The scope passes their panics on, and a report should show the first one.
    for child in scope.data.panicked.lock().iter().rev() {
        sim::with(|core| core.hand_over_panic(*child));
    }
    match result {
        Err(payload) => resume_unwind(payload),
        Ok(_) if scope.data.has_panicked.load(Ordering::SeqCst) => panic!("a scoped thread panicked"),
        Ok(value) => value,
    }
}

/// A scope for spawning threads that borrow local data. See [`scope`].
pub struct Scope<'scope, 'env: 'scope, N = Named> {
    naming: PhantomData<N>,
    owner: Owner,
    mode: Mode,
    /// The node incarnation of the thread that opened the scope. The scope's threads die with it.
    incarnation: Option<Incarnation>,
    /// Whether the scope was opened by a destructor while its killed thread was being unwound. Threads spawned in such
    /// a scope never start.
    opened_while_dying: bool,
    /// The simulated threads of the scope, oldest first. Finished ones are removed whenever the vector is full.
    children: Mutex<Vec<ThreadKey>>,
    data: Arc<Data>,
    // Invariant in both, as std's: a scope must not pass for a longer or a
    // shorter one.
    scope: PhantomData<&'scope mut &'scope ()>,
    env: PhantomData<&'env mut &'env ()>,
}

/// The state that a scope shares with its threads: how many have not finished, and which have panicked. It holds no
/// borrowed data.
#[derive(Default)]
struct Data {
    /// How many of the scope's threads have not finished, including those that have not started. The scope must not end
    /// before this is 0, since their closures borrow from it.
    running: Mutex<usize>,
    /// Notified when `running` gets to 0. For OS threads only.
    over: Condvar,
    /// Whether a thread of the scope has panicked and was not joined.
    has_panicked: AtomicBool,
    /// The scope's simulated threads that have panicked, earliest panic first.
    panicked: Mutex<Vec<ThreadKey>>,
}

impl<'scope> Scope<'scope, '_> {
    /// Starts a thread of the scope, which ends before the scope does.
    ///
    /// # Panics
    ///
    /// If the calling thread belongs to another simulation or node than the scope.
    #[track_caller]
    pub fn spawn<F, T>(&'scope self, name: impl Into<Cow<'static, str>>, body: F) -> ScopedJoinHandle<'scope, T>
    where
        F: FnOnce() -> T + Send + 'scope,
        T: Send + 'scope,
    {
        Builder::named(name).spawn_scoped(self, body).expect(load::REFUSED)
    }
}

impl<'scope> Scope<'scope, '_, Unnamed> {
    /// Starts a thread of the scope, without a name.
    #[track_caller]
    pub fn spawn<F: FnOnce() -> T + Send + 'scope, T: Send + 'scope>(
        &'scope self,
        body: F,
    ) -> ScopedJoinHandle<'scope, T, Unnamed> {
        Builder::new().spawn_scoped(self, body).expect(load::REFUSED)
    }
}

impl<N> Builder<N> {
    /// Starts the thread in a scope, so that it may borrow from its parent.
    #[track_caller]
    pub fn spawn_scoped<'scope, F: FnOnce() -> T + Send + 'scope, T: Send + 'scope>(
        self,
        scope: &'scope Scope<'scope, '_, N>,
        body: F,
    ) -> io::Result<ScopedJoinHandle<'scope, T, N>> {
        let place = Location::caller();
        scope.enter(place);
        let packet = Arc::new(Packet { result: Mutex::new(None), data: Arc::clone(&scope.data) });
        let theirs = Arc::clone(&packet);
        let running = Running::new(&scope.data);
        let child = Child { body: erase_lifetime(Box::new(move || run_into(theirs, place, body))), running };
        let handle = self.start(Ok(scope.incarnation), Duration::ZERO, place, Box::new(move || child.run()))?;
        if let Handle::Simulated(key) = &handle.thread().handle {
            scope.add_child(*key);
        }
        Ok(ScopedJoinHandle { handle, packet, scope: PhantomData })
    }
}

impl<N> RefUnwindSafe for Scope<'_, '_, N> {}

impl<N> Scope<'_, '_, N> {
    /// Checks that the calling thread may use this scope, and panics if it belongs to another simulation or node. The
    /// first call ties the scope to the caller's simulation.
    #[track_caller]
    fn enter(&self, place: CallSite) {
        match self.mode {
            Mode::Simulated => sim::inside(place, |core| _ = self.owner.in_simulation(core, place)),
            Mode::Real | Mode::Outside => self.owner.outside(),
        }
        let is_at_home = mode() == self.mode && dispatch::incarnation() == self.incarnation;
        assert!(is_at_home, "a thread of another world or node tried to spawn a thread in this scope, at {place}");
    }

    fn add_child(&self, key: ThreadKey) {
        let mut children = self.children.lock();
        if children.len() == children.capacity() {
            sim::with(|core| children.retain(|child| !core.is_finished(*child)));
        }
        children.push(key);
    }

    /// Waits until every thread of the scope has ended. If the caller is killed meanwhile, returns the unwinding's
    /// payload as an error instead of unwinding.
    fn wait_for_children(&self, place: CallSite) -> Result<()> {
        match self.mode {
            Mode::Simulated => self.wait_simulated(place),
            mode => {
                // Nothing cuts this short, not even the end of this thread: OS
                // threads end when they notice that they are dead.
                self.data.over.wait_while(&mut self.data.running.lock(), |running| *running > 0);
                if mode == Mode::Real { catch_unwind(real::check) } else { Ok(()) }
            }
        }
    }

    fn wait_simulated(&self, place: CallSite) -> Result<()> {
        if sim::with(sim::Core::is_dying) {
            if self.opened_while_dying {
                return Ok(());
            }
            // The body was unwound, or has caught the unwinding.
            self.unwind_children(place);
            return Err(Box::new(Dying));
        }
        let waited = catch_unwind(AssertUnwindSafe(|| {
            sim::with(|core| {
                core.point(place);
                // Threads of the scope may spawn more while we wait.
                while let Some(child) = self.last_child() {
                    core.join(child, place);
                    self.forget_child(child);
                }
            });
        }));
        if waited.is_err() {
            self.unwind_children(place);
        }
        waited
    }

    /// Unwinds the threads of the scope that still exist after the thread that opened it was killed, so that none
    /// outlives the data it borrows. Usually none is left, since a crash unwinds the newest threads first.
    fn unwind_children(&self, place: CallSite) {
        let children = self.children.lock().clone();
        sim::with(|core| core.unwind_children(&children, place));
    }

    fn last_child(&self) -> Option<ThreadKey> {
        self.children.lock().last().copied()
    }

    fn forget_child(&self, child: ThreadKey) {
        let mut children = self.children.lock();
        if children.pop_if(|last| *last == child).is_none() {
            children.retain(|other| *other != child); // Others came meanwhile.
        }
    }

    /// Makes sure that no thread of the scope still exists when the scope ends, since its borrows would dangle. If one
    /// does, this fails the simulation and never returns, or aborts the process on OS threads.
    fn assert_all_ended(&self, place: CallSite) {
        if *self.data.running.lock() == 0 {
            return;
        }
        if self.mode == Mode::Simulated {
            sim::with(|core| core.abandon("left a scope whose threads were still running", place));
        }
        std::process::abort(); // On OS threads the wait ends at 0 and not before.
    }
}

/// A scoped thread's closure, with the guard that counts it as running in its scope.
struct Child {
    // The order matters where a body is dropped without having run: fields are
    // dropped in this order, the count last.
    body: Box<dyn FnOnce() + Send>,
    running: Running,
}

impl Child {
    /// Runs a scoped thread's closure, and then counts the thread as finished, which lets the scope end. The count must
    /// drop here, outside of the boxed closure, because the references that a function holds must stay valid until it
    /// returns.
    fn run(self) {
        let Child { body, running } = self;
        body();
        drop(running); // If the body unwinds, `running` is dropped after it too.
    }
}

/// Runs a scoped thread's closure, and stores its return value or panic in `packet` for `join`. If the join handle is
/// already gone, the result is dropped here.
fn run_into<T>(packet: Arc<Packet<T>>, place: CallSite, body: impl FnOnce() -> T) {
    let result = run_body(place, body);
    if result.is_err() {
        packet.data.panicked.lock().extend(dispatch::in_simulation(sim::Core::current_key));
    }
    *packet.result.lock() = Some(result);
}

/// A guard that counts one scoped thread's closure in `Data::running` until it is dropped.
struct Running(Arc<Data>);

impl Running {
    fn new(data: &Arc<Data>) -> Self {
        *data.running.lock() += 1;
        Self(Arc::clone(data))
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let mut running = self.0.running.lock();
        *running -= 1;
        if *running == 0 {
            self.0.over.notify_all();
        }
    }
}

/// Where a thread leaves its result for the one that joins it.
struct Packet<T> {
    result: Mutex<Option<Result<T>>>,
    data: Arc<Data>,
}

impl<T> Drop for Packet<T> {
    fn drop(&mut self) {
        // The thread was not joined. Dying with its node is not a panic.
        if let Some(Err(payload)) = self.result.get_mut()
            && !payload.is::<Dying>()
        {
            self.data.has_panicked.store(true, Ordering::SeqCst);
        }
    }
}

/// Casts a scoped thread's closure to `'static`, so that it can be spawned like an ordinary one. This is sound because
/// the scope does not return before the closure is gone.
fn erase_lifetime<'scope>(body: Box<dyn FnOnce() + Send + 'scope>) -> Box<dyn FnOnce() + Send> {
    // SAFETY: the two types differ in nothing but the lifetime. What `body` borrows is alive for
    // `'scope`, which lasts at least until `scope` returns or is unwound, because `body` in there
    // is handed a `&'scope Scope` that points into that frame. So it is enough that no frame of
    // `scope` goes while a body exists. Each body lies in a `Child` with a `Running`, which goes after
    // it: at the end of `Child::run`, when every call that had the closure or its result has
    // returned, or as the last field if the body never ran.
    // `scope` leaves its frame at four lines, all below `assert_all_ended`,
    // which returns only if no `Running` exists; and none can be made after that, since `spawn`
    // takes a `&'scope Scope`, and only the scope's body, which has returned, and the bodies that
    // are gone could have one. It remains to be shown that nothing leaves the frame earlier
    // (`abort_on_unwind` makes sure), and that all bodies do go. Case by case:
    //
    // - Normal end: `wait_for_children` joins them (simulated), or waits for the
    //   count (OS threads). The handles that are left own at most a result, and
    //   cannot get out of `'scope`.
    // - Panic in the scope's body: caught, and thrown again below the check.
    //   If that has failed a simulated run, see its end, below.
    // - Panic in a child: caught in `run_into`. One from the destructor of its
    //   result unwinds `Child::run`, and drops `running` on its way.
    // - A spawn that fails (no memory for a stack, too many threads, the
    //   operating system refuses) drops the body, and `Running` with it, before it
    //   returns or throws. So does one that never starts, since its life is over
    //   or the caller is dying: `start` drops the body before it returns.
    // - A thread that is killed before its first step drops the body unrun, on
    //   its own stack, like any thread that is unwound.
    // - Crash of the node, simulated: all of the scope's threads are in the life
    //   of the one that opened it, so parent and children die together.
    //   Unwinding goes from the youngest to the oldest, and a child is younger
    //   than its parent. Then the parent's stack throws, out of the scope's body
    //   or out of our own wait; both are caught, and all children are found gone.
    // - The same, out of turn: a destructor of a third thread needs a lock that
    //   the parent holds, and the parent is unwound first. `unwind_children` then
    //   empties the stacks of its children, nested. If one of them is the thread
    //   that is being unwound beneath us, it cannot be finished, as it waits for
    //   us: `abandon` ends the run from there, and parks this OS thread for ever.
    //   Parent and child are fibers of this one OS thread, so neither of them
    //   runs again, and neither stack is ever freed.
    // - End of the run: `tear_down` marks every thread as dead, and goes as in a
    //   crash. Without a `tear_down`, all fibers are leaked as they are,
    //   since dropping a `Fiber` leaks its coroutine.
    // - The waiting itself fails, because `scope` was called where no thread may
    //   wait (a destructor during a panic, an observer of a lock): `abandon`, by
    //   `join` itself, by `unwind_children`, or by `assert_all_ended`.
    // - The program catches the unwinding of a dead thread: `catch_unwind` in the
    //   scope's body ends there, and we wait as above. The frame of `scope` is
    //   below it. A dead thread spawns nothing.
    // - Mode::Real and Mode::Outside: the wait for the count is a plain condition
    //   without a time-out, and no crash cuts it short. Children notice that they
    //   are dead at their next call, and unwind; one that makes none keeps the
    //   parent's frame with it.
    // - `abort` and `exit` end all threads together.
    //
    // After its `Running` has gone, a child's stack holds only what `start`
    // has put there, which is `'static`.
    unsafe { std::mem::transmute::<Box<dyn FnOnce() + Send + 'scope>, Box<dyn FnOnce() + Send + 'static>>(body) }
}

/// A handle for joining a scoped thread. If it is dropped, the scope joins the thread.
pub struct ScopedJoinHandle<'scope, T, N = Named> {
    handle: JoinHandle<(), N>,
    packet: Arc<Packet<T>>,
    scope: PhantomData<&'scope ()>,
}

impl<T, N> ScopedJoinHandle<'_, T, N> {
    /// Returns the handle of the underlying thread.
    pub fn thread(&self) -> &Thread<N> {
        self.handle.thread()
    }

    /// Waits for the thread to end and returns its value.
    ///
    /// # Errors
    ///
    /// If it panicked (see [`scope`]), or never
    /// started because its node was down.
    #[track_caller]
    pub fn join(self) -> Result<T> {
        let ended = self.handle.join();
        let result = self.packet.result.lock().take();
        match (result, ended) {
            (Some(result), _) => result,
            (None, Err(end)) => Err(end),
            (None, Ok(())) => Err(Box::new("the thread's result was lost") as Box<dyn Any + Send>),
        }
    }

    /// True once the thread has ended, in whichever way.
    #[track_caller]
    pub fn is_finished(&self) -> bool {
        self.handle.is_finished()
    }
}

opaque!(Scope<'scope, 'env, N>, ScopedJoinHandle<'scope, T, N>);
