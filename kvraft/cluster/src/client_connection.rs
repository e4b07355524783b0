//! Sets up this process's client connections, including TLS, and restricts them to a single cluster.
//!
//! The first status query *pins* the process to the cluster that responds. From then on, both sides check each new
//! connection, so a shell or a `load` run never switches to another cluster that has taken over the same addresses.
//!
//! RPCs between servers are checked by `access_control.rs` instead.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use labrpc::ClientEnd;
use labrpc::tcp::{Gate, Host, Pass, Visitor};
use parking_lot::Mutex;

use crate::cluster_id::{ClusterId, Introduction};

static CONTACT: OnceLock<Contact> = OnceLock::new();

struct Contact {
    /// The connection settings without cluster pinning. They still include the process's TLS certificate.
    bare: Host,
    pinned: Host,
    pin: Arc<Pin>,
}

#[derive(Default)]
struct Pin {
    cluster: Mutex<Option<ClusterId>>,
    revision: AtomicU64,
}

/// Initializes the connection settings, such as the TLS certificate, for all of this process's client RPCs. Call this
/// before the first RPC.
pub(crate) fn open(bare: Host) {
    let pin = Arc::new(Pin::default());
    CONTACT.get_or_init(|| Contact { pinned: bare.clone().with_gate(Arc::clone(&pin) as _), bare, pin });
}

fn contact() -> &'static Contact {
    CONTACT.get().expect("`main` has opened it")
}

/// Returns an RPC endpoint for `address` that connects only if the server there belongs to this process's cluster.
pub(crate) fn end(address: impl Into<String>) -> ClientEnd {
    contact().pinned.end(address)
}

/// Returns the connection settings without cluster pinning, which can be used to reach a server in any cluster.
pub(crate) fn bare_host() -> Host {
    contact().bare.clone()
}

pub(crate) fn pinned() -> Option<ClusterId> {
    contact().pin.cluster.lock().clone()
}

/// Pins this process to `cluster`, so that it rejects servers from any other cluster. Later calls add newly discovered
/// data folder tokens, which distinguish one cluster from another. Does nothing if the process is already pinned to a
/// different cluster.
pub(crate) fn pin(cluster: &ClusterId) {
    let _ = contact().pin.hold(cluster);
}

impl Pin {
    fn hold(&self, other: &ClusterId) -> Result<(), String> {
        let mut cluster = self.cluster.lock();
        let own = cluster.get_or_insert_with(|| ClusterId {
            first: other.first.clone(),
            tokens: [].into(),
            waits_for_all: false,
        });
        if let Some(why) = own.difference(other) {
            return Err(format!("the client and the server belong to different clusters: {why}"));
        }
        // Ignore tokens from a server whose cluster has not formed, because its folder may have been wiped.
        if !other.is_formed() {
            return Ok(());
        }
        let has_new_tokens = own.learn(other);
        if has_new_tokens {
            self.revision.fetch_add(1, Ordering::SeqCst);
        }
        Ok(())
    }
}

impl Gate for Pin {
    fn introduction(&self) -> Vec<u8> {
        Introduction { cluster: self.cluster.lock().clone(), ..Introduction::default() }.to_bytes()
    }

    fn revision(&self) -> u64 {
        self.revision.load(Ordering::SeqCst)
    }

    fn admit(&self, _visitor: Visitor<'_>) -> Result<Pass, String> {
        Err("a client does not accept connections".to_owned())
    }

    fn approve(&self, introduction: &[u8]) -> Result<(), String> {
        // Do not pin the process to this server's cluster before a survey has compared all the listed servers.
        let is_pinned = self.cluster.lock().is_some();
        Introduction::read(introduction)?.cluster.filter(|_| is_pinned).map_or(Ok(()), |other| self.hold(&other))
    }
}
