//! The server side of one connection, which performs the handshake and then reads and dispatches requests.
//!
//! Malformed input closes only the connection that it arrived on.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, Shutdown, TcpStream};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use super::admission_policy::{Pass, Role, Visitor};
use super::connections::{ConnectionKind, LastUse};
use super::frame::{self, Frame, Frames, Header, Kind, TLS_HANDSHAKE, VERSION_LINE};
use super::limits::{Reservation, SMALL_BYTES};
use super::outbox::Outbox;
use super::server::Shared;
use super::socket_halves::{self, Input, Output};
use crate::connection_error::{ConnectionError, refusal};
use crate::observe::Message;
use crate::service::ReplySink;

/// A connection is closed if nothing is received for this long. A live caller sends pings much more often.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a request may wait for memory when the server's limit on unanswered requests (`Limits::open_bytes`) is
/// reached. After that it is dropped.
const MEMORY_TIMEOUT: Duration = Duration::from_secs(1);
const MEMORY_POLL_INTERVAL: Duration = Duration::from_millis(5);
/// The per-request overhead that counts toward the server's memory limit, in addition to the request's arguments.
const REQUEST_OVERHEAD_BYTES: usize = 512;

/// The server's decision about a caller's `Hello` frame.
enum Admission {
    Admitted(Pass),
    /// The caller is rejected for this reason, which is safe to print.
    Rejected(String),
}

struct Session {
    server: Arc<Shared>,
    last_use: LastUse,
    caller: IpAddr,
    certificate: Option<Role>,
    frames: Frames<Input>,
}

/// Serves one connection until it ends, then shuts down the socket so that the caller knows its pending calls are lost.
pub(super) fn run(server: Arc<Shared>, stream: &Arc<TcpStream>, last_use: LastUse) {
    let Ok(caller) = stream.set_nodelay(true).and_then(|()| stream.peer_addr()) else { return };
    let (input, output) = socket_halves::halves(stream, server.limits.greeting_time);
    let mut session = Session { server, last_use, caller: caller.ip(), certificate: None, frames: Frames::new(input) };
    let _ = catch_unwind(AssertUnwindSafe(|| session.serve(output)));
    let _ = stream.shutdown(Shutdown::Both);
}

impl Session {
    /// Performs the handshake, starts the writer thread and handles requests until the connection ends.
    fn serve(&mut self, mut output: Output) {
        let mut pass = match self.handshake(&mut output) {
            Ok(pass) => pass,
            Err(error) => {
                let rejection = self.report(error, "its greeting");
                if rejection.is_some() {
                    let _ = output.stream.shutdown(Shutdown::Write);
                    self.frames.get_mut().socket.linger();
                }
                return;
            }
        };

        // A client that stops reading its replies must not tie up the memory budget indefinitely.
        let Shared { limits, unread, .. } = &*self.server;
        let is_bounded = !pass.is_peer && limits.unread_bytes < usize::MAX;
        if is_bounded {
            let _ = output.stream.set_write_timeout(Some(limits.greeting_time.saturating_mul(4)));
        }
        let outbox = Arc::new(Outbox::new(is_bounded.then(|| (Arc::clone(unread), limits.unread_bytes))));
        let replies = Arc::clone(&outbox);
        let has_writer = super::spawn("replies", move || replies.run(output, || {})).is_ok();
        if has_writer {
            // Catch panics from handlers so that the outbox is always closed, which stops the writer thread.
            let ended = catch_unwind(AssertUnwindSafe(|| self.read_requests(&mut pass, &outbox)));
            if let Ok(Err(error)) = ended {
                let rejection = self.report(error, "a request");
                if let Some(why) = rejection {
                    outbox.push(&Frame { name: &why, ..Frame::empty(Kind::Refused, 0) });
                    self.frames.get_mut().socket.linger();
                }
            }
        }
        outbox.close();
    }

    /// Logs why a connection failed, unless the caller just disconnected. If the caller was rejected, returns the
    /// reason. `awaited` describes what the server was waiting for, and is used in the timeout message.
    fn report(&mut self, error: io::Error, awaited: &str) -> Option<String> {
        let reports = &self.server.host.reports;
        if error.kind() == ErrorKind::TimedOut && self.frames.get_mut().socket.has_deadline() {
            reports.refused(self.caller, &format!("timed out waiting for {awaited}"));
        }
        let ConnectionError::Refused(why) = error.into() else { return None };
        reports.refused(self.caller, &why);
        Some(why)
    }

