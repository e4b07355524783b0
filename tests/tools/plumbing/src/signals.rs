//! Catches termination signals, so that a process can stop its children and report its results before exiting.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use signal_hook::consts;

/// The signals that ask a process to end: Ctrl-C sends SIGINT, and `kill` and job schedulers send SIGTERM.
pub const STOP: &[i32] = &[consts::SIGINT, consts::SIGTERM];
/// [`STOP`], plus SIGHUP (the terminal was closed) and SIGQUIT (Ctrl-\).
#[cfg(unix)]
pub const STOP_OR_HANG_UP: &[i32] = &[consts::SIGINT, consts::SIGTERM, consts::SIGHUP, consts::SIGQUIT];
/// The same as [`STOP`], because this system has no SIGHUP or SIGQUIT.
#[cfg(not(unix))]
pub const STOP_OR_HANG_UP: &[i32] = STOP;

/// Records the most recent signal. The default value has no signal handlers installed.
#[derive(Default, Debug)]
pub struct Signals {
    /// The exit code for the most recent signal, or 0 if there is none.
    code: Arc<AtomicUsize>,
}

impl Signals {
    /// Returns a new value that [records](Self::note) the `signals`.
    ///
    /// # Errors
    ///
    /// If a signal handler cannot be installed.
    pub fn noting(signals: &[i32]) -> Result<Self, String> {
        let noted = Self::default();
        noted.note(signals).map_err(|error| format!("could not install the signal handlers: {error}"))?;
        Ok(noted)
    }

    /// Installs handlers that record the `signals`, so that they no longer terminate the process.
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

    /// Returns the exit code for the recorded signal, or `None` if no signal has arrived.
    pub fn exit_code(&self) -> Option<u8> {
        u8::try_from(self.code.load(Ordering::Relaxed)).ok().filter(|code| *code != 0)
    }

    /// Returns the exit code for the recorded signal, and clears the signal.
    pub fn take(&self) -> Option<u8> {
        self.exit_code().inspect(|_| self.code.store(0, Ordering::Relaxed))
    }
}

/// Returns the exit code that a shell reports for a process terminated by `signal`.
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
