//! A deterministic simulator that finds races in threaded code. A seed decides how threads, locks, channels and virtual
//! time behave.
//!
//! # In the labs
//!
//! The labs use [`thread`], [`sync`], [`channel`], [`time`] and [`rand`](mod@rand), and their tests start the simulation.
//! Unlike in std, a thread has a name, and `lock` returns the guard without a `Result`. There is no `async`.
//!
//! ```
//! use labsim::sync::{Arc, Mutex};
//! use labsim::thread;
//! use labsim::time::Duration;
//!
//! # labsim::simulate(labsim::Config::seed(1), || {
//! let count = Arc::new(Mutex::new(0));
//! thread::spawn("counter", move || *count.lock() += 1);
//! thread::sleep(Duration::from_millis(10));
//! # }).result.unwrap();
//! ```
//!
//! # A queue, and its race
//!
//! To test code outside of the labs, you can keep std's signatures.
//! Write `labsim::std_like::` where you would write `std::`, and give a test's body to [`check()`]:
//!
//! ```should_panic
//! use labsim::std_like::sync::{Condvar, Mutex};
//! use labsim::std_like::thread;
//! use std::collections::VecDeque;
//!
//! #[derive(Default)]
//! pub struct Queue {
//!     items: Mutex<VecDeque<u32>>,
//!     filled: Condvar,
//! }
//!
//! impl Queue {
//!     pub fn push(&self, item: u32) {
//!         self.items.lock().unwrap().push_back(item);
//!         self.filled.notify_one();
//!     }
//!
//!     pub fn pop(&self) -> u32 {
//!         let mut items = self.items.lock().unwrap();
//!         if items.is_empty() {
//!             items = self.filled.wait(items).unwrap();
//!         }
//!         items.pop_front().expect("an item is there")
//!     }
//! }
//!
//! // In a `#[test]`:
//! labsim::check(|| {
//!     let queue = Queue::default();
//!     thread::scope(|scope| {
//!         scope.spawn(|| queue.pop());
//!         scope.spawn(|| queue.pop());
//!         queue.push(1);
//!         queue.push(2);
//!     });
//! });
//! ```
//!
//! It tries 1000 seeds. Under one of them a consumer is woken, and the other consumer takes the item first: the `if`
//! must be a `while`. The report has the last turns of the threads, and the command that runs that seed again.
//!
//! # Single runs
//!
//! [`simulate`] makes one run, in which the seed decides every switch between threads, every random number and every
//! delay. [`run_real`] runs the same code on OS threads in real time.
//!
//! Two threads add 1 to a counter, and one addition may be lost:
//!
//! ```
//! use labsim::sync::{Arc, Mutex};
//! use labsim::{Config, Outcome, note, simulate, thread};
//!
//! /// Two threads call `add`, once each.
//! fn run(seed: u64, add: fn(&Mutex<u32>)) -> Outcome<()> {
//!     simulate(Config::seed(seed), move || {
//!         let counter = Arc::new(Mutex::new(0));
//!         let theirs = Arc::clone(&counter);
//!         let other = thread::spawn("other", move || add(&theirs));
//!         add(&counter);
//!         other.join().unwrap();
//!         assert_eq!(*counter.lock(), 2, "an update is lost");
//!     })
//! }
//!
//! fn add_carelessly(counter: &Mutex<u32>) {
//!     let seen = *counter.lock(); // The lock is released at the semicolon,
//!     note!("seen", "{seen}");
//!     *counter.lock() = seen + 1; // and somebody else may have come between.
//! }
//!
//! // Red. Most seeds miss it, as most test runs on the real machine would.
//! let red = (0..1000).find(|seed| run(*seed, add_carelessly).result.is_err());
//! let red = red.expect("some seed shows it");
//!
//! // Replay. That seed shows it each time, in the same steps, and the notes show
//! // how. A note is not a step: add as many as you need.
//! let first = run(red, add_carelessly);
//! let again = run(red, add_carelessly);
//! assert_eq!((first.hash, first.steps), (again.hash, again.steps));
//! assert_eq!(again.notes.iter().filter(|note| note.to_string().ends_with("seen: 0")).count(), 2);
//! let failure = again.result.unwrap_err();
//! assert!(failure.message.contains("an update is lost"), "{failure}");
//!
//! // Fixed: one critical section. The red seed is green, and so are all others. In
//! // a changed program a seed means another run: sweep many, don't try one.
//! fn add_carefully(counter: &Mutex<u32>) {
//!     *counter.lock() += 1;
//! }
//! assert!((0..1000).all(|seed| run(seed, add_carefully).result.is_ok()));
//! ```
//!
//! # What there is
//!
//! | name | like | beyond it |
//! |---|---|---|
//! | [`check()`], [`Check`] | shuttle, loom | a sweep of seeds, each with a [`Scheduler`], under [`Rules`] |
//! | [`std_like`], [`thread_local!`] | std | nothing: the same signatures |
//! | [`simulate`], [`run_real`] | | run a body in a world; [`Config`] in, [`Outcome`] out |
//! | [`thread`] | std | every thread has a name and a node |
//! | [`sync`] | parking_lot, std | [`sync::Mutex::observed`] publishes at each unlock |
//! | [`channel`], [`select!`] | crossbeam-channel | the seed picks one of the ready operations |
//! | [`time`] | std | virtual: it moves by steps, and jumps when no thread can run |
//! | [`rand`](mod@rand) | | streams by name, all from the seed |
//! | [`decision`], [`shrink`] | proptest | the fewest preemptions and faults that a failure needs |
//! | [`node`] | | machines that crash, restart and pause, and clocks that go wrong |
//! | [`disk`] | | files that survive a crash, if synced |
//! | [`links`] | | cuts, loss and delay between two nodes, as data |
//! | [`watch`], [`fail`] | | publish values, subscribe to them, stop the run |
//! | [`record`] | | events and their causes, from which a page can draw the run |
//! | [`mod@note`], [`note!`] | eprintln | with virtual time, node and thread |
//! | [`interpose!`] | | std's clocks, `HashMap` and `rand::rng()` obey the seed too |
//! | [`Failure`], [`exit`] | | the first thing that went wrong; the end of the process |
//!
//! A *world* is the set of threads, nodes and links of one run, simulated or real. An object that is used in another
//! world than its own panics, and names the reason.
//!
//! # What a seed fixes, and what it does not
//!
//! A seed fixes everything that goes through this crate: the order of threads, time, random numbers and faults. In a
//! program that calls [`interpose!`], on Linux with glibc, it also fixes what std takes from the machine: the order of
//! a `HashMap`, `rand::rng()`, and std's `Instant` and `SystemTime`. There, std's `sleep` and `spawn` fail the run
//! where they are called.
//!
//! It does not fix anything else that bypasses this crate: a static of other types, an order
//! by address, the process's id, a file, the network; nor, on other systems, what std takes from
//! the machine. To check, run a seed twice, best in two processes, and compare [`Outcome::hash`].
//! With [`Config::trace`] you can find the first step that differs.
//!
//! A seed belongs to a program. Change a line, and it means another run.
//!
//! # What is left out
//!
//! Weak memory is not modelled: simulated atomics are sequentially consistent. Nor is parallelism: one simulated thread
//! runs at a time and loses the processor at visible operations only, so a data race in unsafe code shows only as an
//! order of steps.
//!
//! labsim does not control blocking on a std lock or a socket, nor a loop that calls nothing. The run is then given up
//! after some seconds of the machine's time, and the failure names the place ([`Config::stall_limit`]). A run whose
//! steps are too slow meets a limit of CPU time ([`Config::cpu_limit`]).
//!
//! All threads of a simulation share one OS thread, and so std's thread-locals: use [`thread_local!`]. A crate that
//! lends references through std's thread-locals, as scoped-tls does, is unsound if threads switch inside its scopes.
//!
//! `docs/inside.md` explains how it works, `docs/failures.md` each kind of
//! failure, and `docs/debugger.md` breakpoints.
//!
//! Boundary: threads, time and machines. Knows no messages and no Raft.

