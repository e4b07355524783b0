//! Tests that commands accept files that editors, email or chat have altered, and never overwrite unrelated files.

use std::fs;
use std::process::Stdio;

use labsim::shrink::RunFile;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::lab_command::solution;
use super::{project_file, root};

const HISTORY: &str = "{:process 0 :type :invoke :f :get :key \"a\" :value nil}\n\
                       {:process 0 :type :ok :f :get :key \"a\" :value \"\"}\n";
const SCENARIO: &str = "part 2a\nseed 0\nwhen a server sends \"RequestVote\": drop\nwait 1s\n";

/// Returns `text` with a BOM and CRLF in UTF-8, UTF-16LE and UTF-16BE, and then with only CRLF or leading blank lines.
fn encodings(text: &str) -> [Vec<u8>; 5] {
    let crlf = text.replace('\n', "\r\n");
    let marked = format!("\u{feff}{crlf}");
    let utf16 = |bytes: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(bytes).collect();
    [marked.clone().into(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes), crlf.into(), format!("\n\n{text}").into()]
}

/// Returns `text` with a last line that is a comment in Windows-1252.
fn with_legacy_comment(text: &str) -> Vec<u8> {
    [text.as_bytes(), b"# J\xf6rg\x92s\n"].concat()
}

/// Returns `text` quoted as in an email reply, and fenced as in a chat message.
fn quotations(text: &str) -> [String; 2] {
    [text.lines().map(|line| format!("> {line}\n")).collect(), format!("```text\n{text}```\n")]
}

/// Breaks the lines of `text` at spaces, as `fold -s` does.
fn folded(text: &str, columns: usize) -> String {
    let mut folded = String::new();
    for line in text.lines() {
        let mut width = 0;
        for word in line.split_inclusive(' ') {
            if width > 0 && width + word.len() > columns {
                folded.push('\n');
                width = 0;
            }
            folded += word;
            width += word.len();
        }
        folded.push('\n');
    }
    folded
}

#[test]
fn no_output_replaces_an_input_or_a_file_of_another_kind() {
    let lab = solution();
    let files = [("a.edn", HISTORY), ("b.edn", HISTORY), ("a.scenario", SCENARIO), ("index.html", "<!doctype html>")];
    for (name, text) in files {
        lab.write(name, text);
    }
    lab.run("history --model kv --html b.edn b.edn").rejects("error: this command already uses b.edn;");
    for name in ["a.edn", "a.scenario", "index.html"] {
        lab.run(&format!("history --model kv --html {name} b.edn")).rejects("already exists and is not a run page");
    }
    lab.run("replay initial_election_2a --seed 0 --ndjson a.edn").rejects("is not an event file");
    lab.run("shrink initial_election_2a --seed 0 -o a.edn").rejects("is not a saved run");
    lab.run("replay a.scenario --ndjson same --html ./same").rejects("already uses");
    for (name, text) in files {
        assert_eq!(lab.read(name), text);
    }

    // A file of the same kind is replaced.
    for seed in ["0", "1"] {
        lab.run(&format!("replay step_asks_for_votes_2a --seed {seed} --ndjson a.ndjson --html a.html")).exits(0);
        assert!(lab.read("a.ndjson").contains(&format!("\"seed\":\"{seed}\"")));
    }
}

#[test]
#[cfg(unix)]
fn an_output_that_is_standard_output_contains_nothing_else() {
    let lab = solution();
    lab.write("a.edn", HISTORY);
    let replay = "replay step_asks_for_votes_2a --seed 0";
    let commands = [
        (format!("{replay} --ndjson"), "passed"),
        (format!("{replay} --html"), "passed"),
        ("history --model kv a.edn --html".to_owned(), "linearizable"),
    ];
    for (command, verdict) in commands {
        lab.run(&format!("{command} expected")).exits(0);
        for name in ["-", "/dev/stdout", "redirected"] {
            let file = fs::File::create(lab.folder.join("redirected")).unwrap();
            let output = lab.command(&format!("{command} {name}")).stdout(file).output().unwrap();
            course::cli_testing::Finished::new(&command, output).exits(0).warns(&[verdict]);
            assert!(lab.read("redirected") == lab.read("expected"), "{command} {name}");
        }
        fs::remove_file(lab.folder.join("expected")).unwrap();
    }
    for flags in ["--ndjson - --html /dev/stdout", "--html - --log short", "--html - --open"] {
        lab.run(&format!("{replay} {flags}")).rejects("standard output");
    }
    assert!(!lab.folder.join("-").exists());
}

