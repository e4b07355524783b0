//! Reads and writes the identity file in a server's data folder. The file records which server owns the folder and
//! which other servers it knows about.
//!
//! A server that has lost its data must not rejoin under its old id, because it has forgotten votes and log entries
//! that the others rely on. To detect this, each server uses its disk's random id as a *token*, and servers remember
//! each other's tokens.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use labsim::disk::{Disk, OpenError};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::backup_format::Files;
use crate::cluster_id::ClusterId;

const FOLDER: &str = "identity";
const FILE: &str = "identity";
/// The format version of a server's data folder. It covers the identity file and the files of raft and kvraft.
const VERSION: u64 = 1;
/// How long an update of the identity file waits for the previous update to finish. Without a limit it could wait
/// forever on a full disk.
const WRITER_TIME: Duration = Duration::from_secs(1);

/// The advice that is printed for a server whose data is lost.
pub(crate) const REPLACE: &str = "Replace this server: run `member remove`, start a new server in another folder \
    with `serve --join`, then run `member add` (see kvraft/cluster/README.md)";

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Identity {
    pub(crate) id: u32,
    /// The `host:port` at which the other servers reach this server.
    pub(crate) address: String,
    /// The addresses of the cluster's initial servers.
    pub(crate) first: Vec<String>,
    /// The token of each known server's data folder, including this server's own, keyed by server id. A wiped folder
    /// gets a new random token, which reveals the data loss.
    pub(crate) tokens: BTreeMap<u32, u32>,
    /// True for a folder that `serve --id` created. Its server waits until `tokens` covers every initial server. The
    /// mark is saved in the same record as the rest of the identity and never changes, so a crash cannot lose it.
    /// Folders of earlier releases lack it, and need only a majority.
    #[serde(default)]
    pub(crate) waits_for_all: bool,
}

impl Identity {
    /// Creates the identities for a new cluster, one per address, with server ids counting up from `min_id`. `tokens`
    /// contains the servers' data folder tokens in the same order. Each identity includes all of the tokens.
    pub(crate) fn of_new_cluster(addresses: &[String], min_id: u32, tokens: &[u32]) -> Vec<Self> {
        // Also store the tokens under ids starting at 0. Those entries identify the cluster, even if no server has
        // those ids.
        let tokens: BTreeMap<u32, u32> =
            [0, min_id].into_iter().flat_map(|id| (id..).zip(tokens.iter().copied())).collect();
        let new = |(id, address)| Self {
            id,
            address,
            first: addresses.to_vec(),
            tokens: tokens.clone(),
            waits_for_all: false,
        };
        (min_id..).zip(addresses.iter().cloned()).map(new).collect()
    }

    /// Reads the identity from a server's folder. This works even while the server is running.
    pub(crate) fn read(folder: &Path) -> Result<Self> {
        ensure!(folder.join(FOLDER).exists(), "{} is not a server's data folder", folder.display());
        Self::parse(&labsim::disk::read_folder(folder.join(FOLDER))?.remove(FILE).unwrap_or_default(), folder)
    }

    /// Reads the Raft and key-value files in this server's data folder, even while the server runs. Fails if they
    /// belong to another server.
    pub(crate) fn read_data(&self, folder: &Path) -> Result<Files> {
        ensure!(
            self.tokens.get(&self.id) == Some(&labsim::disk::read_folder_id(folder)?),
            "{} contains the journal of another server; use an intact data folder",
            folder.display()
        );
        Ok(labsim::disk::read_folder(folder)?)
    }

    fn parse(file: &[u8], folder: &Path) -> Result<Self> {
        let shown = folder.display();
        let unreadable = || format!("{shown} is not a server's data folder");
        let text = labsim::text::decode(file).with_context(unreadable)?;
        let (version, identity): (u64, serde_json::Value) = serde_json::from_str(&text).with_context(unreadable)?;
        ensure!(
            version <= VERSION,
            "{shown} uses format {version}, but this release only supports formats up to {VERSION}; use a newer release"
        );
        serde_json::from_value(identity).with_context(unreadable)
    }

    pub(crate) fn cluster(&self) -> ClusterId {
        ClusterId { first: self.first.clone(), tokens: self.tokens.clone(), waits_for_all: self.waits_for_all }
    }

    /// Returns the name that identifies server `id` in RPCs. Each call includes the name of its intended receiver, so a
    /// call to a removed server never reaches a new server on the same port.
    pub(crate) fn name_of(&self, id: u32) -> String {
        let cluster = format!("S{id} of {}", self.first.join(","));
        // The name of a server that joined later includes its token, because two servers that join through different
        // members could choose the same id.
        let token = self.tokens.get(&id).filter(|_| id as usize >= self.first.len());
        token.map_or(cluster, |token| format!("S{id} {token:08x}"))
    }

