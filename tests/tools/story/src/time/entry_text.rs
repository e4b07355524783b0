//! Describes the life of a log entry step by step, for `lab why --entry`.

use std::time::Duration;

use grading::topology::GroupLayout;
use labsim::node::NodeId;
use labsim::record::Record;
use raft_interface::Index;

use super::critical_path::{Cause, Timeline};
use super::life::{Life, LifeStep, Milestone, Scope};
use super::progress::Progress;
use super::tally::Tally;
use crate::events::descriptions::{joined, millis, seconds, source_line};
use crate::events::{Body, Event, Message, Trace, What, find_server, topology};
use crate::facts::Model;

/// The shortest stage for which the largest wait is shown.
const EXPLAINED_MIN: Duration = Duration::from_millis(1);

/// Describes each entry that has had this log `index`, on several lines. `servers` is the number of servers in the test's
/// setup. If `server` is given, only its group is described.
///
/// # Errors
///
/// If the record has no such entry or no such server.
pub fn explain_entry(record: &Record, servers: usize, server: Option<&str>, index: Index) -> Result<String, String> {
    let groups = chosen_groups(record, servers, server)?;
    let trace = &Trace::new(record);
    let timeline = &Timeline::new(trace);
    let model = &Model::new(trace, topology(record, servers));
    let mut texts = Vec::new();
    let mut highest = 0;
    for group in &groups {
        let progress = &Progress::new(model, group);
        let lives = progress.lives(index, Scope::First);
        texts.extend(lives.iter().map(|life| Narrator { timeline, progress, life }.describe()));
        highest = progress.entries.iter().map(|(entry, _)| entry.index).fold(highest, Index::max);
    }

    let gap = format!("the record is complete only from {}s on", seconds(timeline.complete_since));
    let gap = if timeline.complete_since == Duration::MAX { "the record is incomplete" } else { &gap };
    match (texts.is_empty(), trace.is_complete()) {
        (false, true) => Ok(texts.join("\n")),
        (false, false) => Ok(format!("{}Some steps and waits may be missing, because {gap}.\n", texts.join("\n"))),
        (true, _) if highest == 0 => Err("the record shows no log entries".to_owned()),
        (true, true) => Err(format!("the record shows no entry {index}; its entries are 1 to {highest}")),
        (true, false) => Err(format!("the record shows no entry {index}; its last entry is {highest}, and {gap}")),
    }
}

fn chosen_groups(record: &Record, servers: usize, server: Option<&str>) -> Result<Vec<GroupLayout>, String> {
    let mut groups = topology(record, servers).groups;
    if let Some(server) = server {
        let is_group = groups.iter().any(|group| group.name.as_deref() == Some(server));
        let node = find_server(record, servers, &if is_group { format!("{server}/S0") } else { server.to_owned() })?;
        groups.retain(|group| group.server(NodeId(node as u32)).is_some());
    }
    groups.retain(|group| group.is_raft);
    match server {
        _ if !groups.is_empty() => Ok(groups),
        Some(server) => Err(format!("{server} does not run Raft, so it has no log entries; try `replay --log short`")),
        None => Err("this test does not run Raft, so it has no log entries; try `why --call`".to_owned()),
    }
}

struct Narrator<'n, 'a> {
    timeline: &'n Timeline<'a>,
    progress: &'n Progress<'a>,
    life: &'n Life<'a>,
}

