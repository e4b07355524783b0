//! Tests the non-blocking calls (`call_then`) and deferred replies (`method_later`) in a simulation.

use labrpc::{CallError, Network, Responder, Service};
use labsim::node::Node;
use labsim::time::Duration;
use labsim::{Config, channel, links, simulate, thread};

/// Makes one call and returns its result. After one second, the server passes the responder to `then`, which can reply
/// or drop it.
fn result_if(then: fn(Responder<u64>, Node, Node)) -> Result<u64, CallError> {
    let outcome = simulate(Config::seed(1).time_limit(Duration::from_secs(60)), move || {
        let (client, server, network) = (Node::new("client"), Node::new("server"), Network::new());
        let handler = move |(), responder| {
            thread::spawn("later", move || {
                thread::sleep(Duration::from_secs(1));
                then(responder, client, server);
            });
        };
        network.serve(server, Service::new().method_later("ask", handler));
        let end = network.end(client, client).to("server");
        let (done_tx, done_rx) = channel::bounded(1);
        client.spawn("caller", move || end.call_then("call", "ask", (), move |(), reply| done_tx.send(reply).unwrap()));
        done_rx.recv().unwrap()
    });
    outcome.result.unwrap()
}

#[test]
fn a_deferred_reply_behaves_like_any_other() {
    assert_eq!(result_if(|responder, _, _| responder.send(7)), Ok(7));
    assert_eq!(result_if(|responder, _, _| drop(responder)), Err(CallError::Lost));
    assert_eq!(result_if(|_responder, _, server| server.crash()), Err(CallError::Lost));
    let after_a_cut = |responder: Responder<u64>, client, server| {
        links::change(server, client, |link| link.up = false);
        responder.send(7);
    };
    assert_eq!(result_if(after_a_cut), Err(CallError::Lost));
}
