//! The `member add` and `member remove` subcommands, which propose a new configuration and wait until it is committed.
//!
//! Both are safe to retry after any failure. Removing a server that is still catching up cancels its addition.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use clap::Subcommand;
use kvraft::Clerk;
use raft_config::{Configuration, Latest, Servers};

use crate::discovery::{self, ANSWER_TIME, Survey};
use crate::identity_file::Identity;
use crate::status::Status;
use crate::{access_control, client_connection, raft_feature_probe, say};

const POLL: Duration = Duration::from_millis(100);
/// How long `member add` or `member remove` keeps retrying while it is blocked, for example by a missing leader. The
/// time that a new server takes to catch up does not count.
const STALL_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Subcommand)]
pub(crate) enum Member {
    /// Add a server that was started with `serve --join`. In the `up` shell, omit the address to start and add a new
    /// server
    Add {
        #[arg(value_parser = discovery::address)]
        address: Option<String>,
    },
    /// Remove a server, whether or not it is running
    Remove {
        /// The server's name, such as S1
        #[arg(value_parser = server)]
        server: u32,
    },
}

/// Parses the name of a server, such as `S1` or `1`.
pub(crate) fn server(text: &str) -> Result<u32, String> {
    text.strip_prefix(['S', 's'])
        .unwrap_or(text)
        .parse()
        .map_err(|_| "expected a server name as shown by `status`, such as S1".to_owned())
}

/// A request to add or remove one server. The first field is the server's id. The second is its address when adding, or
/// `None` when removing.
struct Change(u32, Option<String>);

impl Member {
    pub(crate) fn run(self, cluster: &[String]) -> Result<()> {
        raft_feature_probe::changes_members()?;
        let survey = Survey::all(cluster)?;
        survey.check_not_waiting()?;
        let change = match self {
            Self::Add { address } => {
                let added = find(&address.context("specify the new server's address: member add HOST:PORT")?, &survey)?;
                Change(added.id, Some(added.named_address()))
            }
            Self::Remove { server } => {
                let configuration = survey.configuration();
                let knows_server = |status: &Status| status.identity.tokens.contains_key(&server);
                let exists = configuration.address(server).is_some() || survey.answers.iter().any(knows_server);
                ensure!(exists, "there is no S{server}; run `status` to list the servers");
                ensure!(
                    configuration.old_and_new().0.keys().ne([&server]),
                    "S{server} is the last member; add another one first"
                );
                Change(server, None)
            }
        };
        // Use every member's address, because the server given in `--cluster` may be the one being removed.
        let members = survey.configuration().members().map(|(_, address)| address.to_owned());
        let members = change.make(&Vec::from_iter(change.1.iter().cloned().chain(members)))?;
        let names: Vec<String> = members.keys().map(|id| format!("S{id}")).collect();
        let done = match change {
            Change(_, Some(_)) => "was added",
            Change(id, None) if survey.configuration().is_member(id) => "was removed",
            Change(_, None) => "was not a member",
        };
        say(format!("S{} {done}; the members are {}", change.0, names.join(", ")))
    }
}

/// Returns the identity of the server at `address`. Fails if that server cannot be added to `cluster`.
fn find(address: &str, cluster: &Survey) -> Result<Identity> {
    let start = format!("start a server in a new folder with `serve --join {address}`");
    let added = match discovery::probe(&[address.to_owned()]).pop() {
        Some(Ok(status)) => status.identity,
        Some(Err(Some(why))) => bail!("cannot call {address}: {why}"),
        _ => bail!("no server is responding at {address}; {start}"),
    };
    for Status { identity, .. } in &cluster.answers {
        let is_ours = identity.cluster().difference(&added.cluster()).is_none();
        ensure!(is_ours, "{address} belongs to another cluster; {start}");
        let is_same = identity.tokens.get(&added.id).is_none_or(|token| *token == added.tokens[&added.id]);
        ensure!(
            is_same,
            "{address} identifies itself as S{}, but another server has already used that name; {start}",
            added.id
        );
    }
    Ok(added)
}

impl Change {
    /// Carries out the membership change, and returns the new members.
    fn make(&self, cluster: &[String]) -> Result<Servers> {
        let started = Instant::now();
        let mut last_progress = Instant::now();
        let mut has_warned = false;
        loop {
            match Survey::all(cluster).and_then(|survey| self.advance(&survey)) {
                Ok(Some(members)) => return Ok(members),
                Ok(None) => last_progress = Instant::now(),
                Err(error) if last_progress.elapsed() > STALL_TIMEOUT => {
                    return Err(error.context("the membership change did not complete (it is safe to retry)"));
                }
                Err(_) => {}
            }
            if started.elapsed() > STALL_TIMEOUT / 2 && !has_warned {
                has_warned = true;
                eprintln!("still waiting; run `status` to check the servers' progress");
            }
            std::thread::sleep(POLL);
        }
    }

    /// Takes the next step of the membership change. Returns the new members when it is done, `None` while it is in
    /// progress, and an error if it is blocked.
    fn advance(&self, survey: &Survey) -> Result<Option<Servers>> {
        let Self(id, address) = self;
        let leader = survey.leader().context("there is no leader")?;
        let Latest { index, configuration } = &leader.members;
        let (old, proposed) = configuration.old_and_new();
        let mut new = old.clone();
        new.remove(id);
        new.extend(address.clone().map(|address| (*id, address)));

        // Joint consensus needs a majority of both the old and the new members (§6).
        ensure!(survey.has_majority_of(old), "too few members are reachable and writable to form a majority");
        ensure!(
            survey.has_majority_of(&new),
            "too few of the remaining members are reachable and writable to form a majority"
        );
        ensure!(
            address.is_none() || survey.of(*id).is_some(),
            "S{id} is not responding; run `member remove S{id}` to cancel adding it"
        );

        // Propose the change, unless the leader is already working on it.
        if *proposed != new {
            let other = proposed.keys().find(|other| *other != id && !old.contains_key(other));
            ensure!(
                other.is_none(),
                "another membership change is in progress ({configuration}); wait for it to finish, or remove the \
                 server being added"
            );
            let change = Configuration::CatchingUp { old: old.clone(), new };
            let is_accepted =
                client_connection::end(leader.identity.named_address()).call(access_control::CHANGE, &change);
            ensure!(is_accepted == Ok(true), "S{} did not accept the change", leader.identity.id);
            return Ok(None);
        }
        if leader.figures.log.is_none_or(|log| log.committed < *index) {
            // Send a read, because a new leader commits nothing until it receives a client request.
            Clerk::new(survey.ends())
                .with_patience(ANSWER_TIME)
                .get("")
                .ok()
                .context("the cluster is not responding to client requests")?;
            ensure!(leader.figures.log.is_none(), "{configuration} is not committed");
        }
        Ok(configuration.next().is_none().then_some(new))
    }
}
