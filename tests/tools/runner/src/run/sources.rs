//! Checks that this executable was built from the source files in the current workspace.
//!
//! The executable tests whichever Raft implementation was compiled into it. If the executable was installed, or built
//! for another workspace that shares the target folder, that implementation may not be the user's, and an empty
//! skeleton could receive a full score. To prevent this, the build scripts in `tests/build` embed a list of the source
//! files and their digests. This module compares that list with the files in the current workspace. Files that are not
//! on the list are not checked.
//!
//! Cargo detects changes by modification time, and treats a file that is older than the last build as up to date
//! regardless of its contents. Files that were unpacked or copied with their original timestamps must therefore be
//! touched before cargo will rebuild them. Other changed files need only a normal rebuild.

mod digests;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use grading::student::{STUDENTS, digest_of};
use labsim::shared_sort;
use plumbing::build_output::profile_folder;

pub(crate) use self::digests::{build_id, digest_of_listed, digest_of_part, digest_of_program, has_unlisted_inputs};
pub use self::digests::{digest, version};
use super::submission;

/// The name of a list's entry for the compiler's inputs that are not files, such as environment variables.
const SETTINGS: &str = "$settings";

/// Returns the packages that were compiled into this program, with their source files, from the build script's list.
fn compiled_packages() -> &'static [Package<'static>] {
    static PACKAGES: LazyLock<Vec<Package>> = LazyLock::new(|| packages(compiled_list()));
    &PACKAGES
}

fn compiled_list() -> &'static str {
    STUDENTS.first().map_or("", |student| student.sources())
}

/// The source files of a package, as the build script listed them when this program was compiled.
struct Package<'a> {
    name: &'a str,
    /// The time at which the build script listed the files. Cargo regards older files as already compiled.
    at: SystemTime,
    /// The hash of each source file, and its path from the root of the workspace.
    files: Vec<(u64, &'a str)>,
    /// The hash of the package's other inputs, if it is a student's crate.
    settings: Option<u64>,
}

/// The shell for which a suggested command is written.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Shell {
    Unix,
    /// The PowerShell that comes with Windows has neither `touch` nor `&&`.
    Windows,
}

const SHELL: Shell = if cfg!(windows) { Shell::Windows } else { Shell::Unix };

/// How the source files on disk differ from those that this program was built from.
#[derive(PartialEq, Eq, Debug)]
pub struct Difference {
    /// The folder whose source files were compared with the compiled ones.
    root: PathBuf,
    /// True if `root` is a whole workspace, so that cargo can build there.
    is_workspace: bool,
    /// The paths of the source files that differ from the compiled ones, relative to `root`.
    files: Vec<String>,
    /// The changed crates that cargo would not rebuild, because their files are older than the last build.
    missed_crates: BTreeSet<String>,
    /// The latest modification time among the source files that differ from the compiled ones.
    saved: Option<SystemTime>,
}

impl Difference {
    /// True if the sources differ only because the user saved them while cargo was building. That is so if cargo has
    /// started this program, and every differing file was saved during its build.
    pub(crate) fn is_of_late(&self) -> bool {
        // On Windows only a canonical path is a prefix of another.
        let root = fs::canonicalize(&self.root).unwrap_or_else(|_| self.root.clone());
        let is_run_by_cargo = cargo_package().is_some_and(|package| package.starts_with(root));
        let linked = std::env::current_exe().and_then(fs::metadata).and_then(|program| program.modified());
        is_run_by_cargo
            && !self.is_missed_by_cargo()
            && linked.is_ok_and(|linked| self.saved.is_some_and(|saved| saved <= linked))
    }

    /// True if cargo would not rebuild some changed crate, because its files are older than the last build.
    pub(crate) fn is_missed_by_cargo(&self) -> bool {
        !self.missed_crates.is_empty()
    }

    /// Returns the number of source files that differ from the compiled ones.
    pub fn count(&self) -> usize {
        self.files.len()
    }

