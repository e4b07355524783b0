//! Tests the watcher with scripted messages. Each rule is tested with a legal sequence and with one that violates the
//! rule.

use std::collections::BTreeSet;
use std::time::Duration;

use shard_config::{CURRENT, ConfigNumber, GroupId, ShardConfig, shard_of};
use testbed::check::Code::{self, *};
use testbed::check::Finding;

use super::{Diagnosis, OpenCall, Route, Watcher};
use crate::student::StepKind::{self, Delete, Freeze, Install};
use crate::student::{Reply, Request, Step};

const KEY: &str = "k";
const OK: Reply<'static> = Reply::Done(&[]);
const DATA: &[u8] = b"data";

/// A scripted run in which the shard containing [`KEY`] moves to group 2 in each even-numbered configuration, and back
/// in each odd-numbered one.
struct Run {
    watcher: Watcher,
    rpcs: u64,
}

fn config(number: ConfigNumber, owner: GroupId) -> ShardConfig {
    let mut config = ShardConfig::first(Vec::new());
    config.groups.extend([(2, Vec::new()), (3, Vec::new())]);
    config.number = number;
    config.assign(shard_of(KEY), owner)
}

fn owner(number: ConfigNumber) -> GroupId {
    2 - number as GroupId % 2
}

/// Runs `script` after the first configuration has been stored, and returns the codes of the findings.
fn findings(script: impl FnOnce(&mut Run) + Send + 'static) -> Vec<Code> {
    stories(script).into_iter().map(|(finding, _)| finding.code).collect()
}

/// Like [`findings`], but returns each finding with the descriptions of the events that it cites.
fn stories(script: impl FnOnce(&mut Run) + Send + 'static) -> Vec<(Finding, Vec<String>)> {
    let outcome = labsim::simulate(labsim::Config::seed(1).record(true), || {
        let mut run = Run { watcher: Watcher::new(), rpcs: 0 };
        (1..=4).for_each(|number| run.watcher.propose(&config(number, owner(number)), Duration::ZERO));
        run.publish(&config(1, 1));
        script(&mut run);
        run.watcher.take_findings()
    });
    let with_story = |finding: Finding| {
        let cited = outcome.record.events.iter().filter(|event| finding.moments.contains(&event.at));
        let story = cited.filter_map(|event| event.text_of("narration")).map(str::to_owned).collect();
        (finding, story)
    };
    outcome.result.unwrap().into_iter().map(with_story).collect()
}

impl Run {
    /// Sends and delivers a request, and returns its RPC number.
    fn send(&mut self, group: Option<GroupId>, request: Option<Request<'_>>) -> u64 {
        labsim::thread::sleep(Duration::from_millis(1)); // Give each event a distinct timestamp to cite.
        self.rpcs += 1;
        let route = Route { caller: "controller0".into(), server: "server".into(), group, method: "Method" };
        self.watcher.request_leaves(self.rpcs, route, request);
        self.watcher.request_arrives(self.rpcs);
        self.rpcs
    }

    fn call(&mut self, group: GroupId, request: Request<'_>, reply: Reply<'_>) {
        let rpc = self.send(Some(group), Some(request));
        self.watcher.reply_leaves(rpc, reply);
    }

    fn step_with(&mut self, group: GroupId, (kind, number): (StepKind, ConfigNumber), data: &[u8], reply: Reply<'_>) {
        self.call(group, Request::Step { step: Step::new(kind, shard_of(KEY), number), data }, reply);
    }

    /// Successfully performs one phase of the standard move for this configuration number.
    fn step(&mut self, kind: StepKind, number: ConfigNumber) {
        let group = owner(if kind == Install { number } else { number - 1 });
        self.step_with(group, (kind, number), DATA, Reply::Done(DATA));
    }

    fn publish(&mut self, config: &ShardConfig) {
        let rpc = self.send(None, Some(Request::Store { key: CURRENT, value: &config.encode() }));
        self.watcher.reply_leaves(rpc, OK);
    }

    fn change(&mut self, number: ConfigNumber) {
        [Freeze, Install, Delete].into_iter().for_each(|kind| self.step(kind, number));
        self.publish(&config(number, owner(number)));
    }

