//! `cargo lab starter DIR --update`: a student's workspace gets today's tests, and keeps what is the student's.
//!
//! `.ci/starter` builds an updated workspace.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use course::starter::{Course, PARTS, Starter};

use super::command::{stderr, stdout};
use super::root;

/// A workspace in which a student has worked for a while.
struct Workspace(PathBuf);

impl Workspace {
    fn new(name: &str) -> Self {
        let folder = std::env::temp_dir().join(format!("raftlab-update-{name}-{}", std::process::id()));
        let _ = fs::remove_dir_all(&folder);
        let workspace = Self(folder);
        let made = workspace.starter(&[]);
        assert!(made.status.success(), "{}", stderr(&made));
        workspace
    }

    fn starter(&self, flags: &[&str]) -> Output {
        let mut command = Command::new(env!("CARGO_BIN_EXE_course"));
        command.arg("starter").arg(&self.0).args(flags).current_dir(root()).output().expect("the command starts")
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.join(file)).unwrap_or_else(|error| panic!("{file}: {error}"))
    }

    fn write(&self, file: &str, text: &str) {
        let path = self.0.join(file);
        fs::create_dir_all(path.parent().expect("it is in a folder")).expect("there is room");
        fs::write(path, text).unwrap_or_else(|error| panic!("{file}: {error}"));
    }

    fn replace(&self, file: &str, from: &str, to: &str) {
        let text = self.read(file);
        assert!(text.contains(from), "{file} has no {from}");
        self.write(file, &text.replacen(from, to, 1));
    }

    fn git(&self, arguments: &[&str]) -> String {
        let mut git = Command::new("git");
        git.env_remove("GIT_DIR").env_remove("GIT_WORK_TREE").env_remove("GIT_INDEX_FILE").arg("-C").arg(&self.0);
        let said =
            git.args(["-c", "user.name=a", "-c", "user.email=a@b"]).args(arguments).output().expect("git starts");
        assert!(said.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&said.stderr));
        String::from_utf8_lossy(&said.stdout).into_owned()
    }

    fn commit(&self) {
        self.git(&["add", "--all"]);
        self.git(&["commit", "--quiet", "--message", "work"]);
    }
}

