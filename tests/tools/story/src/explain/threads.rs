//! Explains threading failures: deadlocks, locks that are held too long, and busy loops.
//!
//! The information about threads and their locks comes from the run's `fail` event.

use grading::check::Rule;
use labsim::shared_sort;
use raft_interface::ServerId;

use super::at_most;
use crate::events::What::{Note, ThreadBegin};
use crate::events::descriptions::source_line;
use crate::events::{Event, Held, Thread, Wait};
use crate::facts::Run;
use crate::{Fact, Field, LockOrder, NamedLock, Step, Story, step};

/// Explains a deadlock or a lock-order cycle, in which each thread holds a lock and takes the one that the next holds.
pub(super) fn lock_cycle<'a>(run: &'a Run<'a>) -> Option<Story> {
    let mut cycle = run.end.lock_cycle();
    let (verb, all) = (if cycle.is_empty() { "waits for" } else { "takes" }, run.end.threads());
    if cycle.is_empty() {
        cycle = all.iter().find_map(|first| waits_in_a_circle(&all, first))?;
    }
    shared_sort::by_key(&mut cycle, Thread::at);
    let named = |held: &Held| {
        let holds_it = |thread: &Thread| thread.holds.first().is_some_and(|own| own.lock == held.lock);
        let letter = ('A'..='Z').nth(cycle.iter().position(holds_it)?)?;
        Some(NamedLock { name: format!("lock {letter}"), place: source_line(&held.place) })
    };
    let mut story = Story::default();
    for thread in &cycle {
        let locks = [named(thread.holds.first()?)?, named(thread.holds.get(1)?)?];
        let does = format!("holds {} and {verb} {}", locks[0].name, locks[1].name);
        let step = thread.step(run, &does, Some(&locks[1].place))?;
        story.facts.extend((cycle.len() == 2).then(|| fact(run, step.text.clone())));
        story.steps.push(step);
        story.lock_orders.push(LockOrder { thread: thread.name.clone(), locks });
    }
    story.headline = match cycle.len() {
        2 => "Two threads take two locks in opposite orders".to_owned(),
        count => format!("{count} threads take {count} locks in a cycle"),
    };
    Some(Story { steps: at_most(story.steps), ..story })
}

/// Returns the cycle of waiting threads that includes `first`, each with the lock that it holds and the one that it
/// waits for.
fn waits_in_a_circle(all: &[Thread], first: &Thread) -> Option<Vec<Thread>> {
    let (mut circle, mut waiter) = (Vec::new(), first);
    while circle.len() < all.len() {
        let (holder, held) = waiter.blocked_by(all)?;
        let wanted = Held { lock: holder.lock?, place: holder.place.clone()? };
        circle.push(Thread { holds: vec![held.clone(), wanted], ..holder.clone() });
        if std::ptr::eq(holder, first) {
            return Some(circle).filter(|circle| circle.len() > 1);
        }
        waiter = holder;
    }
    None
}

/// Returns an explanation step that says where the test's own thread waits, if it waits without a timeout.
pub(super) fn wait_of_test(run: &Run<'_>) -> Option<Step> {
    let all = run.end.threads();
    all.iter().find(|thread| thread.name == "main")?.wait(run, &all)
}

/// Explains a failure of a thread that was running and not blocked, such as a busy loop or a wait with a lock held. It
/// shows what woke the thread, the lock that it holds, and a thread that waits for that lock.
pub(super) fn running<'a>(run: &'a Run<'a>) -> Option<Story> {
    let end = run.end;
    let rule = run.finding.rule;
    let all = end.threads();
    if rule == Some(Rule::Deadlock) && all.first().is_some_and(|own| own.waits_for.is_some()) {
        return Some(run.story([wait_of_test(run)]));
    }
    let name = run.trace.thread_name(end);
    // The failure may be reported on the thread that asked for the lock instead of on the holder that waits.
    let is_unlocked = all.first().is_some_and(|thread| thread.holds.is_empty());
    if rule == Some(Rule::LockHeld) && (is_unlocked || run.finding.thread.as_ref().is_some_and(|own| own != name)) {
        return Some(run.story([]));
    }
    // For a thread that was stopped from outside, only its name and its node's name are recorded.
    let node = end.node.or_else(|| run.trace.node_named(end.node_name()?));
    let is_own = |event: &Event<'_>| match all[..] {
        [] => run.trace.thread_name(event) == name && event.node == node,
        _ => event.thread == end.thread,
    };
    let (own, who) = (|| run.before.iter().rev().filter(is_own), run.trace.full_name(name, node));
    let begun = || own().find(is!(ThreadBegin)).map(|event| step(event, format!("{who} begins")));
    let mut steps = vec![
        run.input_of(end).and_then(|input| run.described(input)).or_else(begun),
        own().find_map(|event| run.described(event)),
    ];
    let place = run.finding.place.as_deref().or(end.place()).map(source_line);
    let mut facts = Vec::new();
    if let Some(held) = all.first().and_then(|thread| thread.holds.last()) {
        let waiter = all.iter().find(|thread| thread.lock == Some(held.lock));
        let holds = format!("{who} holds the lock that it took at {}", source_line(&held.place));
        steps.extend([waiter.and_then(|thread| thread.wait(run, &all)), Some(run.last_step(holds.clone()))]);
        let does = match rule {
            Some(Rule::LockHeld) => Some("it is about to wait"),
            Some(Rule::Deadlock) if all[0].holds.len() == 1 => Some("it takes that lock again"),
            _ => None,
        };
        if let Some((does, place)) = does.zip(place.as_ref()) {
            facts = [holds, format!("{does}, at {place}")].map(|text| fact(run, text)).into();
        }
    }
    let mut story = Story { facts, ..run.story(steps) };
    story.steps.last_mut()?.place = place;
    Some(story)
}

fn fact(run: &Run<'_>, text: String) -> Fact {
    Fact::about(run.end.node.unwrap_or(ServerId(0)), run.end, Field::Message, text)
}

impl Thread {
    /// Returns the thread that holds the lock which this thread waits for, along with that lock.
    fn blocked_by<'a>(&self, all: &'a [Self]) -> Option<(&'a Self, &'a Held)> {
        all.iter().find_map(|other| Some((other, other.holds.iter().find(|held| Some(held.lock) == self.lock)?)))
    }

    /// Returns a story line that says what this thread does: its name, followed by the text `does`, at the source line
    /// `place`. A wait in the test's own code has no event, so the line links to the last earlier event of the
    /// thread's node.
    fn step(&self, run: &Run<'_>, does: &str, place: Option<&str>) -> Option<Step> {
        let until = || run.before.iter().chain([run.end]).rev().filter(|event| event.at <= self.at());
        let on_node = until().find(|event| event.node == self.node && !matches!(event.what, Note));
        let event = on_node.or_else(|| until().next())?.number;
        let text = format!("{} {does}", run.trace.full_name(&self.name, self.node));
        Some(Step { event, at: self.at(), text, place: place.map(source_line) })
    }

    fn wait(&self, run: &Run<'_>, all: &[Self]) -> Option<Step> {
        let what = match (self.waits_for?, self.blocked_by(all)) {
            (_, Some((holder, _))) => &format!("for a lock that `{}` holds", holder.name),
            (Wait::Time, _) => return None,
            (wait, _) => wait.words(),
        };
        self.step(run, &format!("starts waiting {what} and never resumes"), self.place.as_deref())
    }
}
