//! Tests that `cargo lab starter DIR --update` brings a student's workspace up to date and keeps the student's work.

use std::fs;
use std::process::Command;

use super::lab_command::stderr;
use super::starter::{OF_LAB_4, Workspace, rejects, starter, succeeds, text};

const FILE_LIST: &str = "tests/handed-out.txt";

impl Workspace {
    /// Creates a temporary student workspace with the default lab parts.
    fn new() -> Self {
        let workspace = Self::empty();
        succeeds(&mut workspace.command());
        workspace
    }

    fn update(&self) -> Command {
        let mut command = self.command();
        command.arg("--update");
        command
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.path().join(file)).unwrap_or_else(|error| panic!("{file}: {error}"))
    }

    fn write(&self, file: &str, text: &str) {
        let path = self.0.path().join(file);
        fs::create_dir_all(path.parent().expect("it is in a folder")).expect("there is room");
        fs::write(path, text).unwrap_or_else(|error| panic!("{file}: {error}"));
    }

    fn replace(&self, file: &str, from: &str, to: &str) {
        let text = self.read(file);
        assert!(text.contains(from), "{file} has no {from}");
        self.write(file, &text.replacen(from, to, 1));
    }

    fn remove(&self, file: &str) {
        fs::remove_file(self.0.path().join(file)).unwrap_or_else(|error| panic!("{file}: {error}"));
    }

    fn commit(&self) {
        self.git(&["add", "--all"]);
        self.git(&["commit", "--quiet", "--message", "work"]);
    }
}

