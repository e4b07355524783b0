//! Implements `lab list`, which prints the lab parts with their tests and points.

use std::process::ExitCode;

use clap::Args;

use super::print;
use crate::report;
use grading::suites::Registry;

/// List the lab parts, their tests and their points.
#[derive(Args)]
pub(super) struct List {
    /// Print one JSON object a line: part, test, title, points
    #[arg(long)]
    json: bool,
}

impl List {
    pub(super) fn execute(self, registry: &Registry) -> Result<ExitCode, String> {
        let mut text = String::new();
        for part in registry.parts {
            let tests: Vec<_> = registry.all().filter(|test| test.part.name == part.name).collect();
            if self.json {
                tests.iter().for_each(|test| text += &(report::test_line(test) + "\n"));
                continue;
            }
            let points: u32 = tests.iter().map(|test| test.points).sum();
            let optional = if part.is_optional() { ", optional" } else { "" };
            text += &format!("{}  {} ({points} points{optional})\n", part.name, part.title);
            for test in tests {
                text += &format!("  {:<26} {:>3}  {}\n", test.name, test.points, test.title);
            }
        }
        print(&text);
        Ok(ExitCode::SUCCESS)
    }
}
