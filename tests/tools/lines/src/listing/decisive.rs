//! Chooses the decisive turn of a listing, and the line in it that decides.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

use plumbing::listing_request::{Choice, Moment, Question, Relevance};
use probed::protocol::Trace;

use super::handler::{self, Handler};
use super::tree::changes_state;
use crate::origins::slice::conditions_behind;
use crate::origins::steps::{Spot, Steps};
use crate::probe::{Kind, Role};
use crate::recorded::Recorded;
use crate::source::file_number;

/// How many iterations of an endless loop are shown.
const ENDLESS_ITERATIONS: usize = 2;
/// The most lines of a turn whose values are followed if none of them is marked, and the distance between two of them.
const ROOTS_MAX: usize = 16;
const ROOT_DISTANCE: u32 = 3;
/// What is added to the distance of a line that runs after the decisive work.
const LATER_WORK_DISTANCE: u32 = 15;

/// A turn that may be listed.
pub(super) struct Candidate<'r> {
    pub(super) trace: &'r Trace,
    pub(super) relevance: Relevance,
    /// The events for which the turn is chosen, the most important first.
    pub(super) events: Vec<u64>,
    /// The events of the turn that belong to the same reaction as the first of those.
    pub(super) share: Range<u64>,
}

impl<'r> Candidate<'r> {
    /// Chooses the turn of `moment`. Returns `None` if that turn has no hits.
    pub(super) fn at(recorded: &Recorded<'r>, moment: Moment, relevance: Relevance) -> Option<Self> {
        let share = recorded.work_around(moment.turn, moment.event);
        Some(Self { trace: recorded.trace(moment.turn)?, relevance, events: vec![moment.event], share })
    }
}

/// What decides in a turn.
#[derive(Default)]
pub(super) struct Decision {
    /// The hit that gets the mark, and the line that it is on.
    pub(super) mark: Option<(usize, usize)>,
    /// The places whose values are followed, each with its distance.
    pub(super) roots: Vec<(Spot, u32)>,
    /// In an endless loop, the hits that begin the iterations that are shown, and the first hit that is not shown.
    pub(super) iterations: Vec<usize>,
    pub(super) end: Option<usize>,
    /// True if the turn ends normally, and no line is marked, or only the one at which the thread waits.
    pub(super) is_inconclusive: bool,
    /// True if the marked line is not known to make the change that the report is about.
    pub(super) is_beside_change: bool,
}

/// Returns the turns that have any hits, in descending order of importance.
pub(super) fn candidates<'r>(recorded: &Recorded<'r>, choice: &Choice) -> Vec<Candidate<'r>> {
    let mut chosen = choice.turns.clone();
    chosen.sort_by_key(|chosen| Reverse(chosen.relevance));
    let mut all: Vec<Candidate<'r>> = Vec::new();
    for chosen in chosen {
        let event = chosen.moment.event;
        match all.iter_mut().find(|known| known.trace.turn == chosen.moment.turn) {
            Some(known) => known.events.push(event),
            None => all.extend(Candidate::at(recorded, chosen.moment, chosen.relevance)),
        }
    }

    // Of a server that was started from a copy, only the constructor and the thread that ran last matter.
    let found = &recorded.recording.found;
    let ends = [(found.first(), Relevance::Marked), (found.last().filter(|_| found.len() > 1), Relevance::Cited)];
    for (turn, relevance) in ends {
        let trace = turn.and_then(|turn| recorded.trace(*turn));
        all.extend(trace.map(|trace| Candidate { trace, relevance, events: Vec::new(), share: 0..u64::MAX }));
    }

    // A cause is more likely just before the marked turn than long before it, or after it.
    let end = |trace: &Trace| trace.hits.iter().next_back().map_or(0, |hit| hit.order);
    let marked = all.iter().find(|candidate| candidate.relevance >= Relevance::Marked);
    let pivot = marked.map_or(u64::MAX, |marked| end(marked.trace));
    let crate_of = |trace: &Trace| recorded.sources.file_of(trace.hits.first.first()?.probe).crate_folder();
    let tested_crate = marked.and_then(|marked| crate_of(marked.trace)).or(choice.tested_crate.as_deref());
    let is_in_lower_layer = |it: &Candidate<'_>| it.relevance < Relevance::Marked && crate_of(it.trace) != tested_crate;
    // Without a mark, the story of a wrong result begins with its likely cause.
    let pivot = if marked.is_none() && choice.is_of_clients { 0 } else { pivot };
    let thread = marked.map(|marked| marked.trace.turn.thread);
    all.sort_by_key(|it| {
        let is_elsewhere = Some(it.trace.turn.thread) != thread;
        (
            is_in_lower_layer(it),
            Reverse(it.relevance),
            is_elsewhere,
            end(it.trace) > pivot,
            end(it.trace).abs_diff(pivot),
        )
    });
    all
}

