//! The network links between nodes, as settings that decide whether each message is lost, delayed or duplicated.
//!
//! There is a link in each direction between any two nodes, and each has its own [`Link`], which tests
//! change while the world runs. A link carries nothing by itself. The code that moves messages calls
//! [`send`] for each one, which returns its fate. The fate is drawn from the link's data by a stream for
//! that one message, so one message more or less on a link does not change the fates of the others.
//!
//! A link treats a message in this order. A cut loses the message. Otherwise it may be lost by chance, and gets a
//! random delay. By chance it also gets the reordering delay, so that later messages overtake it, and a second copy
//! with a delay of its own. If the link is held, a message that is due also waits until the link is released, and
//! survives cuts meanwhile.
//!
//! Boundary: decides fates. Knows neither bytes nor senders.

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

/// The present state of the link from `from` to `to`.
#[track_caller]
pub fn get(from: Node, to: Node) -> Link {
    dispatch::on_world(|world| world.links.with_link(from.id(), to.id(), Link::clone))
}

/// Changes the link from `from` to `to`, for messages that are sent from now on. Clearing [`Link::held`] releases the
/// held messages at once.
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
        return; // A dying thread has no effect on others.
    }
    // On a copy: no table is locked while the caller's code runs.
    let mut link = get(from, to);
    change(&mut link);
    replace(from, to, link);
}

/// Stores a link's new settings, and releases its messages if it is no longer held.
#[track_caller]
fn replace(from: Node, to: Node, link: Link) {
    let now = link.clone();
    dispatch::on_world(|world| {
        let former = world.links.replace(from.id(), to.id(), link);
        record_change(from.id(), to.id(), &former, &now);
        if former.held && !now.held {
            // With this lock held, no thread is between its check and its wait.
            let _checking = gate(world).checking.lock();
            gate(world).released.notify_all();
        }
    });
}

/// Records the change of a link as a `cut`, `heal` or `link` event, unless nothing has changed.
fn record_change(from: NodeId, to: NodeId, former: &Link, now: &Link) {
    let ends = || vec![("from", from.into()), ("to", to.into())];
    if former == now {
        return;
    }
    if *former == (Link { up: former.up, ..now.clone() }) {
        record::emit_as(Class::Milestone, if now.up { "heal" } else { "cut" }, ends);
        return;
    }
    record::emit_as(Class::Milestone, "link", || [ends(), now.fields()].concat());
}

/// Decides whether the next message over the link is lost, delayed or duplicated. The caller delivers the message
/// itself.
///
/// A message from a node to itself arrives at once.
#[track_caller]
pub fn send(from: Node, to: Node) -> Fate {
    send_as(from, to, true, &|| format!("a message from {} to {}", from.name(), to.name()))
}

/// Decides whether the next message over the link is lost, delayed or duplicated, as [`send`] does, with two more
/// parameters. The message may be duplicated only if `may_double` is true. `what` returns a description of the message,
/// which reports use to name such a fault (a [decision]).
#[track_caller]
pub fn send_as(from: Node, to: Node, may_double: bool, what: &dyn Fn() -> String) -> Fate {
    dispatch::check();
    dispatch::on_world(|world| {
        let mut fate = world.links.send(world.seed, from.id(), to.id());
        if let (Fate::Arrives { again_after, .. }, false) = (&mut fate, may_double) {
            *again_after = None;
        }
        if world.decisions.get().is_some() { calmed(world, from.id(), to.id(), fate, what) } else { fate }
    })
}

/// Removes the loss, duplicate or delay from a message's `fate`, if the replay leaves that fault out to shrink a
/// failure. `what` describes the message for reports.
#[cold]
fn calmed(world: &World, from: NodeId, to: NodeId, fate: Fate, what: &dyn Fn() -> String) -> Fate {
    let (number, least) = world.links.last_sent(from, to);
    let name = |kind| Name(kind, (u64::from(from.0) << 32) | u64::from(to.0), number);
    match fate {
        Fate::Lost if !decision::keeps(name(Kind::Loss), || format!("{} is lost", what())) => {
            Fate::Arrives { after: least, again_after: None }
        }
        Fate::Cut | Fate::Lost => fate,
        Fate::Arrives { after, again_after } => Fate::Arrives {
            after: decision::delay(Drawn { name: name(Kind::Delay), delay: after, least }, |delay| {
                format!("{} takes {delay}", what())
            }),
            again_after: again_after.filter(|again| {
                decision::keeps(name(Kind::Duplicate), || {
                    format!("{} arrives once more, after {}", what(), millis(*again))
                })
            }),
        },
    }
}

/// True if the link from `from` to `to` is not cut. A node is never cut off from itself.
#[track_caller]
pub fn is_up(from: Node, to: Node) -> bool {
    from == to || dispatch::on_world(|world| world.links.with_link(from.id(), to.id(), |link| link.up))
}

/// True if the link takes no time and holds nothing back at present, so that its
/// messages arrive at once.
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
/// Panics outside of a run. Fails the run if the calling thread holds a lock, unless the [`Rules`](crate::Rules) allow
/// that.
#[track_caller]
pub fn travel(duration: Duration) {
    let place = Location::caller();
    match mode() {
        Mode::Simulated => sim::with(|core| {
            if core.is_muted(place) {
                return;
            }
            core.no_lock_held("waits for a message in transit", place);
            core.sleep_in_world(duration, place);
        }),
        Mode::Real => real::sleep(duration),
        Mode::Outside => panic!("links exist only inside `simulate` or `run_real`"),
    }
}

/// Sleeps for a message's travel time, as [`travel`] does, and returns true. If a simulated thread is killed meanwhile,
/// this may return false, which is much faster than unwinding it. The caller must then return from the thread's body at
/// once: it may drop its values, and do nothing else. Joining the thread gives the value that its body has returned.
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
        core.sleep_unless_killed(duration, place)
    })
}

/// Blocks while the link's `held` flag is set. The code that delivers a message calls this before the delivery.
#[track_caller]
pub fn wait_until_released(from: Node, to: Node) {
    let wait = |world: &World| {
        let mut checking = gate(world).checking.lock();
        while world.links.with_link(from.id(), to.id(), |link| link.held) {
            gate(world).released.wait(&mut checking);
        }
    };
    record::quietly(|| dispatch::on_world(wait));
}

/// Blocks as [`wait_until_released`] does, but not past `deadline`. Returns false if the link is still held then.
#[must_use = "a message on a link that is still held must not be delivered"]
#[track_caller]
pub fn is_released_before(from: Node, to: Node, deadline: Instant) -> bool {
    let wait = |world: &World| {
        let mut checking = gate(world).checking.lock();
        while world.links.with_link(from.id(), to.id(), |link| link.held) {
            if gate(world).released.wait_until(&mut checking, deadline).timed_out() {
                return false;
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
