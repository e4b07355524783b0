//! The server's side of one connection: it does the handshake, and then reads and dispatches requests.
//!
//! Malformed bytes end their own connection, and affect no other connection.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, Shutdown, TcpStream};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use super::admission_policy::{Pass, Role, Visitor};
use super::connections::{ConnectionKind, LastUse};
use super::frame::{self, Frame, Frames, GREETING, Head, Kind, TLS_HANDSHAKE};
use super::limits::{SMALL_BYTES, Share};
use super::outbox::Outbox;
use super::server::Shared;
use super::socket_halves::{self, Input, Output};
use crate::connection_error::{Trouble, refusal};
use crate::observe::Message;
use crate::service::ReplySink;

/// A connection is closed after this much silence. A live caller pings much more often.
const SILENCE_MAX: Duration = Duration::from_secs(60);
/// How long a request may wait for memory when the server's limit on unanswered requests (`Limits::open_bytes`) is
/// reached. After that it is dropped.
const ROOM_TIME: Duration = Duration::from_secs(1);
const ROOM_POLL: Duration = Duration::from_millis(5);
/// The bytes that each unanswered request is charged against the server's memory limit, on top of its arguments.
const REQUEST_OVERHEAD_BYTES: usize = 512;

struct Session {
    server: Arc<Shared>,
    last_use: LastUse,
    caller: IpAddr,
    certificate: Option<Role>,
    frames: Frames<Input>,
}

/// Serves one connection until it ends. Always shuts the socket down, so the caller learns that its open calls are
/// lost.
pub(super) fn run(server: Arc<Shared>, stream: &Arc<TcpStream>, last_use: LastUse) {
    let Ok(caller) = stream.set_nodelay(true).and_then(|()| stream.peer_addr()) else { return };
    let (input, output) = socket_halves::halves(stream, server.limits.greeting_time);
    let mut session = Session { server, last_use, caller: caller.ip(), certificate: None, frames: Frames::new(input) };
    let _ = catch_unwind(AssertUnwindSafe(|| session.converse(output)));
    let _ = stream.shutdown(Shutdown::Both);
}

impl Session {
    fn converse(&mut self, mut output: Output) {
        let mut pass = match self.greet(&mut output) {
            Ok(pass) => pass,
            Err(error) => {
                if self.report(error, "its greeting").is_some() {
                    let _ = output.stream.shutdown(Shutdown::Write);
                    self.frames.get_mut().socket.linger();
                }
                return;
            }
        };
        let Shared { limits, unread, .. } = &*self.server;
        let is_bounded = !pass.is_peer && limits.unread_bytes < usize::MAX;
        if is_bounded {
            let _ = output.stream.set_write_timeout(Some(limits.greeting_time.saturating_mul(4)));
        }
        let outbox = Arc::new(Outbox::new(is_bounded.then(|| (Arc::clone(unread), limits.unread_bytes))));
        let replies = Arc::clone(&outbox);
        if super::spawn("replies", move || replies.run(output, || {})).is_ok()
            && let Ok(Err(error)) = catch_unwind(AssertUnwindSafe(|| self.read_requests(&mut pass, &outbox)))
            && let Some(why) = self.report(error, "a request")
        {
            outbox.push(&Frame { name: &why, ..Frame::empty(Kind::Refused, 0) });
            self.frames.get_mut().socket.linger();
        }
        outbox.close();
    }

    /// Logs why a connection has failed, unless the caller has merely disconnected. Returns the reason if the caller is
    /// refused. `awaited` names what the server was waiting for, for the log line of a timeout.
    fn report(&mut self, error: io::Error, awaited: &str) -> Option<String> {
        let reports = &self.server.host.reports;
        if error.kind() == ErrorKind::TimedOut && self.frames.get_mut().socket.has_deadline() {
            reports.refused(self.caller, &format!("timed out waiting for {awaited}"));
        }
        let Trouble::Refused(why) = error.into() else { return None };
        reports.refused(self.caller, &why);
        Some(why)
    }

