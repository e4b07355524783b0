//! Builds the workspace normally, and then recompiles each of the student's crates the way the grader does.
//!
//! The second pass invokes rustc directly, using the libraries from the first build. Cargo never sees the grader's
//! flags, so it does not need to rebuild anything afterward.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use plumbing::build_output::Artifact;
use plumbing::cargo::{Program, unstarted};

use crate::manifest::Manifest;
use crate::submission::Submission;
use crate::workspace::Workspace;

/// The prefixes of the environment variables that the grader sets for the compiler.
const GIVEN_VARIABLES: [&str; 3] = ["CARGO_PKG_", "CARGO_CRATE_NAME", "CARGO_MANIFEST_DIR"];

/// The results of an ordinary build of the workspace's `lab`.
pub(crate) struct Build {
    pub(crate) program: PathBuf,
    artifacts: Vec<Artifact>,
}

/// A file or environment variable that rustc read while compiling a crate.
#[derive(PartialEq, Eq, Debug)]
enum Input {
    File(String),
    /// An environment variable. Unset variables are not listed.
    Variable(String),
}

impl Build {
    /// Builds `lab` as `cargo lab` does. Returns `None` if that fails; cargo has then printed the reason.
    pub(crate) fn of(workspace: &Workspace) -> Result<Option<Self>, String> {
        let mut cargo = Program::LAB.build(&workspace.root);
        cargo.args(["--message-format", "json-render-diagnostics"]).stderr(Stdio::inherit());
        let output = cargo.output().map_err(unstarted)?;
        let lines = output.stdout.split(|byte| *byte == b'\n');
        let artifacts: Vec<Artifact> = lines.filter_map(|line| serde_json::from_slice(line).ok()).collect();
        let program = artifacts.iter().find_map(|artifact| artifact.executable.clone());
        Ok(program.filter(|_| output.status.success()).map(|program| Self { program, artifacts }))
    }

    /// Compiles a student's crate with the grader's settings, and appends to `errors` anything the grader would reject.
    pub(crate) fn check(
        &self,
        workspace: &Workspace,
        manifest: &Manifest,
        submission: &Submission,
        errors: &mut Vec<String>,
    ) -> Result<(), String> {
        let Manifest { folder, edition, .. } = manifest;
        let (package, scratch) = (folder.rsplit('/').next().unwrap_or(folder), workspace.scratch());
        let name = package.replace('-', "_");
        fs::create_dir_all(&scratch).map_err(|error| format!("{}: {error}", scratch.display()))?;
        let mut rustc = Command::new(std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
        rustc.current_dir(&workspace.root).arg(format!("{folder}/src/lib.rs")).arg("--out-dir").arg(&scratch);
        rustc.args(["--crate-type", "lib", "--crate-name", &name, "--edition", edition, "--emit", "metadata,dep-info"]);
        rustc.args(["--allow", "warnings", "--forbid", "unsafe_code"]);
        rustc.env("CARGO_MANIFEST_DIR", workspace.root.join(folder)).env("CARGO_CRATE_NAME", &name);
        let locked = locked_dependencies(workspace, package)?;
        for dependency in &manifest.dependencies {
            let version = locked.iter().find_map(|entry| entry.strip_prefix(dependency)?.strip_prefix(' '));
            let dependency = dependency.replace('-', "_");
            // Dependencies for other target platforms were not built, so they have no files.
            for library in self.library_files(&dependency, version) {
                rustc.arg("--extern").arg(format!("{dependency}={}", library.display()));
            }
        }
        // The compiler also loads indirect dependencies, and each may be in a folder of its own.
        let libraries = self.artifacts.iter().flat_map(Artifact::libraries);
        for folder in BTreeSet::from_iter(libraries.filter_map(|library| library.parent())) {
            rustc.arg("-L").arg(format!("dependency={}", folder.display()));
        }
        if !rustc.status().map_err(|error| format!("cannot start rustc: {error}"))?.success() {
            errors.push(format!(
                "{folder}/src does not compile with the grader's settings, which forbid `unsafe` and ignore your \
                 Cargo.toml; fix the compiler errors above"
            ));
            return Ok(());
        }
        let dep_info = scratch.join(format!("{name}.d"));
        let dep_info = fs::read_to_string(&dep_info).map_err(|error| format!("{}: {error}", dep_info.display()))?;
        let inputs = inputs(&dep_info);
        if !compiles_without_unsafe_words(&mut rustc, &inputs, workspace, submission)? {
            errors.push(format!(
                "{folder}/src contains unsafe code in a macro or a test; remove it, because the grader rejects all \
                 unsafe code"
            ));
        }
        // An absolute path works in the grader only if it is built from `CARGO_MANIFEST_DIR`.
        let is_anchored = inputs.contains(&Input::Variable("CARGO_MANIFEST_DIR".to_owned()));
        let root = resolved(&workspace.root.to_string_lossy()) + "/";
        let is_there = |file: &str| {
            let file = file.strip_prefix(&root).filter(|_| is_anchored).unwrap_or(file);
            submission.has(file) || workspace.is_given_page(file)
        };
        errors.extend(inputs.iter().filter_map(|input| match input {
            Input::File(file) if is_there(file) => None,
            Input::Variable(variable) if GIVEN_VARIABLES.iter().any(|start| variable.starts_with(start)) => None,
            Input::File(file) => Some(format!(
                "{folder}/src uses {file}, which is not part of the submission; make it a regular file under \
                 {folder}/src and refer to it by a relative path (paths are case-sensitive)"
            )),
            Input::Variable(variable) => Some(format!(
                "{folder}/src reads {variable} with `env!` or `option_env!`, but the grader does not set that \
                 variable; put the value directly in your code"
            )),
        }));
        Ok(())
    }

    /// Returns the rlib of the named library, and its rmeta file, because some releases of cargo omit the metadata from
    /// the rlib. `version` selects one library if the workspace uses several versions.
    fn library_files(&self, name: &str, version: Option<&str>) -> Vec<&Path> {
        let has_version =
            |id: &str| version.is_none_or(|version| id.rsplit(['#', '@']).next() == version.split(' ').next());
        let named =
            self.artifacts.iter().filter(|artifact| artifact.target.name == name && has_version(&artifact.package_id));
        let mut builds = named.map(Artifact::libraries);
        let files = builds.find(|files| files.iter().any(|file| has_extension(file, "rlib"))).unwrap_or_default();
        let is_needed = |file: &&Path| has_extension(file, "rlib") || has_extension(file, "rmeta");
        files.iter().map(PathBuf::as_path).filter(is_needed).collect()
    }
}

fn has_extension(file: &Path, extension: &str) -> bool {
    file.extension().is_some_and(|own| own == extension)
}

/// Reruns `rustc` on a copy of its inputs with words such as `unsafe` masked, as in the grader, if there are any.
fn compiles_without_unsafe_words(
    rustc: &mut Command,
    inputs: &[Input],
    workspace: &Workspace,
    submission: &Submission,
) -> Result<bool, String> {
    let (copy, mut is_changed) = (workspace.scratch().join("masked"), false);
    for input in inputs {
        let Input::File(file) = input else { continue };
        if !submission.has(file) && !workspace.is_given_page(file) {
            return Ok(true); // The caller reports files that are missing from the submission.
        }
        let (from, to) = (workspace.root.join(file), copy.join(file));
        let bytes = fs::read(&from).map_err(|error| format!("{}: {error}", from.display()))?;
        let masked =
            if submission.has(file) { course_config::without_unsafe_words(&bytes) } else { Some(bytes.clone()) };
        let Some(masked) = masked else { return Ok(false) };
        is_changed |= masked != bytes;
        let written = to.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| fs::write(&to, masked));
        written.map_err(|error| format!("{}: {error}", to.display()))?;
    }
    let status = is_changed.then(|| rustc.current_dir(copy).status()).transpose();
    Ok(status.map_err(|error| format!("cannot start rustc: {error}"))?.is_none_or(|status| status.success()))
}

