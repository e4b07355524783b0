//! Chooses what a report says, from the candidates that the analyses return. `assembly.rs` runs those analyses,
//! and picks the walk's or the explanation's mark.

use grading::check::RuleId;
use labsim::shared_sort;

use crate::events::{Event, GroupRecord};
use crate::explain::{Act, ignored_calls};
use crate::facts::Run;
use crate::overview::{needed_faults, restarts};
use crate::stall::{Clue, Rank};
use crate::time::Measurement;
use crate::walk::Walk;
use crate::{Mark, MarkKind, Step, Story, TimeAccount, frames};

/// The maximum number of lines in a story with clues, not counting those that `needed_faults.rs` adds.
const LINES_MAX: usize = 6;

/// What each analysis offers for the report on a run.
pub(crate) struct Candidates<'a> {
    /// The story of a failure that has an explanation of its own, such as a deadlock. It is about one group.
    pub(crate) explained: Option<Story>,
    /// The line at which that explanation or the walk ends.
    pub(crate) mark: Option<Mark>,
    pub(crate) walk: Walk<'a>,
    /// True if the walk is about one group.
    pub(crate) is_walk_in_group: bool,
    pub(crate) clues: Vec<Clue<'a>>,
    pub(crate) measurement: Option<Measurement>,
    pub(crate) act: Option<Act>,
}

#[derive(Default)]
pub(crate) struct Chosen {
    pub(crate) story: Story,
    pub(crate) mark: Option<Mark>,
    pub(crate) account: Option<TimeAccount>,
    /// The events that send the requests which the story describes as repeated.
    pub(crate) repetitions: Vec<u64>,
}

/// Chooses the story, the mark, the account and the rule for `run`, whose finding is about `group`.
pub(crate) fn choose<'a>(run: &'a Run<'a>, group: &GroupRecord<'_>, candidates: Candidates<'a>) -> Chosen {
    let Candidates { explained, mark, walk, is_walk_in_group, mut clues, measurement, act } = candidates;
    let measurement = measurement.filter(|measurement| !is_outdone(measurement, &clues));
    measurement.iter().for_each(|measurement| keep_beside(measurement, &mut clues));
    let mark = (mark.or_else(|| mark_of_clues(run, &clues, act.is_some())))
        .or_else(|| measurement.as_ref()?.mark.clone())
        .or_else(|| Some(act.as_ref()?.mark.clone()));

    let is_traced = walk.has_path();
    let mut story = match explained {
        Some(explained) if is_walk_in_group => walk.added_to(explained).in_group(group),
        Some(explained) => walk.added_to(explained.in_group(group)),
        None if is_walk_in_group => walk.into_story().in_group(group),
        None => walk.into_story(),
    };
    add_clues(run, &clues, &mut story);
    let analyzed = story.steps.clone();
    if measurement.is_some() && clues.is_empty() {
        // Earlier faults and single messages would distract from the account.
        story.steps = vec![run.finding_step()];
    } else {
        needed_faults::add(&mut story.steps, run, is_traced, !clues.is_empty());
    }
    if let Some(act) = act.filter(|act| mark.as_ref() == Some(&act.mark)) {
        act.add_to(&mut story.steps);
    }
    restarts::add(&mut story.steps, run, &analyzed);

    let account = measurement.map(|measurement| measurement.account);
    story.rule = TimeAccount::rule_for(account.as_ref(), run.finding).and_then(RuleId::statement);
    let repetitions = clues.iter().flat_map(|clue| &clue.repetitions).map(|send| send.number).collect();
    let mark = mark.or_else(|| Some(Mark::named(MarkKind::Reported, run.finding.place.as_deref()?, "")));
    let mark = mark.or_else(|| handed_over(run)).or_else(|| ignored_calls::mark(run));
    let mark = mark.map(|mark| frames::refine_mark(run, with_event(run, &story.steps, mark)));
    story.steps.iter_mut().for_each(|step| frames::refine_step(run, step));
    Chosen { story, mark, account, repetitions }
}

/// Marks the handling of a cited request that its handler has passed to another thread. A check knows only the critical
/// sections of the thread that replies.
fn handed_over(run: &Run<'_>) -> Option<Mark> {
    let own = run.cited().filter(|event| event.node == run.server());
    let arrival =
        own.map(|event| run.trace.request_for(event).unwrap_or(event)).rfind(|it| it.arrived_request().is_some())?;
    let section = run.section_after(run.trace.handover_of(arrival)?)?;
    Some(Mark::at(run.own_line(section)?, Mark::SECTION, section.number).of_kind(MarkKind::Section))
}

