//! The tests of the replicated state machine (RSM) and of the versioned store that runs on it (VKV).
//!
//! Each run has one Raft group, with all of Raft's watchers. Each module uses only the modules above it in this table.
//!
//! | module | contents |
//! |---|---|
//! | `codes.rs` | the ways to violate a rule of `docs/rules.md` |
//! | `servers.rs` | what both parts do with a Raft group: start it, find its leader, and wait |
//! | `adversary.rs` | the races that the adversary test of each part provokes |
//! | `machine/` | part RSM: a counter that reports every call, the rules for those calls, the tests and the steps |
//! | `store/` | part VKV: recorded clerks, faults of their messages, the tests and the steps |
//!
//! Boundary: sees the calls to a machine and the results of clerks. Never decodes a student's commands or messages.

mod adversary;
mod codes;
mod machine;
mod servers;
mod store;

use grading::register_lab;
use grading::suites::RunLimits;

register_lab! {
    tests: [machine::graded::TESTS, store::graded::TESTS],
    steps: [machine::steps::STEPS, store::steps::STEPS],
    rules: include_str!("../../docs/rules.md"),
    codes: [
        codes::REPLICAS_DIVERGE,
        codes::COMMAND_APPLIED_TWICE,
        codes::REPLICA_BEHIND,
        codes::WRONG_RESULT,
        codes::RESULT_LOST,
        codes::SUBMIT_NEVER_RETURNS,
        codes::NO_SUBMIT_SUCCEEDS,
        codes::WRONG_STATE_RESTORED,
        codes::STORE_NOT_LINEARIZABLE,
        codes::APPLIED_PUT_DENIED,
        codes::MAYBE_WITHOUT_RETRY,
        codes::CLERK_NEVER_RETURNS,
        codes::CLERK_TOO_SLOW,
    ],
    limits: RunLimits::SERVICE.with_time(servers::RUN_TIME_MAX),
}
