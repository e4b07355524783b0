//! Compares what the tools say about calls on random networks with what callers, handlers and observers have seen.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use labrpc::{CallError, CallPhase, Diversion, Network, Service};
use labsim::links::{self, Link};
use labsim::node::Node;
use labsim::rand::Stream;
use labsim::record::{Record, Value};
use labsim::time::Instant;
use labsim::{Config, simulate, thread};
use story::events::LogFilter;

const SEEDS: u64 = 150;
const CALLS: u64 = 12;
/// The slack in time comparisons, because each simulator operation advances the clock slightly.
const TOLERANCE: Duration = Duration::from_micros(300);
const DIVERSION_DELAY: Duration = Duration::from_millis(33);

/// What the test observed about one call directly, independently of the recorded events.
#[derive(Default, Debug)]
struct Seen {
    /// The result, unless the caller has crashed.
    result: Option<Result<u64, CallError>>,
    took: Option<Duration>,
    handler_runs: usize,
    moments: BTreeMap<CallPhase, Instant>,
    /// The diversions that the test applied, keyed by `true` for the reply and `false` for the request.
    diversions: BTreeMap<bool, Diversion>,
    arrival_losses: BTreeSet<bool>,
}

/// The observations by call number. They use std's mutex, so that locking adds no simulator operation to the run.
type Observations = Arc<Mutex<BTreeMap<u64, Seen>>>;

#[derive(Clone, Debug)]
struct Settings {
    seed: u64,
    /// The link from the client to the server, and the link back.
    links: [Link; 2],
    is_unreliable: bool,
    has_long_reordering: bool,
}

fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

impl Settings {
    fn draw(seed: u64) -> Self {
        let mut random = Stream::new(seed, "settings", 0, 0);
        let links = [(); 2].map(|()| {
            let mut link = Link::PERFECT;
            [link.loss, link.duplicate, link.reorder] = [(); 3].map(|()| if random.chance(0.4) { 0.25 } else { 0.0 });
            link.delay = if random.chance(0.5) { ms(3)..ms(9) } else { ms(0)..ms(0) };
            link.reorder_delay = ms(50)..ms(60);
            link
        });
        Self { seed, links, is_unreliable: random.chance(0.5), has_long_reordering: random.chance(0.3) }
    }

    /// Returns the range of delays that a network `layer` may add to a request or a reply.
    fn delays(&self, layer: &str, is_reply: bool, seen: &Seen) -> Range<Duration> {
        let link = &self.links[usize::from(is_reply)];
        match layer {
            "link" if link.reorder > 0.0 => link.delay.start..link.delay.end + link.reorder_delay.end,
            "link" => link.delay.clone(),
            "rules" if is_reply && self.has_long_reordering => ms(200)..ms(2200),
            "rules" if !is_reply && self.is_unreliable => ms(1)..ms(27),
            "diversion" if seen.diversions.get(&is_reply) == Some(&Diversion::Delay(DIVERSION_DELAY)) => {
                DIVERSION_DELAY..DIVERSION_DELAY + TOLERANCE
            }
            _ => ms(0)..ms(0),
        }
    }

    /// Returns true if labrpc's rules for unreliable networks drop this message. Repeats labrpc's random draws.
    fn rules_drop(&self, call: u64, is_reply: bool) -> bool {
        const CLIENT_TO_SERVER: u64 = 1;
        let mut random = Stream::new(self.seed, "call", CLIENT_TO_SERVER, call - 1);
        random.below(27);
        self.is_unreliable && [random.chance(0.1), random.chance(0.1)][usize::from(is_reply)]
    }
}

