//! What only programs of earlier releases need: lists of rule ids, and watchers whose findings are [`Violation`]s.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::LazyLock;
use std::time::Duration;

use raft_interface::{Bytes, EntryId, Index, ServerId, View};

use crate::check::rule::{Group, ids};
use crate::check::{Rule, Violation};
use crate::harness::{Events, Lab, Reports};
use crate::suites::{self, LabTest};
use crate::watch::{Applies, ClusterModel, MessageEvent, ViewDiff, Watchers, watcher};

/// The ids of the rules of Figures 2 and 13, and of two that the figures take for granted. raft
/// cites each of them at the line that obeys it.
pub const RULES: [&str; 29] = ids(Some(Group::Algorithm));

/// The ids of the five properties of Figure 3, and of the rules that follow from them.
pub const PROMISES: [&str; 21] = ids(Some(Group::Property));

/// The ids of the rules of membership changes (§6), which raft cites too.
pub const MEMBERSHIP: [&str; 7] = ids(Some(Group::Membership));

/// The ids of all rules.
pub const IDS: [&str; Rule::ALL.len()] = ids(None);

/// A placeholder for deserialization, which is replaced by the real test.
impl Default for &'static LabTest {
    fn default() -> Self {
        suites::all().next().expect("there are tests")
    }
}

/// [`Rule::place`] of the rule with this id.
pub fn section(rule: &str) -> Option<&'static str> {
    Rule::from_id(rule)?.place()
}

/// [`Rule::summary`] of the rule with this id. Empty if there is no such rule, or if a message about it says as much.
pub fn says(rule: &str) -> &'static str {
    use Rule::{BusyLoop, Deadlock, Leaders2, LockHeld, OutsideWorld, Stuck};
    static SUMMARIES: LazyLock<BTreeMap<&str, String>> = LazyLock::new(|| {
        let adds = |rule: &&Rule| !matches!(rule, Leaders2 | LockHeld | Deadlock | Stuck | BusyLoop | OutsideWorld);
        Rule::ALL.iter().filter(adds).map(|rule| (rule.id(), rule.summary())).collect()
    });
    SUMMARIES.get(rule).map_or("", String::as_str)
}

/// [`Rule::common_mistakes`] of the rule with this id, as a line.
pub fn often(rule: &str) -> Option<String> {
    Some(format!("common mistakes: {}", Rule::from_id(rule)?.common_mistakes()?))
}

/// Judges a run by its events. Each method may end the run with a broken promise.
///
/// `model` has what the servers have shown so far, this event included, unless a method's comment
/// differs.
#[doc(hidden)]
pub trait Watcher: Debug + Send {
    /// From now on, every promise is compared with the state that a restart would find on disk.
    fn thorough(&mut self) {}

    /// A server is about to crash.
    fn crashes(&mut self, _server: ServerId) {}

    /// A server starts. `model` still describes it before the restart.
    fn begin_life(&mut self, _model: &ClusterModel, _server: ServerId, _moment: Duration) {}

    /// A server publishes its first view after a start. `model` does not have that view yet, but
    /// the log from before the restart.
    fn begins(&mut self, _model: &ClusterModel, _view: &View, _moment: Duration) -> Result<(), Violation> {
        Ok(())
    }

    /// Time has passed: what was due before `moment` must have happened.
    fn check_due(&mut self, _model: &ClusterModel, _moment: Duration) -> Result<(), Violation> {
        Ok(())
    }

    /// A server publishes the same view as before, as most critical sections do. Only its election
    /// deadline may have changed.
    fn repeats(&mut self, model: &ClusterModel, _view: &View, moment: Duration) -> Result<(), Violation> {
        self.check_due(model, moment)
    }

    /// A server publishes a view that differs from its last one.
    fn observe(
        &mut self,
        _model: &ClusterModel,
        _diff: &ViewDiff,
        _view: &View,
        _moment: Duration,
    ) -> Result<(), Violation> {
        Ok(())
    }

    /// A message leaves or arrives.
    fn hear(&mut self, _model: &ClusterModel, _event: &MessageEvent<'_>) -> Result<(), Violation> {
        Ok(())
    }

    /// A server's disk was synced.
    fn synced(&mut self, _model: &ClusterModel, _server: ServerId, _moment: Duration) -> Result<(), Violation> {
        Ok(())
    }

    /// A server gives its service a command, of that term according to the server.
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
    /// A server publishes a view.
    pub fn observe(&mut self, moment: Duration, view: &View) -> Result<(), Violation> {
        Ok(self.judge_view(moment, view)?)
    }

    /// A message leaves or arrives.
    pub fn hear(&mut self, event: &MessageEvent<'_>) -> Result<(), Violation> {
        Ok(self.judge_message(event)?)
    }

    /// A server gives its service a command, of `id`'s term according to the server.
    pub fn applies(&mut self, moment: Duration, server: ServerId, id: EntryId) -> Result<(), Violation> {
        Ok(self.judge_apply(moment, server, id)?)
    }

    /// A server's disk was synced.
    pub fn synced(&mut self, moment: Duration, server: ServerId) -> Result<(), Violation> {
        Ok(self.judge_sync(moment, server)?)
    }

    /// The rule that `server` has broken, if it panicked with `message` because of that.
    pub fn why_panicked(&self, server: ServerId, message: &str) -> Option<Violation> {
        self.finding_of_panic(&server.to_string(), message).map(Violation::from)
    }
}

#[doc(hidden)]
impl Applies {
    /// A service receives `command` to execute.
    pub fn command(
        &mut self,
        moment: Duration,
        server: ServerId,
        index: Index,
        command: &Bytes,
    ) -> Result<(), Violation> {
        Ok(self.receive(moment, server, index, command)?)
    }

    /// A service forgets everything and installs `data`, the state as of `index`.
    pub fn snapshot(&mut self, moment: Duration, server: ServerId, index: Index, data: &[u8]) -> Result<(), Violation> {
        Ok(self.install(moment, server, index, data)?)
    }
}

#[doc(hidden)]
impl Lab {
    /// The former name of [`observe`](Self::observe).
    #[deprecated = "it is called observe"]
    pub fn look_on<E: Events>(&self, callback: impl Fn(&E::Event<'_>) + Send + Sync + 'static)
    where
        Self: Reports<E>,
    {
        self.observe(callback);
    }
}
