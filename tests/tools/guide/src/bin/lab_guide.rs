//! Provides `lab watch`, `lab next` and `lab hint` as a standalone program, so that they work even when the student's
//! code does not compile.

use std::process::ExitCode;

use clap::Parser;

/// Work through the labs one task at a time. These commands start even if your code does not compile.
#[derive(Parser)]
#[command(name = "lab", bin_name = "lab")]
enum Verb {
    Watch(guide::Watch),
    Next(guide::Next),
    Hint(guide::Hint),
}

fn main() -> ExitCode {
    let done = match Verb::parse() {
        Verb::Watch(watch) => watch.execute(),
        Verb::Next(next) => next.execute(),
        Verb::Hint(hint) => hint.execute(),
    };
    done.unwrap_or_else(|message| {
        eprintln!("error: {message}");
        ExitCode::from(guide::USAGE)
    })
}
