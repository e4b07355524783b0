//! The coordinator of one job.
//!
//! Use the locks, threads and clocks from `labsim` instead of those in std. Do not use `async`.

use std::sync::Arc;

use labrpc::Service;
use labsim::sync::Mutex;
use labsim::time::{Duration, Instant};
use mapreduce_interface::Files;

use crate::message::{AskArgs, AskReply};

/// Assigns the tasks of one job to workers.
pub struct Coordinator {
    state: Mutex<State>,
}

/// The state shared by all request handlers.
struct State {
    // Your tasks go here.
}

impl Coordinator {
    /// Creates a coordinator. `inputs` lists the input files, one per map task. `reduces` is the number of
    /// reduce tasks, which is at least 1. You do not have to use `files` here.
    pub fn new(inputs: Vec<String>, reduces: usize, files: Arc<dyn Files>) -> Arc<Self> {
        Arc::new(Self { state: Mutex::new(State {}) })
    }

    /// Returns the methods that your workers call. Each request runs its handler on a new thread.
    pub fn service(self: &Arc<Self>) -> Service {
        let coordinator = Arc::clone(self); // Each handler owns a clone. Chain `.method(..)` to add methods.
        Service::new().method("Ask", move |args: AskArgs| coordinator.handle_ask(args))
    }

    /// Returns true once all outputs are complete. This is called at least once a second, at irregular intervals.
    pub fn done(&self) -> bool {
        panic!("MR: not implemented yet: labs/mapreduce/docs/mr.md")
    }

    fn handle_ask(&self, args: AskArgs) -> AskReply {
        let state = self.state.lock(); // The lock is held until `state` is dropped.
        panic!("MR: not implemented yet: labs/mapreduce/docs/mr.md")
    }
}
