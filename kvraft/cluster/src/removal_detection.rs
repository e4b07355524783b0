//! Detects that this server was removed from its cluster, logs that, and shuts the server down.
//!
//! A leader sends nothing to a removed server, so the server's own log may never have the configuration that removes
//! it. Instead the server asks the members for their status. It is removed if it has been a member, and a configuration
//! without it is committed that is newer than every configuration with it.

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

/// The name of the file that marks a data folder whose server was removed from the cluster. With it a restarted server
/// exits at once, even if no member is left to ask.
const FILE: &str = "removed";
/// How often a server whose commit index does not advance asks the members whether it was removed.
const POLL: Duration = Duration::from_secs(1);

/// Returns the message that the server of this folder left when it was removed, or None if it was not removed.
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

/// The evidence in this server's own log that it has been a member of the cluster, gathered since the process started.
/// A removal counts only if it is newer than that.
#[derive(Clone, Copy, Default)]
struct Membership {
    /// The log index of the latest cluster configuration in which this server is a member.
    index: u64,
    /// True once this server is known to have been a member of the cluster, because its addition was committed. A
    /// server that still waits to be added must not conclude that it was removed.
    is_certain: bool,
}

impl Removal {
    /// Starts to track whether server `id` is a member in the configurations that Raft publishes. Call it before Raft
    /// starts, so that it sees those in the stored log.
    pub(crate) fn listen(id: u32) -> Self {
        let membership = Arc::new(Mutex::new(Membership::default()));
        let noted = Arc::clone(&membership);
        subscribe_outside(move |Latest { index, configuration }: &Latest| {
            if configuration.is_member(id) {
                let mut membership = noted.lock();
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
            let _ = record(&folder, &message); // Without the file, the next start asks the members.
            shutdown.exit()
        })
    }

    /// Waits until this server has been removed, and returns the committed configuration that removed it.
    fn wait(&self, status: impl Fn() -> Status) -> Latest {
        let (mut committed_before, mut found_before) = (None, None);
        loop {
            let own = status();
            let committed = own.figures.log.map(|log| log.committed);
            let is_member = own.members.configuration.is_member(self.id);
            self.membership.lock().is_certain |= is_member && committed >= Some(own.members.index);
            // A member whose commit index rises hears a leader, and need not ask.
            let is_served = is_member && committed_before.is_some() && committed > committed_before;
            let found = if is_served { None } else { self.find(own) };
            // A status is not of one moment: its configuration may have been replaced before its commit index was read.
            match found {
                Some(latest) if found_before.as_ref() == Some(&latest) => return latest,
                Some(_) => {}
                None => std::thread::sleep(POLL),
            }
            (committed_before, found_before) = (committed, found);
        }
    }

    /// Asks the members for their status, and returns a committed configuration that shows that this server was
    /// removed, if there is one. `own` is this server's status.
    fn find(&self, own: Status) -> Option<Latest> {
        if !self.membership.lock().is_certain {
            return None;
        }
        let members: Vec<_> = own.members.configuration.members().map(|(_, address)| address.to_owned()).collect();
        let mut survey = Survey::all(&members).ok()?;
        survey.answers.push(own);
        let with_this = survey.answers.iter().filter(|status| status.members.configuration.is_member(self.id));
        let member_at = with_this.map(|status| status.members.index).fold(self.membership.lock().index, u64::max);
        let has_removed = |status: &&Status| {
            let Latest { index, configuration } = &status.members;
            !configuration.is_member(self.id)
                && match status.figures.log {
                    Some(log) => log.committed >= member_at.max(*index),
                    // This Raft publishes no commit index. As for `member remove`, an answer to a client stands for it.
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
            .filter(has_removed)
            .map(|status| &status.members)
            .max_by_key(|latest| latest.index)
            .cloned()
    }
}
