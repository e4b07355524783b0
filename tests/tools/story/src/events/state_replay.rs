//! Replays recorded events to rebuild the state of every server and network link at any point of a run.

use std::borrow::Cow;
use std::collections::BTreeMap;

use raft_config::Configuration;
use raft_interface::{Index, PeerProgress, RoleName, ServerId, Term};

use super::decode::{TypedEvent, What};
use grading::model::{Log, quorum};

/// The state of all servers and their network links, after the events that have been replayed so far.
#[derive(Clone, Default, Debug)]
pub struct ClusterState {
    /// The state of each server, or `None` if it is down or has published nothing since it started.
    pub servers: Vec<Option<ServerState>>,
    /// Whether each server is down.
    pub down: Vec<bool>,
    /// The servers whose threads are frozen.
    pub(crate) paused: Vec<ServerId>,
    /// The directed links that are cut, those of clients included.
    pub cut: Vec<(ServerId, ServerId)>,
    /// The number of servers in the initial configuration, or `None` if all servers are members.
    pub(crate) first_members: Option<usize>,
    /// The latest cluster configuration of each server whose log has, or once had, a configuration entry.
    pub(crate) configurations: BTreeMap<ServerId, Configuration>,
    /// True if a server without a view has sent a configuration entry, so that majorities cannot be computed.
    pub(crate) has_hidden_configuration: bool,
}

/// The state of a server since its last start.
#[derive(Clone, PartialEq, Debug)]
pub struct ServerState {
    /// The current term.
    pub term: Term,
    /// The role in that term.
    pub role: RoleName,
    /// The vote in that term.
    pub vote: Option<ServerId>,
    /// The log after the snapshot.
    pub log: Log,
    /// The commit index.
    pub commit: Index,
    /// The last index that was delivered to the service.
    pub applied: Index,
    /// The last log index that the server may have on its disk.
    pub saved: Index,
    /// The term and the vote that the server may have on its disk, if they were recorded.
    pub disk: Option<(Term, Option<ServerId>)>,
    /// A leader's progress for each peer.
    pub progress: Vec<PeerProgress>,
}

impl ServerState {
    fn step(&mut self, event: &What<'_>) {
        match *event {
            What::Term { term, .. } => (self.term, self.vote) = (term, None),
            What::Role { role, .. } => self.role = role,
            What::Vote { candidate, .. } => self.vote = candidate,
            What::Snapshot(base) => self.log.compact(base),
            What::Truncate(ref indexes) => drop(self.log.truncate(indexes.start)),
            What::Append { from, ref entries } => {
                self.log.truncate(from);
                self.log.extend(entries);
            }
            What::Commit { index, .. } => self.commit = index,
            What::Applied { index, .. } => self.applied = index,
            What::Saved { index, disk } => (self.saved, self.disk) = (index, disk),
            What::Progress(ref progress) => self.progress.clone_from(progress),
            _ => {}
        }
    }
}

impl ClusterState {
    /// Creates the state of a cluster with this number of servers, before any event.
    pub fn new(servers: usize) -> Self {
        Self { servers: vec![None; servers], down: vec![false; servers], ..Self::default() }
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = ServerId> + use<> {
        (0..).map(ServerId).take(self.servers.len())
    }

    pub(crate) fn is_server(&self, node: ServerId) -> bool {
        (node.0 as usize) < self.servers.len()
    }

    /// Returns the state of a server, or `None` if it is down or has published nothing since it started.
    pub fn server(&self, server: ServerId) -> Option<&ServerState> {
        self.servers.get(server.0 as usize)?.as_ref()
    }

    /// Returns the id and the state of each server that is up and has published its state.
    pub(crate) fn states(&self) -> impl Iterator<Item = (ServerId, &ServerState)> {
        self.ids().filter_map(|server| Some((server, self.server(server)?)))
    }

    pub(crate) fn is_down(&self, server: ServerId) -> bool {
        self.down.get(server.0 as usize) == Some(&true)
    }

    pub(crate) fn cut_links(&self) -> Vec<(ServerId, ServerId)> {
        self.cut.iter().copied().filter(|(from, to)| self.is_server(*from) && self.is_server(*to)).collect()
    }

    /// Like [`configuration`](Self::configuration), but returns `None` if the record may hide a later one.
    pub(crate) fn known_configuration(&self, server: ServerId) -> Option<Configuration> {
        (!self.has_hidden_configuration).then(|| self.configuration(server).into_owned())
    }

    /// Returns true if replaying `event` may change the result of [`known_configuration`](Self::known_configuration).
    pub(crate) fn affects_majorities(event: &TypedEvent<'_>) -> bool {
        match event.what {
            What::Boot(_) | What::State(_) | What::Crash | What::Restart => true,
            What::Membership { .. } | What::Members { .. } => true,
            What::Send(_) => event.sends_configuration(),
            _ => false,
        }
    }

    /// Returns the cluster configuration in which a server has to count its majorities.
    pub(crate) fn configuration(&self, server: ServerId) -> Cow<'_, Configuration> {
        let first = || Configuration::Stable(quorum::servers_of(0..self.first_members.unwrap_or(self.servers.len())));
        self.configurations.get(&server).map_or_else(|| Cow::Owned(first()), Cow::Borrowed)
    }

