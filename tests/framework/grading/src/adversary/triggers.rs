//! Triggers, which inject a fault at the exact moment when a server does something, such as voting.
//!
//! A random crash almost never hits a critical moment, because an operation takes a microsecond while a run lasts
//! seventeen seconds. A trigger instead waits for an event that is visible from outside the server, and injects its
//! fault at that point: for example, before a vote is sent, after a disk write, or when the first command is applied.
//!
//! A trigger fires with a given probability each time its event occurs, but only a few times in total. It has its own
//! random stream, so it does not affect the run's other random choices.
//!
//! `injector.rs` injects the faults.

use std::fmt;

use raft_interface::{ServerId, Term};

use super::allowed::Allowed;
use super::rng::Rng;
use crate::harness::ServerEvent;
use crate::watch::{MessageEvent, RaftMessage};

/// An event of a server that is visible from outside, and at which a trigger can inject a fault.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Moment {
    /// The server is about to send a reply that grants its vote.
    VoteLeaves,
    /// A reply that grants the server's vote has reached the candidate.
    VoteLeft,
    /// The candidate has sent its vote request to the last of the other servers.
    AsksForVotes,
    /// The server sends its first message as a leader of a term.
    Leads,
    /// The server has accepted a command.
    Takes,
    /// The server is about to confirm that it has stored entries.
    AckLeaves,
    /// The server's successful reply to a non-empty AppendEntries has reached the leader.
    AckLeft,
    /// The server has written to its disk, or synced it.
    Writes,
    /// The server applies a log index that no other server has applied yet.
    Commits,
    /// The server sends a message whose term is higher than that of any message sent so far in the cluster.
    TermRises,
    /// The server sends its snapshot.
    SnapshotLeaves,
    /// The server's service has received a snapshot to install.
    SnapshotTold,
    /// The server has saved a snapshot of its service.
    SnapshotSaved,
    /// The server has truncated a file.
    Cuts,
}

impl Moment {
    fn name(self) -> &'static str {
        match self {
            Self::VoteLeaves => "before a vote is sent",
            Self::VoteLeft => "after a vote",
            Self::AsksForVotes => "on a vote request",
            Self::Leads => "on an election win",
            Self::Takes => "on a new command",
            Self::AckLeaves => "before an acknowledgement",
            Self::AckLeft => "after an acknowledgement",
            Self::Writes => "on a disk write",
            Self::Commits => "on a commit",
            Self::TermRises => "on a new term",
            Self::SnapshotLeaves => "when a snapshot is sent",
            Self::SnapshotTold => "when a snapshot is applied",
            Self::SnapshotSaved => "when a snapshot is saved",
            Self::Cuts => "on log truncation",
        }
    }
}

/// A fault to inject into a server, with its duration in milliseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FaultAction {
    /// The server crashes, and restarts after this many milliseconds.
    Crash(u64),
    /// The server crashes after a delay (first field), and stays down for a time (second field), both in ms.
    CrashLater(u64, u64),
    /// All links of the server are cut for this many milliseconds.
    Isolate(u64),
    /// The server can reach only a minority of the servers, itself included, for this many milliseconds.
    Minority(u64),
    /// The messages that the server sends are lost for this many milliseconds.
    Mute(u64),
    /// The messages to the server are lost for this many milliseconds.
    Deaf(u64),
    /// The messages that the server sends are held back for up to this many milliseconds.
    Hold(u64),
    /// All messages that are held back anywhere are delivered now.
    ReleaseAll,
}

impl FaultAction {
    /// Returns a sentence that describes what this fault does to the named server.
    pub(super) fn of(self, server: &str) -> String {
        match self {
            Self::Crash(ms) => format!("{server} crashes, and is down for {ms} ms"),
            Self::CrashLater(after_ms, ms) => format!("{server} crashes {after_ms} ms later, and is down for {ms} ms"),
            Self::Isolate(ms) => format!("{server} is cut off for {ms} ms"),
            Self::Minority(ms) => format!("{server} reaches only a minority for {ms} ms"),
            Self::Mute(ms) => format!("all messages from {server} are lost for {ms} ms"),
            Self::Deaf(ms) => format!("all messages to {server} are lost for {ms} ms"),
            Self::Hold(ms) => format!("all messages from {server} are held back for up to {ms} ms"),
            Self::ReleaseAll => "all messages that are held back arrive".to_owned(),
        }
    }
}

