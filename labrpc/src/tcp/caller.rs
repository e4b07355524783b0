//! The calling side of a connection: its open calls, and the thread that reads their replies.
//!
//! Boundary: bytes to one address, and back. Each call ends exactly once.

use std::collections::BTreeMap;
use std::fmt;
use std::io::{self, ErrorKind, Read};
use std::net::{Shutdown, TcpStream, ToSocketAddrs};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::frame::{Frame, Frames, Kind};
use super::outbox::Outbox;
use crate::error::CallError;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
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
    address: String,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// That of the present connection.
    outbox: Option<Arc<Outbox>>,
    open: BTreeMap<u64, Then>,
    calls: u64,
    /// No end is left: the connection ends with its last call.
    is_dropped: bool,
}

impl Caller {
    pub(super) fn new(address: String) -> Self {
        Self(Arc::new(Shared { address, state: Mutex::default() }))
    }

    pub(crate) fn address(&self) -> &str {
        &self.0.address
    }

    /// Sends a request, and does not wait.
    pub(crate) fn call(&self, name: &str, body: &[u8], then: Then) {
        let mut state = self.0.state.lock();
        if state.outbox.is_none() {
            state.outbox = self.connect();
        }
        state.calls += 1;
        let call = state.calls;
        let Some(outbox) = state.outbox.clone().filter(|_| state.open.len() < CALLS_MAX) else {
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
        let outbox = Arc::new(Outbox::new());
        outbox.push(&Frame { name: super::split(self.address()).0, ..Frame::empty(Kind::Hello, 0) });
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
    fn close_if_unused(&self) {
        if let Some(outbox) = self.outbox.as_ref().filter(|_| self.is_dropped && self.open.is_empty()) {
            outbox.close();
        }
    }
}

impl Shared {
    /// The life of a connection. Whatever ends it, its open calls are lost.
    fn run(&self, outbox: &Arc<Outbox>) {
        if let Some(stream) = self.dial().map(Arc::new) {
            let _ = catch_unwind(AssertUnwindSafe(|| self.read_replies(&stream, outbox)));
            let _ = stream.shutdown(Shutdown::Both);
        }
        std::thread::sleep(UNREACHABLE_PAUSE);
        let open = {
            let mut state = self.state.lock();
            state.outbox = None;
            std::mem::take(&mut state.open)
        };
        outbox.close();
        open.into_values().for_each(|then| _ = catch_unwind(AssertUnwindSafe(|| then(Err(CallError::Lost)))));
    }

    fn dial(&self) -> Option<TcpStream> {
        let mut addresses = super::split(&self.address).1.to_socket_addrs().ok()?;
        addresses.find_map(|address| TcpStream::connect_timeout(&address, CONNECT_TIMEOUT).ok())
    }

    fn read_replies(&self, stream: &Arc<TcpStream>, outbox: &Arc<Outbox>) -> io::Result<()> {
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(PING_INTERVAL))?;
        let silences = Arc::new(AtomicU32::new(0));
        let (written, requests, counted) = (Arc::clone(stream), Arc::clone(outbox), Arc::clone(&silences));
        super::spawn("requests", move || requests.run(&written, || counted.store(0, Ordering::Relaxed)))?;
        let mut frames = Frames::new(Watched { stream, outbox, silences: &silences })?;
        let mut pinged = Instant::now();
        loop {
            // The server needs signs of life too, while it only answers.
            if pinged.elapsed() > SILENCES_MAX * PING_INTERVAL {
                pinged = Instant::now();
                outbox.push(&Frame::empty(Kind::Ping, 0));
            }
            let Frame { kind, call, body, .. } = frames.read()?;
            match kind {
                Kind::Reply => self.finish(call, Ok(body)),
                Kind::Refused => self.finish(call, Err(CallError::Refused)),
                Kind::Abandoned => self.finish(call, Err(CallError::Lost)),
                Kind::Ping => {}
                Kind::Hello | Kind::Request => return Err(ErrorKind::InvalidData.into()),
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
    stream: &'a TcpStream,
    outbox: &'a Outbox,
    silences: &'a AtomicU32,
}

impl Read for Watched<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.silences.store(0, Ordering::Relaxed);
        loop {
            match self.stream.read(buffer) {
                // Systems differ in which of the two a timeout is.
                Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => {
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
