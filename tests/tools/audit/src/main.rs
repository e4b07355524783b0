//! The `lab` command plus the maintainers' subcommands, such as `bugs` and `starter`. `cargo lab` delegates those
//! subcommands to this binary. Start with `main` below, which dispatches to files such as `bugs_command.rs`.
//!
//! Boundary: this file only parses the arguments, dispatches to a subcommand, and returns its exit code.

mod book_command;
mod bugs_command;
mod habits_command;
mod mutants_command;
mod new_command;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::{Parser, Subcommand};
use course::catalog::{Edit, make_edits};
use runner::cli;
use starter::{Files, PackageArguments, Sources, StarterArguments};
use tests::suites::Registry;

use self::book_command::Book;
use self::bugs_command::Bugs;
use self::habits_command::Habits;
use self::mutants_command::Mutants;
use self::new_command::New;

#[derive(Parser)]
#[command(name = "cargo lab", bin_name = "cargo lab")]
struct Arguments {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Subcommand)]
enum Verb {
    /// Apply a file of edits to the scratch workspace of a CI script
    #[command(hide = true)]
    Apply {
        edits: PathBuf,
        workspace: PathBuf,
    },
    Book(Book),
    Bugs(Bugs),
    /// Regenerate files from the lab manifests
    ///
    /// Updates the lists of labs, parts and tests and clippy's lists, and copies provided files into the skeletons.
    Generate,
    Habits(Habits),
    Mutants(Mutants),
    New(New),
    Package(PackageArguments),
    Starter(StarterArguments),
}

fn main() -> ExitCode {
    let word = std::env::args().nth(1).unwrap_or_default();
    if !Verb::has_subcommand(&word) {
        return cli::main();
    }
    match Arguments::parse().verb {
        Verb::Apply { edits, workspace } => cli::finish(apply(&edits, &workspace)),
        Verb::Book(book) => hand_out(|sources, root| book.execute(sources, root)),
        Verb::Bugs(bugs) => cli::finish(cli::with_own_code().and_then(|()| bugs.execute(&Registry::labs()))),
        Verb::Generate => cli::finish(generate()),
        Verb::Habits(habits) => cli::finish(habits.execute()),
        Verb::Mutants(mutants) => cli::finish(mutants.execute()),
        Verb::New(new) => cli::finish(new.execute()),
        Verb::Package(package) => hand_out(|sources, root| package.execute(sources, Some(root))),
        Verb::Starter(starter) => hand_out(|sources, root| starter.execute(sources, Some(root))),
    }
}

/// Changes nothing unless every edit in `file` applies.
fn apply(file: &Path, workspace: &Path) -> Result<ExitCode, String> {
    let in_file = |error: String| format!("{}: {error}", file.display());
    let text = std::fs::read_to_string(file).map_err(|error| in_file(error.to_string()))?;
    let edits = Edit::parse(&text, 1).map_err(in_file)?;
    let mut files = starter::collect(workspace, edits.iter().map(|edit| edit.file.as_str()))?;
    make_edits(&mut files, &edits).map_err(in_file)?;
    starter::write_over(&files, workspace)?;
    Ok(ExitCode::SUCCESS)
}

fn generate() -> Result<ExitCode, String> {
    let root = cli::workspace()?;
    // Write clippy's lists first, because the lab manifests copy them.
    let mut lists = Files::from([(std_uses::CLIPPY_FILE.into(), std_uses::clippy_configuration().into_bytes())]);
    lists.retain(|path, wanted| !std::fs::read(root.join(path)).is_ok_and(|there| there == *wanted));
    starter::write_over(&lists, &root)?;

    let files = starter::outdated_files(&root)?;
    starter::write_over(&files, &root)?;
    let written = String::from_iter(lists.keys().chain(files.keys()).map(|path| format!("wrote {}\n", path.display())));
    cli::print(if written.is_empty() { "all generated files are up to date\n" } else { &written });
    Ok(ExitCode::SUCCESS)
}

/// Validates the course and its copied files, and calls `write` with this workspace's sources and root.
fn hand_out(write: impl FnOnce(&Sources, &Path) -> Result<(), String>) -> ExitCode {
    cli::finish(cli::workspace().and_then(|root| {
        grading::suites::check_course()?;
        let sources = Sources::read(&root)?;
        // Outdated files in `tests` do no harm, because each starter regenerates them.
        if let Some(copy) = starter::outdated_files(&root)?.keys().find(|path| !path.starts_with("tests")) {
            return Err(format!("{} is out of date; run `cargo lab generate`", copy.display()));
        }
        write(&sources, &root)?;
        Ok(ExitCode::SUCCESS)
    }))
}
