//! Maintains the copy of the workspace in which bugs are planted and built.
//!
//! All builds share one copy in `target/bank`. Only the files that differ from the previous build are written, so builds
//! are incremental.

use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};

use plumbing::build_output::Artifact;
use plumbing::build_progress::output_with_progress;
use plumbing::cargo::{self, Program};

use super::ASSERTIONS;
use super::alternative_solutions::{edited_folders, substitute_alternatives};
use super::bug::Bug;
use super::edit::Edit;
use super::report_accuracy::MeasuredReport;
use starter::{Files, collect, write_over};

const PROGRAM: &str = Program::LAB.binary;
const ERROR_LINES_SHOWN: usize = 20;

/// A copy of the workspace in which bugs are planted and built. It is locked, so that only one command changes it.
#[derive(Debug)]
pub struct ScratchCopy {
    pub(super) workspace: PathBuf,
    /// Settings that every build passes to cargo's `--config`.
    cargo_config: &'static [&'static str],
    _lock: File,
}

/// Whether the solution's own assertions stay in the workspace copy in which a bug is planted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Assertions {
    /// The solution's own assertions are removed before a planted bug is tested, since a student's Raft has none.
    Removed,
    /// The solution's assertions stay, so they may catch a bug before the tests' rule checks do.
    Kept,
}

impl Assertions {
    /// Returns the edits that remove the assertions from the solution in `workspace`, or none if they are kept.
    pub fn edits(self, workspace: &Path) -> Result<Vec<Edit>, String> {
        if self == Self::Kept {
            return Ok(Vec::new());
        }
        let text = fs::read_to_string(workspace.join(ASSERTIONS)).map_err(|error| error.to_string());
        text.and_then(|text| Edit::parse(&text, 1)).map_err(|error| format!("{ASSERTIONS}: {error}"))
    }
}

impl ScratchCopy {
    /// Opens the scratch copy of a workspace.
    ///
    /// # Errors
    ///
    /// If another process has it open, or the folder cannot be written.
    pub fn open(workspace: &Path) -> Result<Self, String> {
        let folder = workspace.join("target/bank");
        let opened = fs::create_dir_all(&folder).and_then(|()| File::create(folder.join("lock")));
        let lock = opened.map_err(|error| format!("{}: {error}", folder.display()))?;
        match lock.try_lock() {
            Ok(()) => Ok(Self { workspace: workspace.to_owned(), cargo_config: &[], _lock: lock }),
            Err(TryLockError::WouldBlock) => Err(
                "another `cargo lab bugs`, `habits` or `mutants` is running in this workspace; wait for it to finish"
                    .to_owned(),
            ),
            Err(TryLockError::Error(error)) => Err(format!("{}: {error}", folder.display())),
        }
    }

    /// Makes every build pass these settings to cargo's `--config`.
    pub(crate) fn with_cargo_config(self, cargo_config: &'static [&'static str]) -> Self {
        Self { cargo_config, ..self }
    }

    /// Plants `bug` in the scratch copy and builds it. Returns the path of its `lab` binary, valid until the next
    /// build.
    pub fn build(&self, bug: &Bug, assertions: Assertions) -> Result<PathBuf, String> {
        let edits = [bug.edits.clone(), assertions.edits(&self.workspace)?].concat();
        let made = self.copy_with(&edits);
        made.map_err(|error| format!("cannot apply {} (its edits require the reference solution): {error}", bug.name))?;
        self.compile().map_err(|output| format!("{} does not compile:\n{output}", bug.name))
    }

    /// Applies `change` to the files of the scratch copy and builds it. Returns the path of its `lab` binary.
    pub fn build_changed(&self, change: impl FnOnce(&mut Files) -> Result<(), String>) -> Result<PathBuf, String> {
        self.copy_changed(change)?;
        self.compile().map_err(|output| format!("the copy in {} does not compile:\n{output}", self.root().display()))
    }

    fn copy_with(&self, edits: &[Edit]) -> Result<(), String> {
        self.copy_changed(|files| {
            make_edits(files, edits)?;
            substitute_alternatives(files, edited_folders(edits));
            Ok(())
        })
    }

    /// Updates the scratch copy to the workspace's files with `change` applied. Files that are already up to date are
    /// not rewritten, so that cargo rebuilds only what changed.
    fn copy_changed(&self, change: impl FnOnce(&mut Files) -> Result<(), String>) -> Result<(), String> {
        let mut wanted = workspace_files(&self.workspace)?;
        change(&mut wanted)?;
        let root = self.root();
        let there = copied_files(&self.workspace, &root)?;
        for path in there.keys().filter(|path| !wanted.contains_key(*path)) {
            fs::remove_file(root.join(path)).map_err(|error| format!("{}: {error}", path.display()))?;
            // Remove folders that are now empty, because Cargo treats every folder in `labs` as a package.
            _ = path.ancestors().skip(1).try_for_each(|folder| fs::remove_dir(root.join(folder)));
        }
        wanted.retain(|path, bytes| there.get(path) != Some(bytes));
        write_over(&wanted, &root)
    }

    /// Builds the scratch copy as `cargo lab` builds the workspace, and returns the path of its `lab` binary.
    fn compile(&self) -> Result<PathBuf, String> {
        let mut build = cargo::command();
        build
            .current_dir(self.root())
            .args(["build", "--locked"])
            .args(Program::LAB.selection())
            .args(["--message-format", "json-render-diagnostics"])
            .args(self.cargo_config.iter().flat_map(|setting| ["--config", setting]))
            .arg("--target-dir")
            .arg(self.workspace.join("target/bank/target"));
        let built = output_with_progress(&mut build).map_err(cargo::unstarted)?;
        let output = String::from_utf8_lossy(&built.stderr);
        if !built.status.success() {
            let lines: Vec<&str> = output.lines().skip_while(|line| !line.starts_with("error")).collect();
            return Err(lines[..lines.len().min(ERROR_LINES_SHOWN)].join("\n"));
        }
        program_in(&String::from_utf8_lossy(&built.stdout)).ok_or_else(|| "cargo built no executable".to_owned())
    }

    /// Measures the report of `lab run ARGUMENTS`. `lab` must be the most recent build, with `edits` applied.
    pub fn measure_report(&self, lab: &Path, arguments: &str, edits: &[Edit]) -> Result<MeasuredReport, String> {
        MeasuredReport::of(lab, arguments, &self.workspace, &self.root(), edits)
    }

    /// Returns the root folder of the scratch copy, `target/bank/tree`.
    pub fn root(&self) -> PathBuf {
        self.workspace.join("target/bank/tree")
    }
}

