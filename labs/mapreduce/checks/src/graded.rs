//! The graded MapReduce tests. Each test checks that the output is correct, the job finishes, and the workers exit.

use grading::lab_test;
use grading::suites::{LabTest, Setup};
use labsim::time::Duration;
use testbed::Testbed;

use crate::PART;
use crate::director::play;
use crate::faults::Function::{self, Map, Reduce};
use crate::faults::{Fault, Pause, Point, Wake, pick};
use crate::scenario::{Requirement, Scenario};
use crate::workload::Workload;

pub(crate) const TESTS: &[LabTest] = &[
    lab_test!(PART, word_count_mr).shows("three workers produce the same output as a sequential run"),
    lab_test!(PART, odd_input_mr).shows("keys and values may be any text, and inputs and partitions may be empty"),
    lab_test!(PART, parallel_mr).shows("map tasks run in parallel, and so do reduce tasks"),
    lab_test!(PART, no_needless_work_mr).shows("without faults, each task runs once"),
    lab_test!(PART, early_exit_mr).shows("no worker exits while the last task is still running"),
    lab_test!(PART, crashes_mr).shows("workers may crash at any file operation"),
    lab_test!(PART, late_workers_mr).shows("a worker that resumes after a long pause does not corrupt the output"),
    lab_test!(PART, rival_attempts_mr).shows("two attempts at the same task do not interfere with each other"),
    lab_test!(PART, lossy_mr).shows("requests and replies may be lost"),
    lab_test!(PART, adversary_mr, Setup::ADVERSARY_TESTBED).shows("a random job survives random faults"),
];

/// The duration of a slow task. Even including file operations, it stays below the handout's limit of 6 s.
pub(crate) const SLOW_TASK: Duration = Duration::from_millis(5800);

fn word_count_mr(testbed: &Testbed) {
    play(testbed, Scenario::new(Workload::words(testbed, 6, 4), 3));
}

fn odd_input_mr(testbed: &Testbed) {
    play(testbed, Scenario::new(Workload::odd(testbed), 3));
}

fn parallel_mr(testbed: &Testbed) {
    let workload = Workload::words(testbed, 5, 5).taking(testbed, 10..100);
    play(testbed, Scenario { requirement: Some(Requirement::Parallel), ..Scenario::new(workload, 3) });
}

/// Checks that no task is repeated. With two workers, a phase outlasts the task timeout, although no single task does.
fn no_needless_work_mr(testbed: &Testbed) {
    // With twelve workers, many requests arrive simultaneously, which exposes races in the handler.
    let workers = pick(testbed, &[2, 12]);
    let workload = Workload::words(testbed, 5, 5).taking(testbed, 4000..SLOW_TASK.as_millis() as u64);
    let mut scenario = Scenario { requirement: Some(Requirement::NoNeedlessWork), ..Scenario::new(workload, workers) };
    scenario.starts.fill(Duration::from_secs(testbed.below(12)));
    play(testbed, scenario);
}

fn early_exit_mr(testbed: &Testbed) {
    let mut workload = Workload::words(testbed, 3, 3).taking(testbed, 10..100);
    workload.inputs[testbed.below(3) as usize].map_time = SLOW_TASK;
    workload.reduce_times[testbed.below(3) as usize] = SLOW_TASK;
    play(testbed, Scenario::new(workload, 4));
}

fn crashes_mr(testbed: &Testbed) {
    let mut faults = Vec::from([Map, Map, Reduce, Reduce].map(|task| Fault::any_crash(testbed, task)));
    let task = pick(testbed, &[Map, Reduce]);
    faults.extend((0..pick(testbed, &[1, 1, 7])).map(|_| Fault::crash(Point::InRepeatedCall).during(task)));
    faults.push(Fault::crash(Point::AfterRemove).skipping(testbed.below(4)));
    play(testbed, Scenario { faults, ..Scenario::new(Workload::words(testbed, 4, 3), 3) });
}

