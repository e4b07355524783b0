//! The worker. Each worker runs on its own machine and shares no memory with other workers or with the coordinator.

use std::collections::BTreeMap;
use std::sync::Arc;

use labrpc::{CallError, ClientEnd};
use labsim::thread;
use labsim::time::Duration;
use mapreduce_interface::{Files, Job, Pair, WorkerResult, decode, encode, output_name, partition};

use crate::message::{AskArgs, AskReply};

/// Runs tasks until the job is done, and then returns `Ok`.
///
/// # Errors
///
/// If the worker cannot continue. It then counts as crashed, and another worker takes its place.
pub fn worker(coordinator: ClientEnd, files: Arc<dyn Files>, job: Arc<dyn Job>) -> WorkerResult {
    panic!("MR: not implemented yet: labs/mapreduce/docs/mr.md")
}

/// Sends one request to the coordinator's method "Ask" and waits for the reply. The two types match the handler's
/// argument and result. An error means that the request or its reply was lost, or that the coordinator is gone.
fn send_ask(coordinator: &ClientEnd) -> Result<AskReply, CallError> {
    coordinator.call::<AskArgs, AskReply>("Ask", &AskArgs {})
}
