//! Defines the steps of a script, including the events that they wait for and the actions that they perform.

use std::time::Duration;

use crate::{Part, ThreadStall};

/// One line of a script, other than a setting.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    /// Waits for this duration.
    Wait(Duration),
    /// Waits until there is a leader that is not isolated.
    WaitForLeader {
        /// True if the leader's term has to be higher than the term of the last leader that the script waited for.
        is_new: bool,
        /// The name by which later steps refer to the leader.
        name: Option<String>,
    },
    /// Performs these actions immediately.
    Do(Vec<Action>),
    /// Performs these actions when the triggering event (the `Moment`) occurs.
    On(Repeat, Moment, Vec<Action>),
}

impl Step {
    /// Returns the actions of the step. A wait has none.
    pub fn actions(&self) -> &[Action] {
        match self {
            Self::Do(actions) | Self::On(_, _, actions) => actions,
            Self::Wait(_) | Self::WaitForLeader { .. } => &[],
        }
    }

    /// Returns the event that the step waits for, unless it waits only for a time or a leader.
    pub fn moment(&self) -> Option<&Moment> {
        match self {
            Self::On(_, moment, _) if moment.event != Event::Any => Some(moment),
            _ => None,
        }
    }

    /// Returns true if the step only drops, delays or duplicates one message that it selects by number. `heal` cancels
    /// all other waiting steps, but this kind can still trigger until the run ends.
    pub fn diverts_one_message(&self) -> bool {
        let Self::On(Repeat::Once, Moment { event: Event::Message { number: Some(_), .. }, .. }, actions) = self else {
            return false;
        };
        actions.iter().all(|action| matches!(action, Action::Drop | Action::Delay(_) | Action::Duplicate(_)))
    }

    /// Returns the highest server number that the step mentions, such as 3 for `S3`.
    pub fn highest_server(&self) -> Option<usize> {
        let of_moment = self.moment().into_iter().flat_map(Moment::targets).cloned();
        let targets = of_moment.chain(self.actions().iter().flat_map(Action::targets));
        targets.filter_map(|target| if let Target::Server(number) = target { Some(number) } else { None }).max()
    }
}

/// How often a step can trigger, and whether the script blocks until it does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Repeat {
    /// `wait until`: the step triggers once, and the script blocks until then.
    Until,
    /// `when`: the step triggers once, and the script continues without waiting.
    Once,
    /// `whenever`: the step triggers every time until the next `heal`, and the script continues without waiting.
    Always,
}

/// A server or a client that a step refers to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Target {
    /// The server with this number.
    Server(usize),
    /// The server that was given this name by an earlier step.
    Named(String),
    /// The leader with the highest term, as determined from the messages sent so far.
    Leader,
    /// In a `Moment`, any server but the leader. In an `Action`, the first unnamed server other than the leader.
    Follower,
    /// The server that triggered the step.
    It,
    /// The server at the other end of the message that triggered the step.
    Peer,
    /// In a `Moment`, any server. In an `Action`, all servers.
    All,
    /// The client with this number, or any client.
    Client(Option<usize>),
}

/// The trigger of a step: an event at a server or a client, such as `S0 commits`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Moment {
    /// The server or the client that has to cause the event.
    pub subject: Target,
    /// The event that the step waits for.
    pub event: Event,
    /// The virtual time before which the event does not count.
    pub after: Duration,
    /// How many times one server must cause the event before the step triggers.
    pub times: u64,
}

impl Moment {
    /// Returns the subject, and the other end of the message if the moment names it.
    pub(crate) fn targets(&self) -> impl Iterator<Item = &Target> {
        let peer = if let Event::Message { peer, .. } = &self.event { peer.as_ref() } else { None };
        [&self.subject].into_iter().chain(peer)
    }
}

/// The event that a step waits for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Event {
    /// Any message, write or change of state. A line that begins with `at` waits for this event.
    Any,
    /// A request or a reply is sent or delivered.
    Message {
        /// The phase of the call at which the step triggers.
        phase: Phase,
        /// The kind of RPC to match.
        rpc: Rpc,
        /// If set, matches only the nth call of this method from this caller to this server, counting from 1.
        number: Option<u64>,
        /// The other end of the call.
        peer: Option<Target>,
    },
    /// An event at a single server, such as a vote or a commit.
    Change(Change),
}

