//! An example in which a client calls an echo server over an unreliable network.
//!
//! The client retries until it gets a reply. The log shows three acts:
//!
//! 1. *Lossy*: both links lose, delay and duplicate messages, and the network is also in unreliable mode. When an
//!    attempt fails, the client cannot tell whether the request or the reply was lost.
//! 2. *Cut and heal*: calls fail for as long as the link is down.
//! 3. *Hold and release*: calls take longer, but none fails.
//!
//! The program then prints statistics for the first act under several seeds. It runs the first seed twice to show that
//! both runs are identical, including their hashes.
//!
//! Things to try: pass `-- --seed N`, or `-- --real` to run on OS threads in real time. Set `duplicate: 1.0`, so that
//! every request runs twice without the client noticing. Cut the return link instead, so that the server receives the
//! calls that fail.

use std::process::ExitCode;

use labrpc::{ClientEnd, Network, Service};
use labsim::links::{self, Link};
use labsim::node::Node;
use labsim::sync::{Arc, Mutex};
use labsim::thread::{self, JoinHandle};
use labsim::time::{Duration, Instant};
use labsim::{Config, Outcome, note, run_real, simulate};

/// The maximum number of attempts per request before the example panics. Message loss alone is very unlikely to use up
/// this many attempts.
const TRIES_MAX: u32 = 100;
const USAGE: &str = "usage: echo [--seed N] [--real]    N: default 2; --real: OS threads, real time";

/// The client's attempts, each with the text that it sent and whether it got a reply.
type Tries = Vec<(String, bool)>;
/// A shared list of every text that the echo server has received. The example reads it afterwards to count lost and
/// duplicated requests.
type Received = Arc<Mutex<Vec<String>>>;

/// The simulated world of this example: a client node, an echo server node, the network between them, and the texts
/// that the server has received.
struct Setup {
    client: Node,
    server: Node,
    network: Network,
    received: Received,
}

impl Setup {
    fn new() -> Self {
        let (client, server) = (Node::new("client"), Node::new("server"));
        let network = Network::new();
        let received = Received::default();
        let server_log = Arc::clone(&received);
        let echo = move |text: String| {
            note!("hears", "{text}");
            server_log.lock().push(text.clone());
            text
        };
        network.serve(server, Service::new().method("echo", echo));
        Self { client, server, network, received }
    }

    fn lossy(&self) -> Counts {
        note!("act", "1, lossy");
        let delay = Duration::from_millis(5)..Duration::from_millis(15);
        let lossy = Link { loss: 0.2, delay, duplicate: 0.1, ..Link::PERFECT };
        self.set_links(&lossy);
        self.network.set_reliable(false);
        let tries = self.ask(&["one", "two", "three", "four", "five"]).join().expect("nobody crashes");
        thread::sleep(Duration::from_millis(100)); // A duplicate may still be in transit.
        self.set_links(&Link::PERFECT);
        self.network.set_reliable(true);
        count(&tries, &self.received.lock())
    }

    fn cut_and_heal(&self) {
        note!("act", "2, cut and heal");
        self.network.set_long_delays(false); // A call over a cut link fails within 100 ms.
        links::change(self.client, self.server, |link| link.up = false);
        let caller = self.ask(&["anybody there"]);
        thread::sleep(Duration::from_millis(150));
        note!("link", "heals");
        links::change(self.client, self.server, |link| link.up = true);
        caller.join().expect("nobody crashes");
    }

    fn hold_and_release(&self) {
        note!("act", "3, hold and release");
        links::change(self.client, self.server, |link| link.held = true);
        let caller = self.ask(&["why so late"]);
        thread::sleep(Duration::from_millis(200));
        note!("link", "releases");
        links::change(self.client, self.server, |link| link.held = false);
        caller.join().expect("nobody crashes");
    }

    fn set_links(&self, link: &Link) {
        links::change(self.client, self.server, |to_server| *to_server = link.clone());
        links::change(self.server, self.client, |to_client| *to_client = link.clone());
    }

