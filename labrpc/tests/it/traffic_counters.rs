//! Tests how the network counts calls, requests and bytes.

use labrpc::{CallError, Service, encode};
use labsim::thread;

use super::{Action, Pair, ms, run, scenario};

/// Registers a `shout` method whose reply is longer than its argument, so that byte counts can distinguish the two.
fn serve_shout(pair: &Pair) {
    let shout = |word: String| format!("{}!!", word.to_uppercase());
    pair.network.serve(pair.server, Service::new().method("shout", shout));
}

fn shout(pair: &Pair) -> Result<String, CallError> {
    pair.end.call("shout", &"hey".to_owned())
}

/// Returns three traffic counters: the calls on the network, the bytes on the network, and the requests that the server
/// has handled.
fn counts(pair: &Pair) -> (u64, u64, u64) {
    let traffic = pair.network.traffic();
    (traffic.calls(), traffic.bytes(), pair.network.requests_to(pair.server))
}

/// The encoded size of the argument `hey`, with its length prefix.
const ARGS_BYTES: u64 = 4;
/// The encoded size of the reply `HEY!!`, with its length prefix.
const REPLY_BYTES: u64 = 6;

#[test]
fn the_expected_sizes_match_the_encoding() {
    assert_eq!(encode("hey").len() as u64, ARGS_BYTES);
    assert_eq!(encode("HEY!!").len() as u64, REPLY_BYTES);
}

#[test]
fn both_request_and_reply_bytes_are_counted() {
    scenario(|pair| {
        serve_shout(pair);
        assert_eq!(counts(pair), (0, 0, 0));
        for _ in 0..10 {
            assert_eq!(shout(pair), Ok("HEY!!".to_owned()));
        }
        assert_eq!(counts(pair), (10, 10 * (ARGS_BYTES + REPLY_BYTES), 10));
    });
}

#[test]
fn a_failed_call_counts_only_its_request_bytes() {
    // Columns: description, fault, expected error, and the number of requests that the server handles.
    let cases: [(&str, Action, CallError, u64); 7] = [
        ("no server", |pair| pair.network.withdraw(pair.server), CallError::Lost, 0),
        ("cut", Pair::cut, CallError::Lost, 0),
        ("crashed", |pair| pair.server.crash(), CallError::Lost, 0),
        ("restarted", Pair::restart_server, CallError::Lost, 0),
        ("no such method", |pair| _ = pair.serve_echo(), CallError::Refused, 0),
        ("lost request", |pair| pair.change_request_link(|link| link.loss = 1.0), CallError::Lost, 0),
        ("lost reply", |pair| pair.change_reply_link(|link| link.loss = 1.0), CallError::Lost, 1),
    ];
    for (name, fault, error, requests) in cases {
        scenario(move |pair| {
            serve_shout(pair);
            fault(pair);
            assert_eq!((shout(pair), counts(pair)), (Err(error), (1, ARGS_BYTES, requests)), "{name}");
        });
    }
}

#[test]
fn the_counts_of_an_unreliable_network_are_exact() {
    scenario(|pair| {
        let runs = pair.serve_echo();
        pair.network.set_reliable(false);
        let answered = (0..200).filter(|_| pair.echo(7).is_ok()).count() as u64;

        let traffic = pair.network.traffic();
        assert_eq!(traffic.calls(), 200);
        assert_eq!(traffic.bytes(), 200 + answered, "one byte each way");
        assert_eq!(pair.network.requests_to(pair.server), runs.get());
        assert!(answered < runs.get() && runs.get() < 200, "nothing was lost");
    });
}

#[test]
fn a_message_counts_when_it_arrives() {
    scenario(|pair| {
        pair.serve_echo();
        pair.change_request_link(|link| link.delay = ms(500)..ms(501));
        pair.change_reply_link(|link| link.delay = ms(500)..ms(501));
        let call = pair.spawn_echo();
        thread::sleep(ms(400));
        assert_eq!(counts(pair), (1, 1, 0), "the request is on its way");
        thread::sleep(ms(500));
        assert_eq!(counts(pair), (1, 1, 1), "the reply is on its way");
        assert_eq!((call.join().unwrap().0, counts(pair)), (Ok(7), (1, 2, 1)));
    });
}

/// A server's request count increases when the handler starts, so it includes requests that are never answered.
#[test]
fn a_request_counts_when_its_handler_begins() {
    scenario(|pair| {
        pair.serve_slow();
        let call = pair.spawn_echo();
        thread::sleep(ms(10));
        assert_eq!(pair.network.requests_to(pair.server), 1);

        pair.server.crash();
        assert_eq!(call.join().unwrap().0, Err(CallError::Lost));
        assert_eq!(pair.network.requests_to(pair.server), 1);
    });
}

#[test]
fn registering_a_service_resets_the_request_count() {
    scenario(|pair| {
        serve_shout(pair);
        for _ in 0..3 {
            shout(pair).unwrap();
        }
        assert_eq!(pair.network.requests_to(pair.server), 3);

        pair.restart_server();
        serve_shout(pair);
        assert_eq!(pair.network.requests_to(pair.server), 0);
        shout(pair).unwrap();
        assert_eq!(pair.network.requests_to(pair.server), 1);

        // Registering the service again resets the count, even without a restart.
        serve_shout(pair);
        assert_eq!(pair.network.requests_to(pair.server), 0);
        assert_eq!(pair.network.traffic().calls(), 4, "the network's own counts go on");
    });
}

#[test]
fn requests_are_counted_by_server() {
    scenario(|pair| {
        serve_shout(pair);
        let other = labsim::node::Node::new("other");
        pair.network.serve(other, Service::new().method("shout", |word: String| word));
        shout(pair).unwrap();
        shout(pair).unwrap();
        pair.network.end(pair.client, other).call::<String, String>("shout", &"hey".to_owned()).unwrap();

        assert_eq!(pair.network.requests_to(pair.server), 2);
        assert_eq!(pair.network.requests_to(other), 1);
        assert_eq!(pair.network.requests_to(pair.client), 0);
        assert_eq!(pair.network.traffic().calls(), 3);
    });
}

#[test]
fn counts_can_be_read_when_the_run_is_over() {
    let traffic = run(1, || {
        let pair = Pair::new();
        serve_shout(&pair);
        shout(&pair).unwrap();
        pair.network.traffic()
    });
    assert_eq!((traffic.calls(), traffic.bytes()), (1, ARGS_BYTES + REPLY_BYTES));
}
