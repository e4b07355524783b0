//! Provides helpers that let unit tests build a list of recorded events by hand.

use std::time::Duration;

use labsim::node::NodeId;
use labsim::record::{Event, Record, ThreadName, Value};

/// A hand-written list of events for unit tests, on three nodes with one thread each.
#[derive(Default)]
pub(crate) struct Written(pub(crate) Vec<Event>);

impl Written {
    /// Adds an event on `node`, and returns its number. `cause` is the number of the event that led to it, or 0 for
    /// none.
    pub(crate) fn add(&mut self, node: u32, kind: &'static str, cause: u64, fields: &[(&'static str, Value)]) -> u64 {
        let number = self.0.len() as u64 + 1;
        let causes = Some(cause).filter(|cause| *cause > 0).into_iter().collect();
        let (at, node) = (self.now(), Some(NodeId(node)));
        self.0.push(Event {
            number,
            at,
            node,
            thread: node.map_or(0, |node| node.0),
            kind,
            causes,
            fields: fields.to_vec(),
        });
        number
    }

    /// Returns the time of the next event, which is a millisecond after the last one.
    pub(crate) fn now(&self) -> Duration {
        self.0.last().map_or(Duration::ZERO, |last| last.at) + Duration::from_millis(1)
    }

    /// Adds a `boot` event, in which a server starts as a follower in `term`, with a snapshot up to `base`.
    pub(crate) fn boots(&mut self, server: u32, term: u64, base: u64) -> u64 {
        let numbers = [("server", server.into()), ("term", term), ("base", base), ("commit", base), ("applied", base)];
        let fields = numbers.map(|(name, number): (_, u64)| (name, Value::Number(number)));
        self.add(server, "boot", 0, &[&fields[..], &[("role", "follower".into())]].concat())
    }

    /// Adds an event in which a server appends entries of these `terms`, beginning at index `from`.
    pub(crate) fn appends(&mut self, server: u32, cause: u64, from: u64, terms: &[u64]) -> u64 {
        let fields = [
            ("server", server.into()),
            ("from", from.into()),
            ("terms", terms.to_vec().into()),
            ("digests", terms.to_vec().into()),
        ];
        self.add(server, "append", cause, &fields)
    }

    /// Adds an event in which a request or a reply is sent or delivered.
    pub(crate) fn message(
        &mut self,
        kind: &'static str,
        (from, to): (u32, u32),
        (method, leg, call): (&'static str, &'static str, u64),
        cause: u64,
        fields: &[(&'static str, Value)],
    ) -> u64 {
        let ends = [
            ("from", from.into()),
            ("to", to.into()),
            ("method", method.into()),
            ("leg", leg.into()),
            ("call", call.into()),
        ];
        self.add(if kind == "send" { from } else { to }, kind, cause, &[&ends[..], fields].concat())
    }

    pub(crate) fn record(self) -> Record {
        let threads = (0..3).map(|node| ThreadName { name: "work".into(), node: Some(NodeId(node)) });
        let nodes = (0..3).map(|node| format!("S{node}"));
        Record { events: self.0, threads: threads.collect(), nodes: nodes.collect(), dropped: 0 }
    }
}
