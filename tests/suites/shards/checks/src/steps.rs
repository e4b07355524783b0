//! The steps of parts 4A, 4B and 4C. Most of them move one shard and inject a fault at a specific point in the move.

use grading::suites::{HandoutStep, step};
use labsim::time::Duration;
use shard_config::{FIRST_GROUP, GroupId, ShardConfig, ShardId};

use crate::actors::Controller;
use crate::cluster::Cluster;
use crate::driver::{Driver, key_of_each_shard, play};
use crate::faults::{Act, Point, Trap};
use crate::part_4a::{init_query, static_one_group};
use crate::student::StepKind::{Delete, Freeze, Install};
use crate::{PART_4A, PART_4B, PART_4C, RELIABLE};
use testbed::{Actor, ClientHandle};

pub(crate) const STEPS: &[HandoutStep] = &[
    step(PART_4A, 1, "step_query_4a", RELIABLE, init_query)
        .shows("a controller stores the first configuration, and another controller reads it")
        .hints(&[
            "A controller keeps no state of its own. `init` writes the configuration to the configuration store, and \
             `query` reads it from there.",
            "Store `config.encode()` under the key `shard_config::CURRENT`, using version 0 to create the key. Import \
             `versioned::KeyValue` for `get` and `put`.",
        ]),
    step(PART_4A, 2, "step_one_group_4a", RELIABLE, |lab| play(lab, None, one_group))
        .shows("one group serves puts, appends and gets in all shards")
        .situation("Group 1 owns all shards and elects a leader before the first call.")
        .hints(&[
            "You need three pieces: a `Machine` that stores the values, handlers that pass each request to \
             `Replica::submit`, and a clerk that tries each server in the group in turn.",
            "If `submit` fails, reply with `Refusal::NotLeader`.",
            "The clerk reads the configuration in the same way as `query`. \
             `config.groups[&config.owners[shard_of(key)]]` lists the server addresses, and `store.to(address)` \
             creates a `ClientEnd` for one of them.",
        ]),
    step(PART_4A, 2, "step_new_leader_4a", RELIABLE, |lab| play(lab, None, static_one_group))
        .shows("the clerk finds a new leader")
        .hints(&[
            "An RPC to a crashed server returns an error. Treat that error like `NotLeader`.",
            "During an election, no server can handle the request. Sleep for about 50 ms, then try all the servers \
             again.",
        ]),
    step(PART_4A, 3, "step_once_4a", RELIABLE, |lab| play(lab, None, once))
        .shows("a write whose reply is lost takes effect once")
        .situation("For half a second, every `Ok` reply to an append is lost.")
        .hints(&[
            "To recognize a retry, the server needs a clerk ID and a sequence number that stay the same across \
             attempts. Add both to `WriteArgs`.",
            "Give each shard its own session table, which records the highest sequence number executed for each \
             clerk. In a later task, the table moves with the shard's values.",
        ]),
    step(PART_4A, 4, "step_move_4a", RELIABLE, |lab| play(lab, None, one_move))
        .shows("a shard moves, and a new clerk finds its keys at the new owner")
        .situation("Group 2 joins and gets one shard. Then group 1 goes down.")
        .hints(&[
            "`current.moves_to(next)` lists the moves. For each move, send Freeze, Install and Delete, all with \
             `next.number`. Wait for each phase to return `Ok` before starting the next.",
            "Make each phase a command for your `Machine`. Use `labrpc::encode` to serialize a shard.",
            "Store the new configuration last. Pass `put` the version that you got when you read the old \
             configuration.",
        ]),
    step(PART_4A, 5, "step_follow_4a", RELIABLE, |lab| play(lab, None, follow))
        .shows("a clerk with an old configuration finds a shard's new owner")
        .hints(&[
            "A group replies `WrongGroup` for any shard that it does not serve. Initially, group 1 serves all shards \
             and the other groups serve none.",
            "After `WrongGroup`, the clerk must reread the configuration and send the same request to the shard's \
             current owner.",
        ]),
    step(PART_4A, 5, "step_frozen_4a", RELIABLE, |lab| play(lab, None, |store| while_frozen(store, false)))
        .shows("a group stops serving a frozen shard but still serves the others")
        .situation("The controller is delayed for one second after its Freeze.")
        .hints(&[
            "Within a group, each shard is either served, frozen or absent. Accept gets and writes only for a served \
             shard.",
            "Check the state in `Machine::apply`, and check only the shard that contains the key.",
        ]),
    step(PART_4A, 5, "step_removed_4a", RELIABLE, |lab| play(lab, None, removed))
        .shows("a clerk stops calling a group that has been removed")
        .situation("Group 1 leaves and is shut down while the clerk still has the old configuration.")
        .hints(&[
            "A group that has been shut down cannot reply `WrongGroup`.",
            "Reread the configuration whenever you have tried every server in a group without success.",
        ]),
    step(PART_4A, 5, "step_restart_4a", RELIABLE, |lab| play(lab, None, restart))
        .shows("a restarted group learns from its log that it owns a shard")
        .situation("A shard moves to group 2. Then all servers restart, without snapshots.")
        .hints(&[
            "A new leader applies its old log entries only after it commits a command in its own term.",
            "Pass every request to `submit`. If the server rejects requests before they reach the log, it never \
             commits a new command and so never catches up.",
        ]),
    step(PART_4A, 6, "step_session_moves_4a", RELIABLE, |lab| play(lab, None, session_moves))
        .shows("a shard's new owner recognizes a retried write")
        .situation("Group 1 executes an append. Its replies are lost until the shard has moved to group 2.")
        .hints(&[
            "To detect the duplicate, group 2 needs a record of the write in the shard's data.",
            "Encode the session table together with the values. The clerk must keep the same sequence number when it \
             retries a write at another group.",
        ]),
    step(PART_4A, 7, "step_late_install_4a", RELIABLE, |lab| play(lab, None, |store| late_copies(store, false)))
        .shows("a repeated Install does not overwrite newer writes")
        .situation("A shard moves, and a client writes to it. Then the Freeze, Install and Delete are delivered again.")
        .hints(&[
            "For each shard, store the configuration number of the last phase that the group executed.",
            "If an Install carries the number already stored for the shard, reply `Ok` without changing anything. If \
             a Freeze arrives after the Delete of the same move, reply `Outdated`.",
        ]),
    step(PART_4A, 7, "step_late_steps_4a", RELIABLE, |lab| play(lab, None, |store| late_copies(store, true)))
        .shows("requests from an earlier move are rejected")
        .situation("A shard moves to group 2 and back. Then the requests from the first move are delivered again.")
        .hints(&[
            "In all three phases, first compare the request's configuration number with the one stored for the shard. \
             If the request's number is lower, reply `Outdated`.",
            "A Delete removes the shard's data but keeps its configuration number.",
        ]),
    step(PART_4A, 8, "step_snapshot_4a", RELIABLE, |lab| play(lab, Some(1), |store| while_frozen(store, true)))
        .shows("a group restarts from its snapshot in the middle of a move")
        .situation(
            "The servers take a snapshot after every command. Group 1 restarts between the Freeze and the \
             Install. Later, both groups restart and the move's requests are delivered again.",
        )
        .hints(&[
            "`Replica` calls your machine's `snapshot` and `restore` methods for you.",
            "A snapshot must contain the machine's entire state: values, session tables, configuration numbers, and \
             which shards are frozen or absent.",
        ]),
    step(PART_4B, 1, "step_nothing_to_recover_4b", RELIABLE, |lab| play(lab, None, nothing_to_recover))
        .shows("recover does nothing when no change is in progress")
        .hints(&[
            "Before the first change, the key for the next configuration may not exist yet.",
            "Once a change is complete, the stored next configuration and the current configuration have the same \
             number.",
        ]),
    step(PART_4B, 2, "step_recover_frozen_4b", RELIABLE, |lab| play(lab, None, |store| crash_after(store, Freeze)))
        .shows("a new controller completes a change that was interrupted after a Freeze")
        .hints(&[
            "The new controller knows only what is in the configuration store, so `change_to` must save its \
             configuration under a second key before the first Freeze.",
            "`recover` repeats every phase of the change. A repeated Freeze must return the same data as the first \
             one.",
        ]),
    step(PART_4B, 2, "step_recover_installed_4b", RELIABLE, |lab| play(lab, None, |store| crash_after(store, Install)))
        .shows("a new controller completes a change that was interrupted after an Install")
        .hints(&[
            "The new controller repeats an Install that the group has already executed.",
            "The group must reply `Ok` to the repeated Install so that the controller can continue with the Delete.",
        ]),
    step(PART_4B, 3, "step_recover_deleted_4b", RELIABLE, |lab| play(lab, None, |store| crash_after(store, Delete)))
        .shows("a new controller completes a change that was interrupted after a Delete")
        .hints(&[
            "The old owner has already deleted the shard, so it replies `Outdated` to the new controller's Freeze.",
            "`Outdated` means that this move is complete. Continue with the remaining moves, then publish the \
             configuration.",
        ]),
    step(PART_4C, 1, "step_rival_4c", RELIABLE, |lab| play(lab, None, |store| rivals(store, false)))
        .shows("when two controllers claim the same number, only one moves shards")
        .situation(
            "One controller's claim is delayed until another controller has claimed the same configuration \
             number.",
        )
        .hints(&[
            "Read the key that holds the next configuration, then put your configuration with the version that you \
             read. If two controllers do this at the same time, only one put succeeds.",
            "If another configuration has already claimed your number, or if your put is rejected, return without \
             moving any shards.",
        ]),
    step(PART_4C, 1, "step_wrong_number_4c", RELIABLE, |lab| play(lab, None, wrong_number))
        .shows("a configuration is ignored if its number is taken or too high")
        .hints(&[
            "The list of moves is correct only if it is computed from two consecutive configurations.",
            "Read the current configuration before making your claim. Continue only if your configuration's number is \
             the current number plus one.",
        ]),
    step(PART_4C, 2, "step_doubtful_loss_4c", RELIABLE, |lab| play(lab, None, |store| rivals(store, true)))
        .shows("after Maybe, a controller detects that its claim failed")
        .situation(
            "A controller's first attempt to store its claim is lost. Another controller claims the same \
             number before the retry.",
        )
        .hints(&[
            "The put returns `Maybe`, which means that either your first attempt or another controller changed the \
             key.",
            "Read the key and compare the entire stored configuration with yours.",
        ]),
    step(PART_4C, 2, "step_doubtful_win_4c", RELIABLE, |lab| play(lab, None, doubtful_win))
        .shows("after Maybe, a controller detects that its claim succeeded")
        .situation("The reply to a claim is lost. No other controller is running.")
        .hints(&[
            "The put returns `Maybe` even though it took effect. If the controller gives up now, the change never \
             happens.",
            "Read the key, and continue if it contains your configuration.",
        ]),
    step(PART_4C, 3, "step_late_publish_4c", RELIABLE, |lab| play(lab, None, |store| returns(store, Delete)))
        .shows("a delayed controller does not publish an old configuration")
        .situation(
            "A controller is delayed after its last Delete. Meanwhile, other controllers complete its change \
             and make another one.",
        )
        .hints(&[
            "The put that publishes your configuration must fail if another controller has written that key in the \
             meantime.",
            "Pass `put` the version that you got when you read the previous configuration. Do not retry if the put is \
             rejected.",
        ]),
    step(PART_4C, 4, "step_late_controller_4c", RELIABLE, |lab| play(lab, None, |store| returns(store, Freeze)))
        .shows("a delayed controller stops calling a group that has been removed")
        .situation(
            "A controller that is adding a group is delayed after its Freeze. Other controllers finish adding \
             the group and then remove it.",
        )
        .hints(&[
            "The controller is sending its Install to a group that has been shut down.",
            "Read the current configuration whenever you have tried every server without success. Return if the \
             current number is at least as high as yours.",
        ]),
];

