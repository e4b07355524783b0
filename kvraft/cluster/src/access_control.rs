//! Decides which processes may connect to a server, and which RPC methods each may call.
//!
//! When a connection opens between two servers, they compare cluster ids, and each saves any new data folder tokens
//! (see `cluster_id.rs`). Raft RPCs are allowed only after this handshake. A server that learns more tokens later sends
//! them to each peer before its next RPC to that peer. As a result, a server whose data folder was wiped cannot deliver
//! a vote or an acknowledgment to any server that knew its previous folder. A server that is still waiting for an initial
//! server's token saves what it learns from a handshake, and then closes the connection.
//!
//! | Caller | Allowed methods |
//! |---|---|
//! | a server in this cluster (with a server certificate, if TLS is on) | all |
//! | any other caller (with a server certificate, if TLS is on) | all except Raft RPCs |
//! | a caller with a client certificate | all except Raft RPCs and membership changes |

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};

use labrpc::tcp::{Gate, Pass, Role, Visitor};
use labsim::note;
use parking_lot::Mutex;
use raft::Raft;

use crate::cluster_id::{ClusterId, Introduction, names};
use crate::identity_file::{LearnError, REPLACE, StoredIdentity};

/// The name of the RPC method that proposes a new configuration to the leader.
pub(crate) const CHANGE: &str = "cluster.Change";
/// The name of the RPC method that reserves a server id for a joining server.
pub(crate) const RESERVE: &str = "cluster.Reserve";

pub(crate) struct ServerGate {
    id: u32,
    stored: Arc<StoredIdentity>,
    raft_methods: OnceLock<Arc<[&'static str]>>,
    /// The term in which this server is the leader, or `None` if it is not the leader. This value is sent to peers in
    /// the connection handshake, and `leads_changes` counts how often it has changed.
    leads: Mutex<Option<u64>>,
    leads_changes: AtomicU64,
    /// This server's Raft instance, once it has started. The reference is weak because Raft's connections own this
    /// gate.
    raft: OnceLock<Weak<Raft>>,
    last_contact: Arc<Mutex<Option<LeaderContact>>>,
    /// How long this server continues to report a leader after the last RPC from that leader.
    election_timeout: Duration,
    /// The error that this server must exit with. It is set when a peer remembers a different data folder for this
    /// server's id, which means that this server has lost its data.
    fatal_error: OnceLock<String>,
}

/// The latest RPC that this server received from a peer claiming to be the leader. It determines which leader the
/// server reports in its status.
struct LeaderContact {
    leader: u32,
    term: u64,
    at: Instant,
    /// Tracks whether the leader's connection to this server is still open. The connection holds the only strong
    /// reference.
    connection: Weak<()>,
}

impl ServerGate {
    pub(crate) fn new(stored: Arc<StoredIdentity>, election_timeout: Duration) -> Self {
        Self {
            id: stored.get().id,
            stored,
            raft_methods: OnceLock::new(),
            leads: Mutex::default(),
            leads_changes: AtomicU64::default(),
            raft: OnceLock::new(),
            last_contact: Arc::default(),
            election_timeout,
            fatal_error: OnceLock::new(),
        }
    }

    /// Restricts Raft's RPC methods to servers in this cluster. Call this before the server starts listening.
    pub(crate) fn protect(&self, raft: &Arc<Raft>) {
        self.raft_methods.get_or_init(|| raft.service().names().collect());
        self.raft.get_or_init(|| Arc::downgrade(raft));
    }

    /// Records Raft's current term and whether this server is the leader, for use in the connection handshake. After a
    /// leadership change, each peer is notified before it is sent another RPC.
    pub(crate) fn set_status(&self, (term, is_leader): (u64, bool)) {
        let term = is_leader.then_some(term);
        let previous = std::mem::replace(&mut *self.leads.lock(), term);
        if previous != term {
            self.leads_changes.fetch_add(1, Ordering::SeqCst);
        }
    }

    /// Returns the id of the leader of `term`, if that leader is connected and has called within the election timeout.
    pub(crate) fn follows(&self, term: u64) -> Option<u32> {
        let is_current = |last_contact: &&LeaderContact| {
            last_contact.term == term
                && last_contact.at.elapsed() < self.election_timeout
                && last_contact.connection.strong_count() > 0
        };
        self.last_contact
            .lock()
            .as_ref()
            .filter(is_current)
            .map(|last_contact| last_contact.leader)
            .filter(|leader| *leader != self.id)
    }

    /// Returns an error if this server must exit because it has lost its data, as detected by
    /// [`hear_of`](Self::hear_of).
    pub(crate) fn check(&self) -> Result<(), String> {
        self.fatal_error.get().map_or(Ok(()), |fatal_error| Err(fatal_error.clone()))
    }

    /// Checks whether this server has lost its data. That is the case if `other`, the cluster id sent by `peer`,
    /// records a different data folder for this server's id.
    ///
    /// If so, the server is marked for exit, unless its own cluster has formed and an election has started. If both
    /// have happened, there are two clusters. Only the operator knows which is the right one, so the two keep running
    /// separately.
    pub(crate) fn hear_of(&self, peer: u32, other: &ClusterId) {
        let id = self.id;
        let own = self.stored.get().cluster();
        // Query Raft directly, because `set_status` lags and the server may have acknowledged writes in the meantime.
        let has_term = || self.raft.get().and_then(Weak::upgrade).is_some_and(|raft| raft.status().0 > 0);
        if own.first == other.first && own.disputed(other).contains(&id) && !(own.is_formed() && has_term()) {
            // Only a cluster that has formed can replace a server.
            let first_step = match &other.waits_for()[..] {
                [] => ":".to_owned(),
                missing => format!(", first start {}, so that the cluster can form.", names(missing)),
            };
            let _ = self.fatal_error.set(format!(
                "S{peer} reports that S{id} used to have another data folder, so the current one lacks votes and log \
                 entries. If the original folder is lost{first_step} {REPLACE}"
            ));
        }
    }

