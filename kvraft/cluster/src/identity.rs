//! Which server a folder belongs to, and which servers it has met.
//!
//! A server that has lost its data must not come back under its number: it has forgotten its votes and entries, and the
//! others count on them. So the id of its disk is its token, and servers remember each other's.
//!
//! Boundary: one file, on a disk of its own: that of a new Raft has to be empty.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result, anyhow, ensure};
use labsim::disk::{Disk, OpenError};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

const FOLDER: &str = "identity";
const FILE: &str = "identity";
/// The format of this file, and of those of raft and kvraft beside it.
const VERSION: u64 = 1;

/// What to do with a server whose data is lost.
pub(crate) const REPLACE: &str = "Replace this server: `member remove` it, start a new one in another folder with `serve \
    --join`, and `member add` that (kvraft/cluster/README.md)";

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Identity {
    pub(crate) id: u32,
    /// `host:port`, as the others reach it.
    pub(crate) address: String,
    /// The addresses of the first configuration, which also tell one cluster from another.
    pub(crate) first: Vec<String>,
    /// The token of each server that it has met, and its own.
    pub(crate) tokens: BTreeMap<u32, u32>,
}

impl Identity {
    /// The identities of the servers of a new cluster, who know each other's tokens. Their numbers begin at `least`.
    pub(crate) fn of_new_cluster(addresses: &[String], least: u32, tokens: &[u32]) -> Vec<Self> {
        let tokens: BTreeMap<u32, u32> = (least..).zip(tokens.iter().copied()).collect();
        let new = |(id, address)| Self { id, address, first: addresses.to_vec(), tokens: tokens.clone() };
        (least..).zip(addresses.iter().cloned()).map(new).collect()
    }

    /// Reads the identity in a server's folder, also while that server runs.
    pub(crate) fn read(folder: &Path) -> Result<Self> {
        ensure!(folder.join(FOLDER).exists(), "{} is no folder of a server", folder.display());
        Self::parse(&labsim::disk::read_folder(folder.join(FOLDER))?.remove(FILE).unwrap_or_default(), folder)
    }

    fn parse(file: &[u8], folder: &Path) -> Result<Self> {
        let shown = folder.display();
        let unreadable = || format!("{shown} is no folder of a server");
        let (version, identity): (u64, serde_json::Value) = serde_json::from_slice(file).with_context(unreadable)?;
        ensure!(
            version <= VERSION,
            "{shown} has format {version}, and this release reads up to {VERSION}; use a later one"
        );
        serde_json::from_value(identity).with_context(unreadable)
    }

    /// The name under which a server answers. So a call for a removed server never reaches a new one at its port.
    pub(crate) fn name_of(&self, id: u32) -> String {
        let cluster = format!("S{id} of {}", self.first.join(","));
        // Without a member in common, two servers that join could choose the same number.
        let token = self.tokens.get(&id).filter(|_| id as usize >= self.first.len());
        token.map_or(cluster, |token| format!("S{id} {token:08x}"))
    }

    /// Its address in a configuration.
    pub(crate) fn named_address(&self) -> String {
        format!("{}@{}", self.name_of(self.id), self.address)
    }
}

/// An identity on its disk.
pub(crate) struct Stored {
    disk: Disk,
    identity: Mutex<Identity>,
}

/// [`Disk::open`], with the next step in its error.
pub(crate) fn open_disk(folder: &Path) -> Result<Disk> {
    Disk::open(folder).map_err(|error| match error {
        OpenError::Damaged { .. } => anyhow!("{error}. {REPLACE}"),
        error => error.into(),
    })
}

impl Stored {
    /// That of a server's folder, if it has one.
    pub(crate) fn open(folder: &Path) -> Result<Option<Self>> {
        if !folder.join(FOLDER).join("journal").exists() {
            return Ok(None);
        }
        let disk = open_disk(&folder.join(FOLDER))?;
        if disk.is_empty() {
            return Ok(None);
        }
        let identity = Identity::parse(&disk.read(FILE), folder)?;
        Ok(Some(Self { disk, identity: Mutex::new(identity) }))
    }

    /// Gives a folder an identity.
    pub(crate) fn create(folder: &Path, mut identity: Identity, token: u32) -> Result<Self> {
        let id = identity.id;
        identity.tokens.remove(&id); // `meet` writes the file only for a token that is new.
        let stored = Self { disk: open_disk(&folder.join(FOLDER))?, identity: Mutex::new(identity) };
        stored.meet(id, token);
        Ok(stored)
    }

    pub(crate) fn get(&self) -> Identity {
        self.identity.lock().clone()
    }

    /// Remembers a server. False if another one had that number.
    pub(crate) fn meet(&self, id: u32, token: u32) -> bool {
        let mut identity = self.identity.lock();
        if let Some(known) = identity.tokens.get(&id) {
            return *known == token;
        }
        identity.tokens.insert(id, token);
        self.disk.replace(FILE, serde_json::to_vec(&(VERSION, &*identity)).expect("its keys are numbers"));
        drop(identity);
        self.disk.sync();
        true
    }
}
