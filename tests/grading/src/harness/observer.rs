//! Events of servers that are visible from outside, as they happen.
//!
//! An observer is called on the very thread that causes the event, before that thread goes on. So a
//! fault can occur at a moment that no clock could hit.

use std::sync::{Arc, OnceLock, Weak};

use labsim::disk::Change;
use raft_interface::ServerId;

use super::{Lab, Shared};
use crate::testbed::{GroupState, WeakTestbed};
use crate::watch::MessageEvent;

/// Something that a server does; `server` is its number.
#[derive(Clone, Copy, Debug)]
#[expect(missing_docs, reason = "`server` means the same in all of them")]
pub enum ServerEvent<'a> {
    /// A server sends a message, or receives one.
    Message(&'a MessageEvent<'a>),
    /// A server has accepted a command.
    Takes { server: usize },
    /// A server's service has applied a command.
    Applies {
        server: usize,
        /// No server has applied that index before.
        is_first: bool,
    },
    /// A server's service has received a snapshot to install.
    SnapshotTold { server: usize },
    /// A server has saved a snapshot of its service.
    SnapshotSaved { server: usize },
    /// A server has written to its disk, or synced it.
    Writes {
        server: usize,
        /// A file has become shorter.
        is_cut: bool,
    },
}

/// The events as a test of one's own receives them: with the types of the Raft under test.
pub trait Events: 'static {
    /// An event.
    type Event<'a>;

    /// Calls `callback` with this event, if there is a form of it.
    fn report(event: &ServerEvent<'_>, callback: &dyn Fn(&Self::Event<'_>));
}

/// Implemented for [`Lab`] once in a program, so that the compiler infers `E`, and with it the type of a closure's
/// argument.
pub trait Reports<E: Events> {}

type Callback = Box<dyn Fn(&ServerEvent<'_>) + Send + Sync>;

/// The observer, if there is one.
#[derive(Default)]
pub(super) struct Observer(OnceLock<Callback>);

impl Observer {
    pub(super) fn show(&self, event: &ServerEvent<'_>) {
        if let Some(callback) = self.0.get() {
            callback(event);
        }
    }

    /// Reports a step of a server on its disk.
    pub(super) fn show_written(&self, server: ServerId, change: &Change<'_>) {
        let is_cut = matches!(change, Change::File { before, after, .. } if after < before);
        self.show(&ServerEvent::Writes { server: server.0 as usize, is_cut });
    }
}

/// A lab that may no longer exist: for data that the lab itself owns.
#[derive(Clone)]
pub struct WeakLab {
    testbed: WeakTestbed,
    group: Weak<GroupState>,
    shared: Weak<Shared>,
}

impl WeakLab {
    /// The lab, unless the run is over.
    pub fn get(&self) -> Option<Lab> {
        Some(Lab { group: self.testbed.get()?.group_of(self.group.upgrade()?), shared: self.shared.upgrade()? })
    }
}

impl Lab {
    /// A reference to this lab that does not keep it alive.
    pub fn downgrade(&self) -> WeakLab {
        WeakLab { testbed: self.weak(), group: Arc::downgrade(self.state()), shared: Arc::downgrade(&self.shared) }
    }

    /// Calls `callback` for all events from now on, after the watchers have judged them. It must not
    /// wait, and must own no lab. It may crash servers, even the one whose event it is, and change
    /// links; during a disk write it may only crash.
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

    /// Sets the observer, which gets messages in the types of `raft_interface`.
    pub(crate) fn on_event(&self, callback: impl Fn(&ServerEvent<'_>) + Send + Sync + 'static) {
        let set = self.shared.observer.0.set(Box::new(callback));
        assert!(set.is_ok(), "there is an observer already");
    }
}
