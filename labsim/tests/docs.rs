//! Tests that the documentation quotes real program output and existing source locations.
//!
//! A text block that follows `<!-- prints: EXAMPLE -->` quotes that example's output. Each paragraph in the block must
//! match a paragraph that the example prints, and the page as a whole must quote every printed paragraph. Within a
//! line, `..` matches any text. On a line by itself, it matches any number of lines.
//!
//! A stack trace line of the form `FUNCTION at FILE:LINE` must name the function that contains that source line. Any
//! other `FILE:LINE` must refer to a line that exists.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

const PAGES: [&str; 10] = [
    "labsim/docs/inside.md",
    "labsim/docs/scheduler.md",
    "README.md",
    "labrpc/README.md",
    "labrpc/docs/exercises.md",
    "labsim/README.md",
    "labsim/docs/debugger.md",
    "labsim/docs/failures.md",
    "labsim/docs/machines.md",
    "labsim/docs/systems.md",
];

/// The example programs whose output the documentation quotes, each with its crate.
const EXAMPLES: [(&str, &str); 2] = [("fairness", "labsim"), ("failures", "labsim")];

fn workspace() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("the package is in a workspace")
}

fn page(name: &str) -> String {
    std::fs::read_to_string(workspace().join(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
}

/// Runs an example program, and returns its output split into paragraphs.
fn paragraphs_of(package: &str, example: &str) -> Vec<String> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["run", "-q", "--offline", "-p", package, "--example", example]).current_dir(workspace());
    // Clear the environment variables that would change the output.
    let output = cargo.env_remove("RUST_BACKTRACE").env_remove("LAB_WATCHDOG").output().expect("cargo starts");
    assert!(output.status.success(), "{example}: {}", String::from_utf8_lossy(&output.stderr));
    paragraphs(&String::from_utf8(output.stdout).expect("an example prints text"))
}

fn paragraphs(text: &str) -> Vec<String> {
    text.split("\n\n")
        .map(|paragraph| paragraph.trim_matches('\n').to_owned())
        .filter(|text| !text.is_empty())
        .collect()
}

/// Returns the paragraphs of output that a documentation page quotes, keyed by the example that prints them.
fn quotes(page: &str) -> BTreeMap<String, Vec<String>> {
    let mut quotes: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for part in page.split("<!-- prints: ").skip(1) {
        let (example, rest) = part.split_once(" -->\n").expect("the mark ends its line");
        let block = rest.strip_prefix("```text\n").unwrap_or_else(|| panic!("no block of text follows {example}"));
        let (block, _) = block.split_once("\n```").expect("a block ends");
        quotes.entry(example.to_owned()).or_default().extend(paragraphs(block));
    }
    quotes
}

/// Returns true if a paragraph that the documentation quotes matches one that an example has printed. In the quote,
/// `..` stands for any text.
fn is_quote(quoted: &str, printed: &str) -> bool {
    fn lines_match(quoted: &[&str], printed: &[&str]) -> bool {
        match quoted {
            [] => printed.is_empty(),
            [first, rest @ ..] if first.trim() == ".." => {
                (0..=printed.len()).any(|at| lines_match(rest, &printed[at..]))
            }
            [first, rest @ ..] => {
                printed.split_first().is_some_and(|(line, after)| line_matches(first, line) && lines_match(rest, after))
            }
        }
    }
    lines_match(&quoted.lines().collect::<Vec<_>>(), &printed.lines().collect::<Vec<_>>())
}

fn line_matches(quoted: &str, printed: &str) -> bool {
    match quoted.split_once("..") {
        None => quoted == printed,
        Some((before, after)) => printed.strip_prefix(before).is_some_and(|rest| {
            rest.char_indices().map(|(at, _)| at).chain([rest.len()]).any(|at| line_matches(after, &rest[at..]))
        }),
    }
}

#[test]
fn quoted_output_is_what_the_example_prints() {
    check_quotes(|example| example != "failures");
}

#[test]
#[ignore = "the example `failures` waits for real timeouts"]
fn quoted_failures_are_what_the_example_prints() {
    check_quotes(|example| example == "failures");
}

