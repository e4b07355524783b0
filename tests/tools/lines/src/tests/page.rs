//! Tests the code that the run page shows, by following the links between its lines.

use plumbing::listing_request::{Page, Question};
use serde_json::Value;

use super::program::{Run, SAMPLE};
use crate::page_code::{HITS_MAX, code};

struct Code(Value);

/// A row of the page, with its turn.
#[derive(Clone, Copy)]
struct Row<'c> {
    code: &'c Code,
    /// The number of the turn's first row.
    first: usize,
    turn: &'c Value,
    heading: &'c str,
    cells: &'c [Value],
}

impl Code {
    fn of(run: &Run<'_>, hits_max: usize) -> Self {
        let page = Page { moments: run.request.inputs.iter().map(|input| input.moment).collect(), ..Page::default() };
        Self(code(&run.request, &SAMPLE.sources, &page, hits_max, &mut run.replays()).unwrap())
    }

    fn rows(&self) -> Vec<Row<'_>> {
        let mut rows = Vec::new();
        for turn in list(&self.0["turns"]) {
            let (first, heading) = (rows.len(), turn[4][0][2].as_str().unwrap());
            let shapes = list(&turn[6]).iter().map(|shape| list(self.item("shapes", shape)));
            rows.extend(shapes.map(|cells| Row { code: self, first, turn, heading, cells }));
        }
        rows
    }

    fn row(&self, number: &Value) -> Option<Row<'_>> {
        Some(self.rows()[number.as_u64()? as usize])
    }

    #[track_caller]
    fn last_with(&self, code: &str) -> Row<'_> {
        self.rows().into_iter().rfind(|row| row.source().contains(code)).unwrap()
    }

    fn item(&self, pool: &str, number: &Value) -> &Value {
        &self.0[pool][position(number)]
    }

    fn text(&self, number: &Value) -> &str {
        self.item("texts", number).as_str().unwrap()
    }
}

impl<'c> Row<'c> {
    fn file(self) -> &'c Value {
        self.code.item("files", &self.cells[0])
    }

    fn source(self) -> &'c str {
        self.file()["text"].as_str().unwrap().lines().nth(position(&self.cells[1]) - 1).unwrap()
    }

    fn values(self) -> impl Iterator<Item = &'c Value> {
        self.cells[8..].iter().map(|value| self.code.item("shapes", value))
    }

    #[track_caller]
    fn named(self, label: &str) -> &'c Value {
        self.values().find(|value| self.code.text(&value[0]) == label).unwrap()
    }

    /// Returns the sentence about the value called `label`, and the row that it links to.
    #[track_caller]
    fn value(self, label: &str) -> (String, Option<Self>) {
        let value = self.named(label);
        let text = self.code.text(&self.code.item("trees", &value[1])[0]);
        (format!("{text} {}", self.code.text(&value[2])), self.linked(&value[4]))
    }

    fn linked(self, link: &Value) -> Option<Self> {
        let link = link.as_i64()?;
        self.code.row(&if link < 0 { self.first as i64 - link - 1 } else { link }.into())
    }

    /// Returns the name of the row's function, and the row that has called it.
    fn call(self) -> (&'c str, Option<Self>) {
        let call = self.code.item("shapes", &self.turn[7][position(&self.cells[5])]);
        (self.code.text(&call[0]), self.linked(&call[1]))
    }

    /// Checks the sentence about a value, and that it links to `code` in `thread`. Returns that row.
    #[track_caller]
    fn follow(self, label: &str, sentence: &str, thread: &str, code: &str) -> Self {
        let (shown, target) = self.value(label);
        assert_eq!(shown, sentence);
        let target = target.unwrap();
        assert!(target.source().contains(code), "{}", target.source());
        assert!(target.heading.contains(thread), "{}", target.heading);
        target
    }
}

fn position(number: &Value) -> usize {
    number.as_u64().unwrap() as usize
}

fn list(value: &Value) -> &[Value] {
    value.as_array().unwrap()
}

fn whole(name: &str) -> Code {
    Code::of(&SAMPLE.run(name), HITS_MAX)
}

#[test]
fn a_value_links_to_its_writer_and_to_a_later_write_of_the_same_value() {
    let code = whole("fields");
    let reader = code.last_with("keep((state.term, state.commit");
    reader.follow("state.term", "2 first got this value here", "`voter`", "state.term += 1");
    reader.follow("state.commit", "0 was set here", "`main`", "commit: 0,");
    reader.follow("state.log", "[7] was set here", "`appender`", "push(7)");
    let rewrites = reader.values().filter_map(|value| reader.linked(&value[7]));
    assert!(matches!(Vec::from_iter(rewrites)[..], [row] if row.heading.contains("`repeater`")));
    assert!(code.0["omission"].is_null() && code.0["start"].is_null());
}

#[test]
fn a_value_without_a_known_writer_has_no_link() {
    let code = whole("untraced");
    let (sentence, target) = code.last_with("state.term + 3").value("state.term");
    assert!(sentence.starts_with("30 has no known writer, because") && target.is_none(), "{sentence}");
}

