//! The `Raft` server type, with the lock around its state and the startup of its threads.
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

/// The range of times that a server waits for a leader before it becomes a candidate (§5.2). Each restart of the timer
/// draws a new timeout from this range, whose end is excluded.
///
/// The tests judge by this range. A server violates Followers.2 if it becomes a candidate earlier after it has heard a
/// leader, or noticeably later. (A loop that sleeps for a timeout and then checks whether a leader was heard is up to
/// two timeouts late. For such a loop, declare the range of both timeouts together.)
///
/// The shortest timeout is more than two heartbeat intervals, so one lost heartbeat starts no election. The longest
/// leaves room for several elections in the five seconds within which the tests want a new leader.
/// [`raft_config::Timeouts`] replace both constants.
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
    /// `labsim::environment`. Where none are stored, it uses the defaults of the labs.
    pub(crate) fn from_environment(Settings { batch_entries }: Settings) -> Self {
        assert!(batch_entries >= 1, "batch_entries must be at least 1");
        let of_labs = Timeouts { election: ELECTION_TIMEOUT, heartbeat: HEARTBEAT_INTERVAL };
        Self {
            batch_entries,
            timeouts: environment::get().unwrap_or(of_labs),
            limits: environment::get().unwrap_or_default(),
        }
    }
}

/// One server of a Raft cluster.
pub struct Raft {
    /// The server's mutable state. Each unlock publishes a [`View`](crate::View) of it for the tests.
    state: Mutex<State>,

    // Each Condvar is named for what has become true. All of them are also notified when this server is killed.
    /// Notified when this server becomes the leader or stops being the leader.
    pub(crate) role_changed: Condvar,
    /// Wakes the replicator thread when a request is due earlier than it had planned.
    pub(crate) something_to_send: Condvar,
    /// Wakes the saver thread when a reply or a leader's new entry waits for a disk sync.
    pub(crate) something_to_save: Condvar,
    /// Wakes the applier thread when the commit index has advanced.
    pub(crate) commit_advanced: Condvar,
    /// Wakes the waiting reads when a follower confirms this server's leadership (§8), or when the leadership is lost.
    pub(crate) leadership_confirmed: Condvar,

    // Fixed when the server starts, or with a lock of its own.
    pub(crate) disk: Disk,
    ends: Ends,

    // For `extensions/`.
    pub(crate) extensions: Extensions,
    pub(crate) chunks: Mutex<ChunkBuffer>,
    pub(crate) backlog: Backlog,
}

