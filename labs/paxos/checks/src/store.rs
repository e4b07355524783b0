//! Starts the student's acceptors, waits for client calls, and checks the resulting history.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

use labsim::links::{self, Link};
use labsim::node::Node;
use labsim::time::Duration;
use linear::versioned::{self, Answer, Call};
use parking_lot::Mutex;
use testbed::{ClientHandle, Clients, Code, Finding, Group, Operation, Testbed, WrongFact};

use crate::codes::{DENIED_PUT, NO_CALL_RETURNS, PUT_CLAIMED_TWICE};
use crate::traps::Traps;
use crate::watcher::Watcher;

/// While all clerks can reach a majority, at least one call must return within this time. The handout
/// states this limit.
pub(crate) const PROGRESS_TIMEOUT: Duration = Duration::from_secs(10);
/// The time limit for a call when no other proposer is competing and no messages are lost.
pub(crate) const UNCONTENDED_TIMEOUT: Duration = Duration::from_secs(3);
/// The time limit for a run. It is generous because each of a clerk's calls may take several seconds.
pub(crate) const RUN_TIME_MAX: Duration = Duration::from_secs(600);
pub(crate) const MS: Duration = Duration::from_millis(1);
pub(crate) const GOOD_LINK: Link = Link { delay: MS..Duration::from_millis(3), ..Link::PERFECT };
/// The maximum number of ballot events to cite when reporting a call that does not return.
const EVENTS_CITED: usize = 6;

/// The acceptors in a run, together with the test state that monitors them. Clones refer to the same store.
#[derive(Clone)]
pub(crate) struct Store {
    acceptors: Group,
    pub(crate) clients: Clients<Call, Answer>,
    pub(crate) watcher: Arc<Mutex<Watcher>>,
    pub(crate) traps: Arc<Mutex<Traps>>,
    /// The time at which each put first proposed its change, keyed by the put's index in the history.
    pub(crate) proposed_puts: Arc<Mutex<BTreeMap<usize, Duration>>>,
}

impl Deref for Store {
    type Target = Group;

    fn deref(&self) -> &Group {
        &self.acceptors
    }
}

impl Store {
    /// Starts `count` acceptors whose syncs take no time.
    pub(crate) fn start(testbed: &Testbed, count: usize) -> Self {
        Self::with_sync_time(testbed, count, Duration::ZERO)
    }

    pub(crate) fn with_sync_time(testbed: &Testbed, count: usize, sync_time: Duration) -> Self {
        let watcher = Arc::new(Mutex::new(Watcher::new(count)));
        let observer = Arc::clone(&watcher);
        testbed.watch_messages(move |message| observer.lock().check(message));
        let traps = Traps::install(testbed);
        let acceptors = testbed.only_group(count, move |host| {
            let disk = host.node().disk();
            disk.set_sync_delay(sync_time..sync_time + sync_time / 100);
            let acceptor = paxos::Acceptor::new(disk);
            let service = acceptor.service();
            // An acceptor may stop its threads when it is dropped, so it is kept until its node crashes.
            labsim::thread::spawn("owner", move || {
                labsim::record::quietly(|| labsim::thread::sleep(RUN_TIME_MAX));
                drop(acceptor);
            });
            service
        });
        Self { acceptors, clients: Clients::new(testbed), watcher, traps, proposed_puts: Arc::default() }
    }

    pub(crate) fn all(&self) -> Vec<usize> {
        (0..self.count()).collect()
    }

    /// Randomly splits the acceptors into a bare majority and the remaining minority.
    pub(crate) fn any_split(&self) -> (Vec<usize>, Vec<usize>) {
        let mut majority = self.all();
        majority.sort_by_cached_key(|_| self.below(1000));
        let minority = majority.split_off(self.count() / 2 + 1);
        majority.sort_unstable();
        (majority, minority)
    }

    /// Configures the client's links to and from the `reached` acceptors as `link`, and disconnects it from the others.
    pub(crate) fn wire(&self, client: Node, reached: &[usize], link: &Link) {
        for acceptor in 0..self.count() {
            let set = |old: &mut Link| *old = Link { up: reached.contains(&acceptor), ..link.clone() };
            links::change(client, self.node(acceptor), set);
            links::change(self.node(acceptor), client, set);
        }
    }

    pub(crate) fn reboot(&self, acceptor: usize) {
        self.crash(acceptor);
        self.restart(acceptor);
    }

