//! Each part's adversary test, which chooses configuration changes and faults based on the seed.
//!
//! The clients concentrate on a few shards, which move back and forth between two or three groups. Duplicate requests
//! arrive several changes later. In each *episode*, a controller starts a change and is stalled at a random point. The
//! test then injects a fault into the shard's source or destination group while the clients keep running.
//!
//! | Part | What happens to the stalled controller |
//! |---|---|
//! | 4A | It resumes |
//! | 4B | It may crash. A new controller then recovers the change, and may also stall and crash |
//! | 4C | It may also resume several changes later, or compete with controllers that propose other configurations |

use grading::harness::Lab;
use grading::suites::{LabTest, Setup, test};
use labsim::rand::Stream;
use labsim::time::Duration;
use shard_config::{FIRST_GROUP, GroupId, SHARD_COUNT, ShardConfig, ShardId};

use crate::actors::Controller;
use crate::cluster::SERVERS;
use crate::driver::{Driver, key_of_each_shard, play, toggled};
use crate::faults::{Act, Point, Trap};
use crate::student::StepKind::{Delete, Freeze, Install};
use crate::watch::Purpose;
use crate::workload::Workload;
use crate::{PART_4A, PART_4B, PART_4C, RELIABLE};
use testbed::{Actor, ClientHandle};

pub(crate) const TESTS: &[LabTest] = &[
    test(PART_4A, "adversary_4a", DRAWN, |lab| run(lab, Level::Moves))
        .shows("shard moves survive group crashes between phases and replayed requests"),
    test(PART_4B, "adversary_4b", DRAWN, |lab| run(lab, Level::Crashes))
        .shows("changes complete even if controllers crash at random points"),
    test(PART_4C, "adversary_4c", DRAWN, |lab| run(lab, Level::Rivals))
        .shows("changes are safe even if controllers race or resume after long delays"),
];

/// A setup whose network is unreliable for a third of the seeds. No check relies on any particular fault being
/// injected.
const DRAWN: Setup = Setup {
    drawn: Some(|seed| Setup { reliable: Stream::new(seed, "network", 0, 0).below(3) > 0, ..RELIABLE.flexible(0) }),
    ..RELIABLE
};

const EPISODES: u32 = 8;
/// No episode starts after this time, so that even a slow implementation finishes within the run's time limit.
const LAST_START: Duration = Duration::from_secs(50);
/// The maximum delay of a duplicate request, which spans several episodes.
const COPY_DELAY_MAX: Duration = Duration::from_secs(4);

const POINTS: [Point; 10] = [
    Point::Before(Act::Claim),
    Point::After(Act::Claim),
    Point::Before(Act::Step(Freeze)),
    Point::After(Act::Step(Freeze)),
    Point::After(Act::Step(Freeze)),
    Point::After(Act::Step(Install)),
    Point::After(Act::Step(Install)),
    Point::Before(Act::Step(Delete)),
    Point::After(Act::Step(Delete)),
    Point::Before(Act::Publish),
];

/// What the adversary may do to controllers. Each level includes the levels before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Level {
    Moves,
    Crashes,
    Rivals,
}

struct Adversary<'a> {
    store: &'a Driver,
    level: Level,
    groups: Vec<GroupId>,
    /// The shards that the clients use.
    busy: Vec<ShardId>,
    /// The stalled controllers and their tasks. A crashed controller has no task, but its last request may still be
    /// delivered.
    stragglers: Vec<(Actor<Controller>, Option<ClientHandle<()>>)>,
    /// The tasks of stragglers that have been released.
    released: Vec<ClientHandle<()>>,
}

fn run(lab: &Lab, level: Level) {
    let pick = |choices: &[f64]| choices[lab.below(choices.len() as u64) as usize];
    play(lab, [None, Some(1), Some(1), Some(400)][lab.below(4) as usize], |store| {
        store.put_all(key_of_each_shard(), 0);
        let groups = [FIRST_GROUP].into_iter().chain(store.join_new(1 + lab.below(2) as usize)).collect();
        let first_busy = lab.below(SHARD_COUNT as u64) as usize;
        let busy = Vec::from_iter((0..2 + lab.below(2) as usize).map(|more| (first_busy + 5 * more) % SHARD_COUNT));
        let delay = Duration::from_millis(50)..COPY_DELAY_MAX;
        let mut faults = store.faults();
        faults.copy_steps(pick(&[0.0, 0.5]), delay.clone());
        faults.copy_writes(pick(&[0.0, 0.1]), delay);
        faults.lose_write_replies(pick(&[0.0, 0.1, 0.3]));
        drop(faults);

        let workload = Workload::on(store, 3 + lab.below(2) as usize, &busy, Duration::ZERO..Duration::from_millis(40));
        let mut adversary = Adversary { store, level, groups, busy, stragglers: Vec::new(), released: Vec::new() };
        store.rounds(EPISODES).take_while(|_| labsim::elapsed() < LAST_START).for_each(|_| adversary.play_episode());
        adversary.settle();
        store.run_for(Duration::from_secs(1));
        workload.stop(store);
        store.check();
    });
}

