//! Measures where a run's time went. Virtual time makes the result exact.
//!
//! A log entry passes through a series of *steps*, such as being appended, sent and committed. The time between a step
//! and the one that it had to wait for is a *stage*. Following the causes of a step backward splits its stage into
//! *spans*, each of which belongs to one wait in the program, to the network, or to the test's faults.
//!
//! | File | Purpose |
//! |---|---|
//! | `progress.rs` | Indexes when each server stored, committed and applied each log index |
//! | `life.rs` | Collects the steps of one entry, and links each to the step that it waited for |
//! | `critical_path.rs` | Splits the time before an event into spans |
//! | `outages.rs` | Finds the periods in which the test keeps two machines apart |
//! | `tally.rs` | Adds up the spans of many stages by wait |
//! | `entry_text.rs` | Describes an entry's life for `lab why --entry` |
//! | `account.rs` | Chooses what to measure for a failure about time, and writes the lines of its report |
//! | `slow_calls.rs`, `slow_entries.rs`, `silent_leaders.rs` | Measure clients' calls, the entries that a test waits for, and deposed leaders |
//!
//! Boundary: This module measures, and has no rule for any particular bug. It does not explain a standstill; `stall`
//! does.

mod account;
mod critical_path;
mod entry_text;
mod life;
mod outages;
mod progress;
mod silent_leaders;
mod slow_calls;
mod slow_entries;
mod tally;

pub(crate) use self::account::Measurement;
pub use self::account::TimeAccount;
pub(crate) use self::critical_path::{Cause, Timeline};
pub use self::entry_text::explain_entry;
pub(crate) use self::life::{Life, LifeStep, Milestone, Scope};
pub(crate) use self::progress::Progress;
pub(crate) use self::silent_leaders::SILENCE_MIN;
pub(crate) use self::slow_calls::has_calls_until_time_limit;
