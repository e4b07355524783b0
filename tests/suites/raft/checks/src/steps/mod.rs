//! Defines the steps of the Raft handouts, with one module for each part.
//!
//! `cluster.rs` provides the helpers that the steps use. See `tests/docs/changing.md` for how to add a step.

mod awaited;
mod calls;
mod cluster;
mod edited_requests;
mod expectations;
pub(crate) mod old_snapshot_reply;
pub(crate) mod part_2a;
pub(crate) mod part_2b;
pub(crate) mod part_2c;
pub(crate) mod part_2d;
