//! Finds out from a workspace's files whether its program uses the `log` crate, and whether it may install a logger.
//!
//! `log` accepts one logger in a process, and never gives it up. A later `env_logger::init()` panics, and a later
//! `try_init()` does nothing. No run shows that such a call will never come, since it may depend on the seed. So the
//! decision is made before the first run, and errs towards the student's logger. Only a package that depends on `log`
//! can install a logger: the sources of the student's crates are searched for the call, and any other package counts as
//! a logger.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs;
use std::path::{Path, PathBuf};

use course_config::{Course, Metadata, workspace_around};
use toml_edit::{DocumentMut, Item};

/// The functions of `log` that install a logger. The first name also finds `set_logger_racy`.
const INSTALLERS: [&str; 2] = ["set_logger", "set_boxed_logger"];

/// The first handout which says that the arguments of a record are evaluated in every run.
const HANDOUT_WITH_LOGGER: i64 = 3;

/// How a program uses the `log` crate.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Logging {
    /// The program does not depend on `log`, or its `Cargo.lock` cannot be read. Or it was written for a handout without a
    /// logger, so that its records may have arguments that must not be evaluated, and `RUST_LOG` does not ask for them.
    Unused,
    /// The program may write records, and installs no logger.
    WithoutLogger,
    /// The program may install a logger, in the package or the file that is named.
    OwnLogger(String),
}

/// Examines the workspace around the working folder, or else the workspace in which this program was built.
pub(super) fn logging() -> Logging {
    let around = workspace_around(&std::env::current_dir().unwrap_or_default());
    let root = around.unwrap_or_else(|| Path::new(env!("CARGO_MANIFEST_DIR")).join("../../.."));
    // A test of the student's own may be in any package of the workspace.
    let running = std::env::var_os("CARGO_MANIFEST_DIR").map(PathBuf::from).filter(|folder| folder.starts_with(&root));
    let expects_logger = || {
        let handout = Metadata::read(&root).ok().and_then(|metadata| metadata.handout);
        handout >= Some(HANDOUT_WITH_LOGGER) || super::variable("RUST_LOG").is_some()
    };
    logging_in(&root, running)
        .filter(|logging| *logging != Logging::WithoutLogger || expects_logger())
        .unwrap_or(Logging::Unused)
}

fn logging_in(root: &Path, running: Option<PathBuf>) -> Option<Logging> {
    let parts = Course::read(root).ok()?.parts;
    let folders = parts.iter().map(|part| root.join(&part.package)).chain([root.join("tests")]).chain(running);
    let named = |folder: PathBuf| {
        let manifest = toml(&folder.join("Cargo.toml"))?;
        Some((manifest.get("package")?.get("name")?.as_str()?.to_owned(), folder))
    };
    let own: BTreeMap<String, PathBuf> = BTreeSet::from_iter(folders).into_iter().filter_map(named).collect();
    let users = users_of_log(&toml(&root.join("Cargo.lock"))?, own.keys().cloned().collect())?;
    let logger = users.iter().find_map(|package| match own.get(package) {
        Some(folder) => {
            let file = ["src", "tests"].iter().find_map(|sources| installer_in(&folder.join(sources)))?;
            Some(file.strip_prefix(root).unwrap_or(&file).display().to_string())
        }
        None => Some(package.clone()),
    });
    Some(logger.map_or(if users.is_empty() { Logging::Unused } else { Logging::WithoutLogger }, Logging::OwnLogger))
}

fn toml(path: &Path) -> Option<DocumentMut> {
    fs::read_to_string(path).ok()?.parse().ok()
}

/// Returns the packages that depend on `log`, among `packages` and all their dependencies, except for this crate's. A
/// direct dependency, which a student knows, comes before its own dependencies.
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

/// Returns a Rust file at or below `path` that names one of the [`INSTALLERS`], in a line that is no comment.
fn installer_in(path: &Path) -> Option<PathBuf> {
    if let Ok(entries) = fs::read_dir(path) {
        return entries.flatten().find_map(|entry| installer_in(&entry.path()));
    }
    let source = path.extension().filter(|extension| *extension == "rs").and_then(|_| fs::read_to_string(path).ok())?;
    let mut code = source.lines().filter(|line| !line.trim_start().starts_with("//"));
    // A method of the program's own may have the same name.
    let is_method = |before: &str| before.ends_with('.') || before.ends_with("fn ");
    let names = |line: &str, name| line.match_indices(name).any(|(start, _)| !is_method(&line[..start]));
    code.any(|line| INSTALLERS.into_iter().any(|name| names(line, name))).then(|| path.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_dependency_of_the_given_crates_looks_like_a_logger() {
        let lock = toml(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../Cargo.lock")).expect("it is TOML");
        let users = |package: &str| users_of_log(&lock, [package.to_owned()].into()).expect("it has packages");
        assert_eq!(users("tests"), [""; 0]);
        assert_eq!(users("env_filter"), ["env_filter"]);
    }
}
