//! Tests mutual TLS. Run `cargo test -p labrpc -p cluster --features cluster/tls --lib --test real tls`.

#[cfg(not(feature = "tls"))]
#[test]
fn without_the_feature_tls_names_the_command_that_builds_it() {
    for words in [&["status", "--tls", "certs"][..], &["certs", "certs"]] {
        crate::has(&crate::run(words, "").unwrap_err(), "cargo build --release -p cluster --features tls");
    }
}

#[cfg(feature = "tls")]
mod built {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;
    use std::path::Path;
    use std::sync::Arc;
    use std::time::{Duration, SystemTime};

    use labrpc::tcp::{Authority, Host, Role, Tls};
    use serde_json::json;
    use tempfile::TempDir;

    use crate::identity_checks::{Claim, identity, rejection_reason};
    use crate::server_process_fixture::SingleServer;
    use crate::{PATIENT, eventually, has, ports, run};

    /// Creates a temporary folder of test certificates, with a certificate authority in the subfolder `ours` and an
    /// extra client certificate in `user`. Returns the folder, and a function that turns a name into a path inside it.
    fn certificates() -> (TempDir, impl Fn(&str) -> String) {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().to_owned();
        let path = move |name: &str| root.join(name).to_str().unwrap().to_owned();
        run(&["certs", &path("ours")], "").unwrap();
        run(&["certs", &path("ours"), "--client", &path("user")], "").unwrap();
        (folder, path)
    }

    fn text(path: &str) -> String {
        fs::read_to_string(path).unwrap()
    }

    #[test]
    fn keys_are_private_and_nothing_is_overwritten() {
        let (_folder, path) = certificates();
        let keys = ["ours/ca.key", "ours/server.key", "ours/client.key", "user/client.key"].map(&path);
        let before = keys.each_ref().map(|key| text(key));
        has(&run(&["certs", &path("ours")], "").unwrap_err(), "already contains a certificate authority");
        has(&run(&["certs", &path("user")], "").unwrap_err(), "has no ca.key");
        let both = ["certs", &path("ours"), "--server", &path("new"), "--client", &path("user")];
        has(&run(&both, "").unwrap_err(), "exists, so nothing was written");
        assert!(!Path::new(&path("new")).exists() && !Path::new(&path("user/ca.key")).exists());
        assert_eq!(keys.each_ref().map(|key| text(key)), before);
        keys.iter().for_each(|key| assert_eq!(fs::metadata(key).unwrap().permissions().mode() & 0o777, 0o600));
    }

    #[test]
    fn an_authority_with_a_mismatched_key_issues_nothing() {
        let (_folder, path) = certificates();
        run(&["certs", &path("theirs")], "").unwrap();
        fs::copy(path("theirs/ca.key"), path("ours/ca.key")).unwrap();
        has(&run(&["certs", &path("ours"), "--client", &path("new")], "").unwrap_err(), "nothing was written");
        assert!(!Path::new(&path("new")).exists());
    }

    #[test]
    fn a_cluster_works_and_changes_its_members() {
        let ((_folder, path), port) = (certificates(), ports().to_string());
        let script = "load --clients=4 --calls=8 --value-bytes=1000000\nload --clients=4 --calls=8 --gets=100\n\
            put x secret\nmember add\nmember remove S0\nget x\n";
        let up = ["up", PATIENT, "--port", &port, "--dir", &path("data"), "--tls", &path("ours")];
        has(&run(&up, script).unwrap(), "secret\n");
    }

    #[test]
    fn a_leader_transfers_leadership_on_sigterm() {
        let ((_folder, path), port) = (certificates(), ports());
        let (cluster, tls) =
            (format!("--cluster=127.0.0.1:{port},127.0.0.1:{}", port + 1), format!("--tls={}", path("ours")));
        let start = |id| SingleServer::start(Path::new(&path(id)), &["--id", id, &cluster, &tls]);
        let mut servers = ["0", "1"].map(start);
        run(&["put", "x", "1", PATIENT, &cluster, &tls], "").unwrap();
        let output = eventually("a leader", || run(&["status", &cluster, &tls], "").ok());
        let leader = output.lines().position(|line| line.contains(" leader")).unwrap();
        assert_eq!(servers[leader].end_by(&["TERM"]), Some(0));
        // In a two-server cluster, the remaining server can win only if the departing leader votes for it.
        servers[1 - leader].wait_for("leads term");
    }