/// Finds the event of a mark that has only a place. The events of the story's `steps` are preferred.
fn with_event<'a>(run: &Run<'a>, steps: &[Step], mark: Mark) -> Mark {
    let Some(place) = mark.place.as_deref().filter(|_| mark.event.is_none()) else { return mark };
    // A finding may blame an earlier critical section rather than the running thread.
    if mark.kind == MarkKind::Reported && run.finding.thread.as_deref() == Some(run.trace.thread_name(run.end)) {
        return Mark { event: Some(run.end.number), ..mark };
    }
    let is_there =
        |event: &Event<'_>| event.place() == Some(place) && run.server().is_none_or(|it| event.node == Some(it));
    let cited = steps.iter().rev().filter_map(|step| run.trace.event(step.event));
    let since_input = |step: Event<'a>| {
        let earlier = run.trace.in_thread_before(step).take_while(|event| !event.is_input());
        let handling = run.trace.handover_of(step).and_then(|take| run.section_after(take));
        [step].into_iter().chain(earlier).chain(handling)
    };
    let event = cited.flat_map(since_input).find(is_there).or_else(|| run.before.iter().rfind(is_there));
    Mark { event: event.map(|event| event.number), ..mark }
}

/// Returns true if `measurement` marks nothing, but one of the `clues` does.
fn is_outdone(measurement: &Measurement, clues: &[Clue<'_>]) -> bool {
    let has_mark = clues.iter().any(|clue| clue.rank != Rank::Doubtful && clue.mark.is_some());
    has_mark && measurement.mark.is_none() && !measurement.excuses_elections
}

/// Keeps only the clues that `measurement` does not explain better.
fn keep_beside(measurement: &Measurement, clues: &mut Vec<Clue<'_>>) {
    let last_kept = if measurement.mark.is_some() { Rank::BlockingCall } else { Rank::PendingWork };
    clues
        .retain(|clue| clue.rank <= last_kept || measurement.depends_on_round_trips && clue.rank == Rank::RaftExchange);
    // The account needs the room that the details of an exchange would take.
    clues.iter_mut().filter(|clue| clue.rank == Rank::RaftExchange).for_each(|clue| clue.lines.truncate(1));
}

/// Returns the mark of the best clue. If the last act of an awaited server is known, a mark must be more specific than
/// that act: a blocked thread, or that server's part in a repeated exchange.
fn mark_of_clues(run: &Run<'_>, clues: &[Clue<'_>], has_last_act: bool) -> Option<Mark> {
    let is_on_server = |mark: &Mark| run.trace.event(mark.event?)?.node.filter(|node| Some(*node) == run.server());
    let is_usable = |clue: &&Clue<'_>| match clue.rank {
        rank if rank <= Rank::PendingWork => true,
        Rank::RaftExchange | Rank::Heartbeat if has_last_act => clue.mark.as_ref().and_then(is_on_server).is_some(),
        rank => !has_last_act && (rank != Rank::Doubtful || run.finding.place.is_none()),
    };
    clues.iter().filter(is_usable).find_map(|clue| clue.mark.clone())
}

/// Adds `clues` to a story. They replace any steps about the same events, and middle steps if it gets too long.
fn add_clues(run: &Run<'_>, clues: &[Clue<'_>], story: &mut Story) {
    let Some(main) = clues.first() else { return };
    let lines = Vec::from_iter(clues.iter().flat_map(|clue| clue.lines.iter().cloned()));
    let last = story.steps.pop_if(|last| last.event == run.end.number);
    let is_told = |step: &Step| lines.iter().any(|line| line.event == step.event || line.text == step.text);
    // Keep the steps about individual client requests only if the main clue is a blocked handler.
    let is_request = |event: Event<'_>| event.sent().is_some_and(|sent| !sent.is_of_raft());
    let is_needed =
        |step: &Step| main.rank == Rank::BlockedHandler || !run.trace.event(step.event).is_some_and(is_request);
    story.steps.retain(|step| !is_told(step) && is_needed(step));
    while story.steps.len() + lines.len() >= LINES_MAX {
        story.steps.remove(1);
    }
    story.steps.extend(lines);
    shared_sort::by_key(&mut story.steps, Step::event_number);
    story.steps.push(last.unwrap_or_else(|| run.finding_step()));
    let note = "the run is too long to record completely, so the story covers only recorded events";
    story.beside.extend((!run.trace.is_complete()).then(|| note.to_owned()));
}
