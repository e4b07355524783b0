//! Turns a leader's AppendEntries requests into heartbeats on their way to one follower.
//!
//! Some of a follower's bugs show only in a request without entries. A leader that appends a no-op may never send one
//! to a follower whose log differs from its own, although Figure 2 allows it to.

use std::sync::Arc;

use labrpc::CallPhase;
use labsim::note;
use parking_lot::Mutex;
use raft_interface::AppendEntriesArgs;

use super::calls::{Fate, Route};
use super::cluster::Cluster;
use grading::student::{Contents, student};

/// Runs `body` while the requests on `route` arrive without their entries. None may be in flight at the start.
///
/// The replies are lost, also after `body`, because the leader would take them to acknowledge the entries that it sent.
pub(super) fn with_entries_removed(cluster: &Cluster<'_>, route: Route, body: impl FnOnce()) {
    with_edited_heartbeats(cluster, route, Fate::ReplyLost, |_| (), body);
}

/// Like [`with_entries_removed`], but also applies `edit`. Figure 2 must allow the leader to send the resulting request.
/// The `fate` of the calls must drop every reply that accepts one.
pub(super) fn with_edited_heartbeats(
    cluster: &Cluster<'_>,
    route: Route,
    fate: Fate,
    edit: impl Fn(&mut AppendEntriesArgs) + Send + Sync + 'static,
    body: impl FnOnce(),
) {
    cluster.set(route, fate);
    note!("step", "from now on the step removes the entries from each {route}");
    let sender = cluster.lab.node(route.from);
    let receiver = cluster.lab.node(route.to);
    // The requests that have been sent so far, or `None` once `body` has returned.
    let requests = Arc::new(Mutex::new(Some(Vec::new())));

    let sent = Arc::clone(&requests);
    cluster.lab.network().observe(move |message| {
        if (message.phase, message.caller, message.server) == (CallPhase::RequestLeaves, sender, receiver)
            && let Some(sent) = &mut *sent.lock()
            && let Some(Contents::AppendEntriesArgs(args)) = student().read(message.value)
        {
            sent.push(args);
        }
    });

    let sent = Arc::clone(&requests);
    cluster.lab.network().add_fault(move |arrival| {
        if arrival.is_reply || (arrival.from, arrival.to, arrival.method) != (sender, receiver, "AppendEntries") {
            return;
        }
        for args in sent.lock().iter().flatten().rev() {
            // An implementation may append its own fields, which stay as they are.
            let Some(own_fields) = arrival.bytes().strip_prefix(&labrpc::encode(args)[..]) else { continue };
            let mut heartbeat = AppendEntriesArgs { entries: Vec::new(), ..*args };
            edit(&mut heartbeat);
            *arrival.bytes_mut() = [&labrpc::encode(&heartbeat)[..], own_fields].concat();
            return;
        }
    });

    body();
    *requests.lock() = None;
    note!("step", "the step no longer edits any {route}");
}
