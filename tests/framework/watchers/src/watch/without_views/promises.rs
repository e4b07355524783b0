//! Checks that a server's votes are consistent with its earlier vote and the entries that it has acknowledged, even
//! after a restart.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use labsim::node::NodeId;
use labsim::{disk, record};
use raft_interface::{Bytes, EntryId, ServerId, Settings, Term};

use super::vote_probe::{Obligations, probe};
use crate::student::{VoteRequester, student};
use crate::watch::server_map::ServerMap;
use crate::watch::watcher::{CheckResult, Watcher};
use crate::watch::{AboutEntry, ClusterModel, MessageEvent, RaftMessage, RequestSummary, of_term};
use testbed::check::{Code, Finding};

/// How many disk probes a recorded run performs for each `Occasion`, before it falls back to sampling.
const RECORDED_PROBES_MAX: u64 = 1000;

/// The file in which `Disk::save` stores a snapshot.
const SNAPSHOT_FILE: &str = "snapshot";

/// The watcher that tracks what each server has promised in its replies.
#[derive(Debug, Default)]
pub(in crate::watch) struct Promises {
    settings: Settings,
    obligations: ServerMap<Obligations>,
    /// For each server, the highest term of a leader whose request has reached it.
    leader_terms: ServerMap<Term>,
    /// For each server, the time of its last sync.
    syncs: ServerMap<Duration>,
    /// For each server, the call number and data of the last snapshot that it received and had not stored yet.
    arriving_snapshots: ServerMap<(u64, Bytes)>,
    occurrences: BTreeMap<Occasion, u64>,
    requester: Option<Arc<dyn VoteRequester>>,
}

/// A kind of event after which a disk is probed. Each kind is sampled separately, so that rare kinds are not missed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Occasion {
    Vote,
    Acknowledgement,
    /// The first acknowledgement to a new leader, whose request may have replaced entries.
    FirstAcknowledgement,
    /// A rejection of an AppendEntries whose `prev` the server has acknowledged.
    Contradiction,
    /// A new vote or acknowledgement, although the server has not synced since the request arrived.
    Unsynced,
    StoredSnapshot,
    Sync,
    SyncAfterSnapshot,
}

impl Occasion {
    /// Returns true if the `count`th occurrence in a run is probed. A probe costs about as much as twenty RPCs.
    fn is_sampled(self, count: u64) -> bool {
        let is_rare =
            matches!(self, Self::Contradiction | Self::Unsynced | Self::StoredSnapshot | Self::SyncAfterSnapshot);
        count.is_power_of_two() || is_rare && count < 16
    }
}

impl Watcher for Promises {
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        if !event.leaves {
            self.note_arrival(model, event);
            return Ok(());
        }
        let Some(open) = model.open(event.from, event.call) else { return Ok(()) };
        let own = self.obligations.or_default(event.from);
        // Handlers run concurrently, so an acknowledgement constrains only the requests that arrived after it was sent.
        let binding = own.entry.filter(|(_, since)| *since < open.since);
        let is_of_last_leader = self.leader_terms.get(event.from) == Some(&open.asked.term());
        let is_unsynced = self.syncs.get(event.from).is_none_or(|sync| *sync < open.since);
        let occasion = match (event.payload, open.asked) {
            (RaftMessage::Vote(reply), RequestSummary::Vote { term, last, .. }) if reply.granted => {
                if let Some((entry, since)) = binding.filter(|(entry, _)| last < *entry) {
                    let finding = Finding::of(Code::VoteForShorterLog, event.from, event.at).peer(event.to).term(term);
                    let acknowledged = format!("it had acknowledged entry {}", of_term(entry));
                    return Err(Box::new(finding.seen_entry(last).subject(acknowledged).evidence([since, event.at])));
                }
                // A vote in a term that already has a leader cannot affect the election, so it need not be saved.
                if model.leader_of(term).is_some() {
                    return Ok(());
                }
                own.vote = Some((term, event.to, event.at));
                if is_unsynced { Occasion::Unsynced } else { Occasion::Vote }
            }
            (RaftMessage::Appended(reply), RequestSummary::Append { prev, last, .. }) if is_of_last_leader => {
                if reply.success && last > own.entry.map_or(EntryId::default(), |(entry, _)| entry) {
                    let earlier = own.entry.replace((last, event.at));
                    match earlier {
                        None => Occasion::FirstAcknowledgement,
                        Some(_) if is_unsynced => Occasion::Unsynced,
                        Some(_) => Occasion::Acknowledgement,
                    }
                } else if !reply.success && binding.is_some_and(|(entry, _)| prev <= entry) {
                    Occasion::Contradiction
                } else {
                    return Ok(());
                }
            }
            (RaftMessage::Installed(_), RequestSummary::Install { last, .. }) => {
                let arrived = self.arriving_snapshots.get(event.from).filter(|(call, _)| *call == event.call);
                if !arrived.is_some_and(|(_, data)| has_on_disk(model, event.from, data)) {
                    return Ok(());
                }
                own.stored_snapshot = Some(last);
                Occasion::StoredSnapshot
            }
            _ => return Ok(()),
        };
        self.sample(model, event.from, occasion)
    }

    fn synced(&mut self, model: &ClusterModel, server: ServerId, moment: Duration) -> CheckResult {
        self.syncs.insert(server, moment);
        let Obligations { entry, snapshot, .. } = *self.obligations.or_default(server);
        let occasion = if snapshot > entry { Occasion::SyncAfterSnapshot } else { Occasion::Sync };
        self.sample(model, server, occasion)
    }

    /// An RPC that is not in the paper may carry a later leader's snapshot, which can replace the log.
    fn other_call(&mut self, _model: &ClusterModel, server: ServerId, _moment: Duration) {
        self.obligations.or_default(server).entry = None;
    }
}

