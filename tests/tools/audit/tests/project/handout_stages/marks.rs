//! Measures where the report of a missed expectation points, for the bugs that the steps of labs 2 and 3 name.
//!
//! Each bug runs in the program that is implemented up to its step's task. Pass `--nocapture` to see every report.

use std::process::Command;

use course::catalog::is_in_faulty_function;
use course::habits::{Detection, Grader, StagedSkeleton, StepBug};

use super::bugs::{bugs_of_steps, step_of};
use super::{chosen_skeletons, with_grader};

const MARKED_PERCENT_MIN: usize = 85;
const IN_EDITED_FUNCTION_PERCENT_MIN: usize = 60;

/// Where the mark of a report is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Mark {
    Missing,
    Elsewhere,
    /// As in `cargo lab bugs`, the nearest caller that takes a lock counts too, because a report marks critical sections.
    InEditedFunction,
}

#[test]
#[ignore = "builds a copy of the workspace"]
fn most_missed_expectations_mark_the_edited_function() {
    let mut marks = Vec::new();
    for skeleton in chosen_skeletons().iter().filter(|skeleton| ["raft", "kvraft"].contains(&skeleton.program.name)) {
        let bugs = bugs_of_steps(skeleton).filter(|bug| bug.detection == Detection::Failure);
        with_grader(skeleton, |grader| marks.extend(bugs.filter_map(|bug| mark_of(skeleton, grader, bug))));
    }
    let marked = marks.iter().filter(|mark| **mark != Mark::Missing).count();
    let located = marks.iter().filter(|mark| **mark == Mark::InEditedFunction).count();
    let summary =
        format!("of {} missed expectations, {marked} have a mark, {located} in the edited function", marks.len());
    println!("{summary}");
    assert!(100 * marked >= MARKED_PERCENT_MIN * marks.len(), "{summary}");
    assert!(100 * located >= IN_EDITED_FUNCTION_PERCENT_MIN * marks.len(), "{summary}");
}

/// Runs the step that names `bug`. Returns `None` if the report is not about a missed expectation.
fn mark_of(skeleton: &StagedSkeleton, grader: &Grader, bug: &StepBug) -> Option<Mark> {
    let mut switches = skeleton.tasks();
    let task = StagedSkeleton::task_of(step_of(skeleton, bug));
    switches.truncate(switches.iter().position(|other| *other == task)? + 1);
    switches.push(bug.name.clone());

    let mut lab = Command::new(&grader.lab);
    lab.current_dir(&grader.root).env("RAFTLAB_HABITS", switches.join(","));
    let output = lab.args(["run", &bug.test, "--seed", "0", "--no-shrink"]).output().unwrap();
    let output = String::from_utf8(output.stdout).unwrap();
    let report = &output[output.find("error[expectation-missed]")?..];

    let place = report.lines().find_map(|line| line.trim_start().strip_prefix("--> "));
    let files = starter::collect(&grader.root, [skeleton.program.replaces]).unwrap();
    let mark = match place {
        None => Mark::Missing,
        Some(place) if is_in_faulty_function(&files, &format!("has_habit(\"{}\")", bug.name), place) => {
            Mark::InEditedFunction
        }
        Some(_) => Mark::Elsewhere,
    };
    println!("== {} in {}: {mark:?}\n{report}", bug.name, bug.test);
    Some(mark)
}
