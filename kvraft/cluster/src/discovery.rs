//! Discovers a cluster by requesting the status of the given servers, and then of any members that they report.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use labrpc::ClientEnd;
use labrpc::tcp::{self, ConnectionError};
use raft_config::{Configuration, Servers};

use crate::client_connection;
use crate::cluster_id::ClusterId;
use crate::status::Status;

/// How long a status request waits for an unresponsive server.
pub(crate) const ANSWER_TIME: Duration = Duration::from_secs(1);
/// How long a client keeps waiting for the other members listed in `--cluster` after it has found the leader. It needs
/// their statuses to check that they belong to the same cluster. An unresponsive member delays each command by this
/// long.
const MEMBER_TIME: Duration = Duration::from_millis(300);
/// The default port of the first server that the `up` subcommand starts.
pub(crate) const PORT: u16 = 7400;
/// The number of consecutive ports that `up` reserves for servers. They are followed by an equal number of metrics
/// ports.
pub(crate) const PORTS: u16 = 10;

/// Parses a command-line address, which must have the form `HOST:PORT`.
pub(crate) fn address(text: &str) -> Result<String, String> {
    let (host, port) = text.trim().rsplit_once(':').unwrap_or_default();
    let is_host = !host.is_empty() && host.chars().all(|char| char.is_ascii_alphanumeric() || ".-_:[]%".contains(char));
    match port.parse::<u16>() {
        Ok(port @ 1..) if is_host => Ok(format!("{host}:{port}")),
        _ => Err("expected HOST:PORT, such as 127.0.0.1:7400".to_owned()),
    }
}

/// The error for a status query that timed out without a reply or a refusal from any server.
#[derive(Debug)]
pub(crate) struct NoReplyError(String);

impl std::fmt::Display for NoReplyError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "no answer from {} (stopped, busy or unreachable); try again, or list more servers in --cluster",
            self.0
        )
    }
}

/// The statuses collected from the servers of one cluster. It holds at least one status.
pub(crate) struct Survey {
    pub(crate) answers: Vec<Status>,
    /// An explanation for each server that rejected this client or belongs to another cluster, keyed by address.
    /// Servers that did not respond are not listed.
    refusals: BTreeMap<String, String>,
}

/// The result of asking one address for its status. The error holds the reason for a refusal, or `None` if nothing
/// replied.
type Reply = Result<Status, Option<String>>;

fn ask(end: ClientEnd, replies: &mpsc::Sender<(String, Reply)>) {
    let replies = replies.clone();
    end.clone().call_then("status", "cluster.Status", (), move |(), text: Result<String, _>| {
        let reply = match (text, end.last_error()) {
            (Ok(text), _) => {
                serde_json::from_str(&text).map_err(|_| Some("its status reply could not be parsed".to_owned()))
            }
            (Err(_), Some(ConnectionError::Refused(why))) => Err(Some(why)),
            (Err(_), _) => Err(None),
        };
        let _ = replies.send((end.address(), reply));
    });
}

/// Requests the status of only the given addresses, regardless of which cluster they belong to. Returns the replies
/// that arrive in time.
pub(crate) fn probe(addresses: &[String]) -> Vec<Reply> {
    let (reply_tx, reply_rx) = mpsc::channel();
    addresses.iter().for_each(|address| ask(client_connection::bare_host().end(address), &reply_tx));
    addresses.iter().map_while(|_| reply_rx.recv_timeout(ANSWER_TIME).ok()).map(|(_, reply)| reply).collect()
}

impl Survey {
    /// Collects the status of every server in the cluster. If `addresses` is empty, looks for a local cluster started
    /// by `up`.
    pub(crate) fn all(addresses: &[String]) -> Result<Self> {
        Self::until(addresses, |_| false)
    }

