//! Generates script blocks that each target one kind of bug. Their servers, times and faults are still chosen at
//! random.
//!
//! | block | targeted bug |
//! |---|---|
//! | stall | a thread reads state in one critical section, and acts on it in the next as if nothing had changed |
//! | sections | the same bug, but in a critical section that rarely runs or rarely has work to do |
//! | replay | a restarted leader serves reads before it has reapplied its log |
//! | links | a server assumes that its peers can reach the same servers that it can |
//! | interruption | a save, a snapshot or a call takes several steps, and the program assumes no fault occurs between them |

use labsim::time::Duration;
use scenario_file::{
    Action, Change, Event, Link, Moment, Part, Phase, Repeat, Rpc, Setting, StateField, Step, Target, ThreadStall,
    Threads,
};

use super::generator::{Generator, message, of};

/// Enough time for a leader to be replaced and to find out, given typical election timeouts.
const STALL_TIME: Duration = Duration::from_millis(2500);
/// How long `silence_clients` delays the next request of each background client.
const SILENCE: Duration = Duration::from_millis(1200);

impl Generator {
    pub(super) fn aimed_blocks(&mut self, count: usize) {
        for _ in 0..count {
            self.leaders = 0;
            self.wait_for_leader();
            self.network();
            let kinds: [fn(&mut Self); 6] =
                [Self::stall, Self::stall, Self::stall, Self::fail_links, Self::fail_links, Self::interrupt];
            self.rng.one_of(&kinds)(self);
            self.end_block();
        }
    }

    /// Adds a block that submits commands while some critical sections stall every time they run. It then crashes all
    /// servers, or deposes the leader in a lab part without persistence.
    pub(super) fn section_block(&mut self) {
        self.leaders = 0;
        self.wait_for_leader();
        self.act(Action::StallThreads(ThreadStall::new(Threads::AtDrawnSections, Target::All, None, STALL_TIME)));
        // The stalls slow the cluster down, and a service needs many writes before it takes a snapshot.
        let commands = if self.part.includes(Part::Logs) { self.rng.count(10, 18) } else { 0 };
        for number in 1..=commands {
            self.act(match self.has_service {
                // This write waits for its result, because each overlapping write can double the linearizability check.
                true if number % 6 == 0 => Action::Write(None),
                true => Action::Write(Some(Target::Leader)),
                false => Action::Give { to: Target::Leader, count: 1, bytes: None },
            });
            self.pause(40, 110);
        }
        if self.part.includes(Part::Persistence) {
            self.act(Action::Crash(Target::All, None));
        } else {
            self.depose();
        }
        self.end_block();
    }

    /// Adds a block that restarts all servers, and reads from the new leader while it is reapplying its log. Thread
    /// stalls make reapplying as slow as it would be with thousands of entries.
    pub(super) fn replay_block(&mut self) {
        const READS: usize = 4;

        self.leaders = 0;
        self.wait_for_leader();
        self.act(Action::Write(None));
        self.act(Action::Crash(Target::All, None));
        self.act(Action::Restart(Target::All));
        self.stall_threads(Target::All, &[None]);
        self.wait_for_leader();
        // The leader cannot commit the old entries without a new one.
        self.act(Action::Write(Some(self.last_leader())));
        for _ in 0..READS {
            self.pause(20, 40);
            self.act(Action::Read(Some(self.last_leader())));
        }
        self.pause(110, 250);
        self.end_block();
    }

    /// Stalls some of a server's threads, and then adds steps that change the server's state during the stall.
    fn stall(&mut self) {
        use StateField::{AppliedIndex, Log, Role, Term};
        let leader = self.last_leader();
        match self.rng.count(0, if self.part.includes(Part::Logs) { 6 } else { 4 }) {
            0..3 => {
                self.stall_threads(leader.clone(), &[Some(Term), Some(Term), Some(Role), None]);
                self.commands(&leader);
                self.depose();
            }
            3 => {
                self.stall_threads(Target::All, &[Some(Term), Some(Role), Some(Log), None]);
                self.start_election();
                self.wait_for_leader();
                self.calls();
            }
            4 => {
                let server = self.any_server();
                self.stall_threads(server, &[Some(Term), Some(Log), Some(AppliedIndex), None]);
                self.commands(&leader);
                self.fault();
                self.calls();
            }
            _ => {
                self.stall_threads(Target::Follower, &[Some(AppliedIndex), Some(AppliedIndex), Some(Log), None]);
                self.commands(&leader);
                self.pause(110, 250);
                self.leave_behind(Target::Follower);
            }
        }
        self.pause(110, 250);
    }