#[test]
fn an_element_links_to_the_last_change_of_its_whole_collection() {
    let sentence = "5 is in a collection that last changed as a whole here";
    whole("elements").last_with("matched + 2").follow("state.peers[0].matched", sentence, "`swapper`", "swap");
}

#[test]
fn a_value_links_to_its_sender_or_its_save() {
    let code = whole("message");
    code.last_with("reply.0 + 6").follow("reply.0", "8 comes from the reply to call 1", "handles", "asked - 1");
    code.last_with("asked - 1").follow("asked", "9 comes from the request of call 1", "`asker`", "end.call(");
    let sentence = "true comes from a message on a channel";
    whole("channel").last_with("keep(own.is_stale)").follow("own.is_stale", sentence, "`late`", "is_stale: call == 2");
    let sentence = "[4] comes from the disk, which was last saved here";
    whole("restart").last_with("disk().load()").follow("saved", sentence, "`saver`", ".save(");
}

#[test]
fn a_parameter_links_to_its_call() {
    whole("folding").last_with("number * 2").follow("number", "1 was passed here", "`main`", "double(state.term)");
}

#[test]
fn an_event_names_a_row_of_its_own_turn() {
    let code = whole("message");
    let handler = list(&code.0["turns"]).iter().find(|turn| turn[4].to_string().contains("handles call 1"));
    let row = code.row(&handler.unwrap()[5][1]).unwrap();
    assert!(row.heading.contains("handles call 1"));
}

#[test]
fn a_long_run_keeps_the_decisive_turn_its_writers_and_the_turns_before_it() {
    let mut run = SAMPLE.run("fields");
    run.at("state.term.max(2)");
    assert!(matches!(run.request.question, Question::At(_)));
    let code = Code::of(&run, 12);
    let start = code.row(&code.0["start"]).unwrap();
    assert!(start.source().contains("state.term.max(2)"));
    assert!(code.row(&code.0["origins"][0][1]).unwrap().heading.contains("`voter`"));
    let sentence = code.0["omission"]["sentence"].to_string();
    assert!(sentence.contains("only the code that the report cites") && sentence.contains("has no code"), "{sentence}");
    assert!(!code.rows().iter().any(|row| row.heading.contains("`reader`")), "the hits lead up to the cited turn");
}

#[test]
fn a_value_says_if_the_page_omits_its_source() {
    let code = Code::of(&SAMPLE.run("fields"), 12);
    assert!(!code.rows().iter().any(|row| row.heading.contains("`appender`")));
    let (sentence, target) = code.last_with("keep((state.term, state.commit").value("state.next");
    assert!(sentence.ends_with("in a turn that this page omits") && target.is_none(), "{sentence}");
}

#[test]
fn a_call_keeps_its_callers_across_a_wait() {
    let code = whole("waiting");
    let waits = Vec::from_iter(code.rows().into_iter().filter(|row| row.source().contains("late.recv_timeout")));
    assert_eq!(waits.len(), 2, "the line runs before and after its wait");
    for row in waits {
        let (name, caller) = row.call();
        assert_eq!(name, "wait_for");
        assert!(matches!(caller.unwrap().call(), ("closure in waiting_handler", None)));
    }
}

#[test]
fn a_line_counts_how_often_its_statement_has_begun() {
    let code = whole("folding");
    let file = code.last_with("sorted.sort()").file();
    let count = |code: &str| {
        let line = file["text"].as_str().unwrap().lines().position(|line| line.contains(code));
        file["counts"][line.unwrap()].as_u64()
    };
    assert_eq!(["for number in &sorted", "state.commit += number"].map(count), [Some(1), Some(3)]);
    assert_eq!(["state.peers.swap(0, 1)", "struct Peer"].map(count), [Some(0), None]);
}

#[test]
fn a_value_knows_its_columns_and_the_writes_of_its_field() {
    let writes = |code: &Code, row: &str, label: &str| {
        let row = code.last_with(row);
        let value = row.named(label);
        assert_eq!(&row.source()[position(&value[5][0])..position(&value[5][1])], label);
        let writes = list(&code.item("fields", &value[3])["writes"]).chunks(2);
        Vec::from_iter(writes.map(|write| code.text(&write[1]).to_owned()))
    };
    let code = whole("fields");
    assert_eq!(writes(&code, "keep((state.term, state.commit", "state.term"), ["1", "1 -> 2"]);
    assert_eq!(writes(&code, "keep((state.term, state.commit", "state.log"), ["[]", "[] -> [7]"]);
    let expected = ["0", "0 -> 5  in state.peers[0]", "0 -> 5  in state.peers[1]"];
    assert_eq!(writes(&whole("elements"), "matched + 1", "state.peers[0].matched"), expected);
}

#[test]
fn a_value_opens_to_its_fields() {
    let code = whole("fields");
    let peer = list(code.item("trees", &code.last_with("let peer = Peer { matched: 0").named("peer")[1]));
    let parts = peer[1..].chunks(2).map(|part| (code.text(&part[0]), code.text(&code.item("trees", &part[1])[0])));
    assert_eq!(Vec::from_iter(parts), [("matched", "0"), ("busy", "false")]);
}
