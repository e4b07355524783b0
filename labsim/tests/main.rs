//! The labsim tests that share one process. Tests that need `interpose!` are in `interposed.rs`.

mod check;
mod common;
mod docs;
mod facade;
mod lock_order;
mod machines;
mod record;
mod regressions;
mod stuck_programs;
mod wait_cycles;

use labsim::node::Node;
use labsim::sync::Arc;
use labsim::thread::{self, JoinHandle};

/// Spawns a thread that shares a value with the caller.
#[track_caller]
fn spawn_with<S: Send + Sync + 'static, T: Send + 'static>(
    name: impl ToString,
    shared: &Arc<S>,
    body: impl FnOnce(&S) -> T + Send + 'static,
) -> JoinHandle<T> {
    let shared = Arc::clone(shared);
    thread::spawn(name.to_string(), move || body(&shared))
}

/// Spawns `count` threads. Each gets its number, and a clone of `shared`.
#[track_caller]
fn spawn_many<S: Clone + Send + 'static, T: Send + 'static>(
    count: u32,
    shared: &S,
    body: impl FnOnce(u32, S) -> T + Copy + Send + 'static,
) -> Vec<JoinHandle<T>> {
    let spawn = |(number, shared)| thread::spawn(format!("thread {number}"), move || body(number, shared));
    (0..count).zip(std::iter::repeat_with(|| shared.clone())).map(spawn).collect()
}

/// Waits for these threads, and returns their results.
#[track_caller]
fn join_all<T>(threads: impl IntoIterator<Item = JoinHandle<T>>) -> Vec<T> {
    threads.into_iter().map(|thread| thread.join().unwrap()).collect()
}

/// Spawns a thread on `node` that shares a value with the caller.
#[track_caller]
fn spawn_on<S: Send + Sync + 'static, T: Send + 'static>(
    node: Node,
    name: impl ToString,
    shared: &Arc<S>,
    body: impl FnOnce(&S) -> T + Send + 'static,
) -> JoinHandle<T> {
    let shared = Arc::clone(shared);
    node.spawn(name.to_string(), move || body(&shared))
}
