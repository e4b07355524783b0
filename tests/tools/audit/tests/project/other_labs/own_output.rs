//! Tests that a program's printed lines and `log` records are labeled with the server, thread and time.

use course::cli_testing::Cli;

use super::output_examples::TESTS;

/// Creates a workspace whose Raft crate contains `source`, and depends on `log` and on the crates in `others`.
pub(super) fn workspace(others: &str, source: &str) -> Cli {
    let cli = Cli::new(env!("CARGO_BIN_EXE_other-labs"), env!("CARGO_TARGET_TMPDIR")).with("RUST_LOG", "");
    cli.write("raft/Cargo.toml", "package.name = 'raft'");
    cli.write("raft/src/election/mod.rs", source);
    let packages = format!(
        "[[package]]\nname = 'raft'\ndependencies = ['log', {others}]\n\
         [[package]]\nname = 'tracing'\ndependencies = ['log']\n\
         [[package]]\nname = 'pretty_env_logger'\ndependencies = ['env_logger 0.10.2']\n\
         [[package]]\nname = 'env_logger'\ndependencies = ['log 0.4.29']\n"
    );
    cli.write("Cargo.lock", packages);
    cli
}

/// Returns the notes in the output of `replay`, as milliseconds, node, thread and text.
fn notes(output: &str) -> Vec<String> {
    let note = |line: &str| match line.split_whitespace().collect::<Vec<_>>()[..] {
        [_, seconds, node, "note", ref rest @ ..] => {
            Some(format!("{:.0} {node} {}", seconds.parse::<f64>().ok()? * 1000.0, rest.join(" ")))
        }
        _ => None,
    };
    output.lines().filter_map(note).collect()
}

#[test]
#[ignore = "takes several seconds"]
fn records_of_log_become_the_notes_that_rust_log_chooses() {
    let cli = workspace("", "// No log::set_logger here.\nfn set_logger(&self) { self.peer.set_logger() }");
    let chosen = |filter: &str| notes(&cli.with("RUST_LOG", filter).run("replay logs_1a --seed 0").exits(13).stdout);
    let [long, vote, call] = &chosen("")[..] else { panic!("{:?}", chosen("")) };
    assert!(long.starts_with("5 S0 voter DEBUG raft::log: [0, 0,") && long.ends_with(" ..") && long.len() < 600);
    assert_eq!(vote, "5 S0 voter INFO raft::election: ?[2Jvotes for S1");
    assert_eq!(call, "5 S0 main WARN raft: is called");
    assert_eq!(chosen("warn,raft::election=info"), [&**vote, call]);
    assert_eq!(chosen("trace/votes"), [&**vote]);
    assert_eq!((chosen("trace").len(), chosen("off").len()), (4, 0));

    cli.run("run logs_1a --seed 0").exits(13).prints(&["0.005 S0 WARN raft: is called"]);
    let mistaken = cli.with("RUST_LOG", "raft=loud").run("run logs_1a --seeds 2").warns(&["'loud'"]);
    assert!(!mistaken.stdout.contains("loud"), "{mistaken}");
}

#[test]
fn a_dependency_on_tracing_keeps_the_capture_on() {
    assert_eq!(notes(&workspace("'tracing'", "").run("replay logs_1a --seed 0").stdout).len(), 3);
}

#[test]
fn a_logger_for_the_students_unit_tests_keeps_the_capture_on() {
    let cli = workspace("'env_logger'", "");
    cli.write("raft/Cargo.toml", "package.name = 'raft'\ndev-dependencies.env_logger = '0.10'");
    assert_eq!(notes(&cli.run("replay logs_1a --seed 0").stdout).len(), 3);
}

#[test]
fn rust_log_changes_no_hash() {
    let cli = workspace("", "");
    let hashes = |filter: &str| {
        let runs = cli.with("RUST_LOG", filter).run("run logs_1a --seeds 3 --json").json();
        Vec::from_iter(runs.iter().filter_map(|run| Some(run.get("hash")?.to_string())))
    };
    let quiet = hashes("off");
    assert_eq!(quiet.len(), 3);
    ["", "trace", "trace/argument"].iter().for_each(|filter| assert_eq!(hashes(filter), quiet, "{filter}"));
    cli.with("RUST_LOG", "trace").run("replay logs_1a --seed 0 --ndjson -").prints(&[&quiet[0]]);
}

