//! Accepts TCP connections, and serves each one on its own thread.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener, TcpStream, ToSocketAddrs};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use super::connections::{ConnectionKind, Connections};
use super::limits::{Budget, Limits};
use super::process_settings::Host;
use super::server_connection;
use super::thread_pool::Pool;
use crate::service::Service;

/// The server pauses accepting when this many closed connections still hold file descriptors because their threads have
/// not exited yet.
const CLOSING_MAX: usize = 16;
const CLOSING_POLL: Duration = Duration::from_millis(1);
/// How long the listener sleeps after failing to accept a connection, usually because it ran out of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// A TCP server that is bound to a port but is not serving requests yet.
#[derive(Debug)]
pub struct Server {
    listener: TcpListener,
    address: SocketAddr,
    name: String,
    host: Host,
    limits: Limits,
}

/// A handle to a running server. The server keeps running if the handle is dropped.
pub struct Serving {
    shared: Arc<Shared>,
    address: SocketAddr,
    acceptor: JoinHandle<()>,
}

/// The state shared by all of a server's connections.
pub(super) struct Shared {
    pub(super) name: String,
    pub(super) host: Host,
    pub(super) limits: Limits,
    pub(super) service: Service,
    pub(super) connections: Connections,
    pub(super) client_pool: Arc<Pool>,
    pub(super) peer_pool: Arc<Pool>,
    /// The number of requests that have not been answered yet.
    pub(super) open: Arc<AtomicUsize>,
    pub(super) open_bytes: Arc<Budget>,
    pub(super) unread: Arc<Budget>,
    is_stopped: AtomicBool,
}

impl Server {
    /// Binds a server to `address`. Use port 0 to let the operating system choose a free port.
    ///
    /// # Errors
    ///
    /// Fails if [`TcpListener::bind`] fails.
    pub fn bind(address: impl ToSocketAddrs) -> io::Result<Self> {
        let listener = TcpListener::bind(address)?;
        Ok(Self {
            address: listener.local_addr()?,
            listener,
            name: String::new(),
            host: Host::default(),
            limits: Limits::default(),
        })
    }

    /// Gives the server a name, so that it also accepts callers that use the address `name@host:port`.
    #[must_use]
    pub fn named(self, name: impl Into<String>) -> Self {
        Self { name: name.into(), ..self }
    }

    /// Makes the server use the admission policy (`Gate`) and the TLS settings of `host`.
    #[must_use]
    pub fn on(self, host: Host) -> Self {
        Self { host, ..self }
    }

    /// Replaces the server's default limits.
    #[must_use]
    pub fn limited(self, limits: Limits) -> Self {
        Self { limits, ..self }
    }

    /// Returns the address on which the server listens.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns an address at which this machine can connect to the server. It differs from [`address`](Self::address)
    /// only for a wildcard address, such as `0.0.0.0`, which Windows rejects as a destination.
    pub fn reachable_address(&self) -> SocketAddr {
        reachable(self.address)
    }

    /// Starts serving calls on background threads.
    ///
    /// # Panics
    ///
    /// Panics if the operating system fails to create a thread.
    pub fn serve(self, service: Service) -> Serving {
        let Self { listener, address, name, host, limits } = self;
        let shared = Arc::new(Shared {
            name,
            host,
            limits,
            service,
            connections: Connections::default(),
            client_pool: Arc::default(),
            peer_pool: Arc::default(),
            open: Arc::default(),
            open_bytes: Arc::default(),
            unread: Arc::default(),
            is_stopped: false.into(),
        });
        let listener_shared = Arc::clone(&shared);
        let acceptor = super::spawn("listener", move || listener_shared.accept(&listener));
        Serving { shared, address, acceptor: acceptor.expect("failed to spawn an OS thread") }
    }
}

impl Serving {
    /// Returns the number of requests that have been received but not yet answered.
    pub fn open_requests(&self) -> usize {
        self.shared.open.load(Ordering::Relaxed)
    }

