//! Drives the library: passes one event to it, saves what has changed, and queues its messages and committed entries.

use labsim::channel::Sender;
use labsim::disk::Disk;
use labsim::rand;
use labsim::time::Instant;
use raft_rs::eraftpb::{Message, MessageType};
use raft_rs::{Config, RawNode, StateRole};

use crate::interface::{ApplyMsg, Settings};
use crate::message::{Index, ServerId};
use crate::peer::{ELECTION_TICKS, HEARTBEAT_TICKS, TICK};
use crate::publish::StateView;
use crate::rpc::server_id;
use crate::store::Store;
use crate::view::{PeerProgress, RoleName};

/// Everything that the server's lock guards.
pub(crate) struct State {
    pub(crate) node: RawNode<Store>,
    pub(crate) next_tick: Instant,
    last_applied: Index,
    /// `None` once the server is killed, which ends the threads that read the queues.
    pub(crate) queues: Option<Queues>,
}

/// The unbounded channels to the sender and applier threads. Filling them under the lock keeps their order.
pub(crate) struct Queues {
    pub(crate) requests: Sender<Message>,
    pub(crate) committed: Sender<ApplyMsg>,
}

impl State {
    pub(crate) fn load(me: ServerId, servers: usize, disk: Disk, settings: Settings, queues: Queues) -> Self {
        let store = Store::load(disk, servers, settings.batch_entries);
        let last_applied = store.base.index;
        if last_applied > 0 {
            let _ = queues.committed.send(store.snapshot_message());
        }
        let uses_defaults = std::env::var_os("RAFT_RS_DEFAULTS").is_some_and(|value| value == "1");
        let config = Config {
            id: u64::from(me.0) + 1,
            election_tick: ELECTION_TICKS,
            heartbeat_tick: HEARTBEAT_TICKS,
            applied: last_applied,
            max_size_per_msg: if settings.batch_entries == 1 { 0 } else { 1 << 20 }, // 0 means one entry.
            pre_vote: !uses_defaults,
            check_quorum: !uses_defaults,
            ..Config::default()
        };
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let mut node = RawNode::new(&config, store, &logger).expect("the configuration is valid");
        node.raft.set_randomized_election_timeout(draw_timeout());
        Self { node, next_tick: Instant::now() + TICK, last_applied, queues: Some(queues) }
    }

    pub(crate) fn is_killed(&self) -> bool {
        self.queues.is_none()
    }

    /// Passes an `event` to the library. Returns the event's result, and the library's response if the event was a request.
    pub(crate) fn drive<T>(&mut self, event: impl FnOnce(&mut RawNode<Store>) -> T) -> (T, Option<Message>) {
        let raft = &self.node.raft;
        let role_and_term = (raft.state, raft.term);
        let timeout = raft.randomized_election_timeout();
        let result = event(&mut self.node);

        // The library may have drawn a timeout that does not depend on the run's seed, so replace it.
        let raft = &mut self.node.raft;
        let is_unchanged = role_and_term == (raft.state, raft.term);
        raft.set_randomized_election_timeout(if is_unchanged { timeout } else { draw_timeout() });

        let (messages, committed) = self.save_changes();
        let (requests, mut responses): (Vec<_>, Vec<_>) = messages.into_iter().partition(is_request);
        self.last_applied = committed.last().map_or(self.last_applied, ApplyMsg::index);
        if let Some(queues) = &self.queues {
            requests.into_iter().for_each(|request| _ = queues.requests.send(request));
            committed.into_iter().for_each(|message| _ = queues.committed.send(message));
        }
        (result, responses.pop())
    }

    /// Handles the library's `Ready`s in the order that its documentation requires. Returns the messages to send, and what
    /// the service must receive.
    fn save_changes(&mut self) -> (Vec<Message>, Vec<ApplyMsg>) {
        let mut messages = Vec::new();
        let mut committed = Vec::new();
        while self.node.has_ready() {
            let mut ready = self.node.ready();
            let store = self.node.mut_store();
            if !ready.snapshot().is_empty() {
                store.install(ready.snapshot());
                committed.push(store.snapshot_message());
            }
            store.append(ready.entries());
            if let Some(hard_state) = ready.hs() {
                store.hard_state = hard_state.clone();
            }
            if ready.must_sync() {
                store.save();
            }
            messages.extend(ready.take_messages().into_iter().chain(ready.take_persisted_messages()));
            let mut entries = ready.take_committed_entries();

            let mut light = self.node.advance(ready);
            if let Some(commit) = light.commit_index() {
                self.node.mut_store().hard_state.commit = commit;
            }
            messages.extend(light.take_messages());
            entries.extend(light.take_committed_entries());
            self.node.advance_apply();
            // A new leader's no-op has an empty command, and is applied like any other entry.
            committed.extend(entries.into_iter().map(|entry| ApplyMsg::Command {
                index: entry.index,
                term: entry.term,
                command: entry.data.into(),
            }));
        }
        (messages, committed)
    }

    pub(crate) fn view(&self) -> StateView<'_> {
        let raft = &self.node.raft;
        let is_leader = raft.state == StateRole::Leader;
        let peers = raft.prs().iter().filter(|(id, _)| is_leader && **id != raft.id);
        let mut progress = Vec::from_iter(peers.map(|(id, peer)| PeerProgress {
            server: server_id(*id),
            next: peer.next_idx,
            matched: peer.matched,
        }));
        progress.sort_by_key(|peer| peer.server);
        let ticks_left = raft.randomized_election_timeout().saturating_sub(raft.election_elapsed + 1);
        StateView {
            server: server_id(raft.id),
            term: raft.term,
            role: match raft.state {
                StateRole::Follower | StateRole::PreCandidate => RoleName::Follower,
                StateRole::Candidate => RoleName::Candidate,
                StateRole::Leader => RoleName::Leader,
            },
            voted_for: (raft.vote != 0).then(|| server_id(raft.vote)),
            base: self.node.store().base,
            entries: &self.node.store().log,
            commit_index: raft.raft_log.committed,
            last_applied: self.last_applied,
            progress,
            election_deadline: (!is_leader).then(|| self.next_tick + TICK * ticks_left as u32),
        }
    }
}

fn is_request(message: &Message) -> bool {
    use MessageType::*;
    matches!(message.get_msg_type(), MsgRequestPreVote | MsgRequestVote | MsgAppend | MsgHeartbeat | MsgSnapshot)
}

/// Draws an election timeout from the library's range, in ticks.
fn draw_timeout() -> usize {
    ELECTION_TICKS + rand::below(ELECTION_TICKS as u64) as usize
}
