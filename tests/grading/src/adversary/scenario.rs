//! What a scenario is: numbers that are drawn from the seed, and the actions that use them.
//!
//! The scenarios themselves are in `scenarios`.

use std::fmt;
use std::sync::Arc;

use super::director::{Director, Leader};
use super::recipes::Allowed;
use super::rng::Rng;
use super::triggers::Trigger;

/// A short sequence of faults and commands that one family of bugs cannot survive, with its numbers.
///
/// Numbers of commands are counts; all other numbers are milliseconds. A server is chosen by its
/// role, or by a number of any size that is reduced to one of the available servers.
#[derive(Clone)]
pub(super) struct Scenario {
    /// The scenario's actions, with their numbers, in one line of a report.
    pub(super) text: String,
    /// The triggers that belong to it. More triggers may be drawn.
    pub(super) triggers: Vec<Trigger>,
    pub(super) play: Arc<Play>,
}

/// Plays a scenario, with the leader at the beginning, which its text calls L1. If a wait times out, `?` ends the
/// scenario, but not the run.
type Play = dyn Fn(&mut Director<'_>, Leader) -> Option<()> + Send + Sync;

impl Scenario {
    /// A scenario without triggers.
    pub(super) fn new(
        text: String,
        play: impl Fn(&mut Director<'_>, Leader) -> Option<()> + Send + Sync + 'static,
    ) -> Self {
        Self { text, triggers: Vec::new(), play: Arc::new(play) }
    }
}

impl fmt::Debug for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// The facts on which the numbers of a scenario depend, besides chance.
#[derive(Clone, Copy, Debug)]
pub(super) struct ScenarioContext {
    pub(super) allowed: Allowed,
    pub(super) servers: usize,
    /// How many commands there are from one snapshot to the next.
    pub(super) snapshot_every: usize,
}

impl ScenarioContext {
    /// A number of commands; none if the part has no commands.
    pub(super) fn commands(&self, rng: &mut Rng, low: usize, high: usize) -> usize {
        if self.allowed.commands { rng.count(low, high) } else { 0 }
    }

    /// How a server is taken down.
    pub(super) fn down(&self, rng: &mut Rng) -> Down {
        if self.allowed.crashes && rng.chance(0.6) { Down::Crash } else { Down::Isolate }
    }

    /// A crash, or isolation if servers may not crash.
    pub(super) fn crash(&self) -> Down {
        if self.allowed.crashes { Down::Crash } else { Down::Isolate }
    }
}

/// How a server is taken down.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Down {
    /// The server loses the data that it had not synced.
    Crash,
    /// The server goes on, isolated.
    Isolate,
}

impl fmt::Display for Down {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if *self == Self::Crash { "crashed" } else { "isolated" })
    }
}