mod base;
mod check;
mod compat;
mod dispatch;
#[doc(hidden)]
pub mod interposed;
mod real;
mod run;
mod sim;
mod world;

pub mod channel;
pub mod decision;
pub mod disk;
pub mod environment;
pub mod links;
pub mod node;
pub mod note;
pub mod rand;
pub mod record;
pub mod shrink;
pub mod stall;
pub mod std_like;
pub mod sync;
pub mod thread;
pub mod time;
pub mod watch;

pub use base::config::Config;
pub use base::failure::{Failure, FailureKind, ThreadStack};
pub use base::outcome::{Outcome, Trace, TraceStep};
pub use base::scheduler::{Preemption, Scheduler};
#[doc(hidden)]
pub use base::stack_traces::set_provided_code;
pub use base::tolerance_rules::{LeftBehind, Rules};
#[doc(hidden)]
pub use base::{load, shared_sort, test_command};
pub use check::{Check, check};
pub use dispatch::{elapsed, is_simulated, seed};
pub use run::{run_real, simulate};
pub use sim::exit;
#[doc(hidden)]
pub use sim::moments;
pub use watch::fail;

/// Makes cargo rebuild labsim when `RAFTLAB_WORKSPACE` changes. Workspaces that each have a copy of labsim, and share a
/// target folder, set this variable to their path. Nothing uses its value.
const _: Option<&str> = option_env!("RAFTLAB_WORKSPACE");
