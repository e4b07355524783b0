//! Tailors the Markdown documentation in a student's workspace to the assigned parts.
//!
//! Each part has its own page, such as `raft/docs/2c.md`, and a table row in its crate's README.

use std::path::{Path, PathBuf};

use course_config::layout::CHECKS;
use course_config::{Lab, Part};

use crate::manifest_trimming::{read, within};
use crate::optional_crates::setting;
use crate::{Files, SolutionPiece};

/// The headings of the README sections that are kept for a crate that the student does not write.
const SECTIONS_FOR_ALL: [&str; 2] = ["Further reading", "Where to read on"];

/// Returns the README for a crate that is provided solved, without the sections about implementing it.
pub(crate) fn of_solved_crate(page: &str, parts: &[&Part]) -> String {
    let introduction = format!(
        "{}

This crate is provided with {} solved, and your code builds on it. See its [interface](docs/interface.md)
for the API and its guarantees. To read the implementation, start with `src/lib.rs`.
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
    let purpose = if parts.is_empty() { String::new() } else { format!("belongs to {} and ", in_words(parts)) };
    let introduction = format!(
        "{title}\n\nThis crate {purpose}is not part of your course. Keep it, because the tests need it to compile.\n"
    );
    with_sections_for_all(&introduction, page)
}

/// Removes the table row of a lab part, such as `| [2C](docs/2c.md) | ..`, from a README.
pub(crate) fn without_row_of(page: &str, part: &str) -> String {
    let row = format!("| [{}](", part.to_uppercase());
    page.lines().filter(|line| !line.starts_with(&row)).map(|line| format!("{line}\n")).collect()
}

/// Removes all links into the `absent` folders from every page. A table row that starts with such a link is deleted.
/// Any other such link is replaced by its text.
pub(crate) fn remove_links(files: &mut Files, absent: &[&PathBuf]) {
    for (path, bytes) in files.iter_mut().filter(|(path, _)| path.extension().is_some_and(|ending| ending == "md")) {
        let Ok(page) = str::from_utf8(bytes) else { continue };
        let is_dead = |target: &str| {
            let target = within(path.parent().unwrap_or(Path::new("")), Path::new(target));
            absent.iter().any(|folder| target.starts_with(folder))
        };
        *bytes = String::from_iter(page.split_inclusive('\n').map(|line| without_links(line, &is_dead))).into_bytes();
    }
}

fn without_links(line: &str, is_dead: &dyn Fn(&str) -> bool) -> String {
    let (mut kept, mut rest) = (String::new(), line);
    while let Some((before, after)) = rest.split_once("](")
        && let Some((target, after)) = after.split_once(')')
    {
        match before.rsplit_once('[').filter(|_| is_dead(target)) {
            Some(("| ", _)) if kept.is_empty() => return String::new(),
            Some((before, text)) => kept.extend([before, text]),
            None => kept.extend([before, "](", target, ")"]),
        }
        rest = after;
    }
    kept + rest
}

/// How the workspace's main README describes one student crate. The wording comes from `[package.metadata.raftlab]` in
/// the skeleton's manifest.
pub(crate) struct Subject {
    folder: String,
    is_solved: bool,
    /// What a student builds in this crate.
    product: String,
    /// The name of a test from the crate's first part, for use in example commands.
    example: Option<String>,
}

impl Subject {
    pub(crate) fn read(files: &Files, folder: &str, is_solved: bool) -> Result<Self, String> {
        let path = Path::new(folder).join("skeleton/Cargo.toml");
        let manifest = if files.contains_key(&path) { read(files, &path)? } else { Default::default() };
        let product = setting(&manifest, "product").unwrap_or_else(|| format!("the crate `{folder}`"));
        Ok(Self { folder: folder.to_owned(), is_solved, product, example: setting(&manifest, "example") })
    }
}

/// The marker at the end of each line of the main README that is omitted from a workspace without Raft.
const OF_RAFT: &str = " <!-- raft -->";
/// The start of the marker `<!-- without PART -->`. A line that ends with it is kept only if `PART` is not assigned.
const WITHOUT_PART: &str = " <!-- without ";

/// Fills in the placeholders of the workspace's main README, which say what the student builds and where to begin.
pub(crate) fn fill(
    page: &str,
    parts: &[&Part],
    labs: &[&Lab],
    subjects: &[Subject],
    pieces: &[SolutionPiece],
) -> String {
    let parts_in = |folder: &str| Vec::from_iter(parts.iter().copied().filter(|part| part.package == folder));
    let mut own = Vec::from_iter(subjects.iter().filter(|subject| !parts_in(&subject.folder).is_empty()));
    own.sort_by_key(|subject| parts.iter().position(|part| part.package == subject.folder));
    let list = |each: &dyn Fn(&Subject) -> String, [between, before_last]: [&str; 2]| {
        let mut items = Vec::from_iter(own.iter().map(|subject| each(subject)));
        let last = items.pop().unwrap_or_default();
        if items.is_empty() { last } else { format!("{}{before_last}{last}", items.join(between)) }
    };
    let solved = subjects.iter().filter(|subject| subject.is_solved);
    let given = String::from_iter(solved.map(|subject| format!(" A working `{}` crate is provided.", subject.folder)));
    // Label a crate as optional only if the workspace also has a required part.
    let has_required_part = parts.iter().any(|part| !part.optional);
    let mut rows = String::new();
    let others = subjects.iter().filter(|subject| parts_in(&subject.folder).is_empty());
    for Subject { folder, is_solved, .. } in own.iter().copied().chain(others) {
        let owner = match &parts_in(folder)[..] {
            [] if *is_solved => "A complete implementation for you to build on.".to_owned(),
            [] => "Not part of your course, but the tests need it to compile.".to_owned(),
            parts if has_required_part && parts.iter().all(|part| part.optional) => {
                format!("**Your code** for {} (optional).", in_words(parts))
            }
            parts => format!("**Your code** for {}.", in_words(parts)),
        };
        rows += &format!("| [{folder}]({folder}/README.md) | {owner} |\n");
    }
    for SolutionPiece { folder, parts, description, .. } in pieces {
        let folder = crate::sources::with_slashes(folder);
        let parts = with_and(&Vec::from_iter(parts.iter().map(|part| part.to_uppercase())));
        rows += &format!(
            "| [{folder}]({folder}/src/lib.rs) | {description}. Provided; reveals part of the solution to {parts}. |\n"
        );
    }
    let mut checks = String::new();
    for lab in labs {
        let folder = format!("{}/{CHECKS}", lab.folder);
        let tested = Vec::from_iter(parts.iter().copied().filter(|part| lab.part(&part.name).is_some()));
        checks += &format!("| [{folder}]({folder}/src/lib.rs) | The tests for {}. |\n", in_words(&tested));
    }
    let optional = Vec::from_iter(parts.iter().copied().take_while(|part| part.optional));
    let skip = parts.get(optional.len()).filter(|_| !optional.is_empty()).map_or(String::new(), |next| {
        format!(
            "\nYou can skip {} and go straight to [{}]({}). Later parts do not depend on the warm-up,\n\
             and it does not count toward your total score.",
            in_words(&optional),
            next.name.to_uppercase(),
            next.page
        )
    });
    let test = own.first().and_then(|subject| subject.example.as_deref()).unwrap_or(&parts[0].name);
    let word = test.rsplit_once('_').map_or(test, |(word, _)| word);
    let filled = [
        ("{build}", list(&|subject| subject.product.clone(), [", then ", ", and then "])),
        ("{given}", given),
        ("{checks}\n", checks),
        (
            "{read}",
            list(
                &|Subject { folder, .. }| format!("[{folder}/README.md]({folder}/README.md)"),
                [", then ", ", and then "],
            ),
        ),
        ("{write}", list(&|subject| format!("`{}/src`", subject.folder), [", ", " and "])),
        ("{crates}\n", rows),
        ("{skip}", skip),
        ("{first}", parts[0].name.clone()),
        ("{word}", word.to_owned()),
        ("{test}", test.to_owned()),
        ("{folder}", parts[0].package.clone()),
        ("{crate}", parts[0].package_name().to_owned()),
    ];
    let has_raft =
        subjects.iter().any(|subject| subject.folder == "raft" && (subject.is_solved || !parts_in("raft").is_empty()));
    let lines = page.split_inclusive('\n').filter(|line| has_raft || !line.contains(OF_RAFT));
    let lines = lines.filter_map(|line| {
        let Some((text, mark)) = line.split_once(WITHOUT_PART) else { return Some(line.to_owned()) };
        let name = mark.split(' ').next()?;
        parts.iter().all(|part| part.name != name).then(|| format!("{text}\n"))
    });
    let page = String::from_iter(lines).replace(OF_RAFT, "");
    let page = page.replace("{topic}", if has_raft { "Raft" } else { "Distributed systems" });
    filled.iter().fold(page, |page, (place, what)| page.replace(place, what))
}

/// Joins words for a sentence, as `a, b and c`.
pub(crate) fn with_and(words: &[String]) -> String {
    match words {
        [first @ .., last] if !first.is_empty() => format!("{} and {last}", first.join(", ")),
        _ => words.concat(),
    }
}

/// Formats a list of lab parts for a sentence, as `part 2A`, `parts 2A and 2B` or `parts 2A to 2D`.
fn in_words(parts: &[&Part]) -> String {
    let names: Vec<String> = parts.iter().map(|part| part.name.to_uppercase()).collect();
    match &names[..] {
        [] => "nothing".to_owned(),
        [one] => format!("part {one}"),
        [one, other] => format!("parts {one} and {other}"),
        [first, .., last] => format!("parts {first} to {last}"),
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
    fn no_link_leads_into_an_absent_crate() {
        let page = "| [b](../b/README.md) | c |\n| [c](c.md) | [b](../b/docs/x.md#y) |\n[d] [b](../b), [e](../bb/e.md) a[0](\n";
        let mut files = Files::from([("a/README.md".into(), page.into())]);
        remove_links(&mut files, &[&"b".into()]);
        let page = String::from_utf8_lossy(&files[Path::new("a/README.md")]);
        assert_eq!(page, "| [c](c.md) | b |\n[d] b, [e](../bb/e.md) a[0](\n");
    }

    #[test]
    fn a_given_raft_has_no_task() {
        let page = of_solved_crate("# Raft\n\na\n\n## A first run\n\nb\n\n## Where to read on\n\nc\n\n### d\n", &[]);
        assert!(page.starts_with("# Raft\n\nThis crate is provided"), "{page}");
        assert!(page.ends_with("`src/lib.rs`.\n\n## Where to read on\n\nc\n\n### d\n"), "{page}");
    }

    #[test]
    fn parts_are_said_in_words() {
        let course = course_config::Course::default();
        let words = [1, 2, 3].map(|count| in_words(&Vec::from_iter(&course.parts[..count])));
        assert_eq!(words, ["part 2A", "parts 2A and 2B", "parts 2A to 2C"]);
    }
}
