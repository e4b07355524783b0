//! Tests that a TCP server limits the connections, memory and threads that idle, slow or greedy clients can use.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::{Arc, Barrier, mpsc};
use std::time::Duration;

use labrpc::tcp::{self, Limits};
use labrpc::{CallError, ClientEnd, Responder, Service};

use crate::tcp_gates::{Team, team};

struct Fixture {
    gate: Arc<Team>,
    address: String,
    client: ClientEnd,
    peer: ClientEnd,
    /// Receives the `Responder` for each call to the `keep` method. The call stays pending until the test replies.
    kept: mpsc::Receiver<Responder<()>>,
}

fn fixture(service: Service, change: impl FnOnce(&mut Limits)) -> Fixture {
    let (mut limits, (gate, host), (kept_tx, kept)) = (Limits::default(), team(1, 0), mpsc::channel());
    limits.greeting_time = Duration::from_secs(600);
    change(&mut limits);
    let server = tcp::Server::bind("127.0.0.1:0").expect("a port is free").on(host).limited(limits);
    let address = server.address().to_string();
    let service = service
        .method_later("keep", move |_: String, responder| kept_tx.send(responder).unwrap())
        .method("measure", |text: String| text.len())
        .method("make", |bytes: usize| "x".repeat(bytes));
    server.serve(service);
    Fixture { gate, client: tcp::end(&address), peer: team(1, 0).1.end(&address), address, kept }
}

impl Fixture {
    /// Starts a call that the server leaves unanswered, and waits until the request has arrived. The returned closure
    /// answers the call, and returns its result.
    fn keep(&self, end: &ClientEnd, bytes: usize) -> impl FnOnce() -> Result<(), CallError> + use<> {
        let (done_tx, done_rx) = mpsc::channel();
        end.call_then("", "keep", "x".repeat(bytes), move |_, reply| _ = done_tx.send(reply));
        let responder = self.kept.recv().unwrap();
        move || {
            responder.send(());
            done_rx.recv().unwrap()
        }
    }

    /// Opens a raw connection to the server, and completes the handshake.
    fn connect_raw(&self) -> TcpStream {
        let mut stream = TcpStream::connect(&self.address).unwrap();
        stream.write_all(&[&b"labrpc 1\n"[..], &[0; 17]].concat()).unwrap();
        stream.read_exact(&mut [0; 9]).unwrap();
        stream
    }

    fn lines_with(&self, part: &str) -> usize {
        self.gate.log.lock().iter().filter(|line| line.contains(part)).count()
    }
}

fn measure(end: &ClientEnd, bytes: usize) -> Result<usize, CallError> {
    end.call("measure", &"x".repeat(bytes))
}

/// Returns the bytes of a request frame without its body.
fn head(method: &str, body_bytes: usize) -> Vec<u8> {
    let lengths = [method.len(), body_bytes].map(|length| (length as u32).to_le_bytes());
    [&[1][..], &1_u64.to_le_bytes(), &lengths.concat(), method.as_bytes()].concat()
}

/// Blocks until the server has closed the connection.
fn wait_for_close(mut stream: &TcpStream) {
    assert_eq!(stream.read(&mut [0]).unwrap_or(0), 0);
}

#[test]
fn the_longest_idle_client_is_evicted_but_a_peer_is_not() {
    let fixture = fixture(Service::new(), |limits| limits.clients = 3);
    let (finish_peer_call, finish_client_call) = (fixture.keep(&fixture.peer, 0), fixture.keep(&fixture.client, 0));
    let mut idle = vec![fixture.connect_raw()];
    for round in 0..40 {
        idle.push(fixture.connect_raw());
        assert_eq!(measure(&fixture.client, 1), Ok(1));
        idle.iter().take(round).for_each(wait_for_close);
    }
    assert_eq!((finish_peer_call(), finish_client_call()), (Ok(()), Ok(())));
    let _silent: Vec<_> = (0..20).map(|_| TcpStream::connect(&fixture.address).unwrap()).collect();
    assert_eq!(measure(&tcp::end(&fixture.address), 1), Ok(1));
    assert!((1..5).contains(&fixture.lines_with("clients have reached the limit of 3 connections")));
}

#[test]
fn peers_displace_only_each_other() {
    let fixture = fixture(Service::new(), |limits| limits.peers = 1);
    let (finish_client_call, finish_peer_call) = (fixture.keep(&fixture.client, 0), fixture.keep(&fixture.peer, 0));
    assert_eq!(measure(&fixture.peer.to(&fixture.address), 1), Ok(1));
    assert_eq!((finish_client_call(), finish_peer_call()), (Ok(()), Err(CallError::Lost)));
}

