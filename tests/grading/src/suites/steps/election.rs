//! The steps of part 2A.

use super::{HandoutStep, Setup, step};
use crate::harness::Lab;
use crate::student::student;
use crate::suites::PART_2A;

pub(super) const STEPS: &[HandoutStep] = &[
    step(PART_2A, 1, "step_timeouts_2a", Setup::empty(), timeouts).shows("has timeouts that fit together").hints(&[
        "Section 5.6 of the paper orders three times: that of a message, the election timeout, and that between failures.",
        "A follower should miss two or three heartbeats before it starts an election.",
    ]),
    step(PART_2A, 2, "step_asks_for_votes_2a", Setup::reliable(3).volatile(), asks_for_votes)
        .shows("times out and asks for votes")
        .hints(&[
            "Read the rules for candidates in Figure 2: four things happen when an election starts.",
            "Set the deadline when the server starts, and let `run_elections` sleep until it has passed.",
        ]),
];

fn timeouts(lab: &Lab) {
    let timeout = student().election_timeout();
    lab.check(!timeout.is_empty(), || format!("expected a range of election timeouts, but {timeout:?} is empty"));
}

fn asks_for_votes(lab: &Lab) {
    (0..lab.count()).for_each(|server| lab.disconnect(server));
    lab.run_for(2 * student().election_timeout().end);
    let calls = lab.network().traffic().calls();
    lab.check(calls > 0, || "expected a request for votes, but no server has sent any".to_owned());
}
