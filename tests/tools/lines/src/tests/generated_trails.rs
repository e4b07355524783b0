//! Checks the sources of values that a generated program passes through channels, captures, branches and maps.
//!
//! Each function passes on two equal numbers, which it swaps and replaces at random. Only their routes tell them apart.

use std::collections::{BTreeMap, BTreeSet};

use probed::protocol::Search;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::program::Program;
use crate::recorded::settle;
use crate::replay::Replay;

const FUNCTIONS: usize = 200;
const PRELUDE: &str = "\
use std::collections::BTreeMap;
use labsim::{channel::unbounded, select, thread};
#[derive(Clone, Debug)] struct Pair { x: u8, y: u8 }
impl Pair {
    fn last() -> Self { Self { x: 1 + 1, y: 1 + 1 } }
    fn flipped(&mut self) -> Self { std::mem::swap(&mut self.x, &mut self.y); self.clone() }
}
fn pause() -> std::time::Duration { std::time::Duration::from_millis(1) }
fn first_of(pair: &mut Pair) -> &mut u8 { &mut pair.x }
fn second_of(pair: &mut Pair) -> Option<&mut u8> { Some(&mut pair.y).filter(|_| true) }
fn set(place: &mut u8, value: u8) { *place = value; }
fn pair_of(x: u8, y: u8) -> Pair { Pair { x, y } }
fn flipped(pair: &mut Pair) -> Pair { std::mem::swap(&mut pair.x, &mut pair.y); pair.clone() }
#[derive(Debug)] enum Event { Both(u8, u8), Nested { pair: Pair } }
fn keep(_: u8) {}
fn wrap<T>(make: fn(u8, u8) -> T, x: u8, y: u8) -> T { make(x, y) }
fn through<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    let (tx, rx) = unbounded();
    thread::spawn(\"worker\", move || drop(tx.send(work())));
    rx.recv().unwrap()
}
";
/// Statements that set `a` to `X` and `b` to `Y`, each with true if a value must be followed through it.
const HOPS: [(&str, bool); 32] = [
    ("let (tx, rx) = unbounded(); tx.send((X, Y)).unwrap(); let (a, b) = rx.recv().unwrap();", true),
    (
        "let (tx, rx) = unbounded(); tx.send(X).unwrap(); tx.send(Y).unwrap(); let a = rx.recv().unwrap(); let b = rx.recv().unwrap();",
        true,
    ),
    (
        "let (tx, rx) = unbounded(); tx.send(X).unwrap(); tx.send(Y).unwrap(); let (a, b) = (rx.recv().unwrap(), rx.recv().unwrap());",
        false,
    ),
    (
        "let (tx, rx) = unbounded(); tx.send(wrap(Event::Both, X, Y)).unwrap(); let Ok(Event::Both(a, b)) = rx.recv() else { return };",
        true,
    ),
    (
        "let (tx, rx) = unbounded(); tx.send((Y, X)).unwrap(); let both = rx.recv().unwrap(); let (a, b) = (both.1, both.0);",
        false,
    ),
    ("let Pair { x: a, y: b } = through(move || Pair { y: Y, x: X });", true),
    (
        "let Event::Nested { pair: Pair { x: a, y: b } } = through(move || Event::Nested { pair: Pair { x: X, y: Y } }) else { return };",
        true,
    ),
    ("let (a, b) = if X == 9 { (Y, X) } else { (X, Y) };", true),
    ("let (a, b) = match X { 0..9 => (X, Y), _ => (Y, X) };", true),
    ("let first = move || (X, 0); let (b, a) = (Y, 7); let (a, _) = first();", true),
    ("let Pair { x: a, y: b } = Pair { x: X, ..Pair { x: Y, y: Y } };", true),
    (
        "let mut pair = Pair { x: Y, y: X }; std::mem::swap(&mut pair.x, &mut pair.y); let Pair { x: a, y: b } = pair;",
        false,
    ),
    ("let map = BTreeMap::from([(1, Y), (0, X)]); let (a, b) = (map[&0], map[&1]);", false),
    (
        "let map: BTreeMap<_, _> = [1, 0].into_iter().map(|key| match key {\n0 => (0, X),\n_ => (1, Y),\n}).collect();\n\
      let (tx, rx) = unbounded(); for (_, value) in map { tx.send(value).unwrap(); }\n\
      let a = rx.recv().unwrap(); let b = rx.recv().unwrap();",
        false,
    ),
    // A closure runs after its variable has been bound again.
    (
        "let (tx, rx) = unbounded(); tx.send(X).unwrap(); tx.send(Y).unwrap(); let mut jobs = Vec::<Box<dyn Fn()>>::new();\n\
         for _ in 0..2 { let value = rx.recv().unwrap(); let tx = tx.clone(); jobs.push(Box::new(move || tx.send(value).unwrap())); }\n\
         for job in jobs { job(); } let a = rx.recv().unwrap(); let b = rx.recv().unwrap();",
        false,
    ),
    // A value changes through a reference, although no variable is declared `mut`.
    ("let pair = &mut Pair { x: Y, y: X }; pair.x = X; pair.y = Y; let Pair { x: a, y: b } = pair.clone();", false),
    ("let Pair { x: a, y: b } = flipped(&mut Pair { x: Y, y: X });", false),
    ("let Pair { x: a, y: b } = Pair { x: Y, y: X }.flipped();", false),
    ("let Pair { x: a, y: b } = Some(Pair { x: Y, y: X }).as_mut().unwrap().flipped();", false),
    ("let (pair, _) = &mut (Pair { x: Y, y: X }, 0); let Pair { x: a, y: b } = flipped(pair);", false),
    ("let pair = &Pair { x: X, y: Y }; let Pair { x: a, y: b } = pair.clone();", true),
    (
        "let mut pair = Pair { x: 0, y: 0 };\nlet first = first_of(&mut pair); // 1 + 1\n*first = X; let (a, b) = (*first, Y);",
        false,
    ),
    (
        "let mut pair = Pair { x: 0, y: 0 };\nlet second = second_of(&mut pair).unwrap(); // 1 + 1\nset(second, Y); let (a, b) = (X, *second);",
        false,
    ),
    // A call begins after a statement inside its arguments, or in the header of a loop.
    (
        "let (tx, rx) = unbounded(); tx.send((X, Y, match X {\n_ => 1 + 1,\n})).unwrap(); let (a, b, _) = rx.recv().unwrap();",
        true,
    ),
    (
        "let (tx, rx) = unbounded(); while tx.send((X, Y)).is_ok() && tx.len() < 2 {\nkeep(1 + 1);\n}\n\
         rx.recv().unwrap(); let (a, b) = rx.recv().unwrap();",
        true,
    ),
    (
        "let (tx, rx) = unbounded(); tx.send(X).unwrap(); tx.send(Y).unwrap(); let (out, back) = unbounded();\n\
         while let Ok(value) = rx.try_recv() && out.send(value).is_ok() { keep(0); }\n\
         let a = back.recv().unwrap(); let b = back.recv().unwrap();",
        true,
    ),
    (
        "let (tx, rx) = unbounded(); let ignore = |_: &u8| (); let both = vec![X, Y];\n\
         for _ in both.iter().map(|value| tx.send(*value).unwrap()) { ignore(&X); }\n\
         let a = rx.recv().unwrap(); let b = rx.recv().unwrap();",
        false,
    ),
    // Untraced code calls a closure outside the statement that creates it.
    (
        "let (tx, rx) = unbounded(); for _ in (0..2).map(|_| tx.send((X, Y)).unwrap()) { keep(0); }\n\
         rx.recv().unwrap(); let (a, b) = rx.recv().unwrap();",
        true,
    ),
    (
        "let (tx, rx) = unbounded(); let send = |_| tx.send((X, Y)).unwrap(); (0..1).for_each(send); let (a, b) = rx.recv().unwrap();",
        true,
    ),
    ("let make = Event::Both; let (_, Pair { x: a, y: b }) = (make(0, 0), pair_of(X, Y));", true),
    // A loop that is not over a channel follows a receive.
    (
        "let (tx, rx) = unbounded(); tx.send(X).unwrap(); tx.send(X).unwrap(); let both = vec![X, Y]; let (out, back) = unbounded();\n\
         for value in both { out.send(value).unwrap(); _ = rx.recv_timeout(pause()); }\n\
         let a = back.recv().unwrap(); let b = back.recv().unwrap();",
        false,
    ),
    // A traced method and an untraced one have the same name.
    (
        "let (_, Some(Pair { x: a, y: b })) = (Pair::last(), [Pair { x: X, y: Y }].last().cloned()) else { return };",
        false,
    ),
];

