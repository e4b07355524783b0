//! Finds the function that does the work in a turn whose marked line only dispatches, as an event loop's does.

use std::ops::Range;
use std::ptr;

use plumbing::listing_request::Choice;

use super::decisive::Candidate;
use super::tree::changes_state;
use crate::origins::steps::Steps;
use crate::source::file_number;

/// The call that does the marked work.
pub(super) struct Handler {
    /// Its hits, with those of the calls inside it. The first enters the call.
    pub(super) hits: Range<usize>,
    /// The statement of the call that the report marks, if any.
    pub(super) marked: Option<usize>,
}

/// Finds the handler in the turn of `candidate`. Returns `None` if the report's mark has no dispatcher.
pub(super) fn of(steps: &Steps<'_>, choice: &Choice, candidate: &Candidate<'_>) -> Option<Handler> {
    let dispatcher = choice.dispatcher.as_deref()?;
    let event = *candidate.events.first()?;
    let in_share = || (0..steps.hits.len()).filter(|hit| candidate.share.contains(&steps.hits[*hit].event));
    let statements_at = |place: &str| {
        let place = steps.sources.locate(place);
        in_share().filter(move |hit| place.is_some_and(|place| is_statement_at(steps, *hit, place)))
    };

    let marked = choice.mark.as_deref().filter(|mark| *mark != dispatcher).and_then(|mark| statements_at(mark).next());
    let mut hits = match marked.and_then(|statement| steps.entry_of(steps.call_of(statement))) {
        Some(entry) => extent(steps, entry),
        None => {
            // The work is in the statement that takes the lock or the message, or else it follows that statement.
            let start = statements_at(dispatcher).take_while(|hit| steps.hits[*hit].event <= event).last();
            let start = start.or(in_share().next())?;
            let end = in_share().next_back()? + 1;
            largest_call(steps, start..steps.end_of_statement(start)).or_else(|| largest_call(steps, start..end))?
        }
    };
    while !decides(steps, &hits)
        && let Some(inner) = largest_call(steps, hits.start + 1..hits.end)
    {
        hits = inner;
    }
    Some(Handler { marked: marked.filter(|statement| hits.contains(statement)), hits })
}

/// Returns the conditions that have kept a call from reaching the line which should have sent a request. If the call has
/// a loop, there is one for each iteration that sends nothing.
pub(super) fn skipping_conditions(steps: &Steps<'_>, choice: &Choice, own_work: &[bool]) -> Option<Vec<usize>> {
    let (file, line) = steps.sources.locate(choice.skipped.as_deref()?)?;
    let probes = &steps.sources.0[file].probes;
    let function = &probes[probes.iter().find(|probe| probe.is_step_on(line))?.function];
    let is_entry = |hit: &usize| own_work[*hit] && steps.enters(*hit) && ptr::eq(steps.probe(*hit), function);
    let call = extent(steps, (0..steps.hits.len()).rfind(is_entry)?);

    let is_own = |hit: &usize| steps.call_of(*hit) == steps.call_of(call.start);
    let is_iteration = |hit: &usize| steps.is_iteration(*hit);
    let mut bounds = Vec::from_iter(call.clone().filter(is_own).filter(is_iteration));
    bounds.extend(bounds.is_empty().then_some(call.start));
    bounds.push(call.end);
    let attempts = bounds.array_windows().map(|[start, end]| *start..*end);
    let skips = attempts.filter(|hits| !hits.clone().any(|hit| is_statement_at(steps, hit, (file, line))));
    Some(skips.filter_map(|hits| last_test(steps, hits)).collect())
}

/// Returns the last condition among `hits`, or else the last one that was evaluated to compute it.
fn last_test(steps: &Steps<'_>, mut hits: Range<usize>) -> Option<usize> {
    let last = hits.rfind(|hit| steps.is_condition(*hit))?;
    (steps.statement_of(last)?..last).rfind(|hit| steps.is_condition(*hit)).or(Some(last))
}

pub(super) fn is_statement_at(steps: &Steps<'_>, hit: usize, (file, line): (usize, usize)) -> bool {
    steps.probe(hit).is_step_on(line) && file_number(steps.hits[hit].probe) == file
}

/// Returns the hits of the call that begins at `entry`, with those of the calls inside it.
fn extent(steps: &Steps<'_>, entry: usize) -> Range<usize> {
    entry..steps.return_of(entry).unwrap_or(steps.hits.len())
}

/// Returns the outermost call among `hits` that has the most hits.
fn largest_call(steps: &Steps<'_>, hits: Range<usize>) -> Option<Range<usize>> {
    let next_call = |from: usize| (from..hits.end).find(|hit| steps.enters(*hit)).map(|entry| extent(steps, entry));
    std::iter::successors(next_call(hits.start), |call| next_call(call.end)).max_by_key(ExactSizeIterator::len)
}

/// Returns true if `call` itself tests a condition or changes the state. A dispatcher only matches and calls.
fn decides(steps: &Steps<'_>, call: &Range<usize>) -> bool {
    let mut own = call.clone().filter(|hit| steps.call_of(*hit) == steps.call_of(call.start));
    own.any(|hit| steps.is_condition(hit) || changes_state(steps.sources, steps.hits[hit]))
}
