//! Tests that values are followed to their writers.

use plumbing::listing_request::Question;

use super::program::SAMPLE;

#[test]
fn a_field_is_followed_to_an_assignment_a_literal_and_a_method() {
    let listing = SAMPLE.run("fields").at("state.log.len(), state.next.len()");
    listing.row("state.term = 2", "state.term += 1");
    listing.row("state.commit = 0", "commit: 0,");
    listing.row("state.log = [7]", "push(7)");
    listing.row("state.next = {1: 4}", "get_mut(&1)");
    listing.lacks("idler");

    let mut run = SAMPLE.run("fields");
    run.request.is_verbose = true;
    run.at("state.log.len(), state.next.len()").has(&["state.term = 2", "last wrote the same value at 0.002"]);
}

#[test]
fn a_reset_to_the_same_value_is_the_source_of_that_value() {
    SAMPLE.run("reset").at("state.commit + 15").row("state.commit = 1", r#""second election""#);
}

#[test]
fn a_method_that_changes_a_field_through_a_guard_is_its_source() {
    SAMPLE.run("reset").at("state.commit + 15").row("state.log = [16]", "push(16)");
}

#[test]
fn a_long_value_is_compared_as_a_whole_or_else_its_writer_is_called_uncertain() {
    let mut run = SAMPLE.run("long");
    let listing = run.at("state.log.len() + 4").has(&["may have last changed here"]).lacks("idler");
    let grower = listing.row("state.log = [100000, .. 999 more, 1]", "grower");
    run.ask(grower).lacks("may have").row("state.log = [100000, .. 998 more, 100000]", "filler");
}

#[test]
fn an_element_has_its_own_writer_until_its_collection_moves_it() {
    let mut run = SAMPLE.run("elements");
    run.at("matched + 1").lacks("collection").row("state.peers[0].matched = 5", r#""first""#);
    run.at("matched + 2").has(&["last changed as a whole"]).row("state.peers[0].matched = 5", "swapper");
}

#[test]
fn a_value_that_untraced_code_has_changed_has_no_writer() {
    SAMPLE.run("untraced").at("state.term + 3").has(&["state.term = 30 has no known writer, because"]).lacks("voter");
}

#[test]
fn a_variable_is_followed_across_a_wait() {
    SAMPLE.run("wait").at("copy + 5").row("copy = 100", "let copy = shared.lock().term * 100;");
}

#[test]
fn a_reply_is_followed_to_its_handler_and_from_there_to_the_request() {
    let mut run = SAMPLE.run("message");
    let handler = run.at("reply.0 + 6").row("reply.0 = 8", "let term = asked - 1;");
    run.ask(handler).has(&["handles call 1", "let term = asked - 1;"]).row("asked = 9", r#"end.call("Vote""#);
}

#[test]
fn a_reply_is_followed_to_a_handler_that_waits_in_its_last_statement() {
    SAMPLE.run("waiting").at("result + 10").row("result = 70", "unwrap_or(70)");
}

#[test]
fn a_channel_value_is_followed_to_the_turn_that_has_sent_it() {
    let mut run = SAMPLE.run("channel");
    let sender = run.at("keep(own.is_stale)").row("own.is_stale = true", "is_stale: call == 2");
    run.ask(sender).has(&["thread `late`"]);
}

#[test]
fn a_value_is_followed_through_a_channel_a_closure_and_a_spawn_and_so_is_the_other_operand() {
    let listing = SAMPLE.run("relay").at("matched.max(upto)");
    listing.row("upto = 19", "let upto = 10 + 9;");
    listing.row("state.peers[1].matched = 4", "matched = 4");
}

#[test]
fn the_counter_of_a_loop_does_not_come_from_a_message() {
    for code in ["round + 17", "position + 18"] {
        SAMPLE.run("counters").at(code).lacks("sender.send");
    }
}

#[test]
fn a_value_is_followed_through_the_arms_of_select() {
    SAMPLE.run("selected").at("taken.unwrap() + 20").row("taken = Ok(20)", "let offer = 19 + 1;");
}

#[test]
fn a_failed_receive_does_not_get_the_message_of_another_in_its_statement() {
    let listing = SAMPLE.run("empty").at("(beside, after, around, taken)");
    listing.row("beside = None", "let (beside, _)");
    listing.row("after = None", "let (after, _)");
    listing.row("around = None", "let (around, _)");
    listing.row("taken = Some(22)", "filling.send(");
}

#[test]
fn a_message_is_followed_from_the_header_of_a_loop_that_began_long_ago() {
    let mut run = SAMPLE.run("old loops");
    run.at("direct + 23").row("direct = 18", "number + number");
    run.at("indirect + 24").row("indirect = 38", "number + number");
}

#[test]
fn a_captured_value_is_followed_in_the_first_turn_of_its_thread() {
    SAMPLE.run("captured").at("good + 21").row("good = 9", "let good =");
}

#[test]
fn a_restored_value_is_followed_to_its_save() {
    let listing = SAMPLE.run("restart").at("saved[0] + 7");
    listing.row("saved[0] = 4", "save(vec![vote + 1]");
    listing.lacks("\n  saved = ");
}

#[test]
fn the_values_that_decide_come_first_and_the_rest_are_counted() {
    let listing = SAMPLE.run("many").at("keep(wide.a + 13)");
    listing
        .has(&["These lines used (--verbose adds 2 values", "wide.a = 1", "wide.b = 2", "wide.c = 3"])
        .lacks("\n  wide.j");
}

#[test]
fn the_writes_of_a_field_are_listed_and_lead_to_their_turns() {
    let mut run = SAMPLE.run("elements");
    let writes = run.ask(Question::Field("matched".to_owned(), None));
    let writes = writes.has(&[
        "The writes of `Peer.matched`",
        "main",
        "0",
        "first",
        "0 -> 5 in `state.peers[0]`",
        "second",
        "0 -> 5 in `state.peers[1]`",
    ]);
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
