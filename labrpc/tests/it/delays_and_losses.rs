//! Tests that the simulated network has the same delays and loss rates as the network of the 6.824 labs. Each rate is
//! measured over a few hundred calls or more.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use labrpc::{CallError, Network, Service};
use labsim::time::{Duration, Instant};

use super::{Action, Pair, TOLERANCE, ms, run, scenario, timed, whole_ms};

/// The result of one call.
#[derive(Debug)]
struct CallResult {
    result: Result<u64, CallError>,
    took: Duration,
    /// The time from the start of the call to the start of its handler, or None if the handler never ran.
    handled_after: Option<Duration>,
}

/// Configures a network with `rules`, makes `calls` sequential calls and returns their results.
fn observe(seed: u64, calls: u64, rules: fn(&Network)) -> Vec<CallResult> {
    run(seed, move || {
        let pair = Pair::new();
        rules(&pair.network);
        let handled_at = Arc::new(Mutex::new(None));
        let noted = Arc::clone(&handled_at);
        let echo = move |n: u64| {
            *noted.lock().unwrap() = Some(Instant::now());
            n
        };
        pair.network.serve(pair.server, Service::new().method("echo", echo));

        let observe_one = |_| {
            let started = Instant::now();
            let (result, took) = pair.timed_echo();
            let handled_at = handled_at.lock().unwrap().take();
            CallResult { result, took, handled_after: handled_at.map(|at| at - started) }
        };
        (0..calls).map(observe_one).collect()
    })
}

fn mean(values: &[u64]) -> f64 {
    values.iter().sum::<u64>() as f64 / values.len() as f64
}

#[test]
fn a_reliable_network_takes_no_time_and_loses_nothing() {
    for call in observe(1, 1000, |_| {}) {
        assert_eq!(call.result, Ok(7));
        assert!(call.took < TOLERANCE, "a call took {:?}", call.took);
    }
}

// Unreliable networks.

const UNRELIABLE_CALLS: u64 = 5000;

fn observe_unreliable() -> Vec<CallResult> {
    observe(2, UNRELIABLE_CALLS, |network| network.set_reliable(false))
}

#[test]
fn an_unreliable_request_takes_0_to_26_ms() {
    let calls = observe_unreliable();
    let delays: Vec<u64> = calls.iter().filter_map(|call| call.handled_after).map(whole_ms).collect();

    let distinct: BTreeSet<u64> = delays.iter().copied().collect();
    assert_eq!(distinct, (0..27).collect());
    assert!((12.5..13.5).contains(&mean(&delays)), "the mean is {}", mean(&delays));
}

#[test]
fn an_unreliable_network_loses_one_request_in_ten() {
    let calls = observe_unreliable();
    let lost: Vec<&CallResult> = calls.iter().filter(|call| call.handled_after.is_none()).collect();
    assert!((400..600).contains(&lost.len()), "{} of {UNRELIABLE_CALLS} requests were lost", lost.len());

    // The call fails at the time when the request would have arrived.
    for call in lost {
        assert_eq!(call.result, Err(CallError::Lost));
        assert!(whole_ms(call.took) < 27, "{call:?}");
    }
}

#[test]
fn an_unreliable_network_loses_one_reply_in_ten() {
    let calls = observe_unreliable();
    let handled: Vec<&CallResult> = calls.iter().filter(|call| call.handled_after.is_some()).collect();
    let lost = handled.iter().filter(|call| call.result.is_err()).count();
    assert!((350..550).contains(&lost), "{lost} replies of {} were lost", handled.len());

    // Long reordering is off in this test, so no reply is delayed, whether or not it is lost.
    for call in handled {
        assert!(call.took - call.handled_after.unwrap() < TOLERANCE, "{call:?}");
    }
}

#[test]
fn the_losses_each_way_are_independent() {
    let calls = observe_unreliable();
    let succeeded = calls.iter().filter(|call| call.result.is_ok()).count();
    assert!((3900..4200).contains(&succeeded), "{succeeded} of {UNRELIABLE_CALLS}, expected are 81 %");
}

#[test]
fn a_network_becomes_reliable_again_immediately() {
    scenario(|pair| {
        let runs = pair.serve_echo();
        pair.network.set_reliable(false);
        pair.network.set_long_reordering(true);
        let _ = pair.echo(1);

        pair.network.set_reliable(true);
        pair.network.set_long_reordering(false);

        let before = runs.get();
        for _ in 0..50 {
            let (result, took) = pair.timed_echo();
            assert_eq!(result, Ok(7));
            assert!(took < TOLERANCE, "a call took {took:?}");
        }
        assert_eq!(runs.get(), before + 50);
    });
}

// Long reordering.

#[test]
fn long_reordering_delays_two_replies_in_three() {
    let calls = observe(3, 3000, |network| network.set_long_reordering(true));
    let late: Vec<&CallResult> = calls.iter().filter(|call| call.took >= TOLERANCE).collect();
    assert!((1850..2150).contains(&late.len()), "{} of 3000 replies were late", late.len());

    // Requests are not delayed, and no message is lost.
    for call in &calls {
        assert_eq!(call.result, Ok(7));
        assert!(call.handled_after.unwrap() < TOLERANCE, "{call:?}");
    }
}

