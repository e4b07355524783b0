//! The `certs` subcommand, which creates a folder of TLS certificates, and the `--tls` flag, which reads that folder.
//!
//! | File | Purpose |
//! |---|---|
//! | `ca.pem` | the authority's certificate, which every process needs |
//! | `ca.key` | the authority's key, which only `certs` needs |
//! | `server.pem`, `server.key` | for `serve`, `up` and `member` |
//! | `client.pem`, `client.key` | for the other commands |
//!
//! TLS itself is implemented in labrpc, and is compiled only when the `tls` Cargo feature is enabled.

use std::path::{Path, PathBuf};

use anyhow::Result;
use clap::{Args, value_parser};
use labrpc::tcp::{Host, Role};

#[derive(Args)]
#[command(after_help = "For more information, see kvraft/cluster/docs/security.md")]
pub(crate) struct Certs {
    /// The folder of the certificate authority (CA). If it does not contain a CA yet, one is created, along with a
    /// server certificate and a client certificate
    dir: PathBuf,
    /// Issue an additional server certificate, and write it to this folder
    #[arg(long, value_name = "FOLDER")]
    server: Vec<PathBuf>,
    /// Issue an additional client certificate, and write it to this folder
    #[arg(long, value_name = "FOLDER")]
    client: Vec<PathBuf>,
    /// How many days the new certificates remain valid
    #[arg(long, value_name = "N", default_value_t = 1825, value_parser = value_parser!(u32).range(1..=36_500))]
    days: u32,
}

impl Certs {
    pub(crate) fn run(self) -> Result<()> {
        folder::make(&self)
    }
}

/// Returns the connection settings for a server or client process, using the certificates in the folder `tls` if one is
/// given.
pub(crate) fn host(tls: Option<&Path>, role: Role) -> Result<Host> {
    tls.map_or_else(|| Ok(Host::default()), |dir| folder::read(dir, role))
}

#[cfg(not(feature = "tls"))]
mod folder {
    use super::{Certs, Host, Path, Result, Role};

    const MISSING: &str =
        "this program was built without TLS; build it with `cargo build --release -p cluster --features tls`";

    pub(super) fn make(_certs: &Certs) -> Result<()> {
        anyhow::bail!(MISSING)
    }

    pub(super) fn read(_dir: &Path, _role: Role) -> Result<Host> {
        anyhow::bail!(MISSING)
    }
}

#[cfg(feature = "tls")]
mod folder {
    use std::collections::BTreeMap;
    use std::fs::{self, File};
    use std::io::Write;
    use std::time::{Duration, SystemTime};

    use anyhow::{Context, ensure};
    use labrpc::tcp::{Authority, Tls};

    use super::{Certs, Host, Path, Result, Role};
    use crate::say;

    fn stem(role: Role) -> &'static str {
        if role == Role::Server { "server" } else { "client" }
    }

    fn text(path: &Path) -> Result<String> {
        let unreadable = || format!("cannot read {}", path.display());
        labsim::text::decode(&fs::read(path).with_context(unreadable)?).with_context(unreadable)
    }

    pub(super) fn read(dir: &Path, role: Role) -> Result<Host> {
        let shown = dir.display();
        // A client can fall back to a server certificate, which also grants client permissions.
        let own = [role, Role::Server].map(|role| dir.join(stem(role)).with_extension("pem"));
        let own = own.into_iter().find(|path| path.exists()).with_context(|| {
            let needs = if role == Role::Server { "`serve`, `up` and `member` need" } else { "a client needs" };
            format!("{shown} has no {}.pem, which {needs}; create it with `cluster certs`", stem(role))
        })?;
        let unusable = || format!("cannot use {}", own.display());
        let tls = Tls::new(&text(&dir.join("ca.pem"))?, &text(&own)?, &text(&own.with_extension("key"))?);
        let tls = tls.with_context(unusable)?;
        if role == Role::Server {
            tls.check_for_server().with_context(unusable)?;
        }
        Ok(Host::default().with_tls(tls))
    }

    pub(super) fn make(Certs { dir, server, client, days }: &Certs) -> Result<()> {
        let key_path = dir.join("ca.key");
        let shown = dir.display();
        let mut wanted: Vec<_> = server.iter().map(|folder| (folder, Role::Server)).collect();
        wanted.extend(client.iter().map(|folder| (folder, Role::Client)));
        let mut files = BTreeMap::new();

        // Reuse the existing CA if there is one, so that its earlier certificates stay valid.
        let (authority, certificate) = if key_path.exists() {
            ensure!(
                !wanted.is_empty(),
                "{shown} already contains a certificate authority; use --server or --client to issue another \
                 certificate"
            );
            let authority = Authority::from_key(&text(&key_path)?);
            (authority.with_context(|| format!("cannot use {}", key_path.display()))?, text(&dir.join("ca.pem"))?)
        } else {
            ensure!(
                !dir.join("ca.pem").exists(),
                "{shown} has no ca.key; specify the folder that contains the CA's private key"
            );
            wanted.extend([(dir, Role::Server), (dir, Role::Client)]);
            let authority = Authority::new()?;
            files.insert(key_path, authority.key());
            let certificate = authority.certificate()?;
            (authority, certificate)
        };
        let until = SystemTime::now() + *days * Duration::from_secs(24 * 60 * 60);

        // Issue a throwaway certificate to verify that the CA's key matches its certificate.
        let trial = authority.issue(Role::Server, until)?;
        Tls::new(&certificate, &trial.certificate, &trial.key)
            .and_then(|tls| tls.check_for_server())
            .ok()
            .with_context(|| {
                format!(
                    "ca.pem and ca.key in {shown} are not a pair created by `certs`, so nothing was written; issue \
                     the certificate with the tool that created them, or choose a new folder"
                )
            })?;

        // Prepare every file in memory first, so that nothing is written if any of them already exists.
        for (folder, role) in wanted {
            let issued = authority.issue(role, until)?;
            let path = folder.join(stem(role));
            files.extend([(path.with_extension("pem"), issued.certificate), (path.with_extension("key"), issued.key)]);
            if text(&folder.join("ca.pem")).ok().as_ref() != Some(&certificate) {
                files.insert(folder.join("ca.pem"), certificate.clone());
            }
        }
        for path in files.keys() {
            ensure!(!path.exists(), "{} already exists, so nothing was written; choose a new folder", path.display());
        }
        for (path, text) in &files {
            create(path, text).with_context(|| format!("cannot write {}", path.display()))?;
        }
        files.keys().try_for_each(|path| say(format!("created {}", path.display())))
    }

    /// Creates a file, which must not exist yet. Key files are readable only by their owner.
    fn create(path: &Path, text: &str) -> std::io::Result<()> {
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        let mut options = File::options();
        #[cfg(unix)]
        if path.extension().is_some_and(|extension| extension == "key") {
            std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        }
        let mut file = options.write(true).create_new(true).open(path)?;
        file.write_all(text.as_bytes()).and_then(|()| labsim::disk::sync_file(&file))
    }
}