impl Raft {
    /// Starts server `me` from the state on `disk`. `ends` are the RPC endpoints of the cluster's servers.
    ///
    /// `ends[i]` calls server `i`, and `ends[me]` is never used. The caller has to offer [`service`](Self::service) to
    /// the other servers, and to receive what is sent on `apply`. The threads belong to the calling thread's node, and
    /// run until [`kill`](Self::kill), or until that node crashes.
    ///
    /// `ends` are the cluster's first configuration (§6), on every server and after every restart. If `me` is not among
    /// them, this server waits until it is added.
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
        let (tuning, stored) = (Tuning::from_environment(settings), PersistentState::load(&disk));
        let mut state = State::new(me, Members::new(Configuration::first(&ends)), tuning, stored);
        let extensions: Extensions = environment::get().unwrap_or_default();
        if extensions.pre_vote {
            state.assume_a_leader(); // Extension
        }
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
        let [elections, replicator, saver, applier] = [(); 4].map(|()| Arc::clone(&raft));
        thread::spawn("elections", move || elections.run_elections());
        thread::spawn("replicator", move || replicator.run_replicator());
        thread::spawn("saver", move || saver.run_saver());
        thread::spawn("applier", move || applier.run_applier(&apply));
        raft
    }

    /// Returns the RPC handlers that this server offers to the other servers, including those of Figures 2 and 13.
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

    /// Tells the server's threads to end, and does not wait for them.
    ///
    /// From now on the server begins no election and takes no command. Messages that were made before may still be
    /// sent, also to the service, which has to go on receiving or to drop its receiver. Requests still get replies.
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

    /// Locks the state, to read it or to wait on a Condvar for work. All other code uses `with_state`.
    #[track_caller]
    pub(crate) fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    /// Runs `body` with the lock held. Then checks the invariants, and notifies the threads that now have work.
    #[track_caller]
    pub(crate) fn with_state<T>(&self, body: impl FnOnce(&mut State) -> T) -> T {
        let mut state = self.lock();
        let (was_leader, commit_before) = (state.is_leader(), state.commit_index);

        let result = body(&mut state);

        state.check_invariants();
        if state.commit_index > commit_before {
            self.commit_advanced.notify_one(); // Only the applier waits for this.
        }
        if state.is_sending_due_sooner() {
            self.something_to_send.notify_one(); // New entries leave now, and not with the next heartbeat.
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
        let (me, disk) = (nodes[0], nodes[0].disk());
        let ends = nodes.iter().map(|peer| network.end(me, *peer)).collect();
        let (tx, rx) = channel::unbounded();
        let raft = me.spawn("start", move || Raft::new(ends, ServerId(0), disk, tx, Settings::default()));
        (raft.join().expect("it starts"), rx)
    }

    /// A cluster of one server elects itself and commits commands, also after a restart.
    #[test]
    fn a_single_server_leads_and_commits_2b() {
        let outcome = simulate(Config::seed(1), || {
            let (network, nodes) = (Network::new(), [Node::new("S0")]);
            let (raft, applied) = start(&network, &nodes);
            assert_eq!(raft.start(vec![1].into()), Err(StartError::NotLeader));
            thread::sleep(ELECTION_TIMEOUT.end * 2);
            assert_eq!(raft.status(), (1, true));
            let started = raft.start(vec![7].into()).expect("it leads");
            let told = applied.recv().expect("it lives");
            assert_eq!(told, ApplyMsg::Command { index: 1, term: 1, command: vec![7].into() });
            nodes[0].crash();
            nodes[0].restart();
            let (raft, applied) = start(&network, &nodes);
            thread::sleep(ELECTION_TIMEOUT.end * 2);
            // It has the entry on disk; of its own term it needs one to commit it.
            raft.start(vec![8].into()).expect("it leads");
            (started.index, applied.iter().take(2).map(|told| told.index()).collect::<Vec<_>>())
        });
        assert_eq!(outcome.result.unwrap(), (1, vec![1, 2]));
    }

    /// A candidate still has the same term after a crash and restart (rule Persistent).
    #[test]
    fn a_restarted_server_keeps_its_term_2c() {
        let outcome = simulate(Config::seed(1), || {
            let (network, nodes) = (Network::new(), [Node::new("S0"), Node::new("S1")]);
            let (first, _applied) = start(&network, &nodes);
            thread::sleep(ELECTION_TIMEOUT.end * 2); // A candidate, alone of two, and it never wins.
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
    fn an_answer_outlives_a_crash_2c() {
        use crate::message::{AppendEntriesArgs, Entry, EntryId, InstallSnapshotArgs, RequestVoteArgs};
        let outcome = simulate(Config::seed(1), || {
            let (network, nodes) = (Network::new(), [Node::new("S0"), Node::new("S1"), Node::new("S2")]);
            let ask = |term, candidate| RequestVoteArgs { term, candidate, last: EntryId { term: 9, index: 9 } };
            let asks_after_a_crash = |answer: &dyn Fn(&Raft)| {
                let (raft, _) = start(&network, &nodes);
                network.serve(nodes[0], raft.service());
                answer(&raft);
                nodes[0].crash();
                nodes[0].restart();
                start(&network, &nodes).0
            };
            let raft = asks_after_a_crash(&|raft| assert!(raft.answer_request_vote(&ask(5, ServerId(1))).granted));
            assert!(!raft.answer_request_vote(&ask(5, ServerId(2))).granted, "it has voted in term 5");

            let (term, leader, end) = (6, ServerId(1), network.end(nodes[1], nodes[0]));
            let entries = vec![Entry { term, command: vec![1].into() }];
            let append = AppendEntriesArgs { term, leader, prev: EntryId::default(), entries, leader_commit: 0 };
            let raft = asks_after_a_crash(&|_| assert_eq!(end.call("AppendEntries", &append), Ok((term, true, 0))));
            assert_eq!(raft.lock().log.last(), EntryId { term, index: 1 });

            let last_included = EntryId { term, index: 4 };
            let install = InstallSnapshotArgs { term, leader, last_included, data: vec![4].into() };
            let raft = asks_after_a_crash(&|_| assert_eq!(end.call("InstallSnapshot", &install), Ok(term)));
            let state = raft.lock();
            assert_eq!((state.log.base(), &state.snapshot.data[..]), (last_included, &[4][..]));
        });
        outcome.result.unwrap();
    }

    /// After a restart, the service receives its snapshot first, and then the commands that follow it.
    #[test]
    fn a_restarted_service_begins_with_its_snapshot_2d() {
        let outcome = simulate(Config::seed(1), || {
            let (network, nodes) = (Network::new(), [Node::new("S0")]);
            let (raft, applied) = start(&network, &nodes);
            thread::sleep(ELECTION_TIMEOUT.end * 2);
            (1..=5).for_each(|n| assert!(raft.start(vec![n].into()).is_ok()));
            assert_eq!(applied.iter().take(5).last().map(|told| told.index()), Some(5));
            raft.snapshot(3, "one to three".into());
            raft.snapshot(2, "too old".into());
            nodes[0].crash();
            nodes[0].restart();
            let (raft, applied) = start(&network, &nodes);
            let snapshot = applied.recv().expect("it lives");
            assert_eq!(snapshot, ApplyMsg::Snapshot { index: 3, term: 1, data: b"one to three".to_vec().into() });
            thread::sleep(ELECTION_TIMEOUT.end * 2);
            raft.start(vec![6].into()).expect("it leads");
            applied.iter().take(3).map(|told| told.index()).collect::<Vec<_>>()
        });
        assert_eq!(outcome.result.unwrap(), [4, 5, 6]);
    }

    /// Entries that the service has not received yet do not count in `state_bytes`, so they cause no extra snapshots.
    #[test]
    fn the_size_of_the_state_leaves_out_a_backlog_2d() {
        const LIMIT: usize = 1000;
        let outcome = simulate(Config::seed(1), || {
            let (network, nodes) = (Network::new(), [Node::new("S0")]);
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
            let (network, nodes) = (Network::new(), [Node::new("S0"), Node::new("S1"), Node::new("S2")]);
            let (raft, applied) = start(&network, &nodes);
            thread::sleep(ELECTION_TIMEOUT.end * 2);
            raft.kill();
            assert_eq!(raft.start(vec![1].into()), Err(StartError::Killed));
            thread::sleep(Duration::from_secs(10)); // For calls to nobody.
            (Arc::strong_count(&raft), applied.recv().is_err())
        });
        assert_eq!(outcome.result.unwrap(), (1, true), "a thread of the killed peer still holds it");
    }
}
