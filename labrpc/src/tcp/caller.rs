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
use crate::connection_error::Trouble;
use crate::error::CallError;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a server may take to complete the handshake of a new connection.
const GREETING_TIME: Duration = Duration::from_secs(2);
/// The time that a call to an unreachable server takes, so that a caller that retries at once does not spin.
const UNREACHABLE_PAUSE: Duration = Duration::from_millis(10);
/// The caller pings the server after this much silence.
const PING_INTERVAL: Duration = Duration::from_millis(500);
/// The caller closes the connection once the server has sent nothing for this many ping intervals in a row.
const SILENCES_MAX: u32 = 4;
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
    /// The queue of outgoing frames of the current connection, or None if there is no connection.
    outbox: Option<Arc<Outbox>>,
    open: BTreeMap<u64, OnReply>,
    calls: u64,
    /// The `Gate::revision` of the handshake data that the server was last sent. If the data changes, the caller queues
    /// it again, so the server gets this revision or a later one before the next request.
    revision: u64,
    trouble: Option<Trouble>,
    /// True if all clones of the `ClientEnd` were dropped. The connection then closes after its last call.
    is_dropped: bool,
}

impl Host {
    /// Returns a `ClientEnd` that calls `address` with this host's admission policy (`Gate`) and TLS settings. Each
    /// `ClientEnd` that [`ClientEnd::to`] makes from it uses these settings too.
    ///
    /// # Panics
    ///
    /// Panics in a simulation, because the seed would no longer decide the run.
    pub fn end(&self, address: impl Into<String>) -> ClientEnd {
        assert!(!labsim::is_simulated(), "a simulation cannot use sockets; use `Network::end`");
        let shared = Shared { host: self.clone(), address: address.into(), state: Mutex::default() };
        ClientEnd { transport: Transport::Remote(Arc::new(Caller(Arc::new(shared)))) }
    }
}

impl Caller {
    fn connect(&self) -> Option<Arc<Outbox>> {
        let outbox = Arc::new(Outbox::new(None));
        let (shared, own) = (Arc::clone(&self.0), Arc::clone(&outbox));
        super::spawn("replies", move || shared.run(&own)).ok().map(|_| outbox)
    }

    /// Queues a request, and returns the number of its call.
    fn send(&self, name: &str, body: &[u8], then: OnReply) -> u64 {
        let mut state = self.0.state.lock();
        let revision = self.0.host.revision();
        let is_introduced = match &state.outbox {
            Some(outbox) => {
                revision == state.revision
                    || outbox.push(&Frame { body: &self.0.host.introduction(), ..Frame::empty(Kind::Hello, 0) })
            }
            None => {
                state.outbox = self.connect();
                true
            }
        };
        if is_introduced {
            state.revision = revision;
        }
        state.calls += 1;
        let call = state.calls;
        let Some(outbox) = state.outbox.clone().filter(|_| is_introduced && state.open.len() < CALLS_MAX) else {
            drop(state);
            then(Err(CallError::Lost));
            return call;
        };
        state.open.insert(call, then);
        drop(state);
        if !outbox.push(&Frame { kind: Kind::Request, call, name, body }) {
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

    fn trouble(&self) -> Option<Trouble> {
        self.0.state.lock().trouble.clone()
    }

    /// Sends a request, and blocks until its reply comes. It waits on a Condvar, because a channel's receiver spins
    /// first, which under load takes the CPU from the threads that bring the reply.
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
                // This frees the call's place among the open calls. It does nothing if the reply has just come.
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
        self.is_dropped && self.open.is_empty()
    }

    fn close_if_unused(&self) {
        if let Some(outbox) = self.outbox.as_ref().filter(|_| self.is_unused()) {
            outbox.close();
        }
    }
}

impl Shared {
    /// Opens a connection, and reads its replies until it closes. Then fails all open calls as lost.
    fn run(&self, outbox: &Arc<Outbox>) {
        let trouble = match self.dial().map(Arc::new) {
            Ok(stream) => {
                let ended = catch_unwind(AssertUnwindSafe(|| self.converse(&stream, outbox)));
                let _ = stream.shutdown(Shutdown::Both);
                ended.ok().and_then(Result::err)
            }
            Err(error) => Some(error.into()),
        };
        // The connection of an end that is dropped ends on purpose.
        let is_needed = !self.state.lock().is_unused();
        if let Some(trouble) = trouble.as_ref().filter(|_| is_needed) {
            self.host.reports.cannot_call(&self.address, &trouble.to_string());
        }
        std::thread::sleep(UNREACHABLE_PAUSE);
        let open = {
            let mut state = self.state.lock();
            (state.outbox, state.trouble) = (None, trouble);
            std::mem::take(&mut state.open)
        };
        outbox.close();
        open.into_values().for_each(|then| _ = catch_unwind(AssertUnwindSafe(|| then(Err(CallError::Lost)))));
    }