    /// Requests the status of the servers at `addresses` and of the members that they report, stopping once a status
    /// satisfies `is_enough`.
    ///
    /// The first query in a process also waits for all of `addresses`. It fails if they belong to different clusters,
    /// and otherwise pins the process to their cluster.
    pub(crate) fn until(addresses: &[String], is_enough: impl Fn(&Status) -> bool) -> Result<Self> {
        let local = || (PORT..PORT + PORTS).map(|port| format!("127.0.0.1:{port}")).collect();
        let named: Vec<String> = if addresses.is_empty() { local() } else { addresses.to_vec() };
        let pinned = client_connection::pinned().filter(ClusterId::is_formed);
        let (replies, is_complete) = collect(&named, pinned.is_none(), is_enough);
        let survey = Self::of_one_cluster(replies, &named, pinned)?;
        if survey.answers.is_empty() {
            if let Some((address, why)) = survey.refusals.first_key_value() {
                bail!("cannot call {address}: {why}");
            }
            let at = if addresses.is_empty() { format!("127.0.0.1:{PORT}") } else { addresses.join(",") };
            ensure!(is_complete, NoReplyError(at));
            bail!(
                "no server is responding at {at}; start a cluster with `up`, or specify an existing one with --cluster"
            );
        }
        survey.answers.iter().for_each(|status| client_connection::pin(&status.identity.cluster()));
        Ok(survey)
    }

    /// Builds a `Survey` from the `replies` that belong to one cluster, and records servers from other clusters as
    /// refusals. It uses the `pinned` cluster if there is one, and otherwise the cluster at the user-supplied addresses
    /// in `named`.
    fn of_one_cluster(replies: Vec<(String, Reply)>, named: &[String], pinned: Option<ClusterId>) -> Result<Self> {
        let mut survey = Self { answers: Vec::new(), refusals: BTreeMap::new() };
        let mut found = Vec::new();
        for (address, reply) in replies {
            match reply {
                Ok(status) => found.push((status.identity.cluster(), address, status)),
                Err(why) => survey.refusals.extend(why.map(|why| (address, why))),
            }
        }
        // The first reply may select the cluster, so put servers whose cluster has not formed last. Their folders
        // may have been wiped, and they must not prevent clients from using the other servers.
        found.sort_by_key(|(cluster, address, _)| (!cluster.is_formed(), !named.contains(address)));
        let is_pinned = pinned.is_some();
        let mut chosen = pinned;
        for (cluster, address, status) in found {
            let chosen = chosen.get_or_insert_with(|| cluster.clone());
            if let Some(why) = chosen.difference(&cluster) {
                if !is_pinned && named.contains(&address) && (cluster.is_formed() || cluster.first != chosen.first) {
                    bail!(
                        "{} and {address} belong to different clusters: {why}. List only one cluster's servers in \
                         --cluster; see kvraft/cluster/docs/identity.md for how to resolve the conflict",
                        survey.answers[0].identity.address
                    );
                }
                survey
                    .refusals
                    .insert(address, format!("this server and the others belong to different clusters: {why}"));
            } else if survey.answers.iter().all(|known| known.identity.address != status.identity.address) {
                // A server may be queried both by address and by name, so only its first reply is kept.
                chosen.learn(&cluster);
                survey.answers.push(status);
            }
        }
        Ok(survey)
    }

    /// Returns the reason, if known, why the member at `address` has no status. The server at that address either
    /// rejected this client or is not the expected member.
    pub(crate) fn refusal(&self, address: &str) -> Option<&str> {
        [tcp::split(address).1, address].iter().find_map(|address| self.refusals.get(*address)).map(String::as_str)
    }

    /// Returns true once enough of the cluster's initial servers have connected to each other to elect a leader.
    pub(crate) fn is_formed(&self) -> bool {
        self.answers.iter().any(|status| status.figures.is_leader || status.identity.cluster().is_formed())
    }

    /// Fails if the servers are still waiting for each other to form a new cluster. The error names the missing ones.
    pub(crate) fn check_not_waiting(&self) -> Result<()> {
        let awaited = BTreeSet::from_iter(self.answers.iter().flat_map(|status| status.identity.cluster().waits_for()));
        if awaited.is_empty() || self.is_formed() {
            return Ok(());
        }
        let first = &self.answers[0].identity.first;
        let absent = awaited.into_iter().filter(|id| self.of(*id).is_none());
        let absent = Vec::from_iter(absent.map(|id| format!("S{id} ({})", first[id as usize])));
        ensure!(
            !absent.is_empty(),
            "the cluster has not formed yet: its initial servers are running, but have not all met. If the problem \
             persists, check the server logs"
        );
        bail!(
            "the cluster has not formed yet: it is waiting for {}, because all initial servers must meet once. If this \
             cluster has run before, check that the servers have their original data folders; see \
             kvraft/cluster/docs/identity.md",
            absent.join(", ")
        )
    }

