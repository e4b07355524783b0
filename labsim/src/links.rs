//! Models the network links between nodes, whose settings determine whether each message is lost, delayed or
//! duplicated.
//!
//! Every pair of nodes is connected by one link in each direction. Each link has its own [`Link`] settings, which tests
//! can change during a run. Links do not transport messages themselves. Instead, the transport code calls [`send`] for
//! each message to learn its [`Fate`]. Each message uses its own random stream, so the numbers drawn for one message do
//! not affect the fates of the others.
//!
//! A link applies its settings in the following order. If the link is cut, the message is dropped. Otherwise, the
//! message is either lost at random or given a random delay. It may also get an extra reordering delay, which lets
//! later messages overtake it, and a duplicate with its own delay. Finally, if the link is held when the message is
//! due, the message waits until the link is released, and survives any cuts in the meantime.
//!
//! Boundary: this module only decides what happens to messages. It never sees their contents or the code that sends
//! them.

use std::panic::Location;
use std::time::Duration;

use crate::base::decision::{Drawn, Kind, Name};
use crate::base::event::Class;
use crate::base::execution_mode::{Mode, mode};
use crate::base::ids::NodeId;
use crate::base::node_clock::millis;
use crate::node::Node;
use crate::sync::{Condvar, Mutex};
use crate::time::Instant;
use crate::world::World;
use crate::{decision, dispatch, real, record, sim};

pub use crate::base::link::{Fate, Link};

/// Returns the current settings of the link from `from` to `to`.
#[track_caller]
pub fn get(from: Node, to: Node) -> Link {
    dispatch::on_world(|world| world.links.with_link(from.id(), to.id(), Link::clone))
}

/// Changes the link from `from` to `to`. The new settings apply to messages sent afterward, but [`Link::held`] also
/// applies to messages that the link is delaying. Clearing it wakes the threads that deliver held messages. If the link
/// is held again before those threads run, their messages continue to wait.
///
/// ```
/// use labsim::{Config, links, node::Node, simulate};
/// let outcome = simulate(Config::seed(1), || {
///     let (a, b) = (Node::new("a"), Node::new("b"));
///     links::change(a, b, |link| link.up = false);
///     (links::send(a, b), links::send(b, a) == links::Fate::Cut)
/// });
/// assert_eq!(outcome.result.unwrap(), (links::Fate::Cut, false));
/// ```
#[track_caller]
pub fn change(from: Node, to: Node, change: impl FnOnce(&mut Link)) {
    if dispatch::is_dying() {
        return; // A thread that is being killed must not affect other threads.
    }
    // Modify a copy, so that the link table is not locked while the caller's code runs.
    let mut link = get(from, to);
    change(&mut link);
    replace(from, to, link);
}

/// Stores a link's new settings, and releases its messages if it is no longer held.
#[track_caller]
fn replace(from: Node, to: Node, link: Link) {
    let new = link.clone();
    dispatch::on_world(|world| {
        let old = world.links.replace(from.id(), to.id(), link);
        record_change(from.id(), to.id(), &old, &new);
        if old.held && !new.held {
            // Holding this lock prevents a lost wakeup: no thread can be between checking `held` and starting to wait.
            let _checking = gate(world).checking.lock();
            gate(world).released.notify_all();
        }
    });
}

/// Records the change of a link as a `cut`, `heal` or `link` event, unless nothing has changed.
fn record_change(from: NodeId, to: NodeId, old: &Link, new: &Link) {
    let ends = || vec![("from", from.into()), ("to", to.into())];
    if old == new {
        return;
    }
    if *old == (Link { up: old.up, ..new.clone() }) {
        record::emit_as(Class::Milestone, if new.up { "heal" } else { "cut" }, ends);
        return;
    }
    record::emit_as(Class::Milestone, "link", || [ends(), new.fields()].concat());
}

/// Decides whether the next message over the link is lost, delayed or duplicated. The caller delivers the message
/// itself.
///
/// A message from a node to itself arrives immediately.
#[track_caller]
pub fn send(from: Node, to: Node) -> Fate {
    send_as(from, to, true, &|| format!("a message from {} to {}", from.name(), to.name()))
}

/// Like [`send`], but with two more parameters. The message can be duplicated only if `may_duplicate` is true.
/// `describe` returns a description of the message, which reports use when they list a fault (a [decision]) that
/// affected the message.
#[track_caller]
pub fn send_as(from: Node, to: Node, may_duplicate: bool, describe: &dyn Fn() -> String) -> Fate {
    dispatch::check();
    dispatch::on_world(|world| {
        let mut fate = world.links.send(world.seed, from.id(), to.id());
        if let (Fate::Arrives { again_after, .. }, false) = (&mut fate, may_duplicate) {
            *again_after = None;
        }
        if world.decisions.get().is_some() {
            without_omitted_faults(world, from.id(), to.id(), fate, describe)
        } else {
            fate
        }
    })
}

