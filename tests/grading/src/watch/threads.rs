//! The threads of a server's Raft that wait to be woken: one of them may be stuck.

use labsim::node::NodeId;
use labsim::watch::{WaitReason, WaitingThread, waiting_thread_infos};
use raft_interface::ServerId;

/// The thread that hands committed entries to the service.
pub const SERVICE: &str = "service";

/// Threads that are left out: the service waits for the next entry, which is its job, and a handler
/// that still waits belongs to a request that came late.
const NOT_RAFTS: [&str; 4] = [SERVICE, "RequestVote", "AppendEntries", "InstallSnapshot"];

/// The threads of a server's Raft that wait for anything except the time.
pub(crate) fn of_raft(node: NodeId) -> impl Iterator<Item = WaitingThread> {
    waiting_thread_infos(node).into_iter().filter(|thread| !NOT_RAFTS.contains(&&*thread.name))
}

/// A line for each thread that waits for anything except the time, in the Raft of a server of the first group.
pub fn waiting(server: ServerId) -> Vec<String> {
    of_raft(NodeId(server.0)).map(|thread| thread.to_string()).collect()
}

/// The waiting threads of a server's Raft as notes of a finding; without those that wait for a lock, which will be
/// released.
pub(crate) fn notes(node: NodeId) -> Vec<String> {
    let mut lines =
        of_raft(node).filter(|thread| thread.reason != WaitReason::Lock).map(|thread| format!("  {thread}")).peekable();
    let heading = lines.peek().map(|_| "its threads that wait:".to_owned());
    heading.into_iter().chain(lines).collect()
}

/// The waiting threads of a server of the first group, as text to put below a message.
pub fn listed(server: ServerId) -> String {
    notes(NodeId(server.0)).iter().flat_map(|line| ["\n", line]).collect()
}
