//! Detects when this server has been removed from its cluster, logs the removal, and shuts the server down.
//!
//! A leader sends nothing to a removed server, so the configuration that removes a server may never reach that server's
//! log. Instead, the server polls the members for their status. A server that was once a member considers itself
//! removed when it finds a committed configuration that excludes it and is newer than every configuration that includes
//! it.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use kvraft::Clerk;
use labsim::note;
use labsim::watch::subscribe_outside;
use parking_lot::Mutex;
use raft_config::Latest;

use crate::discovery::{ANSWER_TIME, Survey};
use crate::shutdown::Shutdown;
use crate::spawn;
use crate::status::Status;

/// The name of the marker file in a removed server's data folder. If the file exists, the server exits immediately on
/// restart, even if there are no members left to ask.
const FILE: &str = "removed";
/// How often a server checks whether it has been removed, while its commit index is not advancing.
const POLL: Duration = Duration::from_secs(1);

/// Returns the removal message saved in `folder`, or `None` if the folder's server has not been removed.
pub(crate) fn recorded(folder: &Path) -> Option<String> {
    std::fs::read_to_string(folder.join(FILE)).ok().filter(|message| !message.is_empty())
}

fn record(folder: &Path, message: &str) -> Result<()> {
    let mut file = tempfile::NamedTempFile::new_in(folder)?;
    file.write_all(message.as_bytes())?;
    file.persist(folder.join(FILE))?;
    Ok(())
}

pub(crate) struct Removal {
    id: u32,
    membership: Arc<Mutex<Membership>>,
}

/// Evidence from this server's own log that it has been a cluster member, gathered since the process started. A removal
/// counts only if it is more recent than this evidence.
#[derive(Clone, Copy, Default)]
struct Membership {
    /// The log index of the latest cluster configuration in which this server is a member.
    index: u64,
    /// True once this server is known to have been a cluster member, because its addition was committed. A server that
    /// is still waiting to be added must not conclude that it was removed.
    is_certain: bool,
}

impl Removal {
    /// Starts tracking whether server `id` is a member of the configurations that Raft publishes. Call this before Raft
    /// starts, so that the configurations in the stored log are included.
    pub(crate) fn listen(id: u32) -> Self {
        let membership = Arc::new(Mutex::new(Membership::default()));
        let shared = Arc::clone(&membership);
        subscribe_outside(move |Latest { index, configuration }: &Latest| {
            if configuration.is_member(id) {
                let mut membership = shared.lock();
                membership.index = membership.index.max(*index);
                // A server becomes a voter only after its addition is committed.
                membership.is_certain |= configuration.is_voter(id);
            }
        });
        Self { id, membership }
    }

    /// Starts a thread that waits until this server is removed from the cluster, then marks its data `folder` as
    /// removed and exits the process. `status` returns this server's current status.
    pub(crate) fn watch(
        self,
        folder: PathBuf,
        shutdown: Shutdown,
        status: impl Fn() -> Status + Send + 'static,
    ) -> Result<()> {
        spawn("removal", move || {
            let Latest { configuration, .. } = self.wait(status);
            let message = format!(
                "S{} was removed from its cluster and is shutting down. The new configuration is {configuration}. \
                 This server's folder is no longer needed; to add this machine again, use `serve --join` with a new \
                 folder",
                self.id
            );
            note!("stop", "{message}");
            let _ = record(&folder, &message); // If this fails, the server asks the members again on restart.
            shutdown.exit()
        })
    }

    /// Waits until this server has been removed, and returns the committed configuration that removed it.
    fn wait(&self, status: impl Fn() -> Status) -> Latest {
        let mut committed_before = None;
        let mut found_before = None;
        loop {
            let own = status();
            let committed = own.figures.log.map(|log| log.committed);
            let is_member = own.members.configuration.is_member(self.id);
            self.membership.lock().is_certain |= is_member && committed >= Some(own.members.index);
            // A member whose commit index is advancing is in contact with a leader, so it can skip the check.
            let has_leader = is_member && committed_before.is_some() && committed > committed_before;
            let found = if has_leader { None } else { self.find(own) };
            // Require the same result twice in a row. A status is not read atomically, so its configuration may have
            // been replaced before its commit index was read.
            match found {
                Some(latest) if found_before.as_ref() == Some(&latest) => return latest,
                Some(_) => {}
                None => std::thread::sleep(POLL),
            }
            committed_before = committed;
            found_before = found;
        }
    }

    /// Queries the members and returns a committed configuration that proves this server was removed, if there is one.
    /// `own` is this server's status.
    fn find(&self, own: Status) -> Option<Latest> {
        if !self.membership.lock().is_certain {
            return None;
        }
        let members: Vec<_> = own.members.configuration.members().map(|(_, address)| address.to_owned()).collect();
        let mut survey = Survey::all(&members).ok()?;
        survey.answers.push(own);
        let with_this = survey.answers.iter().filter(|status| status.members.configuration.is_member(self.id));
        let member_at = with_this.map(|status| status.members.index).fold(self.membership.lock().index, u64::max);
        let proves_removal = |status: &&Status| {
            let Latest { index, configuration } = &status.members;
            !configuration.is_member(self.id)
                && match status.figures.log {
                    Some(log) => log.committed >= member_at.max(*index),
                    // This Raft does not publish its commit index. As in `member remove`, treat a successful read as
                    // evidence that the configuration is committed.
                    None => {
                        status.figures.is_leader
                            && *index > member_at
                            && Clerk::new(survey.ends()).with_patience(ANSWER_TIME).get("").is_ok()
                    }
                }
        };
        survey
            .answers
            .iter()
            .filter(proves_removal)
            .map(|status| &status.members)
            .max_by_key(|latest| latest.index)
            .cloned()
    }
}
