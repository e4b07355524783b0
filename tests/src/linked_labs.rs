// Generated from the labs' lab.toml and tests/course.toml. `lab starter DIR --update` writes this file anew in a starter,
// and `cargo lab generate` does in the repository with the solution.

//! Names the crate of each lab of this workspace, so that the linker keeps the crate and the lab registers itself.

#[rustfmt::skip]
use kv_tests as _;
#[rustfmt::skip]
use mapreduce_checks as _;
#[rustfmt::skip]
use paxos_checks as _;
#[rustfmt::skip]
use raft_tests as _;
#[rustfmt::skip]
use rsm_checks as _;
#[rustfmt::skip]
use shard_adapter as _;
#[rustfmt::skip]
use single_adapter as _;
#[rustfmt::skip]
use tickets_checks as _;
