// Generated from each lab's lab.toml and from tests/course.toml. To regenerate this file, run `lab starter DIR --update`
// for a starter, or `cargo lab generate` in the repository that contains the solutions.

//! Imports each lab's test crate, so that the linker keeps the crate and the lab can register itself.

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
use shard_tests as _;
#[rustfmt::skip]
use single_tests as _;
#[rustfmt::skip]
use tickets_checks as _;
