//! Implements `OnceLock` and `LazyLock`, whose values are initialized once.
//!
//! `once.rs` decides which thread runs the initializer.

use std::fmt;
use std::ops::{Deref, DerefMut};
use std::panic::Location;

use parking_lot::OnceState;

use super::once::Initialization;
use super::static_reset::PerRun;

/// A value that is initialized at most once, like `std::sync::OnceLock`.
///
/// ```
/// use labsim::sync::{Arc, OnceLock};
/// use labsim::{Config, simulate, thread, time::Duration};
/// let outcome = simulate(Config::seed(1), || {
///     let leader = Arc::new(OnceLock::new());
///     let theirs = Arc::clone(&leader);
///     let slow = thread::spawn("slow", move || {
///         *theirs.get_or_init(|| {
///             thread::sleep(Duration::from_millis(5));
///             "S1"
///         })
///     });
///     thread::sleep(Duration::from_millis(1));
///     (*leader.get_or_init(|| "S2"), slow.join().unwrap(), leader.set("S3"))
/// });
/// assert_eq!(outcome.result.unwrap(), ("S1", "S1", Err("S3")));
/// ```
pub struct OnceLock<T>(PerRun<Slot<T>>);

struct Slot<T> {
    progress: Initialization,
    value: std::sync::OnceLock<T>,
}

impl<T> Slot<T> {
    const fn new() -> Self {
        Self { progress: Initialization::new(OnceState::New), value: std::sync::OnceLock::new() }
    }

    fn initialized_value(&self) -> &T {
        self.value.get().expect("an initialiser has returned")
    }

    #[track_caller]
    fn init(&self, make: impl FnOnce(OnceState) -> T) -> &T {
        let store = |found| assert!(self.value.set(make(found)).is_ok(), "two initialisers ran at once");
        self.progress.run(true, Location::caller(), store);
        self.initialized_value()
    }
}

impl<T> OnceLock<T> {
    /// Creates an empty `OnceLock`.
    pub const fn new() -> Self {
        Self(PerRun::new(Slot::new()))
    }

    /// Returns the value if it has been initialized, without waiting.
    #[track_caller]
    pub fn get(&self) -> Option<&T> {
        self.slot().progress.state().done().then(|| self.slot().initialized_value())
    }

    /// Blocks until the value has been initialized, and returns it.
    #[track_caller]
    pub fn wait(&self) -> &T {
        self.slot().progress.wait(true);
        self.slot().initialized_value()
    }

    /// Initializes the cell to `value`. If another thread is currently initializing it, waits for that thread first.
    ///
    /// # Errors
    ///
    /// Returns `Err(value)` if the cell is already initialized.
    #[track_caller]
    pub fn set(&self, value: T) -> Result<(), T> {
        let mut value = Some(value);
        self.get_or_init(|| value.take().expect("an initialiser runs once"));
        value.map_or(Ok(()), Err)
    }

    /// Returns the value, calling `make` to initialize it if necessary. Blocks if another thread is currently
    /// initializing it.
    ///
    /// If `make` panics or the caller's node crashes, the cell remains uninitialized and the next caller initializes
    /// it. In a simulation, reentrant initialization from within `make` is immediately reported as a deadlock.
    #[track_caller]
    pub fn get_or_init(&self, make: impl FnOnce() -> T) -> &T {
        self.slot().init(|_| make())
    }

    /// Returns a mutable reference to the value, if it is initialized. It never waits, as the borrow is exclusive.
    pub fn get_mut(&mut self) -> Option<&mut T> {
        self.0.state.value.get_mut()
    }

    /// Takes the value out of the `OnceLock`, leaving it uninitialized.
    pub fn take(&mut self) -> Option<T> {
        std::mem::take(self).into_inner()
    }

    /// Consumes the `OnceLock`, and returns its value if it is initialized.
    pub fn into_inner(self) -> Option<T> {
        self.0.state.value.into_inner()
    }

    #[track_caller]
    fn slot(&self) -> &Slot<T> {
        self.0.get(Slot::new)
    }
}

impl<T> Default for OnceLock<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> From<T> for OnceLock<T> {
    /// Creates a `OnceLock` that is already initialized with `value`.
    fn from(value: T) -> Self {
        Self(PerRun::new(Slot { progress: Initialization::new(OnceState::Done), value: value.into() }))
    }
}

