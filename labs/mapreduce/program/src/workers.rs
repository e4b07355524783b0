//! Starts, monitors and kills worker processes, and runs the student's worker inside each one.

use std::io::{self, BufRead, BufReader};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::thread::{self, JoinHandle};

use anyhow::{Context, Result, anyhow, ensure};
use mapreduce_interface::{Job, Pair};

use crate::folder::Folder;
use crate::word_count::WordCount;

/// The maximum number of failed workers to replace. More failures than this most likely indicate a bug.
const REPLACEMENTS_MAX: usize = 10;
/// The line that the victim of `--kill` prints to signal that it has started a task.
const IN_MAP: &str = "this worker is inside of map";

#[derive(clap::Args)]
pub(crate) struct Options {
    /// The coordinator's port on 127.0.0.1
    port: u16,
    /// The folder of the coordinator's job
    folder: PathBuf,
    /// End when the standard input closes, as it does when the coordinator's process dies
    #[arg(long, hide = true)]
    child: bool,
    /// Stay in the first call of map, to be killed there
    #[arg(long, hide = true)]
    victim: bool,
}

/// Runs one worker in this process.
pub(crate) fn run(options: &Options) -> Result<()> {
    let folder = &options.folder;
    ensure!(folder.is_dir(), "{} is not a folder; use the command that the coordinator printed", folder.display());
    if options.child {
        thread::spawn(|| {
            let _ = io::copy(&mut io::stdin(), &mut io::sink());
            std::process::exit(1);
        });
    }
    let coordinator = labrpc::tcp::end(SocketAddr::from((Ipv4Addr::LOCALHOST, options.port)).to_string());
    let job: Arc<dyn Job> = if options.victim { Arc::new(EndlessMap) } else { Arc::new(WordCount) };
    mapreduce::worker(coordinator, Arc::new(Folder(folder.clone())), job).map_err(|error| anyhow!(error))
}

/// A job whose map function never returns. The victim of `--kill` runs it, which guarantees that the worker is killed
/// during a task no matter how small the input is.
struct EndlessMap;

impl Job for EndlessMap {
    fn map(&self, _: &str, _: &str) -> Vec<Pair> {
        println!("\n{IN_MAP}");
        loop {
            thread::park();
        }
    }

    fn reduce(&self, key: &str, values: &[String]) -> String {
        WordCount.reduce(key, values)
    }
}

/// The workers that the coordinator's process has started. They are killed when this value is dropped.
pub(crate) struct Workers {
    port: u16,
    folder: PathBuf,
    running: Vec<Child>,
    /// The number of workers that have yet to be started.
    missing: usize,
    failures: usize,
    /// With `--kill`, a thread that waits for the first worker to enter map.
    victim: Option<JoinHandle<bool>>,
}

impl Workers {
    /// Prepares `count` workers. If `kills_first` is true, the first worker runs alone until it is killed.
    pub(crate) fn new(port: u16, folder: PathBuf, count: usize, kills_first: bool) -> Result<Self> {
        let mut workers = Self { port, folder, running: Vec::new(), missing: count, failures: 0, victim: None };
        if kills_first {
            let output = workers.start(true)?.stdout.take().expect("the victim's output is a pipe");
            let mut lines = BufReader::new(output).lines().map_while(Result::ok);
            workers.victim = Some(thread::spawn(move || lines.any(|line| line == IN_MAP)));
        }
        Ok(workers)
    }

    /// Starts the workers that are missing, and replaces those that have failed.
    pub(crate) fn tend(&mut self) -> Result<()> {
        // With `--kill`, the first worker runs alone until it enters map, so no other worker can take its task.
        let finished = self.victim.take_if(|victim| victim.is_finished());
        let victim_is_in_map = finished.is_some_and(|victim| victim.join().unwrap_or_default());
        if victim_is_in_map {
            log!("killing worker {} during map", self.running[0].id());
            self.running[0].kill()?;
        }
        if self.victim.is_some() {
            return Ok(());
        }

        // Reap the workers that have exited. Only those that failed need a replacement.
        for index in (0..self.running.len()).rev() {
            let Some(status) = self.running[index].try_wait()? else { continue };
            let id = self.running.remove(index).id();
            if !status.success() {
                log!("worker {id} exited ({status})");
                self.failures += 1;
                self.missing += 1;
            }
        }
        ensure!(self.failures <= REPLACEMENTS_MAX, "{} workers failed; see the errors above", self.failures);
        while self.missing > 0 {
            self.start(false)?;
        }
        Ok(())
    }

    fn start(&mut self, is_victim: bool) -> Result<&mut Child> {
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["worker", "--child", &self.port.to_string()]).arg(&self.folder);
        command.args(is_victim.then_some("--victim"));
        // Redirect the worker's stdout, so that anything the student's code prints is kept separate from the counts.
        command.stdin(Stdio::piped()).stdout(if is_victim { Stdio::piped() } else { io::stderr().into() });
        let child = command.spawn().context("cannot start a worker")?;
        log!("worker {} started", child.id());
        self.missing -= 1;
        self.running.push(child);
        Ok(self.running.last_mut().expect("a worker was just added"))
    }
}

impl Drop for Workers {
    fn drop(&mut self) {
        for child in &mut self.running {
            // Ignore errors, because the worker may have exited already.
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}
