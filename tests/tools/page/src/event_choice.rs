//! Chooses the events that a page contains.
//!
//! The page of a long run shows only its end in full. In the earlier part it shows a few kinds of events, and the
//! servers' states at those events must still be right. The page therefore also contains *hidden* events, which it
//! only replays: the changes of state between two shown events that no later change overwrites.

use std::collections::HashSet;

use labsim::record::{Event, Record};

/// The framework's kinds of events that the page shows, or needs to reconstruct the servers' states.
const SHOWN: [&str; 43] = [
    "append",
    "applied",
    "apply",
    "boot",
    "call",
    "check",
    "clock",
    "commit",
    "crash",
    "cut",
    "deadline",
    "deliver",
    "duplicate",
    "fail",
    "heal",
    "installed",
    "members",
    "invoke",
    "link",
    "loss",
    "no_reply",
    "note",
    "order",
    "pause",
    "progress",
    "restart",
    "result",
    "resume",
    "return",
    "role",
    "saved",
    "send",
    "snapshot",
    "stall",
    "stall_end",
    "state",
    "sync",
    "term",
    "truncate",
    "values",
    "violation",
    "vote",
    "warning",
];
/// The framework's kinds of events that the page omits. A kind that is in neither list belongs to a lab.
const OMITTED: [&str; 16] = [
    "compact",
    "decision",
    "diversion",
    "flow",
    "group",
    "kill",
    "lock_wait",
    "preempt",
    "probe",
    "recovered",
    "recovery",
    "service_stall",
    "thread",
    "thread_end",
    "timer",
    "write",
];
/// The maximum number of events that the page shows in full, which is as many as a browser loads in a second. A longer
/// run shows its last events in full. Before those, the page keeps only the kinds in `ALWAYS_SHOWN`, a lab's own
/// events, the events that the story cites, and the client calls that are still pending. A run with named groups also
/// keeps up to this many events outside the groups.
const EVENTS_MAX: usize = 30_000;
const ALWAYS_SHOWN: [&str; 14] = [
    "boot", "clock", "crash", "cut", "heal", "link", "members", "pause", "restart", "resume", "role", "term", "vote",
    "warning",
];
/// The kinds of events that replace one part of a server's state, so that only the last of them matters.
const REPLACING: [&str; 6] = ["applied", "commit", "progress", "saved", "state", "values"];
/// The kinds of events that edit a server's log. Only a later `state` event overwrites them.
const EDITING: [&str; 3] = ["append", "snapshot", "truncate"];

/// An event that the page contains.
#[derive(Clone, Copy)]
pub(crate) struct Chosen<'a> {
    pub(crate) event: &'a Event,
    /// True if the page only replays the event, and does not show it.
    pub(crate) is_hidden: bool,
}

/// Returns true if a lab has recorded this event: it has a narration, or a kind that the framework does not have.
pub(crate) fn is_of_lab(event: &Event) -> bool {
    event.field("narration").is_some() || !(SHOWN.contains(&event.kind) || OMITTED.contains(&event.kind))
}

/// Returns true if the page includes this event even when the story does not cite it.
fn is_shown(event: &Event) -> bool {
    // A polling thread has thousands of timers that lead to nothing.
    let is_cause = event.kind == "timer" && event.number_of("led_to").is_some();
    is_cause || event.field("is_linked").is_some() || SHOWN.contains(&event.kind) || is_of_lab(event)
}

fn changes_state(event: &Event) -> bool {
    (REPLACING.contains(&event.kind) || EDITING.contains(&event.kind)) && !is_of_lab(event)
}

/// Returns the page's events in order. For a long run, it notes in `header` where the complete part begins.
pub(crate) fn choose<'a>(header: &mut serde_json::Value, record: &'a Record) -> Vec<Chosen<'a>> {
    let of_story = ["steps", "facts"].into_iter().filter_map(|name| header["story"][name].as_array()).flatten();
    let named: HashSet<u64> =
        of_story.chain([&header["story"]["neighbour"]]).filter_map(|step| step["event"].as_u64()).collect();
    let is_wanted = |event: &&Event| is_shown(event) || named.contains(&event.number);
    let shown: Vec<&Event> = record.events.iter().filter(is_wanted).collect();
    let Some(first) = first_whole(&shown, EVENTS_MAX) else {
        return shown.into_iter().map(|event| Chosen { event, is_hidden: false }).collect();
    };
    header["whole_from_us"] = (first.at.as_micros() as u64).into();
    // The `state` events of all servers are consecutive, and the state is complete only after the last of them.
    let (early, late) = shown.split_at(shown.partition_point(|event| event.number < first.number));
    let last = late.iter().take_while(|event| event.kind == "state").last().unwrap_or(&first);
    header["whole_from"] = last.number.into();

    let outside = outside_groups(record, header, &shown);
    let outside = &outside[outside.len().saturating_sub(EVENTS_MAX)..];
    let results = early.iter().filter(|event| event.kind == "result");
    let answered: HashSet<u64> = results.filter_map(|event| event.number_of("invoke")).collect();
    // A cited call keeps both of its ends, or else it would seem never to return.
    let cited: HashSet<u64> = named.iter().filter_map(|number| invoke_of(record.event(*number)?)).collect();
    let mut chosen = thinned(early, &|event| {
        ALWAYS_SHOWN.contains(&event.kind)
            || named.contains(&event.number)
            || is_of_lab(event)
            || outside.binary_search(&event.number).is_ok()
            || invoke_of(event).is_some_and(|invoke| cited.contains(&invoke) || !answered.contains(&invoke))
    });
    chosen.extend(late.iter().map(|event| Chosen { event, is_hidden: false }));
    chosen
}

