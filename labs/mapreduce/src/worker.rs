//! The worker, which runs one task at a time.
//!
//! A worker may crash or stall for a long time between any two operations. It therefore publishes files only by
//! renaming them atomically, and reports a task only after the task's last rename.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use labrpc::{ClientEnd, Message};
use labsim::thread;
use labsim::time::Duration;
use mapreduce_interface::{Files, Job, Pair, WorkerResult, decode, encode, output_name, partition};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::message::{ASK, Assignment, REPORT, TaskId};

/// How long a worker sleeps before asking for a task again or retrying an RPC.
const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// The number of consecutive failed RPCs after which a worker assumes that the coordinator is gone.
const TRIES_MAX: u32 = 20;

/// Runs tasks until the job is done.
///
/// # Errors
///
/// Returns an error if the coordinator is gone or a file cannot be read or written. Any unfinished task is left for
/// another worker to rerun.
pub fn worker(coordinator: ClientEnd, files: Arc<dyn Files>, job: Arc<dyn Job>) -> WorkerResult {
    loop {
        let completed = match call(&coordinator, ASK, &())? {
            Assignment::Map { number, input, reduces } => {
                run_map(&*files, &*job, number, &input, reduces)?;
                TaskId::Map(number)
            }
            Assignment::Reduce { number, maps } => {
                run_reduce(&*files, &*job, number, maps)?;
                TaskId::Reduce(number)
            }
            Assignment::Wait => {
                thread::sleep(RETRY_PAUSE);
                continue;
            }
            Assignment::Exit => return Ok(()),
        };
        call::<TaskId, ()>(&coordinator, REPORT, &completed)?;
    }
}

/// Retries an RPC until it succeeds or the coordinator appears to be gone.
fn call<A, R>(coordinator: &ClientEnd, method: &'static str, args: &A) -> Result<R, String>
where
    A: Serialize + Message,
    R: DeserializeOwned + Message,
{
    for _ in 0..TRIES_MAX {
        if let Ok(reply) = coordinator.call(method, args) {
            return Ok(reply);
        }
        thread::sleep(RETRY_PAUSE);
    }
    Err(format!("the coordinator at {} has not answered {TRIES_MAX} calls in a row", coordinator.address()))
}

/// Maps one input, and writes one file for each reduce task (§3.1, items 3 and 4).
fn run_map(files: &dyn Files, job: &dyn Job, number: usize, input: &str, reduces: usize) -> io::Result<()> {
    let mut partitions = vec![Vec::new(); reduces];
    for (key, value) in job.map(input, &files.read_text(input)?) {
        partitions[partition(&key, reduces)].push((key, value));
    }
    // An empty partition gets a file too, so that a missing file is always an error.
    for (reduce, pairs) in partitions.iter().enumerate() {
        commit(files, &intermediate_name(number, reduce), &encode(pairs))?;
    }
    Ok(())
}

/// Groups the pairs of one partition by key, and reduces each key (§3.1, items 5 and 6).
fn run_reduce(files: &dyn Files, job: &dyn Job, number: usize, maps: usize) -> io::Result<()> {
    let mut groups: BTreeMap<String, Vec<String>> = BTreeMap::new();
    // Do not delete the intermediate files, because this task may have to run again.
    for map in 0..maps {
        for (key, value) in decode(&files.read(&intermediate_name(map, number))?)? {
            groups.entry(key).or_default().push(value);
        }
    }
    let mut output: Vec<Pair> = Vec::new();
    for (key, values) in groups {
        let value = job.reduce(&key, &values);
        output.push((key, value));
    }
    commit(files, &output_name(number), &encode(&output))
}

/// Writes a private temporary file and renames it once it is complete (§3.3, "Semantics in the Presence of Failures").
///
/// In the paper, only reduce tasks rename their output, and the master records the names of each map task's temporary
/// files. Here map tasks rename their files too, so the coordinator does not need to track file names.
fn commit(files: &dyn Files, name: &str, bytes: &[u8]) -> io::Result<()> {
    let private = files.create_unique("tmp-")?;
    files.append(&private, bytes)?;
    files.rename(&private, name)
}

fn intermediate_name(map: usize, reduce: usize) -> String {
    format!("map-{map}-{reduce}")
}
