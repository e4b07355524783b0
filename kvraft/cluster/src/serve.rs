//! The `serve` subcommand, which runs one server until it is stopped or removed. The process may safely be killed at
//! any time.
//!
//! In addition to the raft and kvraft RPCs, the server provides `cluster.Status`, `cluster.Reserve` and
//! `cluster.Change`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Error, Result, bail, ensure};
use clap::Args;
use kvraft::KvServer;
use labrpc::{CallError, ClientEnd, Service, tcp};
use labsim::note;
use raft::ServerId;
use raft_config::{Configuration, Latest};

use crate::access_control::{CHANGE, RESERVE, ServerGate};
use crate::cluster_id::names;
use crate::discovery::{self, Survey};
use crate::identity_file::{Identity, REPLACE, StoredIdentity, open_disk};
use crate::listen_address::{self, ListenAddress};
use crate::metrics::Metrics;
use crate::removal_detection::{self, Removal};
use crate::shutdown::Shutdown;
use crate::status::Status;
use crate::tuning_flags::Tuning;
use crate::{client_connection, connection_limits, metrics_exporter, raft_feature_probe};

/// How often the server checks whether it is the leader, and whether it has to exit.
const POLL: Duration = Duration::from_millis(100);

#[derive(Args)]
#[command(after_help = "A new cluster:  serve --id 0 --cluster A,B,C --dir D, and likewise for B and C
A new member:   serve --join ADDRESS --cluster A,B,C --dir D, and then: member add ADDRESS
Any restart:    serve --dir D")]
pub(crate) struct Serve {
    /// The folder for this server's data
    #[arg(long, value_name = "FOLDER")]
    dir: PathBuf,
    /// This server's id in a new cluster, which is the position of its address in --cluster, counted from 0
    #[arg(long, value_name = "N", conflicts_with = "join")]
    id: Option<u32>,
    /// Prepare to join the running cluster given by --cluster. ADDRESS is this server's own address
    #[arg(long, value_name = "ADDRESS", value_parser = discovery::address)]
    join: Option<String>,
    /// The address to listen on, if the others reach this server through a proxy or NAT
    #[arg(long, value_name = "ADDRESS", value_parser = discovery::address)]
    listen: Option<String>,
    /// Allow a non-loopback address without --tls. Anyone who can connect can then read data, write data and
    /// impersonate a server
    #[arg(long)]
    insecure: bool,
    /// Serve Prometheus metrics over HTTP on this address, at /metrics
    #[arg(long, value_name = "ADDRESS", value_parser = discovery::address)]
    metrics: Option<String>,
    /// Exit when standard input is closed, so that the server never outlives the process that started it
    #[arg(long)]
    attached: bool,
    #[command(flatten)]
    tuning: Tuning,
}