/// One of the four phases of an RPC.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Phase {
    /// The caller sends its request.
    Sends,
    /// The server is about to handle the request.
    Receives,
    /// The server sends its reply.
    Replies,
    /// The caller receives the reply.
    ReceivesReply,
}

/// A filter that selects the RPCs that can trigger a step.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Rpc {
    /// A call of any method.
    Any,
    /// An AppendEntries with at least one entry.
    Entries,
    /// An AppendEntries without entries.
    Heartbeat,
    /// A call of a method that is not in the paper, such as a pre-vote or a client's call.
    Other,
    /// A call of the method with this name, ignoring case.
    Named(String),
}

/// An event at a single server that can trigger a step. Each is written as a fixed phrase, such as `becomes leader`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Change {
    /// The server sends a reply that grants its vote.
    Votes,
    /// The server sends a reply that confirms new entries.
    Acknowledges,
    /// The server has accepted a command.
    Accepts,
    /// The server applies a command that no other server has applied yet.
    Applies,
    /// The server has written to its disk, or synced it.
    Writes,
    /// The server begins to sync its disk.
    Syncs,
    /// The server has saved a snapshot of its service.
    SavesSnapshot,
    /// The server's service has received a snapshot.
    InstallsSnapshot,
    /// The server's role changes to leader.
    BecomesLeader,
    /// The server begins an election.
    BecomesCandidate,
    /// The server's role changes to follower.
    BecomesFollower,
    /// The server's commit index rises.
    Commits,
    /// The latest configuration in the server's log changes.
    Reconfigures,
}

impl Change {
    /// Returns true if this event can be observed only with the test service, and not with the key-value service.
    pub fn needs_own_service(self) -> bool {
        matches!(self, Self::Accepts | Self::Applies | Self::SavesSnapshot | Self::InstallsSnapshot)
    }

    pub(crate) const PHRASES: [(&str, Self); 13] = [
        ("votes", Self::Votes),
        ("acknowledges entries", Self::Acknowledges),
        ("accepts a command", Self::Accepts),
        ("applies a command", Self::Applies),
        ("writes", Self::Writes),
        ("syncs", Self::Syncs),
        ("saves a snapshot", Self::SavesSnapshot),
        ("installs a snapshot", Self::InstallsSnapshot),
        ("becomes leader", Self::BecomesLeader),
        ("becomes candidate", Self::BecomesCandidate),
        ("becomes follower", Self::BecomesFollower),
        ("commits", Self::Commits),
        ("changes its configuration", Self::Reconfigures),
    ];
}

/// A fault, a repair, or a client's call that a step causes. A fault without a duration lasts until it is repaired.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    /// Crashes a server, and restarts it after the duration.
    Crash(Target, Option<Duration>),
    /// Starts a server if it is down.
    Restart(Target),
    /// Freezes all threads of a server for the duration.
    Pause(Target, Duration),
    /// Stops a server's test service from reading the messages that Raft delivers, for the duration.
    Stall(Target, Duration),
    /// Suspends threads of a server between two critical sections.
    StallThreads(ThreadStall),
    /// Cuts all links between a server and the other servers.
    Isolate(Target, Option<Duration>),
    /// Connects a server with all servers that are not isolated.
    Connect(Target),
    /// Connects these servers with each other, and cuts them off from the rest. This replaces an earlier partition.
    Partition(Vec<Target>),
    /// Splits the cluster into these groups, and cuts the links between groups. Any unlisted servers form one more
    /// group. This replaces an earlier partition.
    Split(Vec<Vec<Target>>),
    /// Cuts links.
    Cut(Link),
    /// Holds back the messages on links.
    Hold(Link),
    /// Delivers all messages that are held back.
    Release,
    /// Drops the message that triggered the step.
    Drop,
    /// Delays the message that triggered the step by this duration.
    Delay(Duration),
    /// Delivers the request that triggered the step a second time, after this duration.
    Duplicate(Duration),
    /// Isolates the leader until another server leads, and then connects it again.
    Depose,
    /// Submits commands to a server, which may reject them.
    Give {
        /// The server that receives the commands.
        to: Target,
        /// The number of commands.
        count: u64,
        /// The size of each command in bytes, or `None` for short commands.
        bytes: Option<u64>,
    },
    /// Starts a client that gets a key. If a server is given, the client contacts only that server.
    Read(Option<Target>),
    /// Starts a client that appends to a key. If a server is given, the client contacts only that server.
    Write(Option<Target>),
    /// Asks the server in the first field to change the membership to the servers in the second field.
    Members(Target, Vec<Target>),
    /// Sets the random faults of all links, disks and threads.
    Network(Network),
    /// Makes a server's clock run faster by this many per cent, or slower if the number is negative.
    Drift(Target, i32),
    /// Gives a server a name that later steps can refer to.
    Name(Target, String),
    /// Waits for a leader that can reach a majority, and fails the run if none is elected.
    ExpectLeader,
    /// Repairs all faults, and cancels the steps that are still waiting to trigger.
    Heal,
}

