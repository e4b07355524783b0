//! An election timer that rings too early, too late or never: each time that the server has set it.
//!
//! Boundary: as `mod.rs`. Which reasons count is judged elsewhere.

use labsim::record::{Event, Value};

use super::failed::fact;
use super::requests::is_refusal;
use super::sentences::heard;
use super::{Failed, Field, Story, step};
use crate::events::node_of;
use crate::events::why::origin;
use crate::events::words::{moment, seconds, time_of};

/// How many of the last settings have a step.
const SETTINGS_SHOWN: usize = 3;

/// How the timer was set, with the message or the candidacy behind it. None if the record does not show it.
pub(super) fn set(failed: &Failed<'_>) -> Option<Story> {
    let server = failed.server()?;
    let is_set = |event: &&Event| event.kind == "deadline" && node_of(event) == Some(server);
    let settings: Vec<&Event> = failed.before.iter().rev().filter(is_set).take(SETTINGS_SHOWN).collect();
    let mut steps: Vec<_> = settings.iter().map(|event| Some(step(event, setting(failed, server, event)))).collect();
    // A candidacy that ends the run has set the timer once more.
    let is_candidacy = |event: &Event| origin(failed.record, event).is_some_and(|cause| cause.kind == "timer");
    let skipped = usize::from(!failed.broken.is_omission && settings.len() > 1 && is_candidacy(settings[0]));
    let last = *settings.get(skipped)?;
    let (term, due) = (failed.life(server, last)?.term, last.field("due_us").and_then(time_of));
    let of_leader = |event: &Event| {
        event.kind == "deliver" && event.field("prev").is_some() && event.number_of("term") >= Some(term)
    };
    let unheeded =
        failed.last(server, |event| (last.number..settings[0].number).contains(&event.number) && of_leader(event));
    let both = if let Some(arrival) = unheeded.filter(|_| !failed.broken.is_omission) {
        steps.push(Some(step(arrival, format!("{}; its election timer stays as it is", reason(failed, arrival)?))));
        Some((arrival, [format!("S{server} hears from its leader"), "its election timer is not restarted".to_owned()]))
    } else if let Some(due) = due.filter(|due| failed.broken.is_omission && *due < failed.end.at) {
        let rings = format!("S{server}'s timer should ring at {} s", seconds(due));
        Some((last, [rings, format!("at {} s it has started no election", seconds(failed.end.at))]))
    } else {
        let is_refused_vote =
            |cause: &&Event| cause.text_of("method") == Some("RequestVote") && is_refused(failed, cause);
        let texts = [format!("S{server} refuses a vote"), "it restarts its election timer".to_owned()];
        origin(failed.record, last).filter(is_refused_vote).map(|_| (last, texts))
    };
    let facts = both.map_or_else(Vec::new, |(event, texts)| texts.map(|text| fact(event, Field::Message, text)).into());
    let mut story = failed.story(steps, facts);
    if failed.broken.is_omission {
        story.headline = format!("S{server} does not start an election in time");
        story.steps.last_mut()?.text.clone_from(&story.headline);
    }
    Some(story)
}

/// A message that has arrived, and whether it was refused.
fn reason(failed: &Failed<'_>, arrival: &Event) -> Option<String> {
    Some(heard(arrival)? + if is_refused(failed, arrival) { " (refused)" } else { "" })
}

fn is_refused(failed: &Failed<'_>, arrival: &Event) -> bool {
    failed.before.iter().any(|event| event.number_of("delivery") == Some(arrival.number) && is_refusal(event))
}

fn setting(failed: &Failed<'_>, server: u64, event: &Event) -> String {
    let reason = origin(failed.record, event).and_then(|cause| match cause.kind {
        "deliver" => reason(failed, cause),
        "timer" => Some(format!("S{server} times out")),
        _ => None,
    });
    let timer = match event.field("due_us") {
        Some(Value::Nothing) | None => "it has no election timer now".to_owned(),
        Some(_) => format!("its election timer will ring at {} s", seconds(moment(event, "due_us"))),
    };
    match reason {
        Some(reason) => format!("{reason}; {timer}"),
        None => format!("S{server}: {timer}"),
    }
}

#[cfg(test)]
mod tests {
    use crate::check::{Broken, Kind};
    use crate::events::testing::Written;
    use crate::story::Story;

    #[test]
    fn a_timer_has_the_message_that_restarted_it_2a() {
        let mut written = Written::default();
        written.boots(0, 3, 0);
        let term = [("term", 3_u64.into())];
        let beat = written.message("deliver", (1, 0), ("AppendEntries", "request", 1), 0, &term);
        let due = |at: f64| [("server", 0_u64.into()), ("due_us", labsim::record::Value::Fraction(at))];
        written.add(0, "deadline", beat, &due(300_000.0));
        let asked = written.message("deliver", (2, 0), ("RequestVote", "request", 2), 0, &term);
        written.add(0, "deadline", asked, &due(450_000.0));
        written.add(2, "violation", 0, &[]);
        let message = "S0 is a follower in term 3; it has not become a candidate";
        let broken = Broken::new(Kind::Liveness, "Followers.2", message).by_omission();
        let steps = Story::of(&written.record(), 3, Some(&broken)).steps;
        assert_eq!(
            steps.iter().map(|step| &*step.text).collect::<Vec<_>>(),
            [
                "S0 hears from S1, the leader of term 3; its election timer will ring at 0.300 s",
                "S2 asks S0 for its vote in term 3; its election timer will ring at 0.450 s",
                "S0 does not start an election in time",
            ]
        );
    }
}
