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
//! An address is `host:port`, or `name@host:port`: then only a server of that [name](Server::named) answers, and not
//! another one that has taken its port.
//!
//! An end has one connection, which all its calls share. The first call opens the connection, and so does the first
//! call after a break. A call is [lost](crate::CallError::Lost) if the connection cannot be made or breaks, or if the
//! server has sent nothing for two seconds in spite of pings. A slow handler is waited for, as in a simulation.
//!
//! | limit | beyond it |
//! |---|---|
//! | 1 GiB in a message | the call is lost |
//! | 4,096 open calls of an end, 64 MiB that wait to be sent | further calls are lost at once |
//! | 1,024 handlers of [`Service::method`](crate::Service::method) at a time | further calls are lost |
//! | 4,096 connections to a server | the connection that is idle longest is closed |
//! | 5 seconds for a caller's greeting | the connection is closed |
//!
//! [`Limits`] changes the last two rows, and bounds the memory that clients hold in a server.
//! [`ClientEnd::trouble`] says why a connection has failed.
//!
//! # Who may call
//!
//! By default nothing is encrypted, and every caller is trusted. A [`Host`] changes both for its ends and its server:
//!
//! - With a [`Gate`], both sides introduce themselves when a connection opens, and no call travels unless both agree.
//!   The server's gate gives each caller a [`Pass`], which says what it may call, and whether it is a client or a peer.
//! - With the cargo feature `tls`, a `Tls` gives mutual TLS, and an `Authority` makes the certificates. The gate then
//!   learns the [`Role`] in a caller's certificate.
//!
//! Boundary: sockets, on threads outside of any simulation.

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
pub use self::tls::{SERVER_NAME, Tls};
use crate::client_end::ClientEnd;
pub use crate::connection_error::Trouble;

/// Returns a `ClientEnd` that calls the server at `address`. It connects at its first call.
///
/// # Panics
///
/// Panics in a simulation, because the seed would no longer decide the run.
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
