//! Suggests a command for a first argument that clap has no suggestion for, as in `lab test 2a`, `lab 2a` or `lab rnu`.

use clap::error::{ContextKind, ErrorKind};
use grading::suites::Registry;
use plumbing::commands;

use super::command_line;
use crate::run::ScenarioFile;
use crate::run::sources::quoted;

/// If `error` is about an unknown command whose intent is clear, returns a message to print instead.
pub(super) fn suggestion(error: &clap::Error, registry: &Registry) -> Option<String> {
    if error.kind() != ErrorKind::InvalidSubcommand {
        return None;
    }
    let word = error.get(ContextKind::InvalidSubcommand)?.to_string();
    let mut words = Vec::from_iter(command_line().map(|word| quoted(&word.to_string_lossy())));
    let lower = word.to_lowercase();
    if words.first() != Some(&quoted(&word)) {
        return None;
    }
    let is_test =
        registry.with_steps().any(|test| test.part.name == lower || lower.len() > 5 && test.name.contains(&lower));
    if is_test || ScenarioFile::is_named(&word) || lower.ends_with(".run") {
        words.insert(0, "run".to_owned());
    } else if lower == "test" {
        *words.first_mut()? = "run".to_owned();
    } else {
        let meant = commands::ALL.iter().find(|command| strsim::osa_distance(command.name, &lower) <= 1)?;
        // A command that this workspace lacks is not a typo.
        *words.first_mut().filter(|_| meant.name != word)? = meant.name.to_owned();
    }
    Some(format!("unknown command `{word}`; did you mean `cargo lab {}`?", words.join(" ")))
}
