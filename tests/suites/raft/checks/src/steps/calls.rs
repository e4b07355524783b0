//! Records the RPCs between servers during a step, and defines the faults that the network can apply to them.
//!
//! A step recognizes an RPC by the fields that the interface declares, so an implementation may append its own fields.
//! It may also add its own RPCs, which are always delivered unless their link is cut.

use std::fmt;

use labrpc::{CallPhase, Diversion};
use labsim::time::Duration;
use raft_interface::{Bytes, EntryId, Index, Term};

use grading::harness::TIME_LIMIT;
use grading::watch::{MessageEvent, RaftMessage};
use testbed::check::at;

/// A wildcard that matches any server in a [`Route`].
pub(super) const ANY: usize = usize::MAX;

/// One of the three RPCs in the Raft paper.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Rpc {
    RequestVote,
    AppendEntries,
    InstallSnapshot,
}

/// Selects the calls of one RPC from one server to another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Route {
    pub(super) rpc: Rpc,
    pub(super) from: usize,
    pub(super) to: usize,
}

pub(super) const fn votes(from: usize, to: usize) -> Route {
    Route { rpc: Rpc::RequestVote, from, to }
}

pub(super) const fn appends(from: usize, to: usize) -> Route {
    Route { rpc: Rpc::AppendEntries, from, to }
}

pub(super) const fn snapshots(from: usize, to: usize) -> Route {
    Route { rpc: Rpc::InstallSnapshot, from, to }
}

impl Route {
    pub(super) fn covers(self, other: Self) -> bool {
        self.rpc == other.rpc && [ANY, other.from].contains(&self.from) && [ANY, other.to].contains(&self.to)
    }
}

impl fmt::Display for Route {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.rpc)?;
        let mut ends = [("from", self.from), ("to", self.to)].into_iter().filter(|(_, server)| *server != ANY);
        ends.try_for_each(|(word, server)| write!(f, " {word} S{server}"))
    }
}

/// What the network does to a call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fate {
    Arrives,
    /// The request is lost, and the call soon fails.
    Lost,
    /// The request never arrives, and the call never returns.
    Held,
    Late(Duration),
    /// The request is delivered, and a duplicate follows after this delay.
    Repeated(Duration),
    ReplyLost,
    /// The reply is lost if the receiver accepts the request. A rejection arrives.
    AcceptanceLost,
    ReplyLate(Duration),
}

impl Fate {
    /// Returns the phase of the call at which to inject a fault, and the fault itself.
    pub(super) fn diversion(self) -> Option<(CallPhase, Diversion)> {
        Some(match self {
            Self::Arrives | Self::AcceptanceLost => return None,
            Self::Lost => (CallPhase::RequestLeaves, Diversion::Lose),
            Self::Held => (CallPhase::RequestLeaves, Diversion::Delay(TIME_LIMIT)),
            Self::Late(delay) => (CallPhase::RequestLeaves, Diversion::Delay(delay)),
            Self::Repeated(delay) => (CallPhase::RequestLeaves, Diversion::Duplicate(delay)),
            Self::ReplyLost => (CallPhase::ReplyLeaves, Diversion::Lose),
            Self::ReplyLate(delay) => (CallPhase::ReplyLeaves, Diversion::Delay(delay)),
        })
    }
}

impl fmt::Display for Fate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Arrives => write!(f, "arrives"),
            Self::Lost => write!(f, "is lost"),
            Self::Held => write!(f, "is held back"),
            Self::Late(delay) => write!(f, "takes {} ms", delay.as_millis()),
            Self::Repeated(delay) => write!(f, "arrives again after {} ms", delay.as_millis()),
            Self::ReplyLost => write!(f, "loses its reply"),
            Self::AcceptanceLost => write!(f, "loses its reply if it is accepted"),
            Self::ReplyLate(delay) => write!(f, "has its reply delayed by {} ms", delay.as_millis()),
        }
    }
}

