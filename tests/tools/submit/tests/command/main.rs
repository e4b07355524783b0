//! Tests `lab submit` in a small workspace, using the real cargo and rustc but replacing the lab tests with
//! `mock_lab.rs`. `.ci/starter` tests the command in a real starter.

use std::fs::{self, File};
use std::io::Read;
use std::path::PathBuf;
use std::process::{Command, Output};

use tempfile::TempDir;

const ROOT_MANIFEST: &str = r#"
[workspace]
resolver = "3"
members = ["tests"]
package.edition = "2024"
metadata.raftlab.parts = ["2a", "2b", "2c"]
[workspace.dependencies]
labsim = { path = "labsim" }
log = { path = "log" }
"#;
/// `af63dc4c8601ec8c` is the digest of the text `a`, and `cbf29ce484222325` that of an empty file.
const FILE_LIST: &str = "# Version 1
labsim/src/lib.rs\tcbf29ce484222325
raft/Cargo.toml\tpackage.name\tdependencies.labsim
raft/docs/2a.md
raft/src/lib.rs\tcbf29ce484222325
tests/framework/grading/src/lib.rs\taf63dc4c8601ec8c
";
const LIBRARY: &str = r#"
#![doc = include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/2a.md"))]
use {labsim as _, log as _};
#[path = "a b/é.rs"]
mod a;
"#;
const DEPENDENCIES: &str = "labsim.workspace = true\nlog.workspace = true\n";

struct Workspace(TempDir);

impl Workspace {
    fn new() -> Self {
        let workspace = Self(TempDir::with_prefix("my raft").expect("there is room"));
        for (path, text) in [
            ("Cargo.toml", ROOT_MANIFEST),
            ("tests/course.toml", "seeds = { default = 3, adversary = 13 }"),
            ("tests/handed-out.txt", FILE_LIST),
            ("tests/src/bin/lab.rs", include_str!("mock_lab.rs")),
            ("tests/framework/grading/src/lib.rs", "a"),
            ("raft/docs/2a.md", "A page."),
            ("raft/src/a b/é.rs", "// Mine."),
            ("raft/src/.lib.rs.swp", ""),
            ("raft/src/lib.rs~", ""),
            ("kvraft/src/lib.rs", "// No part of this workspace is written here."),
        ] {
            workspace.write(path, text);
        }
        ["labsim", "log", "other"].iter().for_each(|name| workspace.write_crate(name, "", ""));
        workspace.write_crate("tests", "raft.path = '../raft'", "");
        workspace.write_crate("raft", DEPENDENCIES, LIBRARY);
        workspace
    }

    fn path(&self, path: &str) -> PathBuf {
        self.0.path().join(path)
    }

    fn write(&self, path: &str, text: &str) {
        fs::create_dir_all(self.path(path).parent().expect("it is in a folder")).expect("there is room");
        fs::write(self.path(path), text).expect("there is room");
    }

    fn write_crate(&self, name: &str, dependencies: &str, library: &str) {
        let manifest = format!("[package]\nname = '{name}'\nedition.workspace = true\n[dependencies]\n{dependencies}");
        self.write(&format!("{name}/Cargo.toml"), &manifest);
        self.write(&format!("{name}/src/lib.rs"), library);
    }

    fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_lab-submit"));
        command.arg("submit").args(arguments.split_whitespace()).current_dir(&self.0);
        command.env("CARGO_TARGET_DIR", self.path("target")).env("CARGO_TERM_COLOR", "never");
        command
    }

    /// Runs the command, asserts that it exits with `code` and prints all the `phrases`, and returns its output.
    #[track_caller]
    fn submit(&self, arguments: &str, code: i32, phrases: &[&str]) -> String {
        assert_says(self.command(arguments).output().expect("it starts"), code, phrases)
    }

    fn submission(&self) -> Vec<(String, String)> {
        let mut zip = zip::ZipArchive::new(File::open(self.path("target/hand-in.zip")).expect("it is there")).unwrap();
        let count = zip.len();
        let entry = |index| {
            let (mut file, mut text) = (zip.by_index(index).unwrap(), String::new());
            file.read_to_string(&mut text).unwrap();
            (String::from_utf8_lossy(file.name_raw()).into_owned(), text)
        };
        (0..count).map(entry).collect()
    }

    /// Returns the seeds with which the test ran, except for seed 0, which is used only to detect the started parts.
    fn seeds(&self, test: &str) -> Vec<u64> {
        let calls = fs::read_to_string(self.path("calls.txt")).expect("`lab` was called");
        let ranges = calls
            .lines()
            .filter(|call| call.contains(test))
            .filter_map(|call| call.rsplit(' ').nth(1)?.split_once(".."));
        ranges.flat_map(|(first, end)| first.parse().unwrap()..end.parse().unwrap()).filter(|seed| *seed > 0).collect()
    }
}

