//! Tests the HTML pages that visualize runs. Also writes pages and their expected states for the tests in
//! `.ci/browser`.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use labsim::record::{self, Event, Record};
use labsim::sync::Mutex;
use labsim::thread;
use runner::report::write_run_page;
use serde_json::{Value, json};
use story::events::{ClusterState, ServerState};
use tests::harness::Lab;
use tests::suites::{self, LabTest, PART_2A, Setup};

use super::lab_command::lab;
use super::root;
use super::runs::run_recorded;

/// The number of evenly spaced events at which the browser tests check the server states on a run's page.
const MOMENTS: usize = 20;

const MARKUP: &str = "</script><b id=markup>x";

fn state_json(state: &ServerState) -> Value {
    let ServerState { term, role, vote, log, commit, applied, saved, disk, progress } = state;
    let progress = Vec::from_iter(progress.iter().map(|peer| (peer.server.0, peer.next, peer.matched)));
    json!({
        "term": term, "role": format!("{role:?}").to_lowercase(), "vote": vote.map(|server| server.0),
        "base": [log.base.index, log.base.term], "entries": log.entries, "commit": commit, "applied": applied,
        "saved": saved, "disk": disk.map(|(term, vote)| (term, vote.map(|server| server.0))), "progress": progress,
    })
}

/// Returns what a run's HTML page must show: server states at sampled events, and counts of delivered and lost
/// messages.
fn expected(record: &Record, servers: usize) -> Value {
    let mut cluster = ClusterState::new(servers);
    let mut states = Vec::new();
    // A page omits `flow` events, and a run may begin with many of them.
    let events = record.events.iter().filter(|event| event.kind != "flow");
    let every = (events.clone().count() / MOMENTS).max(1);
    for (place, event) in events.enumerate() {
        cluster.replay(event);
        if place % every == every - 1 {
            let incarnations: Vec<_> = cluster.servers.iter().map(|server| server.as_ref().map(state_json)).collect();
            states.push(
                json!({"number": event.number, "lives": incarnations, "down": cluster.down, "cut": cluster.cut.len()}),
            );
        }
    }
    let is_between = |event: &&Event| {
        ["from", "to"].iter().all(|end| event.number_of(end).is_some_and(|server| server < servers as u64))
    };
    let count = |kind: &str| record.events.iter().filter(|event| event.kind == kind).filter(is_between).count();
    json!({"states": states, "arrived": count("deliver"), "lost": count("loss")})
}

/// Writes the page data and the expected states of many runs to JavaScript files for the browser tests, which then need
/// not open a separate HTML page for each run. The environment variable `LAB_PAGES` sets the number of runs, and
/// `.ci/run` raises it.
#[test]
fn generated_runs_are_written_for_the_browser() {
    let folder = root().join("target/pages/generated");
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).expect("the folder can be made");
    let wanted = std::env::var("LAB_PAGES").map_or(4, |count| count.parse().expect("LAB_PAGES is a number"));
    let tests: Vec<_> = suites::all().filter(|test| ["2a", "2b", "2c", "2d", "2e"].contains(&test.part.name)).collect();
    for number in 0..wanted {
        let (test, seed) = (tests[number % tests.len()], number as u64);
        let (report, record) = run_recorded(test, seed);
        let mut page = Vec::new();
        write_run_page(&report, &record, &mut page).expect("memory takes it");
        let page = String::from_utf8(page).expect("a page is text");
        let (_, run) = page.split_once("id=\"run\">").expect("it has the run");
        let (run, _) = run.split_once("</script>").expect("it ends");
        let expected = expected(&record, test.setup.under(seed).servers);
        let script = format!("given = {{ run: {run}, expected: {expected} }};\n");
        fs::write(folder.join(format!("{}-{seed}.js", test.name)), script).expect("the folder takes files");
    }
}

