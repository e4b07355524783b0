//! The handout steps. Each step depends only on its own task and the preceding ones.

use grading::lab_step;
use grading::suites::HandoutStep;
use testbed::Testbed;

use crate::PART;
use crate::director::play;
use crate::faults::Function::{Map, Reduce};
use crate::faults::{Fault, Pause, Point, Wake, pick};
use crate::graded::{SLOW_TASK, late_map_worker, task_reported_twice};
use crate::scenario::{Goal, Requirement, Scenario};
use crate::workload::Workload;

pub(crate) const STEPS: &[HandoutStep] = &[
    lab_step!(PART, task 1, step_asks_mr)
        .shows("a worker calls the coordinator and gets a reply")
        .situation("There is one worker. The run ends as soon as it receives a reply.")
        .hints(&[
            "The skeleton contains both ends of the RPC: `send_ask` in worker.rs and `handle_ask` in \
             coordinator.rs.",
            "Return `AskReply::Wait` from `handle_ask`. In `worker`, write a `loop` that matches on \
             `send_ask(&coordinator)?`.",
        ]),
    lab_step!(PART, task 2, step_one_map_mr)
        .shows("a worker calls map with an input's name and contents")
        .situation("The job has one input and one worker. The run ends as soon as map is called.")
        .hints(&[
            "Only the coordinator knows the input file names, so its reply must include one.",
            "Add a variant for map tasks to `AskReply`. The worker reads the file with `files.read_text`, then \
             passes the name and the text to `job.map`.",
        ]),
    lab_step!(PART, task 3, step_one_job_mr)
        .shows("one map task and one reduce task produce the correct output")
        .situation("The job has one input, one reduce task and one worker. The run ends when `done` returns true.")
        .hints(&[
            "The coordinator cannot see when a worker finishes. Add a second RPC for reporting a completed task.",
            "Group the decoded pairs in a `BTreeMap<String, Vec<String>>` and call `job.reduce` once per key.",
            "The output contains one pair per key: the key and the result of reduce. Serialize the pairs with \
             `encode`.",
        ]),
    lab_step!(PART, task 4, step_many_partitions_mr)
        .shows("all values for a key reach the same reduce task")
        .situation("One worker runs four map tasks and three reduce tasks.")
        .hints(&[
            "A map task needs to know how many reduce tasks there are, and vice versa.",
            "Name each intermediate file after its map task and its reduce task. Reduce task 2 then reads the files \
             0-2, 1-2, 2-2 and 3-2.",
        ]),
    lab_step!(PART, task 4, step_waits_for_maps_mr)
        .shows("no reduce task begins before the last map task is complete")
        .situation("Three workers run two map tasks, one of which takes almost 6 s.")
        .hints(&[
            "An assigned task is not complete until its worker reports back.",
            "If all map tasks are assigned but some are still in progress, tell the worker to wait.",
        ]),
    lab_step!(PART, task 5, step_exits_mr)
        .shows("the workers return Ok when the job is done, and not before")
        .situation(
            "One reduce task is slow. The test stops the coordinator 15 s after `done` returns true, and any RPC \
             after that fails with `Lost`.",
        )
        .hints(&[
            "\"No task is available\" and \"all tasks are complete\" need different replies.",
            "Add an `Exit` variant to `AskReply`, and return `Ok(())` from `worker` when it arrives. Otherwise, the \
             worker keeps asking until the coordinator stops and the RPC fails.",
        ]),
    lab_step!(PART, task 6, step_reassigns_mr)
        .shows("a crashed worker's task is reassigned")
        .situation("One worker crashes during map and another during reduce. Each is replaced after a second.")
        .hints(&[
            "The coordinator is not notified of a crash. It can only notice that a task has not been reported.",
            "Store `Instant::now()` when you assign a task. When a worker asks for work, treat any task that has \
             been in progress for 10 s as idle. Do this in both phases.",
        ]),
    lab_step!(PART, task 7, step_half_written_mr)
        .shows("a partly written file never appears under its final name")
        .situation(
            "A worker crashes in the middle of an append. Another worker is paused during map or reduce and resumes \
             after its task has been completed elsewhere.",
        )
        .hints(&[
            "`create` may truncate a file that another worker has finished and a third worker is about to read.",
            "Two attempts at the same task may run concurrently, so they must not share a temporary file name \
             either.",
            "Write every file with `create_unique`, `append` and `rename`. Report the task after the last rename.",
        ]),
    lab_step!(PART, task 7, step_late_report_mr)
        .shows("a late report does not complete a different task")
        .situation("A paused worker resumes while another worker is rerunning its task, or during the next phase.")
        .hints(&[
            "Two workers report the same task. What does the second report do to a counter of completed tasks?",
            "Include the phase and the task number in each report, and update only that task's state.",
        ]),
    lab_step!(PART, task 8, step_lost_reply_mr)
        .shows("the job finishes even when requests and replies are lost")
        .situation("The network loses 30% of messages, but no worker loses more than five calls in a row.")
        .hints(&[
            "A failed call does not mean that the job is done. Sleep, then retry the call.",
            "If the reply to a report is lost, the worker retries, so the coordinator receives the report twice.",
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
    play(testbed, Scenario { requirement: Some(Requirement::CleanExit), ..Scenario::new(workload, 3) });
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
