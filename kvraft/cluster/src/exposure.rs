//! The warnings about the address that a server listens on.

use std::net::{IpAddr, SocketAddr};

/// `members` has the `host:port` of the other servers.
pub(crate) fn warning(bound: SocketAddr, has_tls: bool, members: &[&str]) -> Option<String> {
    if !is_loopback(bound.ip()) {
        return (!has_tls).then(|| {
            format!(
                "{bound} can be reached from other machines, and there is no --tls: whoever reaches it can read, write \
                 and act as a server (kvraft/cluster/docs/security.md)"
            )
        });
    }
    let remote = members.iter().find(|address| !is_local(address))?;
    Some(format!(
        "{bound} is a loopback address, so {remote} cannot call this server unless it runs on this machine or a proxy \
         forwards. If this host's name resolves to loopback here, give --listen"
    ))
}

fn is_loopback(ip: IpAddr) -> bool {
    ip.to_canonical().is_loopback()
}

fn is_local(address: &str) -> bool {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']']);
    host.eq_ignore_ascii_case("localhost") || host.parse().is_ok_and(is_loopback)
}
