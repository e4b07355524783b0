//! Finds the task of a step in its handout.
//!
//! The handout is read when it is needed. So an edit of a page compiles nothing, and the line is always right.

use super::{HandoutStep, workspace};

/// The text of one numbered task of a handout.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Passage {
    /// The line of the page at which the task begins, counted from 1.
    pub line: usize,
    /// The task's lines, as the page has them.
    pub text: String,
}

impl Passage {
    /// Returns the first task of a handout that names `test` and no step, with the task's number.
    pub fn naming(handout: &str, test: &str) -> Option<(u32, Self)> {
        let mut tasks = (1..).map_while(|number| Some((number, find_task(handout, number)?)));
        tasks.find(|(_, task)| task.text.contains(&format!("`{test}`")) && !task.text.contains("`step_"))
    }
}

impl HandoutStep {
    /// Returns the path of the step's handout within the workspace, such as `raft/docs/2a.md`.
    pub fn page(&self) -> &'static str {
        workspace().course.part(self.test.part.name).map_or("", |part| &part.page)
    }

    /// Reads the step's task from its handout. Returns `None` if the page or the task is not there.
    pub fn passage(&self) -> Option<Passage> {
        find_task(&std::fs::read_to_string(workspace().root.join(self.page())).ok()?, self.task)
    }
}

/// Returns item `task` of the numbered list under the heading "Task". The further lines of an item are indented.
fn find_task(page: &str, task: u32) -> Option<Passage> {
    let section = (1..).zip(page.lines()).skip_while(|(_, line)| !line.starts_with("## Task")).skip(1);
    let number = format!("{task}. ");
    let mut lines =
        section.take_while(|(_, line)| !line.starts_with("## ")).skip_while(|(_, line)| !line.starts_with(&number));
    let (line, first) = lines.next()?;
    let rest = lines.map(|(_, line)| line).take_while(|line| line.starts_with(' '));
    Some(Passage { line, text: Vec::from_iter([first].into_iter().chain(rest)).join("\n") })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_task_is_an_item_of_the_list_under_its_heading() {
        let page = "1. Before.\r\n## Task\r\n\r\n1. One,\r\n   and more.\r\n2. Two.\r\n\r\n## Hints\r\n3. Three.\r\n";
        let found = [1, 2, 3].map(|task| find_task(page, task).map(|passage| (passage.line, passage.text)));
        assert_eq!(found, [Some((4, "1. One,\n   and more.".to_owned())), Some((6, "2. Two.".to_owned())), None]);
    }

    #[test]
    fn a_test_has_the_task_that_names_it_in_place_of_a_step() {
        let page = "## Task\n\n1. `step_one_tk`, and later `lossy_tk`.\n2. Save it:\n   `crashes_tk`.\n";
        let numbers = ["crashes_tk", "lossy_tk"].map(|test| Passage::naming(page, test).map(|(number, _)| number));
        assert_eq!(numbers, [Some(2), None]);
    }
}
