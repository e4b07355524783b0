//! Defines the `Raft` server type, which owns the lock around the state and starts the server's threads.
//!
//! The logic that runs under the lock is in `state.rs` and the `impl State` blocks.

use std::ops::Range;
use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use labsim::channel::Sender;
use labsim::disk::Disk;
use labsim::sync::{Condvar, Mutex, MutexGuard};
use labsim::time::Duration;
use labsim::{environment, thread};
use raft_config::{Configuration, Ends, Extensions, Limits, Timeouts};

use crate::extensions::{Backlog, ChunkBuffer};
use crate::interface::{ApplyMsg, Settings};
use crate::membership::Members;
use crate::message::{ServerId, Term};
use crate::persist::PersistentState;
use crate::publish::Publisher;
use crate::state::State;

/// The range of election timeouts (§5.2), excluding the upper bound. A server picks a new random value from this range
/// whenever it restarts its election timer.
///
/// The tests report Followers.2 if the time between hearing from a leader and becoming a candidate is below this range
/// or noticeably above it. (A loop that sleeps for a whole timeout and then checks whether it has heard from a leader
/// can take up to two timeouts to react. If you use such a loop, declare a range that covers their sum.)
///
/// The shortest timeout is more than two heartbeat intervals, so a single lost heartbeat does not trigger an election.
/// The longest leaves time for several elections before the tests' deadline for a new leader. If
/// [`raft_config::Timeouts`] is set, it overrides both this constant and [`HEARTBEAT_INTERVAL`].
pub const ELECTION_TIMEOUT: Range<Duration> = Duration::from_millis(250)..Duration::from_millis(500);

/// The time between an idle leader's heartbeats to each peer. Ten per second is the most that the labs allow.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);

/// The timeouts and limits that a server is started with.
pub(crate) struct Tuning {
    /// The maximum number of entries in one AppendEntries.
    pub(crate) batch_entries: usize,
    pub(crate) timeouts: Timeouts,
    pub(crate) limits: Limits,
}

impl Tuning {
    /// Builds a server's tuning from its `Settings`, and from the timeouts and limits that the program has stored in
    /// `labsim::environment`. Falls back to the lab defaults if none are stored.
    pub(crate) fn from_environment(Settings { batch_entries }: Settings) -> Self {
        assert!(batch_entries >= 1, "batch_entries must be at least 1");
        let lab_defaults = Timeouts { election: ELECTION_TIMEOUT, heartbeat: HEARTBEAT_INTERVAL };
        Self {
            batch_entries,
            timeouts: environment::get().unwrap_or(lab_defaults),
            limits: environment::get().unwrap_or_default(),
        }
    }
}

/// One server of a Raft cluster.
pub struct Raft {
    /// The server's mutable state. Each unlock publishes a [`View`](crate::View) of it for the tests.
    state: Mutex<State>,

    // Each Condvar is named after the condition that it signals. All of them are also notified by `kill`.
    /// Notified when this server becomes the leader or stops being the leader.
    pub(crate) role_changed: Condvar,
    /// Wakes the replicator thread when a request becomes due before the thread's scheduled wakeup.
    pub(crate) something_to_send: Condvar,
    /// Wakes the saver thread when a reply or a leader's new entry is waiting for a disk sync.
    pub(crate) something_to_save: Condvar,
    /// Wakes the applier thread when the commit index has advanced.
    pub(crate) commit_advanced: Condvar,
    /// Wakes pending reads when a follower confirms this server's leadership (§8), or when this server steps down.
    pub(crate) leadership_confirmed: Condvar,

    // These fields are immutable or internally synchronized.
    pub(crate) disk: Disk,
    ends: Ends,

    // Used by `extensions/`.
    pub(crate) extensions: Extensions,
    pub(crate) chunks: Mutex<ChunkBuffer>,
    pub(crate) backlog: Backlog,
}