    pub(crate) fn paths(&self) -> Vec<PathBuf> {
        self.files.iter().map(|file| self.root.join(file)).collect()
    }

    /// Formats the changed source files for a message, as in `raft/src/lib.rs and 2 more files`.
    pub fn files(&self) -> String {
        match &self.files[..] {
            [first, others @ ..] if !others.is_empty() => format!("{first} and {} more files", others.len()),
            files => files.concat(),
        }
    }

    /// Returns a `touch` command that forces cargo to rebuild the crates whose changed files are older than the last
    /// build. Its paths work from `folder`.
    pub fn touch(&self, folder: &Path) -> String {
        let files = self.missed_crates.iter().map(|package| {
            let file = Path::new(package).join("src/lib.rs");
            quoted(&if folder == self.root { file } else { self.root.join(file) }.to_string_lossy())
        });
        format!("touch {}", files.collect::<Vec<_>>().join(" "))
    }

    /// Returns a command of `shell` that forces cargo to rebuild the crates that it would miss.
    fn rebuild(&self, folder: &Path, shell: Shell) -> String {
        if shell == Shell::Unix {
            return self.touch(folder);
        }
        let name_of = |package: &String| {
            let manifest = fs::read_to_string(self.root.join(package).join("Cargo.toml")).unwrap_or_default();
            let name = manifest.lines().find_map(|line| line.strip_prefix("name = \"")?.split('"').next());
            format!(" -p {}", name.unwrap_or(package))
        };
        let profile = profile().filter(|name| name != "debug").map(|name| format!(" --profile {name}"));
        format!(
            "cargo clean{}{}",
            profile.unwrap_or_default(),
            String::from_iter(self.missed_crates.iter().map(name_of))
        )
    }

    /// Returns the error for a `cargo test` binary that was built from other sources, with the command that fixes it.
    pub(crate) fn refusal_of_tests(&self) -> String {
        let here = std::env::current_dir().unwrap_or_default();
        format!(
            "{}\ncargo does not rebuild files that are older than its last build; run this command, then test \
             again: {}",
            self.why("this test"),
            self.rebuild(&here, SHELL)
        )
    }

    /// Returns the error message with which `lab` refuses to run, because it was built from other sources than those on
    /// disk. The message suggests a command that rebuilds `lab` and runs it with `arguments`.
    pub fn refusal(&self, arguments: &[String]) -> String {
        self.refusal_for(arguments, SHELL)
    }

    fn refusal_for(&self, arguments: &[String], shell: Shell) -> String {
        let why = self.why("this `lab`");
        let words: Vec<_> = arguments.iter().map(|word| quoted(word)).collect();
        let words = words.join(" ");
        if !self.is_workspace {
            return format!(
                "{why}\nthat folder is not a workspace; copy the files into a starter workspace and run: cargo lab \
                 {words}"
            );
        }
        let mut command = Vec::new();
        let mut here = std::env::current_dir().unwrap_or_default();
        if !here.starts_with(&self.root) {
            command.push(format!("cd {}", quoted(&self.root.to_string_lossy())));
            here.clone_from(&self.root);
        }
        let profile = profile();
        if profile.is_some() && self.is_missed_by_cargo() {
            command.push(self.rebuild(&here, shell));
        }
        // A copy of a workspace may lack the files that begin with a dot.
        let config = fs::read_to_string(self.root.join(".cargo/config.toml")).unwrap_or_default();
        command.push(match profile.as_deref() {
            None | Some("debug") if config.contains("lab =") => format!("cargo lab {words}"),
            None | Some("debug") => format!("cargo run -p tests --bin lab -- {words}"),
            Some("release") => format!("cargo run --release -p tests --bin lab -- {words}"),
            Some(other) => format!("cargo run --profile {} -p tests --bin lab -- {words}", quoted(other)),
        });
        format!(
            "{why}\nto rebuild and run the current code: {}",
            command.join(if shell == Shell::Unix { " && " } else { "; " })
        )
    }

