//! Provides what the tests of any lab are written with: groups of servers, clients, faults, watchers and findings.
//!
//! `tests/docs/write-a-lab.md` shows these pieces at work. Each module depends only on the modules above it in this table.
//!
//! | module | has |
//! |---|---|
//! | [`decision_ids`] | the ranges of ids by which shrinking knows rounds, clients, groups and messages |
//! | [`topology`] | which nodes are the servers of which group, and their names |
//! | [`check`] | findings, with their codes and rules |
//! | [`events`] | the events that a recorded run gets from its test |
//! | [`finding_log`] | the warnings of a run, and the finding that ends it |
//! | `history`, `model` | the typed calls of clients, and whether a [`Model`] explains them |
//! | `world` | the [`Testbed`] with its [`Group`]s of servers: links, crashes, watchers and verdicts |
//! | `clients`, `actor` | [`Clients`] whose calls are recorded, and nodes that do a test's jobs |
//! | `fault_rule` | a [`FaultRule`], which loses, delays or duplicates chosen messages |
//! | `races` | requests that arrive together, and threads that stall |
//!
//! Boundary: knows no program under test, and no particular test. Only the public enums [`Code`] and [`Rule`](check::Rule),
//! whose variants have to stay, name the checks of particular labs.

mod actor;
pub mod check;
mod clients;
#[doc(hidden)]
pub mod compat;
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
pub use self::world::{CHECK_INTERVAL, Program, RunLog, THREAD_START_US, WeakGroup, WeakTestbed, check_calling_thread};
pub use self::world::{ClientHandle, Group, Host, TIME_LIMIT, Testbed, Watching};
