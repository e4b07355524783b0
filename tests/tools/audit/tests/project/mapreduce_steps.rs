//! Tests what a student sees on reaching task 5 of the MapReduce handout.

use grading::watch::Strictness;
use runner::run::{Job, Mode, Run};
use tests::harness::Lab;
use tests::suites::{LabTest, handout_steps};

/// `WAIT` and `EXIT` are the indexes of two variants in the reference solution's `Assignment` enum.
const WAIT: u32 = 2;
const EXIT: u32 = 3;

fn step() -> LabTest {
    handout_steps().find(|step| step.test.name == "step_exits_mr").unwrap().test
}

/// Runs the step with a coordinator that never dismisses its workers, as at the end of task 4.
fn without_exit_reply(lab: &Lab) {
    lab.network().add_fault(|arrival| {
        if arrival.is_reply && arrival.bytes() == labrpc::encode(&EXIT) {
            *arrival.bytes_mut() = labrpc::encode(&WAIT);
        }
    });
    (step().body)(lab);
}

#[test]
fn task_5_begins_with_a_finding_about_the_workers_result() {
    let test = Box::leak(Box::new(LabTest { body: without_exit_reply, ..step() }));
    let run = Run::once(Job { strictness: Strictness::Strict, ..Job::new(test, 0) }, Mode::Simulated);
    let finding = run.finding().expect("the step fails until task 5 is done");
    assert_eq!(finding.rule_id().map(|rule| rule.as_str()), Some("JobEnds"));
    assert!(finding.message().contains("instead of `Ok`"), "{}", finding.message());
}
