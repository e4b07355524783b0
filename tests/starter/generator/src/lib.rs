//! Creates and updates starters. A *starter* is a student workspace that contains everything except the solution.
//!
//! Starters are generated from the [`Sources`], which are the files selected by `tests/course.toml`.
//! `cargo lab starter` reads these files from the repository. The installed `lab` command (`tests/starter`) embeds
//! them, so it also works without a clone. A [`Package`] bundles that command with its sources, ready for
//! `cargo install`. Start reading at `generate.rs`.
//!
//! Boundary: this crate only transforms files. It does not build anything, and it neither parses nor edits Rust code.

mod absent_labs;
mod archive;
mod command;
mod file_list;
mod generate;
mod git;
mod lab_registration;
mod manifest_merge;
mod manifest_names;
mod manifest_trimming;
mod markdown_docs;
mod optional_crates;
mod package;
mod package_command;
mod page_index;
mod path_dependencies;
mod prerequisites;
mod sources;
mod student_manifests;
mod test_list_codegen;
mod update;
mod write;

pub use course_config::workspace_around;

pub use self::command::StarterArguments;
pub use self::generate::Starter;
pub use self::lab_registration::add_lab;
use self::optional_crates::SolutionPiece;
pub use self::package::Package;
pub use self::package_command::PackageArguments;
pub use self::page_index::{INDEX, fit_index, index_row, is_page, linked_file};
pub use self::sources::{CHANGELOG, Files, Sources, collect};
pub use self::test_list_codegen::outdated_files;
pub use self::write::write_over;
