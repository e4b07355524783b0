//! The `lab` command plus the maintainers' subcommands `bugs`, `habits`, `mutants` and `starter`. `cargo lab bugs`
//! starts it.
//!
//! Boundary: arguments in, an exit code out.

mod bugs_command;
mod habits_command;
mod mutants_command;

use std::process::ExitCode;

use clap::{Parser, Subcommand};
use starter::{Sources, StarterArguments};
use tests::cli;
use tests::suites::Registry;

use self::bugs_command::Bugs;
use self::habits_command::Habits;
use self::mutants_command::Mutants;

#[derive(Parser)]
#[command(name = "cargo lab", bin_name = "cargo lab")]
struct Arguments {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Subcommand)]
enum Verb {
    Bugs(Bugs),
    Habits(Habits),
    Mutants(Mutants),
    Starter(StarterArguments),
}

fn main() -> ExitCode {
    let word = std::env::args().nth(1).unwrap_or_default();
    if !Verb::has_subcommand(&word) {
        return cli::main();
    }
    match Arguments::parse().verb {
        Verb::Bugs(bugs) => cli::finish(cli::with_own_code().and_then(|()| bugs.execute(&Registry::labs()))),
        Verb::Habits(habits) => cli::finish(habits.execute()),
        Verb::Mutants(mutants) => cli::finish(mutants.execute()),
        Verb::Starter(starter) => cli::finish(cli::workspace().and_then(|root| {
            grading::suites::check_course()?;
            starter.execute(&Sources::read(&root)?, Some(&root))?;
            Ok(ExitCode::SUCCESS)
        })),
    }
}
