//! Explains what a cluster was doing when a test timed out with a NoLeader or NoProgress failure.
//!
//! All such timeouts are diagnosed here, whether or not the run is recorded. The diagnosis states only facts that are
//! proven by views and messages. For a recorded run, the `story` crate adds a table of the servers, the events that the
//! diagnosis refers to, and where the time went.

use std::time::Duration;

use raft_interface::{EntryId, Index, RoleName, ServerId, Shown, Term};

use super::progress_history::{CatchUp, Indexes, Liveness};
use super::{ClusterModel, LastView, at, of_term};
use testbed::check::Rule;

/// If this many leaders are elected during a wait that times out, the diagnosis blames unstable elections.
const LEADERS_MANY: usize = 3;
/// How long a leader must have been in office before a timeout is blamed on it rather than on the elections. A leader
/// with uncommitted entries is also expected to commit something within this time.
const LASTING: Duration = Duration::from_secs(3);
/// If a follower rejects this many AppendEntries, the diagnosis of a timeout blames log repair, not the earlier
/// elections.
const REJECTIONS_MANY: u32 = 5;
/// The time after which a leader that has sent a server nothing counts as silent. It is two missed heartbeats.
const SILENT: Duration = Duration::from_millis(250);
/// The time after which an applied index that does not advance, or a request without a reply, counts as stalled.
const STALLED: Duration = Duration::from_secs(1);

/// An explanation of why a cluster made no progress, with the servers involved.
#[derive(Default, Debug)]
pub struct Diagnosis {
    /// The broken rule, or `None` for `NoProgress`.
    pub rule: Option<Rule>,
    /// The observed facts, each of which becomes one line of the report.
    pub facts: Vec<String>,
    /// The times of the events that show the facts.
    pub moments: Vec<Duration>,
    /// The server that the diagnosis is about: a stable leader, a server that does not apply its committed entries, or
    /// the first of two candidates that keep splitting the vote.
    pub server: Option<ServerId>,
    /// The other server involved: a lagging follower, or the second of two candidates that keep splitting the vote.
    pub peer: Option<ServerId>,
    /// The term of the stable leader, if there is one.
    pub term: Option<Term>,
    /// The index of a log entry that seems lost: the leader sent it to the follower `peer`, got no reply, and has not
    /// sent it again.
    pub index: Option<Index>,
    /// The time between the elections of two candidates that keep splitting the vote, because both time out at the same
    /// interval.
    pub interval: Option<Duration>,
    /// True if no server has done anything while the test waited.
    pub is_idle: bool,
    /// True if the leader has committed its whole log, or has committed something recently.
    pub is_committing: bool,
}

impl Liveness {
    /// Returns a sentence for the report if the leader has sent nothing to any server for too long (Leaders.1).
    pub(crate) fn why_silent(&self, leader: ServerId, now: Duration) -> Option<String> {
        let last = self.sent.iter().filter(|((from, _), _)| *from == leader).map(|(_, when)| *when).max()?;
        (now >= last + SILENT).then(|| format!("it has sent no AppendEntries since {}, not even heartbeats", at(last)))
    }

    /// Returns true if a server's applied index has just risen, so that the entry may be on its way to the service.
    pub(super) fn is_applying(&self, server: ServerId, now: Duration) -> bool {
        self.indexes.get(server).is_some_and(|indexes| now < indexes.applied.1 + SILENT)
    }

    /// Finds a server in `among` that claims to have applied an entry that its service never received. `received` is
    /// the last index that each service has received.
    pub(super) fn find_skipped_entry(
        model: &ClusterModel,
        among: &[ServerId],
        received: &[Index],
    ) -> Option<Diagnosis> {
        let mut services = model.servers().zip(received).filter(|((name, _), _)| among.contains(name));
        services.find_map(|((name, server), received)| {
            let LastView { last_applied, at, .. } = server.last_view.filter(|view| view.last_applied > *received)?;
            let text = format!(
                "{name} reported applying entries up to index {last_applied}, but its service received nothing \
                 after index {received}"
            );
            Some(Diagnosis {
                rule: Some(Rule::AllServers1),
                facts: vec![text],
                moments: vec![at],
                server: Some(name),
                ..Diagnosis::default()
            })
        })
    }

