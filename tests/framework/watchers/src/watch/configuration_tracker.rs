//! Tracks which membership configuration each server uses (§6).
//!
//! A view contains only digests of the log entries. Configurations are therefore decoded from submitted commands and
//! from entries sent over the network, and are then recognized in each log by their digests.
//!
//! `membership.rs` checks that the configuration changes are valid.

use std::collections::BTreeMap;
use std::sync::Arc;

use raft_config::Configuration;
use raft_interface::{Entry, Index, ServerId, Shown};

use super::ClusterModel;
use super::server_map::ServerMap;
use crate::model::quorum::{self, majority_of, servers_of};
use testbed::check::Rule;

/// A membership configuration with the index of its log entry, which is 0 for the initial configuration.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ActiveConfiguration {
    pub index: Index,
    pub(crate) configuration: Arc<Configuration>,
}

#[derive(Debug)]
pub(super) struct Members {
    first: ActiveConfiguration,
    by_digest: BTreeMap<u64, Arc<Configuration>>,
    /// For each server, its configuration before and after its latest state change.
    of: ServerMap<[ActiveConfiguration; 2]>,
}

impl Members {
    /// Starts with an initial configuration of `count` servers.
    pub(super) fn new(count: usize) -> Self {
        let first =
            ActiveConfiguration { index: 0, configuration: Arc::new(Configuration::Stable(servers_of(0..count))) };
        Self { first, by_digest: BTreeMap::new(), of: ServerMap::default() }
    }

    pub(super) fn first_count(&self) -> usize {
        self.first.configuration.members().count()
    }
}

impl Default for Members {
    fn default() -> Self {
        Self::new(0)
    }
}

impl ActiveConfiguration {
    pub(super) fn is_voter(&self, server: ServerId) -> bool {
        self.configuration.is_voter(server.0)
    }

    /// Calls `quorum::by_majority` with this configuration.
    pub(super) fn by_majority<T: Ord + Default>(&self, value: impl Fn(ServerId) -> T) -> T {
        quorum::by_majority(&self.configuration, value)
    }
}

impl ClusterModel {
    /// If `command` is a membership change, remembers its configuration under the command's hash, because published
    /// logs show only hashes. It also remembers the configurations that follow in that change (joint and final),
    /// because a leader uses them before it sends them.
    #[inline]
    pub(super) fn read_command(&mut self, command: &[u8]) {
        if let Some(read) = Configuration::from_command(command) {
            self.note_configuration(read);
        }
    }

    #[cold]
    fn note_configuration(&mut self, read: Configuration) {
        if read.members().any(|(id, _)| id as usize >= self.count()) {
            return;
        }
        let before = self.members.by_digest.len();
        for step in std::iter::successors(Some(read), Configuration::next) {
            let digest = Shown::of(&Entry { term: 0, command: step.to_command().into() }).digest;
            self.members.by_digest.entry(digest).or_insert_with(|| Arc::new(step));
        }
        if self.members.by_digest.len() > before {
            (0..).take(self.count()).for_each(|server| self.find_configuration(ServerId(server)));
        }
    }

    /// Updates which configuration a server uses, after its log may have changed.
    pub(super) fn find_configuration(&mut self, server: ServerId) {
        if self.has_changes() {
            let latest = self.configurations(server).next().expect("there is a first one");
            self.members.of.insert(server, [self.in_force(server).clone(), latest]);
        }
    }

    /// Returns true once any membership change was offered to a server or sent in an entry.
    pub(super) fn has_changes(&self) -> bool {
        !self.members.by_digest.is_empty()
    }

    /// Returns the membership configurations in a server's log and snapshot, newest first, ending with the cluster's
    /// initial one.
    pub(super) fn configurations(&self, server: ServerId) -> impl Iterator<Item = ActiveConfiguration> {
        let log = &self.server(server).log;
        let at = move |index: Index| {
            let entry = log.at(index).or_else(|| self.commits.get(usize::try_from(index - 1).ok()?)?.entry)?;
            Some(ActiveConfiguration { index, configuration: Arc::clone(self.members.by_digest.get(&entry.digest)?) })
        };
        let last = if self.has_changes() { log.last().index } else { 0 };
        (1..=last).rev().filter_map(at).chain([self.members.first.clone()])
    }

    /// Returns the configuration that a server must use, which is the latest one in its log.
    pub(super) fn in_force(&self, server: ServerId) -> &ActiveConfiguration {
        self.members.of.get(server).map_or(&self.members.first, |[_, now]| now)
    }

    /// Returns the configuration that a server used before its latest state change.
    pub(super) fn in_force_before(&self, server: ServerId) -> &ActiveConfiguration {
        self.members.of.get(server).map_or(&self.members.first, |[before, _]| before)
    }

    /// Returns the rule to cite, with an explanation, when a server acts on a membership configuration that is not its
    /// latest.
    pub(super) fn other_configuration(&self, server: ServerId) -> (Rule, String) {
        let ActiveConfiguration { index, configuration } = self.in_force(server);
        if (1..=self.server(server).log.base.index).contains(index) {
            (Rule::Membership7, format!("the configuration in its snapshot is {configuration}"))
        } else {
            (Rule::Membership1, format!("the latest configuration in its log is {configuration}"))
        }
    }

    /// Explains why server `me` has acted without a majority, if the cause is a membership bug (§6), such as counting a
    /// non-voter. `own` is its configuration, and `agree` is true for the servers that it has counted. Returns the
    /// broken rule and an explanation, or `None` if no such bug fits.
    pub(super) fn miscount(
        &self,
        me: ServerId,
        own: &ActiveConfiguration,
        agree: impl Fn(ServerId) -> bool,
    ) -> Option<(Rule, String)> {
        let configuration = &*own.configuration;
        let count = configuration.members().filter(|(id, _)| agree(ServerId(*id))).count();
        let all = || self.members.by_digest.values().chain([&self.members.first.configuration]);
        let would_do = |other: &Arc<Configuration>| quorum::by_majority(other, &agree);
        let (rule, why) = match configuration {
            Configuration::Joint { .. } => (Rule::Membership3, format!("{configuration} needs a majority of each set")),
            Configuration::CatchingUp { old, .. } if count >= majority_of(old.len()) => {
                (Rule::Membership2, format!("only the old servers count in {configuration}"))
            }
            Configuration::Stable(servers) if !own.is_voter(me) && count + 1 >= majority_of(servers.len()) => {
                (Rule::Membership5, format!("{me} is not in {configuration}, so it does not count"))
            }
            _ if all().any(would_do) => self.other_configuration(me),
            _ => return None,
        };
        let names: Vec<String> = self.servers().filter(|(id, _)| agree(*id)).map(|(id, _)| id.to_string()).collect();
        Some((rule, format!("with {}; {why}", names.join(", "))))
    }
}