    fn dial(&self) -> io::Result<TcpStream> {
        let mut dialed = Err(io::Error::other("the host name did not resolve to an address"));
        for address in super::split(&self.address).1.to_socket_addrs()? {
            dialed = dialed.or_else(|_| TcpStream::connect_timeout(&address, CONNECT_TIMEOUT));
        }
        dialed
    }

    /// Does the handshake, and then reads replies. No request is sent before both sides have accepted each other.
    fn converse(&self, stream: &Arc<TcpStream>, outbox: &Arc<Outbox>) -> Result<(), Trouble> {
        stream.set_nodelay(true)?;
        let (input, mut output) = socket_halves::halves(stream, GREETING_TIME);
        let silences = Arc::new(AtomicU32::new(0));
        let mut frames = Frames::new(PingingReader { input, outbox, silences: &silences });
        #[cfg(feature = "tls")]
        if let Some(tls) = &self.host.tls {
            tls.connect(&mut frames.get_mut().input, &mut output)?;
        }
        let (name, introduction) = (super::split(&self.address).0, self.host.introduction());
        let hello = Frame { kind: Kind::Hello, call: 0, name, body: &introduction };
        output.send(&frame::opening(&[hello, Frame::empty(Kind::Ping, 0)]))?;
        frames.greeting()?;
        self.check_greeting(&frames.read()?)?;
        self.state.lock().trouble = None;

        frames.get_mut().input.socket.set_idle_timeout(PING_INTERVAL)?;
        let (requests, counted) = (Arc::clone(outbox), Arc::clone(&silences));
        super::spawn("requests", move || requests.run(output, || counted.store(0, Ordering::Relaxed)))?;
        self.read_replies(&mut frames, outbox)
    }

    /// Checks the server's answer to the handshake. Fails if the server refuses this caller, or if this process's
    /// `Gate` rejects the server.
    fn check_greeting(&self, first: &Frame<'_>) -> Result<(), Trouble> {
        let approve = || self.host.approve(first.body).map_err(|why| Trouble::refused(why.as_bytes()));
        match first.kind {
            Kind::Hello | Kind::Ping => approve(),
            Kind::Refused if first.body.is_empty() => Err(Trouble::refused(first.name.as_bytes())),
            // The gate may know better why the two sides do not belong together.
            Kind::Refused => approve().and(Err(Trouble::refused(first.name.as_bytes()))),
            _ => Err(io::Error::from(ErrorKind::InvalidData).into()),
        }
    }

    fn read_replies(&self, frames: &mut Frames<PingingReader<'_>>, outbox: &Outbox) -> Result<(), Trouble> {
        let (mut pinged, mut has_reply) = (Instant::now(), false);
        loop {
            // The server needs signs of life too, while it only answers.
            if pinged.elapsed() > SILENCES_MAX * PING_INTERVAL {
                pinged = Instant::now();
                outbox.push(&Frame::empty(Kind::Ping, 0));
            }
            let Frame { kind, call, name, body } = frames.read()?;
            match kind {
                Kind::Reply => {
                    if !std::mem::replace(&mut has_reply, true) {
                        self.host.reports.has_called(&self.address);
                    }
                    self.finish(call, Ok(body));
                }
                Kind::Refused if call == 0 => return Err(Trouble::refused(name.as_bytes())),
                Kind::Refused => {
                    self.state.lock().trouble = Some(Trouble::refused(body));
                    self.finish(call, Err(CallError::Refused));
                }
                Kind::Abandoned => self.finish(call, Err(CallError::Lost)),
                Kind::Ping => {}
                Kind::Hello | Kind::Request => return Err(io::Error::from(ErrorKind::InvalidData).into()),
            }
        }
    }

    fn finish(&self, call: u64, result: Result<&[u8], CallError>) {
        let mut state = self.state.lock();
        let Some(then) = state.open.remove(&call) else { return };
        state.close_if_unused();
        drop(state);
        then(result);
    }
}

/// A reader that pings a silent server, and fails if the server stays silent.
struct PingingReader<'a> {
    input: Input,
    outbox: &'a Outbox,
    silences: &'a AtomicU32,
}

impl Read for PingingReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.silences.store(0, Ordering::Relaxed);
        loop {
            match self.input.read(buffer) {
                Err(error) if error.kind() == ErrorKind::TimedOut && !self.input.socket.has_deadline() => {
                    if self.silences.fetch_add(1, Ordering::Relaxed) + 1 >= SILENCES_MAX {
                        return Err(error);
                    }
                    self.outbox.push(&Frame::empty(Kind::Ping, 0));
                }
                read => return read,
            }
        }
    }
}
