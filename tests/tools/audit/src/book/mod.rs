//! Builds the manual with mdBook, in one edition for students and one for instructors.
//!
//! Pages keep their paths and appear in the order of the manual's index. The book can be read offline without a clone,
//! because it includes the source files that its pages link to and the runs that its pictures show.

mod chapter;
mod code_sections;
mod pictured_runs;
mod source_pages;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use starter::{Files, INDEX, Sources, Starter, collect, fit_index, index_row, is_page, write_over};

use self::chapter::Chapters;
pub use self::pictured_runs::PicturedRuns;

/// The settings for mdBook. Its preprocessors are off because they rename README files, which would break links.
const SETTINGS: &str = "\
[build]
create-missing = false
use-default-preprocessors = false

[output.html]
additional-css = ['narrow_tables.css']
additional-js = ['narrow_tables.js']
no-section-label = true
smart-punctuation = false
playground.runnable = false
print.enable = false
search.boost-title = 5
search.use-boolean-and = true
";

/// The pages of one book, and all files that they may link to.
#[derive(Debug)]
pub struct Edition {
    name: &'static str,
    title: &'static str,
    files: Files,
    /// The files and folders that the book must not show. Links to them become plain text.
    withheld: Vec<PathBuf>,
}

impl Edition {
    /// Returns the student edition, which covers `parts`, or all parts of the course if `parts` is empty.
    ///
    /// # Errors
    ///
    /// If a starter cannot be generated for these parts.
    pub fn for_students(sources: &Sources, parts: &[String]) -> Result<Self, String> {
        let starter = Starter::new(sources, &if parts.is_empty() { sources.part_names()? } else { parts.to_vec() })?;
        let (mut files, withheld) = (starter.files().clone(), starter.solution_folders());
        if parts.is_empty() {
            // Use the README of the default starter, because that is the workspace that students begin with.
            let usual = Starter::new(sources, &sources.default_part_names()?)?;
            files.insert("README.md".into(), usual.files()[Path::new("README.md")].clone());
        }
        files.retain(|path, _| !withheld.iter().any(|folder| path.starts_with(folder)));
        Ok(Self { name: "students", title: "Raftlab", files, withheld })
    }

    /// Returns the instructor edition, which contains all pages of the repository at `root`.
    ///
    /// # Errors
    ///
    /// If a file cannot be read.
    pub fn for_instructors(sources: &Sources, root: &Path) -> Result<Self, String> {
        let copied = sources.course()?.starter.copied;
        let names = copied.iter().map(String::as_str).chain([
            "README.md",
            starter::CHANGELOG,
            ".ci",
            ".devcontainer",
            ".github",
        ]);
        let mut files = collect(root, names.filter(|name| root.join(name).exists()))?;
        let template = PathBuf::from("tests/starter/templates/README.md");
        files.remove(&template);
        fit_index(&mut files);
        Ok(Self { name: "instructors", title: "Raftlab for instructors", files, withheld: vec![template] })
    }

    /// Builds the book in a subfolder of `books`, and returns that subfolder.
    ///
    /// # Errors
    ///
    /// If a link is broken, a file cannot be written, or mdBook is missing or fails.
    pub fn build(&self, books: &Path, runs: &PicturedRuns) -> Result<PathBuf, String> {
        let Chapters { mut pages, attachments, .. } = Chapters::of(self, runs)?;
        pages.insert("SUMMARY.md".into(), self.summary()?.into_bytes());
        let settings = format!("[book]\ntitle = \"{}\"\n\n{SETTINGS}", self.title);
        let (input, output) = (books.join("input").join(self.name), books.join(self.name));
        if input.exists() {
            fs::remove_dir_all(&input).map_err(|error| format!("{}: {error}", input.display()))?;
        }
        let setup = [
            ("book.toml", settings.as_str()),
            ("narrow_tables.css", include_str!("narrow_tables.css")),
            ("narrow_tables.js", include_str!("narrow_tables.js")),
        ];
        write_over(&Files::from(setup.map(|(name, text)| (name.into(), text.into()))), &input)?;
        write_over(&pages, &input.join("src"))?;
        run_mdbook(&input, &output)?;
        write_over(&attachments, &output)?;
        Ok(output)
    }

    /// Generates mdBook's table of contents from the sections and pages in the manual's index.
    fn summary(&self) -> Result<String, String> {
        let index = self.files.get(Path::new(INDEX)).ok_or(format!("the book needs {INDEX}; add it to the starter"))?;
        let mut summary = "# Summary\n".to_owned();
        for line in String::from_utf8_lossy(index).lines() {
            if let Some(section) = line.strip_prefix("## ") {
                summary += &format!("\n# {section}\n\n");
            } else if let Some((title, page)) = index_row(line) {
                summary += &format!("- [{title}](<{}>)\n", page.display().to_string().replace('\\', "/"));
            }
        }
        Ok(format!("{summary}\n[All pages]({INDEX})\n"))
    }

    fn pages(&self) -> impl Iterator<Item = (&PathBuf, &Vec<u8>)> {
        self.files.iter().filter(|(path, _)| is_page(path))
    }
}

/// Runs mdBook, which empties `output` first.
fn run_mdbook(input: &Path, output: &Path) -> Result<(), String> {
    const ADVICE: &str = "install mdBook 0.5 with `cargo install --locked mdbook`";
    let mut mdbook = Command::new("mdbook");
    mdbook.arg("build").arg(input).arg("--dest-dir").arg(output).env("MDBOOK_LOG", "warn");
    let status = mdbook.status().map_err(|error| format!("cannot start mdbook: {error}; {ADVICE}"))?;
    if status.success() { Ok(()) } else { Err(format!("mdbook failed; fix the errors above, or {ADVICE}")) }
}
