//! The worker. A background thread runs the tasks, and the heartbeat replies tell the main thread when to exit.

use std::collections::BTreeMap;
use std::sync::Arc;

use labrpc::{CallError, ClientEnd, Message};
use labsim::thread;
use labsim::time::Duration;
use mapreduce_interface::{Files, Job, Pair, WorkerResult, encode, partition};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::message::{Next, Order};

const PAUSE: Duration = Duration::from_millis(500);

/// Sends heartbeats until the job is done or the task thread fails.
pub fn worker(coordinator: ClientEnd, files: Arc<dyn Files>, job: Arc<dyn Job>) -> WorkerResult {
    let id: usize = call(&coordinator, "Register", &())?;
    let same_end = coordinator.clone();
    let tasks = thread::spawn("tasks", move || run_tasks(id, &same_end, &*files, &*job));
    while !call::<usize, bool>(&coordinator, "Beat", &id)? {
        if tasks.is_finished() {
            return tasks.join().expect("the thread of the tasks does not panic");
        }
        thread::sleep(PAUSE);
    }
    Ok(())
}

fn run_tasks(worker: usize, coordinator: &ClientEnd, files: &dyn Files, job: &dyn Job) -> WorkerResult {
    let mut report = None;
    let mut turn = 0;
    loop {
        turn += 1;
        match call(coordinator, "Next", &Next { worker, turn, report: report.take() })? {
            None => thread::sleep(PAUSE),
            Some(Order::Map { task, input, reduces }) => {
                let mut parts = vec![Vec::new(); reduces];
                for pair in job.map(&input, &files.read_text(&input)?) {
                    parts[reduces - 1 - partition(&pair.0, reduces)].push(pair);
                }
                let names = Vec::from_iter((0..reduces).map(|reduce| format!("w{worker}-{turn}-{reduce}")));
                for (name, pairs) in names.iter().zip(&parts) {
                    files.append(name, &labrpc::encode(pairs))?;
                }
                report = Some((task, names));
            }
            Some(Order::Reduce { task, parts }) => {
                let mut groups = BTreeMap::<String, Vec<String>>::new();
                for name in &parts {
                    for (key, value) in labrpc::decode::<Vec<Pair>>(&files.read(name)?)? {
                        groups.entry(key).or_default().push(value);
                    }
                }
                let name = format!("out-{worker}-{turn}");
                files.create(&name)?;
                for (key, values) in groups.into_iter().rev() {
                    let value = job.reduce(&key, &values);
                    files.append(&name, &encode(&[(key, value)]))?;
                }
                report = Some((task, vec![name]));
            }
        }
    }
}

fn call<A, R>(coordinator: &ClientEnd, method: &'static str, args: &A) -> Result<R, CallError>
where
    A: Serialize + Message,
    R: DeserializeOwned + Message,
{
    for _ in 1..20 {
        if let Ok(reply) = coordinator.call(method, args) {
            return Ok(reply);
        }
        thread::sleep(PAUSE);
    }
    coordinator.call(method, args)
}
