//! The `backup` subcommand, which copies a running server's data to a file, including all writes acknowledged so far.
//!
//! A copy reflects the state of the disk after one of its syncs. The copy is complete if its last log entry is at least
//! as up-to-date (§5.4.1) as the leader's current term and commit index. Copying is repeated until this condition
//! holds.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use kvraft::Clerk;
use labsim::disk::{sync_file, sync_folder};

use crate::backup_format::{self, Files};
use crate::discovery::{self, ANSWER_TIME, Survey};
use crate::identity_file::Identity;
use crate::{client_connection, offline_data_access, say};

const POLL: Duration = Duration::from_millis(200);

#[derive(Args)]
pub(crate) struct Backup {
    /// The backup file to create
    file: PathBuf,
    /// The data folder of the server to back up, which must be running on this machine
    #[arg(long, value_name = "FOLDER")]
    dir: PathBuf,
}

impl Backup {
    /// Runs the `backup` subcommand, which copies a running server's data into a file. It contacts the server, asks the
    /// leader for its commit index, and copies the data. Each phase is retried until the timeout `patience` expires.
    pub(crate) fn run(self, patience: Duration) -> Result<()> {
        let shown = self.file.display();
        ensure!(!self.file.exists(), "{shown} already exists; choose a different name for the backup");
        let identity = Identity::read(&self.dir)?;
        client_connection::pin(&identity.cluster());
        retry(patience, || reach(&identity)).context("no backup was created")?;
        let needed = retry(patience, || committed(&identity)).context(
            "no backup was created because the cluster could not confirm its latest writes. If a majority is \
             permanently lost, run `restore` on a surviving server's folder",
        )?;
        let needed = needed.context(
            "cannot verify that a backup is complete, because this Raft does not publish a `View`. Instead, stop the \
             clients, stop the leader, and copy the leader's folder, which `restore` also accepts",
        )?;
        let files = retry(patience, || self.copy(&identity, needed)).context("no backup was created")?;
        self.save(&files).with_context(|| format!("cannot write {shown}"))?;
        say(format!("backed up S{} to {shown}, including all writes up to entry {}", identity.id, needed.1))
    }

    fn copy(&self, identity: &Identity, needed: (u64, u64)) -> Result<Arc<Files>> {
        let files = Arc::new(identity.read_data(&self.dir)?);
        ensure!(
            offline_data_access::inspect(&files, &identity.first)?.last >= Some(needed),
            "{} is missing writes that the cluster has acknowledged; try again, or back up another server",
            self.dir.display()
        );
        Ok(files)
    }

    /// Writes the backup to a temporary file, and renames the file once it is complete and synced. Only the file's
    /// owner can read it.
    fn save(&self, files: &Files) -> Result<()> {
        let folder = parent(&self.file)?;
        let mut file = tempfile::Builder::new().prefix(".backup-").tempfile_in(&folder)?;
        backup_format::write(files, &mut file)?;
        sync_file(file.as_file())?;
        file.persist_noclobber(&self.file)?;
        Ok(sync_folder(&folder)?)
    }
}

/// Checks that the server described by `identity` responds to this client.
fn reach(identity: &Identity) -> Result<()> {
    let Identity { id, address, .. } = identity;
    match discovery::probe(&[identity.named_address()]).pop() {
        Some(Ok(_)) => Ok(()),
        Some(Err(Some(why))) => bail!("cannot call S{id} at {address}: {why}"),
        _ => bail!("S{id} is not responding at {address}; start it, or back up a running server"),
    }
}

/// Returns the leader's term and commit index, which a backup must reach to hold every acknowledged write. Returns
/// `None` if the Raft implementation does not publish its state.
fn committed(identity: &Identity) -> Result<Option<(u64, u64)>> {
    let own = [identity.named_address()];
    // Send a read first: a new leader's commit index may lag until a client request adds an entry from its own term.
    Clerk::new(Survey::all(&own)?.ends())
        .with_patience(ANSWER_TIME)
        .get("")
        .ok()
        .context("the cluster is not responding to client requests")?;
    let survey = Survey::all(&own)?;
    let leader = &survey.leader().context("there is no leader")?.figures;
    // If a majority of the servers have not seen a later term, no newer leader can have acknowledged a write.
    let is_current = survey.answers.iter().all(|status| status.figures.term <= leader.term)
        && survey.configuration().voters().all(|voters| survey.has_majority_of(voters));
    ensure!(is_current, "the leader does not have the support of a majority");
    Ok(leader.log.map(|log| (leader.term, log.committed)))
}

/// Repeats `attempt` until it succeeds or the timeout `patience` expires. A failure is retried at least once, since one
/// attempt on a large store may outlast the timeout.
fn retry<T>(patience: Duration, attempt: impl Fn() -> Result<T>) -> Result<T> {
    let deadline = Instant::now() + patience;
    let mut result = attempt();
    while result.is_err() {
        std::thread::sleep(POLL);
        result = attempt();
        if Instant::now() >= deadline {
            break;
        }
    }
    result
}

/// Returns the folder that contains `path`.
pub(crate) fn parent(path: &Path) -> Result<PathBuf> {
    Ok(std::path::absolute(path)?.parent().context("the path is the root of the file system")?.to_owned())
}
