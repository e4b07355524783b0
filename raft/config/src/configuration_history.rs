//! Tracks the membership configurations in one server's log.

use serde::{Deserialize, Serialize};

use crate::Configuration;

/// The membership configurations in one server's log, with their indexes, beginning with the configuration in effect at
/// the start of the log.
///
/// Whenever the latest configuration changes, a [`Latest`] event is published to labsim's listeners, so that the
/// program that hosts the server can track the membership.
///
/// ```
/// use raft_config::{Configuration, Configurations};
/// let only = |id: u32| Configuration::Stable([(id, format!("S{id}"))].into());
/// let mut configurations = Configurations::new(0, only(0));
/// configurations.append(1, b"put x 1");
/// configurations.append(2, &only(1).to_command());
/// configurations.append(3, &only(2).to_command());
/// assert_eq!((configurations.at(1), configurations.at(2)), (&only(0), &only(1)));
/// configurations.truncate(3);
/// assert_eq!(configurations.latest(), (2, &only(1)));
/// ```
#[derive(Clone, Debug)]
pub struct Configurations(Vec<(u64, Configuration)>);

/// The last membership configuration in a server's log, with its index.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Latest {
    /// The log index of the configuration's entry, or of the snapshot that holds it. It is 0 for the initial
    /// configuration.
    pub index: u64,
    /// The last configuration in the server's log.
    pub configuration: Configuration,
}

/// The membership configuration in effect at the start of a server's log. If the server has a snapshot, this is the
/// snapshot's configuration. [`Configurations::new`] publishes it so that the tests can check it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Base {
    /// The index of the last entry that the snapshot covers, or 0 if there is no snapshot.
    pub index: u64,
    /// The configuration that is in effect at `index`.
    pub configuration: Configuration,
}

impl Configurations {
    /// Starts tracking the membership configurations of a log that has no entries yet. Pass the snapshot's last index
    /// and configuration, or 0 and [`Configuration::first`] if there is no snapshot.
    pub fn new(index: u64, configuration: Configuration) -> Self {
        labsim::watch::publish(|| Base { index, configuration: configuration.clone() });
        let configurations = Self(vec![(index, configuration)]);
        configurations.publish();
        configurations
    }

    /// Records the configuration in a newly appended log entry. Returns false if `command` is not a configuration.
    pub fn append(&mut self, index: u64, command: &[u8]) -> bool {
        let Some(configuration) = Configuration::from_command(command) else { return false };
        self.0.push((index, configuration));
        self.publish();
        true
    }

    /// Discards the configurations at index `first` and later. Call this after truncating the log at that index.
    pub fn truncate(&mut self, first: u64) {
        if self.latest().0 >= first {
            self.0.truncate(self.slot(first.saturating_sub(1)) + 1);
            self.publish();
        }
    }

    /// Returns the index of the last configuration in the log, and that configuration.
    pub fn latest(&self) -> (u64, &Configuration) {
        let (index, configuration) = &self.0[self.0.len() - 1];
        (*index, configuration)
    }

    /// Returns the configuration in effect at `index`, which is the last one at or before it.
    pub fn at(&self, index: u64) -> &Configuration {
        &self.0[self.slot(index)].1
    }

    /// Returns the configuration in effect [`at`](Self::at) `index`, followed by all later configurations.
    pub fn since(&self, index: u64) -> impl Iterator<Item = &Configuration> {
        self.0[self.slot(index)..].iter().map(|(_, configuration)| configuration)
    }

    /// Returns the position in the vector of the configuration in effect at log index `index`.
    fn slot(&self, index: u64) -> usize {
        self.0.iter().rposition(|(own, _)| *own <= index).unwrap_or(0)
    }

    fn publish(&self) {
        let (index, configuration) = self.latest();
        labsim::watch::publish(|| Latest { index, configuration: configuration.clone() });
    }
}
