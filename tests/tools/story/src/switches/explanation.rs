//! Explains one thread switch: the strategy, the ready threads, the wanted locks and the lines that decided.

use std::time::Duration;

use labsim::decision::Kind;
use labsim::record::Record;
use labsim::{ExplainedSwitch, Preemption, Scheduler, Stop, ThreadAt, Trace, TraceStep, TracedDecision, TurnEnd};

use super::{Switches, ending, line};
use crate::events::descriptions::exactly;

/// The most threads in each list.
const THREADS_MAX: usize = 12;
/// The most preemptions that a record explains. A shrunk run has a few.
const EXPLAINED_MAX: usize = 500;

/// Describes the switch with this number, on several lines. The trace must have explained it.
///
/// # Errors
///
/// If the run has no such switch.
pub fn explain_switch(record: &Record, trace: &Trace, scheduler: Scheduler, number: u64) -> Result<String, String> {
    let switches = Switches { record, trace };
    let explained = trace.explained.iter().find(|explained| explained.number == number);
    let (explained, turn) = explained.zip(trace.switch(number)).ok_or_else(|| missing_switch(trace, number))?;
    let (at, next) = (exactly(Duration::from_nanos(turn.nanos)), switches.next_at(number));
    let mut lines = vec![format!("switch {number}, at {at}: {}, and {next} runs", switches.cause_of(number))];
    lines.push(format!("strategy {scheduler:?}: {}", in_words(scheduler)));
    lines.extend(switches.ready_threads(explained));
    lines.extend(switches.wanted_locks(explained));
    lines.extend(explained.preempted_at.map(|place| format!("the preemption is decided at {}", line(place))));
    lines.push(format!("the next thread is picked at {}", line(explained.picked_at)));
    Ok(lines.join("\n") + "\n")
}

/// Adds the fields `switch` and `explanation` to the `decision` events of preemptions, unless there are very many.
pub fn explain_preemptions(record: &mut Record, trace: &Trace, scheduler: Scheduler) {
    if trace.explained.len() > EXPLAINED_MAX {
        return;
    }
    for number in trace.explained.iter().map(|explained| explained.number) {
        let Ok(decision) = preemption_before(record, trace, number) else { continue };
        let Ok(text) = explain_switch(record, trace, scheduler, number) else { continue };
        let later = record.events.partition_point(|event| event.number <= decision.events);
        if let Some(event) = record.events[later..].iter_mut().find(|event| event.kind == "decision") {
            event.fields.extend([("switch", number.into()), ("explanation", text.into())]);
        }
    }
}

/// Returns the decision that preempts the thread which runs before the switch `number`.
///
/// # Errors
///
/// If the run has no such switch, or the thread stops for another reason.
pub fn preemption_before<'a>(record: &Record, trace: &'a Trace, number: u64) -> Result<&'a TracedDecision, String> {
    trace.switch(number).ok_or_else(|| missing_switch(trace, number))?;
    let is_preempted = |turn: &TraceStep| matches!(turn.end, Some(TurnEnd::Stops(Stop::Preempted | Stop::Delayed, _)));
    let is_its = |it: &&TracedDecision| it.switch == number - 1 && it.decision.name.kind() == Kind::Preemption;
    let decision = trace.switch(number - 1).filter(|turn| is_preempted(turn)).and(trace.decisions.iter().rfind(is_its));
    decision.ok_or_else(|| {
        let cause = Switches { record, trace }.cause_of(number);
        format!(
            "no scheduling decision is responsible for switch {number}, which happens because {cause}; choose a switch \
             that `replay --log threads` lists with `is preempted`"
        )
    })
}

fn missing_switch(trace: &Trace, number: u64) -> String {
    let last = trace.steps.len();
    format!("this run has no switch {number}; its switches are 1 to {last}, as `replay --log threads` shows")
}

fn in_words(scheduler: Scheduler) -> String {
    const WALK: &str = "ranks are random, but favor a thread that is estimated to have many operations left";
    const OPERATIONS: &str = "each operation gets a random rank, and keeps it until it runs";
    match scheduler {
        Scheduler::Rate(Preemption::Never) => "ranks are random, and no thread is preempted".to_owned(),
        Scheduler::Rate(Preemption::OneIn(1)) => {
            "ranks are random, and the running thread draws a new one at every point".to_owned()
        }
        Scheduler::Rate(Preemption::OneIn(rate)) => {
            format!("ranks are random, and the running thread draws a new one at one point in {rate}")
        }
        Scheduler::Priorities(rate) => {
            format!("a thread keeps a random rank for a short round, but is demoted at one point in {rate}")
        }
        Scheduler::Operations => OPERATIONS.to_owned(),
        Scheduler::Walk => WALK.to_owned(),
        Scheduler::SelectiveWalk => format!("{WALK}; most preemptions are at one class of points"),
        Scheduler::Delays(rate) => format!("{OPERATIONS}; at one point in {rate}, the running thread is put to sleep"),
        _ => "see labsim/docs/scheduler.md".to_owned(),
    }
}

impl Switches<'_> {
    fn ready_threads(self, explained: &ExplainedSwitch) -> Vec<String> {
        if explained.ready.is_empty() {
            let reason = "no rank decides: the thread only checks whether its `wait_while` has missed a notification";
            return vec![reason.to_owned()];
        }
        let shown = || explained.ready.iter().take(THREADS_MAX);
        let rank_width = shown().map(|(rank, _)| rank.to_string().len()).fold("rank".len(), usize::max);
        let name_width = shown().map(|(_, thread)| self.name(thread).chars().count()).fold("thread".len(), usize::max);
        let row = |rank: &str, name: &str, stop: &str| format!("  {rank:>rank_width$}  {name:<name_width$}  {stop}");
        let rows = shown().map(|(rank, thread)| {
            row(&rank.to_string(), &self.name(thread), &self.last_stop(thread, explained.number))
        });
        let heading = ["ready threads, of which the lowest rank runs:".to_owned(), row("rank", "thread", "last stop")];
        heading.into_iter().chain(rows).chain(left_out(explained.ready.len())).collect()
    }

    /// Says how a thread's last turn before the switch `number` has ended.
    fn last_stop(self, thread: &ThreadAt, number: u64) -> String {
        let earlier = &self.trace.steps[..number as usize - 1];
        match earlier.iter().rposition(|turn| turn.thread == thread.thread) {
            Some(at) => format!("at switch {}: {}", at + 2, ending(&earlier[at])),
            None => format!("none; it was spawned at {}", line(thread.place)),
        }
    }

    fn wanted_locks(self, explained: &ExplainedSwitch) -> Vec<String> {
        if explained.blocked.is_empty() {
            return vec!["no thread waits for a lock".to_owned()];
        }
        let held = |holder: &ThreadAt| format!("{} has held since {}", self.name(holder), line(holder.place));
        let lines = explained.blocked.iter().take(THREADS_MAX).map(|(waiter, holders)| {
            let lock = match &holders[..] {
                [] => "is free, and for which another thread was woken".to_owned(),
                holders => Vec::from_iter(holders.iter().map(held)).join(", and "),
            };
            format!("  {} waits at {} for a lock that {lock}", self.name(waiter), line(waiter.place))
        });
        ["wanted locks:".to_owned()].into_iter().chain(lines).chain(left_out(explained.blocked.len())).collect()
    }
}

fn left_out(count: usize) -> Option<String> {
    (count > THREADS_MAX).then(|| format!("  .. and {} more", count - THREADS_MAX))
}
