//! Tests mapping, upgrading and bumping lock guards, and the fair and reentrant mutexes.

use labsim::sync::{
    FairMutex, MappedMutexGuard, Mutex, MutexGuard, ReentrantMutex, RwLock, RwLockUpgradableReadGuard as Upgradable,
    RwLockWriteGuard,
};
use labsim::thread;

use super::{SHORT, everywhere, in_simulations};

fn elsewhere<T: Send>(body: impl FnOnce() -> T + Send) -> T {
    thread::scope(|scope| scope.spawn("elsewhere", body).join().unwrap())
}

#[test]
fn a_mapped_guard_keeps_the_lock() {
    everywhere(|| {
        let lock: &Mutex<[(u8, u8)]> = &Mutex::coercible([(1, 2)]);
        let whole = MutexGuard::try_map(lock.lock(), |pairs| pairs.get_mut(1)).unwrap_err();
        let mut part = MappedMutexGuard::map(MutexGuard::map(whole, |pairs| &mut pairs[0]), |pair| &mut pair.1);
        *part = 3;
        assert!(elsewhere(|| lock.is_locked() && lock.try_lock().is_none()));
        drop(part);
        let mut guard = lock.lock();
        MutexGuard::unlocked(&mut guard, || elsewhere(|| lock.lock()[0].0 = 4));
        assert_eq!(*guard, [(4, 3)]);
    });
}

#[test]
fn no_writer_comes_between_a_reading_and_its_upgrade() {
    everywhere(|| {
        let lock = RwLock::new(0);
        thread::scope(|scope| {
            for _ in 0..2 {
                scope.spawn("writer", || *lock.write() += 1);
                scope.spawn("reader", || drop(lock.read()));
                scope.spawn("upgrader", || {
                    let reader = lock.upgradable_read();
                    let seen = *reader;
                    let mut writer = Upgradable::upgrade(reader);
                    *writer = seen + 1;
                    let mut reader = RwLockWriteGuard::downgrade_to_upgradable(writer);
                    reader.with_upgraded(|number| *number = seen + 2);
                    assert_eq!(*Upgradable::downgrade(reader), seen + 2);
                });
            }
        });
        assert_eq!(lock.into_inner(), 6);
    });
}

#[test]
fn an_upgrade_that_gives_up_lets_readers_in_again() {
    everywhere(|| {
        let lock = RwLock::new(());
        let _reader = lock.read();
        let _still = Upgradable::try_upgrade_for(lock.upgradable_read(), SHORT).unwrap_err();
        assert!(elsewhere(|| lock.try_read().is_some() && lock.try_upgradable_read().is_none()));
        assert!(lock.is_locked() && !lock.is_locked_exclusive());
    });
}

#[test]
fn a_fair_lock_serves_in_order_of_arrival() {
    in_simulations(|| {
        let lock = &FairMutex::new(Vec::new());
        thread::scope(|scope| {
            let held = lock.lock();
            for number in 0..3 {
                scope.spawn("waiter", move || lock.lock().push(number));
                thread::park_timeout(SHORT);
            }
            drop(held);
            assert_eq!(*lock.lock(), [0, 1, 2]);
        });
    });
}

#[test]
fn a_bump_lets_a_waiter_in() {
    in_simulations(|| {
        let (mutex, rwlock) = (Mutex::new(0), RwLock::new(0));
        thread::scope(|scope| {
            let mut held = (mutex.lock(), rwlock.write());
            scope.spawn("waiter", || *mutex.lock() = 1);
            scope.spawn("waiter", || *rwlock.write() = 2);
            thread::park_timeout(SHORT);
            MutexGuard::bump(&mut held.0);
            RwLockWriteGuard::bump(&mut held.1);
            assert_eq!((*held.0, *held.1), (1, 2));
        });
    });
}

#[test]
fn a_reentrant_lock_is_free_when_its_last_guard_is_gone() {
    everywhere(|| {
        let lock = ReentrantMutex::new(());
        for guard in [lock.lock(), lock.lock()] {
            assert!(lock.is_owned_by_current_thread());
            assert!(elsewhere(|| lock.try_lock().is_none() && !lock.is_owned_by_current_thread()));
            drop(guard);
        }
        assert!(elsewhere(|| lock.try_lock().is_some()));
    });
}
