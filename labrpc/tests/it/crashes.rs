//! Tests that a pending call detects a crash or a cut link. It checks every 100 ms and when the handler finishes.
//!
//! The handlers in these tests take 1050 ms, so that they finish between two periodic checks.

use labrpc::{CallError, CallPhase, Diversion, Service};
use labsim::{Config, simulate, thread};

use super::{Action, Pair, SLOW_MS, assert_took, ms, scenario};

#[test]
fn a_call_waits_for_a_slow_handler() {
    scenario(|pair| {
        let ended = pair.serve_slow();
        let (result, took) = pair.timed_echo();
        assert_eq!(result, Ok(7));
        assert_took(took, SLOW_MS);
        assert_eq!(ended.get(), 1);
    });
}

#[test]
fn a_fault_is_noticed_at_the_next_check_or_when_the_handler_ends() {
    let crash: Action = |pair| pair.server.crash();
    let cut_request_link: Action = |pair| pair.change_request_link(|link| link.up = false);
    // Columns: description, fault, time of the fault, time at which the call fails, and whether the handler finishes.
    let cases: [(&str, Action, u64, u64, bool); 9] = [
        ("a crash", crash, 250, 300, false),
        ("a crash just before the handler ends", crash, SLOW_MS - 1, 1100, false),
        ("a cut", Pair::cut, 720, 800, true),
        ("a cut just before the handler ends", Pair::cut, SLOW_MS - 20, SLOW_MS, true),
        ("a cut of the way there", cut_request_link, 120, 200, true),
        ("a cut of the way there just before the handler ends", cut_request_link, SLOW_MS - 20, SLOW_MS, true),
        ("a cut of the way back", |pair| pair.change_reply_link(|link| link.up = false), 120, 200, true),
        ("a new service on a node that stays up", |pair| _ = pair.serve_slow(), 250, 300, true),
        ("a withdrawn service", |pair| pair.network.withdraw(pair.server), 250, 300, true),
    ];
    for (name, fault, at_ms, lost_at_ms, takes_effect) in cases {
        println!("{name}");
        scenario(move |pair| {
            let ended = pair.serve_slow();
            pair.after(at_ms, fault);
            pair.assert_lost_after(lost_at_ms);
            assert_eq!(ended.get() == 1, lost_at_ms == SLOW_MS);
            thread::sleep(ms(2000));
            assert_eq!(ended.get(), u64::from(takes_effect));
        });
    }
}

#[test]
fn a_cut_that_heals_between_two_checks_is_not_noticed() {
    scenario(|pair| {
        pair.serve_slow();
        pair.after(210, |pair| pair.cut());
        pair.after(290, |pair| pair.heal());

        let (result, took) = pair.timed_echo();
        assert_eq!(result, Ok(7));
        assert_took(took, SLOW_MS);
    });
}

#[test]
fn a_cut_that_heals_after_a_check_is_noticed() {
    scenario(|pair| {
        pair.serve_slow();
        pair.after(290, |pair| pair.cut());
        pair.after(310, |pair| pair.heal());

        pair.assert_lost_after(300);
    });
}

#[test]
fn a_new_server_does_not_answer_requests_to_the_former_one() {
    scenario(|pair| {
        let ended = pair.serve_slow();
        pair.after(250, |pair| {
            pair.restart_server();
            pair.serve_slow();
        });

        pair.assert_lost_after(300);
        thread::sleep(ms(2000));
        assert_eq!(ended.get(), 0);

        // The restarted server answers new requests.
        assert_eq!(pair.echo(8), Ok(8));
    });
}

#[test]
fn a_crash_ends_all_calls_to_the_node_and_no_other() {
    scenario(|pair| {
        pair.serve_slow();
        let other = labsim::node::Node::new("other");
        let echo = |n: u64| {
            thread::sleep(ms(SLOW_MS));
            n
        };
        pair.network.serve(other, labrpc::Service::new().method("echo", echo));

        let doomed: Vec<_> = (0..10).map(|_| pair.spawn_echo()).collect();
        pair.after(250, |pair| pair.server.crash());

        assert_eq!(pair.network.end(pair.client, other).call("echo", &1u64), Ok(1u64));
        for call in doomed {
            assert_eq!(call.join().unwrap().0, Err(CallError::Lost));
        }
    });
}

