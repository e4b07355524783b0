//! Injects faults that are triggered by messages, and batches requests so that an acceptor's handlers run concurrently.

use std::collections::BTreeMap;
use std::sync::Arc;

use labrpc::{CallPhase, Diversion, ObservedMessage};
use labsim::channel::Sender;
use labsim::node::NodeId;
use labsim::time::Duration;
use parking_lot::Mutex;
use paxos_interface::ACCEPT;
use testbed::Testbed;

use crate::watcher::acceptor_of;

#[derive(Default)]
pub(crate) struct Traps {
    /// The clerks whose next proposal will reach only one acceptor.
    pub(crate) stranded: BTreeMap<NodeId, Stranding>,
    /// A channel that receives the index of the next acceptor to send a reply.
    pub(crate) next_reply: Option<Sender<usize>>,
}

/// A fault that delivers a clerk's proposal to only one acceptor and then drops the clerk's `Prepare` requests, so that
/// it cannot start another round.
pub(crate) struct Stranding {
    pub(crate) reached: usize,
    pub(crate) has_begun: bool,
}

impl Traps {
    pub(crate) fn install(testbed: &Testbed) -> Arc<Mutex<Self>> {
        let shared = Arc::<Mutex<Self>>::default();
        let traps = Arc::clone(&shared);
        let weak = testbed.weak();
        testbed.gather_requests(Duration::from_millis(2));
        testbed.network().observe(move |message| match message.phase {
            CallPhase::RequestLeaves => {
                if let Some(testbed) = weak.get().filter(|_| traps.lock().loses(message)) {
                    testbed.network().divert(message.call, message.phase, Diversion::Lose);
                }
            }
            CallPhase::ReplyLeaves => {
                let Some(listener) = traps.lock().next_reply.take() else { return };
                let _ = listener.send(acceptor_of(message)); // The test may have stopped waiting.
            }
            CallPhase::RequestArrives | CallPhase::ReplyArrives => {}
        });
        shared
    }

    fn loses(&mut self, request: &ObservedMessage<'_>) -> bool {
        let Some(stranding) = self.stranded.get_mut(&request.caller.id()) else { return false };
        if request.method != ACCEPT {
            return stranding.has_begun;
        }
        stranding.has_begun = true;
        acceptor_of(request) != stranding.reached
    }
}
