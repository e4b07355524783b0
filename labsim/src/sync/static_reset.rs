//! Resets static locks and atomics for each run, and fails the run if one cannot be reset.
//!
//! Each run begins with the static's *initial value*: the last value that was stored outside a simulation. A run
//! fails instead if that value cannot be copied, or if it is a pointer whose memory an earlier run may have freed.
//!
//! `base/static_addresses.rs` determines whether an object is a static, and `sim/statics_lease.rs` determines which run
//! may use it.

use std::any::Any;
use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};
use std::panic::Location;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use castaway::cast;
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};

use crate::base::execution_mode::{Mode, mode};
use crate::base::failure::{Failure, FailureKind};
use crate::base::ids::CallSite;
use crate::base::static_addresses;
use crate::sim::{self, Core};

const CANNOT_COPY: &str = "this static lock cannot be reset: an earlier run used its data, and labsim cannot copy \
    that type; write `static X: LazyLock<Mutex<..>> = LazyLock::new(|| Mutex::new(..))` with labsim's LazyLock, \
    which creates a new lock for each run";

const CANNOT_RESTORE_POINTER: &str = "this static cannot be reset: an earlier run replaced its initial pointer \
    and may have freed the memory; leave the static null or empty outside the runs, and allocate and \
    store the pointer in the body so that each run has its own";

/// Returns true if `failure` reports that a static lock or atomic could not be reset to its initial value. Such a
/// failure is caused by an earlier run in the same process.
pub(crate) fn is_refused_reset(failure: &Failure) -> bool {
    [CANNOT_COPY, CANNOT_RESTORE_POINTER].contains(&failure.message.as_str())
}

