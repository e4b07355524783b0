//! Lets OS threads sleep, join and wait in a real-time run, so that a crash of their node interrupts the wait.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use crossbeam_channel::{Receiver, RecvTimeoutError, Sender, TryRecvError};
use parking_lot::Mutex;

use super::cancellation::{cancellation, check, die, is_dead, is_paused, stay_while_paused, with};
use crate::base::execution_mode::{Mode, mode};

/// Lets other threads wait for the end of an OS thread.
pub(crate) struct Ended {
    /// A channel that is disconnected when the thread has ended. Nothing is ever sent on it.
    pub(super) gone: Receiver<()>,
}

impl Ended {
    pub(crate) fn wait(&self) {
        if mode() != Mode::Real {
            let _ = self.gone.recv();
            return;
        }
        let cancelled = cancellation();
        crossbeam_channel::select_biased! {
            recv(self.gone) -> _ => {}
            recv(cancelled) -> _ => die(),
        }
        check();
    }

    pub(crate) fn is_over(&self) -> bool {
        self.gone.try_recv() == Err(TryRecvError::Disconnected)
    }
}

/// Sleeps in real time. Ends the calling thread if its node crashes or its run ends meanwhile.
pub(crate) fn sleep(duration: Duration) {
    if cancellation().recv_timeout(duration) == Err(RecvTimeoutError::Disconnected) {
        die();
    }
    check();
}

/// The queue of the OS threads that wait on one condition variable in a real-time run.
///
/// Each has a channel of its own, so that it can wait for its notification, its cancellation and
/// its time-out at once. A notification is never lost: a thread that is taken off the list has got
/// it.
#[derive(Debug, Default)]
pub(crate) struct Waiters {
    waiting: Mutex<VecDeque<Sender<()>>>,
}

impl Waiters {
    pub(crate) const fn new() -> Self {
        Self { waiting: Mutex::new(VecDeque::new()) }
    }

    /// Wakes the thread that has waited longest. Returns whether there was one.
    pub(crate) fn wake_one(&self) -> bool {
        let first = self.waiting.lock().pop_front();
        first.map(Self::wake).is_some()
    }

    /// Wakes all threads that wait. Returns how many there were.
    pub(crate) fn wake_all(&self) -> usize {
        let all = std::mem::take(&mut *self.waiting.lock());
        all.into_iter().map(Self::wake).count()
    }

    /// Signals a waiting thread that the caller has already removed from the condition variable's queue. If the
    /// thread's wait has just timed out, it misses the signal, but learns from its removal that it was notified.
    fn wake(waiter: Sender<()>) {
        let _ = waiter.try_send(());
    }

    /// Waits on the condition variable: releases the lock `data`, blocks until a notification or `timeout`, and takes
    /// the lock again. Returns whether the wait timed out. Ends the thread if its node has crashed or its run is over.
    pub(crate) fn wait<T: ?Sized>(&self, data: &mut parking_lot::MutexGuard<'_, T>, timeout: Option<Duration>) -> bool {
        let (woken_tx, woken_rx) = crossbeam_channel::bounded(1);
        let cancelled = cancellation();
        // On the list before the lock is released: a notification after that finds this thread.
        self.waiting.lock().push_back(woken_tx.clone());
        let never = crossbeam_channel::never();
        let time_up = timeout.map_or(never, crossbeam_channel::after);
        let woken = parking_lot::MutexGuard::unlocked(data, || {
            let woken = crossbeam_channel::select! {
                recv(woken_rx) -> _ => true,
                recv(cancelled) -> _ => false,
                recv(time_up) -> _ => false,
            };
            if is_paused() {
                stay_while_paused(); // With the lock free for others.
            }
            woken
        });
        // If this thread was taken off the list meanwhile, it was notified.
        let is_notified = woken || !self.take_off(&woken_tx);
        if is_dead() {
            if is_notified {
                self.wake_one(); // Pass the notification on to a living thread.
            }
            die();
        }
        !is_notified
    }

    /// Removes a thread from the queue of waiters. Returns whether it was there.
    fn take_off(&self, thread: &Sender<()>) -> bool {
        let mut waiting = self.waiting.lock();
        let at = waiting.iter().position(|waiter| waiter.same_channel(thread));
        at.map(|at| waiting.remove(at)).is_some()
    }
}

#[derive(Clone, Default, Debug)]
pub(crate) struct Parker {
    token: Arc<(Mutex<bool>, Waiters)>,
}

pub(crate) fn parker() -> Parker {
    with(|thread| thread.parker.clone()).expect("the caller runs in a real world")
}

impl Parker {
    pub(crate) fn park(&self, timeout: Option<Duration>) {
        let (token, given) = &*self.token;
        let mut token = token.lock();
        if !*token {
            given.wait(&mut token, timeout);
        }
        *token = false;
        drop(token); // An `unpark` must not wait for this thread while it is paused.
        check();
    }

    pub(crate) fn unpark(&self) {
        let (token, given) = &*self.token;
        *token.lock() = true;
        given.wake_all();
    }
}