impl Serve {
    pub(crate) fn run(self, cluster: &[String], has_tls: bool) -> Result<()> {
        self.tuning.check()?;
        let limits = connection_limits::limits();
        let shutdown = Shutdown::listen(self.attached)?;
        if let Some(message) = removal_detection::recorded(&self.dir) {
            note!("stop", "{message}");
            return Ok(());
        }
        let metrics = Metrics::collect();
        let folder = self.dir.display();

        // Determine the server's identity first, so that incorrect flags are rejected before Raft starts.
        let stored = StoredIdentity::open(&self.dir)?;
        let is_orphan = stored.is_none() && self.dir.join("journal").exists() && !open_disk(&self.dir)?.is_empty();
        ensure!(!is_orphan, "{folder} contains data, but its identity/journal file is missing. {REPLACE}");
        let mut identity = match &stored {
            Some(stored) => self.check(stored.get(), cluster)?,
            None => self.new_identity(cluster)?,
        };
        let address = self.listen.as_ref().unwrap_or(&identity.address);
        let address = ListenAddress::check(address, has_tls || self.insecure)?;
        // Test the address now, so that an invalid one is never stored. Then close the port again, so that callers fail
        // fast instead of waiting while the data loads.
        drop(address.bind()?);
        if let Some(address) = &self.metrics {
            metrics_exporter::serve(address, Arc::clone(&metrics))?;
        }

        // A new identity can be saved only once the disk is open, because the disk's id is the server's token.
        let disk = open_disk(&self.dir)?;
        if stored.is_none() && self.join.is_some() {
            identity.id = reserve(identity.id, disk.id(), cluster)?;
        }
        let stored = Arc::new(stored.map_or_else(|| StoredIdentity::create(&self.dir, identity, disk.id()), Ok)?);
        let identity = stored.get();
        ensure!(
            identity.tokens[&identity.id] == disk.id(),
            "{folder} contains the journal of another server. {REPLACE}"
        );

        let gate = Arc::new(ServerGate::new(Arc::clone(&stored), self.tuning.election()));
        // Check whether a peer remembers an earlier folder for this server. This happens before listening, so that a
        // wiped server does not pass its new token to a peer that has not learned the old one.
        if !identity.cluster().is_formed() {
            for Status { identity: other, .. } in discovery::probe(&identity.first).into_iter().flatten() {
                gate.hear_of(other.id, &other.cluster());
            }
            gate.check().map_err(Error::msg)?;
        }

        // Start the service, and restrict Raft's RPCs to peers before accepting any connections.
        client_connection::pin(&identity.cluster());
        let host = client_connection::bare_host().with_gate(Arc::clone(&gate) as _);
        let named = |(id, address)| host.end(format!("{}@{address}", identity.name_of(id)));
        let ends: Vec<_> = (0..).zip(&identity.first).map(named).collect();
        let first = Latest { index: 0, configuration: Configuration::first(&ends) };

        let removal = Removal::listen(identity.id);
        let server = KvServer::new(ends.clone(), ServerId(identity.id), disk, self.tuning.apply());
        metrics.watch(Arc::clone(server.raft()), first);
        gate.set_status(server.raft().status());
        gate.protect(server.raft());
        let port = address.bind()?.named(identity.name_of(identity.id)).on(host.clone()).limited(limits);
        let bound = port.address();
        let own_end = host.end(port.reachable_address().to_string());
        metrics.watch_requests(port.serve(service(&server, &stored, &metrics, &gate)));
        shutdown.set_running(own_end, Arc::clone(&metrics));
        let members = metrics.members().configuration;
        let others = members.members().filter(|(id, _)| *id != identity.id).map(|(_, named)| tcp::split(named).1);
        if let Some(warning) = listen_address::warning(bound, &Vec::from_iter(others)) {
            note!("start", "warning: {warning}");
        }
        note!("start", "S{} is listening on {bound}, with its data in {folder}", identity.id);
        meet_initial_servers(&identity, &ends);
        let status_identity = Arc::clone(&stored);
        let status_metrics = Arc::clone(&metrics);
        let status_gate = Arc::clone(&gate);
        removal.watch(self.dir.clone(), shutdown, move || status(&status_identity, &status_metrics, &status_gate))?;

        // Other threads serve the requests. This one keeps the handshake data current and watches for data loss.
        loop {
            gate.check().map_err(Error::msg)?;
            client_connection::pin(&stored.get().cluster());
            gate.set_status(server.raft().status());
            std::thread::sleep(POLL);
        }
    }

    /// Checks that a restarted server's `--id`, `--join` and `--cluster` flags, if given, match the identity in its
    /// data folder. Also fails if the folder has lost its data.
    fn check(&self, identity: Identity, cluster: &[String]) -> Result<Identity> {
        let Identity { id, address, first, .. } = &identity;
        let folder = self.dir.display();
        let is_same = match &self.join {
            Some(own) => own == address && *id as usize >= first.len(),
            None => self.id.is_none_or(|own| own == *id) && (cluster.is_empty() || cluster == first),
        };
        let first = first.join(",");
        ensure!(
            is_same,
            "{folder} belongs to S{id} at {address}, in the cluster created with --cluster {first}; pass only --dir \
             to restart that server, or choose another folder"
        );
        ensure!(self.dir.join("journal").exists(), "{folder} is missing its journal. {REPLACE}");
        Ok(identity)
    }

