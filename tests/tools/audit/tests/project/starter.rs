//! Tests which files `cargo lab starter` puts into a student's workspace, and which it withholds.

#[path = "../../../../starter/src/missing_command.rs"]
mod missing_command;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

use course_config::COURSE_FILE;
use course_config::handout::FirstTask;
use parking_lot::Mutex;
use starter::{Files, Sources, Starter};
use tempfile::{NamedTempFile, TempDir};

use super::lab_command::{stderr, stdout};
use super::root;

pub(crate) fn sources() -> Sources {
    static SOURCES: LazyLock<Sources> =
        LazyLock::new(|| Sources::read(root()).unwrap_or_else(|error| panic!("{error}")));
    SOURCES.clone()
}

/// Returns a student workspace in memory for these comma-separated lab parts, or the default starter if there are none.
/// Each starter is generated once for all tests.
pub(crate) fn starter(parts: &str) -> Starter {
    static STARTERS: Mutex<BTreeMap<String, Starter>> = Mutex::new(BTreeMap::new());
    STARTERS.lock().entry(parts.to_owned()).or_insert_with(|| generate(parts)).clone()
}

fn generate(parts: &str) -> Starter {
    let sources = sources();
    let names = if parts.is_empty() { sources.default_part_names().unwrap().join(",") } else { parts.to_owned() };
    Starter::new(&sources, &Vec::from_iter(names.split(','))).unwrap_or_else(|error| panic!("{error}"))
}

/// All parts of labs 1 to 4, including those that a starter contains only on request.
pub(crate) const ALL_PARTS: &str = "1a,1b,2a,2b,2c,2d,2e,3a,3b,4a,4b,4c";

pub(crate) fn text(starter: &Starter, path: &str) -> String {
    String::from_utf8_lossy(&starter.files()[Path::new(path)]).into_owned()
}

/// Code that the student's skeleton may share with the solution. The test for leaked solution code ignores any passage
/// that contains one of these strings.
pub(crate) const EXCEPTIONS: [&str; 5] = [
    "RequestVoteReply, ServerId, Term,",
    "let (apply_tx, apply_rx) = ",
    "pub type GetReply",
    "pub fn service(",
    "pub fn status(",
];

/// Splits a source file into overlapping passages of three code lines, and returns those long enough to prove copying.
pub(crate) fn passages(bytes: &[u8]) -> Vec<String> {
    const LETTERS_MIN: usize = 50;
    let is_long = |passage: &String| passage.chars().filter(char::is_ascii_alphanumeric).count() >= LETTERS_MIN;
    code_lines(&String::from_utf8_lossy(bytes)).windows(3).map(|lines| lines.join(" ")).filter(is_long).collect()
}

/// Returns the lines of a file without their indentation, except for comments, attributes and imports.
pub(crate) fn code_lines(text: &str) -> Vec<&str> {
    // Strip the line number and tab that precede each source line in a debugger transcript.
    let lines = text.lines().map(|line| line.split_once('\t').map_or(line, |(_, code)| code).trim());
    let is_code = |line: &&str| !["//", "#[", "use ", "pub use ", "mod "].iter().any(|start| line.starts_with(start));
    lines.filter(|line| !line.is_empty()).filter(is_code).collect()
}

#[test]
fn a_crate_whose_parts_are_dropped_from_the_course_stays_secret() {
    let mut sources = sources();
    let solutions = ["kvraft/src/store.rs", "kvraft/replica/src/replica.rs", "kvraft/shards/src/shard.rs"];
    let count = |files: &Files| solutions.iter().filter(|path| files.contains_key(Path::new(path))).count();
    let course = String::from_utf8_lossy(&sources.files[Path::new(COURSE_FILE)]).into_owned();
    let dropped = "[[part]]\nname = '3a'\ndropped = true\n[[part]]\nname = '4a'\ndropped = true";
    sources.files.insert(COURSE_FILE.into(), (course + dropped).into_bytes());
    assert_eq!(count(&sources.files), solutions.len());
    assert_eq!(count(Starter::new(&sources, &["2a"]).unwrap().files()), 0);
    sources.remove_secret_solutions(&sources.course().unwrap());
    assert_eq!(count(&sources.files), 0);
    assert!(Starter::new(&sources, &["2a"]).is_ok());
}

