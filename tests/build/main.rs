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
        println!("cargo::metadata=SOURCES={list}");
        warn_of_instrument(&root, &list);
    }
}

/// Explains why `#[instrument]` does not compile. The compiler would suggest a feature that the grader lacks.
fn warn_of_instrument(root: &Path, list: &str) {
    let read = |file| fs::read_to_string(root.join(file)).unwrap_or_default();
    for (_, file) in list.split('\t').filter_map(|entry| entry.split_once(' ')) {
        let source = read(file);
        let mut lines = source.lines().map(str::trim_ascii_start);
        if lines.any(|line| line.starts_with("#[instrument") || line.starts_with("#[tracing::instrument"))
            && !read("Cargo.lock").contains("tracing-attributes")
        {
            println!("cargo::warning={file}: the labs do not support `#[instrument]`; use `tracing::debug!` instead");
        }
    }
}
