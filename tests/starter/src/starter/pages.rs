//! The pages of a workspace, limited to the parts that its student writes.
//!
//! A part has a page of its own (`raft/docs/2c.md`), and a row in the table of its crate's first page.
//!
//! `making.rs` knows which parts there are.

/// The beginning of Raft's first page if Raft is given.
const GIVEN_RAFT: &str = "# Raft

Labs 2A to 2D are solved here, and your service is built on them. [Its interface](docs/interface.md) says what it has for you, and
what it [promises](docs/interface.md#what-you-may-rely-on-and-what-is-asked), which is written for those who write it. To read the
solution, begin with `src/lib.rs`.
";
/// The sections of that page for everybody.
const SECTIONS_FOR_ALL: [&str; 2] = ["How to read a report", "Where to read on"];

/// The first page of Raft without the sections that only its writers need.
pub(crate) fn of_given_raft(page: &str) -> String {
    let is_for_all = |section: &&str| section.lines().next().is_some_and(|heading| SECTIONS_FOR_ALL.contains(&heading));
    let sections = page.split("\n## ").skip(1).filter(is_for_all);
    [GIVEN_RAFT].into_iter().chain(sections).collect::<Vec<_>>().join("\n## ")
}

/// The page of the service if no part of it is in the course.
pub(crate) const NO_SERVICE: &str = "# A key-value service

Labs 3A and 3B are not in your course. Leave this folder as it is: the tests are built with it.
";

/// The page without the row of that part: `| [2C](docs/2c.md) | ..`.
pub(crate) fn without_row_of(page: &str, part: &str) -> String {
    let row = format!("| [{}](docs/{part}.md) |", part.to_uppercase());
    page.lines().filter(|line| !line.starts_with(&row)).map(|line| format!("{line}\n")).collect()
}

/// A page may quote a debugger that shows the solution's source: the code is removed, and the line's number stays.
pub(crate) fn without_source(page: &str) -> String {
    let line = |line: &str| match line.split_once('\t') {
        Some((number, _)) if is_line_number(number) => format!("{number}\t..\n"),
        _ => format!("{line}\n"),
    };
    page.lines().map(line).collect()
}

/// `163`, as gdb prints it, or `-> 145 `, as lldb does.
fn is_line_number(text: &str) -> bool {
    let number = text.trim_start_matches("->").trim();
    !number.is_empty() && number.chars().all(|char| char.is_ascii_digit())
}

/// Fills in the first page: what the student builds, and where to begin.
pub(crate) fn fill(page: &str, raft: &[&str], service: &[&str]) -> String {
    let [build, read, write] = match (raft, service) {
        ([], _) => {
            ["a key-value service on Raft, which is given", "[kvraft/README.md](kvraft/README.md)", "`kvraft/src`"]
        }
        (_, []) => {
            ["Raft out of ordinary threads, a lock and sleeps", "[raft/README.md](raft/README.md)", "`raft/src`"]
        }
        _ => [
            "Raft out of ordinary threads, a lock and sleeps, and then a key-value service on it",
            "[raft/README.md](raft/README.md), and later [kvraft/README.md](kvraft/README.md)",
            "`raft/src` and `kvraft/src`",
        ],
    };
    let is_whose = |parts: &[&str], others: &str| match parts {
        [] => others.to_owned(),
        _ => format!("yours: {}", in_words(parts)),
    };
    let [word, test, package] =
        if raft.is_empty() { ["basic", "basic_3a", "kvraft"] } else { ["reelection", "reelection_2a", "raft"] };
    let filled = [
        ("{build}", build),
        ("{read}", read),
        ("{write}", write),
        ("{raft}", &is_whose(raft, "given, solved")),
        ("{service}", &is_whose(service, "not in your course; the tests are built with it")),
        ("{first}", raft.first().or(service.first()).unwrap_or(&"2a")),
        ("{word}", word),
        ("{test}", test),
        ("{crate}", package),
    ];
    filled.iter().fold(page.to_owned(), |page, (place, what)| page.replace(place, what))
}

/// Parts in a sentence: `lab 2A`, `labs 2A and 2B`, `labs 2A to 2D`.
fn in_words(parts: &[&str]) -> String {
    let names: Vec<String> = parts.iter().map(|part| part.to_uppercase()).collect();
    match &names[..] {
        [] => "nothing".to_owned(),
        [one] => format!("lab {one}"),
        [one, other] => format!("labs {one} and {other}"),
        [first, .., last] => format!("labs {first} to {last}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_that_is_left_out_has_no_row() {
        let page = "# A\n\n| [2A](docs/2a.md) | a |\n| [2B](docs/2b.md) | b |\n\nb\n";
        assert_eq!(without_row_of(page, "2b"), "# A\n\n| [2A](docs/2a.md) | a |\n\nb\n");
        assert_eq!(without_row_of(page, "2c"), page);
    }

    #[test]
    fn a_given_raft_has_no_task() {
        let page = of_given_raft("# Raft\n\na\n\n## A first run\n\nb\n\n## How to read a report\n\nc\n\n### d\n");
        assert_eq!(page, format!("{GIVEN_RAFT}\n## How to read a report\n\nc\n\n### d\n"));
    }

    #[test]
    fn a_quoted_debugger_gives_nothing_away() {
        let page = "at a.rs:163\n163\t    let a = b;\n-> 145 \t    c();\n$1 = 3\td\n";
        assert_eq!(without_source(page), "at a.rs:163\n163\t..\n-> 145 \t..\n$1 = 3\td\n");
    }

    #[test]
    fn parts_are_said_in_words() {
        let words = [&["2a"][..], &["2a", "2b"], &["2a", "2b", "2c"]].map(in_words);
        assert_eq!(words, ["lab 2A", "labs 2A and 2B", "labs 2A to 2C"]);
    }
}
