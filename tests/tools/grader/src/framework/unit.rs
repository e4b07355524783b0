//! Records how cargo invokes the compiler for each crate, so that the grader can repeat the invocation for a
//! submission.
//!
//! Using cargo itself would require a writable copy of the target folder and the registry for every submission. When
//! invoked directly, the compiler can read the prebuilt framework in place, and can be sandboxed separately for each
//! crate.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use serde::{Deserialize, Serialize};

use crate::files::at;

/// The environment variable that makes this program act as cargo's rustc wrapper. It names the folder for the records.
pub(super) const RECORDS: &str = "LAB_RECORD_COMPILER";

/// One recorded compiler invocation.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Unit {
    /// The package's folder, relative to the workspace root.
    pub(crate) folder: String,
    pub(crate) arguments: Vec<String>,
    /// The variables that cargo and the package's build script set for the compiler.
    pub(crate) environment: BTreeMap<String, String>,
}

impl Unit {
    /// Returns the argument that follows each occurrence of `flag`.
    fn values<'a>(&'a self, flag: &'a str) -> impl Iterator<Item = &'a str> {
        self.arguments.array_windows().filter(move |[word, _]| word == flag).map(|[_, value]| value.as_str())
    }

    pub(crate) fn is_program(&self) -> bool {
        self.values("--crate-type").any(|kind| kind == "bin")
    }

    /// Returns the file stem shared by this invocation's outputs, such as `raft-0123abcd`.
    pub(crate) fn stem(&self) -> String {
        let extra = self.values("-C").find_map(|option| option.strip_prefix("extra-filename="));
        format!("{}{}", self.values("--crate-name").next().unwrap_or_default(), extra.unwrap_or_default())
    }

    /// Returns the stems of the crates that this crate uses directly.
    pub(crate) fn dependencies(&self) -> impl Iterator<Item = &str> {
        self.values("--extern").filter_map(|value| stem_of(Path::new(value.split_once('=')?.1)))
    }
}

/// Returns the stem of a compiled library, such as `raft-0123abcd` for `libraft-0123abcd.rlib`.
pub(crate) fn stem_of(library: &Path) -> Option<&str> {
    library.file_stem()?.to_str()?.strip_prefix("lib")
}

/// If cargo started this process as its rustc wrapper, records the invocation, runs it, and returns its exit code.
pub(crate) fn run_as_compiler_wrapper() -> Option<ExitCode> {
    let records = PathBuf::from(std::env::var_os(RECORDS)?);
    let mut words = std::env::args().skip(1);
    let (compiler, arguments) = (words.next()?, Vec::from_iter(words));
    let status = record(&records, &arguments).and_then(|()| Command::new(compiler).args(&arguments).status());
    let code = status.inspect_err(|error| eprintln!("error: {error}")).ok().and_then(|status| status.code());
    Some(code.and_then(|code| u8::try_from(code).ok()).map_or(ExitCode::FAILURE, ExitCode::from))
}

fn record(records: &Path, arguments: &[String]) -> std::io::Result<()> {
    // Ignore invocations outside any package, which cargo uses only to query the compiler.
    let root = std::env::current_dir()?;
    let package = std::env::var_os("CARGO_MANIFEST_DIR").map(PathBuf::from);
    let Some(folder) = package.as_ref().and_then(|package| package.strip_prefix(root).ok()) else { return Ok(()) };
    let is_for_compiler = |name: &str| {
        ["CARGO_PKG_", "CARGO_CRATE_NAME", "CARGO_BIN_NAME", "LAB_SOURCES"].iter().any(|start| name.starts_with(start))
    };
    let variables =
        std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let unit = Unit {
        folder: folder.to_string_lossy().into_owned(),
        arguments: arguments.to_owned(),
        environment: variables.filter(|(name, _)| is_for_compiler(name)).collect(),
    };
    if unit.stem().starts_with("build_script_") || unit.values("--out-dir").next().is_none() {
        return Ok(());
    }
    std::fs::write(records.join(unit.stem()), serde_json::to_vec(&unit)?)
}

/// Reads the recorded invocations for the crates in `folders` and all crates that depend on them. Each crate comes
/// after its dependencies, so the binary is last.
pub(super) fn read_dependents(records: &Path, folders: &[String]) -> Result<Vec<Unit>, String> {
    let mut all = BTreeMap::new();
    for entry in std::fs::read_dir(records).map_err(at(records))? {
        let path = entry.map_err(at(records))?.path();
        let unit: Unit = serde_json::from_slice(&std::fs::read(&path).map_err(at(&path))?)
            .map_err(|error| at(&path)(error.into()))?;
        all.insert(unit.stem(), unit);
    }
    let (mut seen, mut dependents) = (BTreeSet::new(), Vec::new());
    for program in all.values().filter(|unit| unit.is_program()) {
        visit(program, &all, folders, &mut seen, &mut dependents);
    }
    let lacks = |folder: &&String| !dependents.iter().any(|unit| unit.folder == **folder);
    match folders.iter().find(lacks) {
        Some(folder) => Err(format!("the workspace's tests do not depend on {folder}; check tests/Cargo.toml")),
        None => Ok(dependents),
    }
}

fn visit(
    unit: &Unit,
    all: &BTreeMap<String, Unit>,
    folders: &[String],
    seen: &mut BTreeSet<String>,
    found: &mut Vec<Unit>,
) {
    if !seen.insert(unit.stem()) {
        return;
    }
    unit.dependencies().filter_map(|stem| all.get(stem)).for_each(|used| visit(used, all, folders, seen, found));
    if folders.contains(&unit.folder) || unit.dependencies().any(|stem| found.iter().any(|other| other.stem() == stem))
    {
        found.push(unit.clone());
    }
}
