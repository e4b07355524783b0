//! Connects the puppeteer to the network: enforces the gate's verdicts, and directs the clients' requests.

use std::collections::BTreeMap;
use std::sync::Arc;

use labrpc::{CallPhase, Diversion, ObservedMessage};
use labsim::node::Node;
use parking_lot::Mutex;

use super::gate::{Gate, Verdict};
use crate::harness::RaftGroup;
use crate::student::student;

/// A request from [`RaftGroup::act_out`] to start one call.
#[non_exhaustive]
pub struct Cue<'a> {
    pub(super) server: usize,
    /// True for an additional call, which only fills the log until there is a snapshot.
    pub(crate) is_filler: bool,
    pub(super) group: &'a RaftGroup,
    pub(super) controls: &'a Mutex<Controls>,
}

impl Cue<'_> {
    /// Returns the server that should get the call.
    pub fn server(&self) -> usize {
        self.server
    }

    /// Delivers the next request from `client` to this cue's server, whichever server its clerk chooses. The client's
    /// later requests are lost until its next cue or the end of the history, so that retries add no entries.
    pub fn direct(&self, client: Node) {
        self.group.network().redirect(client, Some(self.group.node(self.server)));
        self.controls.lock().may_send.insert(client, true);
    }
}

/// The state that the puppeteer shares with its network observer.
pub(super) struct Controls {
    pub(super) gate: Gate,
    /// For each client passed to `Cue::direct`, whether its next request may be delivered.
    may_send: BTreeMap<Node, bool>,
    is_over: bool,
}

impl Controls {
    pub(super) fn install(group: &RaftGroup, gate: Gate) -> Arc<Mutex<Self>> {
        let controls = Arc::new(Mutex::new(Self { gate, may_send: BTreeMap::new(), is_over: false }));
        let observed = Arc::clone(&controls);
        let weak_group = group.downgrade();
        group.disturb();
        group.network().observe(move |message| {
            if message.is_leaving()
                && !observed.lock().is_over
                && let Some(group) = weak_group.get()
            {
                intercept(&group, &observed, message);
            }
        });
        controls
    }

    /// Stops filtering, cancels client redirections, and releases all held messages.
    pub(super) fn remove(controls: &Mutex<Self>, group: &RaftGroup) {
        controls.lock().is_over = true;
        for client in controls.lock().may_send.keys() {
            group.network().redirect(*client, None);
        }
        group.release_all();
    }
}

/// Applies the gate's verdict to a message that is leaving, or enforces a directed client's limit of one request.
fn intercept(group: &RaftGroup, controls: &Mutex<Controls>, message: &ObservedMessage<'_>) {
    let number = |node: Node| group.layout().server(node.id()).map(|server| server as usize);
    let Some(server) = number(message.server).filter(|_| message.caller != message.server) else { return };
    let is_request = message.phase == CallPhase::RequestLeaves;
    let lose = || group.network().divert(message.call, message.phase, Diversion::Lose);

    let Some(caller) = number(message.caller) else {
        match controls.lock().may_send.get_mut(&message.caller).filter(|_| is_request).map(std::mem::take) {
            Some(true) => group.network().redirect(message.caller, None),
            Some(false) => lose(),
            None => {}
        }
        return;
    };
    // A pre-vote may reuse the type of a RequestVote, although its sender is not in the term that it names.
    let is_in_paper = matches!(message.method, "RequestVote" | "AppendEntries" | "InstallSnapshot");
    let contents = student().read(message.value).filter(|_| is_in_paper);
    let verdict = if is_request {
        controls.lock().gate.judge_request(message.call, caller, server, contents.as_ref())
    } else {
        controls.lock().gate.judge_reply(message.call, server, contents.as_ref())
    };
    match verdict {
        Verdict::Pass => {}
        Verdict::Lose => lose(),
        Verdict::Hold => {
            group.change_link(caller, server, |link| link.held = true);
            // On OS threads, the history may have ended since the verdict.
            if controls.lock().is_over {
                group.change_link(caller, server, |link| link.held = false);
            }
        }
    }
}
