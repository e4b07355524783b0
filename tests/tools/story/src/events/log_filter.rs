//! Filters a log by node, RPC method, topic and time.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use labsim::node::NodeId;
use labsim::record::Record;

use super::TypedEvent;
use super::decode::{rewriting, topics_of};

/// Selects the events that a log shows. The default selects all of them.
#[derive(Default)]
pub struct LogFilter {
    nodes: BTreeSet<u64>,
    /// Whether the filter admits each call, by its number. This is `None` if it admits all calls.
    calls: Option<BTreeMap<u64, bool>>,
    has_methods: bool,
    topics: Vec<String>,
    time: Option<Range<Duration>>,
}

impl LogFilter {
    /// Creates a filter for the events of `record`. An empty list imposes no condition.
    ///
    /// One name in `nodes` selects everything that involves that node. Several names select the events on those nodes
    /// and the messages among them. `methods` select the messages of those methods, and `topics` the notes
    /// with those topics. With either, no other events are selected.
    ///
    /// # Errors
    ///
    /// If the run has no such node, method or topic. The message lists the valid names.
    pub fn new(
        record: &Record,
        nodes: &[String],
        methods: &[String],
        topics: &[String],
        time: Option<Range<Duration>>,
    ) -> Result<Self, String> {
        let nodes = nodes.iter().map(|name| find_node(record, name)).collect::<Result<_, _>>()?;
        let topics = Vec::from_iter(topics.iter().flat_map(|topic| topic.split_whitespace()).map(str::to_owned));
        let known_topics = BTreeSet::from_iter(record.events.iter().flat_map(topics_of));
        if let Some(unknown) = first_unknown(&topics, &known_topics) {
            return Err(format!("this run has no note about `{unknown}`; {}", choices("topics", known_topics)));
        }
        let mut filter = Self { nodes, calls: None, has_methods: !methods.is_empty(), topics, time };
        if filter.nodes.is_empty() && !filter.selects_events() {
            return Ok(filter);
        }

        let mut known_methods = BTreeSet::new();
        let mut calls = BTreeMap::new();
        for message in record.events.iter().filter_map(|event| TypedEvent::decode(event).message()) {
            known_methods.insert(message.method);
            let has_method = !filter.selects_events() || is_among(message.method, methods);
            let ends = [message.from, message.to].map(|end| Some(end.0.into()));
            calls.insert(message.call, has_method && filter.admits_nodes(ends));
        }
        if let Some(unknown) = first_unknown(methods, &known_methods) {
            return Err(format!("this run makes no call of `{unknown}`; {}", choices("methods", known_methods)));
        }
        filter.calls = Some(calls);
        Ok(filter)
    }

    pub(crate) fn admits(&self, event: &TypedEvent<'_>) -> bool {
        if self.time.as_ref().is_some_and(|time| !time.contains(&event.at)) {
            return false;
        }
        let Some(calls) = &self.calls else { return true };
        match event.call().and_then(|call| calls.get(&call)) {
            Some(is_admitted) => *is_admitted,
            None => {
                let has_topic = topics_of(event.raw).any(|topic| is_among(topic, &self.topics));
                (has_topic || !self.selects_events()) && self.admits_nodes(rewriting::nodes(event.raw))
            }
        }
    }

    /// Returns true if the filter admits only some messages or notes, and no other events.
    pub(crate) fn selects_events(&self) -> bool {
        self.has_methods || !self.topics.is_empty()
    }

    /// Returns true if a thread switch is within the period, and one of its two threads is on a named node.
    pub(crate) fn admits_switch(&self, at: Duration, nodes: [Option<NodeId>; 2]) -> bool {
        let is_named = nodes.into_iter().flatten().any(|node| self.nodes.contains(&node.0.into()));
        (is_named || self.nodes.is_empty()) && self.time.as_ref().is_none_or(|time| time.contains(&at))
    }

    fn admits_nodes(&self, involved: [Option<u64>; 2]) -> bool {
        let mut are_named = involved.into_iter().flatten().map(|node| self.nodes.contains(&node));
        match self.nodes.len() {
            0 => true,
            1 => are_named.any(|is_named| is_named),
            _ => involved[0].is_some() && are_named.all(|is_named| is_named),
        }
    }
}

fn is_among(name: &str, names: &[String]) -> bool {
    names.iter().any(|other| other.eq_ignore_ascii_case(name))
}

fn first_unknown<'a>(names: &'a [String], known: &BTreeSet<&str>) -> Option<&'a String> {
    names.iter().find(|name| !known.iter().any(|known| known.eq_ignore_ascii_case(name)))
}

/// Returns the number of the node with a name such as `S0`, `C1` or `g1/S0`. The `S` is optional.
///
/// # Errors
///
/// If the run has no such node. The message lists the valid names.
pub fn find_node(record: &Record, name: &str) -> Result<u64, String> {
    let with_letter = name.rsplit_once('/').map_or(format!("S{name}"), |(group, server)| format!("{group}/S{server}"));
    let is_meant = |node: &String| node.eq_ignore_ascii_case(name) || node.eq_ignore_ascii_case(&with_letter);
    let unknown =
        || format!("this run has no node `{name}`; {}", choices("nodes", record.nodes.iter().map(|it| &**it)));
    record.nodes.iter().position(is_meant).map(|node| node as u64).ok_or_else(unknown)
}

fn choices<'a>(plural: &str, names: impl IntoIterator<Item = &'a str>) -> String {
    const NAMES_MAX: usize = 20;
    match &Vec::from_iter(names)[..] {
        [] => format!("it has no {plural}"),
        names if names.len() > NAMES_MAX => format!("its {plural} are {}, ..", names[..NAMES_MAX].join(", ")),
        names => format!("its {plural} are {}", names.join(", ")),
    }
}