impl fmt::Display for FaultAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Crash(ms) => write!(f, "crash for {ms} ms"),
            Self::CrashLater(after_ms, ms) => write!(f, "crash {after_ms} ms later for {ms} ms"),
            Self::Isolate(ms) => write!(f, "isolate for {ms} ms"),
            Self::Minority(ms) => write!(f, "put in a minority for {ms} ms"),
            Self::Mute(ms) => write!(f, "drop outgoing for {ms} ms"),
            Self::Deaf(ms) => write!(f, "drop incoming for {ms} ms"),
            Self::Hold(ms) => write!(f, "hold outgoing for {ms} ms"),
            Self::ReleaseAll => write!(f, "release all"),
        }
    }
}

/// A fault that is injected when a server does a certain thing, such as voting or writing to its disk.
#[derive(Clone, PartialEq, Debug)]
pub struct Trigger {
    /// The server event at which the trigger can fire.
    pub at: Moment,
    /// The fault to inject into the server that caused the event.
    pub deed: FaultAction,
    /// The probability that the trigger fires each time its event occurs.
    pub p: f64,
    /// The maximum number of times that the trigger fires.
    pub times: u32,
}

impl fmt::Display for Trigger {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { at, deed: action, p, times } = self;
        write!(f, "{}: {action} (p={p}, {times}x)", at.name())
    }
}

impl Trigger {
    /// Draws a random trigger that uses only what the lab part allows (commands, crashes, snapshots).
    pub(super) fn draw(rng: &mut Rng, allowed: Allowed) -> Self {
        use Moment as M;
        let mut moments = vec![M::VoteLeaves, M::VoteLeft, M::AsksForVotes, M::Leads, M::TermRises];
        if allowed.commands {
            moments.extend([M::Takes, M::AckLeaves, M::AckLeft, M::Commits]);
        }
        if allowed.crashes {
            moments.extend([M::Writes, M::Writes, M::Cuts]);
        }
        if allowed.snapshots {
            moments.extend([M::SnapshotLeaves, M::SnapshotTold, M::SnapshotSaved]);
        }
        let at = rng.one_of(&moments);
        let action = Self::draw_action(rng, at);
        let action = if allowed.crashes { action } else { without_crash(action) };
        Self { at, deed: action, p: rng.one_of(&[0.05, 0.2, 0.5]), times: rng.count(1, 4) as u32 }
    }

    fn draw_action(rng: &mut Rng, at: Moment) -> FaultAction {
        use Moment as M;
        let short = FaultAction::Crash(rng.from(1, 50));
        let long = FaultAction::Crash(rng.from(300, 1200));
        match at {
            M::VoteLeaves | M::VoteLeft => {
                let hold = FaultAction::Hold(rng.from(200, 900));
                rng.one_of(&[short, long, hold])
            }
            M::AsksForVotes => {
                let (crash, hold) = (FaultAction::Crash(rng.from(1, 400)), FaultAction::Hold(rng.from(200, 900)));
                rng.one_of(&[crash, hold])
            }
            M::Leads => {
                let ms = rng.from(300, 1000);
                rng.one_of(&[long, FaultAction::Isolate(ms), FaultAction::Minority(ms), FaultAction::Deaf(ms)])
            }
            M::Takes => {
                let (later, ms, hold) = (rng.from(0, 30), rng.from(200, 1200), rng.from(100, 800));
                let crash_later = FaultAction::CrashLater(later, ms);
                rng.one_of(&[
                    short,
                    long,
                    crash_later,
                    FaultAction::Isolate(ms),
                    FaultAction::Minority(ms),
                    FaultAction::Hold(hold),
                ])
            }
            M::AckLeaves | M::AckLeft => {
                let (mute, hold) = (FaultAction::Mute(rng.from(200, 1000)), FaultAction::Hold(rng.from(200, 1500)));
                rng.one_of(&[short, long, mute, hold])
            }
            // During a disk write, the only possible fault is a crash of its server.
            M::Writes | M::Cuts => short,
            M::Commits => {
                let ms = rng.from(300, 1200);
                rng.one_of(&[short, long, FaultAction::Isolate(ms)])
            }
            M::TermRises => FaultAction::ReleaseAll,
            M::SnapshotLeaves => FaultAction::Hold(rng.from(100, 900)),
            M::SnapshotTold | M::SnapshotSaved => rng.one_of(&[short, long]),
        }
    }
}

