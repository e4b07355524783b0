//! Builds the program with probes, and drops the probes that the compiler rejects.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use plumbing::build_output::{Artifact, CompilerMessage, Diagnostic};
use plumbing::build_progress::output_with_progress;
use plumbing::cargo::{self, Program};
use plumbing::listing_request::Request;

use crate::source::Sources;
use crate::{copy, note, wrapper};

/// The most attempts at a build. Each crate may need one for its type errors and one for its borrow errors.
const ATTEMPTS_MAX: usize = 24;
/// A profile that compiles quickly, and that no student uses. Cargo then keeps this build of a crate and of its
/// dependents apart from the ordinary one, and shares the framework between them.
const PROFILE: [&str; 4] = ["codegen-units=254", "debug=false", "opt-level=0", "strip='debuginfo'"];

/// Builds the copy, and returns the path of the program. Probes that do not compile are dropped from `sources`.
pub(crate) fn build(request: &Request, sources: &mut Sources) -> Result<PathBuf, String> {
    let mut command = command(request, sources)?;
    let mut first_error = String::new();
    for attempt in 0..ATTEMPTS_MAX {
        if copy::write(request, sources)? && attempt == 0 {
            note("note: building a copy of your code with probes; your files do not change");
        }
        let output = output_with_progress(&mut command).map_err(cargo::unstarted)?;
        let lines = output.stdout.split(|byte| *byte == b'\n');
        let artifacts = lines.clone().filter_map(|line| serde_json::from_slice::<Artifact>(line).ok());
        let wanted = artifacts.filter(|artifact| artifact.profile.test == request.run.own_test.is_some());
        let program = wanted.rev().find_map(|artifact| artifact.executable);
        if let Some(program) = program.filter(|_| output.status.success()) {
            return Ok(program);
        }

        let diagnostics = lines.filter_map(|line| Some(serde_json::from_slice::<CompilerMessage>(line).ok()?.message));
        let errors = Vec::from_iter(diagnostics.filter(|diagnostic| diagnostic.level == "error"));
        let rendered = errors.iter().find_map(|error| error.rendered.clone());
        first_error = rendered.unwrap_or_else(|| String::from_utf8_lossy(&output.stderr).into_owned());
        if !drop_suspects(sources, &errors) {
            break;
        }
    }
    Err(format!(
        "the copy of your code does not compile, even without the rejected probes; use `cargo lab debug` instead\n{}",
        first_error.trim_end()
    ))
}

/// Cargo builds `lab` along with a student's own test, so this puts the ordinary `lab` back in its place.
pub(crate) fn restore_lab(request: &Request) {
    let _ = Program::LAB.build(&request.root).args(&request.build_options).stdin(Stdio::null()).output();
}

fn command(request: &Request, sources: &Sources) -> Result<Command, String> {
    let mut command = cargo::command();
    match &request.run.own_test {
        Some(test) => command.args(["test", "--no-run"]).args(&test.selection),
        None => command.args(["build", "--keep-going"]).args(Program::PROBED.selection()),
    };
    command.current_dir(&request.root).arg("--features=tests/probed").args(&request.build_options);
    command.args(["--quiet", "--message-format=json"]).stdin(Stdio::null());

    let chosen = request.build_options.windows(2).find(|pair| pair[0] == "--profile");
    let profile = chosen.map_or("dev", |pair| &pair[1]);
    let crates = copy::crates(sources);
    let packages = crates.iter().map(|folder| package_name(&request.root.join(folder)));
    for package in packages.chain([Ok(Program::LAB.package.to_owned())]) {
        let package = package?;
        command.args(PROFILE.map(|setting| format!("--config=profile.{profile}.package.{package}.{setting}")));
    }
    wrapper::install(&mut command, &copy::folder(request), crates.into_iter())?;
    Ok(command)
}

pub(crate) fn package_name(folder: &Path) -> Result<String, String> {
    let path = folder.join("Cargo.toml");
    let text = std::fs::read_to_string(&path).unwrap_or_default();
    let manifest = text.parse::<toml_edit::DocumentMut>().ok();
    let name = manifest.as_ref().and_then(|manifest| manifest.get("package")?.get("name")?.as_str());
    name.map(str::to_owned).ok_or_else(|| format!("cannot find the name of the package in {}", path.display()))
}

/// Drops the probes that may have caused `errors`. Returns false if there are none.
fn drop_suspects(sources: &mut Sources, errors: &[Diagnostic]) -> bool {
    let mut has_dropped = false;
    for source in &mut sources.0 {
        let probed = source.probed();
        let mut suspects = BTreeSet::new();
        for error in errors {
            let mut spans = Vec::from_iter(&error.spans);
            spans.sort_by_key(|span| !span.is_primary);
            let positions = Vec::from_iter(spans.into_iter().filter_map(|span| span.position_in(&source.path)));
            if !positions.is_empty() {
                suspects.extend(source.suspects(&probed, &positions));
            }
        }
        has_dropped |= !suspects.is_empty();
        source.dropped.extend(suspects);
    }
    has_dropped
}
