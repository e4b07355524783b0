//! Implements the installed `lab` command, which creates a student's workspace without a clone of the repository.
//!
//! `lab starter my-raft` makes a workspace. All other commands are those of the workspace in which it is called: cargo
//! builds that workspace's own program, and runs it. So it grades only the Raft that is there.
//!
//! Boundary: makes workspaces and starts cargo. Contains no test.

use std::ffi::OsString;
use std::path::Path;
use std::process::{Command, ExitCode};

use clap::{Parser, Subcommand};
use flate2::read::GzDecoder;
use starter::{Files, Sources, StarterArguments, workspace_around};

/// The embedded archive of the files from which students' workspaces are generated.
const COURSE: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/course.tar.gz"));
/// The exit code for a usage error, as in all commands of the labs.
const USAGE: u8 = 2;

/// The labs of MIT 6.824 in Rust: make a workspace, and run its tests.
#[derive(Parser)]
#[command(name = "lab", version, arg_required_else_help = true)]
#[command(after_help = "Begin with: lab starter my-raft && cd my-raft && lab watch")]
struct Arguments {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Subcommand)]
enum Verb {
    Starter(StarterArguments),
    /// In a workspace: any command of its own `lab`, such as `watch` or `run 2a`. `lab list --help` says more
    #[command(external_subcommand)]
    Other(Vec<OsString>),
}

fn main() -> ExitCode {
    let here = std::env::current_dir().unwrap_or_default();
    // In a workspace, its own program says which version it has, and which commands.
    let is_general =
        std::env::args().nth(1).is_none_or(|word| ["--version", "-V", "--help", "-h", "help"].contains(&&*word));
    let done = match workspace_around(&here) {
        Some(workspace) if is_general => start(&workspace, std::env::args_os().skip(1).collect()),
        workspace => match (Arguments::parse().verb, workspace) {
            (Verb::Starter(starter), workspace) => {
                // In a clone of the repository, its own files are the ones to hand out.
                let clone = workspace.filter(|folder| folder.join("raft/skeleton").is_dir());
                let sources = clone.as_deref().map_or_else(carried, Sources::read);
                sources.and_then(|sources| starter.execute(&sources, clone.as_deref())).map(|()| ExitCode::SUCCESS)
            }
            (Verb::Other(words), Some(workspace)) => start(&workspace, words),
            (Verb::Other(words), None) => Err(format!(
                "`lab {}` needs a workspace, and this folder is in none; make one: lab starter my-raft",
                words.first().map(|word| word.to_string_lossy()).unwrap_or_default()
            )),
        },
    };
    done.unwrap_or_else(|message| {
        eprintln!("error: {message}");
        ExitCode::from(USAGE)
    })
}

/// Unpacks the course files that are embedded in this program.
fn carried() -> Result<Sources, String> {
    let mut files = Files::new();
    let damaged = |error: std::io::Error| format!("this program is damaged; install it again: {error}");
    let mut archive = tar::Archive::new(GzDecoder::new(COURSE));
    for entry in archive.entries().map_err(damaged)? {
        let mut entry = entry.map_err(damaged)?;
        let mut bytes = Vec::new();
        std::io::copy(&mut entry, &mut bytes).map_err(damaged)?;
        files.insert(entry.path().map_err(damaged)?.into_owned(), bytes);
    }
    Ok(Sources { files, untracked: None })
}

/// Builds and runs the workspace's own `lab` through cargo, with `words` as its arguments.
fn start(workspace: &Path, words: Vec<OsString>) -> Result<ExitCode, String> {
    let mut cargo = Command::new("cargo");
    cargo.arg("run").arg("--manifest-path").arg(workspace.join("Cargo.toml"));
    // These commands also have a program of their own, which starts even if the student's code does not compile.
    let is_guided = words.first().is_some_and(|verb| verb == "watch" || verb == "next");
    let has_guide = workspace.join("tests/guide/Cargo.toml").is_file();
    let (package, program) = if is_guided && has_guide { ("guide", "lab-guide") } else { ("tests", "lab") };
    cargo.args(["--package", package, "--bin", program, "--"]).args(words);
    let failed = |error: std::io::Error| match error.kind() {
        std::io::ErrorKind::NotFound => "cargo is not installed; install Rust from https://rustup.rs first".to_owned(),
        _ => format!("cargo cannot be started: {error}"),
    };
    // The program takes the place of this one, and gets all signals.
    #[cfg(unix)]
    return Err(failed(std::os::unix::process::CommandExt::exec(&mut cargo)));
    #[cfg(not(unix))]
    cargo.status().map_err(failed).map(|status| ExitCode::from(u8::try_from(status.code().unwrap_or(1)).unwrap_or(1)))
}
