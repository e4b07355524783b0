//! Checks Figure3.LogMatching (§5.3): if two logs have an entry with the same index and term, they have the same
//! command there, and the same entries before it.
//!
//! Leaders reveal their logs through the entries that they send. It is therefore enough to check that all AppendEntries
//! requests containing a given index and term agree on that entry's command and on the term of the preceding entry.
//! Agreement on all earlier entries follows by induction, as in the paper's proof.

use std::collections::BTreeMap;
use std::time::Duration;

use raft_interface::{Bytes, EntryId, Index, ServerId, Term};

use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, MessageEvent, RaftMessage, at, show};
use testbed::check::{Code, Finding};

/// An upper bound on the log indexes in any run. A greater index in a message is reported as an error.
const INDEX_MAX: Index = 10_000_000;

/// The watcher that checks Log Matching, by remembering the first entry that was sent for each index and term.
#[derive(Debug, Default)]
pub(crate) struct LogMatching {
    sent: BTreeMap<EntryId, Sent>,
}

#[derive(Debug)]
struct Sent {
    command: Bytes,
    /// The term of the preceding entry in the sender's log.
    term_before: Term,
    by: ServerId,
    at: Duration,
}

impl Watcher for LogMatching {
    #[inline]
    fn hear(&mut self, _model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        let RaftMessage::AppendEntries(args) = event.payload else { return Ok(()) };
        if !event.leaves {
            return Ok(());
        }
        let mut before = args.prev;
        if before.index > INDEX_MAX {
            let subject = format!("{} sent entries after index {}, which is impossibly high", event.from, before.index);
            return Err(Box::new(
                Finding::of(Code::MachineLimit, event.from, event.at)
                    .figure("index")
                    .actual(before.index)
                    .subject(subject),
            ));
        }
        // Most entries are sent repeatedly. They are adjacent in the table, so a single lookup finds them all.
        let Some(first) = args.entries.first() else { return Ok(()) };
        let model = self.sent.range(EntryId { term: first.term, index: before.index + 1 }..);
        for (entry, (id, sent)) in args.entries.iter().zip(model) {
            let is_next = *id == EntryId { term: entry.term, index: before.index + 1 };
            if !is_next || sent.term_before != before.term || sent.command != entry.command {
                break;
            }
            before = *id;
        }
        for entry in &args.entries[(before.index - args.prev.index) as usize..] {
            let id = EntryId { term: entry.term, index: before.index + 1 };
            let new = || Sent {
                // Copy the bytes: tests count the commands still in memory, and a clone would keep this one alive.
                command: Bytes::copy_from_slice(&entry.command),
                term_before: before.term,
                by: event.from,
                at: event.at,
            };
            let first = self.sent.entry(id).or_insert_with(new);
            if first.command != entry.command || first.term_before != before.term {
                return Err(Box::new(breach(id, first, &new())));
            }
            before = id;
        }
        Ok(())
    }
}

fn breach(id: EntryId, first: &Sent, second: &Sent) -> Finding {
    let (index, term) = (id.index, id.term);
    let describe = |sent: &Sent| {
        let Sent { command, term_before, by, at: when, .. } = sent;
        format!("{by} sent {} after an entry from term {term_before}, at {}", show(command), at(*when))
    };
    let finding = Finding::of(Code::EntriesSentDiffer, second.by, second.at).peer(first.by).term(term).index(index);
    finding.since(first.at).detail(format!(": {}; {}", describe(first), describe(second)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::message_event;
    use raft_interface::{AppendEntriesArgs, Entry, Index};
    use testbed::check::Kind;
    use testbed::check::Rule;

    fn sends(prev: (Term, Index), entries: &[(Term, &str)]) -> AppendEntriesArgs {
        let entry =
            |(term, text): &(Term, &str)| Entry { term: *term, command: Bytes::copy_from_slice(text.as_bytes()) };
        AppendEntriesArgs {
            term: 9,
            leader: ServerId(0),
            prev: EntryId { term: prev.0, index: prev.1 },
            entries: entries.iter().map(entry).collect(),
            leader_commit: 0,
        }
    }

    /// Returns the Log Matching violation's message, if any, when the request `args` is sent. Before that, a leader has
    /// sent the commands `x` and `y` in term 1 and `z` in term 2.
    fn then(args: &AppendEntriesArgs) -> Option<String> {
        let mut watcher = LogMatching::default();
        let first = sends((0, 0), &[(1, "x"), (1, "y"), (2, "z")]);
        watcher.hear(&ClusterModel::new(3), &message_event(0, 1, true, RaftMessage::AppendEntries(&first))).unwrap();
        let broken =
            watcher.hear(&ClusterModel::new(3), &message_event(2, 1, true, RaftMessage::AppendEntries(args))).err()?;
        assert_eq!(broken.rule, Some(Rule::LogMatching));
        Some(broken.message())
    }

    #[test]
    fn an_index_and_term_identify_an_entry_and_all_before_it_2b() {
        assert_eq!(then(&sends((1, 1), &[(1, "y"), (2, "z"), (2, "more")])), None);
        assert_eq!(then(&sends((1, 1), &[(3, "other")])), None, "of another term");
        let expected = "two different entries at index 2 in term 1: S0 sent `y` after an entry from term 1, at \
             0.000s; S2 sent `w` after an entry from term 1, at 0.000s";
        assert_eq!(then(&sends((1, 1), &[(1, "w")])), Some(expected.to_owned()));
        assert!(then(&sends((0, 1), &[(1, "y")])).is_some(), "another entry is before it");
    }

    #[test]
    fn an_impossible_index_allocates_no_memory_2b() {
        let args = sends((1, u64::MAX), &[(1, "y")]);
        let broken = LogMatching::default()
            .hear(&ClusterModel::new(3), &message_event(0, 1, true, RaftMessage::AppendEntries(&args)))
            .unwrap_err();
        assert_eq!(broken.kind, Kind::Limit);
    }
}
