//! Checks the last writers of a generated program against a log of its true writes.
//!
//! Each function changes two objects by random statements, one on each line, and reads their parts in between. There are
//! only three values, so that a wrong writer has often left the right one.

use std::collections::{BTreeMap, BTreeSet};

use plumbing::listing_request::Turn;
use probed::protocol::{Part, Search, Writer};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::program::Program;
use crate::probe::{Kind, Role};
use crate::replay::Replay;

const FUNCTIONS: usize = 200;
const STATEMENTS: usize = 16;
/// The share of the reads of a traced write for which a writer must be named.
const NAMED_PERCENT_MIN: usize = 50;
/// The parts of an object.
const CELLS: [&str; 9] =
    ["a", "b", "inner.x", "inner.y", "list[0]", "list[1]", "peers[0].x", "peers[1].x", "peers[1].y"];
const PRELUDE: &str = "\
#[derive(Clone, Debug)] struct Inner { x: u8, y: u8 }
#[derive(Debug)] struct State { a: u8, b: u8, inner: Inner, list: Vec<u8>, peers: Vec<Inner> }
impl State { fn set_b(&mut self, value: u8) { self.b = value; } }
macro_rules! hidden { ($statement:expr) => { $statement }; }
fn keep(_: u8) {}
fn wait() { labsim::thread::sleep(std::time::Duration::from_millis(1)); }
";

/// A part of an object.
#[derive(Clone, Default)]
struct Cell {
    value: u8,
    /// The lines that count as its last traced write, each with the value that it has left. A move adds to them.
    writers: Vec<(usize, u8)>,
    /// True if it is in an element whose collection has since changed as a whole.
    is_displaced: bool,
}

struct Generator {
    random: ChaCha8Rng,
    lines: Vec<String>,
    /// The cells of the objects `s` and `t`, by their places.
    cells: BTreeMap<String, Cell>,
    /// The cell that each line reads.
    reads: BTreeMap<usize, Cell>,
}

impl Generator {
    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.random.random_range(0..choices.len())]
    }

    /// Adds a line, and returns its number.
    fn line(&mut self, code: String) -> usize {
        self.lines.push(code);
        self.lines.len()
    }

    fn assign(&mut self, place: &str, value: u8, line: usize) {
        self.cells.insert(place.to_owned(), Cell { value, writers: vec![(line, value)], is_displaced: false });
    }

    /// Moves the cells below the second place of each pair to the first, all at once. If no value changes, a call has
    /// written nothing, so the former writers stay true.
    fn transfer(&mut self, pairs: &[(String, String)], line: usize, is_call: bool) {
        let mut moved = Vec::new();
        for (to, from) in pairs {
            let below = self.cells.iter().filter_map(|(place, cell)| Some((place.strip_prefix(from)?, cell)));
            moved.extend(below.map(|(rest, cell)| (format!("{to}{rest}"), cell.clone())));
        }
        let is_unchanged = moved.iter().all(|(place, cell)| self.cells[place].value == cell.value);
        for (place, mut cell) in moved {
            cell.writers.push((line, cell.value));
            cell.is_displaced = place.contains('[');
            cell.writers.extend(self.cells[&place].writers.iter().filter(|_| is_call && is_unchanged));
            self.cells.insert(place, cell);
        }
    }

    fn swap(&mut self, one: String, other: String, code: String) {
        let line = self.line(code);
        self.transfer(&[(one.clone(), other.clone()), (other, one)], line, true);
    }

    fn function(&mut self, number: usize) {
        self.line(format!("fn f{number}() {{"));
        let is_boxed = self.random.random_bool(0.5);
        for object in ["s", "t"] {
            let value = self.pick(&[0, 1, 2]);
            let inner = format!("Inner {{ x: {value}, y: {value} }}");
            let literal = format!(
                "State {{ a: {value}, b: {value}, inner: {inner}, list: vec![{value}; 2], peers: vec![{inner}; 2] }}"
            );
            let line = self.line(format!("let mut {object} = {}({literal});", if is_boxed { "Box::new" } else { "" }));
            for cell in CELLS.iter().chain(&["peers[0].y"]) {
                let writers = vec![(line, value)];
                self.cells
                    .insert(format!("{object}.{cell}"), Cell { value, writers, is_displaced: cell.contains('[') });
            }
        }
        for _ in 0..STATEMENTS {
            let written = self.statement(is_boxed);
            let any = format!("{}.{}", self.pick(&["s", "t"]), self.pick(&CELLS));
            if self.random.random_bool(0.2) {
                self.line("wait();".to_owned());
            }
            for place in [written, any] {
                let line = self.line(format!("keep({place});"));
                self.reads.insert(line, self.cells[&place].clone());
            }
        }
        self.line("}".to_owned());
    }

    /// Adds a statement, and returns one of the places that it may change.
    fn statement(&mut self, is_boxed: bool) -> String {
        let [own, other] = self.pick(&[["s", "t"], ["t", "s"]]);
        let value = self.pick(&[0, 1, 2]);
        let place = format!("{own}.{}", self.pick(&CELLS));
        let of = |cell: &str| format!("{own}.{cell}");
        let whole = |object: &str| format!("{}{object}", if is_boxed { "*" } else { "" });
        let (code, written) = match self.random.random_range(0..16) {
            0..=2 => (format!("{place} = {value};"), vec![place]),
            3 => (format!("{own}.inner = Inner {{ x: {value}, y: {value} }};"), vec![of("inner.x"), of("inner.y")]),
            4 => (format!("{own}.set_b({value});"), vec![of("b")]),
            5 | 6 => (format!("{{ let lent = &mut {place}; *lent = {value}; }}"), vec![place]),
            7 => (
                format!("for peer in &mut {own}.peers {{ peer.y = {value}; }}"),
                vec![of("peers[1].y"), of("peers[0].y")],
            ),
            8 => {
                self.swap(of("list[0]"), of("list[1]"), format!("{own}.list.reverse();"));
                return of("list[0]");
            }
            9 => {
                self.swap(of("peers[0]"), of("peers[1]"), format!("{own}.peers.swap(0, 1);"));
                return of("peers[1].x");
            }
            10 | 11 => {
                let [one, another] = self.pick(&[["a", "b"], ["inner", "inner"], ["list", "list"], ["peers", "peers"]]);
                self.swap(
                    of(one),
                    format!("{other}.{another}"),
                    format!("std::mem::swap(&mut {own}.{one}, &mut {other}.{another});"),
                );
                return place;
            }
            12 => {
                self.swap(
                    "s.".to_owned(),
                    "t.".to_owned(),
                    format!("std::mem::swap(&mut {}, &mut {});", whole("s"), whole("t")),
                );
                return place;
            }
            13 => {
                let moved = if is_boxed { format!("Box::new({{ let old = {own}; *old }})") } else { own.to_owned() };
                let line = self.line(format!("let mut {own} = {moved};"));
                self.transfer(&[(of(""), of(""))], line, false);
                return place;
            }
            14 => {
                let line = self.line(format!("{own}.inner = {other}.inner.clone();"));
                self.transfer(&[(of("inner"), format!("{other}.inner"))], line, false);
                return of("inner.x");
            }
            _ => {
                self.line(format!("hidden!({place} = {value});"));
                self.cells.get_mut(&place).unwrap().value = value;
                return place;
            }
        };
        let line = self.line(code);
        written.iter().for_each(|place| self.assign(place, value, line));
        written[0].clone()
    }
}

