//! Impossible states of servers: shown beside a panic, whose message rarely has the reason. And how a leader's index
//! for a peer changed, answer by answer.
//!
//! Boundary: the last state that one server has shown, and the history of an index.

use labsim::record::{Event, Record};

use super::causes::contradiction;
use super::failed::fact;
use super::{Failed, Field, STEPS_MAX, Step, Story, headline, named, step};
use crate::check::Kind;
use crate::events::why::origin;
use crate::events::words::{numbers, seconds};
use crate::events::{Life, node_of};

/// How many changes of an index are reported.
const CHANGES_SHOWN: usize = 5;

/// How an index came to be wrong: one that went back, or the one behind a panic. None if no index is to blame.
pub(super) fn index_went_wrong(failed: &Failed<'_>) -> Option<Story> {
    let server = usize::try_from(failed.server()?).ok()?;
    let (beside, mut steps) = match &failed.fold.servers[server] {
        _ if failed.broken.rule == Some("Monotone") => {
            (Vec::new(), match_gone_back(failed.record, failed.before, server))
        }
        _ if failed.broken.rule == Some("Leaders.3") => {
            (Vec::new(), match_too_high(failed.record, failed.before, server, &failed.broken.message))
        }
        _ if failed.broken.kind != Kind::Panic => return None,
        Some(life) => oddities(failed.record, failed.before, server, life),
        None => {
            (failed.crashed[server].as_ref().and_then(|life| restarted(server, life)).into_iter().collect(), vec![])
        }
    };
    if steps.is_empty() {
        let along = (!beside.is_empty()).then(|| super::causes::along_causes(failed))?;
        return Some(Story { beside, ..along });
    }
    // The panic, or the check, says what is wrong with the last one.
    steps.drain(..steps.len().saturating_sub(STEPS_MAX - 1));
    steps.push(failed.last_step(headline(failed.broken)));
    Some(Story { beside, steps, facts: contradiction(failed), ..Story::default() })
}

/// A term or an index of a server is lower than it was.
pub(super) fn gone_back(failed: &Failed<'_>) -> Option<Story> {
    let server = failed.server()?;
    let (then, now) =
        (failed.life(server, failed.before.iter().rfind(|event| event.at < failed.end.at)?)?, failed.now(server)?);
    let values = [
        ("term", "term", then.term, now.term),
        ("commit", "commit index", then.commit, now.commit),
        ("applied", "last applied index", then.applied, now.applied),
        ("snapshot", "snapshot's last index", then.base.0, now.base.0),
    ];
    let (kind, name, was, is) = values.into_iter().find(|(.., was, is)| is < was)?;
    let fall = failed.just(server, &[kind])?;
    let rise =
        failed.last(server, |event| (event.kind == kind || event.kind == "boot") && event.number < fall.number)?;
    let before = format!("S{server}'s {name} is {was}");
    let mut occasion = failed.occasion(fall);
    let offered = origin(failed.record, fall).and_then(|cause| match kind {
        "term" => cause.number_of("term").filter(|_| cause.field("prev").is_some()),
        "commit" => cause.number_of("leader_commit"),
        _ => None,
    });
    if let Some((step, offered)) = occasion.as_mut().zip(offered) {
        step.text += &format!(", with {name} {offered}");
    }
    let facts =
        vec![fact(rise, Field::Message, before.clone()), fact(fall, Field::Message, format!("later it is {is}"))];
    Some(failed.story([Some(step(rise, before)), occasion], facts))
}

/// The oddities in a server's state, and the changes that led to them.
fn oddities(record: &Record, events: &[Event], server: usize, life: &Life) -> (Vec<String>, Vec<Step>) {
    let (base, last, commit) = (life.base.0, life.last().0, life.commit);
    let mut odd = Vec::new();
    if base > 0 {
        odd.push(format!("S{server} has entries 1 to {base} in its snapshot, and {} to {last} in its log", base + 1));
    }
    if commit < base {
        odd.push(format!("its commit index is {commit}, and all that is in a snapshot is committed"));
    }
    if commit > last {
        odd.push(format!("its commit index is {commit}, and its log ends with entry {last}"));
    }
    let wrong = life.progress.iter().find(|(_, next, matched)| next <= matched);
    let Some((peer, next, matched)) = wrong else { return (odd, Vec::new()) };
    odd.push(if *next == 0 {
        format!("S{server}'s next index for S{peer} is 0, and the first entry is 1")
    } else {
        format!("S{server}'s next index for S{peer} is {next}, and it has confirmed entry {matched}")
    });
    (odd, changes(record, events, server, *peer, ("next index", "next")))
}

