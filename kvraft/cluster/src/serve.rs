//! `serve`: one server, until it is stopped or removed. Any way to end it is safe.
//!
//! Beside the methods of raft and kvraft it has three of its own: `cluster.Status`, `cluster.Meet` and `cluster.Change`.
//!
//! Boundary: joins a folder, a port and the service.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use kvraft::KvServer;
use labrpc::{Service, tcp};
use labsim::note;
use raft::ServerId;
use raft_config::{Configuration, Latest};

use crate::identity::{Identity, REPLACE, Stored, open_disk};
use crate::metrics::Metrics;
use crate::removal::{self, Removal};
use crate::shutdown::Shutdown;
use crate::status::Status;
use crate::survey::{self, ANSWER_TIME, Survey};
use crate::tuning::Tuning;
use crate::{exporter, trial};

#[derive(Args)]
#[command(after_help = "A new cluster:  serve --id 0 --cluster A,B,C --dir D
A new member:   serve --join ADDRESS --cluster A,B,C --dir D, and then: member add ADDRESS
Any restart:    serve --dir D")]
pub(crate) struct Serve {
    /// The folder for this server's data
    #[arg(long, value_name = "FOLDER")]
    dir: PathBuf,
    /// Its place in --cluster, from 0 on
    #[arg(long, value_name = "N", conflicts_with = "join")]
    id: Option<u32>,
    /// Its own address, if it is to be added to the running --cluster
    #[arg(long, value_name = "ADDRESS", value_parser = survey::address)]
    join: Option<String>,
    /// Listen here, if the others reach its address through a proxy or NAT
    #[arg(long, value_name = "ADDRESS", value_parser = survey::address)]
    listen: Option<String>,
    /// Serve a page for Prometheus here, at /metrics
    #[arg(long, value_name = "ADDRESS", value_parser = survey::address)]
    metrics: Option<String>,
    /// End when standard input is closed: with the process that started it, however that ends
    #[arg(long)]
    attached: bool,
    #[command(flatten)]
    tuning: Tuning,
}

impl Serve {
    pub(crate) fn run(self, cluster: &[String]) -> Result<()> {
        self.tuning.check()?;
        let shutdown = Shutdown::listen(self.attached)?;
        if let Some(message) = removal::recorded(&self.dir) {
            note!("stop", "{message}");
            return Ok(());
        }
        let (metrics, folder) = (Metrics::collect(), self.dir.display());
        let stored = Stored::open(&self.dir)?;
        let is_orphan = stored.is_none() && self.dir.join("journal").exists() && !open_disk(&self.dir)?.is_empty();
        ensure!(!is_orphan, "{folder} has data, and has lost its identity/journal. {REPLACE}");
        let mut identity = match &stored {
            Some(stored) => self.check(stored.get(), cluster)?,
            None => self.new_identity(cluster)?,
        };
        let address = &self.listen.clone().unwrap_or(identity.address.clone());
        let bind = || tcp::Server::bind(address).with_context(|| format!("cannot listen on {address}"));
        // A wrong address fails before it is stored. While the data is read, callers are refused and do not wait.
        drop(bind()?);
        if let Some(address) = &self.metrics {
            exporter::serve(address, Arc::clone(&metrics))?;
        }
        let disk = open_disk(&self.dir)?;
        if stored.is_none() && self.join.is_some() {
            identity.id = reserve(identity.id, disk.id(), cluster)?;
        }
        let stored = Arc::new(stored.map_or_else(|| Stored::create(&self.dir, identity, disk.id()), Ok)?);
        let identity = stored.get();
        ensure!(identity.tokens[&identity.id] == disk.id(), "{folder} has the journal of another server. {REPLACE}");

        let named = |(id, address)| tcp::end(format!("{}@{address}", identity.name_of(id)));
        let ends: Vec<_> = (0..).zip(&identity.first).map(named).collect();
        let first = Latest { index: 0, configuration: Configuration::first(&ends) };
        let mut met = BTreeSet::from([identity.id]);
        let members = if self.join.is_some() { Survey::all(cluster).ok() } else { None };
        if let Some(peer) =
            introduce(&stored, members.as_ref().map_or(&first.configuration, Survey::configuration), &mut met)?
        {
            bail!(
                "S{peer} runs with another folder than when this server met it. If S{peer} has lost its data, stop it and \
                 start this server again; if the cluster was begun anew, give this server a new folder too"
            );
        }

        let removal = Removal::listen(identity.id);
        let server = KvServer::new(ends, ServerId(identity.id), disk, self.tuning.apply());
        metrics.watch(Arc::clone(server.raft()), first);
        metrics.watch_requests(bind()?.named(identity.name_of(identity.id)).serve(service(&server, &stored, &metrics)));
        shutdown.set_running(tcp::end(address), Arc::clone(&metrics));
        note!("start", "S{} listens on {address}, with its data in {folder}", identity.id);
        let (described, measured) = (Arc::clone(&stored), Arc::clone(&metrics));
        removal.watch(self.dir.clone(), shutdown, move || status(&described, &measured))?;
        loop {
            introduce(&stored, &metrics.members().configuration, &mut met)?;
            std::thread::sleep(Duration::from_millis(500));
        }
    }