    fn new_identity(&self, cluster: &[String]) -> Result<Identity> {
        if let Some(address) = self.join.clone() {
            raft_feature_probe::changes_members()?;
            let survey = Survey::all(cluster)?;
            survey.check_not_waiting()?;
            let id = survey.next_id()?;
            let first = survey.answers[0].identity.first.clone();
            let tokens = survey.answers.iter().flat_map(|status| status.identity.tokens.clone()).collect();
            return Ok(Identity { id, address, first, tokens, waits_for_all: false });
        }
        let Some(id) = self.id.filter(|_| !cluster.is_empty()) else {
            bail!(
                "{} contains no server data yet; to create a server, pass --id and --cluster, or use --join (see \
                 `serve --help`)",
                self.dir.display()
            );
        };
        let last = cluster.len() - 1;
        let address = cluster
            .get(id as usize)
            .with_context(|| format!("--id must be an index into the --cluster list, from 0 to {last}"))?;
        ensure!(BTreeSet::from_iter(cluster).len() == cluster.len(), "--cluster lists the same address twice");
        Ok(Identity {
            id,
            address: address.clone(),
            first: cluster.to_vec(),
            tokens: BTreeMap::new(),
            waits_for_all: true,
        })
    }
}

/// If this server is waiting for other initial servers, connects to those that are running. The handshake exchanges
/// the tokens, so the reply does not matter. Raft's own calls repeat the attempt after every election timeout.
fn meet_initial_servers(identity: &Identity, ends: &[ClientEnd]) {
    let missing = identity.cluster().waits_for();
    if missing.is_empty() {
        return;
    }
    note!("start", "a new cluster forms once all its initial servers have met; waiting for {}", names(&missing));
    for id in missing {
        ends[id as usize].call_then("meet", "cluster.Status", (), |(), _: Result<String, _>| {});
    }
}

fn status(stored: &StoredIdentity, metrics: &Metrics, gate: &ServerGate) -> Status {
    let mut status = Status { identity: stored.get(), members: metrics.members(), figures: metrics.figures() };
    status.figures.follows = gate.follows(status.figures.term);
    status
}

fn service(
    server: &Arc<KvServer>,
    stored: &Arc<StoredIdentity>,
    metrics: &Arc<Metrics>,
    gate: &Arc<ServerGate>,
) -> Service {
    let raft = Arc::clone(server.raft());
    let metrics = Arc::clone(metrics);
    let gate = Arc::clone(gate);
    let status_identity = Arc::clone(stored);
    let reservations = Arc::clone(stored);
    server
        .service()
        .method("cluster.Status", move |()| {
            serde_json::to_string(&status(&status_identity, &metrics, &gate)).expect("its keys are numbers and texts")
        })
        .method(RESERVE, move |(min_id, token): (u32, u32)| reservations.reserve(min_id, token))
        .method(CHANGE, move |change: Configuration| {
            raft_feature_probe::changes_members().is_ok() && raft.start(change.to_command().into()).is_ok()
        })
}

/// Asks a cluster member to reserve the lowest free server id that is at least `min_id` for this joining server.
/// `token` identifies this server's data folder. Servers that join at the same time ask the same member, so they get
/// different ids.
fn reserve(min_id: u32, token: u32, cluster: &[String]) -> Result<u32> {
    let survey = Survey::all(cluster)?;
    let mut members = survey.configuration().members();
    let (id, address) = members
        .find(|(id, _)| survey.of(*id).is_some_and(|status| !status.figures.is_disk_full))
        .context("no member is responding")?;
    let reserved = client_connection::end(address).call(RESERVE, &(min_id, token));
    ensure!(reserved != Err(CallError::Refused), "S{id} refused to reserve an id for this server");
    reserved.ok().flatten().context("a member stopped responding; try again")
}
