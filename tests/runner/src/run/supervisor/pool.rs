//! Worker processes for runs that are chosen one by one, by the results of those before.
//!
//! A sweep, whose runs are known from the start, is in `mod.rs`.

use std::io::Write;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::{self, Receiver, Sender};

use grading::watch::Strictness;

use super::process::Process;
use super::{IDLE_PAUSE, News, Setting};
use crate::run::interrupt::interrupted;
use crate::run::output::Output;
use crate::run::result::{Run, TRIES_MAX};
use crate::run::saved::Saved;
use crate::run::sweep::Job;
use crate::run::wire::Task;
use crate::run::worker;

/// Only a signal ends the runs of a pool early.
static NEVER_OVER: AtomicBool = AtomicBool::new(false);

/// As many workers as a [`Setting`] has, each started when it is first needed. With none, runs are made in this process.
pub struct Pool<'a> {
    setting: &'a Setting,
    as_test: Option<&'a str>,
    processes: Vec<Option<Process<'a>>>,
    news: (Sender<News>, Receiver<News>),
}

impl<'a> Pool<'a> {
    /// Workers of a program that is the `lab` command.
    pub fn new(setting: &'a Setting) -> Self {
        Self { setting, as_test: None, processes: (0..setting.workers).map(|_| None).collect(), news: mpsc::channel() }
    }

    /// Workers of a program of `cargo test`, which has a lab test with this name.
    pub(crate) fn of_test(setting: &'a Setting, name: &'a str) -> Self {
        Self { as_test: Some(name), ..Self::new(setting) }
    }

    /// The run of a file, with its story and its page. None after a signal, or if the machine does not let it finish.
    pub fn replay(&mut self, job: Job, strictness: Strictness, saved: &Saved) -> Option<Run> {
        self.processes.fill_with(|| None); // No earlier run has left something behind.
        let mut run = self.make_one(job, strictness, Task::Saved(saved.clone()))?;
        run.saved = Some(saved.clone());
        Some(run)
    }

    /// How many runs it makes at a time.
    pub(in crate::run) fn width(&self) -> usize {
        self.processes.len().max(1)
    }

    pub(in crate::run) fn make_one(&mut self, job: Job, strictness: Strictness, task: Task) -> Option<Run> {
        self.make(job, strictness, &[task])?.pop()
    }

    /// Makes up to [`width`](Self::width) runs at once.
    pub(in crate::run) fn make(&mut self, job: Job, strictness: Strictness, tasks: &[Task]) -> Option<Vec<Run>> {
        let (setting, as_test, (news_tx, news_rx)) = (self.setting, self.as_test, &self.news);
        if self.processes.is_empty() {
            return Some(tasks.iter().map(|task| worker::make(job, setting.mode, strictness, task)).collect());
        }
        let attempt = |place: &mut Option<Process<'a>>, task: &Task| {
            let process =
                place.take().or_else(|| Process::start(setting, as_test, &NEVER_OVER, news_tx.clone()).ok())?;
            let (mut result, process) = process.run(job, strictness, task.clone())?;
            *place = process;
            if setting.shows_output {
                result.output = Output::default();
            }
            // A signal may have ended the worker too.
            (result.unknown.is_none() && interrupted().is_none()).then_some(result)
        };
        let make = &|(place, task): (&mut Option<Process<'a>>, &Task)| {
            (0..TRIES_MAX).take_while(|_| interrupted().is_none()).find_map(|_| attempt(place, task))
        };
        std::thread::scope(|scope| {
            let threads: Vec<_> =
                self.processes.iter_mut().zip(tasks).map(|run| scope.spawn(move || make(run))).collect();
            let mut may_print = setting.shows_output;
            while may_print {
                may_print = threads.iter().any(|thread| !thread.is_finished());
                while let Ok(News::Printed(text)) = news_rx.recv_timeout(IDLE_PAUSE) {
                    let _ = std::io::stderr().write_all(&text);
                }
            }
            threads.into_iter().map(|thread| thread.join().expect("to wait for a process does not panic")).collect()
        })
    }
}
