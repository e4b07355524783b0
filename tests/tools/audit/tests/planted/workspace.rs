//! Builds the solutions with all planted bugs, and runs `lab` with some of those bugs switched on.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use course::catalog::{self, Assertions, BugSet, Edit, ScratchCopy, switch};
use parking_lot::{Mutex, MutexGuard, RwLock, RwLockReadGuard, RwLockUpgradableReadGuard};

use crate::root;

/// The catalog's bugs that the tests use. Each number is also the name of a switch.
const CATALOG_BUGS: &str =
    "02 07 11 12 14 45 57 61 67 129 139 143 144 mr01 px05 px07 px08 px13 alt03 alt08 alt11 alt19";

/// The edits of each bug, by the name of its switch.
static BUGS: LazyLock<BTreeMap<String, Vec<Edit>>> = LazyLock::new(|| {
    let catalog = [catalog::load(root()).unwrap(), catalog::load_alternative(root()).unwrap()].concat();
    let mut bugs = BTreeMap::new();
    for number in CATALOG_BUGS.split(' ') {
        let bug = catalog.iter().find(|bug| bug.matches(number)).unwrap();
        bugs.insert(number.to_owned(), bug.edits.clone());
    }
    let flaws = Edit::parse(include_str!("../../../../suites/raft/bugs/falling-indexes.edit"), 1).unwrap();
    bugs.insert(
        "falling-indexes".to_owned(),
        flaws.into_iter().filter(|edit| edit.file.contains("/handout/")).collect(),
    );
    for file in fs::read_dir(own_folder().join("bugs")).unwrap() {
        let path = file.unwrap().path();
        let edits = Edit::parse(&fs::read_to_string(&path).unwrap(), 1);
        let name = path.file_stem().unwrap().to_str().unwrap();
        bugs.insert(name.to_owned(), edits.unwrap_or_else(|error| panic!("{name}: {error}")));
    }
    bugs
});

pub(crate) fn own_folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/planted")
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Solutions {
    Reference,
    Alternative,
}

impl Solutions {
    fn edited_by(edits: &[Edit]) -> Self {
        if edits[0].file.contains("/solutions/") { Self::Alternative } else { Self::Reference }
    }

    fn program(self) -> PathBuf {
        Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("lab-{self:?}"))
    }

    /// Plants every bug that belongs to these solutions.
    fn with_bugs(self) -> BugSet {
        let mut common_edits = Assertions::Removed.edits(root()).unwrap();
        common_edits.extend(Edit::parse(include_str!("additions.edit"), 1).unwrap());
        let mut files = catalog::workspace_files(root()).unwrap();
        files.insert("raft/src/guards.rs".into(), include_bytes!("../debugged/guards.rs").to_vec());

        let mut set = BugSet::new(files, common_edits).unwrap();
        for (name, edits) in BUGS.iter().filter(|(_, edits)| Self::edited_by(edits) == self) {
            set.add(name, edits).unwrap_or_else(|error| panic!("{name}: {error}"));
        }
        set
    }
}

/// The scratch copy, and the set of solutions that is currently built in it.
struct Build {
    copy: ScratchCopy,
    solutions: Option<Solutions>,
}

static BUILD: LazyLock<RwLock<Build>> =
    LazyLock::new(|| RwLock::new(Build { copy: ScratchCopy::open(root()).unwrap(), solutions: None }));

/// Lends the scratch copy to a test that builds its own program.
pub(crate) fn with_scratch_copy<T>(test: impl FnOnce(&ScratchCopy) -> T) -> T {
    let mut build = BUILD.write();
    build.solutions = None;
    test(&build.copy)
}

impl Build {
    /// Builds `solutions` in the scratch copy if necessary. The returned guard keeps other tests from replacing them.
    fn of(solutions: Solutions) -> RwLockReadGuard<'static, Self> {
        let mut build = BUILD.upgradable_read();
        if build.solutions != Some(solutions) {
            build.with_upgraded(|build| {
                build.solutions = None;
                let built = solutions.with_bugs().build(&build.copy).unwrap_or_else(|error| panic!("{error}"));
                // Keep a copy of the binary, because `lab debug` overwrites the original with an unoptimized build.
                // Remove the previous copy first, because it may still be running.
                _ = fs::remove_file(solutions.program());
                fs::copy(built, solutions.program()).unwrap();
                build.solutions = Some(solutions);
            });
        }
        RwLockUpgradableReadGuard::downgrade(build)
    }
}

