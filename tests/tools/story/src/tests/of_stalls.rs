//! Tests which stalls and pauses a story shows.

use super::*;

/// Returns the lines before the finding, in a run whose `faults` are followed by a violation in S1's thread.
fn lines(is_shrunk: bool, faults: impl FnOnce(&mut Written)) -> Vec<String> {
    let mut written = begun();
    if is_shrunk {
        written.add(0, "decision", 0, &[]);
    }
    faults(&mut written);
    let story = end(written, 1, 0, &finding(Code::TestFails, 1));
    lead_up(&story).into_iter().map(str::to_owned).collect()
}

/// Records an event of each of these `kinds` on `server`.
fn suffers(written: &mut Written, server: u32, kinds: [&'static str; 2]) {
    for kind in kinds {
        written.add(server, kind, 0, &[("target", u64::from(server).into())]);
    }
}

#[test]
fn a_shrunk_run_shows_the_pauses_and_stalls_of_every_server() {
    let lines = lines(true, |written| {
        suffers(written, 0, ["pause", "resume"]);
        suffers(written, 2, ["stall", "stall_end"]);
        written.add(2, "service_stall", 0, &[("server", 2_u64.into()), ("duration_us", Value::Fraction(300_000.0))]);
    });
    let expected = [
        "S0 is paused",
        "S0 resumes after its pause",
        "The test stalls S2's thread `work` after this critical section",
        "The test resumes S2's thread `work`",
        "S2's service is stalled by the test for 300 ms",
    ];
    assert_eq!(lines, expected);
}

#[test]
fn a_run_that_is_not_shrunk_shows_only_the_pauses_that_delay_its_story() {
    let lines = lines(false, |written| {
        suffers(written, 1, ["stall", "stall_end"]);
        written.add(0, "note", 0, &[]);
        written.0.last_mut().unwrap().at += Duration::from_secs(1);
        suffers(written, 0, ["pause", "resume"]);
        suffers(written, 1, ["pause", "resume"]);
    });
    assert_eq!(lines, ["S1 is paused", "S1 resumes after its pause"]);
}

#[test]
fn the_pauses_that_do_not_fit_are_counted() {
    let lines = lines(true, |written| (0..6).for_each(|_| suffers(written, 0, ["pause", "resume"])));
    assert_eq!(lines[0], "2 more stalls or pauses start here");
    assert_eq!(lines.len(), 9);
}