    /// Spawns a client thread that sends each of `questions` in turn, retrying until it gets a reply.
    fn ask(&self, questions: &'static [&str]) -> JoinHandle<Tries> {
        let end = self.network.end(self.client, self.server);
        self.client.spawn("asker", move || questions.iter().flat_map(|text| call_with_retries(&end, text)).collect())
    }
}

/// Sends `question` until a reply arrives. Each attempt has a different text, since a failed one may still have been
/// executed.
fn call_with_retries(end: &ClientEnd, question: &str) -> Tries {
    let mut tries = Tries::new();
    for number in 1..=TRIES_MAX {
        let text = format!("{question}? (try {number})");
        let start = Instant::now();
        note!("asks", "{text}");
        let reply = end.call::<String, String>("echo", &text);
        let elapsed_ms = start.elapsed().as_millis();
        tries.push((text, reply.is_ok()));
        match reply {
            Err(error) => note!("no reply", "{error:?}, after {elapsed_ms} ms"),
            Ok(echo) => {
                note!("reply", "{echo}, after {elapsed_ms} ms");
                return tries;
            }
        }
    }
    panic!("`{question}` got no reply in {TRIES_MAX} attempts");
}

/// Statistics for the client's calls over lossy links: the number of attempts, lost requests, lost replies and requests
/// that the server executed twice.
struct Counts {
    tries: usize,
    requests_lost: usize,
    replies_lost: usize,
    ran_twice: usize,
}

fn count(tries: &[(String, bool)], received: &[String]) -> Counts {
    let mut counts = Counts { tries: tries.len(), requests_lost: 0, replies_lost: 0, ran_twice: 0 };
    for (text, is_answered) in tries {
        let runs = received.iter().filter(|received| *received == text).count();
        counts.requests_lost += usize::from(runs == 0);
        counts.replies_lost += usize::from(runs > 0 && !is_answered);
        counts.ran_twice += usize::from(runs > 1);
    }
    counts
}

fn run(seed: u64, real: bool) -> Outcome<Counts> {
    let acts = || {
        let setup = Setup::new();
        let counts = setup.lossy();
        setup.cut_and_heal();
        setup.hold_and_release();
        counts
    };
    let config = Config::seed(seed).time_limit(Duration::from_secs(60));
    if real { run_real(config, acts) } else { simulate(config, acts) }
}

fn main() -> ExitCode {
    let mut seed = 2;
    let mut real = false;
    let mut args = std::env::args().skip(1);
    while let Some(arg) = args.next() {
        match arg.as_str() {
            "--real" => real = true,
            "--seed" => match args.next().map(|text| text.parse()) {
                Some(Ok(number)) => seed = number,
                _ => return usage("--seed needs a whole number below 2^64"),
            },
            _ => return usage(&format!("unexpected argument `{arg}`")),
        }
    }

    let first = run(seed, real);
    first.notes.iter().for_each(|note| println!("{note}"));
    println!("\nAct 1  tries  requests lost  replies lost  ran twice  whole run  hash");
    print_row(&first);
    (1..=4).for_each(|n| print_row(&run(seed.wrapping_add(n), real)));
    let again = run(seed, real);
    print_row(&again);
    assert_eq!(first.hash, again.hash, "two runs of seed {seed} differ");
    ExitCode::from(u8::from(first.result.is_err()))
}

fn print_row(outcome: &Outcome<Counts>) {
    match &outcome.result {
        Err(failure) => println!("seed {}: {failure}", outcome.seed),
        Ok(Counts { tries, requests_lost, replies_lost, ran_twice }) => {
            print!("seed {:<4}{tries:>3} {requests_lost:>14} {replies_lost:>13} {ran_twice:>10}", outcome.seed);
            println!(" {:>7} ms  {:016x}", outcome.elapsed.as_millis(), outcome.hash);
        }
    }
}

fn usage(problem: &str) -> ExitCode {
    eprintln!("echo: {problem}\n{USAGE}");
    ExitCode::from(2)
}