// The sender crashes.

#[test]
fn a_request_on_a_slow_link_survives_its_sender() {
    scenario(|pair| {
        let runs = pair.serve_echo();
        pair.change_request_link(|link| link.delay = ms(1000)..ms(1001));
        let end = pair.end.clone();
        let call = pair.client.spawn("caller", move || end.call::<u64, u64>("echo", &7));
        thread::sleep(ms(500));

        pair.client.crash();
        assert!(call.join().is_err(), "the caller outlived its node");
        assert_eq!(runs.get(), 0);

        thread::sleep(ms(600));
        assert_eq!(runs.get(), 1);
    });
}

#[test]
fn a_request_in_an_unreliable_network_survives_its_sender() {
    scenario(|pair| {
        let runs = pair.serve_echo();
        pair.network.set_reliable(false);
        for _ in 0..100 {
            let end = pair.end.clone();
            pair.client.spawn("caller", move || end.call::<u64, u64>("echo", &7));
        }
        thread::sleep(ms(1));

        pair.client.crash();
        let before = runs.get();
        assert!(before < 30, "{before} requests arrived within a millisecond");

        thread::sleep(ms(100));
        assert!((75..=100).contains(&runs.get()), "{} of 100 requests arrived, expected are 90", runs.get());
    });
}

#[test]
fn a_running_handler_survives_its_caller() {
    scenario(|pair| {
        let ended = pair.serve_slow();
        let end = pair.end.clone();
        pair.client.spawn("caller", move || end.call::<u64, u64>("echo", &7));
        thread::sleep(ms(500));

        pair.client.crash();
        thread::sleep(ms(600));
        assert_eq!(ended.get(), 1);
    });
}

// The receiver crashes while a request is in transit.

#[test]
fn a_request_in_transit_reaches_the_restarted_server() {
    scenario(|pair| {
        let old_runs = pair.serve_echo();
        pair.change_request_link(|link| link.delay = ms(1000)..ms(1001));
        let call = pair.spawn_echo();
        thread::sleep(ms(250));

        pair.restart_server();
        let runs = pair.serve_echo();

        let (result, took) = call.join().unwrap();
        assert_eq!(result, Err(CallError::Lost));
        assert_took(took, 300);
        thread::sleep(ms(1000));
        assert_eq!((old_runs.get(), runs.get()), (0, 1));
    });
}

/// A call fails instead of hanging if the server or method is gone by the time the request arrives.
#[test]
fn a_request_in_transit_is_lost_if_its_server_or_method_is_gone() {
    let faults: [Action; 3] = [
        |pair| pair.server.crash(),
        |pair| pair.network.withdraw(pair.server),
        |pair| pair.network.serve(pair.server, labrpc::Service::new()),
    ];
    for fault in faults {
        scenario(move |pair| {
            let runs = pair.serve_echo();
            pair.change_request_link(|link| link.delay = ms(1000)..ms(1001));
            pair.after(950, fault);
            pair.assert_lost_after(1000);
            thread::sleep(ms(1000));
            assert_eq!(runs.get(), 0);
        });
    }
}

#[test]
fn a_request_never_reaches_the_service_of_an_earlier_incarnation() {
    // Sending a duplicate lets other threads run between looking up the service and starting its handler.
    for seed in 0..300 {
        let outcome = simulate(Config::seed(seed), || {
            let pair = Pair::new();
            let node = pair.server;
            let echo = move |n: u64| {
                assert!(
                    node.is_in_incarnation(0),
                    "the handler runs after a restart, with the state from before the crash"
                );
                n
            };
            pair.network.serve(node, Service::new().method("echo", echo));
            let network = pair.network.clone();
            pair.network.observe(move |message| {
                if message.phase == CallPhase::RequestLeaves {
                    network.divert(message.call, message.phase, Diversion::Duplicate(ms(50)));
                }
            });
            let calls = [(); 4].map(|()| pair.spawn_echo());
            pair.restart_server();
            for call in calls {
                let _ = call.join().expect("the caller does not panic");
            }
        });
        assert!(outcome.result.is_ok(), "seed {seed}: {:?}", outcome.result);
    }
}
