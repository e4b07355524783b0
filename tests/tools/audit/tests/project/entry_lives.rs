//! Tests `lab why --entry`, which tells the life of a log entry.

use serde_json::Value;

use super::lab_command::{course_files, solution};

/// Panics unless `text` contains all `parts`, in this order.
#[track_caller]
fn assert_in_order(text: &str, parts: &[&str]) {
    let mut rest = text;
    for part in parts {
        rest = rest.split_once(part).unwrap_or_else(|| panic!("{part:?} is missing or too early in:\n{text}")).1;
    }
}

/// Returns a record without the events for which `is_dropped` holds.
fn without(record: &str, is_dropped: impl Fn(&Value) -> bool) -> String {
    let kept = record.split_inclusive('\n').filter(|line| !is_dropped(&serde_json::from_str(line).unwrap()));
    kept.collect()
}

#[test]
fn a_life_has_each_step_with_its_call_or_line_and_is_the_same_from_a_file() {
    let lab = solution();
    let life = lab.run("why basic_agree_2b --seed 0 --entry 2").exits(0).stdout;
    let steps =
        ["submits", "appends it (raft/src/", "sends it to", "(call ", "stores it", "acknowledgment", "commits it"];
    assert_in_order(
        &life,
        &[&["entry 2 of term 1\n"][..], &steps, &["announces", "learns", "applies it", "It takes"]].concat(),
    );
    assert_eq!(life.matches("applies it,").count(), 3, "{life}");

    lab.run("replay basic_agree_2b --seed 0 --ndjson run.ndjson").exits(0);
    assert_eq!(lab.run("why run.ndjson --entry 2").exits(0).stdout, life);
    lab.run("why run.ndjson --entry 99").rejects("no entry 99; its entries are 1 to 3");
    lab.run("why run.ndjson --entry 0").rejects("no entry 0");
    lab.run("why run.ndjson --entry 1 --server 7").rejects("the servers in this run are 0 to 2");
    lab.run("why run.ndjson --entry 1 --call 1").rejects("cannot be used with");
    lab.run("why run.ndjson --server 0").rejects("--entry INDEX");
}

#[test]
fn without_a_view_only_the_steps_that_messages_and_the_test_prove_remain() {
    let lab = solution();
    let record = lab.run("replay basic_agree_2b --seed 0 --ndjson -").exits(0).stdout;
    let mut hidden = record.clone();
    for kind in ["boot", "state", "role", "append", "commit", "applied"] {
        hidden = hidden.replace(&format!(r#""kind":"{kind}""#), r#""kind":"hidden""#);
    }
    lab.write("hidden.ndjson", hidden);
    let life = lab.run("why hidden.ndjson --entry 2").exits(0).stdout;
    assert_in_order(&life, &["submits", "sends it to", "acknowledgment", "announces", "applies it"]);
    assert!(["appends it", "stores it", "commits it", "learns"].iter().all(|step| !life.contains(step)), "{life}");

    lab.write(
        "partial.ndjson",
        without(&record, |event| event["kind"] == "flow" && event["at_us"].as_f64() < Some(2e5)),
    );
    lab.run("why partial.ndjson --entry 2")
        .prints(&["commits it", "may be missing, because the record is complete only"]);
}

#[test]
fn each_entry_that_had_the_index_is_told_with_its_fate() {
    let lab = solution();
    let lives = lab.run("why rejoin_2b --seed 0 --entry 2").exits(0).stdout;
    let replaced =
        ["entry 2 of term 1", "replaces it with the entry of term", "does not show that any server applies it"];
    assert_in_order(&lives, &[&replaced[..], &["\nentry 2 of term ", "commits it", "It takes"]].concat());

    let record = lab.run("replay snapshot_install_2d --seed 0 --ndjson -").exits(0).stdout;
    let installed = record.lines().find(|line| line.contains(r#""kind":"installed""#)).unwrap();
    let index = &serde_json::from_str::<Value>(installed).unwrap()["fields"]["index"];
    lab.write("run.ndjson", &record);
    let life = lab.run(&format!("why run.ndjson --entry {index}")).exits(0).stdout;
    assert_in_order(&life, &["commits it", "receives a snapshot from", "service receives it in a snapshot"]);
}

#[test]
#[ignore = "takes more than a second"]
fn a_life_includes_its_client_and_is_told_for_each_group() {
    let lab = solution();
    starter::write_over(&course_files(), &lab.folder).unwrap();
    lab.run("why basic_px --seed 0 --entry 1").rejects("does not run Raft");
    let life = lab.run("why step_move_4a --seed 0 --entry 1").exits(0).stdout;
    assert!(life.matches("entry 1 of term").count() > 1, "{life}");
    let one = lab.run("why step_move_4a --seed 0 --entry 1 --server g1").exits(0).stdout;
    assert!(one.contains(" in group g1\n") && life.contains(&one) && one.len() < life.len(), "{one}");

    let life = lab.run("why unreliable_one_key_3a --seed 0 --entry 9").exits(0).stdout;
    assert_in_order(&life, &[" calls ", "'s request (call ", "commits it", "applies it", " answers C"]);
    lab.run("why basic_rsm --seed 0 --entry 1").exits(0).prints(&["commits it", "applies it"]);
}

#[test]
fn the_page_of_a_run_names_its_scheduler() {
    let page = solution().run("replay initial_election_2a --seed 3 --html -").exits(0).stdout;
    let scheduler = format!(r#""scheduler":"{:?}""#, labsim::Config::seed(3).chosen_scheduler());
    assert!(page.contains(&scheduler) && !page.contains("<a href"), "a copy of the page would have a dead link");
}