#[test]
fn a_handshake_timeout_closes_the_connection() {
    let fixture = fixture(Service::new(), |limits| limits.greeting_time = Duration::from_millis(50));
    let mut stream = TcpStream::connect(&fixture.address).unwrap();
    let _ = stream.write_all(b"labrpc");
    wait_for_close(&stream);
    assert_eq!(fixture.lines_with("timed out waiting for its greeting"), 1);
}

#[test]
fn an_oversized_client_request_is_rejected_before_its_body_arrives() {
    let fixture = fixture(Service::new(), |limits| limits.request_bytes = 1003);
    assert_eq!(measure(&fixture.client, 1001), Err(CallError::Refused));
    let why = fixture.client.last_error().unwrap().to_string();
    assert_eq!(why, "the request is 1004 bytes, but the server accepts at most 1003");
    assert_eq!((measure(&fixture.client, 1000), measure(&fixture.peer, 1 << 20)), (Ok(1000), Ok(1 << 20)));

    let (mut stream, mut kind) = (fixture.connect_raw(), [0]);
    stream.write_all(&head("measure", 1 << 29)).and_then(|()| stream.read_exact(&mut kind)).unwrap();
    assert_eq!(kind, [3], "it is refused");
}

#[test]
fn open_requests_of_all_clients_share_a_budget() {
    let fixture = fixture(Service::new(), |limits| limits.open_bytes = 200_000);
    let large = fixture.keep(&tcp::end(&fixture.address), 100_000);
    assert_eq!(measure(&fixture.client, 50_000), Err(CallError::Lost));
    assert_eq!(fixture.lines_with("pending requests have reached the limit of 100000 bytes"), 1);
    assert_eq!((measure(&fixture.client, 100), measure(&fixture.peer, 500_000)), (Ok(100), Ok(500_000)));
    let small: Vec<_> = (0..10).map(|_| fixture.keep(&fixture.client, 10_000)).collect();
    assert_eq!(measure(&fixture.client, 100), Err(CallError::Lost));
    small.into_iter().chain([large]).for_each(|answer| assert_eq!(answer(), Ok(())));
    assert_eq!(measure(&fixture.client, 50_000), Ok(50_000));
}

#[test]
fn a_client_that_stalls_in_a_request_loses_its_reservation() {
    let fixture = fixture(Service::new(), |limits| {
        (limits.open_bytes, limits.greeting_time) = (200_000, Duration::from_millis(100));
    });
    // Retry, because on a busy machine the handshake itself may time out.
    while fixture.lines_with("timed out waiting for a request") == 0 {
        let mut stream = TcpStream::connect(&fixture.address).unwrap();
        let _ = stream.write_all(&[&b"labrpc 1\n"[..], &[0; 17], &head("measure", 100_000)].concat());
        let _ = stream.read_to_end(&mut Vec::new());
    }
    assert!((0..20).any(|_| measure(&fixture.client, 50_000) == Ok(50_000)));
}

#[test]
fn replies_that_nobody_reads_share_a_budget() {
    let fixture = fixture(Service::new(), |limits| limits.unread_bytes = 1 << 20);
    let make = |end: &ClientEnd, bytes: usize| end.call("make", &bytes).map(|text: String| text.len());
    // This reply is too large to fit in the socket buffers.
    let (mut stalled_reader, args) = (fixture.connect_raw(), labrpc::encode(&(40_usize << 20)));
    stalled_reader
        .write_all(&[head("make", args.len()), args].concat())
        .and_then(|()| stalled_reader.read_exact(&mut [0]))
        .unwrap();
    assert_eq!((make(&fixture.client, 100), make(&fixture.peer, 100_000)), (Ok(100), Ok(100_000)));
    assert_eq!(make(&fixture.client, 100_000), Err(CallError::Lost));
    drop(stalled_reader);
    while make(&fixture.client, 100_000).is_err() {}
}

#[test]
fn clients_cannot_take_the_threads_of_peers() {
    let barrier = Arc::new(Barrier::new(1025));
    let waited = Arc::clone(&barrier);
    let fixture = fixture(Service::new().method("wait", move |()| _ = waited.wait()), |_| {});
    (0..1024).for_each(|_| fixture.client.call_then("", "wait", (), |(), _: Result<(), _>| {}));
    assert_eq!((measure(&fixture.client, 1), measure(&fixture.peer, 1)), (Err(CallError::Lost), Ok(1)));
    barrier.wait();
}
