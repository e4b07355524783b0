//! Creates the zip file for a Gradescope autograder. See `tests/docs/gradescope.md` for usage.
//!
//! | Module | Purpose |
//! |---|---|
//! | `autograder` | Grades one submission in Gradescope's container |
//! | `schedule` | Budgets the autograder's running time |
//! | `results_file` | Writes `results.json`, and controls when students can see each result |

mod autograder;
mod results_file;
mod schedule;
#[cfg(test)]
mod tests;

use std::io::{Cursor, Write};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use starter::{Files, Package, Sources};
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, System, ZipWriter};

pub(crate) use self::autograder::run_as_autograder;
use self::schedule::Schedule;
use super::script::{fill, quote};
use super::{Request, replace};
use crate::files::{self, at};
use crate::framework::Toolchain;
use crate::secret::Secret;
use crate::workspace::Workspace;

/// The longest timeout that Gradescope offers.
const TIMEOUT_MINUTES_MAX: u32 = 40;
/// The format version of the settings. Increment it when an older program would misread them.
const VERSION: u32 = 1;

const ZIP: &str = "autograder.zip";
const SCRIPTS: [(&str, &str); 2] =
    [("setup.sh", include_str!("setup.sh")), ("run_autograder", include_str!("run_autograder"))];
const SETTINGS: &str = "settings.json";
const SECRET: &str = "secret";
const WORKSPACE: &str = "workspace";
const PROGRAM: &str = "lab";

#[derive(PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Settings {
    version: u32,
    parts: Vec<String>,
    seed_count: Option<u64>,
    timeout_minutes: u32,
    memory_mib: u32,
    allow_missing_guards: bool,
}

/// Writes the zip file, and returns instructions for the instructor. `sources` is this program's own source code.
pub(super) fn write(request: &Request, timeout_minutes: Option<u32>, sources: &Sources) -> Result<String, String> {
    let Request { workspace, machine, results, .. } = request;
    let foreign = [
        (!request.submissions.is_empty(), "SUBMISSIONS"),
        (request.jobs.is_some(), "--jobs"),
        (request.time_limit_s != crate::class::TIME_LIMIT_S, "--time-limit (use --timeout instead)"),
        (machine.cache.is_some(), "--cache"),
        (results.sheet.is_some() || results.column.is_some(), "--sheet and --column"),
        (results.replace_grades, "--replace-grades"),
        (results.due.is_some(), "--due"),
        (request.regrade.same_seeds || request.regrade.as_given, "--same-seeds and --as-given"),
    ];
    if let Some((_, words)) = foreign.iter().find(|(is_given, _)| *is_given) {
        return Err(format!(
            "the Gradescope autograder grades one submission at a time in its own container; omit {words}"
        ));
    }
    if timeout_minutes.is_some_and(|minutes| minutes > TIMEOUT_MINUTES_MAX) {
        return Err(format!(
            "Gradescope lets an autograder run for at most {TIMEOUT_MINUTES_MAX} minutes; use --timeout \
             {TIMEOUT_MINUTES_MAX} and, if grading needs more time, reduce --parts or --seeds"
        ));
    }
    let secret =
        request.secret.as_ref().ok_or("the autograder always runs both public and secret seeds; omit --public")?;
    let release = release(&Toolchain::of(&workspace.files)?.version)?;
    let needed_minutes = || schedule::needed_minutes(&workspace.course, &request.part_names(), request.seed_count);
    let timeout_minutes = timeout_minutes.or_else(needed_minutes).ok_or(
        "a correct submission may not finish within Gradescope's longest timeout on half a CPU; grade fewer --parts or \
         --seeds, or choose a larger container on Gradescope and pass --timeout",
    )?;
    let settings = Settings {
        version: VERSION,
        parts: request.part_names(),
        seed_count: request.seed_count,
        timeout_minutes,
        memory_mib: machine.memory,
        allow_missing_guards: machine.allow_missing_guards,
    };
    files::create_private_folder(request.out)?;
    Secret::read_or_create(secret)?;
    let contents = contents(&settings, &release, std::fs::read(secret).map_err(at(secret))?, workspace, sources)?;
    let path = request.out.join(ZIP);
    replace(&path, &pack(&contents).map_err(|error| at(&path)(error.into()))?, 0o600)?;

    let Settings { parts, timeout_minutes: minutes, .. } = &settings;
    for warning in schedule::warning(*minutes, &workspace.course, parts, request.seed_count)
        .into_iter()
        .chain(changed_skeletons(workspace, sources))
    {
        eprintln!("warning: {warning}");
    }
    Ok(format!(
        "Created {}, an autograder for {} that uses Rust {release}.\n\
         Upload it under \"Configure Autograder\", choose Ubuntu 22.04 as the base image, and set the timeout to \
         {minutes} minutes.\n\
         The zip file contains the secret, so do not share it with students.\n",
        path.display(),
        parts.join(", ")
    ))
}