/// What a server had when it crashed, if it has published nothing since and had a snapshot then.
/// The usual mistake is in the indexes that it starts with.
fn restarted(server: usize, before: &Life) -> Option<String> {
    let base = before.base.0;
    (base > 0).then(|| {
        format!(
            "S{server} has shown nothing since it restarted, and had entries 1 to {base} in its snapshot: they are \
             committed and applied, and no longer in its log"
        )
    })
}

/// Why a match index went back, if that is in the last progress that `server` has shown. Empty if
/// not.
fn match_gone_back(record: &Record, events: &[Event], server: usize) -> Vec<Step> {
    let mut shown = events.iter().rev().filter(|event| is_progress(event, server));
    let (Some(now), Some(before)) = (shown.next(), shown.next()) else { return Vec::new() };
    let peers = numbers(now, "peers");
    let fell = |peer: &&u64| index_of(now, **peer, "matched") < index_of(before, **peer, "matched");
    let fallen = peers.iter().find(fell);
    fallen.map_or_else(Vec::new, |peer| changes(record, events, server, *peer, ("match index", "matched")))
}

/// How a match index that is too high came about: by an answer, or in an earlier term. Empty if no peer is to blame.
fn match_too_high(record: &Record, events: &[Event], server: usize, message: &str) -> Vec<Step> {
    let Some(peer) = named(message, "match index for ") else { return Vec::new() };
    let mut steps = changes(record, events, server, peer, ("match index", "matched"));
    let is_election = |event: &&Event| event.kind == "role" && node_of(event) == Some(server as u64);
    let election = events.iter().rev().find(is_election).filter(|event| event.text_of("role") == Some("leader"));
    if let Some(election) = election.filter(|election| steps.last().is_none_or(|last| last.event < election.number)) {
        steps = steps.split_off(steps.len().saturating_sub(1));
        let term = election.number_of("term").unwrap_or_default();
        steps.push(step(election, format!("S{server} becomes the leader of term {term}")));
    }
    steps
}

/// The last changes of a leader's index for `peer`, each with the answer that caused it. `name` is
/// the index in words, and `field` its field.
fn changes(record: &Record, events: &[Event], server: usize, peer: u64, (name, field): (&str, &str)) -> Vec<Step> {
    let mut before = None;
    let mut steps = Vec::new();
    for event in events.iter().filter(|event| is_progress(event, server)) {
        let index = index_of(event, peer, field);
        if let (Some(before), Some(index)) = (before, index.filter(|index| before != Some(*index))) {
            let answer = answer(record, events, event).unwrap_or_default();
            steps.push(step(event, format!("S{server}'s {name} for S{peer}: {before} -> {index}{answer}")));
        }
        before = index;
    }
    steps.split_off(steps.len().saturating_sub(CHANGES_SHOWN))
}

fn is_progress(event: &Event, server: usize) -> bool {
    event.kind == "progress" && event.number_of("server") == Some(server as u64)
}

fn index_of(event: &Event, peer: u64, field: &str) -> Option<u64> {
    numbers(event, "peers").into_iter().zip(numbers(event, field)).find(|(of, _)| *of == peer).map(|(_, index)| index)
}

/// The answer that caused an event, and its request.
fn answer(record: &Record, events: &[Event], event: &Event) -> Option<String> {
    let answer = origin(record, event).filter(|cause| cause.text_of("leg") == Some("reply"))?;
    let is_request = |event: &&Event| event.kind == "send" && event.number_of("call") == answer.number_of("call");
    let request = events.iter().find(is_request)?;
    let (sent, prev) = (seconds(request.at), request.number_of("prev").unwrap_or_default());
    let Some(success) = answer.field("success") else {
        return Some(format!(
            ", by its answer to the {} of term {}, sent at {sent}",
            request.text_of("method")?,
            request.number_of("term")?
        ));
    };
    Some(if *success == true.into() {
        let last = prev + numbers(request, "terms").len() as u64;
        format!(", by its yes to the request sent at {sent}, which went up to entry {last}")
    } else {
        format!(", by its no to the request sent at {sent} with prev {prev}")
    })
}

#[cfg(test)]
mod tests {
    use labsim::record::Value;

    use super::*;
    use crate::events::testing::Written;

    fn texts(steps: &[Step]) -> Vec<&str> {
        steps.iter().map(|step| &*step.text).collect()
    }