    /// Explains why the servers in `among` have reached no agreement between the times `since` and `now`.
    pub(super) fn diagnose(
        &self,
        model: &ClusterModel,
        since: Duration,
        now: Duration,
        among: &[ServerId],
    ) -> Diagnosis {
        let led = self.led.iter().filter(|(_, (when, by))| *when >= since && among.contains(by));
        let led: Vec<(Term, Duration)> = led.map(|(term, (when, _))| (*term, *when)).collect();
        match self.leads_now(model, among) {
            Some(leader) if led.len() < LEADERS_MANY || self.has_had_time(leader, now) => {
                self.about_leader(model, leader, now, among)
            }
            _ => self.about_elections(model, &led, (since, now), among),
        }
    }

    /// Returns true if a test's timeout should be blamed on the current leader, and not on earlier elections. That is
    /// so if it has led long enough to make progress, or if a follower keeps rejecting its entries.
    fn has_had_time(&self, (leader, term): (ServerId, Term), now: Duration) -> bool {
        let is_rejected = |((from, _), catch_up): ((ServerId, ServerId), &CatchUp)| {
            (from, catch_up.term) == (leader, term) && catch_up.rejected && catch_up.times >= REJECTIONS_MANY
        };
        self.led.get(&term).is_some_and(|(since, _)| now >= *since + LASTING) || self.catch_ups.iter().any(is_rejected)
    }

    /// Returns the leader with the highest term in `among`, and that term. This is based on the servers' views, or on
    /// their messages if no server publishes views.
    fn leads_now(&self, model: &ClusterModel, among: &[ServerId]) -> Option<(ServerId, Term)> {
        if model.servers().all(|(_, server)| server.last_view.is_none()) {
            let (term, (_, by)) = self.led.last_key_value()?;
            return among.contains(by).then_some((*by, *term));
        }
        let leads = |server: &ServerId| model.server(*server).last_view.filter(|view| view.role == RoleName::Leader);
        let leaders = among.iter().filter_map(|server| Some((*server, leads(server)?.term)));
        leaders.max_by_key(|(_, term)| *term)
    }

    /// Explains a test's timeout when no server leads, or when the leaders keep changing.
    fn about_elections(
        &self,
        model: &ClusterModel,
        led: &[(Term, Duration)],
        (since, now): (Duration, Duration),
        among: &[ServerId],
    ) -> Diagnosis {
        let mut diagnosis = self.candidacies.diagnose(model, (since, now), among, !led.is_empty());
        if let [.., (term, when)] = led {
            let leaders =
                if led.len() == 1 { "1 leader was".to_owned() } else { format!("{} leaders were", led.len()) };
            let everyone = Vec::from_iter(model.servers().map(|(id, _)| id));
            let now = if self.leads_now(model, &everyone).is_some() { "" } else { ", but there is no leader now" };
            diagnosis
                .facts
                .insert(1, format!("{leaders} elected, most recently at {} for term {term}{now}", at(*when)));
        }
        let silent = silent_timers(model, now, among);
        diagnosis.is_idle &= silent.is_empty();
        diagnosis.facts.extend(silent);
        Diagnosis { rule: led.is_empty().then_some(Rule::NoLeader), ..diagnosis }
    }