/// What is true of one value.
#[derive(Clone, Copy)]
struct Value {
    /// The line that has computed it.
    source: usize,
    /// False once it has passed a statement that it need not be followed through.
    is_traceable: bool,
}

/// Returns the program's lines, the lines that compute a value, and the value that each `keep` reads.
fn generate() -> (Vec<String>, BTreeSet<usize>, BTreeMap<usize, Value>) {
    let mut random = ChaCha8Rng::seed_from_u64(1);
    let mut lines = Vec::from_iter(PRELUDE.lines().map(str::to_owned));
    let mut reads = BTreeMap::new();
    for function in 0..FUNCTIONS {
        lines.push(format!("fn f{function}() {{"));
        let mut values = ["a", "b"].map(|name| {
            lines.push(format!("let {name} = 1 + 1_u8;"));
            Value { source: lines.len(), is_traceable: true }
        });
        // The last hop is a channel, so that both values come from elsewhere.
        for hop in [random.random_range(0..HOPS.len()), random.random_range(0..HOPS.len()), 0] {
            let (code, is_traceable) = HOPS[hop];
            let [x, y] = if random.random_bool(0.5) { ["a", "b"] } else { ["b", "a"] };
            values.rotate_left(usize::from(x == "b"));
            values.iter_mut().for_each(|value| value.is_traceable &= is_traceable);
            lines.extend(code.replace('X', x).replace('Y', y).lines().map(str::to_owned));
        }
        for (name, value) in ["a", "b"].into_iter().zip(values) {
            lines.push(format!("keep({name});"));
            reads.insert(lines.len(), value);
        }
        lines.push("}".to_owned());
    }
    let calls = (0..FUNCTIONS).map(|function| format!("thread::spawn(\"f\", f{function}).join().unwrap(); "));
    lines.push(format!("pub fn run(_: &str) {{ {}}}", String::from_iter(calls)));
    let sources = (1..).zip(&lines).filter(|(_, line)| line.contains("1 + 1")).map(|(number, _)| number).collect();
    (lines, sources, reads)
}