/// Returns the number of the `invoke` event of the client call that `event` begins or ends.
fn invoke_of(event: &Event) -> Option<u64> {
    match event.kind {
        "invoke" => Some(event.number),
        "result" => event.number_of("invoke"),
        _ => None,
    }
}

/// Returns the events that `is_kept` accepts, and the changes that lead to the servers' states at each of them.
fn thinned<'a>(events: &[&'a Event], is_kept: &dyn Fn(&Event) -> bool) -> Vec<Chosen<'a>> {
    let mut chosen = Vec::new();
    // The servers and kinds of the changes that follow before the next shown event.
    let mut later = HashSet::new();
    for section in events.chunk_by(|one, next| one.at == next.at && one.thread == next.thread).rev() {
        // The diagram has one mark for all changes of a critical section, so they stay together.
        let has_mark = section.iter().any(|event| is_kept(event));
        for &event in section.iter().rev() {
            if is_kept(event) || has_mark && changes_state(event) && event.kind != "state" {
                later.clear();
                chosen.push(Chosen { event, is_hidden: false });
            } else if changes_state(event) {
                let server = event.number_of("server");
                let is_needed = if EDITING.contains(&event.kind) {
                    !later.contains(&(server, "state"))
                } else {
                    later.insert((server, event.kind))
                };
                chosen.extend(is_needed.then_some(Chosen { event, is_hidden: true }));
            }
        }
    }
    chosen.reverse();
    chosen
}

/// Returns the first event of the final part of a long run, which the page shows in full; earlier events are thinned
/// out. Returns `None` if `shown` has at most `events_max` events. It prefers a point at which all servers' states were
/// recorded.
fn first_whole<'a>(shown: &[&'a Event], events_max: usize) -> Option<&'a Event> {
    let wanted = shown.len().checked_sub(events_max).filter(|wanted| *wanted > 0)?;
    let is_first = |at: usize| shown[at].kind == "state" && shown[at - 1].kind != "state";
    let first = (wanted..shown.len()).find(|at| is_first(*at)).unwrap_or(wanted);
    Some(shown[first])
}

/// Returns the numbers of the events that the page draws while all named groups are collapsed: client calls, and the
/// messages that enter or leave a group. The list is empty for a run without named groups.
fn outside_groups(record: &Record, header: &serde_json::Value, shown: &[&Event]) -> Vec<u64> {
    if !header["groups"].as_array().is_some_and(|groups| groups.iter().any(|group| group["name"].is_string())) {
        return Vec::new();
    }
    // A server is called `GROUP/S0`, or `S0` in the group without a name.
    let group_of = |event: &Event, end| {
        let name = record.nodes.get(event.number_of(end)? as usize)?;
        name.rsplit_once('S').map(|(group, _)| group)
    };
    let is_outside = |event: &&&Event| match event.kind {
        "send" | "deliver" | "loss" | "duplicate" | "no_reply" => group_of(event, "from") != group_of(event, "to"),
        kind => matches!(kind, "invoke" | "result"),
    };
    shown.iter().filter(is_outside).map(|event| event.number).collect()
}

/// Returns the earlier events that the page shows as the causes of `event`. A cause of a kind that the page omits is
/// replaced by the nearest shown event in its own chain of causes. That chain ends at a timer, because what a thread
/// did before it slept does not count as a cause.
pub(crate) fn causes<'a>(record: &'a Record, event: &'a Event) -> impl Iterator<Item = &'a Event> {
    let shown = |cause: &u64| {
        let mut cause = record.event(*cause)?;
        while !is_shown(cause) || cause.kind == "state" {
            cause = match cause.kind {
                "timer" => None,
                "state" => before_states(record, cause),
                _ => record.event(*cause.causes.last()?),
            }?;
        }
        Some(cause)
    };
    event.causes.iter().filter(|_| event.kind != "timer").filter_map(shown)
}

