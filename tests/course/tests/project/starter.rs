//! `cargo lab starter`: what a student is given, and what not.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use course::starter::{Course, Files, Starter};
use tests::suites::{PART_2A, PART_2B, PART_2C, PART_3A, PART_3B, PARTS, Part};

use super::command::stderr;
use super::root;

fn course() -> Course {
    Course::read(root()).unwrap_or_else(|error| panic!("{error}"))
}

fn names(parts: &[Part]) -> Vec<&'static str> {
    parts.iter().map(|part| part.name).collect()
}

fn starter(parts: &[Part]) -> Starter {
    Starter::new(&course(), &names(parts)).unwrap_or_else(|error| panic!("{error}"))
}

/// The files of the solution that a starter does not have as they are.
fn solution(starter: &Starter) -> Files {
    let mut files = course().files;
    files.retain(|path, bytes| {
        let is_solution = ["raft/src", "kvraft/src"].iter().any(|folder| path.starts_with(folder));
        is_solution && starter.files().get(path) != Some(bytes)
    });
    files
}

/// Lines of the solution that anybody would write, or that are in what is given.
const EXCEPTIONS: &[&str] = &[
    "**The failure that you will probably meet first**",
    "//! # The order to read it in",
    "//! # What is left out",
    "/// A key's value; empty if it was never written.",
    "/// Gives a key a value.",
    "/// How many there are.",
    "/// The most entries in one AppendEntries.",
    "A: Serialize + 'static,",
    "EntryId { term, index }",
    "R: DeserializeOwned + 'static,",
    "RequestVoteReply { term, granted: true }",
    "SessionExpired,",
    "const SNAPSHOT_FILE: &str = \"snapshot\";",
    "early: BTreeMap::new(),",
    "election_deadline: None,",
    "f.write_str(match self {",
    "fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {",
    "for step in steps {",
    "for voter in voters {",
    "if new.is_empty() {",
    "last_applied: 0,",
    "let (tx, rx) = channel::unbounded();",
    "let before = Instant::now();",
    "let configuration = self.configuration();",
    "let mut bytes = Vec::new();",
    "let mut entries = Vec::new();",
    "let mut state = self.state.lock();",
    "let now = Instant::now();",
    "let outcome = simulate(Config::seed(1), || {",
    "max_raft_state: Option<usize>,",
    "nodes[0].restart();",
    "outcome.result.unwrap()",
    "outcome.result.unwrap();",
    "pub fn count(&self) -> usize {",
    "pub fn raft(&self) -> &Arc<Raft> {",
    "pub number: u64,",
    "pub(crate) current_term: Term,",
    "pub(crate) last_applied: Index,",
    "pub(crate) limits: Limits,",
    "pub(crate) to: ServerId,",
    "pub(crate) voted_for: Option<ServerId>,",
    "pub(super) fn is_due(&self) -> bool {",
    "pub(super) mode: Mode,",
    "term: self.current_term,",
    "ApplyMsg::Snapshot { index, data, .. } => {",
    "const MS: Duration = Duration::from_millis(1);",
    "environment::set(limits);",
    "fn eq(&self, other: &Self) -> bool {",
    "fn len(&self) -> usize {",
    "let mut limits = Limits::default();",
    "let outcome = labsim::simulate(labsim::Config::seed(1), || {",
    "match message {",
    "mod membership;",
    "pub(crate) enum Request {",
    "pub(crate) fn configuration(&self) -> &Configuration {",
    "pub(crate) index: Index,",
    "pub(crate) struct Log {",
    "pub(crate) term: u64,",
    "self.disk.sync();",
    "let result = body(&mut state);",
    "self.with_state(|state| {",
    "struct Server {",
    "let mut log = Log::default();",
    "pub(crate) term: Term,",
    "pub(crate) log: Log,",
    "configuration: Option<Configuration>,",
    "from: ServerId,",
    "const SECOND: Duration = Duration::from_secs(1);",
    "deadline: Instant,",
    "deadline: Option<Instant>,",
    "is_stopped: false,",
    "limits: Limits,",
    "match command {",
    "method: &'static str,",
    "mod extensions;",
    "pub key: String,",
    "pub(crate) struct Tuning {",
    "pub(super) bytes: usize,",
    "pub(super) number: u64,",
    "pub(super) struct Budget {",
    "result => return result,",
    "struct Session {",
    "thread::sleep(SECOND);",
    "tuning: Tuning,",
    // The watchers know a log when they see one, and a majority.
    "id.index < self.base.index || self.term_at(id.index) == Some(id.term)",
    "let slot = index.checked_sub(self.base.index + 1)?;",
    "let mut values: Vec<T> = voters.keys().map(|id| value(ServerId(*id))).collect();",
    "values.sort_unstable();",
];

