//! Warns if a server listens on an address that is insecure, or that other members cannot reach.

use std::net::{IpAddr, SocketAddr};

/// Returns a warning if the server listens on a public address without TLS, or on a loopback address even though a
/// member is on another machine. `bound` is the listening address, and `members` lists each other server's `host:port`.
pub(crate) fn warning(bound: SocketAddr, has_tls: bool, members: &[&str]) -> Option<String> {
    if !is_loopback(bound.ip()) {
        return (!has_tls).then(|| {
            format!(
                "{bound} is reachable from other machines and --tls is not set: anyone who can connect can read \
                 data, write data and impersonate a server (see kvraft/cluster/docs/security.md)"
            )
        });
    }
    let remote = members.iter().find(|address| !is_local(address))?;
    Some(format!(
        "{bound} is a loopback address, so {remote} cannot call this server except from this machine or through a \
         proxy. If this machine's hostname resolves to a loopback address, use --listen"
    ))
}

fn is_loopback(ip: IpAddr) -> bool {
    ip.to_canonical().is_loopback()
}

fn is_local(address: &str) -> bool {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']']);
    host.eq_ignore_ascii_case("localhost") || host.parse().is_ok_and(is_loopback)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_server_warns_of_an_open_port_and_of_loopback_among_remote_members() {
        let warning = |bound: &str, has_tls, members: &[&str]| super::warning(bound.parse().unwrap(), has_tls, members);
        for open in ["0.0.0.0:7400", "[::]:7400", "192.0.2.1:7400"] {
            assert!(warning(open, false, &[]).unwrap().contains("--tls is not set"));
            assert_eq!(warning(open, true, &["b:7400"]), None);
        }
        for local in ["127.0.1.1:7400", "[::1]:7400", "[::ffff:127.0.0.1]:7400"] {
            assert_eq!(warning(local, false, &["localhost:1", "[::1]:2", "127.0.0.2:3"]), None);
            assert!(
                warning(local, true, &["localhost:1", "b:7400"]).unwrap().contains("so b:7400 cannot call this server")
            );
        }
    }
}
