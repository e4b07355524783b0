//! A failed run, and the steps that stories of many rules have in common.
//!
//! Boundary: finds events. Which of them explain a rule is decided in the other files.

use labsim::record::{Event, Record};

use super::contacts::Contacts;
use super::sentences::{contents, entry};
use super::{Fact, Field, Step, Story, at_most, headline, named, step};
use crate::check::Broken;
use crate::events::why::origin;
use crate::events::words::{node, numbers, thread};
use crate::events::{Fold, Life, node_of};

/// A failed run.
pub(super) struct Failed<'a> {
    pub(super) record: &'a Record,
    pub(super) servers: usize,
    pub(super) broken: &'a Broken,
    /// The events before the failure.
    pub(super) before: &'a [Event],
    /// The failure.
    pub(super) end: &'a Event,
    /// The servers at the failure, and their messages.
    pub(super) fold: Fold,
    pub(super) contacts: Contacts,
    /// The state of each server when it last crashed.
    pub(super) crashed: Vec<Option<Life>>,
}

impl<'a> Failed<'a> {
    /// None if nothing was recorded.
    pub(super) fn new(record: &'a Record, servers: usize, broken: &'a Broken) -> Option<Self> {
        let is_end = |event: &Event| event.kind == "violation" || event.kind == "fail";
        let at = record.events.iter().rposition(is_end).or(record.events.len().checked_sub(1))?;
        let (before, end) = (&record.events[..at], &record.events[at]);
        let (mut fold, mut contacts) = (Fold::new(servers), Contacts::new(servers));
        let mut crashed = vec![None; servers];
        for event in before {
            contacts.step(record, &fold, event);
            if let Some(server) = fold.server_of(event).filter(|_| event.kind == "crash") {
                crashed[server] = fold.servers[server].clone();
            }
            fold.step(event);
        }
        Some(Self { record, servers, broken, before, end, fold, contacts, crashed })
    }

    /// The servers right after an event.
    pub(super) fn fold_after(&self, event: &Event) -> Fold {
        let mut fold = Fold::new(self.servers);
        let events = self.record.events.iter().take_while(|other| other.number <= event.number);
        events.for_each(|event| fold.step(event));
        fold
    }

    /// The state of a server right after an event.
    pub(super) fn life(&self, server: u64, after: &Event) -> Option<Life> {
        self.fold_after(after).servers.get_mut(usize::try_from(server).ok()?)?.take()
    }

    /// The server that caused the failure. Any thread may notice that something was not done: then the message begins
    /// with the server.
    pub(super) fn server(&self) -> Option<u64> {
        let node = self.end.node.map(|node| node.0.into());
        let is_server = |server: &u64| (*server as usize) < self.servers;
        node.filter(is_server)
            .filter(|_| !self.broken.is_omission)
            .or_else(|| named(&self.broken.message, "").filter(is_server))
    }

    /// The server whose service the message speaks of.
    pub(super) fn server_of_service(&self) -> Option<u64> {
        self.broken.message.lines().filter(|line| line.contains(" its service ")).find_map(|line| named(line, ""))
    }

    /// The last event of a server before the failure for which `is_it` holds.
    pub(super) fn last(&self, server: u64, is_it: impl Fn(&Event) -> bool) -> Option<&'a Event> {
        self.before.iter().rev().find(|event| node_of(event) == Some(server) && is_it(event))
    }

    /// When the leader of a term lost its office: it crashed or gave up.
    pub(super) fn end_of_office(&self, server: u64, since: &Event) -> Option<&'a Event> {
        self.before.iter().find(|event| {
            let is_end = event.kind == "crash" || event.kind == "role" && event.text_of("role") != Some("leader");
            event.number > since.number && node_of(event) == Some(server) && is_end
        })
    }

    /// The step that breaks the rule.
    pub(super) fn last_step(&self, text: String) -> Step {
        Step { place: None, ..step(self.end, text) }
    }

    /// The state of a server at the failure. None if it is down.
    pub(super) fn now(&self, server: u64) -> Option<&Life> {
        self.fold.servers.get(usize::try_from(server).ok()?)?.as_ref()
    }

    /// The state of a server before the critical section that made `change`.
    pub(super) fn life_before(&self, change: &Event) -> Option<Life> {
        self.life(node_of(change)?, self.before.iter().rfind(|event| event.at < change.at)?)
    }

    /// An event of one of these kinds at the very moment of the failure.
    pub(super) fn just(&self, server: u64, kinds: &[&str]) -> Option<&'a Event> {
        self.last(server, |event| kinds.contains(&event.kind)).filter(|event| event.at == self.end.at)
    }

    /// How a server came to the role and term that it had before the moment of `until`.
    pub(super) fn role(&self, server: u64, until: &Event) -> Option<Step> {
        let event = self.last(server, |event| matches!(event.kind, "role" | "term" | "boot") && event.at < until.at)?;
        let Life { role, term, .. } = self.life(server, event).filter(|life| life.term > 0)?;
        let does = match (&*role, event.kind) {
            (_, "boot") => "starts in",
            ("leader", "role") => "becomes the leader of",
            ("leader", _) => "stays a leader in",
            ("candidate", _) => "becomes a candidate in",
            _ => "is a follower in",
        };
        Some(step(event, format!("S{server} {does} term {term}")))
    }

    /// When a server stored the entry that it had at this index before an event.
    pub(super) fn stored(&self, server: u64, index: u64, before: &Event) -> Option<Step> {
        let term = |event: &Event| {
            let at = usize::try_from(index.checked_sub(event.number_of("from")?)?).ok()?;
            numbers(event, "terms").get(at).copied()
        };
        let is_it = |event: &Event| event.kind == "append" && event.number < before.number && term(event).is_some();
        let append = self.last(server, is_it)?;
        Some(step(append, format!("S{server} adds {} to its log", entry(index, term(append)?))))
    }

    /// The message, timer or client that led to an event.
    pub(super) fn occasion(&self, event: &Event) -> Option<Step> {
        let cause = origin(self.record, event)?;
        let text = match cause.kind {
            "deliver" => contents(self.record, cause)?,
            "call" => format!("A client offers S{} a command", cause.number_of("server")?),
            "timer" => {
                let (name, node) = (thread(self.record, cause), node(self.record, cause));
                format!("A wait of `{name}` of {node} times out after {} ms", cause.number_of("waited_us")? / 1000)
            }
            _ => return None,
        };
        Some(step(cause, text))
    }

    /// A story of the steps that the record shows, and then the failure in the words of its message.
    pub(super) fn story(&self, steps: impl IntoIterator<Item = Option<Step>>, facts: Vec<Fact>) -> Story {
        let last = self.last_step(headline(self.broken));
        Story { steps: at_most(steps.into_iter().flatten().chain([last]).collect()), facts, ..Story::default() }
    }
}

/// A fact that an event shows of its server.
pub(super) fn fact(event: &Event, field: Field, text: String) -> Fact {
    Fact { event: event.number, server: node_of(event).unwrap_or_default(), field, index: None, text }
}

/// A fact about the entry that a server has, or lacks, at an index.
pub(super) fn entry_fact(event: &Event, server: u64, index: u64, text: String) -> Fact {
    Fact { event: event.number, server, field: Field::Entry, index: Some(index), text }
}
