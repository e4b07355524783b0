//! Tests that the pictures of simulated runs in the handouts and in labrpc's manual are up to date. `make pictures`
//! regenerates them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use labsim::record::{Event, Record, Value};
use raft::{Entry, Shown};
use runner::report::write_run_page;
use runner::run::{self, Job, TestCase};
use serde_json::{Value as Json, json};
use story::Story;
use story::events::ClusterState;
use tests::suites;

use super::lab_command::solution;
use super::root;
use super::scenario_steps::{Played, ms};

/// The folder with the handouts' pictures, and with the digests of the HTML pages that they were drawn from.
const PICTURES: &str = "raft/docs/pictures";
const SEEDS_MAX: u64 = 1000;
const BYTES_MAX: u64 = 200_000;

/// A situation that a picture in the handouts shows, such as a split vote, and how to find it in a test's runs.
struct Scene {
    name: &'static str,
    test: &'static str,
    /// For an adversary test, the number of the one scenario to play, as with `--only`. `None` runs the whole test.
    only: Option<u64>,
    /// Searches a run's recorded events for the pictured situation, and returns the number of the event that shows it.
    shows: fn(&Record, usize) -> Option<u64>,
}

const SCENES: [Scene; 5] = [
    Scene { name: "election", test: "initial_election_2a", only: None, shows: election },
    Scene { name: "split-vote", test: "adversary_2a", only: Some(0), shows: split_vote },
    Scene { name: "figure-8", test: "adversary_2b", only: Some(0), shows: replaced },
    Scene { name: "repair", test: "rejoin_2b", only: None, shows: repaired },
    Scene { name: "unreliable", test: "adversary_2b", only: Some(1), shows: twice },
];

/// Returns the event number of the first line in the run's story that contains `words`.
fn chapter(record: &Record, servers: usize, words: &str) -> Option<u64> {
    let steps = Story::of_finding(record, servers, None).steps;
    steps.iter().find(|step| step.text.contains(words)).map(|step| step.event)
}

fn election(record: &Record, servers: usize) -> Option<u64> {
    chapter(record, servers, "leads term 1")
}

/// Finds an event at which two candidates split the votes of a term, so that neither wins.
fn split_vote(record: &Record, servers: usize) -> Option<u64> {
    chapter(record, servers, "split the vote")
}

/// Finds an event at which a follower removes entries that its new leader does not have.
fn repaired(record: &Record, servers: usize) -> Option<u64> {
    chapter(record, servers, "removes entries")
}

/// Finds an event at which a server removes an entry that a majority had stored, as in Figure 8.
fn replaced(record: &Record, servers: usize) -> Option<u64> {
    let mut cluster = ClusterState::new(servers);
    // The servers that have ever stored each entry, keyed by the entry's index and term.
    let mut had: BTreeMap<(u64, u64), BTreeSet<u64>> = BTreeMap::new();
    record.events.iter().find_map(|event| {
        let server = event.number_of("server");
        let incarnation = server.and_then(|server| cluster.servers.get(server as usize)?.clone());
        cluster.replay(event);
        let (server, from) = (server?, event.number_of("from")?);
        match event.kind {
            "append" => {
                let Value::Numbers(terms) = event.field("terms")? else { return None };
                (from..).zip(terms).for_each(|(index, term)| _ = had.entry((index, *term)).or_default().insert(server));
                None
            }
            "truncate" => {
                let incarnation = incarnation?;
                let gone = incarnation
                    .log
                    .entries
                    .iter()
                    .zip(incarnation.log.base.index + 1..)
                    .skip_while(|(_, index)| *index < from);
                let mut owners = gone.filter_map(|((term, _), index)| had.get(&(index, *term)));
                owners.any(|owners| owners.len() * 2 > servers).then_some(event.number)
            }
            _ => None,
        }
    })
}

/// Finds an event at which a request with entries is duplicated, close in time to a lost message.
fn twice(record: &Record, _: usize) -> Option<u64> {
    let has_entries = |event: &&Event| {
        let sent = event.causes.iter().filter_map(|cause| record.event(*cause)).find(|cause| cause.kind == "send");
        let terms = sent.and_then(|sent| sent.field("terms"));
        matches!(terms, Some(Value::Numbers(terms)) if !terms.is_empty())
    };
    let twice = record.events.iter().filter(|event| event.kind == "duplicate").filter(has_entries).find(|event| {
        let near = |other: &&Event| other.at.abs_diff(event.at).as_millis() < 20;
        let arrives = |other: &&Event| {
            other.kind == "deliver" && ["call", "leg"].iter().all(|name| other.field(name) == event.field(name))
        };
        let nearby = || record.events.iter().filter(near);
        nearby().any(|event| event.kind == "loss") && nearby().filter(arrives).count() == 2
    })?;
    Some(twice.number)
}

