//! Checks and packs a student's hand-in, and tries it with more seeds than the grade has: `lab submit`.
//!
//! A *hand-in* is the `src` of each crate that the student writes. The grader builds it in a starter of its own, so
//! nothing else in the student's workspace counts.
//!
//! | module | job |
//! |---|---|
//! | [`workspace`] | says which crates the student writes, and what the starter has given |
//! | [`hand_in`] | reads the files of the hand-in, and writes the zip file |
//! | [`manifest`], [`compiler`] | find what builds in this workspace and would not build for the grader |
//! | [`sandbox`] | finds what runs here and would fail in the grader's sandbox |
//! | [`lab`] | runs the workspace's `lab` |
//! | [`trial`] | chooses the parts and the seeds, and says what the failures would cost |
//!
//! Boundary: depends on no student's crate and on no test, so it builds even if they do not.

mod compiler;
mod hand_in;
mod lab;
mod manifest;
mod sandbox;
mod trial;
mod workspace;

use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::{Args, Parser};
use workspace_features as _;

use self::compiler::Build;
use self::hand_in::{HandIn, ZIP_FILE};
use self::lab::Lab;
use self::manifest::Manifest;
use self::workspace::Workspace;

/// The exit code for an invalid command line or unreadable input, as in all commands of the labs.
const USAGE: u8 = 2;
/// The exit code for a hand-in that the grader could not build, which is cargo's for code that does not compile.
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
        let hand_in = HandIn::read(&workspace, &mut errors)?;
        if self.force {
            hand_in.write(&workspace.root)?; // The build may take minutes.
        }
        let program = check(&workspace, &hand_in, &mut errors)?;
        let Some(program) = program.filter(|_| errors.is_empty()) else {
            errors.iter().for_each(|error| eprintln!("error: {error}"));
            eprint!("{}", sandbox::warnings(&workspace, &hand_in));
            print(&self.refusal(&workspace, &hand_in));
            return Ok(NOT_BUILT);
        };
        hand_in.write(&workspace.root)?;
        print(&format!("Your code builds with the grader's settings.\n{}", hand_in.contents()));
        let code = match self.time {
            0 => Ok(0),
            seconds => Lab::new(program, &workspace.scratch())
                .and_then(|lab| trial::run(lab, &workspace, named, Duration::from_secs(seconds.into()))),
        };
        // The warnings come after the runs, whose success would otherwise be the last word.
        eprint!("{}", sandbox::warnings(&workspace, &hand_in));
        let all_the_same =
            if code == Ok(0) { "" } else { " You can submit it as it is and resubmit after fixing any problems." };
        print(&format!("\n{}{all_the_same}\n", upload_advice(&workspace)));
        code
    }

    /// Returns the last lines of the output if the grader could not build the hand-in.
    fn refusal(&self, workspace: &Workspace, hand_in: &HandIn) -> String {
        if self.force {
            let advice = upload_advice(workspace);
            return format!("{}\n{advice} Code that the grader cannot build earns no points.\n", hand_in.contents());
        }
        let has_older = workspace.root.join(ZIP_FILE).exists();
        let older = if has_older { format!(" {ZIP_FILE} still contains your earlier code.") } else { String::new() };
        format!(
            "No archive was created.{older} Fix the errors above, or package your code anyway with: cargo lab submit \
             --force\n"
        )
    }
}

/// Adds to `errors` whatever would keep the grader from building the hand-in. Returns the path of the workspace's `lab`,
/// if that program can be built.
fn check(workspace: &Workspace, hand_in: &HandIn, errors: &mut Vec<String>) -> Result<Option<PathBuf>, String> {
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
    manifests.iter().try_for_each(|manifest| build.check(workspace, manifest, hand_in, errors))?;
    Ok(Some(build.program))
}

fn upload_advice(workspace: &Workspace) -> String {
    let file = workspace.root.join(ZIP_FILE);
    format!("Nothing has been submitted yet: upload {} to your course's submission site.", file.display())
}

/// Prints to standard output. A reader that has closed it does not keep the hand-in from being written.
fn print(text: &str) {
    let _ = std::io::stdout().write_all(text.as_bytes());
}
