//! Runs one function of a test's program. Without a plan, it prints the inputs of that run's turns and its
//! checkpoints, or the identity of a run that hangs.

use std::collections::BTreeMap;
use std::sync::Mutex;

use labsim::moments::Moment;
use plumbing::listing_request::{Identity, Turn};

#[path = "sample.rs"]
mod sample;

static TURNS: Mutex<Vec<(u64, Turn, u64)>> = Mutex::new(Vec::new());

fn simulate(name: String, config: labsim::Config) -> labsim::Outcome<()> {
    labsim::simulate(labsim::Config { record: true, ..config }, move || {
        labsim::record::flow::start(|_| 0, |_| false);
        labsim::moments::observe(|moment, _| {
            if let (Moment::Event(event), Some(position)) = (moment, labsim::line_probes::position()) {
                let turn = position.turn;
                let node = turn.node.map(|node| node.0);
                TURNS.lock().unwrap().push((event, Turn { copy: 0, thread: turn.thread, waits: turn.waits, node }, position.hash));
            }
        });
        sample::run(&name);
    })
}

fn main() {
    probed::serve(None, |run| {
        simulate(run.arguments[0].clone(), labsim::Config::seed(0));
        Ok(Identity::default())
    });
    let name = std::env::args().nth(1).unwrap();
    if std::env::args().nth(2).is_some() {
        let stall_limit = std::time::Duration::from_millis(300);
        let ended = simulate(name, labsim::Config { stall_limit, ..labsim::Config::seed(0) });
        println!("{}", serde_json::to_string(&Identity { hash: ended.hash, operations: ended.steps, fails: true }).unwrap());
        labsim::exit(0);
    }
    let record = simulate(name, labsim::Config::seed(0)).record;
    let events = TURNS.lock().unwrap();
    let turns = BTreeMap::from_iter(events.iter().map(|(event, turn, _)| (*event, *turn)));
    let checkpoints = BTreeMap::from_iter(events.iter().map(|(event, _, hash)| (*event, *hash)));
    let turn_of = |event| turns.get(&event).copied();
    println!("{}", serde_json::to_string(&(story::Turns::new(&record, &turn_of).inputs_until(u64::MAX), checkpoints)).unwrap());
}
