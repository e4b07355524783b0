//! Randomly selects the features of a swarm test's script, and generates blocks of steps that combine them.

use labsim::shared_sort;
use labsim::time::Duration;
use scenario_file::{
    Action, Change, Event, Link, Moment, Network, Part, Phase, Repeat, Rpc, Script, Setting, Step, Target,
};

use super::super::rng::Rng;

/// The names that a block gives to its leaders, in the order in which they are elected.
const LEADERS: [&str; 5] = ["A", "B", "C", "D", "E"];
/// The size of a command that exceeds the default `raft_config::Limits::batch_bytes`.
const HUGE_BYTES: u64 = 300_000;

/// A kind of fault that a run may use.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Fault {
    Crash,
    Pause,
    Stall,
    Isolate,
    Partition,
    Cut,
    Hold,
    Depose,
}

/// A kind of event that can trigger a script's steps.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Cue {
    Message,
    Role,
    Commit,
    Disk,
    Snapshot,
    Configuration,
}

pub(super) struct Generator {
    pub(super) rng: Rng,
    pub(super) script: Script,
    pub(super) part: Part,
    pub(super) has_service: bool,
    faults: Vec<Fault>,
    cues: Vec<Cue>,
    /// True if individual messages may be dropped, delayed or duplicated.
    diverts: bool,
    /// True if the network may lose, duplicate and reorder messages at random.
    is_rough: bool,
    /// True if disks and new threads may be slow.
    is_slow: bool,
    /// True if outgoing leaders get 80 or more commands, so that their logs have long uncommitted tails.
    pub(super) has_long_tails: bool,
    /// The number of leaders that the current block has named so far.
    pub(super) leaders: usize,
}

impl Generator {
    pub(super) fn new(script: Script, has_service: bool, mut rng: Rng) -> Self {
        let part = script.part();
        let mut faults = vec![Fault::Pause, Fault::Isolate, Fault::Partition, Fault::Cut, Fault::Hold, Fault::Depose];
        // Give these faults extra weight, because they have the most variations.
        faults.extend([Fault::Partition, Fault::Hold, Fault::Hold]);
        let mut cues = vec![Cue::Message, Cue::Role];
        for (needed, fault, cue) in [
            (Part::Logs, None, Cue::Commit),
            (Part::Persistence, Some(Fault::Crash), Cue::Disk),
            (Part::Snapshots, None, Cue::Snapshot),
            (Part::Membership, None, Cue::Configuration),
        ] {
            if part.includes(needed) && (part, cue) != (Part::Service, Cue::Snapshot) {
                faults.extend(fault.into_iter().chain(fault));
                cues.push(cue);
            }
        }
        if part.includes(Part::Logs) && !has_service {
            faults.push(Fault::Stall);
        }
        rng.shuffle(&mut faults);
        faults.truncate(rng.count(2, 3));
        // Membership changes redefine which servers form a majority, and partitions test that best.
        if part == Part::Membership && rng.chance(0.7) {
            faults[0] = Fault::Partition;
        }
        rng.shuffle(&mut cues);
        cues.truncate(rng.count(1, 3));
        let [diverts, is_rough, is_slow] = [0.5, 0.4, 0.4].map(|p| rng.chance(p));
        Self {
            rng,
            script,
            part,
            has_service,
            faults,
            cues,
            diverts,
            is_rough,
            is_slow,
            has_long_tails: false,
            leaders: 0,
        }
    }

    /// Gives the setting one of these values with probability `p`. Otherwise the setting keeps its default.
    fn set(&mut self, setting: Setting, p: f64, values: &[u64]) {
        if self.rng.chance(p) {
            self.script.settings.insert(setting, self.rng.one_of(values));
        }
    }

