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
    if is_lab(&program) {
        folders_with_links(&program, Path::new(env!("OUT_DIR"))).into_iter().for_each(move_aside_below);
    }
}

/// Returns the profile's folder in the target folder, and in `build.build-dir` if that is elsewhere. The linker writes to
/// the latter, which contains the `script_output` of this crate's build script.
fn folders_with_links<'a>(program: &'a Path, script_output: &'a Path) -> Vec<&'a Path> {
    let Some(target) = profile_folder(program) else { return Vec::new() };
    let build = profile_folder(script_output).filter(|build| *build != target);
    [target].into_iter().chain(build).collect()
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
    fn a_separate_build_folder_is_searched_too() {
        let folder = tempfile::tempdir().unwrap();
        let [target, build] = ["target/debug", "cache/debug"].map(|name| folder.path().join(name));
        for (profile, lock) in [(&target, ".cargo-lock"), (&build, ".cargo-build-lock")] {
            fs::create_dir_all(profile).and_then(|()| fs::write(profile.join(lock), "")).unwrap();
        }
        let program = target.join("lab");
        assert_eq!(folders_with_links(&program, &build.join("build/runner/01af/out")), [&target, &build]);
        assert_eq!(folders_with_links(&program, &target.join("build/runner/01af/out")), [&target]);
    }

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