/// The scratch copy, with some bugs switched on.
pub(crate) struct Workspace {
    build: RwLockReadGuard<'static, Build>,
    switches: String,
    /// Serializes the tests that use a debugger, because they share the latest-failure file and the session files.
    debugging_turn: OnceCell<MutexGuard<'static, ()>>,
}

impl Workspace {
    /// Waits for the build that contains the `switches`, which are separated by commas, and turns them on.
    pub(crate) fn with(switches: &str) -> Self {
        let needed = Vec::from_iter(switches.split(',').map(|name| Solutions::edited_by(&BUGS[name])));
        assert!(needed.iter().all(|solutions| *solutions == needed[0]), "{switches} are in different builds");
        Self { build: Build::of(needed[0]), switches: switches.to_owned(), debugging_turn: OnceCell::new() }
    }

    pub(crate) fn program(&self) -> PathBuf {
        self.build.solutions.unwrap().program()
    }

    pub(crate) fn folder(&self) -> PathBuf {
        self.build.copy.root()
    }

    pub(crate) fn command(&self) -> Command {
        let mut lab = Command::new(self.program());
        lab.current_dir(self.folder()).env(switch::VARIABLE, &self.switches);
        lab.env_remove("CARGO_MANIFEST_DIR").env_remove("RUST_BACKTRACE").env_remove("CARGO_TARGET_DIR");
        lab
    }

    /// Runs `lab` while holding the debugging lock, and returns its standard output followed by its standard error.
    pub(crate) fn lab<'a>(&self, arguments: impl IntoIterator<Item = &'a str>) -> String {
        static TURN: Mutex<()> = Mutex::new(());
        self.debugging_turn.get_or_init(|| TURN.lock());
        // `lab debug` rebuilds the scratch copy. This target folder lets it reuse the compiled framework.
        output_of(self.command().env("CARGO_TARGET_DIR", root().join("target/bank/target")).args(arguments))
    }

    /// Returns the report of a failing run. `lab debug` then opens that run by default.
    pub(crate) fn report(&self, run: &str) -> String {
        self.lab(["run"].into_iter().chain(run.split(' ')))
    }

    pub(crate) fn debug(&self, debugger: &str, run: &[&str], commands: &[&str]) -> String {
        let arguments = [&["debug"], run, &["--debugger", debugger, "--"]].concat();
        self.lab(arguments.into_iter().chain(batch_arguments(debugger, commands)))
    }
}

/// Returns the arguments that make a debugger execute `commands` and exit.
pub(crate) fn batch_arguments<'a>(debugger: &str, commands: &[&'a str]) -> Vec<&'a str> {
    let flag = if debugger == "gdb" { "-ex" } else { "-o" };
    ["--batch"].into_iter().chain(commands.iter().flat_map(|command| [flag, command])).collect()
}

pub(crate) fn output_of(command: &mut Command) -> String {
    let output = command.output().unwrap();
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    println!("{text}");
    text
}

#[test]
fn every_bug_applies_and_can_share_a_build() {
    Solutions::Reference.with_bugs();
    Solutions::Alternative.with_bugs();
}

#[test]
fn every_saved_run_has_a_snapshot_and_every_snapshot_has_a_bug() {
    let names_in = |folder| {
        let paths = fs::read_dir(own_folder().join(folder)).unwrap().map(|file| file.unwrap().path());
        Vec::from_iter(paths.map(|path| path.file_stem().unwrap().display().to_string()))
    };
    let snapshots = names_in("snapshots");
    for run in names_in("runs") {
        assert!(snapshots.contains(&run), "no test uses runs/{run}.run");
    }
    for snapshot in snapshots {
        let (bug, _) = snapshot.split_once('.').unwrap();
        assert!(BUGS.contains_key(bug), "no test uses snapshots/{snapshot}.txt");
    }
}
