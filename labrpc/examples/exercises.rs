//! The five network exercises from `labrpc/docs/exercises.md`.
//!
//! A client calls a counter service while a fault occurs, and the program prints a timeline of the run. To explore
//! further, edit an exercise and run it again.

use std::process::ExitCode;

use labrpc::{Network, Service};
use labsim::node::Node;
use labsim::record::Event;
use labsim::sync::Mutex;
use labsim::thread::sleep;
use labsim::time::Duration;
use labsim::{Config, links, note, simulate};

const MS: Duration = Duration::from_millis(1);
const EXERCISES: [fn(&World); 5] = [one_way_cut, held_link, cut_in_flight, client_crash, server_restart];

fn one_way_cut(world: &World) {
    links::change(world.server, world.client, |link| link.up = false);
    note!("link", "to the client is cut");
    world.start_call("A");
    sleep(200 * MS);
    world.start_call("B");
}

fn held_link(world: &World) {
    links::change(world.client, world.server, |link| link.held = true);
    note!("link", "to the server is held");
    world.start_call("A");
    sleep(100 * MS);
    world.start_call("B");
    sleep(400 * MS);
    note!("link", "to the server is released");
    links::change(world.client, world.server, |link| link.held = false);
}

fn cut_in_flight(world: &World) {
    world.start_call("A");
    sleep(10 * MS);
    links::change(world.client, world.server, |link| link.up = false);
    links::change(world.server, world.client, |link| link.up = false);
    note!("links", "are cut in both directions");
}

fn client_crash(world: &World) {
    world.start_call("A");
    sleep(10 * MS);
    world.client.crash();
    note!("client", "crashes");
}

fn server_restart(world: &World) {
    world.start_call("A");
    sleep(10 * MS);
    world.server.crash();
    note!("server", "crashes");
    sleep(10 * MS);
    world.server.restart();
    world.start_service();
    note!("server", "restarts");
}

/// A client and a server. A request takes about 30 ms to arrive, and a reply arrives immediately.
struct World {
    client: Node,
    server: Node,
    network: Network,
}

impl World {
    fn new() -> Self {
        let world = Self { client: Node::new("client"), server: Node::new("server"), network: Network::new() };
        world.network.set_long_delays(false); // A call over a cut link fails within 100 ms.
        links::change(world.client, world.server, |link| link.delay = 30 * MS..31 * MS);
        world.start_service();
        world
    }

    /// Starts a service whose only method increments a counter and returns the new value.
    fn start_service(&self) {
        let counter = Mutex::new(0_u64);
        let service = Service::new().method("Increment", move |name: String| {
            let mut counter = counter.lock();
            *counter += 1;
            note!("server", "executes {name}; the counter is now {}", *counter);
            *counter
        });
        self.network.serve(self.server, service);
    }

    /// Calls the service from a new client thread, without waiting for the result.
    fn start_call(&self, name: &'static str) {
        let end = self.network.end(self.client, self.server);
        self.client.spawn("caller", move || {
            note!("client", "sends {name}");
            let result = end.call::<String, u64>("Increment", &name.to_owned());
            note!("client", "gets {result:?} for {name}");
        });
    }
}

/// Runs the exercise with this number, counting from 1, and returns the time and description of each event.
pub(crate) fn timeline(number: usize, seed: u64) -> Vec<(Duration, String)> {
    let outcome = simulate(Config::seed(seed).record(true), move || {
        let world = World::new();
        EXERCISES[number - 1](&world);
        sleep(1000 * MS); // Let the calls finish.
    });
    if let Err(failure) = &outcome.result {
        panic!("exercise {number} failed: {failure}");
    }
    outcome.record.events.iter().filter_map(|event| Some((event.at, describe(event)?))).collect()
}

fn describe(event: &Event) -> Option<String> {
    let text = |name| event.text_of(name).unwrap_or_default();
    match event.kind {
        "note" => Some(format!("{} {}", text("topic"), text("text"))),
        "loss" => Some(format!("network drops the {} ({})", text("leg"), text("why"))),
        _ => None,
    }
}

/// Parses the command-line arguments into an exercise number and a seed.
fn parse(arguments: &[String]) -> Option<(usize, u64)> {
    let (number, seed) = match arguments {
        [number] => (number, 0),
        [number, flag, seed] if flag == "--seed" => (number, seed.parse().ok()?),
        _ => return None,
    };
    Some((number.parse().ok().filter(|number| (1..=EXERCISES.len()).contains(number))?, seed))
}

fn main() -> ExitCode {
    let Some((number, seed)) = parse(&Vec::from_iter(std::env::args().skip(1))) else {
        eprintln!("usage: exercises NUMBER [--seed N]    NUMBER is 1 to {}; the default seed is 0", EXERCISES.len());
        return ExitCode::from(2);
    };
    for (at, text) in timeline(number, seed) {
        println!("{:>4} ms  {text}", at.as_millis());
    }
    ExitCode::SUCCESS
}
