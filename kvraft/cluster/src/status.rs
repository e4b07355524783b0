//! Defines the status that a server reports, and prints it for the `status` subcommand.
//!
//! The status is sent as JSON so that later releases can add fields.

use std::fmt;

use anyhow::{Result, bail, ensure};
use labrpc::tcp;
use raft_config::{Latest, Servers};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::cluster_id::names;
use crate::discovery::Survey;
use crate::identity_file::Identity;
use crate::say;

#[derive(Serialize, Deserialize)]
pub(crate) struct Status {
    pub(crate) identity: Identity,
    pub(crate) members: Latest,
    pub(crate) figures: Figures,
}

/// The measurements in a server's status. Counts and averages cover the time since the process started.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Figures {
    pub(crate) process: u32,
    pub(crate) term: u64,
    pub(crate) is_leader: bool,
    pub(crate) is_candidate: bool,
    /// The id of the leader that this server is currently following, if any.
    pub(crate) follows: Option<u32>,
    /// The server's log positions, or `None` if its Raft does not publish them.
    pub(crate) log: Option<Log>,
    /// On a leader, each follower's id with the number of entries that it has not acknowledged.
    pub(crate) lag: Vec<(u32, u64)>,
    pub(crate) elections: u64,
    pub(crate) commit_ms: Option<f64>,
    pub(crate) syncs: u64,
    pub(crate) sync_ms: Option<f64>,
    pub(crate) synced_bytes: u64,
    pub(crate) open_requests: u64,
    /// True while the server's disk is full, so that it cannot persist anything.
    pub(crate) is_disk_full: bool,
    /// True while the server waits for free disk space to write a snapshot. Log entries may still fit.
    pub(crate) is_snapshot_waiting: bool,
}

/// Four positions in a server's log, as its status reports them: the snapshot's last index, the last applied index, the
/// commit index and the last index.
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
        // Do not count the status request itself as a waiting request.
        write!(f, ", syncs {}{}, waiting {}", self.syncs, mean(self.sync_ms), self.open_requests.saturating_sub(1))
    }
}

/// Prints a status line for each member, and for any other server that replied. Fails if the cluster cannot commit.
pub(crate) fn show(survey: &Survey, is_json: bool) -> Result<()> {
    let configuration = survey.configuration();
    let answered = survey.answers.iter().map(|status| (status.identity.id, status.identity.address.as_str()));
    for (id, named) in std::collections::BTreeMap::from_iter(answered.chain(configuration.members())) {
        let figures = survey.of(id).map(|status| &status.figures);
        let address = tcp::split(named).1;
        let refusal = survey.refusal(named).filter(|_| figures.is_none());
        let waits_for = survey.of(id).map(|status| status.identity.cluster().waits_for()).unwrap_or_default();
        let role = match figures {
            None => "no answer",
            Some(_) if !waits_for.is_empty() => "waiting",
            Some(figures) if figures.is_leader && is_deposed(survey, figures.term) => "old leader",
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
            say(json!({
                "version": 1, "id": id, "address": address, "role": role, "lag": lag, "figures": figures,
                "refusal": refusal, "waits_for": waits_for,
            }))?;
        } else if !waits_for.is_empty() {
            say(format!("S{id} {address} {role} for {}", names(&waits_for)))?;
        } else {
            let rest: Vec<_> = [
                figures.map(ToString::to_string),
                lag.map(|lag| format!("lag {lag}")),
                refusal.map(|why| format!("({why})")),
            ]
            .into_iter()
            .flatten()
            .collect();
            say(format!("S{id} {address} {role:<9}  {}", rest.join(", ")).trim_end())?;
        }
    }
    if configuration.next().is_some() && !is_json {
        say(format!("a membership change is in progress: {configuration}"))?;
    }
    check_health(survey)
}

/// Returns true if the leader of `term` has been deposed, because a later term has a leader or a majority of the
/// servers have moved to later terms.
fn is_deposed(survey: &Survey, term: u64) -> bool {
    let in_later_terms = || survey.answers.iter().filter(|status| status.figures.term > term);
    let has_later_majority = |voters: &Servers| {
        2 * in_later_terms().filter(|status| voters.contains_key(&status.identity.id)).count() > voters.len()
    };
    in_later_terms().any(|status| status.figures.is_leader || status.figures.follows.is_some())
        || survey.configuration().voters().any(has_later_majority)
}

/// Returns a descriptive error if the statuses show that the cluster is unusable: it has not formed, or it has no
/// leader, an unreachable leader, two leaders in one term, or no working majority.
fn check_health(survey: &Survey) -> Result<()> {
    let configuration = survey.configuration();
    let leaders = survey.answers.iter().filter(|status| status.figures.is_leader);
    let mut leaders: Vec<_> = leaders.map(|status| (status.figures.term, status.identity.id)).collect();
    leaders.sort_unstable();
    if let Some([(term, one), (_, other)]) = leaders.windows(2).find(|pair| pair[0].0 == pair[1].0) {
        bail!("S{one} and S{other} are both leaders in term {term}, which Raft must never allow; stop the clients");
    }

    if let Err(error) = survey.check_not_waiting() {
        match advice(survey).as_str() {
            "" => return Err(error),
            advice => bail!("{error}\nhelp: {advice}"),
        }
    }

    // The followers may be in contact with a leader that this client cannot reach.
    let has_leader = leaders.last().is_some_and(|(term, _)| !is_deposed(survey, *term));
    let followed =
        survey.answers.iter().filter_map(|status| Some((status.figures.term, status.figures.follows?))).max();
    if let Some((term, id)) = followed.filter(|(_, id)| !has_leader && survey.of(*id).is_none()) {
        let address = configuration.address(id).map_or("its address", |named| tcp::split(named).1);
        bail!(
            "the followers report that S{id} is the leader in term {term}, but this client cannot reach it at \
             {address}. Check the server's firewall and the listening address shown in its log"
        );
    }
    if !configuration.voters().all(|voters| survey.has_majority_of(voters)) {
        bail!("too few members are reachable and writable to form a majority; {}", advice(survey));
    }
    ensure!(
        has_leader,
        "there is no leader; an election takes about a second. If the problem persists, check the server logs"
    );
    Ok(())
}

/// Returns advice for the operator about members that reject calls, have a full disk, or do not reply.
fn advice(survey: &Survey) -> String {
    let mut refusing = Vec::new();
    let mut full = Vec::new();
    let mut silent = Vec::new();
    for (id, address) in survey.configuration().members() {
        match survey.of(id) {
            Some(status) if status.figures.is_disk_full => full.push(format!("S{id}")),
            Some(_) => {}
            None if survey.refusal(address).is_some() => refusing.push(format!("S{id}")),
            None => silent.push(format!("S{id}")),
        }
    }
    let advice_for = |names: Vec<String>, before: &str, after: &str| {
        (!names.is_empty()).then(|| format!("{before} {}{after}", names.join(", ")))
    };
    let steps = [
        advice_for(refusing, "the connection to", " was rejected (see the reason above)"),
        advice_for(full, "free up disk space on", ""),
        advice_for(silent, "start", " (if already running, check the network)"),
    ];
    Vec::from_iter(steps.into_iter().flatten()).join("; ")
}
