//! The tests for the Paxos lab, a key-value store that runs Paxos separately for each key. Start with `graded.rs`.
//!
//! The clerk acts as the proposer, so every Paxos message crosses the network, where a watcher checks it. Each module
//! depends only on those above it in this table.
//!
//! | File | Contents |
//! |---|---|
//! | `codes.rs` | finding codes for the rules in `docs/rules.md` |
//! | `events.rs` | event recording, and formatting for ballots and states |
//! | `acceptor_rules.rs` | the checks for P1a and TruePromise |
//! | `proposer_rules.rs` | the checks for P2c, Chosen and PutInDoubt |
//! | `watcher.rs` | matching replies to requests, and the check for OneState |
//! | `traps.rs` | faults that are triggered by messages |
//! | `store.rs` | the acceptors, call timeouts and the linearizability check |
//! | `client.rs` | a node that runs a student's clerk |
//! | `rival.rs` | a proposer that is scripted by the test |
//! | `adversary.rs`, `corner_cases.rs`, `graded.rs`, `steps.rs` | the tests |
//!
//! Boundary: observes only messages and call results. Does not depend on an acceptor's internal state or
//! on-disk format.

mod acceptor_rules;
mod adversary;
mod client;
mod codes;
mod corner_cases;
mod events;
mod graded;
mod proposer_rules;
mod rival;
mod steps;
mod store;
mod traps;
mod watcher;

use grading::register_lab;
use grading::suites::{Part, RunLimits};

const PART: Part = Part::named("px");

register_lab! {
    tests: [graded::TESTS],
    steps: [steps::STEPS],
    rules: include_str!("../../docs/rules.md"),
    codes: [
        codes::ACCEPT_BELOW_PROMISE,
        codes::PROMISE_BELOW_PROMISE,
        codes::PROMISE_HIDES_ACCEPT,
        codes::PROMISE_INVENTS_ACCEPT,
        codes::TWO_STATES,
        codes::TOO_FEW_PROMISES,
        codes::WRONG_PROPOSAL,
        codes::ANSWER_NOT_CHOSEN,
        codes::DENIED_PUT,
        codes::PUT_CLAIMED_TWICE,
        codes::GROUNDLESS_MAYBE,
        codes::UNKNOWN_MESSAGE,
        codes::UNEXPECTED_REPLY,
        codes::UNEXPECTED_ANSWER,
        codes::NO_CALL_RETURNS,
    ],
    limits: RunLimits::USUAL.with_time(store::RUN_TIME_MAX),
    page_script: concat!(
        include_str!("page/history.js"),
        include_str!("page/ballots.js"),
        include_str!("page/look.js"),
        include_str!("page/chart.js"),
        include_str!("page/hooks.js"),
    ),
}
