//! Captures the output of a recorded run, so that each printed line becomes a note among the run's events.
//!
//! During the run, standard output and standard error are redirected to a file, and labsim reads any new lines from it
//! before recording each event. The redirection affects the whole process, so it may be used only in a process that
//! executes one run at a time. The file has no size limit, so a worker must already have completed the same run without
//! exceeding the output limit.
//!
//! On Windows, output is not captured and is printed as usual.

use std::fs::File;
use std::io::{self, Read, Write};
use std::sync::Arc;

use parking_lot::Mutex;

use super::captured_output::printable;

const LINE_CHARS_MAX: usize = 500;

/// The handle for reading the capture file, while output is being captured.
static CAPTURED: Mutex<Option<Arc<File>>> = Mutex::new(None);

/// Calls `record`, which records a run, and adds the lines that the run prints to its record.
pub(crate) fn with_printed_lines<T>(record: impl FnOnce() -> T) -> T {
    let _redirection = Redirection::begin().inspect_err(|error| {
        eprintln!(
            "note: cannot label printed lines with their server and time ({error}); use labsim::note! or \
             log::info! instead"
        );
    });
    record()
}

pub(super) fn is_capturing() -> bool {
    CAPTURED.lock().is_some()
}

/// Returns the function with which labsim reads the newly printed lines, if output is being captured.
pub(super) fn source() -> Option<impl FnMut() -> Vec<String> + Send + 'static> {
    let (file, mut stdout) = (CAPTURED.lock().clone()?, io::stdout());
    Some(move || {
        // Flush any incomplete line, which would otherwise be merged with another thread's output.
        let _ = stdout.flush();
        let (mut bytes, mut first) = (Vec::new(), [0]);
        // There is usually no new output, which a one-byte read detects with a single system call.
        if (&*file).read(&mut first).is_ok_and(|count| count > 0) {
            let _ = first.chain(&*file).read_to_end(&mut bytes);
        }
        let lines = bytes.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end).filter(|line| !line.is_empty());
        lines.map(|line| printable(line, LINE_CHARS_MAX)).collect()
    })
}

/// Redirects standard output and standard error to a file until it is dropped.
struct Redirection {
    #[cfg(unix)]
    originals: [std::os::fd::OwnedFd; 2],
}

impl Redirection {
    #[cfg(unix)]
    fn begin() -> io::Result<Self> {
        use std::os::fd::AsFd;

        let path = std::env::temp_dir().join(format!("raftlab-printed-{}", super::pool::protocol::draw_token()));
        let writer = File::options().append(true).create_new(true).open(&path)?;
        let reader = File::open(&path);
        std::fs::remove_file(&path)?;
        io::stdout().flush()?;
        let originals = [io::stdout().as_fd().try_clone_to_owned()?, io::stderr().as_fd().try_clone_to_owned()?];
        let redirection = Self { originals };
        *CAPTURED.lock() = Some(Arc::new(reader?));
        rustix::stdio::dup2_stdout(&writer)?;
        rustix::stdio::dup2_stderr(&writer)?;
        Ok(redirection)
    }

    #[cfg(not(unix))]
    fn begin() -> io::Result<Self> {
        Err(io::Error::other("this requires Linux, macOS or WSL"))
    }
}

#[cfg(unix)]
impl Drop for Redirection {
    fn drop(&mut self) {
        let [stdout, stderr] = &self.originals;
        let _ = (rustix::stdio::dup2_stdout(stdout), rustix::stdio::dup2_stderr(stderr));
        // Pass on any unread output. It did not come from the run's threads, and may be a panic in the framework.
        if let Some(file) = CAPTURED.lock().take() {
            let _ = io::copy(&mut &*file, &mut io::stderr());
        }
    }
}