/// The shard that the steps move.
const SHARD: ShardId = 3;
const SECOND: Duration = Duration::from_secs(1);

/// Writes a key in each shard. Returns a new group, and the configuration that assigns only [`SHARD`] to it.
fn prepare_move(store: &mut Driver) -> (GroupId, ShardConfig) {
    let group = store.add_group();
    store.put_all(key_of_each_shard(), 0);
    (group, with_shard_at(&store.query(), SHARD, group))
}

fn with_shard_at(current: &ShardConfig, shard: ShardId, group: GroupId) -> ShardConfig {
    let mut next = current.next();
    next.groups.insert(group, Cluster::addresses(group));
    next.assign(shard, group)
}

fn moving_key() -> String {
    key_of_each_shard()[SHARD].clone()
}

/// Starts the change to `next` on a new controller, and waits until the controller triggers the trap.
fn begin_until(store: &Driver, next: &ShardConfig, trap: &Trap) -> (Actor<Controller>, ClientHandle<Duration>) {
    let (actor, next) = (store.add_controller(), next.clone());
    store.set_trap(actor.node(), trap);
    let change = actor.start(move |controller| controller.change_to(&next));
    let has_sprung = store.wait_for_trap(trap, &change);
    store.lab.check(has_sprung, || {
        format!("the test needs to stop `change_to` {}, but the call never reached that point", trap.point)
    });
    (actor, change)
}

