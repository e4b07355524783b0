//! Acts as cargo's `RUSTC_WRAPPER`, and makes the compiler read the copy in place of the student's crates.

use std::env;
use std::ffi::{OsStr, OsString};
use std::path::{self, Path};
use std::process::{Command, ExitCode};

use plumbing::cargo::hand_over;

/// The folder of the copy. If this variable is set, the program is a wrapper.
const COPY: &str = "LAB_LINES_COPY";
/// The folders of the crates that have probes, one on each line.
const CRATES: &str = "LAB_LINES_CRATES";
/// The student's own wrapper, if there is one.
const OWN_WRAPPER: &str = "LAB_LINES_WRAPPER";

/// Makes `cargo` compile the crates in these folders from `copy`.
pub(crate) fn install<'c>(
    cargo: &mut Command,
    copy: &Path,
    crates: impl Iterator<Item = &'c str>,
) -> Result<(), String> {
    let program = env::current_exe().map_err(|error| format!("cannot find this program: {error}"))?;
    let own = ["RUSTC_WRAPPER", "CARGO_BUILD_RUSTC_WRAPPER"].into_iter().find_map(env::var_os).unwrap_or_default();
    // The compiler runs in other folders, and a bare name is looked up on the `PATH`.
    let is_path = Path::new(&own).components().count() > 1;
    let own = path::absolute(&own).ok().filter(|_| is_path).map_or(own, OsString::from);
    cargo.env("RUSTC_WRAPPER", program).env(OWN_WRAPPER, own);
    cargo.env(COPY, copy).env(CRATES, Vec::from_iter(crates).join("\n"));
    Ok(())
}

/// Runs the compiler if cargo has started this program as its wrapper, and otherwise returns `None`.
pub(crate) fn compile_if_asked() -> Option<Result<ExitCode, String>> {
    let copy = env::var_os(COPY)?;
    let crates = env::var(CRATES).unwrap_or_default();
    let mut words = Vec::from_iter(env::args_os().skip(1));
    if let Some(root) = words.iter_mut().find(|word| is_root_in(&crates, word)) {
        *root = Path::new(&copy).join(&root).into();
        // The simulator classifies code by its path, so the copy must report the paths of the originals.
        let mut remapping = OsString::from("--remap-path-prefix=");
        remapping.extend([&copy, OsStr::new("=")]);
        // A student's `deny` would override an `allow` in the probes.
        words.extend([remapping, "--cap-lints=allow".into()]);
    }
    let mut words = env::var_os(OWN_WRAPPER).filter(|own| !own.is_empty()).into_iter().chain(words);
    let program = words.next()?;
    Some(
        hand_over(Command::new(&program).args(words))
            .map_err(|error| format!("cannot run {}: {error}", program.display())),
    )
}

/// Returns true if the compiler's argument `word` is the root file of one of the `crates`.
fn is_root_in(crates: &str, word: &OsStr) -> bool {
    let path = Path::new(word);
    path.extension() == Some(OsStr::new("rs")) && crates.lines().any(|it| path.starts_with(Path::new(it).join("src")))
}
