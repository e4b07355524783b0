//! Runs a test's jobs sequentially on an object that belongs to a node, such as a student's clerk.

use labsim::channel::{self, Receiver, Sender};
use labsim::node::Node;

use crate::ClientHandle;

type Job<S> = Box<dyn FnOnce(&mut S) + Send>;

/// A thread that keeps an object of type `S` between the jobs of a test.
pub struct Actor<S> {
    node: Node,
    jobs: Sender<Job<S>>,
}

/// The queue from which an [`Actor`] receives its jobs.
pub struct Inbox<S>(Receiver<Job<S>>);

impl<S> Actor<S> {
    /// Creates an actor. `spawn` starts a thread that [serves](Inbox::serve) the inbox, and returns the thread's node.
    pub fn new(spawn: impl FnOnce(Inbox<S>) -> Node) -> Self {
        let (jobs, due) = channel::unbounded();
        Self { node: spawn(Inbox(due)), jobs }
    }

    /// The node on which the actor runs.
    pub fn node(&self) -> Node {
        self.node
    }

    /// Queues a job, which the actor runs after its earlier jobs.
    pub fn start<T: Send + 'static>(&self, job: impl FnOnce(&mut S) -> T + Send + 'static) -> ClientHandle<T> {
        let (result_tx, result) = channel::bounded(1);
        // Ignore both send errors: the actor may have crashed, and the test may have dropped the result's handle.
        let _ = self.jobs.send(Box::new(move |own| _ = result_tx.send(job(own))));
        ClientHandle::new(self.node, result)
    }
}

impl<S> Inbox<S> {
    /// Runs each job on `object`, until the test drops the actor.
    pub fn serve(&self, object: &mut S) {
        self.0.iter().for_each(|job| job(object));
    }
}