    fn why(&self, program: &str) -> String {
        let root = self.root.display();
        format!("{program} was built from different source code than is in {root} (changed: {})", self.files())
    }
}

/// Returns cargo's profile folder that this program is in, such as `release`. None if the program was moved elsewhere.
fn profile() -> Option<String> {
    let program = std::env::current_exe().ok()?;
    Some(profile_folder(&program)?.file_name()?.to_string_lossy().into_owned())
}

pub(crate) fn quoted(word: &str) -> String {
    // shlex may escape these characters with a backslash, which PowerShell does not understand.
    if SHELL == Shell::Windows && word.contains(['$', '`']) {
        return labsim::test_command::quoted_for_windows(word);
    }
    shlex::try_quote(word).map_or_else(|_| word.to_owned(), Into::into)
}

/// Quotes a file's path for a shell, in a form that `lab` does not mistake for an option.
pub(crate) fn quoted_path(path: &str) -> String {
    if path.starts_with('-') { quoted(&format!("./{path}")) } else { quoted(path) }
}

/// Reads a source file by its path from the workspace root. Returns `None` if it cannot be read, or has changed since
/// this program was built.
pub(crate) fn compiled_file(path: &str) -> Option<Vec<u8>> {
    let bytes = fs::read(root()?.join(path)).ok()?;
    let packages = compiled_packages();
    let compiled = packages.iter().flat_map(|package| &package.files).find(|(_, name)| *name == path);
    (submission::is_graded() || compiled.is_none_or(|(digest, _)| *digest == digest_of(&bytes))).then_some(bytes)
}

/// Returns the name and the number of source files of each package that the build script listed when this program was
/// compiled.
pub fn listed_packages() -> Vec<(&'static str, usize)> {
    compiled_packages().iter().map(|package| (package.name, package.files.len())).collect()
}

/// Returns true if `path` is in the list of source files that was embedded in this program.
pub fn is_listed(path: &str) -> bool {
    listed_files().any(|name| name == path)
}

/// Iterates over the embedded list of source files. The paths are relative to the workspace root.
pub(crate) fn listed_files() -> impl Iterator<Item = &'static str> {
    compiled_packages().iter().flat_map(|package| &package.files).map(|(_, name)| *name)
}

/// Compares the sources that this program was built from with the files in the current workspace. Returns `None` if
/// they are equal, if there is no workspace, or if `lab grade` has started this program for a submission.
pub fn difference() -> Option<Difference> {
    compare(&root().filter(|_| !submission::is_graded())?, compiled_packages())
}

/// True if the working folder, or the package that cargo runs, is in a folder that has `raft/src/lib.rs`.
pub(crate) fn has_raft() -> bool {
    root().is_some()
}

/// Returns the root of the workspace around the working folder, or else around the package that cargo runs.
pub fn root() -> Option<PathBuf> {
    let folders = [std::env::current_dir().ok(), cargo_package()];
    folders.iter().flatten().find_map(|folder| root_above(folder))
}

/// Returns the folder of the package that cargo runs, if cargo has started this program.
fn cargo_package() -> Option<PathBuf> {
    fs::canonicalize(std::env::var_os("CARGO_MANIFEST_DIR")?).ok()
}

/// Returns the nearest folder at or above `folder` that has `raft/src/lib.rs`.
fn root_above(folder: &Path) -> Option<PathBuf> {
    folder.ancestors().find(|folder| folder.join("raft/src/lib.rs").is_file()).map(Path::to_owned)
}

