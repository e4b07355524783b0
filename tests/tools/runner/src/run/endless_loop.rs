//! Finds the loop around a thread that was stopped because it never called into the simulator again.
//!
//! Its stack is one sample, whose innermost line is often in a function that the loop calls.

use labsim::{Failure, FailureKind};
use plumbing::place::Place;

use super::outline::Outline;
use super::sources;

/// Moves the location of an endless loop, which has abandoned its run, to the innermost loop on its stack.
pub(super) fn mark(failure: &mut Failure) {
    let read = |file: &str| sources::compiled_file(file).filter(|_| !course_config::layout::is_given(file));
    let text_of = |file: &str| Some(labsim::text::decode_lossy(&read(file)?).to_string());
    let stack = failure.backtrace.as_deref().filter(|_| failure.kind == FailureKind::BusyLoop);
    if let Some(place) = stack.and_then(|stack| innermost_loop(stack, text_of)) {
        failure.place = Some(place);
    }
}

fn innermost_loop(stack: &str, read: impl Fn(&str) -> Option<String>) -> Option<String> {
    stack.lines().find_map(|frame| {
        let (file, line) = Place::parse(frame.rsplit_once(" at ")?.1).file_and_line()?;
        let row = line.checked_sub(1)?;
        Some(format!("{file}:{}", Outline::of(&read(file)?).loop_start(row)? + 1))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCE: &str = "\
impl Display for Log {
    fn last() { 7 }
    fn run() {
        loop {
            while let Entry { term } = next() {
                last();
            }
            for (a, B { b }) in c {
                last();
            }
        }
    }
}";

    #[test]
    fn the_loop_is_marked_instead_of_its_callee() {
        let place = |line| innermost_loop(&format!("last at a.rs:2\nrun at a.rs:{line}"), |_| Some(SOURCE.to_owned()));
        assert_eq!([6, 9, 11].map(|line| place(line).unwrap()), ["a.rs:5", "a.rs:8", "a.rs:4"]);
        assert_eq!(place(3), None);
    }
}