    /// Performs the server side of the handshake and returns the admitted caller's permissions.
    fn handshake(&mut self, output: &mut Output) -> io::Result<Pass> {
        let turn_away = |output: &mut Output, why: &str, introduction: &[u8]| {
            let _ =
                output.send(&frame::opening(&[Frame { kind: Kind::Refused, call: 0, name: why, body: introduction }]));
            refusal(why)
        };

        // Both sides must agree on whether to use TLS. The first byte reveals the caller's choice.
        let asks_for_tls = self.frames.get_mut().socket.peek()? == TLS_HANDSHAKE;
        #[cfg(feature = "tls")]
        if let Some(tls) = &self.server.host.tls {
            if !asks_for_tls {
                return Err(turn_away(output, "the server uses TLS, but the caller does not", &[]));
            }
            self.certificate = Some(tls.accept(self.frames.get_mut(), output)?);
        }
        if asks_for_tls && self.certificate.is_none() {
            return Err(turn_away(output, "the caller uses TLS, but the server does not", &[]));
        }

        // Check the protocol version before parsing any frames.
        self.frames.read_version().inspect_err(|error| {
            // If the versions differ, send ours so that the caller can report the mismatch too.
            if error.get_ref().is_some() {
                let _ = output.send(VERSION_LINE);
            }
        })?;
        let header = self.frames.header()?;
        let admitted = self.admit(header)?;
        let has_introduction = header.body_bytes > 0;
        // Fetch our handshake data after `admit`, so that it reflects anything the gate learned from this caller.
        let introduction = if has_introduction { self.server.host.introduction() } else { Vec::new() };
        let pass = match admitted {
            Admission::Admitted(pass) => pass,
            Admission::Rejected(why) => return Err(turn_away(output, &why, &introduction)),
        };

        // Every connection starts out as a client, but peers count toward a separate limit.
        if pass.is_peer {
            self.server.connections.mark_as_peer(&self.last_use);
            self.server.make_room(ConnectionKind::Peer, self.server.limits.peers);
        }
        let hello = [Frame { body: &introduction, ..Frame::empty(Kind::Hello, 0) }];
        output.send(&frame::opening(if introduction.is_empty() { &[] } else { &hello }))?;
        self.frames.get_mut().socket.set_idle_timeout(IDLE_TIMEOUT)?;
        Ok(pass)
    }

    /// Reads the body of a `Hello` frame and decides whether to admit the caller. Any other kind of frame is an error.
    fn admit(&mut self, header: Header) -> io::Result<Admission> {
        if header.kind != Kind::Hello {
            return Err(ErrorKind::InvalidData.into());
        }
        let hello = self.frames.body(header)?;
        let server_name = &self.server.name;
        let admitted = if ["", server_name].contains(&hello.name) {
            self.server.host.admit(Visitor { introduction: hello.body, certificate: self.certificate })
        } else {
            Err(format!("the caller asked for `{}`, but the server is `{server_name}`", hello.name))
        };
        Ok(match admitted {
            Ok(pass) => Admission::Admitted(pass),
            Err(why) => Admission::Rejected(crate::connection_error::printable(&why)),
        })
    }

    fn read_requests(&mut self, pass: &mut Pass, outbox: &Arc<Outbox>) -> io::Result<()> {
        loop {
            let header = self.frames.header()?;
            match header.kind {
                Kind::Request => {
                    (pass.check)(self.frames.name()).map_err(refusal)?;
                    self.server.connections.touch(&self.last_use);
                    self.read_request(header, pass.is_peer, outbox)?;
                }
                Kind::Ping if header.body_bytes == 0 => _ = outbox.push(&Frame::empty(Kind::Ping, 0)),
                // A repeated `Hello` updates the caller's permissions, but cannot change whether it is a peer or a
                // client.
                _ => match self.admit(header)? {
                    Admission::Admitted(updated) => pass.check = updated.check,
                    Admission::Rejected(why) => return Err(refusal(why)),
                },
            }
        }
    }

