//! Builds a debuggable executable, writes the files needed for a debugging session, and starts gdb or lldb.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs, io};

use clap::ValueEnum;
use plumbing::build_output::{Artifact, build_options};
use plumbing::cargo::{self, Program};
use serde_json::{Value, json};

use super::stops::Stops;
use crate::run::own_test::OwnTest;
use crate::run::paths::lab_folder;

const SCRIPTS: [(&str, &str); 4] = [
    ("lab_session.py", include_str!("lab_session.py")),
    ("lab_values.py", include_str!("lab_values.py")),
    ("lab_gdb.py", include_str!("lab_gdb.py")),
    ("lab_lldb.py", include_str!("lab_lldb.py")),
];

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Debugger {
    Gdb,
    Lldb,
}

impl Debugger {
    /// Returns the requested debugger, or else the first one that is installed.
    pub(crate) fn find(requested: Option<Self>) -> Result<Self, String> {
        let usual = if cfg!(target_os = "macos") { [Self::Lldb, Self::Gdb] } else { [Self::Gdb, Self::Lldb] };
        let candidates = requested.map_or(usual.to_vec(), |requested| vec![requested]);
        candidates.iter().copied().find(|debugger| on_path(debugger.name()).is_some()).ok_or_else(|| {
            let name = candidates[0].name();
            format!("{name} is not installed; on Debian, Ubuntu or WSL, run `sudo apt install {name}`. On macOS, `xcode-select --install` provides lldb")
        })
    }

    fn name(self) -> &'static str {
        match self {
            Self::Gdb => "gdb",
            Self::Lldb => "lldb",
        }
    }

    /// Returns the command that opens the session in `folder`.
    pub(crate) fn command(self, folder: &Path) -> Command {
        // Prefer `rust-gdb` or `rust-lldb`, which load Rust's pretty-printers.
        let wrapper = on_path(&format!("rust-{}", self.name()));
        let mut command = Command::new(wrapper.unwrap_or_else(|| self.name().into()));
        let mut modules = vec![folder.to_owned()];
        match self {
            Self::Gdb => _ = command.args(["--quiet", "-ex", "python import lab_gdb", "-ex", "lab start"]),
            Self::Lldb => {
                command.args(["-o", "command script import lab_lldb", "-o", "lab start"]);
                modules.extend(lldb_module_folder());
            }
        }
        modules.extend(env::var_os("PYTHONPATH").iter().flat_map(env::split_paths));
        command.env("PYTHONPATH", env::join_paths(modules).unwrap_or_default()).arg(program_in(folder));
        command
    }
}

/// Returns the folder of lldb's own Python module, which Debian's lldb does not find by itself.
fn lldb_module_folder() -> Option<PathBuf> {
    let libraries = on_path("lldb")?.canonicalize().ok()?.with_file_name("../lib");
    let mut folders = fs::read_dir(libraries).ok()?.flatten().map(|entry| entry.path().join("dist-packages"));
    folders.find(|folder| folder.join("lldb/__init__.py").is_file())
}

fn on_path(name: &str) -> Option<PathBuf> {
    env::split_paths(&env::var_os("PATH")?).map(|folder| folder.join(name)).find(|path| path.is_file())
}

fn program_in(folder: &Path) -> PathBuf {
    folder.join("lab")
}

/// Writes the executable, scripts and `plan.json` for a session, and returns their folder. `arguments` select the run.
pub(crate) fn prepare(root: &Path, arguments: &[String], stops: &Stops) -> Result<PathBuf, String> {
    let metadata = metadata(root)?;
    let mut crates = student_crates(&metadata);
    let unoptimized = with_dependents(&metadata, &crates);
    let own_test = OwnTest::current().map(|test| &test.selection);
    if own_test.is_some() {
        crates.insert(Program::LAB.package.to_owned(), root.join("tests/tests"));
    }
    let program = build(root, own_test, &unoptimized)?;
    let folder = root.join(lab_folder()).join("debug");
    let write = || -> io::Result<()> {
        fs::create_dir_all(&folder)?;
        // Use a copy, because the next `cargo lab` replaces the executable. Unlink the old copy, which may still be
        // running.
        let _ = fs::remove_file(program_in(&folder));
        fs::copy(&program, program_in(&folder))?;
        let sources = Vec::from_iter(crates.values());
        let plan = json!({ "version": 1, "arguments": arguments, "sources": sources, "stops": stops });
        fs::write(folder.join("plan.json"), plan.to_string())?;
        SCRIPTS.iter().try_for_each(|(name, text)| fs::write(folder.join(name), text))
    };
    write().map_err(|error| format!("cannot write to {}: {error}", folder.display()))?;
    Ok(folder)
}