/// A request, and the replies that its receiver has sent.
#[derive(Clone, Debug)]
pub(super) struct Call {
    pub(super) number: u64,
    pub(super) route: Route,
    pub(super) sent_at: Duration,
    pub(super) term: Term,
    /// The server that the request names as its candidate or leader.
    pub(super) sender: usize,
    /// The request's `last`, `prev` or `last_included`.
    pub(super) entry: EntryId,
    pub(super) commands: Vec<Bytes>,
    pub(super) leader_commit: Index,
    /// The replies sent so far. A duplicated request can have two.
    pub(super) replies: Vec<Reply>,
    /// True once a reply has reached the caller.
    pub(super) has_returned: bool,
    /// What the step does to the call.
    pub(super) fate: Fate,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Reply {
    pub(super) sent_at: Duration,
    pub(super) term: Term,
    /// The reply's `granted` or `success`. It is true for a reply to an InstallSnapshot.
    pub(super) is_yes: bool,
    /// The reply's `retry_at`, or 0 if it has none.
    retry_at: Index,
}

impl Call {
    pub(super) fn is_answered(&self) -> bool {
        !self.replies.is_empty()
    }

    pub(super) fn is_accepted(&self) -> bool {
        self.replies.first().is_some_and(|reply| reply.is_yes)
    }

    pub(super) fn may_arrive(&self) -> bool {
        !matches!(self.fate, Fate::Lost | Fate::Held)
    }

    /// Returns true if the first reply asks the leader to back up by more than one entry.
    pub(super) fn skips(&self) -> bool {
        self.replies.first().is_some_and(|reply| (1..self.entry.index).contains(&reply.retry_at))
    }

    /// Returns true if the first reply's term is higher than the request's.
    pub(super) fn is_outdated(&self) -> bool {
        self.replies.first().is_some_and(|reply| reply.term > self.term)
    }

    /// Returns the index up to which the receiver's log matches the sender's if the request is accepted.
    pub(super) fn reach(&self) -> Index {
        self.entry.index.saturating_add(self.commands.len() as Index)
    }

    /// Returns the command that the request carries for `index`.
    pub(super) fn command_at(&self, index: Index) -> Option<&Bytes> {
        self.commands.get(usize::try_from(index.checked_sub(self.entry.index)?.checked_sub(1)?).ok()?)
    }

    /// Returns true if both calls are rejected, and differ only in their numbers and times.
    fn repeats_rejection(&self, earlier: &Self) -> bool {
        let gist = |call: &Self| {
            let [Reply { term, is_yes: false, retry_at, .. }] = call.replies[..] else { return None };
            Some((call.term, call.sender, call.entry, call.leader_commit, call.fate, term, retry_at))
        };
        self.fate == Fate::Arrives
            && gist(self).is_some()
            && gist(self) == gist(earlier)
            && self.commands == earlier.commands
    }

    /// Describes the request and its reply for a failure report.
    pub(super) fn describe(&self) -> String {
        let Self { route: Route { rpc, from, to }, term, entry: EntryId { index, term: of_term }, .. } = *self;
        let entry = format!("entry {index} of term {of_term}");
        let contents = match (rpc, self.commands.len()) {
            (Rpc::RequestVote, _) => format!("`last` = {entry}"),
            (Rpc::InstallSnapshot, _) => format!("`last_included` = {entry}"),
            (Rpc::AppendEntries, count) => {
                let entries = if count == 1 { "1 entry".to_owned() } else { format!("{count} entries") };
                format!("{entries}, `leader_commit` {}, `prev` = {entry}", self.leader_commit)
            }
        };
        let answer = self.replies.first().map_or(String::new(), |reply| {
            let verb = match (rpc, reply.is_yes) {
                (Rpc::InstallSnapshot, _) => "answered",
                (Rpc::RequestVote, true) => "granted",
                (_, true) => "accepted",
                (_, false) => "rejected",
            };
            format!("; S{to} {verb} it in term {}", reply.term)
        });
        format!("S{from} sent {rpc:?} at {} (term {term}, {contents}){answer}", at(self.sent_at))
    }
}

/// All calls of a run so far, in the order in which they were made.
#[derive(Default)]
pub(super) struct Calls {
    of_paper: Vec<Call>,
    /// The positions in `of_paper` that a search visits. A step polls a thousand times, so it skips the middle of a
    /// series of identical rejections, of which a leader that spins can get tens of thousands.
    searched: Vec<usize>,
    /// The sender and send time of every request, including RPCs that are not in the paper.
    pub(super) requests: Vec<(usize, Duration)>,
}

impl Calls {
    pub(super) fn on(&self, route: Route) -> impl DoubleEndedIterator<Item = &Call> {
        self.of_paper.iter().filter(move |call| route.covers(call.route))
    }

    /// Returns the latest call on `route` that satisfies `is_meant`.
    pub(super) fn find(&self, route: Route, is_meant: impl Fn(&Call) -> bool) -> Option<&Call> {
        self.searched
            .iter()
            .map(|position| &self.of_paper[*position])
            .rfind(|it| route.covers(it.route) && is_meant(it))
    }

