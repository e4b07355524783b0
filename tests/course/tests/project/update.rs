//! `cargo lab starter DIR --update`: a student's workspace gets today's tests, and keeps what is the student's.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Output};

use super::command::{stderr, stdout};
use super::root;
use super::starter::{starter, text};

const FILE_LIST: &str = "tests/handed-out.txt";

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
    // The workspace is from a release without a list of its files.
    fs::remove_file(workspace.0.join(FILE_LIST)).expect("it is there");
    workspace.write("tests/grading/src/suites/mod.rs", "pub const PARTS: &[Part] = &[PART_2A, PART_2B];");
    workspace.replace(
        "tests/grading/Cargo.toml",
        "\n[dependencies]\n",
        "\n[dependencies]\nraft = { path = \"old\" }\n",
    );
    workspace.write("tests/src/linear/mod.rs", "old");
    workspace.write("labsim/tests/golden.rs", "old");
    workspace.write("labsim/benches/workloads.rs", "old");
    let bench = "\n[[bench]]\nname = \"workloads\"\nharness = false\n";
    workspace.write("labsim/Cargo.toml", &(workspace.read("labsim/Cargo.toml") + bench));
    fs::remove_file(workspace.0.join("raft/src/publish.rs")).expect("it is there");
    workspace.write("tests/grading/src/suites/part_2a.rs", "old");
    fs::remove_file(workspace.0.join("raft/docs/working.md")).expect("it is there");
    workspace.replace("Cargo.toml", "[workspace.metadata.raftlab]\nhandout = 3\nparts = ", "# ");
    let lock = "\n[[package]]\nname = \"zulu\"\nversion = \"1.0.0\"\n";
    // The student has worked in it.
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
    assert!(manifest.contains(r#"parts = ["2a", "2b"]"#), "{manifest}");
    assert!(!workspace.read("tests/grading/Cargo.toml").contains("\"old\""));
    assert!(workspace.read("Cargo.lock").contains(lock.trim_start()));
    assert_eq!(workspace.read(".gitignore"), "/target\ncluster-data/\n*.swp\n");
    let starter = starter("2a,2b");
    for file in ["tests/grading/src/suites/part_2a.rs", "raft/docs/working.md"] {
        assert_eq!(workspace.read(file), text(&starter, file), "{file}");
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

#[test]
fn an_update_removes_only_what_the_workspace_was_given() {
    let workspace = Workspace::new("list");
    // The second name was handed out once, but not to this workspace.
    let (given, own) = ("labsim/src/gone/mod.rs", "labsim/tests/golden.rs");
    [given, own, "raft/src/gone.rs"].iter().for_each(|file| workspace.write(file, ""));
    workspace.write(FILE_LIST, &format!("{}{given}\nraft/src/gone.rs\n", workspace.read(FILE_LIST)));
    for manifest in ["labrpc/Cargo.toml", "raft/Cargo.toml"] {
        workspace.replace(manifest, "\n[dependencies]\n", "\n[dependencies]\ngone = \"1\"\nmine = \"1\"\n");
        workspace.replace(FILE_LIST, manifest, &format!("{manifest}\tdependencies.gone"));
    }
    workspace.commit();
    let updated = workspace.starter(&["--update"]);
    assert!(updated.status.success(), "{}", stderr(&updated));
    let changes = " M labrpc/Cargo.toml\n D labsim/src/gone/mod.rs\n M tests/handed-out.txt\n";
    assert_eq!(workspace.git(&["status", "--short"]), changes);
    assert!(workspace.read("labrpc/Cargo.toml").contains("mine = "));

    let list = workspace.read(FILE_LIST);
    workspace.write("raft/docs/go.md", "mine");
    for (list, refusal) in [
        (list.replace("raft/docs/go.md\n", ""), "raft/docs/go.md: this file is yours"),
        (list.replace("Version 1", "Version 2"), "use a newer `lab`"),
        (list + "../beside\n", "not a path inside the workspace"),
    ] {
        workspace.write(FILE_LIST, &list);
        workspace.commit();
        let refused = workspace.starter(&["--update"]);
        assert!(refused.status.code() == Some(2) && stderr(&refused).contains(refusal), "{}", stderr(&refused));
    }
}