/// Removes from a message's `fate` any loss, duplicate or delay that the shrinker has omitted from this replay.
/// `describe` returns a description of the message for reports.
#[cold]
fn without_omitted_faults(world: &World, from: NodeId, to: NodeId, fate: Fate, describe: &dyn Fn() -> String) -> Fate {
    let (number, least) = world.links.last_sent(from, to);
    let name = |kind| Name(kind, (u64::from(from.0) << 32) | u64::from(to.0), number);
    match fate {
        Fate::Lost if !decision::keeps(name(Kind::Loss), || format!("{} is lost", describe())) => {
            Fate::Arrives { after: least, again_after: None }
        }
        Fate::Cut | Fate::Lost => fate,
        Fate::Arrives { after, again_after } => Fate::Arrives {
            after: decision::delay(Drawn { name: name(Kind::Delay), delay: after, least }, |delay| {
                format!("{} takes {delay}", describe())
            }),
            again_after: again_after.filter(|again| {
                decision::keeps(name(Kind::Duplicate), || {
                    format!("{} arrives once more, after {}", describe(), millis(*again))
                })
            }),
        },
    }
}

/// Returns true if the link from `from` to `to` is not cut. A node is never cut off from itself.
#[track_caller]
pub fn is_up(from: Node, to: Node) -> bool {
    from == to || dispatch::on_world(|world| world.links.with_link(from.id(), to.id(), |link| link.up))
}

/// Returns true if the link does not currently delay, reorder, duplicate or hold messages. The link may still be cut or
/// lose messages.
#[track_caller]
pub fn is_instant(from: Node, to: Node) -> bool {
    let is_instant = |link: &Link| !link.held && link.is_quick();
    from == to || dispatch::on_world(|world| world.links.with_link(from.id(), to.id(), is_instant))
}

/// Sleeps for a message's travel time. The time is measured on the run's global clock, not on the node's, which may
/// drift.
///
/// # Panics
///
/// Panics if called outside a run. Fails the run if the calling thread holds a lock, unless the [`Rules`](crate::Rules)
/// allow that.
#[track_caller]
pub fn travel(duration: Duration) {
    let place = Location::caller();
    match mode() {
        Mode::Simulated => sim::with(|core| {
            if core.is_muted(place) {
                return;
            }
            core.no_lock_held("waits for a message in transit", place);
            core.end_turn();
            core.sleep_in_world(duration, place);
        }),
        Mode::Real => real::sleep(duration),
        Mode::Outside => panic!("links exist only inside `simulate` or `run_real`"),
    }
}

/// Returns how long a message can [`travel`] before the calling thread's clock reaches `deadline`.
#[doc(hidden)]
#[track_caller]
pub fn travel_time_until(deadline: Instant) -> Duration {
    let left = deadline.saturating_duration_since(Instant::now());
    let Some(incarnation) = dispatch::incarnation() else { return left };
    dispatch::on_world(|world| world.nodes.lock().clock(incarnation.node).world_time(left))
}

/// Like [`travel`], but returns true when the sleep completes.
///
/// If a simulated thread is killed while sleeping, this function may return false instead of unwinding the thread,
/// because returning is much faster. The caller must then return from the thread's closure immediately, doing nothing
/// but dropping its values. Joining the thread yields the closure's return value.
#[must_use = "the thread must return if it was killed"]
#[track_caller]
pub fn travel_unless_killed(duration: Duration) -> bool {
    let place = Location::caller();
    if mode() != Mode::Simulated {
        travel(duration);
        return true;
    }
    sim::with(|core| {
        if core.is_muted(place) {
            return false;
        }
        core.no_lock_held("waits for a message in transit", place);
        core.end_turn();
        core.sleep_unless_killed(duration, place)
    })
}

/// Blocks while the link's `held` flag is set. Call this before delivering a message.
#[track_caller]
pub fn wait_until_released(from: Node, to: Node) {
    wait_while_held(from, to, None, &|| ());
}

/// Like [`wait_until_released`], but gives up at `deadline`. Returns false if the link is still held at that point.
#[must_use = "a message on a link that is still held must not be delivered"]
#[track_caller]
pub fn is_released_before(from: Node, to: Node, deadline: Instant) -> bool {
    wait_while_held(from, to, Some(deadline), &|| ())
}

/// Like [`is_released_before`], but the deadline is optional. Calls `on_hold` each time that it finds the link held.
#[doc(hidden)]
#[track_caller]
pub fn wait_while_held(from: Node, to: Node, deadline: Option<Instant>, on_hold: &dyn Fn()) -> bool {
    let wait = |world: &World| {
        let mut checking = gate(world).checking.lock();
        while world.links.with_link(from.id(), to.id(), |link| link.held) {
            on_hold();
            match deadline {
                None => gate(world).released.wait(&mut checking),
                Some(deadline) if gate(world).released.wait_until(&mut checking, deadline).timed_out() => return false,
                Some(_) => {}
            }
        }
        true
    };
    record::quietly(|| dispatch::on_world(wait))
}

/// The lock and the condition variable on which held messages wait until their link releases them.
#[derive(Default)]
struct Gate {
    checking: Mutex<()>,
    released: Condvar,
}

fn gate(world: &World) -> &Gate {
    world.links.gate.get_or_init(|| Box::new(Gate::default())).downcast_ref().expect("only this function sets it")
}
