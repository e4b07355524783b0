//! Reads the *dep-info file* that cargo writes beside an executable. It names every local file that the compiler read.

use std::fs;
use std::path::{Path, PathBuf};

use crate::build_output::normalized;

/// Returns the path of the dep-info file of `program`.
pub fn dep_info_of(program: &Path) -> PathBuf {
    program.with_extension("d")
}

/// Returns the files from which `program` was compiled, apart from the framework in `tests` and the pages that it quotes.
/// Paths below the workspace `root` are relative to it. The list is empty if the program was installed or moved.
pub fn of(program: &Path, root: &Path) -> Vec<PathBuf> {
    let dep_info = fs::read_to_string(dep_info_of(program)).unwrap_or_default();
    let relative = |path: PathBuf| path.strip_prefix(root).map(Path::to_owned).unwrap_or(path);
    let is_page = |path: &Path| path.extension().is_some_and(|extension| extension == "md");
    let paths = prerequisites(&dep_info).into_iter().map(|path| relative(normalized(path.as_ref())));
    paths.filter(|path| !path.starts_with("tests") && !is_page(path)).collect()
}

/// Parses the first rule of a Makefile as cargo writes it, in which only spaces are escaped.
fn prerequisites(dep_info: &str) -> Vec<String> {
    let rule = dep_info.lines().next().unwrap_or_default().replace("\\ ", "\0");
    let Some((_target, paths)) = rule.split_once(": ") else { return Vec::new() };
    paths.split(' ').map(|path| path.replace('\0', " ")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_normalized_and_the_framework_is_left_out() {
        let folder = tempfile::tempdir().unwrap();
        let program = folder.path().join("lab.exe");
        assert!(of(&program, Path::new("/my labs")).is_empty());
        let rule =
            r"/my\ labs/lab: /my\ labs/raft/src/../flags.rs /my\ labs/raft/../tests/build/main.rs /shared/a\ b.rs";
        fs::write(folder.path().join("lab.d"), format!("{rule} /my\\ labs/raft/README.md\n")).unwrap();
        assert_eq!(of(&program, Path::new("/my labs")), ["raft/flags.rs", "/shared/a b.rs"].map(Path::new));
    }

    #[test]
    fn a_windows_path_keeps_its_colon_and_its_backslashes() {
        assert_eq!(prerequisites(r"C:\a\ b\lab.exe: C:\a\ b\c.rs D:\d.rs"), [r"C:\a b\c.rs", r"D:\d.rs"]);
    }
}
