//! Defines [`Client`], which configures the client that submits commands in the background during a scenario.

/// The settings of an episode's background client, which periodically submits an extra command to every server. Only
/// servers that claim to lead accept it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Client {
    /// The shortest and the longest pause between two commands of the background client, in milliseconds.
    pub every_ms: (u64, u64),
    /// How long the background client offers commands before the scenario's faults begin, in milliseconds.
    pub before_ms: u64,
    /// Whether the background client keeps submitting commands while the scenario's faults are injected. If false, it
    /// stops just before the scenario begins.
    pub stays: bool,
}
