//! A deterministic simulator that finds races in multithreaded code. A seed determines how threads, locks, channels and
//! virtual time behave.
//!
//! # Reading the source
//!
//! **How is the next thread picked?** Read these files in `src/sim`:
//!
//! 1. `scheduler_loop.rs`: the main loop, which runs the ready thread with the lowest *rank*.
//! 2. `ready_queue.rs`: the ready threads, ordered by rank.
//! 3. `strategies/mod.rs` and `strategies/uniform.rs`: how the seed determines the ranks.
//! 4. `preemption.rs`: when a running thread has to give way to another.
//!
//! **What does a crash do to a thread?** [`node::Node::crash`] marks the node as down and discards its unsynced writes.
//! The rest happens in `src/sim`:
//!
//! 1. `crash.rs`: kills the node's threads and unwinds their stacks.
//! 2. `thread_switch.rs`: how a thread is suspended and resumed, and how it finds out that it was killed.
//! 3. `destructors.rs`: what a killed thread's destructors can still do.
//!
//! # In the labs
//!
//! The labs use [`thread`], [`sync`], [`channel`], [`time`] and [`rand`](mod@rand). The lab tests start the simulation
//! for you. Unlike in std, every thread has a name, and `lock` returns the guard directly instead of a `Result`. There
//! is no `async` support.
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
//! # Finding a race in a queue
//!
//! Code outside the labs can keep using std's API. Replace `std::` with `labsim::std_like::`, and pass the body of your
//! test to [`check()`]:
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
//! `check` tries 1000 seeds. With some seeds, one consumer is woken but the other takes the item first, so the `if`
//! must be a `while`. The report shows the last few thread switches and the command that reruns the failing seed.
//!
//! # Single runs
//!
//! [`simulate`] performs one run, in which the seed determines every thread switch, every random number and every
//! delay. [`run_real`] runs the same code on OS threads in real time.
//!
//! In this example, two threads increment a counter, and one of the updates can be lost:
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
//!     *counter.lock() = seen + 1; // so another thread can run in between.
//! }
//!
//! // Find a failing seed. Most seeds miss the bug, as most runs on OS threads would.
//! let failing = (0..1000).find(|seed| run(*seed, add_carelessly).result.is_err());
//! let failing = failing.expect("some seed exposes the bug");
//!
//! // Replay it. The seed fails in the same way every time, and the notes show how.
//! // Notes do not affect the run, so you can add as many as you need.
//! let first = run(failing, add_carelessly);
//! let again = run(failing, add_carelessly);
//! assert_eq!((first.hash, first.steps), (again.hash, again.steps));
//! assert_eq!(again.notes.iter().filter(|note| note.to_string().ends_with("seen: 0")).count(), 2);
//! let failure = again.result.unwrap_err();
//! assert!(failure.message.contains("an update is lost"), "{failure}");
//!
//! // Fix the bug by using a single critical section. Changing the program changes
//! // what each seed does, so test many seeds, not just the one that failed.
//! fn add_carefully(counter: &Mutex<u32>) {
//!     *counter.lock() += 1;
//! }
//! assert!((0..1000).all(|seed| run(seed, add_carefully).result.is_ok()));
//! ```
//!
//! # API overview
//!
//! | Item | Similar to | What it adds |
//! |---|---|---|
//! | [`check()`], [`Check`] | shuttle, loom | runs many seeds, with varying [`Scheduler`]s and your [`Rules`] |
//! | [`std_like`], [`thread_local!`] | std | nothing; the module lists the few differences |
//! | [`simulate`], [`run_real`] | | run a closure with a [`Config`] and return an [`Outcome`] |
//! | [`thread`] | std | every thread has a name and a node |
//! | [`sync`] | parking_lot, std | [`sync::Mutex::observed`] publishes the state at each unlock |
//! | [`channel`], [`select!`] | crossbeam-channel | the seed picks one of the ready operations |
//! | [`time`] | std | virtual time, which advances with each operation and jumps when no thread can run |
//! | [`rand`](mod@rand) | | named random streams, all derived from the seed |
//! | [`decision`], [`shrink`] | proptest | find the fewest preemptions and faults that cause a failure |
//! | [`node`] | | machines that crash, restart and pause, and clocks that drift or jump |
//! | [`disk`] | | files that survive a crash, if synced |
//! | [`links`] | | settings for cuts, loss and delay between two nodes |
//! | [`watch`], [`fail`] | | publish values, subscribe to them, stop the run |
//! | [`record`] | | events and their causes, for visualizing a run |
//! | [`mod@note`], [`note!`] | eprintln | logs the virtual time, node and thread |
//! | [`interpose!`] | | makes std's clocks, `HashMap` and `rand::rng()` deterministic |
//! | [`Failure`], [`exit`] | | describe a run's first failure; exit the process |
//!
//! A *world* is the set of threads, nodes and links of one run, simulated or real. Using an object outside the world
//! that it belongs to causes a panic with an explanatory message. `Node` and `Disk` handles are an exception: in
//! another run, they refer to the node with the same id, if there is one.
//!
//! # What a seed determines
//!
//! A seed determines everything that goes through this crate: thread scheduling, time, random numbers and faults. If
//! the program invokes [`interpose!`] on Linux with glibc, the seed also determines the iteration order of a `HashMap`,
//! the output of `rand::rng()`, and std's `Instant` and `SystemTime`. In such a program, calling std's `sleep` or
//! `spawn` fails the run.
//!
//! A seed does not control anything else that bypasses this crate, such as statics of non-labsim types, the order of
//! memory addresses, the process ID, files or the network. On other systems, it does not control std's clocks and
//! randomness either. To check for determinism, run a seed twice, preferably in separate processes, and compare
//! [`Outcome::hash`]. Use [`Config::trace`] to find the first thread switch that differs.
//!
//! A seed only reproduces a run of the same program. If you change the code, the seed may produce a different run.
//!
//! # What is left out
//!
//! labsim does not model weak memory: simulated atomics are sequentially consistent. It does not model parallelism
//! either. Only one simulated thread runs at a time, and it can only be preempted when it calls into labsim, so a data
//! race in unsafe code is visible only through the order of those calls.
//!
//! labsim cannot interrupt a thread that blocks on a std lock or a socket, or that loops without calling into labsim.
//! Such a run is abandoned after a few seconds of real time, and the failure reports the source location
//! ([`Config::stall_limit`]). A run that makes progress too slowly is stopped by [`Config::cpu_limit`].
//!
//! All threads in a simulation share one OS thread and therefore share std's thread-locals. Use labsim's
//! [`thread_local!`] instead. A crate that stores references in std's thread-locals, such as scoped-tls, is unsound if
//! a thread switch occurs inside one of its scopes.
//!
//! See `docs/failures.md` for the kinds of failure, and `docs/debugger.md` for how to use a debugger. In the Raftlab
//! repository, `docs/inside.md` explains how labsim works.
//!
//! Boundary: this crate deals with threads, time and machines. It knows nothing about messages or Raft.

mod base;
mod check;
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
pub use base::outcome::Outcome;
pub use base::scheduler::{Preemption, Scheduler};
#[doc(hidden)]
pub use base::stack_traces::{missing_lines_note, set_provided_code};
#[doc(hidden)]
pub use base::text;
pub use base::tolerance_rules::{LeftBehind, Rules};
pub use base::trace::{ExplainedSwitch, Stop, ThreadAt, Trace, TraceStep, TracedDecision, TurnEnd};
#[doc(hidden)]
pub use base::{load, shared_sort, test_command};
#[doc(hidden)]
pub use check::saved_run::is_watched;
pub use check::{Check, check};
pub use dispatch::{elapsed, is_simulated, seed};
pub use run::{run_real, simulate};
pub use sim::{exit, on_fatal_failure};
#[doc(hidden)]
pub use sim::{line_probes, moments};
pub use watch::fail;

/// Makes cargo rebuild labsim when `RAFTLAB_WORKSPACE` changes. Workspaces that each have a copy of labsim, and share a
/// target folder, set this variable to their path. Nothing uses its value.
const _: Option<&str> = option_env!("RAFTLAB_WORKSPACE");