impl<'a> Narrator<'_, 'a> {
    fn describe(&self) -> String {
        let Life { entry, steps } = self.life;
        let group = self.progress.group.name.as_ref().map(|name| format!(" in group {name}")).unwrap_or_default();
        let mut text = format!("entry {} of term {}{group}\n", entry.index, entry.term);
        for &step in steps {
            text += &format!("{:>8}  {}{}", seconds(step.event.at), self.sentence(step), self.source(step));
            if let Some(before) = self.life.before(step) {
                text +=
                    &format!(", {} after it is {}", millis(step.event.at - before.event.at), before.milestone.words());
                text.extend(self.explanation([before, step]).map(|line| format!("\n{:12}{line}", "")));
            }
            text.push('\n');
        }
        text + &self.omission() + &self.conclusion() + "\n"
    }

    /// Names the servers that never apply the entry, if others do.
    fn omission(&self) -> String {
        let lacking = self.progress.servers().filter(|server| self.life.step(Milestone::Applied, *server).is_none());
        let names = Vec::from_iter(lacking.map(|server| self.timeline.trace.name(server)));
        if names.is_empty() || self.life.end().is_none() {
            return String::new();
        }
        let verb = if names.len() == 1 { "applies" } else { "apply" };
        format!("The record does not show that {} {verb} it.\n", joined(names))
    }

    fn sentence(&self, step: LifeStep<'a>) -> String {
        let trace = self.timeline.trace;
        let actor = trace.actor(step.event);
        let server = trace.name(step.server);
        let other = step.event.message().map(|it| trace.name(if it.to == step.server { it.from } else { it.to }));
        let other = other.unwrap_or_default();
        let mut events = step.event.call().into_iter().flat_map(|call| trace.of_call(call));
        let is_lost =
            events.clone().any(is!(What::Loss { is_request: true, .. })) && !events.any(is!(What::Deliver(_)));
        let fate = if is_lost { ", but the request is lost" } else { "" };
        match step.milestone {
            Milestone::Submitted if step.event.arrived().is_some() => format!("{server} receives {other}'s request"),
            Milestone::Requested | Milestone::Submitted => trace.sentence(step.event).unwrap_or_default(),
            Milestone::Appended => format!("{server} appends it"),
            Milestone::Sent => format!("{actor} sends it to {server}{fate}"),
            Milestone::InSnapshot => format!("{server} receives a snapshot from {other} that includes it"),
            Milestone::Stored => format!("{server} stores it"),
            Milestone::Acknowledged => format!("{actor} receives {server}'s acknowledgment"),
            Milestone::Committed => format!("{server} commits it"),
            Milestone::Announced => format!("{actor} announces the commit to {server}{fate}"),
            Milestone::Known => format!("{server} learns that it is committed"),
            Milestone::Applied => match step.event.what {
                What::Applied { .. } => format!("{server}'s applied index reaches it"),
                What::Installed { .. } => format!("{server}'s service receives it in a snapshot"),
                _ if step.event.is_snapshot_message() => format!("{server}'s service receives it in a snapshot"),
                _ => format!("{server} applies it"),
            },
            Milestone::Answered => format!("{server} answers {other}"),
            Milestone::Returned => format!("{actor}'s call returns"),
            Milestone::Lost => format!("{server} {}", self.loss(step)),
        }
    }

    /// Says how a server loses the entry in `step`. Without a view, only what it has afterwards is known.
    fn loss(&self, step: LifeStep<'a>) -> String {
        let changes = self.progress.model.logs.of(step.server).at(step.server, self.life.entry.index);
        let new = changes.iter().find(|change| change.settled == step.event.number).and_then(|change| change.term);
        match (&step.event.what, new) {
            (What::Append { .. }, Some(term)) => format!("replaces it with the entry of term {term}"),
            (_, Some(term)) => format!("now has the entry of term {term} in its place"),
            (What::Truncate(_), None) => "removes it from its log".to_owned(),
            (What::Boot(_), None) => "restarts without it".to_owned(),
            (_, None) => "now has a different entry at an earlier index, so it must have dropped this one".to_owned(),
        }
    }

    /// Explains a stage by its elections and rejections, and by its largest wait unless the leader changes.
    fn explanation(&self, stage: [LifeStep<'a>; 2]) -> impl Iterator<Item = String> {
        let Progress { model, group, .. } = self.progress;
        let [begin, end] = stage.map(|step| step.event.number);
        let mut wins = model.wins_in(group, end + 1);
        let win = wins.rfind(|win| win.number > begin && win.won_term() > Some(self.life.entry.term));
        let win = win.and_then(|win| {
            Some(format!("{} wins term {} at {}", model.trace.actor(win), win.won_term()?, seconds(win.at)))
        });
        let own = model.trace.on_node_until(Some(stage[1].server), end).rev().take_while(|it| it.number > begin);
        // Rejecting a deposed leader's request does not delay the entry.
        let is_mismatch = |reply: &Message<'_>| {
            reply.body == Body::AppendReply { success: false } && model.trace.term_asked(*reply) == reply.term
        };
        let rejections = own.filter_map(|event| event.sent()).filter(is_mismatch).count();
        let server = model.trace.name(stage[1].server);
        let plural = if rejections == 1 { "" } else { "s" };
        let rejections = (rejections > 0).then(|| format!("{server} rejects {rejections} request{plural}"));
        let wait = self.largest_wait(stage).filter(|_| win.is_none());
        let events = Some(joined(win.into_iter().chain(rejections))).filter(|events| !events.is_empty());
        events.map(|events| format!("meanwhile, {events}")).into_iter().chain(wait)
    }

    /// Returns the call and the source line of a step, in parentheses.
    fn source(&self, step: LifeStep<'a>) -> String {
        let index = self.life.entry.index;
        let is_its_request = |arrival: &Event<'_>| {
            arrival.arrived().is_some_and(|request| match step.milestone {
                Milestone::Stored => request.indexes().contains(&index),
                milestone => milestone == Milestone::Known && request.commit() >= index,
            })
        };
        let call = step.event.call().or_else(|| self.timeline.trace.trigger(step.event).filter(is_its_request)?.call());
        let place = step.event.place().filter(|_| step.event.call().is_none()).map(source_line);
        let parts = Vec::from_iter(call.map(|call| format!("call {call}")).into_iter().chain(place));
        if parts.is_empty() { String::new() } else { format!(" ({})", parts.join(", ")) }
    }

    /// Describes what took the most time in a stage, unless the stage is short or not completely recorded.
    fn largest_wait(&self, stage: [LifeStep<'a>; 2]) -> Option<String> {
        let mut tally = Tally::new(self.timeline, Duration::ZERO);
        (stage[0].event.at >= tally.since).then(|| tally.add_chain(Some(self.progress), &stage));
        let largest = *tally.shares().first().filter(|_| tally.total() >= EXPLAINED_MIN)?;
        let is_known = !matches!(largest.cause, Cause::Other);
        is_known.then(|| format!("{}: {}", millis(largest.time), tally.describe(largest)))
    }

    /// Says how long the entry takes, and which stage is the longest.
    fn conclusion(&self) -> String {
        let Some(end) = self.life.end() else {
            return "The record does not show that any server applies it.".to_owned();
        };
        let chain = self.life.chain(end);
        let time = |stage: &[LifeStep<'a>]| stage[stage.len() - 1].event.at - stage[0].event.at;
        let until = match end.milestone {
            Milestone::Returned => "the call returns".to_owned(),
            _ => format!("{} applies it", self.timeline.trace.name(end.server)),
        };
        let longest = chain.windows(2).max_by_key(|stage| time(stage)).map(|stage| {
            let [from, to] = [stage[0], stage[1]].map(|step| step.milestone.words());
            format!(" For {} of that, it is {from}, but not {to}.", millis(time(stage)))
        });
        format!("It takes {} until {until}.{}", millis(time(&chain)), longest.unwrap_or_default())
    }
}
