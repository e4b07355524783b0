//! Tests that the steps agree with the handouts, pass with pre-vote, and are excluded from graded runs.

use std::collections::BTreeSet;
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};

use labsim::environment;
use raft_config::{Extensions, Timeouts};
use runner::run::SeedRange;
use tests::harness::Lab;
use tests::suites::{HandoutStep, LabTest, handout_steps};

use super::root;
use super::runs::strict_failure;

fn lab(arguments: &str) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_course")).args(arguments.split(' ')).current_dir(root()).output();
    String::from_utf8(output.unwrap().stdout).unwrap()
}

#[test]
fn each_task_of_a_handout_names_just_its_steps() {
    for page in BTreeSet::from_iter(handout_steps().map(HandoutStep::page)) {
        let steps = Vec::from_iter(handout_steps().filter(|step| step.page() == page));
        let text = std::fs::read_to_string(root().join(page)).unwrap();
        let section = text.split("\n## ").find(|section| section.starts_with("Task")).expect("the page has tasks");
        let numbers = section.lines().filter_map(|line| line.split_once(". ")?.0.parse::<u32>().ok());
        let mut tasks = Vec::from_iter(steps.iter().map(|step| step.task));
        tasks.dedup();
        // A task needs no step if its text names a graded test that checks it instead.
        let names_a_test = |number: &u32| {
            let text = section.split(&format!("\n{}. ", number + 1)).next().unwrap_or_default();
            let text = text.split_once(&format!("\n{number}. ")).map_or("", |(_, text)| text);
            tests::suites::all().any(|test| text.contains(&format!("`{}`", test.name)))
        };
        let numbers = numbers.filter(|number| tasks.contains(number) || !names_a_test(number));
        assert_eq!(
            tasks,
            Vec::from_iter(numbers),
            "{page}: each task names its steps or a test, and steps are in order"
        );
        for step in &steps {
            let passage = step.passage().expect("the task is there");
            assert!(text.lines().nth(passage.line - 1).is_some_and(|line| passage.text.starts_with(line)));
            let named = passage.text.split('`').filter(|word| word.starts_with("step_"));
            let own = steps.iter().filter(|other| other.task == step.task).map(|other| other.test.name);
            assert_eq!(Vec::from_iter(named), Vec::from_iter(own), "{page}, task {}", step.task);
        }
    }
}

#[test]
fn a_step_has_a_name_of_its_own_hints_and_no_points() {
    let mut names = BTreeSet::new();
    for HandoutStep { test: LabTest { name, part, title, points, .. }, hints, .. } in handout_steps() {
        assert!(
            name.starts_with("step_") && name.ends_with(&format!("_{}", part.name)) && names.insert(name),
            "{name}"
        );
        assert!(!title.is_empty() && *points == 0 && (2..=3).contains(&hints.len()), "{name}");
        assert!(hints.iter().all(|hint| !hint.contains(['\n', '{'])), "{name}: a hint is a paragraph, and has no code");
    }
}

#[test]
fn the_commands_know_the_steps_and_a_graded_run_has_none() {
    let runs = |words: &str| {
        let lines = lab(&format!("run {words} --seed 0 --json"));
        let lines = lines.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
        Vec::from_iter(lines.filter_map(|line| line["test"].as_str().map(str::to_owned)))
    };
    let of_2c = handout_steps().filter(|step| step.test.part.name == "2c");
    assert_eq!(runs("steps_2c"), Vec::from_iter(of_2c.map(|step| step.test.name)));
    assert_eq!(runs("one_vote"), ["step_one_vote_2a"]);
    assert!(runs("2a").iter().all(|name| !name.starts_with("step_")));
    assert!(!lab("list --json").contains("step_") && lab("list").contains("cargo lab list --steps"));
    assert_eq!(lab("list --steps --json").lines().count(), handout_steps().count());
    let explained = lab("explain step_one_vote_2a");
    assert!(explained.contains("task 3 of raft/docs/2a.md:") && explained.contains("Hint 2: "), "{explained}");
    assert!(lab("replay step_one_vote_2a --seed 0 --log short").contains("each AppendEntries is lost"));
}

/// Set `LAB_SEEDS` to use other seeds.
#[test]
#[ignore = "takes more than a second"]
fn the_solution_passes_all_steps_with_pre_vote_and_check_quorum() {
    static PRE_VOTES: AtomicU64 = AtomicU64::new(0);
    fn with_extensions(lab: &Lab) {
        environment::set(Extensions::real_cluster());
        environment::set(Timeouts { election: raft::ELECTION_TIMEOUT, heartbeat: raft::HEARTBEAT_INTERVAL });
        lab.network()
            .observe(|message| _ = PRE_VOTES.fetch_add((message.method == "PreVote").into(), Ordering::Relaxed));
        // A step starts its servers itself, so they read these settings.
        let body = STEP.lock().expect("it is set").body;
        body(lab);
    }
    static STEP: parking_lot::Mutex<Option<LabTest>> = parking_lot::Mutex::new(None);

    let seeds: SeedRange = std::env::var("LAB_SEEDS").as_deref().unwrap_or("5").parse().expect("LAB_SEEDS");
    let mut failures = Vec::new();
    for step in handout_steps().filter(|step| step.test.setup.servers > 0) {
        *STEP.lock() = Some(step.test);
        let test = Box::leak(Box::new(LabTest { body: with_extensions, ..step.test }));
        failures.extend((seeds.first..seeds.end).filter_map(|seed| {
            let cause = strict_failure(test, seed)?;
            Some(format!("{} --seed {seed}: {cause}", test.name))
        }));
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    assert!(PRE_VOTES.load(Ordering::Relaxed) > 0, "the settings have taken effect");
}

#[test]
fn a_step_says_why_it_changes_a_clock() {
    let log = lab("replay step_one_vote_2a --seed 0 --log short");
    assert!(log.contains("the step speeds up its clock until it wins"), "{log}");
}