/// Returns the path `target/pages/red/NAME` for a failed run's HTML page or event log, and deletes any old file there.
pub(crate) fn failure_path(name: &str) -> PathBuf {
    let folder = root().join("target/pages/red");
    fs::create_dir_all(&folder).expect("the folder can be made");
    let _ = fs::remove_file(folder.join(name));
    folder.join(name)
}

#[test]
fn a_file_that_cannot_be_read_is_named_on_its_page_and_nothing_is_lost() {
    let whole = fs::read_to_string(root().join("tests/tools/audit/tests/records/2.ndjson")).expect("it is there");
    let first_lines: String = whole.split_inclusive('\n').take(30).collect();
    let files = [
        ("newer", whole.replacen("\"version\":2", "\"version\":9", 1), "format version 9"),
        (
            "damaged",
            first_lines + r#"{"number":999,"at_us":0,"node":0,"kind":"crash"}"#,
            "line 31: event 999 has an earlier time",
        ),
    ];
    for (name, text, cause) in files {
        let [file, page] = ["ndjson", "html"].map(|ending| failure_path(&format!("{name}.{ending}")));
        fs::write(&file, &text).expect("the folder takes files");
        let replay = |html: &PathBuf| lab(&["replay", &file.to_string_lossy(), "--html", &html.to_string_lossy()]);
        let output = replay(&page);
        assert!(!output.status.success() && String::from_utf8_lossy(&output.stderr).contains(cause), "{output:?}");
        assert!(fs::read_to_string(&page).expect("it was written").contains(cause), "{name}");
        assert!(String::from_utf8_lossy(&replay(&file).stderr).contains("already uses"), "{name}");
        assert!(fs::read_to_string(&file).is_ok_and(|now| now == text), "{name}");
    }
}

#[test]
fn the_page_of_a_deadlock_has_both_orders() {
    fn body(lab: &Lab) {
        lab.check_one_leader();
        let locks = Arc::new([Mutex::new(()), Mutex::new(())]);
        for (first, name) in ["ticker", MARKUP].into_iter().enumerate() {
            let locks = Arc::clone(&locks);
            thread::spawn(name, move || {
                thread::sleep(Duration::from_millis(10 + 10 * first as u64));
                let _both = (locks[first].lock(), locks[1 - first].lock());
            });
        }
        lab.run_for(Duration::from_secs(1));
    }
    const TEST: &LabTest = &grading::suites::test(PART_2A, "deadlock", Setup::reliable(3), body);
    let (report, record) = run_recorded(TEST, 0);
    let orders = &report.story.as_ref().expect("it has failed").lock_orders;
    assert_eq!(orders.iter().map(|order| &*order.thread).collect::<Vec<_>>(), ["ticker", MARKUP]);
    let mut page = fs::File::create(failure_path("deadlock.html")).expect("the folder takes files");
    write_run_page(&report, &record, &mut page).expect("the file takes it");
}

#[test]
fn the_page_of_a_run_with_a_warning_is_written_for_the_browser() {
    fn body(lab: &Lab) {
        lab.check_one_leader();
        lab.check_soft_limit(7, 2, "biscuits");
        lab.run_for(Duration::from_millis(200));
    }
    const TEST: &LabTest = &grading::suites::test(PART_2A, "warned", Setup::reliable(3), body);
    let (report, record) = run_recorded(TEST, 0);
    let mut page = Vec::new();
    write_run_page(&report, &record, &mut page).expect("memory takes it");
    assert!(String::from_utf8_lossy(&page).contains("warning for the run: thrift"));
    fs::write(failure_path("warning.html"), page).expect("the folder takes files");
}