/// Makes calls while randomly crashing nodes, and cutting or holding links. Each call's argument is its number.
fn play(settings: &Settings, seen: &Observations) {
    let (nodes, network, seed) = ([Node::new("client"), Node::new("server")], Network::new(), settings.seed);
    let [client, server] = nodes;
    network.set_reliable(!settings.is_unreliable);
    network.set_long_reordering(settings.has_long_reordering);
    network.set_long_delays(seed % 2 == 0);
    links::change(client, server, |link| *link = settings.links[0].clone());
    links::change(server, client, |link| *link = settings.links[1].clone());
    add_own_faults(&network, seed, seen);
    let serve = || {
        let seen = Arc::clone(seen);
        let echo = move |call: u64| {
            seen.lock().unwrap().entry(call).or_default().handler_runs += 1;
            thread::sleep(ms(call % 3 * 40));
            call
        };
        network.serve(server, Service::new().method("echo", echo));
    };
    serve();

    let mut random = Stream::new(seed, "faults", 0, 0);
    for call in 1..=CALLS {
        let (end, seen, timeout) =
            (network.end(client, server), Arc::clone(seen), [20, 150, 60_000][random.below(3) as usize]);
        client.spawn("caller", move || {
            let start = Instant::now();
            let result = end.call_timeout("echo", &call, ms(timeout));
            // Store the result first, because the caller may crash while it reads the clock.
            seen.lock().unwrap().entry(call).or_default().result = Some(result);
            let took = start.elapsed();
            seen.lock().unwrap().entry(call).or_default().took = Some(took);
        });
        thread::sleep(ms(1 + random.below(60)));
        let side = random.below(2) as usize;
        let (one, other) = (nodes[side], nodes[1 - side]);
        match random.below(12) {
            0 => {
                one.crash();
                one.restart();
                (one == server).then(serve);
            }
            1 => links::change(one, other, |link| link.up = false),
            2 => links::change(one, other, |link| link.held = true),
            _ => links::change(one, other, |link| (link.up, link.held) = (true, false)),
        }
    }
    links::change(client, server, |link| link.held = false);
    links::change(server, client, |link| link.held = false);
    thread::sleep(ms(20_000));
}

/// Adds an observer that diverts some messages, and an arrival fault that drops some.
fn add_own_faults(network: &Network, seed: u64, seen: &Observations) {
    let (diverting, observed) = (network.clone(), Arc::clone(seen));
    network.observe(move |message| {
        let now = Instant::now();
        let mut all = observed.lock().unwrap();
        let seen = all.entry(message.call).or_default();
        let is_first = !seen.moments.contains_key(&message.phase);
        seen.moments.entry(message.phase).or_insert(now);
        let is_reply = message.phase == CallPhase::ReplyLeaves;
        let choice = Stream::new(seed, "diversion", message.call, is_reply.into()).below(20) as usize;
        let diversions = [Diversion::Lose, Diversion::Delay(DIVERSION_DELAY), Diversion::Duplicate(ms(10))];
        if let Some(&diversion) = diversions.get(choice).filter(|_| is_first && message.is_leaving()) {
            seen.diversions.insert(is_reply, diversion);
            diverting.divert(message.call, message.phase, diversion);
        }
    });
    let seen = Arc::clone(seen);
    network.add_fault(move |arrival| {
        if arrival.random_stream("drop").chance(0.05) {
            let call = labrpc::decode::<u64>(arrival.bytes()).unwrap();
            seen.lock().unwrap().entry(call).or_default().arrival_losses.insert(arrival.is_reply);
            arrival.lose();
        }
    });
}

/// Checks that a call's `row` in the call list and its explanation `life` agree with the observed outcome.
fn check_result(row: &str, life: &str, seen: &Seen) {
    let [_, _, _, _, took, "ms", result @ ..] = &Vec::from_iter(row.split_whitespace())[..] else { panic!("{row}") };
    let endings = ["returns Lost", "returns the reply", "never returns"].map(|ending| life.matches(ending).count());
    match seen.result {
        None => assert!(result.starts_with(&["caller", "crashed"]) && endings == [0, 0, 1], "{row}\n{life}"),
        Some(outcome) => {
            assert_eq!(endings, [usize::from(outcome.is_err()), usize::from(outcome.is_ok()), 0], "{life}");
            assert_eq!(result.starts_with(&["a", "reply"]), outcome.is_ok(), "{row}");
            let error_ms = |seen: Duration| (took.parse::<f64>().unwrap() - seen.as_secs_f64() * 1000.0).abs();
            assert!(seen.took.is_none_or(|seen| error_ms(seen) < 0.6), "{row}");
        }
    }
    let conclusion = life.rsplit("The handler").next().unwrap();
    let runs = if conclusion.contains("never ran") { 0 } else { 1 + usize::from(conclusion.contains("twice")) };
    assert_eq!(runs, seen.handler_runs, "{life}");
}