/// The result of trying to reset a static to its initial value, when a run first uses it.
#[derive(Clone, Copy)]
pub(super) enum Reset {
    /// The static already held its initial value.
    Unneeded,
    /// The static at this address was restored to its initial value.
    Done(usize),
    /// The static cannot be reset to its initial value. Contains the failure message.
    Refused(&'static str),
}

impl Reset {
    /// Reports this result to the simulation. If the static could not be reset, the run fails. A successful reset is
    /// recorded so that a later failure report can mention it.
    pub(super) fn report(self, core: &Core, place: CallSite) {
        match self {
            Self::Unneeded => {}
            Self::Done(address) => core.note_static_reset(address, place),
            Self::Refused(reason) => {
                core.fail(FailureKind::OutsideWorld, reason.to_owned(), Some(place));
                core.stop_here(place);
            }
        }
    }
}

/// The initial data of every static lock that a run has used, keyed by address. Later runs use it to reset the lock.
/// Each entry is an [`InitialData`], or `()` if the data cannot be copied.
static LOCKS: Mutex<BTreeMap<usize, Box<dyn Any + Send>>> = Mutex::new(BTreeMap::new());

/// The static atomics that runs have used, keyed by address.
static WORDS: Mutex<BTreeMap<usize, History>> = Mutex::new(BTreeMap::new());

/// Whether any run has used a static lock or atomic yet. While this is false, writes outside a simulation skip the
/// bookkeeping needed to reset statics.
static IS_IN_USE: AtomicBool = AtomicBool::new(false);

/// Records that code outside a simulation has written to a static lock's data or to a static atomic, so that later runs
/// start from the new value. This applies even if the write did not change the value. Does nothing if the object is not
/// a static, or if called inside a simulation.
#[inline]
pub(super) fn note_store<T: ?Sized>(object: *const T) {
    #[cold]
    fn forget_initial_value(address: usize) {
        LOCKS.lock().remove(&address);
        WORDS.lock().entry(address).and_modify(|history| history.left = None);
    }
    if IS_IN_USE.load(Ordering::Relaxed)
        && mode() != Mode::Simulated
        && let Some(address) = static_addresses::address_of(object)
    {
        forget_initial_value(address);
    }
}

/// Returns `data` unchanged, after recording a possible write if it is in a static. Outside a simulation, such a write
/// changes the value that later runs start with.
#[inline]
pub(crate) fn for_writing<T: ?Sized>(data: &mut T) -> &mut T {
    // A zero-sized value may share its address with an unrelated static.
    if size_of_val(data) > 0 {
        note_store(data);
    }
    data
}

/// Resets the static lock data behind `guard` to its initial value. Only a fixed list of simple types can be reset. For
/// any other type, this returns `Refused` if an earlier run has used the lock.
///
/// A lock's constructor is `const` and accepts any type, so it cannot save a copy of the data. The copy has to be made
/// later, which safe code can do only by downcasting to known types.
#[cold]
pub(super) fn reset_data<T: ?Sized>(guard: Option<impl DerefMut<Target = T>>) -> Reset {
    let Some(mut guard) = guard else { return Reset::Unneeded }; // The lock is held, which the caller will report.
    macro_rules! named {
        ($($plain:ty)*) => { $(named!(@ $plain, Option<$plain>, Vec<$plain>);)* };
        (@ $($type:ty),*) => {$(
            if let Ok(data) = cast!(&mut *guard, &mut $type) {
                return Resettable::reset(data);
            }
        )*};
    }
    named!(bool u8 u16 u32 u64 usize i8 i16 i32 i64 isize f64 String);
    reject_if_used(Some(guard))
}

/// Handles a static lock whose data cannot be copied and therefore cannot be reset between runs. The first run may use
/// the lock, and later runs get `Refused`. Zero-sized data needs no reset, so it is always accepted.
pub(super) fn reject_if_used<T: ?Sized>(guard: Option<impl Deref<Target = T>>) -> Reset {
    fn was_used(address: usize) -> bool {
        IS_IN_USE.store(true, Ordering::Relaxed);
        LOCKS.lock().insert(address, Box::new(())).is_some()
    }
    let is_used = guard.is_some_and(|guard| size_of_val(&*guard) > 0 && was_used(std::ptr::from_ref(&*guard).addr()));
    if is_used { Reset::Refused(CANNOT_COPY) } else { Reset::Unneeded }
}

/// The saved initial value of a static lock's data, which each run starts with.
struct InitialData<T> {
    value: T,
    /// Whether `value` contains an integer that is the address of allocated memory. A run may free that memory, so such
    /// a value is not restored once a run has changed it.
    has_pointer: bool,
}

/// Resets the data of a static lock to the saved value that each run starts with. The method is not generic, so that it
/// is compiled once in labsim, and not in each crate that has a lock.
trait Resettable {
    fn reset(&mut self) -> Reset;
}

macro_rules! resettable {
    ($($plain:ty)*, $as_integer:expr) => {$(
        resettable!(@ $plain, $plain, std::slice::from_ref, $as_integer);
        resettable!(@ Option<$plain>, $plain, Option::as_slice, $as_integer);
        resettable!(@ Vec<$plain>, $plain, Vec::as_slice, $as_integer);
    )*};
    (@ $type:ty, $plain:ty, $items:path, $as_integer:expr) => {
        impl Resettable for $type {
            fn reset(&mut self) -> Reset {
                const AS_INTEGER: fn(&$plain) -> Option<u64> = $as_integer;
                restore(self, |data| $items(data).iter().filter_map(AS_INTEGER).collect())
            }
        }
    };
}
resettable!(bool u8 u16 u32 i8 i16 i32 f64 String, |_| None);
resettable!(u64 usize i64 isize, |integer| Some(*integer as _));

/// Restores a static lock's `data` to its initial value, which is saved on the first call. Returns `Refused` if the
/// data has changed and the initial value points to memory that a run may have freed. `integers` extracts the numbers
/// in the data that could be such pointers.
fn restore<T: Clone + PartialEq + Send + 'static>(data: &mut T, integers: fn(&T) -> Vec<u64>) -> Reset {
    let address = std::ptr::from_ref(data).addr();
    let entry = initial_data(address, &|| {
        Box::new(InitialData {
            value: data.clone(),
            has_pointer: static_addresses::contains_allocated_address(&integers(data)),
        })
    });
    let Some(InitialData::<T> { value, has_pointer }) = entry.downcast_ref() else {
        return Reset::Refused(CANNOT_COPY);
    };
    let is_changed = data != value;
    if is_changed && *has_pointer {
        return Reset::Refused(CANNOT_RESTORE_POINTER);
    }
    data.clone_from(value); // Always copy, because distinct values such as 0.0 and -0.0 can compare equal.
    if is_changed { Reset::Done(address) } else { Reset::Unneeded }
}