/// Runs the selected examples, and compares their output with the quotes in the pages.
fn check_quotes(is_selected: fn(&str) -> bool) {
    let selected = EXAMPLES.into_iter().filter(|(example, _)| is_selected(example));
    let printed_by: BTreeMap<_, _> =
        selected.map(|(example, package)| (example, paragraphs_of(package, example))).collect();
    let examples = BTreeMap::from(EXAMPLES);
    for name in PAGES {
        for (example, quoted) in quotes(&page(name)) {
            if example == "failures" && !cfg!(all(target_os = "linux", target_env = "gnu")) {
                continue; // Some reports are shorter on other platforms. See `systems.md`.
            }
            let package = examples.get(&*example).unwrap_or_else(|| panic!("{name}: `{example}` is not in the list"));
            let Some(printed) = printed_by.get(&*example) else { continue };
            for quote in &quoted {
                assert!(
                    printed.iter().any(|printed| is_quote(quote, printed)),
                    "{name} quotes what `cargo run -p {package} --example {example}` does not print:\n{quote}\n\nIt prints\n{}",
                    printed.join("\n\n")
                );
            }
            let missing: Vec<_> =
                printed.iter().filter(|printed| !quoted.iter().any(|quote| is_quote(quote, printed))).collect();
            assert!(missing.is_empty(), "{name} does not quote what `{example}` prints: {missing:#?}");
        }
    }
    let marked: BTreeSet<String> = PAGES.iter().flat_map(|name| quotes(&page(name)).into_keys()).collect();
    assert!(marked.iter().eq(examples.keys()), "a mark was lost: {marked:?}");
}

#[test]
fn two_dots_match_any_text() {
    let printed = "deadlock: 6 steps\n  `main` waits at a.rs:1:2 for `reader`\n  in thread `main`";
    for (quoted, expected) in [
        (printed, true),
        ("deadlock: .. steps\n  `main` waits at a.rs:.. for ..\n  in thread `main`", true),
        ("deadlock: 6 steps\n  ..\n  in thread `main`", true),
        ("deadlock: 6 steps\n..", true),
        ("deadlock: 7 steps\n..", false),
        ("deadlock: 6 steps\n  in thread `main`", false),
        ("deadlock: 6 steps", false),
        ("deadlock: .. steps too many\n..", false),
    ] {
        assert_eq!(is_quote(quoted, printed), expected, "{quoted}");
    }
}

/// A source location (`FILE:LINE`) that a documentation page mentions.
struct Named<'a> {
    /// The text that precedes the source location on the same line. In a quoted stack trace, this is the function name
    /// followed by `at`.
    before: &'a str,
    file: PathBuf,
    line: usize,
}

/// Finds the source locations in a line of text that refer to files in the workspace.
fn places(line: &str) -> Vec<Named<'_>> {
    let mut places = Vec::new();
    for (at, _) in line.match_indices(".rs:") {
        let is_path = |letter: char| letter.is_alphanumeric() || "_-/.".contains(letter);
        let begin = line[..at].rfind(|letter| !is_path(letter)).map_or(0, |before| before + 1);
        let digits: String = line[at + 4..].chars().take_while(char::is_ascii_digit).collect();
        let file = workspace().join(&line[begin..at + 3]);
        if let Ok(number) = digits.parse()
            && file.is_file()
        {
            places.push(Named { before: &line[..begin], file, line: number });
        }
    }
    places
}

/// Returns the bare function name from the part of a stack-trace line before its source location. For example,
/// `raft::peer::Raft::new::{closure#0} at ` gives `new`.
fn function(before: &str) -> Option<String> {
    let before = before.strip_suffix(" at ")?.trim();
    let before = before.rsplit_once(" (").map_or(before, |(path, _arguments)| path);
    let mut depth = 0;
    let mut plain = String::new();
    for letter in before.chars() {
        match letter {
            '<' | '{' => depth += 1,
            '>' | '}' => depth -= 1,
            _ if depth == 0 => plain.push(letter),
            _ => {}
        }
    }
    let path = plain.split_whitespace().last()?;
    let name = path.split("::").filter(|part| !part.is_empty()).last()?;
    // In a release build's stack trace, the function name appears on its own, without a module path.
    let is_name = (path.contains("::") || path == plain.trim())
        && name.chars().all(|letter| letter.is_alphanumeric() || letter == '_');
    is_name.then(|| name.to_owned())
}

#[test]
fn quoted_source_locations_exist() {
    let mut functions = 0;
    for name in PAGES {
        for line in page(name).lines() {
            for Named { before, file, line: number } in places(line) {
                let text = std::fs::read_to_string(&file).unwrap();
                let above: Vec<&str> = text.lines().take(number).collect();
                assert_eq!(above.len(), number, "{name}: {} has fewer lines: {line}", file.display());
                let Some(function) = function(before) else { continue };
                let begins = |text: &&&str| text.contains("fn ") && !text.trim_start().starts_with("//");
                let found = above.iter().rev().find(begins).copied().unwrap_or_default();
                let is_it =
                    [format!("fn {function}("), format!("fn {function}<")].iter().any(|begin| found.contains(begin));
                assert!(is_it, "{name}: {} is in `{}`: {line}", number, found.trim());
                functions += 1;
            }
        }
    }
    assert!(functions >= 7, "only {functions} functions were recognised");
}
