//! The adversary, a randomized test that provokes bugs with targeted faults instead of waiting for them to show.
//!
//! Purely random faults find few bugs: a server that crashes now and then mostly crashes between
//! two interesting moments. Two things find bugs in few seeds. *Scenarios* are short sequences of
//! faults and commands that one family of bugs cannot survive, each played with other numbers in
//! every run. *Triggers* are faults at the very moment that a server does something. So a run of
//! the adversary has three acts:
//!
//! 1. a first leader;
//! 2. the part's bag of scenarios, each played at least once, in a random order, and each on a
//!    network of its own, clean or rough; after each one, all faults are repaired;
//! 3. the heal test: a bare majority by itself, and then all servers, must elect a leader and
//!    commit in time. No time limit applies before this act.
//!
//! Throughout the run the watchers judge what servers do. The adversary itself judges nothing
//! before the last act: a wait that ends too late ends its scenario, but not the run.
//!
//! Read `recipes.rs` first, then a scenario: `figure_8` in `scenarios/logs.rs` is the paper's own. `plan.rs` is a run as
//! data, and `play.rs` plays it.
//!
//! Beside these scenarios, `swarm` generates scripts from any fault at any moment. `script` plays such a script, and
//! also the scenario files that people write.
//!
//! Left out: the loss of messages in flight when a link is cut (labrpc's requests and replies
//! survive a cut once they travel), and triggers that would need to see into a server.
//!
//! Boundary: plays on a `Lab`. Knows its part only by the recipe.

mod aimed_faults;
mod aimed_scenarios;
mod allowed;
mod background_client;
mod clients;
mod director;
mod down;
mod fault_profile;
mod heal;
mod injector;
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
pub use self::background_client::Client;
pub use self::fault_profile::FaultProfile;
pub use self::plan::{Episode, Plan};
pub use self::play::run;
pub use self::recipes::{RECIPE_2A, RECIPE_2B, RECIPE_2C, RECIPE_2D, RECIPE_2E, RECIPE_3A, RECIPE_3B, Recipe};
pub use self::scenarios::ScenarioKind;
pub(crate) use self::swarm::generate;
pub use self::triggers::{FaultAction, Moment, Trigger};
#[doc(hidden)]
pub use self::{clients::Calls, director::Director};
