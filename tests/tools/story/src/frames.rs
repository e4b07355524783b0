//! Replaces a line that serves every input with the most specific line that the record supports.
//!
//! A view's change is located by the line that takes the lock. In an event loop, that one line handles every input, and
//! so tells a student nothing. However, the record has the stack of each *effect* of such a thread: a send, a save, a
//! spawn, a channel send or a random draw. These stacks begin alike, and part in the function that chooses what to do.
//! The function that it calls is the *handler*. The most specific line is the innermost one that is not in a *helper*: a
//! function in another file than the handler, such as a method of the log, or one that several lines have called.

use std::collections::BTreeSet;
use std::mem::discriminant;
use std::time::Duration;

use grading::check::Code;
use plumbing::place::Place;

use crate::events::Action::{Lock, Publish, Spawn, Take};
use crate::events::What::{
    Append, Applied, Call, Compact, Deliver, Flow, Kill, NoReply, Snapshot, Sync, Term, Timer, Truncate, Vote, Write,
};
use crate::events::descriptions::source_line;
use crate::events::{Event, Key};
use crate::facts::Run;
use crate::{Dispatcher, Mark, MarkKind, Step, ViewField, grouped};

/// This many spawns with one stack, in this time before the end of a run, are too many to be heartbeats.
const FLOOD_SPAWNS_MIN: usize = 500;
const FLOOD_WINDOW: Duration = Duration::from_secs(1);

/// The most specific line in the stack of an effect.
#[derive(Clone, Copy)]
struct Frame<'a> {
    place: &'a str,
    /// False if the function that chooses what to do has the effect itself.
    is_in_handler: bool,
}

/// Moves `mark` to a more specific line, if its own serves every input.
pub(crate) fn refine_mark<'a>(run: &Run<'a>, mark: Mark) -> Mark {
    refined(run, &mark).unwrap_or(mark)
}

fn refined<'a>(run: &Run<'a>, mark: &Mark) -> Option<Mark> {
    let place = mark.place.as_deref()?;
    let spawn = flooding_spawn(run, place);
    let event = spawn.or(run.trace.event(mark.event?)).filter(|_| mark.kind != MarkKind::Exit)?;
    let has_own_label = !matches!(mark.kind, MarkKind::Reported | MarkKind::Section);
    let (start, frame, lacks_stacks) = match spawn.or_else(|| effect_at(run, event, place)) {
        Some(effect) => (start_before(run, effect)?, frame_of(run, effect), effect.lacks_stack()),
        // labsim's own failures, such as a wait under a lock, are about the lock call itself.
        None if !has_own_label && run.finding.quoted.is_some() => return None,
        None => {
            let start = dispatch_at(run, event, place)?;
            if let Some(mark) = early_promise(run, start) {
                return Some(mark);
            }
            let change = change_of_finding(run, start).filter(|_| !has_own_label).unwrap_or(event);
            let frame = frame_changing(run, start, change).or_else(|| deepest_frame(run, start));
            (start, frame, frame.is_none() && work_from(run, start).any(|effect| effect.lacks_stack()))
        }
    };
    let take = message_for(run, start).filter(|_| frame.is_none_or(|frame| !frame.is_in_handler));
    let message = take.and_then(|take| take.variant()).map(|(name, position)| (name.to_owned(), position));
    Some(Mark {
        kind: if has_own_label { mark.kind } else { MarkKind::Action },
        event: Some(if event.thread == start.thread { event.number } else { start.number }),
        place: Some(frame.map(|frame| frame.place).or(start.place())?.to_owned()),
        label: if has_own_label { mark.label.clone() } else { occasion(run, start) },
        dispatcher: Some(Dispatcher { place: start.place()?.to_owned(), message, lacks_stacks }),
    })
}

