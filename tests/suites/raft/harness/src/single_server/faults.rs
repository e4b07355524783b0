//! Disturbs the messages between a single server and its clients: by a test's script, or at random.

use std::ops::Range;

use labrpc::{CallPhase, Diversion, ObservedMessage};
use labsim::decision::{self, Kind, Name};
use labsim::links::{self, Link};
use labsim::rand::Stream;
use labsim::time::Duration;
use linear::versioned::Call;
use parking_lot::Mutex;

use super::Client;
use super::ledger::Ledger;
use crate::testbed::Testbed;

/// The time that a message takes on a link without faults. So a client that never sleeps lets time pass too.
const LATENCY: Range<Duration> = Duration::from_micros(500)..Duration::from_micros(501);

/// The interval at which the server's handlers begin.
const HANDLER_INTERVAL_US: u64 = 2000;

/// The time by which the copy of a request follows the original. The handout promises that the original has been
/// answered by then, since no clerk could otherwise trust the reply to its first try.
const COPY_DELAY: Range<Duration> = Duration::from_millis(50)..Duration::from_millis(800);

/// The base of the ids under which the shrinker knows each client's duplicated requests. Those of links are lower.
const COPY_OWNERS: u64 = 1 << 63;

/// One of the two messages of an RPC.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Leg {
    Request,
    Reply,
}

/// The messages that one call of a clerk loses.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Loss {
    pub(crate) leg: Leg,
    /// The number of these messages that get through first. A clerk may need several RPCs for one call.
    pub(crate) after: u32,
    /// For how long the messages are lost, from the first loss on.
    pub(crate) lasts: Duration,
}

impl Loss {
    /// The loss of a call's first request or first reply.
    pub(crate) const fn of_first(leg: Leg) -> Self {
        Self { leg, after: 0, lasts: Duration::ZERO }
    }
}

/// The faults that are aimed at the messages of one client.
#[derive(Default)]
pub(super) struct ClientFaults {
    next_get: Option<Loss>,
    next_put: Option<Loss>,
    /// The loss of the open call, and the time of its first lost message.
    current: Option<(Loss, Option<Duration>)>,
    /// The probability that a request arrives twice.
    duplicates: f64,
    /// The number of requests that the client has sent.
    requests: u64,
}

impl ClientFaults {
    pub(super) fn begin_call(&mut self, call: &Call) {
        let next = if matches!(call, Call::Get { .. }) { &mut self.next_get } else { &mut self.next_put };
        self.current = next.take().map(|loss| (loss, None));
    }

    pub(super) fn end_call(&mut self) {
        self.current = None;
    }

    fn loses(&mut self, leg: Leg) -> bool {
        let Some((loss, first_lost)) = self.current.as_mut().filter(|(loss, _)| loss.leg == leg) else { return false };
        match *first_lost {
            Some(first) => labsim::elapsed() < first + loss.lasts,
            None if loss.after > 0 => {
                loss.after -= 1;
                false
            }
            None => {
                *first_lost = Some(labsim::elapsed());
                true
            }
        }
    }
}

/// Lets the thread of a request that has arrived wait for the next multiple of an interval. A handler takes microseconds,
/// so handlers would otherwise hardly ever overlap, and a race between them would go unnoticed.
pub(super) fn gather_requests() {
    let now = labsim::elapsed();
    let next = Duration::from_micros((now.as_micros() as u64 + 1).next_multiple_of(HANDLER_INTERVAL_US));
    labsim::record::quietly(|| labsim::thread::sleep(next - now));
}

/// Loses or duplicates a message of `client` as it leaves, if the test has asked for that.
pub(super) fn divert(testbed: &Testbed, ledger: &Mutex<Ledger>, client: usize, message: &ObservedMessage<'_>) {
    let leg = match message.moment {
        CallPhase::RequestLeaves => Leg::Request,
        CallPhase::ReplyLeaves => Leg::Reply,
        CallPhase::RequestArrives | CallPhase::ReplyArrives => return,
    };
    let (is_lost, nth, duplicates) = {
        let faults = &mut ledger.lock().clients[client].faults;
        faults.requests += u64::from(leg == Leg::Request);
        (faults.loses(leg), faults.requests, faults.duplicates)
    };
    if is_lost {
        testbed.network().divert(message.call, message.moment, Diversion::Lose);
    } else if leg == Leg::Request && duplicates > 0.0 {
        let mut draws = Stream::new(labsim::seed().unwrap_or_default(), "copy", client as u64, nth);
        let (is_copied, delay) = (draws.chance(duplicates), draws.between(COPY_DELAY));
        let text = || format!("a {} request of C{client} arrives again after {} ms", message.method, delay.as_millis());
        if is_copied && decision::keeps(Name(Kind::Duplicate, COPY_OWNERS + client as u64, nth), text) {
            testbed.network().divert(message.call, message.moment, Diversion::Duplicate(delay));
        }
    }
}

impl Client {
    /// The longest time for which a request can still be on its way after the links are repaired.
    pub(crate) const STRAGGLER_TIME: Duration = Duration::from_millis(1300);

    /// Makes the next get of this client lose messages.
    pub(crate) fn disturb_next_get(&self, loss: Loss) {
        self.server.ledger.lock().clients[self.host.number()].faults.next_get = Some(loss);
    }

    /// Makes the next put of this client lose messages.
    pub(crate) fn disturb_next_put(&self, loss: Loss) {
        self.server.ledger.lock().clients[self.host.number()].faults.next_put = Some(loss);
    }

    /// Ends all faults of this client's links. Messages that were held back are delivered.
    pub(crate) fn repair_links(&self) {
        self.set_duplicates(0.0);
        self.change_links(&[Leg::Request, Leg::Reply], |link| *link = Link { delay: LATENCY, ..Link::PERFECT });
    }

    /// Adds a random fault to this client's links, or repairs them.
    pub(crate) fn add_random_fault(&self) {
        const WAYS: [(&[Leg], &str); 3] =
            [(&[Leg::Request], "requests"), (&[Leg::Reply], "replies"), (&[Leg::Request, Leg::Reply], "messages")];
        let (kind, (legs, messages)) = (self.server.below(8), WAYS[self.server.below(3) as usize]);
        let keeps = |fate: &str| self.server.keeps_fault(|| format!("the {messages} of C{} {fate}", self.number()));
        match kind {
            0 | 1 if keeps("may be lost") => self.change_links(legs, |link| link.loss = 0.4),
            // A request that is still on its way when its link is cut is overtaken by the next try.
            2 if keeps("may be slow") => self.change_links(legs, |link| {
                (link.reorder, link.reorder_delay) = (0.5, Duration::from_millis(20)..Duration::from_millis(400));
            }),
            3 if keeps("are held back") => self.change_links(legs, |link| link.held = true),
            4 if keeps("meet a cut link") => self.change_links(legs, |link| link.up = false),
            5 => self.set_duplicates(0.5),
            6 => self.change_links(legs, |link| (link.up, link.held) = (true, false)),
            7 => self.repair_links(),
            _ => {}
        }
    }

    fn set_duplicates(&self, probability: f64) {
        self.server.ledger.lock().clients[self.host.number()].faults.duplicates = probability;
    }

    fn change_links(&self, legs: &[Leg], change: impl Fn(&mut Link)) {
        let (client, server) = (self.host.node(), self.server.node(0));
        for leg in legs {
            let (from, to) = if *leg == Leg::Request { (client, server) } else { (server, client) };
            links::change(from, to, &change);
        }
    }
}
