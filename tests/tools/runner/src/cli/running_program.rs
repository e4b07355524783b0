//! Lets cargo relink `lab` on Windows while `lab` builds the student's own tests.
//!
//! Windows does not allow a running executable to be replaced, but it does allow it to be renamed, so this module moves
//! the file out of cargo's way.

use std::fs;
use std::path::Path;

use plumbing::build_output::profile_folder;
use plumbing::cargo::Program;

const ASIDE: &str = "watched";

/// Renames the running executable if it is `lab`, along with cargo's other hard links to it.
pub(super) fn move_aside() {
    let program = std::env::current_exe().unwrap_or_default();
    if let Some(folder) = profile_folder(&program).filter(|_| is_lab(&program)) {
        move_aside_below(folder);
    }
}

fn move_aside_below(folder: &Path) {
    // Collect the entries before renaming any, so that no file is visited twice.
    for entry in Vec::from_iter(fs::read_dir(folder).into_iter().flatten().flatten()) {
        let path = entry.path();
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            move_aside_below(&path);
        } else if path.extension().is_some_and(|extension| extension == ASIDE) {
            let _ = fs::remove_file(&path); // An earlier command left it behind.
        } else if is_lab(&path) {
            let _ = fs::rename(&path, path.with_extension(format!("{}.{ASIDE}", std::process::id())));
        }
    }
}

/// Returns true for the executables `lab` and `lab-HASH`.
fn is_lab(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let Some(stem) = name.strip_suffix(std::env::consts::EXE_SUFFIX) else { return false };
    let (binary, hash) = stem.split_once('-').unwrap_or((stem, ""));
    binary == Program::LAB.binary && hash.chars().all(|digit| digit.is_ascii_hexdigit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lab_is_renamed_in_any_layout() {
        let profile = tempfile::tempdir().unwrap();
        let names = ["lab", "deps/lab-01af", "build/tests/01af/out/lab", "lab-guide", "deps/labs-01af"];
        let paths = names.map(|name| profile.path().join(name).with_extension(std::env::consts::EXE_EXTENSION));
        for path in &paths {
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "").unwrap();
        }
        move_aside_below(profile.path());
        assert_eq!(paths.map(|path| path.exists()), [false, false, false, true, true]);
    }
}
