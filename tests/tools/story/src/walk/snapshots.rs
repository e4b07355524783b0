//! Traces the origin of an out-of-order message or incorrect snapshot that Raft delivers to the test harness's service.
//!
//! The server that delivers an incorrect snapshot is rarely at fault. It usually received the snapshot from a leader,
//! which may in turn have received it from another leader. The harness's service produces identical snapshot bytes on
//! every server, so comparing digests shows which copies are correct.

use std::collections::BTreeSet;

use super::{Hop, Walk, Weight, back};
use crate::events::Action::{Load, Put, Spawn, Take};
use crate::events::Event;
use crate::events::What::{Apply, Boot, Crash, Flow, Installed, Restart, Snapshot, Sync, Write};
use crate::facts::{Lineage, incoming_snapshot};

/// The maximum number of syncs that saving a received snapshot is assumed to take.
const SYNCS_OF_A_SAVE: usize = 2;
const BEFORE_DELIVERY: &str = "the last critical section before the delivery";

impl<'a> Walk<'a> {
    /// Determines why Raft delivered a message to its service out of order.
    pub(super) fn behind_delivery(&mut self, delivery: Event<'a>) -> Option<Hop<'a>> {
        let trace = self.trace;
        let mut earlier = trace.on_node_before(delivery);
        let mut incarnation = trace.since_restart(delivery);
        let boot = incarnation.clone().find(is!(Boot(_)));
        let previous = earlier.clone().find(is!(Apply { .. } | Installed { .. } | Restart));
        let mut since =
            earlier.clone().take_while(|event| previous.is_none_or(|previous| previous.number < event.number));
        let snapshot = since.find(|event| event.arrived().is_some() && incoming_snapshot(event).is_some());

        if let Some(restart) = previous.filter(is!(Restart)) {
            // Without a view, blame the restart only if there is no snapshot that the applier could have skipped.
            let has_snapshot = earlier.any(|event| incoming_snapshot(event).is_some());
            if boot.map_or(!has_snapshot, is!(Boot(ref whole) if whole.state.applied > whole.state.log.base.index)) {
                return back(Self::behind_restart, restart);
            }
        }

        // Look for two threads that send on the service's channel, since their messages can be reordered. Ignore the
        // constructor, which finishes first, and any internal queue through which Raft passes these messages.
        let forwarded = incarnation.clone().filter(|event| event.does(Take) && event.thread != delivery.thread);
        let queues = BTreeSet::from_iter(forwarded.map(|take| take.channel()));
        let is_for_service = |put: &Event<'a>| put.is_apply_message() && !queues.contains(&put.channel());
        let mut puts = incarnation.clone().filter(is!(Flow(Put))).filter(is_for_service);
        let put = puts.next()?;
        let is_rival =
            |other: &Event<'a>| other.thread != put.thread && !trace.in_thread_before(other).any(is!(Flow(Load)));
        if let Some(other) = puts.take(2).find(is_rival) {
            // Mark the thread that has sent fewer messages, since the other is probably the regular applier.
            let count = |put: &Event<'a>| trace.in_thread_before(put).filter(is!(Flow(Put))).count();
            let odd = std::cmp::min_by_key(put, other, count);
            return self.mark(odd, "two threads send to the service, and this is one of them");
        }
        // The second thread may have been spawned, but not have sent anything yet.
        let spawn = trace.in_thread_before(put).find(is!(Flow(Spawn)));
        if let Some((spawn, snapshot)) = spawn.zip(snapshot).filter(|(spawn, snapshot)| spawn.number > snapshot.number)
        {
            self.show(Weight::Path, snapshot);
            return self.mark(spawn, "the applier spawns a thread here, after a snapshot has arrived");
        }
        if boot.is_some() {
            return Some(Hop::AsReported);
        }

        // Without a view, blame the applier only if no request could have changed the commit or applied index.
        let (Apply { index: last, .. } | Installed { index: last }) = previous?.what else { return None };
        if let Some(arrival) = snapshot {
            if self.run.finding.index? <= last && incoming_snapshot(arrival)? <= last {
                return self.mark_handler(arrival, "the service is already past the snapshot that arrives here");
            }
            self.show(Weight::Path, arrival);
            return self.suspect("the code that installs or delivers snapshots; a `View` would locate it");
        }
        let commits_unconfirmed =
            |event: Event<'_>| event.arrived().is_some_and(|it| (it.end().index..it.commit()).contains(&last));
        if incarnation.any(commits_unconfirmed) {
            return self.suspect("the code that sets the commit index or the applied index; a `View` would locate it");
        }
        self.mark(self.run.section_before(put)?, BEFORE_DELIVERY)
    }

    /// Finds where the server of `shown` got the snapshot that it delivers or sends there.
    pub(super) fn behind_snapshot(&mut self, shown: Event<'a>) -> Option<Hop<'a>> {
        let index = self.run.finding.index?;
        let lineage = self.run.lineage(shown, index);
        if let Some(arrival) = lineage.copy {
            self.show(Weight::Path, arrival);
            return back(Self::behind_snapshot, self.trace.cause(arrival)?);
        }
        if lineage.has_chunks {
            return None; // Digests of chunks cannot be compared with the digest of a whole snapshot.
        }

        // The server received correct data, if any, but may have mixed it up with the data of another snapshot.
        let source = lineage.for_index;
        let other = lineage.with_data;
        let mut earlier = self.trace.on_node_before(shown);
        if let Some(crash) =
            earlier.clone().rfind(|event| matches!(event.what, Crash) && event.number > lineage.last_input)
        {
            return self.behind_saved_snapshot(crash, shown, &lineage);
        }
        self.show(Weight::Path, source);
        self.show(Weight::Path, other);
        if let Some(source) = source.filter(|source| other.is_none_or(|other| other.number < source.number)) {
            let label = format!("a snapshot up to entry {index} arrives here, but other data is later passed on");
            return self.mark(self.run.section_handling(source)?, label);
        }
        // The index may already be wrong in the server's state, which only a view shows.
        if source.is_none() {
            if let Some(change) = earlier.clone().find(is!(Snapshot(base) if base.index == index)) {
                return self
                    .mark(change, format!("the log is trimmed up to entry {index} here, but no snapshot ends there"));
            }
            if !earlier.any(is!(Boot(_))) {
                return self.suspect("the code that stores a snapshot's index or passes it on");
            }
        }
        self.guess(match source {
            Some(_) => "a snapshot's index and its data are read or stored at different moments",
            None => "the index that is passed on is not that of the snapshot's last entry",
        });
        let Some(site) = shown.site() else {
            let put = self.trace.on_node_before(shown).find(|put| put.does(Put) && put.is_apply_message())?;
            return self.mark(self.run.section_before(put)?, BEFORE_DELIVERY);
        };
        let last = incoming_snapshot(other?)?;
        self.pass(shown, format!(" sends snapshot data up to entry {last} but labels it with index {index}"));
        self.mark_line(shown, site, "the snapshot's data and index disagree in this request")
    }

    /// Examines the wrong snapshot in `shown`, which the server has restored. `crash` is its first one since it got
    /// that snapshot.
    fn behind_saved_snapshot(&mut self, crash: Event<'a>, shown: Event<'a>, lineage: &Lineage<'a>) -> Option<Hop<'a>> {
        let mut syncs = self.trace.on_node_before(crash).filter(is!(Sync { .. }));
        let sync = syncs.clone().next()?;
        self.show(Weight::Path, sync);
        self.show(Weight::Path, crash);

        let is_intact = |load: Event<'_>| {
            load.does(Load) && lineage.for_index.is_some_and(|source| load.digest() == source.digest())
        };
        if let Some(load) = self.trace.since_restart(shown).find(|load| is_intact(load)) {
            return self.mark(load, "the snapshot is read here intact, but other data is later passed on");
        }

        let mut since_input = self.trace.on_node_before(shown).take_while(|event| event.number > lineage.last_input);
        self.show(Weight::Path, since_input.clone().find(is!(Write { before: 1.., after: 0, .. })));
        // If an earlier restart has read the right data, the first crash did no damage.
        let has_survived = since_input.any(is_intact);
        let is_its_save = syncs.nth(SYNCS_OF_A_SAVE).is_none_or(|earlier| earlier.number < lineage.last_input);
        if has_survived || !is_its_save || self.trace.unsynced_files(crash).is_empty() && sync.at < crash.at {
            return self.suspect("the code that saves or restores snapshots");
        }
        self.guess("the crash interrupted a save, and the snapshot and its matching log are not saved atomically");
        self.mark(sync, "the last sync before the crash")
    }
}
