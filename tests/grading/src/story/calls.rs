//! How the servers handled a client's call: which of them appended it, as which entry, what
//! happened to that entry, and the answer.
//!
//! A service is the student's own, so only its messages and its log are known. An entry belongs to
//! a request if that request has caused it.
//!
//! Boundary: one call at a time. Whether its answer was right is judged elsewhere.

use std::collections::{BTreeMap, BTreeSet};

use labsim::record::{Event, Record};
use raft::EntryId;

use super::failed::fact;
use super::sentences::said;
use super::{Fact, Failed, Field, STEPS_MAX, Step, Story, at_most, shortened, step};
use crate::events::node_of;
use crate::events::why::origin;
use crate::events::words::{machine, numbers, short};

/// How many calls of clients are reported.
const CALLS_SHOWN: usize = 2;
/// How many tries of a call are reported: the first ones, and the last.
const TRIES_SHOWN: usize = 3;
/// The longest answer that is shown whole.
const ANSWER_CHARS_MAX: usize = 40;
/// The longest call that is shown whole.
const CALL_CHARS_MAX: usize = 50;

/// A client's call, as far as a record shows it.
#[derive(Debug)]
struct Served<'a> {
    invoke: &'a Event,
    /// The last event of the record.
    end: &'a Event,
    tries: Vec<Try<'a>>,
    /// The client has its answer: the number of the reply.
    accepted: Option<u64>,
    /// Snapshots that servers installed meanwhile: the event, the server, and the last index.
    restored: Vec<(&'a Event, u64, u64)>,
}