/// Returns a package's dependencies from `Cargo.lock`. A name is followed by its version if several are in use.
fn locked_dependencies(workspace: &Workspace, package: &str) -> Result<Vec<String>, String> {
    let lock = workspace.toml("Cargo.lock")?;
    let packages = lock.get("package").and_then(|all| all.as_array_of_tables()).into_iter().flatten();
    let own = packages.filter(|own| own.get("name").and_then(|name| name.as_str()) == Some(package));
    let entries = own.filter_map(|own| own.get("dependencies")?.as_array()).flatten();
    Ok(entries.filter_map(|entry| entry.as_str()).map(str::to_owned).collect())
}

/// Parses rustc's dep-info file, which contains a `PATH:` line for each file (with spaces escaped by backslashes) and
/// a `# env-dep:NAME=VALUE` line for each environment variable that is set.
fn inputs(dep_info: &str) -> Vec<Input> {
    let input = |line: &str| match line.strip_prefix("# env-dep:") {
        Some(variable) => Some(Input::Variable(variable.split_once('=')?.0.to_owned())),
        None => Some(Input::File(resolved(&line.strip_suffix(':')?.replace("\\ ", " ")))),
    };
    dep_info.lines().filter_map(input).collect()
}

/// Resolves `.` and `..` in a path without accessing the disk, and converts the separators to forward slashes.
fn resolved(path: &str) -> String {
    let mut names = Vec::new();
    for name in path.split(std::path::is_separator) {
        match name {
            "." => {}
            "" if !names.is_empty() => {}
            ".." if names.last().is_some_and(|last| !["", ".."].contains(last)) => drop(names.pop()),
            name => names.push(name),
        }
    }
    names.join("/")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_library_is_passed_with_its_metadata() {
        let artifact = |version: &str, files: &[&str]| {
            let target = serde_json::json!({ "name": "rand", "crate_types": ["lib"] });
            let line = serde_json::json!({
                "package_id": format!("rand@{version}"),
                "target": target,
                "profile": { "test": false },
                "filenames": files,
            });
            serde_json::from_value(line).unwrap()
        };
        let artifacts =
            vec![artifact("0.9.0", &["old.rlib"]), artifact("0.10.0", &["new.rlib", "new.so", "new.rmeta"])];
        let build = Build { program: PathBuf::new(), artifacts };
        assert_eq!(build.library_files("rand", Some("0.10.0")), ["new.rlib", "new.rmeta"].map(Path::new));
        assert_eq!(build.library_files("rand", Some("0.9.0")), [Path::new("old.rlib")]);
        assert!(build.library_files("winapi", None).is_empty());
    }

    proptest! {
        #[test]
        fn a_file_is_found_by_any_detour(name in "[a-z][a-z é:#=]{0,8}", detour in "(\\./|/|[a-z]{1,3}/\\.\\./){0,4}", ups in 0..3_usize) {
            let above = "../".repeat(ups);
            let written = format!("{above}raft/{detour}src/{name}.rs").replace(' ', "\\ ");
            let dep_info = format!("out/raft.d: {written}\n\n{written}:\n\n# env-dep:UNSET\n# env-dep:SET=a:\n");
            let expected = [Input::File(format!("{above}raft/src/{name}.rs")), Input::Variable("SET".to_owned())];
            prop_assert_eq!(inputs(&dep_info), expected);
        }
    }
}
