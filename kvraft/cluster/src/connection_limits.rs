//! Sets the limits on a server's connections, and on the memory that its clients' requests may use.

use labrpc::tcp;

/// The number of bytes allowed for a request's framing, in addition to its command.
const FRAMING_BYTES: usize = 1024;
const OPEN_BYTES: usize = 64 << 20;
const UNREAD_BYTES: usize = 128 << 20;

/// Returns a server's limits on connections and request memory, after raising the process's limit on open files.
/// Clients get at most half of the file descriptors; the rest are for peers, files and the metrics endpoint.
pub(crate) fn limits() -> tcp::Limits {
    let mut limits = tcp::Limits::default();
    let descriptors = raise_descriptors(2 * limits.clients as u64) as usize;
    limits.clients = limits.clients.min(descriptors / 2);
    limits.peers = limits.peers.min(descriptors / 8);
    limits.request_bytes = raft_config::Limits::real_cluster().command_bytes + FRAMING_BYTES;
    limits.open_bytes = OPEN_BYTES;
    limits.unread_bytes = UNREAD_BYTES;
    limits
}

/// Raises the soft limit on open files toward `wanted`, and returns the resulting limit, capped at `wanted`.
#[cfg(unix)]
fn raise_descriptors(wanted: u64) -> u64 {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let [soft, hard] = [current, maximum].map(|limit| limit.unwrap_or(u64::MAX).min(wanted));
    let is_raised = soft < hard && setrlimit(Resource::Nofile, Rlimit { current: Some(hard), maximum }).is_ok();
    if is_raised { hard } else { soft }
}

#[cfg(not(unix))]
fn raise_descriptors(wanted: u64) -> u64 {
    wanted
}
