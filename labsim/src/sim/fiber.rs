//! Implements fibers: the stacks that simulated threads run on, and the switches between them.
//!
//! A fiber runs until it suspends itself, which returns control to the code that resumed it. Stacks are pooled, because
//! mapping a new stack is more than a hundred times slower than reusing one. Each stack ends in a guard page.

use std::cell::Cell;
use std::mem::DropGuard;
use std::mem::ManuallyDrop;
use std::ptr::NonNull;
use std::sync::{Mutex, PoisonError};

use corosensei::stack::{DefaultStack, Stack as _};
use corosensei::{Coroutine, CoroutineResult, Yielder};

/// The maximum number of stacks kept for later runs. A program that spawns threads without end needs this many in each of
/// its runs. At the default stack size, this is 2.5 GiB of address space, but only pages that have been touched use memory.
const POOL_LIMIT: usize = 10_240;

/// The stacks of finished simulations, each with its size, kept for reuse.
///
/// This uses std's mutex because parking_lot's reads the clock under contention, which would nondeterministically add
/// an operation to the run.
static POOL: Mutex<Vec<(usize, DefaultStack)>> = Mutex::new(Vec::new());

thread_local! {
    /// The handle that suspends this OS thread's running fiber. `None` if no fiber runs, and during a switch.
    static CURRENT: Cell<Option<NonNull<Yielder<(), ()>>>> = const { Cell::new(None) };

    /// The lowest stack address of the fiber that runs on this OS thread, or 0 if none runs. The signal handler uses it
    /// to recognize a stack overflow.
    static LIMIT: Cell<usize> = const { Cell::new(0) };
}

/// An upper bound on the size of the guard page at the lowest address of a fiber's stack. The rest of the stack never
/// faults, so a fault within this many bytes of that address is a stack overflow.
const GUARD_BYTES_MAX: usize = 64 * 1024;

/// Returns true if `address` is in the guard page of the fiber that runs on this OS thread, which means that the fiber
/// has overflowed its stack. May be called in a signal handler.
pub(super) fn is_in_guard(address: usize) -> bool {
    let limit = LIMIT.get();
    limit != 0 && (limit..limit + GUARD_BYTES_MAX).contains(&address)
}

/// Returns true if this OS thread is in the middle of a switch between fibers, when no stack trace can be taken. May be
/// called in a signal handler.
pub(super) fn is_switching() -> bool {
    LIMIT.get() != 0 && CURRENT.get().is_none()
}

/// A simulated thread's stack and saved execution state.
pub(super) struct Fiber {
    /// The coroutine that runs the simulated thread. If it is unfinished when the process exits or the scheduler fails,
    /// it is leaked. Dropping it would unwind its stack and run destructors when simulated code can no longer run.
    coroutine: ManuallyDrop<Coroutine<(), (), (), DefaultStack>>,
    limit: usize,
}

impl Fiber {
    /// Returns true once the fiber has been resumed for the first time.
    pub(super) fn has_started(&self) -> bool {
        self.coroutine.started()
    }

    /// Creates a fiber that runs `body` on `stack` when it is first resumed.
    ///
    /// `body` must not unwind, because the panic would propagate out of `resume`. It must also be small: the closure is
    /// stored at the top of its own stack, and corosensei rejects closures larger than a kilobyte.
    pub(super) fn new(stack: DefaultStack, body: impl FnOnce() + 'static) -> Self {
        let limit = stack.limit().get();
        let coroutine = Coroutine::with_stack(stack, move |yielder: &Yielder<(), ()>, ()| {
            CURRENT.set(Some(NonNull::from(yielder)));
            body();
            CURRENT.set(None);
        });
        Self { coroutine: ManuallyDrop::new(coroutine), limit }
    }

    /// Runs the fiber until it suspends or ends. Returns true if it ended.
    ///
    /// May be called from within another fiber, which then waits for this one.
    pub(super) fn resume(&mut self) -> bool {
        // The guard restores the caller's values even if a panic propagates out of the fiber.
        let outer = CURRENT.take();
        let limit = LIMIT.replace(self.limit);
        let _restore = DropGuard::new((), |()| {
            CURRENT.set(outer);
            LIMIT.set(limit);
        });
        let result = self.coroutine.resume(());
        matches!(result, CoroutineResult::Return(()))
    }

    /// Returns the stack of a finished fiber, so that another fiber can reuse it.
    pub(super) fn into_stack(self) -> DefaultStack {
        ManuallyDrop::into_inner(self.coroutine).into_stack()
    }
}

/// Suspends the calling fiber until it is resumed.
#[inline]
pub(super) fn suspend() {
    let yielder = CURRENT.take().expect("only a simulated thread can be suspended");
    // SAFETY: `CURRENT` points to the yielder of the fiber that is running on this OS thread, which is the caller:
    // - A fiber sets `CURRENT` before its body starts, and again (below) whenever it is resumed. `resume` clears it
    //   before entering a fiber, and a drop guard restores the outer fiber's value when the inner one stops or unwinds.
    //   Running code therefore never sees the yielder of a suspended or finished fiber.
    // - The yielder lives on the fiber's own stack until `body` returns, and this function is called from `body`.
    // - `CURRENT` is thread-local, and a fiber never moves to another OS thread because `Coroutine` is not `Send`.
    unsafe { yielder.as_ref() }.suspend(());
    CURRENT.set(Some(yielder));
}

/// The free fiber stacks of one simulation, taken from the process-wide pool and returned to it on drop.
pub(super) struct Stacks {
    bytes: usize,
    free: Vec<DefaultStack>,
}

impl Stacks {
    pub(super) fn new(bytes: usize) -> Self {
        Self { bytes, free: Vec::new() }
    }

    pub(super) fn take(&mut self) -> std::io::Result<DefaultStack> {
        if let Some(stack) = self.free.pop() {
            return Ok(stack);
        }
        let mut pool = POOL.lock().unwrap_or_else(PoisonError::into_inner);
        // Leave stacks of other sizes in the pool for the runs that need them.
        let known = pool.iter().rposition(|(bytes, _)| *bytes == self.bytes).map(|at| pool.swap_remove(at).1);
        drop(pool);
        known.map_or_else(|| DefaultStack::new(self.bytes), Ok)
    }

    #[inline]
    pub(super) fn give(&mut self, stack: DefaultStack) {
        self.free.push(stack);
    }
}

impl Drop for Stacks {
    fn drop(&mut self) {
        if self.free.is_empty() {
            return;
        }
        let mut pool = POOL.lock().unwrap_or_else(PoisonError::into_inner);
        let room = POOL_LIMIT.saturating_sub(pool.len()).min(self.free.len());
        pool.extend(self.free.drain(..room).map(|stack| (self.bytes, stack)));
        // Stacks that do not fit in the pool are unmapped when `self.free` is dropped.
    }
}
