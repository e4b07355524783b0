//! Lists a server's blocked Raft threads, so that a failure report can show which one may be stuck.

use labsim::node::NodeId;
use labsim::watch::{WaitReason, WaitingThread, waiting_thread_infos};
use raft_interface::ServerId;

/// The name of the thread that hands committed entries to the service.
pub const SERVICE: &str = "service";

/// The names of the threads that a report never lists as stuck. The service's thread waits for entries by design, and a
/// waiting RPC handler is only serving a late request.
const NOT_RAFTS: [&str; 4] = [SERVICE, "RequestVote", "AppendEntries", "InstallSnapshot"];

/// Returns the threads of a server's Raft that are blocked on something other than a timer.
pub fn of_raft(node: NodeId) -> impl Iterator<Item = WaitingThread> {
    of_program(node, false)
}

/// Like [`of_raft`], but if `has_own_service` is true, a thread named `service` is the student's and is included.
#[doc(hidden)]
pub fn of_program(node: NodeId, has_own_service: bool) -> impl Iterator<Item = WaitingThread> {
    let is_own = move |name: &str| !NOT_RAFTS.contains(&name) || has_own_service && name == SERVICE;
    waiting_thread_infos(node).into_iter().filter(move |thread| is_own(&thread.name))
}

/// Returns a description of each thread of this server's Raft that is blocked on something other than a timer. If a
/// test has several Raft groups, `server` is in the first.
pub fn waiting(server: ServerId) -> Vec<String> {
    of_raft(NodeId(server.0)).map(|thread| thread.to_string()).collect()
}

/// Lists a server's blocked Raft threads as lines for a failure report. Those that only wait for a lock are left out.
pub(crate) fn notes(node: NodeId) -> Vec<String> {
    let mut lines =
        of_raft(node).filter(|thread| thread.reason != WaitReason::Lock).map(|thread| format!("  {thread}")).peekable();
    let heading = lines.peek().map(|_| "its waiting threads include:".to_owned());
    heading.into_iter().chain(lines).collect()
}

/// Lists the blocked threads of this server's Raft, as text to append to a failure message. If a test has several Raft
/// groups, `server` is in the first.
pub fn listed(server: ServerId) -> String {
    notes(NodeId(server.0)).iter().flat_map(|line| ["\n", line]).collect()
}
