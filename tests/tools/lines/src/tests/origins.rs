//! Tests that values are followed to their writers.

use plumbing::listing_request::Question;

use super::program::SAMPLE;

#[test]
fn a_field_is_followed_to_an_assignment_a_literal_and_a_method() {
    let listing = SAMPLE.run("fields").at("state.log.len(), state.next.len()");
    listing
        .has(&[
            "`state.term` = 2 was set here",
            "0.001 test: thread `voter`",
            "term: 1 -> 2",
            "the same value to `state.term` at 0.002",
        ])
        .has(&["`state.commit` = 0 was set here", "thread `main`", "commit: 0,"])
        .has(&["`state.log` = [7] was set here", "thread `appender`", "log: [] -> [7]"])
        .has(&["`state.next` = {1: 4} was set here", "thread `lender`"])
        .lacks("idler");
}

#[test]
fn a_long_value_is_compared_as_a_whole() {
    SAMPLE
        .run("long")
        .at("state.log.len() + 4")
        .has(&["was set here", "thread `grower`", "999 more, 1]"])
        .lacks("idler");
}

#[test]
fn an_element_has_its_own_writer_until_its_collection_moves_it() {
    let mut run = SAMPLE.run("elements");
    run.at("matched + 1").has(&["`state.peers[0].matched` = 5 was set here", "thread `first`"]).lacks("`second`");
    run.at("matched + 2").has(&["= 5 has no known writer", "thread `swapper`"]).lacks("`first`");
}

#[test]
fn a_value_that_untraced_code_has_changed_has_no_writer() {
    SAMPLE.run("untraced").at("state.term + 3").has(&["`state.term` = 30", "no known writer"]).lacks("`voter`");
}

#[test]
fn a_variable_is_followed_across_a_wait() {
    SAMPLE.run("wait").at("copy + 5").has(&["`copy` = 100 was set here", "let copy = shared.lock().term * 100;"]);
}

#[test]
fn a_reply_is_followed_to_its_handler_and_from_there_to_the_request() {
    let mut run = SAMPLE.run("message");
    let listing = run.at("reply.0 + 6");
    let listing =
        listing.has(&["`reply.0` = 8 comes from the reply to call 1", "handles call 1", "let term = asked - 1;"]);
    run.further(&listing).has(&["`asked` = 9 comes from the request of call 1", "thread `asker`", "end.call("]);
}

#[test]
fn a_reply_is_followed_to_a_handler_that_waits_in_its_last_statement() {
    SAMPLE.run("waiting").at("result + 10").has(&["`result` = 70 comes from the reply to call 1", "unwrap_or(70)"]);
}

#[test]
fn a_channel_value_is_followed_to_the_turn_that_has_sent_it() {
    let listing = SAMPLE.run("channel").at("keep(own.is_stale)");
    listing
        .has(&["`own.is_stale` = true comes from a message", "thread `late`", "is_stale: call == 2"])
        .lacks("`early`");
}

#[test]
fn a_restored_value_is_followed_to_its_save() {
    SAMPLE.run("restart").at("saved[0] + 7").has(&["comes from the disk", "thread `saver`", "save(vec![vote + 1]"]);
}

#[test]
fn the_writes_of_a_field_are_listed_and_lead_to_their_turns() {
    let mut run = SAMPLE.run("elements");
    let writes = run.ask(Question::Field("matched".to_owned(), None));
    let writes = writes.has(&["The writes of `Peer.matched`", "main", "0", "first", "0 -> 5", "second", "0 -> 5"]);
    run.further(&writes).marks("peer.matched = 5;");

    let mut run = SAMPLE.run("fields");
    run.ask(Question::Field("State.term".to_owned(), None)).has(&[
        "voter",
        "1 -> 2",
        "1 other assignment left the same",
    ]);
    run.ask(Question::Field("Peer.term".to_owned(), None)).has(&["No traced line has written `Peer.term`"]);
    assert!(run.try_ask(Question::At(u64::MAX)).is_err_and(|error| error.contains("has no position")));
}

#[test]
fn a_call_that_leaves_a_long_field_as_it_is_is_not_listed() {
    SAMPLE.run("long").ask(Question::Field("log".to_owned(), None)).has(&["filler", "grower"]).lacks("idler");
}

#[test]
fn a_field_is_known_by_name_through_a_pattern() {
    SAMPLE.run("unusual").ask(Question::Field("counts".to_owned(), None)).has(&["`Role.counts`", "[0] -> [12]"]);
}
