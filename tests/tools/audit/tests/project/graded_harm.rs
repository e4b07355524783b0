//! Tests the grading penalty for violating a safety rule, using the sample parts in
//! `other_labs/erased_disk_example.rs`.

use course::cli_testing::{Cli, Finished};
use serde_json::{Value, json};

/// Returns the sample course's `lab`, in a workspace with a small harm search budget.
fn cli() -> Cli {
    let cli = Cli::new(env!("CARGO_BIN_EXE_other-labs"), env!("CARGO_TARGET_TMPDIR"));
    cli.write("tests/course.toml", "[points]\nharm_search_steps = 300_000\n");
    cli
}

fn words(finished: &Finished) -> String {
    Vec::from_iter(finished.stdout.split_whitespace()).join(" ")
}

/// Returns the `parts` array from the summary line of `--json` output.
fn parts(finished: &Finished) -> Value {
    finished.json().pop().expect("there is a summary")["parts"].take()
}

#[test]
fn a_broken_rule_costs_its_share_and_only_the_part_with_harm_is_halved() {
    let cli = cli();
    let graded =
        cli.run("run 2a 2b --seeds 2 --no-shrink").exits(12).warns(&["2a: a safety rule was violated; searching"]);
    let text = words(&graded);
    let (report, card) = text.split_once("test points seeds").expect("there is a card");
    assert!(report.contains("error[term-forgotten]"), "{graded}");
    cli.run("run harmless_2a --seed 0 --no-shrink --verbose").prints(&["= evidence: your `View`"]);
    for line in
        ["leader election 17.0/20 0/2", "log agreement 10.0/20 0/2", "2a: 3.0 points lost for safety violations"]
    {
        assert!(card.contains(line), "{line}: {graded}");
    }
    assert!(card.contains("no harm was found in ") && !card.contains("provisional"), "{graded}");
    let (_, command) = card.split_once("replaced by another command: cargo lab ").expect("the card names the harm");
    let (arguments, _) = command.split_once(" --harm").expect("the command goes on past the violation");
    cli.run(&format!("{arguments} --harm --no-shrink")).exits(12).prints(&["error[commands-applied-differ]"]);

    // The sweep's record stores the search results, so `lab report` gives the same scores without searching again.
    let later = cli.run("report 1 --json").exits(12);
    let again = cli.run("run 2a 2b --seeds 2 --json --jobs 3").exits(12);
    assert_eq!(parts(&later), parts(&again));
    cli.write("printed.ndjson", &again.stdout);
    assert_eq!(parts(&cli.run("report printed.ndjson --json").exits(12)), parts(&again));
}

#[test]
fn harm_in_a_run_that_continues_needs_no_search() {
    let lines = cli().run("run 2b --seeds 4 --json").exits(12).json();
    assert_eq!((&lines[0]["code"], &lines[0]["continuation"]["passed"]), (&json!("term-forgotten"), &json!(true)));
    assert_eq!(
        (&lines[3]["code"], &lines[3]["continuation"]["harm"]),
        (&json!("term-forgotten"), &json!("replaced_command"))
    );
    let part = &lines[4]["parts"][0];
    assert_eq!([&part["points"], &part["limited"], &part["search"]], [&json!(10.0), &json!(true), &Value::Null]);
}

#[test]
#[ignore = "takes several seconds"]
fn a_search_that_is_cut_short_leaves_a_provisional_card_whose_command_settles_it() {
    let cli = cli();
    for (sweep, steps) in [(1, 0), (2, 20_000)] {
        let short = cli.run(&format!("run 2a --seeds 2 --no-shrink --search-steps {steps}")).exits(12);
        let command = format!("provisional score; to search for harm, run: cargo lab run --resume={sweep}");
        assert!(words(&short).contains(&command), "{short}");
        assert_eq!(cli.run(&format!("report {sweep} --json")).json()[0]["provisional"], true);
        cli.run(&format!("run --resume={sweep} --no-shrink")).exits(12).prints(&["17.0/20"]);
        assert_eq!(cli.run(&format!("report {sweep} --json")).json()[0]["provisional"], false);
    }
}

#[test]
#[ignore = "takes several seconds"]
fn joined_shards_are_provisional_until_they_are_searched_and_then_agree_with_one_sweep() {
    let cli = cli();
    for shard in [1, 2] {
        let printed = cli.run(&format!("run 2a 2b --seeds 2 --shard {shard}/2 --json")).exits(12).stdout;
        cli.write(&format!("{shard}.json"), printed);
    }
    let joined = cli.run("report 1.json 2.json").exits(12);
    let command = "2a, 2b: provisional score; to search for harm, run: cargo lab report 1.json 2.json --search-harm";
    assert!(words(&joined).contains(command) && words(&joined).contains("total 34.0/40"), "{joined}");
    let settled = cli.run("report 1.json 2.json --search-harm --json").exits(12);
    assert_eq!(parts(&settled), parts(&cli.run("run 2a 2b --seeds 2 --json")));

    let other = cli.read("1.json").lines().chain(cli.read("2.json").lines()).collect::<Vec<_>>().join("\n");
    cli.write("other.json", other.replace("\"sources\":\"", "\"sources\":\"0"));
    cli.run("report other.json --search-harm").rejects("from different source code");
}

#[test]
fn the_handout_key_does_not_change_a_score() {
    let cli = cli();
    for key in ["", "handout = 2", "handout = 4"] {
        cli.write("Cargo.toml", format!("[workspace.metadata.raftlab]\n{key}\n"));
        assert_eq!(parts(&cli.run("run 2b --seeds 4 --json").exits(12))[0]["points"], 10.0, "{key}");
    }
}
