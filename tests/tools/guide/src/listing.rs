//! Runs the command on a report's `lines` line for `lab watch`, and lays out what it prints.

use std::io;
use std::path::Path;

use console::{Style, measure_text_width};
use plumbing::cargo::{self, Program};

use crate::child::{Child, Output};
use crate::message::Obstacle;
use crate::text::{styled, verbatim};

/// What precedes the values on a line of a listing.
const VALUES: &str = "  // ";
/// The indentation of values that do not fit beside their code.
const INDENT: &str = "      ";

/// A running `lab why --lines`.
pub(crate) struct Listing {
    child: Child,
    lines: Vec<String>,
}

/// Returns the arguments of `lab` that list the code behind `obstacle`, if its report offers that. If the report begins
/// with a warning to fix first, they list the code behind the warning.
pub(crate) fn arguments(obstacle: &Obstacle) -> Option<Vec<String>> {
    let command = obstacle.report.lines().map(str::trim_start).find_map(|line| {
        // The command that shows the warning's own report selects a run that ends at the warning.
        let of_warning = line.strip_prefix("= report: cargo lab run ").map(|run| format!("why {run} --lines"));
        of_warning.or_else(|| line.strip_prefix("= lines: cargo lab ").map(str::to_owned))
    })?;
    shlex::split(&command).filter(|_| !obstacle.is_unwritten)
}

impl Listing {
    pub(crate) fn begin(root: &Path, arguments: &[String]) -> io::Result<Self> {
        let mut command = cargo::command();
        command.current_dir(root).args(["run", "--quiet"]).args(Program::LAB.selection()).arg("--").args(arguments);
        Ok(Self { child: Child::spawn(command)?, lines: Vec::new() })
    }

    /// Returns the command's output once it has exited.
    pub(crate) fn poll(&mut self) -> Option<Vec<String>> {
        loop {
            match self.child.poll()? {
                // What comes before this note is cargo's, such as the compiler's warnings.
                Output::Line(line) if line.starts_with("note: building") => self.lines.clear(),
                Output::Line(line) => self.lines.push(line),
                Output::Exit(_) => return Some(std::mem::take(&mut self.lines)),
            }
        }
    }
}

/// Fits the `lines` of a listing into `width`. Values move below their code if necessary, and nothing is cut off.
pub(crate) fn fitted(lines: &[String], width: usize) -> Vec<String> {
    let fit = |line: &String| match line.rsplit_once(VALUES) {
        _ if !line.starts_with([' ', '>']) => styled(&Style::new().bold(), verbatim(line, width)),
        Some((code, values)) if measure_text_width(line) > width => {
            let beside = format!("{}{VALUES}{values}", code.trim_end());
            if measure_text_width(&beside) <= width {
                return verbatim(&beside, width);
            }
            [verbatim(code.trim_end(), width), verbatim(&format!("{INDENT}{VALUES}{values}"), width)].concat()
        }
        _ => verbatim(line, width),
    };
    lines.iter().flat_map(fit).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_arguments_come_from_the_report() {
        let report = "error[panic]: x\n   = lines: cargo lab why 'my runs/a.run' --lines\n".to_owned();
        let obstacle = Obstacle { report, ..Obstacle::default() };
        assert_eq!(arguments(&obstacle).unwrap(), ["why", "my runs/a.run", "--lines"]);
        assert_eq!(arguments(&Obstacle { is_unwritten: true, ..obstacle }), None);
        assert_eq!(arguments(&Obstacle::default()), None);
    }

    #[test]
    fn a_warning_that_is_to_be_fixed_first_is_listed_instead_of_the_error() {
        let report = "warning[vote-refused]: x\n   = report: cargo lab run 'my runs/a.run' --strict=vote-refused\n\n\
                      error[no-leader]: y\n   = lines: cargo lab why 'my runs/a.run' --lines\n";
        let obstacle = Obstacle { report: report.to_owned(), ..Obstacle::default() };
        assert_eq!(arguments(&obstacle).unwrap(), ["why", "my runs/a.run", "--strict=vote-refused", "--lines"]);
    }

    #[test]
    fn values_move_below_their_code_on_a_narrow_screen() {
        let line = ["  a.rs:1  if x < y {          // 1 < 2: yes".to_owned()];
        assert_eq!(fitted(&line, 80), line);
        assert_eq!(fitted(&line, 36), ["  a.rs:1  if x < y {  // 1 < 2: yes"]);
        assert_eq!(fitted(&line, 24), ["  a.rs:1  if x < y {", "        // 1 < 2: yes"]);
    }
}