#[test]
fn records_of_log_are_notes_under_cargo_test() {
    if std::env::var_os("LOGS_UNDER_CARGO").is_some() {
        return tests::run::cargo_test_of(&TESTS[0]);
    }
    let mut cli = workspace("", "").with("LOGS_UNDER_CARGO", "1");
    cli.program = std::env::current_exe().expect("this program has a file");
    let name = std::thread::current().name().expect("libtest names its threads").to_owned();
    cli.run(&format!("--exact {name}")).exits(101).prints(&["0.005 S0 WARN raft: is called"]);
}

#[test]
fn a_programs_own_logger_keeps_working() {
    for (others, source, place) in [("", "log::set_logger(&OWN)", "mod.rs"), ("'pretty_env_logger'", "", "env_logger")]
    {
        let cli = workspace(others, source).with("RUST_LOG", "info");
        cli.run("run own_logger_1a --seeds 4 --jobs 1").exits(0);
        let replay = cli.run("replay own_logger_1a --seed 2").exits(0).warns(&[place, "its own logger"]);
        if cfg!(unix) {
            assert_eq!(notes(&replay.stdout), ["0 S0 voter printed: [own] votes"]);
        }
    }
}

#[cfg(unix)]
#[test]
#[ignore = "takes several seconds"]
fn printed_lines_have_their_place_among_the_events() {
    let cli = workspace("", "");
    let long = format!("2 S1 late printed: {} ..", "x".repeat(500));
    let expected = [
        "1 S0 early printed: half a line",
        "2 S1 late printed: \u{fffd}?[2J</script><b>",
        &long,
        "3 S0 early printed: before",
        "3 S0 early between: two lines",
        "3 S0 early printed: after",
        "4 - main printed: the test",
        "4 S1 main printed: is called",
        "4 S0 early printed: is dropped",
    ];
    assert_eq!(notes(&cli.run("replay prints_1a --seed 0 --log short").exits(13).stdout), expected);
    assert_eq!(notes(&cli.run("replay prints_1a --seed 0").stdout).len(), expected.len() - 1);

    // Printed lines must not corrupt the JSON output, and recording must not change the run's hash.
    let hash = cli.run("run prints_1a --seed 0 --json").json()[0]["hash"].clone();
    assert_eq!(cli.run("replay prints_1a --seed 0 --ndjson - --html page.html").json()[0]["hash"], hash);
    let page = cli.read("page.html");
    assert!(page.contains("half a line") && !page.contains("</script><b>"));
}

#[cfg(unix)]
#[test]
fn the_page_of_a_report_has_the_printed_lines() {
    // The dummy workspace does not contain the sources, so the command stores its pages in the repository.
    let cli = workspace("", "");
    let page = crate::root().join("target/lab/prints_1a-0.html");
    let _ = std::fs::remove_file(&page);
    cli.run("run prints_1a --seeds 2").exits(13).prints(&["= printed: "]);
    assert!(std::fs::read_to_string(page).expect("it is stored").contains("\"half a line\""));
}

#[cfg(unix)]
#[test]
#[ignore = "takes several seconds"]
fn a_record_keeps_the_end_of_a_flood() {
    // The flood performs no operation, so on a slow machine it would look like an endless loop.
    let patient = workspace("", "").with("LAB_STALL_LIMIT_MS", "3600000").with("LAB_CPU_LIMIT_MS", "3600000");
    let replay =
        patient.run("replay prints_much_1a --seed 0 --log short").exits(0).warns(&["the record is incomplete"]);
    assert!(replay.stdout.lines().count() < 800_010 && replay.stdout.contains("the last line"));
    assert!(replay.stdout.contains("before the flood"), "the flood has displaced an ordinary event");
}