fn metadata(root: &Path) -> Result<Value, String> {
    let output = output_of(cargo::command().current_dir(root).args(["metadata", "--no-deps", "--format-version=1"]))?;
    serde_json::from_str(&output).map_err(|error| format!("cannot read cargo's metadata: {error}"))
}

fn elements(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

/// Returns the name and the source folder of each crate that students write, and of the libraries that only they use.
fn student_crates(metadata: &Value) -> BTreeMap<String, PathBuf> {
    let root = Path::new(metadata["workspace_root"].as_str().unwrap_or_default());
    let mut crates = BTreeMap::new();
    for package in elements(&metadata["packages"]) {
        let source = Path::new(package["manifest_path"].as_str().unwrap_or_default()).with_file_name("src");
        let relative = source.strip_prefix(root).unwrap_or(&source).to_string_lossy();
        // Exclude a lab's interface crates, because changing their profile would rebuild the framework too.
        let is_interface = ["config/src", "interface/src"].iter().any(|folder| source.ends_with(folder));
        if !course_config::layout::is_given(&relative) && !is_interface {
            crates.insert(package["name"].as_str().unwrap_or_default().to_owned(), source);
        }
    }
    crates
}

/// Returns the names of `crates` and of their direct dependents. A generic function is compiled in the crate that uses
/// it, so that crate's settings decide whether a debugger can show the function's variables.
fn with_dependents<'a>(metadata: &'a Value, crates: &BTreeMap<String, PathBuf>) -> Vec<&'a str> {
    let is_listed = |package: &Value| package["name"].as_str().is_some_and(|name| crates.contains_key(name));
    let mut names = Vec::new();
    for package in elements(&metadata["packages"]) {
        // Only development and build dependencies have a kind.
        let mut dependencies = elements(&package["dependencies"]).filter(|entry| entry["kind"].is_null());
        if is_listed(package) || dependencies.any(is_listed) {
            names.extend(package["name"].as_str());
        }
    }
    names
}

/// Builds `lab`, or the test executable that `own_test` selects, and returns its path. The `unoptimized` crates are
/// built for debugging. Cargo caches that build separately from their normal one.
pub(crate) fn build(root: &Path, own_test: Option<&[String; 2]>, unoptimized: &[&str]) -> Result<PathBuf, String> {
    let mut command = cargo::command();
    match own_test {
        Some(selection) => command.args(["test", "--no-run"]).args(selection),
        None => command.arg("build").args(Program::LAB.selection()),
    };
    command.current_dir(root).arg("--message-format=json-render-diagnostics");
    // Unless the build is for a debugger, which needs the dev profile, use the same build options as this executable.
    if unoptimized.is_empty() {
        command.args(env::current_exe().ok().and_then(|program| build_options(&program)).unwrap_or_default());
    }
    for name in unoptimized {
        command.args(
            ["opt-level=0", "debug=true"].map(|setting| format!("--config=profile.dev.package.{name}.{setting}")),
        );
    }
    let messages = output_of(&mut command)?;
    // Cargo also builds a package's binaries along with its integration tests, so filter by the kind of target.
    let artifacts = messages.lines().filter_map(|line| serde_json::from_str::<Artifact>(line).ok());
    let mut wanted = artifacts.filter(|artifact| artifact.profile.test == own_test.is_some());
    let program = wanted.find_map(|artifact| artifact.executable);
    program.ok_or_else(|| "cargo produced no executable".to_owned())
}

fn output_of(command: &mut Command) -> Result<String, String> {
    let output = command.stderr(Stdio::inherit()).output().map_err(cargo::unstarted)?;
    if !output.status.success() {
        return Err("the build failed; fix the errors above".to_owned());
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
