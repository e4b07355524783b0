//! Lets a test add a Raft group to a testbed, although this crate does not depend on Raft.

use super::Testbed;

/// A group configuration that another crate defines, and that `Testbed::raft_group` can start.
pub trait GroupSetup {
    /// The running group.
    type Group;

    /// Adds the group to `testbed`, and starts its servers.
    fn start_group(&self, testbed: &Testbed, name: &str) -> Self::Group;
}

impl<S: GroupSetup> GroupSetup for &S {
    type Group = S::Group;

    fn start_group(&self, testbed: &Testbed, name: &str) -> S::Group {
        S::start_group(self, testbed, name)
    }
}

impl Testbed {
    /// Adds a Raft group with its own rule checks, and starts its servers, which are named `name/S0`, `name/S1` and so
    /// on. `setup` is a `Setup` from the `grading` crate. Its network reliability and level of checking are ignored,
    /// because the test's own setup determines those.
    ///
    /// # Panics
    ///
    /// If there are no servers, or if the name is taken or has other characters than letters, digits, `-` and `_`.
    pub fn raft_group<S: GroupSetup>(&self, name: &str, setup: &S) -> S::Group {
        setup.start_group(self, name)
    }
}
