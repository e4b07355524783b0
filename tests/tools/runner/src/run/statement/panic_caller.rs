//! Moves the mark of a panic out of a small, shared helper, such as one that looks up a log entry by its index.
//!
//! Such a helper panics for every caller's wrong argument, so the line that passes the argument is more informative.

use grading::check::Code;
use plumbing::place::Place;
use story::{Mark, MarkKind};

use super::crate_sources;
use crate::run::Run;
use crate::run::outline::Outline;
use crate::run::provided_code::is_provided;

/// The maximum number of lines in a helper, with its signature and its closing brace.
const ROWS_MAX: usize = 5;

/// If `run` has panicked at `mark`, inside a helper, moves the mark to the innermost call from other code.
pub(in crate::run) fn mark_caller(mark: &mut Mark, run: &Run) -> Option<()> {
    let by = run.caused_by().filter(|_| run.finding().is_some_and(|finding| finding.code == Code::Panic))?;
    let place = Place::parse(mark.place.as_deref()?).without_column();
    let stack = by.backtrace.as_deref()?.lines().filter_map(|frame| frame.rsplit_once(" at "));
    let part = run.job.case.test.part.name;
    let stack = Vec::from_iter(stack.filter(|(_, line)| !is_provided(Place::parse(line).file, part)));
    let (_, panic) = *stack.first().filter(|(_, line)| Place::parse(line).without_column() == place)?;

    let sources = crate_sources(Place::parse(panic).file);
    let helpers = stack.iter().take_while(|(_, line)| is_in_helper(&sources, line)).count();
    // The function that runs a helper's closure has not chosen the argument.
    stack[..helpers].last().filter(|(function, _)| !function.contains("{closure"))?;
    let (_, caller) = *stack.get(helpers)?;
    (mark.kind, mark.label) = (MarkKind::Action, format!("this call panics at {panic}"));
    mark.place = Some(caller.to_owned());
    Some(())
}

/// Returns true if `place` is in a short function that takes an argument, and whose name has at least two calls.
/// `sources` contains the path and the text of each file of that crate.
fn is_in_helper(sources: &[(&str, String)], place: &str) -> bool {
    let signature = || {
        let (file, line) = Place::parse(place).file_and_line()?;
        let outline = Outline::of(&sources.iter().find(|(path, _)| *path == file)?.1);
        let rows = outline.function(line.checked_sub(1)?).filter(|rows| rows.clone().count() <= ROWS_MAX)?;
        Some(outline.code(*rows.start()).split_once("fn ")?.1.to_owned())
    };
    let Some(signature) = signature() else { return false };
    let Some((name, parameters)) = signature.split_once('(') else { return false };
    let uses = |(_, text): &(&str, String)| {
        let outline = Outline::of(text);
        let rows = text.lines().take_while(|line| !line.starts_with("#[cfg(test)]")).count();
        let is_name = |before: &&str| before.rsplit(|it: char| !it.is_alphanumeric() && it != '_').next() == Some(name);
        (0..rows).flat_map(|row| outline.code(row).rsplit('(').skip(1)).filter(is_name).count()
    };
    // One use is the declaration.
    parameters.contains(": ") && sources.iter().map(uses).sum::<usize>() > 2
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_helper_is_short_takes_an_argument_and_has_several_callers() {
        let source = "\
            fn entry(&self, index: usize) -> u8 { self.log[index] }
            fn last(&self) -> u8 { self.entry(self.log.len()) }
            fn term(&self, index: usize) -> u8 { self.entry(index) } // Not term(0).
            fn handle(&self, index: usize) {
                self.last();
                self.last();
                self.handle(self.term(index));
                self.handle(self.last_term(index));
            }";
        let sources = [("a.rs", source.to_owned())];
        let found = [1, 2, 3, 5].map(|line| is_in_helper(&sources, &format!("a.rs:{line}")));
        assert_eq!(found, [true, false, false, false]);
    }
}