fn packages(compiled_packages: &str) -> Vec<Package<'_>> {
    let mut packages: Vec<Package> = Vec::new();
    for (first, second) in compiled_packages.split('\t').filter_map(|entry| entry.split_once(' ')) {
        if let Ok(millis) = second.parse() {
            let at = UNIX_EPOCH + Duration::from_millis(millis);
            packages.push(Package { name: first, at, files: Vec::new(), settings: None });
        } else if let (Some(package), Ok(digest)) = (packages.last_mut(), u64::from_str_radix(first, 16)) {
            match second {
                SETTINGS => package.settings = Some(digest),
                file => package.files.push((digest, file)),
            }
        }
    }
    packages
}

/// Returns the folder of the crate that contains the source file `path`. That is not always the package that lists the
/// file, since a package's list includes the files of some of its dependencies.
fn crate_of(path: &str) -> Option<&str> {
    path.split_once("/src/").map(|(folder, _)| folder).or(path.strip_suffix("/Cargo.toml"))
}

fn compare(root: &Path, packages: &[Package]) -> Option<Difference> {
    let is_workspace = root.join("tests/Cargo.toml").is_file();
    let mut difference = Difference {
        root: root.to_owned(),
        is_workspace,
        files: Vec::new(),
        missed_crates: BTreeSet::new(),
        saved: None,
    };
    for package in packages {
        // Outside a workspace, compare only the sources of the crates that are present, as in a submission.
        let is_there = |name: &str| is_workspace || (root.join(package.name).is_dir() && name.contains("/src/"));
        let differ = package.files.iter().filter(|(digest, name)| {
            is_there(name) && !fs::read(root.join(name)).is_ok_and(|bytes| digest_of(&bytes) == *digest)
        });
        let names: Vec<_> = differ.map(|(_, name)| (*name).to_owned()).collect();
        // A missing file counts as just saved, because cargo notices a deletion regardless of timestamps.
        let saved = |name: &String| fs::metadata(root.join(name)).and_then(|file| file.modified());
        let mut by_crate = BTreeMap::new();
        for name in &names {
            let newest = by_crate.entry(crate_of(name).unwrap_or(package.name)).or_insert(UNIX_EPOCH);
            *newest = saved(name).unwrap_or(SystemTime::now()).max(*newest);
        }
        difference.saved = difference.saved.max(by_crate.values().copied().max());
        let missed = by_crate.into_iter().filter(|(_, saved)| *saved <= package.at);
        difference.missed_crates.extend(missed.map(|(folder, _)| folder.to_owned()));
        difference.files.extend(names);
    }
    // List the files in `raft/src` first, because those are the ones that a student edits.
    shared_sort::by_key(&mut difference.files, |name| !name.starts_with("raft/src"));
    (!difference.files.is_empty()).then_some(difference)
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);

    /// Creates a fake workspace in a temporary folder. Returns its path, and the list of source hashes that a program
    /// would contain if it had been built there an hour ago.
    fn built(name: &str) -> (PathBuf, String) {
        let root = std::env::temp_dir().join(format!("raftlab-sources-{name}-{}", std::process::id()));
        let _ = fs::remove_dir_all(&root);
        let at = (SystemTime::now() - HOUR).duration_since(UNIX_EPOCH).expect("it is later than 1970").as_millis();
        let mut list = String::new();
        for package in ["tests", "labsim", "raft", "kvraft"] {
            if package != "labsim" {
                list += &format!("{package} {at}\t"); // labsim's files are listed with the package before it.
            }
            for file in ["Cargo.toml", "src/lib.rs", "src/log.rs"].map(|file| format!("{package}/{file}")) {
                save(&root, &file, &format!("// {file}\n"), 2 * HOUR);
                list += &format!("{:016x} {file}\t", digest_of(format!("// {file}\n").as_bytes()));
            }
        }
        (root, list)
    }

    /// Writes a file, and sets its modification time to `ago` before now.
    fn save(root: &Path, name: &str, text: &str, ago: Duration) {
        let path = root.join(name);
        fs::create_dir_all(path.parent().expect("it is in a folder")).expect("there is room");
        fs::write(&path, text).expect("there is room");
        let file = fs::File::options().write(true).open(path).expect("it is there");
        file.set_modified(SystemTime::now() - ago).expect("it is ours");
    }

    /// Compares the files in `root` with `list`, the source hashes of a build. Returns the files that differ, and the
    /// changed crates that cargo would not rebuild because their files are too old.
    fn differ(root: &Path, list: &str) -> (Vec<String>, Vec<String>) {
        let found = compare(root, &packages(list));
        found.map_or_else(Default::default, |found| (found.files, found.missed_crates.into_iter().collect()))
    }

    #[test]
    fn compiled_sources_are_compared_with_the_files_on_disk() {
        let (root, list) = built("told");
        assert_eq!(compare(&root, &packages(&list)), None);

        // These files are not compiled, and the change to `log.rs` affects only its line ending.
        for name in ["raft/src/lib.rs~", "raft/src/.#lib.rs", "raft/src/new.rs", "raft/notes.txt", "tests/tests/a.rs"] {
            save(&root, name, "something else", Duration::ZERO);
        }
        save(&root, "raft/src/log.rs", "// raft/src/log.rs\r\n", Duration::ZERO);
        assert_eq!(compare(&root, &packages(&list)), None);

        // Cargo rebuilds files saved after the last build, but not files that were unpacked with older timestamps.
        save(&root, "kvraft/src/lib.rs", "new", Duration::ZERO);
        assert_eq!(differ(&root, &list), (vec!["kvraft/src/lib.rs".to_owned()], vec![]));
        save(&root, "raft/src/lib.rs", "older", 2 * HOUR);
        let (files, missed_crates) = differ(&root, &list);
        assert_eq!(
            (files, missed_crates),
            (vec!["raft/src/lib.rs".into(), "kvraft/src/lib.rs".into()], vec!["raft".into()])
        );
        fs::remove_file(root.join("raft/src/log.rs")).expect("it is there");
        assert_eq!(differ(&root, &list).1, [""; 0], "cargo sees that a file is gone");
        save(&root, "tests/src/log.rs", "new", Duration::ZERO);
        save(&root, "labsim/src/log.rs", "older", 2 * HOUR);
        assert_eq!(differ(&root, &list).1, ["labsim"], "each crate of a list is built by itself");
        fs::remove_dir_all(root).expect("it can go");
    }

    #[test]
    fn the_advice_for_windows_needs_no_unix_shell() {
        let (root, list) = built("windows");
        save(&root, "raft/Cargo.toml", "[package]\r\nname = \"my-raft\"\r\n", 2 * HOUR);
        let found = compare(&root, &packages(&list)).expect("it differs");
        let advice = found.refusal_for(&["run".to_owned()], Shell::Windows);
        assert!(advice.contains("; cargo clean") && advice.contains(" -p my-raft; cargo "), "{advice}");
        assert!(!advice.contains("touch") && !advice.contains("&&"), "{advice}");
        fs::remove_dir_all(root).expect("it can go");
    }

    /// A stale build is also detected if a student submits only source folders, without a workspace around them.
    #[test]
    fn a_raft_without_a_workspace_is_one_too() {
        let (root, list) = built("handed-in");
        for gone in ["tests", "kvraft"] {
            fs::remove_dir_all(root.join(gone)).expect("it can go");
        }
        fs::remove_file(root.join("raft/Cargo.toml")).expect("it can go");
        assert_eq!(root_above(&root.join("raft/src")), Some(root.clone()));
        assert_eq!(compare(&root, &packages(&list)), None);
        save(&root, "raft/src/log.rs", "unwritten", Duration::ZERO);
        let found = compare(&root, &packages(&list)).expect("it differs");
        let refusal = found.refusal(&["run".to_owned(), "a b".to_owned()]);
        assert!(refusal.ends_with("copy the files into a starter workspace and run: cargo lab run 'a b'"), "{refusal}");
        fs::remove_dir_all(root).expect("it can go");
    }
}