    /// Does the server's side of the handshake, and returns the rights of the admitted caller.
    fn greet(&mut self, output: &mut Output) -> io::Result<Pass> {
        let turn_away = |output: &mut Output, why: &str, introduction: &[u8]| {
            let _ =
                output.send(&frame::opening(&[Frame { kind: Kind::Refused, call: 0, name: why, body: introduction }]));
            refusal(why)
        };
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
        self.frames.greeting().inspect_err(|error| {
            // A caller of another version reads this server's version, and reports the mismatch too.
            if error.get_ref().is_some() {
                let _ = output.send(GREETING);
            }
        })?;
        let head = self.frames.head()?;
        let (admitted, is_introduced) = (self.admit(head)?, head.body_bytes > 0);
        // It is read after the admission, so it has what the gate has learned from this caller.
        let introduction = if is_introduced { self.server.host.introduction() } else { Vec::new() };
        let pass = admitted.map_err(|why| turn_away(output, &why, &introduction))?;
        if pass.is_peer {
            self.server.connections.make_peer(&self.last_use);
            self.server.make_room(ConnectionKind::Peer, self.server.limits.peers);
        }
        let hello = [Frame { body: &introduction, ..Frame::empty(Kind::Hello, 0) }];
        output.send(&frame::opening(if introduction.is_empty() { &[] } else { &hello }))?;
        self.frames.get_mut().socket.set_idle_timeout(SILENCE_MAX)?;
        Ok(pass)
    }

    /// Reads the body of a `Hello` frame, and decides whether to admit the caller. The inner error is the reason to
    /// refuse it.
    fn admit(&mut self, head: Head) -> io::Result<Result<Pass, String>> {
        if head.kind != Kind::Hello {
            return Err(ErrorKind::InvalidData.into());
        }
        let (hello, own) = (self.frames.body(head)?, &self.server.name);
        let admitted = if ["", own].contains(&hello.name) {
            self.server.host.admit(Visitor { introduction: hello.body, certificate: self.certificate })
        } else {
            Err(format!("the caller asked for `{}`, but the server is `{own}`", hello.name))
        };
        Ok(admitted.map_err(|why| crate::connection_error::printable(&why)))
    }

    fn read_requests(&mut self, pass: &mut Pass, outbox: &Arc<Outbox>) -> io::Result<()> {
        loop {
            let head = self.frames.head()?;
            match head.kind {
                Kind::Request => {
                    (pass.check)(self.frames.name()).map_err(refusal)?;
                    self.server.connections.touch(&self.last_use);
                    self.read_request(head, pass.is_peer, outbox)?;
                }
                Kind::Ping if head.body_bytes == 0 => _ = outbox.push(&Frame::empty(Kind::Ping, 0)),
                // A caller stays a peer or a client for the life of its connection.
                _ => pass.check = self.admit(head)?.map_err(refusal)?.check,
            }
        }
    }

    fn read_request(&mut self, head: Head, is_peer: bool, outbox: &Arc<Outbox>) -> io::Result<()> {
        let Shared { limits, host, .. } = &*self.server;
        if !is_peer && head.body_bytes > limits.request_bytes {
            let most = limits.request_bytes;
            host.reports.reached_limit(&format!("refused a client's request of more than {most} bytes"));
            let why = format!("the request is {} bytes, but the server accepts at most {most}", head.body_bytes);
            PendingReply::new(&self.server, outbox, head.call, None).refuse(why);
            return self.frames.skip(head);
        }
        if is_peer || limits.open_bytes == usize::MAX {
            let reply = |server| PendingReply::new(server, outbox, head.call, None);
            return self.frames.body(head).map(|request| handle(&self.server, &request, is_peer, reply(&self.server)));
        }
        // A small request takes its share when it has come, so that a caller that stalls holds nothing.
        let is_small = head.body_bytes <= SMALL_BYTES;
        let mut share = None;
        if !is_small {
            share = take_share(&self.server, head.body_bytes, limits.open_bytes / 2);
            if share.is_none() {
                PendingReply::new(&self.server, outbox, head.call, None).abandon();
                return self.frames.skip(head);
            }
            self.frames.get_mut().socket.set_deadline(limits.greeting_time.saturating_mul(4));
        }
        let request = self.frames.body(head)?;
        match share.or_else(|| take_share(&self.server, head.body_bytes, limits.open_bytes)) {
            Some(share) => {
                handle(&self.server, &request, false, PendingReply::new(&self.server, outbox, head.call, Some(share)))
            }
            None => PendingReply::new(&self.server, outbox, head.call, None).abandon(),
        }
        if !is_small {
            self.frames.release();
            self.frames.get_mut().socket.set_idle_timeout(SILENCE_MAX)?;
        }
        Ok(())
    }
}

