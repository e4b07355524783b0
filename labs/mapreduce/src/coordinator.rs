//! The coordinator, which the paper calls the master. It knows the state of each task, and nothing about workers.

use std::sync::Arc;

use labrpc::Service;
use labsim::sync::Mutex;
use labsim::time::{Duration, Instant};
use mapreduce_interface::Files;

use crate::message::{ASK, Assignment, REPORT, TaskId};

/// The time after which a task without a report is handed out again. It takes the place of the paper's pings.
const TASK_TIMEOUT: Duration = Duration::from_secs(10);

/// Hands out the tasks of one job.
pub struct Coordinator {
    inputs: Vec<String>,
    state: Mutex<State>,
}

struct State {
    maps: Phase,
    reduces: Phase,
}

/// The map tasks, or the reduce tasks.
struct Phase {
    tasks: Vec<TaskState>,
}

/// The three states of §3.2. A completed task stays completed, since its files are shared.
#[derive(Clone, Copy, PartialEq, Eq)]
enum TaskState {
    Idle,
    InProgress { deadline: Instant },
    Completed,
}

impl Coordinator {
    /// Creates the coordinator of a job with one map task for each of the `inputs`. It leaves the files to the workers.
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

    /// Picks a task for an idle worker (§3.1, item 2). If the reply is lost, the task waits for its deadline.
    fn handle_ask(&self) -> Assignment {
        let mut state = self.state.lock();
        // Each reduce task reads a file of each map task.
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

    /// Completes a task. A report after the deadline counts too, since its worker has committed whole files.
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

    /// Marks a task as completed. A second report of the same task changes nothing (§3.3).
    fn complete(&mut self, number: usize) {
        self.tasks[number] = TaskState::Completed;
    }

    fn is_completed(&self) -> bool {
        self.tasks.iter().all(|task| *task == TaskState::Completed)
    }
}
