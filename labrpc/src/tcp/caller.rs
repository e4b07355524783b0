//! Sends calls over one TCP connection, and reads their replies on a background thread.

use std::collections::BTreeMap;
use std::fmt;
use std::io::{self, ErrorKind, Read};
use std::net::{Shutdown, TcpStream, ToSocketAddrs};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex};

use super::frame::{self, Frame, Frames, Kind};
use super::outbox::Outbox;
use super::process_settings::Host;
use super::socket_halves::{self, Input};
use crate::client_end::{ClientEnd, OnReply, RemoteCaller, Transport};
use crate::connection_error::ConnectionError;
use crate::error::CallError;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a server may take to complete the handshake of a new connection.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long to wait before failing calls to an unreachable server, so that a caller's retry loop does not spin.
const UNREACHABLE_PAUSE: Duration = Duration::from_millis(10);
/// The caller sends a ping after receiving nothing from the server for this long.
const PING_INTERVAL: Duration = Duration::from_millis(500);
/// The caller closes the connection once the server has sent nothing for this many ping intervals in a row.
const IDLE_INTERVALS_MAX: u32 = 4;
const CALLS_MAX: usize = 4096;

/// The TCP transport of a `ClientEnd`. All clones of the `ClientEnd` share it.
struct Caller(Arc<Shared>);

struct Shared {
    host: Host,
    address: String,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The current connection's queue of outgoing frames, or `None` if there is no connection.
    outbox: Option<Arc<Outbox>>,
    pending: BTreeMap<u64, OnReply>,
    calls: u64,
    /// The `Gate::revision` of the handshake data that was last queued. The data is queued again whenever it changes,
    /// so the server receives this revision or a later one before the next request.
    revision: u64,
    last_error: Option<ConnectionError>,
    /// True once every clone of the `ClientEnd` has been dropped. The connection then closes when its last call ends.
    is_dropped: bool,
}

impl Host {
    /// Returns a `ClientEnd` that calls `address` using this host's admission policy (`Gate`) and TLS settings.
    /// Endpoints created from it with [`ClientEnd::to`] inherit these settings.
    ///
    /// # Panics
    ///
    /// Panics if called in a simulation, because real sockets would make the run nondeterministic.
    pub fn end(&self, address: impl Into<String>) -> ClientEnd {
        assert!(!labsim::is_simulated(), "a simulation cannot use sockets; use `Network::end`");
        let shared = Shared { host: self.clone(), address: address.into(), state: Mutex::default() };
        ClientEnd { transport: Transport::Remote(Arc::new(Caller(Arc::new(shared)))) }
    }
}

impl Caller {
    /// Starts connecting in the background. Returns the new outbox, or `None` if the thread cannot be spawned.
    fn connect(&self) -> Option<Arc<Outbox>> {
        let outbox = Arc::new(Outbox::new(None));
        let shared = Arc::clone(&self.0);
        let thread_outbox = Arc::clone(&outbox);
        super::spawn("replies", move || shared.run(&thread_outbox)).ok().map(|_| outbox)
    }

    /// Queues a request and returns its call number.
    fn send(&self, name: &str, body: &[u8], then: OnReply) -> u64 {
        let mut state = self.0.state.lock();

        // The server must see our current handshake data before the request. A new connection sends it automatically.
        let revision = self.0.host.revision();
        let is_hello_current = match &state.outbox {
            Some(_) if revision == state.revision => true,
            Some(outbox) => outbox.push(&Frame { body: &self.0.host.introduction(), ..Frame::empty(Kind::Hello, 0) }),
            None => {
                state.outbox = self.connect();
                true
            }
        };
        if is_hello_current {
            state.revision = revision;
        }

        // Fail immediately if the connection is unusable or too many calls are pending.
        state.calls += 1;
        let call = state.calls;
        let Some(outbox) = state.outbox.clone().filter(|_| is_hello_current && state.pending.len() < CALLS_MAX) else {
            drop(state);
            then(Err(CallError::Lost));
            return call;
        };

        // Register the callback before queuing the request, because the reply may arrive at any time afterward.
        state.pending.insert(call, then);
        drop(state);
        let is_queued = outbox.push(&Frame { kind: Kind::Request, call, name, body });
        if !is_queued {
            self.0.finish(call, Err(CallError::Lost));
        }
        call
    }
}

