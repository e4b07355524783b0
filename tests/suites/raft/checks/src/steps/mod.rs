//! Has the steps of Raft's handouts, in one file for each part.
//!
//! `cluster.rs` has the vocabulary in which the steps are written. `tests/docs/changing.md` says how to add a step.

mod calls;
mod cluster;
pub(crate) mod part_2a;
pub(crate) mod part_2b;
pub(crate) mod part_2c;
pub(crate) mod part_2d;
