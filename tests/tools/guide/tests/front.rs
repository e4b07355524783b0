//! Tests what `cargo lab` starts for each kind of command. Scripts stand in for cargo and for the last build of `lab`.
#![cfg(unix)]

use std::fs;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::{Command, Output};

use plumbing::cargo::Program;
use tempfile::TempDir;

/// `cargo build` fails unless the workspace has the file `compiles`. `cargo run` prints the binary and its arguments,
/// and saves its own arguments in the file `options`.
const CARGO: &str = r#"
if [ "$1" = build ]; then test -e compiles; exit; fi
echo "$@" >options
while [ "$1" != --bin ]; do shift; done
if [ "$2" = lab ] && [ ! -e compiles ]; then echo 'error: unclosed delimiter' >&2; exit 101; fi
printf 'new %s' "$2"; shift 3; printf ' [%s]' "$@"
case $* in *signal*) kill -TERM $$ ;; *fails*) exit 10 ;; esac
"#;
const LAST_BUILD: &str = r#"printf 'old lab'; printf ' [%s]' "$@" "$RAFTLAB_IS_LAST_BUILD""#;

struct Workspace(TempDir);

impl Workspace {
    /// Creates a workspace that does not compile, and whose `lab` was never built.
    fn new() -> Self {
        let workspace = Self(tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap());
        let root = workspace.0.path();
        for folder in ["raft", Program::LAB.folder, Program::GUIDE.folder, Program::SUBMIT.folder, "built"] {
            fs::create_dir_all(root.join(folder)).unwrap();
            fs::write(root.join(folder).join("Cargo.toml"), "").unwrap();
        }
        fs::copy(env!("CARGO_BIN_EXE_lab-guide"), root.join("program")).unwrap();
        workspace.install("program", "built/lab-guide");
        workspace.script("cargo", CARGO)
    }

    fn script(self, name: &str, text: &str) -> Self {
        fs::write(self.0.path().join("script"), format!("#!/bin/sh\n{text}")).unwrap();
        self.install("script", name);
        self
    }

    /// Copies in another process, because a file cannot be executed while another test's child has it open for writing.
    fn install(&self, from: &str, to: &str) {
        assert!(Command::new("install").args([from, to]).current_dir(&self.0).status().unwrap().success());
    }

    fn run(&self, words: &[&str]) -> Output {
        let root: &Path = self.0.path();
        let mut front = Command::new(root.join("built/lab-guide"));
        front.args(words).current_dir(root).env("CARGO", root.join("cargo")).output().unwrap()
    }

    #[track_caller]
    fn check(&self, line: &str, code: i32, printed: &str, noted: &str) {
        let output = self.run(&Vec::from_iter(line.split_whitespace()));
        let stdout = String::from_utf8_lossy(&output.stdout);
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{line}: {stdout}{stderr}");
        assert!(stdout.contains(printed) && stdout.is_empty() == printed.is_empty(), "{line}: {stdout}");
        assert!(stderr.contains(noted) && stderr.is_empty() == noted.is_empty(), "{line}: {stderr}");
    }
}

#[test]
fn help_and_submit_need_no_build_of_the_students_code() {
    let workspace = Workspace::new();
    for line in ["--help", "-h", "help"] {
        workspace.check(line, 0, "for debugging:\n  replay ", "");
    }
    workspace.check("", 2, "", "for students:\n  watch ");
    workspace.check("help next", 0, "--pass-over", "");
    workspace.check("run 2a --help", 0, "Run all tests", "does not compile, so the options cannot be listed");
    workspace.check("submit --force", 0, "new lab-submit [submit] [--force]", "");
    workspace.check("explain Leaders.4", 101, "", "unclosed delimiter");
}

#[test]
fn only_questions_use_the_last_build() {
    let workspace = Workspace::new().script("built/lab", LAST_BUILD);
    for line in ["explain Leaders.4", "list 2a", "history a.edn", "--version", "help run", "run 2a -h"] {
        let arguments = String::from_iter(line.split(' ').map(|word| format!(" [{word}]")));
        workspace.check(
            line,
            0,
            &format!("old lab{arguments} [1]"),
            "does not compile; using the last successful build",
        );
    }
    for line in ["run 2a", "run explain", "run -- --help", "why a.run", "report 1"] {
        workspace.check(line, 101, "", "unclosed delimiter");
    }
    fs::write(workspace.0.path().join("compiles"), "").unwrap();
    workspace.check("list 2a", 0, "new lab [list] [2a]", "");
    workspace.check("run --help", 0, "new lab [run] [--help]", "");
}

#[test]
fn arguments_exit_codes_and_signals_pass_through() {
    let workspace = Workspace::new();
    fs::write(workspace.0.path().join("compiles"), "").unwrap();
    assert_eq!(workspace.run(&["run", "a b", "", "--", "$x"]).stdout, b"new lab [run] [a b] [] [--] [$x]");
    workspace.check("run fails", 10, "new lab", "");
    assert_eq!(workspace.run(&["run", "signal"]).status.signal(), Some(15));
}

#[test]
fn only_a_first_build_prints_cargos_status_lines() {
    let is_quiet = |workspace: &Workspace| {
        workspace.run(&["run", "2a"]);
        fs::read_to_string(workspace.0.path().join("options")).unwrap().contains("--quiet")
    };
    assert!(!is_quiet(&Workspace::new()));
    assert!(is_quiet(&Workspace::new().script("built/lab", LAST_BUILD)));
}
