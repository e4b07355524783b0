//! The tests for the ticket server.
//!
//! Start with this file, which registers the lab and its tests. `desk.rs` runs and checks the server and clients.

mod desk;

use grading::suites::{HandoutStep, LabTest, Part};
use grading::{lab_step, lab_test, register_lab};
use labsim::time::Duration;
use testbed::{CodeDefinition, Fault, FaultRule, Messages, Testbed};

use self::desk::Desk;

const PART: Part = Part::named("tk");

const STALE_TICKET: CodeDefinition =
    CodeDefinition::safety("stale-ticket", "RisingTickets", "Two clients may get the same ticket.");
const TAKE_STUCK: CodeDefinition = CodeDefinition::failure("take-stuck", "Served", "A client may wait forever.");

const TESTS: &[LabTest] = &[
    lab_test!(PART, lossy_tk).shows("clients get their tickets even when messages are lost"),
    lab_test!(PART, crashes_tk).shows("no ticket is handed out again after a crash"),
];

const STEPS: &[HandoutStep] =
    &[lab_step!(PART, task 1, step_first_tk).shows("a client gets increasing tickets").hints(&[
        "`Service::new().method(TAKE, handler)` registers a method. The handler is a closure that takes `()`.",
        "Keep the last ticket in a `labsim::sync::Mutex` that the closure owns. `take` calls `server.call(TAKE, &())`.",
    ])];

register_lab! {
    tests: [TESTS],
    steps: [STEPS],
    rules: include_str!("../../docs/rules.md"),
    codes: [STALE_TICKET, TAKE_STUCK],
}

fn step_first_tk(testbed: &Testbed) {
    let desk = Desk::start(testbed);
    desk.finish([desk.client(3)]);
}

fn lossy_tk(testbed: &Testbed) {
    let desk = Desk::start(testbed);
    let losses = [Messages::requests(), Messages::replies()]
        .map(|messages| testbed.inject(FaultRule::on(messages).chance(0.2).then(Fault::Lose)));
    let clients = [desk.client(10), desk.client(10), desk.client(10)];
    testbed.run_for(Duration::from_secs(2));

    losses.iter().for_each(|rule| rule.remove());
    desk.finish(clients);
}

fn crashes_tk(testbed: &Testbed) {
    let desk = Desk::start(testbed);
    let clients = [desk.client(20), desk.client(20)];
    for _ in testbed.rounds(5) {
        testbed.run_for(Duration::from_millis(testbed.below(200)));
        desk.server.crash(0);
        testbed.run_for(Duration::from_millis(50));
        desk.server.restart(0);
    }
    desk.finish(clients);
}
