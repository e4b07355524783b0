//! Lists the subcommands of `lab`, so that they can be described and forwarded without first building the binaries that
//! implement them.

use crate::cargo::Program;

/// A subcommand of `lab`.
#[derive(Clone, Copy, Debug)]
pub struct Subcommand {
    /// The program that implements the subcommand.
    pub program: Program,
    /// The subcommand's name, as typed on the command line.
    pub name: &'static str,
    /// The one-line description shown in the list of commands.
    pub summary: &'static str,
}

/// All subcommands. Each also needs an entry in `GROUPS`.
pub const ALL: &[Subcommand] = &[
    row(Program::GUIDE, "watch", "Retest after each save and show the first failing step or test"),
    row(Program::GUIDE, "next", "Print the first failing step or test, with its task"),
    row(Program::GUIDE, "hint", "Like `next`, but also print the first hint"),
    row(Program::LAB, "list", "List the lab parts, their tests and their points"),
    row(Program::LAB, "run", "Run all tests, or the named parts and tests"),
    row(Program::LAB, "report", "Combine saved sweeps, or report on a graded class"),
    row(Program::LAB, "replay", "Replay one run and record its events"),
    row(Program::LAB, "why", "List the lines that ran, or explain an RPC, an entry or a field"),
    row(Program::LAB, "debug", "Open a run in gdb or lldb at the line marked in its report"),
    row(Program::LAB, "shrink", "Find the smallest run that fails in the same way"),
    row(Program::LAB, "diff", "Show where two runs diverge"),
    row(Program::LAB, "scenario", "Print a run as a scenario file"),
    row(Program::LAB, "explain", "Explain a rule, a finding code, a test or a step"),
    row(Program::LAB, "history", "Check whether recorded client histories are linearizable"),
    row(Program::SUBMIT, "submit", "Test your work with extra seeds and package it for submission"),
    row(Program::GRADER, "grade", "Grade a class's submissions"),
    row(Program::AUDIT, "book", "Build the manual as a book"),
    row(Program::AUDIT, "bugs", "Inject known bugs into the solution and see which tests catch them"),
    row(Program::AUDIT, "generate", "Regenerate files from the lab manifests"),
    row(Program::AUDIT, "habits", "Measure how harmless coding habits affect the score"),
    row(Program::AUDIT, "mutants", "Mutate correct solutions and see which mutants the tests catch"),
    row(Program::AUDIT, "starter", "Create a student workspace without the solution"),
    row(Program::AUDIT, "package", "Package the `lab` command for students, without the solution"),
    row(Program::AUDIT, "new", "Create a new lab from a template"),
];

/// The sentence that follows the list of commands.
pub const HELP_ADVICE: &str = "Run `cargo lab COMMAND --help` to see a command's options.";

const fn row(program: Program, name: &'static str, summary: &'static str) -> Subcommand {
    Subcommand { program, name, summary }
}

const GROUPS: [(&str, &[&str]); 4] = [
    ("Commands for students", &["watch", "next", "hint", "list", "run", "explain", "submit", "starter"]),
    ("Commands for debugging", &["replay", "why", "debug", "shrink", "diff", "scenario", "history", "report"]),
    ("Commands for instructors", &["package", "grade"]),
    ("Commands for lab authors", &["new", "generate", "bugs", "habits", "mutants", "book"]),
];

/// Returns the subcommand with this name.
pub fn find(name: &str) -> Option<&'static Subcommand> {
    ALL.iter().find(|command| command.name == name)
}

/// Returns a help template for clap that lists the available subcommands by audience. Clap cannot group them itself.
pub fn help_template(is_available: impl Fn(&Subcommand) -> bool) -> String {
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n\n".to_owned();
    for (heading, names) in GROUPS {
        let commands = names.iter().filter_map(|name| find(name)).filter(|command| is_available(command));
        let rows = String::from_iter(commands.map(|command| format!("  {:<9} {}\n", command.name, command.summary)));
        if !rows.is_empty() {
            template += &format!("{heading}:\n{rows}\n");
        }
    }
    template + "Options:\n{options}{after-help}"
}
