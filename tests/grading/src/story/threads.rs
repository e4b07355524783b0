//! Locks that are taken in a circle or held too long, threads that wait in vain, and threads that never wait.
//!
//! Boundary: as `mod.rs`. The threads and their locks are those of the `fail` event.

use std::time::Duration;

use labsim::record::{Event, Value};
use serde::Deserialize;

use super::failed::fact;
use super::sentences::said;
use super::{Failed, Field, LockOrder, NamedLock, Step, Story, at_most, step};
use crate::events::node_of;
use crate::events::words::{from_micros, machine, source_line, thread};

/// How many waiting threads have a step.
const WAITING_SHOWN: usize = 3;

/// A thread, as [`labsim::record`] describes it.
#[derive(Clone, Deserialize)]
struct Thread {
    name: String,
    node: Option<u64>,
    at_us: f64,
    holds: Vec<Held>,
    waits_for: Option<String>,
    lock: Option<u64>,
    place: Option<String>,
}

#[derive(Clone, Deserialize)]
struct Held {
    lock: u64,
    place: String,
}

/// Each thread holds a lock, and takes the one that the next thread holds.
pub(super) fn lock_cycle(failed: &Failed<'_>) -> Option<Story> {
    let mut cycle = listed(failed, "cycle");
    let (verb, all) = (if cycle.is_empty() { "waits for" } else { "takes" }, listed(failed, "threads"));
    if cycle.is_empty() {
        cycle = all.iter().find_map(|first| waits_in_a_circle(&all, first))?;
    }
    cycle.sort_by_key(Thread::at);
    let named = |held: &Held| {
        let holds_it = |thread: &Thread| thread.holds.first().is_some_and(|own| own.lock == held.lock);
        let letter = ('A'..='Z').nth(cycle.iter().position(holds_it)?)?;
        Some(NamedLock { name: format!("lock {letter}"), place: source_line(&held.place) })
    };
    let mut story = Story::default();
    for thread in &cycle {
        let locks = [named(thread.holds.first()?)?, named(thread.holds.get(1)?)?];
        let does = format!("holds {}, and {verb} {}", locks[0].name, locks[1].name);
        let step = thread.step(failed, &does, Some(&locks[1].place))?;
        story.facts.extend((cycle.len() == 2).then(|| fact(failed.end, Field::Message, step.text.clone())));
        story.steps.push(step);
        story.lock_orders.push(LockOrder { thread: thread.name.clone(), locks });
    }
    story.headline = match cycle.len() {
        2 => "Two threads take two locks in opposite orders".to_owned(),
        count => format!("{count} threads take {count} locks in a circle"),
    };
    Some(Story { steps: at_most(story.steps), ..story })
}

/// The threads of a circle that goes through `first`, each with the lock that it holds and the one that it waits for.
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

/// Since when the threads that the message names have waited, and a commit that should have woken one of them.
pub(super) fn waiting(failed: &Failed<'_>) -> Option<Story> {
    let (all, message) = (listed(failed, "threads"), &failed.broken.message);
    let is_named = |thread: &&Thread| message.contains(&format!("{} waits at ", thread.full_name(failed)));
    let mut waiters: Vec<&Thread> = all.iter().filter(is_named).collect();
    let server = failed.server_of_service();
    let behind =
        server.and_then(|server| Some((server, failed.now(server).filter(|life| life.applied < life.commit)?)));
    let (mut steps, mut facts) = (Vec::new(), Vec::new());
    if let Some((server, life)) = behind {
        let [applied, commit] = ["applied", "commit"].map(|kind| failed.last(server, |event| event.kind == kind));
        // The other threads of a follower wait with good reason.
        if let Some(applier) = applied.map(|event| thread(failed.record, event)) {
            waiters = all.iter().filter(|thread| thread.node == Some(server) && thread.name == applier).collect();
            let has_ended =
                |event: &Event| event.kind == "thread_end" && Some(event.thread) == applied.map(|it| it.thread);
            steps.push(
                failed.last(server, has_ended).map(|end| step(end, format!("Thread `{applier}` of S{server} ends"))),
            );
        }
        steps.extend([applied, commit].map(|event| said(failed.record, event?)));
        let texts = [
            format!("S{server} has committed up to {}", life.commit),
            format!("it has applied up to {}", life.applied),
        ];
        facts = texts.map(|text| fact(failed.end, Field::Message, text)).into();
    }
    let killed = waiters.first().and_then(|thread| failed.last(thread.node?, |event| event.kind == "kill"));
    steps.push(killed.and_then(|event| said(failed.record, event)));
    steps.extend(waiters.iter().take(WAITING_SHOWN).map(|thread| thread.wait(failed, &all)));
    let since = steps.iter().flatten().map(|step| step.at).max()?;
    Some(Story { since_us: u64::try_from(since.as_micros()).ok(), ..failed.story(steps, facts) })
}

