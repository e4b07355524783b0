//! Links the second solution of parts 1A and 1B, through the same adapter as the first.

#[path = "../../../../../src/single_adapter/adapter.rs"]
mod adapter;
#[path = "../../../../../suites/single/solutions/handout/lib.rs"]
#[allow(unreachable_pub, reason = "it is written as a crate")]
mod programs;

pub(super) static PROGRAMS: &dyn single_tests::student::Programs = &adapter::Adapter;
