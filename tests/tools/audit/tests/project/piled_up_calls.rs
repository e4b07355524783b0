//! Tests the remark about a server whose threads all keep repeating their failed calls to one peer.

use std::time::Duration;

use labrpc::ClientEnd;
use labsim::{channel, thread};
use raft::HEARTBEAT_INTERVAL;
use runner::run::{Job, Mode, Run};
use tests::harness::{Lab, Setup};
use tests::suites::{LabTest, PART_2A};

/// Runs `body` on three servers, and returns the run's remarks.
fn remarks(body: fn(&Lab)) -> Vec<String> {
    let setup = Setup::reliable(3).volatile();
    let test = LabTest { name: "own_2a", part: PART_2A, title: "", points: 1, setup, must_see: &[], body };
    let run = Run::once(Job::new(Box::leak(Box::new(test)), 1), Mode::Simulated);
    assert_eq!((run.finding(), run.warnings.len()), (None, 0));
    run.remarks
}

/// Starts `count` threads on S0, one per heartbeat interval. Each makes at most `attempts` calls to S1, while S0 is cut off.
fn send_heartbeats(lab: &Lab, count: usize, attempts: usize) {
    lab.disconnect(0);
    for _ in 0..count {
        let end = lab.network().end(lab.node(0), lab.node(1));
        lab.node(0).spawn("heartbeat", move || (0..attempts).any(|_| is_answered(&end)));
        thread::sleep(HEARTBEAT_INTERVAL);
    }
    thread::sleep(Duration::from_secs(30));
}

const LINE_OF_CALL: u32 = line!() + 4;

/// Makes a call without arguments, so that the watchers do not take the caller for a leader.
fn is_answered(end: &ClientEnd) -> bool {
    end.call::<_, ()>("AppendEntries", &()).is_ok()
}

#[test]
fn threads_that_all_repeat_their_calls_get_one_remark_with_the_line() {
    let remarks = remarks(|lab| send_heartbeats(lab, 100, usize::MAX));
    let [remark] = &remarks[..] else { panic!("expected one remark: {remarks:?}") };
    assert!(remark.contains("S0's calls to S1 pile up"), "{remark}");
    assert!(remark.contains(&format!("piled_up_calls.rs:{LINE_OF_CALL}")), "{remark}");
}

#[test]
fn many_threads_that_each_call_once_get_no_remark() {
    assert_eq!(remarks(|lab| send_heartbeats(lab, 200, 1)), [""; 0]);
}

#[test]
fn a_few_threads_that_repeat_their_calls_get_no_remark() {
    assert_eq!(remarks(|lab| send_heartbeats(lab, 4, usize::MAX)), [""; 0]);
}

#[test]
fn a_pool_of_threads_that_sends_each_heartbeat_once_gets_no_remark() {
    fn send_with_pool(lab: &Lab) {
        lab.disconnect(0);
        let (heartbeats_tx, heartbeats_rx) = channel::unbounded();
        for _ in 0..100 {
            let end = lab.network().end(lab.node(0), lab.node(1));
            let heartbeats = heartbeats_rx.clone();
            lab.node(0).spawn("caller", move || heartbeats.into_iter().any(|()| is_answered(&end)));
        }
        for _ in 0..300 {
            heartbeats_tx.send(()).unwrap();
            thread::sleep(HEARTBEAT_INTERVAL);
        }
    }
    assert_eq!(remarks(send_with_pool), [""; 0]);
}

#[test]
fn threads_that_also_call_another_peer_get_no_remark() {
    fn send_bursts(lab: &Lab) {
        lab.disconnect(0);
        for _ in 0..100 {
            let ends = [2, 1, 1, 1].map(|peer| lab.network().end(lab.node(0), lab.node(peer)));
            lab.node(0).spawn("caller", move || ends.iter().any(is_answered));
        }
        thread::sleep(Duration::from_secs(30));
    }
    assert_eq!(remarks(send_bursts), [""; 0]);
}

#[test]
fn a_call_counts_only_once_in_a_run_with_several_groups() {
    let run = Run::once(Job::new(tests::suites::find("join_basic_4a").unwrap(), 0), Mode::Simulated);
    assert_eq!(run.remarks, [""; 0]);
}
