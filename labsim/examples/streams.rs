//! An example of independent random streams: if one message is removed, the others keep their delays.
//!
//! 1. Five messages are sent from a to b, each right after a message from c to d. The program prints the delays of a's
//!    messages with and without c's messages, first using labsim's streams and then, for comparison, a single
//!    generator.
//! 2. A node rolls dice before and after a restart: alone, with another node rolling in between, and with extra rolls
//!    before the restart. The rolls after the restart never change, because each incarnation has its own stream.
//!
//! Things to try:
//! - Pass `-- --seed N`.
//! - Give a and c separate generators in `from_one_generator`. Then c's messages no longer affect a's delays.
//! - Roll on two of a's threads concurrently. They share a stream, so the scheduler decides which gets which number.

use std::process::ExitCode;

use labsim::links::{self, Fate};
use labsim::node::Node;
use labsim::rand::{self, Stream};
use labsim::time::Duration;
use labsim::{Config, simulate};

const MESSAGES: usize = 5;
const TRAVEL: std::ops::Range<Duration> = Duration::ZERO..Duration::from_millis(20);

/// Returns the delays of five messages from node a. labsim draws them from a separate random stream for each link and
/// message number. If `with_c` is true, node c sends unrelated messages in between.
fn from_streams(seed: u64, with_c: bool) -> String {
    let outcome = simulate(Config::seed(seed), move || {
        let [a, b, c, d] = ["a", "b", "c", "d"].map(Node::new);
        for (from, to) in [(a, b), (c, d)] {
            links::change(from, to, |link| link.delay = TRAVEL);
        }
        let message = || {
            if with_c {
                links::send(c, d);
            }
            match links::send(a, b) {
                Fate::Arrives { after, .. } => after.as_millis(),
                fate => panic!("a link that only delays has done this: {fate:?}"),
            }
        };
        row((0..MESSAGES).map(|_| message()))
    });
    outcome.result.expect("nothing here fails a run")
}

/// Returns the delays that five messages from node a would have if all messages shared one random generator. If
/// `with_c` is true, node c's unrelated messages draw from the generator in between.
fn from_one_generator(seed: u64, with_c: bool) -> String {
    let mut all = Stream::new(seed, "all", 0, 0);
    let mut message = || {
        if with_c {
            all.between(TRAVEL);
        }
        all.between(TRAVEL).as_millis()
    };
    row((0..MESSAGES).map(|_| message()))
}

/// Returns node a's dice rolls: `in_first` rolls before a crash and restart, and five rolls afterward. If `with_b` is
/// true, node b also rolls before each of a's rolls.
fn rolls(seed: u64, in_first: usize, with_b: bool) -> [String; 2] {
    let outcome = simulate(Config::seed(seed), move || {
        let (a, b) = (Node::new("a"), Node::new("b"));
        let roll = |node: Node| node.spawn("dice", || rand::below(6) + 1).join().expect("it is up");
        [in_first, 5].map(|times| {
            let rolls = (0..times).map(|_| {
                if with_b {
                    roll(b);
                }
                roll(a)
            });
            let rolls = row(rolls);
            a.crash();
            a.restart();
            rolls
        })
    });
    outcome.result.expect("nothing here fails a run")
}

fn row(numbers: impl Iterator<Item = impl ToString>) -> String {
    numbers.map(|number| number.to_string()).collect::<Vec<_>>().join(" ")
}

fn main() -> ExitCode {
    let seed = match &std::env::args().skip(1).collect::<Vec<_>>()[..] {
        [] => Some(7),
        [flag, number] if flag == "--seed" => number.parse().ok(),
        _ => None,
    };
    let Some(seed) = seed else {
        eprintln!("usage: streams [--seed N]    N: a whole number below 2^64; default 7");
        return ExitCode::from(2);
    };

    println!("1. Milliseconds from a to b      with c's messages   without");
    for (label, delays) in [
        ("a stream for each message", from_streams as fn(u64, bool) -> String),
        ("one generator for all", from_one_generator),
    ] {
        println!("   {label:<30}{:<20}{}", delays(seed, true), delays(seed, false));
    }
    println!("\n2. Node a's dice rolls           before restart      after restart");
    for (label, in_first, with_b) in
        [("alone", 5, false), ("b rolls in between", 5, true), ("two extra rolls", 7, false)]
    {
        let [first, second] = rolls(seed, in_first, with_b);
        println!("   {label:<30}{first:<20}{second}");
    }
    ExitCode::SUCCESS
}