    pub(super) fn draw_settings(&mut self) {
        let changes_members = self.part == Part::Membership;
        // No handout before 2E requires support for a single-server cluster.
        self.set(
            Setting::Servers,
            1.0,
            if changes_members { &[4, 5, 6, 6, 7] } else { &[2, 3, 3, 3, 4, 4, 5, 5, 5, 6] },
        );
        self.set(Setting::Members, if changes_members { 1.0 } else { 0.0 }, &[1, 2, 3, 3, 3, 3, 3, 3]);
        self.set(Setting::PreVote, 0.15, &[1]);
        // Long tails need fast log backtracking, which the handouts require only from 2C on. They are not combined with
        // small batch limits, under which a follower would take minutes to catch up.
        self.has_long_tails = self.part.includes(Part::Persistence) && !self.has_service && self.rng.chance(0.2);
        if self.part.includes(Part::Logs) && !self.has_long_tails {
            self.set(Setting::BatchEntries, 0.8, &[1, 1, 2, 3, 10]);
            self.set(Setting::BatchBytes, 0.4, &[1, 20, 500]);
            self.set(Setting::Window, 0.4, &[1, 2]);
        }
        if self.has_service {
            self.set(Setting::Clients, 1.0, &[0, 1, 2, 3]);
            self.set(Setting::ReadIndex, 0.8, &[1]);
            self.set(Setting::Sessions, 0.3, &[1, 1, 2]);
            self.set(Setting::CommandBytes, 0.2, &[32]);
            self.set(Setting::UncommittedBytes, 0.2, &[1, 100]);
        }
        match (self.part, self.has_service) {
            (Part::Snapshots, _) => self.set(Setting::SnapshotEvery, 1.0, &[1, 2, 3, 5, 10]),
            (Part::Membership, false) => self.set(Setting::SnapshotEvery, 0.6, &[1, 2, 3, 5, 10]),
            (Part::ServiceSnapshots, _) => {
                self.set(Setting::MaxRaftState, 1.0, &[1, 200, 1000]);
                self.set(Setting::LogPercent, 0.2, &[25, 200]);
            }
            _ => return,
        }
        self.set(Setting::PieceBytes, if self.has_long_tails { 0.0 } else { 0.5 }, &[1, 50, 50, 500]);
        self.set(Setting::SnapshotsSkipped, 0.25, &[1, 3]);
        if self.script.get(Setting::SnapshotEvery) > Some(1) {
            self.set(Setting::StaggeredSnapshots, 0.8, &[1]);
        }
    }

    pub(super) fn push(&mut self, step: Step) {
        self.script.steps.push(step);
    }

    pub(super) fn act(&mut self, action: Action) {
        self.push(Step::Do(vec![action]));
    }

    /// Draws a time that is shorter than a heartbeat interval, somewhat longer, or longer than an election.
    pub(super) fn time(&mut self) -> Duration {
        let (least, most) = self.rng.one_of(&[(1, 40), (1, 40), (100, 250), (100, 250), (400, 1000)]);
        Duration::from_millis(self.rng.from(least, most))
    }

    fn wait(&mut self) {
        let time = self.time();
        self.push(Step::Wait(time));
    }

    pub(super) fn wait_for_leader(&mut self) {
        let name = LEADERS.get(self.leaders).map(|name| (*name).to_owned());
        self.push(Step::WaitForLeader { is_new: self.leaders > 0, name });
        self.leaders = LEADERS.len().min(self.leaders + 1);
    }

    pub(super) fn last_leader(&self) -> Target {
        Target::Named(LEADERS[self.leaders - 1].to_owned())
    }

    /// Picks one of this block's earlier leaders at random, or its only leader if there has been just one.
    fn earlier_leader(&mut self) -> Target {
        let previous = self.leaders.saturating_sub(2);
        Target::Named(LEADERS[if self.rng.chance(0.6) { previous } else { self.rng.count(0, previous) }].to_owned())
    }

    pub(super) fn any_server(&mut self) -> Target {
        Target::Server(self.rng.count(0, self.script.servers() - 1))
    }

    fn some_servers(&mut self, count: usize) -> Vec<Target> {
        let mut servers = Vec::from_iter(0..self.script.servers());
        self.rng.shuffle(&mut servers);
        servers.truncate(count);
        shared_sort::by_key(&mut servers, |server| *server);
        servers.into_iter().map(Target::Server).collect()
    }

    /// Adds one block, which waits for a leader, sets up triggers, injects a few faults with calls in between, and then
    /// repairs the faults.
    pub(super) fn block(&mut self, is_last: bool) {
        self.leaders = 0;
        self.wait_for_leader();
        self.network();
        for _ in 0..self.rng.one_of(&[0, 0, 1, 2]) {
            self.ambush();
        }
        // A Raft may rewrite its whole log on every save, so submit a huge command only near the end of the run.
        if is_last && self.allows_large_commands() && self.rng.chance(0.15) {
            self.act(Action::Give { to: self.last_leader(), count: 1, bytes: Some(HUGE_BYTES) });
        }
        let mut leaders_before = 0;
        for _ in 0..self.rng.count(1, 3) {
            leaders_before = self.leaders;
            self.fault();
            if self.rng.chance(0.6) {
                self.calls();
            }
            if self.rng.chance(0.25) {
                self.repair();
            }
        }
        // Two leader changes are needed to create long tails from two different terms.
        while self.has_long_tails && self.leaders < 3 {
            self.act(Action::Isolate(self.last_leader(), None));
            self.succeed_leader();
        }
        // Most bugs appear only after a leader change, so most blocks end with one.
        if self.leaders == leaders_before && self.rng.chance(0.8) {
            self.act(Action::Isolate(self.last_leader(), None));
            self.succeed_leader();
        }
        self.calls();
        self.end_block();
    }

