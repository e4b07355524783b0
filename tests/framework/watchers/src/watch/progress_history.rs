//! Records a cluster's progress, so that a test timeout can be explained. The history includes which servers have been
//! leaders, what each leader sent to each peer, and when each server's indexes last changed.
//!
//! `timeout_diagnosis.rs` builds the explanation.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::Duration;

use raft_interface::{EntryId, Index, ServerId, Term, View};

use super::election_history::Candidacies;
use super::server_map::{PairMap, ServerMap};
use super::{ClusterModel, MessageEvent, RaftMessage, RequestSummary};

/// The number of recent non-empty AppendEntries requests that are remembered for each leader and peer.
const CARRIERS_KEPT: usize = 64;

/// The history of a cluster's elections and replication, from which a lack of progress is explained.
#[derive(Debug, Default)]
pub(crate) struct Liveness {
    /// For each term, the time and the sender of the first message from its leader.
    pub(super) led: BTreeMap<Term, (Duration, ServerId)>,
    pub(super) candidacies: Candidacies,
    /// When each leader last sent each peer something.
    pub(super) sent: PairMap<Duration>,
    /// The latest non-empty AppendEntries requests from each leader to each peer, newest first.
    pub(super) carriers: PairMap<VecDeque<Carrier>>,
    /// For each leader and each peer that lacks some of its log, how far the peer has caught up.
    pub(super) catch_ups: PairMap<CatchUp>,
    pub(super) indexes: ServerMap<Indexes>,
}

/// A summary of a non-empty AppendEntries request that a leader has sent, and whether it was answered.
#[derive(Debug)]
pub(super) struct Carrier {
    pub(super) call: u64,
    pub(super) at: Duration,
    pub(super) term: Term,
    pub(super) indexes: Range<Index>,
    pub(super) is_answered: bool,
}

/// A server's last, commit and applied log index, each with the time since which it is unchanged.
#[derive(Default, Debug)]
pub(super) struct Indexes {
    pub(super) last: (Index, Duration),
    pub(super) commit: (Index, Duration),
    pub(super) applied: (Index, Duration),
    /// The time since which the applied index has been below the commit index, if it is now.
    pub(super) lags_since: Option<Duration>,
}

/// A summary of consecutive AppendEntries of one term to a lagging follower, all of them rejected or all accepted.
#[derive(Clone, Copy, Debug)]
pub(super) struct CatchUp {
    pub(super) term: Term,
    /// True if the follower rejected these requests, and false if it accepted them.
    pub(super) rejected: bool,
    pub(super) times: u32,
    /// The `prev` entry of the first rejected request, or the lowest `prev` of the accepted requests.
    pub(super) first: EntryId,
    /// The `prev` entry of the last rejected request, or the highest entry of the accepted requests.
    pub(super) last: EntryId,
    /// True if all these requests had the same `prev` entry.
    pub(super) has_one_prev: bool,
    /// The time at which the leader received the reply to the first of these consecutive AppendEntries.
    pub(super) since: Duration,
    pub(super) until: Duration,
}

impl Liveness {
    /// Forgets a server's sent messages and its indexes when it starts or restarts.
    pub(crate) fn begin_life(&mut self, server: ServerId) {
        self.catch_ups.remove_if(|(leader, _)| leader == server);
        self.sent.remove_if(|(leader, _)| leader == server);
        self.carriers.remove_if(|(leader, _)| leader == server);
        self.indexes.remove(server);
        self.candidacies.begin_life(server);
    }

    /// Updates the history of a server's indexes from a view that it has published.
    #[inline]
    pub(crate) fn observe(&mut self, moment: Duration, view: &View) {
        let indexes = self.indexes.or_default(view.server);
        let since = |model: (Index, Duration), now: Index| if model.0 == now { model } else { (now, moment) };
        indexes.last = since(indexes.last, view.last.index);
        indexes.commit = since(indexes.commit, view.commit_index);
        indexes.applied = since(indexes.applied, view.last_applied);
        indexes.lags_since = (view.last_applied < view.commit_index).then_some(indexes.lags_since.unwrap_or(moment));
    }

    /// Updates the history of elections and replication from a message that is sent or delivered.
    #[inline]
    pub(crate) fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) {
        let MessageEvent { at, from, to, call, .. } = *event;
        self.candidacies.hear(model, event);
        match event.payload {
            RaftMessage::AppendEntries(_) | RaftMessage::InstallSnapshot(_) if event.leaves => {
                self.led.entry(event.term()).or_insert((at, from));
                self.sent.insert((from, to), at);
                if let Some(RequestSummary::Append { term, prev, last }) = model.asked(call)
                    && last.index > prev.index
                {
                    let carriers = self.carriers.or_default((from, to));
                    carriers.truncate(CARRIERS_KEPT - 1);
                    carriers.push_front(Carrier {
                        call,
                        at,
                        term,
                        indexes: prev.index + 1..last.index + 1,
                        is_answered: false,
                    });
                }
            }
            RaftMessage::Appended(_) | RaftMessage::Installed(_) if !event.leaves => {
                let mut carriers = self.carriers.get_mut((to, from)).into_iter().flatten();
                if let Some(carrier) = carriers.find(|carrier| carrier.call <= call) {
                    carrier.is_answered |= carrier.call == call;
                }
                self.note_reply(model, event);
            }
            _ => {}
        }
    }

    /// Updates a follower's catch-up progress from a reply that has reached the leader.
    fn note_reply(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) {
        let (both, at) = ((event.to, event.from), event.at);
        let (RaftMessage::Appended(reply), Some(RequestSummary::Append { term, prev, last })) =
            (event.payload, model.asked(event.call))
        else {
            self.catch_ups.remove(both);
            return;
        };
        let rejected = !reply.success;
        if rejected && reply.term > term {
            return; // This rejection only tells the leader to step down.
        }
        if !rejected && last.index >= model.server(event.to).log.last().index {
            self.catch_ups.remove(both);
            return;
        }
        let new =
            CatchUp { term, rejected, times: 0, first: prev, last: prev, has_one_prev: true, since: at, until: at };
        let catch_up = self.catch_ups.or_insert_with(both, || new);
        if catch_up.term < term || (catch_up.term == term && catch_up.rejected != rejected) {
            *catch_up = new;
        }
        if catch_up.term == term {
            catch_up.times += 1;
            catch_up.has_one_prev &= prev == catch_up.first;
            catch_up.until = at;
            if rejected {
                catch_up.last = prev;
            } else {
                // Replies may arrive in any order.
                (catch_up.first, catch_up.last) = (catch_up.first.min(prev), catch_up.last.max(last));
            }
        }
    }
}