fn recover_to(store: &Driver, next: ShardConfig) {
    store.finish(store.add_controller().start(move |controller| controller.recover_to(&next)));
}

fn one_group(store: &mut Driver) {
    store.raft_of(FIRST_GROUP).check_one_leader();
    store.finish(store.client.start(|client| client.get("missing")));
    store.put_all(key_of_each_shard(), 0);
    store.append_all();
    store.check();
}

fn once(store: &mut Driver) {
    store.put_all(key_of_each_shard(), 0);
    store.faults().lose_write_replies(1.0);
    let append = store.begin_appends([moving_key()]);
    store.run_for(SECOND / 2);
    store.faults().lose_write_replies(0.0);
    store.finish(append);
    store.check();
}

fn one_move(store: &mut Driver) {
    let (_, next) = prepare_move(store);
    store.change_to(next);
    store.take_down(FIRST_GROUP);
    store.finish(store.begin_check(&store.add_client(), |key| key == moving_key()));
}

fn follow(store: &mut Driver) {
    let (_, next) = prepare_move(store);
    store.change_to(next);
    store.append_all();
    store.finish(store.begin_check(&store.add_client(), |_| true));
}

fn while_frozen(store: &mut Driver, restarts: bool) {
    let (_, next) = prepare_move(store);
    let (actor, change) = begin_until(store, &next, &Trap::holding(Point::After(Act::Step(Freeze))));
    if restarts {
        store.run_for(SECOND / 2);
        store.raft_of(FIRST_GROUP).restart_all();
    }
    store.finish(store.begin_check(&store.client, |key| key != moving_key()));
    let read = store.add_client().start(|client| client.get(&moving_key()));
    let append = store.begin_appends([moving_key()]);
    store.run_for(SECOND);

    store.reconnect(actor.node());
    store.finish(change);
    store.finish(read);
    store.finish(append);
    if restarts {
        store.restart_groups();
        store.append_all();
        store.echo_steps(|_| true);
    }
    store.check();
}

