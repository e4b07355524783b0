//! Tests that code written for std compiles with `std_like`, and gives the same results.

use std::cell::Cell;
use std::panic::{RefUnwindSafe, UnwindSafe};

use labsim::std_like::time::{Duration, SystemTime, UNIX_EPOCH};
use labsim::{Config, simulate, std_like};

use super::{assert_passes, usual};

/// Compiles only if each type implements all the traits.
macro_rules! implement {
    ([$($bound:tt)+] $($type:ty),+) => {{
        fn implements<T: $($bound)+>() {}
        $(implements::<$type>();)+
    }};
}

/// Defines a module of programs that use the API at `$api`.
macro_rules! programs {
    ($module:ident, $($api:ident)::+) => {
        mod $module {
            use std::error::Error;
            use std::fmt::Debug;
            use std::hash::Hash;

            use $($api)::+::sync::atomic::{AtomicBool, AtomicPtr, AtomicU32};
            use $($api)::+::sync::*;
            use $($api)::+::time::*;
            use $($api)::+::{hint, thread, thread_local};

            use super::{Cell, RefUnwindSafe, UnwindSafe};

            pub(super) fn traits() {
                implement!([Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug]
                    Mutex<u8>, RwLock<u8>, BarrierWaitResult, WaitTimeoutResult, Once, OnceLock<u8>,
                    LazyLock<u8>, AtomicBool, AtomicU32, AtomicPtr<u8>, mpsc::Sender<u8>, mpsc::SyncSender<u8>,
                    thread::Thread, thread::Builder, thread::LocalKey<u8>);
                implement!([Send + Sync + Unpin + Debug] Condvar, Barrier);
                // On macOS, std's own `Condvar` and `Barrier` lack these traits.
                #[cfg(not(target_os = "macos"))]
                implement!([UnwindSafe + RefUnwindSafe] Condvar, Barrier);
                implement!([Send + Unpin + UnwindSafe + RefUnwindSafe + Debug] mpsc::Receiver<u8>, mpsc::IntoIter<u8>);
                implement!([Send + Sync + Unpin + Debug] thread::JoinHandle<u8>, thread::ScopedJoinHandle<u8>);
                implement!([Send + Sync + Debug] Mutex<Cell<u8>>, mpsc::Sender<Cell<u8>>, thread::JoinHandle<Cell<u8>>);
                implement!([Sync + Unpin + UnwindSafe + RefUnwindSafe + Debug]
                    MutexGuard<u8>, RwLockReadGuard<u8>, RwLockWriteGuard<u8>);
                implement!([Default] Mutex<u8>, RwLock<u8>, Condvar, Once, OnceLock<u8>, LazyLock<u8>, AtomicPtr<u8>);
                implement!([From<u8>] Mutex<u8>, RwLock<u8>, OnceLock<u8>, LazyLock<u8>);
                implement!([Copy + Ord + Hash + Debug + Send + Sync] Instant, SystemTime);
                implement!([Copy + Eq + Hash + Debug + Send + Sync] thread::ThreadId);
                implement!([Error + Clone] SystemTimeError, TryFromFloatSecsError, thread::AccessError);
                implement!([serde::Serialize + serde::de::DeserializeOwned] SystemTime);
            }

            pub(super) fn calendar() {
                let second = Duration::from_secs(1);
                let begun = SystemTime::now();
                thread::sleep(second / 1000);
                assert!(begun.elapsed().unwrap() >= second / 1000);
                assert!(UNIX_EPOCH.elapsed().unwrap().as_secs() > 1_700_000_000);

                let mut later = SystemTime::UNIX_EPOCH + 3 * second;
                later += second;
                later -= 2 * second;
                assert_eq!(later.duration_since(UNIX_EPOCH).unwrap(), 2 * second);
                assert_eq!((later - second).duration_since(later).unwrap_err().duration(), second);
                assert_eq!(later.checked_sub(2 * second), Some(UNIX_EPOCH));
                assert_eq!(later.checked_add(Duration::MAX), None);
            }

            pub(super) fn cells() {
                thread_local!(static COUNT: Cell<u8> = const { Cell::new(1) });
                COUNT.update(|count| count + 2);
                assert_eq!(COUNT.get(), 3);
                assert_eq!(thread::spawn(|| COUNT.get()).join().unwrap(), 1);

                let lazy: LazyLock<u8> = LazyLock::from(7);
                assert_eq!(LazyLock::get(&lazy), Some(&7));
                assert_eq!(*lazy, 7);

                let once = Once::new();
                Once::call_once(&once, hint::cold_path);
                Once::wait(&once);
                Once::wait_force(&once);
                assert!(hint::select_unpredictable(Once::is_completed(&once), true, false));
            }
        }
    };
}
programs!(of_std, std);
programs!(of_labsim, labsim::std_like);

#[test]
fn programs_for_std_pass_inside_and_outside_a_simulation() {
    for program in [of_std::traits, of_std::calendar, of_std::cells] {
        program();
    }
    for program in [of_labsim::traits, of_labsim::calendar, of_labsim::cells] {
        program();
        assert_passes(usual, program);
    }
}

#[test]
fn the_system_time_of_a_simulation_is_virtual() {
    let pause = Duration::from_secs(600);
    let outcome = simulate(Config::seed(1), move || {
        std_like::thread::sleep(pause);
        SystemTime::now()
    });
    let now = outcome.result.unwrap();
    let start_of_2024 = UNIX_EPOCH + Duration::from_secs(1_704_067_200);
    assert_eq!(now.duration_since(start_of_2024).unwrap().as_secs(), pause.as_secs());
    assert_eq!(SystemTime::from(std::time::SystemTime::from(now)), now);
}
