//! Overrides C library functions, so that std's clocks and randomness come from the simulation. Linux with glibc only.
//!
//! What std takes from the machine comes from a few functions of the C library. A
//! program that calls [`interpose!`](crate::interpose!) defines functions of those
//! names itself, and the linker takes these instead of the library's:
//!
//! | function | std's name for it | inside a simulation |
//! |---|---|---|
//! | `getrandom` | the keys of `HashMap`, the seed of `rand::rng()` | drawn from the seed |
//! | `clock_gettime` | `Instant::now`, `SystemTime::now` | virtual time; each reading costs a step of it |
//! | `nanosleep`, `clock_nanosleep` | `thread::sleep` | the run fails, and names the thread and the place |
//! | `pthread_create` | `thread::spawn` | the same |
//! | `exit` | `process::exit` | the same, and then the process ends |
//!
//! Outside of a simulation, and for clocks of CPU time, each forwards to the library's
//! own function: the cost is a jump.
//!
//! Not covered: a program that is linked statically, one that makes system calls
//! by itself, and other systems. There `--check-determinism` finds what differs.
//!
//! Boundary: unsafe code, by the C library's contracts. Draws and readings come
//! from the core.

#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[doc(hidden)]
pub use self::glibc::*;

/// Makes std's clocks, its `HashMap` and `rand::rng()` obey the seed inside simulations. It also makes
/// `std::thread::sleep` and `spawn` fail there. Call it once, at the top level of a library or program that runs
/// simulations:
///
/// ```
/// labsim::interpose!();
///
/// # fn main() {
/// let order = || {
///     let set: std::collections::HashSet<u32> = (0..100).collect();
///     set.into_iter().collect::<Vec<_>>()
/// };
/// let run = |seed| labsim::simulate(labsim::Config::seed(seed), order).result.unwrap();
/// # if cfg!(all(target_os = "linux", target_env = "gnu")) {
/// assert_eq!(run(1), run(1));
/// assert_ne!(run(1), run(2));
/// # }
/// # }
/// ```
///
/// It defines functions named as in the C library, so a program can call it only
/// once. On systems other than Linux with glibc it does nothing.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[macro_export]
macro_rules! interpose {
    () => {
        $crate::interpose! {
            getrandom(buffer: *mut c_void, length: usize, flags: c_uint) -> isize;
            clock_gettime(clock: c_int, time: *mut timespec) -> c_int;
            nanosleep(time: *const timespec, rest: *mut timespec) -> c_int;
            clock_nanosleep(clock: c_int, flags: c_int, time: *const timespec, rest: *mut timespec) -> c_int;
            pthread_create(
                thread: *mut pthread_t, attributes: *const pthread_attr_t, start: Start, argument: *mut c_void
            ) -> c_int;
            exit(status: c_int) -> !;
        }
    };
    ($($name:ident($($argument:ident: $type:ty),+) -> $result:ty;)+) => {
        /// Overrides of the C library's functions that a simulation handles itself.
        #[doc(hidden)]
        pub mod interposed {
            use $crate::interposed::{Start, c_int, c_uint, c_void, pthread_attr_t, pthread_t, timespec};
            $(
                // SAFETY: each name is one of the C library's and each signature is the
                // library's for that name, so that every caller gets what the
                // function's contract says. That this definition is called, and not the
                // library's, follows from how symbols are looked up: the program's come
                // first.
                #[unsafe(no_mangle)]
                unsafe extern "C" fn $name($($argument: $type),+) -> $result {
                    // SAFETY: passed on as it came.
                    unsafe { $crate::interposed::$name($($argument),+) }
                }
            )+
        }
    };
}

