//! Reads a course's configuration for the tests, the starter generator and the grader. Start with `course.rs`.
//!
//! The configuration comes from three kinds of files:
//!
//! - Each lab's `lab.toml` describes that lab's parts.
//! - `tests/course.toml` contains the instructor's settings, which override those in `lab.toml`.
//! - `[workspace.metadata.raftlab]` in `Cargo.toml` records a workspace's assigned parts and handout version.
//!
//! The [`layout`] module locates labs and provided code, and [`handout`] extracts the tasks from a handout. This crate
//! also contains code that the grader shares with student commands: [`Shard`] is used by `lab run`, and
//! [`without_unsafe_words`] by `lab submit`.
//!
//! Boundary: this crate reads and validates configuration files. It does not depend on any lab tests.

mod course;
mod dependencies;
mod dropped_parts;
pub mod handout;
mod lab;
pub mod layout;
mod migration;
mod name_hints;
pub mod own_tests;
mod part;
pub mod progress;
mod shard;
mod stub_message;
mod test_list;
mod toml_file;
mod unsafe_words;
mod workspace;

pub use self::course::{COURSE_FILE, Course, Seeds, StarterFiles, SubmissionRules, Weights};
pub use self::dependencies::tracing_features;
pub use self::lab::{Alias, CopiedFiles, Lab, OtherSolution};
pub use self::migration::present_path;
pub use self::part::Part;
pub use self::shard::Shard;
pub use self::stub_message::part_of_stub;
pub use self::test_list::TestList;
pub use self::unsafe_words::without_unsafe_words;
pub use self::workspace::{Metadata, solved_parts, workspace_around};

/// Reads and parses the file at `path`, passing `None` to `parse` if the file is missing. Errors include the path.
fn read<T>(path: &std::path::Path, parse: impl FnOnce(Option<&[u8]>) -> Result<T, String>) -> Result<T, String> {
    let parsed = match std::fs::read(path) {
        Ok(bytes) => parse(Some(&bytes)),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => parse(None),
        Err(error) => Err(error.to_string()),
    };
    parsed.map_err(|error| {
        format!("{}: {}\ncorrect that file; `git diff` shows your changes", path.display(), error.trim_end())
    })
}

/// Rejects any path that is not a plain relative path below the workspace root. Paths are compared literally, so an
/// exclusion such as `./raft` would match nothing.
fn check_paths<'a>(mut paths: impl Iterator<Item = &'a String>) -> Result<(), String> {
    use std::path::{Component, Path};
    let is_plain = |path: &&String| Path::new(path).components().all(|part| matches!(part, Component::Normal(_)));
    match paths.find(|path| !is_plain(path)) {
        Some(path) => Err(format!("write the path `{path}` relative to the workspace root, without `.` or `..`")),
        None => Ok(()),
    }
}