    /// Explains a test's timeout when one server leads, but its commands are not committed everywhere.
    fn about_leader(
        &self,
        model: &ClusterModel,
        leads: (ServerId, Term),
        now: Duration,
        among: &[ServerId],
    ) -> Diagnosis {
        let (leader, term) = leads;
        let server = model.server(leader);
        let facts = vec![match server.last_view {
            // Without a view, it is unknown whether the leader has stepped down since its last message.
            None => format!("{leader} was the last to act as a leader, in term {term}"),
            Some(_) if server.is_down => format!("{leader} led term {term} until it crashed"),
            Some(_) => format!("{leader} leads term {term}"),
        }];
        let mut found = Diagnosis { facts, server: Some(leader), term: Some(term), ..Diagnosis::default() };
        let followers = || among.iter().copied().filter(|peer| *peer != leader && !model.server(*peer).is_down);
        let followers = || followers().filter(|peer| model.peers(leader).any(|member| member == *peer));
        for peer in followers() {
            let last = self.sent.get((leader, peer)).max(model.other_calls.get((leader, peer)));
            if let Some(last) = last.filter(|last| now >= **last + SILENT) {
                found.add(peer, format!("it has sent no AppendEntries to {peer} since {}", at(*last)), Some(*last));
            }
        }
        let Some((LastView { commit_index, .. }, own)) = server.last_view.zip(self.indexes.get(leader)) else {
            return found;
        };
        if let Some(stuck) = among.iter().find_map(|server| self.not_applying(model, *server, now)) {
            return stuck;
        }

        let end = server.log.last();
        found.is_committing = commit_index == end.index || now < own.commit.1 + LASTING;
        let has = |peer: ServerId| if peer == leader { end.index } else { server.confirmed(term, peer) };
        for peer in followers().filter(|peer| has(*peer) < end.index) {
            let catch_up = self.catch_ups.get((leader, peer)).filter(|catch_up| catch_up.term == term);
            if let Some((index, sent)) = self.not_sent_again(model, leads, peer, now) {
                let lost =
                    format!("the AppendEntries that carried entry {index} to {peer} at {} got no reply", at(sent));
                found.add(peer, format!("{lost}, and {leader} never resent that entry"), Some(sent));
                (found.peer, found.index) = (Some(peer), Some(index));
            } else if let Some(catch_up) = catch_up {
                found.add(peer, catch_up.words(model, leader, peer), Some(catch_up.until));
            } else {
                found.add(
                    peer,
                    format!("{peer} has acknowledged {} of {leader}'s {} entries in this term", has(peer), end.index),
                    None,
                );
            }
        }
        let majority = model.in_force(leader).by_majority(has);
        if majority > commit_index {
            let of = server.log.term_at(majority).unwrap_or_default();
            found.facts.push(if of == term {
                format!(
                    "a majority has stored entry {majority} from the current term, but it is not committed \
                     (Leaders.4)"
                )
            } else if end.term < term {
                format!(
                    "a majority has stored entry {majority} from term {of}, but committing it requires an entry \
                     from term {term} (Leaders.4), and {leader} has not appended one"
                )
            } else {
                format!(
                    "a majority has stored entry {majority} from term {of}, but no majority has acknowledged an entry from \
                     term {term} (Leaders.4)"
                )
            });
        } else if commit_index == end.index && found.facts.len() == 1 {
            let commits = |peer| Some((peer, model.server(peer).last_view?.commit_index));
            let mut behind = followers().filter_map(commits).filter(|(_, commits)| *commits < end.index);
            // A follower learns of the latest commit only from the next request.
            let is_stalled = |peer| self.indexes.get(peer).is_none_or(|its: &Indexes| now >= its.commit.1 + STALLED);
            let is_overdue = |peer| now >= own.commit.1 + SILENT || is_stalled(peer);
            if let Some((peer, commits)) = behind.find(|(peer, _)| is_overdue(*peer)) {
                let fact = format!(
                    "{peer} has the whole log, but its commit index is {commits}, while {leader}'s is {commit_index}"
                );
                found.add(peer, fact, self.sent.get((leader, peer)).copied());
            } else if let Some(peer) = followers().find(|peer| model.server(*peer).log.last().index > end.index) {
                let lost = of_term(model.server(peer).log.last());
                found.facts.push(format!("it lacks entry {lost}, which is in {peer}'s log"));
            } else {
                found.facts.push(format!("its last index and its commit index are both {commit_index}"));
                found.moments.push(own.last.1);
            }
        }
        found
    }

    /// Returns a diagnosis if the server has long known of a committed entry and has not applied it.
    fn not_applying(&self, model: &ClusterModel, server: ServerId, now: Duration) -> Option<Diagnosis> {
        let Indexes { commit: (commit, _), applied: (_, applied_at), lags_since, .. } = self.indexes.get(server)?;
        let since = lags_since.map(|since| since.max(*applied_at));
        let since = since.filter(|since| now >= *since + STALLED && !model.server(server).is_down)?;
        let fact = format!("{server} knows that index {commit} is committed, but its service has not received it");
        Some(Diagnosis {
            rule: Some(Rule::Stuck),
            facts: vec![fact],
            moments: vec![since],
            server: Some(server),
            ..Diagnosis::default()
        })
    }

    /// Finds an entry that a leader sent to `peer` long ago, got no reply for, and has not resent. Returns its index,
    /// which is the next one that the peer needs, and when it was last sent.
    fn not_sent_again(
        &self,
        model: &ClusterModel,
        (leader, term): (ServerId, Term),
        peer: ServerId,
        now: Duration,
    ) -> Option<(Index, Duration)> {
        let (own, confirmed) = (&model.server(leader).log, model.server(leader).confirmed(term, peer));
        let lacks = |(index, entry): &(Index, Shown)| {
            !model.server(peer).log.contains(EntryId { index: *index, term: entry.term })
        };
        let lacking = own.entries().filter(|(index, _)| *index > confirmed).find(lacks);
        // If the peer has every entry, a reply was lost, so use the first unacknowledged entry. Ignore compacted
        // entries, which need an InstallSnapshot.
        let index = Some(lacking.map_or(confirmed + 1, |(index, _)| index)).filter(|index| *index > own.base.index)?;
        let mut carriers = self.carriers.get((leader, peer))?.iter();
        let last = carriers.find(|carrier| carrier.term == term && carrier.indexes.contains(&index))?;
        (!last.is_answered && now >= last.at + STALLED).then_some((index, last.at))
    }
}

