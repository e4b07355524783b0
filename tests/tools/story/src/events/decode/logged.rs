//! Formats the kinds of events whose fields are used only in logs and HTML pages.

use labsim::record::Event;

use super::TypedEvent;
use super::fields::numbers;

/// Describes an event in words, without its time, node and thread.
pub(in crate::events) fn words(event: &Event) -> String {
    let text = |name| event.text_of(name).unwrap_or_default();
    let call = event.number_of("call").unwrap_or_default();
    let first_line = text("message").lines().next().unwrap_or_default();
    let cause = || TypedEvent::decode(event).short_cause();
    match event.kind {
        "loss" if TypedEvent::decode(event).is_loss_in_server() => format!("call {call} gets no reply ({})", cause()),
        "loss" => format!("call {call} loses its {} ({})", text("leg"), cause()),
        "no_reply" => format!("call {call} returns Lost ({})", cause()),
        "clock" => format!("its clock runs at {}% of normal speed", event.number_of("percent").unwrap_or_default()),
        "duplicate" => format!("call {call} has its request duplicated ({})", cause()),
        "diversion" => {
            format!("call {call}: the {} {}", event.text_of("by").unwrap_or(super::fields::SCENARIO), text("fate"))
        }
        "recovery" => "the final recovery check begins".to_owned(),
        "recovered" => "the recovery check has passed".to_owned(),
        "return" => match event.number_of("index").zip(event.number_of("term")) {
            Some((index, term)) => format!("accepted: index {index}, term {term}"),
            None => "not accepted".to_owned(),
        },
        "order" => format!("the longest valid ordering covers {} client calls", numbers(event, "calls").len()),
        "group" if text("name").is_empty() => "the test adds its servers".to_owned(),
        "group" => format!("the test adds group {}", text("name")),
        "check" => text("what").to_owned(),
        "decision" => text("text").to_owned(),
        "result" => format!("is answered: {}", text("outcome")),
        "note" => format!("{}: {}", text("topic"), text("text")),
        "thread" => format!("begins `{}`", text("name")),
        "preempt" => format!("is preempted at {}", text("place")),
        "stall" => format!("stalls after the critical section at {}", text("place")),
        "stall_end" => "resumes after stalling".to_owned(),
        "lock_wait" => format!("waits for the lock at {}, held by `{}`", text("place"), text("holder")),
        "fail" => first_line.to_owned(),
        "violation" => format!("{}: {first_line}", event.text_of("rule").unwrap_or("violation")),
        "warning" => format!("warning {}: {first_line}", text("code")),
        kind => event.text_of("narration").unwrap_or(kind).to_owned(),
    }
}
