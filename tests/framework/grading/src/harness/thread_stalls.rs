//! Stalls threads of the program under test between two critical sections, until their server's state has changed.
//!
//! An `Order` specifies which of a server's threads to stall for a limited period. An `Order` that selects threads at
//! random identifies each critical section by its thread's name and by the sequence in which the sections first ran,
//! rather than by line number. Adding a line to the program, such as a `println!`, therefore does not change which
//! threads stall.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::Location;
use std::sync::Arc;

use course_config::layout;
use labsim::decision::{self, Kind, Name};
use labsim::rand::Stream;
use labsim::stall::{self, Stall, Unlock};
use labsim::time::Duration;
use raft_interface::{EntryId, Index, RoleName, Term};
use scenario_file::{StateField, ThreadStall, Threads};

use super::{RaftGroup, server_id};
use crate::student::student;

/// The name of the threads on which a script calls `start`. No other thread of a test ever stalls inside a server.
pub(crate) const START_THREAD: &str = "start";

/// The probability that a `Threads::Drawn` order stalls a thread the first time a critical section runs. It is divided
/// by the square of the run count, so that a rare section stalls about as often as one inside a loop.
const FIRST_VISIT_CHANCE: f64 = 0.3;
/// The probability that a `Threads::AtDrawnSections` order selects a given critical section.
const SECTION_CHANCE: f64 = 0.3;
/// How long a thread stalls each time it leaves a section that `Threads::AtDrawnSections` has selected.
const SECTION_STALL: Duration = Duration::from_millis(60);
/// The choices for how long a stall continues after the awaited change, in microseconds. Zero provokes a race.
const LAGS_US: [u64; 4] = [0, 0, 1_000, 30_000];
/// The choices for the maximum length of a `Threads::Drawn` stall that awaits no state change, in milliseconds.
const DRAWN_MS_MAX: [u64; 3] = [40, 250, 3_000];

#[derive(Default)]
pub(super) struct ThreadStalls {
    is_installed: bool,
    orders: Vec<Order>,
    stalled: Vec<StalledThread>,
    /// The thread names that orders have asked for, each with whether a thread of that name has stalled.
    wanted_names: BTreeMap<String, bool>,
    /// The thread names seen during those orders. They are listed in the warning about a name that never matched.
    seen_names: BTreeSet<String>,
}

struct Order {
    server: usize,
    /// The incarnation of the server's node. A crash ends the order.
    incarnation: u32,
    threads: Threads,
    until: Option<StateField>,
    end: Duration,
    /// The owner ID for the order's random streams and shrinking decisions.
    owner: u64,
    sections: Vec<Section>,
    /// For a `Threads::Named` order, the number of unlocks still to skip before the stall.
    skipped_unlocks: u64,
    /// True once a `Threads::Named` order has stalled its one thread.
    is_done: bool,
}

/// A critical section, and how often threads with a given name have run it.
struct Section {
    thread: String,
    place: &'static Location<'static>,
    visits: u64,
}

struct StalledThread {
    server: usize,
    stall: Stall,
    end: Duration,
    /// The field whose change ends the stall, and its value at the unlock. Always `None` if the server has no view.
    awaited: Option<(StateField, FieldValue)>,
    lag: Duration,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum FieldValue {
    Term(Term),
    Role(RoleName),
    Log(EntryId, EntryId),
    AppliedIndex(Index),
}

impl RaftGroup {
    /// Stalls random threads of `server` between two of their critical sections, for the next `duration`. The timing
    /// checks allow for these stalls, and shrinking may remove each of them.
    pub fn stall_random_threads(&self, server: usize, duration: Duration) {
        let threads = if self.chance(0.5) { Threads::Drawn } else { Threads::AtDrawnSections };
        self.add_order(self.new_order(server, threads, duration, self.any_number()));
    }

    /// Stalls one thread of `server` until `duration` from now. The first `skipped_unlocks` unlocks by threads called
    /// `name` are ignored, and the thread that performs the next unlock stalls. The timing checks allow for the stall.
    pub fn stall_thread(&self, server: usize, name: &str, skipped_unlocks: u64, duration: Duration) {
        if self.keeps_fault(|| format!("a thread `{name}` of {} stalls after an unlock", self.name_of(server))) {
            let order = self.new_order(server, Threads::Named(name.to_owned()), duration, 0);
            self.add_order(Order { skipped_unlocks, ..order });
        }
    }

    /// Stalls threads of `server` from now on, as `stall` says. `owner` identifies the action for shrinking.
    pub(crate) fn stall_threads(&self, server: usize, stall: &ThreadStall, owner: u64) {
        let order = self.new_order(server, stall.threads.clone(), stall.duration, owner);
        self.add_order(Order { until: stall.until, ..order });
    }

