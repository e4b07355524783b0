//! Tests that the scenario lines that a run's HTML page suggests for a message match exactly that message. Also writes
//! the pages and the tested lines for `.ci/browser`, which checks that the pages suggest the same lines.

use std::fs;

use serde_json::{Value, json};

use super::html_pages::failure_path;
use super::lab_command::solution;
use super::scenario_steps::{Played, ms};

/// A scenario whose last messages are sent after its `heal` statement and during the final recovery check.
const OWN: &str = "seed 5\nwait for a leader as A\nnetwork duplicate 50%\npause A for 50ms\ngive A a command\nwait 200ms\nheal\nwait 300ms";

/// Returns a scenario file that applies `fate`, such as `drop`, to the message of the event `sent`.
fn lines(run: &Played, sent: &Value, fate: &str) -> String {
    let text = |value: &Value| value.as_str().expect("it is a text").to_owned();
    let [from, to] =
        ["from", "to"].map(|end| text(&run.header["nodes"][sent[end].as_u64().expect("it is a node") as usize]));
    let (verb, preposition) = if sent["leg"] == "request" { ("sends", "to") } else { ("replies to", "from") };
    let [before, after] = ["before", "after"].map(|name| text(&run.header["what_if"][name]));
    format!(
        "{before}when {from} {verb} {} number {} {preposition} {to}: {fate}\n{after}",
        text(&sent["method"]),
        sent["nth"]
    )
}

#[test]
fn the_offered_line_hits_its_message_and_changes_nothing_before() {
    check_offers(&[("test", "reelection_2a --seed 1")]);
}

#[test]
#[ignore = "takes several seconds"]
fn lines_are_also_offered_for_scenarios_swarms_and_clients() {
    check_offers(&[
        ("own", "own.scenario --seed 2"),
        ("swarm", "swarm_2a --seed 0"),
        ("clients", "unreliable_one_key_3a --seed 0"),
    ]);
}

/// Tests the suggested lines for three messages in each run. Each run is a page name and its `lab replay` arguments.
fn check_offers(runs: &[(&str, &str)]) {
    let lab = solution();
    lab.write("own.scenario", OWN);
    for &(name, arguments) in runs {
        let whole = Played::of(&lab, arguments);
        let delivered = whole.all(&json!({"kind": "deliver"}));
        let sent =
            |event: &&Value| whole.events[event["causes"][0].as_u64().expect("it has a cause") as usize - 1].clone();
        let is_offered = |sent: &Value| sent["nth"].is_u64() && (name != "clients" || sent["term"].is_null());
        let arriving = Vec::from_iter(delivered.iter().map(sent).filter(is_offered));
        let mut offers = Vec::new();
        for (leg, fate, tenths) in [("request", "drop", 5), ("reply", "drop", 9), ("request", "delay 200ms", 2)] {
            let sent =
                arriving[arriving.len() * tenths / 10..].iter().find(|sent| sent["leg"] == leg).expect("there is one");
            let lines = lines(&whole, sent, fate);
            lab.write("what-if.scenario", &lines);
            let changed = Played::of(&lab, "what-if.scenario");

            let count = sent["number"].as_u64().expect("it has a number") as usize;
            let start = |run: &Played| {
                Vec::from_iter(
                    run.events[..count].iter().map(|event| json!([event["at_us"], event["kind"], event["node"]])),
                )
            };
            assert!(start(&changed) == start(&whole), "{lines}");
            let ends = |kind| changed.all(&json!({"kind": kind, "call": sent["call"], "leg": leg}));
            if fate == "drop" {
                assert!(ends("deliver").is_empty() && ends("loss").iter().any(|loss| loss["why"] == "lost"), "{lines}");
            } else {
                assert!(ms(ends("deliver")[0]) >= ms(sent) + 200.0, "{lines}");
            }
            offers.push(json!({"event": sent["number"], "fate": fate, "lines": lines}));
        }
        let [page, tested] = ["html", "json"].map(|ending| failure_path(&format!("what-if-{name}.{ending}")));
        lab.run(&format!("replay {arguments} --html page.html")).exits(0);
        fs::write(page, lab.read("page.html"))
            .and_then(|()| fs::write(tested, json!(offers).to_string()))
            .expect("the folder takes files");
    }
}

#[test]
fn the_page_of_a_file_with_markup_is_written_for_the_browser() {
    let lab = solution();
    lab.write("markup.scenario", "wait for a leader\nwhen S0 sends </pre><b/id=markup>x: drop");
    lab.run("replay markup.scenario --seed 0 --html page.html").exits(0);
    let page = lab.read("page.html");
    assert!(page.contains("id=markup>x") && !page.contains("<b/id"));
    fs::write(failure_path("what-if-markup.html"), page).expect("the folder takes files");
}