/// If an event loop has spawned too many threads at `place`, returns a recent spawn with the stack of that flood.
fn flooding_spawn<'a>(run: &Run<'a>, place: &str) -> Option<Event<'a>> {
    let events = (run.finding.code == Code::MachineLimit).then_some(run.before)?;
    let recent = events.iter().filter(|event| event.at + FLOOD_WINDOW >= run.end.at);
    let spawns = recent.filter(|it| it.does(Spawn) && is_on_line(it.place(), place) && !it.stack().is_empty());
    let alike = grouped(spawns.map(|spawn| (spawn.stack(), spawn))).into_values().max_by_key(Vec::len)?;
    alike.last().copied().filter(|spawn| alike.len() >= FLOOD_SPAWNS_MIN && is_loop(run, spawn))
}

/// Marks the message that has broken a promise, if the work from `start` has sent it between a write and the next sync.
fn early_promise<'a>(run: &Run<'a>, start: Event<'a>) -> Option<Mark> {
    use Code::{EntryNotSaved, SnapshotNotSaved, TermNotSaved, VoteNotSaved};
    let is_promise = matches!(run.finding.code, TermNotSaved | VoteNotSaved | EntryNotSaved | SnapshotNotSaved);
    let promise = run.cited().rfind(|event| is_promise && event.sent().is_some() && event.node == start.node)?;
    let save = run.trace.on_node_before(promise).find(is!(Write { .. } | Sync { .. }))?;
    let send = if promise.thread == start.thread { promise } else { run.trace.spawn_of(promise.thread)? };
    let mut work = work_from(run, start);
    work.find(|event| event.number == save.number && matches!(event.what, Write { .. }))?;
    let frame = frame_of(run, work.find(|event| event.number == send.number)?)?;
    let label = format!("{} sends this before its last write is synced", run.trace.actor(start));
    let dispatcher = Dispatcher { place: start.place()?.to_owned(), message: None, lacks_stacks: false };
    Some(Mark { dispatcher: Some(dispatcher), ..Mark::at(frame.place, label, send.number) })
}

/// Gives `step` a more specific line if its own serves every input, or else none.
pub(crate) fn refine_step(run: &Run<'_>, step: &mut Step) {
    let Some((event, place)) = run.trace.event(step.event).zip(step.place.as_deref()) else { return };
    let frame = if let Some(effect) = effect_at(run, event, place) {
        // The effect's own line is still better than none.
        let Some(frame) = frame_of(run, effect) else { return };
        Some(frame)
    } else if let Some(start) = dispatch_at(run, event, place) {
        // The line of another effect would seem to make the change.
        let any = || deepest_frame(run, start).filter(|_| !event.names_server());
        frame_changing(run, start, event).or_else(any)
    } else {
        return;
    };
    step.place = frame.map(|frame| source_line(frame.place));
}

/// Returns the line of the handler with which an event loop has led to the request `send`.
pub(crate) fn line_sending<'a>(run: &Run<'a>, send: Event<'a>) -> Option<&'a str> {
    let frame = frame_of(run, effects_behind(run, send).next()?)?;
    frame.is_in_handler.then_some(frame.place)
}

/// Returns the spawn or the call with which an event loop has led to `event`, if that effect is at `place`. Such a line
/// is usually in a helper that sends every request.
fn effect_at<'a>(run: &Run<'a>, event: Event<'a>, place: &str) -> Option<Event<'a>> {
    effects_behind(run, event).find(|effect| is_on_line(effect.place(), place))
}

/// Returns the effects of event loops that may have led to `event`: the last one in its share, and its thread's spawn.
fn effects_behind<'a>(run: &Run<'a>, event: Event<'a>) -> impl Iterator<Item = Event<'a>> {
    let trace = run.trace;
    let own = trace.in_thread_before(event).find(|it| it.lacks_stack() || !it.stack().is_empty());
    let own = own.filter(|effect| trace.share_of(effect) == trace.share_of(event));
    let effects = own.into_iter().chain(trace.spawn_of(event.thread));
    effects.filter(|effect| matches!(effect.what, Flow(_)) && is_loop(run, effect))
}