/// A request that has reached a server. A clerk without an answer sends another one, and a network
/// may duplicate them.
#[derive(Debug)]
struct Try<'a> {
    arrival: &'a Event,
    server: u64,
    /// The server has appended it to its log.
    entry: Option<(&'a Event, EntryId)>,
    /// Another entry has replaced it: the event, and the term of the new entry.
    replaced: Option<(&'a Event, u64)>,
    /// The server has stopped leading, or has crashed, before it answered.
    deposed: Option<&'a Event>,
    crashed: Option<&'a Event>,
    /// The reply, and the last applied index of its server at that time.
    answer: Option<(&'a Event, u64)>,
}

/// The visible mistake in a call: the same bug gives the same verdict.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Verdict {
    /// Its entry had been replaced before it was answered.
    Replaced,
    /// The log has it twice, and a snapshot was installed between the two.
    TwiceBesideSnapshot,
    /// The log has it twice.
    Twice,
    /// It was answered, but the log has no entry for it.
    NotInLog,
}

/// How the servers handled the client calls that are evidence, and the mistake. None if there are no such calls.
pub(super) fn calls(failed: &Failed<'_>) -> Option<Story> {
    let Failed { record, before, broken, .. } = *failed;
    let is_meant = |event: &&Event| event.kind == "invoke" && broken.moments.contains(&event.at);
    let calls: Vec<Served<'_>> =
        before.iter().filter(is_meant).take(CALLS_SHOWN).map(|invoke| Served::find(record, before, invoke)).collect();
    // The last call is the one with the wrong answer.
    let reader = calls.last()?.answered().map(|(one, ..)| one.server);
    // A call may be in the log twice. Only a client's answer shows that it was executed twice.
    let is_shown = |verdict: &Verdict| {
        broken.rule == Some("ExactlyOnce") || !matches!(verdict, Verdict::Twice | Verdict::TwiceBesideSnapshot)
    };
    let verdict = calls.iter().filter_map(|call| call.verdict(reader)).filter(is_shown).min();
    let wrong = calls.iter().find(|call| call.verdict(reader) == verdict);
    let mut story = Story {
        steps: merged(&calls, |call| call.describe(record, reader, verdict)),
        facts: wrong.and_then(|call| call.facts(verdict?)).unwrap_or_default(),
        mistake: verdict.map(|verdict| format!("{verdict:?}")),
        ..Story::default()
    };
    let (headline, hint) = match verdict {
        Some(Verdict::Twice) => (
            "One call of a client is executed twice",
            "a client that has no answer sends its call again: the service must know which calls it has executed",
        ),
        Some(Verdict::TwiceBesideSnapshot) => (
            "One call of a client is executed twice",
            "it was executed before the snapshot and again after it: is the list of executed calls written to the \
             snapshot, and read back from it?",
        ),
        Some(Verdict::Replaced) => ("A call is answered although its entry was replaced", ""),
        _ if broken.rule == Some("Linearizable") => ("No order explains the clients' calls", ""),
        _ => ("", ""),
    };
    story.headline = headline.to_owned();
    story.hint = Some(hint.to_owned()).filter(|hint| !hint.is_empty());
    if let [write, read] = &calls[..] {
        old_answer(&mut story, (write, read), reader);
        // What has changed in between: the reader's state, or else the leader.
        let between = write.invoke.number..read.answered_by();
        let restored = write
            .restored
            .iter()
            .rfind(|(event, server, _)| Some(*server) == reader && between.contains(&event.number));
        let restored = restored.filter(|_| story.facts.is_empty()).map(|restored| takes_over(*restored));
        let is_won = |event: &&Event| {
            between.contains(&event.number) && event.kind == "role" && event.text_of("role") == Some("leader")
        };
        if story.steps.len() < STEPS_MAX {
            story.steps.extend(restored.or_else(|| said(record, before.iter().rfind(is_won)?)));
        }
    }
    story.steps = at_most(story.steps);
    Some(story)
}

/// The steps of the calls in one list that is short enough. The first step of each call and the very last one stay.
fn merged(calls: &[Served<'_>], describe: impl Fn(&Served<'_>) -> Vec<Step>) -> Vec<Step> {
    let of_call =
        |(call, served)| describe(served).into_iter().enumerate().map(move |(nth, step)| (call, nth == 0, step));
    let mut all: Vec<(usize, bool, Step)> = calls.iter().enumerate().flat_map(of_call).collect();
    all.sort_by_key(|(.., step)| step.event);
    while all.len() > STEPS_MAX {
        // A plain answer matters least, and then what became of the later call.
        let weight = |at: &usize| {
            let (call, is_first, Step { text, .. }) = &all[*at];
            let is_remarked = text.ends_with("was replaced") || text.ends_with("nothing for it");
            (*is_first, is_remarked, !text.contains(", and answers "), std::cmp::Reverse(*call))
        };
        all.remove((0..all.len() - 1).min_by_key(weight).expect("there are many"));
    }
    // After a step of another call, "it" would mean that one.
    let mut last = 0;
    let named = |(call, is_first, mut step): (usize, bool, Step)| {
        if std::mem::replace(&mut last, call) != call && !is_first {
            let what = shortened(calls[call].invoke.text_of("what").unwrap_or_default(), CALL_CHARS_MAX);
            step.text = format!("{what}: {}", step.text);
        }
        step
    };
    all.into_iter().map(named).collect()
}

fn takes_over((event, server, to): (&Event, u64, u64)) -> Step {
    step(event, format!("S{server} takes over a snapshot that ends with entry {to}"))
}

/// A read that was answered by a server that lacks the missing write.
fn old_answer(story: &mut Story, (write, read): (&Served<'_>, &Served<'_>), reader: Option<u64>) {
    let (Some((writer, wrote, has)), Some((Try { server, .. }, reply, applied))) = (write.answered(), read.answered())
    else {
        return;
    };
    let Some((_, EntryId { index: entry, .. })) = writer.entry.filter(|(_, entry)| applied < entry.index) else {
        return;
    };
    story.headline = format!("S{server} answers a read without entry {entry}, whose client had its answer already");
    let needs = "before a leader reads, it asks a majority whether it still leads, and applies all that is committed";
    story.hint = Some(match read.verdict(reader) {
        Some(Verdict::NotInLog) => format!("{needs}; or it takes the read through the log"),
        _ => needs.to_owned(),
    });
    story.facts = vec![
        fact(wrote, Field::Message, format!("S{} has applied up to {has}", writer.server)),
        fact(reply, Field::Message, format!("S{server} answers later, and has applied up to {applied}")),
    ];
}

impl<'a> Served<'a> {
    /// The call that `invoke` begins.
    fn find(record: &Record, events: &'a [Event], invoke: &'a Event) -> Self {
        let later = &events[events.partition_point(|event| event.number <= invoke.number)..];
        let is_result = |event: &Event| event.kind == "result" && event.number_of("invoke") == Some(invoke.number);
        let open = &later[..later.iter().position(is_result).unwrap_or(later.len())];
        let is = |event: &Event, kind, leg| event.kind == kind && event.text_of("leg") == Some(leg);
        let sent = open.iter().filter(|event| is(event, "send", "request") && event.node == invoke.node);
        // A clerk may ask for something else first, such as a session. Its last request is the call itself.
        let method = sent.clone().next_back().and_then(|last| last.text_of("method"));
        let sent = sent.filter(|event| event.text_of("method") == method);
        let calls: BTreeSet<Option<u64>> = sent.map(|event| event.number_of("call")).collect();
        let arrives = |event: &&Event, leg| is(event, "deliver", leg) && calls.contains(&event.number_of("call"));
        let restored = |event: &'a Event| {
            let to = match event.kind {
                "boot" => event.number_of("base")?,
                "snapshot" if origin(record, event)?.text_of("method") == Some("InstallSnapshot") => {
                    event.number_of("index")?
                }
                _ => 0,
            };
            (to > 0).then_some((event, event.number_of("server")?, to))
        };
        // The last `append` that each message has caused, by the number of its arrival.
        let appends = later.iter().filter(|event| event.kind == "append");
        let appended: BTreeMap<u64, &'a Event> =
            appends.filter_map(|event| Some((origin(record, event)?.number, event))).collect();
        Self {
            invoke,
            end: events.last().unwrap_or(invoke),
            tries: later
                .iter()
                .filter(|event| arrives(event, "request"))
                .map(|event| Try::find(events, event, appended.get(&event.number).copied()))
                .collect(),
            accepted: open.iter().rfind(|event| arrives(event, "reply")).and_then(|event| event.causes.last().copied()),
            restored: later.iter().filter_map(restored).collect(),
        }
    }

    /// The try whose answer the client has accepted, with the reply, and what its server had applied then.
    fn answered(&self) -> Option<(&Try<'a>, &'a Event, u64)> {
        self.tries.iter().find_map(|one| {
            let (reply, applied) = one.answer.filter(|(reply, _)| Some(reply.number) == self.accepted)?;
            Some((one, reply, applied))
        })
    }

    /// A snapshot that ends between two entries of the call, and was installed; by `reader`, if it
    /// installed one.
    fn parted(&self, reader: Option<u64>) -> Option<(&'a Event, u64, u64)> {
        let mut indexes: Vec<u64> = self.tries.iter().filter_map(|one| Some(one.entry?.1.index)).collect();
        indexes.sort_unstable();
        let parts = |to: u64| indexes.windows(2).any(|pair| (pair[0]..pair[1]).contains(&to));
        let mut all = self.restored.iter().copied().filter(|(_, _, to)| parts(*to));
        all.clone().find(|(_, server, _)| Some(*server) == reader).or_else(|| all.next())
    }

    /// The visible mistake in the call, if there is one.
    fn verdict(&self, reader: Option<u64>) -> Option<Verdict> {
        let (answered, reply, _) = self.answered()?;
        if answered.replaced.is_some_and(|(event, _)| event.number < reply.number) {
            return Some(Verdict::Replaced);
        }
        match self.tries.iter().filter(|one| one.entry.is_some() && one.replaced.is_none()).count() {
            0 => Some(Verdict::NotInLog),
            1 => None,
            _ if self.parted(reader).is_some() => Some(Verdict::TwiceBesideSnapshot),
            _ => Some(Verdict::Twice),
        }
    }

    /// What the client knows of its call, and what became of it in the log.
    fn facts(&self, verdict: Verdict) -> Option<Vec<Fact>> {
        let (answered, reply, _) = self.answered()?;
        let mut kept = self.tries.iter().filter(|one| one.replaced.is_none()).filter_map(|one| one.entry);
        let both = match verdict {
            Verdict::Replaced => [
                (answered.replaced?.0, format!("the call's entry {} is replaced", answered.entry?.1.index)),
                (reply, "the client gets an answer that it accepts".to_owned()),
            ],
            Verdict::Twice | Verdict::TwiceBesideSnapshot => {
                let ((_, first), (again, second)) = (kept.next()?, kept.next()?);
                let twice =
                    format!("it is appended as entries {} and {}, and takes effect again", first.index, second.index);
                [(self.invoke, "the client makes the call once".to_owned()), (again, twice)]
            }
            Verdict::NotInLog => return None,
        };
        Some(both.map(|(event, text)| fact(event, Field::Message, text)).into())
    }

    /// The event that carried the answer; the last one if there is none.
    fn answered_by(&self) -> u64 {
        self.answered().map_or(self.end.number, |(_, reply, _)| reply.number)
    }

    /// A step for the call, and one for each event that matters to the mistake.
    fn describe(&self, record: &Record, reader: Option<u64>, wrong: Option<Verdict>) -> Vec<Step> {
        let (mut steps, mut silent) = (Vec::new(), Vec::new());
        let answered = self.answered().map(|(one, ..)| one.arrival.number);
        let matters = |one: &&Try<'_>| one.entry.is_some() || answered.is_none_or(|it| it == one.arrival.number);
        let tries: Vec<&Try<'_>> = self.tries.iter().filter(matters).collect();
        let left_out = tries.len().saturating_sub(TRIES_SHOWN);
        let chosen = tries.iter().enumerate().filter(|(nth, _)| *nth + 1 < TRIES_SHOWN || *nth + 1 == tries.len());
        for (_, one) in chosen {
            let server = machine(record, one.server);
            let mut add = |event: &Event, what: &str| steps.push(step(event, format!("{server} {what}")));
            if let Some((event, EntryId { index, term })) = one.entry {
                add(event, &format!("appends it as entry {index} of term {term}"));
                // A server that has answered correctly may stop leading at any time.
                if let Some(event) = one.deposed.filter(|_| one.answer.is_none() || one.replaced.is_some()) {
                    add(event, "stops leading");
                }
                if let Some((event, term)) = one.replaced {
                    add(event, &format!("gets another entry {index}, of term {term}, in its place"));
                }
            } else if one.answer.is_none() {
                add(one.arrival, "has the request");
            }
            if let Some((event, applied)) = one.answer {
                let says = short(event.text_of("says").unwrap_or("nothing"), ANSWER_CHARS_MAX);
                let has = if one.entry.is_none() && wrong == Some(Verdict::NotInLog) {
                    ", and has appended nothing for it"
                } else if one.replaced.is_some_and(|(replaced, _)| replaced.number < event.number) {
                    ", although its entry was replaced"
                } else {
                    ""
                };
                add(event, &format!("has applied up to {applied}, and answers {says}{has}"));
            } else if let Some(event) = one.crashed {
                add(event, "crashes before it has answered");
            } else {
                silent.push(Step { place: None, ..step(self.end, format!("{server} has not answered")) });
            }
        }
        steps.extend(self.parted(reader).map(takes_over));
        steps.sort_by_key(|step| step.event);
        let (call, client) = (self.invoke.text_of("what").unwrap_or_default(), self.invoke.number_of("client"));
        let more = if left_out == 0 { String::new() } else { format!(" (and {left_out} more tries)") };
        let call = format!("client {} calls {}{more}", client.unwrap_or_default(), shortened(call, CALL_CHARS_MAX));
        let mut call = Step { place: None, ..step(self.invoke, call) };
        // That a server takes it into its log comes with the call.
        if let Some(first) = steps.first().filter(|first| first.text.contains(" appends it as entry ")).cloned() {
            call = Step { text: format!("{}; {}", call.text, first.text), ..first };
            steps.remove(0);
        }
        [call].into_iter().chain(steps).chain(silent).collect()
    }
}

