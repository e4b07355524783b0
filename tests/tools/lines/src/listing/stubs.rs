//! Lists the calls that return without using their arguments, as unfinished functions do. No value leads to them.

use std::collections::BTreeSet;

use super::sections::Section;
use super::text::{Part, Printer};
use crate::origins::slice::carries;
use crate::origins::steps::{Spot, Steps};
use crate::probe::{Kind, Outcome, Probe, Role};

const STUBS_MAX: usize = 2;

/// Returns the first such call of each function in `turns`, unless the `decisive` turn shows one.
pub(super) fn of<'s, 'r: 's>(
    printer: &Printer<'_, 'r>,
    decisive: &Section<'_>,
    turns: impl Iterator<Item = &'s Steps<'r>>,
) -> Vec<Part<'r>> {
    let mut shown = BTreeSet::from_iter(decisive.rows.iter().filter_map(|row| row.place()));
    let calls = turns.flat_map(|steps| first_lines(steps).map(move |hit| (steps, hit)));
    let new = calls.filter(|(steps, hit)| shown.insert(steps.place(*hit)));
    new.filter_map(|(steps, hit)| part(printer, steps, hit)).take(STUBS_MAX).collect()
}

/// Lists the `hit` in such a call, below the statement that makes the call.
fn part<'r>(printer: &Printer<'_, 'r>, steps: &Steps<'r>, hit: usize) -> Option<Part<'r>> {
    let Kind::Function { name, arguments, .. } = &steps.function_of(hit).kind else { return None };
    let arguments = Vec::from_iter(arguments.iter().map(|argument| format!("`{argument}`")));
    let arguments = match arguments.split_last()? {
        (only, []) => only.clone(),
        (last, others) => format!("{} or {last}", others.join(", ")),
    };
    let caller = steps.calling_statement(hit).map(|(statement, _)| statement);
    let spots = Vec::from_iter(caller.into_iter().chain([hit]).map(Spot::of));
    Some(Part {
        trace: steps.trace,
        claim: Some(format!("`{name}` returns without using {arguments}:")),
        cause: printer.recorded.cause(steps.turn(), steps.hits[hit].event).to_owned(),
        section: Section::of_spots(steps, &spots, &[], 0, printer.length),
    })
}

/// Returns the first line of each function that has such a call in the turn of `steps`.
pub(super) fn first_lines(steps: &Steps<'_>) -> impl Iterator<Item = usize> {
    let mut known = BTreeSet::new();
    let entries = (0..steps.hits.len()).filter(|hit| !steps.hits[*hit].is_return);
    entries.filter_map(|entry| first_line(steps, entry)).filter(move |hit| known.insert(steps.hits[*hit].probe))
}

/// Returns the first line of the call that begins at `entry`, if it is such a call and has no effect.
fn first_line(steps: &Steps<'_>, entry: usize) -> Option<usize> {
    let Kind::Function { arguments, .. } = &steps.probe(entry).kind else { return None };
    let text = &steps.sources.file_of(steps.hits[entry].probe).text;
    let does_nothing = |hit: &usize| match steps.probe(*hit) {
        Probe { kind: Kind::Step { .. }, code, .. } => is_placeholder(&text[code.clone()], arguments),
        Probe { kind: Kind::Outcome(outcome), .. } => *outcome == Outcome::EmptyBlock,
        _ => matches!(steps.role(*hit), Some(Role::Parameters | Role::Literal | Role::Result)),
    };
    let end = (entry + 1..steps.hits.len()).find(|hit| !does_nothing(hit))?;
    let (first, last) = (steps.hits[entry], steps.hits[end]);
    let returns_at_once = last.is_return && last.probe == first.probe && last.event == first.event;
    (entry + 1..end).find(|hit| returns_at_once && !arguments.is_empty() && steps.role(*hit).is_none())
}

/// Returns true if `code` has no method call, no named constant, and none of the `arguments`.
fn is_placeholder(code: &str, arguments: &[String]) -> bool {
    let is_constant = |word: &str| word.len() > 1 && word.chars().all(|letter| letter.is_ascii_uppercase());
    let is_used = |argument: &String| carries(Some(code), Some(argument.trim_start_matches("r#")));
    let mut words = code.split(|letter: char| !letter.is_alphanumeric());
    !code.contains('.') && !words.any(is_constant) && !arguments.iter().any(is_used)
}
