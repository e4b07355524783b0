//! Filters a log by node, RPC method and time.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use labsim::record::Record;

use super::TypedEvent;
use super::decode::rewriting;

/// Selects the events that a log shows. The default selects all of them.
#[derive(Default)]
pub struct LogFilter {
    nodes: BTreeSet<u64>,
    /// Whether the filter admits each call, by its number. This is `None` if it admits all calls.
    calls: Option<BTreeMap<u64, bool>>,
    has_methods: bool,
    time: Option<Range<Duration>>,
}

impl LogFilter {
    /// Creates a filter for the events of `record`. An empty list imposes no condition.
    ///
    /// One name in `nodes` selects everything that involves that node. Several names select the events on those nodes
    /// and the messages among them. `methods` select the messages of those methods, and no other events.
    ///
    /// # Errors
    ///
    /// If the run has no such node or method. The message lists the valid names.
    pub fn new(
        record: &Record,
        nodes: &[String],
        methods: &[String],
        time: Option<Range<Duration>>,
    ) -> Result<Self, String> {
        let nodes = nodes.iter().map(|name| find_node(record, name)).collect::<Result<_, _>>()?;
        let mut filter = Self { nodes, calls: None, has_methods: !methods.is_empty(), time };
        if filter.nodes.is_empty() && methods.is_empty() {
            return Ok(filter);
        }

        let mut known_methods = BTreeSet::new();
        let mut calls = BTreeMap::new();
        for message in record.events.iter().filter_map(|event| TypedEvent::decode(event).message()) {
            known_methods.insert(message.method);
            let has_method = methods.is_empty() || methods.iter().any(|name| name.eq_ignore_ascii_case(message.method));
            let ends = [message.from, message.to].map(|end| Some(end.0.into()));
            calls.insert(message.call, has_method && filter.admits_nodes(ends));
        }
        let is_known = |name: &String| known_methods.iter().any(|method| method.eq_ignore_ascii_case(name));
        if let Some(unknown) = methods.iter().find(|name| !is_known(name)) {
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
            None => !self.has_methods && self.admits_nodes(rewriting::nodes(event.raw)),
        }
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