/// Replaces a crash with an isolation of the same length, for lab parts in which servers persist nothing yet.
pub(super) fn without_crash(action: FaultAction) -> FaultAction {
    match action {
        FaultAction::Crash(ms) | FaultAction::CrashLater(_, ms) => FaultAction::Isolate(ms),
        _ => action,
    }
}

/// The triggers that can fire now, and the state that is needed to recognise the events that they wait for.
#[derive(Debug, Default)]
pub(super) struct Armed {
    triggers: Vec<(Trigger, Rng)>,
    servers: usize,
    /// For each server, the last term in which it was a candidate, and how many servers it asked for votes then.
    asked: Vec<(Term, usize)>,
    /// The highest term that each server has led.
    led: Vec<Term>,
    highest_term: Term,
    /// For each call number, whether it is an AppendEntries that has delivered entries, as opposed to a heartbeat.
    with_entries: Vec<bool>,
}

impl Armed {
    pub(super) fn new(servers: usize) -> Self {
        Self { servers, asked: vec![(0, 0); servers], led: vec![0; servers], ..Self::default() }
    }

    pub(super) fn arm(&mut self, triggers: Vec<(Trigger, Rng)>) {
        self.triggers = triggers;
        self.with_entries.fill(false);
    }

    /// Returns the faults of the triggers that fire at this event, each with the server that it hits.
    pub(super) fn due(&mut self, moments: [Option<(Moment, usize)>; 3]) -> Vec<(usize, FaultAction)> {
        let mut actions = Vec::new();
        for (moment, server) in moments.into_iter().flatten() {
            let waits = self.triggers.iter_mut().filter(|(trigger, _)| trigger.at == moment && trigger.times > 0);
            for (trigger, rng) in waits {
                if rng.chance(trigger.p) {
                    trigger.times -= 1;
                    actions.push((server, trigger.deed));
                }
            }
        }
        actions
    }

    /// Returns the trigger conditions (`Moment`s) that a server event meets, each with the server that caused it. One
    /// event can meet up to three, as when a leader's first message also has a new term.
    pub(super) fn read(&mut self, server_event: &ServerEvent<'_>) -> [Option<(Moment, usize)>; 3] {
        use Moment as M;
        let one = |moment, server| [Some((moment, server)), None, None];
        match server_event {
            ServerEvent::Message(event) => self.read_message(event),
            ServerEvent::Accepts { server } => one(M::Takes, *server),
            ServerEvent::Applies { server, is_first: true } => one(M::Commits, *server),
            ServerEvent::Applies { .. } => [None; 3],
            ServerEvent::InstallsSnapshot { server } => one(M::SnapshotTold, *server),
            ServerEvent::SnapshotSaved { server } => one(M::SnapshotSaved, *server),
            ServerEvent::Writes { server, is_cut } => {
                [Some((M::Writes, *server)), is_cut.then_some((M::Cuts, *server)), None]
            }
        }
    }

