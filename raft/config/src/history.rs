//! The configurations in one server's log.

use serde::{Deserialize, Serialize};

use crate::Configuration;

/// The configuration as of a log's beginning, and those among its entries. Whenever the last one changes, this
/// publishes it as a [`Latest`]: so the program around a Raft knows the members.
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

/// The last configuration in a server's log.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Latest {
    /// The index of its entry, or of the snapshot that has it; 0 for the first one.
    pub index: u64,
    /// The configuration.
    pub configuration: Configuration,
}

/// The configuration with which a server's log begins. [`Configurations::new`] publishes it, so that the tests can check
/// the configuration of a snapshot.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Base {
    /// The last index of the snapshot; 0 if there is none.
    pub index: u64,
    /// The configuration as of that index.
    pub configuration: Configuration,
}

impl Configurations {
    /// For a log without entries: 0 and [`Configuration::first`], or the last index and the configuration of a
    /// snapshot.
    pub fn new(index: u64, configuration: Configuration) -> Self {
        labsim::watch::publish(|| Base { index, configuration: configuration.clone() });
        let configurations = Self(vec![(index, configuration)]);
        configurations.publish();
        configurations
    }

    /// The log has a new last entry. Returns whether its command is a configuration.
    pub fn append(&mut self, index: u64, command: &[u8]) -> bool {
        let Some(configuration) = Configuration::from_command(command) else { return false };
        self.0.push((index, configuration));
        self.publish();
        true
    }

    /// The log has lost its entries from `first` on.
    pub fn truncate(&mut self, first: u64) {
        if self.latest().0 >= first {
            self.0.truncate(self.slot(first.saturating_sub(1)) + 1);
            self.publish();
        }
    }

    /// The last one, with its index.
    pub fn latest(&self) -> (u64, &Configuration) {
        let (index, configuration) = &self.0[self.0.len() - 1];
        (*index, configuration)
    }

    /// The last one up to that index.
    pub fn at(&self, index: u64) -> &Configuration {
        &self.0[self.slot(index)].1
    }

    /// The one [`at`](Self::at) that index, and all later ones.
    pub fn since(&self, index: u64) -> impl Iterator<Item = &Configuration> {
        self.0[self.slot(index)..].iter().map(|(_, configuration)| configuration)
    }

    fn slot(&self, index: u64) -> usize {
        self.0.iter().rposition(|(own, _)| *own <= index).unwrap_or(0)
    }

    fn publish(&self) {
        let (index, configuration) = self.latest();
        labsim::watch::publish(|| Latest { index, configuration: configuration.clone() });
    }
}
