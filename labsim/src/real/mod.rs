//! Implements `run_real`, which runs nodes on OS threads in real time, without the simulator.
//!
//! Nodes and links work as in a simulation, but threads, locks and clocks are real.
//!
//! Boundary: this module manages the threads and incarnations of a real-time run. The `sync`, `thread` and `channel`
//! modules define the behavior of each call.

use std::any::Any;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread::{Builder, ThreadId};
use std::time::{Duration, Instant};

use cpu_time::ProcessTime;
use crossbeam_channel::RecvTimeoutError;

use self::cancellation::{RealThread, Shared, enter, leave};
use crate::base::config::Config;
use crate::base::failure::{Failure, FailureKind};
use crate::base::ids::{CallSite, Incarnation};
use crate::base::outcome::Outcome;
use crate::base::unwinding::{self, Dying};
use crate::world::World;

mod cancellation;
mod wait;

pub(crate) use self::cancellation::{
    Finishing, cancellation, check, check_alive, clock_reading, crash, die, fail, is_paused, machine_time, observe,
    pause, resume, stay, with,
};
pub(crate) use self::wait::{Ended, Parker, Waiters, parker, sleep};

/// How long to wait for the remaining threads to exit at the end of a real-time run.
const STRAGGLERS_WAIT: Duration = Duration::from_secs(2);

/// Starts an OS thread that belongs to `incarnation`, or to no node if `incarnation` is `None`.
///
/// `body` must call [`begin`] first, and must not unwind.
pub(crate) fn spawn(
    incarnation: Option<Incarnation>,
    builder: Builder,
    body: Box<dyn FnOnce() + Send>,
) -> (Ended, Parker, Option<ThreadId>) {
    let me = with(Clone::clone).expect("the caller runs in a real world");
    let (ended_tx, ended_rx) = crossbeam_channel::bounded::<()>(0);
    let thread =
        RealThread { control: me.shared.control_for(incarnation), incarnation, parker: Parker::default(), ..me };
    let shared = Arc::clone(&thread.shared);
    shared.threads.fetch_add(1, Ordering::SeqCst);
    let parker = thread.parker.clone();
    let started = builder.spawn(move || {
        let shared = Arc::clone(&thread.shared);
        enter(thread);
        body();
        leave();
        drop(ended_tx); // Disconnecting the channel wakes any thread that is joining this one.
        shared.threads.fetch_sub(1, Ordering::SeqCst);
    });
    if let Err(error) = &started {
        shared.threads.fetch_sub(1, Ordering::SeqCst);
        let message = format!("failed to spawn an OS thread: {error}");
        fail(failure(FailureKind::Limit, message));
        check();
    }
    (Ended { gone: ended_rx }, parker, started.ok().map(|started| started.thread().id()))
}

/// Sleeps for a new thread's start `delay`, and then checks whether its node is paused or has crashed. Every thread in
/// a real-time run calls this first.
pub(crate) fn begin(delay: Duration) {
    if !delay.is_zero() {
        sleep(delay);
    }
    check();
}

/// Creates a `Failure` for the calling thread at the current time.
fn failure(kind: FailureKind, message: String) -> Failure {
    let at = with(|thread| thread.world.wall_start.elapsed()).unwrap_or_default();
    let node =
        with(|thread| thread.incarnation.map(|incarnation| thread.world.name_if_free(incarnation.node))).flatten();
    Failure { node, ..Failure::new(kind, message, at, std::thread::current().name().unwrap_or("unnamed")) }
}

/// Fails the run because of a panic that bypassed labsim's panic hook. The panic's location is unknown, so the report
/// shows where the thread was spawned.
pub(crate) fn report_silent_panic(payload: &(dyn Any + Send), spawned: CallSite) {
    if payload.is::<Dying>() || with(|thread| thread.world.has_failed()) != Some(false) {
        return;
    }
    fail(failure(FailureKind::Panic, unwinding::silent(payload, spawned)));
}

pub(crate) fn run_boxed<T: Send + 'static>(
    config: Config,
    body: Box<dyn FnOnce() -> T + Send>,
    place: CallSite,
) -> Outcome<T> {
    let body = Box::new(move || {
        begin(Duration::ZERO);
        body()
    });
    let report = move |payload: &(dyn Any + Send)| report_silent_panic(payload, place);
    Outcome::of(body, report, |body| run(config, body))
}

fn run(config: Config, body: Box<dyn FnOnce() + Send>) -> Outcome<()> {
    let cpu_start = ProcessTime::now();
    let world = Arc::new(World::new(config.seed));
    let shared = Arc::new(Shared::new());
    // Enter the world temporarily, so that the main thread can be spawned like any other.
    enter(RealThread {
        world: Arc::clone(&world),
        incarnation: None,
        shared: Arc::clone(&shared),
        control: shared.control_for(None),
        parker: Parker::default(),
    });
    let (ended, ..) = spawn(None, Builder::new().name("main".to_owned()), body);
    leave();

    // Wait for the main thread. A time limit that overflows `Instant` is treated as unlimited.
    let overdue = match Instant::now().checked_add(config.time_limit) {
        Some(deadline) => ended.gone.recv_deadline(deadline) == Err(RecvTimeoutError::Timeout),
        None => {
            let _ = ended.gone.recv();
            false
        }
    };
    if overdue {
        let message = format!("the run exceeded its time limit of {:.3}s", config.time_limit.as_secs_f64());
        world.fail(Failure::new(FailureKind::TimeLimit, message, world.wall_start.elapsed(), "main"));
    }

    // Cancellation is cooperative, so a thread that never calls labsim may not exit. Wait only for a limited time.
    let elapsed = world.wall_start.elapsed();
    shared.cancel_all();
    let exit_deadline = Instant::now() + STRAGGLERS_WAIT;
    while shared.threads.load(Ordering::SeqCst) > 0 && Instant::now() < exit_deadline {
        std::thread::sleep(Duration::from_millis(1));
    }

    let outcome = world.outcome();
    Outcome {
        result: outcome.result.map_err(|failure| failure.resolved(false)),
        elapsed,
        cpu: cpu_start.elapsed(),
        ..outcome
    }
}