    fn read_message(&mut self, event: &MessageEvent<'_>) -> [Option<(Moment, usize)>; 3] {
        use Moment as M;
        let slot = |server: ServerId| server.0 as usize;
        let (from, term) = (slot(event.from), event.term());
        let call = event.call as usize;
        let mut moments = [None; 3];
        if event.leaves && term > self.highest_term {
            self.highest_term = term;
            moments[0] = Some((M::TermRises, from));
        }
        if event.leaves && event.is_a_leaders() && term > self.led[from] {
            self.led[from] = term;
            moments[1] = Some((M::Leads, from));
        }
        moments[2] = match (&event.payload, event.leaves) {
            (RaftMessage::RequestVote(_), true) => {
                let (asked_in, count) = &mut self.asked[from];
                (*asked_in, *count) = if *asked_in == term { (term, *count + 1) } else { (term, 1) };
                (*count + 1 == self.servers).then_some((M::AsksForVotes, from))
            }
            (RaftMessage::Vote(reply), leaves) if reply.granted => {
                Some((if leaves { M::VoteLeaves } else { M::VoteLeft }, from))
            }
            (RaftMessage::AppendEntries(args), false) if !args.entries.is_empty() => {
                if call >= self.with_entries.len() {
                    self.with_entries.resize(2 * call + 1, false);
                }
                self.with_entries[call] = true;
                None
            }
            (RaftMessage::Appended(reply), leaves)
                if reply.success && matches!(self.with_entries.get(call), Some(true)) =>
            {
                Some((if leaves { M::AckLeaves } else { M::AckLeft }, from))
            }
            (RaftMessage::InstallSnapshot(_), true) => Some((M::SnapshotLeaves, from)),
            _ => None,
        };
        moments
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raft_interface::{
        AppendEntriesArgs, AppendEntriesReply, Bytes, Entry, EntryId, RequestVoteArgs, RequestVoteReply,
    };
    use std::time::Duration;

    fn wire(from: u32, to: u32, leaves: bool, payload: RaftMessage<'_>) -> MessageEvent<'_> {
        MessageEvent { at: Duration::ZERO, call: 7, from: ServerId(from), to: ServerId(to), leaves, payload, own: &() }
    }

    fn moments(armed: &mut Armed, event: &MessageEvent<'_>) -> Vec<(Moment, usize)> {
        armed.read(&ServerEvent::Message(event)).into_iter().flatten().collect()
    }

    #[test]
    fn the_moments_of_an_election_are_recognised() {
        let mut armed = Armed::new(3);
        let asks = RequestVoteArgs { term: 1, candidate: ServerId(0), last: EntryId::default() };
        let first = moments(&mut armed, &wire(0, 1, true, RaftMessage::RequestVote(&asks)));
        assert_eq!(first, [(Moment::TermRises, 0)]);
        let last = moments(&mut armed, &wire(0, 2, true, RaftMessage::RequestVote(&asks)));
        assert_eq!(last, [(Moment::AsksForVotes, 0)]);
        for (granted, expected) in [(true, vec![(Moment::VoteLeaves, 1)]), (false, vec![])] {
            let vote = RequestVoteReply { term: 1, granted };
            assert_eq!(moments(&mut armed, &wire(1, 0, true, RaftMessage::Vote(&vote))), expected);
        }
    }

    #[test]
    fn a_leader_is_new_once_and_heartbeats_have_no_acknowledgement() {
        let mut armed = Armed::new(3);
        let entries = vec![Entry { term: 1, command: Bytes::default() }];
        let full =
            AppendEntriesArgs { term: 1, leader: ServerId(0), prev: EntryId::default(), entries, leader_commit: 0 };
        let empty = AppendEntriesArgs { entries: Vec::new(), ..full.clone() };
        let reply = AppendEntriesReply { term: 1, success: true, ..Default::default() };
        let leads = moments(&mut armed, &wire(0, 1, true, RaftMessage::AppendEntries(&empty)));
        assert_eq!(leads, [(Moment::TermRises, 0), (Moment::Leads, 0)]);
        for (args, expected) in [(&empty, vec![]), (&full, vec![(Moment::AckLeaves, 1)])] {
            assert_eq!(moments(&mut armed, &wire(0, 1, true, RaftMessage::AppendEntries(args))), []);
            moments(&mut armed, &wire(0, 1, false, RaftMessage::AppendEntries(args)));
            assert_eq!(moments(&mut armed, &wire(1, 0, true, RaftMessage::Appended(&reply))), expected);
        }
    }

    #[test]
    fn a_trigger_causes_a_limited_number_of_faults() {
        let mut armed = Armed::new(3);
        let trigger = Trigger { at: Moment::Cuts, deed: FaultAction::Crash(5), p: 1.0, times: 2 };
        armed.arm(vec![(trigger, Rng::of_trigger(1, 0, 0))]);
        let cut = armed.read(&ServerEvent::Writes { server: 2, is_cut: true });
        let whole = armed.read(&ServerEvent::Writes { server: 2, is_cut: false });
        assert_eq!(armed.due(whole), []);
        assert_eq!(armed.due(cut), [(2, FaultAction::Crash(5))]);
        assert_eq!(armed.due(cut), [(2, FaultAction::Crash(5))]);
        assert_eq!(armed.due(cut), []);
    }
}