impl Decision {
    /// Finds what decides in the turn of `candidate`, whose hits are `steps`.
    pub(super) fn of(
        recorded: &Recorded<'_>,
        candidate: &Candidate<'_>,
        (steps, own_work): (&Steps<'_>, &[bool]),
    ) -> Self {
        let marked = match &recorded.request.question {
            Question::At(order) => steps.position_of(*order).map(|hit| (hit, steps.probe(hit).line)),
            Question::Failure(_) if recorded.request.run.hangs => return Self::of_endless_loop(steps),
            Question::Failure(choice) if candidate.relevance == Relevance::Marked && steps.turn().copy == 0 => {
                let conditions = handler::skipping_conditions(steps, choice, own_work).unwrap_or_default();
                let mut decisions =
                    conditions.into_iter().map(|hit| Self::at(recorded, steps, hit, steps.probe(hit).line));
                if let Some(mut first) = decisions.next() {
                    first.roots.extend(decisions.flat_map(|other| other.roots).map(later));
                    return first;
                }
                if let Some(handler) = handler::of(steps, choice, candidate) {
                    return Self::in_handler(recorded, steps, own_work, handler, choice.is_omission);
                }
                marked_hit(steps, choice, candidate.events[0]).or_else(|| only_change(recorded, steps, own_work))
            }
            _ => None,
        };
        // A thread that waits has decided to do so.
        let is_waiting =
            |(hit, _): &(usize, usize)| steps.end_of_statement(*hit) == steps.hits.len() && !is_panic(recorded);
        match marked {
            Some((hit, line)) if !is_waiting(&(hit, line)) || matches!(recorded.request.question, Question::At(_)) => {
                Self::at(recorded, steps, hit, line)
            }
            _ => {
                let roots = marked
                    .map(|(hit, _)| (Spot::of(hit), 0))
                    .into_iter()
                    .chain(latest_roots(steps, |hit| own_work[hit]))
                    .collect();
                Self { mark: marked, roots, is_inconclusive: !is_panic(recorded), ..Self::default() }
            }
        }
    }

    /// Marks the condition that keeps a stalled thread idle: the `root` that depends on the most suspicious value, or else
    /// the last one.
    pub(super) fn mark_condition(&mut self, steps: &Steps<'_>, root: Option<Spot>) {
        let mut candidates = root.map(|root| root.hit).into_iter().chain((0..steps.hits.len()).rev());
        self.mark = candidates.find(|hit| steps.is_condition(*hit)).map(|hit| (hit, steps.probe(hit).line));
        self.is_inconclusive = self.mark.is_none();
    }

    /// Marks the write or the condition that decides among the hits of `handler`, which a dispatching line has called.
    fn in_handler(
        recorded: &Recorded<'_>,
        steps: &Steps<'_>,
        own_work: &[bool],
        Handler { hits: handler, marked }: Handler,
        is_omission: bool,
    ) -> Self {
        let in_handler = Vec::from_iter((0..own_work.len()).map(|hit| handler.contains(&hit)));
        let is_own_condition =
            |hit: &usize| steps.is_condition(*hit) && steps.call_of(*hit) == steps.call_of(handler.start);
        // A condition before the report's line has only let that line run.
        let deciding = handler.clone().rfind(is_own_condition).max(marked).map(|hit| (hit, steps.probe(hit).line));
        let write = only_change(recorded, steps, &in_handler);
        let mut decision = match write.or(deciding) {
            Some((hit, line)) => Self::at(recorded, steps, hit, line),
            None => Self::default(),
        };
        decision.is_beside_change = write.is_none();
        // Only a known write narrows the search. If something is missing, the work after the handler may have omitted it.
        if write.is_none() || is_omission {
            decision.roots.extend(latest_roots(steps, |hit| in_handler[hit]));
        }
        if is_omission {
            decision
                .roots
                .extend(latest_roots(steps, |hit| own_work[hit] && hit >= handler.end).into_iter().map(later));
        }
        decision
    }

    fn at(recorded: &Recorded<'_>, steps: &Steps<'_>, hit: usize, line: usize) -> Self {
        let statement = steps.statement_of(hit).unwrap_or(hit);
        let mut roots = vec![(Spot::of(statement), 0)];
        roots.extend(steps.spots(hit).map(|spot| (spot, 0)));
        roots.extend(conditions_behind(steps, statement, 0));
        // A call may make the change that the report marks.
        let inside =
            (statement..steps.end_of_statement(statement)).filter(|hit| changes_state(steps.sources, steps.hits[*hit]));
        let is_of_failure = |hit: &usize| changes_field_of_failure(recorded, steps, *hit);
        let has_that_change = inside.clone().any(|hit| is_of_failure(&hit));
        for change in inside.rev().filter(|hit| !has_that_change || is_of_failure(hit)).take(ROOTS_MAX) {
            roots.push((target_of(steps, change), ROOT_DISTANCE));
            roots.extend(conditions_behind(steps, change, ROOT_DISTANCE));
        }
        Self { mark: Some((hit, line)), roots, ..Self::default() }
    }

    /// The endless loop is the outermost one that still repeats at the end of the turn.
    fn of_endless_loop(steps: &Steps<'_>) -> Self {
        let is_iteration = |hit: &usize| matches!(steps.probe(*hit).kind, Kind::Iteration { .. });
        let mut loops = BTreeMap::<_, usize>::new();
        for hit in (steps.hits.len() / 2..steps.hits.len()).filter(is_iteration) {
            *loops.entry((steps.call_of(hit), steps.hits[hit].probe)).or_default() += 1;
        }
        let Some(((_, endless), _)) = loops.into_iter().find(|(_, count)| *count > 1) else {
            return Self { roots: latest_roots(steps, |_| true), ..Self::default() };
        };
        let line = steps.sources.probe(endless).line;
        let is_header = |hit: &usize| {
            let is_in_file = file_number(steps.hits[*hit].probe) == file_number(endless);
            let probe = steps.probe(*hit);
            is_in_file
                && matches!(probe.kind, Kind::Step { .. })
                && probe.line == line
                && steps.hits[*hit].probe < endless
        };
        let start = (0..steps.hits.len()).rfind(is_header).unwrap_or(0);
        let mut iterations = (start..steps.hits.len()).filter(|hit| steps.hits[*hit].probe == endless);
        let shown = Vec::from_iter(iterations.by_ref().take(ENDLESS_ITERATIONS));
        let end = iterations.next();
        let first_iteration = shown[0]..shown.get(1).copied().unwrap_or(steps.hits.len());
        let roots =
            first_iteration.filter(|hit| steps.is_condition(*hit)).take(ROOTS_MAX).map(|hit| (Spot::of(hit), 0));
        Self { mark: Some((shown[0], line)), roots: roots.collect(), iterations: shown, end, ..Self::default() }
    }
}

fn later((root, distance): (Spot, u32)) -> (Spot, u32) {
    (root, distance + LATER_WORK_DISTANCE)
}

fn is_panic(recorded: &Recorded<'_>) -> bool {
    matches!(&recorded.request.question, Question::Failure(choice) if choice.panic.is_some())
}

/// Returns the statement that the report marks, unless it only takes a lock. It is the last execution up to `event`.
fn marked_hit(steps: &Steps<'_>, choice: &Choice, event: u64) -> Option<(usize, usize)> {
    let (file, line) = steps.sources.locate(choice.mark.as_deref()?)?;
    let is_there = |hit: &usize| {
        let has_line = matches!(&steps.probe(*hit).kind, Kind::Step { lines, .. } if lines.contains(&line));
        file_number(steps.hits[*hit].probe) == file && has_line
    };
    let all = (0..steps.hits.len()).filter(is_there);
    // If the turn begins in a wait, the report means that wait, and not the one on the same line that ends the turn.
    let is_finished = |hit: &usize| steps.end_of_statement(*hit) < steps.hits.len();
    let hit = all.clone().rfind(|hit| steps.hits[*hit].event < event).or(all.clone().find(is_finished))?;

    // A panic is in a statement that has not finished. A lock is of interest only if the thread is stuck at it.
    let is_routine = matches!(steps.probe(hit).kind, Kind::Step { is_routine: true, .. });
    let panic = choice.panic.as_ref().filter(|(turn, _)| *turn == steps.turn());
    let is_of_panic = panic.is_some_and(|(_, stack)| stack.last() == choice.mark.as_ref());
    (!is_finished(&hit) || !is_routine && !is_of_panic).then_some((hit, line))
}

/// Returns true if the failure is about a field of the view, and the `change` is of a field with a similar name.
fn changes_field_of_failure(recorded: &Recorded<'_>, steps: &Steps<'_>, change: usize) -> bool {
    let Question::Failure(Choice { field_word: Some(word), .. }) = &recorded.request.question else { return false };
    let field = steps.named(target_of(steps, change)).and_then(|named| named.place.fields.last());
    field.is_some_and(|field| field.contains(word))
}

/// Returns the statement that changes the field which the failure is about, if there is exactly one.
fn only_change(recorded: &Recorded<'_>, steps: &Steps<'_>, own_work: &[bool]) -> Option<(usize, usize)> {
    let changes =
        Vec::from_iter(changes_of(steps, own_work).filter(|it| changes_field_of_failure(recorded, steps, *it)));
    let [change] = changes[..] else { return None };
    let statement = steps.statement_of(change)?;
    Some((statement, steps.probe(statement).line))
}

/// Returns the hits of a turn's `own_work` that change its state.
pub(super) fn changes_of(steps: &Steps<'_>, own_work: &[bool]) -> impl DoubleEndedIterator<Item = usize> {
    (0..steps.hits.len()).filter(|hit| own_work[*hit] && changes_state(steps.sources, steps.hits[*hit]))
}

/// Says for each hit whether the turn is listed for it. A turn may handle many messages, and call into a lower layer.
pub(super) fn own_work(recorded: &Recorded<'_>, candidate: &Candidate<'_>, steps: &Steps<'_>) -> Vec<bool> {
    let events = &candidate.share;
    let marked_file = match &recorded.request.question {
        Question::Failure(Choice { mark: Some(mark), .. }) if candidate.relevance == Relevance::Marked => {
            steps.sources.locate(mark)
        }
        _ => None,
    };
    let file =
        marked_file.map(|(file, _)| file).filter(|file| steps.hits.iter().any(|hit| file_number(hit.probe) == *file));
    let own_crate = file.map_or(steps.crate_of(0), |file| steps.sources.0[file].crate_folder());
    (0..steps.hits.len())
        .map(|hit| events.contains(&steps.hits[hit].event) && steps.crate_of(hit) == own_crate)
        .collect()
}

/// Returns the conditions, changes and results among the hits that are meant, the latest of each line first.
fn latest_roots(steps: &Steps<'_>, is_meant: impl Fn(usize) -> bool) -> Vec<(Spot, u32)> {
    let mut roots = Vec::new();
    let mut probes = Vec::new();
    for hit in (0..steps.hits.len()).rev().filter(|hit| is_meant(*hit)) {
        let is_output = steps.role(hit) == Some(Role::Result) && steps.is_near_top(hit);
        if steps.is_condition(hit) || is_output || changes_state(steps.sources, steps.hits[hit]) {
            let probe = steps.hits[hit].probe;
            let rank = probes.iter().position(|known| *known == probe).unwrap_or_else(|| {
                probes.push(probe);
                probes.len() - 1
            });
            roots.push((target_of(steps, hit), rank as u32 * ROOT_DISTANCE));
        }
        if probes.len() == ROOTS_MAX || roots.len() == 8 * ROOTS_MAX {
            break;
        }
    }
    roots
}

/// Returns the value that `hit` is about, and not one of its collections.
fn target_of(steps: &Steps<'_>, hit: usize) -> Spot {
    let is_whole =
        |spot: &Spot| steps.named(*spot).is_some_and(|named| named.place.part == probed::protocol::Part::Whole);
    steps.spots(hit).find(is_whole).unwrap_or(Spot::of(hit))
}
