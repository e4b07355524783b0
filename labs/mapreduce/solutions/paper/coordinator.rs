//! The coordinator, which reassigns a task if its worker has not sent a heartbeat for too long.

use std::sync::Arc;

use labrpc::Service;
use labsim::sync::{Condvar, Mutex};
use labsim::time::{Duration, Instant};
use mapreduce_interface::{Files, output_name};

use crate::message::{Next, Order};

const SILENCE_MAX: Duration = Duration::from_secs(5);

#[derive(PartialEq)]
enum Task {
    Idle,
    Running { worker: usize },
    Done { files: Vec<String> },
}

struct Worker {
    heard: Instant,
    turn: u64,
}

struct State {
    tasks: Vec<Task>,
    workers: Vec<Worker>,
}

/// Assigns the tasks of one job to workers.
pub struct Coordinator {
    state: Mutex<State>,
    changed: Condvar,
    inputs: Vec<String>,
    reduces: usize,
    files: Arc<dyn Files>,
}

impl Coordinator {
    /// Creates a coordinator without workers.
    pub fn new(inputs: Vec<String>, reduces: usize, files: Arc<dyn Files>) -> Arc<Self> {
        let tasks = (0..inputs.len() + reduces).map(|_| Task::Idle).collect();
        let state = Mutex::new(State { tasks, workers: Vec::new() });
        Arc::new(Self { state, changed: Condvar::new(), inputs, reduces, files })
    }

    /// Returns the methods that workers call.
    pub fn service(self: &Arc<Self>) -> Service {
        let [for_register, for_beat, for_next] = [self; 3].map(Arc::clone);
        Service::new()
            .method("Register", move |(): ()| for_register.register())
            .method("Beat", move |worker| for_beat.beat(worker))
            .method("Next", move |request| for_next.next(request))
    }

    /// Returns true once all outputs are in place.
    pub fn done(&self) -> bool {
        are_done(&self.state.lock().tasks)
    }

    fn register(&self) -> usize {
        let mut state = self.state.lock();
        state.workers.push(Worker { heard: Instant::now(), turn: 0 });
        state.workers.len() - 1
    }

    /// Records a heartbeat and releases the tasks of unresponsive workers. Returns true if the job is done.
    fn beat(&self, worker: usize) -> bool {
        let State { tasks, workers } = &mut *self.state.lock();
        workers[worker].heard = Instant::now();
        for task in &mut *tasks {
            if matches!(*task, Task::Running { worker } if workers[worker].heard.elapsed() > SILENCE_MAX) {
                *task = Task::Idle;
            }
        }
        self.changed.notify_all();
        are_done(tasks)
    }

    /// Blocks until a task can be assigned. Returns `None` if the job is done or the worker has sent a newer request.
    fn next(&self, Next { worker, turn, report }: Next) -> Option<Order> {
        let maps = self.inputs.len();
        let mut state = self.state.lock();
        state.workers[worker].turn = turn.max(state.workers[worker].turn);

        // Accept only the first report for each task, so that the files of exactly one attempt are used.
        if let Some((task, files)) = report.filter(|(task, _)| !are_done(&state.tasks[*task..=*task])) {
            if task >= maps {
                self.files.rename(&files[0], &output_name(task - maps)).expect("the worker has written that file");
            }
            state.tasks[task] = Task::Done { files };
            self.changed.notify_all();
        }
        while !are_done(&state.tasks) && state.workers[worker].turn == turn {
            let open = if are_done(&state.tasks[..maps]) { &state.tasks[..] } else { &state.tasks[..maps] };
            // If the worker already has a task, the reply that assigned it was lost, so assign the same task again.
            let own = open.iter().position(|task| *task == Task::Running { worker });
            let task = own.or(open.iter().rposition(|task| *task == Task::Idle));
            if let Some(task) = task.filter(|_| state.workers[worker].heard.elapsed() <= SILENCE_MAX) {
                state.tasks[task] = Task::Running { worker };
                return Some(self.order(task, &state.tasks[..maps]));
            }
            self.changed.wait(&mut state);
        }
        None
    }

    fn order(&self, task: usize, maps: &[Task]) -> Order {
        let part = |map: &Task| match map {
            Task::Done { files } => files[task - maps.len()].clone(),
            _ => unreachable!("reduce tasks wait for all map tasks"),
        };
        match self.inputs.get(task) {
            Some(input) => Order::Map { task, input: input.clone(), reduces: self.reduces },
            None => Order::Reduce { task, parts: maps.iter().map(part).collect() },
        }
    }
}

fn are_done(tasks: &[Task]) -> bool {
    tasks.iter().all(|task| matches!(task, Task::Done { .. }))
}
