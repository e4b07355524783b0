//! Defines `Scenario`, a script of faults and commands whose parameters are drawn from the seed.
//!
//! The scenarios themselves are in `scenarios`.

use std::fmt;
use std::sync::Arc;

use super::allowed::Allowed;
use super::director::{Director, Leader};
use super::down::Down;
use super::rng::Rng;
use super::triggers::Trigger;

/// A short script of faults and commands that exposes one family of bugs, with its randomly drawn parameters.
///
/// In the scenario builders, durations are in milliseconds. A server is selected either by its role or by a random
/// number (usually called `which`) modulo the number of eligible servers.
#[derive(Clone)]
pub(super) struct Scenario {
    /// A one-line description of the scenario's actions and parameters, for reports.
    pub(super) text: String,
    /// The faults that this scenario injects when a server does something specific, such as a crash right after it
    /// votes. The episode that plays the scenario may add random ones.
    pub(super) triggers: Vec<Trigger>,
    pub(super) play: Arc<Play>,
}

/// The function that plays a scenario by injecting its faults. Its `Leader` argument is the leader at the start, called
/// L1 in scenario descriptions. It returns `None` if one of its waits times out, which ends the scenario but does not
/// fail the run.
type Play = dyn Fn(&mut Director<'_>, Leader) -> Option<()> + Send + Sync;

impl Scenario {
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

/// The settings of a run that a scenario's random parameters depend on.
#[derive(Clone, Copy, Debug)]
pub(super) struct ScenarioContext {
    pub(super) allowed: Allowed,
    pub(super) servers: usize,
    /// The number of log entries after which the service takes its next snapshot.
    pub(super) snapshot_every: usize,
}

impl ScenarioContext {
    /// Returns a random number of commands for a scenario to submit, from `low` to `high`. Returns 0 in a lab part
    /// whose adversary submits no commands.
    pub(super) fn commands(&self, rng: &mut Rng, low: usize, high: usize) -> usize {
        if self.allowed.commands { rng.count(low, high) } else { 0 }
    }

    /// Draws whether to take a server down by a crash or by isolation. It is always isolation if crashes are not
    /// allowed.
    pub(super) fn down(&self, rng: &mut Rng) -> Down {
        if self.allowed.crashes && rng.chance(0.6) { Down::Crash } else { Down::Isolate }
    }

    pub(super) fn crash(&self) -> Down {
        if self.allowed.crashes { Down::Crash } else { Down::Isolate }
    }
}
