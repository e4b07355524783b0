//! Connects a simulation to the operating system: the OS thread that hosts it, signal handlers, and process exit.

pub(super) mod exit;
pub(super) mod host_os_thread;
#[cfg(not(unix))]
pub(super) mod no_signals;
pub(super) mod signal_mailbox;
#[cfg(unix)]
pub(super) mod signals;

#[cfg(not(unix))]
pub(super) use self::no_signals as signals;
