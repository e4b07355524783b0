//! Implements `lab book`, which builds both editions of the manual.

use std::path::Path;

use clap::Args;
use course::book::{Edition, PicturedRuns};
use runner::cli::print;
use starter::Sources;

/// Build the manual with mdBook into target/book/students (without solutions) and target/book/instructors
#[derive(Args)]
pub(crate) struct Book {
    /// The parts to include in the student edition, such as 2a,2b [default: all parts of the course]
    #[arg(long, value_delimiter = ',')]
    parts: Vec<String>,
}

impl Book {
    pub(crate) fn execute(self, sources: &Sources, root: &Path) -> Result<(), String> {
        let editions = [Edition::for_students(sources, &self.parts)?, Edition::for_instructors(sources, root)?];
        let books = root.join("target/book");
        let runs = PicturedRuns::replay(&sources.files, root, &books.join("input"))?;
        for edition in editions {
            print(&format!("wrote {}\n", edition.build(&books, &runs)?.join("index.html").display()));
        }
        Ok(())
    }
}
