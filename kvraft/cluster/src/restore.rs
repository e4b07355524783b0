//! The `restore` subcommand, which creates a new cluster's data folders from a backup or from one surviving server's
//! folder.
//!
//! Every new server gets the same files and a new identity. If the files contain a member list, Raft is first used to
//! replace the old members with the new servers, which get ids that no old server had.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use clap::Args;
use labsim::disk::{Disk, sync_folder};
use raft_config::{Configuration, Servers};

use crate::backup::parent;
use crate::backup_format::{self, Files};
use crate::identity_file::{Identity, StoredIdentity};
use crate::{offline_data_access, raft_feature_probe, say};

#[derive(Args)]
#[command(after_help = "List the new servers' addresses in --cluster:  restore FILE --cluster A,B,C --dir NEW")]
pub(crate) struct Restore {
    /// A backup file, or the data folder of a server
    source: PathBuf,
    /// The folder to create for the restored cluster, with one data folder in it for each new server
    #[arg(long, value_name = "FOLDER")]
    dir: PathBuf,
}

impl Restore {
    pub(crate) fn run(self, cluster: &[String]) -> Result<()> {
        let source = self.source.display();
        let shown = self.dir.display();
        ensure!(!cluster.is_empty(), "specify the addresses of the new servers with --cluster");
        ensure!(BTreeSet::from_iter(cluster).len() == cluster.len(), "--cluster lists the same address twice");
        ensure!(!self.dir.exists(), "{shown} already exists; choose a new folder with --dir");
        let files = self.read().with_context(|| format!("cannot restore {source}"))?;

        // Work in a temporary folder, and rename it only once every server's data is complete.
        let above = parent(&self.dir)?;
        let unfinished = tempfile::Builder::new().prefix(".restore-").tempdir_in(&above);
        let unfinished = unfinished.with_context(|| format!("cannot create {shown}"))?;
        let servers = make_servers(files, cluster, unfinished.path())?;
        fs::rename(&unfinished, &self.dir).with_context(|| format!("cannot create {shown}"))?;
        sync_folder(&above)?;

        if self.source.is_dir() {
            say(format!("any writes that were not fully stored in {source} are lost, even if they were acknowledged"))?;
        }
        for Identity { id, address, .. } in servers {
            say(format!("S{id} at {address}: serve --dir {}", self.dir.join(format!("S{id}")).display()))?;
        }
        Ok(())
    }

    fn read(&self) -> Result<Arc<Files>> {
        if !self.source.is_dir() {
            return backup_format::read(&fs::read(&self.source)?).map(Arc::new);
        }
        let identity = Identity::read(&self.source)?;
        let files = Arc::new(identity.read_data(&self.source)?);
        // If Raft does not publish a view, the only possible check is whether there are any files.
        let last = offline_data_access::inspect(&files, &identity.first)?.last;
        ensure!(
            last.map_or(!files.is_empty(), |(_, index)| index > 0),
            "this server has never stored a log entry; use the folder of a server that was a cluster member"
        );
        Ok(files)
    }
}

/// Creates the data folders of a restored cluster inside `folder`, one for each of `addresses`. Each gets a copy of the
/// backup's `files` and a new identity. Returns those identities.
fn make_servers(files: Arc<Files>, addresses: &[String], folder: &Path) -> Result<Vec<Identity>> {
    let places: Vec<_> = (0..addresses.len()).map(|place| folder.join(place.to_string())).collect();
    let disks = places.iter().map(Disk::open).collect::<Result<Vec<_>, _>>()?;
    let (files, servers) = adopt(files, addresses, &Vec::from_iter(disks.iter().map(Disk::id)))?;
    for ((disk, place), identity) in disks.into_iter().zip(places).zip(&servers) {
        files.iter().for_each(|(name, bytes)| disk.replace_staged(name, disk.stage(&[bytes])));
        disk.sync();
        StoredIdentity::create(&place, identity.clone(), disk.id())?;
        drop(disk);
        fs::rename(place, folder.join(format!("S{}", identity.id)))?;
    }
    sync_folder(folder)?;
    Ok(servers)
}

/// Makes the servers at `addresses` the only members in a backup's `files`. Returns the changed files and the new
/// servers' identities.
fn adopt(files: Arc<Files>, addresses: &[String], disk_ids: &[u32]) -> Result<(Arc<Files>, Vec<Identity>)> {
    let members = |servers: &[Identity]| Servers::from_iter(servers.iter().map(|new| (new.id, new.named_address())));
    let servers = Identity::of_new_cluster(addresses, 0, disk_ids);
    let first = Vec::from_iter(members(&servers).into_values());
    let stored = offline_data_access::inspect(&files, &first)?.configurations;
    if stored.iter().all(|latest| latest.configuration == Configuration::Stable(members(&servers))) {
        return Ok((files, servers));
    }

    raft_feature_probe::changes_members()
        .context("the data lists the old servers as members, and replacing them requires a membership change")?;

    // The old and new servers run side by side during the simulated change, so their ids must not overlap.
    let used = stored.iter().flat_map(|latest| latest.configuration.members().map(|(id, _)| id + 1));
    let servers = Identity::of_new_cluster(addresses, used.fold(addresses.len() as u32, u32::max), disk_ids);
    let files = Arc::new(offline_data_access::replace_members(&files, &first, members(&servers))?);
    let latest = offline_data_access::inspect(&files, &first)?.configurations.pop().map(|latest| latest.configuration);
    ensure!(
        latest == Some(Configuration::Stable(members(&servers))),
        "this workspace's Raft did not persist the new membership"
    );
    Ok((files, servers))
}
