//! A build script that lists a crate's source files and their digests. The `lab` command detects a stale build by
//! comparing this list with the files in the workspace. See `tests/tools/runner/src/run/sources.rs` for how a build can
//! become stale.
//!
//! All student crates share this script, and each crate passes its list to its dependents through the `links` key.
//! Cargo reruns the script, along with the compiler, when it detects that the crate has changed. The list therefore
//! describes the code that was actually compiled, even if cargo misses a change and links an old build of one crate
//! into a new build of another.
//!
//! Cargo compiles a build script with the same optimizations as its crate, so this script is kept small. The lists are
//! combined in `framework.rs`.

include!("source_list.rs");

fn main() {
    if let Some((root, package)) = locate() {
        let list = list(&root, &package, &[]);
        println!("cargo::metadata=SOURCES={}", with_settings(&root, &list, flags_and_dependencies()));
        for (file, source) in sources_in(&root, &list) {
            warn_of_instrument(&root, file, &source);
        }
    }
}

/// Describes the crate's features and `--cfg` flags, and the sources of the student's other crates that it uses. Other
/// flags are left out, because they differ between systems whose results can be merged.
fn flags_and_dependencies() -> String {
    let mut text = std::env::var("CARGO_CFG_FEATURE").unwrap_or_default();
    let flags = std::env::var("CARGO_ENCODED_RUSTFLAGS").unwrap_or_default();
    for rest in flags.split("--cfg").skip(1) {
        text.extend(rest.split('\x1f').find(|value| !value.is_empty()));
    }
    for (_, list) in received_lists() {
        text.extend(list.split_once('\t').map(|(_time, files)| files));
    }
    text
}

/// Explains why `#[instrument]` does not compile. The compiler would suggest a feature that the grader lacks.
fn warn_of_instrument(root: &Path, file: &str, source: &str) {
    let mut lines = source.lines().map(str::trim_ascii_start);
    if lines.any(|line| line.starts_with("#[instrument") || line.starts_with("#[tracing::instrument"))
        && !fs::read_to_string(root.join("Cargo.lock")).unwrap_or_default().contains("tracing-attributes")
    {
        println!("cargo::warning={file}: the labs do not support `#[instrument]`; use `tracing::debug!` instead");
    }
}