/// Returns the [`LOCKS`] entry for `address`, calling `save` to create it if necessary.
#[inline(never)]
fn initial_data(address: usize, save: &dyn Fn() -> Box<dyn Any + Send>) -> MappedMutexGuard<'static, dyn Any + Send> {
    IS_IN_USE.store(true, Ordering::Relaxed);
    MutexGuard::map(LOCKS.lock(), |locks| &mut **locks.entry(address).or_insert_with(save))
}

/// Holds the state `S` of a `Once` or `OnceLock`. If the object is in a static, each simulated run gets a fresh
/// instance of that state, so that runs do not affect each other.
///
/// References into a static can live forever, so the states of earlier runs are never freed. They are stored in a
/// binary tree, where the bits of a run's ID form the path to that run's state. The root holds the state used outside
/// simulations.
pub(super) struct PerRun<S> {
    pub(super) state: S,
    /// The ID of the first run that used this object, [`sim::OUTSIDE`] if it was first used outside a simulation, or 0
    /// if it is unused. This is set only in the root of the tree.
    first_user: AtomicU32,
    children: [OnceLock<Box<Self>>; 2],
}

impl<S> PerRun<S> {
    pub(super) const fn new(state: S) -> Self {
        Self { state, first_user: AtomicU32::new(0), children: [OnceLock::new(), OnceLock::new()] }
    }

    /// Returns the state for the calling thread. A simulated thread accessing a static gets its run's own instance,
    /// which `make` creates on first use. In all other cases, this returns the shared instance.
    #[track_caller]
    pub(super) fn get(&self, make: impl Fn() -> S) -> &S {
        let place = Location::caller();
        let address = if mode() == Mode::Simulated { static_addresses::address_of(self) } else { None };
        let Some(address) = address else {
            self.first_user_or(sim::OUTSIDE);
            return &self.state;
        };
        let mut node = self;
        let mut path = sim::with(|core| core.id);
        let first_user = self.first_user_or(path);
        if first_user != path {
            sim::with(|core| core.note_static_reset(address, place));
        }
        while path > 1 {
            node = node.children[path as usize % 2].get_or_init(|| Box::new(Self::new(make())));
            path /= 2;
        }
        &node.state
    }

    /// Returns the ID of the first run that used this object. If the object is unused, records `user` as the first run
    /// and returns it.
    fn first_user_or(&self, user: u32) -> u32 {
        self.first_user.compare_exchange(0, user, Ordering::Relaxed, Ordering::Relaxed).err().unwrap_or(user)
    }
}

/// Provides uniform access to std's atomic types by reading and writing their values as `u64`. This allows a static
/// atomic to be saved and copied for each run.
pub(super) trait Word {
    fn is_pointer(&self) -> bool;
    fn bits(&self) -> u64;
    fn set_bits(&self, bits: u64);
    fn from_bits(bits: u64) -> Self
    where
        Self: Sized;
}

/// Whether an atomic operation reads the old value (like `load` and `fetch_add`) or only overwrites it (like `store`).
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Operation {
    Reads,
    Overwrites,
}