    /// Returns the server's address in the form that a configuration stores, which is `name@host:port`.
    pub(crate) fn named_address(&self) -> String {
        format!("{}@{}", self.name_of(self.id), self.address)
    }
}

/// A server's identity, together with the disk that stores it.
pub(crate) struct StoredIdentity {
    /// The disk that holds the identity file. Its lock lets one update run at a time, and is held until that update is
    /// synced.
    disk: Mutex<Disk>,
    /// An in-memory copy of the identity that was last synced to disk.
    identity: Mutex<Identity>,
    revision: AtomicU64,
}

/// The reason why a server could not merge a peer's cluster id into its own identity file.
pub(crate) enum LearnError {
    /// The peer belongs to a different cluster, or disagrees about a server's data folder. The value is this server's
    /// own cluster id.
    Differs(ClusterId),
    DiskIsBusy,
}

/// Opens the `Disk` that is stored in a real folder. If its data is damaged, the error tells the operator how to
/// replace the server.
pub(crate) fn open_disk(folder: &Path) -> Result<Disk> {
    Disk::open(folder).map_err(|error| match error {
        OpenError::Damaged { .. } => anyhow!("{error}. {REPLACE}"),
        error => error.into(),
    })
}

impl StoredIdentity {
    /// Opens the identity in a server's folder. Returns `None` if the folder has no identity.
    pub(crate) fn open(folder: &Path) -> Result<Option<Self>> {
        if !folder.join(FOLDER).join("journal").exists() {
            return Ok(None);
        }
        let disk = open_disk(&folder.join(FOLDER))?;
        if disk.is_empty() {
            return Ok(None);
        }
        let identity = Identity::parse(&disk.read(FILE), folder)?;
        Ok(Some(Self::new(disk, identity)))
    }

    /// Writes a new identity file into a server's data folder. `token` is the random id of that folder.
    pub(crate) fn create(folder: &Path, mut identity: Identity, token: u32) -> Result<Self> {
        identity.tokens.insert(identity.id, token);
        let disk = open_disk(&folder.join(FOLDER))?;
        save(&disk, &identity);
        Ok(Self::new(disk, identity))
    }

    fn new(disk: Disk, identity: Identity) -> Self {
        Self { disk: Mutex::new(disk), identity: Mutex::new(identity), revision: AtomicU64::new(0) }
    }

    pub(crate) fn get(&self) -> Identity {
        self.identity.lock().clone()
    }

    /// Returns the number of times that the stored identity has changed. Connections use it to detect when they must
    /// compare cluster ids again.
    pub(crate) fn revision(&self) -> u64 {
        self.revision.load(Ordering::SeqCst)
    }

    /// Adds any new tokens from a peer's cluster id, `other`, to this server's identity file. Returns once the change
    /// is on disk.
    pub(crate) fn learn(&self, other: &ClusterId) -> Result<(), LearnError> {
        let updated_tokens = || {
            let mut own = self.get().cluster();
            if own.difference(other).is_some() {
                return Err(LearnError::Differs(own));
            }
            Ok(own.learn(other).then_some(own.tokens))
        };
        // Usually there are no new tokens. Check before locking the disk, so that this case works even if the disk is
        // full.
        if updated_tokens()?.is_some() {
            let disk = self.disk.try_lock_for(WRITER_TIME).ok_or(LearnError::DiskIsBusy)?;
            updated_tokens()?.into_iter().for_each(|tokens| self.set_tokens(&disk, tokens));
        }
        Ok(())
    }

    /// Reserves the lowest free server id that is at least `min_id` for a joining server, and saves the reservation.
    /// `token` identifies the joining server's data folder. Returns `None` if the disk is busy.
    pub(crate) fn reserve(&self, min_id: u32, token: u32) -> Option<u32> {
        let disk = self.disk.try_lock_for(WRITER_TIME)?;
        let Identity { first, mut tokens, .. } = self.get();
        let id =
            (min_id.max(first.len() as u32)..u32::MAX).find(|id| tokens.get(id).is_none_or(|known| *known == token))?;
        tokens.insert(id, token);
        self.set_tokens(&disk, tokens);
        Some(id)
    }

    fn set_tokens(&self, disk: &Disk, tokens: BTreeMap<u32, u32>) {
        let identity = Identity { tokens, ..self.get() };
        save(disk, &identity);
        // Update both under the lock, so that any thread that sees the new tokens also sees the new revision.
        let mut shown = self.identity.lock();
        *shown = identity;
        self.revision.fetch_add(1, Ordering::SeqCst);
    }
}

fn save(disk: &Disk, identity: &Identity) {
    disk.replace(FILE, serde_json::to_vec(&(VERSION, identity)).expect("its keys are numbers"));
    disk.sync();
}