#[test]
#[ignore = "compiles a large program"]
fn a_named_writer_is_always_the_true_one() {
    let lines = PRELUDE.lines().map(str::to_owned).collect();
    let mut generator =
        Generator { random: ChaCha8Rng::seed_from_u64(1), lines, cells: BTreeMap::new(), reads: BTreeMap::new() };
    (0..FUNCTIONS).for_each(|number| generator.function(number));
    let calls = String::from_iter((0..FUNCTIONS).map(|number| format!("f{number}(); wait(); ")));
    let last_line = generator.line(format!("pub fn run(_: &str) {{ {calls}}}"));
    let program = Program::new("generated", &generator.lines.join("\n"));
    let run = program.run_without_record("");
    let mut replays = run.replays();
    let first = replays.record(&BTreeSet::new(), Search::Hit(1)).unwrap().found[0];

    // In the second replay, most writes are in turns that are not kept.
    let mut statements = BTreeMap::new();
    for step in [1, 3] {
        let turns = (0..(FUNCTIONS * STATEMENTS) as u32).step_by(step).map(|waits| Turn { waits, ..first });
        let recording = replays.record(&turns.collect(), Search::Nothing).unwrap();
        // Each pair counts the reads of a traced write, and those with a writer. The second is of displaced elements.
        let mut counts = [(0, 0); 2];
        for hit in recording.traces.iter().flat_map(|trace| trace.hits.iter()) {
            let probe = program.sources.probe(hit.probe);
            if matches!(probe.kind, Kind::Step { .. }) && (PRELUDE.lines().count() + 1..last_line).contains(&probe.line)
            {
                statements.insert(hit.order, probe.line);
            }
            let (Some(cell), Some((Role::Inputs, values))) = (generator.reads.get(&probe.line), probe.values()) else {
                continue;
            };
            let read = &hit.values[values.iter().position(|value| value.place.part == Part::Whole).unwrap()];
            assert_eq!(read.text, Some(cell.value.to_string()), "the model of line {} is wrong", probe.line);
            let (traced, named) = &mut counts[usize::from(cell.is_displaced)];
            *traced += usize::from(cell.writers.iter().any(|(_, left)| *left == cell.value));
            if let Writer::Known { last, .. } = read.writer {
                let line = *statements.range(..=last.order).next_back().unwrap().1;
                let context = generator.lines[line - 1..probe.line].join("\n");
                assert!(cell.writers.contains(&(line, cell.value)), "the first line is named for the last:\n{context}");
                *named += 1;
            }
        }
        let [(traced, named), (displaced, named_displaced)] = counts;
        println!("{named} of {traced} reads have a writer, and {named_displaced} of {displaced} of displaced elements");
        assert!(step > 1 || named * 100 >= traced * NAMED_PERCENT_MIN);
    }
}