    pub(super) fn fate_of(&self, number: u64) -> Option<Fate> {
        self.of_paper.iter().rfind(|call| call.number == number).map(|call| call.fate)
    }

    /// Describes how the step has interfered with the calls to and from `server` since the time `since`, a line for each
    /// route and fate.
    pub(super) fn interference(&self, server: usize, since: Duration) -> Vec<String> {
        let mut counts: Vec<((Route, Fate), usize)> = Vec::new();
        let own = self.of_paper.iter().filter(|call| [call.route.from, call.route.to].contains(&server));
        // A call that has no reply yet has not lost one.
        let affected = own.filter(|call| call.sent_at >= since && (call.is_answered() || call.fate != Fate::ReplyLost));
        for call in affected {
            match counts.iter_mut().find(|(kind, _)| *kind == (call.route, call.fate)) {
                Some((_, count)) => *count += 1,
                None => counts.push(((call.route, call.fate), 1)),
            }
        }
        let line = |((route, fate), count): ((Route, Fate), usize)| {
            let deed = match fate {
                Fate::Lost => "dropped",
                Fate::Held => "held back",
                Fate::ReplyLost => "dropped the reply to",
                _ => return None,
            };
            let times = if count == 1 { "once".to_owned() } else { format!("{count} times") };
            Some(format!("the step itself {deed} {route} {times}"))
        };
        counts.into_iter().filter_map(line).collect()
    }

    /// Records a message, and returns the fate of its call if that is decided now. For an outgoing request, this is the
    /// fate that `fate_of` assigns to its route.
    pub(super) fn record(&mut self, event: &MessageEvent<'_>, fate_of: impl Fn(Route) -> Fate) -> Option<Fate> {
        let (rpc, sender, entry, entries, leader_commit) = match event.payload {
            RaftMessage::Vote(reply) => return self.record_reply(event, reply.granted, 0),
            RaftMessage::Appended(reply) => return self.record_reply(event, reply.success, reply.retry_at),
            RaftMessage::Installed(_) => return self.record_reply(event, true, 0),
            _ if !event.leaves => return None,
            RaftMessage::RequestVote(args) => (Rpc::RequestVote, args.candidate, args.last, &[][..], 0),
            RaftMessage::AppendEntries(args) => {
                (Rpc::AppendEntries, args.leader, args.prev, &args.entries[..], args.leader_commit)
            }
            RaftMessage::InstallSnapshot(args) => (Rpc::InstallSnapshot, args.leader, args.last_included, &[][..], 0),
        };
        let route = Route { rpc, from: event.from.0 as usize, to: event.to.0 as usize };
        let fate = fate_of(route);
        self.searched.push(self.of_paper.len());
        self.of_paper.push(Call {
            number: event.call,
            route,
            sent_at: event.at,
            term: event.term(),
            sender: sender.0 as usize,
            entry,
            commands: entries.iter().map(|entry| entry.command.clone()).collect(),
            leader_commit,
            replies: Vec::new(),
            has_returned: false,
            fate,
        });
        Some(fate)
    }

    fn record_reply(&mut self, event: &MessageEvent<'_>, is_yes: bool, retry_at: Index) -> Option<Fate> {
        let call = self.of_paper.iter_mut().rfind(|call| call.number == event.call)?;
        if event.leaves {
            call.replies.push(Reply { sent_at: event.at, term: event.term(), is_yes, retry_at });
            if is_yes && call.fate == Fate::AcceptanceLost {
                call.fate = Fate::ReplyLost;
                return Some(call.fate);
            }
        } else {
            call.has_returned = true;
            let route = call.route;
            self.skip_repeated_rejection(route);
        }
        None
    }

    /// If the last three calls that have returned on `route` are the same rejection, stops searching the middle one.
    fn skip_repeated_rejection(&mut self, route: Route) -> Option<()> {
        let calls = self.searched.iter().enumerate().rev().map(|(at, position)| (at, &self.of_paper[*position]));
        let mut returned = calls.filter(|(_, call)| call.route == route && call.has_returned);
        let [(_, last), (middle, second), (_, first)] = [returned.next()?, returned.next()?, returned.next()?];
        if last.repeats_rejection(second) && second.repeats_rejection(first) {
            self.searched.remove(middle);
        }
        Some(())
    }
}
