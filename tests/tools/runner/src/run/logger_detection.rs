//! Scans the workspace to determine whether the student's code uses the `log` crate and might install its own logger.
//!
//! `log` allows only one logger per process, and that logger cannot be replaced. If the runner installs one first, a
//! later `env_logger::init()` panics, and a later `try_init()` has no effect. Running the code cannot rule out such a
//! call, because it might happen only with certain seeds. The runner therefore decides before the first run, and does
//! not install its logger if there is any doubt.
//!
//! Only a package that depends on `log` can install a logger. The student's own crates are searched for a call that
//! does so. Any other dependency that uses `log` is assumed to install one, except for `tracing`.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use course_config::workspace_around;
use grading::suites::course;
use serde::{Deserialize, Serialize};
use toml_edit::{DocumentMut, Item};

use super::own_test::OwnTest;
use super::scan_cache::{self, Inputs};
use super::sources;

/// The functions of `log` that install a logger. The first name also finds `set_logger_racy`.
const INSTALLERS: [&str; 2] = ["set_logger", "set_boxed_logger"];

/// `tracing` depends on `log` only to emit its events as log records. The grader adds it to every submission.
const TRACING: &str = "tracing";

static HAS_COMMAND_LINE: AtomicBool = AtomicBool::new(false);

/// How a program uses the `log` crate.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Logging {
    /// The program does not depend on `log`, or `Cargo.lock` cannot be read.
    Unused,
    /// The program may write records, and installs no logger.
    WithoutLogger,
    /// The program may install its own logger. The string names the package or file that may do so.
    OwnLogger(String),
}

/// Examines the workspace around the working folder, or else the workspace in which this program was built.
pub(super) fn logging() -> Logging {
    let around = workspace_around(&std::env::current_dir().unwrap_or_default());
    let root = around.unwrap_or_else(|| Path::new(env!("CARGO_MANIFEST_DIR")).join("../../.."));
    let running = tested_folder(&root).unwrap_or_default();
    let running = running.as_path();
    let of_parts = course().parts.iter().map(|part| Path::new(&part.package));
    let folders = BTreeSet::from_iter(
        of_parts.chain([Path::new("tests")]).chain(Some(running).filter(|it| it != &Path::new(""))),
    );
    let version = format!("{} {folders:?}", sources::build_id());
    scan_cache::cached(&root, &format!("logger-{}", running.display()), &version, |inputs| {
        logging_in(inputs, &folders, running)
    })
    .unwrap_or(Logging::Unused)
}

/// Records that this process is `lab`, or a student's test that acts as `lab`.
pub(crate) fn note_command_line() {
    HAS_COMMAND_LINE.store(true, Ordering::Relaxed);
}

/// Returns the folder of the package whose tests and dev-dependencies are in this executable, or `None` for `lab`.
fn tested_folder(root: &Path) -> Option<PathBuf> {
    if let Some(test) = OwnTest::current() {
        let package = test.selection[0].strip_prefix("--package=")?;
        let part = course().parts.iter().find(|part| part.package_name() == package);
        return Some(part.map_or(package, |part| &part.package).into());
    }
    let folder = std::env::var_os("CARGO_MANIFEST_DIR").filter(|_| !HAS_COMMAND_LINE.load(Ordering::Relaxed))?;
    Some(Path::new(&folder).strip_prefix(root).ok()?.to_owned())
}

/// Determines how the packages in `folders` and their dependencies use `log`.
fn logging_in(inputs: &Inputs, folders: &BTreeSet<&Path>, running: &Path) -> Option<Logging> {
    let own = BTreeMap::from_iter(folders.iter().filter_map(|folder| Some((package_in(inputs, folder)?, folder))));
    let mut lock: DocumentMut = inputs.read("Cargo.lock")?.parse().ok()?;
    for (package, folder) in own.iter().filter(|(_, folder)| ***folder != running) {
        remove_dev_dependencies(&mut lock, package, &inputs.read(folder.join("Cargo.toml"))?.parse().ok()?);
    }
    let users = users_of_log(&lock, own.keys().cloned().collect())?;
    let logger = users.iter().find_map(|package| match own.get(package) {
        Some(folder) => {
            let mut sources = ["src"].into_iter().chain((**folder == running).then_some("tests"));
            let file = sources.find_map(|sources| installer_in(inputs, &folder.join(sources)))?;
            Some(file.display().to_string())
        }
        None => (package != TRACING).then(|| package.clone()),
    });
    Some(logger.map_or(if users.is_empty() { Logging::Unused } else { Logging::WithoutLogger }, Logging::OwnLogger))
}