    #[test]
    fn both_sides_report_why_a_certificate_was_rejected() {
        let ((_folder, path), address) = (certificates(), format!("127.0.0.1:{}", ports()));
        let serve =
            |tls: &str| run(&["serve", "--id=0", "--cluster", &address, "--dir", &path("no"), "--tls", &path(tls)], "");
        let server =
            SingleServer::start(Path::new(&path("data")), &["--id=0", "--cluster", &address, "--tls", &path("ours")]);
        let ask = |flags: &[&str]| run(&[&["put", "x", "1", PATIENT, "--cluster", &address], flags].concat(), "");
        ask(&["--tls", &path("user")]).unwrap();

        // `theirs` trusts a different CA. `forged` trusts our CA, but its certificate was issued by the other one.
        run(&["certs", &path("theirs"), "--client", &path("forged")], "").unwrap();
        fs::copy(path("ours/ca.pem"), path("forged/ca.pem")).unwrap();
        run(&["certs", &path("ours"), "--server", &path("expired"), "--client", &path("expired")], "").unwrap();
        for (role, name) in [(Role::Client, "expired/client"), (Role::Server, "expired/server")] {
            let authority = Authority::from_key(&text(&path("ours/ca.key"))).unwrap();
            let made = authority.issue(role, SystemTime::now() - Duration::from_secs(3600)).unwrap();
            fs::write(path(name) + ".pem", made.certificate).and(fs::write(path(name) + ".key", made.key)).unwrap();
        }
        for (flags, why) in [
            (&[][..], "the server uses TLS, but the caller does not"),
            (&["--tls", &path("theirs")], "the server's certificate is signed by another authority"),
            (&["--tls", &path("forged")], "the caller's certificate is signed by another authority"),
            (&["--tls", &path("expired")], "the caller's certificate has expired"),
        ] {
            has(&ask(flags).unwrap_err(), why);
            server.wait_for(why);
        }
        has(&ask(&["--tls", &path("nothing")]).unwrap_err(), "has no client.pem");
        has(&serve("user").unwrap_err(), "has no server.pem");
        has(&serve("expired").unwrap_err(), "the server's certificate has expired");

        drop(server);
        let plain = SingleServer::start(Path::new(&path("data")), &[]);
        has(&ask(&["--tls", &path("user")]).unwrap_err(), "the caller uses TLS, but the server does not");
        plain.wait_for("the caller uses TLS, but the server does not");
    }

    #[test]
    fn a_client_certificate_allows_neither_raft_rpcs_nor_membership_changes() {
        let ((_folder, path), address) = (certificates(), format!("127.0.0.1:{}", ports()));
        let _server =
            SingleServer::start(Path::new(&path("data")), &["--id=0", "--cluster", &address, "--tls", &path("ours")]);
        let [authority, own, key] = ["user/ca.pem", "user/client.pem", "user/client.key"].map(|name| text(&path(name)));
        let client = Tls::new(&authority, &own, &key).unwrap();
        assert!(client.check_for_server().is_err());
        let host = Host::default().with_tls(client);
        let end = host.end(&address);
        has(&rejection_reason(&end, "AppendEntries"), "only servers in this cluster may send Raft RPCs");
        for method in ["cluster.Change", "cluster.Reserve"] {
            has(&rejection_reason(&end, method), "a client certificate does not allow membership changes");
        }
        let posing = host.with_gate(Arc::new(Claim(json!({"server": 0, "cluster": identity(&end)})))).end(&address);
        has(&rejection_reason(&posing, "AppendEntries"), "presented a client certificate");
        let remove = ["member", "remove", "S0", "--cluster", &address, "--tls", &path("user")];
        has(&run(&remove, "").unwrap_err(), "has no server.pem");
    }
}