impl Drop for Workspace {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

#[test]
fn a_students_work_stays_and_the_rest_is_todays() {
    let workspace = Workspace::new("work");
    // As an earlier release was.
    workspace.write("tests/src/linear/mod.rs", "old");
    workspace.write("labsim/tests/golden.rs", "old");
    workspace.write("labsim/benches/workloads.rs", "old");
    let bench = "\n[[bench]]\nname = \"workloads\"\nharness = false\n";
    workspace.write("labsim/Cargo.toml", &(workspace.read("labsim/Cargo.toml") + bench));
    fs::remove_file(workspace.0.join("raft/src/publish.rs")).expect("it is there");
    workspace.write("tests/grading/src/suites/part_2a.rs", "old");
    fs::remove_file(workspace.0.join("raft/docs/working.md")).expect("it is there");
    workspace.replace("Cargo.toml", "[workspace.metadata.raftlab]\nhandout = 3\n", "");
    let lock = "\n[[package]]\nname = \"zulu\"\nversion = \"1.0.0\"\n";
    // And the student's.
    let theirs = [
        ("raft/src/election.rs", "mine"),
        ("kvraft/src/store.rs", "mine"),
        ("tests/tests/mine.rs", "mine"),
        (".vscode/settings.json", "{}"),
        ("notes/today.md", "mine"),
    ];
    theirs.iter().for_each(|(file, text)| workspace.write(file, text));
    workspace.replace("raft/Cargo.toml", "[dependencies]\n", "[dependencies]\nitertools = \"0.14\" # for windows\n");
    workspace.replace("Cargo.toml", "\"labsim\",", "\"labsim\", \"mine\",");
    workspace.write("mine/Cargo.toml", "[package]\nname = \"mine\"\n");
    workspace.write("Cargo.lock", &(workspace.read("Cargo.lock") + lock));
    workspace.write(".gitignore", "/target\n*.swp\n");
    workspace.commit();

    let updated = workspace.starter(&["--update"]);
    assert!(updated.status.success(), "{}", stderr(&updated));
    assert!(stdout(&updated).contains("has the tests of version"), "{}", stdout(&updated));

    theirs.iter().for_each(|(file, text)| assert_eq!(workspace.read(file), *text, "{file}"));
    assert!(workspace.read("raft/Cargo.toml").contains("itertools = \"0.14\" # for windows\n"));
    let manifest = workspace.read("Cargo.toml");
    assert!(manifest.contains("\"mine\"") && !manifest.contains("handout"), "{manifest}");
    assert!(workspace.read("Cargo.lock").contains(lock.trim_start()));
    assert_eq!(workspace.read(".gitignore"), "/target\ncluster-data/\n*.swp\n");
    let course = Course::read(root()).expect("it can be read");
    let starter = Starter::new(&course, &PARTS).expect("there is one");
    for file in ["tests/grading/src/suites/part_2a.rs", "raft/docs/working.md"] {
        assert_eq!(workspace.read(file).as_bytes(), starter.files()[Path::new(file)], "{file}");
    }
    assert!(!workspace.read("labsim/Cargo.toml").contains("[[bench]]"));
    assert!(!workspace.0.join("raft/src/publish.rs").exists(), "the student's files are as they were");
    assert!(!workspace.0.join("tests/src/linear").exists() && !workspace.0.join("labsim/tests").exists());

    workspace.commit();
    let again = workspace.starter(&["--update"]);
    assert!(again.status.success() && stdout(&again).contains("already"), "{}{}", stdout(&again), stderr(&again));
    assert_eq!(workspace.git(&["status", "--short"]), "");
}

/// The workspace is from before the crates forwarded `cargo test`, and before points had weights.
#[test]
fn an_older_workspace_keeps_its_handout_and_gets_the_lab_tests_in_its_crates() {
    let workspace = Workspace::new("handout");
    workspace.replace("Cargo.toml", "handout = 3", "handout = 2");
    let added = ["tests/labs/tests/bridge.rs", "tests/labs/bridge/src/lib.rs"];
    added.iter().for_each(|file| fs::remove_file(workspace.0.join(file)).expect("it is handed out"));
    for package in ["raft", "kvraft"] {
        let manifest = format!("[package]\nname = \"{package}\"\n\n[[test]]\nname = \"mine\"\n");
        workspace.write(&format!("{package}/Cargo.toml"), &manifest);
        workspace.write(&format!("{package}/tests/mine.rs"), "");
    }
    workspace.commit();

    let updated = workspace.starter(&["--update"]);
    assert!(updated.status.success(), "{}", stderr(&updated));
    assert!(workspace.read("Cargo.toml").contains("handout = 2\n"), "{}", workspace.read("Cargo.toml"));
    assert!(added.iter().all(|file| workspace.0.join(file).is_file()));
    for manifest in ["raft/Cargo.toml", "kvraft/Cargo.toml"].map(|file| workspace.read(file)) {
        let needed = ["path = \"../tests/labs/tests/bridge.rs\"", "\nlabs-bridge = {", "name = \"mine\""];
        assert!(needed.iter().all(|line| manifest.contains(line)), "{manifest}");
    }
}

/// What git cannot bring back is not replaced.
#[test]
fn changes_that_are_not_committed_stop_an_update() {
    let workspace = Workspace::new("changes");
    workspace.write("tests/grading/src/suites/part_2a.rs", "changed");
    let state = |workspace: &Workspace| workspace.git(&["status", "--short"]);
    let before = state(&workspace);
    let refused = workspace.starter(&["--update"]);
    assert_eq!(refused.status.code(), Some(2));
    let said = stderr(&refused);
    assert!(
        said.contains("tests/grading/src/suites/part_2a.rs would be replaced") && said.contains("git commit"),
        "{said}"
    );
    assert_eq!(
        (workspace.read("tests/grading/src/suites/part_2a.rs").as_str(), state(&workspace)),
        ("changed", before)
    );

    // Without a repository, nothing could be brought back.
    fs::remove_dir_all(workspace.0.join(".git")).expect("it is there");
    assert!(stderr(&workspace.starter(&["--update"])).contains("git commit"));
    // Changes of the student's own files are in nobody's way.
    let workspace = Workspace::new("own");
    workspace.write("raft/src/election.rs", "changed");
    assert!(stdout(&workspace.starter(&["--update"])).contains("already"));
}

#[test]
fn only_a_students_workspace_is_updated() {
    let outside = std::env::temp_dir().join(format!("raftlab-update-none-{}", std::process::id()));
    fs::create_dir_all(&outside).expect("there is room");
    let workspace = Workspace(outside);
    let refused = workspace.starter(&["--update"]);
    assert_eq!(refused.status.code(), Some(2));
    assert!(stderr(&refused).contains("is no workspace of the labs"), "{}", stderr(&refused));
    workspace.write("raft/skeleton/src/lib.rs", "");
    assert!(stderr(&workspace.starter(&["--update"])).contains("`git pull` brings it up to date"));
}

/// An update removes files that are not handed out any more, and knows them by this list.
#[test]
fn files_that_were_handed_out_once_are_listed() {
    const LIST: &str = "tests/starter/src/starter/former.txt";
    let git = |arguments: &[&str]| {
        let said = Command::new("git").arg("-C").arg(root()).args(arguments).output().expect("git starts");
        String::from_utf8_lossy(&said.stdout).into_owned()
    };
    let list = fs::read_to_string(root().join(LIST)).expect("it is there");
    let listed: BTreeSet<&str> = list.lines().collect();
    assert!(listed.len() > 50 && listed.iter().all(|file| !file.starts_with("raft/src")), "{list}");
    // In a clone without its history there is nothing more to compare.
    let Some(begun) = git(&["log", "--format=%H", "--", LIST]).lines().last().map(str::to_owned) else { return };
    let course = Course::read(root()).expect("it can be read");
    let gone = git(&["log", "--no-renames", "--diff-filter=D", "--name-only", "--format=", &format!("{begun}..HEAD")]);
    let handed_out = ["labsim/", "labrpc/", "tests/grading/src/", "tests/linear/", "tests/labs/", "tests/docs/"];
    let is_missing = |file: &&str| {
        let was_handed_out = handed_out.iter().any(|folder| file.starts_with(folder));
        was_handed_out && !listed.contains(file) && !course.files.contains_key(Path::new(file))
    };
    let missing: Vec<&str> = gone.lines().filter(is_missing).collect();
    assert!(missing.is_empty(), "{LIST} lacks files that earlier releases have handed out:\n{}", missing.join("\n"));
}
