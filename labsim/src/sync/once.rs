//! Implements `Once` and the one-time initialization logic that it shares with `OnceLock`.
//!
//! The initializer runs with no lock held. In a simulation it may sleep, receive messages and be preempted, while
//! threads that need its result wait in virtual time. If its node crashes, the initializer is treated as never having
//! run, and one of the waiting threads takes over.
//!
//! The blocking is implemented in `monitor.rs`.

use std::fmt;
use std::mem::DropGuard;
use std::panic::Location;

use super::monitor::Monitor;
use super::static_reset::PerRun;
use crate::base::execution_mode::{Mode, mode};
use crate::base::ids::CallSite;
use crate::base::static_addresses;
use crate::dispatch;
use crate::sim::{self, WaitKind};

pub use parking_lot::OnceState;

const POISONED: &str = "Once instance has previously been poisoned: an earlier initializer panicked";

/// The state of a one-time initialization, and the thread that runs it.
#[derive(Debug)]
struct Stage {
    state: OnceState,
    /// The serial number of the simulated thread that is running the initializer, or 0 on OS threads.
    runner: u32,
}

/// The state machine behind `Once` and `OnceLock`, which lets one thread initialize while the others wait.
pub(super) struct Initialization(Monitor<Stage>);

impl Initialization {
    pub(super) const fn new(state: OnceState) -> Self {
        Self(Monitor::new(Stage { state, runner: 0 }))
    }

    /// Returns the initialization state. This does not count as a simulator operation.
    pub(super) fn peek(&self) -> OnceState {
        self.0.with(|stage| stage.state)
    }

    #[track_caller]
    pub(super) fn state(&self) -> OnceState {
        self.0.enter(Location::caller());
        self.peek()
    }

    /// Blocks until some thread has completed the initialization. If an initializer has panicked, this keeps waiting
    /// for another attempt when `retries` is true, and panics otherwise.
    #[track_caller]
    pub(super) fn wait(&self, retries: bool) {
        self.0.enter(Location::caller());
        let is_done = self.0.wait_until(Location::caller(), |stage| match stage.state {
            OnceState::Done => Ok(true),
            OnceState::Poisoned if !retries => Ok(false),
            OnceState::InProgress => Err(WaitKind::Once(stage.runner)),
            OnceState::New | OnceState::Poisoned => Err(WaitKind::Condvar),
        });
        assert!(is_done, "{POISONED}");
    }

    /// Runs `initialize` unless initialization has already completed. If an earlier initializer panicked, this tries
    /// again when `retries` is true, and panics otherwise.
    #[track_caller]
    pub(super) fn run(&self, retries: bool, place: CallSite, initialize: impl FnOnce(OnceState)) {
        self.0.enter(place);
        let me = match mode() {
            Mode::Simulated => sim::with(sim::Core::current_serial),
            Mode::Real | Mode::Outside => 0,
        };

        // Wait for any running initializer, then claim the initialization if it is still needed.
        let found = self.0.wait_until(place, |progress| {
            let found = progress.state;
            if found == OnceState::InProgress {
                return Err(WaitKind::Once(progress.runner));
            }
            if found == OnceState::New || (found == OnceState::Poisoned && retries) {
                *progress = Stage { state: OnceState::InProgress, runner: me };
            }
            Ok(found)
        });
        match found {
            OnceState::Done => return,
            OnceState::Poisoned if !retries => panic!("{POISONED}"),
            _ => {}
        }
        let end = |state| {
            self.0.with(|progress| progress.state = state);
            self.0.wake_all();
        };
        // A panic poisons the state. A crash resets it instead, so that a surviving thread can take over.
        let unwound =
            DropGuard::new((), |()| end(if dispatch::is_dying() { OnceState::New } else { OnceState::Poisoned }));
        initialize(found);
        DropGuard::dismiss(unwound);
        end(OnceState::Done);
        dispatch::begin_operation(place); // Give the woken threads a chance to run.
    }
}

/// A primitive for running one-time initialization, like `parking_lot::Once`.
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
pub struct Once {
    /// The state in which each run finds a static `Once`.
    initial: OnceState,
    progress: PerRun<Initialization>,
}

impl Once {
    /// Creates a `Once` whose initializer has not run.
    pub const fn new() -> Self {
        Self::in_state(OnceState::New)
    }

    /// Creates a `Once` that is already completed, and therefore never runs an initializer.
    pub const fn new_completed() -> Self {
        Self::in_state(OnceState::Done)
    }

    const fn in_state(initial: OnceState) -> Self {
        Self { initial, progress: PerRun::new(Initialization::new(initial)) }
    }

    /// Runs `initialize` unless an initializer has already run. If another thread is currently running one, blocks
    /// until it finishes. When this method returns, some initializer has completed and its effects are visible to the
    /// caller.
    ///
    /// # Panics
    ///
    /// Panics if an earlier initializer panicked, since its work may be incomplete. A node crash does not count as a
    /// panic. In a simulation, an initializer that depends on its own result is immediately reported as a deadlock.
    #[track_caller]
    pub fn call_once(&self, initialize: impl FnOnce()) {
        self.progress().run(false, Location::caller(), |_| initialize());
    }

    /// Like [`call_once`](Self::call_once), but runs `initialize` even if an earlier initializer panicked. The argument
    /// passed to `initialize` indicates whether that happened.
    #[track_caller]
    pub fn call_once_force(&self, initialize: impl FnOnce(OnceState)) {
        self.progress().run(true, Location::caller(), initialize);
    }

    /// Returns true if an initializer has completed.
    #[track_caller]
    pub fn is_completed(&self) -> bool {
        self.state().is_completed()
    }

    /// Returns whether the initialization is new, in progress, done or poisoned.
    #[track_caller]
    pub fn state(&self) -> OnceState {
        self.progress().state()
    }

    /// Blocks until an initializer has completed.
    ///
    /// # Panics
    ///
    /// Panics if the initializer panics.
    #[track_caller]
    pub fn wait(&self) {
        self.progress().wait(false);
    }

    /// Like [`wait`](Self::wait), but keeps waiting if an initializer panics.
    #[track_caller]
    pub fn wait_force(&self) {
        self.progress().wait(true);
    }

    #[track_caller]
    fn progress(&self) -> &Initialization {
        // A static `Once` may guard data shared by all runs, so this run needs exclusive use of the statics.
        dispatch::in_simulation(|core| static_addresses::address_of(self).map(|_| core.lease_statics()));
        self.progress.get(|| Initialization::new(self.initial))
    }
}

impl Default for Once {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Debug for Once {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Once").field("state", &self.progress().peek()).finish()
    }
}