    /// The flags of a restart may be left out, and must not say anything else.
    fn check(&self, identity: Identity, cluster: &[String]) -> Result<Identity> {
        let (Identity { id, address, first, .. }, folder) = (&identity, self.dir.display());
        let is_same = match &self.join {
            Some(own) => own == address && *id as usize >= first.len(),
            None => self.id.is_none_or(|own| own == *id) && (cluster.is_empty() || cluster == first),
        };
        let first = first.join(",");
        ensure!(
            is_same,
            "{folder} belongs to S{id} at {address}, of the cluster that began as {first}; give only --dir, or another folder"
        );
        ensure!(self.dir.join("journal").exists(), "{folder} has lost its journal. {REPLACE}");
        Ok(identity)
    }

    fn new_identity(&self, cluster: &[String]) -> Result<Identity> {
        if let Some(address) = self.join.clone() {
            trial::changes_members()?;
            let survey = Survey::all(cluster)?;
            let (id, first) = (survey.next_id()?, survey.answers[0].identity.first.clone());
            let tokens = survey.answers.iter().flat_map(|status| status.identity.tokens.clone()).collect();
            return Ok(Identity { id, address, first, tokens });
        }
        let Some(id) = self.id.filter(|_| !cluster.is_empty()) else {
            bail!("{} has no server yet: give --id and --cluster, or --join; see `serve --help`", self.dir.display());
        };
        let last = cluster.len() - 1;
        let address = cluster.get(id as usize).with_context(|| format!("--id is a place in --cluster: 0 to {last}"))?;
        ensure!(BTreeSet::from_iter(cluster).len() == cluster.len(), "--cluster has an address twice");
        Ok(Identity { id, address: address.clone(), first: cluster.to_vec(), tokens: BTreeMap::new() })
    }
}

fn status(stored: &Stored, metrics: &Metrics) -> Status {
    Status { identity: stored.get(), members: metrics.members(), figures: metrics.figures() }
}

fn service(server: &Arc<KvServer>, stored: &Arc<Stored>, metrics: &Arc<Metrics>) -> Service {
    let (raft, metrics) = (Arc::clone(server.raft()), Arc::clone(metrics));
    let (described, meeting) = (Arc::clone(stored), Arc::clone(stored));
    server
        .service()
        .method("cluster.Status", move |()| {
            serde_json::to_string(&status(&described, &metrics)).expect("its keys are numbers and texts")
        })
        .method("cluster.Meet", move |(id, token, expected): (u32, u32, Option<u32>)| {
            let own = meeting.get();
            let own = own.tokens[&own.id];
            // A caller that expects another token learns of that, and is not remembered.
            (expected.is_some_and(|expected| expected != own) || meeting.meet(id, token)).then_some(own)
        })
        .method("cluster.Change", move |change: Configuration| {
            trial::changes_members().is_ok() && raft.start(change.to_command().into()).is_ok()
        })
}

/// The first number from `least` on that is still free: servers that join at once ask the same member.
fn reserve(least: u32, token: u32, cluster: &[String]) -> Result<u32> {
    let survey = Survey::all(cluster)?;
    let mut members = survey.configuration().members();
    let (_, address) = members
        .find(|(id, _)| survey.of(*id).is_some_and(|status| !status.figures.is_disk_full))
        .context("no member answers")?;
    let (end, mut id) = (tcp::end(address), least);
    while end
        .call::<_, Option<u32>>("cluster.Meet", &(id, token, None::<u32>))
        .ok()
        .context("a member has stopped; try again")?
        .is_none()
    {
        id += 1;
    }
    Ok(id)
}

/// Exchanges tokens with the members that it has not `met` in this life, as far as they answer. Returns one that has
/// another token than before, if there is one.
fn introduce(stored: &Stored, members: &Configuration, met: &mut BTreeSet<u32>) -> Result<Option<u32>> {
    let Identity { id, tokens, .. } = stored.get();
    let (answer_tx, answer_rx) = mpsc::channel();
    for (peer, address) in members.members().filter(|(peer, _)| !met.contains(peer)) {
        let answer_tx = answer_tx.clone();
        tcp::end(address).call_then(
            "meet",
            "cluster.Meet",
            (id, tokens[&id], tokens.get(&peer).copied()),
            move |_, token| {
                let _ = token.map(|token: Option<u32>| answer_tx.send((peer, token)));
            },
        );
    }
    drop(answer_tx);
    while let Ok((peer, token)) = answer_rx.recv_timeout(ANSWER_TIME) {
        let Some(token) = token else {
            bail!(
                "S{peer} knows an S{id} with another folder, whose votes and entries this one lacks. If that folder is lost: {REPLACE}"
            );
        };
        if !stored.meet(peer, token) {
            return Ok(Some(peer));
        }
        met.insert(peer);
    }
    Ok(None)
}