#[test]
#[cfg(unix)]
fn a_writable_file_is_written_although_its_folder_accepts_no_new_file() {
    use plumbing::output_file::{DRAFT_PREFIX, FileKind, OutputFile};

    let top = tempfile::tempdir().unwrap();
    // Root may write to a read-only folder, so make the folder's path too long for the name of a draft instead.
    let mut folder = top.path().canonicalize().unwrap();
    for name in [200, 20, 2].map(|length| "d".repeat(length)) {
        while fs::create_dir_all(folder.join(&name).join("new")).is_ok() {
            folder.push(&name);
        }
    }
    assert!(fs::write(folder.join(DRAFT_PREFIX), "").is_err());
    let path = folder.join("out");
    fs::write(&path, "old").unwrap();
    let output = OutputFile::new(path.clone(), FileKind::new("a text", |_| true), &[]).unwrap();

    output.write(|to| to.write_all(b"half").and(Err(std::io::ErrorKind::Other.into()))).unwrap_err();
    assert_eq!(fs::read_to_string(&path).unwrap(), "old");
    output.write(|to| to.write_all(b"new")).unwrap();
    assert_eq!(fs::read_to_string(&path).unwrap(), "new");
}

#[test]
fn a_missing_file_and_a_file_of_another_kind_are_named() {
    let lab = solution();
    for command in ["replay gone.ndjson", "why gone.ndjson --call 1", "run runs/gone", "shrink gone.json --seed 0"] {
        lab.run(command).rejects("does not exist");
    }
    lab.write("printed.ndjson", lab.run("run initial_election_2a --seeds 1 --json").exits(0).stdout);
    lab.write("stored.ndjson", project_file("tests/tools/audit/tests/records/sweep-3.ndjson"));
    for command in ["why printed.ndjson --call 1", "replay stored.ndjson --log short", "replay printed.ndjson"] {
        lab.run(command).rejects("the results of a sweep").warns(&["cargo lab report"]);
    }
    lab.run("replay step_asks_for_votes_2a --seed 0 --ndjson events.ndjson").exits(0);
    lab.run("report events.ndjson").rejects("the events of one run").warns(&["cargo lab replay"]);
}

#[test]
fn results_and_events_are_read_in_any_encoding() {
    let lab = solution();
    let results = lab.run("run initial_election_2a --seeds 1 --json").exits(0).stdout;
    lab.run("replay step_asks_for_votes_2a --seed 0 --ndjson a.ndjson").exits(0);
    let titled = format!("    Finished `dev` profile\n{results}").into_bytes();
    let cases = [("report file", &results, Some(titled)), ("replay file --log calls", &lab.read("a.ndjson"), None)];
    for (command, text, extra) in cases {
        lab.write("file", text);
        let expected = lab.run(command).exits(0).stdout;
        for bytes in encodings(text).into_iter().chain(extra) {
            lab.write("file", bytes);
            assert_eq!(lab.run(command).exits(0).stdout, expected, "{command}");
        }
        lab.write("file", &quotations(text)[0]);
        lab.run(command).rejects("must not be quoted or wrapped");
    }
}

#[test]
fn results_in_another_encoding_are_not_extended() {
    let lab = solution();
    lab.run("run step_asks_for_votes_2a --seeds 1").exits(0);
    let results = lab.read("target/lab/1.ndjson");
    lab.run("run --resume").exits(0);
    for bytes in encodings(&results).into_iter().take(3) {
        lab.write("target/lab/1.ndjson", &bytes);
        lab.run("run --resume").rejects("cannot be extended");
        assert_eq!(fs::read(lab.folder.join("target/lab/1.ndjson")).unwrap(), bytes);
    }
}

#[test]
fn scenarios_saved_runs_and_histories_are_read_as_windows_saves_them() {
    let lab = solution();
    // The verdict on a history ends with the time that it took.
    let output = |command: &str| lab.run(command).exits(0).stdout.split(" operations in ").next().map(str::to_owned);
    let saved_run = "labsim run, version 1\ntest: step_asks_for_votes_2a\nseed: 3\n";
    let history = HISTORY.replace("\"a\"", "\"J\u{f6}rg\"");
    for (command, file, text, extra) in [
        ("scenario", "a.scenario", SCENARIO, Some(with_legacy_comment(SCENARIO))),
        ("replay --ndjson -", "a.run", saved_run, Some(with_legacy_comment(saved_run))),
        ("history --model kv", "a.edn", &history, None),
    ] {
        let command = format!("{command} {file}");
        lab.write(file, text);
        let expected = output(&command);
        for bytes in encodings(text).into_iter().take(4).chain(extra) {
            lab.write(file, bytes);
            assert_eq!(output(&command), expected, "{command}");
        }

        let unmarked_utf16 = Vec::from_iter(text.replace('\u{f6}', "o").encode_utf16().flat_map(u16::to_le_bytes));
        lab.write(file, unmarked_utf16);
        lab.run(&command).rejects("as UTF-8");
    }
}

