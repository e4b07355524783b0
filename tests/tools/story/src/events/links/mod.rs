//! Derives the links between events that the recorder cannot know, because they depend on later events.
//!
//! Two events are linked only by an ID, a digest, a recorded cause, or their order within one thread or channel.

pub(super) mod completion;

use std::collections::{BTreeMap, BTreeSet};

use raft_interface::RoleName::{Candidate, Leader};

use super::{Body, TypedEvent, What};

/// Finds the events at which a server starts an election or first acts as a leader, and sets [`TypedEvent::reveals`].
/// Roles come from views, and from messages only if no server publishes a view.
pub(super) fn mark_elections(events: &mut [TypedEvent<'_>]) {
    if events.iter().any(is!(What::Boot(_) | What::State(_) | What::Role { .. })) {
        mark_own_votes(events);
    } else {
        mark_first_requests(events);
    }
}

/// Detects elections by a server's vote for itself, because a candidate that retries does not change its role. A
/// follower's vote for itself counts only once it becomes a candidate in that term: it may have failed to clear an old
/// vote, or it may save its vote before it changes its role.
fn mark_own_votes(events: &mut [TypedEvent<'_>]) {
    let mut roles = BTreeMap::new();
    let mut votes_of_followers = BTreeSet::new();
    for event in events {
        match event.what {
            What::Boot(ref whole) | What::State(ref whole) => _ = roles.insert(event.node, whole.state.role),
            What::Role { role, term, .. } => {
                roles.insert(event.node, role);
                if role == Candidate && votes_of_followers.remove(&(event.node, term)) {
                    event.reveals = Some((Candidate, term));
                }
            }
            What::Vote { candidate, term } if candidate == event.node => match roles.get(&event.node) {
                Some(Candidate) => event.reveals = Some((Candidate, term)),
                _ => _ = votes_of_followers.insert((event.node, term)),
            },
            _ => {}
        }
    }
}

fn mark_first_requests(events: &mut [TypedEvent<'_>]) {
    let mut seen = BTreeSet::new();
    for event in events {
        let Some(request) = event.sent() else { continue };
        let role = match request.body {
            Body::VoteRequest { .. } => Candidate,
            _ if request.is_of_leader() => Leader,
            _ => continue,
        };
        event.reveals = seen.insert((request.from, request.term, role == Leader)).then_some((role, request.term));
    }
}

/// Attributes the disk writes and syncs performed inside `Raft::start` to the correct server, by setting
/// [`TypedEvent::node`].
///
/// A test may call `start` from the test thread. That thread does not belong to a node, so its events are recorded
/// without one.
pub(super) fn mark_disk_owners(events: &mut [TypedEvent<'_>]) {
    let mut called = BTreeMap::new();
    for event in events {
        let thread = event.thread;
        match event.what {
            What::Call { server, .. } => _ = called.insert(thread, server),
            What::Write { .. } | What::Sync { .. } => event.node = event.node.or(called.get(&thread).copied()),
            What::Return { .. } => _ = called.remove(&thread),
            _ => {}
        }
    }
}
