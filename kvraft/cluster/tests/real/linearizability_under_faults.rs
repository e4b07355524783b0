//! Tests that a real cluster stays linearizable under faults. Each round injects one fault while 16 clients make calls,
//! and their recorded calls are then checked.
//!
//! At the end, all servers are killed simultaneously and restarted. Each round's keys are then read back and the reads
//! are added to that round's history, which exposes any lost acknowledged write. `CLUSTER_ROUNDS` sets the number of
//! rounds; the default is one per fault.

use std::thread;
use std::time::Duration;

use labsim::rand::Stream;
use linear::{Limits, Model, Verdict};

use crate::cluster_fixture::{MACHINES, Machines};
use crate::{PATIENT, eventually, run};

/// A function that injects a fault into the given machine and then clears the fault.
type Fault = fn(&mut Machines, usize);

/// The faults to inject, one per round. Each row contains the fault's name, how many seconds the clients run, and the
/// function that injects the fault. The clients run about a second longer than the fault lasts.
const FAULTS: [(&str, u32, Fault); 9] = [
    ("kill -9", 3, kill),
    ("SIGSTOP", 4, stop),
    ("links cut", 3, |machines, victim| cut(machines, |from, to| from == victim || to == victim)),
    ("links cut one way", 3, |machines, victim| cut(machines, |from, _| from == victim)),
    ("clocks apart", 4, clocks_apart),
    ("full disks", 4, full_disks),
    ("member replaced", 3, replace),
    ("all killed", 2, |machines, _| kill_all(machines)),
    ("slow disks lose power", 3, lose_power),
];
const KEYS: &str = "48";

/// Sleeps for somewhat longer than an election timeout.
fn pause() {
    thread::sleep(Duration::from_millis(1300));
}

fn kill(machines: &mut Machines, victim: usize) {
    machines.kill(&[victim]);
    pause();
    machines.start(victim, &[]);
}

fn stop(machines: &mut Machines, victim: usize) {
    machines.signal(victim, "STOP");
    (0..2).for_each(|_| pause());
    machines.signal(victim, "CONT");
}

fn cut(machines: &mut Machines, is_cut: impl Fn(usize, usize) -> bool) {
    machines.cut(&is_cut);
    pause();
    if let Some(victim) = (0..MACHINES).find(|victim| (0..MACHINES).all(|from| is_cut(from, *victim))) {
        eventually("a status that shows the cut", || {
            let line = &machines.status()[victim];
            (line["figures"].is_object() && line["role"] != "leader" && line["figures"]["follows"].is_null())
                .then_some(())
        });
    }
    machines.cut(|_, _| false);
}

/// Injects clock skew: slows the clock of machine `victim`, speeds up the others, and partitions `victim` for a while.
/// A leader that relied on a time-based lease would keep serving reads after the others had elected a new leader. The
/// clocks stay skewed afterward.
fn clocks_apart(machines: &mut Machines, victim: usize) {
    for machine in machines.running() {
        machines.rates[machine] = if machine == victim { 70 } else { 115 + 5 * machine as u64 };
        machines.kill(&[machine]);
        machines.start(machine, &[]);
    }
    cut(machines, |from, to| from == victim || to == victim);
}

/// Fills the disk of machine `victim`, and then all other disks. Kills `victim` while its write is blocked, then frees
/// the space and restarts the server.
fn full_disks(machines: &mut Machines, victim: usize) {
    machines.set_disk(victim, "full", true);
    pause();
    machines.running().into_iter().for_each(|machine| machines.set_disk(machine, "full", true));
    pause();
    machines.kill(&[victim]);
    machines.running().into_iter().chain([victim]).for_each(|machine| machines.set_disk(machine, "full", false));
    machines.start(victim, &[]);
}

fn replace(machines: &mut Machines, victim: usize) {
    let spare = (0..MACHINES).find(|machine| !machines.running().contains(machine)).unwrap();
    machines.kill(&[victim]);
    machines.replace(victim, spare);
}

fn kill_all(machines: &mut Machines) {
    let all = machines.running();
    machines.kill(&all);
    all.iter().for_each(|machine| machines.start(*machine, &[]));
}

fn lose_power(machines: &mut Machines, _victim: usize) {
    let all = machines.running();
    all.iter().for_each(|machine| machines.set_disk(*machine, "slow", true));
    pause();
    machines.kill(&all);
    for machine in all {
        machines.lose_power(machine);
        machines.set_disk(machine, "slow", false);
        machines.start(machine, &[]);
    }
}

#[test]
fn a_history_with_a_killed_server_is_linearizable() {
    play_and_check(1);
}

#[test]
#[ignore = "waits for real timeouts under each fault"]
fn every_history_is_linearizable_and_nothing_is_lost() {
    play_and_check(std::env::var("CLUSTER_ROUNDS").map_or(FAULTS.len(), |rounds| rounds.parse().unwrap()));
}

fn play_and_check(rounds: usize) {
    let (mut machines, mut draws) = (Machines::new(), Stream::new(1, "faults", 0, 0));
    let (cluster, folder) = (machines.cluster(MACHINES), machines.folder.path().to_owned());
    let history = |round: usize| folder.join(format!("{round}.json"));
    let load = |round: usize, flags: &str| {
        let (prefix, history) = (format!("--prefix={round}/"), history(round));
        let common =
            ["load", "--clients=16", "--keys", KEYS, &prefix, &cluster, "--history", history.to_str().unwrap()];
        run(&common.into_iter().chain(flags.split(' ')).collect::<Vec<_>>(), "")
    };
    for (round, (name, seconds, fault)) in (0..rounds).zip(FAULTS.iter().cycle()) {
        machines.ask("put round begins").unwrap();
        let leader = machines.leader();
        let victim = if draws.chance(0.5) { leader } else { machines.running()[draws.below(3) as usize] };
        // Most rounds use no puts, so that the final value of a key shows every write to it.
        let appends = if round % 4 == 3 { 30 } else { 60 };
        let flags =
            format!("--seconds={seconds} --timeout=2 --pause-ms=5 --value-bytes=0 --gets=40 --appends={appends}");
        let (Ok(output) | Err(output)) = thread::scope(|scope| {
            let clients = scope.spawn(|| load(round, &flags));
            eventually("the first calls", || {
                std::fs::read_to_string(history(round)).ok().filter(|text| text.matches("\"ok\"").count() > 100)
            });
            thread::sleep(Duration::from_millis(draws.below(300)));
            fault(&mut machines, victim);
            clients.join().unwrap()
        });
        print!("round {round}, {name} of {victim} under leader {leader}: {output}");
    }
    kill_all(&mut machines);
    for round in 0..rounds {
        load(round, &format!("--gets=100 --calls={KEYS} {PATIENT}")).unwrap();
        let calls = history_reader::parse(&std::fs::read_to_string(history(round)).unwrap()).unwrap();
        let verdict = linear::check(Model::KeyValue, &calls, &Limits::default()).verdict;
        std::assert_matches!(
            verdict,
            Verdict::Linearizable,
            "cargo lab history --model kv {}",
            history(round).display()
        );
    }
}
