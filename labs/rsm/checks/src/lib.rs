//! The tests for the replicated state machine (RSM) and the versioned store that runs on it (VKV).
//!
//! Start reading at `machine/graded.rs`. Your own tests can use [`RsmCluster`] and [`VkvCluster`]; see
//! `labs/rsm/README.md` for an example.
//!
//! Each run uses one Raft group, with all Raft watchers enabled. Each module depends only on those above it
//! in this table.
//!
//! | Module | Contents |
//! |---|---|
//! | `codes.rs` | finding codes for the rules in `docs/rules.md` |
//! | `servers.rs` | shared helpers for starting Raft, finding the leader and waiting for conditions |
//! | `adversary.rs` | the races that each part's adversary test provokes |
//! | `machine/` | part RSM: a counter that reports every call, the rules for those calls, the tests and the steps |
//! | `store/` | part VKV: recorded clerks, message faults, the tests and the steps |
//!
//! Boundary: observes calls to the state machine and the results that clerks return. Never decodes a
//! student's commands or messages.

mod adversary;
mod codes;
mod machine;
mod servers;
mod store;

use grading::register_lab;
use grading::suites::RunLimits;
pub use linear::versioned::Answer;

pub use self::machine::cluster::Cluster as RsmCluster;
pub use self::store::client::{Client, RecordedClerk};
pub use self::store::cluster::Cluster as VkvCluster;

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
