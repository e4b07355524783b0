//! What a smaller run may leave out of a test: faults, rounds, commands and pauses.
//!
//! Every crash and every cut is a [decision]. But most tests are scripts whose expectations need their
//! faults: "there is no leader now" is wrong if the cut before it is left out. So once a fault is calmed, the test's
//! own verdicts are *excused*: they end the run, and do not fail it. The watchers' verdicts always count, and so do all of
//! a test whose setup is [flexible](super::Setup::flexible).

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use labsim::decision::{self, Kind, Name};
use labsim::time::Duration;

use super::{Client, Lab};

/// The number of lanes in a round. Each counts its decisions by itself, so that threads do not change each other's names.
const LANES: u64 = 0x100;

/// The owner of the decisions of client 0, above those of any round.
const CLIENT_OWNERS: u64 = 0xc00_0000;

/// The names that a run has given so far.
#[derive(Default)]
pub(super) struct Names {
    /// The present round, from 1 on.
    round: u64,
    /// By kind and owner.
    counts: BTreeMap<(Kind, u64), u64>,
    /// A fault was calmed.
    pub(super) lacks_a_fault: bool,
}

impl Lab {
    /// Begins a part of the test that a smaller run may leave out, and returns whether it is played. Each has its own
    /// number, by which its faults are named.
    pub fn plays(&self, number: u64, text: impl Fn() -> String) -> bool {
        self.begin_round(number);
        // Its name has the place of its random numbers, so that it draws the same without the rounds before it.
        let position = self.shared.draws.lock().position();
        let Some(name @ Name(_, _, position)) = decision::recall(Name(Kind::Scenario, number, position), 0) else {
            return false;
        };
        self.shared.draws.lock().seek(position);
        decision::keeps(name, text)
    }

    pub(crate) fn begin_round(&self, number: u64) {
        self.shared.names.lock().round = number.wrapping_add(1);
    }

    /// Those of the rounds `0..count` that are [played](Self::plays).
    pub fn rounds(&self, count: u32) -> impl Iterator<Item = u32> {
        (0..count).filter(|round| self.plays((*round).into(), || format!("the test plays round {round}")))
    }

    /// True if the run keeps the next decision of this kind in this lane. Lane 0 is that of the test's own thread.
    pub fn keeps(&self, kind: Kind, lane: u64, text: impl Fn() -> String) -> bool {
        !decision::may_calm() || self.keeps_next(kind, lane, &text)
    }

    fn keeps_next(&self, kind: Kind, lane: u64, text: &dyn Fn() -> String) -> bool {
        let name = {
            let names = &mut *self.shared.names.lock();
            let owner = names.round.wrapping_mul(LANES) + lane % LANES;
            let count = names.counts.entry((kind, owner)).or_default();
            *count += 1;
            Name(kind, owner, *count)
        };
        let is_kept = decision::keeps(name, text);
        if kind == Kind::Fault && !is_kept {
            self.shared.names.lock().lacks_a_fault = true;
            self.shared.artifacts.is_off_script.store(!self.shared.is_flexible, Ordering::Relaxed);
        }
        is_kept
    }

    /// True if the run keeps the test's next fault. For faults that are made with [`change_link`](Self::change_link) or
    /// [`join`](Self::join); all other functions ask by themselves.
    pub fn keeps_fault(&self, text: impl Fn() -> String) -> bool {
        self.keeps(Kind::Fault, 0, text)
    }

    /// What the run keeps of a pause that no verdict depends on.
    pub(crate) fn kept_pause(&self, pause: Duration) -> Duration {
        let is_kept =
            !pause.is_zero() && self.keeps(Kind::Pause, 0, || format!("the test waits {} ms", pause.as_millis()));
        if is_kept { pause } else { Duration::ZERO }
    }
}

impl Client {
    /// True unless a smaller run leaves all of its calls out.
    pub fn takes_part(&self) -> bool {
        decision::keeps(Name(Kind::Size, 1, self.number()), || format!("client C{} takes part", self.number()))
    }

    /// True unless a smaller run leaves out its call with this number.
    pub fn keeps_call(&self, count: u64, method: &str, key: &str) -> bool {
        let name = Name(Kind::Operation, CLIENT_OWNERS + self.number(), count);
        decision::keeps(name, || self.describe_call(method, key))
    }

    fn describe_call(&self, method: &str, key: &str) -> String {
        format!("C{} calls {method} on key {key}", self.number())
    }
}

/// The calls of a client that calls as fast as it can. The name of each has its time: so a call that a smaller run keeps
/// meets the same fault, though the calls before it are gone.
pub(crate) struct Timetable {
    owner: u64,
    begun: Duration,
    count: u64,
}

impl Timetable {
    /// An index is the number of a call times this, plus its time in milliseconds.
    const CALL: u64 = 1_000_000;
    /// About the time of a quick call.
    const PACE_MS: u64 = 5;

    /// That of the client with this number in this round, from now on.
    pub(crate) fn new(round: u32, client: u64) -> Self {
        Self { owner: u64::from(round + 1) * LANES + client, begun: labsim::elapsed(), count: 0 }
    }

    /// True unless a smaller run leaves the whole client out.
    pub(crate) fn is_kept(&self, client: &Client) -> bool {
        decision::keeps(Name(Kind::Size, self.owner, 0), || format!("client C{} takes part", client.number()))
    }

    /// Whether the next call is made; if so, waits for its time. None if no further one is.
    pub(crate) fn keeps_call(&mut self, client: &Client, method: &str, key: &str) -> Option<bool> {
        let (least, now) = (self.count * Self::CALL, labsim::elapsed() - self.begun);
        self.count += 1;
        // Only the late starts of threads slow a client down. Without them it would fill the memory with its log.
        let pace_ms = if decision::keeps_all(Kind::LateStart) { 0 } else { Self::PACE_MS };
        let due_ms = (now.as_millis() as u64).max(self.count * pace_ms);
        let name @ Name(_, _, index) = decision::recall(Name(Kind::Operation, self.owner, least + due_ms), least)?;
        if index - least >= Self::CALL {
            // No client makes more calls than that; a file may name any.
            return (self.count < Self::CALL).then_some(false);
        }
        let wait = Duration::from_millis(index - least).saturating_sub(now);
        if !wait.is_zero() {
            client.lab().run_for(wait);
        }
        Some(decision::keeps(name, || client.describe_call(method, key)))
    }
}

/// Servers by their names.
pub(crate) fn listed(servers: impl IntoIterator<Item = usize>) -> String {
    let names: Vec<_> = servers.into_iter().map(|server| format!("S{server}")).collect();
    match &names[..] {
        [] => "no server".to_owned(),
        [one] => one.clone(),
        [others @ .., last] => format!("{} and {last}", others.join(", ")),
    }
}
