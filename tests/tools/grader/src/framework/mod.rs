//! Builds and caches the *framework*, which is the grading workspace compiled with the skeleton code. The same build is
//! reused for every submission, and by later invocations of the grader.
//!
//! Cargo runs in the cache's `build` folder, which only one grader can use at a time, and recompiles only what has
//! changed since the previous build. The output is then hard-linked or copied into a folder that is named after the
//! workspace's digest and is never modified again. This allows graders on several machines to share one cache.

mod unit;

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, SystemTime};

use plumbing::build_output::Artifact;
use plumbing::cargo::Program;
use serde::{Deserialize, Serialize};
use starter::Files;
use toml_edit::DocumentMut;

pub(crate) use self::unit::{Unit, run_as_compiler_wrapper, stem_of};
use crate::files::{self, at};
use crate::workspace::{TOOLCHAIN_FILES, Workspace};

/// The version of a built framework's layout. It is part of the folder name, so incompatible releases do not collide.
const LAYOUT: u32 = 1;
/// The file that describes a built framework. Its modification time records when the framework was last used.
const DESCRIPTION: &str = "framework.json";
const LOCK: &str = "Cargo.lock";
const UNUSED_TIME_MAX: Duration = Duration::from_secs(14 * 24 * 60 * 60);

pub(crate) struct Framework {
    folder: PathBuf,
    /// A digest of the workspace and the compiler's version.
    pub(crate) digest: String,
    pub(crate) toolchain: Toolchain,
    pub(crate) description: Description,
}

/// The information recorded while building a framework.
#[derive(Serialize, Deserialize)]
pub(crate) struct Description {
    /// The compiler invocations that depend on a submission's sources. The last one links `lab`.
    pub(crate) units: Vec<Unit>,
    pub(crate) version: String,
    pub(crate) tests: Vec<ListedTest>,
}

/// A line of `lab list --json`.
#[derive(Serialize, Deserialize)]
pub(crate) struct ListedTest {
    pub(crate) part: String,
    pub(crate) points: u64,
}

/// The Rust toolchain that a workspace selects.
pub(crate) struct Toolchain {
    pub(crate) sysroot: PathBuf,
    /// The output of `rustc --version`.
    pub(crate) version: String,
}

impl Framework {
    /// Returns the framework for `workspace`, building it first if it is not in the `cache`.
    pub(crate) fn prepare(workspace: &Workspace, cache: &Path) -> Result<Self, String> {
        let cache = fs::create_dir_all(cache).and_then(|()| cache.canonicalize()).map_err(at(cache))?;
        let sources = with_allowed_dependencies(workspace)?;
        let toolchain = Toolchain::of(&sources)?;
        let mut inputs = sources.clone();
        inputs.insert("rustc --version".into(), toolchain.version.clone().into_bytes());
        let digest = files::digest(&inputs);
        let folder = cache.join(format!("framework-{LAYOUT}-{}-{digest}", std::env::consts::ARCH));
        let described = folder.join(DESCRIPTION);
        if !described.exists() {
            let lock = files::open_or_create(&cache.join("build.lock"))?;
            if !files::try_lock(&lock) {
                eprintln!("waiting for another grader to finish building in {}", cache.display());
                lock.lock().map_err(at(&cache))?;
            }
            if !described.exists() {
                eprintln!("building the tests in {}; this takes a few minutes the first time", cache.display());
                build(&sources, &workspace.student_crates(), &cache.join("build"), &folder)?;
                remove_unused(&cache);
            }
        }
        // Mark the framework as used. Errors are ignored because the cache may be read-only.
        let _ = File::options().append(true).open(&described).and_then(|file| file.set_modified(SystemTime::now()));
        let description = serde_json::from_slice(&fs::read(&described).map_err(at(&described))?);
        let description = description.map_err(|error| {
            format!("the cached build in {} is corrupt ({error}); delete it and try again", folder.display())
        })?;
        Ok(Self { folder, digest, toolchain, description })
    }

    pub(crate) fn workspace(&self) -> PathBuf {
        self.folder.join("workspace")
    }

    /// Returns the workspace's `Cargo.lock`, which `lab` reads to detect whether a program uses the `log` crate.
    pub(crate) fn lock_file(&self) -> Result<Files, String> {
        starter::collect(&self.workspace(), [LOCK])
    }

    /// Returns the folder containing the compiled crates that do not depend on the submission.
    pub(crate) fn libraries(&self) -> PathBuf {
        self.folder.join("libraries")
    }