    #[test]
    fn an_impossible_index_is_reported_with_its_changes_2b() {
        let mut written = Written::default();
        let mut next = |cause, next: u64| {
            let index = |number: u64| vec![number].into();
            let fields = [("server", 0_u64.into()), ("peers", index(1)), ("next", index(next)), ("matched", index(0))];
            written.add(0, "progress", cause, &fields)
        };
        next(0, 2);
        let append = |leg| ("AppendEntries", leg, 5);
        written.message("send", (0, 1), append("request"), 0, &[("prev", 1_u64.into())]);
        let answer = written.message("deliver", (1, 0), append("reply"), 0, &[("success", false.into())]);
        let mut next = |cause, next: u64| {
            let index = |number: u64| vec![number].into();
            let fields = [("server", 0_u64.into()), ("peers", index(1)), ("next", index(next)), ("matched", index(0))];
            written.add(0, "progress", cause, &fields)
        };
        next(answer, 1);
        next(0, 0);
        let record = written.record();
        let life = Life { progress: vec![(1, 0, 0)], ..Life::default() };
        let (odd, changes) = oddities(&record, &record.events, 0, &life);
        assert_eq!(odd, ["S0's next index for S1 is 0, and the first entry is 1"]);
        assert_eq!(
            texts(&changes),
            [
                "S0's next index for S1: 2 -> 1, by its no to the request sent at 0.002 with prev 1",
                "S0's next index for S1: 1 -> 0",
            ]
        );
    }

    #[test]
    fn a_match_index_of_an_earlier_term_has_the_election_since_2c() {
        let mut written = Written::default();
        for matched in [0, 8] {
            let index = |index: u64| Value::Numbers(vec![index]);
            let fields =
                [("server", 0_u64.into()), ("peers", index(1)), ("next", index(9)), ("matched", index(matched))];
            written.add(0, "progress", 0, &fields);
        }
        written.add(0, "role", 0, &[("role", "leader".into()), ("term", Value::Number(4))]);
        let record = written.record();
        let steps = |message: &str| match_too_high(&record, &record.events, 0, message);
        assert_eq!(
            texts(&steps("S0 leads term 4, and its match index for S1 is 8")),
            ["S0's match index for S1: 0 -> 8", "S0 becomes the leader of term 4"]
        );
        assert_eq!(steps("another message"), []);
    }

    /// The answer to the first request arrives after the answer to the second.
    #[test]
    fn a_match_index_that_goes_back_is_reported_with_the_answers_2b() {
        let mut written = Written::default();
        let request = |written: &mut Written, call, terms: &[u64]| {
            let fields = [("prev", Value::Number(1)), ("terms", terms.to_vec().into())];
            written.message("send", (0, 1), ("AppendEntries", "request", call), 0, &fields)
        };
        request(&mut written, 1, &[1]);
        request(&mut written, 2, &[1, 1]);
        for (call, matched) in [(0, 0), (2, 3), (1, 2)] {
            let yes = [("success", true.into())];
            let answer = written.message("deliver", (1, 0), ("AppendEntries", "reply", call), 0, &yes);
            let index = |index: u64| Value::Numbers(vec![index]);
            let fields =
                [("server", 0_u64.into()), ("peers", index(1)), ("next", index(9)), ("matched", index(matched))];
            written.add(0, "progress", answer, &fields);
        }
        let record = written.record();
        assert_eq!(
            texts(&match_gone_back(&record, &record.events, 0)),
            [
                "S0's match index for S1: 0 -> 3, by its yes to the request sent at 0.002, which went up to entry 3",
                "S0's match index for S1: 3 -> 2, by its yes to the request sent at 0.001, which went up to entry 2",
            ]
        );
        let before = &record.events[..record.events.len() - 1];
        assert_eq!(match_gone_back(&record, before, 0), [], "before that it has only risen");
    }

    /// A panic before the first view: only the start state of the server can be reported.
    #[test]
    fn the_snapshot_of_a_restarted_server_is_reported_2d() {
        let snapshot = Life { base: (39, 2), entries: vec![(2, 0); 8], ..Life::default() };
        let line = restarted(1, &snapshot).expect("it had a snapshot");
        assert!(line.starts_with("S1 has shown nothing since it restarted, and had entries 1 to 39 in its snapshot"));
        assert_eq!(restarted(1, &Life::default()), None);
    }

    #[test]
    fn a_commit_index_is_within_the_log_2d() {
        let odd = |base, entries, commit| {
            let life = Life { base: (base, 1), entries: vec![(1, 0); entries], commit, ..Life::default() };
            oddities(&Record::default(), &[], 2, &life).0
        };
        assert_eq!(odd(0, 3, 3), Vec::<String>::new());
        assert_eq!(odd(0, 3, 4), ["its commit index is 4, and its log ends with entry 3"]);
        let snapshot = "S2 has entries 1 to 5 in its snapshot, and 6 to 8 in its log";
        assert_eq!(odd(5, 3, 5), [snapshot]);
        assert_eq!(odd(5, 3, 0), [snapshot, "its commit index is 0, and all that is in a snapshot is committed"]);
    }
}