impl Raft {
    /// Starts server `me` from the state on `disk`. `ends` are the RPC endpoints of the cluster's servers.
    ///
    /// `ends[i]` calls server `i`, and `ends[me]` is never used. The caller must expose [`service`](Self::service) to
    /// the other servers and receive the messages sent on `apply`. The server's threads belong to the caller's node.
    /// They run until [`kill`](Self::kill) is called or the node crashes.
    ///
    /// `ends` defines the cluster's initial configuration (§6), so it must list the same servers on every server and
    /// after every restart. If `me` is not in that configuration, this server waits until it is added.
    ///
    /// # Panics
    ///
    /// Panics if `ends` is empty, or if `settings.batch_entries` is 0.
    pub fn new(
        ends: Vec<ClientEnd>,
        me: ServerId,
        disk: Disk,
        apply: Sender<ApplyMsg>,
        settings: Settings,
    ) -> Arc<Self> {
        // Restore the persistent state before any thread or RPC handler can run.
        let (tuning, stored) = (Tuning::from_environment(settings), PersistentState::load(&disk));
        let mut state = State::new(me, Members::new(Configuration::first(&ends)), tuning, stored);
        let extensions: Extensions = environment::get().unwrap_or_default();
        if extensions.pre_vote {
            state.assume_a_leader(); // Extension
        }
        // The applier will own the sender. `Backlog` needs a weak reference to it to read the channel's length.
        let apply = Arc::new(apply);
        let raft = Arc::new(Self {
            state: Mutex::observed(state, Publisher::observer()),
            role_changed: Condvar::new(),
            something_to_send: Condvar::new(),
            something_to_save: Condvar::new(),
            commit_advanced: Condvar::new(),
            leadership_confirmed: Condvar::new(),
            disk,
            ends: Ends::new(ends),
            extensions,
            chunks: Mutex::default(),
            backlog: Backlog::of(&apply),
        });
        // The crate documentation describes what each of these threads waits for.
        let [elections, replicator, saver, applier] = [(); 4].map(|()| Arc::clone(&raft));
        thread::spawn("elections", move || elections.run_elections());
        thread::spawn("replicator", move || replicator.run_replicator());
        thread::spawn("saver", move || saver.run_saver());
        thread::spawn("applier", move || applier.run_applier(&apply));
        raft
    }

    /// Returns the RPC handlers that this server exposes to the other servers, including those of Figures 2 and 13.
    pub fn service(self: &Arc<Self>) -> Service {
        let [votes, entries, snapshots] = [(); 3].map(|()| Arc::clone(self));
        self.extension_service()
            .method("RequestVote", move |args| votes.answer_request_vote(&args))
            .method_later("AppendEntries", move |args, responder| entries.answer_append_entries(&args, responder))
            .method_later("InstallSnapshot", move |args, responder| snapshots.answer_install_snapshot(args, responder))
    }

    /// Returns the server's current term, and whether it is the leader of that term. Both may change right after the
    /// call.
    pub fn status(&self) -> (Term, bool) {
        let state = self.lock();
        (state.current_term, state.is_leader())
    }

    /// Tells the server's threads to exit, without waiting for them.
    ///
    /// A killed server no longer starts elections or accepts commands, but it still answers RPCs. Messages that it has
    /// already prepared may still be sent, including those for the service, so the service must either keep receiving
    /// or drop its receiver.
    pub fn kill(&self) {
        self.with_state(|state| state.killed = true);
        self.role_changed.notify_all();
        self.commit_advanced.notify_all();
        self.leadership_confirmed.notify_all();
        self.something_to_send.notify_all();
        self.something_to_save.notify_all();
    }

    /// Returns the RPC endpoint for calling `peer`.
    pub(crate) fn end(&self, state: &State, peer: ServerId) -> ClientEnd {
        self.ends.get(peer.0, state.configuration().address(peer.0).expect("a peer is a member"))
    }

    /// Returns the id and the RPC endpoint of every other server.
    pub(crate) fn peer_ends(&self, state: &State) -> Vec<(ServerId, ClientEnd)> {
        state.peers().into_iter().map(|peer| (peer, self.end(state, peer))).collect()
    }

