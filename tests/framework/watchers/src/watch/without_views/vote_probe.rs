//! Restarts a copy of a server from its disk, and sends it vote requests that it must reject.
//!
//! Only the program under test can interpret its disk, but granting a vote reveals information about the saved vote and
//! the last saved log entry. The copy runs in a separate simulation. A rejection proves nothing, so an implementation
//! that ignores candidates after a restart passes this check.

use std::sync::Arc;
use std::time::Duration;

use labrpc::Network;
use labsim::node::Node;
use labsim::{disk, simulate, thread};
use parking_lot::Mutex;
use raft_interface::{ApplyMsg, EntryId, RequestVoteArgs, ServerId, Settings, Term};

use crate::student::{Start, VoteRequester, student};
use crate::watch::recovery_check::{RESTORE_TIME, trial_config};
use crate::watch::watcher::CheckResult;
use crate::watch::{AboutEntry, ClusterModel};
use testbed::check::{Code, Finding};

/// The state that a server must remember after a restart. Each `Duration` is the time of the message that requires it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Obligations {
    /// The term and the candidate of the server's last vote.
    pub(super) vote: Option<(Term, ServerId, Duration)>,
    /// The last entry that the server has acknowledged to its current leader.
    pub(super) entry: Option<(EntryId, Duration)>,
    /// The last entry of the newest snapshot received. It is checked only if the server is known to have stored it.
    pub(super) snapshot: Option<(EntryId, Duration)>,
    /// The last entry of the latest snapshot that was on disk when the server replied to its InstallSnapshot. A
    /// snapshot also counts as stored if the restarted copy delivers it to its service.
    pub(super) stored_snapshot: Option<EntryId>,
}

/// Checks that `server` would keep its `obligations` if it crashed now. Returns `None` if the copy fails.
pub(super) fn probe(
    model: &ClusterModel,
    server: ServerId,
    settings: Settings,
    requester: Arc<dyn VoteRequester>,
    obligations: Obligations,
) -> Option<CheckResult> {
    let image = disk::image_of(model.group.node(server));
    let count = model.count();
    let members = model.members.first_count();
    let now = labsim::elapsed();
    let outcome = simulate(trial_config(), move || {
        labsim::watch::tolerate(|_| true); // The original run already reports these hazards.
        let mut nodes = Vec::from_iter((0..count).map(|number| Node::new(format!("S{number}"))));
        let node = nodes[server.0 as usize];
        node.disk().restore(&image);
        nodes.truncate(members);
        Some(Restarted::start(server, node, nodes, settings, requester)?.check(obligations, now))
    });
    outcome.result.ok()?
}

/// The restarted copy of a server.
struct Restarted {
    me: ServerId,
    node: Node,
    members: Vec<Node>,
    network: Network,
    term: Term,
    /// The last entry of the snapshot that the copy has delivered to its service.
    snapshot: Option<EntryId>,
    requester: Arc<dyn VoteRequester>,
}

impl Restarted {
    fn start(
        me: ServerId,
        node: Node,
        members: Vec<Node>,
        settings: Settings,
        requester: Arc<dyn VoteRequester>,
    ) -> Option<Self> {
        let network = Network::new();
        let ends = members.iter().map(|peer| network.end(node, *peer)).collect();
        let (unstarted, applied) = student().raft(Start { ends, me, disk: node.disk(), settings }, true);
        let raft = node.spawn("start", unstarted).join().ok()?;
        network.serve(node, raft.service());

        let delivered = Arc::new(Mutex::new(None));
        let by_service = Arc::clone(&delivered);
        let running = Arc::clone(&raft);
        node.spawn("service", move || {
            let _running = running;
            for message in applied {
                if let ApplyMsg::Snapshot { index, term, .. } = message {
                    *by_service.lock() = Some(EntryId { term, index });
                }
            }
        });
        thread::sleep(RESTORE_TIME);
        let snapshot = *delivered.lock();
        Some(Self { me, node, members, network, term: raft.status().0, snapshot, requester })
    }

    /// Requests each forbidden vote, and fails if one is granted. `now` is the time in the original run.
    fn check(&self, obligations: Obligations, now: Duration) -> CheckResult {
        let finding = |code, since| Finding::of(code, self.me, now).since(since).evidence([since, now]);
        let mut rivals = (0..self.members.len() as u32).map(ServerId).filter(|rival| *rival != self.me);
        let mut term = self.term;
        if let Some((voted_in, chosen, since)) = obligations.vote {
            let last = EntryId { term: voted_in, index: 1 << 20 };
            for candidate in rivals.clone().filter(|rival| *rival != chosen) {
                let finding = finding(Code::RestartVotesAgain, since).term(voted_in).peer(candidate);
                self.expect_rejection(
                    &RequestVoteArgs { term: voted_in, candidate, last },
                    finding.expected(chosen.0.into()),
                )?;
            }
            term = term.max(voted_in);
        }

        let stored = [self.snapshot, obligations.stored_snapshot];
        let snapshot = obligations.snapshot.filter(|(id, _)| stored.contains(&Some(*id)));
        let Some(((id, since), candidate)) = snapshot.max(obligations.entry).zip(rivals.next()) else { return Ok(()) };
        let is_of_snapshot = snapshot.is_some_and(|(end, _)| end == id);
        let deed = if is_of_snapshot { "received a snapshot ending with" } else { "acknowledged" };
        let finding = finding(Code::RestartVotesForShorterLog, since).due_entry(id).subject(deed);
        let last = match id.index {
            0 => return Ok(()),
            1 => EntryId::default(),
            index => EntryId { index: index - 1, ..id },
        };
        self.expect_rejection(&RequestVoteArgs { term: term.max(id.term) + 1, candidate, last }, finding)
    }

    fn expect_rejection(&self, args: &RequestVoteArgs, otherwise: Finding) -> CheckResult {
        let end = self.network.end(self.members[args.candidate.0 as usize], self.node);
        if self.requester.is_granted(&end, args) { Err(Box::new(otherwise)) } else { Ok(()) }
    }
}
