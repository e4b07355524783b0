//! Implements `lab submit`, which validates and packs a student's submission, and then tests it with more seeds than
//! grading uses. Start with `Submit::execute` in this file.
//!
//! A *submission* consists of the `src` folder of each crate that the student writes. The grader builds these sources
//! in its own copy of the starter, so nothing else in the student's workspace affects the grade.
//!
//! | Module | Purpose |
//! |---|---|
//! | [`workspace`] | Identifies the student's crates and the files that came with the starter |
//! | [`submission`] | Collects the submission's files and writes the zip archive |
//! | [`manifest`], [`compiler`] | Detect code that builds locally but would not build in the grader |
//! | [`sandbox`] | Detects calls that work locally but would fail in the grader's sandbox |
//! | [`lab`] | Runs the workspace's `lab` binary |
//! | [`trial`] | Selects the parts and seeds to test, and estimates the points lost to failures |
//!
//! Boundary: this crate depends on neither the student's crates nor the lab tests, so it builds even when they do not.

mod compiler;
mod lab;
mod manifest;
mod sandbox;
mod submission;
mod trial;
mod workspace;

use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::{Args, Parser};
use workspace_features as _;

use self::compiler::Build;
use self::lab::Lab;
use self::manifest::Manifest;
use self::submission::{Submission, ZIP_FILE};
use self::workspace::Workspace;

/// The exit code for an invalid command line or unreadable input, as in all commands of the labs.
const USAGE: u8 = 2;
/// The exit code for a submission that the grader could not build. Cargo uses the same code for compile errors.
const NOT_BUILT: u8 = 101;

#[derive(Parser)]
#[command(name = "cargo lab", bin_name = "cargo lab")]
enum Verb {
    Submit(Submit),
}

/// Package your code for submission and test it with more seeds than grading uses.
///
/// This command checks that your code builds with the grader's settings, writes target/hand-in.zip, and then runs the
/// tests. It does not upload anything, so you must upload the archive yourself.
#[derive(Args)]
struct Submit {
    /// The parts to test, such as 2a 2b. The archive always includes all of your crates [default: the parts that you
    /// have started]
    #[arg(value_name = "PARTS", value_delimiter = ',')]
    parts: Vec<String>,
    /// How long to test with fresh seeds, or 0 to skip testing. Each test runs more seeds than grading uses, even if
    /// that takes longer
    #[arg(long, value_name = "SECONDS", default_value_t = 60)]
    time: u32,
    /// Create the archive even if the grader would be unable to build it
    #[arg(long)]
    force: bool,
}

fn main() -> ExitCode {
    let Verb::Submit(submit) = Verb::parse();
    ExitCode::from(submit.execute().unwrap_or_else(|message| {
        eprintln!("error: {message}");
        USAGE
    }))
}

impl Submit {
    fn execute(&self) -> Result<u8, String> {
        let workspace = Workspace::around_here()?;
        let named = workspace.select(&self.parts)?;
        let mut errors = Vec::new();
        let submission = Submission::read(&workspace, &mut errors)?;
        if self.force {
            submission.write(&workspace.root)?; // Write the archive first, because the build may take minutes.
        }
        let program = check(&workspace, &submission, &mut errors)?;
        let Some(program) = program.filter(|_| errors.is_empty()) else {
            errors.iter().for_each(|error| eprintln!("error: {error}"));
            eprint!("{}", sandbox::warnings(&workspace, &submission));
            print(&self.rejection(&workspace, &submission));
            return Ok(NOT_BUILT);
        };
        submission.write(&workspace.root)?;
        print(&format!("Your code builds with the grader's settings.\n{}", submission.contents()));
        let code = match self.time {
            0 => Ok(0),
            seconds => Lab::new(program, &workspace.scratch())
                .and_then(|lab| trial::run(lab, &workspace, named, Duration::from_secs(seconds.into()))),
        };
        // Print the warnings after the test results, so that a passing report does not bury them.
        eprint!("{}", sandbox::warnings(&workspace, &submission));
        let all_the_same =
            if code == Ok(0) { "" } else { " You can submit it as it is and resubmit after fixing any problems." };
        print(&format!("\n{}{all_the_same}\n", upload_advice(&workspace)));
        code
    }

    /// Returns the closing message for a submission that the grader could not build.
    fn rejection(&self, workspace: &Workspace, submission: &Submission) -> String {
        if self.force {
            let advice = upload_advice(workspace);
            return format!("{}\n{advice} Code that the grader cannot build earns no points.\n", submission.contents());
        }
        let has_older = workspace.root.join(ZIP_FILE).exists();
        let older = if has_older { format!(" {ZIP_FILE} still contains your earlier code.") } else { String::new() };
        format!(
            "No archive was created.{older} Fix the errors above, or package your code anyway with: cargo lab submit \
             --force\n"
        )
    }
}

/// Appends to `errors` every problem that would prevent the grader from building the submission. Returns the path of
/// the workspace's `lab` binary, if it can be built.
fn check(workspace: &Workspace, submission: &Submission, errors: &mut Vec<String>) -> Result<Option<PathBuf>, String> {
    let manifests = workspace.crates().into_iter().map(|folder| Manifest::read(workspace, folder, errors));
    let manifests: Vec<Manifest> = manifests.collect::<Result<_, _>>()?;
    let libraries = Vec::from_iter(manifests.iter().flat_map(|manifest| &manifest.libraries));
    for file in workspace.edited_files() {
        let advice = "restore the file from git or a new starter";
        if libraries.iter().any(|library| file.starts_with(&format!("{library}/src/"))) {
            errors.push(format!(
                "{file} has been modified, but the grader uses the original; move the code you need into your own \
                 `src`, then {advice}"
            ));
        } else {
            eprintln!("warning: {file} has been modified, so the grader's results may differ from yours; {advice}");
        }
    }
    let Some(build) = Build::of(workspace)? else {
        errors.push("the workspace does not compile; start by fixing the first compiler error above".to_owned());
        return Ok(None);
    };
    manifests.iter().try_for_each(|manifest| build.check(workspace, manifest, submission, errors))?;
    Ok(Some(build.program))
}

fn upload_advice(workspace: &Workspace) -> String {
    let file = workspace.root.join(ZIP_FILE);
    format!("Nothing has been submitted yet: upload {} to your course's submission site.", file.display())
}

/// Prints to standard output, ignoring errors so that a closed pipe does not prevent the archive from being written.
fn print(text: &str) {
    let _ = std::io::stdout().write_all(text.as_bytes());
}