    fn get(&mut self, group: GroupId, reply: Reply<'_>) {
        self.call(group, Request::Get { key: KEY }, reply);
    }
}

#[test]
fn a_shard_is_served_only_between_its_install_and_its_freeze() {
    let read_after = |steps: &'static [(StepKind, ConfigNumber)], group| {
        findings(move |run| {
            run.change(2);
            steps.iter().for_each(|(kind, number)| run.step(*kind, *number));
            run.get(group, OK);
        })
    };
    assert_eq!(read_after(&[], 2), []);
    assert_eq!(read_after(&[], 1), [FrozenShardServed]);
    assert_eq!(read_after(&[], 3), [ForeignShardServed]);
    assert_eq!(read_after(&[(Freeze, 3)], 2), [FrozenShardServed]);
    assert_eq!(read_after(&[(Freeze, 3), (Install, 3)], 1), []);
    assert_eq!(read_after(&[(Freeze, 3), (Install, 2)], 2), [OutdatedStepAccepted, OutdatedStepExecuted]);
}

#[test]
fn a_call_that_began_before_the_freeze_may_be_answered_after_it() {
    let late_answers = |retried: &'static str| {
        findings(move |run| {
            let read = run.send(Some(1), Some(Request::Get { key: KEY }));
            run.send(Some(1), Some(Request::Write { key: KEY, value: "old" }));
            run.change(2);
            run.watcher.reply_leaves(read, OK);
            run.call(1, Request::Write { key: KEY, value: retried }, OK);
        })
    };
    assert_eq!(late_answers("old"), []);
    assert_eq!(late_answers("new"), [FrozenShardServed]);
}

#[test]
fn the_holders_data_is_installed_before_it_is_deleted() {
    let install = |frozen_at, data: &'static [u8]| {
        findings(move |run| {
            run.step_with(frozen_at, (Freeze, 2), &[], Reply::Done(DATA));
            run.step_with(2, (Install, 2), data, OK);
            run.step_with(2, (Install, 2), b"a repeated Install has no effect", OK);
        })
    };
    assert_eq!(install(1, DATA), []);
    assert_eq!(install(1, b""), [InstalledDataDiffers]);
    assert_eq!(install(3, DATA), [InstalledDataDiffers]);

    let delete_after = |reply: Reply<'static>| {
        findings(move |run| {
            run.step(Freeze, 2);
            run.step_with(2, (Install, 2), DATA, Reply::NotLeader);
            run.step_with(2, (Install, 2), DATA, reply);
            run.step(Delete, 2);
        })
    };
    assert_eq!([OK, Reply::Outdated, Reply::Unknown].map(delete_after), [[]; 3]);
    assert_eq!(delete_after(Reply::NotLeader), [DeletedBeforeInstalled]);
}

#[test]
fn a_move_in_messages_of_other_types_is_named_as_such() {
    let change = |own: Option<StepKind>| {
        findings(move |run| {
            for kind in [Freeze, Install, Delete] {
                if own == Some(kind) { _ = run.send(Some(1), None) } else { run.step(kind, 2) }
            }
            run.publish(&config(2, 2));
            run.watcher.test_ends();
        })
    };
    assert_eq!(change(None), []);
    assert_eq!([Freeze, Install, Delete].map(|kind| change(Some(kind))[0]), [GivenMessageMissing; 3]);
    assert_eq!(findings(|run| run.publish(&config(2, 2))), [PublishedEarly], "nothing has moved at all");
}

#[test]
fn a_clerk_returns_only_what_a_group_has_answered() {
    let get = |reply: Reply<'static>| {
        findings(move |run| {
            let call = OpenCall { since: labsim::elapsed(), method: "get", shard: Some(shard_of(KEY)) };
            run.get(1, reply);
            run.watcher.clerk_returns("controller0", &call);
        })
    };
    assert_eq!(get(OK), []);
    assert_eq!([Reply::NotLeader, Reply::Unknown].map(get), [[GivenMessageMissing]; 2]);
}

