//! Tests the commands that follow RPCs: `lab replay --log`, its filters, and `lab why --call`.

use course::cli_testing::Cli;
use serde_json::Value;

use super::lab_command::solution;
use super::project_file;

const LOSSY: &str = "unreliable_agree_2c --seed 1";
const SCENARIO: &str = "raft/scenarios/lossy.scenario";

fn rows(log: &str) -> Vec<Vec<&str>> {
    log.lines().map(|line| line.split_whitespace().collect()).collect()
}

/// Returns the number of the first call whose line in `list` contains `words`.
fn call_with<'a>(list: &'a str, words: &str) -> &'a str {
    let line = list.lines().find(|line| line.contains(words)).unwrap_or_else(|| panic!("no {words:?} in:\n{list}"));
    line.split_whitespace().next().unwrap()
}

#[test]
fn the_list_has_one_line_for_each_call_and_leads_to_its_explanation() {
    let lab = solution();
    let list = lab.run(&format!("replay {LOSSY} --log calls --ndjson run.ndjson")).exits(0).stdout;
    let calls = serde_json::from_str::<Value>(lab.read("run.ndjson").lines().next().unwrap()).unwrap();
    let numbers = Vec::from_iter(rows(&list).iter().skip(1).map(|row| row[0].parse::<u64>().unwrap()));
    assert_eq!(numbers, Vec::from_iter(1..=calls["rpcs"].as_u64().unwrap()));
    assert_eq!(lab.run("replay run.ndjson --log calls").exits(0).stdout, list, "a file has the same calls");

    let why = |result| lab.run(&format!("why {LOSSY} --call {}", call_with(&list, result))).exits(0);
    why("request lost (rules)").prints(&[
        "(raft/src/",
        "stage 3, rules: the request is lost, because an unreliable network drops 10% of all messages (labrpc/src/call.rs:",
        "the call returns Lost after ",
        "The handler never ran.",
    ]);
    why("reply lost (rules)").prints(&[
        "stage 4: the handler replies",
        "stage 6, rules: the reply",
        "The handler ran once.",
    ]);
    lab.write("edited.ndjson", lab.read("run.ndjson").replace("drops 10%", "drops 11%"));
    lab.run(&format!("why edited.ndjson --call {}", call_with(&list, "request lost (rules)"))).prints(&["drops 11%"]);
    lab.run(&format!("why {LOSSY}")).rejects("--call NUMBER to explain an RPC");
    lab.run(&format!("why {LOSSY} --call 99999")).rejects("its calls are 1 to ");
    lab.run(&format!("why {LOSSY} --call 1 --field term")).rejects("cannot be used with");
}

