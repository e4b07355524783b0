//! Formats role and server names. It is used both when writing and when reading a record.

use raft_interface::{RoleName, ServerId};
pub use testbed::events::value_formatting::{from_json, intern};

/// The name of a role, in events and in sentences.
pub fn role_name(role: RoleName) -> &'static str {
    match role {
        RoleName::Follower => "follower",
        RoleName::Candidate => "candidate",
        RoleName::Leader => "leader",
    }
}

/// Joins the names of the servers, with `between` as the separator.
pub fn names(servers: &[ServerId], between: &str) -> String {
    servers.iter().map(ServerId::to_string).collect::<Vec<_>>().join(between)
}

/// Lists servers for use in a sentence, such as `S0, S1 and S2`.
pub fn listed(servers: &[ServerId]) -> String {
    match servers {
        [others @ .., last] if !others.is_empty() => format!("{} and {last}", names(others, ", ")),
        _ => names(servers, ""),
    }
}
