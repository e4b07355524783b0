//! Tests `call_timeout` in a simulation: the timeout applies at every stage, and a late reply is never delivered.

use labrpc::CallPhase;

use super::*;

const TIMEOUT_MS: u64 = 230;

/// Runs `prepare`, calls `echo` with a timeout, and waits until no messages are in transit. Returns the result, the
/// call's duration, the number of replies that an observer saw arrive, and the reason for each recorded loss.
fn call_after(prepare: fn(&Pair)) -> (Result<u64, CallError>, Duration, u64, Vec<String>) {
    let outcome = simulate(Config::seed(1).record(true), move || {
        let (pair, arrived) = (Pair::new(), Arc::new(AtomicU64::new(0)));
        let counted = Arc::clone(&arrived);
        pair.network.observe(move |message| {
            counted.fetch_add(u64::from(message.phase == CallPhase::ReplyArrives), Ordering::Relaxed);
        });
        prepare(&pair);
        let (result, took) = timed(|| pair.end.call_timeout("echo", &7_u64, ms(TIMEOUT_MS)));
        pair.change_request_link(|link| *link = Link::PERFECT);
        pair.change_reply_link(|link| *link = Link::PERFECT);
        thread::sleep(ms(3000));
        (result, took, arrived.load(Ordering::Relaxed))
    });
    let losses = outcome.record.events.iter().filter(|event| event.kind == "loss");
    let losses = losses.filter_map(|loss| loss.text_of("why")).map(str::to_owned).collect();
    let (result, took, arrived) = outcome.result.unwrap();
    (result, took, arrived, losses)
}

#[test]
fn a_reply_in_time_arrives() {
    let (result, took, arrived, losses) = call_after(|pair| {
        pair.serve_echo_after(|| thread::sleep(ms(110)));
        pair.change_reply_link(|link| link.delay = ms(110)..ms(110) + Duration::from_micros(1));
    });
    assert_eq!((result, arrived, losses), (Ok(7), 1, Vec::new()));
    assert_took(took, 220);
}

#[test]
fn a_late_reply_is_dropped_wherever_it_was_held_up() {
    let delays: [fn(&Pair); 5] = [
        |pair| _ = pair.serve_slow(),
        |pair| served(pair).change_request_link(|link| link.delay = ms(500)..ms(600)),
        |pair| served(pair).change_request_link(|link| link.held = true),
        |pair| served(pair).change_reply_link(|link| link.delay = ms(500)..ms(600)),
        |pair| served(pair).change_reply_link(|link| link.held = true),
    ];
    for (number, delay) in delays.into_iter().enumerate() {
        let (result, took, arrived, losses) = call_after(delay);
        assert_eq!((result, arrived, losses), (Err(CallError::Lost), 0, vec!["late".to_owned()]), "delay {number}");
        assert_took(took, TIMEOUT_MS);
    }
}

fn served(pair: &Pair) -> &Pair {
    pair.serve_echo();
    pair
}

#[test]
fn a_call_over_a_cut_link_ends_in_time() {
    let outcome = simulate(Config::seed(1), || {
        let pair = Pair::new();
        served(&pair).cut();
        let took = |_| timed(|| pair.end.call_timeout::<u64, u64>("echo", &7, ms(TIMEOUT_MS)).unwrap_err()).1;
        (0..20).map(took).max()
    });
    assert_took(outcome.result.unwrap().unwrap(), TIMEOUT_MS);
}

#[test]
fn zero_and_maximum_timeouts_work() {
    let outcome = simulate(Config::seed(1), || {
        let pair = Pair::new();
        pair.serve_slow();
        [Duration::ZERO, Duration::MAX].map(|timeout| pair.end.call_timeout("echo", &7_u64, timeout))
    });
    assert_eq!(outcome.result.unwrap(), [Err(CallError::Lost), Ok(7_u64)]);
}

#[test]
fn a_timeout_follows_the_callers_clock_while_the_reply_travels() {
    for (rate_ppm, delay_ms, expected) in [(900_000, 90, Err(CallError::Lost)), (-500_000, 150, Ok(7_u64))] {
        let outcome = simulate(Config::seed(1), move || {
            let pair = Pair::new();
            served(&pair).change_reply_link(|link| link.delay = ms(delay_ms)..ms(delay_ms + 1));
            pair.client.set_clock_rate(rate_ppm);
            let end = pair.end.clone();
            pair.client.spawn("caller", move || end.call_timeout("echo", &7_u64, ms(100))).join().unwrap()
        });
        assert_eq!(outcome.result.unwrap(), expected, "at {rate_ppm} ppm");
    }
}
