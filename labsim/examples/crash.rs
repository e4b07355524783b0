//! An example that shows which messages and disk writes survive a node crash.
//!
//! A session on a server sends `hello`, writes to the disk, and sends `goodbye` when it is dropped. The first time, the
//! session runs to completion. The second time, the server crashes partway through and is restarted. Synced data and
//! messages that arrived before the crash survive. Messages sent by the crashed server's destructors never arrive.
//!
//! Things to try:
//! - Call `sync` again after the second `append`, or delay the crash until 20 ms.
//! - Keep a clone of `tx` in `run`. The second `recv` then deadlocks instead of returning an error.
//! - Call `server.spawn` between `crash` and `restart`. The thread never starts.
//!
//! See the `unwinding` example for what a crashed node's destructors can do.

use labsim::channel::{Sender, unbounded};
use labsim::node::Node;
use labsim::time::Duration;
use labsim::{Config, note, simulate, thread};

/// Sends `goodbye` when it is dropped.
struct Session(Sender<&'static str>);

impl Drop for Session {
    fn drop(&mut self) {
        let _ = self.0.send("goodbye");
    }
}

fn run(crashes: bool) {
    let server = Node::new("server");
    let (tx, rx) = unbounded();
    server.spawn("session", move || {
        let session = Session(tx);
        let _ = session.0.send("hello");
        server.disk().append("log", b"synced, ");
        server.disk().sync();
        server.disk().append("log", b"buffered");
        thread::sleep(Duration::from_millis(10));
    });
    thread::sleep(Duration::from_millis(5));
    if crashes {
        server.crash();
        server.restart();
    }
    note!("crashes", "{crashes}");
    note!("heard", "{:?}, {:?}", rx.recv(), rx.recv());
    note!("disk", "{:?}", String::from_utf8_lossy(&server.disk().read("log")));
}

fn main() {
    let outcome = simulate(Config::seed(1), || [false, true].into_iter().for_each(run));
    outcome.result.expect("nothing here fails a run");
    outcome.notes.iter().for_each(|note| println!("{note}"));
}
