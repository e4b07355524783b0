//! Finds a cluster: asks the servers that were named, and then the members that those know.
//!
//! Boundary: one moment's answers. Changes nothing.

use std::collections::BTreeSet;
use std::sync::mpsc;
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use labrpc::{ClientEnd, tcp};
use raft_config::{Configuration, Servers};

use crate::status::Status;

/// How long a question waits for a server that hangs.
pub(crate) const ANSWER_TIME: Duration = Duration::from_secs(1);
/// The first port of `up`, unless it is given another.
pub(crate) const PORT: u16 = 7400;
/// How many ports `up` uses for servers. As many for their metrics follow.
pub(crate) const PORTS: u16 = 10;

/// Checks the form of an address in a flag.
pub(crate) fn address(text: &str) -> Result<String, String> {
    let (host, port) = text.trim().rsplit_once(':').unwrap_or_default();
    let is_host = !host.is_empty() && host.chars().all(|char| char.is_ascii_alphanumeric() || ".-_:[]%".contains(char));
    match port.parse::<u16>() {
        Ok(port @ 1..) if is_host => Ok(format!("{host}:{port}")),
        _ => Err("an address is HOST:PORT, such as 127.0.0.1:7400".to_owned()),
    }
}

/// The error if servers at these addresses neither answer nor refuse.
#[derive(Debug)]
pub(crate) struct Silent(String);

impl std::fmt::Display for Silent {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "no answer from {}: stopped, busy or cut off; try again, or name more servers in --cluster", self.0)
    }
}

/// The answers of at least one server, all of the same cluster.
pub(crate) struct Survey {
    pub(crate) answers: Vec<Status>,
}

impl Survey {
    /// Asks all. Without addresses, it looks for a cluster of `up`.
    pub(crate) fn all(addresses: &[String]) -> Result<Self> {
        Self::until(addresses, |_| false)
    }

    /// Asks until an answer is enough.
    pub(crate) fn until(addresses: &[String], is_enough: impl Fn(&Status) -> bool) -> Result<Self> {
        let local = || (PORT..PORT + PORTS).map(|port| format!("127.0.0.1:{port}")).collect();
        let mut due: Vec<String> = if addresses.is_empty() { local() } else { addresses.to_vec() };
        let (answer_tx, answer_rx) = mpsc::channel::<Option<Status>>();
        let (mut asked, mut done, mut answers) = (BTreeSet::new(), 0, Vec::<Status>::new());
        loop {
            for address in due.drain(..).filter(|address| asked.insert(address.clone())) {
                let answer_tx = answer_tx.clone();
                tcp::end(address).call_then("status", "cluster.Status", (), move |(), text| {
                    let _ = answer_tx.send(text.ok().and_then(|text: String| serde_json::from_str(&text).ok()));
                });
            }
            if done == asked.len() || answers.last().is_some_and(&is_enough) {
                break;
            }
            let Ok(answer) = answer_rx.recv_timeout(ANSWER_TIME) else { break };
            done += 1;
            due.extend(
                answer
                    .iter()
                    .flat_map(|status| status.members.configuration.members())
                    .map(|(_, address)| address.to_owned()),
            );
            // Each may be asked twice: by its port, and by its name.
            let is_new = |new: &Status| answers.iter().all(|known| known.identity.address != new.identity.address);
            answers.extend(answer.filter(is_new));
        }
        let Some(Status { identity: one, .. }) = answers.first() else {
            let at = if addresses.is_empty() { format!("127.0.0.1:{PORT}") } else { addresses.join(",") };
            ensure!(done == asked.len(), Silent(at));
            bail!("no server answers at {at}; start a cluster with `up`, or name yours with --cluster");
        };
        if let Some(other) = answers.iter().find(|other| other.identity.first != one.first) {
            bail!(
                "{} and {} are of different clusters: they began with other lists in --cluster",
                one.address,
                other.identity.address
            );
        }
        Ok(Self { answers })
    }

    pub(crate) fn of(&self, id: u32) -> Option<&Status> {
        self.answers.iter().find(|status| status.identity.id == id)
    }

    /// True if most of these answer, and can write.
    pub(crate) fn has_majority_of(&self, servers: &Servers) -> bool {
        2 * servers.keys().filter(|id| self.of(**id).is_some_and(|status| !status.figures.is_disk_full)).count()
            > servers.len()
    }

    /// That of the highest term.
    pub(crate) fn leader(&self) -> Option<&Status> {
        self.answers.iter().filter(|status| status.figures.is_leader).max_by_key(|status| status.figures.term)
    }

    /// The leader's, or else the newest.
    pub(crate) fn configuration(&self) -> &Configuration {
        let newest = self.answers.iter().max_by_key(|status| status.members.index);
        &self.leader().or(newest).expect("there is an answer").members.configuration
    }

    /// A number that no server of this cluster has had.
    pub(crate) fn next_id(&self) -> Result<u32> {
        let configuration = self.configuration();
        let has_majority = configuration.voters().all(|voters| self.has_majority_of(voters));
        ensure!(has_majority, "no majority of the members answers and can write; start more of them first");
        let met = self.answers.iter().flat_map(|status| status.identity.tokens.keys().copied());
        let used = met.chain(configuration.members().map(|(id, _)| id));
        Ok(used.map(|id| id + 1).fold(self.answers[0].identity.first.len() as u32, u32::max))
    }

    /// An end for each member, the leader's first.
    pub(crate) fn ends(&self) -> Vec<ClientEnd> {
        let mut members: Vec<_> = self.configuration().members().collect();
        members.sort_by_key(|(id, _)| self.leader().is_none_or(|leader| leader.identity.id != *id));
        members.into_iter().map(|(_, address)| tcp::end(address)).collect()
    }
}
