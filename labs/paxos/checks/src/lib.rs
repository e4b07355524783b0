//! The tests of the store that runs Paxos for each key.
//!
//! The clerk is the proposer, so every message of Paxos crosses the network, where a watcher judges it. Each file uses only
//! the files above it in this table.
//!
//! | file | has |
//! |---|---|
//! | `codes.rs` | the ways to break a rule of `docs/rules.md` |
//! | `events.rs` | ballots and states in words, and the events of a recorded run |
//! | `acceptor_rules.rs` | P1a and TruePromise |
//! | `proposer_rules.rs` | P2c, Chosen and PutInDoubt |
//! | `watcher.rs` | the pairing of replies with their requests, and OneState |
//! | `traps.rs` | faults that wait for a message |
//! | `store.rs` | the acceptors of a run, the wait for calls, and the verdict on the history |
//! | `client.rs` | a student's clerk on its node |
//! | `rival.rs` | a proposer whose messages a test chooses |
//! | `adversary.rs`, `corner_cases.rs`, `graded.rs`, `steps.rs` | the tests |
//!
//! Boundary: sees messages and the results of calls. Knows neither the state of an acceptor nor the format of its disk.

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
        include_str!("page/look.js"),
        include_str!("page/chart.js"),
        include_str!("page/hooks.js"),
    ),
}
