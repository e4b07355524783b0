//! The bottom layer of labsim: plain data types, and helpers that query the operating system about this process.
//!
//! Boundary: this module does not depend on `World` and does not run the program's threads.

pub(crate) mod config;
pub(crate) mod decision;
pub(crate) mod event;
pub(crate) mod execution_mode;
pub(crate) mod failure;
pub(crate) mod ids;
pub(crate) mod link;
pub mod load;
mod loaded_program;
pub(crate) mod node_clock;
pub(crate) mod note;
pub(crate) mod outcome;
pub(crate) mod random_stream;
pub(crate) mod scheduler;
pub mod shared_sort;
pub(crate) mod stack_traces;
pub(crate) mod static_addresses;
pub(crate) mod std_use_hints;
pub mod test_command;
pub mod text;
pub(crate) mod thread_hazards;
pub(crate) mod tolerance_rules;
pub(crate) mod trace;
pub(crate) mod unwinding;
