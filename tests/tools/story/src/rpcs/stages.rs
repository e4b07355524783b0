//! Describes one RPC stage by stage, using the stages in labrpc's README. `lab why` and the HTML page show these lines.

use std::time::Duration;

use labsim::record::{Field, Record, Value};
use raft_interface::ServerId;

use super::{Outcome, Rpc, Rpcs, reply_words};
use crate::events::What::{Deliver, Duplicate, Loss, NoReply, Send};
use crate::events::descriptions::{located, message, millis, seconds};
use crate::events::{Event, Explanation, LossCause, Trace};

/// The shortest delay in starting a handler's thread that is reported.
const THREAD_WAIT_MIN: Duration = Duration::from_millis(1);

/// Describes each stage of the call with this number, on several lines.
///
/// # Errors
///
/// If the record has no such call.
pub fn explain_call(record: &Record, number: u64) -> Result<String, String> {
    let trace = Trace::new(record);
    let rpcs = Rpcs::new(&trace);
    let Some(rpc) = rpcs.by_number.get(&number) else { return Err(missing_call(&rpcs, number)) };
    let mut text = format!("call {number}: {}\n", message(&rpc.request).replace('\n', " "));
    for event in &rpc.events {
        let mut time = seconds(event.at);
        for line in rpcs.lines(rpc, event) {
            text += &format!("{:>8}  {line}\n", std::mem::take(&mut time));
        }
    }
    Ok(text + &rpcs.conclusion(rpc) + "\n")
}

pub(super) fn missing_call(rpcs: &Rpcs<'_>, number: u64) -> String {
    match rpcs.by_number.keys().next_back() {
        _ if !rpcs.trace.is_complete() => {
            format!("call {number} is not in the record, which is incomplete; `replay --log calls` lists its calls")
        }
        None => "this run makes no calls".to_owned(),
        Some(last) => {
            format!("this run has no call {number}; its calls are 1 to {last}, as `replay --log calls` shows")
        }
    }
}

/// Returns the fields with which the HTML page describes each RPC, each paired with the number of its event.
///
/// Each event of a call gets its description in `life`, and the request also gets the `conclusion`.
pub(crate) fn fields_for_page<'a>(trace: &'a Trace<'a>) -> Vec<(u64, Field)> {
    let rpcs = Rpcs::new(trace);
    let mut fields = Vec::new();
    for rpc in rpcs.iter() {
        fields.push((rpc.send.number, ("conclusion", rpcs.conclusion(rpc).into())));
        for event in &rpc.events {
            let lines = rpcs.lines(rpc, event).into_iter().map(Value::from);
            fields.push((event.number, ("life", Value::List(lines.collect()))));
        }
    }
    fields
}

impl<'a> Rpcs<'a> {
    /// Describes one event of a call. If the caller or server has resumed since the previous event, says so first.
    fn lines(&self, rpc: &Rpc<'a>, event: Event<'a>) -> Vec<String> {
        let previous = rpc.events.iter().rfind(|earlier| earlier.number < event.number);
        let resumed = self.resumed_nodes(rpc, previous.unwrap_or(&event), event);
        let pauses = resumed.map(|node| format!("{} has resumed after a pause", self.trace.name(node)));
        pauses.chain(self.own_lines(rpc, event)).collect()
    }

    fn own_lines(&self, rpc: &Rpc<'a>, event: Event<'a>) -> Vec<String> {
        let server = self.trace.name(rpc.request.to);
        let took = millis(rpc.time_until(event));
        let line = match event.what {
            Send(sent) => return self.departure(rpc, event, if sent.is_request { "request" } else { "reply" }),
            Duplicate { .. } => {
                let delay = event.explanation().map(|it| format!(", and the copy takes {}", millis(it.delay)));
                let copied =
                    explained(event.explanation(), &format!("the request is duplicated{}", delay.unwrap_or_default()));
                let held = rpc.send.duplicate_hold().map(|hold| explained(Some(hold), "the copy waits"));
                return [copied].into_iter().chain(held).collect();
            }
            Deliver(arrived) if arrived.is_request => {
                let first = rpc.events.iter().find(is!(Deliver(_)));
                let again = if first.is_some_and(|first| first.number == event.number) { "" } else { " again" };
                let is_handled = rpc.handled_arrivals().any(|arrival| arrival.number == event.number);
                let start = if is_handled { ", and the handler starts" } else { "" };
                let wait = self.wait_for_thread(rpc, event).unwrap_or_default();
                format!("stage 4: the request arrives at {server}{again}{start}{wait}")
            }
            Deliver(_) if rpc.is_refused_in(event) => format!("stage 8: the call returns Refused after {took}"),
            Deliver(_) => format!("stage 8: the call returns the reply after {took}"),
            Loss { .. } if event.is_loss_in_server() => explained(event.explanation(), "no reply is sent"),
            Loss { why: LossCause::Unawaited, .. } if rpc.is_about_second_reply(event) => {
                "stage 6: the second reply is discarded, because only the first reply to a call counts".to_owned()
            }
            Loss { is_request, .. } => {
                let lost = format!("the {} is lost", if is_request { "request" } else { "reply" });
                match event.explanation() {
                    None => format!("{lost} ({})", event.short_cause()),
                    explanation => explained(explanation, &lost),
                }
            }
            NoReply { .. } => {
                // The line about the loss has already named the layer.
                let stage = event.explanation().and_then(|it| it.stage);
                let stage = stage.map(|stage| format!("stage {stage}: ")).unwrap_or_default();
                let reason = event.explanation().map(because).unwrap_or_default();
                format!("{stage}the call returns Lost after {took}{reason}")
            }
            _ => return Vec::new(),
        };
        vec![line]
    }

