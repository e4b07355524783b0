//! Answers that come too late.
//!
//! Boundary: as `mod.rs`.

use labsim::record::Event;

use super::{Fact, Failed, Field, Story, named, step};
use crate::events::node_of;

/// An answer from an earlier term is counted in a later one.
pub(super) fn stale(failed: &Failed<'_>) -> Option<Story> {
    let server = failed.server()?;
    let is_answer = |event: &Event| event.kind == "deliver" && event.text_of("leg") == Some("reply");
    // A wrong match index may be noticed only after further answers.
    let (named, now) = (named(&failed.broken.message, "match index for "), failed.life(server, failed.end)?.term);
    let is_old = |event: &Event| event.number_of("from") == named && event.number_of("term") < Some(now);
    let answer =
        failed.last(server, |event| is_answer(event) && is_old(event)).or_else(|| failed.last(server, is_answer))?;
    let (call, peer) = (answer.number_of("call")?, answer.number_of("from")?);
    let asked = failed.before.iter().find(|event| {
        event.kind == "send"
            && event.text_of("leg") == Some("request")
            && event.number_of("call") == Some(call)
            && node_of(event) == Some(server)
    })?;
    let then = asked.number_of("term")?;
    if then >= now {
        return None;
    }
    let mut steps =
        vec![step(asked, format!("S{server} calls {} on S{peer} in term {then}", asked.text_of("method")?))];
    steps.extend(failed.end_of_office(server, asked).map(|over| match over.kind {
        "crash" => step(over, format!("S{server} crashes")),
        _ => step(over, format!("S{server} gives up term {then}")),
    }));
    let role = failed.last(server, |event| event.kind == "role" && event.number_of("term") == Some(now));
    steps.extend(role.and_then(|role| {
        let what = match role.text_of("role")? {
            "leader" => "leads",
            "candidate" => "is a candidate in",
            _ => "follows in",
        };
        Some(step(role, format!("S{server} {what} term {now}")))
    }));
    steps.push(step(answer, format!("S{peer}'s answer arrives")));
    let counts = if failed.end.at.saturating_sub(answer.at).as_millis() > 50 { "has counted" } else { "counts" };
    steps.push(failed.last_step(format!("S{server} {counts} it in term {now}")));
    let fact = |event: u64, text| Fact { event, server, field: Field::Role, index: None, text };
    Some(Story {
        headline: format!("S{server} counts an answer of term {then} in term {now}"),
        facts: vec![
            fact(asked.number, format!("asked in term {then}")),
            fact(answer.number, format!("counted in term {now}")),
        ],
        steps,
        ..Story::default()
    })
}
