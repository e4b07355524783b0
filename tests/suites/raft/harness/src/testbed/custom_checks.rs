//! Lets a test check its own properties on each value that a server publishes, and records those values as events.

use std::collections::BTreeMap;
use std::sync::Arc;

use labsim::node::NodeId;
use serde::Serialize;
use serde_json::{Map, Value};

use super::{Testbed, Watching};
use crate::check::{Code, Finding};
use crate::{events, watch};

/// The last recorded value of each field that each server has published since its last start.
#[derive(Default)]
pub(super) struct RecordedValues(BTreeMap<NodeId, Map<String, Value>>);

impl Testbed {
    /// Registers a test's own check, `watcher`, for each value of type `V` that a server publishes from now on. It runs
    /// when the publishing critical section ends. An error ends the run as a violation of the property named
    /// `property`. Called on a named group, it checks only that group's values.
    ///
    /// `watcher` gets the name of the server's group, the number of the server, and the value. It must not wait, and must
    /// own no testbed. The fields of `V` are the server's state in reports and on the page.
    pub fn watch<V: Serialize + 'static>(
        &self,
        property: &'static str,
        mut watcher: impl FnMut(&str, usize, &V) -> Result<(), String> + Send + 'static,
    ) {
        if self.watching() == Watching::Nothing {
            return;
        }
        let (topology, recorded) = (Arc::clone(&self.state.topology), Arc::clone(&self.state.recorded_values));
        let scope = self.scope.clone();
        labsim::watch::subscribe_with_owner(move |_, owner, value: &V| {
            let Some(node) = owner else { return };
            let located = topology.lock().locate(node).map(|(group, server)| (group.name.clone(), server));
            let Some((group, server)) = located.filter(|(group, _)| scope.is_none() || *group == scope) else { return };
            if labsim::record::is_on() {
                recorded.lock().record(node, value);
            }
            if let Err(message) = watcher(group.as_deref().unwrap_or_default(), server.0 as usize, value) {
                let finding =
                    Finding::quoting(Code::TestFindsViolation, format!("{server} violates `{property}`: {message}"));
                watch::end_run(watch::located(Finding { group, node: Some(server.0), ..finding.figure(property) }));
            }
        });
    }
}

impl RecordedValues {
    /// Forgets the state of a server that crashes.
    pub(super) fn forget(&mut self, node: NodeId) {
        self.0.remove(&node);
    }

    /// Records the fields of `value` that have changed. A value without fields is recorded under the name `value`.
    fn record(&mut self, node: NodeId, value: &impl Serialize) {
        let fields = match serde_json::to_value(value).unwrap_or_else(|error| error.to_string().into()) {
            Value::Object(fields) => fields,
            other => Map::from_iter([("value".to_owned(), other)]),
        };
        let (known, mut changes) = (self.0.entry(node).or_default(), Vec::new());
        for (name, now) in fields {
            match known.get(&name) {
                Some(before) if *before == now => continue,
                Some(before) => changes.push(format!("{name} from {before} to {now}")),
                None => changes.push(format!("{name} to {now}")),
            }
            known.insert(name, now);
        }
        if !changes.is_empty() {
            events::published(node, known, changes.join(", "));
        }
    }
}