    /// Describes how a request or a reply is sent, and what delays it.
    fn departure(&self, rpc: &Rpc<'a>, send: Event<'a>, leg: &str) -> Vec<String> {
        let server = self.trace.name(rpc.request.to);
        let first = match send.sent().filter(|sent| !sent.is_request) {
            Some(_) if send.is_refusal() => {
                format!("stage 4: {server} refuses the call, because it has no such method")
            }
            Some(reply) => format!("stage 4: the handler replies: {}", reply_words(reply)),
            None => {
                let caller = self.trace.full_name(self.trace.thread_name(send), send.node);
                format!("stage 1: {caller} calls {} on {server}{}", rpc.request.method, located(send.site()))
            }
        };
        let delayed = |delay: Explanation<'_>| {
            explained(Some(delay), &format!("the {leg} is delayed by {}", millis(delay.delay)))
        };
        let held = send.hold().map(|hold| explained(Some(hold), &format!("the {leg} waits")));
        let first = first + &send.diversion().map_or(String::new(), |fate| format!("; {fate}"));
        [first].into_iter().chain(send.delays().into_iter().map(delayed)).chain(held).collect()
    }

    /// Returns whichever of the call's caller and server resumed from a pause between `from` and `until`.
    fn resumed_nodes(&self, rpc: &Rpc<'a>, from: Event<'_>, until: Event<'_>) -> impl Iterator<Item = ServerId> {
        let [from, until] = [from.number, until.number];
        let ends = [rpc.request.from, rpc.request.to].into_iter();
        ends.filter(move |node| self.resumptions.range((Some(*node), from)..(Some(*node), until)).next().is_some())
    }

    /// Describes how long the server took to start the handler's thread, if the test delayed that start noticeably.
    fn wait_for_thread(&self, rpc: &Rpc<'a>, arrival: Event<'a>) -> Option<String> {
        // The time cannot be attributed if the request was held, a node was paused, or the request was duplicated.
        let has_other_cause = rpc.send.hold().is_some() || self.resumed_nodes(rpc, rpc.send, arrival).next().is_some();
        if has_other_cause || rpc.events.iter().any(is!(Duplicate { .. })) {
            return None;
        }
        let wait = rpc.time_until(arrival).saturating_sub(rpc.send.delays().iter().map(|it| it.delay).sum());
        let is_explained = self.has_explanations && wait >= THREAD_WAIT_MIN;
        is_explained.then(|| format!("; the server takes {} to start the thread", millis(wait)))
    }

    /// Summarizes whether a call's handler ran and, if the call never returns, why not.
    fn conclusion(&self, rpc: &Rpc<'a>) -> String {
        let caller = self.trace.name(rpc.request.from);
        let ending = match rpc.outcome {
            Outcome::Replied(_) | Outcome::Lost(_) => String::new(),
            Outcome::Crashed(crash) => {
                format!("{caller} crashes at {}, so the call never returns. ", seconds(crash.at))
            }
            Outcome::Pending => format!("{caller} is still waiting at the end of the record. "),
            Outcome::Unknown => "The record does not show when the call returns. ".to_owned(),
        };
        let replies =
            rpc.events.iter().filter(is!(Send(reply) if !reply.is_request)).filter(|it| !it.is_refusal()).count();
        let is_partial = rpc.send.number < self.complete_from;
        let handler = match (rpc.handled_arrivals().count(), replies) {
            (0, _) if is_partial => return format!("{ending}The record is incomplete, so the handler may have run."),
            (_, 0) if is_partial => "started. The record is incomplete, so it may have replied",
            _ if is_partial => "ran. The record is incomplete, so it may lack other events of this call",
            (0, _) => "never ran",
            (1, 0) => "started, but did not reply",
            (1, _) => "ran once",
            (_, 0) => "started twice, but did not reply",
            (_, 1) => "started twice, and replied once",
            _ => "ran twice",
        };
        format!("{ending}The handler {handler}.")
    }
}

/// Extends `clause` with the stage, the network layer, the reason and the source line in labrpc.
fn explained(explanation: Option<Explanation<'_>>, clause: &str) -> String {
    let Some(explanation) = explanation else { return clause.to_owned() };
    let label = match (explanation.stage, explanation.layer()) {
        (Some(stage), Some(layer)) => format!("stage {stage}, {layer}: "),
        (Some(stage), None) => format!("stage {stage}: "),
        (None, _) => String::new(),
    };
    format!("{label}{clause}{}", because(explanation))
}

fn because(explanation: Explanation<'_>) -> String {
    format!(", because {}{}", explanation.reason, located(explanation.place))
}