#[track_caller]
fn assert_says(output: Output, code: i32, phrases: &[&str]) -> String {
    let printed = String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned();
    assert_eq!(output.status.code(), Some(code), "{printed}");
    phrases.iter().for_each(|phrase| assert!(printed.contains(phrase), "`{phrase}` is not in:\n{printed}"));
    printed
}

#[test]
fn the_same_sources_give_the_same_zip_file_and_cargo_rebuilds_nothing() {
    let workspace = Workspace::new();
    let printed = workspace.submit("--time 0", 0, &["contains 2 files", "raft/src: lib.rs\n", "upload"]);
    assert!(!printed.contains("sandbox"), "{printed}");
    assert!(!printed.contains("warning: tests/") && !workspace.path("calls.txt").exists(), "{printed}");
    let expected = [("raft/src/a b/é.rs", "// Mine."), ("raft/src/lib.rs", LIBRARY)];
    assert_eq!(workspace.submission(), expected.map(|(name, text)| (name.to_owned(), text.to_owned())));
    assert!(!workspace.submit("--time 0", 0, &[]).contains("Compiling"));

    let first = fs::read(workspace.path("target/hand-in.zip")).unwrap();
    let library = File::options().write(true).open(workspace.path("raft/src/lib.rs")).unwrap();
    library.set_modified(std::time::UNIX_EPOCH).unwrap();
    workspace.write("tests/framework/grading/src/lib.rs", "b");
    workspace.submit("--time 0", 0, &["warning: tests/framework/grading/src/lib.rs has been modified"]);
    assert_eq!(fs::read(workspace.path("target/hand-in.zip")).unwrap(), first);
    workspace.submit("3a", 2, &["no part `3a`; choose from 2a, 2b, 2c"]);
}

