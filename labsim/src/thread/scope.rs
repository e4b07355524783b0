//! Implements scoped threads, which may borrow from the thread that spawned them.
//!
//! A scope does not end until all of its threads have finished, so the data they borrow outlives them. The compiler
//! cannot verify this, and requires a thread's closure to be `'static`. One unsafe line erases the closure's lifetime,
//! and the rest of this file ensures that doing so is sound.
//!
//! Soundness depends on the counter `Data::running`, which is the number of thread closures that exist, whether or not
//! they have started. It is decremented once a closure and everything it owns have been dropped. No matter what happens
//! to the thread that opened the scope, its stack frame stays alive until the counter reaches 0.
//!
//! Starting, joining and killing threads is handled by `start.rs` and the modules that it calls.

use std::any::Any;
use std::borrow::Cow;
use std::io;
use std::marker::PhantomData;
use std::mem::DropGuard;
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
use crate::base::unwinding::Dying;
use crate::sim::{self, Owner, ThreadKey};
use crate::sync::opaque;
use crate::{dispatch, real};

/// Runs `body`, which may spawn threads that borrow the caller's data, and waits for all of those threads to finish.
/// This works like `std::thread::scope`.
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
/// The scope's threads belong to the caller's node and are killed if it crashes. On OS threads, each thread notices the
/// crash at its next call into labsim, and the caller's stack stays alive until all of them have done so.
///
/// # Panics
///
/// Panics, after all the threads have finished, if `body` panicked or if a thread that was not explicitly joined
/// panicked. Inside a world, such a panic fails the run unless the [`Rules`](crate::Rules) allow panics to be caught.
///
/// A simulated run is abandoned if the calling thread has to be unwound but one of the scope's threads cannot be. This
/// happens when a destructor in that thread needs a lock that the caller holds.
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
    // This frame must not be unwound until all the threads have finished. Only a bug in this crate could cause that,
    // and the guard aborts the process if it happens.
    let abort_on_unwind = DropGuard::new((), |()| std::process::abort());
    let wait = || scope.wait_for_children(place);
    let end_of_caller = if result.is_err() && scope.mode == Mode::Simulated {
        sim::with(|core| core.holding_panic(wait))
    } else {
        wait()
    };
    scope.assert_all_ended(place);
    DropGuard::dismiss(abort_on_unwind);

    if let Err(end) = end_of_caller {
        resume_unwind(end); // Drops `result`.
    }
    // The scope propagates its threads' panics. Iterate in reverse so that a report shows the earliest one.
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
    /// The node incarnation of the thread that opened the scope. The scope's threads are killed when that incarnation
    /// ends.
    incarnation: Option<Incarnation>,
    /// Whether the scope was opened by a destructor while a killed thread was unwinding. Threads spawned in such a
    /// scope never start.
    opened_while_dying: bool,
    /// The scope's simulated threads, oldest first. Finished threads are removed whenever the vector reaches capacity.
    children: Mutex<Vec<ThreadKey>>,
    data: Arc<Data>,
    // As in std, both lifetimes are invariant, so that they cannot be coerced to longer or shorter ones.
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
    /// Notified when `running` reaches 0. Used only on OS threads.
    over: Condvar,
    /// Whether a thread of the scope has panicked and was not joined.
    has_panicked: AtomicBool,
    /// The scope's simulated threads that have panicked, earliest panic first.
    panicked: Mutex<Vec<ThreadKey>>,
}

