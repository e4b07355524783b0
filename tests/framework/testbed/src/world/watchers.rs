//! Lets a test watch every message and every value that a server publishes, and records the values as events.

use std::collections::BTreeMap;
use std::sync::Arc;

use labrpc::{CallPhase, ObservedMessage};
use labsim::node::{Node, NodeId};
use parking_lot::Mutex;
use serde::Serialize;
use serde_json::{Map, Value};

use super::{Testbed, Watching};
use crate::check::{Code, Finding};
use crate::{events, finding_log};

/// The last recorded value of each field that each server has published since its last start.
#[derive(Default)]
pub(super) struct RecordedValues(BTreeMap<NodeId, Map<String, Value>>);

impl Testbed {
    /// Registers a test's own check, `watcher`, for each value of type `V` that a server publishes from now on. It runs
    /// when the publishing critical section ends. An error ends the run as a violation of the property named
    /// `property`. Called on a named group, it checks only that group's values.
    ///
    /// `watcher` receives the server's group name, its number, and the value. It must not block or own a testbed.
    /// Reports and the run page show the fields of `V` as the server's state.
    pub fn watch<V: Serialize + 'static>(
        &self,
        property: &'static str,
        mut watcher: impl FnMut(&str, usize, &V) -> Result<(), String> + Send + 'static,
    ) {
        self.subscribe(
            move |group, server, value| {
                let message = watcher(group, server, value).err()?;
                let message = format!("S{server} violates `{property}`: {message}");
                Some(Finding::quoting(Code::TestFindsViolation, message).figure(property))
            },
            finding_log::end_run,
        );
    }

    /// Like [`watch`](Self::watch), but the watcher may return a finding with any code. A warning is stored, and any
    /// other finding ends the run. The finding's server, thread and source location are filled in automatically.
    pub fn watch_values<V: Serialize + 'static>(
        &self,
        watcher: impl FnMut(&str, usize, &V) -> Option<Finding> + Send + 'static,
    ) {
        self.subscribe(watcher, finding_log::report);
    }

    /// Registers a watcher that sees every later request and reply, both when it is sent and when it arrives. A
    /// returned warning is stored, and any other finding ends the run. By default, the finding blames the node that is
    /// sending or receiving the message. `watcher` must not block or own a testbed.
    pub fn watch_messages(&self, watcher: impl FnMut(&ObservedMessage<'_>) -> Option<Finding> + Send + 'static) {
        if self.watching() == Watching::Nothing {
            return;
        }
        let watcher = Mutex::new(watcher);
        self.network().observe(move |message| {
            let Some(mut finding) = watcher.lock()(message) else { return };
            if finding.node.is_none() {
                let is_at_caller = matches!(message.phase, CallPhase::RequestLeaves | CallPhase::ReplyArrives);
                finding = finding.on_node(Some(if is_at_caller { message.caller.id() } else { message.server.id() }));
            }
            // Blame the current thread only if it is the sender, because the receiver did not choose the contents.
            let leaves = matches!(message.phase, CallPhase::RequestLeaves | CallPhase::ReplyLeaves);
            finding_log::report(if leaves { finding.located() } else { finding });
        });
    }

    fn subscribe<V: Serialize + 'static>(
        &self,
        mut watcher: impl FnMut(&str, usize, &V) -> Option<Finding> + Send + 'static,
        report: fn(Finding),
    ) {
        if self.watching() == Watching::Nothing {
            return;
        }
        let topology = Arc::clone(&self.state.topology);
        let recorded = Arc::clone(&self.state.recorded_values);
        let scope = self.scope.clone();
        labsim::watch::subscribe_with_owner(move |_, owner, value: &V| {
            let Some(node) = owner else { return };
            let located = topology.lock().locate(node).map(|(group, server)| (group.name.clone(), server));
            let Some((group, server)) = located.filter(|(group, _)| scope.is_none() || *group == scope) else { return };
            if labsim::record::is_on() {
                recorded.lock().record(node, value);
            }
            if let Some(mut finding) = watcher(group.as_deref().unwrap_or_default(), server as usize, value) {
                finding.group = group;
                finding.node = Some(server);
                report(finding.located());
            }
        });
    }
}

/// Ends the run unless a request is sent by a thread of the calling node. Any other thread would survive that node's
/// crash, and send messages for a server that has lost its state.
#[inline]
pub fn check_calling_thread(observed: &ObservedMessage<'_>) {
    let is_checked = observed.phase == CallPhase::RequestLeaves && labsim::is_simulated();
    if is_checked && Node::current() != Some(observed.caller) {
        report_foreign_thread(observed.caller);
    }
}

#[cold]
fn report_foreign_thread(node: Node) {
    let caller = node.name();
    let owner = Node::current().map_or("the test".into(), Node::name);
    let finding =
        Finding::new(Code::CallFromOtherNode).subject(format!("{caller} was made by a thread that belongs to {owner}"));
    let finding = finding.detail(format!(
        ", so the thread would survive a crash of {caller}. Spawn it in a constructor or method of {caller}, and \
         do not share threads between nodes"
    ));
    finding_log::end_run(finding.on_node(Some(node.id())).located());
}

impl RecordedValues {
    pub(super) fn forget(&mut self, node: NodeId) {
        self.0.remove(&node);
    }

    /// Records the changed fields of `value`. A value that is not a struct or map is recorded under the name `value`.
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