/// The thread that fails: what set it going, the lock that it holds, and a thread that waits for that lock.
pub(super) fn running(failed: &Failed<'_>) -> Option<Story> {
    let Failed { record, end, .. } = *failed;
    let (all, name) = (listed(failed, "threads"), thread(record, end));
    // A thread that was stopped from outside has only its names.
    let by_name = || record.nodes.iter().position(|node| Some(&**node) == end.text_of("node_name"));
    let node = node_of(end).or_else(|| Some(by_name()? as u64));
    let is_own = |event: &&Event| match end.field("threads") {
        Some(_) => event.thread == end.thread,
        None => thread(record, event) == name && event.node.map(|node| node.0.into()) == node,
    };
    let who = full_name(failed, name, node);
    let begun = failed.before.iter().filter(is_own).rfind(|event| event.kind == "thread");
    let did = failed.before.iter().rev().filter(is_own).find_map(|event| said(record, event));
    let begun = || begun.map(|event| step(event, format!("{who} begins")));
    let mut steps = vec![failed.occasion(end).or_else(begun), did];
    // Its condition has come true: the last change of its server may be the one that needs a notification.
    if let Some(server) = node.filter(|_| failed.broken.rule == Some("Stuck")) {
        let change =
            failed.last(server, |event| matches!(event.kind, "kill" | "commit" | "role" | "append" | "snapshot"));
        steps.push(change.and_then(|change| said(record, change)));
    }
    let place = end.text_of("place").map(source_line);
    let mut facts = Vec::new();
    // A thread that checks its condition in vain holds the lock only for that.
    let holder = all.first().filter(|_| failed.broken.rule != Some("Stuck"));
    if let Some(held) = holder.and_then(|thread| thread.holds.last()) {
        let waiter = all.iter().find(|thread| thread.lock == Some(held.lock));
        let holds = format!("{who} holds the lock that it took at {}", source_line(&held.place));
        steps.extend([waiter.and_then(|thread| thread.wait(failed, &all)), Some(failed.last_step(holds.clone()))]);
        let does = match failed.broken.rule {
            Some("LockHeld") => Some("it is about to wait"),
            Some("Deadlock") if all[0].holds.len() == 1 && failed.broken.message.contains(" locks again") => {
                Some("it takes that lock again")
            }
            _ => None,
        };
        if let Some((does, place)) = does.zip(place.as_ref()) {
            facts = [holds, format!("{does}, at {place}")].map(|text| fact(end, Field::Message, text)).into();
        }
    }
    let mut story = failed.story(steps, facts);
    story.steps.last_mut()?.place = place;
    Some(story)
}

/// The threads in a field of the `fail` event. An older file has none.
fn listed(failed: &Failed<'_>, field: &str) -> Vec<Thread> {
    let read = |list: &Value| serde_json::from_value(serde_json::to_value(list).ok()?).ok();
    failed.end.field(field).and_then(read).unwrap_or_default()
}

fn full_name(failed: &Failed<'_>, name: &str, node: Option<u64>) -> String {
    node.map_or_else(|| format!("`{name}`"), |node| format!("`{name}` of {}", machine(failed.record, node)))
}

impl Thread {
    fn at(&self) -> Duration {
        from_micros(self.at_us).unwrap_or_default()
    }

    fn full_name(&self, failed: &Failed<'_>) -> String {
        full_name(failed, &self.name, self.node)
    }

    /// The thread that holds the lock for which this one waits.
    fn blocked_by<'a>(&self, all: &'a [Self]) -> Option<(&'a Self, &'a Held)> {
        all.iter().find_map(|other| Some((other, other.holds.iter().find(|held| Some(held.lock) == self.lock)?)))
    }

    /// Taking a lock and beginning to wait are no events. So their step is at the last event of the node before it.
    fn step(&self, failed: &Failed<'_>, does: &str, place: Option<&str>) -> Option<Step> {
        let until = || failed.before.iter().chain([failed.end]).rev().filter(|event| event.at <= self.at());
        let event = until()
            .find(|event| node_of(event) == self.node && event.kind != "note")
            .or_else(|| until().next())?
            .number;
        Some(Step {
            event,
            at: self.at(),
            text: format!("{} {does}", self.full_name(failed)),
            place: place.map(source_line),
        })
    }

    fn wait(&self, failed: &Failed<'_>, all: &[Self]) -> Option<Step> {
        let what = match (self.waits_for.as_deref()?, self.blocked_by(all)) {
            (_, Some((holder, _))) => &format!("for a lock that `{}` holds", holder.name),
            ("lock", _) => "for a lock",
            ("condvar", _) => "on a Condvar",
            ("receive", _) => "for a message",
            ("send", _) => "for room in a channel",
            ("thread", _) => "for another thread",
            _ => return None,
        };
        self.step(failed, &format!("begins to wait {what}, and still waits at the end"), self.place.as_deref())
    }
}
