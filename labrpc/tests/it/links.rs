//! Tests the link faults that MIT's network lacks: one-way cuts, delays, duplicates, reordering and held messages.

use std::sync::{Arc, Mutex};

use labrpc::{CallError, Service};
use labsim::thread;

use labsim::node::Node;
use labsim::{Config, simulate};

use super::{Action, Pair, TOLERANCE, assert_took, ms, run, scenario};

// One-way cuts.

#[test]
fn the_handler_runs_if_only_the_return_link_is_cut_or_lossy() {
    let cases: [(Action, u64); 4] = [
        (|pair| pair.change_request_link(|link| link.up = false), 0),
        (|pair| pair.change_request_link(|link| link.loss = 1.0), 0),
        (|pair| pair.change_reply_link(|link| link.up = false), 1),
        (|pair| pair.change_reply_link(|link| link.loss = 1.0), 1),
    ];
    for (fault, expected_runs) in cases {
        scenario(move |pair| {
            let runs = pair.serve_echo();
            fault(pair);
            let (result, took) = pair.timed_echo();
            assert_eq!((result, runs.get()), (Err(CallError::Lost), expected_runs));
            assert!(took < ms(7000), "it took {took:?}");
            thread::sleep(ms(10_000));
            assert_eq!(runs.get(), expected_runs);
        });
    }
}

#[test]
fn a_cut_between_two_nodes_does_not_affect_a_third() {
    scenario(|pair| {
        pair.serve_echo();
        let third = labsim::node::Node::new("third");
        pair.cut();

        let end = pair.network.end(third, pair.server);
        assert_eq!(end.call("echo", &9u64), Ok(9u64));
    });
}

// Duplicates.

#[test]
fn a_duplicated_request_runs_twice_and_is_answered_once() {
    scenario(|pair| {
        let runs = pair.serve_echo();
        pair.change_request_link(|link| {
            link.duplicate = 1.0;
            link.delay = ms(10)..ms(50);
        });

        assert_eq!(pair.echo(5), Ok(5));
        thread::sleep(ms(50));
        assert_eq!(runs.get(), 2);
        assert_eq!(pair.network.requests_to(pair.server), 2);

        assert_eq!(pair.echo(6), Ok(6));
        thread::sleep(ms(50));
        assert_eq!(runs.get(), 4);
    });
}

/// If a request is duplicated, the handler runs twice and the caller gets whichever reply is sent first.
#[test]
fn the_first_reply_to_a_duplicated_request_wins() {
    scenario(|pair| {
        let turn = super::Counter::default();
        let counted = turn.clone();
        let which = move |(): ()| {
            counted.add();
            let mine = counted.get();
            // The handler that starts first finishes last.
            thread::sleep(if mine == 1 { ms(1000) } else { ms(1) });
            mine
        };
        pair.network.serve(pair.server, Service::new().method("which", which));
        pair.change_request_link(|link| {
            link.duplicate = 1.0;
            link.delay = ms(10)..ms(11);
        });

        let first = pair.end.call("which", &());
        assert_eq!(first, Ok(2u64));
        thread::sleep(ms(2000));
        assert_eq!(turn.get(), 2);
    });
}

// Delays.

#[test]
fn each_direction_uses_its_own_link_delay() {
    scenario(|pair| {
        pair.serve_echo();
        pair.change_request_link(|link| link.delay = ms(300)..ms(301));
        pair.change_reply_link(|link| link.delay = ms(50)..ms(51));

        let (result, took) = pair.timed_echo();
        assert_eq!(result, Ok(7));
        assert!((ms(350)..ms(352) + TOLERANCE).contains(&took), "it took {took:?}");
    });
}

#[test]
fn the_delays_of_link_and_rules_add_up() {
    scenario(|pair| {
        pair.serve_echo();
        pair.network.set_reliable(false);
        pair.change_request_link(|link| link.delay = ms(1000)..ms(1001));

        let times: Vec<_> = (0..30).map(|_| pair.timed_echo()).collect();
        for (_, took) in times.iter().filter(|(result, _)| result.is_ok()) {
            assert!((ms(1000)..ms(1027) + TOLERANCE).contains(took), "it took {took:?}");
        }
        assert!(times.iter().any(|(_, took)| *took > ms(1005)), "no call was delayed by the rules");
    });
}

#[test]
fn requests_overtake_each_other() {
    /// Sends the numbers 0 to 19 over a link that reorders with this probability, and returns them in order of arrival.
    fn arrivals(reorder: f64) -> Vec<u64> {
        run(1, move || {
            let pair = Pair::new();
            let arrived = Arc::new(Mutex::new(Vec::new()));
            let noted = Arc::clone(&arrived);
            let note = move |n: u64| noted.lock().unwrap().push(n);
            pair.network.serve(pair.server, Service::new().method("note", note));
            pair.change_request_link(|link| {
                link.delay = ms(10)..ms(11);
                link.reorder = reorder;
                link.reorder_delay = ms(100)..ms(500);
            });

            let call_later = |n| {
                let end = pair.end.clone();
                thread::spawn("caller", move || {
                    thread::sleep(ms(5 * n));
                    end.call::<u64, ()>("note", &n)
                })
            };
            let calls: Vec<_> = (0..20).map(call_later).collect();
            for call in calls {
                assert_eq!(call.join().unwrap(), Ok(()));
            }
            let arrived = arrived.lock().unwrap();
            arrived.clone()
        })
    }
    let in_order: Vec<u64> = (0..20).collect();
    assert_eq!(arrivals(0.0), in_order);

    let mut reordered = arrivals(0.5);
    assert_ne!(reordered, in_order);
    reordered.sort_unstable();
    assert_eq!(reordered, in_order, "each arrives once all the same");
}

