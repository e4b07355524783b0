//! Holds student-defined state behind every kind of lock guard, then panics. The planted bug `guards` calls it.

#![allow(dead_code, unused_variables)]

use std::cell::RefCell;
use std::collections::VecDeque;

use bytes::Bytes;
use labsim::std_like;
use labsim::sync::{Arc, FairMutex, Mutex, MutexGuard, ReentrantMutex, RwLock, RwLockReadGuard, RwLockWriteGuard};

struct Inner {
    term: u64,
    journal: Journal,
    pending: VecDeque<Box<Slot>>,
    newest: Option<Slot>,
}

struct Journal(Vec<Slot>);

struct Slot {
    command: Bytes,
}

/// A student's own guard.
struct Saving<'a> {
    is_dirty: bool,
    guard: MutexGuard<'a, Inner>,
}

struct Server {
    id: usize,
    inner: Arc<Mutex<Inner>>,
}

/// Returns a state whose journal has the command `set x=TERM` in slot 1.
fn inner(term: u64) -> Inner {
    let slot = |command: &[u8]| Slot { command: Bytes::copy_from_slice(command) };
    Inner {
        term,
        journal: Journal(vec![slot(b""), slot(format!("set x={term}").as_bytes())]),
        pending: VecDeque::from([Box::new(slot(b"\0\xff\"")), Box::new(slot(&[b'a'; 1000]))]),
        newest: Some(slot(b"newest")),
    }
}

pub(crate) fn hold_all() {
    let lock = Mutex::new(inner(1));
    let mutex = lock.lock();
    let lock = FairMutex::new(inner(2));
    let fair = lock.lock();
    let lock = ReentrantMutex::new(RefCell::new(inner(3)));
    let reentrant = lock.lock();
    let lock = RwLock::new(inner(4));
    let read = lock.read();
    let lock = RwLock::new(inner(5));
    let write = lock.write();
    let lock = RwLock::new(inner(6));
    let upgradable = lock.upgradable_read();
    let lock = Mutex::new((inner(0), inner(7)));
    let mapped = MutexGuard::map(lock.lock(), |pair| &mut pair.1);
    let lock = RwLock::new((inner(0), inner(8)));
    let mapped_read = RwLockReadGuard::map(lock.read(), |pair| &pair.1);
    let lock = RwLock::new((inner(0), inner(9)));
    let mapped_write = RwLockWriteGuard::map(lock.write(), |pair| &mut pair.1);
    let lock = std_like::sync::Mutex::new(inner(10));
    let std_mutex = lock.lock().unwrap();
    let lock = std_like::sync::RwLock::new(inner(11));
    let std_read = lock.read().unwrap();
    let lock = std_like::sync::RwLock::new(inner(12));
    let std_write = lock.write().unwrap();
    let lock = Mutex::new(inner(13));
    let own = Saving { is_dirty: false, guard: lock.lock() };
    let borrowed = &mutex;
    let server = &Arc::new(Server { id: 0, inner: Arc::new(Mutex::new(inner(14))) });
    let lock = Mutex::new(vec![15, 16]);
    let numbers = lock.lock();
    panic!("every guard is held");
}
