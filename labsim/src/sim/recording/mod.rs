//! Records what happens in a run.

pub(super) mod event_causes;
pub(super) mod failure_event;
pub mod moments;
pub(super) mod printed_lines;
pub mod value_flow;
