//! Provides checkers that report [`Violation`]s, so that code written for earlier releases still compiles.

use std::fmt::Debug;
use std::time::Duration;

use raft_interface::{Bytes, EntryId, Index, ServerId, View};
use testbed::check::Violation;

use crate::watch::{Applies, ClusterModel, MessageEvent, ViewDiff, Watchers, watcher};

/// A checker that is called for each event of a run. A method that returns a violation ends the run.
///
/// `model` already includes the current event, unless a method's documentation says otherwise.
#[doc(hidden)]
pub trait Watcher: Debug + Send {
    /// Turns on a stricter check: whatever a server acknowledges must be in the state that a restart would load from
    /// its disk.
    fn thorough(&mut self) {}

    /// Called just before a server crashes.
    fn crashes(&mut self, _server: ServerId) {}

    /// Called when a server starts or restarts. `model` still describes the server before the restart.
    fn begin_life(&mut self, _model: &ClusterModel, _server: ServerId, _moment: Duration) {}

    /// Checks the first state that a server publishes after it starts. `model` still has the log from before the
    /// restart.
    fn begins(&mut self, _model: &ClusterModel, _view: &View, _moment: Duration) -> Result<(), Violation> {
        Ok(())
    }

    /// Reports a server that has missed a deadline, such as that of a heartbeat, by the time `moment`.
    fn check_due(&mut self, _model: &ClusterModel, _moment: Duration) -> Result<(), Violation> {
        Ok(())
    }

    /// Runs instead of `observe` when a server publishes the same state as before, as it does after most critical
    /// sections. Only the election deadline may differ. By default it checks for overdue actions, such as a missing
    /// heartbeat.
    fn repeats(&mut self, model: &ClusterModel, _view: &View, moment: Duration) -> Result<(), Violation> {
        self.check_due(model, moment)
    }

    /// Checks a published view (a server's state) that differs from the server's last one.
    fn observe(
        &mut self,
        _model: &ClusterModel,
        _diff: &ViewDiff,
        _view: &View,
        _moment: Duration,
    ) -> Result<(), Violation> {
        Ok(())
    }

    /// Checks a message when it is sent, and again when it arrives.
    fn hear(&mut self, _model: &ClusterModel, _event: &MessageEvent<'_>) -> Result<(), Violation> {
        Ok(())
    }

    /// Checks a server after its disk was synced.
    fn synced(&mut self, _model: &ClusterModel, _server: ServerId, _moment: Duration) -> Result<(), Violation> {
        Ok(())
    }

    /// Checks a command that a server delivers to its service. The id has the index and term that the server claims.
    fn applies(
        &mut self,
        _model: &ClusterModel,
        _server: ServerId,
        _id: EntryId,
        _moment: Duration,
    ) -> Result<(), Violation> {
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

    fn begin_life(&mut self, model: &ClusterModel, server: ServerId, moment: Duration) {
        watcher::Watcher::begin_life(self, model, server, moment);
    }

    fn begins(&mut self, model: &ClusterModel, view: &View, moment: Duration) -> Result<(), Violation> {
        watcher::Watcher::begins(self, model, view, moment).map_err(Violation::from)
    }

    fn check_due(&mut self, model: &ClusterModel, moment: Duration) -> Result<(), Violation> {
        watcher::Watcher::check_due(self, model, moment).map_err(Violation::from)
    }

    fn repeats(&mut self, model: &ClusterModel, view: &View, moment: Duration) -> Result<(), Violation> {
        watcher::Watcher::repeats(self, model, view, moment).map_err(Violation::from)
    }

    fn observe(
        &mut self,
        model: &ClusterModel,
        diff: &ViewDiff,
        view: &View,
        moment: Duration,
    ) -> Result<(), Violation> {
        watcher::Watcher::observe(self, model, diff, view, moment).map_err(Violation::from)
    }

    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> Result<(), Violation> {
        watcher::Watcher::hear(self, model, event).map_err(Violation::from)
    }

    fn synced(&mut self, model: &ClusterModel, server: ServerId, moment: Duration) -> Result<(), Violation> {
        watcher::Watcher::synced(self, model, server, moment).map_err(Violation::from)
    }

    fn applies(
        &mut self,
        model: &ClusterModel,
        server: ServerId,
        id: EntryId,
        moment: Duration,
    ) -> Result<(), Violation> {
        watcher::Watcher::applies(self, model, server, id, moment).map_err(Violation::from)
    }
}

#[doc(hidden)]
impl Watchers {
    /// Checks the view (state) that a server has just published.
    pub fn observe(&mut self, moment: Duration, view: &View) -> Result<(), Violation> {
        Ok(self.judge_view(moment, view)?)
    }

    /// Checks a message that is being sent or delivered.
    pub fn hear(&mut self, event: &MessageEvent<'_>) -> Result<(), Violation> {
        Ok(self.judge_message(event)?)
    }

    /// Checks a command that a server delivers to its service. `id` has the index and term that the server claims.
    pub fn applies(&mut self, moment: Duration, server: ServerId, id: EntryId) -> Result<(), Violation> {
        Ok(self.judge_apply(moment, server, id)?)
    }

    /// Checks a server after its disk was synced.
    pub fn synced(&mut self, moment: Duration, server: ServerId) -> Result<(), Violation> {
        Ok(self.judge_sync(moment, server)?)
    }

    /// Returns the violation that explains why `server` panicked with `message`, if a broken rule is the cause.
    pub fn why_panicked(&self, server: ServerId, message: &str) -> Option<Violation> {
        self.finding_of_panic(&server.to_string(), message).map(Violation::from)
    }
}

#[doc(hidden)]
impl Applies {
    /// Records and checks that a server's service receives `command` at `index`.
    pub fn command(
        &mut self,
        moment: Duration,
        server: ServerId,
        index: Index,
        command: &Bytes,
    ) -> Result<(), Violation> {
        Ok(self.receive(moment, server, index, command)?)
    }

    /// Records and checks that a server's service replaces its state with the snapshot `data`, taken at `index`.
    pub fn snapshot(&mut self, moment: Duration, server: ServerId, index: Index, data: &[u8]) -> Result<(), Violation> {
        Ok(self.install(moment, server, index, data)?)
    }
}