    pub(super) fn end_block(&mut self) {
        if self.faults.contains(&Fault::Hold) {
            self.act(Action::Release);
        }
        self.wait();
        self.act(Action::Heal);
        if self.rng.chance(0.5) {
            self.wait();
        }
    }

    pub(super) fn network(&mut self) {
        let ms = Duration::from_millis;
        let mut network = Network { delay: ms(self.rng.one_of(&[1, 5, 5, 27])), ..Network::default() };
        if self.is_rough && self.rng.chance(0.6) {
            (network.loss, network.duplicate) = (self.rng.one_of(&[0, 0, 5, 20]), self.rng.one_of(&[0, 10, 50]));
            network.late = self.rng.one_of(&[(0, ms(0)), (10, ms(1000)), (30, ms(50)), (30, ms(300))]);
        }
        if self.is_slow && self.rng.chance(0.6) {
            network.threads = ms(self.rng.one_of(&[1, 5, 20]));
            // A Raft may sync each command under its lock, so a long burst on a slow disk would hold up its heartbeats.
            let has_slow_disks = self.part.includes(Part::Persistence) && !self.has_long_tails;
            network.sync = ms(if has_slow_disks { self.rng.one_of(&[0, 2, 10]) } else { 0 });
        }
        self.act(Action::Network(network));
    }

    /// Adds a step that injects a fault when its event occurs. The script continues without waiting for the event.
    fn ambush(&mut self) {
        if self.diverts && self.rng.chance(0.6) {
            let (is_request, time) = (self.rng.chance(0.5), self.time());
            let moment = self.message(if is_request { Phase::Sends } else { Phase::Replies });
            let action = match self.rng.count(0, if is_request { 3 } else { 2 }) {
                0 => Action::Drop,
                1 | 2 => Action::Delay(time),
                _ => Action::Duplicate(time),
            };
            let repeat = self.rng.one_of(&[Repeat::Once, Repeat::Always]);
            return self.push(Step::On(repeat, moment, vec![action]));
        }
        let moment = self.moment();
        let target = self.target_at(&moment);
        let actions = self.fault_of(target);
        self.push(Step::On(Repeat::Once, moment, actions));
    }

    /// Adds a fault, injected either immediately or when a chosen event occurs, and gives the cluster time to react.
    pub(super) fn fault(&mut self) {
        let mut target = match self.rng.count(0, 9) {
            0..7 => self.last_leader(),
            7 => self.earlier_leader(),
            _ => self.any_server(),
        };
        let moment = self.rng.chance(0.4).then(|| self.moment());
        if let Some(moment) = &moment {
            self.cause(moment);
            if self.rng.chance(0.5) {
                target = self.target_at(moment);
            }
        }
        let actions = self.fault_of(target.clone());
        let ends_term = actions.iter().any(|action| match action {
            Action::Depose => true,
            Action::Stall(..) => false,
            Action::Cut(link) | Action::Hold(link) => link.from == self.last_leader() && link.duration.is_none(),
            Action::Crash(_, Some(time)) | Action::Isolate(_, Some(time)) | Action::Pause(_, time) => {
                target == self.last_leader() && time.as_millis() >= 400
            }
            _ => target == self.last_leader(),
        });
        self.push(match moment {
            Some(moment) => Step::On(Repeat::Until, moment, actions),
            None => Step::Do(actions),
        });
        if !ends_term {
            // Most faults are noticed only with the next heartbeat.
            let (least, most) = self.rng.one_of(&[(1, 40), (110, 250), (110, 250), (110, 250), (400, 1000)]);
            let time = Duration::from_millis(self.rng.from(least, most));
            return self.push(Step::Wait(time));
        }
        self.succeed_leader();
    }

    /// Adds a step that waits for the next leader, optionally preceded by more commands for the outgoing leader.
    fn succeed_leader(&mut self) {
        if self.has_long_tails {
            let count = self.rng.one_of(&[80, 150]);
            self.act(Action::Give { to: self.last_leader(), count, bytes: None });
            // Reconnect the previous leader. If it is reelected, its long tail conflicts with one from a later term.
            if self.leaders > 1 && self.rng.chance(0.7) {
                let previous = Target::Named(LEADERS[self.leaders - 2].to_owned());
                self.reconnect(previous);
            }
        } else if self.rng.chance(0.4) && !self.has_service {
            self.give(self.last_leader());
        }
        self.wait_for_leader();
    }

