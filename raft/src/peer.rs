//! A peer: one lock, and the threads that take it.
//!
//! Boundary: locks and threads. What is decided under the lock is in `state.rs`
//! and its neighbours.

use std::ops::Range;
use std::sync::Arc;

use labrpc::{ClientEnd, Responder, Service};
use labsim::channel::Sender;
use labsim::disk::Disk;
use labsim::sync::{Condvar, Mutex, MutexGuard};
use labsim::thread;
use labsim::time::Duration;
use raft_config::{Configuration, Ends};

use crate::apply::Delivery;
use crate::interface::{ApplyMsg, Settings};
use crate::message::{ServerId, Term};
use crate::persist::Kept;
use crate::publish::Publisher;
use crate::state::State;
use crate::transfer::Gathered;

/// How long a server waits for a leader before it becomes a candidate (§5.2).
/// Drawn anew at each restart of the timer; the end is excluded.
///
/// The tests judge by it: a server that becomes a candidate earlier after it heard a
/// leader, or noticeably later than its end, breaks Followers.2. (A loop that sleeps for a timeout
/// and then looks whether a leader was heard is up to two timeouts late: then
/// this is the range of both together.)
///
/// At least twice the heartbeat interval, so that one lost heartbeat starts no
/// election; and short enough that several elections fit into the five seconds
/// within which a new leader is due. [`raft_config::Timeouts`] replace both constants.
pub const ELECTION_TIMEOUT: Range<Duration> = Duration::from_millis(250)..Duration::from_millis(500);

/// How often an idle leader sends to each peer: ten times a second, which is as
/// often as the labs allow.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);

/// One server of a Raft cluster.
pub struct Raft {
    /// Publishes a [`View`](crate::View) whenever it opens.
    state: Mutex<State>,
    /// This server came to lead, was deposed, or was killed.
    pub(crate) role_changed: Condvar,
    /// A request is due sooner than the replicator thinks, or this server was killed.
    pub(crate) something_to_send: Condvar,
    /// A promise or an entry waits for the saver, or this server was killed.
    pub(crate) something_to_save: Condvar,
    /// There is more to apply, or this server was killed.
    pub(crate) commit_advanced: Condvar,
    /// A peer has answered in a round of reads, or this server does not lead any more,
    /// or was killed.
    pub(crate) leadership_confirmed: Condvar,

    // Fixed when the peer starts, or with a lock of its own.
    pub(crate) disk: Disk,
    ends: Ends,
    /// The pieces of a snapshot that have come.
    pub(crate) gathered: Mutex<Gathered>,
    pub(crate) delivery: Delivery,
}

