// The implementation of `main.rs`. `labsim/build.rs` also includes this file.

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