    pub(super) fn fault_of(&mut self, target: Target) -> Vec<Action> {
        let time = self.time();
        let duration = self.rng.chance(0.25).then_some(time);
        let [inbound, outbound] = [(Target::All, target.clone()), (target.clone(), Target::All)]
            .map(|(from, to)| Link { from, to, is_two_way: false, duration });
        match self.rng.one_of(&self.faults) {
            Fault::Crash if self.rng.chance(0.1) => vec![Action::Crash(Target::All, Some(time))],
            Fault::Crash => vec![Action::Crash(target, self.rng.chance(0.6).then_some(time))],
            Fault::Pause => vec![Action::Pause(target, self.rng.one_of(&[time, time + Duration::from_millis(600)]))],
            Fault::Stall => vec![Action::Stall(target, Duration::from_millis(self.rng.from(300, 1500)))],
            Fault::Isolate => vec![Action::Isolate(target, duration)],
            Fault::Partition => {
                let others = self.rng.count(1, (self.script.servers() - 1).div_ceil(2));
                vec![Action::Partition([vec![target], self.some_servers(others)].concat())]
            }
            Fault::Cut => vec![Action::Cut(if self.rng.chance(0.5) { inbound } else { outbound })],
            Fault::Hold => match self.rng.count(0, 3) {
                0 | 1 => vec![Action::Hold(inbound)],
                2 => vec![Action::Hold(outbound)],
                _ => vec![Action::Hold(inbound), Action::Hold(outbound)],
            },
            Fault::Depose => vec![Action::Depose],
        }
    }

    /// Picks the target of a fault that `moment` triggers: the server that caused the event, or its peer.
    fn target_at(&mut self, moment: &Moment) -> Target {
        let has_peer =
            matches!(moment.event, Event::Message { .. } | Event::Change(Change::Votes | Change::Acknowledges));
        let is_client = matches!(moment.subject, Target::Client(_));
        if is_client || has_peer && self.rng.chance(0.3) { Target::Peer } else { Target::It }
    }

    fn moment(&mut self) -> Moment {
        let changes: &[Change] = match self.rng.one_of(&self.cues) {
            Cue::Message => {
                let phase = self.rng.one_of(&[Phase::Sends, Phase::Receives, Phase::Replies, Phase::ReceivesReply]);
                return self.message(phase);
            }
            Cue::Role => &[Change::Votes, Change::BecomesLeader, Change::BecomesCandidate, Change::BecomesFollower],
            Cue::Commit if self.has_service => &[Change::Commits, Change::Acknowledges],
            Cue::Commit => &[Change::Commits, Change::Acknowledges, Change::Accepts, Change::Applies],
            Cue::Disk => &[Change::Syncs, Change::Writes],
            Cue::Snapshot if self.has_service || self.rng.chance(0.4) => {
                let phase = self.rng.one_of(&[Phase::Sends, Phase::Receives, Phase::Replies]);
                return of(Target::All, message(phase, Rpc::Named("InstallSnapshot".to_owned())));
            }
            Cue::Snapshot => &[Change::SavesSnapshot, Change::InstallsSnapshot],
            Cue::Configuration => &[Change::Reconfigures],
        };
        let change = self.rng.one_of(changes);
        let has_choice = matches!(change, Change::Commits | Change::Syncs | Change::Writes | Change::Reconfigures);
        of(if has_choice && self.rng.chance(0.5) { Target::Follower } else { Target::All }, Event::Change(change))
    }

    /// Picks a random event in which an RPC reaches `phase`. The RPC may be one that the program itself defines.
    fn message(&mut self, phase: Phase) -> Moment {
        let mut rpcs = vec![Rpc::Any, Rpc::Heartbeat, Rpc::Named("RequestVote".to_owned())];
        if self.part.includes(Part::Logs) {
            rpcs.extend([Rpc::Entries, Rpc::Entries]);
        }
        if self.cues.contains(&Cue::Snapshot) {
            rpcs.push(Rpc::Named("InstallSnapshot".to_owned()));
        }
        if self.has_service || self.script.get(Setting::PreVote).is_some() {
            rpcs.extend([Rpc::Other, Rpc::Other]);
        }
        let rpc = rpcs.swap_remove(self.rng.count(0, rpcs.len() - 1));
        let is_callers = matches!(phase, Phase::Sends | Phase::ReceivesReply);
        let subject = match rpc {
            Rpc::Other if is_callers && self.has_service => Target::Client(None),
            _ if !is_callers && self.rng.chance(0.4) => self.any_server(),
            _ => Target::All,
        };
        of(subject, message(phase, rpc))
    }

