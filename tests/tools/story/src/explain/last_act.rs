//! Finds the code that last acted for a server that has missed an expectation. The finding says what kind of act it was.

use grading::check::LastAct;
use raft_interface::ServerId;

use crate::events::Action::{Load, Lock};
use crate::events::Event;
use crate::events::What::{Call, Compact, Crash, Deliver, Flow, Kill, Restart, Return, Send, Term};
use crate::facts::Run;
use crate::{Mark, Step};

/// The place to start for a missed expectation.
pub(crate) struct Act {
    pub(crate) mark: Mark,
    /// The story's line about the act.
    pub(crate) line: Step,
}

impl Act {
    pub(crate) fn of<'a>(run: &'a Run<'a>) -> Option<Self> {
        let server = run.server()?;
        match **run.finding.last_act.as_ref()? {
            LastAct::SentRequest(call) => request(run, server, call),
            LastAct::HandledRequest(call) => {
                let arrival = run.trace.arrivals_of(call).next_back()?;
                let deed = format!("handles the {} of call {call}", arrival.arrived()?.method);
                Self::new(run, run.section_handling(arrival)?, &deed)
            }
            LastAct::HandledReply(call) => {
                let arrival = run.trace.of_call(call).find(is!(Deliver(message) if !message.is_request))?;
                let send = run.trace.sending_of(arrival.arrived()?)?;
                let section = run.section_handling(arrival).unwrap_or(arrival);
                let handling = Self::new(run, section, &format!("handles the reply to call {call}"));
                handling.or_else(|| Self::new(run, send, &format!("makes call {call}, which gets a reply")))
            }
            LastAct::ChangedRole => role_change(run, server),
            LastAct::ServedStart => {
                served(run, run.before.iter().rfind(is!(Call { server: called, .. } if called == server))?, "start")
            }
            LastAct::ServedKill => served(run, run.last(server, is!(Kill))?, "kill"),
            LastAct::ServedSnapshot => served(run, run.last(server, is!(Compact { .. }))?, "snapshot"),
            LastAct::Restarted => restart(run, server),
            _ => None,
        }
    }

    /// Describes the student's line of `event`, in which its thread does `deed`. Returns `None` for provided code.
    fn new<'a>(run: &Run<'a>, event: Event<'a>, deed: &str) -> Option<Self> {
        let server = run.trace.name(run.server()?);
        let mark = Mark::at(run.own_line(event)?, format!("{server} {deed}"), event.number);
        Some(Self { mark, line: run.line(event, format!("{server} {deed}")) })
    }

    /// Adds the act's line to a story, unless the story already has a line from that critical section.
    pub(crate) fn add_to(&self, steps: &mut Vec<Step>) {
        let is_told = steps.iter().any(|step| (step.at, &step.place) == (self.line.at, &self.line.place));
        let later = steps.iter().position(|step| step.event > self.line.event);
        if let Some(position) = later.filter(|_| !is_told) {
            steps.insert(position, self.line.clone());
        }
    }
}

/// Returns the section that led to a request. If the test has waited in spite of that request, and the server has
/// changed its role since, that change is the later act.
fn request<'a>(run: &'a Run<'a>, server: ServerId, call: u64) -> Option<Act> {
    let send = run.trace.of_call(call).find(is!(Send(_)))?;
    let is_later_change = |act: &Act| run.finding.waited_since.is_some() && act.line.event > send.number;
    let deed = format!("prepares the {} of call {call}", send.sent()?.method);
    let section = run.section_before(send).and_then(|section| Act::new(run, section, &deed));
    let change = role_change(run, server).filter(is_later_change);
    change.or(section).or_else(|| Act::new(run, send, &format!("makes call {call}")))
}

/// Returns the section in which a server last changed its role or term, or else its first one since it started.
fn role_change<'a>(run: &'a Run<'a>, server: ServerId) -> Option<Act> {
    let own = run.events_of(server).rev().take_while(|event| !matches!(event.what, Crash));
    let Some(change) = own.clone().find(|event| event.changes_role_or_term()) else {
        let first = own.filter(|event| event.does(Lock) && run.own_place(event).is_some()).last()?;
        return Act::new(run, first, "takes its lock");
    };
    // Without a view, only a request reveals the change, and it may have happened in any earlier section.
    match change.sent() {
        Some(sent) => {
            Act::new(run, run.section_before(change)?, &format!("prepares its {} of term {}", sent.method, sent.term))
        }
        None => Act::new(run, change, run.trace.sentence(change)?.strip_prefix(&run.trace.actor(change))?.trim_start()),
    }
}

/// Describes how a server serves the call of `function` that begins in the event `call`.
fn served<'a>(run: &'a Run<'a>, call: Event<'a>, function: &str) -> Option<Act> {
    Act::new(run, section_serving(run, call)?, &format!("serves a call of `{function}`"))
}

/// Returns the first critical section in the call that begins in the event `call`. Another thread may serve that call.
pub(super) fn section_serving<'a>(run: &'a Run<'a>, call: Event<'a>) -> Option<Event<'a>> {
    let is_over = |event: Event<'_>| matches!(event.what, Return { .. } | Kill | Call { .. }) || event.is_input();
    match run.trace.handover_of(call) {
        Some(take) => run.section_after(take),
        None => run.trace.in_thread_after(call).take_while(|event| !is_over(event)).find(is!(Flow(Lock))),
    }
}

/// Returns the last change of term before a crash if no write follows it, and otherwise where the restart reads the disk.
fn restart<'a>(run: &'a Run<'a>, server: ServerId) -> Option<Act> {
    let crash = run.last(server, is!(Crash))?;
    let change = run.trace.since_restart(crash).find(is!(Term { .. }));
    let unsaved = change.filter(|change| run.trace.is_complete() && run.disk_events_for(change).next().is_none());
    if let Some((change, &Term { term, .. })) = unsaved.map(|change| (change, &change.what)) {
        return Act::new(run, change, &format!("enters term {term}, and writes nothing until it crashes"));
    }
    let mut later = run.trace.on_node_after(run.last(server, is!(Restart))?);
    Act::new(run, later.find(is!(Flow(Load)))?, "reads its disk after the crash")
}
