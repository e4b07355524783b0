//! Reads the numbered tasks of a handout, and finds the task that a student starts with.
//!
//! None of this needs a build, so `lab watch` can show the first task while cargo compiles the tests.

use std::fs;
use std::path::Path;

use crate::progress::has_stub;
use crate::{Course, Metadata, Part};

/// Returns the line number and the text of item `number` in the list under the heading "Task". The item continues for
/// as long as its lines are indented.
pub fn task(handout: &str, number: u32) -> Option<(usize, String)> {
    let section = (1..).zip(handout.lines()).skip_while(|(_, line)| !line.starts_with("## Task")).skip(1);
    let marker = format!("{number}. ");
    let mut lines =
        section.take_while(|(_, line)| !line.starts_with("## ")).skip_while(|(_, line)| !line.starts_with(&marker));
    let (line, first) = lines.next()?;
    let rest = lines.map(|(_, line)| line).take_while(|line| line.starts_with(' '));
    Some((line, Vec::from_iter([first].into_iter().chain(rest)).join("\n")))
}

/// The first task of the part that a student starts with.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FirstTask {
    /// One or two sentences that name the part and, if it is optional, explain how to skip it.
    pub introduction: String,
    /// The task's number and location, such as `Task 1 in raft/docs/2a.md:13`.
    pub place: String,
    /// The text of the task, in Markdown.
    pub text: String,
}

impl FirstTask {
    /// Returns the first task in the workspace at `root`. `chosen` is the part named on the command line, if any.
    ///
    /// Returns `None` if the student has already replaced the part's stubs, because only the tests can then tell which
    /// task is next. Also returns `None` if the course or the handout cannot be read.
    pub fn find(root: &Path, chosen: Option<&str>) -> Option<Self> {
        let mut parts = Course::read(root).ok()?.parts;
        if let Some(assigned) = Metadata::read(root).ok()?.parts {
            parts.retain(|part| assigned.iter().any(|name| name.eq_ignore_ascii_case(&part.name)));
        }
        let mut part = match chosen {
            Some(name) => parts.iter().find(|part| part.name.eq_ignore_ascii_case(name))?,
            None => parts.first()?,
        };
        let is_open = |part: &&Part| has_stub(&root.join(&part.package).join("src"), &part.name.to_uppercase());
        while let Some(needed) = parts.iter().filter(|other| part.needs.contains(&other.name)).find(is_open) {
            part = needed;
        }
        // A student who has skipped an optional part is working on the first required part.
        let required = parts.iter().find(|other| !other.optional).filter(|_| part.optional && chosen.is_none());
        if !is_open(&part) || !required.iter().all(is_open) {
            return None;
        }
        let (line, text) = task(&fs::read_to_string(root.join(&part.page)).ok()?, 1)?;
        let mut introduction = format!("You can start on part {} ({}) now.", part.name.to_uppercase(), part.title);
        if let Some(required) = required {
            let Part { name, page, .. } = required;
            introduction +=
                &format!(" It is optional; to skip it, add `{name}` to this command, or start with {page}.");
        }
        Some(Self { introduction, place: format!("Task 1 in {}:{line}", part.page), text })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_task_is_an_item_of_the_list_under_its_heading() {
        let page = "1. Before.\r\n## Task\r\n\r\n1. One,\r\n   and more.\r\n2. Two.\r\n\r\n## Hints\r\n3. Three.\r\n";
        let found = [1, 2, 3].map(|number| task(page, number));
        assert_eq!(found, [Some((4, "1. One,\n   and more.".to_owned())), Some((6, "2. Two.".to_owned())), None]);
    }
}
