//! Traces the origin of an out-of-order message or incorrect snapshot that Raft delivers to the test harness's service.
//!
//! The server that delivers an incorrect snapshot is rarely at fault. It usually received the snapshot from a leader,
//! which may in turn have received it from another leader. The harness's service produces identical snapshot bytes on
//! every server, so comparing digests shows which copies are correct.

use raft_interface::Index;

use super::entries::{commit_in, end_of};
use super::{Fact, Hop, Walk, back, unknown};
use crate::events::RaftEvent::{Apply, Boot, Crash, Deliver, Flow, Installed, Restart, Snapshot, Sync};
use crate::events::{Body, Message};
use crate::failed_run::Event;
use crate::persistence_failures::{crash_words, disk_words};

/// The most syncs after the arrival of a snapshot that count as part of its save.
const SYNCS_OF_A_SAVE: usize = 2;

impl<'a> Walk<'a> {
    /// Finds out why a message is not the next one for its service.
    pub(super) fn behind_delivery(&mut self, delivery: Event<'a>) -> Option<Hop<'a>> {
        let earlier = self.trace.on_node_before(delivery);
        let mut incarnation = earlier.clone().take_while(|event| !matches!(event.what, Restart));
        let boot = incarnation.clone().find(is!(Boot(_)));
        let previous = earlier.clone().find(is!(Apply { .. } | Installed { .. } | Restart));
        let mut since = earlier.take_while(|event| previous.is_none_or(|previous| previous.number < event.number));

        let snapshot = since.find(is!(Deliver(Message { body: Body::SnapshotRequest { .. }, .. })));
        if let Some(restart) = previous.filter(is!(Restart)) {
            // Without a view, the applier may instead have skipped a snapshot, if there is one.
            let has_snapshot = self.trace.on_node_before(delivery).any(|event| incoming_snapshot(event).is_some());
            if boot.map_or(!has_snapshot, is!(Boot(ref whole) if whole.state.applied > whole.state.log.base.index)) {
                return back(Fact::Restart(restart));
            }
        }

        // Two threads that send on the channel can overtake each other. The constructor finishes first.
        let mut puts =
            incarnation.clone().filter(|event| matches!(event.what, Flow("put")) && event.is_apply_message());
        let put = puts.next()?;
        let is_rival = |other: &Event<'a>| {
            other.raw.thread != put.raw.thread && !self.trace.in_thread_before(other).any(is!(Flow("load")))
        };
        if let Some(other) = puts.take(2).find(is_rival) {
            // The thread with fewer messages is the exception.
            let odd = [put, other]
                .into_iter()
                .min_by_key(|put| self.trace.in_thread_before(put).filter(is!(Flow("put"))).count())?;
            return self.blame(odd, "two threads send to the service, and this is one of them");
        }
        // The rival may not have started yet.
        let spawn = self.trace.in_thread_before(put).find(is!(Flow("spawn")));
        if let Some((spawn, _)) = spawn.zip(snapshot).filter(|(spawn, snapshot)| spawn.number > snapshot.number) {
            return self
                .blame(spawn, "the applier spawns a thread here, and continues before the snapshot is delivered");
        }
        if boot.is_some() {
            return Some(Hop::AsReported);
        }

        // Without a view, the applier is at fault only if no request can have moved its indexes.
        let (index, expected) = self.finding.index.zip(previous?.raw.number_of("index").map(|last| last + 1))?;
        if let Some(arrival) = snapshot {
            self.describe(arrival);
            if index < expected && incoming_snapshot(arrival) < Some(expected) {
                return self
                    .blame_handler(arrival, "the service is already past the snapshot that arrives here".to_owned());
            }
            return unknown("check the code that installs snapshots and delivers them, or publish a `View`");
        }
        if incarnation
            .any(|event| event.arrived().is_some() && (end_of(event) + 1..=commit_in(event)).contains(&expected))
        {
            return unknown("check the code that sets the commit index and the applied index, or publish a `View`");
        }
        self.blame(self.section_before(put)?, "the last critical section before the delivery")
    }