impl Diagnosis {
    /// Adds a sentence about the follower `peer` to the diagnosis, with the time of the event that proves it.
    fn add(&mut self, peer: ServerId, fact: String, moment: Option<Duration>) {
        self.peer.get_or_insert(peer);
        self.facts.push(fact);
        self.moments.extend(moment);
    }
}

/// Describes each running non-leader whose election timer is off, or has expired without starting an election.
fn silent_timers(model: &ClusterModel, now: Duration, among: &[ServerId]) -> Vec<String> {
    let one = |name: &ServerId| {
        let server = model.server(*name);
        let timer = server.timer.filter(|_| server.last_view.is_some_and(|view| view.role != RoleName::Leader))?;
        let Some(due) = timer else { return Some(format!("{name} is not the leader, but its election timer is off")) };
        let due = at(due.since_start().filter(|due| *due + SILENT < now)?);
        Some(format!("{name}'s election timer expired at {due}, but it did not start an election"))
    };
    among.iter().filter(|name| !model.server(**name).is_down).filter_map(one).collect()
}

impl CatchUp {
    fn words(&self, model: &ClusterModel, leader: ServerId, peer: ServerId) -> String {
        let Self { rejected, times, first, last, has_one_prev, since, .. } = *self;
        let (log, other, since) = (&model.server(leader).log, &model.server(peer).log, at(since));
        if !rejected {
            let (taken, left) = (last.index - first.index, log.last().index - last.index);
            return format!("{peer} has accepted {taken} entries in {times} AppendEntries, with {left} remaining");
        }
        if times == 1 {
            let last = of_term(last);
            return format!("{peer} rejected an AppendEntries at {since} (prev was entry {last})");
        }
        let back = if first.index.saturating_sub(last.index) + 1 == Index::from(times) {
            // Find the last entry that the two published logs share, to say how far the leader still has to back up.
            let is_common = |index: &Index| log.term_at(*index).is_some_and(|term| other.term_at(*index) == Some(term));
            let common = (0..last.index).rev().find(is_common);
            let left = common.map_or(String::new(), |common| format!(", with {} more to go", last.index - common));
            format!("as prev moved back entry by entry from {} to {}{left}", first.index, last.index)
        } else if has_one_prev {
            format!("each with entry {} as prev", of_term(last))
        } else {
            let (first, last) = (of_term(first), of_term(last));
            format!("with prev going from entry {first} to entry {last}")
        };
        // The rejected `prev` is the end of the leader's snapshot, so the leader cannot back up any further.
        let lacks_snapshot = last.index > 0 && last == log.base && !other.contains(last);
        let advice = if has_not_installed(model, leader, peer, last) {
            let base = other.base.index;
            format!(": {peer} has received the snapshot up to that entry, but its `View` has `base` at index {base}")
        } else if lacks_snapshot {
            format!(": {peer} needs entries that exist only in {leader}'s snapshot, which requires an InstallSnapshot")
        } else if has_one_prev && other.contains(last) {
            format!(": {peer}'s log contains that entry")
        } else if has_one_prev {
            ": the leader must retry with an earlier entry (Leaders.3)".to_owned()
        } else {
            String::new()
        };
        format!("{leader} has seen {peer} reject {times} AppendEntries since {since}, {back}{advice}")
    }
}

/// Returns true if `peer` has answered the current term's snapshot up to `last`, but its view lacks that entry.
fn has_not_installed(model: &ClusterModel, leader: ServerId, peer: ServerId, last: EntryId) -> bool {
    let (sender, receiver) = (model.server(leader), model.server(peer));
    let Some(term) = sender.last_view.map(|view| view.term) else { return false };
    let unstored = sender.unstored.get(&(term, peer)).copied().unwrap_or(0);
    let is_answered = receiver.snapshots.contains(&last) && last.index <= unstored.max(sender.confirmed(term, peer));
    is_answered && receiver.last_view.is_some() && !receiver.log.contains(last)
}

#[cfg(test)]
mod tests;