/// Returns the event that begins the work on `event`, if it is at `place`, and that line serves several kinds of inputs.
/// A thread that takes no lock is located by its spawn, which serves every input.
fn dispatch_at<'a>(run: &Run<'a>, event: Event<'a>, place: &str) -> Option<Event<'a>> {
    let mut own = [event].into_iter().chain(run.trace.in_thread_before(event));
    let is_spawn = run.trace.spawn_of(event.thread).is_some_and(|spawn| is_on_line(spawn.place(), place));
    let start = own.find(|start| begins_work(start) && (is_spawn || is_on_line(start.place(), place)))?;
    let kind = |event: Event<'a>| {
        let input = run.trace.input_behind(event)?;
        Some((discriminant(&input.what), input.arrived().map(|message| (message.method, message.is_request))))
    };
    let serves_several = || is_spawn || alike(run, start).any(|other| kind(other) != kind(start));
    (is_loop(run, start) && serves_several()).then_some(start)
}

fn is_on_line(own: Option<&str>, place: &str) -> bool {
    own.is_some_and(|own| Place::parse(own).without_column() == Place::parse(place).without_column())
}

/// Returns true if `event` takes a lock or an input, or has published the result of earlier work.
fn begins_work(event: Event<'_>) -> bool {
    matches!(event.what, Flow(Lock | Take | Publish) | Timer { .. })
}

fn start_before<'a>(run: &Run<'a>, effect: Event<'a>) -> Option<Event<'a>> {
    run.trace.in_thread_before(effect).find(|event| begins_work(event))
}

/// Returns the events after `start` until its thread next takes a lock or an input.
fn work_from<'a>(run: &Run<'a>, start: Event<'a>) -> impl Iterator<Item = Event<'a>> + Clone + use<'a> {
    run.trace.in_thread_after(start).take_while(|event| !begins_work(event))
}

/// Returns the events that begin work at the same line as `start`.
fn alike<'a>(run: &Run<'a>, start: Event<'a>) -> impl Iterator<Item = Event<'a>> + use<'a> {
    run.trace.events.iter().filter(move |event| begins_work(event) && event.place() == start.place())
}

/// Returns true if the thread of `event` is a server's own, and takes inputs from the server's other threads.
fn is_loop<'a>(run: &Run<'a>, event: Event<'a>) -> bool {
    let is_message = |take: &Event<'_>| take.get(Key::PUT).is_some() && !take.is_receipt();
    let events = || run.trace.of_thread(event.thread, 0..u64::MAX);
    let has_several_inputs = events().filter(|it| is_message(it) || matches!(it.what, Timer { .. })).nth(1).is_some();
    let is_own = run.group_of(event).is_some() && !events().any(|it| it.arrived_request().is_some());
    is_own && has_several_inputs && events().any(|it| is_message(&it))
}

/// Returns the change that the finding is about, if the work from `start` has made it.
fn change_of_finding<'a>(run: &Run<'a>, start: Event<'a>) -> Option<Event<'a>> {
    let (field, _) = ViewField::of(run.finding)?;
    work_from(run, start).find(|event| event.kind() == field.event_kind())
}

/// Returns the frame of the effect that goes with `change`, in the work that begins at `start`.
fn frame_changing<'a>(run: &Run<'a>, start: Event<'a>, change: Event<'a>) -> Option<Frame<'a>> {
    let mut writes = work_from(run, start).filter(is!(Write { .. }));
    let effect = match change.what {
        // A handler adopts a term before it does anything else.
        Term { .. } => writes.next(),
        Truncate(_) => writes.clone().find(is!(Write { before, after, .. } if after < before)).or(writes.last()),
        Vote { .. } | Append { .. } | Snapshot(_) => writes.last(),
        Applied { .. } => work_from(run, start).find(|effect| effect.is_apply_message()),
        _ => None,
    };
    frame_of(run, effect?).filter(|frame| frame.is_in_handler)
}

