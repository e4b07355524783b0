//! The coordinator, which the paper calls the master. It tracks the state of each task but does not track workers.

use std::sync::Arc;

use labrpc::Service;
use labsim::sync::Mutex;
use labsim::time::{Duration, Instant};
use mapreduce_interface::Files;

use crate::message::{ASK, Assignment, REPORT, TaskId};

/// How long to wait for a task's completion report before reassigning the task. This replaces the paper's pings.
const TASK_TIMEOUT: Duration = Duration::from_secs(10);

/// Assigns the tasks of one job to workers.
pub struct Coordinator {
    inputs: Vec<String>,
    state: Mutex<State>,
}

struct State {
    maps: Phase,
    reduces: Phase,
}

/// The tasks in one phase of the job, either map or reduce.
struct Phase {
    tasks: Vec<TaskState>,
}

/// The three task states from §3.2. A completed task never has to be rerun, because its files are in shared storage.
#[derive(Clone, Copy, PartialEq, Eq)]
enum TaskState {
    Idle,
    InProgress { deadline: Instant },
    Completed,
}

impl Coordinator {
    /// Creates a coordinator for a job with one map task per input. The coordinator never accesses the files itself.
    pub fn new(inputs: Vec<String>, reduces: usize, _files: Arc<dyn Files>) -> Arc<Self> {
        let state = State { maps: Phase::new(inputs.len()), reduces: Phase::new(reduces) };
        Arc::new(Self { inputs, state: Mutex::new(state) })
    }

    /// Returns the methods that workers call.
    pub fn service(self: &Arc<Self>) -> Service {
        let for_ask = Arc::clone(self);
        let for_report = Arc::clone(self);
        Service::new()
            .method(ASK, move |(): ()| for_ask.handle_ask())
            .method(REPORT, move |task| for_report.handle_report(task))
    }

    /// Returns true once all outputs are in place (§3.1, item 7).
    pub fn done(&self) -> bool {
        self.state.lock().reduces.is_completed()
    }

    /// Picks a task for an idle worker (§3.1, item 2). If the reply is lost, the task is reassigned after its deadline.
    fn handle_ask(&self) -> Assignment {
        let mut state = self.state.lock();
        // Each reduce task reads a file from every map task, so all map tasks must finish first.
        if !state.maps.is_completed() {
            let Some(number) = state.maps.assign() else { return Assignment::Wait };
            return Assignment::Map { number, input: self.inputs[number].clone(), reduces: state.reduces.tasks.len() };
        }
        match state.reduces.assign() {
            Some(number) => Assignment::Reduce { number, maps: self.inputs.len() },
            None if state.reduces.is_completed() => Assignment::Exit,
            None => Assignment::Wait,
        }
    }

    /// Marks a task as completed. Reports that arrive after the deadline are valid too, because the worker has still
    /// committed complete files.
    fn handle_report(&self, task: TaskId) {
        let mut state = self.state.lock();
        match task {
            TaskId::Map(number) => state.maps.complete(number),
            TaskId::Reduce(number) => state.reduces.complete(number),
        }
    }
}

impl Phase {
    fn new(tasks: usize) -> Self {
        Self { tasks: vec![TaskState::Idle; tasks] }
    }

    /// Starts a task that is idle, or whose worker seems to have failed (§3.3), and returns its number.
    fn assign(&mut self) -> Option<usize> {
        let now = Instant::now();
        let number = self.tasks.iter().position(|task| match *task {
            TaskState::Idle => true,
            TaskState::InProgress { deadline } => deadline <= now,
            TaskState::Completed => false,
        })?;
        self.tasks[number] = TaskState::InProgress { deadline: now + TASK_TIMEOUT };
        Some(number)
    }

    /// Marks a task as completed. Duplicate reports have no effect (§3.3).
    fn complete(&mut self, number: usize) {
        self.tasks[number] = TaskState::Completed;
    }

    fn is_completed(&self) -> bool {
        self.tasks.iter().all(|task| *task == TaskState::Completed)
    }
}
