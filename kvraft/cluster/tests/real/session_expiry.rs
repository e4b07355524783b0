//! Tests that a client's write still runs exactly once after the service has evicted its session.

use std::io::{BufRead, BufReader, Write};
use std::process::{Command, Stdio};
use std::sync::mpsc;

use kvraft::{Refusal, SessionId};

use crate::{PATIENT, PROGRAM, ports};

#[test]
fn an_idle_shell_writes_once_after_its_session_has_expired() {
    let (folder, port) = (tempfile::tempdir().unwrap(), ports());
    let mut up = Command::new(PROGRAM);
    up.args(["up", PATIENT, "--servers=1", &format!("--port={port}"), "--dir"]).arg(folder.path());
    let mut up = up.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let (mut shell, mut lines) = (up.stdin.take().unwrap(), BufReader::new(up.stdout.take().unwrap()).lines());
    writeln!(shell, "put k a").unwrap();
    assert!(lines.any(|line| line.unwrap() == "ok"));

    let (server, mut opened) = (labrpc::tcp::end(format!("127.0.0.1:{port}")), 0);
    while opened <= 10_000 {
        let (reply_tx, reply_rx) = mpsc::channel();
        for reply_tx in vec![reply_tx; 500] {
            server.call_then("open", "OpenSession", (), move |(), reply: Result<Result<SessionId, Refusal>, _>| {
                reply_tx.send(matches!(reply, Ok(Ok(_)))).unwrap();
            });
        }
        opened += reply_rx.iter().filter(|is_open| *is_open).count();
    }

    writeln!(shell, "append k b\nget k").unwrap();
    drop(shell);
    let printed: Vec<String> = lines.map(Result::unwrap).collect();
    assert!(up.wait().unwrap().success() && printed.starts_with(&["ok".to_owned(), "ab".to_owned()]), "{printed:?}");
}
