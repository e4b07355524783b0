//! Catches termination signals, so that a process can stop its children and report its results before exiting.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use signal_hook::consts;

/// The signals that ask a process to end: Ctrl-C sends SIGINT, and `kill` and job schedulers send SIGTERM.
pub const STOP: &[i32] = &[consts::SIGINT, consts::SIGTERM];
/// [`STOP`], and the signals of a terminal that closes or gets Ctrl-\.
#[cfg(unix)]
pub const STOP_OR_HANG_UP: &[i32] = &[consts::SIGINT, consts::SIGTERM, consts::SIGHUP, consts::SIGQUIT];
/// [`STOP`], since this system has no signals of a terminal.
#[cfg(not(unix))]
pub const STOP_OR_HANG_UP: &[i32] = STOP;

/// Remembers the last signal that has arrived. The default value notes no signals yet.
#[derive(Default, Debug)]
pub struct Signals {
    /// The exit code for that signal, or 0.
    code: Arc<AtomicUsize>,
}

impl Signals {
    /// Returns a new value that [notes](Self::note) the `signals`.
    ///
    /// # Errors
    ///
    /// If a signal handler cannot be installed.
    pub fn noting(signals: &[i32]) -> Result<Self, String> {
        let noted = Self::default();
        noted.note(signals).map_err(|error| format!("could not install the signal handlers: {error}"))?;
        Ok(noted)
    }

    /// From now on the `signals` are only noted, and do not end the process.
    ///
    /// # Errors
    ///
    /// If a signal handler cannot be installed.
    pub fn note(&self, signals: &[i32]) -> io::Result<()> {
        for &signal in signals {
            signal_hook::flag::register_usize(signal, Arc::clone(&self.code), exit_code_of(signal) as usize)?;
        }
        Ok(())
    }

    /// Returns the exit code for the signal that has arrived, if any has.
    pub fn exit_code(&self) -> Option<u8> {
        u8::try_from(self.code.load(Ordering::Relaxed)).ok().filter(|code| *code != 0)
    }

    /// Returns the exit code for the signal that has arrived, and forgets that signal.
    pub fn take(&self) -> Option<u8> {
        self.exit_code().inspect(|_| self.code.store(0, Ordering::Relaxed))
    }
}

/// Returns the exit code with which a shell reports a process that `signal` has ended.
pub fn exit_code_of(signal: i32) -> i32 {
    128 + signal
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_signal_is_noted_until_it_is_taken() {
        let signals = Signals::noting(STOP).unwrap();
        assert_eq!(signals.exit_code(), None);
        signal_hook::low_level::raise(consts::SIGTERM).unwrap();
        assert_eq!([signals.exit_code(), signals.take(), signals.exit_code()], [Some(143), Some(143), None]);
    }
}
