//! The state machine that the tests replicate: a counter whose state is stored in the ledger.

use std::panic::Location;
use std::sync::Arc;

use labsim::node::Node;
use parking_lot::Mutex;
use rsm_interface::Machine;
use serde::{Deserialize, Serialize};
use testbed::Finding;

use super::ledger::{Label, Ledger, Output};

/// The padding in each command. It makes 100 commands exceed the maximum log size when snapshots are enabled.
pub(super) const COMMAND_BYTES: usize = 100;

/// A command that adds one to the counter.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Increment {
    label: Label,
    padding: String,
}

impl Increment {
    pub(super) fn new(label: Label) -> Self {
        Self { label, padding: ".".repeat(COMMAND_BYTES) }
    }
}

/// One server's copy of the state machine.
pub(super) struct Counter {
    server: usize,
    ledger: Arc<Mutex<Ledger>>,
}

impl Counter {
    pub(super) fn new(server: usize, ledger: &Arc<Mutex<Ledger>>) -> Self {
        ledger.lock().start_machine(server);
        Self { server, ledger: Arc::clone(ledger) }
    }
}

impl Machine for Counter {
    type Command = Increment;
    type Output = Output;

    #[track_caller]
    fn apply(&mut self, command: Increment) -> Output {
        let applied = self.ledger.lock().apply(self.server, command.label, Location::caller());
        applied.unwrap_or_else(|finding| end_run(*finding))
    }

    #[track_caller]
    fn snapshot(&self) -> Vec<u8> {
        self.ledger.lock().snapshot(self.server, Location::caller())
    }

    #[track_caller]
    fn restore(&mut self, snapshot: &[u8]) {
        let restored = self.ledger.lock().restore(self.server, snapshot, Location::caller());
        restored.unwrap_or_else(|finding| end_run(*finding));
    }
}

/// Fails the run, attributing the finding to the server on which the current thread is running.
pub(super) fn end_run(finding: Finding) -> ! {
    testbed::finding_log::end_run(finding.on_node(Node::current().map(Node::id)));
    unreachable!("the run is over")
}
