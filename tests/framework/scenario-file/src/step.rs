//! Defines the steps of a script, including the events that they wait for and the actions that they perform.

use std::time::Duration;

use crate::{Part, ThreadStall};

/// One line of a script, other than a setting.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    /// Lets this much time pass.
    Wait(Duration),
    /// Waits until a server that is not isolated leads.
    WaitForLeader {
        /// True if the leader's term has to be higher than the term of the last leader that the script waited for.
        is_new: bool,
        /// The name by which later steps call the leader.
        name: Option<String>,
    },
    /// Takes these actions now.
    Do(Vec<Action>),
    /// Takes these actions when the moment comes.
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

    /// Returns true if the step only drops, delays or duplicates one message that it names by its number. Such a step
    /// waits for its message until the run ends, whereas `heal` ends every other step.
    pub fn diverts_one_message(&self) -> bool {
        let Self::On(Repeat::Once, Moment { event: Event::Message { number: Some(_), .. }, .. }, actions) = self else {
            return false;
        };
        actions.iter().all(|action| matches!(action, Action::Drop | Action::Delay(_) | Action::Duplicate(_)))
    }

    /// Returns the highest number by which the step names a server, such as 3 for `S3`.
    pub fn highest_server(&self) -> Option<usize> {
        let of_moment = self.moment().into_iter().flat_map(Moment::targets).cloned();
        let targets = of_moment.chain(self.actions().iter().flat_map(Action::targets));
        targets.filter_map(|target| if let Target::Server(number) = target { Some(number) } else { None }).max()
    }
}

/// How often a step reacts to its moment, and whether the script waits for that moment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Repeat {
    /// `wait until`: the step reacts once, and the script waits for it.
    Until,
    /// `when`: the step reacts once, and the script continues meanwhile.
    Once,
    /// `whenever`: the step reacts each time until the next `heal`, and the script continues meanwhile.
    Always,
}

/// A server or a client that a step is about.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Target {
    /// The server with this number.
    Server(usize),
    /// The server that an earlier step has given this name.
    Named(String),
    /// The last server that has sent a message as the leader of the highest term.
    Leader,
    /// In a moment, any server but the leader. In an action, the first such server that has no name.
    Follower,
    /// The server at which the step's moment has happened.
    It,
    /// The server at the other end of the message that the step's moment is about.
    Peer,
    /// In a moment, any server. In an action, all servers.
    All,
    /// The client with this number, or any client.
    Client(Option<usize>),
}

/// Something that a server or a client does, for which a step waits.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Moment {
    /// The server or the client that has to cause the event.
    pub subject: Target,
    /// The event that the step waits for.
    pub event: Event,
    /// The virtual time before which the event does not count.
    pub after: Duration,
    /// How often one server has to cause the event. The moment is the last of these events.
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
    /// A request or a reply leaves or arrives.
    Message {
        /// The point that the call has reached.
        phase: Phase,
        /// The calls that count.
        rpc: Rpc,
        /// The position of the call among all calls of its method from its caller to its server, counted from 1.
        number: Option<u64>,
        /// The other end of the call.
        peer: Option<Target>,
    },
    /// An event of one server that needs no further words, such as a vote or a commit.
    Change(Change),
}

/// The point that a call has reached.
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

/// The calls that a moment is about.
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
    /// A call of the method with this name, in upper or lower case.
    Named(String),
}

/// An event of one server that a step can wait for, and that a fixed phrase names.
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
    /// Returns true if only the test's own service shows this event, so that it never comes with the key-value service.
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
    /// Makes the test's own service on a server take no message from Raft for the duration.
    Stall(Target, Duration),
    /// Stops threads of a server between two critical sections.
    StallThreads(ThreadStall),
    /// Cuts all links between a server and the other servers.
    Isolate(Target, Option<Duration>),
    /// Connects a server with all servers that are not isolated.
    Connect(Target),
    /// Connects these servers with each other, and cuts them off from the rest. This replaces an earlier partition.
    Partition(Vec<Target>),
    /// Connects the servers of each side with each other, and cuts all other links. The servers that no side names are one
    /// more side. This replaces an earlier partition.
    Split(Vec<Vec<Target>>),
    /// Cuts links.
    Cut(Link),
    /// Holds back the messages on links.
    Hold(Link),
    /// Delivers all messages that are held back.
    Release,
    /// Loses the message of the step's moment.
    Drop,
    /// Makes the message of the step's moment late by this duration.
    Delay(Duration),
    /// Delivers the request of the step's moment once more, after this duration.
    Duplicate(Duration),
    /// Isolates the leader until another server leads, and then connects it again.
    Depose,
    /// Offers commands to a server.
    Give {
        /// The server that is offered the commands.
        to: Target,
        /// The number of commands.
        count: u64,
        /// The size of each command, if it is not a few bytes.
        bytes: Option<u64>,
    },
    /// Lets a new client get a key, from this server only or from any server.
    Read(Option<Target>),
    /// Lets a new client append to that key, through this server only or through any server.
    Write(Option<Target>),
    /// Asks the server in the first field to change the membership to the servers in the second field.
    Members(Target, Vec<Target>),
    /// Sets the random faults of all links, disks and threads.
    Network(Network),
    /// Makes a server's clock run faster by this many per cent, or slower if the number is negative.
    Drift(Target, i32),
    /// Gives a server a name, by which later steps call it.
    Name(Target, String),
    /// Waits until a server leads that reaches a majority, and fails the run if no such leader comes.
    ExpectLeader,
    /// Repairs all faults, and ends the steps that still wait for their moments.
    Heal,
}

impl Action {
    /// Returns the first lab part that has this action.
    pub fn part(&self) -> Part {
        match self {
            Self::Give { .. } | Self::Stall(..) => Part::Logs,
            Self::Crash(..) | Self::Restart(_) => Part::Persistence,
            Self::Members(..) => Part::Membership,
            Self::Read(_) | Self::Write(_) => Part::Service,
            _ => Part::Elections,
        }
    }

    /// Returns the servers that the action is about.
    pub(crate) fn targets(&self) -> Vec<Target> {
        self.clone().targets_mut().into_iter().map(|target| target.clone()).collect()
    }

    /// Returns the action with the number of a server in place of each role or name that `server` can resolve.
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

/// The random faults that affect all messages, disks and threads. The default is the network with which a script begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Network {
    /// The longest usual delay of a message.
    pub delay: Duration,
    /// The share of messages that are lost, in per cent.
    pub loss: u64,
    /// The share of requests that arrive twice, in per cent.
    pub duplicate: u64,
    /// The share of messages that get an extra delay, in per cent, and the longest such delay.
    pub late: (u64, Duration),
    /// The longest time that a sync of a disk takes.
    pub sync: Duration,
    /// The longest time until a new thread starts.
    pub threads: Duration,
}

impl Default for Network {
    fn default() -> Self {
        let (delay, threads) = (Duration::from_millis(1), Duration::from_micros(200));
        Self { delay, loss: 0, duplicate: 0, late: (0, Duration::ZERO), sync: Duration::ZERO, threads }
    }
}
