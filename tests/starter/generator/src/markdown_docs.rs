//! Adapts the Markdown documents of a student's workspace to the lab parts that the student writes.
//!
//! A part has a page of its own (`raft/docs/2c.md`), and a row in the table of its crate's first page.

use course_config::Part;

/// The headings of the README sections that are kept for a crate that the student does not write.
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
    with_sections_for_all(&introduction, page)
}

/// Returns `introduction`, followed by those sections of a crate's README that other pages link to.
fn with_sections_for_all(introduction: &str, page: &str) -> String {
    let is_for_all = |section: &&str| section.lines().next().is_some_and(|heading| SECTIONS_FOR_ALL.contains(&heading));
    let sections = page.split("\n## ").skip(1).filter(is_for_all);
    [introduction].into_iter().chain(sections).collect::<Vec<_>>().join("\n## ")
}

/// Returns the short README for a crate that the student neither writes nor needs.
pub(crate) fn of_unused_crate(page: &str, parts: &[&Part]) -> String {
    let title = page.lines().next().unwrap_or_default();
    let purpose = if parts.is_empty() { String::new() } else { format!("is for {}, and ", in_words(parts)) };
    let introduction = format!(
        "{title}\n\nThis crate {purpose}is not in your course. Leave it as it is: the tests are built with it.\n"
    );
    with_sections_for_all(&introduction, page)
}

/// Removes the table row of a lab part, such as `| [2C](docs/2c.md) | ..`, from a README.
pub(crate) fn without_row_of(page: &str, part: &str) -> String {
    without_row(page, &part.to_uppercase())
}

/// Removes the table row that begins with a link whose text is `title`.
pub(crate) fn without_row(page: &str, title: &str) -> String {
    let row = format!("| [{title}](");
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

/// The words in which the workspace's main README speaks of one crate that students write.
struct Subject {
    folder: &'static str,
    /// What a student builds in this crate.
    product: &'static str,
    /// One test of the crate's first part, and a word that selects it.
    example: [&'static str; 2],
}

/// The crates that students write, in the order of the course.
const SUBJECTS: [Subject; 3] = [
    Subject {
        folder: "kvraft/single",
        product: "a small server and a lock on it as a warm-up",
        example: ["lossy_put_1a", "lossy_put"],
    },
    Subject {
        folder: "raft",
        product: "Raft out of ordinary threads, a lock and sleeps",
        example: ["reelection_2a", "reelection"],
    },
    Subject { folder: "kvraft", product: "a key-value service on Raft", example: ["basic_3a", "basic"] },
];

/// Fills in the placeholders of the workspace's main README, which say what the student builds and where to begin.
/// `has_solved` is true if a crate is given with its solution.
pub(crate) fn fill(page: &str, parts: &[&Part], has_solved: bool) -> String {
    let parts_in = |folder: &str| Vec::from_iter(parts.iter().copied().filter(|part| part.package == folder));
    let own = Vec::from_iter(SUBJECTS.iter().filter(|subject| !parts_in(subject.folder).is_empty()));
    let list = |each: &dyn Fn(&Subject) -> String, [between, before_last]: [&str; 2]| {
        let mut items = Vec::from_iter(own.iter().map(|subject| each(subject)));
        let last = items.pop().unwrap_or_default();
        if items.is_empty() { last } else { format!("{}{before_last}{last}", items.join(between)) }
    };
    let given = if has_solved { ", which is given" } else { "" };
    let mut page = page.to_owned();
    for Subject { folder, .. } in &SUBJECTS {
        let owner = match &parts_in(folder)[..] {
            [] if has_solved && *folder == "raft" => "given, solved".to_owned(),
            [] => "not in your course; the tests are built with it".to_owned(),
            parts if parts.iter().all(|part| part.optional) => format!("yours, and optional: {}", in_words(parts)),
            parts => format!("yours: {}", in_words(parts)),
        };
        page = page.replace(&format!("{{{folder}}}"), &owner);
    }
    let optional = Vec::from_iter(parts.iter().copied().take_while(|part| part.optional));
    let skip = parts.get(optional.len()).filter(|_| !optional.is_empty()).map_or(String::new(), |next| {
        format!(
            "\nYou may skip {}, and begin with [{}]({}): no later part needs the warm-up, and its points are not in the total.",
            in_words(&optional),
            next.name.to_uppercase(),
            next.page
        )
    });
    let [test, word] = own.first().map_or([parts[0].name.as_str(); 2], |subject| subject.example);
    let filled = [
        ("{build}", list(&|subject| subject.product.to_owned(), ["; then ", "; and then "]) + given),
        (
            "{read}",
            list(
                &|Subject { folder, .. }| format!("[{folder}/README.md]({folder}/README.md)"),
                [", then ", ", and later "],
            ),
        ),
        ("{write}", list(&|subject| format!("`{}/src`", subject.folder), [", ", " and "])),
        ("{skip}", skip),
        ("{first}", parts[0].name.clone()),
        ("{word}", word.to_owned()),
        ("{test}", test.to_owned()),
        ("{folder}", parts[0].package.clone()),
        ("{crate}", parts[0].package_name().to_owned()),
    ];
    filled.iter().fold(page, |page, (place, what)| page.replace(place, what))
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
