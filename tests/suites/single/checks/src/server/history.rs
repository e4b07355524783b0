//! Searches the clerks' call history, and converts it to the format that the linearizability checker for versioned puts
//! expects.

use labsim::time::Duration;
use linear::versioned::{self, Answer, Call};
use testbed::{Code, Finding, WrongFact};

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

/// Returns a finding unless `calls` are linearizable. `was_repeated(index)` says whether the clerk retried that call.
pub(super) fn violation(calls: &[Operation], was_repeated: impl Fn(usize) -> bool) -> Option<Finding> {
    let history = Vec::from_iter(calls.iter().map(for_checker));
    let breach = versioned::check(&history)?;
    let concealed = breach.refused_writers.iter().copied().find(|put| was_repeated(*put));
    let evidence = breach.cited(concealed).into_iter().map(|call| calls[call].moment());
    let finding = match concealed {
        Some(put) => Finding::quoting(Code::RefusedPutTookEffect, breach.about_refused(&history, put))
            .guess_if(
                !versioned::is_missed(&history, put),
                "an earlier attempt took effect, and the clerk returns the rejection of its retry instead of `Maybe`",
            )
            .wrong(WrongFact::Result(calls[put].moment())),
        None => {
            Finding::quoting(Code::NotLinearizable, breach.message).wrong(WrongFact::Reply(calls[breach.bad].moment()))
        }
    };
    Some(finding.evidence(evidence))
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

#[cfg(test)]
mod tests {
    use testbed::History;

    use super::*;

    /// Checks a history with a rejected, retried put, followed by a get if `is_read`. Returns the finding and the
    /// timestamps of the calls.
    fn judge(is_read: bool) -> (Finding, Vec<Duration>) {
        let outcome = labsim::simulate(labsim::Config::seed(1), move || {
            let put = (Call::Put { key: "k".to_owned(), value: "one".to_owned(), version: 0 }, Answer::WrongVersion);
            let get = (Call::Get { key: "k".to_owned() }, Answer::Found("one".to_owned(), 1));
            let mut calls = History::default();
            for (call, answer) in [put].into_iter().chain(is_read.then_some(get)) {
                let index = calls.begin(0, call);
                labsim::thread::sleep(Duration::from_millis(1));
                calls.end(index, answer);
            }
            (violation(&calls, |_| true).unwrap(), Vec::from_iter(calls.iter().map(Operation::moment)))
        });
        outcome.result.unwrap()
    }

    #[test]
    fn a_rejected_put_that_took_effect_is_cited_with_the_get_that_proves_it() {
        let (finding, moments) = judge(true);
        assert!(moments.iter().all(|moment| finding.moments.contains(moment)), "{moments:?}: {:?}", finding.moments);
        assert!(finding.sentence().ends_with(r#"it took effect: C0's get("k") returned "one" at version 1"#));
    }

    #[test]
    fn a_rejected_put_is_not_said_to_have_taken_effect_without_a_get() {
        let (finding, _) = judge(false);
        assert!(!finding.sentence().contains("took effect"), "{}", finding.sentence());
    }
}