    /// The other servers to which a server has links in both directions.
    pub(crate) fn joined_to(&self, server: ServerId) -> Vec<ServerId> {
        let is_joined = |peer: &ServerId| !self.cut.contains(&(server, *peer)) && !self.cut.contains(&(*peer, server));
        self.ids().filter(|peer| *peer != server && is_joined(peer)).collect()
    }

    /// Returns the running servers that are known to be unable to reach a majority of their configuration.
    pub(crate) fn isolated(&self) -> Vec<ServerId> {
        let reaches_majority = |server: ServerId| {
            let joined = self.joined_to(server);
            let is_reached = |peer| peer == server || joined.contains(&peer) && !self.is_down(peer);
            self.known_configuration(server).is_none_or(|known| quorum::by_majority(&known, is_reached))
        };
        self.ids().filter(|server| !self.is_down(*server) && !reaches_majority(*server)).collect()
    }

    /// Splits the servers into connected groups. Each server joins the first group in which it reaches all others.
    pub(crate) fn groups(&self) -> Vec<Vec<ServerId>> {
        let mut groups: Vec<Vec<ServerId>> = Vec::new();
        for server in self.ids() {
            let joined = self.joined_to(server);
            match groups.iter_mut().find(|group| group.iter().all(|peer| joined.contains(peer))) {
                Some(group) => group.push(server),
                None => groups.push(vec![server]),
            }
        }
        groups
    }

    /// Updates the cluster's state with the next recorded event.
    pub fn replay(&mut self, event: &labsim::record::Event) {
        self.step(&TypedEvent::decode(event));
    }

    /// Like [`replay`](Self::replay), for an event that is already decoded.
    pub(crate) fn step(&mut self, event: &TypedEvent<'_>) {
        if let What::Link { from, to, is_cut, .. } = event.what {
            self.cut.retain(|link| *link != (from, to));
            self.cut.extend(is_cut.then_some((from, to)));
        }
        let Some(server) = event.node.filter(|node| self.is_server(*node)) else { return };
        if matches!(event.what, What::Pause | What::Resume | What::Crash) {
            self.paused.retain(|paused| *paused != server);
            self.paused.extend(matches!(event.what, What::Pause).then_some(server));
        }
        let (state, is_down) = (&mut self.servers[server.0 as usize], &mut self.down[server.0 as usize]);
        match &event.what {
            What::Crash => (*state, *is_down) = (None, true),
            What::Restart => *is_down = false,
            What::Membership { first_members } => self.first_members = *first_members,
            What::Send(_) => self.has_hidden_configuration |= state.is_none() && event.sends_configuration(),
            What::Boot(whole) => {
                // The server has read this state from its disk.
                *state = Some(ServerState { disk: Some((whole.state.term, whole.state.vote)), ..whole.state.clone() });
                self.first_members = whole.first_members;
            }
            // Periodic `state` events also include crashed servers, whose old state must be ignored.
            What::State(whole) if !*is_down => {
                let saved = whole.saved.or(state.as_ref().map(|known| known.saved)).unwrap_or(whole.state.saved);
                let disk = whole.state.disk.or(state.as_ref().and_then(|known| known.disk));
                *state = Some(ServerState { saved, disk, ..whole.state.clone() });
            }
            What::Members { configuration: Some(configuration), .. } => {
                self.configurations.insert(server, configuration.clone());
            }
            change => state.iter_mut().for_each(|state| state.step(change)),
        }
    }
}