/// How many lines the skeletons share with the solution, all of them declarations.
const DECLARED_MAX: usize = 83;

/// A line that is long enough to be somebody's.
fn is_telling(line: &str) -> bool {
    const LETTERS: usize = 12;
    line.chars().filter(char::is_ascii_alphanumeric).count() >= LETTERS
        && !["use ", "#[", "pub use "].iter().any(|begin| line.starts_with(begin))
}

#[test]
fn no_line_of_the_solution_is_given_away() {
    for parts in [PARTS, &[PART_2A], &[PART_3A, PART_3B]] {
        let starter = starter(parts);
        let cut = solution(&starter);
        let is_skeleton = |path: &Path| cut.keys().any(|cut| cut.parent() == path.parent());
        let (skeleton, others): (Vec<_>, Vec<_>) = starter.files().iter().partition(|(path, _)| is_skeleton(path));
        let lines = |files: &[(&PathBuf, &Vec<u8>)]| -> BTreeSet<String> {
            let text = |(_, bytes): &(&PathBuf, &Vec<u8>)| String::from_utf8_lossy(bytes).into_owned();
            files
                .iter()
                .flat_map(|file| text(file).lines().map(|line| line.trim().to_owned()).collect::<Vec<_>>())
                .collect()
        };
        let solution = lines(&cut.iter().collect::<Vec<_>>());
        let solution: BTreeSet<&str> = solution.iter().map(String::as_str).filter(|line| is_telling(line)).collect();
        // Both declare the same functions and fields.
        let declared = lines(&skeleton);
        let (shared, solution): (BTreeSet<&str>, BTreeSet<&str>) =
            solution.into_iter().partition(|line| declared.contains(*line));
        assert!(
            shared.len() <= DECLARED_MAX,
            "a skeleton has {} lines of the solution:\n{}",
            shared.len(),
            Vec::from_iter(shared).join("\n")
        );
        let least = if parts.contains(&PART_2A) { 1500 } else { 300 };
        assert!(solution.len() >= least, "{} lines are hardly a solution", solution.len());

        let mut given = Vec::new();
        for (path, bytes) in others {
            let text = String::from_utf8_lossy(bytes);
            // A debugger puts the line's number first.
            let code = |line: &str| line.split_once('\t').map_or(line, |(_, code)| code).trim().to_owned();
            let lines = (1..).zip(text.lines()).map(|(number, line)| (number, code(line)));
            let lines =
                lines.filter(|(_, line)| solution.contains(line.as_str()) && !EXCEPTIONS.contains(&line.as_str()));
            given.extend(lines.map(|(number, line)| format!("{}:{number}: {line}", path.display())));
        }
        assert!(given.is_empty(), "{} lines of the solution are in the starter:\n{}", given.len(), given.join("\n"));
    }
}

#[test]
fn raft_is_given_to_whoever_begins_after_it() {
    let text = |starter: &Starter, path: &str| -> String {
        String::from_utf8_lossy(&starter.files()[Path::new(path)]).into_owned()
    };
    let service = starter(&[PART_3A]);
    let election = text(&service, "raft/src/election.rs");
    assert!(election.contains("fn begin_election") && !election.contains("not implemented yet"));
    assert!(text(&service, "kvraft/src/clerk.rs").contains("3A: not implemented yet: kvraft/docs/3a.md"));
    let raft = starter(&[PART_2A, PART_2B]);
    let election = text(&raft, "raft/src/election.rs");
    assert!(!election.contains("fn begin_election") && election.contains("2A: not implemented yet: raft/docs/2a.md"));
    for (starter, here, not_here) in [(&service, "basic_3a", "speed_3b"), (&raft, "basic_agree_2b", "persist1_2c")] {
        let labs = text(starter, "tests/labs/tests/labs.rs");
        assert!(labs.contains(&format!("fn {here}()")) && !labs.contains(&format!("fn {not_here}()")));
    }
    assert!(text(&raft, "tests/grading/src/suites/mod.rs").contains("PARTS: &[Part] = &[PART_2A, PART_2B];"));
}

