//! The bottom layer of labsim: plain data types, and readers of what the operating system reports about this process.
//!
//! Boundary: knows no world and runs no thread.

pub(crate) mod clock;
pub(crate) mod config;
pub(crate) mod decision;
pub(crate) mod event;
pub(crate) mod failure;
pub(crate) mod ids;
pub(crate) mod link;
pub mod load;
pub(crate) mod mode;
pub(crate) mod note;
pub(crate) mod outcome;
pub(crate) mod rules;
pub(crate) mod scheduler;
pub(crate) mod stack;
pub(crate) mod statics;
pub(crate) mod std_use_hints;
pub(crate) mod stream;
pub(crate) mod thread_hazards;
pub(crate) mod unwinding;
