//! Tests that every file mentioned in the manual or in a comment exists, and that the index lists every page.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use pulldown_cmark::Event;
use starter::{Files, INDEX, index_row, is_page};

use super::markdown_pages::{events, repository};
use super::starter::{starter, text};

/// A word counts as a project file name if it has one of these extensions, or starts with one of `TOP_FOLDERS`.
const EXTENSIONS: [&str; 11] = ["bug", "css", "diff", "edit", "js", "md", "mk", "rs", "scenario", "toml", "yml"];
const TOP_FOLDERS: [&str; 7] = [".ci/", "kvraft/", "labrpc/", "labs/", "labsim/", "raft/", "tests/"];

/// Names that need not exist: examples, files of older releases, and files that a user or another program creates.
const ELSEWHERE: &[&str] = &[
    "joined/KEY.rs",
    "lab.zip/raft/src/lib.rs",
    "labrpc/examples/mine.rs",
    "labs/NAME",
    "labs/demo",
    "labs/demo/checks/src/cluster.rs",
    "labs/demo/checks/src/lib.rs",
    "labs/demo/src/lib.rs",
    "my.scenario",
    "raft/a",
    "raft/runs",
    "rust-toolchain.toml",
    "skeleton.rs",
    "submission_metadata.yml",
    "tests/CHANGELOG.md",
    "tests/bugs",
    "tests/habits",
    "tests/handed-out.txt",
    "tests/tests",
    "tests/tests/lost_calls.rs",
    "tests/tests/muted_leader.rs",
    "tests/tests/stale_read.rs",
    "what-if.scenario",
];

/// Returns every valid way to refer to a file or folder, which is its path with any number of leading folders removed.
fn known_names(files: &Files) -> BTreeSet<PathBuf> {
    let paths = files.keys().flat_map(|file| file.ancestors());
    let tails = paths.flat_map(|path| (0..path.iter().count()).map(|skipped| path.iter().skip(skipped).collect()));
    tails.chain(ELSEWHERE.iter().map(PathBuf::from)).collect()
}

/// Returns the names in the inline code of `markdown` that look like files of the project, and are not `known`.
fn missing_files(markdown: &str, known: &BTreeSet<PathBuf>) -> Vec<String> {
    let mut missing = Vec::new();
    for event in events(markdown) {
        let Event::Code(code) = event else { continue };
        let names = code.split_whitespace().filter_map(|word| word.trim_start_matches("../").split([':', '#']).next());
        missing.extend(names.filter(|name| is_file_name(name) && !known.contains(Path::new(name))).map(str::to_owned));
    }
    missing
}

fn is_file_name(name: &str) -> bool {
    let is_plain = name.chars().all(|letter| letter.is_ascii_alphanumeric() || "_-./".contains(letter));
    let has_extension = Path::new(name).extension().is_some_and(|own| EXTENSIONS.iter().any(|known| own == *known));
    is_plain && !name.starts_with("target/") && (has_extension || TOP_FOLDERS.iter().any(|top| name.starts_with(top)))
}

fn comments(source: &str) -> String {
    let lines = source.lines().map(|line| line.trim().strip_prefix("//").unwrap_or_default());
    lines.map(|line| format!("{}\n", line.trim_start_matches(['/', '!']))).collect()
}

#[test]
fn each_file_that_a_page_or_a_comment_names_exists() {
    let files = repository();
    let (known, mut missing) = (known_names(&files), Vec::new());
    assert_eq!(
        missing_files(
            "[`select.rs.md`](a) `sim/ready_queue.rs:7` `cat labsim/gone/` `labsim/src/` `.rs` `a.b`",
            &known
        ),
        ["select.rs.md", "labsim/gone/"]
    );
    for (path, bytes) in &files {
        let text = String::from_utf8_lossy(bytes);
        let markdown = match path.extension().and_then(|extension| extension.to_str()) {
            Some("md") => text.into_owned(),
            Some("rs") => comments(&text),
            _ => continue,
        };
        missing.extend(missing_files(&markdown, &known).iter().map(|name| format!("{}: {name}", path.display())));
    }
    assert!(missing.is_empty(), "correct these names, or add them to ELSEWHERE:\n{}", missing.join("\n"));
}

#[test]
fn the_index_of_the_repository_and_of_a_starter_lists_each_page() {
    let unlisted = |files: &Files| {
        let index = String::from_utf8_lossy(&files[Path::new(INDEX)]);
        let listed = BTreeSet::from_iter(index.lines().filter_map(index_row).map(|(_, page)| page));
        Vec::from_iter(files.keys().filter(|path| is_page(path) && !listed.contains(*path)).cloned())
    };
    // The index need not list the pages in `labs` or the changelog, because starters and the book add those rows.
    let mut files = repository();
    files.remove(Path::new(starter::CHANGELOG));
    files.retain(|path, _| !path.starts_with("labs") && !path.starts_with("tests/starter"));
    assert_eq!(unlisted(&files), [Path::new(INDEX)]);
    for parts in ["", "tk"] {
        let starter = starter(parts);
        assert_eq!(unlisted(starter.files()), [Path::new(INDEX)], "{parts}");
        assert!(
            text(&starter, "README.md").contains(INDEX) && !text(&starter, INDEX).contains("## For instructors"),
            "{parts}"
        );
    }
}
