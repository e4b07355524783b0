//! A mock `lab` command that logs its arguments. It is built as a standalone binary in the test workspace.
//!
//! Part 2A always passes. `adversary_2b` reports a safety violation for every seventh seed, and `slow_2b` fails for
//! every other seed. The first test in 2C reaches a stub. If `MOCK_WAITS` is set, a sweep with fresh seeds pauses after
//! that many runs and waits to be terminated.

use std::io::Write;

const TESTS: [(&str, &str, u32); 5] = [
    ("2a", "one_2a", 4),
    ("2b", "slow_2b", 10),
    ("2b", "adversary_2b", 20),
    ("2c", "stub_2c", 1),
    ("2c", "other_2c", 1),
];

fn main() {
    let words = Vec::from_iter(std::env::args().skip(1).filter(|word| word != "--search-steps=0"));
    let mut log = std::fs::File::options().append(true).create(true).open("calls.txt").unwrap();
    writeln!(log, "{}", words.join(" ")).unwrap();
    match &*words[0] {
        "list" if words.len() == 2 => TESTS.iter().for_each(|(part, test, points)| {
            println!(r#"{{"part":"{part}","test":"{test}","points":{points}}}"#);
        }),
        "run" => run(&words[1..words.len() - 3], &words[words.len() - 2]),
        "report" => {
            let runs: String = words[1..].iter().map(|file| std::fs::read_to_string(file).unwrap()).collect();
            println!("the card of {} runs", runs.lines().count());
            std::process::exit(if runs.contains("safety") { 10 } else { 0 });
        }
        _ => {}
    }
}

fn run(names: &[String], seeds: &str) {
    let (first, end) = seeds.split_once("..").unwrap();
    let named = TESTS
        .iter()
        .filter(|(part, test, ..)| names.is_empty() || names.iter().any(|name| name == part || name == test));
    let mut runs = 0;
    for seed in first.parse::<u64>().unwrap()..end.parse().unwrap() {
        for (part, test, ..) in named.clone() {
            if seed > 0 && std::env::var("MOCK_WAITS") == Ok(runs.to_string()) {
                std::fs::write("waits", "").unwrap();
                std::thread::sleep(std::time::Duration::from_secs(600));
            }
            let verdict = match *test {
                "adversary_2b" if seed % 7 == 0 => r#""fail","code":"two-leaders","class":"safety""#,
                "slow_2b" if seed % 2 == 0 => r#""fail","code":"no-leader","class":"failure""#,
                "stub_2c" => r#""fail","code":"panic","class":"failure","message":"2C: not implemented yet""#,
                _ => r#""pass""#,
            };
            println!(r#"{{"test":"{test}","part":"{part}","seed":"{seed}","warnings":[],"verdict":{verdict}}}"#);
            runs += 1;
            std::thread::sleep(std::time::Duration::from_millis(2));
        }
    }
}
