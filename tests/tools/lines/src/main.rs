//! Lists the lines of a student's code that a run executed, with their values. This is the second half of
//! `lab why --lines` and `lab why --line`.
//!
//! The tests see a program only at its locks, messages and disk. To see more, this program inserts *probes* into a copy
//! of the student's crates, builds that copy, and repeats the run. It lists nothing unless that run is the same as the
//! ordinary one. The student's files and their ordinary build do not change.
//!
//! | Module | Purpose |
//! |---|---|
//! | `request` | Defines what `lab` asks for |
//! | `source`, `probe` | Describe a source file and its probes |
//! | `insertion` | Decides where the probes go |
//! | `copy` | Writes the copy, and remembers the probes that do not compile |
//! | `compilation`, `wrapper` | Build the package `probed` from the copy |
//! | `replay`, `protocol` | Run that program, with fewer probes if they change the run |
//! | `listing`, `executions` | Format the result of `--lines` and of `--line` |
//!
//! Boundary: This program knows neither Raft nor the record. `lab` chooses the turns, and names the student's files.

mod compilation;
mod copy;
mod executions;
mod insertion;
mod listing;
mod notes;
mod probe;
mod protocol;
mod replay;
mod request;
mod source;
mod wrapper;

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::Path;
use std::process::ExitCode;

use self::executions::Line;
use self::protocol::Wanted;
use self::request::{Question, Request};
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
    let path = std::env::args_os().nth(1).ok_or("this program is internal; run `cargo lab why RUN --lines` instead")?;
    let request = take_request(Path::new(&path))?;
    let _lock = lock(&request.folder)?;
    let mut sources = Sources::read(&request.root, &request.files)?;
    let text = match &request.question {
        Question::Turns(choice) => {
            let turns = Vec::from_iter(choice.turns.iter().map(|chosen| chosen.turn));
            let recording = replay::record(&request, &mut sources, Wanted::Turns { turns, copy: choice.copy })?;
            listing::text(&sources, choice, &recording.traces, &request.nodes, request.is_verbose)
        }
        Question::Line { place, node } => {
            let line = Line::find(&sources, &request.root, place)?;
            let plan = line.plan(&sources, *node, request.is_verbose);
            let recording = replay::record(&request, &mut sources, Wanted::Line(plan.clone()))?;
            line.text(&sources, &plan, &recording, &request.nodes, request.is_verbose)?
        }
    };
    match io::stdout().write_all(text.as_bytes()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(format!("could not print the lines: {error}")),
        _ => Ok(request.exit_code.into()),
    }
}

/// Reads and deletes the file that `lab` has written.
fn take_request(path: &Path) -> Result<Request, String> {
    let bytes = fs::read(path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    let request = serde_json::from_slice(&bytes).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    let _ = fs::remove_file(path);
    Ok(request)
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
