//! Has the faults that wait for a message, and lets the handlers of an acceptor overlap.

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

/// Handlers begin at multiples of this interval. A handler takes microseconds, so two handlers would otherwise hardly
/// ever run at once, and a race between them would go unnoticed.
const HANDLER_INTERVAL_US: u64 = 2000;

#[derive(Default)]
pub(crate) struct Traps {
    /// The clerks whose next proposal gets stranded.
    pub(crate) stranded: BTreeMap<NodeId, Stranding>,
    /// A channel that gets the number of the next acceptor that replies.
    pub(crate) next_reply: Option<Sender<usize>>,
}

/// Lets a proposal reach only one acceptor, and from then on keeps its clerk from beginning another round.
pub(crate) struct Stranding {
    pub(crate) reached: usize,
    pub(crate) has_begun: bool,
}

impl Traps {
    pub(crate) fn install(testbed: &Testbed) -> Arc<Mutex<Self>> {
        let shared = Arc::<Mutex<Self>>::default();
        let traps = Arc::clone(&shared);
        let weak = testbed.weak();
        testbed.network().observe(move |message| match message.moment {
            CallPhase::RequestLeaves => {
                if let Some(testbed) = weak.get().filter(|_| traps.lock().loses(message)) {
                    testbed.network().divert(message.call, message.moment, Diversion::Lose);
                }
            }
            CallPhase::RequestArrives => {
                let now = labsim::elapsed();
                let next = Duration::from_micros((now.as_micros() as u64 + 1).next_multiple_of(HANDLER_INTERVAL_US));
                labsim::record::quietly(|| labsim::thread::sleep(next - now));
            }
            CallPhase::ReplyLeaves => {
                let Some(listener) = traps.lock().next_reply.take() else { return };
                let _ = listener.send(acceptor_of(message)); // The test may have stopped waiting.
            }
            CallPhase::ReplyArrives => {}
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