impl<T: Clone> Clone for OnceLock<T> {
    fn clone(&self) -> Self {
        self.get().cloned().map_or_else(Self::new, Self::from)
    }
}

impl<T: PartialEq> PartialEq for OnceLock<T> {
    fn eq(&self, other: &Self) -> bool {
        self.get() == other.get()
    }
}

impl<T: Eq> Eq for OnceLock<T> {}

impl<T: fmt::Debug> fmt::Debug for OnceLock<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.slot().value.fmt(f)
    }
}

/// A value that is initialized when it is first used, like `std::sync::LazyLock`.
///
/// A static `LazyLock` is initialized once per run, which is why `F` must be `Fn` instead of `FnOnce`. As with any
/// static, the values are never dropped.
///
/// ```
/// use labsim::sync::{LazyLock, Mutex};
/// static NAMES: LazyLock<Mutex<Vec<&str>>> = LazyLock::new(Mutex::default);
/// # if cfg!(target_os = "linux") {
/// labsim::check(|| {
///     NAMES.lock().push("first");
///     assert_eq!(NAMES.lock().len(), 1);
/// });
/// # }
/// ```
pub struct LazyLock<T, F = fn() -> T> {
    value: OnceLock<T>,
    /// The initializer, or `None` if the `LazyLock` was created with its value.
    make: Option<F>,
}

impl<T, F: Fn() -> T> LazyLock<T, F> {
    /// Creates a `LazyLock` that calls `make` on first use.
    pub const fn new(make: F) -> Self {
        Self { value: OnceLock::new(), make: Some(make) }
    }

    /// Returns the value, initializing it first if necessary.
    ///
    /// # Panics
    ///
    /// Panics if `make` panics, or if it panicked on an earlier call.
    #[track_caller]
    pub fn force(lazy: &Self) -> &T {
        lazy.value.slot().init(|found| {
            assert!(!found.poisoned(), "LazyLock instance has previously been poisoned");
            lazy.make.as_ref().expect("a LazyLock without a value has an initializer")()
        })
    }

    /// Initializes the value if necessary, and returns a mutable reference to it.
    #[track_caller]
    pub fn force_mut(lazy: &mut Self) -> &mut T {
        Self::force(lazy);
        lazy.value.get_mut().expect("it was made just now")
    }

    /// Returns the value, or `None` if it is not initialized yet.
    #[track_caller]
    pub fn get(lazy: &Self) -> Option<&T> {
        lazy.value.get()
    }

    /// Returns a mutable reference to the value, or `None` if it is not initialized yet.
    pub fn get_mut(lazy: &mut Self) -> Option<&mut T> {
        lazy.value.get_mut()
    }
}

impl<T, F: Fn() -> T> Deref for LazyLock<T, F> {
    type Target = T;
    #[track_caller]
    fn deref(&self) -> &T {
        Self::force(self)
    }
}

impl<T, F: Fn() -> T> DerefMut for LazyLock<T, F> {
    #[track_caller]
    fn deref_mut(&mut self) -> &mut T {
        Self::force_mut(self)
    }
}

impl<T: Default> Default for LazyLock<T> {
    fn default() -> Self {
        Self::new(T::default)
    }
}

impl<T, F> From<T> for LazyLock<T, F> {
    /// Creates a `LazyLock` that is already initialized with `value`.
    fn from(value: T) -> Self {
        Self { value: value.into(), make: None }
    }
}

impl<T: fmt::Debug, F> fmt::Debug for LazyLock<T, F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.value.slot().value.get() {
            Some(value) => f.debug_tuple("LazyLock").field(value).finish(),
            None => f.write_str("LazyLock(<uninit>)"),
        }
    }
}

/// Declares statics using the syntax of the `lazy_static` crate. Each static is a [`LazyLock`].
#[macro_export]
macro_rules! lazy_static {
    ($($(#[$attribute:meta])* $visibility:vis static ref $name:ident: $type:ty = $value:expr;)*) => {$(
        $(#[$attribute])*
        $visibility static $name: $crate::sync::LazyLock<$type> = $crate::sync::LazyLock::new(|| $value);
    )*};
}
