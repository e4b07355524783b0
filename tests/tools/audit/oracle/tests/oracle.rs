//! Tests that the `story` crate never blames a step in a run of a correct program, with or without published views.
//!
//! By default, it records a few runs. `LAB_SEEDS=N` or `LAB_SEEDS=A..B` records each generated test with those seeds,
//! and `LAB_PARTS=2a,2b` restricts it to those parts or tests. `.ci/rafts` runs it on the other correct Rafts.

use std::collections::BTreeSet;
use std::env;
use std::fs::File;
use std::io::BufWriter;
use std::sync::Mutex;

use runner::run::{self, Job, Report, SeedRange};
use story::Judgments;
use story::events::{LogFormat, write_log};
use tests::suites::{self, LabTest};

/// The parts that use Raft.
const PARTS: &str = "2a,2b,2c,2d,2e,3a,3b,4a,4b,4c,rsm,vkv";
/// The default runs, as test and seed. In the first, a leader commits at an index where it lost an entry in a crash.
const FEW_RUNS: [(&str, u64); 3] = [("adversary_2c", 4), ("swarm_2d", 0), ("adversary_vkv", 0)];
/// Runs with rare events that `story` must not blame.
const RARE_RUNS: [(&str, u64); 13] = [
    ("swarm_2b", 15), // A former leader applies its own commit just as the next leader's request arrives.
    ("adversary_2c", 64), // A crash undoes a request, and its server later leads with the entry that it had before.
    ("swarm_2c", 114), // A crash ends a call of `start` after its entry was saved.
    ("adversary_2d", 2), // A new leader has learned its commit index from a snapshot.
    ("swarm_2d", 84), // A follower learns of a commit without the entry, and later commits it as leader.
    ("adversary_2e", 0), // A new leader appends a configuration.
    ("adversary_2e", 2), // A leader counts replicas after a membership change; a snapshot replaces an entry.
    ("adversary_2e", 105), // A leader's own configuration replaces an entry.
    ("swarm_2e", 1),  // A single member commits an entry, and then adds members.
    ("swarm_service_2e", 148), // A single member answers a write whose entry it never sends.
    ("swarm_3a", 1),  // A handler returns before its entry is sent.
    ("swarm_3b", 27), // A service's thread sleeps, and then answers a read that has no entry.
    ("adversary_4c", 2), // Two clients submit the same command.
];
/// The kinds of steps that the default runs must contain. Without them, the test would prove nothing.
const KINDS: [&str; 12] = [
    "election",
    "vote",
    "vote request",
    "commit",
    "applied entry",
    "snapshot",
    "reply",
    "snapshot of a service",
    "life",
    "step of a life",
    "span",
    "inferred entry",
];

fn generated_runs(seeds: SeedRange) -> Vec<Job> {
    let parts = env::var("LAB_PARTS").ok().filter(|parts| !parts.is_empty()).unwrap_or_else(|| PARTS.to_owned());
    let is_chosen = |test: &&LabTest| parts.split(',').any(|part| part == test.part.name || part == test.name);
    let is_generated = |test: &&LabTest| test.name.starts_with("adversary_") || test.name.starts_with("swarm_");
    let tests = suites::all().filter(is_chosen).filter(is_generated);
    tests.flat_map(|test| seeds.iter().map(move |seed| Job::new(test, seed))).collect()
}

fn judge(jobs: &[Job], mode: &str) -> Judgments {
    let mut judgments = Judgments::default();
    for &job in jobs {
        let (Report { run, .. }, record) = run::record(job, None);
        assert!(run.finding().is_none(), "{job} fails: {:?}", run.finding());

        let known = judgments.wrong.len();
        judgments.add(&record, run.stats.servers);
        // Keep only the run's first wrong judgment, because the same error often repeats throughout a run.
        judgments.wrong.truncate(known + 1);
        if let Some(step) = judgments.wrong.get_mut(known) {
            let file = format!("{} {} {mode}.log", job.case, job.seed).replace(' ', "-");
            let log = format!("{}/{file}", env!("CARGO_TARGET_TMPDIR"));
            let mut file = BufWriter::new(File::create(&log).unwrap());
            write_log(LogFormat::Short, &record, &Default::default(), &mut file).unwrap();
            *step = format!("{mode}, {job}: {step}\n  see {log}");
        }
    }
    judgments
}

/// Judges the runs with and without views, and returns the kinds of steps that they contain.
fn assert_no_step_is_wrong(jobs: &[Job]) -> BTreeSet<&'static str> {
    // `hide_views` affects the whole process, so tests must not run this function concurrently.
    static TURN: Mutex<()> = Mutex::new(());
    let _turn = TURN.lock();

    let mut wrong = Vec::new();
    let mut kinds = BTreeSet::new();
    for (are_hidden, mode) in [(false, "with views"), (true, "without views")] {
        tests::hide_views(are_hidden);
        let judgments = judge(jobs, mode);
        println!("{} runs {mode}, judged right: {:?}", jobs.len(), judgments.right);
        wrong.extend(judgments.wrong);
        kinds.extend(judgments.right.into_keys());
    }
    assert!(wrong.is_empty(), "these steps were judged wrong:\n{}", wrong.join("\n"));
    kinds
}

fn job((name, seed): (&str, u64)) -> Job {
    Job::new(suites::find(name).unwrap(), seed)
}

#[test]
fn no_step_of_a_correct_program_is_judged_wrong() {
    let seeds = env::var("LAB_SEEDS").ok().map(|seeds| seeds.parse().expect("LAB_SEEDS"));
    let kinds = assert_no_step_is_wrong(&seeds.map_or_else(|| FEW_RUNS.map(job).to_vec(), generated_runs));
    let required = if seeds.is_some() { &KINDS[..1] } else { &KINDS[..] };
    assert!(required.iter().all(|kind| kinds.contains(kind)), "only these steps were judged: {kinds:?}");
}

#[test]
#[ignore = "takes several seconds"]
fn no_rare_step_is_judged_wrong() {
    assert_no_step_is_wrong(&RARE_RUNS.map(job));
}
