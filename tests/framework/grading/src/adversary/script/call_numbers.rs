//! Records the sequence numbers that scenario files use to refer to messages, as in
//! `when S0 sends AppendEntries number 17`.

use std::collections::BTreeMap;

use labrpc::CallPhase;
use labsim::record;
use parking_lot::Mutex;

use crate::harness::Lab;

/// Adds the field `nth` to the `send` events of a recorded run. It numbers the calls that have the same caller, server
/// and method, starting from 1. The run page uses it to suggest a scenario file statement for the message.
///
/// Call this at the point where a script would start counting calls, so that both use the same numbers.
pub(crate) fn record_call_numbers(lab: &Lab) {
    if !record::is_on() {
        return;
    }
    let (counts, unanswered) = (Mutex::new(BTreeMap::new()), Mutex::new(BTreeMap::new()));
    lab.network().observe(move |message| {
        let nth = match message.phase {
            CallPhase::RequestLeaves => {
                let ends = (message.caller.id(), message.server.id(), message.method);
                let nth = *counts.lock().entry(ends).and_modify(|count| *count += 1).or_insert(1_u64);
                unanswered.lock().insert(message.call, nth);
                Some(nth)
            }
            // A duplicated request has two replies. Number only the first, which is the one that a step matches.
            CallPhase::ReplyLeaves => unanswered.lock().remove(&message.call),
            CallPhase::RequestArrives | CallPhase::ReplyArrives => None,
        };
        nth.into_iter().for_each(|nth| record::amend(message.event, || vec![("nth", nth.into())]));
    });
}