#[test]
fn only_an_outdated_step_is_rejected_as_outdated() {
    let late = |step, reply: Reply<'static>| {
        findings(move |run| {
            (2..=3).for_each(|number| run.change(number));
            run.step_with(1, step, DATA, reply);
        })
    };
    assert_eq!(late((Delete, 2), Reply::Outdated), []);
    assert_eq!(late((Delete, 2), OK), [OutdatedStepAccepted]);
    assert_eq!(late((Install, 3), OK), []);
    assert_eq!(late((Freeze, 4), Reply::Outdated), [NewStepRefused]);
    assert_eq!(late((Freeze, 9), OK), [WrongStepNumber]);
}

#[test]
fn a_step_that_arrived_in_time_may_be_answered_late() {
    let overtaken = findings(|run| {
        let step = Step::new(Freeze, shard_of(KEY), 2);
        let slow = run.send(Some(1), Some(Request::Step { step, data: &[] }));
        (2..=3).for_each(|number| run.change(number));
        run.watcher.reply_leaves(slow, Reply::Done(DATA));
        run.get(1, OK);
    });
    assert_eq!(overtaken, []);
}

#[test]
fn each_number_has_one_configuration_which_is_current_after_its_moves() {
    let after_change = |published: ShardConfig| {
        findings(move |run| {
            run.watcher.propose(&config(2, 3), Duration::ZERO);
            run.change(2);
            run.publish(&published);
        })
    };
    assert_eq!(after_change(config(2, 2)), []);
    assert_eq!(after_change(config(2, 3)), [TwoConfigurations]);
    assert_eq!(after_change(config(1, 1)), [ConfigurationGoesBack]);
    assert_eq!(after_change(config(3, 1)), [PublishedEarly]);
    assert_eq!(after_change(config(3, 3)), [WrongConfiguration]);
    assert_eq!(after_change(config(4, 2)), [WrongConfiguration], "it skips a number");

    let two_takers = findings(|run| {
        run.watcher.propose(&config(2, 3), Duration::ZERO);
        [Freeze, Install].into_iter().for_each(|kind| run.step(kind, 2));
        run.step_with(3, (Install, 2), DATA, OK);
    });
    assert_eq!(two_takers, [TwoConfigurations]);
}

#[test]
fn a_call_that_does_not_return_is_explained_by_its_last_requests() {
    /// Runs `before`, and then diagnoses a get that `group` answers with `reply`. Returns the finding's code, or `None`
    /// if the diagnosis must continue with the group's Raft servers.
    fn diagnosis(before: fn(&mut Run), group: GroupId, reply: Reply<'static>) -> Option<Code> {
        let (code_tx, code_rx) = std::sync::mpsc::channel();
        findings(move |run| {
            run.change(2);
            before(run);
            labsim::thread::sleep(Duration::from_millis(1));
            let call = OpenCall { since: labsim::elapsed(), method: "get", shard: Some(shard_of(KEY)) };
            run.get(group, reply);
            if let Diagnosis::Found(finding) = run.watcher.diagnose("controller0", &call, &BTreeSet::from([3])) {
                code_tx.send(finding.code).unwrap();
            }
        });
        code_rx.try_recv().ok()
    }
    let late_delete = |run: &mut Run| {
        run.change(3);
        run.step(Delete, 2);
    };
    assert_eq!(diagnosis(|_| (), 2, Reply::NotLeader), None);
    assert_eq!(diagnosis(|_| (), 2, OK), Some(ClerkStuck));
    assert_eq!(diagnosis(|_| (), 3, Reply::NotLeader), Some(CallsRemovedGroup));
    assert_eq!(diagnosis(|_| (), 1, Reply::WrongGroup), Some(CallsFormerOwner));
    assert_eq!(diagnosis(|_| (), 2, Reply::WrongGroup), Some(OwnShardRefused));
    assert_eq!(diagnosis(|run| run.step(Freeze, 3), 2, Reply::WrongGroup), Some(ChangeNotRecovered));
    assert_eq!(diagnosis(late_delete, 1, Reply::WrongGroup), Some(OutdatedStepExecuted));
}

