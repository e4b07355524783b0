//! Initialisation that runs once, and values that are made once.
//!
//! The initialiser runs with no lock held. In a simulation it may sleep, receive
//! and be preempted, and threads that need its result wait in virtual time. If its
//! node crashes, it counts as not run, and one of the threads that wait takes over.
//!
//! Boundary: which thread runs the initialiser, and which ones wait for it. Waiting
//! itself is in `changing.rs`.

use std::fmt;
use std::panic::Location;

use super::changing::Changing;
use crate::base::ids::CallSite;
use crate::base::mode::{Mode, mode};
use crate::base::unwinding::OnDrop;
use crate::dispatch;
use crate::sim::{self, Why};

pub use parking_lot::OnceState;

/// How far the initialisation has got.
#[derive(Debug)]
struct Stage {
    state: OnceState,
    /// The simulated thread that runs the initialiser, by its serial number; 0 on OS threads.
    runner: u32,
}

impl Stage {
    const fn new(state: OnceState) -> Changing<Self> {
        Changing::new(Self { state, runner: 0 })
    }
}

/// Runs an initialiser once, as `parking_lot::Once`.
///
/// ```
/// use labsim::sync::{Arc, Once, atomic::{AtomicU32, Ordering::SeqCst}};
/// use labsim::{Config, simulate, thread, time::Duration};
/// let outcome = simulate(Config::seed(1), || {
///     let shared = Arc::new((Once::new(), AtomicU32::new(0)));
///     let threads = ["left", "right"].map(|name| {
///         let shared = Arc::clone(&shared);
///         thread::spawn(name, move || {
///             shared.0.call_once(|| {
///                 thread::sleep(Duration::from_millis(5));
///                 shared.1.fetch_add(1, SeqCst);
///             });
///             shared.1.load(SeqCst)
///         })
///     });
///     threads.map(|thread| thread.join().unwrap())
/// });
/// assert_eq!(outcome.result.unwrap(), [1, 1]);
/// ```
#[derive(Debug)]
pub struct Once {
    progress: Changing<Stage>,
}

impl Once {
    /// Nothing has been done yet.
    pub const fn new() -> Self {
        Self { progress: Stage::new(OnceState::New) }
    }

    /// Runs `initialise`, unless an initialiser has run. If one is running on
    /// another thread, waits for its end. When this returns, one has run to its
    /// end, and the caller sees what it did.
    ///
    /// # Panics
    ///
    /// If an earlier initialiser panicked: it may have done half of its work.
    /// A crash is no panic. A simulated initialiser that needs its own result is
    /// reported at once as a deadlock.
    #[track_caller]
    pub fn call_once(&self, initialise: impl FnOnce()) {
        self.run(false, Location::caller(), |_| initialise());
    }

    /// As [`call_once`](Self::call_once), but tries again after a panic. The
    /// argument shows whether there was one.
    #[track_caller]
    pub fn call_once_force(&self, initialise: impl FnOnce(OnceState)) {
        self.run(true, Location::caller(), initialise);
    }

    /// True once an initialiser has returned.
    #[track_caller]
    pub fn is_completed(&self) -> bool {
        self.state().done()
    }

    /// How far the initialisation has got at this moment.
    #[track_caller]
    pub fn state(&self) -> OnceState {
        self.progress.enter(Location::caller());
        self.progress.with(|progress| progress.state)
    }

    #[track_caller]
    fn run(&self, retries: bool, place: CallSite, initialise: impl FnOnce(OnceState)) {
        self.progress.enter(place);
        let me = match mode() {
            Mode::Simulated => sim::with(sim::Core::current_serial),
            Mode::Real | Mode::Outside => 0,
        };
        let found = self.progress.wait_until(place, |progress| {
            let found = progress.state;
            if found == OnceState::InProgress {
                return Err(Why::Once(progress.runner));
            }
            if found == OnceState::New || (found == OnceState::Poisoned && retries) {
                *progress = Stage { state: OnceState::InProgress, runner: me };
            }
            Ok(found)
        });
        match found {
            OnceState::Done => return,
            OnceState::Poisoned if !retries => panic!("an earlier initialiser panicked; call_once_force tries again"),
            _ => {}
        }
        let end = |state| {
            self.progress.with(|progress| progress.state = state);
            self.progress.wake_all();
        };
        // If it dies in a crash, a living thread takes over.
        let unwound = OnDrop(|| end(if dispatch::is_dying() { OnceState::New } else { OnceState::Poisoned }));
        initialise(found);
        unwound.cancel();
        end(OnceState::Done);
        dispatch::step(place); // Others may go on now.
    }
}

impl Default for Once {
    fn default() -> Self {
        Self::new()
    }
}

/// A value that is made once, as `std::sync::OnceLock`.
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
pub struct OnceLock<T> {
    once: Once,
    value: std::sync::OnceLock<T>,
}

impl<T> OnceLock<T> {
    /// No value yet.
    pub const fn new() -> Self {
        Self { once: Once::new(), value: std::sync::OnceLock::new() }
    }

    /// The value, if it has been made. Does not wait.
    #[track_caller]
    pub fn get(&self) -> Option<&T> {
        self.once.progress.enter(Location::caller());
        self.value.get()
    }

    /// Makes `value` the value, waiting for an initialiser that runs.
    ///
    /// # Errors
    ///
    /// Returns `value` if there is a value already.
    #[track_caller]
    pub fn set(&self, value: T) -> Result<(), T> {
        let mut value = Some(value);
        self.init(Location::caller(), || value.take().expect("an initialiser runs once"));
        value.map_or(Ok(()), Err)
    }

    /// The value; if there is none, `make` makes it. If another thread is making
    /// it, waits for that.
    ///
    /// If `make` panics there is still no value, and the next caller makes it. The
    /// same holds if its node crashes. A simulated `make` that needs the value
    /// itself is reported at once as a deadlock.
    #[track_caller]
    pub fn get_or_init(&self, make: impl FnOnce() -> T) -> &T {
        self.init(Location::caller(), make);
        self.value.get().expect("an initialiser has returned")
    }

    #[track_caller]
    fn init(&self, place: CallSite, make: impl FnOnce() -> T) {
        self.once.run(true, place, |_| {
            let made = make();
            assert!(self.value.set(made).is_ok(), "two initialisers ran at once");
        });
    }

    /// The value, with no need to wait: there is no other reference to the lock.
    pub fn get_mut(&mut self) -> Option<&mut T> {
        self.value.get_mut()
    }

    /// Consumes the lock and returns the value.
    pub fn into_inner(self) -> Option<T> {
        self.value.into_inner()
    }
}

impl<T> Default for OnceLock<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> From<T> for OnceLock<T> {
    /// The value is there from the start.
    fn from(value: T) -> Self {
        Self { once: Once { progress: Stage::new(OnceState::Done) }, value: std::sync::OnceLock::from(value) }
    }
}

impl<T: fmt::Debug> fmt::Debug for OnceLock<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.value.fmt(f)
    }
}