fn removed(store: &mut Driver) {
    let (group, _) = prepare_move(store);
    store.change_to(store.query().next().join(group, Cluster::addresses(group)).leave(FIRST_GROUP));
    store.take_down(FIRST_GROUP);
    store.check();
}

fn restart(store: &mut Driver) {
    let (_, next) = prepare_move(store);
    store.change_to(next);
    store.restart_groups();
    store.check();
}

fn session_moves(store: &mut Driver) {
    let (_, next) = prepare_move(store);
    store.faults().lose_write_replies(1.0);
    let append = store.begin_appends([moving_key()]);
    store.run_for(SECOND / 2);
    store.change_to(next);
    store.faults().lose_write_replies(0.0);
    store.finish(append);
    store.check();
}

fn late_copies(store: &mut Driver, moves_back: bool) {
    let (_, next) = prepare_move(store);
    store.change_to(next.clone());
    if moves_back {
        store.change_to(with_shard_at(&next, SHARD, FIRST_GROUP));
    }
    let append = store.begin_appends([moving_key()]);
    store.finish(append);
    store.echo_steps(|step| step.number == next.number);
    store.check();
}

fn nothing_to_recover(store: &mut Driver) {
    let (_, next) = prepare_move(store);
    recover_to(store, store.query());
    store.change_to(next.clone());
    recover_to(store, next);
    store.check();
}

fn crash_after(store: &mut Driver, kind: crate::student::StepKind) {
    let (group, next) = prepare_move(store);
    let next = next.assign(SHARD + 1, group);
    let (actor, _) = begin_until(store, &next, &Trap { loses: true, ..Trap::holding(Point::After(Act::Step(kind))) });
    actor.node().crash();
    recover_to(store, next);
    store.check();
}

fn rivals(store: &mut Driver, is_doubtful: bool) {
    let (group, next) = prepare_move(store);
    let other = with_shard_at(&store.query(), SHARD + 1, group);
    let (loser, lost) =
        begin_until(store, &next, &Trap { loses: is_doubtful, ..Trap::holding(Point::Before(Act::Claim)) });
    let (winner, won) = begin_until(store, &other, &Trap::holding(Point::After(Act::Claim)));
    store.reconnect(loser.node());
    store.run_for(3 * SECOND);
    store.reconnect(winner.node());
    store.finish(lost);
    store.finish(won);
    store.change_to(with_shard_at(&store.query(), SHARD + 2, group));
    store.check();
}

fn wrong_number(store: &mut Driver) {
    let (_, next) = prepare_move(store);
    let too_far = next.next();
    let mut taken = next.clone();
    taken.number -= 1;
    store.finish(store.controller.start(move |controller| controller.change_to(&taken)));
    store.finish(store.controller.start(move |controller| controller.change_to(&too_far)));
    store.change_to(next);
    store.check();
}

fn doubtful_win(store: &mut Driver) {
    let (_, next) = prepare_move(store);
    store.set_trap(store.controller.node(), &Trap::losing(Point::After(Act::Claim)));
    store.change_to(next);
    store.check();
}

/// Stalls a controller after the given phase, and resumes it once other controllers have completed both its change and
/// the next one.
fn returns(store: &mut Driver, kind: crate::student::StepKind) {
    let (group, next) = prepare_move(store);
    let (actor, change) = begin_until(store, &next, &Trap::holding(Point::After(Act::Step(kind))));
    recover_to(store, next);
    store.leave(group);
    if kind == Freeze {
        store.take_down(group);
    }
    store.reconnect(actor.node());
    store.finish(change);
    store.query();
    store.check();
}