/// Reads the files of `workspace` that belong in its scratch copy.
pub fn workspace_files(workspace: &Path) -> Result<Files, String> {
    copied_files(workspace, workspace)
}

/// Reads the files below `root` that the course copies into starters. Using the same set of files lets a starter that
/// is placed in the scratch folder reuse its build.
fn copied_files(workspace: &Path, root: &Path) -> Result<Files, String> {
    let copied = course_config::Course::read(workspace)?.starter.copied;
    collect(root, copied.iter().map(String::as_str).filter(|name| root.join(name).exists()))
}

/// Applies `edits` in order to the file contents in `files`.
pub fn make_edits(files: &mut Files, edits: &[Edit]) -> Result<(), String> {
    for edit in edits {
        let known = files.get_mut(Path::new(&edit.file)).ok_or_else(|| format!("{} does not exist", edit.file))?;
        let text = std::str::from_utf8(known).map_err(|_| format!("{} is not a UTF-8 text file", edit.file))?;
        *known = edit.apply(text)?.into_bytes();
    }
    Ok(())
}

/// Finds the path of the built `lab` binary in cargo's JSON messages.
fn program_in(messages: &str) -> Option<PathBuf> {
    let artifacts = messages.lines().filter_map(|line| serde_json::from_str::<Artifact>(line).ok());
    artifacts.filter(|artifact| artifact.target.name == PROGRAM).find_map(|artifact| artifact.executable)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn workspace(name: &str) -> PathBuf {
        let root = std::env::temp_dir().join(format!("raftlab-{name}-{}", std::process::id()));
        let _ = fs::remove_dir_all(&root);
        for name in ["Cargo.toml", "labsim", "raft"] {
            let path = if name.starts_with("Cargo") { root.join(name) } else { root.join(name).join("src/lib.rs") };
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, format!("this is {name}")).unwrap();
        }
        root
    }

    #[test]
    fn a_copy_contains_only_the_latest_edits() {
        let root = workspace("copies");
        let copy = ScratchCopy::open(&root).unwrap();
        let copied = |path: &str| fs::read_to_string(root.join("target/bank/tree").join(path)).unwrap();
        let touched = |path: &str| fs::metadata(root.join("target/bank/tree").join(path)).unwrap().modified().unwrap();
        let edits = Edit::parse("in raft/src/lib.rs\nreplace  this\nwith     that", 1).unwrap();
        copy.copy_with(&edits).unwrap();
        assert_eq!(
            (copied("raft/src/lib.rs"), copied("Cargo.toml")),
            ("that is raft".into(), "this is Cargo.toml".into())
        );

        let before = touched("Cargo.toml");
        fs::write(root.join("raft/src/new.rs"), "new").unwrap();
        fs::remove_file(root.join("labsim/src/lib.rs")).unwrap();
        copy.copy_with(&[]).unwrap();
        assert_eq!((copied("raft/src/lib.rs"), copied("raft/src/new.rs")), ("this is raft".into(), "new".into()));
        assert!(!root.join("target/bank/tree/labsim").exists(), "a removed file is removed from the copy");
        assert_eq!(touched("Cargo.toml"), before, "an unchanged file is not written");
        assert_eq!(
            fs::read_to_string(root.join("raft/src/lib.rs")).unwrap(),
            "this is raft",
            "the workspace is unchanged"
        );

        let missing = Edit::parse("in raft/src/old.rs\nreplace  a\nwith  b", 1).unwrap();
        assert!(copy.copy_with(&missing).unwrap_err().contains("raft/src/old.rs does not exist"));
        assert!(ScratchCopy::open(&root).unwrap_err().contains("another `cargo lab bugs`"));
        drop(copy);
        // A child process of another test briefly inherits the lock file and keeps it locked, so retry.
        let mut tries = std::iter::repeat_with(|| ScratchCopy::open(&root)).take(10_000);
        assert!(tries.any(|opened| opened.is_ok()), "the lock is free again");
        fs::remove_dir_all(root).unwrap();
    }

    #[test]
    fn the_path_of_the_program_is_read_from_cargos_messages() {
        let artifact = |name: &str, executable: Option<&str>| {
            serde_json::json!({
                "package_id": "tests#0.2.0",
                "target": {"name": name, "crate_types": ["bin"]},
                "profile": {"test": false},
                "filenames": [],
                "executable": executable,
            })
        };
        let messages = format!("{}\n{}\n{{}}", artifact("tests", None), artifact("lab", Some("some/where/lab")));
        assert_eq!(program_in(&messages), Some("some/where/lab".into()));
        assert_eq!(program_in("{}"), None);
    }
}