    /// Adds a step that provokes the event of `moment`, such as a command or a link cut that starts an election.
    fn cause(&mut self, moment: &Moment) {
        use Change::{BecomesCandidate, BecomesFollower, BecomesLeader, Reconfigures, Votes};
        match &moment.event {
            Event::Message { rpc: Rpc::Any | Rpc::Heartbeat, .. } => {}
            Event::Message { rpc: Rpc::Named(name), .. } if name == "RequestVote" => self.start_election(),
            Event::Change(Votes | BecomesLeader | BecomesCandidate | BecomesFollower) => self.start_election(),
            Event::Change(Reconfigures) => self.change_members(),
            _ if self.has_service => self.act(Action::Write(Some(self.last_leader()))),
            _ => self.give(self.last_leader()),
        }
    }

    pub(super) fn start_election(&mut self) {
        let duration = Some(Duration::from_millis(self.rng.from(500, 900)));
        self.act(Action::Cut(Link { from: self.last_leader(), to: Target::All, is_two_way: false, duration }));
    }

    fn change_members(&mut self) {
        let count = self.rng.one_of(&[1, 2, 3, 3, 3, 3, 3, 3, 4, 5]);
        let members = self.some_servers(count);
        // Asking all servers also reaches each former leader that still believes that it leads.
        let leader = if self.rng.chance(0.8) { Target::All } else { self.last_leader() };
        self.act(Action::Members(leader, members));
    }

    /// Returns true if the test submits commands directly, and the script does not reduce the snapshot chunk size.
    fn allows_large_commands(&self) -> bool {
        !self.has_service && self.part.includes(Part::Logs) && self.script.get(Setting::PieceBytes).is_none()
    }

    pub(super) fn give(&mut self, to: Target) {
        if self.part.includes(Part::Logs) {
            let most = self.rng.one_of(&[1, 3, 3, 12]);
            let (count, bytes) =
                (self.rng.from(1, most), (self.allows_large_commands() && self.rng.chance(0.05)).then_some(2000));
            self.act(Action::Give { to, count, bytes });
        }
    }

    /// Adds the client activity between two faults: calls to the latest leader, and sometimes to an earlier leader.
    pub(super) fn calls(&mut self) {
        if self.part == Part::Membership && self.rng.chance(0.6) {
            self.change_members();
        }
        let earlier = self.earlier_leader();
        if self.has_service {
            // Write less often before the first leader change, because the faults may keep the write from completing.
            if self.rng.chance(if self.leaders > 1 { 0.9 } else { 0.3 }) {
                self.act(Action::Write(None));
            }
            let at = if self.rng.chance(0.9) { earlier } else { self.any_server() };
            let is_read = self.rng.chance(0.85);
            self.act(if is_read { Action::Read(Some(at)) } else { Action::Write(Some(at)) });
            let time = Duration::from_millis(self.rng.from(1, 40));
            return self.push(Step::Wait(time));
        }
        // Sometimes submit nothing, because some bugs appear only while no new commands arrive. A leader that commits a
        // command also keeps an earlier leader with a long tail from being elected again.
        if self.rng.chance(if self.has_long_tails { 0.3 } else { 0.8 }) {
            let to = if self.rng.chance(0.8) { self.last_leader() } else { earlier };
            self.give(to);
        }
        if self.rng.chance(0.6) {
            self.wait();
        }
    }

    /// Adds the repair of an earlier leader's faults, or the release of all held messages.
    fn repair(&mut self) {
        if self.faults.contains(&Fault::Hold) && self.rng.chance(0.4) {
            return self.act(Action::Release);
        }
        let server = self.earlier_leader();
        self.reconnect(server);
    }

    fn reconnect(&mut self, server: Target) {
        let restart = self.faults.contains(&Fault::Crash).then(|| Action::Restart(server.clone()));
        self.push(Step::Do([Action::Connect(server)].into_iter().chain(restart).collect()));
    }
}

pub(super) fn of(subject: Target, event: Event) -> Moment {
    Moment { subject, event, after: Duration::ZERO, times: 1 }
}

pub(super) fn message(phase: Phase, rpc: Rpc) -> Event {
    Event::Message { phase, rpc, number: None, peer: None }
}