impl Promises {
    pub(in crate::watch) fn new(settings: Settings) -> Self {
        Self { settings, ..Self::default() }
    }

    fn note_arrival(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) {
        let own = self.obligations.or_default(event.to);
        let leader_term = self.leader_terms.or_default(event.to);
        if event.is_a_leaders() && event.term() > *leader_term {
            // A later leader may replace acknowledged entries.
            *leader_term = event.term();
            own.entry = None;
        }
        match event.payload {
            RaftMessage::InstallSnapshot(args) => {
                own.snapshot = own.snapshot.max(Some((args.last_included, event.at)));
                // Skip data that is already on disk: the server's own snapshot at an earlier index may be identical.
                if !has_on_disk(model, event.to, &args.data) {
                    self.arriving_snapshots.insert(event.to, (event.call, args.data.clone()));
                }
            }
            RaftMessage::RequestVote(_) if self.requester.is_none() => {
                self.requester = student().vote_requester(event.own)
            }
            _ => {}
        }
    }

    fn sample(&mut self, model: &ClusterModel, server: ServerId, occasion: Occasion) -> CheckResult {
        if model.is_volatile || model.has_changes() || !labsim::is_simulated() {
            return Ok(());
        }
        let own = self.obligations.or_default(server);
        own.vote.take_if(|(term, candidate, _)| model.has_lost(*term, *candidate));
        let count = self.occurrences.entry(occasion).or_default();
        *count += 1;
        let is_judged = occasion.is_sampled(*count);
        // A recorded run probes more often, so that its report can identify the save that broke a promise. The extra
        // probes never fail the run, because recording must not change the outcome.
        let is_recorded = record::is_on() && *count <= RECORDED_PROBES_MAX;
        let Some(requester) = self.requester.clone().filter(|_| is_judged || is_recorded) else { return Ok(()) };
        // If the restarted copy fails, it has granted no forbidden vote, so there is nothing to report.
        let Some(result) = probe(model, server, self.settings, requester, *own) else { return Ok(()) };
        record_probe(model.group.node(server), result.as_ref().err().map(Box::as_ref));
        if is_judged { result } else { Ok(()) }
    }
}

/// Returns true if the snapshot that `server` has synced ends with `data`. A server may put a header in front of it.
fn has_on_disk(model: &ClusterModel, server: ServerId, data: &[u8]) -> bool {
    labsim::is_simulated()
        && disk::image_of(model.group.node(server)).read(SNAPSHOT_FILE).is_some_and(|file| file.ends_with(data))
}

/// Emits a `probe` event that says whether the disk of `node` lacks a promised vote or entry.
fn record_probe(node: NodeId, broken: Option<&Finding>) {
    record::emit("probe", || {
        let lacks = broken.map(|finding| if finding.code == Code::RestartVotesAgain { "vote" } else { "entry" });
        vec![
            ("server", node.into()),
            ("lacks", lacks.into()),
            ("index", broken.and_then(|finding| finding.index).into()),
            ("since_us", broken.and_then(|finding| finding.since).map(testbed::events::micros).into()),
        ]
    });
}