impl RemoteCaller for Caller {
    fn address(&self) -> &str {
        &self.0.address
    }

    fn end_to(&self, address: &str) -> ClientEnd {
        self.0.host.end(address)
    }

    fn last_error(&self) -> Option<ConnectionError> {
        self.0.state.lock().last_error.clone()
    }

    /// Sends a request and blocks until the reply arrives. This uses a `Condvar` because a channel receiver spins
    /// before blocking. Under load, spinning takes CPU time away from the threads that deliver the reply.
    fn call_and_wait(&self, method: &str, args: &[u8], timeout: Option<Duration>) -> Result<Vec<u8>, CallError> {
        let slot = Arc::new((Mutex::new(None), Condvar::new()));
        let filled = Arc::clone(&slot);
        let fill = move |reply: Result<&[u8], _>| {
            *filled.0.lock() = Some(reply.map(<[u8]>::to_vec));
            filled.1.notify_one();
        };
        let deadline = timeout.and_then(|timeout| Instant::now().checked_add(timeout));
        let call = self.send(method, args, Box::new(fill));
        if let Some(deadline) = deadline {
            let waited = slot.1.wait_while_until(&mut slot.0.lock(), |reply| reply.is_none(), deadline);
            if waited.timed_out() {
                // Remove the call from the pending calls. This has no effect if the reply has just arrived.
                self.0.finish(call, Err(CallError::Lost));
            }
        }
        let mut reply = slot.0.lock();
        slot.1.wait_while(&mut reply, |reply| reply.is_none());
        reply.take().expect("it has come")
    }

    fn call(&self, name: &str, body: &[u8], then: OnReply) {
        self.send(name, body, then);
    }
}

impl Drop for Caller {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        state.is_dropped = true;
        state.close_if_unused();
    }
}

impl fmt::Debug for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.address())
    }
}

impl State {
    fn is_unused(&self) -> bool {
        self.is_dropped && self.pending.is_empty()
    }

    fn close_if_unused(&self) {
        if let Some(outbox) = &self.outbox
            && self.is_unused()
        {
            outbox.close();
        }
    }
}

impl Shared {
    /// Opens a connection and reads replies until it closes, then fails all pending calls with `Lost`.
    fn run(&self, outbox: &Arc<Outbox>) {
        let last_error = match self.dial().map(Arc::new) {
            Ok(stream) => {
                let ended = catch_unwind(AssertUnwindSafe(|| self.run_session(&stream, outbox)));
                let _ = stream.shutdown(Shutdown::Both);
                match ended {
                    Ok(result) => result.err(),
                    Err(_panic) => None,
                }
            }
            Err(error) => Some(error.into()),
        };
        // Do not log an error if we closed the connection ourselves because the endpoint was dropped.
        let is_needed = !self.state.lock().is_unused();
        if let Some(last_error) = &last_error
            && is_needed
        {
            self.host.reports.cannot_call(&self.address, &last_error.to_string());
        }
        std::thread::sleep(UNREACHABLE_PAUSE);

        // Clear the connection so that the next call reconnects, then run the callbacks without holding the lock.
        let pending = {
            let mut state = self.state.lock();
            state.outbox = None;
            state.last_error = last_error;
            std::mem::take(&mut state.pending)
        };
        outbox.close();
        pending.into_values().for_each(|then| _ = catch_unwind(AssertUnwindSafe(|| then(Err(CallError::Lost)))));
    }

    fn dial(&self) -> io::Result<TcpStream> {
        let mut dialed = Err(io::Error::other("the host name did not resolve to an address"));
        for address in super::split(&self.address).1.to_socket_addrs()? {
            dialed = dialed.or_else(|_| TcpStream::connect_timeout(&address, CONNECT_TIMEOUT));
        }
        dialed
    }