/// Does nothing on this platform. On Linux with glibc, it makes std's clocks and randomness obey the seed. Run
/// `--check-determinism` to find what does not obey the seed here.
#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
#[macro_export]
macro_rules! interpose {
    () => {};
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod glibc {
    pub use std::ffi::{c_int, c_uint, c_void};
    use std::sync::atomic::{AtomicPtr, Ordering};
    use std::time::Duration;

    pub use libc::{pthread_attr_t, pthread_t, timespec};

    use crate::base::execution_mode::{Mode, mode, set_mode};
    use crate::sim;

    /// The start routine of a POSIX thread.
    pub type Start = extern "C" fn(*mut c_void) -> *mut c_void;

    /// What the monotonic clocks show at virtual time zero. It is a day, so that a program can subtract an hour.
    const MONOTONIC_ORIGIN: Duration = Duration::from_secs(24 * 60 * 60);
    /// What the calendar clocks show at virtual time zero: the start of 2024, as Unix time.
    const CALENDAR_ORIGIN: Duration = Duration::from_secs(1_704_067_200);

    /// Returns the address of the C library's original function of this name, which the program has overridden.
    #[cold]
    fn look_up(name_and_nul: &'static str) -> *mut c_void {
        crate::base::std_use_hints::IS_INTERPOSED.store(true, Ordering::Relaxed);
        // SAFETY: the name is a C string, and RTLD_NEXT is a handle that
        // `dlsym` takes.
        let found = unsafe { libc::dlsym(libc::RTLD_NEXT, name_and_nul.as_ptr().cast()) };
        if found.is_null() {
            // Nothing can be printed or unwound from within `exit` or a clock.
            std::process::abort();
        }
        found
    }

    /// Defines replacements for C library functions such as `clock_gettime`. In a simulation, each runs the given
    /// block. It calls the original function outside of a simulation, and also if the block ends without a `return`.
    macro_rules! functions {
        ($(fn $name:ident($($argument:ident: $type:ty),+) -> $result:ty $simulated:block)+) => {$(
            /// # Safety
            ///
            /// The caller must meet the contract of the C library's function of this name.
            pub unsafe fn $name($($argument: $type),+) -> $result {
                static NEXT: AtomicPtr<c_void> = AtomicPtr::new(std::ptr::null_mut());
                if mode() == Mode::Simulated $simulated
                let mut next = NEXT.load(Ordering::Relaxed);
                if next.is_null() {
                    next = look_up(concat!(stringify!($name), "\0"));
                    NEXT.store(next, Ordering::Relaxed);
                }
                // SAFETY: the address is that of the C library's function of this name,
                // which is never unloaded and has this signature. The arguments are the
                // caller's, which keeps that function's contract.
                unsafe {
                    std::mem::transmute::<*mut c_void, unsafe extern "C" fn($($type),+) -> $result>(next)($($argument),+)
                }
            }
        )+};
    }

    functions! {
        fn getrandom(buffer: *mut c_void, length: usize, flags: c_uint) -> isize {
            for at in (0..length).step_by(8) {
                let bytes = sim::with(sim::Core::draw_entropy).to_le_bytes();
                let count = bytes.len().min(length - at);
                // SAFETY: `count` bytes are left of the caller's buffer, from `at` on,
                // and `bytes` holds as many. They are different objects.
                unsafe { std::ptr::copy_nonoverlapping(bytes.as_ptr(), buffer.cast::<u8>().add(at), count) };
            }
            return length as isize;
        }

        fn clock_gettime(clock: c_int, time: *mut timespec) -> c_int {
            let origin = match clock {
                libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_TAI => Some(CALENDAR_ORIGIN),
                libc::CLOCK_MONOTONIC
                | libc::CLOCK_MONOTONIC_RAW
                | libc::CLOCK_MONOTONIC_COARSE
                | libc::CLOCK_BOOTTIME => Some(MONOTONIC_ORIGIN),
                _ => None, // A clock of CPU time.
            };
            if let Some(origin) = origin {
                let now = origin + Duration::from_nanos(sim::with(sim::Core::read_clock));
                // SAFETY: the caller promises that `time` is valid for writes.
                unsafe {
                    (*time).tv_sec = now.as_secs() as libc::time_t;
                    (*time).tv_nsec = now.subsec_nanos().into();
                }
                return 0;
            }
        }

        fn nanosleep(time: *const timespec, rest: *mut timespec) -> c_int {
            sim::with(|core| core.leave_world("called std::thread::sleep; use labsim::thread::sleep"));
        }

        fn clock_nanosleep(clock: c_int, flags: c_int, time: *const timespec, rest: *mut timespec) -> c_int {
            sim::with(|core| core.leave_world("called std::thread::sleep; use labsim::thread::sleep"));
        }

        fn pthread_create(
            thread: *mut pthread_t, attributes: *const pthread_attr_t, start: Start, argument: *mut c_void
        ) -> c_int {
            sim::with(|core| {
                core.leave_world("started an OS thread; use labsim::thread::spawn(\"name\", move || work())")
            });
        }

        // The process ends a little later, when the code that runs the simulation has reported what happened.
        fn exit(status: c_int) -> ! {
            let may_go = sim::with(|core| core.leave_program(status));
            set_mode(Mode::Outside);
            let code = may_go.recv().ok().flatten();
            // SAFETY: has no preconditions.
            unsafe { exit(code.unwrap_or(if status == 0 { 1 } else { status })) }
        }
    }
}
