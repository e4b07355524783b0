//! The table of everything that escapes the simulator. Both the source scan and the `clippy.toml` lists come from it.
//!
//! It covers std 1.100, rand 0.10, crossbeam-channel 0.5 and parking_lot 0.13. Clippy flags every use of an item. The
//! scan runs without being asked, so it skips the uses that are known to be harmless.
//!
//! After a change, add a use to `samples/escaping.rs` and run `cargo lab generate`.
//!
//! These are left out on purpose:
//!
//! - Guards, handles and `select!`, which require an item that is in the table.
//! - `hint::spin_loop`, `atomic::fence` and `thread::panicking`, which are harmless next to labsim's types.
//! - `process::exit` and `process::abort`, which fail a run on every system.
//! - Files, sockets, processes and environment variables, which `access.rs` lists for `lab submit`.

use crate::Kind;

/// A group of items that escape the simulator in the same way.
pub(crate) struct Escape {
    pub(crate) item: Item,
    pub(crate) paths: &'static [&'static str],
    /// The uses that the scan reports, each with the kind of its warning.
    pub(crate) scan: &'static [(When, Kind)],
    /// The note under clippy's warning.
    pub(crate) advice: &'static str,
}

/// What a path names, which determines its list in `clippy.toml`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Item {
    Type,
    Function,
    /// A macro. It is in no list, because clippy would also flag labsim's `thread_local!`, which expands to std's.
    Macro,
    /// A function of a library or version that the workspace lacks. Clippy would warn about the unknown path.
    OtherFunction,
}

/// A way of using an item.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum When {
    /// The code names the type. A call is not required, because `#[derive(Default)]` creates a value without one.
    Named,
    /// The code calls the function or the macro.
    Called,
    /// The code calls one of these functions of the type.
    Calls(&'static [&'static str]),
    /// The type is part of a static, other than one that holds a setting of the whole process.
    InStatic,
    /// The type is named outside of a static.
    OutsideStatic,
    /// Like `OutsideStatic`, if the crate also has a call that may wait for a `OnceLock`.
    MayWait,
}

pub(crate) const HASH_MAP: &str = "std::collections::HashMap";
pub(crate) const HASH_SET: &str = "std::collections::HashSet";

const LOCK: &[(When, Kind)] = &[(When::Named, Kind::Lock)];
const INITIALIZER: &[(When, Kind)] = &[(When::InStatic, Kind::Static), (When::OutsideStatic, Kind::Lock)];