/// Tests name clashes: the framework also uses three of these event kinds, and the page uses `number` and `isolated`.
#[test]
fn the_page_of_a_lab_without_a_script_has_its_events() {
    fn body(lab: &Lab) {
        let narrations = [
            ("ballot", "a ballot begins"),
            ("write", "a file is written"),
            ("append", "a line is appended"),
            ("values", "the values differ"),
        ];
        for (kind, narration) in narrations {
            lab.run_for(Duration::from_millis(1));
            let numbers = ["round", "number", "isolated"].map(|name| (name, 7_u64.into()));
            record::emit(kind, || {
                [&numbers[..], &[("server", 1_u64.into()), ("narration", narration.into())]].concat()
            });
        }
    }
    const TEST: &LabTest = &grading::suites::test(PART_2A, "own_events", Setup::reliable(3), body);
    let (report, record) = run_recorded(TEST, 0);
    let mut page = Vec::new();
    write_run_page(&report, &record, &mut page).expect("memory takes it");
    assert!(String::from_utf8_lossy(&page).contains("a file is written"));
    fs::write(failure_path("own_events.html"), page).expect("the folder takes files");
}

/// One run has a call that spans a shard move, and the other has many clients.
#[test]
#[ignore = "takes several seconds"]
fn the_pages_of_a_sharded_store_are_written_for_the_browser() {
    for name in ["step_session_moves_4a", "join_basic_4a"] {
        let page = failure_path(&format!("{name}.html")).display().to_string();
        assert!(lab(&["replay", name, "--seed", "0", "--html", &page]).status.success(), "{name}");
    }
}

/// In this run, requests for a shard move arrive late. The browser tests also open its page.
#[test]
fn a_page_that_is_made_from_a_file_has_its_labs_script() {
    let path = |name: &str, ending: &str| failure_path(&format!("{name}.{ending}")).display().to_string();
    let [record, page] = ["ndjson", "html"].map(|ending| path("step_late_install_4a", ending));
    assert!(lab(&["replay", "step_late_install_4a", "--seed", "0", "--ndjson", &record]).status.success());
    assert!(lab(&["replay", &record, "--html", &page]).status.success());
    let page = fs::read_to_string(page).expect("it was written");
    assert!(page.contains("rejects Freeze(shard") && page.contains("makes configuration 2 current"));
    assert!(page.contains("title: \"shards\""));
    assert!(!page.contains("store: All links are up"), "the groups of a configuration are no partition");
}

/// The browser tests compare each page's playback with the record that is written next to it.
#[test]
#[ignore = "takes more than a second"]
fn the_pages_for_the_player_are_written_for_the_browser() {
    let path = |name: &str, ending: &str| failure_path(&format!("{name}.{ending}")).display().to_string();
    let write = |name: &str, run: &str| {
        let [record, page] = ["ndjson", "html"].map(|ending| path(name, ending));
        let output = lab(&["replay", run, "--seed", "0", "--ndjson", &record, "--html", &page]);
        assert!(output.status.success(), "{name}: {output:?}");
        fs::read_to_string(record).expect("it was written")
    };
    write("lossy_put_1a", "lossy_put_1a");
    write("lossy_tk", "lossy_tk");
    let stall = path("stall", "scenario");
    fs::write(&stall, "wait for a leader as A\nstall a thread of A for 50ms\nwait 300ms\n")
        .expect("the folder takes files");
    write("stall", &stall);
    write("faults", &root().join("tests/tools/page/browser/faults.scenario").to_string_lossy());
    for servers in [1, 9] {
        let name = format!("servers-{servers}");
        let file = path(&name, "scenario");
        let scenario = format!("servers {servers}\nwait for a leader as A\ngive A 3 commands\nwait 200ms\n");
        fs::write(&file, scenario).expect("the folder takes files");
        write(&name, &file);
    }

    // Imitate a Raft that publishes no view by keeping only the message and fault events.
    let whole = write("figure8", &root().join("raft/scenarios/figure8.scenario").to_string_lossy());
    let kinds = ["send", "deliver", "loss", "cut", "heal", "link", "crash", "restart"];
    let (header, events) = whole.split_once('\n').expect("it has a header");
    let is_kept = |line: &&str| kinds.iter().any(|kind| line.contains(&format!("\"kind\":\"{kind}\"")));
    let events: String = events.split_inclusive('\n').filter(is_kept).collect();
    let mut header: Value = serde_json::from_str(header).expect("a header is JSON");
    header["events"] = events.lines().count().into();
    let [record, page] = ["ndjson", "html"].map(|ending| path("no-view", ending));
    fs::write(&record, format!("{header}\n{events}")).expect("the folder takes files");
    let output = lab(&["replay", &record, "--html", &page]);
    assert!(output.status.success(), "{output:?}");
}

