//! Tests of calls over TCP, on 127.0.0.1.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Barrier, mpsc};
use std::time::Duration;

use labrpc::{CallError, ClientEnd, Responder, Service, tcp};

fn serve(service: Service) -> (ClientEnd, tcp::Serving) {
    let server = tcp::Server::bind("127.0.0.1:0").expect("a port is free").named("one");
    (tcp::end(server.address().to_string()), server.serve(service))
}

fn doubler() -> Service {
    Service::new().method("double", |n: u64| 2 * n)
}

fn double(end: &ClientEnd) -> Result<u64, CallError> {
    end.call("double", &21_u64)
}

#[test]
fn invalid_requests_are_rejected_and_the_server_keeps_running() {
    let (end, _serving) = serve(doubler().method("panic", |()| -> u64 { panic!("on purpose") }));
    assert_eq!(end.call::<u64, u64>("triple", &1), Err(CallError::Refused));
    assert_eq!(end.call::<String, u64>("double", &"text".to_owned()), Err(CallError::Refused));
    assert_eq!(end.call::<(), u64>("panic", &()), Err(CallError::Lost));
    let mut browser = TcpStream::connect(end.address()).unwrap();
    browser.write_all(b"GET / HTTP/1.1\r\n\r\n").unwrap();
    assert_eq!(browser.read(&mut [0; 9]).unwrap_or(0), 0, "it is closed");
    assert_eq!(double(&end), Ok(42));
}

#[test]
fn only_the_server_that_is_named_answers() {
    let (end, _serving) = serve(doubler());
    assert_eq!(double(&end.to(&format!("one@{}", end.address()))), Ok(42));
    assert_eq!(double(&end.to(&format!("two@{}", end.address()))), Err(CallError::Lost));
}

#[test]
fn an_endpoint_reconnects() {
    let (end, serving) = serve(doubler());
    assert_eq!(double(&end), Ok(42));
    serving.stop();
    assert_eq!(double(&end), Err(CallError::Lost));
    let _serving = tcp::Server::bind(end.address()).expect("the port is free again").serve(doubler());
    assert_eq!(double(&end), Ok(42));
}

#[test]
fn blocking_handlers_run_concurrently() {
    let barrier = Barrier::new(20);
    let (end, _serving) = serve(Service::new().method("meet", move |()| barrier.wait().is_leader()));
    let (done_tx, done_rx) = mpsc::channel();
    for done in vec![done_tx; 20] {
        end.call_then("", "meet", (), move |(), reply| done.send(reply).unwrap());
    }
    drop(end); // Dropping the endpoint does not cancel its pending calls.
    assert_eq!(done_rx.iter().filter(|reply| *reply == Ok(false)).count(), 19);
}

#[test]
fn pending_calls_are_ordered_and_bounded() {
    let (received_tx, received_rx) = mpsc::channel();
    let keep = move |n: u64, responder: Responder<u64>| received_tx.send((n, responder)).unwrap();
    let (end, serving) = serve(Service::new().method_later("keep", keep));
    let (done_tx, done_rx) = mpsc::channel();
    for (n, done) in (0_u64..).zip(vec![done_tx; 4097]) {
        end.call_then("", "keep", n, move |n, reply: Result<u64, _>| done.send((*n, reply)).unwrap());
    }
    assert_eq!(done_rx.try_recv(), Ok((4096, Err(CallError::Lost))));
    let received: Vec<_> = received_rx.iter().take(4096).collect();
    assert!(received.is_sorted_by_key(|(n, _)| *n));
    assert_eq!(serving.open_requests(), 4096);
    received.into_iter().rev().filter(|(n, _)| n % 2 == 0).for_each(|(n, responder)| responder.send(n));
    let is_right = |(n, reply): &(u64, _)| *reply == if n % 2 == 0 { Ok(*n) } else { Err(CallError::Lost) };
    assert_eq!(done_rx.iter().filter(is_right).count(), 4096);
    assert_eq!(serving.open_requests(), 0);
}

#[test]
fn a_silent_server_times_out_but_a_slow_handler_does_not() {
    let (end, _serving) = serve(Service::new().method("sleep", |()| std::thread::sleep(Duration::from_secs(3))));
    let slow = std::thread::spawn(move || end.call::<(), ()>("sleep", &()));
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    assert_eq!(double(&tcp::end(silent.local_addr().unwrap().to_string())), Err(CallError::Lost));
    assert_eq!(slow.join().unwrap(), Ok(()));
}

#[test]
fn a_call_times_out_and_the_connection_remains_usable() {
    let (responder_tx, responder_rx) = mpsc::channel();
    let keep = move |(), responder: Responder<u64>| responder_tx.send(responder).unwrap();
    let (end, _serving) = serve(doubler().method_later("later", keep));
    assert_eq!(end.call_timeout::<(), u64>("later", &(), Duration::from_millis(20)), Err(CallError::Lost));
    responder_rx.recv().expect("the request is not taken back").send(1);
    assert_eq!(end.call_timeout("double", &21_u64, Duration::MAX), Ok(42_u64));
    assert_eq!(end.call_timeout("double", &21_u64, Duration::from_secs(600)), Ok(42_u64));
}
