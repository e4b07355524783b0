//! Implements sending and receiving outside simulations, where labsim uses crossbeam channels and OS threads.
//!
//! In a real-time run, a blocked thread must notice when it is killed, so it also waits on a cancellation channel.
//!
//! The public channel types are in `mod.rs`.

use crossbeam_channel::{Receiver, RecvTimeoutError, SendTimeoutError, Sender, select};

use super::mode_outside;
use crate::base::execution_mode::Mode;
use crate::sync::Timeout;
use crate::time::Instant;
use crate::{dispatch, real};

#[track_caller]
pub(super) fn send<T>(tx: &Sender<T>, message: T, timeout: Timeout) -> Result<(), SendTimeoutError<T>> {
    let is_real = mode_outside() == Mode::Real;
    dispatch::check();
    match timeout {
        Timeout::Zero => select! {
            send(tx, message) -> sent => Ok(sent?),
            default => Err(SendTimeoutError::Timeout(message)),
        },
        Timeout::Never if !is_real => Ok(tx.send(message)?),
        Timeout::After(timeout) if !is_real => tx.send_timeout(message, timeout),
        Timeout::After(_) | Timeout::Never => {
            let cancelled = real::cancellation();
            real::stay(select! {
                send(tx, message) -> sent => sent.map_err(SendTimeoutError::from),
                recv(cancelled) -> _ => { real::die(); Err(SendTimeoutError::Disconnected(message)) }
                default(timeout.in_real_time()) => Err(SendTimeoutError::Timeout(message)),
            })
        }
    }
}

#[track_caller]
pub(super) fn receive<T>(rx: &Receiver<T>, timeout: Timeout) -> Result<T, RecvTimeoutError> {
    let is_real = mode_outside() == Mode::Real;
    dispatch::check();
    match timeout {
        Timeout::Zero => select! {
            recv(rx) -> received => Ok(received?),
            default => Err(RecvTimeoutError::Timeout),
        },
        Timeout::Never if !is_real => Ok(rx.recv()?),
        Timeout::After(timeout) if !is_real => rx.recv_timeout(timeout),
        Timeout::After(_) | Timeout::Never => {
            let cancelled = real::cancellation();
            real::stay(select! {
                recv(rx) -> received => received.map_err(RecvTimeoutError::from),
                recv(cancelled) -> _ => { real::die(); Err(RecvTimeoutError::Disconnected) }
                default(timeout.in_real_time()) => Err(RecvTimeoutError::Timeout),
            })
        }
    }
}

/// Receives a tick from one of crossbeam's timers.
#[track_caller]
pub(super) fn receive_tick(rx: &Receiver<std::time::Instant>, timeout: Timeout) -> Result<Instant, RecvTimeoutError> {
    receive(rx, timeout).map(Instant::from_std)
}
