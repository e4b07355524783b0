//! Generates an HTML page for each run that is pictured in the manual.
//!
//! Each picture folder contains a `digests` file. Each line of that file lists a picture's name, the view that it
//! shows, a digest, and the command that produced the run.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use starter::Files;

/// The HTML pages of the runs that the manual's pictures show, keyed by the path of the picture.
#[derive(Debug, Default)]
pub struct PicturedRuns(BTreeMap<PathBuf, PicturedRun>);

#[derive(Debug)]
pub(super) struct PicturedRun {
    pub(super) page: Vec<u8>,
    /// The text after `#event=` in the page's URL: the number of the pictured event, plus any display settings.
    pub(super) view: String,
}

impl PicturedRuns {
    /// Replays each pictured run with this executable in the workspace at `root`. Temporary files go in `scratch`.
    ///
    /// # Errors
    ///
    /// If a `digests` file is corrupt, or if a run has a finding, because its page would then quote the solution.
    pub fn replay(files: &Files, root: &Path, scratch: &Path) -> Result<Self, String> {
        let mut runs = BTreeMap::new();
        for (path, bytes) in files.iter().filter(|(path, _)| path.ends_with("pictures/digests")) {
            for line in String::from_utf8_lossy(bytes).lines() {
                let words = Vec::from_iter(line.split(' '));
                let [name, view, _, "cargo", "lab", arguments @ .., "--open"] = &words[..] else {
                    return Err(format!("{} is corrupt; regenerate it with `make pictures`", path.display()));
                };
                let page = page_of(arguments, root, scratch).map_err(|error| {
                    format!("the book needs a passing run of `cargo lab {}`: {error}", arguments.join(" "))
                })?;
                let page = linked_to_book(&page, path).into_bytes();
                runs.insert(path.with_file_name(format!("{name}.png")), PicturedRun { page, view: (*view).to_owned() });
            }
        }
        Ok(Self(runs))
    }

    pub(super) fn of_picture(&self, picture: &Path) -> Option<&PicturedRun> {
        self.0.get(picture)
    }
}

/// Redirects a run page's link to the manual, which assumes that the page is in `target/lab`, for a page beside `file`.
fn linked_to_book(page: &str, file: &Path) -> String {
    let root = "../".repeat(file.components().count() - 1);
    page.replace("\"../../labsim/docs/scheduler.md#", &format!("\"{root}labsim/docs/scheduler.html#"))
}

fn page_of(arguments: &[&str], root: &Path, scratch: &Path) -> std::io::Result<String> {
    fs::create_dir_all(scratch)?;
    let file = scratch.join("run.html");
    let mut lab = Command::new(std::env::current_exe()?);
    let output = lab.args(arguments).args(["--strict", "--html"]).arg(&file).current_dir(root).output()?;
    if !output.status.success() {
        return Err(std::io::Error::other(String::from_utf8_lossy(&output.stderr).into_owned()));
    }
    fs::read_to_string(file)
}
