//! Checks that a server adds, keeps and removes log entries only as Raft allows (§5.3, §7). The rules are
//! AppendEntries.3 and .4, Leaders.2, InstallSnapshot.1, .6 and .7, SnapshotMatches, and Figure3.LeaderAppendOnly.
//!
//! A server replaces entries only where they conflict with a leader's entries. New entries must come from a leader, or
//! be created by the server while it is the leader. A leader only appends to its own log. When a snapshot is installed,
//! the entries after it are kept if the log contains the snapshot's last entry, and removed if the log has a different
//! entry at that index.

use std::time::Duration;

use raft_interface::{EntryId, Index, RoleName, ServerId, Shown, Term, View};

use super::AboutEntry;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, PendingRequest, RequestSummary, Server, ViewDiff, renumbered_entries};
use crate::model::item_after;
use testbed::check::{Code, Finding};

#[derive(Debug, Default)]
pub(super) struct LogRules;

impl Watcher for LogRules {
    #[inline]
    fn observe(&mut self, model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        snapshot(model, diff, view, moment)?;
        removes(model, diff, view, moment)
            .and_then(|()| adds(model, diff, view, moment))
            .map_err(|finding| renumbered_entries::finding(diff, view, moment).unwrap_or(*finding))?;
        keeps(model, diff, view, moment)?;
        stale_snapshot(model, diff, view, moment)
    }
}

/// Reports a server that has truncated its log although no AppendEntries or InstallSnapshot conflicted with the removed
/// entries. It also reports a leader that removes entries of its own log.
fn removes(model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
    let (Some((first, removed)), Some(before)) = (&diff.removed, diff.before) else { return Ok(()) };
    let View { server: me, role, term, base, .. } = *view;
    let (first, last) = (*first, *first + removed.len() as Index - 1);
    let server = model.server(me);
    let (code, why) = if role == RoleName::Leader && before.role != RoleName::Follower && term == before.term {
        (Code::LeaderRemovesEntries, format!("it was the leader of term {term}"))
    } else if !model.has_heard() || sent(model, me).any(|open| allows(open, term, first, removed)) {
        return Ok(());
    } else if base.index > diff.base_before.index {
        // Entries directly after a new snapshot may be removed only if the log lacked the snapshot's last entry.
        let is_its_request =
            |open: &&PendingRequest| matches!(open.asked, RequestSummary::Install { last, .. } if last == base);
        let was_here = |open: &PendingRequest| open.had_last.is_some_and(|had| had < server.views);
        let mut requests = server.suspects().filter(is_its_request).peekable();
        let had_entry = requests.peek().is_some() && requests.all(was_here);
        if base.index + 1 == first && diff.was_at_base != Some(base.term) && !had_entry {
            return Ok(());
        }
        let why = match had_entry || diff.was_at_base == Some(base.term) {
            true => format!("the log contained the snapshot's last entry, {}", base.index),
            false => format!("its new snapshot ends at index {}", base.index),
        };
        (Code::SuffixDropped, why)
    } else if let Some(verdict) = cut_after_conflict(model, view, first, moment) {
        return verdict;
    } else {
        (Code::EntriesRemoved, why_not_removable(server, term, first, removed))
    };
    let mut entries = if first == last { format!("entry {first}") } else { format!("entries {first} to {last}") };
    // If the log has the same entries again, the server may only have understated where its changes begin.
    if (first..).zip(removed).all(|(index, entry)| server.log.at(index) == Some(*entry)) {
        entries += " (according to `changed_from` in its `View`)";
    }
    let mut finding = Finding::of(code, me, moment).term(term).index(first).subject(entries);
    finding.notes.extend(base_move(diff, view));
    Err(Box::new(finding.detail(format!(": {why}")).evidence([moment])))
}

/// Judges a truncation at `first` if an AppendEntries conflicts with an earlier entry, which is still in the log. The removed
/// entries were invalid, so the bug is at most that the server has kept the conflicting one. Returns `None` if no request has
/// such a conflict.
fn cut_after_conflict(model: &ClusterModel, view: &View, first: Index, moment: Duration) -> Option<CheckResult> {
    let server = model.server(view.server);
    let own_term = |id: EntryId| server.log.term_at(id.index).filter(|own| id.index < first && *own != id.term);
    let mut kept = None;
    for open in server.suspects() {
        let RequestSummary::Append { term, prev, .. } = open.asked else { continue };
        if term != view.term {
            continue;
        }
        // The server must reject this request, and may keep `prev` until the leader sends its replacement.
        if own_term(prev).is_some() {
            return Some(Ok(()));
        }
        kept = kept.or(open.brought().find_map(|id| Some((id, own_term(id)?))));
    }
    let (entry, own) = kept?;
    let finding =
        Finding::of(Code::ConflictKept, view.server, moment).peer(model.leader_of(view.term)?).term(view.term);
    let detail = format!("; it truncated its log only from index {first}");
    Some(Err(Box::new(finding.due_entry(entry).actual(own).detail(detail).evidence([moment]))))
}

