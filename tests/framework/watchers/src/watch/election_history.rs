//! Records how the elections of a run went, so that the diagnosis of a timed-out wait can describe them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use labsim::shared_sort;
use raft_interface::{ServerId, Term};

use super::server_map::ServerMap;
use super::timeout_diagnosis::Diagnosis;
use super::{ClusterModel, MessageEvent, RaftMessage, RequestSummary, at};
use crate::events::value_formatting::{joined, listed};

/// The tolerance within which two intervals between elections count as equal.
const ALIKE: Duration = Duration::from_millis(3);
/// The time within which the replies to a RequestVote are expected, unless they are lost or very late.
const REPLY_TIME: Duration = Duration::from_millis(250);

/// All elections, in the order in which they began.
#[derive(Debug, Default)]
pub(super) struct Candidacies {
    all: Vec<Candidacy>,
    /// For each server, the length of `all` when it last started. A restarted server may repeat a term.
    starts: ServerMap<usize>,
    /// When each server last received something from a leader.
    heard: ServerMap<Duration>,
}

#[derive(Debug)]
struct Candidacy {
    /// The time at which the candidate sent its first RequestVote in this term.
    at: Duration,
    server: ServerId,
    term: Term,
    /// How long the server had not heard from a leader when it started this election. `None` if it had heard from
    /// none since it started.
    silence: Option<Duration>,
    /// The voters, grouped by answer. A granted vote is recorded when it arrives, and a rejection when it is sent.
    ballots: BTreeMap<Ballot, BTreeSet<ServerId>>,
}

/// A server's answer to a RequestVote: granted, or rejected for a reason that is inferred from the reply and the
/// voter's last published state.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Ballot {
    Granted,
    HigherTerm(Term),
    VotedFor(ServerId),
    VotedForItself,
    NewerLog,
    Rejected,
}

impl Candidacies {
    pub(super) fn begin_life(&mut self, server: ServerId) {
        self.heard.remove(server);
        self.starts.insert(server, self.all.len());
    }

    pub(super) fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) {
        let MessageEvent { at, from, to, leaves, .. } = *event;
        match event.payload {
            RaftMessage::RequestVote(args) if leaves && self.is_new(from, args.term) => {
                let silence = self.heard.get(from).map(|heard| at.saturating_sub(*heard));
                self.all.push(Candidacy { at, server: from, term: args.term, silence, ballots: BTreeMap::new() });
            }
            RaftMessage::Vote(reply) if reply.granted != leaves => {
                let Some(RequestSummary::Vote { term, last, .. }) = model.asked(event.call) else { return };
                let voter = model.server(from);
                let vote = voter.last_view.filter(|view| view.term == term).and_then(|view| view.voted_for);
                let ballot = match vote.filter(|candidate| *candidate != to) {
                    _ if reply.granted => Ballot::Granted,
                    _ if reply.term > term => Ballot::HigherTerm(reply.term),
                    Some(candidate) if candidate == from => Ballot::VotedForItself,
                    Some(candidate) => Ballot::VotedFor(candidate),
                    None if voter.log.last() > last => Ballot::NewerLog,
                    None => Ballot::Rejected,
                };
                if let Some(candidacy) = find(&mut self.all, to, term) {
                    candidacy.ballots.entry(ballot).or_default().insert(from);
                }
            }
            RaftMessage::AppendEntries(_) | RaftMessage::InstallSnapshot(_) if !leaves => {
                self.heard.insert(to, at);
            }
            _ => {}
        }
    }

    fn is_new(&mut self, server: ServerId, term: Term) -> bool {
        let start = self.starts.get(server).copied().unwrap_or(0);
        find(&mut self.all[start..], server, term).is_none()
    }

    /// Summarises the elections that the servers in `among` started between `since` and `now`, to explain why a test's
    /// wait timed out. `has_leaders` is true if some of them were won.
    pub(super) fn diagnose(
        &self,
        model: &ClusterModel,
        (since, now): (Duration, Duration),
        among: &[ServerId],
        has_leaders: bool,
    ) -> Diagnosis {
        let meant: Vec<&Candidacy> = self.all.iter().filter(|one| among.contains(&one.server)).collect();
        let late = &meant[meant.partition_point(|one| one.at < since)..];
        let is_last_of_another = self.all.last().is_some_and(|last| !among.contains(&last.server));
        let names = joined(among);
        let (none_since, never) = match (is_last_of_another, among) {
            (false, _) => ("no server has started an election".to_owned(), "no server ever".to_owned()),
            (true, [_]) => (format!("{names} has started no election"), format!("{names} never")),
            (true, _) => (format!("{names} have started no election"), format!("{names} never")),
        };
        let omits_others = self.all.iter().any(|one| one.at >= since && !among.contains(&one.server));
        let candidates: BTreeSet<_> = shared_sort::collect(late.iter().map(|one| one.server));
        let candidates = joined(candidates);
        let servers = if omits_others { &candidates } else { "servers" };
        let has_unread_calls = model.has_pre_votes || model.other_calls.iter().next().is_some();
        let count = match (late, &meant[..]) {
            // An election begins with a new term, so these requests belong to none.
            ([_, ..], _) if late.iter().all(|one| one.term == 0) => "votes were requested only in term 0".to_owned(),
            ([only], _) if omits_others => format!("{servers} started only one election, in term {}", only.term),
            ([only], _) => format!("only one election was started, in term {}", only.term),
            ([_, ..], _) => {
                let (first, last) = bounds(late.iter().map(|one| one.term)).unwrap_or_default();
                let terms = if first == last { format!("term {last}") } else { format!("terms {first} to {last}") };
                format!("{servers} started {} elections, in {terms}", late.len())
            }
            (_, [.., last]) => format!("{none_since} since {}", at(last.at)),
            _ if has_unread_calls => {
                format!("{never} requested votes, except perhaps in pre-votes or custom RPCs")
            }
            _ => format!("{never} requested votes"),
        };
        let mut found = Diagnosis { facts: vec![count], is_idle: late.is_empty(), ..Diagnosis::default() };
        if has_leaders {
            found.facts.extend(describe_silences(late));
            return found;
        }
        found.facts.extend(late.iter().rfind(|one| one.at + REPLY_TIME <= now).map(|one| one.words()));
        let steady: Vec<_> = among.iter().filter_map(|server| Some((*server, interval(late, *server)?))).collect();
        if let [(one, every), (other, also), ..] = steady[..]
            && every.abs_diff(also) < ALIKE
        {
            found.facts.push(format!("{one} and {other} both requested votes every {} ms", every.as_millis()));
            (found.server, found.peer, found.interval) = (Some(one), Some(other), Some(every));
        }
        found
    }
}