/// Its pages speak of the parts that it has, and it has no tests of others.
#[test]
fn a_starter_of_some_parts_is_about_them() {
    let page = |starter: &Starter, path: &str| String::from_utf8_lossy(&starter.files()[Path::new(path)]).into_owned();
    let [all, first, service] = [PARTS, &[PART_2A, PART_2B], &[PART_3A, PART_3B]].map(starter);
    let [whole, cut] = [&all, &first].map(|starter| page(starter, "raft/README.md"));
    assert!(whole.contains("| [2C](docs/2c.md) |") && all.files().contains_key(Path::new("raft/docs/2c.md")));
    assert!(cut.contains("| [2B](docs/2b.md) |") && !cut.contains("docs/2c.md"), "{cut}");
    assert!(!first.files().contains_key(Path::new("raft/docs/2c.md")));
    assert!(page(&first, "README.md").contains("You write `raft/src`, and nothing else"));
    assert!(page(&first, "kvraft/README.md").contains("not in your course"));
    let has_tests = |starter: &Starter| starter.files().keys().any(|path| path.starts_with("kvraft/tests"));
    assert!(has_tests(&all) && has_tests(&service) && !has_tests(&first));

    let given = page(&service, "raft/README.md");
    assert!(given.contains("solved here") && !given.contains("2A]"), "{given}");
    assert!(page(&service, "README.md").contains("Begin with [kvraft/README.md](kvraft/README.md):"));
}

/// In earlier releases a solution had marks, and an instructor may have more of them.
#[test]
fn marks_are_refused_with_their_line() {
    for (file, mark) in [("raft/src/log.rs", "    // BEGIN 2B"), ("kvraft/README.md", "<!-- BEGIN 3A -->")] {
        let mut course = course();
        let text = course.files.get_mut(Path::new(file)).expect("it is there");
        text.splice(0..0, format!("first\n{mark}\n").into_bytes());
        let error = Starter::new(&course, &names(PARTS)).expect_err("it has a mark");
        let begin = format!("{file}, line 2: `{}`", mark.trim());
        assert!(error.starts_with(&begin) && error.contains("change the files there"), "{error}");
    }
}

/// The tests have their own copy of Raft's types, so that any other Raft can take the place of the solution.
#[test]
fn the_tests_know_the_types_that_are_handed_out() {
    for file in ["interface.rs", "message.rs", "view.rs"] {
        let read = |folder: &str| fs::read_to_string(root().join(folder).join(file)).expect("it is there");
        assert_eq!(read("tests/raft-interface/src"), read("raft/src"), "{file}: copy it from raft/src");
    }
}

#[test]
fn parts_follow_each_other() {
    for parts in [&[PART_2B][..], &[PART_2A, PART_2C], &[PART_2C, PART_3A], &[PART_3B], &[]] {
        let error = Starter::new(&course(), &names(parts)).err().unwrap_or_else(|| panic!("{parts:?} were taken"));
        assert!(error.contains("name"), "{error}");
    }
    assert_eq!(
        starter(&[PART_2B, PART_2A]).files().keys().collect::<Vec<_>>(),
        starter(&[PART_2A, PART_2B]).files().keys().collect::<Vec<_>>(),
        "in any order"
    );
}

/// A folder for a test's starter, which is not there yet.
fn folder(name: &str) -> PathBuf {
    let folder = std::env::temp_dir().join(format!("raftlab-starter-{name}-{}", std::process::id()));
    let _ = fs::remove_dir_all(&folder);
    folder
}

fn lab_in(workspace: &Path, arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_course"));
    command.args(arguments).current_dir(workspace).output().expect("the lab command starts")
}

