//! Chooses the decisive turn of a listing, and the line in it that decides.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

use plumbing::listing_request::{Choice, Moment, Question, Relevance};
use probed::protocol::{Trace, Writer};

use super::handler::{self, Handler};
use super::tree::changes_state;
use crate::origins::steps::{Spot, Steps};
use crate::probe::{Kind, Role};
use crate::recorded::Recorded;
use crate::source::file_number;

/// How many iterations of an endless loop are shown.
const ENDLESS_ITERATIONS: usize = 2;
/// The most conditions and changes that count as deciding if no single line is known to.
const ROOTS_MAX: usize = 16;

/// A turn that may be listed.
#[derive(Clone)]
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
    /// The values, conditions and statements that decide.
    pub(super) roots: Vec<Spot>,
    /// The order of the first hit after the marked statement, if nothing that follows can have caused the failure.
    pub(super) cut: Option<u64>,
    /// True if the marked statement changes no state, and at most sets variables.
    is_idle: bool,
    /// True if the reader has chosen the marked line.
    pub(super) is_asked_for: bool,
    /// In an endless loop, the hits that begin the iterations that are shown, and the first hit that is not shown.
    pub(super) iterations: Vec<usize>,
    pub(super) end: Option<usize>,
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
        all.extend(trace.map(|trace| Candidate {
            trace,
            relevance,
            events: Vec::new(),
            share: share_in(recorded, trace),
        }));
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

/// Returns the events of `trace` that belong to the position which `--at` asks for, or else all.
fn share_in(recorded: &Recorded<'_>, trace: &Trace) -> Range<u64> {
    let Question::At(order) = recorded.request.question else { return 0..u64::MAX };
    let hit = trace.hits.iter().find(|hit| hit.order == order);
    hit.map_or(0..u64::MAX, |hit| recorded.work_around(trace.turn, hit.event))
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
                let mut decisions = conditions.into_iter().map(|hit| Self::at(steps, hit, steps.probe(hit).line));
                if let Some(mut first) = decisions.next() {
                    first.roots.extend(decisions.flat_map(|other| other.roots));
                    return Self { cut: None, ..first };
                }
                if let Some(handler) = handler::of(steps, choice, candidate) {
                    return Self::in_handler(recorded, steps, handler);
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
                let is_asked_for = matches!(recorded.request.question, Question::At(_));
                let mut decision = Self { is_asked_for, ..Self::at(steps, hit, line) };
                // A report that marks such a statement only says where the work begins.
                if decision.is_idle && matches!(recorded.request.question, Question::Failure(_)) {
                    decision.roots.extend(work_of(steps, own_work));
                    decision.cut = None;
                }
                decision
            }
            _ => Self { mark: marked, roots: work_of(steps, own_work), ..Self::default() },
        }
    }

    /// Marks the condition that keeps a stalled thread idle. It is the first that depends on a value from the turn in which
    /// the thread last acted, or else the last one.
    pub(super) fn of_idle_thread(steps: &Steps<'_>, choice: &Choice) -> Self {
        let last_act = choice.turns.iter().find(|it| it.relevance == Relevance::Marked).map(|it| it.moment.turn);
        let is_from_last_act =
            |spot: &Spot| matches!(steps.writer(*spot), Writer::Known { since, .. } if Some(since.turn) == last_act);
        let mut conditions = (0..steps.hits.len()).filter(|hit| steps.is_condition(*hit));
        let mut latest = conditions.clone().skip(conditions.clone().count().saturating_sub(2 * ROOTS_MAX));
        let idling = latest.find(|hit| steps.walk(&[Spot::of(*hit)], |_| true).iter().any(is_from_last_act));
        let decision = idling.or(conditions.next_back()).map(|hit| Self::at(steps, hit, steps.probe(hit).line));
        Self { cut: None, ..decision.unwrap_or_default() }
    }

    /// Marks the write or the condition that decides among the hits of `handler`, which a dispatching line has called.
    fn in_handler(recorded: &Recorded<'_>, steps: &Steps<'_>, Handler { hits: handler, marked }: Handler) -> Self {
        let in_handler = Vec::from_iter((0..steps.hits.len()).map(|hit| handler.contains(&hit)));
        if let Some((hit, line)) = only_change(recorded, steps, &in_handler) {
            return Self::at(steps, hit, line);
        }
        let is_own_condition =
            |hit: &usize| steps.is_condition(*hit) && steps.call_of(*hit) == steps.call_of(handler.start);
        // A condition before the report's line has only let that line run.
        let deciding = handler.clone().rfind(is_own_condition).max(marked);
        let mut decision = deciding.map(|hit| Self::at(steps, hit, steps.probe(hit).line)).unwrap_or_default();
        decision.roots.extend(work_of(steps, &in_handler));
        Self { cut: None, is_beside_change: true, ..decision }
    }

    fn at(steps: &Steps<'_>, hit: usize, line: usize) -> Self {
        let statement = steps.statement_of(hit).unwrap_or(hit);
        let end = steps.end_of_statement(statement);
        // A call may make the change that the report marks.
        let changes = (statement..end).filter(|hit| changes_state(steps.sources, steps.hits[*hit])).take(ROOTS_MAX);
        let mut roots = Vec::from_iter(steps.spots(hit).chain(changes.clone().map(|change| target_of(steps, change))));
        roots.push(Spot::of(statement));
        let has_changes = changes.clone().next().is_some();
        roots.extend(changes.chain([statement]).flat_map(|hit| steps.leading_to(hit)).map(Spot::of));
        // The branch that a condition has chosen is a part of its decision.
        let next = steps.hits.get(end).filter(|_| !steps.is_condition(hit));
        let binds =
            (statement..end).any(|it| steps.call_of(it) == steps.call_of(hit) && steps.role(it) == Some(Role::Locals));
        let is_idle = !has_changes && next.is_some_and(|next| binds || next.event == steps.hits[statement].event);
        let cut = next.map(|next| next.order);
        Self { mark: Some((hit, line)), roots, cut, is_idle, ..Self::default() }
    }

    /// The endless loop is the outermost one that still repeats at the end of the turn.
    fn of_endless_loop(steps: &Steps<'_>) -> Self {
        let is_iteration = |hit: &usize| steps.is_iteration(*hit);
        let mut loops = BTreeMap::<_, usize>::new();
        for hit in (steps.hits.len() / 2..steps.hits.len()).filter(is_iteration) {
            *loops.entry((steps.call_of(hit), steps.hits[hit].probe)).or_default() += 1;
        }
        let Some(((_, endless), _)) = loops.into_iter().find(|(_, count)| *count > 1) else {
            return Self::default();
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
        let roots = first_iteration.filter(|hit| steps.is_condition(*hit)).map(Spot::of);
        Self { mark: Some((shown[0], line)), roots: roots.collect(), iterations: shown, end, ..Self::default() }
    }
}

