//! Guesses why an election started late on a server that does not publish its timer.
//!
//! A timer that expired at some time was last reset about one timeout earlier. The suspects are the events of that
//! period at which Raft allows no reset.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::watch::at;
use crate::watch::state_change_locations::Section;

/// The maximum number of events that a guess lists. A longer list would not help.
const SUSPECTS_MAX: usize = 3;

/// An event at which a server must not reset its election timer.
#[derive(Clone, Copy, Debug)]
pub(super) struct NonReason {
    pub(super) at: Duration,
    pub(super) occasion: Occasion,
    /// The critical section in which the server handled the event, if it is known.
    pub(super) section: Section,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Occasion {
    AdoptedTerm,
    DeniedVote,
    /// The denied request had a higher term, so the server may have reset its timer when it stepped down.
    DeniedVoteInNewTerm,
    RejectedLeader,
    ReceivedReply,
}

/// The events at which a reset of the timer would explain a late election, oldest first.
#[derive(Default)]
pub(super) struct Suspects(Vec<NonReason>);

impl Suspects {
    /// Selects those of `events` that happened in `period`.
    pub(super) fn within(period: RangeInclusive<Duration>, events: Vec<NonReason>) -> Self {
        Self(events.into_iter().filter(|event| period.contains(&event.at)).collect())
    }

    pub(super) fn times(&self) -> impl Iterator<Item = Duration> {
        self.0.iter().map(|suspect| suspect.at)
    }

    /// Returns the critical section that handled all suspects. If they have different ones, any choice may be wrong.
    pub(super) fn section(&self) -> Section {
        let first = self.0.first()?.section;
        first.filter(|_| self.0.iter().all(|suspect| suspect.section == first))
    }

    /// Returns a guess that lists all suspects, unless there are too many. Replies alone are no evidence, because they
    /// follow every election.
    pub(super) fn guess(&self) -> Option<String> {
        if self.0.len() > SUSPECTS_MAX || self.0.iter().all(|suspect| suspect.occasion == Occasion::ReceivedReply) {
            return None;
        }
        let listed = Vec::from_iter(self.0.iter().map(|it| format!("{} at {}", it.occasion.words(), at(it.at))));
        Some(format!("the server reset its timer when it {}, which is no reason to do so", listed.join(", or ")))
    }
}

impl Occasion {
    fn words(self) -> &'static str {
        match self {
            Self::AdoptedTerm => "adopted a higher term",
            Self::DeniedVote => "denied a vote",
            Self::DeniedVoteInNewTerm => "saw a higher term and denied a vote",
            Self::RejectedLeader => "rejected a leader from an earlier term",
            Self::ReceivedReply => "received a reply",
        }
    }
}