    /// Reads the body of one request and dispatches it, enforcing the server's memory limits for clients.
    fn read_request(&mut self, header: Header, is_peer: bool, outbox: &Arc<Outbox>) -> io::Result<()> {
        let Shared { limits, host, .. } = &*self.server;

        // Reject an oversized request without buffering it.
        if !is_peer && header.body_bytes > limits.request_bytes {
            let limit = limits.request_bytes;
            host.reports.reached_limit(&format!("refused a client's request of more than {limit} bytes"));
            let why = format!("the request is {} bytes, but the server accepts at most {limit}", header.body_bytes);
            PendingReply::new(&self.server, outbox, header.call, None).refuse(why);
            return self.frames.skip(header);
        }

        // No reservation is needed if the caller is a peer or memory is unlimited.
        if is_peer || limits.open_bytes == usize::MAX {
            let request = self.frames.body(header)?;
            handle(&self.server, &request, is_peer, PendingReply::new(&self.server, outbox, header.call, None));
            return Ok(());
        }

        // Reserve memory for a large request before reading its body, and limit how long the read may take. A small
        // request is read first, so that a caller that stalls does not hold a reservation.
        let is_small = header.body_bytes <= SMALL_BYTES;
        let mut reservation = None;
        if !is_small {
            reservation = reserve_memory(&self.server, header.body_bytes, limits.open_bytes / 2);
            if reservation.is_none() {
                PendingReply::new(&self.server, outbox, header.call, None).abandon();
                return self.frames.skip(header);
            }
            self.frames.get_mut().socket.set_deadline(limits.greeting_time.saturating_mul(4));
        }
        let request = self.frames.body(header)?;
        match reservation.or_else(|| reserve_memory(&self.server, header.body_bytes, limits.open_bytes)) {
            Some(reservation) => handle(
                &self.server,
                &request,
                false,
                PendingReply::new(&self.server, outbox, header.call, Some(reservation)),
            ),
            None => PendingReply::new(&self.server, outbox, header.call, None).abandon(),
        }

        // After a large request, free its buffer and remove its read deadline.
        if !is_small {
            self.frames.release();
            self.frames.get_mut().socket.set_idle_timeout(IDLE_TIMEOUT)?;
        }
        Ok(())
    }
}

/// Reserves memory for a request of `bytes` bytes. If pending requests already use `limit` bytes, waits up to a second
/// and returns `None` on timeout. The connection is not read during the wait, which applies backpressure to the caller.
fn reserve_memory(server: &Shared, bytes: usize, limit: usize) -> Option<Reservation> {
    let mut deadline = None;
    loop {
        if let Some(reservation) = server.open_bytes.reserve(bytes + REQUEST_OVERHEAD_BYTES, limit) {
            return Some(reservation);
        }
        let now = Instant::now();
        let deadline = *deadline.get_or_insert_with(|| now + MEMORY_TIMEOUT);
        if now >= deadline {
            server.host.reports.reached_limit(&format!(
                "dropped a client's request: pending requests have reached the limit of {limit} bytes"
            ));
            return None;
        }
        std::thread::sleep(MEMORY_POLL_INTERVAL);
    }
}

/// Runs a request's handler: on a pool thread if it may block, and on the connection's thread otherwise.
fn handle(server: &Arc<Shared>, request: &Frame<'_>, is_peer: bool, reply: Box<PendingReply>) {
    match server.service.find(request.name) {
        None => {
            reply.refuse(format!("the server has no method `{}`", crate::connection_error::printable(request.name)))
        }
        Some(method) if !method.may_block => (method.handler)(request.body.into(), reply),
        Some(_) => {
            let shared = Arc::clone(server);
            let name = request.name.to_owned();
            let args = request.body.to_vec();
            let pool = if is_peer { &server.peer_pool } else { &server.client_pool };
            pool.run(Box::new(move || (shared.service.find(&name).expect("it was found").handler)(args.into(), reply)));
        }
    }
}

/// The reply to one request. Dropping this value sends the reply, so each request gets exactly one reply frame.
struct PendingReply {
    outbox: Arc<Outbox>,
    open: Arc<AtomicUsize>,
    reservation: Option<Reservation>,
    call: u64,
    kind: Kind,
    body: Vec<u8>,
}

impl PendingReply {
    fn new(server: &Shared, outbox: &Arc<Outbox>, call: u64, reservation: Option<Reservation>) -> Box<Self> {
        server.open.fetch_add(1, Ordering::Relaxed);
        let outbox = Arc::clone(outbox);
        let open = Arc::clone(&server.open);
        Box::new(Self { outbox, open, reservation, call, kind: Kind::Abandoned, body: Vec::new() })
    }
}

impl ReplySink for PendingReply {
    fn reply(mut self: Box<Self>, _reply: &dyn Message, bytes: Vec<u8>) {
        self.kind = Kind::Reply;
        self.body = bytes;
    }

    fn refuse(mut self: Box<Self>, why: String) {
        self.kind = Kind::Refused;
        self.body = why.into_bytes();
    }

    fn abandon(self: Box<Self>) {}
}

impl Drop for PendingReply {
    fn drop(&mut self) {
        self.open.fetch_sub(1, Ordering::Relaxed);
        self.reservation = None;
        let is_queued = self.outbox.push(&Frame { body: &self.body, ..Frame::empty(self.kind, self.call) });
        if !is_queued {
            self.outbox.close(); // Otherwise, the caller would wait forever for this reply.
        }
    }
}
