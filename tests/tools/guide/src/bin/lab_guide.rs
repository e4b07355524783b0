//! The program that `cargo lab` starts. It links no student code, so it starts even if that code does not compile.
//!
//! It lists the commands and implements `watch`, `next` and `hint`. For any other command, [`plumbing::launch`] builds
//! and starts another program.

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;

use clap::{CommandFactory, Parser};
use plumbing::cargo::Program;
use plumbing::{commands, launch};

/// Test, debug and submit your solutions to the labs.
#[derive(Parser)]
#[command(name = "cargo lab", bin_name = "cargo lab", version, arg_required_else_help = true)]
enum Verb {
    Watch(guide::Watch),
    Next(guide::Next),
    Hint(guide::Hint),
}

fn main() -> ExitCode {
    execute(&Vec::from_iter(std::env::args_os().skip(1))).unwrap_or_else(|message| {
        eprintln!("error: {message}");
        ExitCode::from(guide::USAGE)
    })
}

fn execute(words: &[OsString]) -> Result<ExitCode, String> {
    // The alias `cargo docs` expands to this.
    if let [verb, package, options @ ..] = words
        && verb == "docs"
    {
        return guide::api_docs::document(&package.to_string_lossy(), options);
    }
    if launch::program_for(words) == Program::GUIDE {
        return match Verb::parse() {
            Verb::Watch(watch) => watch.execute(),
            Verb::Next(next) => next.execute(),
            Verb::Hint(hint) => hint.execute(),
        };
    }
    let root = guide::workspace()?;
    if launch::asks_for_commands(words) {
        print_commands(&root);
    }
    let built = guide::built_folder();
    launch::start(&mut launch::cargo_run(launch::program_for(words), &built), &root, &built, words)
}

/// Lists the commands of the workspace at `root`, and exits.
fn print_commands(root: &Path) -> ! {
    let template = commands::help_template(|command| command.program.is_in(root));
    let help = Verb::command().help_template(template).after_help(commands::HELP_ADVICE);
    help.try_get_matches().expect_err("clap returns help as an error").exit()
}
