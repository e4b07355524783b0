//! Runs one job: splits the inputs, serves the student's coordinator, waits for it, and prints the counts.

use std::io::{self, BufWriter, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use labrpc::tcp;
use mapreduce::Coordinator;
use plumbing::signals::{STOP_OR_HANG_UP, Signals};
use tempfile::TempDir;

use crate::folder::Folder;
use crate::workers::Workers;
use crate::{splits, word_count};

const POLL: Duration = Duration::from_millis(20);
/// How long a job may run without creating, renaming or removing a file.
const STALL_TIMEOUT: Duration = Duration::from_secs(120);
/// How long the coordinator keeps serving manually started workers, so that they learn that the job is done.
const GRACE: Duration = Duration::from_secs(2);
/// The maximum number of reduce tasks. A job creates one intermediate file for every pair of map and reduce tasks.
const REDUCES_MAX: usize = 64;
const ADVICE: &str = "test your code with `cargo lab run mr`";

#[derive(clap::Args)]
pub(crate) struct Options {
    /// The text files, in UTF-8
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// How many workers to start; use 0 to start the workers yourself
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u8).range(..=64))]
    workers: u8,
    /// Kill the first worker in the middle of its first task
    #[arg(long)]
    kill: bool,
}

/// Runs the job on a separate thread, so that this thread can delete the job's folder on a signal even if
/// the job is blocked.
pub(crate) fn run(options: Options) -> Result<ExitCode> {
    ensure!(options.workers > 0 || !options.kill, "--kill needs a worker; remove `--workers 0`");
    let signals = Arc::new(Signals::noting(STOP_OR_HANG_UP).map_err(|error| anyhow!(error))?);
    let folder =
        private_folder().context("cannot create the job's folder; set TMPDIR to a folder that you can write to")?;
    // The workers use a subfolder. Once it is renamed, they cannot add files while the outer folder is being deleted.
    let shared = folder.path().join("files");
    std::fs::create_dir(&shared)?;
    let job = thread::spawn({
        let shared = shared.clone();
        let signals = Arc::clone(&signals);
        move || count_words(&options, &shared, &signals)
    });
    while !job.is_finished() && signals.exit_code().is_none() {
        thread::sleep(POLL);
    }
    if let Some(code) = signals.exit_code() {
        thread::sleep(5 * POLL); // Give the job thread time to kill its workers, unless it is blocked.
        let _ = std::fs::rename(&shared, folder.path().join("abandoned"));
        return Ok(code.into());
    }
    job.join().map_err(|_| anyhow!("the coordinator panicked; {ADVICE}"))?.map(|()| ExitCode::SUCCESS)
}

/// Creates a temporary folder that only this user can open, because it will hold copies of the inputs.
fn private_folder() -> io::Result<TempDir> {
    let mut builder = tempfile::Builder::new();
    #[cfg(unix)]
    builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
    builder.prefix("wordcount-").tempdir()
}

fn count_words(options: &Options, folder: &Path, signals: &Signals) -> Result<()> {
    let files = Arc::new(Folder(folder.to_owned()));
    let splits = splits::write(&options.files, &*files)?;
    let maps = splits.names.len();
    let reduces = (maps / 2).max(options.workers.into()).clamp(1, REDUCES_MAX);

    let coordinator = Coordinator::new(splits.names, reduces, Arc::clone(&files) as _);
    let server = tcp::Server::bind("127.0.0.1:0").context("cannot listen on 127.0.0.1")?;
    let port = server.address().port();
    // Leave the server running until the process exits, because stopping it would wait for any blocked handlers.
    let _serving = server.serve(coordinator.service());
    log!("words: {}, map tasks: {maps}, reduce tasks: {reduces}", splits.words);

    if options.workers == 0 {
        let program = std::env::current_exe()?;
        let command = [&program.to_string_lossy(), "worker", &port.to_string(), &folder.to_string_lossy()];
        log!("start each worker with: {}", shlex::try_join(command)?);
        while !coordinator.done() {
            thread::sleep(POLL);
        }
        thread::sleep(GRACE);
    } else {
        let workers = Workers::new(port, folder.to_owned(), options.workers.into(), options.kill)?;
        supervise(&coordinator, workers, folder, signals).map_err(|error| anyhow!("{error:#}; {ADVICE}"))?;
    }

    let counts = word_count::read_counts(&*files, reduces, splits.words);
    match print(&counts.map_err(|error| anyhow!("the outputs are wrong: {error:#}; {ADVICE}"))?) {
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()), // A reader such as `head` exited early.
        printed => printed.context("cannot print the counts"),
    }
}

/// Keeps the workers running until the job is done.
fn supervise(coordinator: &Arc<Coordinator>, mut workers: Workers, folder: &Path, signals: &Signals) -> Result<()> {
    let mut last_modified = None;
    // Sum the poll intervals instead of reading the clock, so that time spent suspended does not count.
    let mut stalled_for = Duration::ZERO;
    loop {
        ensure!(signals.exit_code().is_none(), "the job was interrupted");
        workers.tend()?;
        if coordinator.done() {
            return Ok(());
        }
        let modified = Some(folder.metadata()?.modified()?);
        if modified != last_modified {
            last_modified = modified;
            stalled_for = Duration::ZERO;
        }
        stalled_for += POLL;
        ensure!(stalled_for < STALL_TIMEOUT, "no file has changed for two minutes, but `done` still returns false");
        thread::sleep(POLL);
    }
}

/// Prints the counts in the same format as `uniq -c`.
fn print(counts: &[(String, u64)]) -> io::Result<()> {
    let mut output = BufWriter::new(io::stdout().lock());
    for (word, count) in counts {
        writeln!(output, "{count:>7} {word}")?;
    }
    output.flush()
}
