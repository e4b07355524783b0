//! Explains failures in which a server ignores a message that has a higher term or comes from the leader of the
//! server's own term.

use super::sentences::heard;
use super::{FailedRun, Story, step};
use grading::check::Code;

/// Explains a failure in which a server ignored a higher term or its leader. It shows the ignored message, and returns
/// `None` if that was not recorded.
pub(super) fn ignored(failed: &FailedRun<'_>) -> Option<Story> {
    let (server, finding) = (failed.server()?, failed.finding);
    let of_leader = finding.code == Code::CandidateIgnoresLeader;
    let term = if of_leader { finding.term? } else { finding.expected? };
    let sender = failed.peer().filter(|_| finding.code != Code::HigherTermNotAdopted);
    let arrival = failed.last(server, |event| {
        let message = event.arrived().filter(|message| message.term == term && (message.is_of_leader() || !of_leader));
        message.is_some_and(|message| sender.is_none_or(|sender| sender == message.from))
            && finding.since.is_none_or(|since| event.at <= since)
    })?;
    let message = arrival.arrived()?;
    let request = failed.request_of(message).filter(|_| !message.is_request).and_then(|sent| failed.described(sent));
    Some(failed.story([failed.role(server, arrival), request, Some(step(arrival, heard(message)))]))
}