    /// Locks the state in order to read it or to wait for work on a Condvar. Use `with_state` for anything else.
    #[track_caller]
    pub(crate) fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    /// Runs `body` with the lock held. Then checks the invariants, and notifies the threads that now have work.
    #[track_caller]
    pub(crate) fn with_state<T>(&self, body: impl FnOnce(&mut State) -> T) -> T {
        let mut state = self.lock();
        let was_leader = state.is_leader();
        let commit_before = state.commit_index;

        let result = body(&mut state);

        state.check_invariants();
        if state.commit_index > commit_before {
            self.commit_advanced.notify_one(); // Only the applier waits for this.
        }
        if state.is_sending_due_sooner() {
            self.something_to_send.notify_one(); // Send new entries now instead of with the next heartbeat.
        }
        if state.is_saving_due() {
            self.something_to_save.notify_one();
        }
        if state.is_leader() != was_leader {
            self.role_changed.notify_all();
            if state.read_round > 0 {
                self.leadership_confirmed.notify_all(); // §8
            }
        }
        if state.has_transfer_waiting() {
            self.role_changed.notify_all(); // Extension
        }
        result
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::interface::StartError;
    use labrpc::Network;
    use labsim::channel::{self, Receiver};
    use labsim::node::Node;
    use labsim::{Config, simulate};

    /// Starts server 0 of a cluster of `nodes`, and returns it with its apply channel.
    fn start(network: &Network, nodes: &[Node]) -> (Arc<Raft>, Receiver<ApplyMsg>) {
        let me = nodes[0];
        let disk = nodes[0].disk();
        let ends = nodes.iter().map(|peer| network.end(me, *peer)).collect();
        let (tx, rx) = channel::unbounded();
        let raft = me.spawn("start", move || Raft::new(ends, ServerId(0), disk, tx, Settings::default()));
        (raft.join().expect("it starts"), rx)
    }

    /// A cluster of one server elects itself and commits commands, even after a restart.
    #[test]
    fn a_single_server_leads_and_commits_2b() {
        let outcome = simulate(Config::seed(1), || {
            let network = Network::new();
            let nodes = [Node::new("S0")];
            let (raft, applied) = start(&network, &nodes);
            assert_eq!(raft.start(vec![1].into()), Err(StartError::NotLeader));
            thread::sleep(ELECTION_TIMEOUT.end * 2);
            assert_eq!(raft.status(), (1, true));
            let started = raft.start(vec![7].into()).expect("it leads");
            let message = applied.recv().expect("it lives");
            assert_eq!(message, ApplyMsg::Command { index: 1, term: 1, command: vec![7].into() });
            nodes[0].crash();
            nodes[0].restart();
            let (raft, applied) = start(&network, &nodes);
            thread::sleep(ELECTION_TIMEOUT.end * 2);
            // The old entry is on disk, but committing it requires an entry from the new term.
            raft.start(vec![8].into()).expect("it leads");
            (started.index, applied.iter().take(2).map(|message| message.index()).collect::<Vec<_>>())
        });
        assert_eq!(outcome.result.unwrap(), (1, vec![1, 2]));
    }

    /// A candidate still has the same term after a crash and restart (rule Persistent).
    #[test]
    fn a_restarted_server_keeps_its_term_2c() {
        let outcome = simulate(Config::seed(1), || {
            let network = Network::new();
            let nodes = [Node::new("S0"), Node::new("S1")];
            let (first, _applied) = start(&network, &nodes);
            thread::sleep(ELECTION_TIMEOUT.end * 2); // S1 is not running, so S0 campaigns but never wins.
            let (term_before, _) = first.status();
            nodes[0].crash();
            nodes[0].restart();
            let (term_after, _) = start(&network, &nodes).0.status();
            (term_before, term_after)
        });
        let (before, after) = outcome.result.unwrap();
        assert!(before >= 1 && after == before, "in term {before} before the crash, in {after} after it");
    }

    /// A vote, an entry or a snapshot that a server has acknowledged survives a crash (rule Persistent).
    #[test]
    fn acknowledged_state_survives_a_crash_2c() {
        use crate::message::{AppendEntriesArgs, Entry, EntryId, InstallSnapshotArgs, RequestVoteArgs};
        let outcome = simulate(Config::seed(1), || {
            let network = Network::new();
            let nodes = [Node::new("S0"), Node::new("S1"), Node::new("S2")];
            let ask = |term, candidate| RequestVoteArgs { term, candidate, last: EntryId { term: 9, index: 9 } };
            let answer_then_restart = |answer: &dyn Fn(&Raft)| {
                let (raft, _) = start(&network, &nodes);
                network.serve(nodes[0], raft.service());
                answer(&raft);
                nodes[0].crash();
                nodes[0].restart();
                start(&network, &nodes).0
            };
            let raft = answer_then_restart(&|raft| assert!(raft.answer_request_vote(&ask(5, ServerId(1))).granted));
            assert!(!raft.answer_request_vote(&ask(5, ServerId(2))).granted, "it has voted in term 5");

            let term = 6;
            let leader = ServerId(1);
            let end = network.end(nodes[1], nodes[0]);
            let entries = vec![Entry { term, command: vec![1].into() }];
            let append = AppendEntriesArgs { term, leader, prev: EntryId::default(), entries, leader_commit: 0 };
            let raft = answer_then_restart(&|_| assert_eq!(end.call("AppendEntries", &append), Ok((term, true, 0))));
            assert_eq!(raft.lock().log.last(), EntryId { term, index: 1 });

            let last_included = EntryId { term, index: 4 };
            let install = InstallSnapshotArgs { term, leader, last_included, data: vec![4].into() };
            let raft = answer_then_restart(&|_| assert_eq!(end.call("InstallSnapshot", &install), Ok(term)));
            let state = raft.lock();
            assert_eq!((state.log.base(), &state.snapshot.data[..]), (last_included, &[4][..]));
        });
        outcome.result.unwrap();
    }

    /// After a restart, the service receives its snapshot first, and then the commands that follow it.
    #[test]
    fn a_restarted_service_begins_with_its_snapshot_2d() {
        let outcome = simulate(Config::seed(1), || {
            let network = Network::new();
            let nodes = [Node::new("S0")];
            let (raft, applied) = start(&network, &nodes);
            thread::sleep(ELECTION_TIMEOUT.end * 2);
            (1..=5).for_each(|n| assert!(raft.start(vec![n].into()).is_ok()));
            assert_eq!(applied.iter().take(5).last().map(|message| message.index()), Some(5));
            raft.snapshot(3, "one to three".into());
            raft.snapshot(2, "too old".into());
            nodes[0].crash();
            nodes[0].restart();
            let (raft, applied) = start(&network, &nodes);
            let snapshot = applied.recv().expect("it lives");
            assert_eq!(snapshot, ApplyMsg::Snapshot { index: 3, term: 1, data: b"one to three".to_vec().into() });
            thread::sleep(ELECTION_TIMEOUT.end * 2);
            raft.start(vec![6].into()).expect("it leads");
            applied.iter().take(3).map(|message| message.index()).collect::<Vec<_>>()
        });
        assert_eq!(outcome.result.unwrap(), [4, 5, 6]);
    }

    /// Entries that the service has not received yet do not count toward `state_bytes`, so they do not trigger extra
    /// snapshots.
    #[test]
    fn state_bytes_excludes_the_backlog_2d() {
        const LIMIT: usize = 1000;
        let outcome = simulate(Config::seed(1), || {
            let network = Network::new();
            let nodes = [Node::new("S0")];
            let (raft, applied) = start(&network, &nodes);
            thread::sleep(ELECTION_TIMEOUT.end * 2);
            assert_eq!(raft.state_bytes(), 0);
            (0..100).for_each(|_| assert!(raft.start(vec![0; 100].into()).is_ok()));
            let mut snapshots = 0;
            for message in applied.iter().take(100) {
                if raft.state_bytes() >= LIMIT {
                    raft.snapshot(message.index(), "all".into());
                    snapshots += 1;
                }
            }
            assert_eq!(raft.state_bytes(), nodes[0].disk().len("log"), "without a backlog, it is the whole log");
            (snapshots, raft.state_bytes())
        });
        let (snapshots, left) = outcome.result.unwrap();
        assert!((9..=12).contains(&snapshots) && left < LIMIT, "{snapshots} snapshots, and {left} bytes are left");
    }

    #[test]
    fn a_killed_peer_ends_its_threads_2a() {
        let outcome = simulate(Config::seed(1).time_limit(Duration::from_secs(60)), || {
            let network = Network::new();
            let nodes = [Node::new("S0"), Node::new("S1"), Node::new("S2")];
            let (raft, applied) = start(&network, &nodes);
            thread::sleep(ELECTION_TIMEOUT.end * 2);
            raft.kill();
            assert_eq!(raft.start(vec![1].into()), Err(StartError::Killed));
            thread::sleep(Duration::from_secs(10)); // Let the RPCs to the absent peers time out.
            (Arc::strong_count(&raft), applied.recv().is_err())
        });
        assert_eq!(outcome.result.unwrap(), (1, true), "a thread of the killed peer still holds it");
    }
}