/// Explains why no AppendEntries allows a server in `term` to remove the entries `removed`, which begin at index `first`.
fn why_not_removable(server: &Server, term: Term, first: Index, removed: &[Shown]) -> String {
    let mut requests = server.suspects().filter_map(|open| match open.asked {
        RequestSummary::Append { term, prev, .. } => Some((open, term, prev)),
        _ => None,
    });
    let Some((open, asked, prev)) = requests.next() else { return "it was not handling an AppendEntries".to_owned() };
    if requests.next().is_some() {
        return format!("none of its pending AppendEntries requests from term {term} conflicted with entry {first}");
    }
    let conflicts = |id: &EntryId| item_after(removed, first - 1, id.index).is_some_and(|entry| entry.term != id.term);
    let request = "the AppendEntries it was handling";
    match std::iter::once(prev).chain(open.brought()).find(conflicts) {
        None => {
            let (prev, count) = (prev.index, open.terms.len());
            let entries = if count == 1 { "entry" } else { "entries" };
            format!("there was no conflict with {request} (term {asked}, prev {prev}, {count} {entries})")
        }
        Some(_) if asked != term => format!("{request} was from term {asked}, but its own term was {term}"),
        Some(conflict) => format!("the first conflict with {request} was at index {}", conflict.index),
    }
}

/// Reports a new log entry that no leader has sent, and that the server had no right to create.
fn adds(model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
    // If the program's messages cannot be read, any entry may have come from a leader, except an entry of term 0.
    let can_judge = model.has_heard() || view.changed.iter().any(|entry| entry.term == 0);
    let Some(before) = diff.before.filter(|_| !view.changed.is_empty() && can_judge) else { return Ok(()) };
    let View { server: me, role, term, .. } = *view;
    let is_explained = |(index, entry): &(Index, &Shown)| {
        let was_here =
            diff.removed.as_ref().is_some_and(|(first, removed)| item_after(removed, first - 1, *index) == Some(entry));
        was_here
            || role == RoleName::Leader && entry.term == term
            || before.leads(entry.term)
            || sent(model, me).any(|open| open.brings(EntryId { term: entry.term, index: *index }))
    };
    let Some((index, entry)) = (view.changed_from..).zip(&view.changed).find(|entry| !is_explained(entry)) else {
        return Ok(());
    };
    // `terms` is non-empty only for an AppendEntries that carries entries.
    let of_leader = |open: &&PendingRequest| open.asked.term() == term && !open.terms.is_empty();
    let mut requests = model.server(me).suspects().filter(of_leader);
    let unsent = "that entry was not in any AppendEntries it was handling";
    let (code, why) = match (role, requests.next(), requests.next()) {
        (RoleName::Leader, ..) => {
            (Code::EntryNotOfLeader, "it was the leader, and that entry is from another term".to_owned())
        }
        (_, Some(open), None) => {
            let first = open.brought().next().map_or(0, |id| id.index);
            let last = first + open.terms.len() as Index - 1;
            let why = format!("that entry was not in the AppendEntries it was handling (entries {first} to {last})");
            (Code::EntryNotSent, why)
        }
        (_, None, _) if entry.term == term => (Code::EntryNotOfLeader, format!("it was not the leader, and {unsent}")),
        _ => (Code::EntryNotSent, unsent.to_owned()),
    };
    let mut finding = Finding::of(code, me, moment).term(term).index(index).actual(entry.term);
    finding.notes.extend(base_move(diff, view));
    Err(Box::new(finding.detail(format!("; {why}")).evidence([moment])))
}