impl<'scope> Scope<'scope, '_> {
    /// Spawns a scoped thread, which is guaranteed to finish before the scope ends.
    ///
    /// # Panics
    ///
    /// Panics if the calling thread and the scope belong to different simulations or nodes.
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
    /// Spawns an unnamed scoped thread.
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
        let handle = self.start(Ok(scope.incarnation), Duration::ZERO, place, move || child.run())?;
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
        let is_same_node = mode() == self.mode && dispatch::incarnation() == self.incarnation;
        assert!(is_same_node, "a thread of another world or node tried to spawn a thread in this scope, at {place}");
    }

    fn add_child(&self, key: ThreadKey) {
        let mut children = self.children.lock();
        if children.len() == children.capacity() {
            sim::with(|core| children.retain(|child| !core.is_finished(*child)));
        }
        children.push(key);
    }

    /// Waits until all of the scope's threads have finished. If the caller is killed during the wait, returns the
    /// unwind payload as an error instead of unwinding.
    fn wait_for_children(&self, place: CallSite) -> Result<()> {
        match self.mode {
            Mode::Simulated => self.wait_simulated(place),
            mode => {
                // This wait cannot be interrupted, even if this thread is killed, because the child OS threads keep
                // running until they notice the crash.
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
            // This thread was killed in the scope's body, which either unwound or caught the unwind.
            self.unwind_children(place);
            return Err(Box::new(Dying));
        }
        let waited = catch_unwind(AssertUnwindSafe(|| {
            sim::with(|core| {
                core.point(place);
                // The scope's threads may spawn more threads while we wait.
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

    /// Unwinds any scoped threads that remain after the thread that opened the scope was killed, so that none of them
    /// outlives the data it borrows. Usually there are none, since a crash unwinds the newest threads first.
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
            children.retain(|other| *other != child); // More threads were spawned during the join.
        }
    }

    /// Checks that no scoped thread still exists when the scope ends, since its references would dangle. If one does,
    /// this function never returns: it fails the simulation, or aborts the process on OS threads.
    fn assert_all_ended(&self, place: CallSite) {
        if *self.data.running.lock() == 0 {
            return;
        }
        if self.mode == Mode::Simulated {
            sim::with(|core| core.abandon("left a scope whose threads were still running", place));
        }
        std::process::abort(); // Unreachable on OS threads, where the wait ends only when the count is 0.
    }
}

/// A scoped thread's closure, with the guard that counts it as running in its scope.
struct Child {
    // Fields are dropped in declaration order. If the closure never runs, it must be dropped before `running`
    // decrements the count.
    body: Box<dyn FnOnce() + Send>,
    running: Running,
}

impl Child {
    /// Runs a scoped thread's closure and then marks the thread as finished, which allows the scope to end. The count
    /// must be decremented outside the boxed closure, because references passed to a function must stay valid until it
    /// returns.
    fn run(self) {
        let Child { body, running } = self;
        body();
        drop(running); // Even if `body` unwinds, it is dropped before `running`.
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

/// The slot where a scoped thread stores its result for `join`.
struct Packet<T> {
    result: Mutex<Option<Result<T>>>,
    data: Arc<Data>,
}

impl<T> Drop for Packet<T> {
    fn drop(&mut self) {
        // A result that is still here means that the thread was never joined. Being killed by a node crash does not
        // count as a panic.
        if let Some(Err(payload)) = self.result.get_mut()
            && !payload.is::<Dying>()
        {
            self.data.has_panicked.store(true, Ordering::SeqCst);
        }
    }
}

/// Casts a scoped thread's closure to `'static` so that it can be spawned like any other. This is sound because the
/// scope does not return until the closure has been dropped.
fn erase_lifetime<'scope>(body: Box<dyn FnOnce() + Send + 'scope>) -> Box<dyn FnOnce() + Send> {
    // SAFETY: The two types differ only in their lifetime. Everything that `body` borrows lives for `'scope`, which
    // lasts at least until `open_scope` returns or unwinds, because the scope's body is given a `&'scope Scope` that
    // points into that stack frame. It is therefore enough to show that the frame outlives every thread closure.
    //
    // Each closure is stored in a `Child` with a `Running` guard that is dropped after the closure. The guard is
    // dropped either at the end of `Child::run`, once every call that held the closure or its result has returned, or
    // as the last field if the closure never ran.
    //
    // `open_scope` has four exit points. All of them come after `assert_all_ended`, which returns only if no `Running`
    // exists. No new guard can be created after that: `spawn` needs a `&'scope Scope`, which was available only to the
    // scope's body (which has returned) and to the thread closures (which have been dropped). `abort_on_unwind` ensures
    // that the frame is not exited earlier. It remains to show that every closure is eventually dropped:
    //
    // - Normal exit: `wait_for_children` joins the threads in a simulation, or waits for the count on OS threads. Any
    //   remaining handles own at most a result, and cannot escape `'scope`.
    // - Panic in the scope's body: The panic is caught, and resumed after the check. If it fails a simulated run, see
    //   "End of the run" below.
    // - Panic in a child: The panic is caught in `run_into`. A panic in the result's destructor unwinds through
    //   `Child::run`, which drops `running`.
    // - Failed spawn (no memory for a stack, too many threads, or an OS error): The closure and its `Running` are
    //   dropped before the spawn returns or unwinds. Likewise, if the thread never starts because its incarnation has
    //   ended or the caller has been killed, `start` drops the closure before returning.
    // - Child killed before its first operation: The child drops the closure without running it, on its own stack, like
    //   any other unwinding thread.
    // - Simulated node crash: The children belong to the same incarnation as the parent, so they are all killed
    //   together. Threads are unwound from newest to oldest, and a child is newer than its parent. The parent then
    //   unwinds out of either the scope's body or our own wait. Both unwinds are caught, and by then no children
    //   remain.
    // - Simulated node crash, unwound out of order: If another thread's destructor needs a lock that the parent holds,
    //   the parent is unwound first. `unwind_children` then unwinds the children in a nested call. If one of them is
    //   the thread whose destructor is waiting for the parent, it can never finish, so `abandon` ends the run and parks
    //   this OS thread forever. The parent and child are both fibers on this OS thread, so neither runs again and
    //   neither stack is ever freed.
    // - End of the run: `tear_down` marks every thread as dead and proceeds as in a crash. If `tear_down` is not
    //   called, all fibers are leaked intact, since dropping a `Fiber` leaks its coroutine.
    // - Failed wait: If `scope` was called where blocking is forbidden (in a destructor during a panic, or in a lock
    //   observer), then `join`, `unwind_children` or `assert_all_ended` calls `abandon`.
    // - The program catches a killed thread's unwind: A `catch_unwind` in the scope's body stops the unwind before it
    //   reaches the scope's frame, and we wait as described above. A killed thread cannot spawn new threads.
    // - `Mode::Real` and `Mode::Outside`: We wait for the count on a plain condition variable, with no timeout, and a
    //   crash does not interrupt the wait. Killed children unwind at their next call into labsim. A child that never
    //   makes such a call keeps the parent's frame alive.
    // - `abort` and `exit` terminate all threads together.
    //
    // Once its `Running` has been dropped, a child's stack holds only the values that `start` put there, which are
    // `'static`.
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
    /// Returns an error if the thread panicked (see [`scope`]), or if it never started because its node was down.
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

    /// Returns true if the thread has finished, whether it returned, panicked or was killed.
    #[track_caller]
    pub fn is_finished(&self) -> bool {
        self.handle.is_finished()
    }
}

opaque!(Scope<'scope, 'env, N>, ScopedJoinHandle<'scope, T, N>);