#[test]
fn windows_1252_in_a_statement_is_accepted_only_where_its_meaning_is_certain() {
    let lab = solution();
    lab.write("a.scenario", b"wait for a leader as J\xf6rg\nisolate J\xf6rg\n");
    lab.run("run a.scenario --seeds 1").exits(0);
    for text in [
        &b"wait 5\xb5s\n"[..],
        b"when a server sends \x93RequestVote\x94: drop\n",
        b"stall a thread of S0 named w\xe4chter for 1s\n",
        b"wait for a leader as J\xf6rg\nwait for a leader as J\xe4rg\n",
    ] {
        lab.write("a.scenario", text);
        lab.run("run a.scenario --seeds 1").rejects("save the file as UTF-8");
    }
}

#[test]
fn a_scenario_and_a_history_survive_mail_and_word_processors() {
    let lab = solution();
    let typeset = SCENARIO.replace("\"RequestVote\"", "\u{201c}RequestVote\u{201d}").replace(' ', "\u{a0}");
    for text in quotations(SCENARIO).into_iter().chain([typeset]) {
        lab.write("a.scenario", text);
        lab.run("scenario a.scenario").exits(0).prints(&["sends RequestVote: drop"]);
    }
    for text in quotations(HISTORY) {
        lab.write("a.edn", text);
        lab.run("history --model kv a.edn").exits(0).prints(&["linearizable, 1 operation"]);
    }
    lab.write("a.edn", HISTORY.replace(":value \"\"", ":value \"x \ny\""));
    lab.run("history --model kv a.edn").rejects("line 2: a string continues on the next line");
    lab.write("a.edn", format!("My history\n{HISTORY}"));
    lab.run("history --model kv a.edn").rejects("line 1: expected an operation").warns(&["if it is a title"]);
}

#[test]
fn a_typographic_character_that_breaks_a_toml_file_is_named() {
    let lab = solution();
    for (line, cause) in
        [("\u{a0}\u{a0}'raft',", "a no-break space"), ("\u{201c}raft\u{201d},", "a curly quotation mark")]
    {
        lab.write(
            "tests/course.toml",
            format!("# \u{201c}Fine\u{201d}\nversion = 2\n[starter]\ncopied = [\n{line}\n]"),
        );
        lab.run("list").rejects(&format!("line 5 contains {cause}"));
    }
}

#[test]
fn saved_runs_survive_mail_and_chat() {
    for entry in fs::read_dir(root().join("tests/tools/audit/tests/planted/runs")).unwrap() {
        let text = fs::read_to_string(entry.unwrap().path()).unwrap();
        let clean: RunFile = text.parse().unwrap();
        let others = [folded(&text, 72), folded(&text, 78), text.replace(' ', "\u{a0}"), format!("My run:\n{text}")];
        let unindented = folded(&text, 72).lines().map(|line| format!("{}\n", line.trim())).collect();
        for sent in quotations(&text).into_iter().chain(others).chain([unindented]) {
            let read = sent.parse::<RunFile>().unwrap_or_else(|error| panic!("{error}:\n{sent}"));
            assert_eq!((read.seed, read.hash, &read.kept), (clean.seed, clean.hash, &clean.kept), "{sent}");
        }
    }
}

#[test]
fn a_bug_file_is_read_in_any_encoding() {
    let name = "tests/suites/raft/bugs/16-term-not-saved.bug";
    let text = fs::read_to_string(root().join(name)).unwrap();
    let folder = tempfile::tempdir().unwrap();
    let load = |bytes: Vec<u8>| {
        starter::write_over(&[("tests/bugs/16-term-not-saved.bug".into(), bytes)].into(), folder.path()).unwrap();
        course::catalog::load(folder.path()).unwrap()
    };
    let expected = load(text.clone().into());
    assert_eq!(expected.len(), 1);
    for bytes in encodings(&text).into_iter().chain(quotations(&text).map(String::into_bytes)) {
        assert_eq!(load(bytes), expected);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, rng_seed: RngSeed::Fixed(0), ..ProptestConfig::default() })]

    #[test]
    fn any_text_is_decoded_as_it_was_encoded(text in "[a-z][^\r\0\u{feff}]{0,40}", noise: Vec<u8>) {
        for bytes in encodings(&text).into_iter().take(3) {
            prop_assert_eq!(labsim::text::decode(&bytes).unwrap(), text.clone());
        }
        let _ = labsim::text::decode_lossy(&noise).parse::<RunFile>();
    }
}

#[test]
fn a_closed_pipe_is_not_a_crash() {
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let mut command = solution().command("replay step_asks_for_votes_2a --seed 0 --log short");
    let status = command.stdin(Stdio::null()).stdout(writer.try_clone().unwrap()).stderr(writer).status().unwrap();
    assert_eq!(status.code(), Some(0));
}

#[test]
#[ignore = "takes more than a second"]
fn an_endless_line_is_rejected_at_its_limit() {
    use std::io::{BufReader, Read};
    let error = story::events::read_ndjson(BufReader::new(b"{".chain(std::io::repeat(b' ')))).unwrap_err();
    assert_eq!(error, "line 1: the line is longer than 128 MiB");
}
