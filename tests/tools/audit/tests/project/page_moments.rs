//! Writes pages, and the servers' states at seeded moments of them. `tests/tools/page/browser/moments.js` opens each
//! moment in a browser, and compares what the page shows.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use labsim::record::Record;
use rand::seq::SliceRandom;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use runner::report::write_run_page;
use serde_json::{Value, json};
use story::events::{ClusterState, ServerState};
use tests::suites;

use super::html_pages::failure_path;
use super::runs::run_recorded;

const MOMENTS: usize = 200;
/// The page of the long Figure 8 run must stay below this size.
const BYTES_MAX: usize = 5_400_000;

#[test]
#[ignore = "takes several seconds"]
fn the_states_at_seeded_moments_are_written_for_the_browser() {
    for (name, seed, is_long) in [
        ("figure8_2c", 2, false),
        ("adversary_2c", 5, false),
        ("snapshot_install_crash_2d", 1, false),
        ("figure8_unreliable_2c", 1, true),
        ("persist_partition_unreliable_linearizable_3a", 0, true),
    ] {
        let test = suites::find(name).expect("the test is there");
        let (report, record) = run_recorded(test, seed);
        assert_eq!((report.run.finding(), record.dropped), (None, 0), "{name}");
        let mut page = Vec::new();
        write_run_page(&report, &record, &mut page).expect("memory takes it");
        let page = String::from_utf8(page).expect("a page is text");
        let (_, run) = page.split_once("id=\"run\">").expect("it has the run");
        let (run, _) = run.split_once("</script>").expect("it ends");
        let run: Value = serde_json::from_str(run).expect("it is JSON");
        let moments = moments(&record, test.setup.under(seed).servers, &run);
        fs::write(failure_path(&format!("moments-{name}.html")), &page).expect("the folder takes files");
        fs::write(failure_path(&format!("moments-{name}.json")), json!(moments).to_string())
            .expect("the folder takes files");
        assert!(!is_long || run["header"]["whole_from"].is_u64(), "{name} is no longer a long run");
        assert!(name != "figure8_unreliable_2c" || page.len() < BYTES_MAX, "the page has {} bytes", page.len());
    }
}

/// A full record keeps only the milestones of its early part, so the page cannot know the logs there.
#[test]
fn the_page_of_an_incomplete_record_is_written_for_the_browser() {
    let (report, mut record) = run_recorded(suites::find("persist1_2c").expect("the test is there"), 0);
    let count = record.events.len();
    let middle = record.events[count / 2].number;
    let milestones = ["boot", "term", "role", "vote", "crash", "restart", "cut", "heal"];
    record.events.retain(|event| event.number > middle || milestones.contains(&event.kind));
    record.dropped = (count - record.events.len()) as u64;
    assert!(record.events.iter().any(|event| event.kind == "state"), "the logs are known at the end");
    let mut page = fs::File::create(failure_path("incomplete.html")).expect("the folder takes files");
    write_run_page(&report, &record, &mut page).expect("the file takes it");
}

/// Returns the expected states at seeded events of the packed `run`. In a long run, half are in the omitted part.
fn moments(record: &Record, servers: usize, run: &Value) -> Vec<Value> {
    let mut random = ChaCha8Rng::seed_from_u64(0);
    let whole_from = run["header"]["whole_from"].as_u64().unwrap_or_default();
    let (mut early, mut late): (Vec<u64>, Vec<u64>) = selectable(run).into_iter().partition(|it| *it < whole_from);
    early.shuffle(&mut random);
    late.shuffle(&mut random);
    early.truncate(MOMENTS / 2);
    let chosen: BTreeSet<u64> = early.into_iter().chain(late).take(MOMENTS).collect();
    assert_eq!(chosen.len(), MOMENTS);

    let offers = record.events.iter().filter(|event| event.kind == "call");
    let commands: BTreeMap<_, _> = offers.filter_map(|it| it.number_of("digest").zip(it.text_of("command"))).collect();
    let mut cluster = ClusterState::new(servers);
    let mut moments = Vec::new();
    for event in &record.events {
        cluster.replay(event);
        if chosen.contains(&event.number) {
            let last = cluster.servers.iter().flatten().map(|state| state.log.last().index).max().unwrap_or_default();
            let entry = 1 + random.next_u64() % last.max(1);
            let states = cluster.servers.iter().map(|it| it.as_ref().map(|state| state_json(state, entry, &commands)));
            let states = Vec::from_iter(states);
            moments.push(json!({"number": event.number, "entry": entry, "servers": states, "down": cluster.down}));
        }
    }
    moments
}

/// Returns the numbers of the page's events that no other follows within the same microsecond. For any other event,
/// the page may show the state at the end of its critical section.
fn selectable(run: &Value) -> Vec<u64> {
    let column = |name: &str| {
        Vec::<u64>::from_iter(run["columns"][name].as_array().into_iter().flatten().flat_map(Value::as_u64))
    };
    let times = column("at");
    let hidden = column("hidden");
    let mut number = 0;
    let mut numbers = Vec::new();
    for (place, gap) in column("number").into_iter().enumerate() {
        number += gap;
        if hidden[place] == 0 && times.get(place + 1) != Some(&0) {
            numbers.push(number);
        }
    }
    numbers
}

/// Returns a server's state, with its log as runs of `[term, last index]`, and with its entry at `index`.
fn state_json(state: &ServerState, index: u64, commands: &BTreeMap<u64, &str>) -> Value {
    let ServerState { term, role, vote, log, commit, applied, saved, disk, progress } = state;
    let mut last = log.base.index;
    let mut runs = Vec::new();
    for run in log.entries.chunk_by(|one, next| one.0 == next.0) {
        last += run.len() as u64;
        runs.push((run[0].0, last));
    }
    let entry = index.checked_sub(log.base.index + 1).and_then(|slot| log.entries.get(slot as usize));
    json!({
        "term": term,
        "role": format!("{role:?}").to_lowercase(),
        "vote": vote.map(|server| server.0),
        "commit": commit,
        "applied": applied,
        "base": [log.base.index, log.base.term],
        "runs": runs,
        "entry": entry.map(|(term, digest)| (term, commands.get(digest))),
        "saved": saved,
        "disk": disk.map(|(term, vote)| (term, vote.map(|server| server.0))),
        "matched": Vec::from_iter(progress.iter().map(|peer| (peer.server.0, peer.matched))),
    })
}