    /// Returns the folder containing the skeleton builds of the student crates and of the crates that depend on them.
    pub(crate) fn given_libraries(&self) -> PathBuf {
        self.folder.join("given")
    }

    /// Returns the path of the `lab` that was built from the workspace alone, without any submitted code.
    pub(crate) fn supervisor(&self) -> PathBuf {
        self.folder.join("lab")
    }
}

impl Toolchain {
    /// Queries the compiler that rustup selects for a workspace with these files.
    pub(crate) fn of(sources: &Files) -> Result<Self, String> {
        let folder = tempfile::tempdir().map_err(at(&std::env::temp_dir()))?;
        let choice = sources.iter().filter(|(path, _)| TOOLCHAIN_FILES.iter().any(|name| *path == Path::new(name)));
        starter::write_over(&choice.map(|(path, bytes)| (path.clone(), bytes.clone())).collect(), folder.path())?;
        let ask = |question: &[&str]| output_of(tool("rustc", folder.path()).args(question));
        Ok(Self { sysroot: ask(&["--print", "sysroot"])?.into(), version: ask(&["--version"])? })
    }

    pub(crate) fn compiler(&self) -> PathBuf {
        self.sysroot.join("bin/rustc")
    }
}

/// Returns a command that runs `cargo` or `rustc` in `folder`.
fn tool(name: &str, folder: &Path) -> Command {
    let mut command = Command::new(name);
    // `cargo lab` sets this variable, which would override the workspace's toolchain file.
    if TOOLCHAIN_FILES.iter().any(|name| folder.join(name).exists()) {
        command.env_remove("RUSTUP_TOOLCHAIN");
    }
    command.current_dir(folder).stdin(Stdio::null());
    command
}

/// Runs a command and returns its standard output. Standard error is inherited.
fn output_of(command: &mut Command) -> Result<String, String> {
    let name = command.get_program().display().to_string();
    let output = command.stderr(Stdio::inherit()).output().map_err(|error| match error.kind() {
        std::io::ErrorKind::NotFound => format!("{name} is not installed; install Rust from https://rustup.rs first"),
        _ => format!("cannot start {name}: {error}"),
    })?;
    if !output.status.success() {
        return Err(format!("{name} failed in the grading workspace; fix the errors above and try again"));
    }
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

/// Returns the workspace's files, with every allowed dependency added to each student crate.
fn with_allowed_dependencies(workspace: &Workspace) -> Result<Files, String> {
    let mut files = workspace.files.clone();
    for folder in workspace.student_crates() {
        let path = Path::new(&folder).join("Cargo.toml");
        let text = files.get(&path).map(|bytes| String::from_utf8_lossy(bytes).parse::<DocumentMut>());
        let mut manifest =
            text.and_then(Result::ok).ok_or_else(|| format!("{} is missing or is not valid TOML", path.display()))?;
        for name in &workspace.course.submission.dependencies {
            if manifest.get("dependencies").is_none_or(|listed| listed.get(name).is_none()) {
                manifest["dependencies"][name]["workspace"] = toml_edit::value(true);
            }
        }
        files.insert(path, manifest.to_string().into_bytes());
    }
    Ok(files)
}

/// Builds `sources` with cargo in the folder `work`, and moves the result to the new folder `finished`.
fn build(sources: &Files, crates: &[String], work: &Path, finished: &Path) -> Result<(), String> {
    let [root, records, target, new] = ["workspace", "records", "target", "new"].map(|name| work.join(name));
    synchronise(sources, crates, &root)?;
    for folder in [&records, &new] {
        files::remove_folder(folder)?;
        fs::create_dir(folder).map_err(at(folder))?;
    }
    // Cargo's fingerprints include the wrapper's path, so copy the wrapper to a path that is the same for every grader.
    let wrapper = work.join("wrapper");
    let _ = fs::remove_file(&wrapper);
    std::env::current_exe().and_then(|program| fs::copy(program, &wrapper)).map_err(at(&wrapper))?;
    let mut cargo = tool("cargo", &root);
    cargo.args(["build", "--quiet"]).args(Program::LAB.selection()).arg("--target-dir").arg(&target);
    cargo.env("RUSTC_WORKSPACE_WRAPPER", &wrapper).env(unit::RECORDS, &records).env("CARGO_INCREMENTAL", "0");
    // Disable any compiler cache, because a cache hit would bypass the wrapper.
    cargo.env("RUSTC_WRAPPER", "").env_remove("CARGO_BUILD_TARGET").env("CARGO_BUILD_BUILD_DIR", &target);
    // Only the workspace's profiles may decide whether debug assertions and overflow checks run.
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_str().is_some_and(overrides_profiles)) {
        cargo.env_remove(name);
    }
    let messages = output_of(cargo.args(["--message-format", "json-render-diagnostics"]))?;
    let artifacts = Vec::from_iter(messages.lines().filter_map(|line| serde_json::from_str(line).ok()));

    let units = unit::read_dependents(&records, crates)?;
    let program = link_artifacts(&artifacts, &units, &new)?;
    starter::write_over(sources, &new.join("workspace"))?;
    // Cargo has added the allowed dependencies to the lock file.
    starter::write_over(&starter::collect(&root, [LOCK])?, &new.join("workspace"))?;
    let ask = |question: &[&str]| output_of(Command::new(&program).current_dir(&root).args(question));
    let tests = ask(&["list", "--json"])?.lines().map(serde_json::from_str).collect::<Result<_, _>>();
    let tests = tests.map_err(|error| format!("cannot read the workspace's test list: {error}"))?;
    if !ask(&["run", "--help"])?.contains("--shard") {
        return Err("the workspace is older than this grader; update it first: lab starter FOLDER --update".to_owned());
    }
    let version = ask(&["--version"])?.trim_start_matches("cargo lab ").to_owned();
    let description = serde_json::to_vec(&Description { units, version, tests }).expect("text is valid JSON");
    fs::write(new.join(DESCRIPTION), description).map_err(at(&new))?;
    files::remove_folder(finished)?;
    fs::rename(&new, finished).map_err(at(finished))
}

