use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use crate::probe::Kind;
use crate::source::Source;

/// Statements that a body is made of. A `#` stands for another body.
const STATEMENTS: [&str; 25] = [
    "",
    "let größe = a < b;\n",
    "let Some(x) = y else { # };",
    "if a && !(b || c) {\n#} else if let Some(x) = y\n && x > 1 { # }",
    "match x { Some(y) if y == 1 => { # } _ => f(), }",
    "while let Some(x) = next() { # }",
    "while a != b { # }",
    "for (a, b) in c { # }",
    "'outer: loop { # break 'outer; }",
    "a.b[c + 1] += d?; // a < b\n",
    "*f(x) = |y| y >= 1;",
    "spawn(move || { # });",
    "select! { recv(a) -> b => { # } default => c, }",
    "assert!(a == b, \"{}\", c);",
    "fn inner() -> u8 { # 1 }",
    "const { # };",
    "#[cfg(unix)]\n f();",
    "return a <= b;",
    "(a.b, _) = (c[d.e()], g.lock().h);",
    "a.get_mut(&b).unwrap().c = S {\n d, e: \"//\" };",
    "#[allow(unused)] a.b.push(mem::take(&mut c));",
    "for a in &mut b.c { # }",
    "let S { a, .. } = b[0];",
    "let s = \"two\r\nlines\";",
    "/* é */ f(S { a: b == c, ..d });",
];

fn source(text: &str) -> Source {
    Source::new(0, "raft/src/lib.rs", text).unwrap()
}

fn body() -> impl Strategy<Value = String> {
    Just(String::new()).prop_recursive(3, 24, 3, |inner| {
        let statement = (prop::sample::select(&STATEMENTS[..]), inner)
            .prop_map(|(outer, inner)| outer.replace(" # ", &inner).replace("\n#}", &format!("\n{inner}}}")));
        prop::collection::vec(statement, 0..4).prop_map(|statements| statements.concat())
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn the_copy_is_valid_and_keeps_its_lines_whichever_values_are_dropped(body in body(), dropped: u64) {
        let text = format!("fn f() -> bool {{\n{body}\ntrue }}");
        let mut source = source(&text);
        let with_values = (0..source.probes.len()).filter(|index| source.probes[*index].kind.has_values());
        source.dropped = with_values.filter(|index| dropped >> (index % 64) & 1 == 1).collect();
        let copy = source.probed().text;
        prop_assert!(syn::parse_file(&copy).is_ok(), "{copy}");
        prop_assert_eq!(copy.lines().count(), text.lines().count());

        source.dropped = (0..source.probes.len()).collect();
        prop_assert_eq!(source.probed().text, text);
    }

    #[test]
    fn a_damaged_file_is_skipped_or_probed(body in body(), cut in any::<prop::sample::Index>(), noise in "\\PC{0,3}") {
        let mut letters = Vec::from_iter(format!("fn f() {{ {body} }}").chars());
        let position = cut.index(letters.len());
        letters.splice(position..=position, noise.chars());
        let text = String::from_iter(letters);
        if let Some(source) = Source::new(0, "a.rs", &text) {
            prop_assert_eq!(source.probed().text.lines().count(), text.lines().count());
        }
    }
}

#[test]
fn constant_asynchronous_and_test_code_get_no_probes() {
    let text = "const fn a() { b(); }\nasync fn c() { d(); }\n#[cfg(test)]\nmod tests { fn e() { f(); } }\nconst G: bool = 1 < 2;";
    assert_eq!(source(text).probed().text, text);
}

#[test]
fn a_step_has_its_continuation_lines_but_not_those_of_its_blocks() {
    let source = source("\u{feff}fn f() {\r\n    if g(\r\n        a, // why\r\n    ) {\r\n        h();\r\n    }\r\n}");
    let lines = source.probes.iter().filter_map(|probe| match &probe.kind {
        Kind::Step { lines, .. } => Some(&lines[..]),
        _ => None,
    });
    assert_eq!(Vec::from_iter(lines), [&[2, 3][..], &[5]]);
    assert_eq!(source.line(3), Some("a,"));
}

#[test]
fn an_error_drops_the_probe_that_it_points_to_and_then_ever_more() {
    let mut source = source("fn f() { let a = b(); c(); }\nfn g() { d(); }");
    let probed = source.probed();
    let [value] = source.suspects(&probed, &[probed.text.find("value(&a)").unwrap()])[..] else { panic!() };
    assert!(source.probes[value].kind.has_values());

    source.dropped.insert(value);
    let probed = source.probed();
    let suspects = source.suspects(&probed, &[probed.text.find("c()").unwrap()]);
    assert_eq!(Vec::from_iter(suspects.iter().map(|index| source.probes[*index].line)), [1, 1, 1]);
}

#[test]
fn a_file_with_a_shebang_gets_its_probes() {
    let probed = source("#!/usr/bin/env rüst\nfn f() { g(); }").probed().text;
    assert!(probed.starts_with("#!/usr/bin/env rüst\nfn f() { let __entered"), "{probed}");
}
