//! The older view of the watchers: each finding is a [`Broken`], whatever its class.
//!
//! Boundary: converts. Tests that were written with these names go on working.

use std::fmt::Debug;
use std::time::Duration;

use raft::{Bytes, EntryId, Index, ServerId, View};

use super::{Applies, Coverage, Goal, Known, LastView, ViewDiff, Watchers, Wire, watcher};
use crate::check::Broken;

/// The former name of [`Coverage`].
#[deprecated = "it is called Coverage"]
pub type Sights = Coverage;

/// The former name of [`Goal`].
#[deprecated = "it is called Goal"]
pub type Sight = Goal;

/// The former name of [`LastView`].
#[deprecated = "it is called LastView"]
pub type Face = LastView;

/// The former name of [`ViewDiff`].
#[deprecated = "it is called ViewDiff"]
pub type Step = ViewDiff;

/// Judges a run by its events. Each method may end the run with a broken promise.
///
/// `known` has what the servers have shown so far, this event included, unless a method's comment
/// differs.
pub trait Watcher: Debug + Send {
    /// From now on, every promise is compared with the state that a restart would find on disk.
    fn thorough(&mut self) {}

    /// A server is about to crash.
    fn crashes(&mut self, _server: ServerId) {}

    /// A server starts. `known` still describes it before the restart.
    fn begin_life(&mut self, _known: &Known, _server: ServerId, _moment: Duration) {}

    /// A server publishes its first view after a start. `known` does not have that view yet, but
    /// the log from before the restart.
    fn begins(&mut self, _known: &Known, _view: &View, _moment: Duration) -> Result<(), Broken> {
        Ok(())
    }

    /// Time has passed: what was due before `moment` must have happened.
    fn check_due(&mut self, _known: &Known, _moment: Duration) -> Result<(), Broken> {
        Ok(())
    }

    /// A server publishes the same view as before, as most critical sections do. Only its election
    /// deadline may have changed.
    fn repeats(&mut self, known: &Known, _view: &View, moment: Duration) -> Result<(), Broken> {
        self.check_due(known, moment)
    }

    /// A server publishes a view that differs from its last one.
    fn observe(&mut self, _known: &Known, _diff: &ViewDiff, _view: &View, _moment: Duration) -> Result<(), Broken> {
        Ok(())
    }

    /// A message leaves or arrives.
    fn hear(&mut self, _known: &Known, _wire: &Wire<'_>) -> Result<(), Broken> {
        Ok(())
    }

    /// A server's disk was synced.
    fn synced(&mut self, _known: &Known, _server: ServerId, _moment: Duration) -> Result<(), Broken> {
        Ok(())
    }

    /// A server gives its service a command, of that term according to the server.
    fn applies(&mut self, _known: &Known, _server: ServerId, _id: EntryId, _moment: Duration) -> Result<(), Broken> {
        Ok(())
    }
}

impl<T: watcher::Watcher> Watcher for T {
    fn thorough(&mut self) {
        watcher::Watcher::thorough(self);
    }

    fn crashes(&mut self, server: ServerId) {
        watcher::Watcher::crashes(self, server);
    }

    fn begin_life(&mut self, known: &Known, server: ServerId, moment: Duration) {
        watcher::Watcher::begin_life(self, known, server, moment);
    }

    fn begins(&mut self, known: &Known, view: &View, moment: Duration) -> Result<(), Broken> {
        watcher::Watcher::begins(self, known, view, moment).map_err(Broken::from)
    }

    fn check_due(&mut self, known: &Known, moment: Duration) -> Result<(), Broken> {
        watcher::Watcher::check_due(self, known, moment).map_err(Broken::from)
    }

    fn repeats(&mut self, known: &Known, view: &View, moment: Duration) -> Result<(), Broken> {
        watcher::Watcher::repeats(self, known, view, moment).map_err(Broken::from)
    }

    fn observe(&mut self, known: &Known, diff: &ViewDiff, view: &View, moment: Duration) -> Result<(), Broken> {
        watcher::Watcher::observe(self, known, diff, view, moment).map_err(Broken::from)
    }

    fn hear(&mut self, known: &Known, wire: &Wire<'_>) -> Result<(), Broken> {
        watcher::Watcher::hear(self, known, wire).map_err(Broken::from)
    }

    fn synced(&mut self, known: &Known, server: ServerId, moment: Duration) -> Result<(), Broken> {
        watcher::Watcher::synced(self, known, server, moment).map_err(Broken::from)
    }

    fn applies(&mut self, known: &Known, server: ServerId, id: EntryId, moment: Duration) -> Result<(), Broken> {
        watcher::Watcher::applies(self, known, server, id, moment).map_err(Broken::from)
    }
}

impl Watchers {
    /// A server publishes a view.
    pub fn observe(&mut self, moment: Duration, view: &View) -> Result<(), Broken> {
        Ok(self.judge_view(moment, view)?)
    }

    /// A message leaves or arrives.
    pub fn hear(&mut self, wire: &Wire<'_>) -> Result<(), Broken> {
        Ok(self.judge_message(wire)?)
    }

    /// A server gives its service a command, of `id`'s term according to the server.
    pub fn applies(&mut self, moment: Duration, server: ServerId, id: EntryId) -> Result<(), Broken> {
        Ok(self.judge_apply(moment, server, id)?)
    }

    /// A server's disk was synced.
    pub fn synced(&mut self, moment: Duration, server: ServerId) -> Result<(), Broken> {
        Ok(self.judge_sync(moment, server)?)
    }

    /// The rule that `server` has broken, if it panicked with `message` because of that.
    pub fn why_panicked(&self, server: ServerId, message: &str) -> Option<Broken> {
        self.finding_of_panic(&server.to_string(), message).map(Broken::from)
    }
}

impl Applies {
    /// A service receives `command` to execute.
    pub fn command(&mut self, moment: Duration, server: ServerId, index: Index, command: &Bytes) -> Result<(), Broken> {
        Ok(self.receive(moment, server, index, command)?)
    }

    /// A service forgets everything and installs `data`, the state as of `index`.
    pub fn snapshot(&mut self, moment: Duration, server: ServerId, index: Index, data: &[u8]) -> Result<(), Broken> {
        Ok(self.install(moment, server, index, data)?)
    }
}
