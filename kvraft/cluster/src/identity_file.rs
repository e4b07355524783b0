//! Reads and writes the identity file in a server's data folder. The file says whose folder it is, and which other
//! servers that server knows.
//!
//! A server that has lost its data must not return under its old id, since it has forgotten votes and entries that the
//! others count on. So the id of its disk serves as its token, and servers remember each other's tokens.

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
    /// The server's `host:port`, as the other servers reach it.
    pub(crate) address: String,
    /// The addresses of the servers with which the cluster began.
    pub(crate) first: Vec<String>,
    /// For each known server id, including this server's own, the random number that identifies that server's data
    /// folder. A wiped folder gets a new number, which reveals the loss of data.
    pub(crate) tokens: BTreeMap<u32, u32>,
}

impl Identity {
    /// Creates the identity of each server of a new cluster, one per address, with server ids counting up from `least`.
    /// `tokens` are the random ids of the servers' data folders, in the same order, and each identity holds them all.
    pub(crate) fn of_new_cluster(addresses: &[String], least: u32, tokens: &[u32]) -> Vec<Self> {
        // The tokens of the first numbers identify the cluster, also if no server has those numbers.
        let tokens: BTreeMap<u32, u32> =
            [0, least].into_iter().flat_map(|id| (id..).zip(tokens.iter().copied())).collect();
        let new = |(id, address)| Self { id, address, first: addresses.to_vec(), tokens: tokens.clone() };
        (least..).zip(addresses.iter().cloned()).map(new).collect()
    }

    /// Reads the identity in a server's folder, also while that server runs.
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
        let (version, identity): (u64, serde_json::Value) = serde_json::from_slice(file).with_context(unreadable)?;
        ensure!(
            version <= VERSION,
            "{shown} uses format {version}, but this release only supports formats up to {VERSION}; use a newer release"
        );
        serde_json::from_value(identity).with_context(unreadable)
    }

    pub(crate) fn cluster(&self) -> ClusterId {
        ClusterId { first: self.first.clone(), tokens: self.tokens.clone() }
    }

    /// Returns the name that identifies server `id` of this cluster in RPCs. Each call names its receiver, so a call
    /// for a removed server never reaches a new server on the same port.
    pub(crate) fn name_of(&self, id: u32) -> String {
        let cluster = format!("S{id} of {}", self.first.join(","));
        // Without a member in common, two servers that join could choose the same number.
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
    /// A copy in memory of the server's identity, as it was last synced to disk.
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
    /// Opens the identity in a server's folder. Returns None if the folder has none.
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

    /// Returns a counter of the changes to the stored identity, by which a connection notices that it has to compare
    /// cluster ids again.
    pub(crate) fn revision(&self) -> u64 {
        self.revision.load(Ordering::SeqCst)
    }

    /// Merges a peer's cluster id `other` into this server's identity file, and returns once that is on disk. It adds
    /// the random ids of other servers' data folders that were not known yet.
    pub(crate) fn learn(&self, other: &ClusterId) -> Result<(), LearnError> {
        let merged = || {
            let mut own = self.get().cluster();
            if own.difference(other).is_some() {
                return Err(LearnError::Differs(own));
            }
            Ok(own.learn(other).then_some(own.tokens))
        };
        // Mostly nothing is new, and then a full disk does not matter.
        if merged()?.is_some() {
            let disk = self.disk.try_lock_for(WRITER_TIME).ok_or(LearnError::DiskIsBusy)?;
            merged()?.into_iter().for_each(|tokens| self.set_tokens(&disk, tokens));
        }
        Ok(())
    }

    /// Reserves a server id for a server that wants to join, and saves the reservation. It is the lowest free id that
    /// is at least `least`. `token` is the random id of the joining server's data folder. Returns `None` if the disk is
    /// busy.
    pub(crate) fn reserve(&self, least: u32, token: u32) -> Option<u32> {
        let disk = self.disk.try_lock_for(WRITER_TIME)?;
        let Identity { first, mut tokens, .. } = self.get();
        let id =
            (least.max(first.len() as u32)..u32::MAX).find(|id| tokens.get(id).is_none_or(|known| *known == token))?;
        tokens.insert(id, token);
        self.set_tokens(&disk, tokens);
        Some(id)
    }

    fn set_tokens(&self, disk: &Disk, tokens: BTreeMap<u32, u32>) {
        let identity = Identity { tokens, ..self.get() };
        save(disk, &identity);
        // Whoever sees the new tokens sees the new revision too.
        let mut shown = self.identity.lock();
        *shown = identity;
        self.revision.fetch_add(1, Ordering::SeqCst);
    }
}

fn save(disk: &Disk, identity: &Identity) {
    disk.replace(FILE, serde_json::to_vec(&(VERSION, identity)).expect("its keys are numbers"));
    disk.sync();
}
