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

/// Returns the path of the HTML page with this name, relative to the workspace root.
pub(crate) fn page_of(name: &str) -> String {
    format!("{}.html", stem(name))
}

/// Returns the name of the page that shows this seed or this saved run, so that a report's link stays true while
/// commands report other runs.
pub(crate) fn page_name_of_run(job: Job, saved: Option<&Saved>) -> String {
    let suffix = strictness::suffix(job.strictness);
    let Some(path) = saved.map(|saved| Path::new(&saved.path)) else { return format!("{job}{suffix}") };
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let is_own = !path.starts_with(DEFAULT_FOLDER) && !path.starts_with(lab_folder());
    let name = format!("{}{}{suffix}", if is_own { "run-" } else { "" }, stem.trim_end_matches(&suffix));
    path.with_file_name(name).to_string_lossy().into_owned()
}

/// Returns the path of the `.run` file in which the shrunk run of `job` is saved. `suffix` is added to the file's name
/// before the extension.
pub(crate) fn run_file_of(job: Job, suffix: &str) -> String {
    format!("{}-{}{suffix}.run", stem(&job.case.to_string()), job.seed)
}

/// Returns the path of the `.run` file for a variant of a seed or of a saved run. `suffix` names the variant.
pub(crate) fn variant_of(job: Job, saved: Option<&Saved>, suffix: &str) -> String {
    format!("{}{suffix}.run", stem(&page_name_of_run(job, saved)))
}

/// Returns the path of the file that contains the command-line arguments of the most recent failing run.
pub(crate) fn latest_failure_file() -> PathBuf {
    lab_folder().join("latest-failure-1")
}

/// Returns the path of the scenario file called `name` that the `lab` command writes.
pub(crate) fn scenario_of(name: &str) -> String {
    format!("{}.scenario", stem(name))
}

/// Returns a path without an extension for the files of a test case. If the case is a student's file in some folder, a
/// hash of that folder keeps it apart from files with the same name.
fn stem(case: &str) -> String {
    let (folder, name) = case.rsplit_once(std::path::is_separator).unwrap_or(("", case));
    let name = name.replace(" --", "-").replace(' ', "-");
    let mut name = name.replace(|char: char| !char.is_alphanumeric() && !"-_.".contains(char), "");
    let is_ours = Path::new(folder).starts_with(lab_folder()) || Path::new(folder).iter().any(|name| name == "target");
    if !folder.is_empty() && !is_ours {
        name = format!("{:04x}-{name}", crc32fast::hash(folder.as_bytes()) as u16);
    }
    // Use forward slashes, which Windows also accepts and which no shell treats as escapes.
    format!("{}/{name}", lab_folder().to_string_lossy().replace(std::path::MAIN_SEPARATOR, "/"))
}
