//! The history from which a wait in vain is explained: who has led, what each leader has sent to each peer, and since
//! when each server's indexes have not moved.
//!
//! `diagnosis.rs` makes the explanation.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::Duration;

use raft_interface::{EntryId, Index, ServerId, Term, View};

use super::election_history::Candidacies;
use super::server_map::{PairMap, ServerMap};
use super::{ClusterModel, MessageEvent, RaftMessage, RequestSummary};

/// How many of the last requests with entries are kept for each leader and peer.
const CARRIERS_KEPT: usize = 64;

/// The changes in a cluster, and when they happened.
#[derive(Debug, Default)]
pub struct Liveness {
    /// The first message of each term's leader.
    pub(super) led: BTreeMap<Term, (Duration, ServerId)>,
    pub(super) candidacies: Candidacies,
    /// When each leader last sent each peer something.
    pub(super) sent: PairMap<Duration>,
    /// The last requests with entries from each leader to each peer.
    pub(super) carriers: PairMap<VecDeque<Carrier>>,
    /// How each leader progresses with a server that lacks some of its log.
    pub(super) catch_ups: PairMap<CatchUp>,
    /// Since when each server's indexes have been as they are.
    pub(super) indexes: ServerMap<Indexes>,
}

/// An AppendEntries with entries.
#[derive(Debug)]
pub(super) struct Carrier {
    pub(super) call: u64,
    pub(super) at: Duration,
    pub(super) term: Term,
    pub(super) indexes: Range<Index>,
    pub(super) is_answered: bool,
}

/// Indexes of a server, each with the moment since which it has had that value.
#[derive(Default, Debug)]
pub(super) struct Indexes {
    pub(super) last: (Index, Duration),
    pub(super) commit: (Index, Duration),
    /// The last applied index, while it is below the commit index.
    pub(super) lagging: Option<(Index, Duration)>,
}

/// Successive AppendEntries of one term to a server that lacks some of the log: all of them were
/// refused, or all were accepted.
#[derive(Clone, Copy, Debug)]
pub(super) struct CatchUp {
    pub(super) term: Term,
    /// The server has refused them. If false, it has stored their entries.
    pub(super) refused: bool,
    pub(super) times: u32,
    /// The entry before the new ones: in the first, and in the last.
    pub(super) first: EntryId,
    pub(super) last: EntryId,
    /// When the first and the last reply came.
    pub(super) since: Duration,
    pub(super) until: Duration,
    /// The longest time between a reply and the next request.
    pub(super) pause: Duration,
}

impl Liveness {
    /// A server starts, and has sent nothing yet.
    pub fn begin_life(&mut self, server: ServerId) {
        self.catch_ups.remove_if(|(leader, _)| leader == server);
        self.sent.remove_if(|(leader, _)| leader == server);
        self.carriers.remove_if(|(leader, _)| leader == server);
        self.indexes.remove(server);
        self.candidacies.begin_life(server);
    }

    /// Records a view.
    pub fn observe(&mut self, moment: Duration, view: &View) {
        let indexes = self.indexes.or_default(view.server);
        let since = |model: (Index, Duration), now: Index| if model.0 == now { model } else { (now, moment) };
        indexes.last = since(indexes.last, view.last.index);
        indexes.commit = since(indexes.commit, view.commit_index);
        let applied = since(indexes.lagging.unwrap_or((view.last_applied, moment)), view.last_applied);
        indexes.lagging = (view.last_applied < view.commit_index).then_some(applied);
    }

    /// Records a message.
    pub fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) {
        let MessageEvent { at, from, to, call, .. } = *event;
        self.candidacies.hear(model, event);
        match event.said {
            RaftMessage::AppendEntries(_) | RaftMessage::InstallSnapshot(_) if event.leaves => {
                self.led.entry(event.term()).or_insert((at, from));
                self.sent.insert((from, to), at);
                if let Some(catch_up) = self.catch_ups.get_mut((from, to)) {
                    catch_up.pause = catch_up.pause.max(at - catch_up.until);
                }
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

    /// A reply has reached the leader: which entries has its sender stored?
    fn note_reply(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) {
        let (both, at) = ((event.to, event.from), event.at);
        let (RaftMessage::Appended(reply), Some(RequestSummary::Append { term, prev, last })) =
            (event.said, model.asked(event.call))
        else {
            self.catch_ups.remove(both);
            return;
        };
        let refused = !reply.success;
        if refused && reply.term > term {
            return; // Its receiver is asked to step down.
        }
        if !refused && last.index >= model.server(event.to).log.last().index {
            self.catch_ups.remove(both);
            return;
        }
        let new =
            CatchUp { term, refused, times: 0, first: prev, last: prev, since: at, until: at, pause: Duration::ZERO };
        let catch_up = self.catch_ups.or_insert_with(both, || new);
        if catch_up.term < term || (catch_up.term == term && catch_up.refused != refused) {
            *catch_up = new;
        }
        if catch_up.term == term {
            catch_up.times += 1;
            (catch_up.last, catch_up.until) = (if refused { prev } else { last }, at);
        }
    }
}
