//! Lets a test observe the servers' externally visible events as they happen.
//!
//! An observer is called synchronously on the thread that causes the event. This lets a test inject a fault more
//! precisely than any timer could.

use std::sync::{Arc, OnceLock, Weak};

use labsim::disk::Change;
use raft_interface::ServerId;

use super::{Lab, Shared};
use crate::watch::MessageEvent;
use testbed::WeakGroup;

/// An event of a server that is visible from outside. In each variant, `server` is the server's number.
#[derive(Clone, Copy, Debug)]
#[expect(missing_docs, reason = "`server` means the same in all of them")]
pub enum ServerEvent<'a> {
    /// A server sends a message, or receives one.
    Message(&'a MessageEvent<'a>),
    /// A server has accepted a command.
    Accepts { server: usize },
    /// A server's service has applied a command.
    Applies {
        server: usize,
        /// True if no server has applied this index before.
        is_first: bool,
    },
    /// A server's service has received a snapshot to install.
    InstallsSnapshot { server: usize },
    /// A server has saved a snapshot of its service.
    SnapshotSaved { server: usize },
    /// A server has written to its disk, or synced it.
    Writes {
        server: usize,
        /// True if the write has truncated a file.
        is_cut: bool,
    },
}

/// Converts server events into a form with the message types of the Raft under test, for a student's own tests.
pub trait Events: 'static {
    /// The event type that the test's callback receives.
    type Event<'a>;

    /// Converts `event` to the test's event type and passes it to `callback`, if it can be converted.
    fn report(event: &ServerEvent<'_>, callback: &dyn Fn(&Self::Event<'_>));
}

/// A marker trait that selects which `Events` conversion `observe` uses, so that the compiler can infer the argument
/// type of a test's callback. The code under test implements it once for [`Lab`].
pub trait Reports<E: Events> {}

type Callback = Box<dyn Fn(&ServerEvent<'_>) + Send + Sync>;

/// The callbacks with which a test and its scripts observe server events.
#[derive(Default)]
pub(super) struct Observer {
    of_test: OnceLock<Callback>,
    /// The callbacks of a swarm test's script, and of a scenario file.
    of_scripts: [OnceLock<Callback>; 2],
}

impl Observer {
    pub(super) fn show(&self, event: &ServerEvent<'_>) {
        for slot in &self.of_scripts {
            if let Some(callback) = slot.get() {
                callback(event);
            }
        }
        if let Some(callback) = self.of_test.get() {
            callback(event);
        }
    }

    pub(super) fn show_written(&self, server: ServerId, change: &Change<'_>) {
        let is_cut = matches!(change, Change::File { before, after, .. } if after < before);
        self.show(&ServerEvent::Writes { server: server.0 as usize, is_cut });
    }
}

/// A weak reference to a `Lab` (the Raft group under test), for callbacks and other data that the group itself owns.
#[derive(Clone)]
pub struct WeakLab {
    group: WeakGroup,
    shared: Weak<Shared>,
}

impl WeakLab {
    /// Upgrades the weak reference to the lab. Returns `None` once the run is over.
    pub fn get(&self) -> Option<Lab> {
        Some(Lab { group: self.group.get()?, shared: self.shared.upgrade()? })
    }
}

impl Lab {
    /// A reference to this lab that does not keep it alive.
    pub fn downgrade(&self) -> WeakLab {
        WeakLab { group: self.group.weak_group(), shared: Arc::downgrade(&self.shared) }
    }

    /// Calls `callback` for each server event from now on, after the rule checks. The callback must not block or own a
    /// `Lab`. It may crash servers, even the event's own, and change links. During a disk write it may only crash.
    ///
    /// # Panics
    ///
    /// If there is an observer already.
    pub fn observe<E: Events>(&self, callback: impl Fn(&E::Event<'_>) + Send + Sync + 'static)
    where
        Self: Reports<E>,
    {
        self.on_event(move |event| E::report(event, &callback));
    }

    /// Sets the callback that observes server events. It gets messages in the types of `raft_interface`.
    pub(crate) fn on_event(&self, callback: impl Fn(&ServerEvent<'_>) + Send + Sync + 'static) {
        let set = self.shared.observer.of_test.set(Box::new(callback));
        assert!(set.is_ok(), "an observer is already installed");
    }

    /// Sets a callback with which a script observes server events, beside the test's own callback.
    pub(crate) fn on_event_for_script(&self, callback: impl Fn(&ServerEvent<'_>) + Send + Sync + 'static) {
        let free = self.shared.observer.of_scripts.iter().find(|slot| slot.get().is_none());
        let _ = free.expect("a run has at most two scripts").set(Box::new(callback));
    }

    /// Calls `callback` when a server publishes a new role, commit index or configuration. It must not block or lock.
    pub(crate) fn on_state_change(&self, callback: impl Fn(usize, scenario_file::Change) + Send + Sync + 'static) {
        self.shared.watchers.lock().on_change(callback);
    }
}
