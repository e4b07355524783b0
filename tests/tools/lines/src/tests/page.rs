//! Tests the code that the run page shows, by following the links between its lines.

use plumbing::listing_request::{Moment, Question};
use serde_json::Value;

use super::program::{Run, SAMPLE};
use crate::page_code::{HITS_MAX, code};

struct Code(Value);

/// A row of the page, with the heading of its turn.
#[derive(Clone, Copy)]
struct Row<'c> {
    code: &'c Code,
    number: usize,
    heading: &'c str,
    cells: &'c Value,
}

impl Code {
    fn of(run: &Run<'_>, hits_max: usize) -> Self {
        let moments: Vec<Moment> = run.request.inputs.iter().map(|input| input.moment).collect();
        Self(code(&run.request, &SAMPLE.sources, (&moments, &[]), hits_max, &mut run.replays()).unwrap())
    }

    fn rows(&self) -> impl Iterator<Item = Row<'_>> {
        let turns = list(&self.0["turns"]).iter();
        let shapes = turns.flat_map(|turn| list(&turn["rows"]).iter().map(move |shape| (turn, shape)));
        shapes.enumerate().map(move |(number, (turn, shape))| Row {
            code: self,
            number,
            heading: turn["heading"].as_str().unwrap(),
            cells: &self.0["shapes"][shape.as_u64().unwrap() as usize],
        })
    }

    fn row(&self, number: &Value) -> Option<Row<'_>> {
        self.rows().nth(number.as_u64()? as usize)
    }

    #[track_caller]
    fn last_with(&self, code: &str) -> Row<'_> {
        self.rows().filter(|row| row.source().contains(code)).last().unwrap()
    }

    fn text(&self, number: &Value) -> &str {
        self.0["texts"][number.as_u64().unwrap() as usize].as_str().unwrap()
    }
}

impl<'c> Row<'c> {
    fn source(self) -> &'c str {
        self.code.text(&self.cells[8])
    }

    /// Returns the sentence about the value called `label`, and the row that it links to.
    #[track_caller]
    fn value(self, label: &str) -> (String, Option<Self>) {
        let read = list(&self.cells[10]).iter().find(|read| self.code.text(&read[0]) == label).unwrap();
        (format!("{} {}", self.code.text(&read[1]), self.code.text(&read[2])), self.linked(&read[3]))
    }

    fn linked(self, link: &Value) -> Option<Self> {
        let link = link.as_i64()?;
        self.code.row(&if link < 0 { self.number as i64 + link } else { link }.into())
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
    let rewrites = list(&reader.cells[10]).iter().filter_map(|read| reader.linked(&read[5]));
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
    let handler = list(&code.0["turns"]).iter().find(|turn| turn["heading"].to_string().contains("handles call 1"));
    let row = code.row(&handler.unwrap()["events"][1]).unwrap();
    assert!(row.heading.contains("handles call 1"));
}

#[test]
fn a_long_run_keeps_the_decisive_turn_its_writers_and_the_last_turns() {
    let mut run = SAMPLE.run("fields");
    run.at("state.term.max(2)");
    assert!(matches!(run.request.question, Question::At(_)));
    let code = Code::of(&run, 12);
    let start = code.row(&code.0["start"]).unwrap();
    assert!(start.source().contains("state.term.max(2)"));
    assert!(code.row(&code.0["origins"][0][1]).unwrap().heading.contains("`voter`"));
    assert!(code.0["omission"]["sentence"].to_string().contains("the last 12 probe hits"));

    assert!(!code.rows().any(|row| row.heading.contains("`appender`")));
    let (sentence, target) = code.last_with("keep((state.term, state.commit").value("state.next");
    assert!(sentence.ends_with("in a turn that this page omits") && target.is_none(), "{sentence}");
}
