//! The messages that servers have sent: how many, how large, on which occasion, and which are missing.
//!
//! Boundary: messages of a record, if too many were sent or one is missing.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use labsim::record::{Event, Record};

use super::causes::contradiction;
use super::failed::fact;
use super::requests::is_refusal;
use super::sentences::said;
use super::{Failed, Field, STEPS_MAX, Step, Story, named, step};
use crate::check::{Broken, Kind};
use crate::events::node_of;
use crate::events::why::origin;
use crate::events::words::{machine, message};

/// When a run uses too much of something, it does so suddenly: within this time.
const WINDOW: Duration = Duration::from_millis(100);
/// This number of requests within that time is a storm.
const STORM: u64 = 500;
/// How many messages between two servers a report shows.
const EXCHANGE_SHOWN: usize = 3;

/// The messages behind a limit. None if no message is to blame.
pub(super) fn too_much(failed: &Failed<'_>) -> Option<Story> {
    let Failed { record, before, broken, end, .. } = *failed;
    let steps = if let Some(since) = broken.sent_since {
        traffic(record, before, since..Duration::MAX)
    } else if broken.kind != Kind::Limit {
        return None;
    } else if broken.rule.is_none() {
        traffic(record, before, end.at.saturating_sub(WINDOW)..Duration::MAX)
    } else if let Some(exchange) = exchange(record, before, broken) {
        exchange
    } else {
        traffic(record, before, storm(before)?)
    };
    (!steps.is_empty()).then(|| Story { steps, facts: contradiction(failed), ..Story::default() })
}

/// A leader that sends nothing to one of its peers: the last message to that peer, and a call that it may wait for.
pub(super) fn silent(failed: &Failed<'_>) -> Option<Story> {
    let (leader, peer) = (failed.server()?, named(&failed.broken.message, "it has sent ")?);
    let role =
        failed.last(leader, |event| event.kind == "role").filter(|role| role.text_of("role") == Some("leader"))?;
    let term = role.number_of("term")?;
    let requests = || requests(failed.before).filter(|sent| sent.number > role.number && node_of(sent) == Some(leader));
    let to = |sent: &&Event| sent.number_of("to") == Some(peer);
    let mut steps = vec![step(role, format!("S{leader} becomes the leader of term {term}"))];
    let last = requests().filter(to).last();
    steps.extend(last.map(|sent| step(sent, format!("S{leader} sends S{peer} its last message"))));
    let is_answered = |sent: &&Event| {
        let is_answer = |event: &Event| event.kind == "deliver" && event.text_of("leg") == Some("reply");
        failed.before.iter().any(|event| is_answer(event) && event.number_of("call") == sent.number_of("call"))
    };
    let since = last.map_or(0, |last| last.number);
    let open = requests().filter(|sent| sent.number >= since && !is_answered(sent)).last();
    steps.extend(open.and_then(|sent| {
        let to = sent.number_of("to")?;
        let what = if sent.text_of("method")? == "InstallSnapshot" { " with a snapshot" } else { "" };
        Some(step(sent, format!("S{leader} calls S{to}{what}, and has no answer yet")))
    }));
    let since = last.unwrap_or(role).at;
    let silence =
        format!("S{leader} has sent S{peer} nothing for {} ms", failed.end.at.saturating_sub(since).as_millis());
    steps.push(failed.last_step(silence.clone()));
    Some(Story {
        headline: format!("S{leader} leads, and S{peer} does not hear from it"),
        facts: vec![
            fact(role, Field::Role, format!("S{leader} leads term {term}")),
            fact(failed.end, Field::Message, silence),
        ],
        steps,
        since_us: u64::try_from(since.as_micros()).ok(),
        ..Story::default()
    })
}

/// A leader does not try an earlier entry after a refusal.
pub(super) fn not_retried(failed: &Failed<'_>) -> Option<Story> {
    let refusal = failed
        .before
        .iter()
        .rfind(|event| event.kind == "deliver" && is_refusal(event) && failed.broken.moments.contains(&event.at))?;
    let request = requests(failed.before).find(|sent| sent.number_of("call") == refusal.number_of("call"))?;
    let (peer, waited) = (refusal.number_of("from")?, failed.end.at.saturating_sub(refusal.at).as_millis());
    let facts = vec![
        fact(refusal, Field::Message, format!("S{peer} needs an earlier entry")),
        fact(failed.end, Field::Message, format!("it is sent nothing for {waited} ms")),
    ];
    Some(failed.story([request, refusal].map(|event| said(failed.record, event)), facts))
}

/// The time in which most requests were sent, if those were very many.
fn storm(events: &[Event]) -> Option<Range<Duration>> {
    let mut sent: BTreeMap<u128, u64> = BTreeMap::new();
    for event in requests(events) {
        *sent.entry(event.at.as_millis() / WINDOW.as_millis()).or_default() += 1;
    }
    let (window, _) = sent.into_iter().filter(|(_, count)| *count >= STORM).max_by_key(|(_, count)| *count)?;
    let begun = WINDOW * u32::try_from(window).ok()?;
    Some(begun..begun + WINDOW)
}