    /// Closes the port and all connections, then waits for running handlers to finish.
    pub fn stop(self) {
        self.shared.is_stopped.store(true, Ordering::SeqCst);
        // The listener is blocked in `accept`, so connect to it to wake it up.
        while !self.acceptor.is_finished() && TcpStream::connect(reachable(self.address)).is_err() {
            std::thread::sleep(ACCEPT_PAUSE);
        }
        let _ = self.acceptor.join(); // Any panic has already been reported by the panic hook.
        self.shared.client_pool.stop();
        self.shared.peer_pool.stop();
    }
}

impl std::fmt::Debug for Serving {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Serving").field("address", &self.address).finish_non_exhaustive()
    }
}

/// Replaces a wildcard IP with the loopback IP of the same family.
fn reachable(mut bound: SocketAddr) -> SocketAddr {
    match bound.ip().to_canonical() {
        ip if !ip.is_unspecified() => {}
        IpAddr::V4(_) => bound.set_ip(Ipv4Addr::LOCALHOST.into()),
        IpAddr::V6(_) => bound.set_ip(Ipv6Addr::LOCALHOST.into()),
    }
    bound
}

impl Shared {
    fn accept(self: &Arc<Self>, listener: &TcpListener) {
        let mut sessions: Vec<JoinHandle<()>> = Vec::new();
        for stream in listener.incoming().take_while(|_| !self.is_stopped.load(Ordering::SeqCst)) {
            sessions.retain(|session| !session.is_finished());
            match stream.and_then(|stream| self.start_session(Arc::new(stream))) {
                Ok(session) => sessions.push(session),
                // The caller disconnected before the connection was accepted.
                Err(error) if error.kind() == io::ErrorKind::ConnectionAborted => {}
                // The process is out of file descriptors, threads or memory. Closing an idle client frees all three.
                Err(error) => {
                    self.host.reports.reached_limit(&format!("cannot accept a connection: {error}"));
                    self.connections.close_longest_idle(ConnectionKind::Client);
                    std::thread::sleep(ACCEPT_PAUSE);
                }
            }
            // Let closed connections release their file descriptors before accepting more.
            while self.connections.count(ConnectionKind::Closed) >= CLOSING_MAX {
                std::thread::sleep(CLOSING_POLL);
            }
        }
        self.connections.close_all();
        sessions.into_iter().for_each(|session| _ = session.join());
    }

    fn start_session(self: &Arc<Self>, stream: Arc<TcpStream>) -> io::Result<JoinHandle<()>> {
        self.make_room(ConnectionKind::Client, self.limits.clients.saturating_sub(1));
        let shared = Arc::clone(self);
        let last_use = self.connections.add(&stream);
        super::spawn("connection", move || server_connection::run(shared, &stream, last_use))
    }

    /// Closes the least recently used connection of the given `kind` if more than `max_open` are open.
    pub(super) fn make_room(&self, kind: ConnectionKind, max_open: usize) {
        if self.connections.count(kind) > max_open {
            let (limit, callers) = if kind == ConnectionKind::Peer {
                (self.limits.peers, "peers")
            } else {
                (self.limits.clients, "clients")
            };
            let line = format!(
                "{callers} have reached the limit of {limit} connections; each new connection closes the longest-idle \
                 one"
            );
            self.host.reports.reached_limit(&line);
            self.connections.close_longest_idle(kind);
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_wildcard_address_is_reached_through_loopback() {
        for (bound, expected) in [
            ("0.0.0.0:7", "127.0.0.1:7"),
            ("[::]:7", "[::1]:7"),
            ("[::ffff:0.0.0.0]:7", "127.0.0.1:7"),
            ("192.0.2.1:7", "192.0.2.1:7"),
            ("[fe80::1%2]:7", "[fe80::1%2]:7"),
        ] {
            assert_eq!(super::reachable(bound.parse().unwrap()).to_string(), expected);
        }
    }
}