    pub(crate) fn of(&self, id: u32) -> Option<&Status> {
        self.answers.iter().find(|status| status.identity.id == id)
    }

    /// Returns true if a majority of `servers` replied and can write to their disks.
    pub(crate) fn has_majority_of(&self, servers: &Servers) -> bool {
        2 * servers.keys().filter(|id| self.of(**id).is_some_and(|status| !status.figures.is_disk_full)).count()
            > servers.len()
    }

    /// Returns the status of the leader with the highest term.
    pub(crate) fn leader(&self) -> Option<&Status> {
        self.answers.iter().filter(|status| status.figures.is_leader).max_by_key(|status| status.figures.term)
    }

    /// Returns the cluster's configuration (its members) as reported by the leader. If there is no leader, returns the
    /// newest configuration that any server reported.
    pub(crate) fn configuration(&self) -> &Configuration {
        let newest = self.answers.iter().max_by_key(|status| status.members.index);
        &self.leader().or(newest).expect("there is an answer").members.configuration
    }

    /// Returns a server id that has never been used in this cluster.
    pub(crate) fn next_id(&self) -> Result<u32> {
        let configuration = self.configuration();
        let has_majority = configuration.voters().all(|voters| self.has_majority_of(voters));
        ensure!(
            has_majority,
            "too few members are reachable and writable to form a majority; start more of them first"
        );
        let met = self.answers.iter().flat_map(|status| status.identity.tokens.keys().copied());
        let used = met.chain(configuration.members().map(|(id, _)| id));
        Ok(used.map(|id| id + 1).fold(self.answers[0].identity.first.len() as u32, u32::max))
    }

    /// Returns an RPC endpoint for each member, with the leader first.
    pub(crate) fn ends(&self) -> Vec<ClientEnd> {
        let mut members: Vec<_> = self.configuration().members().collect();
        members.sort_by_key(|(id, _)| self.leader().is_none_or(|leader| leader.identity.id != *id));
        members.into_iter().map(|(_, address)| client_connection::end(address)).collect()
    }
}

/// Requests the status of the `named` addresses and of the members that they report, until a status satisfies
/// `is_enough`. If `waits_for_named` is true, it then keeps waiting for the remaining `named` addresses. Returns the
/// replies, and whether every request completed.
fn collect(
    named: &[String],
    waits_for_named: bool,
    is_enough: impl Fn(&Status) -> bool,
) -> (Vec<(String, Reply)>, bool) {
    let (reply_tx, reply_rx) = mpsc::channel();
    let mut to_ask = named.to_vec();
    let mut asked = BTreeSet::new();
    let mut replies = Vec::<(String, Reply)>::new();
    // Once a status satisfies `is_enough`, this holds the member addresses that it lists and its arrival time.
    let mut enough: Option<(Vec<String>, Instant)> = None;
    loop {
        for address in to_ask.drain(..) {
            let is_new = asked.insert(address.clone());
            if is_new {
                ask(client_connection::end(address), &reply_tx);
            }
        }

        // Once a status has satisfied `is_enough`, only outstanding `named` addresses are worth waiting for.
        let timeout = match &enough {
            _ if replies.len() == asked.len() => return (replies, true),
            None => ANSWER_TIME,
            Some((members, since)) => {
                let awaited =
                    named.iter().filter(|address| waits_for_named && replies.iter().all(|(from, _)| from != *address));
                let time =
                    awaited.map(|address| if members.contains(address) { MEMBER_TIME } else { ANSWER_TIME }).max();
                let Some(time) = time else { return (replies, false) };
                time.saturating_sub(since.elapsed())
            }
        };
        let Ok((address, reply)) = reply_rx.recv_timeout(timeout) else { return (replies, false) };
        if let (Ok(status), None) = (&reply, &enough) {
            to_ask.extend(status.members.configuration.members().map(|(_, address)| address.to_owned()));
            if is_enough(status) {
                enough =
                    Some((to_ask.drain(..).map(|member| tcp::split(&member).1.to_owned()).collect(), Instant::now()));
            }
        }
        replies.push((address, reply));
    }
}