/// The last messages between a leader that did not send a new entry and a peer that has answered it: what followed the
/// answer?
fn exchange(record: &Record, events: &[Event], broken: &Broken) -> Option<Vec<Step>> {
    let is_taken = |event: &&Event| event.kind == "append" && broken.moments.contains(&event.at);
    let taken = events.iter().rev().find(is_taken).filter(|_| broken.is_omission && broken.rule == Some("Economy"))?;
    let leader = taken.number_of("server")?;
    // By peer: its requests as they leave the leader, and its answers as they arrive.
    let mut messages: BTreeMap<u64, Vec<&Event>> = BTreeMap::new();
    for event in events {
        let (from, to) = (event.number_of("from"), event.number_of("to"));
        match (event.kind, event.text_of("leg")) {
            ("send", Some("request")) if from == Some(leader) => messages.entry(to?).or_default().push(event),
            ("deliver", Some("reply")) if to == Some(leader) => messages.entry(from?).or_default().push(event),
            _ => {}
        }
    }
    let is_idle = |(_, all): &(u64, Vec<&Event>)| {
        all.last().is_some_and(|last| last.kind == "deliver")
            && all.iter().all(|event| event.kind != "send" || event.at <= taken.at)
    };
    let (peer, all) = messages.into_iter().find(is_idle)?;
    let mut chosen = all[all.len().saturating_sub(EXCHANGE_SHOWN)..].to_vec();
    chosen.push(taken);
    chosen.sort_by_key(|event| event.number);
    let nothing = events
        .last()
        .map(|last| Step { place: None, ..step(last, format!("S{leader} has sent S{peer} nothing since")) });
    Some(chosen.into_iter().filter_map(|event| said(record, event)).chain(nothing).collect())
}

/// The messages that were sent within a time, for the requests that made up most of it: how many, how many of them
/// directly after an answer, and the largest.
fn traffic(record: &Record, events: &[Event], time: Range<Duration>) -> Vec<Step> {
    let bytes_of = |event: &&Event| event.number_of("bytes").unwrap_or_default();
    // By sender, receiver and method.
    let mut all: BTreeMap<_, Vec<&Event>> = BTreeMap::new();
    for event in requests(events).filter(|event| time.contains(&event.at)) {
        all.entry((event.number_of("from"), event.number_of("to"), event.text_of("method"))).or_default().push(event);
    }
    let mut most: Vec<_> = all.into_values().map(|sent| (sent.iter().map(bytes_of).sum::<u64>(), sent)).collect();
    most.sort_by_key(|(bytes, sent)| Reverse((*bytes, sent.len())));
    let describe = |(bytes, sent): (u64, Vec<&Event>)| {
        let largest = sent.iter().rev().max_by_key(|event| bytes_of(event))?;
        let (to, says) = (machine(record, largest.number_of("to")?), message(largest));
        let is_after_answer =
            |event: &&&Event| origin(record, event).is_some_and(|by| by.text_of("leg") == Some("reply"));
        let answers = match sent.iter().filter(is_after_answer).count() {
            0 => String::new(),
            count => format!(", {count} of them when an answer came"),
        };
        let (count, messages) = (sent.len(), if sent.len() == 1 { "message" } else { "messages" });
        let from = machine(record, largest.number_of("from")?);
        let what =
            format!("{from} sends {count} {messages} to {to}{answers}, {bytes} bytes in all; the largest: {says}");
        Some(step(largest, what))
    };
    let mut steps: Vec<Step> = most.into_iter().take(STEPS_MAX).filter_map(describe).collect();
    steps.sort_by_key(|step| step.event);
    steps
}

/// The requests as they leave.
fn requests(events: &[Event]) -> impl Iterator<Item = &Event> {
    events.iter().filter(|event| event.kind == "send" && event.text_of("leg") == Some("request"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::Kind;
    use crate::events::testing::Written;

    const ASKS: (&str, &str) = ("AppendEntries", "request");
    const ANSWERS: (&str, &str) = ("AppendEntries", "reply");

    /// S0 leads. When it receives a command, S2 has answered it, and S1 has not.
    #[test]
    fn a_missing_request_is_reported_with_the_messages_before_it_2b() {
        for is_sent in [false, true] {
            let mut written = Written::default();
            for peer in [1, 2] {
                written.message("send", (0, peer), (ASKS.0, ASKS.1, peer.into()), 0, &[]);
            }
            written.message("deliver", (2, 0), (ANSWERS.0, ANSWERS.1, 2), 0, &[]);
            let taken = written.appends(0, 0, 1, &[1]);
            if is_sent {
                written.message("send", (0, 2), (ASKS.0, ASKS.1, 3), 0, &[]);
            }
            let record = written.record();
            let late = Broken::new(Kind::Limit, "Economy", "it is late").since([Duration::from_millis(taken)]);
            assert_eq!(exchange(&record, &record.events, &late), None, "too much was sent, not too little");
            let steps = exchange(&record, &record.events, &late.by_omission());
            let last = steps.map(|steps| (steps.len(), steps[steps.len() - 1].text.clone()));
            assert_eq!(last, (!is_sent).then(|| (4, "S0 has sent S2 nothing since".to_owned())));
        }
    }

    #[test]
    fn a_storm_is_the_time_with_the_most_messages() {
        let mut written = Written::default();
        let answer = written.message("deliver", (1, 0), (ANSWERS.0, ANSWERS.1, 1), 0, &[]);
        for call in 0..2 * STORM {
            written.message("send", (0, 1), (ASKS.0, ASKS.1, call), if call % 2 == 0 { answer } else { 0 }, &[]);
        }
        let mut record = written.record();
        assert_eq!(storm(&record.events), None, "they are a millisecond apart");
        for event in &mut record.events[500..] {
            event.at = Duration::from_millis(730);
        }
        let time = storm(&record.events).expect("half of them came at once");
        assert_eq!(time, Duration::from_millis(700)..Duration::from_millis(800));
        let steps = traffic(&record, &record.events, time);
        let begin = "S0 sends 501 messages to S1, 250 of them when an answer came, 0 bytes";
        assert!(steps[0].text.starts_with(begin), "{steps:?}");
    }
}