#[test]
fn a_step_with_the_number_of_the_old_configuration_is_told_its_number() {
    let freeze = |next: ConfigNumber| {
        let found = stories(move |run| {
            (2..next).for_each(|number| run.change(number));
            run.watcher.call_begins(&"controller0".into(), Some(&config(next, owner(next))));
            run.step_with(owner(next - 1), (Freeze, next - 1), &[], Reply::NotLeader);
        });
        (found[0].0.code, found[0].0.sentence().rsplit(", ").next().unwrap().to_owned())
    };
    assert_eq!(freeze(2), (WrongStepNumber, "but the number should be 2".to_owned()));
    assert_eq!(freeze(3), (WrongStepNumber, "but the number should be 3".to_owned()));
}

#[test]
fn a_stale_controller_that_sends_its_own_number_is_not_told_another_number() {
    let found = stories(|run| {
        run.watcher.call_begins(&"controller0".into(), Some(&config(2, 3)));
        run.change(2);
        run.step_with(2, (Freeze, 2), &[], Reply::NotLeader);
    });
    let (finding, _) = &found[0];
    assert_eq!((finding.code, &finding.guess), (WrongStepNumber, &None));
    assert!(finding.sentence().ends_with("no configuration with that number requires that phase"));
}

#[test]
fn a_change_whose_number_is_taken_is_named_as_such() {
    let with_number = |number: ConfigNumber, group: GroupId| {
        findings(move |run| {
            (2..=number).for_each(|number| run.change(number));
            run.watcher.call_begins(&"controller0".into(), Some(&config(number, 3)));
            run.step_with(group, (Freeze, number), &[], Reply::NotLeader);
        })
    };
    assert_eq!(with_number(1, 1), [ChangeWithTakenNumber]);
    assert_eq!(with_number(2, 2), [ChangeWithTakenNumber]);
    assert_eq!(with_number(2, 1), [], "it repeats a step of the real configuration 2");
}

#[test]
fn a_claim_that_ends_in_maybe_is_in_the_story() {
    let story = |first_try: Option<Reply<'static>>, is_answered: bool, reads: bool| {
        let found = stories(move |run| {
            let rival = config(2, 3);
            run.watcher.call_begins(&"controller0".into(), Some(&rival));
            for (reply, arrives) in [(first_try, is_answered), (Some(Reply::WrongVersion), true)] {
                let rpc = run.send(None, Some(Request::Store { key: "next", value: &rival.encode() }));
                if let Some(reply) = reply {
                    run.watcher.reply_leaves(rpc, reply);
                }
                if arrives {
                    run.watcher.reply_arrives(rpc);
                }
            }
            if reads {
                run.send(None, None);
            }
            run.change(2);
            run.step_with(3, (Install, 2), DATA, OK);
        });
        let story = found[0].1.join("\n");
        ["`Maybe`: an attempt got no reply", "`Maybe`: it took effect", "has not read the store"]
            .map(|part| story.contains(part))
    };
    assert_eq!(story(None, false, false), [true, false, true]);
    assert_eq!(story(Some(OK), false, false), [false, true, true]);
    assert_eq!(story(None, false, true), [true, false, false]);
    assert_eq!(story(Some(Reply::WrongVersion), true, false), [false; 3], "each try has had its reply");
}

#[test]
fn a_frozen_shard_is_left_only_if_its_delete_is_missing_after_a_recovery_and_at_the_end() {
    let warnings = |is_recovered: bool, is_deleted_later: bool| {
        stories(move |run| {
            run.change(2);
            [Freeze, Install].into_iter().for_each(|kind| run.step(kind, 3));
            run.publish(&config(3, owner(3)));
            if is_recovered {
                run.watcher.recovery_ends("controller1", labsim::elapsed());
            }
            if is_deleted_later {
                run.step(Delete, 3);
            }
            run.watcher.test_ends();
        })
    };
    let left = warnings(true, false);
    std::assert_matches!(&left[..], [(finding, _)] if finding.definition() == super::FROZEN_SHARD_LEFT);
    assert!(left[0].0.sentence().starts_with("g2 froze shard"), "{left:?}");
    assert!(warnings(true, true).is_empty() && warnings(false, false).is_empty());
}