pub(crate) const ESCAPES: &[Escape] = &[
    // Locks.
    Escape {
        item: Item::Type,
        paths: &[
            "std::sync::Mutex",
            "parking_lot::Mutex",
            "parking_lot::FairMutex",
            "parking_lot::ReentrantMutex",
            "parking_lot::RawMutex",
            "parking_lot::RawFairMutex",
        ],
        scan: LOCK,
        advice: "blocks the whole simulation; use labsim::sync::Mutex, as in `let guard = mutex.lock();`",
    },
    Escape {
        item: Item::Type,
        paths: &[
            "std::sync::RwLock",
            "parking_lot::RwLock",
            "parking_lot::RecursiveRwLock",
            "parking_lot::RawRwLock",
            "parking_lot::RawRwLockRecursive",
        ],
        scan: LOCK,
        advice: "blocks the whole simulation; use labsim::sync::RwLock, as in `let guard = lock.read();`",
    },
    Escape {
        item: Item::Type,
        paths: &["std::sync::Condvar", "parking_lot::Condvar", "parking_lot::RawCondvar"],
        scan: LOCK,
        advice: "blocks the whole simulation; use labsim::sync::Condvar, as in `condvar.wait(&mut guard);`",
    },
    Escape {
        item: Item::Type,
        paths: &["std::sync::Barrier"],
        scan: LOCK,
        advice: "blocks the whole simulation; use labsim::sync::Barrier",
    },
    // Values that are initialized once, and atomics. labsim resets a static of its own types for each run.
    Escape {
        item: Item::Type,
        paths: &["std::sync::Once", "parking_lot::Once"],
        scan: INITIALIZER,
        advice: "may block the whole simulation, and a static is not reset between runs; use labsim::sync::Once",
    },
    Escape {
        item: Item::Type,
        paths: &["std::sync::LazyLock"],
        scan: INITIALIZER,
        advice: "may block the whole simulation, and a static is not reset between runs; use labsim::sync::LazyLock",
    },
    Escape {
        item: Item::Type,
        paths: &["std::sync::OnceLock"],
        scan: &[(When::InStatic, Kind::Static), (When::MayWait, Kind::Lock)],
        advice: "may block the whole simulation, and a static is not reset between runs; use labsim::sync::OnceLock",
    },
    Escape {
        item: Item::Type,
        paths: &[
            "std::sync::atomic::AtomicBool",
            "std::sync::atomic::AtomicI8",
            "std::sync::atomic::AtomicI16",
            "std::sync::atomic::AtomicI32",
            "std::sync::atomic::AtomicI64",
            "std::sync::atomic::AtomicIsize",
            "std::sync::atomic::AtomicPtr",
            "std::sync::atomic::AtomicU8",
            "std::sync::atomic::AtomicU16",
            "std::sync::atomic::AtomicU32",
            "std::sync::atomic::AtomicU64",
            "std::sync::atomic::AtomicUsize",
        ],
        scan: &[(When::InStatic, Kind::Static)],
        advice: "hides races from the tests, and a static is not reset between runs; use labsim::sync::atomic",
    },
    // Channels. The scan reports a channel once, where it is created.
    Escape {
        item: Item::Function,
        paths: &[
            "std::sync::mpsc::channel",
            "std::sync::mpsc::sync_channel",
            "crossbeam_channel::after",
            "crossbeam_channel::at",
            "crossbeam_channel::bounded",
            "crossbeam_channel::never",
            "crossbeam_channel::tick",
            "crossbeam_channel::unbounded",
        ],
        scan: &[(When::Called, Kind::Channel)],
        advice: "blocks the whole simulation; use labsim::channel, as in `let (tx, rx) = labsim::channel::unbounded();`",
    },
    Escape {
        item: Item::Type,
        paths: &[
            "std::sync::mpsc::Receiver",
            "std::sync::mpsc::Sender",
            "std::sync::mpsc::SyncSender",
            "crossbeam_channel::Receiver",
            "crossbeam_channel::Sender",
        ],
        scan: &[],
        advice: "blocks the whole simulation; use labsim::channel::Sender and labsim::channel::Receiver",
    },
    // Threads.
    Escape {
        item: Item::Function,
        paths: &["std::thread::spawn", "std::thread::Builder::new"],
        scan: &[(When::Called, Kind::Thread)],
        advice: "runs outside the simulation; use labsim::thread::spawn(\"name\", move || work())",
    },
    Escape {
        item: Item::Function,
        paths: &["std::thread::scope"],
        scan: &[(When::Called, Kind::Thread)],
        advice: "runs outside the simulation; use labsim::thread::scope, as in `scope.spawn(\"name\", || work());`",
    },
    Escape {
        item: Item::Function,
        paths: &["std::thread::sleep", "std::thread::sleep_ms"],
        scan: &[(When::Called, Kind::Sleep)],
        advice: "blocks the whole simulation; use labsim::thread::sleep",
    },
    Escape {
        item: Item::Function,
        paths: &["std::thread::park", "std::thread::park_timeout", "std::thread::park_timeout_ms"],
        scan: &[(When::Called, Kind::Lock)],
        advice: "blocks the whole simulation; use labsim::thread::park",
    },
    Escape {
        item: Item::Function,
        paths: &["std::thread::yield_now"],
        scan: &[(When::Called, Kind::Yield)],
        advice: "does not let another simulated thread run; use labsim::thread::yield_now",
    },
    Escape {
        item: Item::Function,
        paths: &["std::thread::current"],
        scan: &[(When::Called, Kind::ThreadLocal)],
        advice: "returns the same thread in all simulated threads; use labsim::thread::current",
    },
    Escape {
        item: Item::Macro,
        paths: &["std::thread_local"],
        scan: &[(When::Called, Kind::ThreadLocal)],
        advice: THREAD_LOCAL,
    },
    Escape {
        item: Item::Function,
        paths: &[
            "std::thread::LocalKey::get",
            "std::thread::LocalKey::replace",
            "std::thread::LocalKey::set",
            "std::thread::LocalKey::take",
            "std::thread::LocalKey::try_with",
            "std::thread::LocalKey::update",
            "std::thread::LocalKey::with",
            "std::thread::LocalKey::with_borrow",
            "std::thread::LocalKey::with_borrow_mut",
        ],
        scan: &[],
        advice: THREAD_LOCAL,
    },
    // Clocks. Naming a type such as `Instant` does not read the clock.
    Escape {
        item: Item::Type,
        paths: &["std::time::Instant", "std::time::SystemTime"],
        scan: &[(When::Calls(&["now"]), Kind::Clock)],
        advice: "reads the real clock instead of the simulated clock; use labsim::time::Instant",
    },
    Escape {
        item: Item::Function,
        paths: &["std::time::SystemTime::elapsed"],
        scan: &[(When::Called, Kind::Clock)],
        advice: "reads the real clock instead of the simulated clock; use labsim::time::Instant",
    },
    // Hash tables. `hash_order.rs` finds the code that depends on their order.
    Escape {
        item: Item::Type,
        paths: &[HASH_MAP, HASH_SET],
        scan: &[],
        advice: "its iteration order is not determined by the seed; use BTreeMap or BTreeSet",
    },
    // Randomness.
    Escape {
        item: Item::Type,
        paths: &["std::hash::RandomState"],
        scan: &[(When::Calls(&["new", "default"]), Kind::Random)],
        advice: RANDOM,
    },
    Escape {
        item: Item::Type,
        paths: &["rand::rngs::SysRng", "rand::rngs::ThreadRng"],
        scan: &[(When::Named, Kind::Random)],
        advice: RANDOM,
    },
    Escape {
        item: Item::Function,
        paths: &[
            "rand::fill",
            "rand::make_rng",
            "rand::random",
            "rand::random_bool",
            "rand::random_iter",
            "rand::random_range",
            "rand::random_ratio",
            "rand::rng",
        ],
        scan: &[(When::Called, Kind::Random)],
        advice: RANDOM,
    },
    Escape {
        item: Item::OtherFunction,
        paths: &[
            "rand::thread_rng",
            "rand::rngs::SmallRng::from_entropy",
            "rand::rngs::SmallRng::from_os_rng",
            "rand::rngs::StdRng::from_entropy",
            "rand::rngs::StdRng::from_os_rng",
            "fastrand::Rng::new",
            "fastrand::f64",
            "fastrand::u32",
            "fastrand::u64",
            "fastrand::usize",
        ],
        scan: &[(When::Called, Kind::Random)],
        advice: RANDOM,
    },
    // Other values from the machine.
    Escape {
        item: Item::Function,
        paths: &["std::process::id", "std::thread::available_parallelism"],
        scan: &[(When::Called, Kind::Machine)],
        advice: "the value is not determined by the seed; use a constant, or labsim::rand::next_u64() for an ID",
    },
];

const THREAD_LOCAL: &str = "all simulated threads share the value; use labsim::thread_local!";
const RANDOM: &str = "the numbers are not determined by the seed; use labsim::rand::rng()";

/// Other paths to the items above, each with the path that the table uses.
pub(crate) const REEXPORTS: &[(&str, &str)] = &[
    ("core::sync", "std::sync"),
    ("crossbeam::channel", "crossbeam_channel"),
    ("rand::prelude::SmallRng", "rand::rngs::SmallRng"),
    ("rand::prelude::StdRng", "rand::rngs::StdRng"),
    ("rand::prelude::ThreadRng", "rand::rngs::ThreadRng"),
    ("std::collections::hash_map::HashMap", HASH_MAP),
    ("std::collections::hash_map::RandomState", "std::hash::RandomState"),
    ("std::collections::hash_set::HashSet", HASH_SET),
    ("std::time::SystemTime::UNIX_EPOCH::elapsed", "std::time::SystemTime::elapsed"),
    ("std::time::UNIX_EPOCH::elapsed", "std::time::SystemTime::elapsed"),
];
