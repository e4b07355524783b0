//! Formats role and server names. It is used both when writing and when reading a record.

use raft_interface::{RoleName, ServerId};
pub use testbed::events::value_formatting::{from_json, intern};

/// Returns the name of a role, as used in events and reports.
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
    joined(servers)
}

/// Joins words or names as a sentence does, such as `S0, S1 and S2`.
#[doc(hidden)]
pub fn joined(items: impl IntoIterator<Item = impl ToString>) -> String {
    let mut items = Vec::from_iter(items.into_iter().map(|item| item.to_string()));
    let last = items.pop().unwrap_or_default();
    if items.is_empty() { last } else { format!("{} and {last}", items.join(", ")) }
}
