//! Events of servers that are visible from outside, as they happen.
//!
//! An observer is called on the very thread that causes the event, before that thread goes on. So a
//! fault can occur at a moment that no clock could hit.

use std::sync::{Arc, OnceLock, Weak};

use labsim::disk::Change;
use raft_interface::ServerId;

use super::{Lab, Shared};
use crate::watch::MessageEvent;

/// Something that a server does; `server` is its number.
#[derive(Clone, Copy, Debug)]
#[expect(missing_docs, reason = "`server` means the same in all of them")]
pub enum ServerEvent<'a> {
    /// It sends a message, or receives one.
    Message(&'a MessageEvent<'a>),
    /// It has accepted a command.
    Takes { server: usize },
    /// Its service has applied a command.
    Applies {
        server: usize,
        /// No server has applied that index before.
        is_first: bool,
    },
    /// Its service has received a snapshot to install.
    SnapshotTold { server: usize },
    /// It has saved a snapshot of its service.
    SnapshotSaved { server: usize },
    /// It has written to its disk, or synced it.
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
pub struct WeakLab(Weak<Shared>);

impl WeakLab {
    /// The lab, unless the run is over.
    pub fn get(&self) -> Option<Lab> {
        self.0.upgrade().map(|shared| Lab { shared })
    }
}

impl Lab {
    /// A reference to this lab that does not keep it alive.
    pub fn downgrade(&self) -> WeakLab {
        WeakLab(Arc::downgrade(&self.shared))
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

    /// The former name of [`observe`](Self::observe).
    #[deprecated = "it is called observe"]
    pub fn look_on<E: Events>(&self, callback: impl Fn(&E::Event<'_>) + Send + Sync + 'static)
    where
        Self: Reports<E>,
    {
        self.observe(callback);
    }

    /// [`observe`](Self::observe) with the types that the tests know.
    pub(crate) fn on_event(&self, callback: impl Fn(&ServerEvent<'_>) + Send + Sync + 'static) {
        let set = self.shared.observer.0.set(Box::new(callback));
        assert!(set.is_ok(), "there is an observer already");
    }
}