#[test]
#[ignore = "takes more than a second"]
fn what_builds_only_here_is_rejected_with_its_file() {
    let workspace = Workspace::new();
    let rejects = |phrases: &[&str]| {
        workspace.submit("", 101, &[phrases, &["No archive was created.", "--force"]].concat());
        assert!(!workspace.path("target/hand-in.zip").exists() && !workspace.path("calls.txt").exists());
    };
    ["raft/beside.rs", "raft/notes.md", "raft/src/.hidden"].iter().for_each(|path| workspace.write(path, ""));
    let outside = "#[path = \"../beside.rs\"] mod b;
        pub const C: [&str; 3] = [include_str!(\"../notes.md\"), include_str!(\".hidden\"), env!(\"PATH\")];";
    workspace.write("raft/src/lib.rs", outside);
    rejects(&["uses raft/beside.rs, which", "uses raft/notes.md, which", "uses raft/src/.hidden, which", "reads PATH"]);

    workspace.write("raft/src/lib.rs", "pub fn f() { unsafe { std::hint::unreachable_unchecked() } }");
    rejects(&["raft/src/lib.rs:1", "forbid `unsafe`"]);
    workspace.write("raft/src/lib.rs", "#[cfg(test)] fn f() { unsafe { std::hint::unreachable_unchecked() } }");
    rejects(&["unsafe code in a macro or a test"]);

    workspace.write_crate("raft", &format!("{DEPENDENCIES}other.path = '../other'"), LIBRARY);
    workspace.write("raft/build.rs", "fn main() {}");
    workspace.write("labsim/src/lib.rs", "pub fn mine() {}");
    rejects(&["raft/Cargo.toml: the grader does not have the crate `other`", "raft/build.rs is a build script"]);
    rejects(&["error: labsim/src/lib.rs has been modified"]);

    #[cfg(unix)]
    {
        std::os::unix::fs::symlink("../beside.rs", workspace.path("raft/src/link.rs")).unwrap();
        rejects(&["raft/src/link.rs is a link"]);
    }
}

#[test]
fn code_that_does_not_compile_is_packed_only_by_force() {
    let workspace = Workspace::new();
    workspace.submit("--time 0", 0, &[]);
    workspace.write("raft/src/lib.rs", "fn broken(");
    workspace.submit("", 101, &["raft/src/lib.rs:1", "does not compile", "still contains your earlier code"]);
    assert_eq!(workspace.submission()[1].1, LIBRARY);
    workspace.submit("--force", 101, &["earns no points", "upload"]);
    assert_eq!(workspace.submission()[1].1, "fn broken(");
}

#[test]
fn a_submission_that_the_grader_would_not_read_is_rejected() {
    let workspace = Workspace::new();
    File::create(workspace.path("raft/src/trace.log"))
        .unwrap()
        .set_len(course_config::SubmissionRules::BYTES_MAX)
        .unwrap();
    workspace.submit("--force", 2, &["its largest file is raft/src/trace.log"]);
    workspace.write("raft/src/trace.log", "");
    (0..course_config::SubmissionRules::FILES_MAX)
        .for_each(|number| workspace.write(&format!("raft/src/runs/{number}"), ""));
    workspace.submit("--force", 2, &["1000 are in raft/src/runs"]);
}

#[test]
fn the_begun_parts_get_more_fresh_seeds_than_the_grade_has_and_a_failure_keeps_the_submission() {
    let workspace = Workspace::new();
    let phrases = [
        "Testing 2A, 2B (skipping 2C)",
        "2B earns at most 15.0 of 30 points",
        "of 30 points\n  cargo lab run slow_2b",
        "as it is",
    ];
    let printed = workspace.submit("--time 1", 10, &phrases);
    assert_eq!(workspace.submission().len(), 2);
    let [one, slow, rare, other] = ["one_2a", "slow_2b", "adversary_2b", "other_2c"].map(|test| workspace.seeds(test));
    assert!(one.len() > 3 && slow == one && rare.len() > 13 && other.is_empty(), "{one:?} {slow:?} {rare:?}");
    assert!(one.is_sorted_by(|earlier, later| earlier < later), "a seed was run twice: {one:?}");
    let violation = rare.iter().find(|seed| *seed % 7 == 0).expect("there are more than seven");
    let lost_runs = slow.iter().filter(|seed| *seed % 2 == 0).count();
    let lost = (lost_runs * 100).div_ceil(slow.len()) as f64 / 10.0;
    for phrase in [
        format!("2 tests each ran with {} fresh seeds; grading uses 3.", one.len()),
        format!("1 test ran with {} fresh seeds; grading uses 13.", rare.len()),
        format!("2B: no-leader in {lost_runs} runs of 1 test, which would cost you about {lost:.1} of"),
        format!("the card of {} runs", 2 * one.len() + rare.len()),
        format!("\n  cargo lab run adversary_2b --seed {violation}\n"),
    ] {
        assert!(printed.contains(&phrase), "`{phrase}` is not in:\n{printed}");
    }

    fs::remove_file(workspace.path("calls.txt")).unwrap();
    workspace.submit("2A --time 1", 0, &["Testing 2A (skipping 2B, 2C)", "No runs failed."]);
    assert!(workspace.seeds("one_2a")[0] != one[0] && workspace.seeds("adversary_2b").is_empty());
}

#[cfg(unix)]
#[test]
#[ignore = "takes more than a second"]
fn ctrl_c_stops_the_runs_and_keeps_the_submission() {
    use std::process::Stdio;

    use rustix::process::{Pid, Signal, kill_process};

    let after_one = ["the card of 1 runs", "were interrupted. The points above cover 1 of ", "upload"];
    for (runs, expected) in [("0", &["were interrupted before the first result", "upload"][..]), ("1", &after_one)] {
        let (workspace, piped) = (Workspace::new(), Stdio::piped);
        let mut submit =
            workspace.command("2a").env("MOCK_WAITS", runs).stdout(piped()).stderr(piped()).spawn().unwrap();
        while !workspace.path("waits").exists() && submit.try_wait().unwrap().is_none() {
            std::thread::sleep(std::time::Duration::from_millis(10));
        }
        assert_eq!(workspace.submission().len(), 2);
        kill_process(Pid::from_child(&submit), Signal::INT).expect("it still runs");
        let printed = assert_says(submit.wait_with_output().unwrap(), 130, expected);
        assert_eq!(printed.contains("No runs failed"), runs != "0", "{printed}");
    }
}

#[test]
fn calls_that_the_sandbox_denies_get_a_warning_and_are_packed() {
    let workspace = Workspace::new();
    let library = "use std::{fs::File as Log, net::*};
        pub enum Command { Put }
        impl Command { pub fn new() -> Self { Self::Put } }
        pub fn start() {
            let _ = Log::create(\"debug.log\");
            let _ = std::fs::read(\"settings\");
            let _ = UdpSocket::bind(\"127.0.0.1:0\");
            let _ = std::process::Command::new(\"date\");
            let _ = std::env::var(\"HOME\");
            let _ = (Command::new(), \"std::fs::write\");
            let _ = std::env::var(\"DEBUG\"); // lab: allow
        }
        #[test]
        fn own() { std::fs::write(\"a\", \"\").unwrap(); }";
    workspace.write("raft/src/lib.rs", library);
    let warnings = [
        "writing files: raft/src/lib.rs:5\n",
        "outside your submission: raft/src/lib.rs:6\n",
        "opening sockets: raft/src/lib.rs:7\n",
        "starting processes: raft/src/lib.rs:8\n",
        "environment variables: raft/src/lib.rs:9\n",
    ];
    workspace.submit("--time 0", 0, &warnings);
    assert_eq!(workspace.submission()[1].1, library);
}

#[test]
#[ignore = "takes several seconds"]
fn indirect_dependencies_are_found_in_cargos_build_folder() {
    let workspace = Workspace::new();
    workspace.write_crate("log", "other.path = '../other'", "pub use other;");
    assert_says(workspace.command("--time 0").output().expect("it starts"), 0, &["hand-in.zip"]);
}
