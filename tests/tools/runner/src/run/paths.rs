//! Builds the paths of HTML pages, shrunk runs and stored results, relative to the workspace root.

use std::env;
use std::path::{Path, PathBuf};

use super::job::Job;
use super::saved::Saved;
use super::strictness;

/// The folder for HTML pages, shrunk runs and stored results, unless `CARGO_TARGET_DIR` is set.
pub(crate) const DEFAULT_FOLDER: &str = "target/lab";

/// Returns the folder for HTML pages, shrunk runs and stored results: `lab` in cargo's target folder.
pub(crate) fn lab_folder() -> PathBuf {
    let Some(target) = env::var_os("CARGO_TARGET_DIR").filter(|target| !target.is_empty()) else {
        return DEFAULT_FOLDER.into();
    };
    // A relative path is relative to where cargo was invoked. `cargo test` changes the working folder, but not `PWD`.
    let bases = [env::current_dir().ok(), env::var_os("PWD").map(PathBuf::from)];
    let targets: Vec<PathBuf> = bases.iter().flatten().map(|base| base.join(&target)).collect();
    let found = targets.iter().find(|target| target.is_dir()).or(targets.first());
    found.map_or_else(|| DEFAULT_FOLDER.into(), |target| target.join("lab"))
}

/// Returns the path of the HTML page that shows a test's failed run, relative to the workspace root.
pub(crate) fn page_of(test: &str) -> String {
    format!("{}.html", stem(test))
}

/// Returns the name of a report's page. It is the test's name, so that a student can reload the page after the next report.
pub(crate) fn page_name_of_report(job: Job, saved: Option<&Saved>) -> String {
    // A student's own file may be reported beside a seed of its test.
    let is_own = |path: &Path| !path.starts_with(DEFAULT_FOLDER) && !path.starts_with(lab_folder());
    if saved.is_some_and(|saved| is_own(Path::new(&saved.path))) {
        return page_name_of_run(job, saved);
    }
    format!("{}{}", job.case, strictness::suffix(job.strictness))
}

/// Returns a name for a page that shows only this seed or this saved run.
pub(crate) fn page_name_of_run(job: Job, saved: Option<&Saved>) -> String {
    let suffix = strictness::suffix(job.strictness);
    match saved.and_then(|saved| Path::new(&saved.path).file_stem()) {
        Some(stem) => format!("run-{}{suffix}", stem.display()),
        None => format!("{job}{suffix}"),
    }
}

/// Returns the path of the `.run` file in which the shrunk run of `job` is saved. `suffix` is added to the file's name
/// before the extension.
pub(crate) fn run_file_of(job: Job, suffix: &str) -> String {
    format!("{}-{}{suffix}.run", stem(&job.case.to_string()), job.seed)
}

/// Returns the path of the file that contains the command-line arguments of the most recent failing run.
pub(crate) fn latest_failure_file() -> PathBuf {
    lab_folder().join("latest-failure-1")
}

/// Returns the path of the scenario file called `name` that the `lab` command writes.
pub(crate) fn scenario_of(name: &str) -> String {
    format!("{}.scenario", stem(name))
}

/// Returns a path without an extension for the files of a test case. A scenario file's folder is left out.
fn stem(case: &str) -> String {
    let name = case.rsplit(std::path::is_separator).next().unwrap_or(case).replace(" --", "-").replace(' ', "-");
    let name = name.replace(|char: char| !char.is_alphanumeric() && !"-_.".contains(char), "");
    // Use forward slashes, which Windows also accepts and which no shell treats as escapes.
    format!("{}/{name}", lab_folder().to_string_lossy().replace(std::path::MAIN_SEPARATOR, "/"))
}