/// Reserves memory for a request of `bytes` bytes, and waits for up to a second while unanswered requests already hold
/// `most` bytes. Returns None if the time runs out. Nothing is read from the caller during the wait, which slows the
/// caller down.
fn take_share(server: &Shared, bytes: usize, most: usize) -> Option<Share> {
    let mut deadline = None;
    loop {
        if let Some(share) = server.open_bytes.take(bytes + REQUEST_OVERHEAD_BYTES, most) {
            return Some(share);
        }
        if Instant::now() >= *deadline.get_or_insert_with(|| Instant::now() + ROOM_TIME) {
            server.host.reports.reached_limit(&format!(
                "dropped a client's request: pending requests have reached the limit of {most} bytes"
            ));
            return None;
        }
        std::thread::sleep(ROOM_POLL);
    }
}

fn handle(server: &Arc<Shared>, request: &Frame<'_>, is_peer: bool, reply: Box<PendingReply>) {
    match server.service.find(request.name) {
        None => {
            reply.refuse(format!("the server has no method `{}`", crate::connection_error::printable(request.name)))
        }
        Some(method) if !method.may_wait => (method.handler)(request.body, reply),
        Some(_) => {
            let (shared, name, args) = (Arc::clone(server), request.name.to_owned(), request.body.to_vec());
            let pool = if is_peer { &server.peers_pool } else { &server.clients_pool };
            pool.run(Box::new(move || (shared.service.find(&name).expect("it was found").handler)(&args, reply)));
        }
    }
}

/// The reply to one request. It is sent when it is dropped, so each request gets exactly one reply frame.
struct PendingReply {
    outbox: Arc<Outbox>,
    open: Arc<AtomicUsize>,
    share: Option<Share>,
    call: u64,
    kind: Kind,
    body: Vec<u8>,
}

impl PendingReply {
    fn new(server: &Shared, outbox: &Arc<Outbox>, call: u64, share: Option<Share>) -> Box<Self> {
        server.open.fetch_add(1, Ordering::Relaxed);
        let (outbox, open) = (Arc::clone(outbox), Arc::clone(&server.open));
        Box::new(Self { outbox, open, share, call, kind: Kind::Abandoned, body: Vec::new() })
    }
}

impl ReplySink for PendingReply {
    fn reply(mut self: Box<Self>, _reply: &dyn Message, bytes: Vec<u8>) {
        (self.kind, self.body) = (Kind::Reply, bytes);
    }

    fn refuse(mut self: Box<Self>, why: String) {
        (self.kind, self.body) = (Kind::Refused, why.into_bytes());
    }

    fn abandon(self: Box<Self>) {}
}

impl Drop for PendingReply {
    fn drop(&mut self) {
        self.open.fetch_sub(1, Ordering::Relaxed);
        self.share = None;
        if !self.outbox.push(&Frame { body: &self.body, ..Frame::empty(self.kind, self.call) }) {
            self.outbox.close(); // Or the caller would wait for ever.
        }
    }
}
