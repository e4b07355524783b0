//! Finds a call of `start` or `snapshot` after which the server's view does not change as it should. Such a call leaves
//! no wrong value to trace, and no thread that waits.

use std::collections::BTreeMap;

use grading::check::Code;
use raft_interface::ServerId;

use super::last_act::section_serving;
use crate::Mark;
use crate::events::Event;
use crate::events::What::{Append, Call, Compact, Crash, LogMismatch, Return};
use crate::facts::Run;
use crate::time::SILENCE_MIN;

/// The numbers of each server's last append and last crash before the finding.
struct LatestChanges {
    appends: BTreeMap<ServerId, u64>,
    crashes: BTreeMap<ServerId, u64>,
}

impl LatestChanges {
    fn of<'a>(run: &Run<'a>) -> Self {
        let last = |is_it: fn(&Event<'a>) -> bool| {
            run.before.iter().filter(is_it).filter_map(|event| Some((event.node?, event.number))).collect()
        };
        Self { appends: last(is!(Append { .. })), crashes: last(is!(Crash)) }
    }
}

/// Marks the code that has served the first such call, if its missing effect is what the finding is about.
pub(crate) fn mark<'a>(run: &'a Run<'a>) -> Option<Mark> {
    let has_usable_views = || run.has_views() && !run.before.iter().any(is!(LogMismatch { .. }));
    let is_known = run.group.is_raft && run.trace.is_complete() && has_usable_views();
    let ignored = match run.finding.code {
        Code::NoProgress if is_known => ignored_start,
        Code::LimitExceeded | Code::SoftLimitExceeded if is_known && run.finding.sent_since.is_none() => {
            ignored_snapshot
        }
        _ => return None,
    };
    let latest = LatestChanges::of(run);
    // A later call may still be about to take effect.
    let mut events = run.before.iter().take_while(|event| event.at + SILENCE_MIN <= run.end.at);
    let (call, label) = events.find_map(|event| ignored(run, &latest, event))?;
    let section = section_serving(run, call)?;
    Some(Mark::at(run.own_line(section)?, label, section.number))
}

/// If `event` is the return of an ignored call of `start`, returns that call with its label.
fn ignored_start<'a>(run: &Run<'a>, latest: &LatestChanges, event: Event<'a>) -> Option<(Event<'a>, String)> {
    let Return { call, entry: Some(_) } = event.what else { return None };
    let call = run.trace.event(call)?;
    let Call { server, .. } = call.what else { return None };
    let is_ignored = latest.appends.get(&server).max(latest.crashes.get(&server)) < Some(&call.number);
    let label = format!("{} accepts a command in `start`, but its view shows no new entry", run.trace.name(server));
    is_ignored.then_some((call, label))
}

/// If `event` is an ignored call of `snapshot`, returns it with its label.
fn ignored_snapshot<'a>(run: &Run<'a>, latest: &LatestChanges, event: Event<'a>) -> Option<(Event<'a>, String)> {
    let Compact { index } = event.what else { return None };
    let server = event.node.filter(|server| run.server().is_none_or(|blamed| blamed == *server))?;
    let has_crashed = latest.crashes.get(&server) > Some(&event.number);
    let label =
        format!("{} serves `snapshot` for entry {index}, but its view keeps that entry", run.trace.name(server));
    (!has_crashed && run.now(server)?.log.base.index < index).then_some((event, label))
}
