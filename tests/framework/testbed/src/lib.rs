//! Provides the building blocks for any lab's tests: server groups, clients, faults, watchers and findings.
//!
//! Read `world/mod.rs` first, and `tests/docs/write-a-lab.md` for examples. Each module depends only on those above it:
//!
//! | module | contents |
//! |---|---|
//! | [`decision_ids`] | the ID ranges that identify rounds, clients, groups and messages during shrinking |
//! | [`topology`] | the mapping from nodes to server groups and names |
//! | [`check`] | findings, with their codes and rules |
//! | [`events`] | the events that a test adds to a recorded run |
//! | [`finding_log`] | the warnings of a run, and the finding that ends it |
//! | `history`, `model` | typed client calls, and a linearizability check against a [`Model`] |
//! | `world` | the [`Testbed`] with its [`Group`]s of servers: links, crashes, watchers and verdicts |
//! | `clients`, `actor` | [`Clients`] whose calls are recorded, and nodes that run a test's jobs |
//! | `fault_rule` | a [`FaultRule`], which drops, delays or duplicates selected messages |
//! | `races` | simultaneous requests and stalled threads, which expose race conditions |
//!
//! Boundary: this crate does not depend on any program under test or on any particular test. Lab-specific checks appear
//! only in the public [`Code`] and [`Rule`](check::Rule) enums, whose variants stored runs refer to.

mod actor;
pub mod check;
mod clients;
#[doc(hidden)]
pub mod decision_ids;
#[doc(hidden)]
pub mod events;
mod fault_rule;
#[doc(hidden)]
pub mod finding_log;
mod history;
mod model;
mod races;
#[cfg(test)]
mod tests;
pub mod topology;
mod world;

pub use self::actor::{Actor, Inbox};
pub use self::check::{Code, CodeDefinition, Finding, WrongFact};
pub use self::clients::{Client, Clients, keeps_call, takes_part};
pub use self::events::{narrate, narrate_as};
pub use self::fault_rule::{Fault, FaultRule, InjectedRule, Leg, MessageId, Messages};
pub use self::finding_log::report;
pub use self::history::{History, Operation, Return};
pub use self::model::Model;
#[doc(hidden)]
pub use self::world::{
    CHECK_INTERVAL, GroupSetup, Program, RunLog, THREAD_START_US, WeakGroup, WeakTestbed, check_calling_thread,
};
pub use self::world::{ClientHandle, Group, Host, TIME_LIMIT, Testbed, Watching};
