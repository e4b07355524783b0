//! The files that students' workspaces are made from.
//!
//! They are those of the repository with the solution, or a copy of them that the installed program carries. This file
//! is compiled into the build script too, which makes that copy.
//!
//! `making.rs` decides what becomes of them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Contents by path, from the root of a workspace.
pub type Files = BTreeMap<PathBuf, Vec<u8>>;

/// The files and folders of the repository that are copied.
pub(crate) const COPIED: [&str; 12] = [
    ".cargo",
    ".gitignore",
    ".rustfmt.toml",
    "Cargo.lock",
    "Cargo.toml",
    "LICENSE",
    "Makefile",
    "kvraft",
    "labrpc",
    "labsim",
    "raft",
    "tests",
];
/// Those among them that have parts of the solution, or that test the repository itself.
const LEFT_OUT: [&str; 14] = [
    "kvraft/cluster/tests",
    "kvraft/tests/limits.rs",
    "kvraft/tests/reads.rs",
    "labrpc/tests",
    "labsim/tests",
    "tests/bugs",
    "tests/course",
    "tests/docs/changing.md",
    "tests/docs/instructors.md",
    "tests/docs/mistakes.md",
    "tests/habits",
    "tests/page/browser",
    "tests/rafts",
    "tests/services",
];
/// The package with this file. Only its templates are handed out.
const OWN: &str = "tests/starter";
/// The files that have another place in a student's workspace.
pub(crate) const TEMPLATES: &str = "tests/starter/templates";

/// Everything that a student's workspace may be made from.
#[derive(Clone, Debug, Default)]
pub struct Course {
    /// Its files.
    pub files: Files,
    /// Files of the repository that are not among them because git does not track them. None if the files are in no
    /// repository: then all of them are handed out.
    pub untracked: Option<Vec<PathBuf>>,
}

impl Course {
    /// The files of the repository at `root`.
    ///
    /// # Errors
    ///
    /// If a file cannot be read, or git does not list the files that it tracks.
    pub fn read(root: &Path) -> Result<Self, String> {
        let mut course = Self { files: collect(root, COPIED)?, untracked: None };
        let is_left_out = |path: &PathBuf| {
            let is_own = path.starts_with(OWN) && !path.starts_with(TEMPLATES);
            is_own || LEFT_OUT.iter().any(|folder| path.starts_with(folder))
        };
        course.files.retain(|path, _| !is_left_out(path));
        // An editor may have left a copy of the solution beside it.
        if let Some(tracked) = tracked(root)? {
            let untracked: Vec<_> = course.files.keys().filter(|path| !tracked.contains(*path)).cloned().collect();
            untracked.iter().for_each(|path| drop(course.files.remove(path)));
            course.untracked = Some(untracked);
        }
        Ok(course)
    }
}

/// The files with these names in `root`, and all files in the folders of these names.
pub(crate) fn collect<'a>(root: &Path, names: impl IntoIterator<Item = &'a str>) -> Result<Files, String> {
    let mut files = Files::new();
    names.into_iter().try_for_each(|name| add(root, Path::new(name), &mut files))?;
    Ok(files)
}

fn add(root: &Path, path: &Path, files: &mut Files) -> Result<(), String> {
    let whole = root.join(path);
    let failed = |error: std::io::Error| format!("{}: {error}", whole.display());
    if !whole.is_dir() {
        files.insert(path.to_owned(), fs::read(&whole).map_err(failed)?);
        return Ok(());
    }
    for entry in fs::read_dir(&whole).map_err(failed)? {
        let name = entry.map_err(failed)?.file_name();
        if name != "target" && name != ".git" {
            add(root, &path.join(name), files)?;
        }
    }
    Ok(())
}

/// What git says in that folder, or how it refuses. It looks at no other folder: inside a git hook, variables point to
/// the hook's repository, and git would change that one.
pub(crate) fn git(folder: &Path, arguments: &[&str]) -> std::io::Result<Result<String, String>> {
    /// The variables in the list of `git rev-parse --local-env-vars` that give the place of a repository.
    const PLACES: [&str; 8] = [
        "GIT_DIR",
        "GIT_WORK_TREE",
        "GIT_INDEX_FILE",
        "GIT_COMMON_DIR",
        "GIT_OBJECT_DIRECTORY",
        "GIT_ALTERNATE_OBJECT_DIRECTORIES",
        "GIT_PREFIX",
        "GIT_SHALLOW_FILE",
    ];
    let mut git = Command::new("git");
    PLACES.iter().for_each(|place| _ = git.env_remove(place));
    let said = git.arg("-C").arg(folder).args(arguments).output()?;
    let [told, trouble] = [said.stdout, said.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    Ok(if said.status.success() { Ok(told) } else { Err(trouble.trim_end().to_owned()) })
}

/// The files that git tracks in a workspace. None if the workspace is in no repository.
fn tracked(workspace: &Path) -> Result<Option<BTreeSet<PathBuf>>, String> {
    if !workspace.ancestors().any(|folder| folder.join(".git").exists()) {
        return Ok(None);
    }
    // Any owner of the folder will do: git only reads it.
    let trouble = match git(workspace, &["-c", "safe.directory=*", "ls-files", "-z"]) {
        Ok(Ok(names)) => {
            let tracked: BTreeSet<PathBuf> = names.split_terminator('\0').map(PathBuf::from).collect();
            // A copy inside another repository is not a repository of its own.
            return Ok(tracked.contains(Path::new("Cargo.toml")).then_some(tracked));
        }
        Ok(Err(trouble)) => trouble,
        Err(error) => format!("it cannot be started: {error}"),
    };
    Err(format!("git does not say which files are the course's, and which only lie there: {trouble}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A workspace whose repository git cannot read is not handed out with all of its files.
    #[test]
    fn only_where_no_repository_is_all_files_are_the_courses() {
        let folder = std::env::temp_dir().join(format!("raftlab-tracked-{}", std::process::id()));
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).expect("there is room");
        let run = |arguments: &[&str]| drop(git(&folder, arguments).expect("git starts").expect("it agrees"));
        assert_eq!(tracked(&folder), Ok(None));
        run(&["init", "--quiet"]);
        for name in ["Cargo.toml", "private.rs"] {
            fs::write(folder.join(name), "").expect("it can be written");
        }
        run(&["add", "Cargo.toml"]);
        assert_eq!(tracked(&folder), Ok(Some(BTreeSet::from([PathBuf::from("Cargo.toml")]))));
        fs::write(folder.join(".git/HEAD"), "nowhere").expect("it can be written");
        let error = tracked(&folder).expect_err("git refuses");
        assert!(error.contains("git does not say which files are the course's"), "{error}");
        fs::remove_dir_all(&folder).expect("it can go");
    }
}
