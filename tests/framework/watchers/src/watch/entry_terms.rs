//! Checks that no request names an entry from a later term than its own (EntryIdentity, §5.3). It needs no views.
//!
//! A server enters a term before it stores an entry from that term, so such a request has a wrong term in it. Its
//! receivers compare logs by that term, and would be blamed for decisions that are correct.
//!
//! There is one exception. A candidate's thread may read the log late, when a later leader has already extended it.
//! That RequestVote belongs to an election that is over, so it is harmless. Replies name no entries.

use raft_interface::{EntryId, Term};

use super::server_map::ServerMap;
use super::watcher::{CheckResult, Watcher};
use super::{AboutEntry, ClusterModel, MessageEvent, RaftMessage};
use testbed::check::{Code, Finding};

/// The watcher that compares the entries that a request names with the request's own term.
#[derive(Debug, Default)]
pub(super) struct EntryTerms {
    /// For each server, the highest term of a message that it has sent or received, also before a restart. A restart
    /// that keeps the log but loses the term is reported as `term-forgotten`.
    highest_terms: ServerMap<Term>,
}

impl Watcher for EntryTerms {
    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        let highest = self.highest_terms.or_default(if event.leaves { event.from } else { event.to });
        *highest = event.term().max(*highest);
        if !event.leaves {
            return Ok(());
        }

        let (method, later) = match event.payload {
            RaftMessage::RequestVote(args) => {
                let shown = model.server(event.from).last_view.map_or(0, |view| view.term);
                ("RequestVote", first_after_term(shown.max(*highest), [args.last]))
            }
            RaftMessage::AppendEntries(args) => {
                let id = |(offset, term)| EntryId { term, index: args.prev.index.saturating_add(offset) };
                let carried = (1..).zip(args.entries.iter().map(|entry| entry.term)).map(id);
                ("AppendEntries", first_after_term(args.term, std::iter::once(args.prev).chain(carried)))
            }
            RaftMessage::InstallSnapshot(args) => {
                ("InstallSnapshot", first_after_term(args.term, [args.last_included]))
            }
            RaftMessage::Vote(_) | RaftMessage::Appended(_) | RaftMessage::Installed(_) => return Ok(()),
        };
        let Some(entry) = later else { return Ok(()) };
        let finding = Finding::of(Code::EntryOfLaterTerm, event.from, event.at).peer(event.to).term(event.term());
        Err(Box::new(finding.seen_entry(entry).subject(method).evidence([event.at])))
    }
}

/// Returns the first of `entries` that is from a later term than `term`. Index 0 is no entry, whatever its term.
fn first_after_term(term: Term, entries: impl IntoIterator<Item = EntryId>) -> Option<EntryId> {
    entries.into_iter().find(|entry| entry.term > term && entry.index > 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::{S0, S1, append, id, install, message_event, request_vote};

    /// Returns the term and index that are reported when S0 sends `request`, after it has heard the leader of `heard`.
    fn reported(heard: Term, request: RaftMessage<'_>) -> Option<EntryId> {
        let mut watcher = EntryTerms::default();
        let model = ClusterModel::new(2);
        let heartbeat = append(heard, S1, id(0, 0), &[]);
        watcher.hear(&model, &message_event(1, 0, false, RaftMessage::AppendEntries(&heartbeat))).unwrap();
        let finding = watcher.hear(&model, &message_event(0, 1, true, request)).err()?;
        assert_eq!(finding.code, Code::EntryOfLaterTerm);
        Some(id(finding.actual.unwrap(), finding.index.unwrap()))
    }

    #[test]
    fn each_kind_of_request_may_name_only_entries_up_to_its_own_term_2d() {
        for (term, expected) in [(2, None), (3, Some(id(3, 19)))] {
            let entry = id(term, 19);
            assert_eq!(reported(1, RaftMessage::RequestVote(&request_vote(2, S0, entry))), expected);
            assert_eq!(reported(1, RaftMessage::AppendEntries(&append(2, S0, entry, &[]))), expected);
            assert_eq!(reported(1, RaftMessage::AppendEntries(&append(2, S0, id(1, 17), &[1, term]))), expected);
            assert_eq!(reported(1, RaftMessage::InstallSnapshot(&install(2, S0, entry))), expected);
        }
    }

    #[test]
    fn only_a_late_vote_request_may_name_an_entry_of_a_later_leader_2b() {
        assert_eq!(reported(3, RaftMessage::RequestVote(&request_vote(2, S0, id(3, 5)))), None);
        assert_eq!(reported(3, RaftMessage::RequestVote(&request_vote(2, S0, id(4, 5)))), Some(id(4, 5)));
        assert_eq!(reported(3, RaftMessage::AppendEntries(&append(2, S0, id(2, 4), &[3]))), Some(id(3, 5)));
    }

    #[test]
    fn the_start_of_the_log_may_have_any_term_2b() {
        assert_eq!(reported(1, RaftMessage::AppendEntries(&append(2, S0, id(Term::MAX, 0), &[2]))), None);
    }
}
