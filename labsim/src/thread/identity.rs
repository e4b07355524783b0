//! Defines `Thread` and `ThreadId`, which are used to identify and unpark threads.
//!
//! `start.rs` starts and joins threads.

use std::borrow::Cow;
use std::fmt;
use std::marker::PhantomData;
use std::panic::{Location, RefUnwindSafe, UnwindSafe};

use crate::base::execution_mode::{Mode, mode};
use crate::real;
use crate::sim::{self, ThreadKey};

/// A marker type for thread handles from [`thread`](crate::thread), where every thread has a name.
#[derive(Clone, Copy, Debug)]
pub struct Named;

/// A marker type for thread handles from [`std_like::thread`](crate::std_like::thread), where names are optional.
#[derive(Clone, Copy, Debug)]
pub struct Unnamed;

/// A handle to a thread. Use it to get the thread's name and ID, or to unpark the thread.
#[derive(Clone, Debug)]
pub struct Thread<N = Named> {
    pub(super) handle: Handle,
    /// The thread's name, or an empty string if it has none.
    name: Cow<'static, str>,
    naming: PhantomData<N>,
}

#[derive(Clone, Debug)]
pub(super) enum Handle {
    Simulated(ThreadKey),
    Real(real::Parker, std::thread::ThreadId),
    Outside(std::thread::Thread),
    /// The thread was never started, because its node was down or the spawning thread had been killed.
    Never,
}

/// An identifier that is unique among the threads of one run. In a simulation, the same seed produces the same IDs.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct ThreadId(Id);

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Id {
    Simulated(u32),
    Machine(std::thread::ThreadId),
}

impl ThreadId {
    /// Returns whether the thread is waiting for a message, a notification or a timer. Returns `None` outside a
    /// simulation. This is not a simulator operation.
    #[doc(hidden)]
    pub fn awaits_input(self) -> Option<bool> {
        let Id::Simulated(serial) = self.0 else { return None };
        crate::dispatch::in_simulation(|core| core.awaits_input(serial))
    }
}

impl fmt::Debug for ThreadId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Id::Simulated(serial) => write!(f, "ThreadId({serial})"),
            Id::Machine(id) => id.fmt(f),
        }
    }
}

/// Returns a handle to the calling thread.
pub fn current() -> Thread {
    Thread::current()
}

impl Thread {
    /// Returns the name that the thread was spawned with, or "unnamed".
    pub fn name(&self) -> &str {
        if self.name.is_empty() { "unnamed" } else { &self.name }
    }
}

impl Thread<Unnamed> {
    /// Returns the name that the thread was spawned with, if it has one.
    pub fn name(&self) -> Option<&str> {
        Some(&*self.name).filter(|name| !name.is_empty())
    }
}

impl<N> Thread<N> {
    pub(super) fn new(handle: Handle, name: Cow<'static, str>) -> Self {
        Self { handle, name, naming: PhantomData }
    }

    pub(crate) fn current() -> Self {
        if mode() == Mode::Simulated {
            return sim::with(|core| Self::new(Handle::Simulated(core.current_key()), core.given_name()));
        }
        let own = std::thread::current();
        let name = own.name().unwrap_or_default().to_owned().into();
        Self::new(
            if mode() == Mode::Real { Handle::Real(real::parker(), own.id()) } else { Handle::Outside(own) },
            name,
        )
    }

    /// Returns the thread's ID.
    pub fn id(&self) -> ThreadId {
        ThreadId(match &self.handle {
            Handle::Simulated(key) => Id::Simulated(key.serial),
            Handle::Real(_, id) => Id::Machine(*id),
            Handle::Outside(thread) => Id::Machine(thread.id()),
            Handle::Never => Id::Simulated(0),
        })
    }

    /// Wakes the thread if it is blocked in [`park`](super::park). Otherwise, makes its next `park` return immediately.
    #[track_caller]
    pub fn unpark(&self) {
        let place = Location::caller();
        match &self.handle {
            Handle::Simulated(key) => sim::inside(place, |core| {
                if !core.is_muted(place) {
                    core.unpark(*key);
                    core.point(place);
                }
            }),
            Handle::Never => {}
            Handle::Real(parker, _) => {
                assert_outside();
                real::check();
                parker.unpark();
            }
            Handle::Outside(thread) => {
                assert_outside();
                thread.unpark();
            }
        }
    }
}

impl<N> UnwindSafe for Thread<N> {}
impl<N> RefUnwindSafe for Thread<N> {}

/// Panics if the caller is a simulated thread, since simulated threads must not join or unpark OS threads.
#[track_caller]
pub(super) fn assert_outside() {
    assert!(
        mode() != Mode::Simulated,
        "cannot join or unpark a thread that was spawned outside of this simulation; spawn it inside the simulation"
    );
}