impl Adversary<'_> {
    fn play_episode(&mut self) {
        let current = self.store.query();
        let next = self.draw_change(&current);
        match self.level {
            Level::Moves => self.hold_up_change(&current, &next),
            Level::Rivals if self.store.chance(0.4) => self.race(&current),
            Level::Crashes | Level::Rivals => self.interrupt_change(&current, &next),
        }
        self.store.rafts().iter().for_each(end_split);
        self.pause(50, 400);
        self.echo_old_steps();
        if !self.stragglers.is_empty() && self.store.chance(0.4) {
            self.release_straggler();
        }
    }

    /// Picks a random next configuration, in which either some busy shards move or a group joins or leaves.
    fn draw_change(&self, current: &ShardConfig) -> ShardConfig {
        let group = *self.any_of(&self.groups);
        if !current.groups.contains_key(&group) || current.groups.len() == 1 {
            let outsider = self.groups.iter().find(|group| !current.groups.contains_key(group));
            return toggled(current, *outsider.unwrap_or(&group));
        }
        if self.store.chance(0.1) {
            return toggled(current, group);
        }
        (0..=self.store.below(2)).fold(current.next(), |next, _| {
            let shard = *self.any_of(&self.busy);
            let others = Vec::from_iter(current.groups.keys().filter(|group| **group != current.owners[shard]));
            next.assign(shard, **self.any_of(&others))
        })
    }

    /// Stalls the only controller during a change, and then lets it resume.
    fn hold_up_change(&self, current: &ShardConfig, next: &ShardConfig) {
        let trap = self.set_trap(&self.store.controller);
        let change = self.store.begin_change(next.clone());
        if self.store.wait_for_trap(&trap, &change) {
            self.disturb_groups(&trap, current, next);
        }
        self.store.reconnect(self.store.controller.node());
        self.store.finish(change);
    }

    /// Stalls a controller permanently or for a long time, and lets new controllers take over its change.
    fn interrupt_change(&mut self, current: &ShardConfig, next: &ShardConfig) {
        let (first, proposal, begun) = (self.store.add_controller(), next.clone(), labsim::elapsed());
        let (name, trap) = (first.node().name(), self.set_trap(&first));
        let change = first.start(move |controller| {
            // Recover first, because a crashed controller's claim may have only just reached the store.
            controller.recover();
            if controller.query().number < proposal.number {
                controller.change_to(&proposal);
            }
        });
        let mut is_interrupted = self.interrupt(first, change, &trap, current, next);
        let has_begun = self.store.with_watcher(|watcher| watcher.has_called_a_group(&name, begun));
        while is_interrupted {
            let (successor, wanted) = (self.store.add_controller(), has_begun.then(|| next.clone()));
            let trap = if self.store.chance(0.3) { self.set_trap(&successor) } else { Trap::holding(POINTS[0]) };
            let recovery = successor.start(move |controller| match wanted {
                Some(wanted) => controller.recover_to(&wanted),
                None => _ = controller.recover(),
            });
            is_interrupted = self.interrupt(successor, recovery, &trap, current, next);
        }
    }

    /// Waits for a controller's task to finish. Returns true if the trap stalls the controller first, making it a
    /// straggler.
    fn interrupt(
        &mut self,
        actor: Actor<Controller>,
        task: ClientHandle<()>,
        trap: &Trap,
        current: &ShardConfig,
        next: &ShardConfig,
    ) -> bool {
        if !self.store.wait_for_trap(trap, &task) || !trap.holds {
            self.store.finish(task);
            return false;
        }
        self.disturb_groups(trap, current, next);
        // An earlier straggler wakes up in the middle of this change.
        if self.level == Level::Rivals && !self.stragglers.is_empty() && self.store.chance(0.5) {
            self.release_straggler();
            self.pause(100, 300);
        }
        let crashes = self.level == Level::Crashes || self.store.chance(0.2);
        if crashes {
            actor.node().crash();
        }
        self.stragglers.push((actor, (!crashes).then_some(task)));
        true
    }

    /// Lets two or three controllers propose different configurations concurrently. The request or reply of each claim
    /// may be lost.
    fn race(&self, current: &ShardConfig) {
        let start = |_| {
            let (rival, next) = (self.store.add_controller(), self.draw_change(current));
            let point = *self.any_of(&[Point::Before(Act::Claim), Point::After(Act::Claim)]);
            if self.store.chance(0.7) {
                self.store.set_trap(rival.node(), &Trap::losing(point));
            }
            (rival, next)
        };
        let rivals = Vec::from_iter((0..2 + self.store.below(2)).map(start));
        let tasks =
            rivals.into_iter().map(|(rival, next)| rival.start(move |controller| _ = controller.change_to(&next)));
        Vec::from_iter(tasks).into_iter().for_each(|task| self.store.finish(task));
    }

    fn set_trap(&self, controller: &Actor<Controller>) -> Trap {
        let (point, skipped) = match self.level == Level::Rivals && self.store.chance(0.3) {
            true => (Point::Before(Act::Lookup), *self.any_of(&[1, 1, 1, 2, 3, 4, 5])),
            false => (*self.any_of(&POINTS), self.store.below(4) / 3),
        };
        let (loses, holds) = *self.any_of(&[(false, true), (false, true), (true, true), (true, false)]);
        let trap = Trap { skipped, loses, holds, ..Trap::holding(point) };
        self.store.set_trap(controller.node(), &trap);
        trap
    }

    /// Injects a temporary fault into the source or destination group of the shard whose move triggered the trap. If no
    /// phase of a move triggered it, a random busy shard is used.
    fn disturb_groups(&self, trap: &Trap, current: &ShardConfig, next: &ShardConfig) {
        let shard =
            if let Some(Purpose::Step(step)) = trap.sprung.get() { step.shard } else { *self.any_of(&self.busy) };
        let group =
            self.store.raft_of(*self.any_of(&[current.owners[shard], current.owners[shard], next.owners[shard]]));
        self.pause(0, 60);
        let leader = leader_of(&group);
        match self.store.below(8) {
            0 | 1 => group.crash_all(),
            2 => group.crash(leader),
            3 => group.split(&[leader]),
            // Isolate both groups' leaders until the episode ends. They accept the controller's next requests but
            // cannot commit them.
            4 | 5 => return [current, next].into_iter().for_each(|config| self.isolate_leader(config.owners[shard])),
            _ => return self.pause(100, 500),
        }
        self.pause(0, 800);
        group.restart_missing();
        end_split(&group);
        // The clients reach the group again before the controller does.
        self.pause(300, 1200);
        self.echo_old_steps();
    }

    fn isolate_leader(&self, group: GroupId) {
        let group = self.store.raft_of(group);
        group.split(&[leader_of(&group)]);
    }

    /// Randomly resends some requests from earlier moves of the busy shards.
    fn echo_old_steps(&self) {
        if self.store.chance(0.5) {
            self.store.echo_steps(|step| self.busy.contains(&step.shard) && self.store.chance(0.3));
        }
    }

    fn release_straggler(&mut self) {
        let (actor, task) = self.stragglers.remove(self.store.below(self.stragglers.len() as u64) as usize);
        self.store.reconnect(actor.node());
        self.released.extend(task);
        if self.level == Level::Crashes {
            self.pause(100, 200); // Let its last request arrive first, since 4B allows only one active controller.
        }
    }

    /// Resumes all stalled controllers, and then checks that one more change succeeds without new faults.
    fn settle(mut self) {
        while !self.stragglers.is_empty() {
            self.release_straggler();
        }
        std::mem::take(&mut self.released).into_iter().for_each(|task| self.store.finish(task));
        if self.level > Level::Moves {
            self.pause(100, 200);
            self.store.finish(self.store.controller.start(Controller::recover));
        }
        self.store.change_to(self.draw_change(&self.store.query()));
    }

    fn any_of<'a, T>(&self, choices: &'a [T]) -> &'a T {
        &choices[self.store.below(choices.len() as u64) as usize]
    }

    fn pause(&self, least_ms: u64, most_ms: u64) {
        self.store.run_for(Duration::from_millis(least_ms + self.store.below(most_ms - least_ms)));
    }
}

/// Returns the leader with the highest term, or a random server if there is no leader.
fn leader_of(group: &Lab) -> usize {
    group.connected_leaders().into_iter().max().map_or_else(|| group.any_server(), |(_, leader)| leader)
}

fn end_split(group: &Lab) {
    (0..SERVERS).for_each(|server| group.join(server, (server + 1) % SERVERS, true));
}