/// Returns a note if the log's base has moved in a view that also has new entries. They may be old entries at new
/// indexes.
fn base_move(diff: &ViewDiff, view: &View) -> Option<String> {
    let from = diff.base_before.index;
    let to = view.base.index;
    let last = view.last.index;
    (from != to && !view.changed.is_empty()).then(|| {
        format!("in the same critical section, its `base` moved from index {from} to {to}; its log now ends at {last}")
    })
}

/// Returns the requests that may justify a change to the log of server `me`: its pending requests, and the
/// AppendEntries requests that it recently rejected, whose entries it may have buffered.
fn sent(model: &ClusterModel, me: ServerId) -> impl Iterator<Item = &PendingRequest> {
    let server = model.server(me);
    server.open.iter().chain(&server.refused)
}

/// Reports a server that has installed a snapshot from the leader of an earlier term.
fn stale_snapshot(model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
    let View { server: me, base, .. } = *view;
    let server = model.server(me);
    if diff.before.is_some_and(|before| before.commit_index.max(diff.base_before.index) < base.index) {
        let brings =
            |open: &&PendingRequest| matches!(open.asked, RequestSummary::Install { last, .. } if last == base);
        let newest = server.open.iter().filter(brings).max_by_key(|open| open.asked.term());
        // Report only if even the newest request for this snapshot had an outdated term when it arrived.
        if let Some(old) = newest.filter(|open| open.asked.term() < open.term_before) {
            let finding = Finding::of(Code::StaleSnapshotInstalled, me, moment).term(view.term).index(base.index);
            return Err(Box::new(
                finding.actual(old.asked.term()).expected(old.term_before).evidence([old.since, moment]),
            ));
        }
    }
    Ok(())
}

/// Reports a server that has made a snapshot whose last included term differs from the term of that entry in its log.
fn snapshot(model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
    let View { server: me, base, .. } = *view;
    let server = model.server(me);
    let Some(was) = conflict_at_base(diff, view) else { return Ok(()) };
    if !model.has_heard() || server.snapshots.contains(&base) {
        return Ok(());
    }
    Err(Box::new(
        Finding::of(Code::SnapshotHasOtherTerm, me, moment)
            .term(view.term)
            .seen_entry(base)
            .expected(was)
            .evidence([moment]),
    ))
}

/// If the server has just got a new snapshot, and its log had a different term at the snapshot's last index, returns
/// that term. Otherwise returns `None`.
fn conflict_at_base(diff: &ViewDiff, view: &View) -> Option<Term> {
    let is_moved = diff.before.is_some() && view.base.index > diff.base_before.index;
    diff.was_at_base.filter(|was| is_moved && *was != view.base.term)
}

/// Reports a server that keeps the entries after a snapshot although the snapshot's last entry conflicts with its log.
fn keeps(model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
    let View { server: me, base, .. } = *view;
    let (first, last) = (base.index + 1, diff.kept_to.min(view.last.index));
    let Some(was) = conflict_at_base(diff, view).filter(|_| first <= last) else { return Ok(()) };
    // The entries may have been removed and then appended again from an AppendEntries, in one critical section.
    let brings = |open: &PendingRequest| match open.asked {
        RequestSummary::Append { prev, last: brought, .. } => prev.index < first && last <= brought.index,
        _ => false,
    };
    if model.server(me).open.iter().any(brings) {
        return Ok(());
    }
    let finding = Finding::of(Code::SuffixKept, me, moment).term(view.term).due_entry(base).actual(was);
    Err(Box::new(finding.subject(format!("{first} to {last}")).evidence([moment])))
}

