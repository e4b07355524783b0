//! Resets static locks and atomics for each run, and fails the run if one cannot be reset.
//!
//! Each run begins with the static's *initial value*: the last value that was stored outside of a simulation. A run
//! fails instead if that value cannot be copied, or if it is a pointer whose memory an earlier run may have freed.
//!
//! `base/static_addresses.rs` decides whether an object is a static, and `sim/statics_lease.rs` which run may use it.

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

/// Returns true if `failure` says that a static lock or atomic could not be reset to its initial value. Such a failure
/// is caused by an earlier run in the same process.
pub(crate) fn is_refused_reset(failure: &Failure) -> bool {
    [CANNOT_COPY, CANNOT_RESTORE_POINTER].contains(&failure.message.as_str())
}

/// The result of trying to reset a static to its initial value, when a run first uses it.
#[derive(Clone, Copy)]
pub(super) enum Reset {
    /// The static had its initial value already.
    Unneeded,
    /// The static at this address has its initial value again.
    Done(usize),
    /// The static cannot be reset to its initial value. The text is the failure message that says why.
    Refused(&'static str),
}

impl Reset {
    /// Tells the simulation the result of resetting a static. If the reset was impossible, the run fails. If it was
    /// done, that is noted, so that a later failure can mention it.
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

/// The saved initial data of each static lock that a run has used, by address, from which later runs reset the lock. An
/// entry is an [`InitialData`], or `()` if the data cannot be copied.
static LOCKS: Mutex<BTreeMap<usize, Box<dyn Any + Send>>> = Mutex::new(BTreeMap::new());

/// The static atomics that runs have used, by address.
static WORDS: Mutex<BTreeMap<usize, History>> = Mutex::new(BTreeMap::new());

/// Whether any run has used a static lock or atomic yet. Until then, writes outside of simulations skip the bookkeeping
/// by which statics are reset for each run.
static IS_IN_USE: AtomicBool = AtomicBool::new(false);

/// Notes that code outside of a simulation has written to a static lock's data or a static atomic, so that later runs
/// start from the new value. This holds even if the write did not change the value. Does nothing for other objects, or
/// inside a simulation.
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

/// Passes a mutable reference through, and notes the possible write if `data` is in a static. Outside of a simulation,
/// such a write changes the value that later runs start with.
#[inline]
pub(crate) fn for_writing<T: ?Sized>(data: &mut T) -> &mut T {
    // Data without a size may have the address of another static.
    if size_of_val(data) > 0 {
        note_store(data);
    }
    data
}

/// Resets the data of a static lock, through its `guard`, to the value that each run starts with. This works only for a
/// fixed list of simple types. For any other type it refuses if an earlier run has used the lock.
///
/// The constructor of a lock is `const` and takes any type, so it cannot keep a copy. Safe code can make the copy
/// later only for the types that it names.
#[cold]
pub(super) fn reset_data<T: ?Sized>(guard: Option<impl DerefMut<Target = T>>) -> Reset {
    let Some(mut guard) = guard else { return Reset::Unneeded }; // The caller finds it locked too, and says so.
    macro_rules! named {
        ($($plain:ty)*) => { $(named!(@ $plain, Option<$plain>, Vec<$plain>);)* };
        (@ $($type:ty),*) => {$(
            if let Ok(data) = cast!(&mut *guard, &mut $type) {
                return Resettable::reset(data);
            }
        )*};
    }
    named!(bool u8 u16 u32 u64 usize i8 i16 i32 i64 isize f64 String);
    refuse_if_used(Some(guard))
}

/// Handles a static lock whose data cannot be copied, and so cannot be reset between runs. Lets the first run use it,
/// and returns `Refused` for later ones. Data of size zero needs no reset, and is never refused.
pub(super) fn refuse_if_used<T: ?Sized>(guard: Option<impl Deref<Target = T>>) -> Reset {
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

/// Restores a static lock's `data` to its initial value, which the first call saves. Refuses if the data has changed
/// and the initial value points to memory that a run may have freed. `integers` extracts the numbers in the data that
/// could be such pointers.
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
    data.clone_from(value); // Equal values may still differ: 0.0 and -0.0 do.
    if is_changed { Reset::Done(address) } else { Reset::Unneeded }
}

/// Returns the entry of [`LOCKS`] for `address`. If there is none, `save` creates it.
#[inline(never)]
fn initial_data(address: usize, save: &dyn Fn() -> Box<dyn Any + Send>) -> MappedMutexGuard<'static, dyn Any + Send> {
    IS_IN_USE.store(true, Ordering::Relaxed);
    MutexGuard::map(LOCKS.lock(), |locks| &mut **locks.entry(address).or_insert_with(save))
}

/// Holds the state `S` of a `Once` or `OnceLock`. If the object is in a static, each simulated run gets a fresh
/// instance of that state, so that runs do not affect each other.
///
/// References into a static never end, so the states of earlier runs stay. They form a tree, in which the bits of a
/// run's id lead to the state of that run. The root is the state of the threads outside of simulations.
pub(super) struct PerRun<S> {
    pub(super) state: S,
    /// The id of the first run that used this object, [`sim::OUTSIDE`] if it was first used outside of simulations, or
    /// 0 if it is unused. It is set only in the outermost `PerRun`, and not in the children that hold the states of the
    /// runs.
    first_user: AtomicU32,
    children: [OnceLock<Box<Self>>; 2],
}

impl<S> PerRun<S> {
    pub(super) const fn new(state: S) -> Self {
        Self { state, first_user: AtomicU32::new(0), children: [OnceLock::new(), OnceLock::new()] }
    }

