//! Decides whether a server may listen on an address, and warns if the other members cannot reach that address.

use std::net::{IpAddr, SocketAddr, ToSocketAddrs};

use anyhow::{Context, Result, bail};
use labrpc::tcp;

/// An address on which this server may listen.
pub(crate) struct ListenAddress {
    text: String,
    /// The addresses that were checked. A host name is resolved only once, because a second lookup could differ.
    resolved: Vec<SocketAddr>,
}

impl ListenAddress {
    /// Resolves `text`, which has the form `HOST:PORT`, without binding it. Unless `may_be_public` is true, fails if it
    /// resolves to anything but loopback addresses.
    pub(crate) fn check(text: &str, may_be_public: bool) -> Result<Self> {
        let resolved = text.to_socket_addrs().with_context(|| format!("cannot listen on {text}"))?;
        Self::check_resolved(text, resolved.collect(), may_be_public)
    }

    fn check_resolved(text: &str, resolved: Vec<SocketAddr>, may_be_public: bool) -> Result<Self> {
        let public = resolved.iter().find(|address| !is_loopback(address.ip()));
        if let Some(public) = public.filter(|_| !may_be_public) {
            bail!(
                "cannot listen on {text} without TLS: {} is not a loopback address, so anyone who can connect could \
                 read data, write data and impersonate a server. Pass --tls FOLDER (see \
                 kvraft/cluster/docs/security.md), or --insecure if you trust the whole network",
                public.ip()
            );
        }
        Ok(Self { text: text.to_owned(), resolved })
    }

    pub(crate) fn bind(&self) -> Result<tcp::Server> {
        tcp::Server::bind(&self.resolved[..]).with_context(|| format!("cannot listen on {}", self.text))
    }
}

/// Returns a warning if the server listens on a loopback address even though a member is on another machine. `bound` is
/// the listening address, and `members` lists each other server's `host:port`.
pub(crate) fn warning(bound: SocketAddr, members: &[&str]) -> Option<String> {
    let remote = members.iter().find(|address| is_loopback(bound.ip()) && !is_local(address))?;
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
    use super::*;

    const PUBLIC: [&str; 7] = [
        "0.0.0.0:7400",
        "[::]:7400",
        "[::ffff:0.0.0.0]:7400",
        "192.0.2.1:7400",
        "[::ffff:192.0.2.1]:7400",
        "[2001:db8::1]:7400",
        "[fe80::1%2]:7400",
    ];
    const LOOPBACK: [&str; 4] = ["127.0.0.1:7400", "127.0.1.1:7400", "[::1]:7400", "[::ffff:127.0.0.1]:7400"];

    #[test]
    fn a_public_address_needs_tls_or_the_insecure_flag() {
        for public in PUBLIC {
            let error = ListenAddress::check(public, false).err().expect(public).to_string();
            assert!(error.contains("--tls FOLDER") && error.contains("--insecure"), "{error}");
            assert!(ListenAddress::check(public, true).is_ok());
        }
        for local in LOOPBACK.into_iter().chain(["localhost:7400"]) {
            assert!(ListenAddress::check(local, false).is_ok(), "{local}");
        }
    }

    #[test]
    fn a_host_name_is_judged_by_every_address_that_it_resolves_to() {
        let is_allowed = |name, addresses: [&str; 2]| {
            ListenAddress::check_resolved(name, addresses.map(|text| text.parse().unwrap()).into(), false).is_ok()
        };
        assert!(is_allowed("a:7400", ["127.0.1.1:7400", "[::1]:7400"]));
        assert!(!is_allowed("a:7400", ["[::1]:7400", "192.0.2.1:7400"]));
        assert!(!is_allowed("localhost:7400", ["192.0.2.1:7400", "127.0.0.1:7400"]));
    }

    #[test]
    fn a_server_warns_of_a_loopback_address_among_remote_members() {
        for public in PUBLIC {
            assert_eq!(warning(public.parse().unwrap(), &["b:7400"]), None);
        }
        for local in LOOPBACK {
            let bound = local.parse().unwrap();
            assert_eq!(warning(bound, &["localhost:1", "[::1]:2", "127.0.0.2:3"]), None);
            assert!(warning(bound, &["localhost:1", "b:7400"]).unwrap().contains("so b:7400 cannot call this server"));
        }
    }
}