#[test]
fn a_put_that_erases_a_claim_is_shown_and_is_not_called_a_claim() {
    let found = stories(|run| {
        run.watcher.call_begins(&"controller0".into(), Some(&config(2, 2)));
        let claim = run.send(None, Some(Request::Store { key: "next", value: &config(2, 2).encode() }));
        run.watcher.reply_leaves(claim, OK);
        run.change(2);

        // The put that empties the key takes effect, but its reply is lost.
        let [_, retry] = [OK, Reply::WrongVersion].map(|reply| {
            let rpc = run.send(None, Some(Request::Store { key: "next", value: "" }));
            run.watcher.reply_leaves(rpc, reply);
            rpc
        });

        run.watcher.reply_arrives(retry);
        run.watcher.call_ends("controller0", "change_to");

        run.watcher.propose(&config(2, 3), Duration::ZERO);
        run.step_with(3, (Install, 2), DATA, OK);
    });
    let (finding, story) = &found[0];
    assert_eq!(finding.code, TwoConfigurations);
    assert_eq!(
        Vec::from_iter(story.iter().filter(|line| line.contains("claim") || line.contains("Maybe"))),
        [
            "controller0 stores its claim to configuration 2",
            "controller0 puts \"\" under the key \"next\", overwriting a claim to configuration 2"
        ]
    );
}

#[test]
fn a_rival_install_is_shown_with_the_call_that_sent_it() {
    let found = stories(|run| {
        run.watcher.propose(&config(2, 3), Duration::ZERO);
        run.change(2);
        labsim::thread::sleep(Duration::from_millis(1));
        run.watcher.call_begins(&"controller0".into(), None);
        labsim::thread::sleep(Duration::from_millis(1));
        run.step_with(3, (Install, 2), DATA, OK);
    });
    let (finding, story) = &found[0];
    assert_eq!(finding.code, TwoConfigurations);
    assert!(story.iter().any(|line| line.starts_with("controller0 calls ")), "{story:#?}");
}

#[test]
fn an_outdated_phase_is_attributed_to_its_controller_and_not_to_the_group_that_refuses_it() {
    let mut found = stories(|run| {
        labsim::thread::sleep(Duration::from_millis(1));
        run.watcher.call_begins(&"controller0".into(), Some(&config(2, 3)));
        (2..=3).for_each(|number| run.change(number));
        run.step_with(3, (Install, 2), DATA, Reply::Outdated);
    });
    let (finding, story) = found.remove(0);
    let step = Step::new(Install, shard_of(KEY), 2);
    assert_eq!(finding.code, NewStepRefused);
    assert_eq!(
        finding.sentence(),
        format!("controller0 sent {step} to g3, but the published configuration 2 does not require that phase")
    );
    assert!(!finding.headline().contains("group"), "{}", finding.headline());
    for line in [
        "controller0 calls change_to with configuration 2".to_owned(),
        format!("controller0 sends {step} to g3 while configuration 3 is current"),
        format!("server answers Outdated to {step} from controller0"),
    ] {
        assert!(story.contains(&line), "{line}: {story:#?}");
    }
}

#[test]
fn a_refusal_of_a_phase_that_is_due_does_not_blame_the_controller() {
    let found = stories(|run| run.step_with(1, (Freeze, 2), &[], Reply::Outdated));
    let (finding, _) = &found[0];
    assert!(finding.sentence().ends_with("rejected it as outdated, although g1 had received no later phase"));
    assert_eq!(finding.guess, None);
}

/// Runs `script` as a controller's call that never returns, and returns the sentence that diagnoses the stuck call.
fn stuck_controller(script: fn(&mut Run)) -> String {
    let found = stories(move |run| {
        labsim::thread::sleep(Duration::from_millis(1));
        let call = OpenCall { since: labsim::elapsed(), method: "change_to", shard: None };
        script(run);
        if let Diagnosis::Found(finding) = run.watcher.diagnose("controller0", &call, &BTreeSet::new()) {
            run.watcher.findings.push(*finding);
        }
    });
    found[0].0.sentence()
}

