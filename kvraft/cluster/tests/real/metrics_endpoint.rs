//! Tests that misbehaving HTTP clients of the metrics endpoint cannot crash a server or lock a scraper out.

use std::io::{Read, Write};
use std::net::TcpStream;

use crate::server_process_fixture::SingleServer;
use crate::{PATIENCE, PATIENT, has, ports, run};

const GET: &[u8] = b"GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n";

#[test]
fn metrics_clients_cannot_crash_a_server_or_lock_out_a_scraper() {
    let (folder, port) = (tempfile::tempdir().unwrap(), ports());
    let (cluster, metrics) = (format!("--cluster=127.0.0.1:{port}"), format!("127.0.0.1:{}", port + 1));
    let mut server = SingleServer::start(folder.path(), &["--id=0", &cluster, "--metrics", &metrics]);
    let send = |bytes: &[u8]| {
        let mut stream = TcpStream::connect(&metrics).unwrap();
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        let _ = stream.write_all(bytes); // The server may have closed the connection.
        stream
    };
    let ask = |bytes: &[u8]| {
        let mut response = String::new();
        send(bytes).read_to_string(&mut response).unwrap();
        response
    };

    // Closing a connection with unread data causes a TCP reset.
    (0..50).for_each(|_| drop(send(GET)));
    (0..50).for_each(|_| send(GET).read_exact(&mut [0]).unwrap());
    let long_head = [b"GET /metrics HTTP/1.1\r\nCookie: ", &[b'x'; 1 << 20][..]].concat();
    let stalls: [&[u8]; 7] = [
        b"",
        b"GET /metr",
        GET,
        b"POST /metrics HTTP/1.1\r\nContent-Length: 5000\r\n\r\n",
        b"POST / HTTP/1.1\r\nContent-Length: 99999999999999\r\n\r\n",
        b"\x16\x03\x01 no HTTP",
        &long_head,
    ];
    let mut held = Vec::from(stalls.map(send));
    held.extend((0..300).map(|_| send(b"")));

    has(&ask(GET), "\nraft_term ");
    has(&ask(b"GET / HTTP/1.0\r\n\r\n"), "404 Not Found");
    run(&["put", "key", "value", PATIENT, &cluster], "").unwrap();
    let sockets = std::fs::read_dir(format!("/proc/{}/fd", server.process.id())).unwrap().count();
    assert!(sockets < 100, "the server has {sockets} open files");
    assert_eq!(server.end_by(&["TERM"]), Some(0));
}
