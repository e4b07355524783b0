//! Reads a course's configuration from three kinds of files.
//!
//! Each lab describes its parts in its `lab.toml`. `tests/course.toml` is the instructor's file, and overrides the labs.
//! `[workspace.metadata.raftlab]` in `Cargo.toml` says which parts and which handout one workspace has.
//! The tests, the starter and the grader read them through this crate. It also has what the grader shares with the commands
//! of students: [`Shard`] with `lab run`, and [`without_unsafe_words`] with `lab submit`. [`layout`] knows
//! where labs lie, and which folders have given code. [`handout`] reads the tasks of a handout.
//!
//! Boundary: reads and checks these files. Knows no test.

mod compat;
mod course;
mod dependencies;
pub mod handout;
mod lab;
pub mod layout;
mod part;
pub mod progress;
mod shard;
mod test_list;
mod toml_file;
mod unsafe_words;
mod workspace;

pub use self::compat::present_path;
pub use self::course::{COURSE_FILE, Course, HandInRules, Seeds, StarterFiles, Weights};
pub use self::lab::{Alias, CopiedFiles, Lab, OtherSolution};
pub use self::part::Part;
pub use self::shard::Shard;
pub use self::test_list::TestList;
pub use self::unsafe_words::without_unsafe_words;
#[doc(hidden)]
pub use self::workspace::solved_parts;
pub use self::workspace::{Metadata, workspace_around};

/// Reads the file at `path` and parses it. `parse` gets `None` if the file is missing. An error names the file.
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

/// Refuses a path that does not simply lead down from the root. Paths are compared as they are written, so `./raft`
/// would leave nothing out.
fn check_paths<'a>(mut paths: impl Iterator<Item = &'a String>) -> Result<(), String> {
    use std::path::{Component, Path};
    let is_plain = |path: &&String| Path::new(path).components().all(|part| matches!(part, Component::Normal(_)));
    match paths.find(|path| !is_plain(path)) {
        Some(path) => Err(format!("write the path `{path}` relative to the workspace root, without `.` or `..`")),
        None => Ok(()),
    }
}