/// Removes the dev-dependencies of `package` from `lock`. They are linked into neither this executable nor the
/// grader's.
fn remove_dev_dependencies(lock: &mut DocumentMut, package: &str, manifest: &DocumentMut) -> Option<()> {
    let mut locked = lock.get_mut("package")?.as_array_of_tables_mut()?.iter_mut();
    let locked = locked.find(|locked| locked.get("name").and_then(Item::as_str) == Some(package))?;
    locked.get_mut("dependencies")?.as_array_mut()?.retain(|entry| {
        let name = entry.as_str().and_then(|entry| entry.split(' ').next()).unwrap_or_default();
        let is_in = |table| manifest.get(table).is_some_and(|table| table.get(name).is_some());
        is_in("dependencies") || !is_in("dev-dependencies")
    });
    Some(())
}

fn package_in(inputs: &Inputs, folder: &Path) -> Option<String> {
    let manifest: DocumentMut = inputs.read(folder.join("Cargo.toml"))?.parse().ok()?;
    Some(manifest.get("package")?.get("name")?.as_str()?.to_owned())
}

/// Returns those of `packages` and their transitive dependencies that depend directly on `log`, ignoring the runner.
/// The search is breadth-first, so that direct dependencies, which the student will recognize, come first.
fn users_of_log(lock: &DocumentMut, mut packages: VecDeque<String>) -> Option<Vec<String>> {
    let locked = lock.get("package")?.as_array_of_tables()?;
    let (mut seen, mut users) = (BTreeSet::from([env!("CARGO_PKG_NAME").to_owned()]), Vec::new());
    while let Some(name) = packages.pop_front() {
        if !seen.insert(name.clone()) {
            continue;
        }
        let versions = locked.iter().filter(|package| package.get("name").and_then(Item::as_str) == Some(&name));
        let entries = versions.filter_map(|package| package.get("dependencies")?.as_array()).flatten();
        // An entry is a name, followed by a version if the lock has several.
        for dependency in entries.filter_map(|entry| entry.as_str()?.split(' ').next()) {
            match dependency {
                "log" => users.push(name.clone()),
                _ => packages.push_back(dependency.to_owned()),
            }
        }
    }
    Some(users)
}

/// Returns a Rust file at or below `path` that mentions one of the [`INSTALLERS`] outside a comment line.
fn installer_in(inputs: &Inputs, path: &Path) -> Option<PathBuf> {
    if let Some(entries) = inputs.list(path) {
        return entries.iter().find_map(|entry| installer_in(inputs, entry));
    }
    let source = path.extension().filter(|extension| *extension == "rs").and_then(|_| inputs.read(path))?;
    let mut code = source.lines().filter(|line| !line.trim_start().starts_with("//"));
    // Ignore the student's own functions and methods that have the same name.
    let is_method = |before: &str| before.ends_with('.') || before.ends_with("fn ");
    let names = |line: &str, name| line.match_indices(name).any(|(start, _)| !is_method(&line[..start]));
    code.any(|line| INSTALLERS.into_iter().any(|name| names(line, name))).then(|| path.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_dependency_of_the_given_crates_looks_like_a_logger() {
        let lock = include_str!("../../../../../Cargo.lock").parse().expect("it is TOML");
        let users = |package: &str| users_of_log(&lock, [package.to_owned()].into()).expect("it has packages");
        assert_eq!(users("tests"), [""; 0]);
        assert_eq!(users("env_filter"), ["env_filter"]);
    }
}