    /// Checks that a peer belongs to this cluster by comparing its cluster id, `other`, with this server's. Saves any
    /// data folder tokens that this server did not already know. Fails while this server is waiting for others.
    fn verify_peer(&self, peer: u32, other: &ClusterId) -> Result<(), String> {
        self.hear_of(peer, other);
        let id = self.id;
        if self.fatal_error.get().is_some() {
            return Err(format!("S{id} is shutting down because its data folder was wiped"));
        }
        self.stored.learn(other).map_err(|error| match error {
            LearnError::DiskIsBusy => {
                format!("S{id} cannot save the identity tokens from S{peer}: its disk is full or slow")
            }
            LearnError::Differs(own) if own.first == other.first && own.disputed(other).contains(&peer) => format!(
                "S{peer} is not using the data folder that S{id} expects. If S{peer} lost its data, replace S{peer}; \
                 if you recreated the cluster, give S{id} a new folder too"
            ),
            LearnError::Differs(own) => {
                format!("S{id} and S{peer} belong to different clusters: {}", own.difference(other).unwrap_or_default())
            }
        })?;
        // A server may always call itself, as it does during a shutdown.
        let missing = self.stored.get().cluster().waits_for();
        if peer != id && !missing.is_empty() {
            return Err(format!("S{id} is waiting for {} before it forms a new cluster", names(&missing)));
        }
        Ok(())
    }

    /// Returns a pass that allows every RPC. If the peer claims to be the leader, its calls update `last_contact`.
    fn peer_pass(&self, peer: u32, leads: Option<u64>) -> Pass {
        let last_contact = Arc::clone(&self.last_contact);
        let connection = Arc::new(());
        Pass::peer(move |_| {
            if let Some(term) = leads {
                let mut last_contact = last_contact.lock();
                if last_contact.as_ref().is_none_or(|last_contact| last_contact.term <= term) {
                    *last_contact = Some(LeaderContact {
                        leader: peer,
                        term,
                        at: Instant::now(),
                        connection: Arc::downgrade(&connection),
                    });
                }
            }
            Ok(())
        })
    }

    /// Returns a pass that rejects Raft RPCs, and also rejects membership changes unless `may_change` is true.
    fn client_pass(&self, pinned: Option<ClusterId>, may_change: bool) -> Result<Pass, String> {
        let raft_methods = Arc::clone(self.raft_methods.get().expect("`protect` was called"));
        let stored = Arc::clone(&self.stored);
        let mut checked_revision = None;
        // Repeat the comparison whenever the identity changes. A server that had not contacted any peer when the
        // connection opened may since have joined a different cluster.
        let mut check_same_cluster = move || {
            let revision = stored.revision();
            let Some(pinned) = &pinned else { return Ok(()) };
            let previous = checked_revision.replace(revision);
            if previous == Some(revision) {
                return Ok(());
            }
            let why = pinned.difference(&stored.get().cluster());
            why.map_or(Ok(()), |why| Err(format!("the client and the server belong to different clusters: {why}")))
        };
        check_same_cluster()?;
        Ok(Pass::client(move |method| {
            if raft_methods.contains(&method) {
                return Err("only servers in this cluster may send Raft RPCs".to_owned());
            }
            if !may_change && [CHANGE, RESERVE].contains(&method) {
                return Err("a client certificate does not allow membership changes".to_owned());
            }
            check_same_cluster()
        }))
    }
}

impl Gate for ServerGate {
    fn introduction(&self) -> Vec<u8> {
        let cluster = Some(self.stored.get().cluster());
        Introduction { cluster, server: Some(self.id), leads: *self.leads.lock() }.to_bytes()
    }

    fn revision(&self) -> u64 {
        self.stored.revision() + self.leads_changes.load(Ordering::SeqCst)
    }

    fn admit(&self, visitor: Visitor<'_>) -> Result<Pass, String> {
        let is_trusted = visitor.certificate.is_none_or(|role| role == Role::Server);
        match Introduction::read(visitor.introduction)? {
            Introduction { server: Some(_), .. } if !is_trusted => {
                Err("the caller claims to be a server but presented a client certificate".to_owned())
            }
            Introduction { server: Some(peer), cluster: Some(other), leads } if other.tokens.contains_key(&peer) => {
                self.verify_peer(peer, &other).map(|()| self.peer_pass(peer, leads))
            }
            Introduction { cluster, .. } => self.client_pass(cluster, is_trusted),
        }
    }

    fn approve(&self, introduction: &[u8]) -> Result<(), String> {
        let Introduction { server: Some(peer), cluster: Some(other), .. } = Introduction::read(introduction)? else {
            return Err("the peer did not identify itself".to_owned());
        };
        self.verify_peer(peer, &other)
    }

    fn report(&self, line: &str) {
        note!("network", "{line}");
    }
}
