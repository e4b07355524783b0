//! Finds the events at which a server starts an election or first acts as a leader.

use std::collections::{BTreeMap, BTreeSet};

use raft_interface::RoleName::{Candidate, Leader};

use crate::events::{Body, TypedEvent, What};

/// Sets [`TypedEvent::reveals`]. Roles come from views, and from messages only if no server publishes a view.
pub(in crate::events) fn mark(events: &mut [TypedEvent<'_>]) {
    if events.iter().any(is!(What::Boot(_) | What::State(_) | What::Role { .. })) {
        mark_own_votes(events);
    } else {
        mark_first_requests(events);
    }
}

/// A candidate that retries keeps its role, so its vote marks the election. A follower may have a vote for itself too, if
/// it has failed to clear that vote.
fn mark_own_votes(events: &mut [TypedEvent<'_>]) {
    let mut roles = BTreeMap::new();
    for event in events {
        match event.what {
            What::Boot(ref whole) | What::State(ref whole) => _ = roles.insert(event.node, whole.state.role),
            What::Role { role, .. } => _ = roles.insert(event.node, role),
            What::Vote { candidate, term } if candidate == event.node => {
                event.reveals = roles.get(&event.node).filter(|role| **role == Candidate).map(|role| (*role, term));
            }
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