    fn new_order(&self, server: usize, threads: Threads, duration: Duration, owner: u64) -> Order {
        Order {
            server,
            incarnation: self.node(server).incarnation(),
            threads,
            until: None,
            end: labsim::elapsed() + duration,
            owner,
            sections: Vec::new(),
            skipped_unlocks: 0,
            is_done: false,
        }
    }

    fn add_order(&self, order: Order) {
        let mut stalls = self.shared.thread_stalls.lock();
        if let Threads::Named(name) = &order.threads {
            stalls.wanted_names.entry(name.clone()).or_default();
            let waiting = labsim::watch::waiting_thread_infos(self.node(order.server).id());
            stalls.seen_names.extend(waiting.iter().map(|thread| first_word(&thread.name).to_owned()));
        }
        stalls.orders.push(order);
        if !std::mem::replace(&mut stalls.is_installed, true) {
            self.start_stalls_at_unlocks();
            self.end_stalls_at_views();
        }
    }

    fn start_stalls_at_unlocks(&self) {
        let (group, layout) = (self.downgrade(), self.layout().clone());
        let stalls = Arc::clone(&self.shared.thread_stalls);
        stall::at_unlocks(move |unlock| {
            let server = layout.server(unlock.node?)? as usize;
            // Most unlocks have no active order, so look for one before upgrading `group`, which is slower.
            if !stalls.lock().has_active_order_for(server) {
                return None;
            }
            group.get()?.stall_after(server, unlock)
        });
    }

    fn end_stalls_at_views(&self) {
        let group = self.downgrade();
        let stalls = Arc::clone(&self.shared.thread_stalls);
        // The watchers subscribed first, so they have already processed each view when this listener runs.
        student().subscribe(Box::new(move |_, _, _| {
            let is_awaited = stalls.lock().stalled.iter().any(|thread| thread.awaited.is_some());
            if is_awaited && let Some(group) = group.get() {
                group.end_awaited_stalls();
            }
        }));
    }

    /// Returns true if a thread of `server` may stall now.
    pub(crate) fn may_stall(&self, server: usize) -> bool {
        self.shared.thread_stalls.lock().has_active_order_for(server)
    }

    /// Cancels the orders for `server`, and resumes its stalled threads.
    pub(crate) fn end_thread_stalls(&self, server: usize) {
        let stalled = {
            let mut stalls = self.shared.thread_stalls.lock();
            stalls.orders.retain(|order| order.server != server);
            Vec::from_iter(stalls.stalled.extract_if(.., |thread| thread.server == server))
        };
        stalled.iter().for_each(|thread| thread.stall.end_within(Duration::ZERO));
        if stalled.iter().any(|thread| labsim::elapsed() < thread.end) {
            self.shared.excuse_timing(server);
        }
    }

    /// Returns how long to stall the thread that performed `unlock`, if at all. `server` must have an active order.
    fn stall_after(&self, server: usize, unlock: &Unlock<'_>) -> Option<Duration> {
        if unlock.is_visit && unlock.thread != START_THREAD {
            return None;
        }
        let (now, mut stalls) = (labsim::elapsed(), self.shared.thread_stalls.lock());
        stalls.orders.retain(|order| {
            !order.is_done && now < order.end && self.node(order.server).is_in_incarnation(order.incarnation)
        });
        if !stalls.wanted_names.is_empty() {
            stalls.seen_names.insert(first_word(unlock.thread).to_owned());
        }
        let mut orders = stalls.orders.iter_mut().filter(|order| order.server == server);
        let (order, mut draws) = orders.find_map(|order| order.choose(unlock).map(|draws| (&*order, draws)))?;
        let mut end = order.end;
        if order.threads == Threads::Drawn && order.until.is_none() {
            let most = Duration::from_millis(one_of(&mut draws, &DRAWN_MS_MAX));
            end = end.min(now + draws.between(Duration::ZERO..most));
        }
        if order.threads == Threads::AtDrawnSections {
            end = end.min(now + SECTION_STALL);
        }
        let awaited = order.until.and_then(|field| Some((field, self.value_of(server, field)?)));
        let lag = Duration::from_micros(one_of(&mut draws, &LAGS_US));
        if let Some(has_stalled) = stalls.wanted_names.get_mut(first_word(unlock.thread)) {
            *has_stalled = true;
        }
        stalls.stalled.retain(|thread| now < thread.end);
        stalls.stalled.push(StalledThread { server, stall: unlock.stall, end, awaited, lag });
        drop(stalls);
        self.shared.excuse_timing(server);
        Some(end - now)
    }