#[test]
fn replies_overtake_each_other() {
    scenario(|pair| {
        pair.serve_echo();
        pair.change_reply_link(|link| link.delay = ms(500)..ms(501));
        let slow = pair.spawn_echo();
        thread::sleep(ms(10));

        pair.change_reply_link(|link| link.delay = ms(0)..ms(0));
        assert_eq!(pair.echo(2), Ok(2));
        assert!(!slow.is_finished());

        let (result, took) = slow.join().unwrap();
        assert_eq!(result, Ok(7));
        assert!((ms(500)..ms(501) + TOLERANCE).contains(&took), "it took {took:?}");
    });
}

// Hold and release.

#[test]
fn a_held_request_waits_for_its_release() {
    scenario(|pair| {
        let runs = pair.serve_echo();
        pair.change_request_link(|link| link.held = true);
        let call = pair.spawn_echo();
        thread::sleep(ms(60_000));
        assert_eq!(runs.get(), 0);

        pair.change_request_link(|link| link.held = false);
        let (result, took) = call.join().unwrap();
        assert_eq!(result, Ok(7));
        assert_took(took, 60_000);
        assert_eq!(runs.get(), 1);
    });
}

#[test]
fn a_held_request_survives_a_cut() {
    scenario(|pair| {
        let runs = pair.serve_echo();
        pair.change_request_link(|link| link.held = true);
        let call = pair.spawn_echo();
        thread::sleep(ms(250));

        // The caller notices the cut and gives up, but the request still arrives.
        pair.cut();
        let (result, took) = call.join().unwrap();
        assert_eq!(result, Err(CallError::Lost));
        assert_took(took, 300);

        // The request arrives even though the link is now cut, because it was sent before the cut.
        pair.change_request_link(|link| link.held = false);
        thread::sleep(ms(1));
        assert_eq!(runs.get(), 1);
    });
}

#[test]
fn a_held_request_lands_in_the_next_incarnation_of_its_receiver() {
    scenario(|pair| {
        let old_runs = pair.serve_echo();
        pair.change_request_link(|link| link.held = true);
        let call = pair.spawn_echo();
        thread::sleep(ms(250));

        pair.restart_server();
        let runs = pair.serve_echo();
        let (result, took) = call.join().unwrap();
        assert_eq!(result, Err(CallError::Lost), "the server it was asked of is gone");
        assert_took(took, 300);

        pair.change_request_link(|link| link.held = false);
        thread::sleep(ms(1));
        assert_eq!((old_runs.get(), runs.get()), (0, 1));
    });
}

#[test]
fn a_held_request_is_lost_without_a_server_at_its_release() {
    scenario(|pair| {
        let old_runs = pair.serve_echo();
        pair.change_request_link(|link| link.held = true);
        let call = pair.spawn_echo();
        thread::sleep(ms(250));
        pair.restart_server();

        pair.change_request_link(|link| link.held = false);
        thread::sleep(ms(1));
        let runs = pair.serve_echo();

        assert_eq!(call.join().unwrap().0, Err(CallError::Lost));
        thread::sleep(ms(1000));
        assert_eq!((old_runs.get(), runs.get()), (0, 0));
    });
}

#[test]
fn releasing_a_link_delivers_its_held_requests_and_holds_no_more() {
    scenario(|pair| {
        let runs = pair.serve_echo();
        pair.change_request_link(|link| link.held = true);
        let calls: Vec<_> = (0..5).map(|_| pair.spawn_echo()).collect();
        thread::sleep(ms(10));
        pair.change_request_link(|link| link.held = false);
        for call in calls {
            assert_eq!(call.join().unwrap().0, Ok(7));
        }

        let (result, took) = pair.timed_echo();
        assert_eq!(result, Ok(7));
        assert!(took < TOLERANCE, "a released link holds still: {took:?}");
        assert_eq!(runs.get(), 6);
    });
}

#[test]
fn a_held_reply_waits_for_its_release() {
    scenario(|pair| {
        let runs = pair.serve_echo();
        pair.change_reply_link(|link| link.held = true);
        let call = pair.spawn_echo();
        thread::sleep(ms(60_000));
        assert!(!call.is_finished());
        assert_eq!(runs.get(), 1, "only the reply is held");

        pair.change_reply_link(|link| link.held = false);
        let (result, took) = call.join().unwrap();
        assert_eq!(result, Ok(7));
        assert_took(took, 60_000);
    });
}

/// A held reply still arrives when the link is released, even if the server crashed and the link was cut in the
/// meantime.
#[test]
fn a_held_reply_survives_a_cut_and_the_crash_of_its_sender() {
    scenario(|pair| {
        pair.serve_echo();
        pair.change_reply_link(|link| link.held = true);
        let call = pair.spawn_echo();
        thread::sleep(ms(250));
        pair.server.crash();
        pair.cut();
        thread::sleep(ms(1000));

        pair.change_reply_link(|link| link.held = false);
        let (result, took) = call.join().unwrap();
        assert_eq!(result, Ok(7));
        assert_took(took, 1250);
    });
}

#[test]
fn a_redirected_caller_reaches_the_other_server_until_the_redirection_ends() {
    let outcome = simulate(Config::seed(1), || {
        let (pair, other) = (Pair::new(), Node::new("other"));
        for (node, name) in [(pair.server, 1_u64), (other, 2)] {
            pair.network.serve(node, Service::new().method("name", move |(): ()| name));
        }
        [Some(other), Some(pair.server), Some(other), None].map(|server| {
            pair.network.redirect(pair.client, server);
            pair.end.call::<_, u64>("name", &())
        })
    });
    assert_eq!(outcome.result.unwrap(), [2, 1, 2, 1].map(Ok));
}