/// The reference solutions, followed by the partial solutions that the sharded store builds on.
const SOLUTIONS: [&str; 6] =
    ["raft/src", "kvraft/src", "kvraft/single/src", "kvraft/shards/src", "kvraft/replica/src", "kvraft/versioned/src"];

#[test]
fn no_passage_of_the_solution_is_given_away() {
    assert_withholds("", &SOLUTIONS, 1500);
}

#[test]
#[ignore = "takes several seconds"]
fn starters_with_other_parts_give_away_no_passage_of_their_solutions() {
    assert_withholds("3a", &SOLUTIONS[1..], 300);
    assert_withholds(ALL_PARTS, &SOLUTIONS[..4], 1500);
}

/// Asserts that the starter for `parts` contains no passage from the folders in `secret`. Those folders must contain
/// at least `least` passages, so that the check cannot pass vacuously.
fn assert_withholds(parts: &str, secret: &[&str], least: usize) {
    let sources = sources();
    let starter = starter(parts);
    let is_secret = |path: &Path| secret.iter().any(|folder| path.starts_with(folder));
    let solution = sources.files.iter().filter(|(path, _)| is_secret(path));
    // Ignore the provided files, which are identical in a skeleton and in the solution.
    let is_in_skeleton = |bytes: &Vec<u8>| {
        sources.files.iter().any(|(path, given)| given == bytes && path.iter().any(|name| name == "skeleton"))
    };
    let solution = solution.filter(|(_, bytes)| !is_in_skeleton(bytes));
    let mut solution: BTreeSet<String> = solution.flat_map(|(_, bytes)| passages(bytes)).collect();
    solution.retain(|passage| !EXCEPTIONS.iter().any(|words| passage.contains(words)));
    assert!(solution.len() >= least, "{} passages are hardly a solution", solution.len());
    // A skeleton may share declarations with the solution, but no statements.
    let mut given = Vec::new();
    for (path, bytes) in starter.files() {
        let is_given_away =
            |passage: &String| solution.contains(passage) && (!is_secret(path) || passage.contains(';'));
        given.extend(
            passages(bytes).into_iter().filter(is_given_away).map(|found| format!("{}: {found}", path.display())),
        );
    }
    assert!(given.is_empty(), "the starter has passages of the solution:\n{}", given.join("\n"));
}