fn late_workers_mr(testbed: &Testbed) {
    let faults = match testbed.below(4) {
        0 => vec![late_map_worker()],
        // Two workers are paused before they begin their tasks. The first three tasks are map tasks.
        1 => {
            let pause_then_crash = |skipped, wake, next| {
                Fault::crash(Point::AfterReply).skipping(skipped).pausing(Pause::until(wake).then(Fault::crash(next)))
            };
            vec![
                pause_then_crash(testbed.below(3), Wake::ReduceCall, Point::InFunction),
                pause_then_crash(4, Wake::Done, Point::AfterRemove),
            ]
        }
        _ => vec![Fault::any_pause(testbed, Map), Fault::any_pause(testbed, Reduce)],
    };
    play(testbed, Scenario { faults, ..Scenario::new(Workload::words(testbed, 3, 4), pick(testbed, &[2, 3])) });
}

fn rival_attempts_mr(testbed: &Testbed) {
    let task = pick(testbed, &[Map, Reduce]);
    let (first, second) = match testbed.below(3) {
        0 => return play(testbed, task_reported_twice(testbed, task)),
        1 => (Point::BeforeRename, Point::AfterOverwrite),
        _ => (Point::AfterRename, Point::InRepeatedCall),
    };
    // The second attempt crashes, and the first attempt resumes before a third attempt can repair the damage.
    let pause = Pause::lasting(Duration::from_secs(17));
    let faults = vec![Fault::crash(first).during(task).pausing(pause), Fault::crash(second)];
    play(testbed, Scenario { faults, ..Scenario::new(Workload::words(testbed, 2, 2), 3) });
}

/// Returns a fault that pauses a worker in a map task until the reduce phase begins. If the worker then modifies a file
/// that a reduce task has yet to read, the worker crashes.
pub(crate) fn late_map_worker() -> Fault {
    let pause = Pause::until(Wake::ReduceCall).then(Fault::crash(Point::AfterOverwrite));
    Fault::crash(Point::InFunction).during(Map).pausing(pause)
}

/// Returns a scenario in which two workers complete the same task, while a crash leaves another task in the
/// same phase unfinished.
pub(crate) fn task_reported_twice(testbed: &Testbed, task: Function) -> Scenario {
    let faults = vec![
        Fault::crash(Point::InFunction).during(task).pausing(Pause::until(Wake::RepeatedCall)),
        Fault::crash(Point::InFunction).during(task).skipping(if task == Map { 2 } else { 7 }),
    ];
    Scenario { faults, ..Scenario::new(Workload::words(testbed, 4, 4).taking(testbed, 2000..2500), 2) }
}

fn lossy_mr(testbed: &Testbed) {
    let loss = pick(testbed, &[0.1, 0.2, 0.5]);
    play(testbed, Scenario { loss, ..Scenario::new(Workload::words(testbed, 4, 3), pick(testbed, &[1, 3, 3])) });
}

fn adversary_mr(testbed: &Testbed) {
    let size = |most: u64| 1 + testbed.below(most) as usize;
    let mut scenario = Scenario::new(Workload::words(testbed, size(5), size(5)), size(4));
    scenario.starts.fill_with(|| Duration::from_secs(pick(testbed, &[0, 0, 0, 3, 12])));
    scenario.loss = pick(testbed, &[0.0, 0.0, 0.05, 0.2]);
    for _ in 0..size(6) {
        let task = pick(testbed, &[Map, Reduce]);
        scenario.faults.push(match testbed.below(8) {
            0 => Fault::crash(Point::InRepeatedCall).pausing(Pause::with_random_length(testbed)),
            1 => Fault::crash(Point::AfterRemove).skipping(testbed.below(4)),
            2..4 => Fault::any_crash(testbed, task),
            _ => Fault::any_pause(testbed, task),
        });
    }
    play(testbed, scenario);
}