/// Returns true if the request `open` conflicts with a removed entry, and so justifies truncating the log at `first`.
fn allows(open: &PendingRequest, term: Term, first: Index, removed: &[Shown]) -> bool {
    let at = |index| item_after(removed, first - 1, index);
    match open.asked {
        RequestSummary::Append { term: asked, prev, .. } if asked == term => {
            // Only conflicts with removed entries count, because the entries before `first` are still in the log.
            let conflicts = |id: EntryId| at(id.index).is_some_and(|entry| entry.term != id.term);
            // The truncation must start at the conflict, not before it.
            std::iter::once(prev).chain(open.brought()).filter(|id| id.index <= first).any(conflicts)
        }
        RequestSummary::Install { term: asked, last } if asked == term => {
            last.index >= first && at(last.index).is_none_or(|entry| entry.term != last.term)
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::message_event::RaftMessage;
    use crate::watch::test_fixtures::{Cluster, S0, S1, ViewExt, append, id, install, no, rule_id, view};
    use raft_interface::EntryId;

    /// Runs the log truncation check, and returns the id of the broken rule, if any. S1 starts with entries of terms 1,
    /// 1, 2, 2, receives the request `payload` from S0, and then publishes the state `after`.
    fn judged(payload: RaftMessage<'_>, after: &View) -> Option<&'static str> {
        let mut cluster = Cluster::new(2);
        cluster.publish(&view(S1, 2, &[1, 1, 2, 2]));
        cluster.ask(S0, S1, payload);
        let diff = cluster.publish(after);
        removes(&cluster.model, &diff, after, cluster.moment).err().and_then(rule_id)
    }

    #[test]
    fn the_removal_of_entries_that_are_still_there_is_attributed_to_the_view() {
        let mut cluster = Cluster::new(2);
        let leader = view(S0, 1, &[1, 1]).leads();
        cluster.publish(&leader);
        let mut subject = |after: View| {
            let diff = cluster.model.take(cluster.moment, &after);
            removes(&cluster.model, &diff, &after, cluster.moment).expect_err("it leads").subject
        };
        assert!(subject(view(S0, 1, &[1, 1, 1]).leads()).contains("`changed_from`"));
        assert!(!subject(view(S0, 1, &[1]).leads()).contains("`changed_from`"));
    }

    #[test]
    fn a_conflict_removes_the_entries_from_there_on_and_no_others_2b() {
        let conflict = append(3, S0, id(1, 2), &[3]);
        assert_eq!(judged(RaftMessage::AppendEntries(&conflict), &view(S1, 3, &[1, 1, 3])), None);
        let at_prev = append(3, S0, id(3, 3), &[]);
        assert_eq!(judged(RaftMessage::AppendEntries(&at_prev), &view(S1, 3, &[1, 1])), None, "prev conflicts already");
        let late = append(3, S0, id(1, 1), &[1]);
        assert_eq!(judged(RaftMessage::AppendEntries(&late), &view(S1, 3, &[1, 1])), Some("AppendEntries.3"));
        let stale = append(2, S0, id(1, 2), &[3]);
        assert_eq!(
            judged(RaftMessage::AppendEntries(&stale), &view(S1, 3, &[1, 1])),
            Some("AppendEntries.3"),
            "of another term"
        );
        assert_eq!(
            judged(RaftMessage::AppendEntries(&conflict), &view(S1, 3, &[1])),
            Some("AppendEntries.3"),
            "more than that"
        );
    }

    #[test]
    fn a_leader_only_appends_2b() {
        let mut cluster = Cluster::new(2);
        cluster.publish(&view(S0, 2, &[1, 2, 2]).leads());
        for (term, log, rule) in
            [(2, &[1, 2, 2, 2][..], None), (2, &[1, 2], Some("Figure3.LeaderAppendOnly")), (4, &[1], None)]
        {
            let after = view(S0, term, log).leads();
            let diff = cluster.publish(&after);
            let finding = removes(&cluster.model, &diff, &after, cluster.moment).err();
            assert_eq!(finding.and_then(rule_id), rule);
        }
        // A candidate must not truncate its log as it becomes the leader, either.
        let mut cluster = Cluster::new(2);
        cluster.publish(&View { role: RoleName::Candidate, ..view(S0, 2, &[1, 1]) });
        let after = view(S0, 2, &[1]).leads();
        let diff = cluster.publish(&after);
        let finding = removes(&cluster.model, &diff, &after, cluster.moment).unwrap_err();
        assert_eq!(finding.code, Code::LeaderRemovesEntries);
    }

    #[test]
    fn entries_after_a_matching_snapshot_stay_2d() {
        let fits = install(3, S0, id(1, 2));
        let whole = view(S1, 3, &[1, 1, 2, 2]);
        assert_eq!(judged(RaftMessage::InstallSnapshot(&fits), &whole.clone().with_snapshot(id(1, 2))), None);
        let nothing_left = view(S1, 3, &[1, 1]).with_snapshot(id(1, 2));
        assert_eq!(judged(RaftMessage::InstallSnapshot(&fits), &nothing_left), Some("InstallSnapshot.6"));
        let cut_first = view(S1, 3, &[]);
        assert_eq!(judged(RaftMessage::InstallSnapshot(&fits), &cut_first), Some("AppendEntries.3"));
        assert_eq!(
            judged(RaftMessage::InstallSnapshot(&install(3, S0, id(3, 3))), &cut_first),
            None,
            "then the snapshot"
        );
        let another = install(3, S0, id(3, 3));
        let nothing_left = view(S1, 3, &[1, 1, 3]).with_snapshot(id(3, 3));
        assert_eq!(judged(RaftMessage::InstallSnapshot(&another), &nothing_left), None, "it had another entry there");
    }

    #[test]
    fn a_log_that_conflicts_with_a_snapshot_is_not_said_to_contain_its_last_entry_2d() {
        let message = |base: EntryId| {
            let mut cluster = Cluster::new(2);
            cluster.publish(&view(S1, 3, &[1, 1, 2, 2]));
            cluster.ask(S0, S1, RaftMessage::InstallSnapshot(&install(3, S0, base)));
            let after = view(S1, 3, &[1, 1, 2]).with_snapshot(base);
            let diff = cluster.publish(&after);
            removes(&cluster.model, &diff, &after, cluster.moment).unwrap_err().message()
        };
        assert!(message(id(1, 2)).contains("contained the snapshot's last entry"));
        assert!(!message(id(2, 2)).contains("contained"));
    }

    #[test]
    fn a_snapshot_of_an_earlier_term_is_not_installed_2d() {
        let takes = |sent: &[u64], was_committed: bool| {
            let mut cluster = Cluster::new(2);
            let before = view(S1, 3, &[1, 1]).commits(if was_committed { 2 } else { 1 });
            cluster.publish(&before);
            for term in sent {
                cluster.ask(S0, S1, RaftMessage::InstallSnapshot(&install(*term, S0, id(1, 2))));
            }
            let after = before.with_snapshot(id(1, 2)).commits(2);
            let diff = cluster.publish(&after);
            stale_snapshot(&cluster.model, &diff, &after, cluster.moment).err().and_then(rule_id)
        };
        assert_eq!((takes(&[3], false), takes(&[2], true), takes(&[2, 3], false)), (None, None, None));
        assert_eq!(takes(&[2], false), Some("InstallSnapshot.1"));
    }

    #[test]
    fn entries_after_a_conflicting_snapshot_are_removed_2d() {
        type Sent = Option<(EntryId, &'static [u64])>;
        let (as_before, another) = ([1, 1, 2, 4], Some("InstallSnapshot.7"));
        let rows: [(Sent, EntryId, &[u64], Option<&str>); 9] = [
            (None, id(1, 2), &as_before, None),
            (None, id(2, 3), &as_before, None),
            (None, id(3, 3), &as_before, another),
            (None, id(3, 3), &[1, 1, 3], None),    // No entries follow the snapshot.
            (None, id(3, 3), &[1, 1, 3, 5], None), // A new entry follows the snapshot.
            (Some((id(3, 3), &[4])), id(3, 3), &as_before, None), // The leader resent the kept entry.
            (Some((id(2, 2), &[3, 4])), id(3, 3), &as_before, None),
            (Some((id(3, 3), &[])), id(3, 3), &as_before, another), // The leader sent only a heartbeat.
            (Some((id(4, 4), &[])), id(3, 3), &as_before, another),
        ];
        let judged = |sent: Sent, installs, base, log| {
            let mut cluster = Cluster::new(2);
            cluster.publish(&view(S1, 5, &as_before));
            cluster.ask(S0, S1, RaftMessage::InstallSnapshot(&install(5, S0, installs)));
            if let Some((prev, terms)) = sent {
                cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(5, S0, prev, terms)));
            }
            let after = view(S1, 5, log).with_snapshot(base);
            let diff = cluster.publish(&after);
            let judged = snapshot(&cluster.model, &diff, &after, cluster.moment);
            judged.and_then(|()| keeps(&cluster.model, &diff, &after, cluster.moment)).err().and_then(rule_id)
        };
        for (sent, base, log, rule) in rows {
            assert_eq!(judged(sent, base, base, log), rule, "{sent:?}, then {log:?} after {base:?}");
        }
        // In the remaining cases, no leader sent the snapshot, so the server must have taken it itself.
        assert_eq!(judged(None, id(4, 4), id(0, 3), &as_before), Some("SnapshotMatches"), "its term is forgotten");
        assert_eq!(judged(None, id(4, 4), id(0, 4), &as_before), Some("SnapshotMatches"), "and nothing is left");
        assert_eq!(judged(None, id(4, 4), id(2, 3), &as_before), None, "its own");
    }

    /// Shows that a new entry is reported unless an AppendEntries brought it, or the server created it as the leader.
    #[test]
    fn a_new_entry_was_sent_or_is_a_leaders_own_2b() {
        let follows = |term, log: &[u64]| view(S1, term, log);
        let rows = [
            (Some((id(1, 2), [3])), follows(2, &[1, 1]), follows(3, &[1, 1, 3]), None),
            (Some((id(1, 2), [3])), follows(2, &[1, 1]), follows(4, &[1, 1, 3]), None), // The term rose again.
            (Some((id(1, 2), [2])), follows(2, &[1, 1]), follows(3, &[1, 1, 3]), Some("AppendEntries.4")),
            // The entry is stored at the wrong index.
            (Some((id(1, 1), [2])), follows(2, &[1, 1]), follows(3, &[1, 1, 2]), Some("AppendEntries.4")),
            (Some((id(1, 1), [1])), follows(2, &[1, 1]), follows(3, &[1, 1]), None),
            (None, follows(3, &[1, 1]), follows(3, &[1, 1, 3]), Some("Leaders.2")),
            (None, follows(3, &[1, 1]).leads(), follows(3, &[1, 1, 3]).leads(), None),
            (None, follows(3, &[1, 1]).leads(), follows(4, &[1, 1, 3]), None), // Deposed immediately.
            (None, follows(3, &[1, 1]).leads(), follows(3, &[1, 1, 2]).leads(), Some("Leaders.2")),
        ];
        for (sent, before, after, rule) in rows {
            let mut cluster = Cluster::new(2);
            cluster.publish(&before);
            let (prev, terms) = sent.map_or((id(0, 0), Vec::new()), |(prev, terms)| (prev, terms.to_vec()));
            cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(3, S0, prev, &terms)));
            let diff = cluster.publish(&after);
            // Real servers publish only the entries that have changed.
            let after = View { changed_from: 3, changed: after.changed[2..].to_vec(), ..after };
            let finding = adds(&cluster.model, &diff, &after, cluster.moment).err();
            assert_eq!(finding.and_then(rule_id), rule, "{sent:?}, then {after:?} after {before:?}");
        }
        // A follower may buffer the entries of a rejected request and append them later, but only in the same term.
        for (term, rule) in [(3, None), (4, Some("AppendEntries.4"))] {
            let mut cluster = Cluster::new(2);
            cluster.publish(&follows(3, &[1, 1]));
            let early = cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(3, S0, id(3, 3), &[3])));
            cluster.answer(early, S1, S0, RaftMessage::Appended(&no(3)));
            cluster.publish(&follows(term, &[1, 1]));
            cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(term, S0, id(1, 2), &[3])));
            let after = follows(term, &[1, 1, 3, 3]);
            let diff = cluster.publish(&after);
            let after = View { changed_from: 3, changed: after.changed[2..].to_vec(), ..after };
            let finding = adds(&cluster.model, &diff, &after, cluster.moment).err();
            assert_eq!(finding.and_then(rule_id), rule);
        }
        for (term, rule) in [(0, Some("Leaders.2")), (1, None)] {
            let mut cluster = Cluster::new(2);
            cluster.publish(&follows(term, &[]));
            let after = follows(term, &[term]);
            let diff = cluster.publish(&after);
            let finding = adds(&cluster.model, &diff, &after, cluster.moment).err();
            assert_eq!(finding.and_then(rule_id), rule, "it has sent and heard nothing");
        }
    }

    #[test]
    fn a_conflict_that_does_not_justify_a_removal_is_not_denied_2b() {
        let rows = [
            (append(3, S0, id(1, 1), &[1]), "there was no conflict"),
            (append(3, S0, id(1, 2), &[3]), "the first conflict with the AppendEntries it was handling was at index 3"),
            (append(2, S0, id(1, 1), &[2]), "was from term 2, but its own term was 3"),
        ];
        for (request, why) in rows {
            let mut cluster = Cluster::new(2);
            cluster.publish(&view(S1, 2, &[1, 1, 2, 2]));
            cluster.ask(S0, S1, RaftMessage::AppendEntries(&request));
            let after = view(S1, 3, &[1]);
            let diff = cluster.publish(&after);
            let finding = removes(&cluster.model, &diff, &after, cluster.moment).unwrap_err();
            assert!(finding.detail.contains(why), "{}", finding.detail);
        }
    }
}
