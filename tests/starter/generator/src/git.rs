//! Runs git commands, and lists the files that git tracks.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Runs git in `folder`, and returns its output or its error text. Clears the environment variables that are set inside
/// a git hook, because they would point git at the hook's repository instead.
pub(crate) fn git(folder: &Path, arguments: &[&str]) -> std::io::Result<Result<String, String>> {
    /// The environment variables from `git rev-parse --local-env-vars` that tell git where a repository is.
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
    git.args(["-c", "core.fsmonitor=false"]); // The folder may be a submission, whose settings must start no program.
    let output = git.arg("-C").arg(folder).args(arguments).output()?;
    let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    Ok(if output.status.success() { Ok(stdout) } else { Err(stderr.trim_end().to_owned()) })
}

/// Returns the files that git tracks in `workspace`, or `None` if the workspace is not under version control.
pub(crate) fn tracked(workspace: &Path) -> Result<Option<BTreeSet<PathBuf>>, String> {
    if !workspace.ancestors().any(|folder| folder.join(".git").exists()) {
        return Ok(None);
    }
    // Allow a repository owned by another user, since this command only reads it.
    let trouble = match git(workspace, &["-c", "safe.directory=*", "ls-files", "-z"]) {
        Ok(Ok(names)) => {
            let tracked: BTreeSet<PathBuf> = names.split_terminator('\0').map(PathBuf::from).collect();
            // If `Cargo.toml` is untracked, the workspace is only a copy that lies inside an unrelated repository.
            return Ok(tracked.contains(Path::new("Cargo.toml")).then_some(tracked));
        }
        Ok(Err(trouble)) => trouble,
        Err(error) => format!("could not start git: {error}"),
    };
    Err(format!("could not list the files that Git tracks: {trouble}"))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn listing_files_starts_no_program_that_the_repository_names() {
        let folder = std::env::temp_dir().join(format!("raftlab-monitored-{}", std::process::id()));
        fs::create_dir_all(&folder).and_then(|()| fs::write(folder.join("Cargo.toml"), "")).expect("there is room");
        for arguments in [&["init"][..], &["add", "."], &["config", "core.fsmonitor", "touch started; true"]] {
            git(&folder, arguments).expect("git starts").expect("it agrees");
        }
        assert!(tracked(&folder).is_ok() && !folder.join("started").exists());
        fs::remove_dir_all(&folder).expect("it can go");
    }

    /// A repository that git cannot read is an error, so that its untracked files are not handed out.
    #[test]
    fn a_damaged_repository_is_an_error() {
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
        assert!(error.contains("could not list the files that Git tracks"), "{error}");
        fs::remove_dir_all(&folder).expect("it can go");
    }
}
