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

use crate::folder::Folder;
use crate::workers::Workers;
use crate::{splits, word_count};

const POLL: Duration = Duration::from_millis(20);
/// How long a job may go on without a new, renamed or removed file.
const STANDSTILL_MAX: Duration = Duration::from_secs(120);
/// How long the coordinator goes on answering the workers that the user has started, so that they learn of the end.
const GRACE: Duration = Duration::from_secs(2);
/// The most reduce tasks. The number of intermediate files is the product of the numbers of both kinds of tasks.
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

/// Runs the job on another thread, so that a signal removes the job's folder whatever that thread waits for.
pub(crate) fn run(options: Options) -> Result<ExitCode> {
    ensure!(options.workers > 0 || !options.kill, "--kill needs a worker; remove `--workers 0`");
    let signals = Arc::new(Signals::noting(STOP_OR_HANG_UP).map_err(|error| anyhow!(error))?);
    let folder = tempfile::Builder::new().prefix("wordcount-").tempdir();
    let folder = folder.context("cannot create the job's folder; set TMPDIR to a folder that you can write to")?;
    // The workers know only the inner folder. Once that is renamed, they add no file while the whole is removed.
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
        thread::sleep(5 * POLL); // The job's thread ends its workers meanwhile, unless it is blocked.
        let _ = std::fs::rename(&shared, folder.path().join("abandoned"));
        return Ok(code.into());
    }
    job.join().map_err(|_| anyhow!("the coordinator panicked; {ADVICE}"))?.map(|()| ExitCode::SUCCESS)
}

fn count_words(options: &Options, folder: &Path, signals: &Signals) -> Result<()> {
    let files = Arc::new(Folder(folder.to_owned()));
    let splits = splits::write(&options.files, &*files)?;
    let maps = splits.names.len();
    let reduces = (maps / 2).max(options.workers.into()).clamp(1, REDUCES_MAX);

    let coordinator = Coordinator::new(splits.names, reduces, Arc::clone(&files) as _);
    let server = tcp::Server::bind("127.0.0.1:0").context("cannot listen on 127.0.0.1")?;
    let port = server.address().port();
    // The server ends with the process. Stopping it would wait for handlers that block.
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
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()), // The reader, such as `head`, has enough.
        printed => printed.context("cannot print the counts"),
    }
}

/// Keeps the workers running until the job is done.
fn supervise(coordinator: &Arc<Coordinator>, mut workers: Workers, folder: &Path, signals: &Signals) -> Result<()> {
    let mut last_modified = None;
    // The polls are added up, so that the time in which this process is suspended does not count.
    let mut standstill = Duration::ZERO;
    loop {
        ensure!(signals.exit_code().is_none(), "the job was interrupted");
        workers.tend()?;
        if coordinator.done() {
            return Ok(());
        }
        let modified = Some(folder.metadata()?.modified()?);
        if modified != last_modified {
            last_modified = modified;
            standstill = Duration::ZERO;
        }
        standstill += POLL;
        ensure!(standstill < STANDSTILL_MAX, "no file has changed for two minutes, but `done` still returns false");
        thread::sleep(POLL);
    }
}

/// Prints the counts as `uniq -c` does.
fn print(counts: &[(String, u64)]) -> io::Result<()> {
    let mut output = BufWriter::new(io::stdout().lock());
    for (word, count) in counts {
        writeln!(output, "{count:>7} {word}")?;
    }
    output.flush()
}
