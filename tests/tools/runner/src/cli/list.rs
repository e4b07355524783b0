//! Implements `lab list`, which prints each lab part with its tests and their points, or with its handout steps.

use std::process::ExitCode;

use clap::Args;

use super::print;
use crate::report;
use grading::suites::{Part, Registry};

/// List the lab parts, their tests and their points.
#[derive(Args)]
pub(super) struct List {
    /// The parts to list, such as 2c [default: all parts]
    #[arg(value_name = "PART", value_delimiter = ',')]
    parts: Vec<String>,
    /// Print one JSON object per line: part, test, title, points
    #[arg(long)]
    json: bool,
    /// List the handout steps and their task numbers instead of the graded tests
    #[arg(long)]
    steps: bool,
}

impl List {
    pub(super) fn execute(self, registry: &Registry) -> Result<ExitCode, String> {
        let mut text = String::new();
        for part in self.chosen_parts(registry)? {
            let tests: Vec<_> = registry.all().filter(|test| test.part.name == part.name).collect();
            let steps: Vec<_> = registry.steps().filter(|step| step.test.part.name == part.name).collect();
            if self.json {
                let listed = if self.steps { steps.iter().map(|step| &step.test).collect() } else { tests };
                listed.iter().for_each(|test| text += &(report::test_line(test) + "\n"));
            } else if self.steps {
                text.extend(steps.first().map(|step| format!("{}  {} ({})\n", part.name, part.title, step.page())));
                for step in steps {
                    text += &format!("  {:<26} task {}  {}\n", step.test.name, step.task, step.test.title);
                }
            } else {
                let points: u32 = tests.iter().map(|test| test.points).sum();
                let has_required_part = registry.parts.iter().any(|other| !other.is_optional());
                let optional = if part.is_optional() && has_required_part { ", optional" } else { "" };
                text += &format!("{}  {} ({points} points{optional})\n", part.name, part.title);
                for test in tests {
                    text += &format!("  {:<26} {:>3}  {}\n", test.name, test.points, test.title);
                }
                if !steps.is_empty() {
                    text += &format!("  and {} ungraded steps: cargo lab list --steps\n", steps.len());
                }
            }
        }
        print(&text);
        Ok(ExitCode::SUCCESS)
    }

    /// Returns the parts to list, in course order.
    fn chosen_parts(&self, registry: &Registry) -> Result<Vec<&'static Part>, String> {
        let names = Vec::from_iter(registry.parts.iter().map(|part| part.name));
        let wanted = Vec::from_iter(self.parts.iter().map(|name| name.to_lowercase()));
        if let Some(unknown) = wanted.iter().find(|name| !names.contains(&name.as_str())) {
            let advice = match registry.find(unknown) {
                Some(test) => format!("to describe that test, run `cargo lab explain {}`", test.name),
                None => format!("the parts are {}", names.join(", ")),
            };
            return Err(format!("unknown part `{unknown}`; {advice}"));
        }
        Ok(registry.parts.iter().filter(|part| wanted.is_empty() || wanted.contains(&part.name.to_owned())).collect())
    }
}
