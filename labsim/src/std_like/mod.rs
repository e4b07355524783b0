//! Replacements for std's `sync`, `thread`, `time`, `hint` and `thread_local!`, so that code written for std can be
//! simulated.
//!
//! Import them from `labsim::std_like::` instead of `std::`. As in std, thread names are optional, a panic poisons a
//! lock, and channels are `mpsc`. To keep labsim out of release builds, switch between the two in a single place:
//!
//! ```
//! #[cfg(test)]
//! use labsim::std_like::{sync, thread, time};
//! #[cfg(not(test))]
//! use std::{sync, thread, time};
//! ```
//!
//! # Differences from std
//!
//! These modules provide the stable API of Rust 1.100, except for:
//!
//! - The unsafe functions `Builder::spawn_unchecked` and the atomics' `from_ptr`.
//! - The atomics' `from_mut`, `from_mut_slice` and `get_mut_slice`, which only unsafe code could implement.
//! - The deprecated `sleep_ms`, `park_timeout_ms`, `Condvar::wait_timeout_ms`, `spin_loop_hint`, `ONCE_INIT` and
//!   `ATOMIC_*_INIT`.
//! - A `LazyLock` whose initializer is only `FnOnce`. It must be `Fn`, and also `Sync` if threads share the `LazyLock`.
//! - The extension traits in `std::os`, such as `JoinHandleExt`.
//!
//! Another crate's functions and traits for std's types do not apply to these, except serde's for `SystemTime`.
//!
//! Boundary: this module only adapts labsim's types to std's signatures. It adds no simulator operations of its own.

mod channels;
mod condvar;
mod locks;
mod once;
pub mod time;

#[doc(inline)]
pub use crate::thread_local;

/// The replacement for `std::sync`.
pub mod sync {
    pub use std::sync::{Arc, LockResult, PoisonError, TryLockError, TryLockResult, Weak};

    pub use super::condvar::Condvar;
    pub use super::locks::{Mutex, MutexGuard, RwLock, RwLockReadGuard, RwLockWriteGuard};
    pub use super::once::{Once, OnceState};
    pub use crate::sync::{Barrier, BarrierWaitResult, LazyLock, OnceLock, WaitTimeoutResult, atomic};

    /// The replacement for `std::sync::mpsc`.
    pub mod mpsc {
        pub use std::sync::mpsc::{RecvError, RecvTimeoutError, SendError, TryRecvError, TrySendError};

        pub use crate::channel::{IntoIter, Iter, TryIter};
        pub use crate::std_like::channels::{Receiver, Sender, SyncSender, channel, sync_channel};
    }
}

/// The replacement for `std::hint`.
pub mod hint {
    pub use std::hint::{assert_unchecked, black_box, cold_path, select_unpredictable, unreachable_unchecked};

    /// Hints that the thread is in a spin loop. In a simulation, it yields to other threads.
    #[track_caller]
    pub fn spin_loop() {
        if crate::dispatch::is_simulated() { crate::thread::yield_now() } else { std::hint::spin_loop() }
    }
}

/// The replacement for `std::thread`.
pub mod thread {
    use crate::thread::{self, Unnamed};
    pub use crate::thread::{
        AccessError, LocalKey, Result, ThreadId, available_parallelism, panicking, park, park_timeout, sleep, yield_now,
    };

    /// A builder that sets the name or stack size of a new thread, like `std::thread::Builder`.
    pub type Builder = thread::BuilderOf<Unnamed>;
    /// A handle to a thread, which can be used to unpark it.
    pub type Thread = thread::Thread<Unnamed>;
    /// A handle for joining a thread, like `std::thread::JoinHandle`.
    pub type JoinHandle<T> = thread::JoinHandle<T, Unnamed>;
    /// A scope for spawning threads that borrow local data, like `std::thread::Scope`.
    pub type Scope<'scope, 'env> = thread::Scope<'scope, 'env, Unnamed>;
    /// A handle for joining a scoped thread, like `std::thread::ScopedJoinHandle`.
    pub type ScopedJoinHandle<'scope, T> = thread::ScopedJoinHandle<'scope, T, Unnamed>;

    /// Spawns a thread. Reports identify it by number, where `#1` is the first thread spawned in the run.
    #[track_caller]
    pub fn spawn<F: FnOnce() -> T + Send + 'static, T: Send + 'static>(body: F) -> JoinHandle<T> {
        Builder::new().spawn(body).expect(crate::base::load::REFUSED)
    }

    /// Runs `body`, which may spawn threads that borrow the caller's data, and waits for those threads to finish.
    #[track_caller]
    pub fn scope<'env, F: for<'scope> FnOnce(&'scope Scope<'scope, 'env>) -> T, T>(body: F) -> T {
        thread::open_scope(body)
    }

    /// Returns a handle to the calling thread.
    pub fn current() -> Thread {
        Thread::current()
    }
}
