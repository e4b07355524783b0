//! Tests that the code, output and harness methods that `tests/README.md` shows match the real ones.
//!
//! A code block after `<!-- is: FILE -->` must match that file in this folder. A block after
//! `<!-- prints: COMMAND -->` must match the command's entire output. Every method listed in a table must exist in the
//! harness.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::root;

fn package() -> PathBuf {
    root().join("tests")
}

fn text(path: impl Into<PathBuf>) -> String {
    let path = package().join(path.into());
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Returns each code block of `page` that follows a comment `<!-- mark: ARGUMENT -->`, paired with that argument.
pub(crate) fn blocks<'a>(page: &'a str, mark: &str) -> Vec<(&'a str, &'a str)> {
    let begin = format!("<!-- {mark}: ");
    let block = |part: &'a str| {
        let (says, rest) = part.split_once(" -->\n```").expect("a block follows the mark");
        let (_, rest) = rest.split_once('\n').expect("the fence ends its line");
        (says, rest.split_once("\n```").expect("a block ends").0)
    };
    page.split(&begin).skip(1).map(block).collect()
}

#[test]
fn the_code_of_the_page_is_compiled_and_run() {
    let page = text("README.md") + &text("../labs/rsm/README.md");
    let shown = blocks(&page, "is");
    for (file, block) in &shown {
        let source = text(Path::new("tools/audit/tests/project").join(file));
        assert_eq!(format!("{block}\n"), source, "the example must be all of {file}");
    }
    let rust = page.matches("```rust\n").count();
    assert_eq!((shown.len(), rust), (3, 3), "a block of code has no mark, or a mark was lost");
}

#[test]
fn the_example_of_the_page_quotes_what_it_prints() {
    let page = text("../labrpc/examples/fencing.rs").replace("//! ", "").replace("//!", "");
    let quotes = blocks(&page, "prints");
    for (command, quoted) in &quotes {
        let words: Vec<&str> = command.split(' ').collect();
        assert_eq!(words[..2], ["cargo", "run"], "{command}");
        let mut cargo = Command::new(env!("CARGO"));
        cargo.args(["run", "-q", "--offline"]).args(&words[2..]).current_dir(root());
        let output = cargo.env_remove("RUST_BACKTRACE").output().expect("cargo starts");
        assert!(output.status.success(), "{command}: {}", String::from_utf8_lossy(&output.stderr));
        let printed = String::from_utf8(output.stdout).expect("an example prints text");
        assert_eq!(printed.trim_end(), *quoted, "{command}");
    }
    assert_eq!(quotes.len(), 1, "a mark was lost");
}

/// Returns the contents of all files in `folder` and its subfolders.
fn sources(folder: &Path) -> String {
    let paths = fs::read_dir(package().join(folder)).unwrap().map(|entry| entry.unwrap().path());
    paths.map(|path| if path.is_dir() { sources(&path) } else { text(path) }).collect()
}

#[test]
fn every_method_that_the_page_lists_exists() {
    let folders = ["framework/grading/src/harness", "framework/testbed/src/world"];
    let harness = folders.map(|folder| sources(Path::new(folder))).concat();
    let page = text("README.md");
    let rows = page.lines().filter(|line| line.starts_with("| ") && line.contains("(`"));
    let verbs: Vec<&str> = rows
        .flat_map(|row| row.split('`').skip(1).step_by(2))
        .filter(|word| word.chars().all(|c| c.is_ascii_lowercase() || c == '_'))
        .collect();
    for verb in &verbs {
        let is_there =
            [format!("pub fn {verb}("), format!("pub fn {verb}<")].iter().any(|begin| harness.contains(begin));
        assert!(is_there, "the harness has no {verb}");
    }
    assert!(verbs.len() > 30, "only {} verbs were recognised", verbs.len());
}

#[test]
fn the_links_of_the_page_lead_somewhere() {
    let page = text("README.md");
    let links: Vec<&str> = page.split("](").skip(1).filter_map(|rest| rest.split([')', '#']).next()).collect();
    for link in &links {
        assert!(package().join(link).exists(), "there is no {link}");
    }
    assert!(links.len() > 5, "only {} links were recognised", links.len());
}
