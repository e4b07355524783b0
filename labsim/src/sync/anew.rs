//! How statics begin anew with each run.
//!
//! Boundary: values. Whether an object is a static is decided in `base/statics.rs`; which run may use a lock, in
//! `sim/lease.rs`.

use std::any::Any;
use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use castaway::cast;
use parking_lot::Mutex;

use crate::base::mode::{Mode, mode};
use crate::base::statics;
use crate::sim::{self, Core};

pub(crate) const CANNOT_RESET: &str = "this lock is a static, and an earlier run has used its data, of a type that \
    cannot be copied; write `static X: LazyLock<Mutex<..>> = LazyLock::new(|| Mutex::new(..))` with labsim's LazyLock, \
    which makes a new one for each run";

/// The data of static locks by address: the value that runs begin with, and the one that OS threads have found
/// after the last run. `()` if it cannot be copied.
static FIRST_DATA: Mutex<BTreeMap<usize, Box<dyn Any + Send>>> = Mutex::new(BTreeMap::new());

/// Gives the data of a static lock the last value that no run has made. Returns whether it has that value now.
///
/// The constructor of a lock is `const` and takes any type, so it can keep no copy. Safe code can make one later only
/// of the types that it names.
#[cold]
pub(super) fn reset_data<T: ?Sized>(guard: Option<impl DerefMut<Target = T>>) -> bool {
    let Some(mut guard) = guard else { return true }; // The caller finds it locked too, and says so.
    macro_rules! named {
        ($($plain:ty)*) => { $(named!(@ $plain, Option<$plain>, Vec<$plain>);)* };
        (@ $($type:ty),*) => {$(
            if let Ok(data) = cast!(&mut *guard, &mut $type) {
                return Copied::reset(data);
            }
        )*};
    }
    named!(bool u8 u16 u32 u64 usize i8 i16 i32 i64 isize f64 String);
    is_unused(Some(guard))
}

/// True if no run has used this data before, or if there is nothing to it.
pub(super) fn is_unused<T: ?Sized>(guard: Option<impl Deref<Target = T>>) -> bool {
    fn is_first_use(address: usize) -> bool {
        FIRST_DATA.lock().insert(address, Box::new(())).is_none()
    }
    guard.is_none_or(|guard| size_of_val(&*guard) == 0 || is_first_use(std::ptr::from_ref(&*guard).addr()))
}

/// Not generic, so that it is compiled here, and not again in each crate that has a lock.
trait Copied {
    fn reset(&mut self) -> bool;
}

macro_rules! copied {
    ($($plain:ty)*) => { $(copied!(@ $plain, Option<$plain>, Vec<$plain>);)* };
    (@ $($type:ty),*) => {$(
        impl Copied for $type {
            fn reset(&mut self) -> bool {
                let mut known = FIRST_DATA.lock();
                let new = || Box::new((self.to_owned(), None::<Self>)) as _;
                let entry = known.entry(std::ptr::from_ref(self).addr()).or_insert_with(new);
                let Some((first, found)) = entry.downcast_mut::<(Self, Option<Self>)>() else { return false };
                if mode() != Mode::Simulated {
                    *found = Some(self.to_owned());
                } else if found.take().is_some_and(|found| found != *self) {
                    first.clone_from(self);
                } else {
                    self.clone_from(first);
                }
                true
            }
        }
    )*};
}
copied!(bool u8 u16 u32 u64 usize i8 i16 i32 i64 isize f64 String);

/// A state that each run has for itself if it lies in a static.
///
/// References into a static never end, so the states of earlier runs stay. They form a tree, in which the bits of a
/// run's id lead to its own.
pub(super) struct PerRun<S> {
    pub(super) state: S,
    further: [OnceLock<Box<Self>>; 2],
}

impl<S> PerRun<S> {
    pub(super) const fn new(state: S) -> Self {
        Self { state, further: [OnceLock::new(), OnceLock::new()] }
    }

    /// The state of the calling thread's run.
    pub(super) fn get(&self, make: fn() -> S) -> &S {
        let (mut node, mut path) = (self, 1);
        if mode() == Mode::Simulated && statics::address_of(self).is_some() {
            path = sim::with(|core| core.id);
        }
        while path > 1 {
            node = node.further[path as usize % 2].get_or_init(|| Box::new(Self::new(make())));
            path /= 2;
        }
        &node.state
    }
}

/// One of std's atomics.
pub(super) trait Word {
    fn bits(&self) -> u64;
    fn of_bits(bits: u64) -> Self;
}

/// What is known of an atomic in a static.
#[derive(Default)]
struct History {
    /// Runs begin with this value: the last one that no run has made.
    first: u64,
    /// Counts the changes of `first`.
    version: u64,
    /// Its value after the last operation of any run.
    left: Option<u64>,
}

static WORDS: Mutex<BTreeMap<usize, History>> = Mutex::new(BTreeMap::new());
static HAS_WORDS: AtomicBool = AtomicBool::new(false);

/// Applies `operation` to this run's copy of a static atomic. It is applied to the atomic itself too, so that OS
/// threads can count what runs do.
#[cold]
pub(super) fn on_copy<W: Word, R>(word: &W, address: usize, operation: impl Fn(&W) -> R) -> R {
    sim::with(Core::lease_statics); // It may be a spin lock around data that all runs share.
    HAS_WORDS.store(true, Ordering::Relaxed);
    let mut words = WORDS.lock();
    let history = words.entry(address).or_default();
    if history.left != Some(word.bits()) {
        (history.first, history.version) = (word.bits(), history.version + 1);
    }
    sim::with(|core| {
        let mut copies = core.statics.borrow_mut();
        let known = copies.get(&address).filter(|(version, _)| *version == history.version);
        let copy = W::of_bits(known.map_or(history.first, |(_, bits)| *bits));
        let result = operation(&copy);
        copies.insert(address, (history.version, copy.bits()));
        operation(word);
        history.left = Some(word.bits());
        result
    })
}

/// An OS thread has stored into `word`: later runs begin with that value, even if it was there before.
#[inline]
pub(super) fn stored_outside<W>(word: &W) {
    if HAS_WORDS.load(Ordering::Relaxed)
        && mode() != Mode::Simulated
        && let Some(address) = statics::address_of(word)
    {
        WORDS.lock().entry(address).and_modify(|history| history.left = None);
    }
}