    fn stall_threads(&mut self, server: Target, ends: &[Option<StateField>]) {
        let until = self.rng.one_of(ends);
        self.act(Action::StallThreads(ThreadStall::new(Threads::Drawn, server, until, STALL_TIME)));
    }

    /// Submits a few commands or client calls to `server`, in separate steps.
    fn commands(&mut self, server: &Target) {
        for _ in 0..self.rng.count(1, 3) {
            if self.has_service {
                let (at, is_read) = (Some(server.clone()), self.rng.chance(0.3));
                self.act(if is_read { Action::Read(at) } else { Action::Write(at) });
            } else {
                self.give(server.clone());
            }
        }
    }

    /// Replaces the leader once or twice. The second time, the first leader may be elected again.
    fn depose(&mut self) {
        for _ in 0..self.rng.one_of(&[1, 1, 2]) {
            self.act(Action::Depose);
            self.commands(&Target::Leader);
            self.pause(110, 250);
        }
    }

    /// Isolates `server` for enough commands that it may need a snapshot, and then reconnects it.
    fn leave_behind(&mut self, server: Target) {
        self.act(Action::Isolate(server.clone(), None));
        for _ in 0..3 {
            self.commands(&self.last_leader());
            self.pause(1, 40);
        }
        self.act(Action::Connect(server));
    }

    /// Cuts individual links. Clients then write to the new leader and immediately read from the old one.
    fn fail_links(&mut self) {
        let (leader, servers) = (self.last_leader(), self.script.servers());
        let mut order = Vec::from_iter((0..servers).map(Target::Server));
        self.rng.shuffle(&mut order);
        // A follower cut off from the leader can win an election only if it misses no entries, so pause the clients.
        if self.rng.chance(0.8) {
            self.silence_clients();
        }
        match self.rng.count(0, if servers > 3 { 5 } else { 2 }) {
            0 | 1 => {
                let is_two_way = self.rng.chance(0.6);
                self.act(Action::Cut(Link { from: leader.clone(), to: Target::Follower, is_two_way, duration: None }));
            }
            2 if self.part.includes(Part::Persistence) && self.rng.chance(0.5) => return self.restart_leader(),
            2 => {
                // A chain: each server reaches only its neighbours in the drawn order.
                let pairs = (2..servers).flat_map(|far| (0..far - 1).map(move |near| (near, far)));
                let cuts = Vec::from_iter(pairs.map(|(near, far)| cut_between(&order[near], &order[far])));
                if !cuts.is_empty() {
                    self.push(Step::Do(cuts));
                }
            }
            _ => {
                // A bridge: the leader can reach only one server, which the other servers need for a majority.
                let away =
                    order[1..servers - servers / 2 - 1].iter().map(|server| Action::Isolate(server.clone(), None));
                let cuts = order[1..].iter().map(|server| cut_between(&leader, server));
                self.push(Step::Do(cuts.chain(away).collect()));
            }
        }
        // Isolate the leader as soon as any server votes, so that it does not learn of the new term.
        if self.rng.chance(if self.has_service { 0.7 } else { 0.3 }) {
            let vote = of(Target::All, Event::Change(Change::Votes));
            self.push(Step::On(Repeat::Once, vote, vec![Action::Isolate(leader.clone(), None)]));
        }
        self.wait_for_leader();
        self.read_after_write(leader, None);
    }

