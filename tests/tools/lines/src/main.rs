//! Lists the lines of a student's code that a run executed, with their values and the origins of those values. This is
//! the second half of `lab why --lines`, `--at`, `--line` and `--field`.
//!
//! The tests see a program only at its locks, messages and disk. To see more, this program inserts *probes* into a copy
//! of the student's crates, builds that copy, and repeats the run. It lists nothing unless that run is the same as the
//! ordinary one. The student's files and their ordinary build do not change.
//!
//! | Module | Purpose |
//! |---|---|
//! | `source`, `probe` | Describe a source file and its probes |
//! | `insertion` | Decides where the probes go |
//! | `forms` | Describes how each expression gets its value |
//! | `copy` | Writes the copy, and remembers the probes that do not compile |
//! | `compilation`, `wrapper` | Build a program from the copy, with the listener of the package `probed` |
//! | `replay` | Runs that program, with fewer probes if they change the run |
//! | `progress` | Shows that a replay is still running |
//! | `recorded` | Holds the turns that the replays have kept, and notes those that are still needed |
//! | `origins` | Follows the values of a turn back to their writers and senders |
//! | `listing`, `executions`, `field` | Format the result of `--lines` and `--at`, of `--line`, and of `--field` |
//! | `page_code` | Puts the same rows and origins on the run page, for `--html` and `--open` |
//! | `notes`, `layout` | Describe the values of one line, and fit them beside it |
//!
//! Boundary: This program does not read the record. `lab` suggests the turns, and names the student's files.

mod compilation;
mod copy;
mod executions;
mod field;
mod forms;
mod insertion;
mod layout;
mod listing;
mod notes;
mod origins;
mod page_code;
mod probe;
mod progress;
mod recorded;
mod replay;
mod source;
#[cfg(test)]
mod tests;
mod wrapper;

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use plumbing::listing_request::{Question, Request};

use self::executions::Line;
use self::replay::{Replay, Replays};
use self::source::Sources;

/// The exit code for an error, as in `lab`.
const USAGE: u8 = 2;
/// Parsing and listing are recursive, and follow the nesting of the student's code and calls.
const STACK_BYTES: usize = 256 << 20;

fn main() -> ExitCode {
    let result = wrapper::compile_if_asked().unwrap_or_else(|| {
        let thread = std::thread::Builder::new().stack_size(STACK_BYTES).spawn(answer);
        thread.map_err(|error| error.to_string())?.join().unwrap_or(Ok(USAGE.into()))
    });
    result.unwrap_or_else(|message| {
        note(&format!("error: {message}"));
        USAGE.into()
    })
}

fn answer() -> Result<ExitCode, String> {
    let request = take_request()?;
    let _lock = lock(&request.folder)?;
    let mut sources = Sources::read(&request.root, &request.files)?;
    if let Question::Line(place, _) = &request.question {
        Line::find(&sources, &request.root, place)?; // A mistyped line need not wait for the build.
    }
    let mut replays = Replays::build(&request, &mut sources)?;
    let mut text = text(&request, &sources, &mut replays)?;
    if let Some(page) = &request.page {
        page_code::write(&request, page, &sources, &mut replays)?;
        let is_passing = matches!(request.question, Question::Failure(_)) && !request.run.identity.fails;
        if is_passing || page_code::file_of(page)?.is_standard_output() {
            text.clear();
        }
    }
    match io::stdout().write_all(text.as_bytes()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(format!("could not print the lines: {error}")),
        _ => Ok(request.exit_code.into()),
    }
}

/// Answers the question of `request`.
fn text(request: &Request, sources: &Sources, replays: &mut dyn Replay) -> Result<String, String> {
    match &request.question {
        Question::Line(place, node) => {
            Line::find(sources, &request.root, place)?.text(request, sources, *node, replays)
        }
        Question::Field(name, node) => field::text(request, sources, (name, *node), replays),
        Question::Failure(_) | Question::Call(_) | Question::At(_) => listing::text(request, sources, replays),
    }
}

/// Reads the arguments, which are `ROOT FILE [BUILD_OPTION..]`, and the file that `lab` has written. Deletes that file.
fn take_request() -> Result<Request, String> {
    let mut words = std::env::args_os().skip(1);
    let paths = words.next().map(PathBuf::from).zip(words.next().map(PathBuf::from));
    let (root, file) = paths.ok_or("this program is internal; run `cargo lab why RUN --lines` instead")?;
    let request = probed::protocol::load(&file)?;
    let _ = fs::remove_file(&file);
    let build_options = words.map(|option| option.to_string_lossy().into_owned()).collect();
    Ok(Request { root, folder: file.parent().unwrap_or(&file).to_owned(), build_options, ..request })
}

/// Waits until no other process uses the copy in `folder`. Some file systems have no locks, which is tolerated.
fn lock(folder: &Path) -> Result<File, String> {
    let file = File::create(folder.join("lock")).map_err(|error| unwritable(folder, &error))?;
    let _ = file.lock();
    Ok(file)
}

fn unwritable(path: &Path, error: &io::Error) -> String {
    format!("cannot write to {}: {error}", path.display())
}

/// Prints a line to standard error, which its reader may have closed.
fn note(line: &str) {
    let _ = writeln!(io::stderr(), "{line}");
}