#[test]
fn raft_is_given_to_whoever_begins_after_it() {
    let (raft, service) = (starter("2B,2a"), starter("3a"));
    let election = text(&service, "raft/src/election.rs");
    assert!(election.contains("fn begin_election") && !election.contains("not implemented yet"));
    assert!(text(&service, "kvraft/src/clerk.rs").contains("3A: not implemented yet: kvraft/docs/3a.md"));
    let election = text(&raft, "raft/src/election.rs");
    assert!(!election.contains("fn begin_election") && election.contains("2A: not implemented yet: raft/docs/2a.md"));
    for (starter, here, not_here) in [(&service, "basic_3a", "speed_3b"), (&raft, "basic_agree_2b", "persist1_2c")] {
        let labs = text(starter, "tests/labs/tests/labs.rs");
        assert!(labs.contains(&format!("{{ {here},")) && !labs.contains(&format!("{{ {not_here},")));
    }
    assert!(text(&raft, "Cargo.toml").contains(r#"parts = ["2a", "2b"]"#));
    assert_eq!(text(&raft, "tests/src/parts.rs").matches("name: ").count(), 2);
}

/// A student workspace with only some lab parts has pages and tests for only those parts.
#[test]
fn a_starter_of_some_parts_is_about_them() {
    let [all, first, service] = ["", "2a,2b", "3a,3b"].map(starter);
    let [whole, cut] = [&all, &first].map(|starter| text(starter, "raft/README.md"));
    assert!(whole.contains("| [2C](docs/2c.md) |") && all.files().contains_key(Path::new("raft/docs/2c.md")));
    assert!(cut.contains("| [2B](docs/2b.md) |") && !cut.contains("docs/2c.md"), "{cut}");
    assert!(!first.files().contains_key(Path::new("raft/docs/2c.md")));
    assert!(text(&first, "README.md").contains("You only need to edit `raft/src`."));
    assert!(text(&first, "kvraft/README.md").contains("not part of your course"));
    let has_tests = |starter: &Starter| starter.files().keys().any(|path| path.starts_with("kvraft/tests"));
    assert!(has_tests(&all) && has_tests(&service) && !has_tests(&first));

    let given = text(&service, "raft/README.md");
    assert!(given.contains("with parts 2A to 2E solved") && !given.contains("2A]"), "{given}");
    assert!(text(&service, "README.md").contains("Start with [kvraft/README.md](kvraft/README.md)."));
}

#[test]
fn the_warm_up_is_there_only_with_one_of_its_parts() {
    let has_warm_up = |starter: &Starter| {
        let files = ["Cargo.toml", "Cargo.lock", "tests/Cargo.toml", "README.md"].map(|file| text(starter, file));
        let words = ["kvraft/single", "\"single\"", "\"single\"", "kvraft/single"];
        let has_files = starter.files().keys().any(|path| path.starts_with("kvraft/single"));
        let is_named = Vec::from_iter(files.iter().zip(words).map(|(file, word)| file.contains(word)));
        assert_eq!(is_named, [has_files; 4]);
        has_files
    };
    let [all, first, raft] = ["", "1a", "2a,2b,2c,2d,2e,3a,3b"].map(starter);
    assert_eq!([&all, &first, &raft].map(has_warm_up), [true, true, false]);
    assert!(text(&all, "README.md").contains("skip parts 1A and 1B and go straight to [2A](raft/docs/2a.md)"));
    assert!(text(&first, "kvraft/single/src/clerk.rs").contains("1A: not implemented yet"));
    assert!(!first.files().contains_key(Path::new("kvraft/single/docs/1b.md")));
    assert!(text(&first, "README.md").contains("| [raft](raft/README.md) | Not part of your course"));

    // A course file that does not mention the warm-up lab distributes neither its skeleton nor its solution.
    let mut sources = sources();
    sources.files.insert(COURSE_FILE.into(), b"[points]\nwarning_percent = 1".into());
    let parts = Vec::from_iter(sources.course().unwrap().parts.into_iter().map(|part| part.name));
    assert!(!has_warm_up(&Starter::new(&sources, &parts).unwrap()));
}

/// The folders that a starter contains only if it includes lab 4, the sharded store.
pub(crate) const OF_LAB_4: [&str; 4] =
    ["kvraft/shards", "kvraft/replica", "kvraft/versioned", "tests/suites/shards/checks"];

/// Returns the folders in [`OF_LAB_4`] that contain at least one of `files`.
pub(crate) fn of_lab_4(files: &Files) -> Vec<&'static str> {
    OF_LAB_4.into_iter().filter(|folder| files.keys().any(|path| path.starts_with(folder))).collect()
}

#[test]
#[ignore = "takes several seconds"]
fn the_sharded_store_and_partial_solutions_are_there_only_on_request() {
    let manifests = ["Cargo.toml", "Cargo.lock", "tests/Cargo.toml", "kvraft/Cargo.toml", "README.md"];
    for usual in ["", "1a", "3a,3b"].map(starter) {
        assert_eq!(of_lab_4(usual.files()), [""; 0]);
        // The code of `tests` refers to this feature, so it remains declared.
        let named = manifests.map(|file| text(&usual, file)).concat().replace("\nshard-tests = []\n", "\n");
        for word in ["replica", "versioned", "shard-", "kvraft/shards"] {
            assert!(!named.contains(word), "{word} is named");
        }
    }
    let [given, own, all] = ["4a,4b,4c", "2a,2b,2c,2d,4a", ALL_PARTS].map(starter);
    for starter in [&given, &own, &all] {
        assert_eq!(of_lab_4(starter.files()), OF_LAB_4);
        assert!(text(starter, "kvraft/shards/src/clerk.rs").contains("4A: not implemented yet"));
        assert!(text(starter, "kvraft/src/clerk.rs").contains("3A: not implemented yet"));
        assert_eq!(text(starter, "raft/src/election.rs").contains("fn begin_election"), std::ptr::eq(starter, &given));
    }
    // The student's service and warm-up crates must not depend on the partial solutions.
    let depends = |package: &str, name: &str| text(&all, &format!("{package}/Cargo.toml")).contains(name);
    assert!(depends("kvraft/shards", "replica") && depends("kvraft/shards", "versioned."));
    assert!(!depends("kvraft", "replica") && !depends("kvraft/single", "versioned."));
    assert!(!own.files().contains_key(Path::new("kvraft/shards/docs/4b.md")));
    let readme = text(&given, "README.md");
    assert!(readme.contains("will build a sharded ") && readme.contains("`raft` crate is provided"), "{readme}");
    assert!(
        readme.contains("| [kvraft/shards](kvraft/shards/README.md) | **Your code** for parts 4A to 4C. |"),
        "{readme}"
    );

    // A course file that does not mention the partial solutions does not distribute them.
    let mut sources = sources();
    sources.files.insert(COURSE_FILE.into(), b"[points]\nwarning_percent = 1".into());
    let usual = Starter::new(&sources, &sources.default_part_names().unwrap()).unwrap();
    assert_eq!(of_lab_4(usual.files()), [""; 0]);
}

#[test]
fn a_solved_crate_comes_with_the_partial_solutions_that_it_uses() {
    let mut sources = sources();
    let course = String::from_utf8_lossy(&sources.files[Path::new(COURSE_FILE)]).into_owned();
    let course = course.replace(r#"given_solved = ["raft"]"#, r#"given_solved = ["kvraft/single"]"#);
    let course = course + "[[part]]\nname = '2a'\nneeds = ['1b']";
    sources.files.insert(COURSE_FILE.into(), course.into_bytes());
    let starter = Starter::new(&sources, &["2a"]).unwrap();
    assert_eq!(of_lab_4(starter.files()), ["kvraft/versioned"]);
    assert!(text(&starter, "kvraft/single/Cargo.toml").contains("versioned.workspace"));
}

#[test]
fn a_starter_that_shows_the_solution_of_one_of_its_parts_comes_with_a_warning() {
    assert_warning("3a,4a", Some("parts of the solution to 3A (in kvraft/replica),"));
}

#[test]
#[ignore = "takes several seconds"]
fn other_starters_come_with_a_warning_only_if_they_show_a_solution() {
    assert_warning("4a,4b,4c", None);
    assert_warning("rsm,4a", Some("parts of the solution to RSM (in kvraft/replica),"));
    assert_warning("mr,1a,1b,2a,2b,2c,2d,rsm,vkv", None);
}

#[test]
fn a_new_starter_names_the_solutions_that_it_includes() {
    let created = |parts: &str| succeeds(Workspace::empty().command().args(["--parts", parts]));
    let of_lab_3 = created("3a,3b");
    assert!(of_lab_3.contains("Anyone who has this starter can read the solution to raft."), "{of_lab_3}");
    let of_lab_2 = created("2a");
    assert!(!of_lab_2.contains("can read"), "{of_lab_2}");
}

#[track_caller]
fn assert_warning(parts: &str, warning: Option<&str>) {
    let workspace = Workspace::empty();
    let output = workspace.command().args(["--parts", parts]).output().expect("it starts");
    let told = stderr(&output);
    assert!(output.status.success() && told.contains(warning.unwrap_or_default()), "{told}");
    assert_eq!(told.contains("solution"), warning.is_some(), "{told}");
    succeeds(Command::new(env!("CARGO")).args(["tree", "--locked", "--offline"]).current_dir(&workspace.0));
}

#[test]
fn marks_are_rejected_with_their_line() {
    for (file, mark) in [("raft/src/log.rs", "    // BEGIN 2B"), ("kvraft/README.md", "<!-- BEGIN 3A -->")] {
        let mut sources = sources();
        let text = sources.files.get_mut(Path::new(file)).expect("it is there");
        text.splice(0..0, format!("first\n{mark}\n").into_bytes());
        let error = Starter::new(&sources, &["2a"]).expect_err("it has a mark");
        let begin = format!("{file}, line 2: `{}`", mark.trim());
        assert!(error.starts_with(&begin) && error.contains("`skeleton` folder"), "{error}");
    }
}

#[test]
fn a_part_comes_with_the_parts_that_it_needs() {
    let sources = sources();
    for (parts, lack) in [
        (&["2b"][..], "part 2b needs part 2a"),
        (&["2a", "2c"], "part 2c needs part 2b"),
        (&["2a", "3a"], "part 3a needs parts 2b, 2c and 2d; include those parts too"),
        (&["3b"], "part 3b needs part 3a"),
        (&[], "name at least one part"),
    ] {
        let error = Starter::new(&sources, parts).err().unwrap_or_else(|| panic!("{parts:?} were taken"));
        assert!(error.contains(lack), "{error}");
    }
}

#[test]
fn the_course_says_which_solutions_leave_the_repository() {
    let mut sources = sources();
    let has = |sources: &Sources, folder: &str| sources.files.keys().any(|path| path.starts_with(folder));
    sources.remove_secret_solutions(&sources.course().unwrap());
    assert!(has(&sources, "raft/src") && !has(&sources, "kvraft/src") && !has(&sources, "kvraft/single/src"));

    let secret = b"[starter]\ncopied = []\nleft_out = []\ngiven_solved = []";
    sources.files.insert(COURSE_FILE.into(), secret.into());
    sources.remove_secret_solutions(&sources.course().unwrap());
    assert!(!has(&sources, "raft/src") && Starter::new(&sources, &["2a"]).is_ok());
    assert!(Starter::new(&sources, &["3a"]).expect_err("it needs Raft").contains("`given_solved`"));
}

#[test]
fn a_misspelled_name_of_what_is_left_out_is_rejected() {
    let folder = TempDir::new().expect("there is room");
    let course = b"[starter]\ncopied = []\nleft_out = [\"tests/bgus\"]\ngiven_solved = []";
    let files = [(COURSE_FILE.into(), course.into()), ("raft/skeleton/Cargo.toml".into(), Vec::new())];
    starter::write_over(&files.into(), folder.path()).expect("there is room");
    assert!(Sources::read(folder.path()).expect_err("it is refused").contains("`left_out` names tests/bgus"));
}

/// A temporary folder for a student's workspace.
pub(crate) struct Workspace(pub(crate) TempDir);

impl Workspace {
    pub(crate) fn empty() -> Self {
        Self(TempDir::new().expect("there is room"))
    }

    /// Returns a `lab starter` command that writes into this folder.
    pub(crate) fn command(&self) -> Command {
        let mut command = lab_starter(root());
        command.arg(self.0.path());
        command
    }

    pub(crate) fn has(&self, file: &str) -> bool {
        self.0.path().join(file).exists()
    }

    pub(crate) fn git(&self, arguments: &[&str]) -> String {
        let mut git = Command::new("git");
        git.env_remove("GIT_DIR").env_remove("GIT_WORK_TREE").env_remove("GIT_INDEX_FILE").current_dir(&self.0);
        succeeds(git.args(["-c", "user.name=a", "-c", "user.email=a@b", "-c", "core.compression=0"]).args(arguments))
    }
}

fn lab_starter(workspace: &Path) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_course"));
    command.arg("starter").current_dir(workspace);
    // Compressing the first commit would take a third of the command's time.
    command.envs([("GIT_CONFIG_COUNT", "1"), ("GIT_CONFIG_KEY_0", "core.compression"), ("GIT_CONFIG_VALUE_0", "0")]);
    command
}

/// Runs `command`, asserts that it succeeds, and returns its standard output.
#[track_caller]
pub(crate) fn succeeds(command: &mut Command) -> String {
    let output = command.output().expect("the command starts");
    assert!(output.status.success(), "{command:?}: {}", stderr(&output));
    stdout(&output)
}

/// Runs `command`, and asserts that it exits with code 2 and prints `message` to standard error.
#[track_caller]
pub(crate) fn rejects(command: &mut Command, message: &str) {
    let output = command.output().expect("the command starts");
    assert!(output.status.code() == Some(2) && stderr(&output).contains(message), "{command:?}: {output:?}");
}

#[test]
fn a_starter_is_a_repository_of_its_own() {
    let (workspace, scratch) = (Workspace::empty(), Workspace::empty());
    let [other_repository, ignored, copy] = ["repository", "ignored", "copy"].map(|name| scratch.0.path().join(name));
    // Imitate a git hook of another repository, with global ignore rules that match files that students need.
    fs::write(&ignored, "Cargo.lock\n.vscode/\n").expect("it can be written");
    let mut command = workspace.command();
    command.env("GIT_DIR", &other_repository).env_remove("GIT_INDEX_FILE").env("GIT_CONFIG_COUNT", "1");
    succeeds(command.env("GIT_CONFIG_KEY_0", "core.excludesFile").env("GIT_CONFIG_VALUE_0", &ignored));
    assert!(!other_repository.exists(), "the starter was committed there");
    for file in ["README.md", "raft/README.md", "kvraft/README.md", COURSE_FILE, ".cargo/config.toml", "LICENSE"] {
        assert!(workspace.has(file), "{file}");
    }
    for solution in
        ["raft/src/log.rs", "tests/suites/raft/bugs", "tests/suites/kv/habits", "tests/suites/raft/solutions", "labs"]
    {
        assert!(!workspace.has(solution), "{solution} is handed out");
    }
    assert_eq!(workspace.git(&["log", "--format=%s"]), "the starter\n");
    assert!(workspace.git(&["ls-files"]).contains("\nCargo.lock\n"));
    // `--locked` fails if Cargo.lock lists an unused package, such as an optional dependency of only an omitted crate.
    succeeds(Command::new(env!("CARGO")).args(["tree", "--locked", "--offline"]).current_dir(&workspace.0));

    rejects(&mut workspace.command(), "is not empty; choose a new folder");
    assert_eq!(workspace.git(&["status", "--short"]), "");
    rejects(lab_starter(workspace.0.path()).arg(&copy), "this workspace may be a starter itself");
    assert!(!copy.exists());
}

#[test]
fn a_folder_that_finder_has_opened_counts_as_empty() {
    let workspace = Workspace::empty();
    fs::write(workspace.0.path().join(".DS_Store"), "settings").expect("it can be written");
    succeeds(&mut workspace.command());
    assert!(workspace.has(".DS_Store") && !workspace.git(&["ls-files"]).contains(".DS_Store"));
    assert_eq!(workspace.git(&["status", "--short"]), "");
}

#[test]
fn a_folder_inside_the_repository_is_rejected() {
    rejects(lab_starter(root()).arg("target/inside"), "choose a folder outside it");
    assert!(!root().join("target/inside").exists());
}

#[test]
#[ignore = "takes several seconds"]
fn a_wrong_folder_is_rejected() {
    let name = root().file_name().and_then(|name| name.to_str()).expect("it has a name");
    let file = NamedTempFile::new().expect("there is room");
    for (arguments, message) in [
        (&[][..] as &[&str], "<DIR>"),
        (&[&format!("../{name}/target/inside")], "choose a folder outside it"),
        (&[&file.path().to_string_lossy()], "Not a directory"),
        (&["/proc/nothing/here"], "/proc/nothing"),
        (&["x", "--parts", "2f"], "are 1a, 1b, 2a, 2b, "),
        (&["x", "--parts", "2b"], "include that part too"),
        (&["x", "--add", "4a"], "--update"),
    ] {
        rejects(lab_starter(root()).args(arguments), message);
    }
    assert!(!root().join("target/inside").exists() && !root().join("x").exists());
    // A relative path may lead out of the workspace.
    let beside = TempDir::new_in(root().join("..")).expect("there is room");
    succeeds(lab_starter(root()).arg(Path::new("..").join(beside.path().file_name().expect("it has a name"))));
    assert!(beside.path().join("raft/README.md").exists());
}

#[cfg(unix)]
#[test]
fn the_recommended_watch_command_is_the_installed_one() {
    assert_watch_command(true, true, "&& lab watch\n");
}

#[cfg(unix)]
#[test]
#[ignore = "takes several seconds"]
fn the_recommended_watch_command_works_without_an_installed_one() {
    assert_watch_command(true, false, "/lab watch\n");
    assert_watch_command(false, true, "&& cargo lab watch\n");
}

/// Creates a starter with either an installed `lab` or the repository's build, and checks that it prints `advice`.
#[cfg(unix)]
fn assert_watch_command(runs_installed: bool, is_on_path: bool, advice: &str) {
    let built = Path::new(env!("CARGO_BIN_EXE_course"));
    let folder = TempDir::new_in(env!("CARGO_TARGET_TMPDIR")).expect("there is room");
    let installed = folder.path().join("lab");
    fs::hard_link(built, &installed).expect("both are in the target folder");

    let workspace = Workspace::empty();
    let mut command = Command::new(if runs_installed { &installed } else { built });
    command.args(["starter", "--parts", "2a"]).arg(workspace.0.path()).current_dir(root());
    if is_on_path {
        command.env("PATH", format!("{}:{}", folder.path().display(), std::env::var("PATH").expect("it is set")));
    }
    let output = succeeds(&mut command).replace('\'', "");
    assert!(output.contains(advice) && output.contains("The first build takes a few minutes"), "{output}");
}

/// Writes a starter without creating a Git repository.
fn written(parts: &str) -> TempDir {
    let folder = TempDir::new().expect("there is room");
    starter::write_over(starter(parts).files(), folder.path()).expect("there is room");
    folder
}

#[test]
fn the_first_task_is_known_without_a_build() {
    let page = |folder: &Path, chosen| {
        let task = FirstTask::find(folder, chosen)?;
        assert!(task.text.starts_with("1. "), "{task:?}");
        Some(task.place.strip_prefix("Task 1 in ")?.split(':').next()?.to_owned())
    };
    let usual = written("");
    let usual = usual.path();
    assert_eq!(page(usual, None).as_deref(), Some("kvraft/single/docs/1a.md"));
    assert!(
        FirstTask::find(usual, None)
            .unwrap()
            .introduction
            .ends_with("add `2a` to this command, or start with raft/docs/2a.md.")
    );
    for chosen in ["2A", "3a"] {
        assert_eq!(page(usual, Some(chosen)).as_deref(), Some("raft/docs/2a.md"), "{chosen}");
    }
    assert_eq!(page(usual, Some("4a")), None);
    assert_eq!(page(written("3a,3b").path(), None).as_deref(), Some("kvraft/docs/3a.md"));

    // This student has skipped the warm-up and written 2A.
    for file in ["raft/src/election.rs", "raft/src/replication.rs"] {
        fs::write(usual.join(file), "").expect("it can be written");
    }
    assert_eq!(page(usual, None), None);
    assert_eq!(page(root(), None), None);
}

#[test]
fn the_installed_lab_says_where_a_command_can_be_run() {
    let starter = written("2a");
    let starter = Some(starter.path());
    for (verb, workspace, advice) in [
        ("new", None, "run it in a clone"),
        ("bugs", starter, "run it in a clone"),
        ("watch", None, "lab starter my-raft"),
        ("wacth", None, "lab --help"),
    ] {
        let error = missing_command::workspace_for(verb, workspace).expect_err(verb);
        assert!(error.contains(advice), "{error}");
    }
    for (verb, workspace) in [("new", Some(root())), ("watch", starter), ("later", starter)] {
        assert_eq!(missing_command::workspace_for(verb, workspace).ok(), workspace, "{verb}");
    }
    assert!(missing_command::not_forwarded("list").ends_with("run: cargo lab list"));
    assert!(missing_command::not_forwarded("wacth").starts_with("unknown command"));
}