/// `lab replay` can show a saved record in either version of the file format. Both sample files record a run in which
/// server S0 withdraws its vote.
#[test]
fn a_file_is_shown_whichever_release_has_written_it() {
    for version in [1, 2] {
        let file = root().join(format!("tests/tools/audit/tests/records/{version}.ndjson"));
        let page = failure_path(&format!("version-{version}.html"));
        let log = lab(&["replay", &file.to_string_lossy(), "--log", "short", "--html", &page.to_string_lossy()]);
        assert_eq!(log.status.code(), Some(10), "as the run itself: {log:?}");
        let log = String::from_utf8_lossy(&log.stdout);
        assert!(log.contains("withdraws its vote in term 1"), "{log}");
        let page = fs::read_to_string(page).expect("it was written");
        // Version 2 stores its story, so the page shows the wording in the file.
        let withdraws = format!("S0 withdraws its vote {} term 1", if version == 1 { "in" } else { "of" });
        for part in ["S0 votes for S2 in term 1", withdraws.as_str(), "OneVotePerTerm"] {
            assert!(page.contains(part), "version {version}: {part}");
        }
    }
}

#[test]
fn a_page_contains_its_run_and_loads_nothing_else() {
    write_self_contained_pages(&[("initial_election_2a", 0)]);
}

#[test]
#[ignore = "takes several seconds"]
fn the_pages_of_long_runs_load_nothing_else() {
    write_self_contained_pages(&[
        ("many_elections_2a", 3),
        ("backup_2b", 1),
        ("figure8_2c", 2),
        ("adversary_2c", 5),
        ("snapshot_install_unreliable_2d", 4),
        ("unreliable_one_key_3a", 0),
    ]);
}

/// Writes the pages of these runs for the browser tests, and checks that they escape text and refer to no other file.
fn write_self_contained_pages(runs: &[(&str, u64)]) {
    let folder = root().join("target/pages");
    fs::create_dir_all(&folder).expect("the folder can be made");
    for &(name, seed) in runs {
        let test = suites::find(name).expect("the test is there");
        let (report, mut record) = run_recorded(test, seed);
        assert_eq!((report.run.finding(), record.dropped), (None, 0), "{name}");
        // Add a note that contains HTML, because a student's notes may contain any text.
        let last = record.events.last().expect("there are events").clone();
        let fields = vec![("topic", "test".into()), ("text", MARKUP.into())];
        record.events.push(Event { number: last.number + 1, kind: "note", fields, ..last });
        let mut page = Vec::new();
        write_run_page(&report, &record, &mut page).expect("memory takes it");
        let text = String::from_utf8(page).expect("a page is text");
        // The SVG namespace and the picture's own patterns load nothing.
        let own = text.replace("http://www.w3.org/2000/svg", "").replace("url(#", "");
        for outside in ["http://", "https://", "src=", "@import", "url("] {
            assert!(!own.contains(outside), "{name}: {outside}");
        }
        assert!(text.contains("markup>x") && !text.contains(MARKUP), "{name}: the text is not markup");
        fs::write(folder.join(format!("{name}.html")), text).expect("the folder takes files");
        let states = expected(&record, test.setup.under(seed).servers).to_string();
        fs::write(folder.join(format!("{name}.json")), states).expect("the folder takes files");
    }
}
