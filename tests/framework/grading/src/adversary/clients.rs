//! Runs key-value clients while the adversary injects faults, in the lab parts that have a key-value service.
//!
//! Like a real client, each one tries the servers in turn until it gets an answer, and sometimes pauses between calls.
//! Commands therefore arrive in bursts, and stop entirely while all clients are waiting for answers. Requests can be
//! duplicated or delayed, so a copy may arrive after its client has moved on to the next call (§8).
//!
//! The `scenarios` module defines the server faults that are injected while the clients run.

use std::fmt;
use std::sync::Arc;

use labsim::decision::Kind::Operation;
use labsim::links::Link;
use labsim::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use labsim::time::Duration;

use super::director::Director;
use super::heal::{leave_core, repair_all};
use super::rng::Rng;
use crate::harness::{Client, ClientHandle, ELECTION_TIME, Lab, Service};

/// The number of keys that all clients share, so that they read each other's writes.
const KEYS: u64 = 2;

/// How long an extra client may keep writing to force a snapshot, in milliseconds.
const WRITING_LIMIT_MS: u64 = 10_000;

/// The settings of a run's key-value clients: how many there are, and how often their requests are duplicated or late.
#[derive(Clone, Copy, PartialEq, Debug)]
#[doc(hidden)]
pub struct Calls {
    pub clients: usize,
    /// The probability that the network delivers a key-value client's request twice.
    pub doubled: f64,
    /// The probability that a request is late, and the longest delay in milliseconds.
    pub late: (f64, u64),
}

impl Calls {
    pub(super) fn draw(rng: &mut Rng) -> Self {
        Self {
            clients: rng.count(2, 4),
            doubled: rng.one_of(&[0.1, 0.3, 0.5]),
            late: (rng.one_of(&[0.1, 0.3]), rng.one_of(&[50, 300, 1000])),
        }
    }

    /// Starts the key-value clients, and turns on the duplication and the delays of their requests.
    pub fn begin(self, lab: &Lab) -> Callers {
        let is_over = Arc::new(AtomicBool::new(false));
        let all: Vec<usize> = (0..lab.count()).collect();
        let client = |_| {
            let is_over = Arc::clone(&is_over);
            lab.client(&all, move |client| work(client, &is_over))
        };
        let working = (0..self.clients).map(client).collect();
        let Self { doubled, late: (late, late_ms), .. } = self;
        lab.change_client_requests(|link| {
            let reorder_delay = Duration::ZERO..Duration::from_millis(late_ms);
            *link = Link { duplicate: doubled, reorder: late, reorder_delay, ..Link::PERFECT };
        });
        Callers { working, is_over }
    }
}

impl fmt::Display for Calls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { clients, doubled, late: (late, late_ms) } = self;
        let [doubled, late] = [doubled, late].map(|p| (100.0 * p).round());
        write!(f, "{clients} clients with requests duplicated ({doubled}%) or delayed ({late}%, by 0-{late_ms} ms)")
    }
}

/// The handles of the running key-value clients, with the flag that stops them.
#[doc(hidden)]
pub struct Callers {
    working: Vec<ClientHandle<()>>,
    is_over: Arc<AtomicBool>,
}

impl Callers {
    /// Repairs all faults, and checks that the key-value service recovers. The run fails unless every pending call gets
    /// its reply, a bare majority serves a new client, and the history is linearizable.
    pub fn heal_test(self, director: &mut Director<'_>) {
        let lab = director.lab;
        // Stop making new calls. The pending calls must complete without the help of later commands.
        self.is_over.store(true, Ordering::Relaxed);
        repair_all(director);
        lab.change_client_requests(|link| *link = Link::PERFECT);
        self.working.into_iter().chain(director.writers.drain(..)).for_each(|client| lab.finish(client));

        if !lab.has_spare_servers() {
            leave_core(lab);
        }
        lab.with_client(|client| client.append("0", "core,"));
        lab.heal();
        lab.with_client(|client| (0..KEYS).for_each(|key| _ = client.get(&key.to_string())));
        lab.judge_history();
        if makes_snapshots(lab) {
            lab.run_for(ELECTION_TIME);
            lab.check_sizes();
        }
    }
}

impl Director<'_> {
    /// Makes an extra client write until the absent server `away` needs a snapshot to catch up. The other clients write
    /// too little for that. Does nothing unless the service is a key-value service with snapshots.
    pub(super) fn write_until_snapshot(&mut self, away: usize) {
        let lab = self.lab;
        if !makes_snapshots(lab)
            || !lab.keeps(Operation, 0, || {
                format!("a client writes until {away} needs a snapshot", away = lab.name_of(away))
            })
        {
            return;
        }
        let (written, is_over) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicBool::new(false)));
        let all: Vec<usize> = (0..lab.count()).collect();
        let (its_written, its_end) = (Arc::clone(&written), Arc::clone(&is_over));
        self.writers.push(lab.client(&all, move |client| {
            for count in (0..).take_while(|_| !its_end.load(Ordering::Relaxed)) {
                // Keep the values short, because long commands would exceed the soft limit on snapshots per command.
                let value = format!("{}.{count:010}", client.number());
                client.put("filler", &value);
                its_written.fetch_add(value.len(), Ordering::Relaxed);
            }
        }));
        self.wait(WRITING_LIMIT_MS, |_| {
            let written = written.load(Ordering::Relaxed);
            let mut others = all.iter().filter(|server| **server != away);
            others.all(|server| lab.has_dropped(*server, written)).then_some(())
        });
        is_over.store(true, Ordering::Relaxed);
    }
}

fn makes_snapshots(lab: &Lab) -> bool {
    matches!(lab.service(), Service::KeyValue { max_raft_state: Some(_) })
}

/// Makes `client` issue random Put, Append and Get calls with short pauses, until `is_over` is set.
fn work(client: &mut Client, is_over: &AtomicBool) {
    if !client.takes_part() {
        return;
    }
    for count in 0.. {
        if is_over.load(Ordering::Relaxed) {
            return;
        }
        let key = client.draws.below(KEYS).to_string();
        let text = format!("{}.{count},", client.number());
        match client.draws.below(10) {
            0 if client.keeps_call(count, "Put", &key) => client.put(&key, &text),
            1..5 if client.keeps_call(count, "Append", &key) => client.append(&key, &text),
            5.. if client.keeps_call(count, "Get", &key) => _ = client.get(&key),
            _ => {}
        }
        let longest_ms = if client.draws.chance(0.1) { 400 } else { 40 };
        let pause = Duration::from_millis(client.draws.below(longest_ms));
        client.lab().run_for(pause);
    }
}
