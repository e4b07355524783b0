//! Resembles the items in the table, but neither clippy nor the scan may warn about it.

#![allow(unused)]

use std::cell::{Cell, LazyCell, OnceCell};
use std::iter::Once;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::Duration;

use labsim::sync::atomic::AtomicI64;
use labsim::sync::{LazyLock, Mutex, OnceLock};
use labsim::{channel, thread};
use rand::prelude::*;

static NEXT_ID: AtomicI64 = AtomicI64::new(0);
static NAMES: LazyLock<Mutex<Vec<&'static str>>> = LazyLock::new(Mutex::default);
static START: OnceLock<labsim::time::Instant> = OnceLock::new();
static PAUSE: Duration = Duration::from_millis(10);

labsim::thread_local!(static DEPTH: Cell<u8> = Cell::new(0));
labsim::lazy_static! { static ref LIMIT: u8 = 1; }

mod imported {
    use labsim::thread_local;
    thread_local!(static DEPTH: u8 = 0);
}

mod glob {
    use labsim::*;

    fn generator() {
        rand::rng();
    }
}

struct Clerk {
    id: i64,
    first: Once<u8>,
    cells: (OnceCell<u8>, LazyCell<u8>),
}

fn current(at: u8) -> u8 {
    at
}

fn work(clerk: &Clerk, receiver: &channel::Receiver<u8>) {
    let id = NEXT_ID.fetch_add(1, Ordering::SeqCst) + clerk.id;
    let mut bytes = [current(1); 8];
    bytes.fill(DEPTH.get());
    labsim::rand::rng().fill(&mut bytes);
    StdRng::seed_from_u64(labsim::rand::next_u64()).random_range(0..9);
    labsim::select! {
        recv(receiver) -> message => println!("{:?}", thread::current().id()),
        recv(channel::after(PAUSE)) -> _ => thread::yield_now(),
    }
    if !std::thread::panicking() {
        std::hint::spin_loop();
    }
}
