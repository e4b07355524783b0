//! A build script that lists a crate's source files and their digests. The `lab` command detects a stale build by
//! comparing this list with the files in the workspace. See `tests/tools/runner/src/run/sources.rs` for how a build can
//! become stale.
//!
//! All student crates share this script, and each crate passes its list to its dependents through the `links` key.
//! Cargo reruns the script, along with the compiler, when it detects that the crate has changed. The list therefore
//! describes the code that was actually compiled, even if cargo misses a change and links an old build of one crate
//! into a new build of another.
//!
//! The list ends with the entry `$settings`, a digest of the compiler's inputs that are not this crate's files.
//!
//! Cargo compiles a build script with the same optimizations as its crate, so this script is kept small. The lists are
//! combined in `framework.rs`.

include!("source_list.rs");

fn main() {
    if let Some((root, package)) = locate() {
        let list = list(&root, &package, &[]);
        let mut settings = flags_and_dependencies();
        for (_, file) in list.split('\t').skip(1).filter_map(|entry| entry.split_once(' ')) {
            let source = fs::read_to_string(root.join(file)).unwrap_or_default();
            settings += &variables_in(&source);
            warn_of_instrument(&root, file, &source);
        }
        println!("cargo::metadata=SOURCES={list}\t{:016x} $settings", digest(settings.as_bytes()));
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

/// Describes the variables that `source` reads with `env!` or `option_env!`. Cargo's own variables are left out, because
/// they are paths or come from the manifest.
fn variables_in(source: &str) -> String {
    let mut text = String::new();
    for name in literals_after(source, "env!") {
        if !name.starts_with("CARGO") && !["OUT_DIR", "RAFTLAB_WORKSPACE"].contains(&name) {
            println!("cargo::rerun-if-env-changed={name}");
            text += &format!(" {name}={:?}", std::env::var_os(name));
        }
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