/// Hashes the HTML page of a run, without the parts that change from build to build.
fn digest(page: &str) -> u64 {
    let (before, rest) = page.split_once("id=\"run\">").expect("it has a run");
    let (run, after) = rest.split_once("</script>").expect("the run ends");
    // Ignore the labs' scripts after the page's own script. They do not affect these runs, so adding a lab should not
    // invalidate the pictures.
    let (after, _) = after.split_once("</script>").expect("the page's script ends");
    let mut run: Json = serde_json::from_str(run).expect("it is JSON");
    let header = run["header"].as_object_mut().expect("it has a header");
    for name in ["fingerprint", "hash", "steps"] {
        header.remove(name);
    }
    for step in header["story"]["steps"].as_array_mut().expect("it has steps") {
        step["place"] = Json::Null;
    }
    Shown::of(&Entry { term: 0, command: format!("{before}{run}{after}").into() }).digest
}

/// Tries seeds in order until a run shows the situation that `scene` describes. Returns the command that replays that
/// run, its HTML page, and the number of the event that shows the situation.
fn found(scene: &Scene) -> (String, String, u64) {
    let test = suites::find(scene.test).expect("the test is there");
    let case = TestCase::new(test, scene.only).expect("it has that many");
    let (seed, event, page) = (0..SEEDS_MAX)
        .find_map(|seed| {
            let (report, record) = run::record(Job { case, ..Job::new(test, seed) }, None);
            assert_eq!(report.run.finding(), None, "{case} seed {seed}");
            let event = (scene.shows)(&record, test.setup.under(seed).servers)?;
            let mut page = Vec::new();
            write_run_page(&report, &record, &mut page).expect("memory takes it");
            Some((seed, event, String::from_utf8(page).expect("a page is text")))
        })
        .unwrap_or_else(|| panic!("no seed below {SEEDS_MAX} shows {}", scene.name));
    (format!("cargo lab replay {case} --seed {seed} --open"), page, event)
}

#[test]
fn pictures_show_what_would_be_drawn_today() {
    let pictures = SCENES.iter().map(|scene| {
        let (command, page, event) = found(scene);
        Picture { name: scene.name, command, page, view: event.to_string() }
    });
    check(pictures, PICTURES, "raft/docs/study.md");
}

/// Also checks that each pictured call behaves as labrpc's manual describes.
#[test]
fn the_pictures_of_three_calls_show_what_would_be_drawn_today() {
    let lab = solution();
    let pictures = ["lost-reply", "overtaking", "duplicate"].into_iter().map(|name| {
        let arguments = format!("raft/scenarios/{name}.scenario --seed 0");
        let run = Played::of(&lab, &arguments);
        let arrivals =
            run.all(&json!({"kind": "deliver", "leg": "request", "from": 2, "to": 0, "terms": [1], "prev": 0}));
        let shown = if name == "lost-reply" {
            assert_eq!(arrivals.len(), 2, "the entry is sent again");
            run.first(&json!({"kind": "loss", "leg": "reply", "why": "lost", "call": arrivals[0]["call"]}));
            arrivals[1]
        } else {
            let late = arrivals[arrivals.len() - 1];
            assert_eq!(
                run.all(&json!({"kind": "deliver", "leg": "request", "call": late["call"]})).len(),
                1 + usize::from(name == "duplicate")
            );
            let has_second = json!({"kind": "saved", "server": 0, "index": 2});
            assert!(ms(run.first(&has_second)) < ms(late), "{name}: entry 2 comes first");
            late
        };
        lab.run(&format!("replay {arguments} --html page.html")).exits(0);
        let view = format!("{}&heartbeats&wide&zoom=2", shown["number"]);
        Picture { name, command: format!("cargo lab replay {arguments} --open"), page: lab.read("page.html"), view }
    });
    check(pictures, "labrpc/docs/pictures", "labrpc/docs/exercises.md");
}

/// The HTML page from which a picture is drawn, and the command that shows it to a reader.
struct Picture {
    name: &'static str,
    command: String,
    page: String,
    /// The text after `#event=` in the page's URL: the number of the pictured event, plus any display settings.
    view: String,
}

/// Checks that the pictures in `folder` match the current run pages, and that the Markdown page `manual` shows them.
fn check(all: impl Iterator<Item = Picture>, folder: &str, manual: &str) {
    let (pages, pictures) = (root().join("target/pictures"), root().join(folder));
    fs::create_dir_all(&pages).expect("the folder can be made");
    let text = fs::read_to_string(root().join(manual)).expect("the page is there");
    let is_drawing = std::env::var_os("LAB_DRAW").is_some();
    let mut digests = String::new();
    for Picture { name, command, page, view } in all {
        digests += &format!("{name} {view} {:016x} {command}\n", digest(&page));
        fs::write(pages.join(format!("{name}.html")), page).expect("the folder takes files");
        if is_drawing {
            continue;
        }
        assert!(text.contains(&format!("pictures/{name}.png")), "{manual} lacks {name}");
        assert!(text.contains(&command), "{manual} has another command for {name}: {command}");
        let picture = fs::metadata(pictures.join(format!("{name}.png"))).expect("there is a picture");
        assert!(picture.len() < BYTES_MAX, "{name} has {} bytes", picture.len());
    }
    if is_drawing {
        fs::write(pictures.join("digests"), digests).expect("the folder takes files");
    } else {
        let drawn = fs::read_to_string(pictures.join("digests")).expect("make pictures writes it");
        assert_eq!(drawn, digests, "the pictures are of an earlier day: make pictures");
    }
}