impl<'a> Try<'a> {
    /// What became of the request that has come with `arrival`, and has caused `append`. A call may have thousands of
    /// tries, so each reads only its own part of the record.
    fn find(events: &'a [Event], arrival: &'a Event, append: Option<&'a Event>) -> Self {
        let server = arrival.number_of("to").unwrap_or_default();
        let after = |number: u64| events.partition_point(|event| event.number <= number);
        let here = |event: &&Event| node_of(event) == Some(server);
        let begin = after(arrival.number);
        let is_reply = |event: &&Event| event.kind == "send" && event.number_of("delivery") == Some(arrival.number);
        let reply = events[begin..].iter().find(is_reply);
        let end = reply.map_or(events.len(), |reply| after(reply.number) - 1);
        let open = || events[begin..end].iter().filter(here);
        let applied = |event: &Event| match event.kind {
            "applied" => event.number_of("index"),
            "boot" | "state" => event.number_of("applied"),
            _ => None,
        };
        let stops_leading = |event: &&Event| event.kind == "role" && event.text_of("before") == Some("leader");
        let entry = append.and_then(|event| Some((event, *entries(event).first()?)));
        let replaced = entry.and_then(|(event, was)| {
            let later = events[after(event.number)..].iter().filter(|event| event.kind == "append").filter(here);
            { later }.find_map(|event| {
                let new = entries(event).into_iter().find(|new| new.index == was.index && *new != was)?;
                Some((event, new.term))
            })
        });
        Self {
            arrival,
            server,
            entry,
            replaced,
            deposed: open().take_while(|event| event.kind != "crash").find(stops_leading),
            crashed: open().find(|event| event.kind == "crash"),
            answer: reply
                .map(|reply| (reply, events[..end].iter().rev().filter(here).find_map(applied).unwrap_or_default())),
        }
    }
}

