//! The adversary, a randomized test that provokes bugs with targeted faults instead of waiting for them to appear by
//! chance.
//!
//! Purely random faults find few bugs, because a random crash rarely hits a server at a critical moment. The adversary
//! uses two techniques to find bugs within a few seeds. *Scenarios* are short sequences of faults and commands that
//! each expose one family of bugs, with different parameters in every run. *Triggers* inject a fault at the exact
//! moment when a server performs a particular action. A run has three phases:
//!
//! 1. Wait for the first leader.
//! 2. Run each of the lab part's scenarios at least once, in random order. Each scenario has its own network
//!    conditions, which may be clean or unreliable, and all faults are repaired when it ends.
//! 3. Run the final recovery check. An isolated bare majority, and then the full cluster, must elect a leader and
//!    commit within a time limit.
//!
//! The watchers check the servers throughout the run. Before the last phase, a wait that times out ends the current
//! scenario but does not fail the run. The exception is the `idle` scenario, which has its own recovery check.
//!
//! Part 2B then continues with the rounds in `late_start.rs` and `idle_catch_up.rs`, and parts 3A and 3B with those in
//! `history_rounds.rs`.
//!
//! Read `recipes.rs` first, and then a scenario such as `figure_8` in `scenarios/logs.rs`, which reproduces Figure 8 of
//! the paper. `plan.rs` describes a run as data, and `play.rs` executes it.
//!
//! In addition to these scenarios, the `swarm` module generates scripts that inject arbitrary faults at arbitrary
//! times. The `script` module executes both these scripts and hand-written scenario files.
//!
//! Two things are not covered: losing in-flight messages when a link is cut (in labrpc, a request or reply that is
//! already in flight survives the cut), and triggers that would need access to a server's internals.
//!
//! Boundary: the adversary runs on a `Lab`, and gets all its information about the lab part from the recipe.

mod aimed_faults;
mod aimed_scenarios;
mod allowed;
mod background_client;
mod clients;
mod director;
mod down;
mod fault_profile;
mod heal;
mod history_rounds;
mod idle_catch_up;
mod injector;
mod late_start;
mod plan;
mod play;
mod recipes;
mod rng;
mod scenario;
mod scenarios;
pub mod script;
mod script_state;
mod swarm;
mod triggers;
mod wake_up;

pub use self::aimed_faults::aimed_faults;
pub use self::aimed_scenarios::aimed_scenario;
pub use self::allowed::Allowed;
pub use self::fault_profile::FaultProfile;
pub(crate) use self::history_rounds::{HISTORY_ROUNDS, play_history_rounds};
pub(crate) use self::plan::Plan;
pub use self::play::run;
pub(crate) use self::play::{LAST_ROUNDS_2B, run_2b};
pub use self::recipes::{RECIPE_2A, RECIPE_2B, RECIPE_2C, RECIPE_2D, RECIPE_2E, RECIPE_3A, RECIPE_3B, Recipe};
pub use self::scenarios::ScenarioKind;
pub(crate) use self::swarm::generate;
pub use self::triggers::{FaultAction, Moment, Trigger};
#[doc(hidden)]
pub use self::{clients::Calls, director::Director};