#[test]
#[ignore = "compiles a large program"]
fn a_value_is_followed_to_its_own_source_and_never_to_an_equal_one() {
    let (lines, sources, reads) = generate();
    let program = Program::new("generated-trails", &lines.join("\n"));
    let run = program.run("");
    let mut replays = run.replays();
    let turns =
        replays.record(&BTreeSet::new(), Search::Latest(usize::MAX, std::time::Duration::MAX)).unwrap().latest.last;

    let plan = (BTreeSet::from_iter(turns), Search::Nothing);
    let found = settle((&run.request, &program.sources), &mut replays, plan, |recorded| {
        let mut found = BTreeMap::new();
        for trace in &recorded.recording.traces {
            let steps = recorded.steps(trace);
            let own = recorded.reads(&steps).into_iter();
            found.extend(own.map(|(spot, read)| (steps.line(spot), read.provenance.target.map(|target| target.line))));
        }
        found
    });
    let found = found.unwrap();
    let faults = reads.into_iter().filter_map(|(line, value)| {
        let target = found[&line].expect("each value has traveled");
        let context = lines[value.source - 1..line].join("\n");
        let is_right = target == value.source || !value.is_traceable && !sources.contains(&target);
        (!is_right)
            .then(|| format!("line {line} is linked to line {target}, and not to the first of these:\n{context}\n"))
    });
    let faults = String::from_iter(faults);
    assert!(faults.is_empty(), "{faults}");
}
