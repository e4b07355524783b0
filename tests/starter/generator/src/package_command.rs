//! Implements `lab package`, which packages the `lab` command for students or instructors to install.

use std::fs;
use std::path::{Path, PathBuf};

use clap::Args;
use plumbing::output_file::{FileKind, OutputFile};

use crate::command::{print, shell_word, warn_of_untracked};
use crate::optional_crates::readable_solutions;
use crate::write::write_new;
use crate::{Package, Sources};

const PACKAGE: FileKind = FileKind::new("a package", |head| crate::archive::begins_in(head, Package::NAME));

/// The file extensions that select a gzipped tar archive.
const ARCHIVES: [&str; 3] = [".tar.gz", ".tgz", ".crate"];
/// The extensions of unsupported archive formats. They are rejected, because the user would not expect to get a folder.
const OTHER_ARCHIVES: [&str; 7] = [".zip", ".tar", ".gz", ".xz", ".bz2", ".zst", ".7z"];

/// Package the `lab` command for your students, without the grader or the solution.
///
/// Students install the package and use `lab starter` to create and update their workspaces.
#[derive(Args, Debug)]
pub struct PackageArguments {
    /// The archive to write, such as raftlab.tar.gz, or a new or empty folder
    #[arg(value_name = "FILE_OR_DIR")]
    place: PathBuf,
    /// The parts to assign, such as 2a,2b. Other crates that they depend on, such as Raft, are included with their
    /// solutions [default: the same parts as `lab starter`]
    #[arg(long, value_name = "PARTS", value_delimiter = ',')]
    parts: Vec<String>,
    /// Create the instructor package instead, which includes the grader and the Raft solution
    #[arg(long, conflicts_with = "parts")]
    instructor: bool,
}

impl PackageArguments {
    /// Writes the package from `sources`. `clone` is the repository that the sources were read from, if any.
    ///
    /// # Errors
    ///
    /// Fails if no starter can be created for the parts, or if the package cannot be written.
    pub fn execute(&self, sources: &Sources, clone: Option<&Path>) -> Result<(), String> {
        let parts = if self.parts.is_empty() { sources.default_part_names()? } else { self.parts.clone() };
        let (package, purpose) = if self.instructor {
            (
                Package::for_instructor(sources)?,
                "the instructor package, which includes the grader. Do not share it with students".into(),
            )
        } else {
            let names = Vec::from_iter(sources.course()?.select(&parts)?.iter().map(|part| part.name.clone()));
            (Package::for_course(sources, &parts)?, format!("the student package for parts {}", names.join(", ")))
        };
        warn_of_untracked(sources, clone);
        let steps = self.write(&package)?;
        let solution = match readable_solutions(package.solved_crates(), &package.pieces) {
            Some(solutions) => format!("Anyone who has this package can read {solutions}."),
            None => "It contains no solutions.".to_owned(),
        };
        let shown = shell_word(&self.place);
        print(&format!(
            "Created {shown}, {purpose}.\n{solution}\nTo install it and get started:\n{steps}\n  lab starter my-raft\n"
        ))
    }

    /// Writes the package, and returns the commands that install it.
    fn write(&self, package: &Package) -> Result<String, String> {
        let name = self.place.to_string_lossy().to_lowercase();
        let ends_with = |endings: &[&str]| endings.iter().any(|ending| name.ends_with(ending));
        let (shown, install) = (shell_word(&self.place), "cargo install --locked --path");
        if ends_with(&ARCHIVES) {
            // Ignore errors here, because writing the file below then fails too.
            let _ = self.place.parent().map(fs::create_dir_all);
            OutputFile::new(self.place.clone(), PACKAGE, &[])?.write(|to| to.write_all(&package.archive()))?;
            Ok(format!("  tar -xf {shown}\n  {install} {}", Package::NAME))
        } else if ends_with(&OTHER_ARCHIVES) {
            Err(format!("{shown}: a package must be a gzipped tar archive or a folder; end the name with .tar.gz"))
        } else {
            write_new(package.files(), &self.place, "or a file name that ends in .tar.gz")?;
            Ok(format!("  {install} {shown}"))
        }
    }
}