/// Returns the last event of a thread before it recorded all servers' states. Those `state` events have no causes, and
/// would end the chain.
fn before_states<'a>(record: &'a Record, state: &Event) -> Option<&'a Event> {
    let earlier = &record.events[..record.events.partition_point(|event| event.number < state.number)];
    earlier.iter().rfind(|event| event.thread == state.thread && event.kind != "state")
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn shown_numbers(header: &mut serde_json::Value, record: &Record) -> Vec<u64> {
        choose(header, record).iter().filter(|chosen| !chosen.is_hidden).map(|chosen| chosen.event.number).collect()
    }

    #[test]
    fn a_long_run_is_whole_from_a_recorded_state_on() {
        let event = |number: u64, kind: &'static str| Event {
            number,
            at: Duration::from_micros(number),
            node: None,
            thread: 0,
            kind,
            causes: Vec::new(),
            fields: Vec::new(),
        };
        let of = |length: u64| -> Vec<Event> {
            let kind = |number: u64| ["role", "state", "state", "send", "append"][(number % 5) as usize];
            (1..=length).map(|number| event(number, kind(number))).collect()
        };
        let events = of(20);
        let shown: Vec<&Event> = events.iter().collect();
        assert_eq!(first_whole(&shown, 20), None);
        assert_eq!(first_whole(&shown, 12).map(|event| event.number), Some(11), "the first state after event 8");

        let record = Record { events: of(EVENTS_MAX as u64 * 2), ..Record::default() };
        let mut header = serde_json::json!({"story": {"steps": [{"event": 3}]}});
        let shown = shown_numbers(&mut header, &record);
        assert_eq!(shown[..4], [3, 5, 10, 15], "a step, and the roles");
        assert!(shown.len() > EVENTS_MAX && header["whole_from_us"].as_u64() > Some(0));
    }

    #[test]
    fn a_long_run_keeps_the_early_events_outside_its_named_groups() {
        let event = |number: u64| {
            let (kind, fields) = match number {
                2 => ("send", vec![("from", 2_u64.into()), ("to", 0_u64.into())]),
                4 => ("ballot", vec![("narration", "g1/S0 answers".into())]),
                5 => ("invoke", Vec::new()),
                6 => ("result", vec![("invoke", 5_u64.into())]),
                7 => ("invoke", Vec::new()),
                _ => ("send", vec![("from", 0_u64.into()), ("to", 1_u64.into())]),
            };
            Event { number, at: Duration::ZERO, node: None, thread: 0, kind, causes: Vec::new(), fields }
        };
        let (events, nodes) = ((1..=EVENTS_MAX as u64 + 9).map(event).collect(), ["g1/S0", "g1/S1", "C0"]);
        let record = Record { events, nodes: nodes.map(str::to_owned).into(), ..Record::default() };
        let mut with_groups = serde_json::json!({"groups": [{"name": "g1"}]});
        assert_eq!(shown_numbers(&mut with_groups, &record)[..6], [2, 4, 5, 6, 7, 10]);
        assert_eq!(shown_numbers(&mut serde_json::json!({}), &record)[..3], [4, 7, 10], "call 7 is pending");
        for end in [5, 6] {
            let mut cites_call = serde_json::json!({"story": {"steps": [{"event": end}]}});
            assert_eq!(shown_numbers(&mut cites_call, &record)[..5], [4, 5, 6, 7, 10], "the story cites event {end}");
        }
    }

    #[test]
    fn a_chain_of_causes_leads_through_recorded_states() {
        let event = |number: u64, kind, causes: &[u64]| Event {
            number,
            at: Duration::ZERO,
            node: None,
            thread: 0,
            kind,
            causes: causes.to_vec(),
            fields: Vec::new(),
        };
        let events =
            vec![event(1, "deliver", &[]), event(2, "state", &[]), event(3, "state", &[]), event(4, "send", &[3])];
        let record = Record { events, ..Record::default() };
        assert_eq!(Vec::from_iter(causes(&record, &record.events[3]).map(|cause| cause.number)), [1]);
    }

    #[test]
    fn the_omitted_part_keeps_the_changes_that_nothing_overwrites() {
        // The kind, the server and the microsecond of each event, and whether the page hides it.
        let cases = [
            ("commit", 0, 1, None),
            ("append", 0, 2, None),
            ("append", 1, 3, Some(true)),
            ("state", 0, 4, Some(true)),
            ("commit", 1, 5, Some(true)),
            ("commit", 0, 6, Some(true)),
            ("send", 0, 7, None),
            ("term", 0, 8, Some(false)),
            ("truncate", 0, 8, Some(false)),
            ("commit", 0, 9, Some(true)),
        ];
        let events = Vec::from_iter(cases.iter().zip(1..).map(|(&(kind, server, at, _), number)| {
            let fields = vec![("server", labsim::record::Value::Number(server))];
            Event { number, at: Duration::from_micros(at), node: None, thread: 0, kind, causes: Vec::new(), fields }
        }));
        let chosen = thinned(&Vec::from_iter(&events), &|event| event.kind == "term");
        for (event, (.., is_hidden)) in events.iter().zip(cases) {
            let found = chosen.iter().find(|chosen| chosen.event.number == event.number);
            assert_eq!(found.map(|chosen| chosen.is_hidden), is_hidden, "event {}", event.number);
        }
    }
}