fn is_panic(recorded: &Recorded<'_>) -> bool {
    matches!(&recorded.request.question, Question::Failure(choice) if choice.panic.is_some())
}

/// Returns the statement that the report marks, unless it only takes a lock. It is the last execution up to `event`.
fn marked_hit(steps: &Steps<'_>, choice: &Choice, event: u64) -> Option<(usize, usize)> {
    let (file, line) = steps.sources.locate(choice.mark.as_deref()?)?;
    let is_there = |hit: &usize| handler::is_statement_at(steps, *hit, (file, line));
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

/// Returns the last conditions, changes and sends among the hits that are `meant`. Any of them may decide if no
/// line is known to.
fn work_of(steps: &Steps<'_>, meant: &[bool]) -> Vec<Spot> {
    let sends = |hit: usize| steps.is_step(hit) && steps.calls_of(hit).any(|call| call.name == "send");
    let may_decide =
        |&hit: &usize| steps.is_condition(hit) || changes_state(steps.sources, steps.hits[hit]) || sends(hit);
    let hits = (0..meant.len()).rev().filter(|hit| meant[*hit]).filter(may_decide);
    hits.take(ROOTS_MAX).map(|hit| target_of(steps, hit)).collect()
}

/// Returns the value that `hit` is about, and not one of its collections.
fn target_of(steps: &Steps<'_>, hit: usize) -> Spot {
    let is_whole =
        |spot: &Spot| steps.named(*spot).is_some_and(|named| named.place.part == probed::protocol::Part::Whole);
    steps.spots(hit).find(is_whole).unwrap_or(Spot::of(hit))
}
