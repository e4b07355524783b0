//! Overrides C library functions, so that std's clocks and randomness come from the simulation. Linux with glibc only.
//!
//! std accesses the clock, randomness and threads through a few C library functions. A program that invokes
//! [`interpose!`](crate::interpose!) defines its own functions with the same names, and the linker uses those instead:
//!
//! | function | used by | inside a simulation |
//! |---|---|---|
//! | `getrandom` | the keys of `HashMap`, the seed of `rand::rng()` | drawn from the seed |
//! | `clock_gettime` | `Instant::now`, `SystemTime::now` | virtual time; only a polling loop advances it |
//! | `sched_getaffinity` | `thread::available_parallelism` | two processors |
//! | `nanosleep`, `clock_nanosleep` | `thread::sleep` | the run fails, and reports the thread and source location |
//! | `pthread_create` | `thread::spawn` | the run fails in the same way |
//! | `exit` | `process::exit` | the run fails in the same way, and then the process exits |
//!
//! Outside a simulation, and for CPU-time clocks, each override forwards to the original function at the cost of one
//! extra jump.
//!
//! This does not work for statically linked programs, for direct system calls, or on other platforms. In those cases,
//! use `--check-determinism` to detect nondeterminism.
//!
//! Boundary: this module contains unsafe code that relies on the C library's contracts. Random numbers and clock
//! readings come from the simulator core.

#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[doc(hidden)]
pub use self::glibc::*;

/// Makes std's clocks, `HashMap` and `rand::rng()` deterministic inside simulations, and makes `std::thread::sleep` and
/// `spawn` fail there. Invoke it once, at the top level of a library or program that runs simulations:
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
/// The macro defines symbols with the same names as C library functions, so a program can invoke it only once. It does
/// nothing on platforms other than Linux with glibc.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[macro_export]
macro_rules! interpose {
    () => {
        $crate::interpose! {
            getrandom(buffer: *mut c_void, length: usize, flags: c_uint) -> isize;
            clock_gettime(clock: c_int, time: *mut timespec) -> c_int;
            sched_getaffinity(process: c_int, length: usize, set: *mut c_void) -> c_int;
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
                // SAFETY: each function has the same name and signature as a C library function, and upholds that
                // function's contract for every caller. This definition takes precedence because symbol lookup searches
                // the program before its libraries.
                #[unsafe(no_mangle)]
                unsafe extern "C" fn $name($($argument: $type),+) -> $result {
                    // SAFETY: the caller's arguments are forwarded unchanged.
                    unsafe { $crate::interposed::$name($($argument),+) }
                }
            )+
        }
    };
}

/// Does nothing on this platform. On Linux with glibc, this macro makes std's clocks and randomness deterministic.
/// Here, use `--check-determinism` to detect nondeterminism instead.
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
    use crate::base::node_clock::CALENDAR_ORIGIN;
    use crate::sim;

    /// The start routine of a POSIX thread.
    pub type Start = extern "C" fn(*mut c_void) -> *mut c_void;

    /// The reading of the monotonic clocks at virtual time zero. std passes deadlines on this clock to the kernel,
    /// where they would have expired if the machine had been up for longer. Fifty years still fit a 32-bit `time_t`.
    const MONOTONIC_ORIGIN: Duration = Duration::from_secs(50 * 365 * 24 * 60 * 60);
    /// The number of processors that a simulated program may use. A program may leave one free for other work.
    const PROCESSORS: u8 = 2;

    /// Returns the address of the C library's original version of an overridden function.
    #[cold]
    fn look_up(name_and_nul: &'static str) -> *mut c_void {
        crate::base::std_use_hints::IS_INTERPOSED.store(true, Ordering::Relaxed);
        // SAFETY: the name is NUL-terminated, and `RTLD_NEXT` is a valid handle for `dlsym`.
        let found = unsafe { libc::dlsym(libc::RTLD_NEXT, name_and_nul.as_ptr().cast()) };
        if found.is_null() {
            // Abort, because it is not possible to print or unwind from inside `exit` or a clock function.
            std::process::abort();
        }
        found
    }

    /// Defines replacements for C library functions such as `clock_gettime`. In a simulation, each replacement runs the
    /// given block. Outside a simulation, or if the block does not `return`, it calls the original function.
    macro_rules! functions {
        ($(fn $name:ident($($argument:ident: $type:ty),+) -> $result:ty $simulated:block)+) => {$(
            /// # Safety
            ///
            /// The caller must uphold the contract of the C library function with the same name.
            pub unsafe fn $name($($argument: $type),+) -> $result {
                static NEXT: AtomicPtr<c_void> = AtomicPtr::new(std::ptr::null_mut());
                if mode() == Mode::Simulated $simulated
                let mut next = NEXT.load(Ordering::Relaxed);
                if next.is_null() {
                    next = look_up(concat!(stringify!($name), "\0"));
                    NEXT.store(next, Ordering::Relaxed);
                }
                // SAFETY: `next` points to the C library function with this name, which is never unloaded and has this
                // signature. The caller guarantees that the arguments satisfy its contract.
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
                // SAFETY: the caller's buffer has at least `count` bytes starting at `at`, `bytes` is at least that
                // long, and the two do not overlap.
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
                _ => None, // CPU-time clocks are not simulated.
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

        fn sched_getaffinity(process: c_int, length: usize, set: *mut c_void) -> c_int {
            if length > 0 {
                // SAFETY: the caller's set has `length` bytes.
                unsafe {
                    set.cast::<u8>().write_bytes(0, length);
                    set.cast::<u8>().write((1 << PROCESSORS) - 1);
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

        // Delay the exit until the code that started the simulation has reported what happened.
        fn exit(status: c_int) -> ! {
            let may_go = sim::with(|core| core.leave_program(status));
            set_mode(Mode::Outside);
            let code = may_go.recv().ok().flatten();
            // SAFETY: `exit` has no preconditions.
            unsafe { exit(code.unwrap_or(if status == 0 { 1 } else { status })) }
        }
    }
}
