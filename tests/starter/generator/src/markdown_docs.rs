//! Adapts the Markdown documents of a student's workspace to the lab parts that the student writes.
//!
//! A part has a page of its own (`raft/docs/2c.md`), and a row in the table of its crate's first page.

use course_config::Part;

/// The headings of the README sections that are kept when a crate is given to the student solved.
const SECTIONS_FOR_ALL: [&str; 2] = ["How to read a report", "Where to read on"];

/// Returns the README for a crate that is given solved, without the sections about implementing it.
pub(crate) fn of_solved_crate(page: &str, parts: &[&Part]) -> String {
    let introduction = format!(
        "{}

This crate is given, with {} solved, and your parts are built on it. [Its interface](docs/interface.md) says what it has
for you, and what it [promises](docs/interface.md#what-you-may-rely-on-and-what-is-asked). To read the solution, begin with `src/lib.rs`.
",
        page.lines().next().unwrap_or_default(),
        in_words(parts)
    );
    let is_for_all = |section: &&str| section.lines().next().is_some_and(|heading| SECTIONS_FOR_ALL.contains(&heading));
    let sections = page.split("\n## ").skip(1).filter(is_for_all);
    [introduction.as_str()].into_iter().chain(sections).collect::<Vec<_>>().join("\n## ")
}

/// Returns the short README for a crate that the student neither writes nor needs.
pub(crate) fn of_unused_crate(page: &str, parts: &[&Part]) -> String {
    let title = page.lines().next().unwrap_or_default();
    let purpose = if parts.is_empty() { String::new() } else { format!("is for {}, and ", in_words(parts)) };
    format!("{title}\n\nThis crate {purpose}is not in your course. Leave it as it is: the tests are built with it.\n")
}

/// Removes the table row of a lab part, such as `| [2C](docs/2c.md) | ..`, from a README.
pub(crate) fn without_row_of(page: &str, part: &str) -> String {
    let row = format!("| [{}](", part.to_uppercase());
    page.lines().filter(|line| !line.starts_with(&row)).map(|line| format!("{line}\n")).collect()
}

/// Removes the solution's source code from the debugger output that a document quotes, and keeps the line numbers.
pub(crate) fn without_source(page: &str) -> String {
    let line = |line: &str| match line.split_once('\t') {
        Some((number, _)) if is_line_number(number) => format!("{number}\t..\n"),
        _ => format!("{line}\n"),
    };
    page.lines().map(line).collect()
}

/// True for a line number as gdb prints it, `163`, or as lldb does, `-> 145 `.
fn is_line_number(text: &str) -> bool {
    let number = text.trim_start_matches("->").trim();
    !number.is_empty() && number.chars().all(|char| char.is_ascii_digit())
}

/// Fills in the placeholders of the workspace's main README, which say what the student builds and where to begin.
pub(crate) fn fill(page: &str, parts: &[&Part]) -> String {
    let (raft, service): (Vec<&Part>, Vec<&Part>) = parts.iter().partition(|part| part.package == "raft");
    let (raft, service) = (&raft[..], &service[..]);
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
    let owner = |parts: &[&Part], others: &str| match parts {
        [] => others.to_owned(),
        _ => format!("yours: {}", in_words(parts)),
    };
    let [word, test, package] =
        if raft.is_empty() { ["basic", "basic_3a", "kvraft"] } else { ["reelection", "reelection_2a", "raft"] };
    let filled = [
        ("{build}", build),
        ("{read}", read),
        ("{write}", write),
        ("{raft}", &owner(raft, "given, solved")),
        ("{service}", &owner(service, "not in your course; the tests are built with it")),
        ("{first}", &parts[0].name),
        ("{word}", word),
        ("{test}", test),
        ("{crate}", package),
    ];
    filled.iter().fold(page.to_owned(), |page, (place, what)| page.replace(place, what))
}

/// Formats a list of lab parts for a sentence, as `lab 2A`, `labs 2A and 2B` or `labs 2A to 2D`.
fn in_words(parts: &[&Part]) -> String {
    let names: Vec<String> = parts.iter().map(|part| part.name.to_uppercase()).collect();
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
        let page =
            of_solved_crate("# Raft\n\na\n\n## A first run\n\nb\n\n## How to read a report\n\nc\n\n### d\n", &[]);
        assert!(page.starts_with("# Raft\n\nThis crate is given"), "{page}");
        assert!(page.ends_with("`src/lib.rs`.\n\n## How to read a report\n\nc\n\n### d\n"), "{page}");
    }

    #[test]
    fn a_quoted_debugger_gives_nothing_away() {
        let page = "at a.rs:163\n163\t    let a = b;\n-> 145 \t    c();\n$1 = 3\td\n";
        assert_eq!(without_source(page), "at a.rs:163\n163\t..\n-> 145 \t..\n$1 = 3\td\n");
    }

    #[test]
    fn parts_are_said_in_words() {
        let course = course_config::Course::default();
        let words = [1, 2, 3].map(|count| in_words(&Vec::from_iter(&course.parts[..count])));
        assert_eq!(words, ["lab 2A", "labs 2A and 2B", "labs 2A to 2C"]);
    }
}