impl Action {
    /// Returns the earliest lab part that supports this action.
    pub fn part(&self) -> Part {
        match self {
            Self::Give { .. } | Self::Stall(..) => Part::Logs,
            Self::Crash(..) | Self::Restart(_) => Part::Persistence,
            Self::Members(..) => Part::Membership,
            Self::Read(_) | Self::Write(_) => Part::Service,
            _ => Part::Elections,
        }
    }

    /// Returns the servers that the action refers to.
    pub(crate) fn targets(&self) -> Vec<Target> {
        self.clone().targets_mut().into_iter().map(|target| target.clone()).collect()
    }

    /// Returns a copy of the action, with a server number in place of each role or name that `server` can resolve.
    pub fn with_servers(&self, server: impl Fn(&Target) -> Option<usize>) -> Self {
        let mut action = self.clone();
        for target in action.targets_mut().into_iter().filter(|target| **target != Target::All) {
            *target = server(target).map_or(target.clone(), Target::Server);
        }
        action
    }

    fn targets_mut(&mut self) -> Vec<&mut Target> {
        match self {
            Self::Crash(target, _)
            | Self::Restart(target)
            | Self::Pause(target, _)
            | Self::Stall(target, _)
            | Self::StallThreads(ThreadStall { server: target, .. })
            | Self::Isolate(target, _)
            | Self::Connect(target)
            | Self::Give { to: target, .. }
            | Self::Drift(target, _)
            | Self::Name(target, _) => vec![target],
            Self::Read(target) | Self::Write(target) => target.iter_mut().collect(),
            Self::Partition(side) => side.iter_mut().collect(),
            Self::Split(sides) => sides.iter_mut().flatten().collect(),
            Self::Cut(link) | Self::Hold(link) => vec![&mut link.from, &mut link.to],
            Self::Members(leader, members) => members.iter_mut().chain([leader]).collect(),
            Self::Release | Self::Drop | Self::Delay(_) | Self::Duplicate(_) => Vec::new(),
            Self::Depose | Self::Network(_) | Self::ExpectLeader | Self::Heal => Vec::new(),
        }
    }
}

/// The links that a fault affects, and how long it lasts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Link {
    /// The sending server, or all servers.
    pub from: Target,
    /// The receiving server, or all servers.
    pub to: Target,
    /// True if the links in the opposite direction are affected too.
    pub is_two_way: bool,
    /// The time after which the links are repaired.
    pub duration: Option<Duration>,
}

/// The random faults that affect all messages, disks and threads. Every script starts with the default values.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Network {
    /// The maximum delay of a message, not counting the extra delay from `late`.
    pub delay: Duration,
    /// The percentage of messages that are lost.
    pub loss: u64,
    /// The percentage of requests that arrive twice.
    pub duplicate: u64,
    /// The percentage of messages that get an extra delay, and the maximum extra delay.
    pub late: (u64, Duration),
    /// The maximum duration of a disk sync.
    pub sync: Duration,
    /// The maximum delay before a new thread starts.
    pub threads: Duration,
}

impl Default for Network {
    fn default() -> Self {
        let (delay, threads) = (Duration::from_millis(1), Duration::from_micros(200));
        Self { delay, loss: 0, duplicate: 0, late: (0, Duration::ZERO), sync: Duration::ZERO, threads }
    }
}