    fn end_awaited_stalls(&self) {
        let mut servers = Vec::new();
        for thread in &mut self.shared.thread_stalls.lock().stalled {
            if thread.awaited.is_some_and(|(field, before)| self.value_of(thread.server, field) != Some(before)) {
                thread.awaited = None;
                thread.stall.end_within(thread.lag);
                let end = labsim::elapsed() + thread.lag;
                if end < thread.end {
                    thread.end = end;
                    servers.push(thread.server);
                }
            }
        }
        servers.into_iter().for_each(|server| self.shared.excuse_timing(server));
    }

    /// Warns about each thread name that an order asked for, if no thread of that name was ever stalled.
    pub(crate) fn report_missed_stalls(&self) {
        let stalls = self.shared.thread_stalls.lock();
        let seen = Vec::from_iter(stalls.seen_names.iter().map(String::as_str)).join(", ");
        let seen = if seen.is_empty() { "none" } else { &seen };
        for (name, _) in stalls.wanted_names.iter().filter(|(_, has_stalled)| !**has_stalled) {
            self.warn(format!("no thread named `{name}` was stalled at an unlock; the threads were: {seen}"));
        }
    }

    fn value_of(&self, server: usize, field: StateField) -> Option<FieldValue> {
        let watchers = self.shared.watchers.lock();
        let known = watchers.server(server_id(server));
        let view = known.last_view?;
        Some(match field {
            StateField::Role => FieldValue::Role(view.role),
            StateField::Log => FieldValue::Log(known.log.base, known.log.last()),
            StateField::AppliedIndex => FieldValue::AppliedIndex(view.last_applied),
            _ => FieldValue::Term(view.term),
        })
    }
}

impl ThreadStalls {
    fn has_active_order_for(&self, server: usize) -> bool {
        self.orders.iter().any(|order| order.server == server && !order.is_done && labsim::elapsed() < order.end)
    }

    /// Forgets the stalled threads of a server that crashes. Returns true if one of them was still stalled.
    pub(super) fn forget(&mut self, server: usize) -> bool {
        let was_stalled = labsim::elapsed() < self.end_of(server);
        self.stalled.retain(|thread| thread.server != server);
        was_stalled
    }

    /// Returns the time by which all threads of `server` that have stalled so far will have resumed.
    pub(super) fn end_of(&self, server: usize) -> Duration {
        self.stalled.iter().filter(|thread| thread.server == server).map(|thread| thread.end).max().unwrap_or_default()
    }
}

impl Order {
    /// Decides whether to stall the thread that performed `unlock`. If so, returns the random stream for the stall.
    fn choose(&mut self, unlock: &Unlock<'_>) -> Option<Stream> {
        let is_other = matches!(&self.threads, Threads::Named(name) if name != first_word(unlock.thread));
        if is_other {
            return None;
        }
        let (position, visits) = self.count_visit(unlock)?;
        if self.skipped_unlocks > 0 {
            self.skipped_unlocks -= 1;
            return None;
        }
        let name = unlock.thread.bytes().fold(self.server as u64, |hash, byte| hash.wrapping_mul(31) ^ u64::from(byte));
        let number = name << 32 | position << 20 | visits;
        let seed = labsim::seed().unwrap_or_default();
        let mut draws = Stream::new(seed, "stalls", self.owner, number);
        let text = || format!("S{}'s thread `{}` stalls after {}", self.server, unlock.thread, unlock.section);
        let is_drawn = match self.threads {
            Threads::Drawn => draws.chance(FIRST_VISIT_CHANCE / (visits * visits) as f64),
            // Select the same sections on every server, so that an unaffected replica rarely hides the damage.
            Threads::AtDrawnSections => {
                Stream::new(seed, first_word(unlock.thread), self.owner, position).chance(SECTION_CHANCE)
            }
            _ => {
                self.is_done = true;
                return Some(draws);
            }
        };
        (is_drawn && decision::keeps(Name(Kind::Fault, self.owner, number), text)).then_some(draws)
    }

    /// Counts one run of the critical section that `unlock` ends. Returns the section's position among its thread's
    /// sections, and its run count. Returns `None` for a section in course-provided code.
    fn count_visit(&mut self, unlock: &Unlock<'_>) -> Option<(u64, u64)> {
        let mut position = 0;
        for section in self.sections.iter_mut().filter(|section| section.thread == unlock.thread) {
            if section.place == unlock.section {
                section.visits += 1;
                return Some((position, section.visits));
            }
            position += 1;
        }
        if layout::is_given(unlock.section.file()) {
            return None;
        }
        self.sections.push(Section { thread: unlock.thread.to_owned(), place: unlock.section, visits: 1 });
        Some((position, 1))
    }
}

fn first_word(thread: &str) -> &str {
    thread.split(' ').next().unwrap_or_default()
}

fn one_of(draws: &mut Stream, choices: &[u64]) -> u64 {
    choices[draws.below(choices.len() as u64) as usize]
}
