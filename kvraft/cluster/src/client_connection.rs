//! Sets up this process's client connections, with its TLS certificate, and ties them to one cluster so that they reach
//! no other.
//!
//! The first query of the servers' statuses pins the process. From then on, both sides check each connection when it
//! opens, so a shell or a `load` never goes on with another cluster that has taken the same addresses.
//!
//! A server's calls to its peers pass `access_control.rs` instead.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use labrpc::ClientEnd;
use labrpc::tcp::{Gate, Host, Pass, Visitor};
use parking_lot::Mutex;

use crate::cluster_id::{ClusterId, Introduction};

static CONTACT: OnceLock<Contact> = OnceLock::new();

struct Contact {
    /// This process's connection settings without the check that a server belongs to the expected cluster. They include
    /// the process's TLS certificate.
    bare: Host,
    pinned: Host,
    pin: Arc<Pin>,
}

#[derive(Default)]
struct Pin {
    cluster: Mutex<Option<ClusterId>>,
    revision: AtomicU64,
}

/// Sets the connection settings, such as the TLS certificate, that all client RPCs of this process use. Call it before
/// the first RPC.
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

/// Returns this process's connection settings without the check that a server belongs to the expected cluster, so that
/// they can reach any server.
pub(crate) fn bare_host() -> Host {
    contact().bare.clone()
}

pub(crate) fn pinned() -> Option<ClusterId> {
    contact().pin.cluster.lock().clone()
}

/// Makes this process refuse the servers of any cluster other than `cluster`. Repeated calls add newly known ids of its
/// servers' data folders, by which clusters are told apart. Does nothing if the process is already tied to a different
/// cluster.
pub(crate) fn pin(cluster: &ClusterId) {
    let _ = contact().pin.hold(cluster);
}

impl Pin {
    fn hold(&self, other: &ClusterId) -> Result<(), String> {
        let mut cluster = self.cluster.lock();
        let own = cluster.get_or_insert_with(|| ClusterId { first: other.first.clone(), tokens: [].into() });
        if let Some(why) = own.difference(other) {
            return Err(format!("the client and the server belong to different clusters: {why}"));
        }
        // A server that has met no majority may have an emptied folder, so a client does not take its word.
        if other.is_formed() && own.learn(other) {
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
        // Until a survey has compared all named servers, none of them decides the cluster.
        let is_pinned = self.cluster.lock().is_some();
        Introduction::read(introduction)?.cluster.filter(|_| is_pinned).map_or(Ok(()), |other| self.hold(&other))
    }
}