#[test]
fn a_starter_is_a_repository_of_its_own() {
    let folder = folder("written");
    let shown = folder.to_str().expect("it has a name in UTF-8");
    // As in a hook of another repository, which must stay as it is.
    let elsewhere = self::folder("elsewhere");
    let mut command = Command::new(env!("CARGO_BIN_EXE_course"));
    command.args(["starter", shown]).current_dir(root()).env("GIT_DIR", &elsewhere).env_remove("GIT_INDEX_FILE");
    // And where git is told to ignore what students need.
    let ignored = self::folder("ignored");
    fs::write(&ignored, "Cargo.lock\n.vscode/\n").expect("it can be written");
    command
        .env("GIT_CONFIG_COUNT", "1")
        .env("GIT_CONFIG_KEY_0", "core.excludesFile")
        .env("GIT_CONFIG_VALUE_0", &ignored);
    let made = command.output().expect("the lab command starts");
    assert_eq!(made.status.code(), Some(0), "{}", stderr(&made));
    assert!(!elsewhere.exists(), "the starter was committed there");
    for file in [
        "README.md",
        "Cargo.lock",
        "raft/README.md",
        "kvraft/README.md",
        "tests/course.toml",
        ".cargo/config.toml",
        "LICENSE",
    ] {
        assert!(folder.join(file).is_file(), "{file}");
    }
    for solution in ["raft/src/log.rs", "tests/bugs", "tests/habits", "tests/rafts", "tests/services"] {
        assert!(!folder.join(solution).exists(), "{solution} is handed out");
    }
    let git = |arguments: &[&str]| {
        let mut git = Command::new("git");
        git.env_remove("GIT_DIR").env_remove("GIT_WORK_TREE").env_remove("GIT_INDEX_FILE");
        let said = git.arg("-C").arg(&folder).args(arguments).output().expect("git starts");
        String::from_utf8_lossy(&said.stdout).into_owned()
    };
    assert_eq!((git(&["log", "--format=%s"]).as_str(), git(&["status", "--short"]).as_str()), ("the starter\n", ""));
    assert!(git(&["ls-files"]).contains("\nCargo.lock\n"));
    fs::remove_file(&ignored).expect("it can go");

    // What is there is not touched.
    let again = lab_in(root(), &["starter", shown]);
    assert_eq!(again.status.code(), Some(2));
    assert!(stderr(&again).contains("is not empty; name a folder that does not exist yet"), "{}", stderr(&again));
    assert_eq!(git(&["status", "--short"]), "");

    // A starter has nothing to make a starter of.
    let other = format!("{shown}-other");
    let of_a_starter = lab_in(&folder, &["starter", &other]);
    assert_eq!(of_a_starter.status.code(), Some(2));
    assert!(stderr(&of_a_starter).contains("this workspace may be a starter itself"), "{}", stderr(&of_a_starter));
    assert!(!Path::new(&other).exists());
    fs::remove_dir_all(&folder).expect("it can go");
}

#[test]
fn a_wrong_folder_is_said() {
    let inside = root().join("target/inside");
    let taken = folder("file");
    fs::write(&taken, "").expect("it can be written");
    for (arguments, message) in [
        (vec!["starter"], "<DIR>"),
        (vec!["starter", inside.to_str().expect("a name")], "name a folder outside of it"),
        (vec!["starter", taken.to_str().expect("a name")], "Not a directory"),
        (vec!["starter", "/proc/nothing/here"], "/proc/nothing"),
        (vec!["starter", "x", "--parts", "2f"], "there are 2a, 2b, 2c, 2d, 2e, 3a, 3b"),
        (vec!["starter", "x", "--parts", "2b"], "2b is no row of parts"),
    ] {
        let refused = lab_in(root(), &arguments);
        assert_eq!(refused.status.code(), Some(2), "{arguments:?}");
        assert!(stderr(&refused).contains(message), "{arguments:?}: {}", stderr(&refused));
    }
    assert!(!inside.exists() && !root().join("x").exists());
    // A way out of the workspace, and one that comes back.
    let name = root().file_name().and_then(|name| name.to_str()).expect("a name");
    let back = format!("../{name}/target/inside");
    assert!(stderr(&lab_in(root(), &["starter", &back])).contains("name a folder outside of it"));
    let beside = root().parent().expect("it is not the root").join(format!("{name}-starter-{}", std::process::id()));
    let out = format!("../{}", beside.file_name().and_then(|name| name.to_str()).expect("a name"));
    let made = lab_in(root(), &["starter", &out]);
    assert!(made.status.success() && beside.join("raft/README.md").exists(), "{}", stderr(&made));
    fs::remove_dir_all(beside).expect("it can go");
    fs::remove_file(taken).expect("it can go");
}
