//! The steps of the handout. Each step needs only the tasks up to its own.

use grading::lab_step;
use grading::suites::HandoutStep;
use testbed::Testbed;

use crate::PART;
use crate::director::play;
use crate::faults::Function::{Map, Reduce};
use crate::faults::{Fault, Pause, Point, Wake, pick};
use crate::graded::{SLOW_TASK, late_map_worker, task_reported_twice};
use crate::scenario::{Goal, Scenario};
use crate::workload::Workload;

pub(crate) const STEPS: &[HandoutStep] = &[
    lab_step!(PART, task 1, step_asks_mr)
        .shows("a worker calls the coordinator, and gets a reply")
        .situation("The run ends as soon as the first reply reaches the only worker.")
        .hints(&[
            "Both ends of the call are in the skeleton: `send_ask` in worker.rs, and `handle_ask` in coordinator.rs.",
            "Let `handle_ask` return `AskReply::Wait`. In `worker`, write a `loop` around a `match` of the reply.",
        ]),
    lab_step!(PART, task 2, step_one_map_mr)
        .shows("a worker calls map with the name and the contents of an input")
        .situation("The job has one input and one worker. The run ends as soon as map is called.")
        .hints(&[
            "Only the coordinator knows the names of the inputs, so its reply has to carry a name.",
            "Add a variant for map tasks to `AskReply`. The worker passes the name to `files.read_text`, and then the name \
             and the text to `job.map`.",
        ]),
    lab_step!(PART, task 3, step_one_job_mr)
        .shows("one map task and one reduce task give the right output")
        .situation("The job has one input, one reduce task and one worker. The run ends when `done` returns true.")
        .hints(&[
            "The coordinator cannot see a worker finish. Add a second method, with which the worker reports its task.",
            "Group the decoded pairs in a `BTreeMap<String, Vec<String>>`, and call `job.reduce` once for each key.",
            "The output has one pair for each key: the key, and what reduce has returned. Write it with `encode`.",
        ]),
    lab_step!(PART, task 4, step_many_partitions_mr)
        .shows("each key reaches one reduce task, with its values from all inputs")
        .situation("One worker runs four map tasks and three reduce tasks.")
        .hints(&[
            "A map task has to know the number of reduce tasks, and a reduce task has to know the number of map tasks.",
            "Put both numbers into the name of an intermediate file. Reduce task 2 then reads the files 0-2, 1-2, 2-2 and 3-2.",
        ]),
    lab_step!(PART, task 4, step_waits_for_maps_mr)
        .shows("no reduce task begins before the last map task is complete")
        .situation("Three workers run two map tasks, one of which takes almost 6 s.")
        .hints(&[
            "A task that is handed out is not complete yet.",
            "While no map task is idle and some map task is in progress, tell the worker to wait.",
        ]),
    lab_step!(PART, task 5, step_exits_mr)
        .shows("the workers return when the job is done, and not before")
        .situation("One reduce task is slow. The test stops the coordinator 2 s after `done` has returned true.")
        .hints(&[
            "\"No task is free\" and \"all tasks are complete\" need two different replies.",
            "Add a variant `Exit` to `AskReply`. A worker that is not told to exit finds the coordinator gone, and its call fails.",
        ]),
    lab_step!(PART, task 6, step_reassigns_mr)
        .shows("the task of a crashed worker is handed out again")
        .situation("One worker crashes inside of map, and another inside of reduce. Each is replaced after a second.")
        .hints(&[
            "Nobody tells the coordinator of a crash. It only sees that no report comes.",
            "Store `Instant::now()` when you hand a task out. When a worker asks, treat a task as idle if its time lies \
             10 s back. Do so in both phases.",
        ]),
    lab_step!(PART, task 7, step_half_written_mr)
        .shows("no file is ever half written under its final name")
        .situation(
            "A worker crashes in the middle of an append. Another worker is paused inside of map or reduce, and wakes up \
             after its task was completed without it.",
        )
        .hints(&[
            "`create` empties a file that another worker has finished, and that a third worker is about to read.",
            "Two attempts at one task may run at once, so they must not share a temporary name either.",
            "Write every file with `create_unique`, `append` and `rename`. Report the task after the last rename.",
        ]),
    lab_step!(PART, task 7, step_late_report_mr)
        .shows("a late report completes no other task")
        .situation("A paused worker wakes up while another worker repeats its task, or in the next phase.")
        .hints(&[
            "Two workers report the same task. What does the second report do to a counter of completed tasks?",
            "Let a report name its phase and its number, and let it change the state of that task alone.",
        ]),
    lab_step!(PART, task 8, step_lost_reply_mr)
        .shows("the job ends although requests and replies are lost")
        .situation("Three messages in ten are lost, but at most five calls of a worker in a row.")
        .hints(&[
            "A failed call does not mean that the job is done. Sleep, and make the same call again.",
            "If only the reply to a report is lost, the coordinator gets that report twice.",
        ]),
];

