//! The same calls between processes, over TCP.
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
//! An end has one connection, which the first call makes, and the first after a break. All its calls share that. A call
//! is [lost](crate::CallError::Lost) when the connection cannot be made or breaks, and when the server has sent nothing
//! for two seconds although it was asked for a sign of life. A slow handler is waited for, as in a world.
//!
//! | limit | beyond it |
//! |---|---|
//! | 1 GiB in a message | the call is lost |
//! | 4,096 open calls of an end, 64 MiB that wait to be sent | further calls are lost at once |
//! | 1,024 handlers of [`Service::method`](crate::Service::method) at a time | further calls are lost |
//! | 4,096 connections to a server | further ones are closed |
//!
//! Nothing is encrypted, and every caller is trusted.
//!
//! Boundary: sockets, on threads outside of any world.

mod caller;
mod frame;
mod outbox;
mod pool;
mod server;

pub(crate) use self::caller::Caller;
pub use self::server::{Server, Serving};
use crate::end::{ClientEnd, Way};

/// An end that leads to the server at `address`. It does not connect yet.
///
/// # Panics
///
/// In a simulation: its seed would not decide the run.
pub fn end(address: impl Into<String>) -> ClientEnd {
    assert!(!labsim::is_simulated(), "a simulation cannot use sockets; use `Network::end`");
    ClientEnd { way: Way::Tcp(Caller::new(address.into()).into()) }
}

/// The name in an address, which may be empty, and its `host:port`.
pub fn split(address: &str) -> (&str, &str) {
    address.split_once('@').unwrap_or(("", address))
}

/// Runs `body` on a new thread.
fn spawn(name: &str, body: impl FnOnce() + Send + 'static) -> std::io::Result<std::thread::JoinHandle<()>> {
    std::thread::Builder::new().name(name.to_owned()).spawn(body)
}
