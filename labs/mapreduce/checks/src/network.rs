//! Drops some of the workers' messages and detects busy polling, without inspecting message contents.

use std::collections::VecDeque;

use labrpc::{CallPhase, Diversion, ObservedMessage};
use labsim::links;
use labsim::node::Node;
use labsim::time::Duration;
use parking_lot::Mutex;
use testbed::{Code, Fault, FaultRule, Finding, MessageId, Testbed};

use crate::codes::BUSY_POLLING;
use crate::ledger::{Ledger, SharedLedger};
use crate::machine;
use crate::scenario::Goal;

/// The one-way message delay. It limits the cost of simulating a worker that polls without sleeping.
const LINK_DELAY: Duration = Duration::from_millis(10);
/// The maximum number of consecutive RPCs that one worker can lose. The handout states this limit.
const LOSSES_IN_A_ROW_MAX: u32 = 5;
/// No message is lost after this time.
const LOSSES_END: Duration = Duration::from_secs(90);
/// An idle worker gets a warning if it makes this many calls within [`POLL_WINDOW`]. The link delay allows at most 100
/// sequential calls in that time.
const POLLS_MAX: usize = 90;
const POLL_WINDOW: Duration = Duration::from_secs(2);

/// RPC statistics for one worker.
#[derive(Clone, Default)]
struct Caller {
    messages: u64,
    losses_in_a_row: u32,
    /// The times at which the worker sent its latest requests.
    polls: VecDeque<Duration>,
}

/// Sets up the links between the coordinator and the workers. `methods` lists the coordinator's RPC methods.
pub(crate) fn install(testbed: &Testbed, shared: &SharedLedger, coordinator: Node, methods: Vec<&'static str>) {
    testbed.network().set_long_delays(false);
    let workers = Vec::from_iter(shared.lock().workers.iter().map(|worker| worker.node));
    for (from, to) in workers.iter().flat_map(|worker| [(*worker, coordinator), (coordinator, *worker)]) {
        // Keep the delay nearly constant, so that requests sent at the same time are handled concurrently.
        links::change(from, to, |link| link.delay = LINK_DELAY..LINK_DELAY + Duration::from_nanos(1));
    }
    testbed.watch_messages(move |message| check_method(message, &methods));

    let callers = Mutex::new(vec![Caller::default(); workers.len()]);
    let weak = testbed.weak();
    let shared = SharedLedger::clone(shared);
    testbed.network().observe(move |message| {
        let Some(worker) = workers.iter().position(|worker| *worker == message.caller) else { return };
        let mut ledger = shared.lock();
        let warning = callers.lock()[worker].count_poll(&ledger, worker, message);
        let loss = callers.lock()[worker].draw_loss(&mut ledger, worker, message);
        ledger.workers[worker].has_new_reply |= message.phase == CallPhase::ReplyArrives;
        let goal = ledger.scenario.goal;
        drop(ledger);

        // Reporting a finding or crashing a node is safe only after the ledger has been unlocked.
        if let Some((loss, testbed)) = loss.zip(weak.get()) {
            testbed.network().divert(message.call, message.phase, loss);
        }
        warning.into_iter().for_each(testbed::report);
        if goal == Goal::Reply && message.phase == CallPhase::ReplyArrives {
            machine::cut_short(&shared, message.caller);
        }
    });
}

fn check_method(message: &ObservedMessage<'_>, methods: &[&str]) -> Option<Finding> {
    (!methods.contains(&message.method)).then(|| {
        let call = format!("{} called the method {:?}", message.caller.name(), message.method);
        Finding::quoting(Code::UnknownMethod, format!("{call}, but the coordinator provides only {methods:?}"))
    })
}

impl Caller {
    /// Randomly decides whether to drop `message`, within the limits on when and how often messages are lost.
    fn draw_loss(&mut self, ledger: &mut Ledger, worker: usize, message: &ObservedMessage<'_>) -> Option<Diversion> {
        if message.phase == CallPhase::ReplyArrives {
            self.losses_in_a_row = 0;
        }
        let now = labsim::elapsed();
        if !message.is_leaving() || now >= LOSSES_END {
            return None;
        }
        self.messages += 1;
        if self.losses_in_a_row >= LOSSES_IN_A_ROW_MAX {
            return None;
        }
        let mut rule = FaultRule::on(()).chance(ledger.scenario.loss).then(Fault::Lose);
        let loss = rule.apply(message, || MessageId::new("calls of workers", worker as u64, self.messages))?;
        self.losses_in_a_row += 1;
        ledger.last_fault = Some(now);
        Some(loss)
    }

    /// Counts an outgoing request, and returns a warning if the worker is polling too fast while idle.
    fn count_poll(&mut self, ledger: &Ledger, worker: usize, message: &ObservedMessage<'_>) -> Option<Finding> {
        if message.phase != CallPhase::RequestLeaves {
            return None;
        }
        let now = labsim::elapsed();
        self.polls.push_back(now);
        if self.polls.len() < POLLS_MAX {
            return None;
        }
        let first = self.polls.pop_front()?;
        if first + POLL_WINDOW < now || ledger.workers[worker].active_at > Some(first) {
            return None;
        }
        self.polls.clear();
        let seconds = (now - first).as_secs_f64();
        let text = format!("W{worker} sent {POLLS_MAX} requests in {seconds:.1} s without starting a task");
        Some(BUSY_POLLING.finding(&text).evidence([testbed::narrate(|| text)]))
    }
}