/// Finds a server's election for `term`. The search runs backward and stops at an earlier term, since terms only rise.
fn find(all: &mut [Candidacy], server: ServerId, term: Term) -> Option<&mut Candidacy> {
    all.iter_mut().rfind(|one| one.server == server && one.term <= term).filter(|one| one.term == term)
}

fn bounds<T: Ord>(values: impl Iterator<Item = T> + Clone) -> Option<(T, T)> {
    values.clone().min().zip(values.max())
}

/// Describes how long these candidates had gone without hearing from a leader. Returns `None` if none ever heard one.
fn describe_silences(all: &[&Candidacy]) -> Option<String> {
    let silences = all.iter().filter_map(|one| Some(one.silence?.as_millis()));
    let measured = silences.clone().count();
    let (least, most) = bounds(silences)?;
    let silence = format!("had not heard from a leader for {least} to {most} ms");
    if measured == all.len() {
        return Some(format!("candidates {silence}"));
    }
    let share = format!("{measured} of {} elections", all.len());
    Some(format!("in {share}, the candidate {silence}; in the rest, it had heard from none since it started"))
}

/// Returns the interval between a server's elections, rounded to milliseconds, if there are several and they are evenly
/// spaced.
fn interval(all: &[&Candidacy], server: ServerId) -> Option<Duration> {
    let times: Vec<Duration> = all.iter().filter(|one| one.server == server).map(|one| one.at).collect();
    let gaps: Vec<Duration> = times.array_windows().map(|[earlier, later]| later.saturating_sub(*earlier)).collect();
    let [first, _, ..] = gaps[..] else { return None };
    gaps.iter()
        .all(|gap| gap.abs_diff(first) < ALIKE)
        .then(|| Duration::from_millis((first + Duration::from_micros(500)).as_millis() as u64))
}

impl Candidacy {
    /// Describes an election, as in
    /// `S3 requested votes in term 60: S1 voted for it; S4 refused (already in term 61)`.
    fn words(&self) -> String {
        let part = |(ballot, voters): (&Ballot, &BTreeSet<ServerId>)| {
            let who = listed(&Vec::from_iter(voters.iter().copied()));
            let reason = match ballot {
                Ballot::Granted => return format!("{who} voted for it"),
                Ballot::HigherTerm(term) => format!(" (already in term {term})"),
                Ballot::VotedFor(candidate) => format!(" (already voted for {candidate})"),
                Ballot::VotedForItself if voters.len() == 1 => " (already voted for itself)".to_owned(),
                Ballot::VotedForItself => " (already voted for themselves)".to_owned(),
                Ballot::NewerLog => " (the request reported an older log)".to_owned(),
                Ballot::Rejected => String::new(),
            };
            format!("{who} refused{reason}")
        };
        let parts: Vec<String> = self.ballots.iter().map(part).collect();
        let replies =
            if parts.is_empty() { "it received no votes, and no server refused".to_owned() } else { parts.join("; ") };
        format!("{} requested votes in term {}: {replies}", self.server, self.term)
    }
}