/// Extracts the rustup toolchain name, such as `1.95.0`, from the output of `rustc --version`.
fn release(version: &str) -> Result<String, String> {
    let number = version.split(' ').nth(1).filter(|word| word.split('.').all(|piece| piece.parse::<u32>().is_ok()));
    number.map(str::to_owned).ok_or_else(|| {
        format!("the autograder cannot install {version}; switch to stable Rust first: rustup default stable")
    })
}

/// Returns a warning for each student crate that differs from its skeleton, since it may contain a solution.
fn changed_skeletons(workspace: &Workspace, sources: &Sources) -> Vec<String> {
    let is_changed = |folder: &String| {
        workspace.skeleton(&[folder.clone()].into()).iter().any(|(path, bytes)| {
            let original = path.strip_prefix(folder).map(|path| Path::new(folder).join("skeleton").join(path));
            original.ok().and_then(|path| sources.files.get(&path)) != Some(bytes)
        })
    };
    let warning = |folder| {
        format!(
            "the kit includes the workspace's {folder}/src, which differs from the skeleton; make sure that it does \
             not contain a solution"
        )
    };
    workspace.student_crates().into_iter().filter(is_changed).map(warning).collect()
}

fn contents(
    settings: &Settings,
    release: &str,
    secret: Vec<u8>,
    workspace: &Workspace,
    sources: &Sources,
) -> Result<Files, String> {
    let mut program = Package::for_grading(sources, &sources.part_names()?)?.files().clone();
    // The kit's `lab` never creates a starter, so its embedded course sources can be empty.
    program.insert(Package::SOURCES_FILE.into(), Sources::default().pack());
    let values = [
        ("RUST", quote([release])?),
        ("SECONDS", Schedule::new(settings.timeout_minutes).end.as_secs().to_string()),
        ("FAULT", quote([results_file::of_fault()])?),
    ];
    let mut files = Files::from(SCRIPTS.map(|(name, text)| (PathBuf::from(name), fill(text, &values).into_bytes())));
    files.insert(SETTINGS.into(), serde_json::to_vec_pretty(settings).expect("text and numbers are valid JSON"));
    files.insert(SECRET.into(), secret);
    for (folder, inner) in [(PROGRAM, &program), (WORKSPACE, &workspace.files)] {
        files.extend(inner.iter().map(|(path, bytes)| (Path::new(folder).join(path), bytes.clone())));
    }
    Ok(files)
}

/// Returns a zip archive that uses Unix paths and permissions, regardless of the current operating system.
fn pack(files: &Files) -> zip::result::ZipResult<Vec<u8>> {
    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
    let options = SimpleFileOptions::default().system(System::Unix).compression_method(CompressionMethod::Deflated);
    for (path, bytes) in files {
        let name = Vec::from_iter(path.iter().map(|piece| piece.to_string_lossy())).join("/");
        let is_script = SCRIPTS.iter().any(|(script, _)| *script == name);
        let mode = if is_script {
            0o755
        } else if name == SECRET {
            0o600
        } else {
            0o644
        };
        zip.start_file(name, options.unix_permissions(mode))?;
        zip.write_all(bytes)?;
    }
    Ok(zip.finish()?.into_inner())
}

impl Settings {
    fn parse(bytes: &[u8]) -> Result<Self, String> {
        let settings = serde_json::from_slice::<Self>(bytes).ok();
        let settings = settings.filter(|settings| settings.version == VERSION && settings.timeout_minutes > 0);
        settings.ok_or_else(|| {
            format!("{SETTINGS} is corrupt or does not use format version {VERSION}; regenerate the kit")
        })
    }
}