    /// Returns the state that the calling thread is to use. If the object is a static and the caller is simulated, that
    /// is the run's own instance, which `make` creates at first use. Otherwise it is the one shared instance.
    #[track_caller]
    pub(super) fn get(&self, make: fn() -> S) -> &S {
        let place = Location::caller();
        let address = if mode() == Mode::Simulated { static_addresses::address_of(self) } else { None };
        let Some(address) = address else {
            self.first_user_or(sim::OUTSIDE);
            return &self.state;
        };
        let (mut node, mut path) = (self, sim::with(|core| core.id));
        if self.first_user_or(path) != path {
            sim::with(|core| core.note_static_reset(address, place));
        }
        while path > 1 {
            node = node.children[path as usize % 2].get_or_init(|| Box::new(Self::new(make())));
            path /= 2;
        }
        &node.state
    }

    /// Returns the id of the first run that used this object. If there was none, stores the id `user` as that first
    /// run, and returns it.
    fn first_user_or(&self, user: u32) -> u32 {
        self.first_user.compare_exchange(0, user, Ordering::Relaxed, Ordering::Relaxed).err().unwrap_or(user)
    }
}

/// Gives uniform access to std's atomic types, by reading and writing their value as a `u64`. It lets a static atomic
/// be saved and copied for each run.
pub(super) trait Word {
    fn is_pointer(&self) -> bool;
    fn bits(&self) -> u64;
    fn set_bits(&self, bits: u64);
    fn of_bits(bits: u64) -> Self
    where
        Self: Sized;
}

/// Tells whether an operation on an atomic reads the old value, as `load` and `fetch_add` do, or only overwrites it, as
/// `store` does.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Operation {
    Reads,
    Overwrites,
}

/// What labsim remembers about one atomic in a static, so that each run can start with the same initial value whatever
/// earlier runs did to it.
#[derive(Default)]
struct History {
    /// The value of the atomic that each run begins with.
    initial: u64,
    /// Whether the atomic's initial value is the address of allocated memory. A run may free that memory, so later runs
    /// cannot safely start from this value once it was replaced.
    is_allocated: bool,
    /// How often the atomic's initial value has changed. A run's private copy of the atomic is valid only while this
    /// number stays the same.
    version: u64,
    /// The value that simulated runs last left in the real atomic, or `None` after a store outside of a simulation. If
    /// the atomic is found with any other value, that value becomes the new initial one.
    left: Option<u64>,
}

/// Applies `operation` to this run's private copy of the static atomic `word`. Each run has such a copy, which starts
/// from the initial value, so that runs do not affect each other.
///
/// The atomic itself follows, for the threads outside of simulations. An integer gets the operations of all runs, so
/// that a test can count them. A pointer gets the value that was stored last, as only that is known to be valid.
#[cold]
pub(super) fn on_copy<W: Word, R>(
    word: &W,
    address: usize,
    kind: Operation,
    place: CallSite,
    operation: impl Fn(&W) -> R,
) -> R {
    let copied_word = W::of_bits(0);
    let mut result = None;
    let copy = Operand { word: &copied_word, apply: &mut || result = Some(operation(&copied_word)) };
    let shared = Operand { word, apply: &mut || _ = operation(word) };
    apply_to_both(copy, shared, address, kind, place);
    result.expect("the operation is always applied to the copy")
}

/// An atomic of any type, with an operation on it.
struct Operand<'a> {
    word: &'a dyn Word,
    apply: &'a mut dyn FnMut(),
}

/// The part of [`on_copy`] that is not generic.
fn apply_to_both(copy: Operand<'_>, shared: Operand<'_>, address: usize, kind: Operation, place: CallSite) {
    let word = shared.word;
    let reset = sim::with(|core| {
        core.lease_statics(); // The atomic may be a spin lock around data that all runs share.
        IS_IN_USE.store(true, Ordering::Relaxed);
        let (mut words, mut copies, present) = (WORDS.lock(), core.statics.borrow_mut(), word.bits());
        let history = words.entry(address).or_default();
        if history.left != Some(present) {
            let is_allocated = if word.is_pointer() {
                static_addresses::may_be_freed(present as usize)
            } else {
                static_addresses::contains_allocated_address(&[present])
            };
            *history = History { initial: present, is_allocated, version: history.version + 1, left: None };
        }
        let own = copies.get(&address).filter(|(version, _)| *version == history.version).map(|(_, bits)| *bits);
        let bits = own.unwrap_or(history.initial);
        let (bits, reset) = match kind {
            Operation::Reads if history.is_allocated && bits == history.initial && bits != present => {
                // A thread that is being unwound goes on after the failure, so it must get a valid value.
                (present, Reset::Refused(CANNOT_RESTORE_POINTER))
            }
            Operation::Reads if own.is_none() && bits != present => (bits, Reset::Done(address)),
            Operation::Reads | Operation::Overwrites => (bits, Reset::Unneeded),
        };
        copy.word.set_bits(bits);
        (copy.apply)();
        let new_bits = copy.word.bits();
        copies.insert(address, (history.version, new_bits));
        match reset {
            Reset::Refused(_) if !core.must_not_switch() => {} // The thread stops, and its operation has no effect.
            _ if !word.is_pointer() && !history.is_allocated => (shared.apply)(),
            _ if kind == Operation::Overwrites || new_bits != bits => word.set_bits(new_bits),
            _ => {}
        }
        history.left = Some(word.bits());
        reset
    });
    sim::with(|core| reset.report(core, place));
}