impl Raft {
    /// Starts server `me` of the cluster that `ends` lead to, with what its disk
    /// has kept from earlier lives.
    ///
    /// `ends[i]` calls server `i`; the one at `me` is never used. The caller has
    /// to offer [`service`](Self::service) to the others, and to receive what is
    /// sent on `apply`. The threads belong to the calling thread's node, and go on
    /// until [`kill`](Self::kill), or until that node crashes.
    ///
    /// `ends` are the first configuration (§6), on each server and in each life. If `me`
    /// is beyond them, this server waits until it is added.
    ///
    /// # Panics
    ///
    /// If there are no ends, or a batch has no entries.
    pub fn new(
        ends: Vec<ClientEnd>,
        me: ServerId,
        disk: Disk,
        apply: Sender<ApplyMsg>,
        settings: Settings,
    ) -> Arc<Self> {
        assert!(settings.batch_entries >= 1, "a batch has at least one entry");
        let state = State::new(me, Configuration::first(&ends), settings, Kept::load(&disk));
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
            gathered: Mutex::default(),
            delivery: Delivery::by(&apply),
        });
        let [elections, replicator, saver, applier] = [(); 4].map(|()| Arc::clone(&raft));
        thread::spawn("elections", move || elections.run_elections());
        thread::spawn("replicator", move || replicator.run_replicator());
        thread::spawn("saver", move || saver.run_saver());
        thread::spawn("applier", move || applier.run_applier(&apply));
        raft
    }

    /// What this server offers to the others: the RPCs of Figures 2 and 13.
    pub fn service(self: &Arc<Self>) -> Service {
        let [votes, entries, snapshots, pieces] = [(); 4].map(|()| Arc::clone(self));
        Service::new()
            .method("RequestVote", move |args| votes.answer_request_vote(&args))
            .method_later("AppendEntries", move |args, responder| entries.answer_append_entries(&args, responder))
            .method_later("InstallSnapshot", move |args, responder| snapshots.answer_install_snapshot(args, responder))
            .method_later("SnapshotPiece", move |piece, responder: Responder<_>| {
                let received = pieces.gathered.lock().add(piece);
                responder.send(received);
            })
    }

    /// The server's term, and whether it leads it. Both may have changed by the
    /// time the caller reads this; that it *did* lead that term stays true.
    pub fn status(&self) -> (Term, bool) {
        let state = self.lock();
        (state.current_term, state.is_leader())
    }

    /// Has the peer's threads end, and does not wait for them.
    ///
    /// No election begins any more, and nothing is started. What was decided before
    /// may still be sent, also to the service, which has to go on receiving or to
    /// drop its receiver. Requests are still answered.
    pub fn kill(&self) {
        self.with_state(|state| state.killed = true);
        self.role_changed.notify_all();
        self.commit_advanced.notify_all();
        self.leadership_confirmed.notify_all();
        self.something_to_send.notify_all();
        self.something_to_save.notify_all();
    }

    /// The way to `peer`.
    pub(crate) fn end(&self, state: &State, peer: ServerId) -> ClientEnd {
        self.ends.get(peer.0, state.configuration().address(peer.0).expect("a peer is a member"))
    }

    /// The state, to read it, or to wait until there is something to do and take
    /// that. All other changes are made in `with_state`.
    #[track_caller]
    pub(crate) fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    /// Runs `body` with the lock held. Checks the invariants afterwards, and notifies
    /// the threads that have something to do now.
    #[track_caller]
    pub(crate) fn with_state<T>(&self, body: impl FnOnce(&mut State) -> T) -> T {
        let mut state = self.lock();
        let (was_leader, commit_before) = (state.is_leader(), state.commit_index);

        let result = body(&mut state);

        state.check_invariants();
        if state.commit_index > commit_before {
            self.commit_advanced.notify_one(); // The applier, and nobody else.
        }
        if state.is_sending_due_sooner() {
            self.something_to_send.notify_one(); // Not at the next heartbeat: now.
        }
        if state.is_saving_due() {
            self.something_to_save.notify_one();
        }
        if state.is_leader() != was_leader {
            self.role_changed.notify_all();
            if state.read_round > 0 {
                self.leadership_confirmed.notify_all();
            }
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

    /// Starts the first of as many servers as there are nodes.
    fn start(network: &Network, nodes: &[Node]) -> (Arc<Raft>, Receiver<ApplyMsg>) {
        let (me, disk) = (nodes[0], nodes[0].disk());
        let ends = nodes.iter().map(|peer| network.end(me, *peer)).collect();
        let (tx, rx) = channel::unbounded();
        let raft = me.spawn("start", move || Raft::new(ends, ServerId(0), disk, tx, Settings::default()));
        (raft.join().expect("it starts"), rx)
    }

    /// A cluster of one needs nobody, and says so to itself at once.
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

    /// Persistent: a candidate of a term still knows that term after a crash.
    #[test]
    fn a_restarted_server_keeps_its_promises_2c() {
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

    /// Persistent: what a server has answered, it knows after a crash.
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

    /// A service that restarts is told its snapshot first, and then what follows.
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

    /// A service that makes a snapshot whenever the size has reached its limit makes few, also with a backlog.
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