/// Checks that each recorded loss of a call names a layer that could have caused it, and returns those layers.
fn check_losses<'a>(record: &'a Record, call: u64, settings: &Settings, seen: &Seen) -> Vec<&'a str> {
    let losses = record.events.iter().filter(|event| event.kind == "loss" && event.number_of("call") == Some(call));
    let mut on_arrival = BTreeSet::new();
    let dropped = losses.filter(|loss| loss.text_of("why") == Some("lost")).map(|loss| {
        let (layer, is_reply) = (loss.text_of("by").unwrap(), loss.text_of("leg") == Some("reply"));
        let is_diverted = seen.diversions.get(&is_reply) == Some(&Diversion::Lose);
        let by_rules = settings.rules_drop(call, is_reply);
        // A request passes labrpc's rules after the link and diversions, but a reply passes the rules first.
        let is_possible = match layer {
            "link" => settings.links[usize::from(is_reply)].loss > 0.0 && !(is_reply && by_rules),
            "diversion" => is_diverted && !(is_reply && by_rules),
            "rules" => by_rules && (is_reply || !is_diverted),
            _ => {
                on_arrival.insert(is_reply);
                layer == "arrival fault" && !by_rules && !is_diverted
            }
        };
        assert!(is_possible, "{loss:?}");
        layer
    });
    let layers = dropped.collect();
    assert_eq!(on_arrival, seen.arrival_losses);
    layers
}

/// Checks that the stated delays of a call's messages add up to their time in transit, and returns their layers.
fn check_delays(record: &Record, call: u64, settings: &Settings, seen: &Seen) -> Vec<String> {
    use CallPhase::{ReplyArrives, ReplyLeaves, RequestArrives, RequestLeaves};
    let events = record.events.iter().filter(|event| event.number_of("call") == Some(call));
    let is_duplicated = events.clone().any(|event| event.kind == "duplicate");
    let mut layers = Vec::new();
    for send in events.filter(|event| event.kind == "send") {
        let is_reply = send.text_of("leg") == Some("reply");
        let delays = if let Some(Value::List(delays)) = send.field("delays") { &delays[..] } else { &[] };
        let mut total = Duration::ZERO;
        for delay in delays {
            let delay = serde_json::to_value(delay).unwrap();
            let layer = delay["by"].as_str().unwrap();
            let time = Duration::from_nanos((delay["delay_us"].as_f64().unwrap() * 1000.0).round() as u64);
            assert!(settings.delays(layer, is_reply, seen).contains(&time), "{delay}");
            layers.push(layer.to_owned());
            total += time;
        }
        // Skip duplicated calls, because an observer cannot tell the two copies of a request apart.
        let [leaves, arrives] = if is_reply { [ReplyLeaves, ReplyArrives] } else { [RequestLeaves, RequestArrives] };
        let Some(arrival) = seen.moments.get(&arrives).filter(|_| !is_duplicated) else { continue };
        let transit = *arrival - seen.moments[&leaves];
        let is_held = send.field("hold").is_some();
        assert!(transit >= total && (is_held || transit < total + TOLERANCE), "{transit:?}: {send:?}");
        layers.extend((is_held && transit > total + TOLERANCE).then(|| "hold".to_owned()));
    }
    layers
}

#[test]
fn the_explanation_of_each_call_agrees_with_what_was_observed() {
    let (mut losing, mut delaying, mut words) = (BTreeSet::new(), BTreeSet::new(), String::new());
    for seed in 0..SEEDS {
        let (settings, seen) = (Settings::draw(seed), Observations::default());
        let (played, observed) = (settings.clone(), Arc::clone(&seen));
        let outcome = simulate(Config::seed(seed).record(true), move || play(&played, &observed));
        outcome.result.unwrap();
        let mut list = Vec::new();
        story::write_calls(&outcome.record, &LogFilter::default(), &mut list).unwrap();
        let list = String::from_utf8(list).unwrap();
        assert_eq!(list.lines().count() as u64, 1 + CALLS, "{list}");

        for ((&call, seen), row) in seen.lock().unwrap().iter().zip(list.lines().skip(1)) {
            let life = story::explain_call(&outcome.record, call).unwrap();
            let _context = ShownOnPanic(format!("{settings:?}\n{seen:?}\n{life}"));
            check_result(row, &life, seen);
            losing.extend(check_losses(&outcome.record, call, &settings, seen).into_iter().map(str::to_owned));
            delaying.extend(check_delays(&outcome.record, call, &settings, seen));
            words += &life;
        }
        words += &list;
    }
    assert_eq!(Vec::from_iter(losing), ["arrival fault", "diversion", "link", "rules"]);
    assert_eq!(Vec::from_iter(delaying), ["diversion", "hold", "link", "rules"]);
    for rare in ["ran twice", "did not reply", "caller crashed", " timeout ", "(cut link)", "(server down)"] {
        assert!(words.contains(rare), "no call has {rare:?}");
    }
}

/// Prints its text if a check fails.
struct ShownOnPanic(String);

impl Drop for ShownOnPanic {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}", self.0);
        }
    }
}
