//! Uses every item in the table. Clippy must flag each item, and the scan must report exactly the marked lines.

#![allow(deprecated, unused)]

use std::cell::{Cell, RefCell};
use std::collections::{HashMap, HashSet};
use std::sync::{atomic, mpsc};
use std::time::{Duration, UNIX_EPOCH};
use std::{sync, thread};

use rand::rngs::StdRng;
use rand::rngs::SysRng; // Clippy does not flag this unit struct in an expression or in a nested import.
use rand::{SeedableRng, TryRng};

struct Locks(
    sync::Mutex<u8>,                  //~ Lock
    sync::RwLock<u8>,                 //~ Lock
    sync::Condvar,                    //~ Lock
    sync::Barrier,                    //~ Lock
    sync::Once,                       //~ Lock
    sync::OnceLock<u8>,               //~ Lock
    sync::LazyLock<u8>,               //~ Lock
    parking_lot::Mutex<u8>,           //~ Lock
    parking_lot::FairMutex<u8>,       //~ Lock
    parking_lot::ReentrantMutex<u8>,  //~ Lock
    parking_lot::RwLock<u8>,          //~ Lock
    parking_lot::RecursiveRwLock<u8>, //~ Lock
    parking_lot::Condvar,             //~ Lock
    parking_lot::Once,                //~ Lock
    parking_lot::RawMutex,            //~ Lock
    parking_lot::RawFairMutex,        //~ Lock
    parking_lot::RawRwLock,           //~ Lock
    parking_lot::RawRwLockRecursive,  //~ Lock
    parking_lot::RawCondvar,          //~ Lock
);

static BOOL: atomic::AtomicBool = atomic::AtomicBool::new(false); //~ Static
static I8: atomic::AtomicI8 = atomic::AtomicI8::new(0); //~ Static
static I16: atomic::AtomicI16 = atomic::AtomicI16::new(0); //~ Static
static I32: atomic::AtomicI32 = atomic::AtomicI32::new(0); //~ Static
static I64: atomic::AtomicI64 = atomic::AtomicI64::new(0); //~ Static
static ISIZE: atomic::AtomicIsize = atomic::AtomicIsize::new(0); //~ Static
static POINTER: atomic::AtomicPtr<u8> = atomic::AtomicPtr::new(std::ptr::null_mut()); //~ Static
static U8: atomic::AtomicU8 = atomic::AtomicU8::new(0); //~ Static
static U16: atomic::AtomicU16 = atomic::AtomicU16::new(0); //~ Static
static U32: atomic::AtomicU32 = atomic::AtomicU32::new(0); //~ Static
static U64: [atomic::AtomicU64; 3] = [const { atomic::AtomicU64::new(0) }; 3]; //~ Static
static USIZE: core::sync::atomic::AtomicUsize = core::sync::atomic::AtomicUsize::new(0); //~ Static
static ONCE: sync::Once = sync::Once::new(); //~ Static
static FIRST_ID: sync::LazyLock<u64> = sync::LazyLock::new(labsim::rand::next_u64); //~ Static

fn start_of_run(locks: &Locks) -> labsim::time::Instant {
    static START: sync::OnceLock<labsim::time::Instant> = sync::OnceLock::new(); //~ Static
    locks.5.get_or_init(|| labsim::thread::spawn("one", || 1).join().unwrap());
    *START.get_or_init(labsim::time::Instant::now)
}

struct Ends(mpsc::Sender<u8>, mpsc::SyncSender<u8>, mpsc::Receiver<u8>);
struct OtherEnds(crossbeam_channel::Sender<u8>, crossbeam_channel::Receiver<u8>);

fn channels(pause: Duration, deadline: std::time::Instant) {
    mpsc::channel::<u8>(); //~ Channel
    mpsc::sync_channel::<u8>(1); //~ Channel
    crossbeam_channel::after(pause); //~ Channel
    crossbeam_channel::at(deadline); //~ Channel
    crossbeam_channel::bounded::<u8>(1); //~ Channel
    crossbeam_channel::never::<u8>(); //~ Channel
    crossbeam_channel::tick(pause); //~ Channel
    crossbeam_channel::unbounded::<u8>(); //~ Channel
}

thread_local!(static DEPTH: Cell<u8> = const { Cell::new(0) }); //~ ThreadLocal
std::thread_local!(static NAME: RefCell<String> = RefCell::default()); //~ ThreadLocal

fn thread_locals() {
    DEPTH.set(DEPTH.replace(DEPTH.get()));
    DEPTH.update(|depth| depth + 1);
    NAME.take();
    NAME.with(|_| ());
    NAME.try_with(|_| ());
    NAME.with_borrow(|_| ());
    NAME.with_borrow_mut(|_| ());
}

fn threads(pause: Duration) {
    thread::spawn(|| ()); //~ Thread
    thread::Builder::new(); //~ Thread
    thread::scope(|_| ()); //~ Thread
    thread::sleep(pause); //~ Sleep
    thread::sleep_ms(1); //~ Sleep
    thread::park(); //~ Lock
    thread::park_timeout(pause); //~ Lock
    thread::park_timeout_ms(1); //~ Lock
    thread::yield_now(); //~ Yield
    println!("{:?}", thread::current().id()); //~ ThreadLocal
}

fn values_from_the_machine(map: HashMap<u8, u8>, set: HashSet<u8>) {
    std::time::Instant::now(); //~ Clock
    std::time::SystemTime::now(); //~ Clock
    UNIX_EPOCH.elapsed(); //~ Clock
    map.keys().next(); //~ HashOrder
    set.iter().next(); //~ HashOrder
    std::process::id(); //~ Machine
    thread::available_parallelism(); //~ Machine
}

fn random_numbers() {
    std::collections::hash_map::RandomState::new(); //~ Random
    SysRng.try_next_u64(); //~ Random
    StdRng::try_from_rng(&mut SysRng); //~ Random
    rand::prelude::ThreadRng::default(); //~ Random
    rand::fill(&mut [0_u8; 8]); //~ Random
    rand::make_rng::<StdRng>(); //~ Random
    rand::random::<u8>(); //~ Random
    rand::random_bool(0.5); //~ Random
    rand::random_iter::<u8>(); //~ Random
    rand::random_range(0..9); //~ Random
    rand::random_ratio(1, 2); //~ Random
    rand::rng(); //~ Random
}