/// The entries that an `append` adds.
fn entries(event: &Event) -> Vec<EntryId> {
    let indexes = event.number_of("from").unwrap_or_default()..;
    indexes.zip(numbers(event, "terms")).map(|(index, term)| EntryId { index, term }).collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::check::{Broken, Kind};
    use crate::events::testing::Written;

    /// A client on node 2 makes a call, and sends requests for it to servers.
    struct Call {
        written: Written,
        invoke: u64,
    }

    impl Call {
        fn new() -> Self {
            let mut written = Written::default();
            for server in [0, 1] {
                written.boots(server, 1, 0);
            }
            let invoke = written.add(2, "invoke", 0, &[("client", 7_u64.into()), ("what", "Get".into())]);
            Self { written, invoke }
        }

        /// The request leaves, and arrives; returns the event of its arrival.
        fn asks(&mut self, server: u32, call: u64) -> u64 {
            let request = ("Get", "request", call);
            let sent = self.written.message("send", (2, server), request, 0, &[]);
            self.written.message("deliver", (2, server), request, sent, &[])
        }

        /// The reply leaves, arrives, and is the call's result.
        fn answers(&mut self, server: u32, call: u64, arrival: u64) {
            let (reply, fields) = (("Get", "reply", call), [("delivery", arrival.into()), ("says", "Ok".into())]);
            let sent = self.written.message("send", (server, 2), reply, arrival, &fields);
            self.written.message("deliver", (server, 2), reply, sent, &fields);
            self.written.add(2, "result", sent, &[("invoke", self.invoke.into())]);
        }

        fn described(self) -> (Option<Verdict>, Vec<String>) {
            let record = self.written.record();
            let invoke = record.event(self.invoke).expect("it is there");
            let served = Served::find(&record, &record.events, invoke);
            let reader = served.answered().map(|(one, ..)| one.server);
            let wrong = served.verdict(reader);
            let steps = served.describe(&record, reader, wrong);
            (wrong, steps.iter().map(|step| format!("{} {}", step.event, step.text)).collect())
        }
    }

    #[test]
    fn an_answer_to_a_call_whose_entry_was_replaced_is_found_3a() {
        for is_replaced in [false, true] {
            let mut call = Call::new();
            let arrival = call.asks(0, 1);
            call.written.appends(0, arrival, 1, &[1]);
            if is_replaced {
                call.written.appends(0, 0, 1, &[2]);
            }
            call.written.add(0, "applied", 0, &[("server", 0_u64.into()), ("index", 1_u64.into())]);
            call.answers(0, 1, arrival);
            let (verdict, lines) = call.described();
            assert_eq!(verdict, is_replaced.then_some(Verdict::Replaced));
            let expected: &[&str] = if is_replaced {
                &[
                    "6 client 7 calls Get; S0 appends it as entry 1 of term 1",
                    "7 S0 gets another entry 1, of term 2, in its place",
                    "9 S0 has applied up to 1, and answers Ok, although its entry was replaced",
                ]
            } else {
                &[
                    "6 client 7 calls Get; S0 appends it as entry 1 of term 1",
                    "8 S0 has applied up to 1, and answers Ok",
                ]
            };
            assert_eq!(lines, expected);
        }
    }

    #[test]
    fn a_call_without_an_entry_or_an_answer_is_found_3a() {
        let mut call = Call::new();
        let arrival = call.asks(1, 1);
        call.written.appends(1, 0, 1, &[1]); // The request did not cause it.
        call.answers(1, 1, arrival);
        let (verdict, lines) = call.described();
        assert_eq!(verdict, Some(Verdict::NotInLog));
        assert!(
            lines[1].ends_with("S1 has applied up to 0, and answers Ok, and has appended nothing for it"),
            "{lines:?}"
        );

        let mut call = Call::new();
        call.asks(1, 1);
        let (verdict, lines) = call.described();
        assert_eq!(
            (verdict, &lines[1..]),
            (None, &["5 S1 has the request", "5 S1 has not answered"].map(str::to_owned)[..])
        );
    }

    /// S0 is deposed with the call's entry, and waits; S1 crashes with it.
    #[test]
    fn a_call_that_is_never_answered_is_followed_to_its_end_3a() {
        let mut call = Call::new();
        for server in [0, 1] {
            let arrival = call.asks(server, u64::from(server) + 1);
            call.written.appends(server, arrival, 1, &[1]);
        }
        call.written.add(0, "role", 0, &[("server", 0_u64.into()), ("before", "leader".into())]);
        call.written.add(1, "crash", 0, &[("target", 1_u64.into())]);
        let (_, lines) = call.described();
        assert_eq!(
            lines,
            [
                "6 client 7 calls Get; S0 appends it as entry 1 of term 1",
                "9 S1 appends it as entry 1 of term 1",
                "10 S0 stops leading",
                "11 S1 crashes before it has answered",
                "11 S0 has not answered",
            ]
        );
    }

    #[test]
    fn a_request_for_a_session_is_no_try_of_the_call_3a() {
        let mut call = Call::new();
        let [_, session] =
            ["send", "deliver"].map(|kind| call.written.message(kind, (2, 0), ("Open", "request", 1), 0, &[]));
        call.written.appends(0, session, 1, &[1]);
        let arrival = call.asks(0, 2);
        call.written.appends(0, arrival, 2, &[1]);
        call.answers(0, 2, arrival);
        let (verdict, lines) = call.described();
        assert_eq!((verdict, &*lines[0]), (None, "9 client 7 calls Get; S0 appends it as entry 2 of term 1"));
    }

    #[test]
    fn each_of_two_long_calls_keeps_its_name_3a() {
        let mut written = Written::default();
        (0..4).for_each(|_| _ = ["Put", "Get"].map(|what| written.add(2, "invoke", 0, &[("what", what.into())])));
        let record = written.record();
        let calls = [0, 1].map(|at| Served::find(&record, &record.events, &record.events[at]));
        let own = |call: &Served<'_>| {
            let events = record.events.iter().filter(|event| event.fields == call.invoke.fields);
            events.map(|event| step(event, event.number.to_string())).collect()
        };
        assert_eq!(
            merged(&calls, own).iter().map(|step| &*step.text).collect::<Vec<_>>(),
            ["1", "2", "Put: 5", "7", "Get: 8"]
        );
    }

    #[test]
    fn a_call_is_said_to_be_executed_twice_only_if_a_client_saw_that_3a() {
        for (rule, is_said) in [("ExactlyOnce", true), ("Linearizable", false)] {
            let mut call = Call::new();
            let arrivals = [1, 2].map(|number| call.asks(0, number));
            (1..).zip(arrivals).for_each(|(index, arrival)| _ = call.written.appends(0, arrival, index, &[1]));
            call.answers(0, 2, arrivals[1]);
            call.written.add(2, "violation", 0, &[]);
            let broken = Broken::new(Kind::NotLinearizable, rule, "").since([Duration::from_millis(call.invoke)]);
            let story = Story::of(&call.written.record(), 2, Some(&broken));
            assert_eq!((story.headline.contains("twice"), story.facts.len() == 2), (is_said, is_said), "{story:?}");
        }
    }

    #[test]
    fn a_call_that_is_in_the_log_twice_is_found_with_the_snapshot_between_3b() {
        for snapshot in [None, Some(1), Some(2)] {
            let mut call = Call::new();
            for (number, index) in [(1, 1), (2, 2)] {
                let arrival = call.asks(0, number);
                call.written.appends(0, arrival, index, &[1]);
                if number == 2 {
                    call.answers(0, 2, arrival);
                }
            }
            if let Some(base) = snapshot {
                call.written.boots(0, 1, base);
            }
            let (verdict, lines) = call.described();
            let is_between = snapshot == Some(1);
            assert_eq!(
                verdict,
                Some(if is_between { Verdict::TwiceBesideSnapshot } else { Verdict::Twice }),
                "{snapshot:?}"
            );
            assert_eq!(
                lines.iter().any(|line| line.ends_with("S0 takes over a snapshot that ends with entry 1")),
                is_between
            );
        }
    }
}
