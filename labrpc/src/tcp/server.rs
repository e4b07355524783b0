//! Accepts TCP connections, and serves each one on its own thread.

use std::io;
use std::net::{SocketAddr, TcpListener, TcpStream, ToSocketAddrs};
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

/// The server stops accepting connections while this many closed ones still hold their file descriptors, because their
/// threads have not ended yet.
const CLOSING_MAX: usize = 16;
const CLOSING_POLL: Duration = Duration::from_millis(1);
/// The listener's pause after it has failed to accept a connection, mostly for lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// A TCP server that has bound its port, and does not serve yet.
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

/// The state that all sessions of a server share.
pub(super) struct Shared {
    pub(super) name: String,
    pub(super) host: Host,
    pub(super) limits: Limits,
    pub(super) service: Service,
    pub(super) connections: Connections,
    pub(super) clients_pool: Arc<Pool>,
    pub(super) peers_pool: Arc<Pool>,
    /// How many requests are not answered yet.
    pub(super) open: Arc<AtomicUsize>,
    pub(super) open_bytes: Arc<Budget>,
    pub(super) unread: Arc<Budget>,
    is_stopped: AtomicBool,
}

impl Server {
    /// Binds a port. Port 0 stands for any free port.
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

    /// Starts to serve calls, on background threads.
    ///
    /// # Panics
    ///
    /// If the operating system refuses a thread.
    pub fn serve(self, service: Service) -> Serving {
        let Self { listener, address, name, host, limits } = self;
        let shared = Arc::new(Shared {
            name,
            host,
            limits,
            service,
            connections: Connections::default(),
            clients_pool: Arc::default(),
            peers_pool: Arc::default(),
            open: Arc::default(),
            open_bytes: Arc::default(),
            unread: Arc::default(),
            is_stopped: false.into(),
        });
        let own = Arc::clone(&shared);
        let acceptor = super::spawn("listener", move || own.accept(&listener));
        Serving { shared, address, acceptor: acceptor.expect("failed to spawn an OS thread") }
    }
}

impl Serving {
    /// Returns the number of requests that have arrived and are not answered yet.
    pub fn open_requests(&self) -> usize {
        self.shared.open.load(Ordering::Relaxed)
    }

    /// Closes the port and all connections, and waits for the handlers that run.
    pub fn stop(self) {
        self.shared.is_stopped.store(true, Ordering::SeqCst);
        // Only a connection ends the listener's wait.
        while !self.acceptor.is_finished() && TcpStream::connect(self.address).is_err() {
            std::thread::sleep(ACCEPT_PAUSE);
        }
        let _ = self.acceptor.join(); // The panic hook has reported a panic.
        self.shared.clients_pool.stop();
        self.shared.peers_pool.stop();
    }
}

impl std::fmt::Debug for Serving {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Serving").field("address", &self.address).finish_non_exhaustive()
    }
}

impl Shared {
    fn accept(self: &Arc<Self>, listener: &TcpListener) {
        let mut sessions: Vec<JoinHandle<()>> = Vec::new();
        for stream in listener.incoming().take_while(|_| !self.is_stopped.load(Ordering::SeqCst)) {
            sessions.retain(|session| !session.is_finished());
            match stream.and_then(|stream| self.start_session(Arc::new(stream))) {
                Ok(session) => sessions.push(session),
                // The caller has left before it was taken.
                Err(error) if error.kind() == io::ErrorKind::ConnectionAborted => {}
                // Descriptors, threads or memory are used up, and an idle client holds some of each.
                Err(error) => {
                    self.host.reports.reached_limit(&format!("cannot accept a connection: {error}"));
                    self.connections.close_longest_idle(ConnectionKind::Client);
                    std::thread::sleep(ACCEPT_PAUSE);
                }
            }
            while self.connections.count(ConnectionKind::Closed) >= CLOSING_MAX {
                std::thread::sleep(CLOSING_POLL);
            }
        }
        self.connections.close_all();
        sessions.into_iter().for_each(|session| _ = session.join());
    }

    fn start_session(self: &Arc<Self>, stream: Arc<TcpStream>) -> io::Result<JoinHandle<()>> {
        self.make_room(ConnectionKind::Client, self.limits.clients.saturating_sub(1));
        let (shared, last_use) = (Arc::clone(self), self.connections.add(&stream));
        super::spawn("connection", move || server_connection::run(shared, &stream, last_use))
    }

    /// Closes the longest-idle connection of `kind` (client or peer), if more than `most` of them are open.
    pub(super) fn make_room(&self, kind: ConnectionKind, most: usize) {
        if self.connections.count(kind) > most {
            let (limit, whose) = if kind == ConnectionKind::Peer {
                (self.limits.peers, "peers")
            } else {
                (self.limits.clients, "clients")
            };
            let line = format!(
                "{whose} have reached the limit of {limit} connections; each new connection closes the longest-idle \
                 one"
            );
            self.host.reports.reached_limit(&line);
            self.connections.close_longest_idle(kind);
        }
    }
}