/// Returns the first frame of the work from `start` that is in a handler, or else the first one.
fn deepest_frame<'a>(run: &Run<'a>, start: Event<'a>) -> Option<Frame<'a>> {
    // Without a lock, the work on a message runs into whatever the loop also does after a timeout.
    let timeouts =
        run.trace.of_thread(start.thread, 0..u64::MAX).filter(|it| start.does(Take) && matches!(it.what, Timer { .. }));
    let routine =
        BTreeSet::from_iter(timeouts.flat_map(|timeout| work_from(run, timeout)).map(|effect| effect.stack()));
    let effects = work_from(run, start).take_while(|it| it.stack().is_empty() || !routine.contains(&it.stack()));
    let mut frames = effects.filter_map(|effect| frame_of(run, effect));
    let first = frames.next()?;
    Some([first].into_iter().chain(frames).find(|frame| frame.is_in_handler).unwrap_or(first))
}

/// Returns the most specific line in the stack of `effect`, or else the line of the function that chooses the handler.
fn frame_of<'a>(run: &Run<'a>, effect: Event<'a>) -> Option<Frame<'a>> {
    let stack = Some(own_stack(run, effect)).filter(|stack| !stack.is_empty())?;
    let start = start_before(run, effect)?;
    // If the locking line calls a function, that one chooses, even if the run has taken only one of its paths.
    let callee = stack.iter().position(|line| is_on_line(start.place(), line)).map(|caller| caller + 1);
    let choice = callee.filter(|callee| *callee < stack.len()).or_else(|| {
        let effects = alike(run, start).flat_map(|start| work_from(run, start));
        let others = BTreeSet::from_iter(effects.map(|effect| own_stack(run, effect)));
        others.iter().filter_map(|other| other.iter().zip(&stack).position(|(one, own)| one != own)).min()
    })?;
    let Some(handler) = stack.get(choice + 1) else {
        return Some(Frame { place: stack[choice], is_in_handler: false });
    };
    let calls = stack[choice + 1..].array_windows().take_while(|[caller, line]| !is_in_helper(run, caller, line));
    Some(Frame { place: calls.last().map_or(handler, |[_, line]| line), is_in_handler: true })
}

fn own_stack<'a>(run: &Run<'a>, event: Event<'a>) -> Vec<&'a str> {
    event.stack().into_iter().filter(|line| run.is_own(line)).collect()
}

/// Returns true if `line` is in another file than its `caller`, or if the record shows another caller of it.
fn is_in_helper(run: &Run<'_>, caller: &str, line: &str) -> bool {
    let has_other_caller = |stack: Vec<&str>| stack.array_windows().any(|[from, to]| *to == line && *from != caller);
    Place::parse(caller).file != Place::parse(line).file
        || run.trace.events.iter().map(|event| event.stack()).any(has_other_caller)
}

/// If the work that begins at `start` is the first since its thread took a message, returns the event that took it.
fn message_for<'a>(run: &Run<'a>, start: Event<'a>) -> Option<Event<'a>> {
    let take = if start.does(Lock) { start_before(run, start)? } else { start };
    take.does(Take).then_some(take)
}

/// Says for which input the work that begins at `start` runs.
fn occasion<'a>(run: &Run<'a>, start: Event<'a>) -> String {
    let trace = run.trace;
    let server = trace.actor(start);
    let Some(input) = trace.input_behind(start) else { return format!("{server} runs this") };
    let deed = match input.what {
        Deliver(it) if it.is_request => format!("handles {}'s {}", trace.name(it.from), it.method),
        Deliver(it) => format!("handles {}'s reply to {}", trace.name(it.from), it.method),
        NoReply { .. } => "handles a failed call".to_owned(),
        Call { .. } => "serves a call of `start`".to_owned(),
        Compact { .. } => "serves a call of `snapshot`".to_owned(),
        Kill => "serves a call of `kill`".to_owned(),
        Timer { .. } => return format!("{server} runs this after its wait times out"),
        Flow(Take) if input.is_receipt() => return format!("{server} runs this after its service receives a message"),
        _ => return format!("{server} runs this"),
    };
    let handover = trace.handover_of(input).map(|take| take.number);
    let is_its_work = handover.is_some() && message_for(run, start).map(|take| take.number) == handover;
    if is_its_work { format!("{server} {deed} here") } else { format!("{server} runs this after it {deed}") }
}