#[test]
fn a_students_work_stays_and_the_rest_is_todays() {
    let workspace = Workspace::empty();
    succeeds(workspace.command().args(["--parts", "2a,2b"]));
    // Imitate an earlier release, which distributed other files and manifest entries.
    for file in
        ["tests/grading/Cargo.toml", "tests/src/linear/mod.rs", "labsim/tests/golden.rs", "labsim/benches/workloads.rs"]
    {
        workspace.write(file, "");
        workspace.write(FILE_LIST, &format!("{}{file}\n", workspace.read(FILE_LIST)));
    }
    workspace.replace(FILE_LIST, "\nCargo.toml\t", "\nCargo.toml\tprofile.dev.package.tiny_http\t");
    let bench = "\n[[bench]]\nname = \"workloads\"\nharness = false\n";
    workspace.write("labsim/Cargo.toml", &(workspace.read("labsim/Cargo.toml") + bench));
    workspace.remove("raft/src/publish.rs");
    workspace.write("tests/suites/raft/checks/src/part_2a.rs", "old");
    workspace.write("raft/clippy.toml", "disallowed-types = []");
    workspace.remove("raft/docs/working.md");
    workspace.replace(
        "Cargo.toml",
        "[profile.dev.package]\n",
        "[profile.dev.package]\ntiny_http = { opt-level = 0 }\n",
    );
    let lock = "\n[[package]]\nname = \"zulu\"\nversion = \"1.0.0\"\n";
    // Add the student's own work.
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
    workspace.git(&["rm", "--force", ".vscode/launch.json"]);
    workspace.commit();

    assert!(succeeds(&mut workspace.update()).contains("files added or replaced"));

    theirs.iter().for_each(|(file, text)| assert_eq!(workspace.read(file), *text, "{file}"));
    assert!(workspace.read("raft/Cargo.toml").contains("itertools = \"0.14\" # for windows\n"));
    let manifest = workspace.read("Cargo.toml");
    assert!(manifest.contains("\"mine\"") && !manifest.contains("tiny_http"), "{manifest}");
    assert!(manifest.contains(r#"parts = ["2a", "2b"]"#), "{manifest}");
    assert!(!workspace.has("tests/grading/Cargo.toml"));
    assert!(workspace.read("Cargo.lock").contains(lock.trim_start()));
    assert_eq!(workspace.read(".gitignore"), "/target\ncluster-data/\n/grades\n.DS_Store\n*.swp\n");
    let starter = starter("2a,2b");
    for file in ["tests/suites/raft/checks/src/part_2a.rs", "raft/docs/working.md", ".vscode/launch.json"] {
        assert_eq!(workspace.read(file), text(&starter, file), "{file}");
    }
    assert_eq!(workspace.read("raft/clippy.toml"), std_uses::clippy_configuration());
    assert!(!workspace.read("labsim/Cargo.toml").contains("[[bench]]"));
    assert!(!workspace.has("raft/src/publish.rs"), "the student's files are as they were");
    assert!(!workspace.has("tests/src/linear") && !workspace.has("labsim/tests"));

    workspace.commit();
    assert!(succeeds(&mut workspace.update()).contains("already"));
    assert_eq!(workspace.git(&["status", "--short"]), "");
}

#[test]
fn an_update_from_an_earlier_handout_says_that_scores_may_fall() {
    let workspace = Workspace::new();
    for (key, may_fall) in [("handout = 3\n", true), ("", true), ("handout = 4\n", false)] {
        workspace.replace("Cargo.toml", "handout = 4\n", key);
        workspace.remove("Makefile");
        workspace.commit();
        let output = workspace.update().output().expect("it starts");
        assert!(output.status.success(), "{output:?}");
        assert_eq!(stderr(&output).contains("scores may fall"), may_fall, "{key}: {output:?}");
        assert!(workspace.read("Cargo.toml").contains("\nhandout = 4\n"));
        workspace.commit();
    }
}

/// An update adds the files and manifest entries with which `cargo test` in `raft` or `kvraft` runs the lab tests.
#[test]
#[ignore = "takes more than a second"]
fn an_older_workspace_gets_the_lab_tests_in_its_crates() {
    let workspace = Workspace::new();
    workspace.replace("Cargo.toml", r#"["tests/labs", "tests/labs/start"]"#, r#"["tests/labs"]"#);
    let added = [
        "tests/labs/tests/bridge.rs",
        "tests/labs/bridge/src/lib.rs",
        "tests/labs/build.rs",
        "tests/labs/start/Cargo.toml",
    ];
    added.iter().for_each(|file| workspace.remove(file));
    for package in ["raft", "kvraft"] {
        let manifest = format!("[package]\nname = \"{package}\"\n\n[[test]]\nname = \"mine\"\n");
        workspace.write(&format!("{package}/Cargo.toml"), &manifest);
        workspace.write(&format!("{package}/tests/mine.rs"), "");
    }
    workspace.commit();

    succeeds(&mut workspace.update());
    assert!(added.iter().all(|file| workspace.has(file)));
    assert!(workspace.read("Cargo.toml").contains(r#"default-members = ["tests/labs", "tests/labs/start"]"#));
    for manifest in ["raft/Cargo.toml", "kvraft/Cargo.toml"].map(|file| workspace.read(file)) {
        let needed = ["path = \"../tests/labs/tests/bridge.rs\"", "\nlabs-bridge = {", "name = \"mine\""];
        assert!(needed.iter().all(|line| manifest.contains(line)), "{manifest}");
    }
}

#[test]
#[ignore = "takes more than a second"]
fn a_path_dependency_follows_a_moved_crate_and_is_dropped_with_a_removed_one() {
    let workspace = Workspace::new();
    for manifest in ["tests/retired/Cargo.toml", "tests/story/Cargo.toml"] {
        workspace.write(manifest, "");
        workspace.write(FILE_LIST, &format!("{}{manifest}\n", workspace.read(FILE_LIST)));
    }
    workspace.replace("tests/Cargo.toml", "[dependencies]\n", "[dependencies]\nretired = { path = \"retired\" }\n");
    let own = "story = { path = \"../tests/story\" } # mine\nunfetched = { path = \"../submodule\" }\n";
    workspace.replace("raft/Cargo.toml", "[dev-dependencies]\n", &format!("[dev-dependencies]\n{own}"));
    workspace.write("mine/Cargo.toml", &format!("[dependencies]\n{own}"));
    workspace.commit();

    succeeds(&mut workspace.update());
    assert!(!workspace.read("tests/Cargo.toml").contains("retired"));
    for manifest in ["raft/Cargo.toml", "mine/Cargo.toml"].map(|file| workspace.read(file)) {
        assert!(manifest.contains(&own.replace("tests/story", "tests/tools/story")), "{manifest}");
    }
}

#[test]
#[ignore = "takes more than a second"]
fn a_workspace_has_the_warm_up_only_while_its_parts_name_it() {
    let workspace = Workspace::empty();
    succeeds(workspace.command().args(["--parts", "2a,2b,2c,2d,2e,3a,3b"]));
    let update = || {
        workspace.commit();
        succeeds(&mut workspace.update());
        let is_linked = ["Cargo.toml", "tests/Cargo.toml"].map(|file| workspace.read(file).contains("\nsingle = {"));
        assert_eq!(is_linked, [workspace.has("kvraft/single/Cargo.toml"); 2]);
        is_linked[0]
    };
    // Without a `parts` key, a workspace has all parts that are neither optional nor added on request.
    workspace.replace("Cargo.toml", "\nparts = ", "\n# ");
    assert!(
        !update() && workspace.read("Cargo.toml").contains(r#"parts = ["2a", "2b", "2c", "2d", "2e", "3a", "3b"]"#)
    );

    workspace.replace("Cargo.toml", r#"parts = ["2a""#, r#"parts = ["1a", "1b", "2a""#);
    assert!(update() && workspace.read("tests/Cargo.toml").contains(r#"default = ["single", "single-tests"]"#));
    assert!(workspace.read("kvraft/single/src/lock.rs").contains("1B: not implemented yet"));

    workspace.replace("Cargo.toml", r#""1a", "1b", "#, "");
    assert!(!update() && workspace.has("kvraft/single/src/lock.rs"), "the student's files stay");
}

#[test]
#[ignore = "takes several seconds"]
fn parts_that_show_other_solutions_are_added_only_after_the_student_has_been_told() {
    let workspace = Workspace::new();
    workspace.write("kvraft/src/store.rs", "mine");
    workspace.write("raft/src/election.rs", "mine");
    // Without a `parts` key, a workspace has all parts that are neither optional nor added on request.
    workspace.replace("Cargo.toml", "\nparts = ", "\n# ");
    workspace.commit();
    let (add, warning) = (["--add", "4a,4B,4c"], "reveal parts of the solutions to 1A, 3A, RSM and VKV");
    rejects(workspace.update().args(add), warning);
    assert_eq!(workspace.git(&["status", "--short"]), "");
    succeeds(workspace.update().arg("--yes"));
    assert!(!OF_LAB_4.iter().any(|folder| workspace.has(folder)));

    // Adding the part to the manifest by hand does not bypass the warning.
    workspace.commit();
    workspace.replace("Cargo.toml", r#""3b"]"#, r#""3b", "4a"]"#);
    rejects(&mut workspace.update(), warning);
    workspace.git(&["checkout", "Cargo.toml"]);

    let output = workspace.update().args(add).arg("--yes").output().expect("it starts");
    assert!(output.status.success() && stderr(&output).contains(warning), "{output:?}");
    assert!(OF_LAB_4.iter().all(|folder| workspace.has(folder)));
    assert!(workspace.read("Cargo.toml").contains(r#""3b", "4a", "4b", "4c"]"#));
    assert!(workspace.read("kvraft/shards/src/clerk.rs").contains("4A: not implemented yet"));
    assert_eq!(["kvraft/src/store.rs", "raft/src/election.rs"].map(|file| workspace.read(file)), ["mine"; 2]);
    succeeds(Command::new(env!("CARGO")).args(["tree", "--locked", "--offline"]).current_dir(&workspace.0));

    // Later updates must also preserve the student's work on the sharded store.
    workspace.write("kvraft/shards/src/clerk.rs", "mine");
    workspace.commit();
    assert!(succeeds(workspace.update().args(add)).contains("already"));
}

#[test]
fn an_update_adds_the_next_part() {
    let workspace = Workspace::empty();
    succeeds(workspace.command().args(["--parts", "2a,2b"]));
    assert!(succeeds(workspace.update().args(["--add", "2c"])).ends_with("Added 2C. Start with raft/docs/2c.md\n"));
}

#[test]
#[ignore = "takes several seconds"]
fn added_parts_neither_solve_nor_replace_a_crate() {
    let with = |parts: &str| {
        let workspace = Workspace::empty();
        succeeds(workspace.command().args(["--parts", parts]));
        workspace
    };
    let adding = |workspace: &Workspace, parts: &str| {
        let mut command = workspace.update();
        command.args(["--add", parts, "--yes"]);
        command
    };
    let raft = with("2a,2b");
    rejects(&mut adding(&raft, "4a"), "part 4a needs parts 2c and 2d; include those parts too");
    rejects(&mut adding(&raft, "4z"), "has no part `4z`");
    rejects(&mut adding(&with("3a"), "2a,2b,2c,2d"), "raft came with its solution");
    let warm_up = with("1a");
    rejects(&mut adding(&warm_up, "4a"), "an update never replaces raft/src");
    warm_up.git(&["mv", "raft/src", "raft/mine"]);
    warm_up.commit();
    succeeds(&mut adding(&warm_up, "4a"));
    assert!(warm_up.read("raft/src/election.rs").contains("fn begin_election"));
}

#[test]
#[ignore = "takes several seconds"]
fn one_error_lists_every_obstacle_to_an_update() {
    let workspace = Workspace::empty();
    succeeds(workspace.command().args(["--parts", "3a,3b"]));
    workspace.write("README.md", "changed");
    let output = workspace.update().args(["--add", "2a,4a"]).output().expect("it starts");
    for obstacle in ["need parts 2b, 2c and 2d", "move raft/src out", "README.md would be replaced", "with --yes"] {
        assert!(output.status.code() == Some(2) && stderr(&output).contains(obstacle), "{obstacle}: {output:?}");
    }
    assert_eq!(workspace.git(&["status", "--short"]), " M README.md\n");

    workspace.git(&["mv", "raft/src", "raft/given"]);
    workspace.commit();
    succeeds(workspace.update().args(["--add", "2a,2b,2c,2d,4a", "--yes"]));
    assert!(workspace.read("raft/src/election.rs").contains("2A: not implemented yet"));
}

/// An update refuses to replace files whose changes git could not restore.
#[test]
fn changes_that_are_not_committed_stop_an_update() {
    let workspace = Workspace::new();
    workspace.write("tests/suites/raft/checks/src/part_2a.rs", "changed");
    rejects(&mut workspace.update(), "tests/suites/raft/checks/src/part_2a.rs would be replaced");
    assert_eq!(workspace.read("tests/suites/raft/checks/src/part_2a.rs"), "changed");
    assert_eq!(workspace.git(&["status", "--short"]), " M tests/suites/raft/checks/src/part_2a.rs\n");

    // Without a git repository, no replaced file could be restored, so the update is rejected too.
    fs::remove_dir_all(workspace.0.path().join(".git")).expect("it is there");
    rejects(&mut workspace.update(), "git commit");
}

#[test]
#[ignore = "takes more than a second"]
fn the_students_own_changes_do_not_stop_an_update() {
    let workspace = Workspace::new();
    workspace.write(".github/workflows/labs.yml", "edited");
    workspace.commit();
    workspace.write("raft/src/election.rs", "changed");
    assert!(succeeds(&mut workspace.update()).contains("already"));
    assert_eq!(workspace.read(".github/workflows/labs.yml"), "edited");
}

#[test]
fn only_a_students_workspace_is_updated() {
    let workspace = Workspace::empty();
    rejects(&mut workspace.update(), "is not a Raftlab workspace");
    workspace.write("tests/grading/src/suites/mod.rs", "");
    rejects(&mut workspace.update(), "create a starter and copy your `src` folders");
    workspace.write("raft/skeleton/src/lib.rs", "");
    rejects(&mut workspace.update(), "update it with `git pull`");
}

#[test]
#[ignore = "takes several seconds"]
fn an_update_removes_only_what_the_workspace_was_given() {
    let workspace = Workspace::new();
    let (given, own) = ("labsim/src/gone/mod.rs", "labsim/tests/golden.rs");
    [given, own, "raft/src/gone.rs"].iter().for_each(|file| workspace.write(file, ""));
    workspace.write(FILE_LIST, &format!("{}{given}\nraft/src/gone.rs\n", workspace.read(FILE_LIST)));
    for manifest in ["labrpc/Cargo.toml", "raft/Cargo.toml"] {
        workspace.replace(manifest, "\n[dependencies]\n", "\n[dependencies]\ngone = \"1\"\nmine = \"1\"\n");
        workspace.replace(FILE_LIST, manifest, &format!("{manifest}\tdependencies.gone"));
    }
    workspace.commit();
    succeeds(&mut workspace.update());
    let changes = " M labrpc/Cargo.toml\n D labsim/src/gone/mod.rs\n M tests/handed-out.txt\n";
    assert_eq!(workspace.git(&["status", "--short"]), changes);
    assert!(workspace.read("labrpc/Cargo.toml").contains("mine = "));

    let list = workspace.read(FILE_LIST);
    workspace.write("raft/docs/go.md", "mine");
    for (list, rejection) in [
        (list.replace("raft/docs/go.md\n", ""), "raft/docs/go.md: the update would overwrite"),
        (list.replace("Version 1", "Version 2"), "use a newer `lab`"),
        (list + "../beside\n", "not a path inside the workspace"),
    ] {
        workspace.write(FILE_LIST, &list);
        workspace.commit();
        rejects(&mut workspace.update(), rejection);
    }
}

#[test]
#[ignore = "takes several seconds"]
fn an_update_names_the_changelog_and_keeps_the_students_own() {
    let workspace = Workspace::new();
    let changelog = super::project_file("CHANGELOG.md");
    assert_eq!(workspace.read("CHANGELOG.md"), changelog);
    let update = || {
        workspace.remove("Makefile");
        workspace.commit();
        succeeds(&mut workspace.update())
    };
    assert!(update().contains("Read CHANGELOG.md "));

    // Imitate a release without a changelog, where the student has written one.
    let list = workspace.read(FILE_LIST);
    let line = list.split_inclusive('\n').find(|line| line.starts_with("CHANGELOG.md")).expect("it is listed");
    workspace.replace(FILE_LIST, line, "");
    workspace.write("CHANGELOG.md", "mine");
    for _ in 0..2 {
        assert!(update().contains("Read tests/CHANGELOG.md "));
        assert_eq!(workspace.read("CHANGELOG.md"), "mine");
        assert_eq!(workspace.read("tests/CHANGELOG.md"), changelog);
        workspace.write("tests/CHANGELOG.md", "that of an earlier release");
    }
}

#[test]
fn a_course_file_need_not_name_the_changelog() {
    assert!(!super::project_file("tests/course.toml").contains("CHANGELOG"));
    assert_eq!(text(&starter(""), "CHANGELOG.md"), super::project_file("CHANGELOG.md"));
}

#[test]
#[ignore = "takes several seconds"]
fn a_workflow_or_a_container_is_updated_unless_the_student_has_edited_it() {
    let (workflow, container) = (".github/workflows/labs.yml", ".devcontainer/devcontainer.json");
    let workspace = Workspace::new();
    let (list, given) = (workspace.read(FILE_LIST), workspace.read(workflow));
    let update = || {
        workspace.commit();
        succeeds(&mut workspace.update())
    };
    workspace.write(workflow, "edited");
    workspace.remove(container);
    assert!(update().contains("already"));

    // Imitate an earlier release that distributed an empty workflow. The hex string is the digest of an empty file.
    let line = list.lines().find(|line| line.starts_with(workflow)).expect("it is listed");
    workspace.replace(FILE_LIST, line, &format!("{workflow}\tcbf29ce484222325"));
    workspace.write(workflow, "");
    update();
    assert_eq!(workspace.read(workflow), given);

    // Imitate an even earlier release that had none of these files, where the student has created two of them.
    workspace.write(
        FILE_LIST,
        &String::from_iter(
            list.split_inclusive('\n')
                .filter(|line| !line.starts_with(".d") && !line.starts_with(".gith") && !line.starts_with(".gita")),
        ),
    );
    workspace.write(workflow, "mine");
    workspace.write(".gitattributes", "*.pdf binary\n");
    update();
    assert!(workspace.read(workflow) == "mine" && workspace.has(container));
    assert_eq!(workspace.read(".gitattributes"), text(&starter(""), ".gitattributes") + "*.pdf binary\n");
}

#[test]
#[ignore = "takes more than a second"]
fn the_line_ends_of_windows_are_no_reason_for_an_update() {
    let workspace = Workspace::new();
    for file in ["Cargo.toml", ".gitignore", "raft/docs/2a.md", "labsim/src/lib.rs", FILE_LIST] {
        workspace.write(file, &workspace.read(file).replace('\n', "\r\n"));
    }
    assert!(succeeds(&mut workspace.update()).contains("already"));
}

#[test]
#[ignore = "takes more than a second"]
fn an_update_adds_missing_editor_files_and_keeps_existing_ones() {
    let workspace = Workspace::new();
    // Imitate an earlier release that had no `.ignore` file, where the student has created one.
    workspace.replace(FILE_LIST, "\n.ignore\n", "\n");
    let files = [".ignore", ".vscode/settings.json"];
    files.iter().for_each(|file| workspace.write(file, "mine"));
    workspace.commit();
    succeeds(&mut workspace.update());
    assert_eq!(files.map(|file| workspace.read(file)), ["mine"; 2]);

    files.iter().for_each(|file| workspace.remove(file));
    succeeds(&mut workspace.update());
    assert_eq!(files.map(|file| workspace.read(file)), files.map(|file| text(&starter(""), file)));
}