#[test]
fn a_caller_keeps_sending_a_request_only_if_it_has_sent_it_twice() {
    let once = stuck_controller(|run| run.step(Freeze, 2));
    assert!(once.contains("it last sent Freeze"), "{once}");

    let twice = stuck_controller(|run| (0..2).for_each(|_| run.step(Freeze, 2)));
    assert!(twice.contains("it kept sending Freeze") && twice.ends_with("which answered Ok"), "{twice}");
}

#[test]
fn the_answer_to_an_earlier_request_is_not_attributed_to_the_last_one() {
    let sentence = stuck_controller(|run| {
        [Freeze, Install].into_iter().for_each(|kind| run.step(kind, 2));
        (0..2).for_each(|_| run.step_with(1, (Delete, 2), &[], Reply::NotLeader));
    });
    let freeze = Step::new(Freeze, shard_of(KEY), 2);
    assert!(sentence.ends_with(&format!("which answered Ok to an earlier {freeze}")), "{sentence}");
}

#[test]
fn shards_are_not_said_to_have_changed_owners_before_any_install() {
    let found = stories(|run| {
        run.send(Some(1), None);
        run.step_with(2, (Install, 2), DATA, Reply::NotLeader);
    });
    let sentence = found[0].0.sentence();
    assert!(sentence.starts_with("a controller sent a request that the test cannot read"), "{sentence}");
}

#[test]
fn a_number_without_a_rival_is_not_suspected_of_being_taken() {
    let found = stories(|run| {
        run.change(2);
        run.step_with(3, (Install, 2), DATA, Reply::Outdated);
    });
    assert_eq!((found[0].0.code, &found[0].0.guess), (NewStepRefused, &None));
}

/// Returns the guessed cause for a finding with this `code`, in which a get contradicts an earlier write. The script
/// `during` runs while the write is in progress, and the script `after` runs while the get is.
fn guess_about_write(code: Code, during: fn(&mut Run), after: fn(&mut Run)) -> Option<String> {
    let mut found = stories(move |run| {
        let mut operation = |script: fn(&mut Run)| {
            let now = || labsim::elapsed().as_nanos() as u64;
            let called_at = now();
            script(run);
            let call = linear::Call::Get { key: KEY.into() };
            linear::Operation { client: 0, call, called_at, outcome: linear::Outcome::Done, returned_at: now() }
        };
        let [write, get] = [during, after].map(&mut operation);
        let finding = run.watcher.add_move(Finding::new(code), &[get, write]);
        run.watcher.findings.push(finding);
    });
    found.pop().unwrap().0.guess
}

const WRITE: Request<'static> = Request::Write { key: KEY, value: "value" };

#[test]
fn a_move_is_suspected_only_if_the_old_owner_has_seen_the_write() {
    let only_at_new_owner: fn(&mut Run) = |run| {
        run.change(2);
        run.call(2, WRITE, OK);
    };
    let at_both: fn(&mut Run) = |run| {
        run.call(1, WRITE, OK);
        run.change(2);
        run.call(2, WRITE, OK);
    };
    for code in [NotLinearizable, ExecutedTwice] {
        assert_eq!(guess_about_write(code, only_at_new_owner, |_| ()), None);
        assert!(guess_about_write(code, at_both, |_| ()).is_some());
    }
}

#[test]
fn a_repeated_install_is_not_suspected_of_losing_a_write_that_preceded_the_freeze() {
    let repeated_move = |run: &mut Run| {
        run.change(2);
        run.step(Install, 2);
    };
    assert_eq!(guess_about_write(NotLinearizable, |run| run.call(1, WRITE, OK), repeated_move), None);

    let write_after_move = |run: &mut Run| {
        run.change(2);
        run.call(2, WRITE, OK);
    };
    let guess = guess_about_write(NotLinearizable, write_after_move, |run| run.step(Install, 2));
    assert_eq!(guess.unwrap(), "a repeated Install overwrites the shard");
}
