//! Defines [`Allowed`], which specifies what the adversary may do in a given lab part.

/// The features that the adversary of a lab part may use: commands, crashes and snapshots.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Allowed {
    /// Whether the adversary may offer commands to the servers.
    pub commands: bool,
    /// Whether the adversary may crash servers. If not, it isolates them instead.
    pub crashes: bool,
    /// Whether the services take snapshots.
    pub snapshots: bool,
}
