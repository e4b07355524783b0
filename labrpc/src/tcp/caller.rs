//! The calling side of a connection: its open calls, and the thread that reads their replies.

use std::collections::BTreeMap;
use std::fmt;
use std::io::{self, ErrorKind, Read};
use std::net::{Shutdown, TcpStream, ToSocketAddrs};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::frame::{self, Frame, Frames, Kind};
use super::host::Host;
use super::outbox::Outbox;
use super::stream::{self, Input};
use super::trouble::Trouble;
use crate::error::CallError;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a server may take to answer the greeting.
const GREETING_TIME: Duration = Duration::from_secs(2);
/// Calls to a server that cannot be reached take this long. Else a caller that asks again at once would spin.
const UNREACHABLE_PAUSE: Duration = Duration::from_millis(10);
/// After this much silence the server is asked for a sign of life.
const PING_INTERVAL: Duration = Duration::from_millis(500);
/// After so many such intervals in a row it is given up.
const SILENCES_MAX: u32 = 4;
const CALLS_MAX: usize = 4096;

type Then = Box<dyn FnOnce(Result<&[u8], CallError>) + Send>;

/// What the clones of an end share.
pub(crate) struct Caller(Arc<Shared>);

struct Shared {
    host: Host,
    address: String,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// That of the present connection.
    outbox: Option<Arc<Outbox>>,
    open: BTreeMap<u64, Then>,
    calls: u64,
    /// The server gets this revision of the host's introduction, or a later one, before the next request.
    revision: u64,
    trouble: Option<Trouble>,
    /// No end is left: the connection ends with its last call.
    is_dropped: bool,
}

impl Caller {
    pub(super) fn new(host: Host, address: String) -> Self {
        Self(Arc::new(Shared { host, address, state: Mutex::default() }))
    }

    pub(crate) fn address(&self) -> &str {
        &self.0.address
    }

    pub(crate) fn host(&self) -> &Host {
        &self.0.host
    }

    pub(crate) fn trouble(&self) -> Option<Trouble> {
        self.0.state.lock().trouble.clone()
    }

    /// Sends a request, and does not wait.
    pub(crate) fn call(&self, name: &str, body: &[u8], then: Then) {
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
            return then(Err(CallError::Lost));
        };
        state.open.insert(call, then);
        drop(state);
        if !outbox.push(&Frame { kind: Kind::Request, call, name, body }) {
            self.0.finish(call, Err(CallError::Lost));
        }
    }

    fn connect(&self) -> Option<Arc<Outbox>> {
        let outbox = Arc::new(Outbox::new(None));
        let (shared, own) = (Arc::clone(&self.0), Arc::clone(&outbox));
        super::spawn("replies", move || shared.run(&own)).ok().map(|_| outbox)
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
    /// The life of a connection. Whatever ends it, its open calls are lost.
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
        let mut dialed = Err(io::Error::other("the host has no address"));
        for address in super::split(&self.address).1.to_socket_addrs()? {
            dialed = dialed.or_else(|_| TcpStream::connect_timeout(&address, CONNECT_TIMEOUT));
        }
        dialed
    }

    /// Greets, and then reads replies. No request leaves before both sides have accepted each other.
    fn converse(&self, stream: &Arc<TcpStream>, outbox: &Arc<Outbox>) -> Result<(), Trouble> {
        stream.set_nodelay(true)?;
        let (input, mut output) = stream::halves(stream, GREETING_TIME);
        let silences = Arc::new(AtomicU32::new(0));
        let mut frames = Frames::new(Watched { input, outbox, silences: &silences });
        #[cfg(feature = "tls")]
        if let Some(tls) = &self.host.tls {
            tls.connect(&mut frames.get_mut().input, &mut output)?;
        }
        let (name, introduction) = (super::split(&self.address).0, self.host.introduction());
        let hello = Frame { kind: Kind::Hello, call: 0, name, body: &introduction };
        output.send(&frame::opening(&[hello, Frame::empty(Kind::Ping, 0)]))?;
        frames.greeting()?;
        self.judge(&frames.read()?)?;
        self.state.lock().trouble = None;

        frames.get_mut().input.socket.relax(PING_INTERVAL)?;
        let (requests, counted) = (Arc::clone(outbox), Arc::clone(&silences));
        super::spawn("requests", move || requests.run(output, || counted.store(0, Ordering::Relaxed)))?;
        self.read_replies(&mut frames, outbox)
    }

    /// Judges the server's first frame.
    fn judge(&self, first: &Frame<'_>) -> Result<(), Trouble> {
        let approve = || self.host.approve(first.body).map_err(|why| Trouble::told(why.as_bytes()));
        match first.kind {
            Kind::Hello | Kind::Ping => approve(),
            Kind::Refused if first.body.is_empty() => Err(Trouble::told(first.name.as_bytes())),
            // The gate may know better why the two sides do not belong together.
            Kind::Refused => approve().and(Err(Trouble::told(first.name.as_bytes()))),
            _ => Err(io::Error::from(ErrorKind::InvalidData).into()),
        }
    }

    fn read_replies(&self, frames: &mut Frames<Watched<'_>>, outbox: &Outbox) -> Result<(), Trouble> {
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
                Kind::Refused if call == 0 => return Err(Trouble::told(name.as_bytes())),
                Kind::Refused => {
                    self.state.lock().trouble = Some(Trouble::told(body));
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

/// A stream that fails when the server gives no sign of life.
struct Watched<'a> {
    input: Input,
    outbox: &'a Outbox,
    silences: &'a AtomicU32,
}

impl Read for Watched<'_> {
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