    /// Performs the handshake and then reads replies. No request is sent until both sides have accepted each other.
    fn run_session(&self, stream: &Arc<TcpStream>, outbox: &Arc<Outbox>) -> Result<(), ConnectionError> {
        stream.set_nodelay(true)?;
        let (input, mut output) = socket_halves::halves(stream, HANDSHAKE_TIMEOUT);
        let idle_intervals = Arc::new(AtomicU32::new(0));
        let mut frames = Frames::new(PingingReader { input, outbox, idle_intervals: &idle_intervals });
        #[cfg(feature = "tls")]
        if let Some(tls) = &self.host.tls {
            tls.connect(&mut frames.get_mut().input, &mut output)?;
        }

        // Follow `Hello` with a ping, so that even a server without handshake data sends a frame in response.
        let name = super::split(&self.address).0;
        let introduction = self.host.introduction();
        let hello = Frame { kind: Kind::Hello, call: 0, name, body: &introduction };
        output.send(&frame::opening(&[hello, Frame::empty(Kind::Ping, 0)]))?;
        frames.read_version()?;
        self.check_handshake(&frames.read()?)?;
        self.state.lock().last_error = None;

        // The handshake succeeded, so the writer thread can start sending the queued requests.
        frames.get_mut().input.socket.set_idle_timeout(PING_INTERVAL)?;
        let requests = Arc::clone(outbox);
        let writer_idle_intervals = Arc::clone(&idle_intervals);
        super::spawn("requests", move || requests.run(output, || writer_idle_intervals.store(0, Ordering::Relaxed)))?;
        self.read_replies(&mut frames, outbox)
    }

    /// Checks the server's handshake response. Fails if the server rejects this caller or the local `Gate` rejects the
    /// server.
    fn check_handshake(&self, first: &Frame<'_>) -> Result<(), ConnectionError> {
        let approve = || self.host.approve(first.body).map_err(|why| ConnectionError::refused(why.as_bytes()));
        match first.kind {
            Kind::Hello | Kind::Ping => approve(),
            Kind::Refused if first.body.is_empty() => Err(ConnectionError::refused(first.name.as_bytes())),
            // Prefer the local gate's error, which may explain the mismatch better than the server's.
            Kind::Refused => approve().and(Err(ConnectionError::refused(first.name.as_bytes()))),
            _ => Err(io::Error::from(ErrorKind::InvalidData).into()),
        }
    }

    fn read_replies(&self, frames: &mut Frames<PingingReader<'_>>, outbox: &Outbox) -> Result<(), ConnectionError> {
        let mut last_ping = Instant::now();
        let mut has_reply = false;
        loop {
            // Keep pinging even while replies arrive, because the server closes connections on which it receives
            // nothing.
            if last_ping.elapsed() > IDLE_INTERVALS_MAX * PING_INTERVAL {
                last_ping = Instant::now();
                outbox.push(&Frame::empty(Kind::Ping, 0));
            }
            let Frame { kind, call, name, body } = frames.read()?;
            match kind {
                Kind::Reply => {
                    if !has_reply {
                        has_reply = true;
                        self.host.reports.call_succeeded(&self.address);
                    }
                    self.finish(call, Ok(body));
                }
                Kind::Refused if call == 0 => return Err(ConnectionError::refused(name.as_bytes())),
                Kind::Refused => {
                    self.state.lock().last_error = Some(ConnectionError::refused(body));
                    self.finish(call, Err(CallError::Refused));
                }
                Kind::Abandoned => self.finish(call, Err(CallError::Lost)),
                Kind::Ping => {}
                Kind::Hello | Kind::Request => return Err(io::Error::from(ErrorKind::InvalidData).into()),
            }
        }
    }

    /// Passes `result` to the callback of a pending call. Does nothing if the call has already finished.
    fn finish(&self, call: u64, result: Result<&[u8], CallError>) {
        let mut state = self.state.lock();
        let Some(then) = state.pending.remove(&call) else { return };
        state.close_if_unused();
        drop(state);
        then(result);
    }
}

/// A reader that pings a silent server, and fails if the server stays silent.
struct PingingReader<'a> {
    input: Input,
    outbox: &'a Outbox,
    idle_intervals: &'a AtomicU32,
}

impl Read for PingingReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.idle_intervals.store(0, Ordering::Relaxed);
        loop {
            match self.input.read(buffer) {
                Err(error) if error.kind() == ErrorKind::TimedOut && !self.input.socket.has_deadline() => {
                    if self.idle_intervals.fetch_add(1, Ordering::Relaxed) + 1 >= IDLE_INTERVALS_MAX {
                        return Err(error);
                    }
                    self.outbox.push(&Frame::empty(Kind::Ping, 0));
                }
                read => return read,
            }
        }
    }
}