    /// Finds where the server of `shown` got the snapshot that it delivers or sends there.
    pub(super) fn behind_snapshot(&mut self, shown: Event<'a>) -> Option<Hop<'a>> {
        let index = self.finding.index?;
        let mut copies = self.trace.on_node_before(shown).filter(|event| incoming_snapshot(event) == Some(index));
        if let Some(arrival) = copies.clone().rfind(|copy| copy.arrived().is_some() && copy.digest() == shown.digest())
        {
            self.describe(arrival);
            return back(Fact::Snapshot(self.trace.cause(arrival)?));
        }

        // The server was given the right data, if any. It may have mixed it up with that of another snapshot.
        let source = copies.next_back();
        let mut incoming = self.trace.on_node_before(shown).filter(|event| incoming_snapshot(event).is_some());
        let other = incoming.find(|event| event.digest() == shown.digest());
        let last_input = source.into_iter().chain(other).map(|event| event.number).max().unwrap_or(0);
        let crash =
            self.trace.on_node_before(shown).rfind(|event| matches!(event.what, Crash) && event.number > last_input);
        if let Some(crash) = crash {
            return self.behind_saved_snapshot(crash, source, last_input);
        }
        for input in source.into_iter().chain(other) {
            let from = if input.arrived().is_some() { "its leader" } else { "its service" };
            self.tell(input, format!(" gets a snapshot up to entry {} from {from}", incoming_snapshot(input)?));
        }
        let is_stale = |source: &Event<'_>| other.is_none_or(|other| other.number < source.number);
        if let Some(source) = source.filter(is_stale) {
            let label =
                format!("the snapshot up to entry {index} arrives here intact, but other data is later passed on");
            return self.blame(self.section_handling(source)?, label);
        }
        // The index may already be wrong in the server's state, which only a view shows.
        if source.is_none() {
            let mut earlier = self.trace.on_node_before(shown);
            if let Some(change) = earlier.clone().find(is!(Snapshot(base) if base.index == index)) {
                return self
                    .blame(change, format!("the log is trimmed up to entry {index} here, but no snapshot ends there"));
            }
            if !earlier.any(is!(Boot(_))) {
                return unknown("check the index with which a snapshot is stored and passed on");
            }
        }
        self.found.hint = Some(match source {
            Some(_) => "read a snapshot's index, term and data in one critical section".to_owned(),
            None => "pass on the index and term of the snapshot's last entry".to_owned(),
        });
        let Some(site) = shown.raw.text_of("site") else {
            let put = self.trace.on_node_before(shown).filter(is!(Flow("put"))).find(|put| put.is_apply_message())?;
            return self.blame(self.section_before(put)?, "the last critical section before the delivery");
        };
        let data_index = incoming_snapshot(other?)?;
        self.tell(shown, format!(" sends snapshot data up to entry {data_index} but labels it with index {index}"));
        self.blame_line(shown, site, "the snapshot's data and index first disagree in this request")
    }

    /// Examines a snapshot that is wrong after `crash`. `source` is the event in which the server got the right data, and
    /// `last_input` is the number of the event after which it saved this snapshot or the one whose data it has.
    fn behind_saved_snapshot(
        &mut self,
        crash: Event<'a>,
        source: Option<Event<'a>>,
        last_input: u64,
    ) -> Option<Hop<'a>> {
        let earlier = self.trace.on_node_before(crash);
        let unsynced = crash_words(earlier.clone().rev());
        let mut syncs = earlier.filter(is!(Sync { .. }));
        let sync = syncs.clone().next()?;
        self.tell(sync, format!(" {}", disk_words(sync)?));
        self.tell(crash, format!(" {}", unsynced.as_deref().unwrap_or("crashes")));

        let mut loads = self.trace.after(crash).filter(|event| event.node == crash.node).filter(is!(Flow("load")));
        if let Some(load) = source.and_then(|source| loads.find(|load| load.digest() == source.digest())) {
            return self.blame(load, "the snapshot is read here intact, but other data is later passed on");
        }
        let is_its_save = syncs.nth(SYNCS_OF_A_SAVE).is_none_or(|earlier| earlier.number < last_input);
        if !is_its_save || unsynced.is_none() && sync.at < crash.at {
            return unknown("check the code that saves and restores snapshots");
        }
        self.found.hint = Some(format!(
            "{} read this snapshot from its disk after a crash in the middle of a save. A snapshot and its matching log \
             must be saved atomically",
            self.name(crash)
        ));
        self.blame(sync, "after this sync, the snapshot and its index disagree")
    }
}

/// Returns the last index of the snapshot that a server's Raft gets in this event, from its service or from a leader.
fn incoming_snapshot(event: Event<'_>) -> Option<Index> {
    match event.what {
        Deliver(Message { body: Body::SnapshotRequest { last }, .. }) => Some(last.index),
        _ => event.raw.number_of("index").filter(|_| event.raw.kind == "compact"),
    }
}
