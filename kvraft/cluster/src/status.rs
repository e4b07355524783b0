//! What a server says of itself, and how `status` shows it.
//!
//! Boundary: data and its text. It travels as JSON, so that a later release can add to it.

use std::fmt;

use anyhow::{Result, ensure};
use labrpc::tcp;
use raft_config::Latest;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::identity::Identity;
use crate::say;
use crate::survey::Survey;

#[derive(Serialize, Deserialize)]
pub(crate) struct Status {
    pub(crate) identity: Identity,
    pub(crate) members: Latest,
    pub(crate) figures: Figures,
}

/// Counts and means are those since the process began.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Figures {
    pub(crate) process: u32,
    pub(crate) term: u64,
    pub(crate) is_leader: bool,
    pub(crate) is_candidate: bool,
    /// None if the Raft does not publish it.
    pub(crate) log: Option<Log>,
    /// For each follower of a leader, how many entries it has not confirmed.
    pub(crate) lag: Vec<(u32, u64)>,
    pub(crate) elections: u64,
    pub(crate) commit_ms: Option<f64>,
    pub(crate) syncs: u64,
    pub(crate) sync_ms: Option<f64>,
    pub(crate) synced_bytes: u64,
    pub(crate) open_requests: u64,
    /// True while the server can make nothing durable.
    pub(crate) is_disk_full: bool,
    /// True while a snapshot does not fit on the disk. Entries may still fit.
    pub(crate) is_snapshot_waiting: bool,
}

/// Indexes.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct Log {
    pub(crate) snapshot: u64,
    pub(crate) applied: u64,
    pub(crate) committed: u64,
    pub(crate) last: u64,
}

impl fmt::Display for Figures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mean = |ms: Option<f64>| ms.map_or(String::new(), |ms| format!(" ({ms:.1} ms)"));
        if self.is_disk_full {
            write!(f, "DISK FULL, ")?;
        } else if self.is_snapshot_waiting {
            write!(f, "NO ROOM FOR A SNAPSHOT, ")?;
        }
        write!(f, "term {}", self.term)?;
        if let Some(Log { committed, last, .. }) = self.log {
            write!(f, ", committed {committed} of {last}{}, elections {}", mean(self.commit_ms), self.elections)?;
        }
        // One request is the question that this answers.
        write!(f, ", syncs {}{}, waiting {}", self.syncs, mean(self.sync_ms), self.open_requests.saturating_sub(1))
    }
}

/// Prints a line for each member, and for each other server that has answered. Fails if they can commit nothing.
pub(crate) fn show(survey: &Survey, is_json: bool) -> Result<()> {
    let configuration = survey.configuration();
    let answered = survey.answers.iter().map(|status| (status.identity.id, status.identity.address.as_str()));
    let members = configuration.members().map(|(id, address)| (id, tcp::split(address).1));
    for (id, address) in std::collections::BTreeMap::from_iter(answered.chain(members)) {
        let figures = survey.of(id).map(|status| &status.figures);
        let role = match figures {
            None => "no answer",
            Some(figures) if figures.is_leader => "leader",
            Some(figures) if figures.is_candidate && configuration.is_member(id) => "candidate",
            Some(_) if configuration.is_voter(id) => "follower",
            Some(_) if configuration.address(id).is_some() => "catching up",
            Some(_) => "no member",
        };
        let lag = survey
            .leader()
            .and_then(|leader| leader.figures.lag.iter().find(|(peer, _)| *peer == id))
            .map(|(_, lag)| lag);
        if is_json {
            say(json!({"version": 1, "id": id, "address": address, "role": role, "lag": lag, "figures": figures}))?;
        } else {
            let rest: Vec<_> =
                figures.map(ToString::to_string).into_iter().chain(lag.map(|lag| format!("lag {lag}"))).collect();
            say(format!("S{id} {address} {role:<9}  {}", rest.join(", ")).trim_end())?;
        }
    }
    if configuration.next().is_some() && !is_json {
        say(format!("a change of members is under way: {configuration}"))?;
    }
    ensure!(
        configuration.voters().all(|voters| survey.has_majority_of(voters)),
        "no majority of the members answers and can write; start more of them"
    );
    ensure!(survey.leader().is_some(), "there is no leader; an election takes about a second");
    Ok(())
}
