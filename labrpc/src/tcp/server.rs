//! The serving side: a listener, and for each connection a thread that reads its requests.
//!
//! Boundary: from frames to handlers, and back. Bytes that are no frames end their connection, and nothing else.

use std::io::{self, ErrorKind};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream, ToSocketAddrs};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};
use std::thread::JoinHandle;
use std::time::Duration;

use super::frame::{Frame, Frames, Kind};
use super::outbox::Outbox;
use super::pool::Pool;
use crate::observe::Message;
use crate::service::{Service, WayBack};

const CONNECTIONS_MAX: usize = 4096;
/// A connection is closed after this much silence. A caller that lives asks for a sign of life long before.
const SILENCE_MAX: Duration = Duration::from_secs(60);
/// The pause after the system has refused a connection, mostly for lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// A port that is taken, and not served yet.
#[derive(Debug)]
pub struct Server {
    listener: TcpListener,
    address: SocketAddr,
    name: String,
}

/// A server at work. It goes on if this is dropped.
pub struct Serving {
    shared: Arc<Shared>,
    address: SocketAddr,
    acceptor: JoinHandle<()>,
}

struct Shared {
    name: String,
    service: Service,
    pool: Arc<Pool>,
    open: Arc<AtomicUsize>,
    is_stopped: AtomicBool,
}

impl Server {
    /// Takes a port; any free one for port 0.
    ///
    /// # Errors
    ///
    /// Those of [`TcpListener::bind`].
    pub fn bind(address: impl ToSocketAddrs) -> io::Result<Self> {
        let listener = TcpListener::bind(address)?;
        Ok(Self { address: listener.local_addr()?, listener, name: String::new() })
    }

    /// The same, which also answers ends that lead to `name@host:port`.
    #[must_use]
    pub fn named(self, name: impl Into<String>) -> Self {
        Self { name: name.into(), ..self }
    }

    /// Where it listens.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Answers calls, on threads of its own.
    ///
    /// # Panics
    ///
    /// If the operating system refuses a thread.
    pub fn serve(self, service: Service) -> Serving {
        let Self { listener, address, name } = self;
        let shared =
            Arc::new(Shared { name, service, pool: Arc::default(), open: Arc::default(), is_stopped: false.into() });
        let own = Arc::clone(&shared);
        let acceptor = super::spawn("listener", move || own.accept(&listener));
        Serving { shared, address, acceptor: acceptor.expect("the operating system refuses another thread") }
    }
}

impl Serving {
    /// How many requests have come, and are not answered yet.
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
        self.shared.pool.stop();
    }
}

impl std::fmt::Debug for Serving {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Serving").field("address", &self.address).finish_non_exhaustive()
    }
}

impl Shared {
    fn accept(self: &Arc<Self>, listener: &TcpListener) {
        let mut connections: Vec<(Weak<TcpStream>, JoinHandle<()>)> = Vec::new();
        for stream in listener.incoming().take_while(|_| !self.is_stopped.load(Ordering::SeqCst)) {
            connections.retain(|(_, reader)| !reader.is_finished());
            match stream.map(Arc::new) {
                Ok(stream) if connections.len() < CONNECTIONS_MAX => {
                    let (shared, weak) = (Arc::clone(self), Arc::downgrade(&stream));
                    let reader = super::spawn("connection", move || shared.run(&stream));
                    connections.extend(reader.map(|reader| (weak, reader)));
                }
                _ => std::thread::sleep(ACCEPT_PAUSE),
            }
        }
        for (stream, reader) in connections {
            let _ = stream.upgrade().map(|stream| stream.shutdown(Shutdown::Both));
            let _ = reader.join();
        }
    }

    /// The life of a connection. Whatever ends it, the caller learns that its calls are lost.
    fn run(self: &Arc<Self>, stream: &Arc<TcpStream>) {
        let outbox = Arc::new(Outbox::new());
        let _ = catch_unwind(AssertUnwindSafe(|| self.read_requests(stream, &outbox)));
        outbox.close();
        let _ = stream.shutdown(Shutdown::Both);
    }

    fn read_requests(self: &Arc<Self>, stream: &Arc<TcpStream>, outbox: &Arc<Outbox>) -> io::Result<()> {
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(SILENCE_MAX))?;
        let mut frames = Frames::new(&**stream)?;
        let hello = frames.read()?;
        if hello.kind != Kind::Hello || !["", &self.name].contains(&hello.name) {
            return Err(ErrorKind::InvalidData.into());
        }
        let (written, replies) = (Arc::clone(stream), Arc::clone(outbox));
        super::spawn("replies", move || replies.run(&written, || {}))?;
        loop {
            let frame = frames.read()?;
            match frame.kind {
                Kind::Request => self.handle(&frame, outbox),
                Kind::Ping => _ = outbox.push(&Frame::empty(Kind::Ping, 0)),
                _ => return Err(ErrorKind::InvalidData.into()),
            }
        }
    }

    fn handle(self: &Arc<Self>, request: &Frame<'_>, outbox: &Arc<Outbox>) {
        self.open.fetch_add(1, Ordering::Relaxed);
        let (outbox, open) = (Arc::clone(outbox), Arc::clone(&self.open));
        let answer = Box::new(Answer { outbox, open, call: request.call, kind: Kind::Abandoned, body: Vec::new() });
        match self.service.find(request.name) {
            None => answer.refuse(String::new()),
            Some(method) if !method.may_wait => (method.handler)(request.body, answer),
            Some(_) => {
                let (shared, name, args) = (Arc::clone(self), request.name.to_owned(), request.body.to_vec());
                self.pool
                    .run(Box::new(move || (shared.service.find(&name).expect("it was found").handler)(&args, answer)));
            }
        }
    }
}

/// The answer to a request. It is sent when it is dropped, so each request has exactly one.
struct Answer {
    outbox: Arc<Outbox>,
    open: Arc<AtomicUsize>,
    call: u64,
    kind: Kind,
    body: Vec<u8>,
}

impl WayBack for Answer {
    fn reply(mut self: Box<Self>, _reply: &dyn Message, bytes: Vec<u8>) {
        (self.kind, self.body) = (Kind::Reply, bytes);
    }

    fn refuse(mut self: Box<Self>, why: String) {
        (self.kind, self.body) = (Kind::Refused, why.into_bytes());
    }

    fn abandon(self: Box<Self>) {}
}

impl Drop for Answer {
    fn drop(&mut self) {
        self.open.fetch_sub(1, Ordering::Relaxed);
        if !self.outbox.push(&Frame { body: &self.body, ..Frame::empty(self.kind, self.call) }) {
            self.outbox.close(); // Or the caller would wait for ever.
        }
    }
}
