//! Searches the clerks' call history, and converts it to the format that the linearizability checker for versioned puts
//! expects.

use labsim::time::Duration;
use linear::versioned::{self, Answer, Call};

/// One call made by a clerk.
pub(super) type Operation = testbed::Operation<Call, Answer>;

/// Converts a call to the form used by the checker and in failure messages.
pub(super) fn for_checker(operation: &Operation) -> versioned::Operation {
    versioned::Operation {
        client: operation.client,
        call: operation.call.clone(),
        called_at: operation.tick,
        returned: operation.returned.as_ref().map(|end| (end.reply.clone(), end.tick)),
    }
}

/// True for a put that has taken effect, or may have.
pub(super) fn may_write(operation: &Operation) -> bool {
    for_checker(operation).may_write()
}

/// Returns the times of the last `count` completed puts that use the same key as `call` and satisfy `is_wanted`.
pub(super) fn last_puts(
    history: &[Operation],
    call: &Operation,
    count: usize,
    is_wanted: fn(&Operation) -> bool,
) -> Vec<Duration> {
    let is_put = |put: &Operation| matches!(&put.call, Call::Put { key, .. } if key == call.call.key());
    let puts = history.iter().filter(|put| is_put(put) && put.returned.is_some() && is_wanted(put));
    let mut moments = Vec::from_iter(puts.map(Operation::moment));
    moments.sort_unstable();
    moments.split_off(moments.len().saturating_sub(count))
}
