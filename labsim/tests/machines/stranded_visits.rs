//! Tests `Node::visit_while_up`: a direct call into a node ends when that node crashes.

use std::sync::Arc;
use std::time::Duration;

use labsim::node::{Crashed, Node};
use labsim::sync::{Condvar, Mutex};
use labsim::{Config, FailureKind, channel, run_real, simulate, thread};

const MOMENT: Duration = Duration::from_millis(5);

/// Runs `call` on a node that crashes and restarts a moment later, and checks that the calling thread continues.
fn ends_with_the_crash(call: fn()) {
    let server = Node::new("server");
    thread::spawn("fault", move || {
        thread::sleep(MOMENT);
        server.crash();
        server.restart();
    });
    assert_eq!(server.visit_while_up(call), Err(Crashed));
    thread::sleep(MOMENT);
    assert_eq!(server.visit_while_up(|| thread::spawn("next", || 7).join().unwrap()), Ok(7));
}

fn asks_a_thread_that_dies() {
    let (reply_tx, reply_rx) = channel::bounded(1);
    thread::spawn("loop", move || {
        thread::sleep(Duration::from_secs(60));
        reply_tx.send(())
    });
    reply_rx.recv().expect("the loop answers");
}

#[test]
fn each_wait_for_a_dead_thread_ends() {
    let calls: [fn(); 7] = [
        asks_a_thread_that_dies,
        || {
            let (_queued_with_the_request, reply_rx) = channel::bounded::<()>(1);
            _ = reply_rx.recv();
        },
        || {
            let (request_tx, _kept_by_the_server) = channel::bounded(0);
            _ = request_tx.send(());
        },
        || Condvar::new().wait_while(&mut Mutex::new(()).lock(), |()| true),
        || loop {
            thread::sleep(MOMENT / 3);
        },
        || loop {
            thread::yield_now();
        },
        || loop {
            thread::park();
        },
    ];
    for (number, call) in calls.into_iter().enumerate() {
        for seed in 0..5 {
            let result = simulate(Config::seed(seed), move || ends_with_the_crash(call)).result;
            assert!(result.is_ok(), "call {number}, seed {seed}: {result:?}");
        }
    }
}

#[test]
fn a_panic_fails_the_run_only_while_the_node_is_up() {
    let program = |crashes: bool| {
        move || {
            let server = Node::new("server");
            let (request_tx, _) = channel::unbounded();
            server.visit_while_up(|| {
                if crashes {
                    server.crash();
                }
                request_tx.send(()).expect("the loop runs");
            })
        }
    };
    assert_eq!(simulate(Config::seed(1), program(true)).result.unwrap(), Err(Crashed));
    assert_eq!(run_real(Config::seed(1), program(true)).result.unwrap(), Err(Crashed));
    assert_eq!(simulate(Config::seed(1), program(false)).result.unwrap_err().kind, FailureKind::Panic);
}

#[test]
fn a_call_that_needs_only_a_lock_performs_the_operations_of_a_plain_visit() {
    let hash = |ends: bool| {
        let outcome = simulate(Config::seed(1), move || {
            let (server, state) = (Node::new("server"), Arc::new(Mutex::new(0)));
            let call = || {
                server.crash();
                *state.lock()
            };
            if ends { server.visit_while_up(call) } else { server.visit(call) }
        });
        assert_eq!(outcome.result.unwrap(), Ok(0));
        outcome.hash
    };
    assert_eq!(hash(true), hash(false));
}
