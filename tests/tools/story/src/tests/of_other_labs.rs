//! Tests the stories for labs that define their own events, reply types and kinds of machines.

use super::*;

#[test]
fn a_call_that_is_cited_by_its_return_stands_among_the_narrated_events() {
    let mut written = Written::default();
    let invoke = written.add(1, "invoke", 0, &[("client", 0_u64.into()), ("what", "take()".into())]);
    let remark = written.add(0, "remark", 0, &[("narration", "S0 gives up".into())]);
    let result = written.add(1, "result", 0, &[("invoke", invoke.into()), ("outcome", "SoldOut".into())]);
    let finding =
        Finding::quoting(Code::NotLinearizable, "wrong").evidence([remark, result].map(Duration::from_millis));
    assert_eq!(texts(&end(written, 0, 0, &finding)), ["S0 gives up", "C0's take(), called at 0.001, returns SoldOut"]);
}

#[test]
fn a_machine_that_is_no_server_restarts_under_its_own_name() {
    let mut written = Written::default();
    written.add(2, "restart", 0, &[]);
    let mut record = written.record();
    record.nodes[2] = "W0".to_owned();
    assert_eq!(repairs(&record, 2)[0].1, "W0 restarts");
}

#[test]
fn the_story_of_a_passing_run_does_not_call_other_machines_servers() {
    let mut written = Written::default();
    written.add(1, "crash", 0, &[]);
    written.add(2, "crash", 0, &[]);
    assert_eq!(texts(&Story::of_finding(&written.record(), 2, None)), ["S1 crashes"]);
}

#[test]
fn a_narrated_action_of_only_one_run_is_named() {
    let [failed, passed] = ["W0 empties a file", "W0 renames a file"].map(|narration| {
        let mut written = Written::default();
        written.add(1, "file", 0, &[("narration", narration.into())]);
        written.record()
    });
    let effect = first_effect(&failed, &passed).unwrap();
    assert_eq!(effect, "at 0.001s, W0 empties a file (failing run only)");
}

#[test]
fn an_action_of_both_runs_is_not_attributed_to_one() {
    let run = |narrations: &[&str]| {
        let mut written = Written::default();
        narrations.iter().for_each(|text| _ = written.add(1, "file", 0, &[("narration", (*text).to_owned().into())]));
        written.record()
    };
    let passed = run(&["W0 reads", "W0 writes", "W0 renames"]);
    assert_eq!(first_effect(&run(&["W0 writes", "W0 reads"]), &passed), None);
    let effect = first_effect(&run(&["W0 writes", "W0 reads", "W0 empties"]), &passed);
    assert!(effect.is_some_and(|effect| effect.ends_with("W0 empties (failing run only)")));
}

#[test]
fn a_run_that_stopped_early_is_no_evidence_of_a_pass() {
    let [failed, stopped] = [2, 1].map(|notes| {
        let mut written = Written::default();
        (0..notes).for_each(|_| _ = written.add(0, "note", 0, &[]));
        written.add(0, "fail", 0, &[("message", format!("after {notes}").into())]);
        written.record()
    });
    assert_eq!(first_effect(&failed, &stopped), None);
}

#[test]
fn the_end_of_a_program_is_not_told_as_a_crash() {
    let mut written = Written::default();
    let exit = written.add(0, "remark", 0, &[("narration", "S0 is stopped".into()), ("is_exit", true.into())]);
    written.add(0, "crash", 0, &[]);
    let last = written.add(1, "remark", 0, &[("narration", "S1 waits".into())]);
    let record = written.record();
    let finding = Finding::quoting(Code::TestFails, "wrong").evidence([exit, last].map(Duration::from_millis));
    assert_eq!(texts(&Story::of_finding(&record, 3, Some(&finding))), ["S0 is stopped", "S1 waits"]);
    assert!(Story::of_finding(&record, 3, None).steps.is_empty());
}
