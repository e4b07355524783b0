//! Carries RPCs between real processes, over TCP.
//!
//! ```
//! use labrpc::{Service, tcp};
//!
//! let server = tcp::Server::bind("127.0.0.1:0")?;
//! let end = tcp::end(server.address().to_string());
//! let serving = server.serve(Service::new().method("double", |n: u64| 2 * n));
//! assert_eq!(end.call::<u64, u64>("double", &21), Ok(42));
//! serving.stop();
//! # Ok::<(), std::io::Error>(())
//! ```
//!
//! An address has the form `host:port` or `name@host:port`. With the second form, only a server with that
//! [name](Server::named) accepts the connection, which protects against a different server taking over the port.
//!
//! All calls on an endpoint share one connection, which is opened on the first call and reopened on the next call after
//! a failure. A call is [lost](crate::CallError::Lost) if the connection cannot be established, if it breaks, or if the
//! server sends nothing for two seconds despite being pinged. As in a simulation, a slow handler does not cause a call
//! to fail. However, a [`method_later`](crate::Service::method_later) handler must return promptly, because its
//! connection cannot answer pings while the handler runs.
//!
//! | Limit | When exceeded |
//! |---|---|
//! | 1 GiB per request | the call is lost |
//! | 1 GiB per reply, or 64 MiB of unsent replies per connection | the connection is closed |
//! | 4,096 pending calls or 64 MiB of unsent data per endpoint | further calls are lost immediately |
//! | 1,024 concurrent [`Service::method`](crate::Service::method) handlers each for clients and peers | further calls are lost |
//! | 4,096 client connections or 64 peer connections per server | the least recently used connection is closed |
//! | 5 seconds for a caller's handshake | the connection is closed |
//!
//! Use [`Limits`] to change the last two limits and to cap the server memory that clients can use.
//! [`ClientEnd::last_error`] reports why a connection failed.
//!
//! # Access control
//!
//! By default, traffic is unencrypted and every caller is trusted. Use a [`Host`] to secure a process's endpoints and
//! server:
//!
//! - With a [`Gate`], both sides identify themselves when a connection opens, and no call is sent unless each accepts
//!   the other. The server's gate gives each caller a [`Pass`], which determines the methods that it may call and
//!   whether it is a client or a peer.
//! - With the `tls` Cargo feature, `Tls` provides mutual TLS and `Authority` issues the certificates. The gate then
//!   also receives the [`Role`] from the caller's certificate.
//!
//! Boundary: this module uses real sockets and OS threads, and never runs inside a simulation.

mod admission_policy;
mod caller;
#[cfg(feature = "tls")]
mod certificate_authority;
mod connections;
mod frame;
mod limits;
mod log_dedup;
mod outbox;
mod process_settings;
mod server;
mod server_connection;
mod socket_halves;
mod thread_pool;
#[cfg(feature = "tls")]
mod tls;

pub use self::admission_policy::{Gate, Pass, Role, Visitor};
#[cfg(feature = "tls")]
pub use self::certificate_authority::{Authority, Credentials};
pub use self::limits::Limits;
pub use self::process_settings::Host;
pub use self::server::{Server, Serving};
#[cfg(feature = "tls")]
pub use self::tls::Tls;
use crate::client_end::ClientEnd;
pub use crate::connection_error::ConnectionError;

/// Returns a `ClientEnd` for the server at `address`. The connection is opened on the first call.
///
/// # Panics
///
/// Panics if called in a simulation, because real sockets would make the run nondeterministic.
pub fn end(address: impl Into<String>) -> ClientEnd {
    Host::default().end(address)
}

/// Splits an address into the server's name, which may be empty, and `host:port`.
pub fn split(address: &str) -> (&str, &str) {
    address.split_once('@').unwrap_or(("", address))
}

/// Runs `body` on a new thread.
fn spawn(name: &str, body: impl FnOnce() + Send + 'static) -> std::io::Result<std::thread::JoinHandle<()>> {
    std::thread::Builder::new().name(name.to_owned()).spawn(body)
}
