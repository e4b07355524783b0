//! Finds the text of a step's task in the handout.
//!
//! The handout is read on demand, so editing it requires no recompilation and the reported line number is always
//! current.

use super::{HandoutStep, workspace};

/// The text of one numbered task of a handout.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Passage {
    /// The line number in the handout at which the task begins, counted from 1.
    pub line: usize,
    /// The task's text, exactly as it appears in the handout.
    pub text: String,
}

impl Passage {
    /// Returns the number and text of the first task in `handout` that mentions `test` and does not mention a step.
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

fn find_task(page: &str, number: u32) -> Option<Passage> {
    course_config::handout::task(page, number).map(|(line, text)| Passage { line, text })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_has_the_task_that_names_it_in_place_of_a_step() {
        let page = "## Task\n\n1. `step_one_tk`, and later `lossy_tk`.\n2. Save it:\n   `crashes_tk`.\n";
        let numbers = ["crashes_tk", "lossy_tk"].map(|test| Passage::naming(page, test).map(|(number, _)| number));
        assert_eq!(numbers, [Some(2), None]);
    }
}
