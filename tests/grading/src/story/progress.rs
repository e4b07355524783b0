//! A leader that lasts, and a follower that does not get its entries or its commit index.
//!
//! Boundary: as `mod.rs`.

use labsim::record::Event;

use super::failed::fact;
use super::sentences::{log, said};
use super::{Failed, Field, Story, step};
use crate::events::Life;
use crate::events::words::is;

/// From this number of refusals on, they matter more than the elections before them.
const REFUSALS_MANY: usize = 5;

/// A follower refuses one request after the other.
pub(super) fn refusals(failed: &Failed<'_>) -> Option<Story> {
    let headline = "A follower refuses request after request, and does not catch up in time".to_owned();
    Some(Story { headline, ..exchange(failed, REFUSALS_MANY)? })
}

/// A follower lacks entries or the commit index, or the leader itself does not commit.
pub(super) fn follower_behind(failed: &Failed<'_>) -> Option<Story> {
    exchange(failed, 0)
}

/// The first and the last request to the follower that is furthest behind, and its answers. None if there is no leader,
/// or all is committed.
fn exchange(failed: &Failed<'_>, refusals_min: usize) -> Option<Story> {
    let since = failed.broken.waited_since?;
    let is_up = |server: u64| Some((server, failed.now(server)?));
    let leaders = (0..failed.servers as u64).filter_map(is_up).filter(|(_, life)| life.role == "leader");
    let (leader, own) = leaders.max_by_key(|(_, life)| life.term)?;
    let followers = failed.fold.joined_to(leader).into_iter().filter_map(is_up);
    let (peer, theirs) = followers.min_by_key(|(_, life)| (life.last() == own.last(), life.commit))?;
    let ends = |server, life: &Life| format!("S{server} has {}", log(life.last()));
    let commits = |server, life: &Life| format!("S{server} has committed up to {}", life.commit);
    let texts = if theirs.last() != own.last() {
        [ends(leader, own), ends(peer, theirs)]
    } else if theirs.commit < own.commit {
        [commits(leader, own), commits(peer, theirs)]
    } else if own.commit < own.last().0 {
        [format!("each server that S{leader} reaches has entry {}", own.last().0), commits(leader, own)]
    } else {
        return None;
    };

    let won = failed.role(leader, failed.end)?;
    let messages = |kind, leg, from, to| -> Vec<&Event> {
        let is_it = |event: &&Event| {
            let is_between = (event.number_of("from"), event.number_of("to")) == (Some(from), Some(to));
            let is_leaders = event.text_of("leg") == Some(leg) && event.text_of("method") != Some("RequestVote");
            event.kind == kind && event.at >= since.max(won.at) && is_between && is_leaders
        };
        failed.before.iter().filter(is_it).collect()
    };
    let (requests, answers) = (messages("send", "request", leader, peer), messages("deliver", "reply", peer, leader));
    let refused = answers.iter().filter(|answer| answer.field("success").is_some() && !is(answer, "success")).count();
    let counted = format!(
        "While the test waits, S{leader} sends {} requests to S{peer}; {} answers say yes, and {refused} say no",
        requests.len(),
        answers.len() - refused
    );
    let [first, last] = [requests.first(), requests.last()].map(|request| said(failed.record, request?));
    let final_one =
        answers.iter().chain(&requests).max_by_key(|event| event.number).filter(|_| failed.record.dropped == 0);
    let steps = [Some(won), first, last, final_one.map(|event| step(event, counted))];
    let facts = texts.map(|text| fact(failed.end, Field::Message, text)).into();
    (refused >= refusals_min).then(|| failed.story(steps, facts))
}
