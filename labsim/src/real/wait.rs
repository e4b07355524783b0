//! Implements sleeping, joining and waiting in a real-time run. A crash of the caller's node interrupts these calls.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use crossbeam_channel::{Receiver, RecvTimeoutError, Sender, TryRecvError};
use parking_lot::Mutex;

use super::cancellation::{block_while_paused, cancellation, check, die, is_dead, is_paused, with};
use crate::base::execution_mode::{Mode, mode};

/// Lets other threads wait for an OS thread to finish.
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

/// Sleeps in real time. Terminates the calling thread if its node crashes or the run ends during the sleep.
pub(crate) fn sleep(duration: Duration) {
    if cancellation().recv_timeout(duration) == Err(RecvTimeoutError::Disconnected) {
        die();
    }
    check();
}

/// The queue of OS threads waiting on a condition variable in a real-time run.
///
/// Each waiter has its own channel, so it can wait for a notification, cancellation and a timeout simultaneously.
/// Notifications are never lost: a waiter counts as notified as soon as another thread removes it from the queue.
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

    /// Wakes all waiting threads and returns how many there were.
    pub(crate) fn wake_all(&self) -> usize {
        let all = std::mem::take(&mut *self.waiting.lock());
        all.into_iter().map(Self::wake).count()
    }

    /// Signals a waiter that the caller has already removed from the queue. A waiter that has just timed out misses the
    /// signal, but detects the notification when it finds that it is no longer queued.
    fn wake(waiter: Sender<()>) {
        let _ = waiter.try_send(());
    }

    /// Releases the lock `data`, blocks until a notification arrives or `timeout` expires, and reacquires the lock.
    /// Returns whether the wait timed out. Terminates the thread if its node has crashed or the run is over.
    pub(crate) fn wait<T: ?Sized>(&self, data: &mut parking_lot::MutexGuard<'_, T>, timeout: Option<Duration>) -> bool {
        let (woken_tx, woken_rx) = crossbeam_channel::bounded(1);
        let cancelled = cancellation();
        // Join the queue before releasing the lock, so that no later notification is missed.
        self.waiting.lock().push_back(woken_tx.clone());
        let never = crossbeam_channel::never();
        let timer = timeout.map_or(never, crossbeam_channel::after);
        let woken = parking_lot::MutexGuard::unlocked(data, || {
            let woken = crossbeam_channel::select! {
                recv(woken_rx) -> _ => true,
                recv(cancelled) -> _ => false,
                recv(timer) -> _ => false,
            };
            if is_paused() {
                block_while_paused(); // Pause before reacquiring the lock, so that other threads can use it.
            }
            woken
        });
        // If another thread has removed this one from the queue in the meantime, that counts as a notification.
        let is_notified = woken || !self.remove(&woken_tx);
        if is_dead() {
            if is_notified {
                self.wake_one(); // Pass the notification on to a thread that is still alive.
            }
            die();
        }
        !is_notified
    }

    /// Removes a thread from the queue of waiters. Returns whether it was there.
    fn remove(&self, thread: &Sender<()>) -> bool {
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