fn overrides_profiles(variable: &str) -> bool {
    variable.starts_with("CARGO_PROFILE_")
        || ["RUSTFLAGS", "CARGO_ENCODED_RUSTFLAGS", "CARGO_BUILD_RUSTFLAGS"].contains(&variable)
}

/// Links the libraries and the `lab` program that cargo has built into `folder`, and returns the program's new path.
fn link_artifacts(artifacts: &[Artifact], units: &[Unit], folder: &Path) -> Result<PathBuf, String> {
    for library in artifacts.iter().flat_map(Artifact::libraries) {
        let is_given = units.iter().any(|unit| stem_of(library) == Some(&unit.stem()));
        let subfolder = folder.join(if is_given { "given" } else { "libraries" });
        fs::create_dir_all(&subfolder).map_err(at(&subfolder))?;
        link(library, &subfolder.join(library.file_name().unwrap_or_default()))?;
    }
    let built = artifacts.iter().find_map(|artifact| artifact.executable.as_ref());
    let program = folder.join("lab");
    link(built.ok_or("cargo did not build `lab`; check tests/Cargo.toml in the grading workspace")?, &program)?;
    Ok(program)
}

/// Creates a hard link, or a copy if the file system does not support links.
fn link(from: &Path, to: &Path) -> Result<(), String> {
    // Copying a file onto its own link would empty it.
    let _ = fs::remove_file(to);
    fs::hard_link(from, to).or_else(|_| fs::copy(from, to).map(drop)).map_err(at(to))
}

/// Makes `root` a copy of `sources`. Unchanged files keep their modification times, so that cargo reuses their builds.
/// Each student crate's `lib.rs` is always rewritten, to force a compiler invocation that can be recorded.
fn synchronise(sources: &Files, crates: &[String], root: &Path) -> Result<(), String> {
    let old = if root.exists() { starter::collect(root, [""])? } else { Files::new() };
    for path in old.keys().filter(|path| !sources.contains_key(*path)).map(|path| root.join(path)) {
        fs::remove_file(&path).map_err(at(&path))?;
    }
    let is_due = |path: &PathBuf, bytes: &Vec<u8>| {
        old.get(path) != Some(bytes) || crates.iter().any(|folder| *path == Path::new(folder).join("src/lib.rs"))
    };
    let due = sources.iter().filter(|(path, bytes)| is_due(path, bytes));
    starter::write_over(&due.map(|(path, bytes)| (path.clone(), bytes.clone())).collect(), root)
}

/// Removes the cached frameworks that have not been used for `UNUSED_TIME_MAX`.
fn remove_unused(cache: &Path) {
    for folder in fs::read_dir(cache).into_iter().flatten().flatten().map(|entry| entry.path()) {
        let used = fs::metadata(folder.join(DESCRIPTION)).and_then(|file| file.modified());
        if used.is_ok_and(|used| used.elapsed().is_ok_and(|unused| unused > UNUSED_TIME_MAX)) {
            let _ = fs::remove_dir_all(folder);
        }
    }
}