    /// Waits for a task on a client that can reach a majority. Fails the run if `timeout` elapses without any client
    /// completing a call.
    pub(crate) fn finish<T>(&self, task: ClientHandle<T>, timeout: Duration) -> T {
        let begun = labsim::elapsed();
        let client = task.node();
        self.wait_for(task, || {
            let last_return = self.clients.history().iter().filter_map(|call| Some(call.returned.as_ref()?.at)).max();
            let since = begun.max(last_return.unwrap_or_default());
            if labsim::elapsed() >= since + timeout {
                self.end(self.explain_stall(client, since, timeout));
            }
        })
    }

    fn explain_stall(&self, client: Node, since: Duration, timeout: Duration) -> Finding {
        let reached =
            (0..self.count()).filter(|acceptor| self.is_up(*acceptor) && links::is_up(client, self.node(*acceptor)));
        let reached = self.listed(reached);
        let number = self.client_number(client).expect("the task runs on a client");
        let open = self.clients.history().open_call(number as u64).cloned();
        let call = open.as_ref().map_or_else(|| "`Clerk::new`".to_owned(), |open| open.call.to_string());
        let seconds = timeout.as_secs();
        let message = format!(
            "no call returned for {seconds} s, although C{number} was waiting in {call} and could reach {reached}"
        );

        // Summarize the activity during the wait, which distinguishes dueling proposers from a blocked clerk.
        let watcher = self.watcher.lock();
        let events = &watcher.timeline[watcher.timeline.partition_point(|(at, _)| *at < since)..];
        let count = |wanted| events.iter().filter(|(_, action)| *action == wanted).count();
        let [prepared, proposed, chosen, refusals] = ["prepare", "propose", "choose", "refuse"].map(count);
        let note = format!(
            "ballots in that time: {prepared} prepared, {proposed} proposed, {chosen} chosen; refusals: {refusals}"
        );
        // The acceptors usually send the same reply. If space is short, cite only the last of several consecutive
        // events with the same action.
        let distinct = events.chunk_by(|one, next| one.1 == next.1 && events.len() > EVENTS_CITED);
        let cited = distinct.rev().take(EVENTS_CITED).filter_map(|same| Some(same.last()?.0));
        let finding = NO_CALL_RETURNS.finding(message).notes(vec![note]);
        finding.evidence(cited.chain(open.map(|open| open.called_at))).waited_since(since)
    }

    /// Ends the run unless the calls so far are linearizable.
    pub(crate) fn judge_history(&self) {
        let calls = self.clients.history().clone();
        let history = Vec::from_iter(calls.iter().map(for_checker));
        let Some(breach) = versioned::check(&history) else {
            return testbed::events::checks(|| format!("{} calls are linearizable", history.len()));
        };
        let proposed = self.proposed_puts.lock().clone();
        // Look for a put that reported failure but took effect. If several puts proposed the same state, the earliest
        // proposal created it, and the others may only have written it back.
        let denied = breach
            .refused_writers
            .iter()
            .copied()
            .filter(|put| proposed.contains_key(put))
            .min_by_key(|put| proposed[put]);
        let is_same_successful_put = |other: usize| {
            history[other].call == history[breach.bad].call
                && [other, breach.bad].iter().all(|put| history[*put].answer() == Some(&Answer::Stored))
        };
        let cited = breach.cited(denied).into_iter();
        let finding = match denied {
            Some(put) => DENIED_PUT.finding(breach.about_refused(&history, put)),
            None if breach.other.is_some_and(is_same_successful_put) => PUT_CLAIMED_TWICE.finding(breach.message),
            None => Finding::quoting(Code::NotLinearizable, breach.message),
        };

        // Cite the conflicting calls, along with the events in which their changes were proposed and chosen.

        let chosen_at = |call: usize| match &calls[call].call {
            Call::Put { key, version, .. } => self.watcher.lock().chosen_at.get(&(key.clone(), version + 1)).copied(),
            Call::Get { .. } => None,
        };
        let moments = cited
            .flat_map(|call| [Some(calls[call].moment()), proposed.get(&call).copied(), chosen_at(call)])
            .flatten();
        // The watcher found nothing wrong with the acceptors' replies, so the clerk must have drawn the
        // wrong conclusion.
        let wrong = WrongFact::Result(calls[denied.unwrap_or(breach.bad)].moment());
        self.end_in_any_case(finding.evidence(moments).wrong(wrong));
    }
}

fn for_checker(operation: &Operation<Call, Answer>) -> versioned::Operation {
    versioned::Operation {
        client: operation.client,
        call: operation.call.clone(),
        called_at: operation.tick,
        returned: operation.returned.as_ref().map(|end| (end.reply.clone(), end.tick)),
    }
}
