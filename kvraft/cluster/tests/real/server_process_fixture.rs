//! A test helper that runs one server process under a `ulimit`.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};

use crate::{PROGRAM, eventually};

pub(crate) struct SingleServer {
    pub(crate) process: Child,
    /// The server's log output. It is read from a pipe, so that a limit on file size does not affect it.
    log: Arc<Mutex<String>>,
}

impl SingleServer {
    /// Spawns `serve` with these flags in a shell that first runs `ulimit` with the arguments `limit`.
    pub(crate) fn spawn(folder: &Path, limit: &str, flags: &[&str]) -> Self {
        let mut serve = Command::new("sh");
        serve.args(["-c", &format!("ulimit {limit} && exec \"$@\""), "sh", PROGRAM, "serve", "--attached"]);
        Self::watch(serve.args(flags).arg("--dir").arg(folder))
    }

    /// Runs a command, keeps its standard input open, and collects its standard error.
    pub(crate) fn watch(command: &mut Command) -> Self {
        let mut process = command.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let log = Arc::new(Mutex::new(String::new()));
        let (lines, written) = (BufReader::new(process.stderr.take().unwrap()).lines(), Arc::clone(&log));
        std::thread::spawn(move || {
            lines.map_while(Result::ok).for_each(|line| *written.lock().unwrap() += &(line + "\n"))
        });
        Self { process, log }
    }

    /// Starts a server with its data in `folder`, and waits until it listens.
    pub(crate) fn start(folder: &Path, flags: &[&str]) -> Self {
        let server = Self::spawn(folder, "-n 256", flags);
        server.wait_for("listening on");
        server
    }

    /// Waits until the server has printed this text.
    pub(crate) fn wait_for(&self, part: &str) {
        eventually(part, || self.log.lock().unwrap().contains(part).then_some(()));
    }

    /// Sends these signals to the process, waits for it to exit, and returns the exit code.
    pub(crate) fn end_by(&mut self, signals: &[&str]) -> Option<i32> {
        for signal in signals {
            let kill = format!("kill -{signal} {}", self.process.id());
            assert!(Command::new("sh").args(["-c", &kill]).status().unwrap().success());
        }
        eventually("its end", || self.process.try_wait().unwrap()).code()
    }
}

impl Drop for SingleServer {
    fn drop(&mut self) {
        let _ = self.process.kill().and_then(|()| self.process.wait());
        if std::thread::panicking() {
            eprintln!("a server's log:\n{}", self.log.lock().unwrap());
        }
    }
}