fn step_asks_mr(testbed: &Testbed) {
    play(testbed, Scenario { goal: Goal::Reply, ..Scenario::new(Workload::words(testbed, 1, 1), 1) });
}

fn step_one_map_mr(testbed: &Testbed) {
    play(testbed, Scenario { goal: Goal::MapCall, ..Scenario::new(Workload::words(testbed, 1, 1), 1) });
}

fn step_one_job_mr(testbed: &Testbed) {
    play(testbed, Scenario { goal: Goal::Done, ..Scenario::new(Workload::words(testbed, 1, 1), 1) });
}

fn step_many_partitions_mr(testbed: &Testbed) {
    play(testbed, Scenario { goal: Goal::Done, ..Scenario::new(Workload::words(testbed, 4, 3), 1) });
}

fn step_waits_for_maps_mr(testbed: &Testbed) {
    let mut workload = Workload::words(testbed, 2, 2);
    workload.inputs[testbed.below(2) as usize].map_time = SLOW_TASK;
    play(testbed, Scenario { goal: Goal::Done, ..Scenario::new(workload, 3) });
}

fn step_exits_mr(testbed: &Testbed) {
    let mut workload = Workload::words(testbed, 2, 2);
    workload.reduce_times[testbed.below(2) as usize] = SLOW_TASK;
    play(testbed, Scenario::new(workload, 3));
}

fn step_reassigns_mr(testbed: &Testbed) {
    let faults = [Map, Reduce].map(|task| Fault::crash(Point::InFunction).during(task)).into();
    play(testbed, Scenario { faults, ..Scenario::new(Workload::words(testbed, 2, 2), 2) });
}

fn step_half_written_mr(testbed: &Testbed) {
    let faults = if testbed.chance(0.5) {
        vec![late_map_worker(), Fault::crash(Point::InAppend).during(Reduce)]
    } else {
        let late_reducer = Fault::crash(Point::InFunction).during(Reduce).pausing(Pause::until(Wake::Done));
        vec![Fault::crash(Point::InAppend).during(Map), late_reducer]
    };
    // The tasks are short, so that the late worker reports before the coordinator is stopped.
    play(testbed, Scenario { faults, ..Scenario::new(Workload::words(testbed, 2, 3).taking(testbed, 10..200), 2) });
}

fn step_late_report_mr(testbed: &Testbed) {
    let scenario = match testbed.below(3) {
        0 => Scenario { faults: vec![late_map_worker()], ..Scenario::new(Workload::words(testbed, 3, 3), 2) },
        _ => task_reported_twice(testbed, pick(testbed, &[Map, Reduce])),
    };
    play(testbed, Scenario { goal: Goal::Done, ..scenario });
}

fn step_lost_reply_mr(testbed: &Testbed) {
    play(testbed, Scenario { loss: 0.3, ..Scenario::new(Workload::words(testbed, 2, 2), 2) });
}
