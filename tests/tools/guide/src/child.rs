//! Runs a child process and reads its output without blocking. Dropping the handle kills the process.

use std::io::{self, BufRead, BufReader};
use std::process::{self, Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, Receiver, TryRecvError};

/// A child process. Dropping it kills the process and all of its descendants.
pub(crate) struct Child {
    process: process::Child,
    lines: Receiver<String>,
    has_exited: bool,
}

pub(crate) enum Output {
    /// A line that the process wrote to standard output or standard error.
    Line(String),
    /// The process has exited, and all of its output has been read.
    Exit(ExitStatus),
}

impl Child {
    pub(crate) fn spawn(mut command: Command) -> io::Result<Self> {
        let (reader, writer) = io::pipe()?;
        // Piping stdin keeps the child from reading keystrokes, and gives it an EOF if this process is killed.
        command.stdin(Stdio::piped()).stdout(writer.try_clone()?).stderr(writer);
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let (process, (sender, lines)) = (command.spawn()?, mpsc::channel());
        std::thread::spawn(move || {
            let mut lines = BufReader::new(reader).split(b'\n').map_while(Result::ok);
            lines.try_for_each(|line| sender.send(String::from_utf8_lossy(&line).trim_end().to_owned()))
        });
        Ok(Self { process, lines, has_exited: false })
    }

    /// Returns the next line of output or the exit status, or `None` if neither is available yet.
    pub(crate) fn poll(&mut self) -> Option<Output> {
        match self.lines.try_recv() {
            Ok(line) => Some(Output::Line(line)),
            Err(TryRecvError::Empty) => None,
            Err(TryRecvError::Disconnected) => {
                let status = self.process.try_wait().ok()??;
                self.has_exited = true;
                Some(Output::Exit(status))
            }
        }
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        if self.has_exited {
            return; // Its process ID may have been reused by now.
        }
        // On Windows, cargo's job object kills its children when it exits, and `lab`'s workers exit when stdin closes.
        #[cfg(unix)]
        {
            use rustix::process::{Pid, Signal, kill_process_group};
            let _ = kill_process_group(Pid::from_child(&self.process), Signal::KILL);
        }
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
