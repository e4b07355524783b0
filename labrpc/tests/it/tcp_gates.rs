//! Tests of admission control over TCP: which callers a `Gate` admits, what they may call, and what is logged.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use labrpc::tcp::{self, ConnectionError, Gate, Host, Pass, Visitor};
use labrpc::{CallError, ClientEnd, Service};
use parking_lot::Mutex;

/// An admission policy for tests. Each process has a team number and rejects members of the `shunned` team. A caller on
/// the server's own team is a peer and may call the `inner` method.
#[derive(Default)]
pub(crate) struct Team {
    number: AtomicU64,
    shunned: u8,
    pub(crate) log: Mutex<Vec<String>>,
}

pub(crate) fn team(number: u64, shunned: u8) -> (Arc<Team>, Host) {
    let team = Arc::new(Team { number: number.into(), shunned, ..Team::default() });
    (Arc::clone(&team), Host::default().with_gate(team))
}

impl Gate for Team {
    fn introduction(&self) -> Vec<u8> {
        vec![self.revision() as u8]
    }

    fn revision(&self) -> u64 {
        self.number.load(Ordering::SeqCst)
    }

    fn admit(&self, visitor: Visitor<'_>) -> Result<Pass, String> {
        self.approve(visitor.introduction)?;
        if visitor.introduction == self.introduction() {
            return Ok(Pass::peer(|_| Ok(())));
        }
        Ok(Pass::client(|method| if method == "inner" { Err("inner is for the team".to_owned()) } else { Ok(()) }))
    }

    fn approve(&self, introduction: &[u8]) -> Result<(), String> {
        if introduction == [self.shunned] { Err(format!("team {} is shunned", self.shunned)) } else { Ok(()) }
    }

    fn report(&self, line: &str) {
        self.log.lock().push(line.to_owned());
    }
}

/// Starts a server with the methods `inner` and `outer`, and returns its address. Each method replies with the number
/// of previously executed calls.
fn serve(host: Host) -> String {
    let server = tcp::Server::bind("127.0.0.1:0").expect("a port is free").named("one").on(host);
    let (address, calls) = (server.address().to_string(), Arc::new(AtomicU64::new(0)));
    let count = move |()| calls.fetch_add(1, Ordering::SeqCst);
    server.serve(Service::new().method("inner", count.clone()).method("outer", count));
    address
}

fn call(end: &ClientEnd, method: &'static str) -> Result<u64, CallError> {
    end.call(method, &())
}

#[track_caller]
fn assert_rejected(end: &ClientEnd, method: &'static str, why: &str) {
    for _ in 0..3 {
        assert_eq!(call(end, method), Err(CallError::Lost));
        assert_eq!(end.last_error(), Some(ConnectionError::Refused(why.to_owned())));
    }
}

#[test]
fn no_call_is_sent_unless_both_gates_agree() {
    let (server, host) = team(1, 2);
    let address = serve(host);
    let (shunned, host) = team(2, 0);
    assert_rejected(&host.end(&address), "outer", "team 2 is shunned");
    assert_eq!(*server.log.lock(), ["refused a caller at 127.0.0.1: team 2 is shunned"]);
    assert_eq!(*shunned.log.lock(), [format!("cannot call {address}: team 2 is shunned")]);
    assert_rejected(&team(3, 1).1.end(&address), "outer", "team 1 is shunned");
    assert_eq!(call(&team(3, 0).1.end(&address), "outer"), Ok(0));
}

#[test]
fn a_pass_restricts_methods_and_a_derived_endpoint_keeps_its_host() {
    let address = serve(team(1, 0).1);
    assert_rejected(&tcp::end(&address), "inner", "inner is for the team");
    assert_eq!(call(&tcp::end(&address), "outer"), Ok(0));
    assert_eq!(call(&team(1, 0).1.end("127.0.0.1:1").to(&address), "inner"), Ok(1));
}

#[test]
fn changed_handshake_data_is_checked_before_the_next_call() {
    let (caller, host) = team(3, 0);
    let end = host.end(serve(team(1, 2).1));
    assert_eq!(call(&end, "outer"), Ok(0));
    caller.number.store(2, Ordering::SeqCst);
    assert_rejected(&end, "outer", "team 2 is shunned");
    caller.number.store(4, Ordering::SeqCst);
    assert_eq!((call(&end, "outer"), end.last_error()), (Ok(1), None));
}

#[test]
fn a_caller_with_a_gate_may_call_a_server_without_one() {
    assert_eq!(call(&team(1, 0).1.end(serve(Host::default())), "inner"), Ok(0));
}

#[test]
fn a_wrong_name_version_or_protocol_is_reported_once() {
    let (server, host) = team(1, 0);
    let address = serve(host);
    let why = "the caller asked for `two?`, but the server is `one`";
    assert_rejected(&tcp::end(format!("two\n@{address}")), "outer", why);
    for greeting in [&b"labrpc 2\n"[..], b"GET / HTTP/1.1\r\n\r\n", b"\x16\x03\x01", b""].repeat(2) {
        let mut stream = TcpStream::connect(&address).unwrap();
        stream.write_all(greeting).and_then(|()| stream.shutdown(std::net::Shutdown::Write)).unwrap();
        stream.read_to_end(&mut Vec::new()).unwrap();
    }
    let version = "the other side uses version 2 of labrpc, but this side uses version 1";
    let reasons = [
        why,
        version,
        "received data that does not follow the labrpc protocol",
        "the caller uses TLS, but the server does not",
    ];
    assert_eq!(*server.log.lock(), reasons.map(|why| format!("refused a caller at 127.0.0.1: {why}")));

    let later = TcpListener::bind("127.0.0.1:0").unwrap();
    let end = tcp::end(later.local_addr().unwrap().to_string());
    let answer = |mut stream: TcpStream| stream.write_all(b"labrpc 2\n").and_then(|()| stream.read_to_end(&mut vec![]));
    std::thread::spawn(move || later.incoming().take(3).for_each(|stream| _ = stream.and_then(answer)));
    assert_rejected(&end, "outer", version);
}

#[test]
fn each_outage_of_a_server_is_reported_once() {
    let address = tcp::Server::bind("127.0.0.1:0").unwrap().address().to_string();
    let (caller, host) = team(1, 0);
    let (end, dials) =
        (host.end(&address), || caller.log.lock().iter().filter(|line| line.contains("refused")).count());
    for outage in 1..=2 {
        (0..3).for_each(|_| assert_eq!(call(&end, "outer"), Err(CallError::Lost)));
        std::assert_matches!(end.last_error(), Some(ConnectionError::Unreachable(_)));
        assert_eq!(dials(), outage);
        let serving = tcp::Server::bind(&address).unwrap().serve(Service::new().method("outer", |()| 7_u64));
        assert_eq!(call(&end, "outer"), Ok(7));
        serving.stop();
    }
}