/// Long reordering delays a reply by 200 + rand(1 + rand(2000)) ms, so short delays are the most likely.
#[test]
fn reordering_delays_start_at_200_ms_and_tend_to_be_short() {
    let calls = observe(4, 3000, |network| network.set_long_reordering(true));
    let late = calls.iter().filter(|call| call.took >= TOLERANCE);
    let mut extra_ms: Vec<u64> = late
        .map(|call| {
            let late_ms = whole_ms(call.took);
            assert!((200..2200).contains(&late_ms), "a reply is late by {late_ms} ms");
            late_ms - 200
        })
        .collect();
    extra_ms.sort_unstable();

    // With a uniform distribution, both the median and the mean would be 1000 ms.
    let median = extra_ms[extra_ms.len() / 2];
    assert!((320..430).contains(&median), "the median is {median} ms, expected are 373");
    assert!((450.0..550.0).contains(&mean(&extra_ms)), "the mean is {} ms, expected are 500", mean(&extra_ms));
    assert!(*extra_ms.last().unwrap() > 1700, "the long ones are missing");
}

#[test]
fn losses_and_long_reordering_combine() {
    let calls = observe(5, 3000, |network| {
        network.set_reliable(false);
        network.set_long_reordering(true);
    });
    let succeeded: Vec<&CallResult> = calls.iter().filter(|call| call.result.is_ok()).collect();
    assert!((2300..2560).contains(&succeeded.len()), "{} of 3000, expected are 81 %", succeeded.len());

    let back = |call: &&&CallResult| call.took - call.handled_after.unwrap();
    let late = succeeded.iter().filter(|call| back(call) >= ms(200)).count();
    let share = late as f64 / succeeded.len() as f64;
    assert!((0.63..0.70).contains(&share), "a share of {share} was late");
}

// Unreachable servers.

/// Returns how long calls to an unreachable server take to fail, in milliseconds. Makes 10 calls for each of 40 seeds.
fn times_to_fail(long_delays: bool, unreachable: Action) -> Vec<u64> {
    let times_of_seed = |seed| {
        run(seed, move || {
            let pair = Pair::new();
            pair.network.set_long_delays(long_delays);
            pair.serve_echo();
            unreachable(&pair);
            let time_one = |_| {
                let (result, took) = pair.timed_echo();
                assert_eq!(result, Err(CallError::Lost));
                whole_ms(took)
            };
            (0..10).map(time_one).collect::<Vec<u64>>()
        })
    };
    (0..40).flat_map(times_of_seed).collect()
}

/// Asserts that the times are spread evenly below `bound_ms`.
#[track_caller]
fn assert_uniform(times_ms: &[u64], bound_ms: u64) {
    let last = *times_ms.iter().max().unwrap();
    assert!(last < bound_ms, "a call failed after {last} ms");

    let middle = bound_ms as f64 / 2.0;
    let mean = mean(times_ms);
    assert!((0.9 * middle..1.1 * middle).contains(&mean), "the mean is {mean} ms, expected are {middle}");

    // Each quarter of the range should contain roughly 100 of the 400 samples.
    for quarter in 0..4 {
        let range = quarter * bound_ms / 4..(quarter + 1) * bound_ms / 4;
        let share = times_ms.iter().filter(|time| range.contains(time)).count();
        assert!((65..135).contains(&share), "{share} of {} lie within {range:?} ms", times_ms.len());
    }
}

/// The ways to make a server unreachable, each with a description. The caller cannot distinguish between them.
const UNREACHABLE: [(&str, Action); 6] = [
    ("cut", Pair::cut),
    ("the way there cut", |pair| pair.change_request_link(|link| link.up = false)),
    ("the way back cut", |pair| pair.change_reply_link(|link| link.up = false)),
    ("no server", |pair| pair.network.withdraw(pair.server)),
    ("crashed", |pair| pair.server.crash()),
    ("restarted, not yet serving", Pair::restart_server),
];

#[test]
fn an_unreachable_server_takes_up_to_7_s_with_long_delays_and_100_ms_without() {
    for (why, unreachable) in UNREACHABLE {
        println!("{why}");
        assert_uniform(&times_to_fail(true, unreachable), 7000);
        assert_uniform(&times_to_fail(false, unreachable), 100);
    }
}

/// Calls over a cut link fail at different times, because each call gets its own random delay of up to 7 s.
#[test]
fn overlapping_calls_over_a_cut_link_fail_at_different_times() {
    scenario(|pair| {
        pair.serve_echo();
        pair.cut();

        let calls: Vec<_> = (0..20).map(|_| pair.spawn_echo()).collect();
        let times: BTreeSet<u64> = calls.into_iter().map(|call| call.join().unwrap().1.as_millis() as u64).collect();
        assert!(times.len() >= 18, "only {} different times: {times:?}", times.len());
    });
}

#[test]
fn a_healed_link_works_immediately() {
    scenario(|pair| {
        let runs = pair.serve_echo();
        pair.cut();
        assert_eq!(pair.echo(1), Err(CallError::Lost));
        assert_eq!(runs.get(), 0);

        pair.heal();
        let (result, took) = timed(|| pair.echo(2));
        assert_eq!(result, Ok(2));
        assert!(took < TOLERANCE, "it took {took:?}");
    });
}

#[test]
fn a_restarted_server_answers_once_it_serves() {
    scenario(|pair| {
        pair.serve_echo();
        pair.restart_server();
        assert_eq!(pair.echo(1), Err(CallError::Lost));

        pair.serve_echo();
        assert_eq!(pair.echo(2), Ok(2));
    });
}