#[test]
fn an_incomplete_record_proves_no_absence_and_every_log_says_that_it_is_incomplete() {
    let lab = solution();
    let whole = lab.run("replay initial_election_2a --seed 0 --ndjson -").exits(0).stdout;
    let lines = Vec::from_iter(whole.split_inclusive('\n'));
    let first = |kind: &str| lines.iter().position(|line| line.contains(&format!(r#""kind":"{kind}""#))).unwrap();
    let without_replies =
        lines.iter().enumerate().filter(|(at, line)| *at <= first("deliver") || !line.contains(r#""call":"#));
    let filtered = String::from_iter(without_replies.map(|(_, line)| *line));
    let with_drops = filtered.replacen(r#""dropped":0"#, r#""dropped":999"#, 1);

    let truncated = ["send", "deliver"].map(|kind| (lines[..=first(kind)].concat(), "is shown only up to"));
    for (record, note) in
        truncated.into_iter().chain([(filtered, "the record is incomplete"), (with_drops, "the record is incomplete")])
    {
        lab.write("part.ndjson", record);
        let life = lab.run("why part.ndjson --call 1").prints(&["is incomplete"]).stdout;
        let list = lab.run("replay part.ndjson --log calls").warns(&[note]).stdout;
        for claim in ["never ran", "did not reply", "still waiting"] {
            assert!(!life.contains(claim) && !list.contains(claim), "{life}{list}");
        }
        lab.run("replay part.ndjson --log short").warns(&[note]);
        lab.run("why part.ndjson --call 999").rejects("call 999 is not in the record, which is incomplete");
    }
}

#[test]
fn every_line_about_a_message_has_the_number_of_its_call() {
    let lab = solution();
    lab.write(SCENARIO, project_file(SCENARIO));
    // The scenario is needed for `duplicate` events, because the lab test never duplicates requests.
    let runs = [LOSSY.to_owned(), format!("{SCENARIO} --seed 1")];
    let log = runs.map(|run| lab.run(&format!("replay {run} --log short")).exits(0).stdout).concat();
    for kind in ["send", "deliver", "loss", "duplicate", "no_reply"] {
        let lines = Vec::from_iter(log.lines().filter(|line| line.split_whitespace().nth(3) == Some(kind)));
        let is_numbered =
            |line: &&str| line.split_once(" call ").is_some_and(|(_, rest)| rest.starts_with(char::is_numeric));
        assert!(!lines.is_empty() && lines.iter().all(is_numbered), "{kind}");
    }
    for words in [" to S3: RequestVote: term 1", " returns Lost (rules)", " has its request duplicated (link)"] {
        assert!(log.contains(words), "{words}");
    }
}

#[test]
fn the_scenario_that_the_readme_names_sets_loss_delay_and_duplication() {
    assert!(project_file("labrpc/README.md").contains(SCENARIO));
    let scenario = project_file(SCENARIO);
    let network = scenario.lines().find(|line| line.starts_with("network ")).unwrap();
    let lab = solution();
    for (setting, row, reason) in [
        ("loss 45%", " lost (link)", "loses 45% of its messages"),
        ("duplicate 60%", "(duplicated)", "duplicates 60% of its requests"),
        ("delay 70ms", ", entry 2 ", " to 70 ms"),
    ] {
        lab.write(SCENARIO, scenario.replace(network, &format!("network {setting}")));
        let list = lab.run(&format!("replay {SCENARIO} --seed 1 --log calls")).exits(0).stdout;
        lab.run(&format!("why {SCENARIO} --seed 1 --call {}", call_with(&list, row))).prints(&[reason]);
    }
}

#[test]
fn any_log_can_be_narrowed_by_server_method_and_time() {
    let lab = solution();
    lab.run("replay reelection_2a --seed 0 --ndjson run.ndjson").exits(0);
    let log = |flags: &str| lab.run(&format!("replay run.ndjson --log {flags}")).exits(0).stdout;
    let list = log("calls");
    type Condition = fn(&[&str]) -> bool;
    let filters: [(&str, Condition); 4] = [
        ("--server S1", |row| row[2..4].contains(&"S1")),
        ("--server 0,s2", |row| !row[2..4].contains(&"S1")),
        ("--method requestvote", |row| row.contains(&"RequestVote:")),
        ("--time 500ms..1.5", |row| (0.5..1.5).contains(&row[1].parse::<f64>().unwrap())),
    ];
    for (flags, is_kept) in filters {
        let expected = Vec::from_iter(rows(&list).into_iter().skip(1).filter(|row| is_kept(row)));
        assert!((1..list.lines().count() - 1).contains(&expected.len()), "{flags} must matter");
        assert_eq!(rows(&log(&format!("calls {flags}")))[1..], expected, "{flags}");
    }

    let between = log("short --server S0,S2");
    assert!(rows(&between).iter().all(|row| row[2] != "S1") && !between.contains(" to S1:"));
    assert!(between.contains(" to S0:") && between.contains("candidate -> leader"));
    let votes = log("dslogs --method RequestVote");
    assert!(
        votes.contains(" VOTE ")
            && rows(&votes).iter().all(|row| ["VOTE", "DROP"].contains(&row[1]) && row[3] == "call")
    );

    lab.run("replay run.ndjson --log calls --server S7").rejects("its nodes are S0, S1, S2");
    lab.run("replay run.ndjson --log short --method Vote").rejects("its methods are AppendEntries, RequestVote");
    lab.run("replay run.ndjson --log short --time 3").rejects("such as 1.5..2");
    lab.run("replay run.ndjson --server S0").rejects("--log");
}

#[test]
fn a_call_can_be_explained_in_any_lab() {
    let others = Cli::new(env!("CARGO_BIN_EXE_other-labs"), env!("CARGO_TARGET_TMPDIR"));
    for (lab, test) in [(&solution(), "adversary_3a --only 0"), (&others, "tickets_0a"), (&others, "two_groups_2c")] {
        let list = lab.run(&format!("replay {test} --seed 0 --log calls")).exits(0).stdout;
        let first = &rows(&list)[1];
        let life = lab.run(&format!("why {test} --seed 0 --call {}", first[0])).exits(0).stdout;
        let parts = [&format!("of {} calls ", first[2]), &format!(" on {} (", first[3]), ".rs:", "The handler "];
        assert!(parts.iter().all(|part| life.contains(part)), "{life}");
    }
}

#[test]
fn a_pause_and_a_late_thread_account_for_their_time() {
    let lab = solution();
    let paused = "part 2b\nwait for a leader as A\nwhen a server replies to entries: drop, pause A for 2s\n";
    lab.write("paused.scenario", format!("{paused}give A a command\nwait 3s\n"));
    let list = lab.run("replay paused.scenario --seed 0 --log calls").exits(0).stdout;
    let call = call_with(&list, "reply lost (diversion)");
    lab.run(&format!("why paused.scenario --seed 0 --call {call}")).prints(&[" has resumed after a pause"]);
    lab.run("why adversary_2c --seed 1 --call 20").prints(&["the handler starts; the server takes 30 ms to start"]);
}

/// Each `console` block of these pages is a command and its output, in which `..` stands for any text.
#[test]
fn the_manual_shows_what_the_commands_print() {
    let lab = solution();
    lab.write(SCENARIO, project_file(SCENARIO));
    let pages = ["labrpc/README.md", "labrpc/docs/exercises.md", "labsim/docs/scheduler.md", "raft/docs/debugging.md"]
        .map(project_file);
    let blocks = Vec::from_iter(pages.iter().flat_map(|page| page.split("```console\n$ cargo lab ").skip(1)));
    assert!(blocks.len() >= 5);
    for block in blocks {
        let (command, shown) = block.split_once("```").unwrap().0.split_once('\n').unwrap();
        let printed = Vec::from_iter(lab.run(command).exits(0).stdout.split_whitespace().map(str::to_owned)).join(" ");
        let mut rest = &printed[..];
        for part in Vec::from_iter(shown.split_whitespace()).join(" ").split("..").map(str::trim) {
            rest = rest.split_once(part).unwrap_or_else(|| panic!("`{command}` does not print {part:?}:\n{printed}")).1;
        }
    }
}
