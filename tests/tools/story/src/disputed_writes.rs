//! Explains an incorrect read by showing the write that produced its value. Either that write was rejected, or its
//! value is missing from another read's result.

use super::client_calls::{Served, says};
use super::{FailedRun, Step, Story, step};
use crate::events::RaftEvent::Invoke;

/// Shows the write, and the gets that have and that lack its value.
/// The finding cites the get with the value, then the other get if there is one, and then the write.
pub(super) fn with_its_readers(failed: &FailedRun<'_>) -> Option<Story> {
    let call = |moment| {
        let invoke = failed.before.iter().find(|event| event.at == moment && matches!(event.what, Invoke { .. }))?;
        Served::find(failed, invoke)
    };
    let (with, without, write) = match failed.finding.moments[..] {
        [with, without, write] => (call(with)?, Some(call(without)?), call(write)?),
        [with, write] => (call(with)?, None, call(write).filter(Served::has_failed)?),
        _ => return None,
    };
    let entries = Vec::from_iter(write.kept().map(|(_, entry)| entry.index));
    let in_log = match entries[..] {
        [] => "no log entry for it is known".to_owned(),
        [entry] => format!("it becomes entry {entry}"),
        [first, .., last] => format!("its attempts become entries {first} to {last}"),
    };
    let mut steps = vec![step(write.invoke, format!("client {} calls {}; {in_log}", write.client, write.what))];
    if let Some((server, reply)) = write.accepted_reply() {
        let end = if write.has_failed() { ", and the clerk returns an error" } else { "" };
        steps.push(step(reply, format!("{server} answers {} to that call{end}", says(reply))));
    }
    steps.push(answer(&with, "with")?);
    steps.extend(without.as_ref().and_then(|without| answer(without, "without")));

    steps.sort_by_key(Step::event_number);
    let headline = match write.has_failed() {
        true => "A Get returns the value of a call that ended in an error",
        false => "One reply reflects a write that another reply is missing",
    };
    Some(Story { headline: headline.to_owned(), steps, ..Story::default() })
}

fn answer(get: &Served<'_>, has: &str) -> Option<Step> {
    let (server, reply) = get.accepted_reply()?;
    Some(step(reply, format!("{server} answers client {}'s {} {has} that call's value", get.client, get.what)))
}