/// The bookkeeping for one static atomic. It lets every run start from the same initial value, regardless of how
/// earlier runs modified the atomic.
#[derive(Default)]
struct History {
    /// The atomic's value at the start of each run.
    initial: u64,
    /// Whether the atomic's initial value is the address of allocated memory. A run that replaces the address may also
    /// free the memory, after which later runs cannot safely start from this value.
    is_allocated: bool,
    /// The number of times the atomic's initial value has changed. A run's private copy of the atomic is valid only
    /// while this number stays the same.
    version: u64,
    /// The value that simulated runs last left in the real atomic, or `None` after a store outside a simulation. If the
    /// atomic turns out to hold any other value, that value becomes the new initial value.
    left: Option<u64>,
}

/// Applies `operation` to this run's private copy of the static atomic `word`. Each run has such a copy, which starts
/// from the initial value, so that runs do not affect each other.
///
/// The real atomic is updated too, for the benefit of threads outside simulations. An integer accumulates the
/// operations of all runs, so that a test can use it as a counter. A pointer is set to the most recently stored value,
/// which is the only one known to be valid.
#[cold]
pub(super) fn on_copy<W: Word, R>(
    word: &W,
    address: usize,
    kind: Operation,
    place: CallSite,
    operation: impl Fn(&W) -> R,
) -> R {
    let copied_word = W::from_bits(0);
    let mut result = None;
    let copy = Operand { word: &copied_word, apply: &mut || result = Some(operation(&copied_word)) };
    let shared = Operand { word, apply: &mut || _ = operation(word) };
    apply_to_both(copy, shared, address, kind, place);
    result.expect("the operation is always applied to the copy")
}

/// A type-erased atomic, together with the operation to apply to it.
struct Operand<'a> {
    word: &'a dyn Word,
    apply: &'a mut dyn FnMut(),
}

/// The non-generic part of [`on_copy`].
fn apply_to_both(copy: Operand<'_>, shared: Operand<'_>, address: usize, kind: Operation, place: CallSite) {
    let word = shared.word;
    let reset = sim::with(|core| {
        core.lease_statics(); // The atomic may be a spin lock that protects data shared by all runs.
        IS_IN_USE.store(true, Ordering::Relaxed);
        let mut words = WORDS.lock();
        let mut copies = core.statics().borrow_mut();
        let present = word.bits();

        // On first use, or after a write from outside a simulation, the current value becomes the initial value.
        let history = words.entry(address).or_default();
        if history.left != Some(present) {
            let is_allocated = if word.is_pointer() {
                static_addresses::may_be_freed(present as usize)
            } else {
                static_addresses::contains_allocated_address(&[present])
            };
            *history = History { initial: present, is_allocated, version: history.version + 1, left: None };
        }

        // Start from this run's copy, or from the initial value if the run has no up-to-date copy.
        let own = copies.get(&address).filter(|(version, _)| *version == history.version).map(|(_, bits)| *bits);
        let bits = own.unwrap_or(history.initial);
        let (bits, reset) = match kind {
            Operation::Reads if history.is_allocated && bits == history.initial && bits != present => {
                // An unwinding thread keeps running after the failure, so it must be given a valid pointer.
                (present, Reset::Refused(CANNOT_RESTORE_POINTER))
            }
            Operation::Reads if own.is_none() && bits != present => (bits, Reset::Done(address)),
            Operation::Reads | Operation::Overwrites => (bits, Reset::Unneeded),
        };
        copy.word.set_bits(bits);
        (copy.apply)();
        let new_bits = copy.word.bits();
        copies.insert(address, (history.version, new_bits));

        // Update the real atomic, which threads outside simulations can see.
        match reset {
            Reset::Refused(_) if !core.must_not_switch() => {} // The thread is about to stop, so skip the update.
            _ if !word.is_pointer() && !history.is_allocated => (shared.apply)(),
            _ if kind == Operation::Overwrites || new_bits != bits => word.set_bits(new_bits),
            _ => {}
        }
        history.left = Some(word.bits());
        reset
    });
    sim::with(|core| reset.report(core, place));
}