    /// Delays the next request of each background client for longer than an election takes.
    fn silence_clients(&mut self) {
        for client in 0..self.script.get(Setting::Clients).unwrap_or(0) as usize {
            let request = of(Target::Client(Some(client)), message(Phase::Sends, Rpc::Any));
            self.push(Step::On(Repeat::Once, request, vec![Action::Delay(SILENCE)]));
        }
        self.pause(110, 250);
    }

    /// Crashes the leader, and restarts it after its successor's write.
    fn restart_leader(&mut self) {
        let leader = self.last_leader();
        self.act(Action::Crash(leader.clone(), None));
        self.wait_for_leader();
        self.read_after_write(leader.clone(), Some(Action::Restart(leader)));
    }

    /// Writes to the latest leader, performs `repair` if given, and then reads from `server`, which may be stale.
    fn read_after_write(&mut self, server: Target, repair: Option<Action>) {
        if self.has_service {
            self.act(Action::Write(Some(self.last_leader())));
        } else {
            self.give(self.last_leader());
        }
        self.pause(20, 50);
        repair.into_iter().for_each(|repair| self.act(repair));
        for _ in 0..if self.has_service { 3 } else { 0 } {
            self.act(Action::Read(Some(server.clone())));
            self.pause(10, 40);
        }
    }

    /// Injects a fault between two syncs, between two chunks of a snapshot, or while a reply is in flight.
    fn interrupt(&mut self) {
        let has_snapshots =
            [Setting::SnapshotEvery, Setting::MaxRaftState].iter().any(|it| self.script.get(*it).is_some());
        let has_disks = self.part.includes(Part::Persistence);
        if !has_disks || self.rng.chance(0.4) {
            return self.reelect();
        }
        let (times, down) = (self.rng.from(2, 3), Some(self.time()));
        let (moment, actions) = if has_snapshots && self.rng.chance(0.5) {
            let piece = message(Phase::Receives, Rpc::Named("InstallSnapshot".to_owned()));
            let target = self.rng.one_of(&[&Target::It, &Target::Peer]).clone();
            (of(Target::All, piece), self.fault_of(target))
        } else {
            (of(Target::All, Event::Change(Change::Syncs)), vec![Action::Crash(Target::It, down)])
        };
        let (is_of_syncs, ambush) = (moment.event == Event::Change(Change::Syncs), Moment { times, ..moment });
        let ambush = Step::On(Repeat::Once, ambush, actions);
        if is_of_syncs && !has_snapshots {
            self.push(ambush);
            self.act(Action::Depose);
        } else {
            self.leave_behind(Target::Follower);
            self.push(ambush);
        }
        self.pause(250, 600);
        self.calls();
    }

    /// Delays replies to the leader, which meanwhile loses its role and may be elected again.
    fn reelect(&mut self) {
        let leader = self.last_leader();
        let rpc = if self.part.includes(Part::Logs) { Rpc::Entries } else { Rpc::Heartbeat };
        let (reply, delay) = (of(Target::All, message(Phase::Replies, rpc)), self.rng.from(700, 1800));
        self.push(Step::On(Repeat::Once, reply, vec![Action::Delay(Duration::from_millis(delay))]));
        if self.rng.chance(0.5) {
            // A follower that lacks an entry can end the leader's term, but cannot win.
            self.act(Action::Cut(Link {
                from: leader.clone(),
                to: Target::Follower,
                is_two_way: false,
                duration: None,
            }));
            self.commands(&leader);
            let step_down = of(leader.clone(), Event::Change(Change::BecomesFollower));
            self.push(Step::On(Repeat::Until, step_down, vec![Action::Connect(leader)]));
            self.wait_for_leader();
        } else {
            self.commands(&leader);
            self.depose();
        }
        self.commands(&Target::Leader);
        self.pause(400, 1000);
    }

    fn pause(&mut self, least_ms: u64, most_ms: u64) {
        let time = Duration::from_millis(self.rng.from(least_ms, most_ms));
        self.push(Step::Wait(time));
    }
}

fn cut_between(one: &Target, other: &Target) -> Action {
    Action::Cut(Link { from: one.clone(), to: other.clone(), is_two_way: true, duration: None })
}
