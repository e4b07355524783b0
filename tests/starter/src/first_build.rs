//! Shows the first task before a new workspace has been built.
//!
//! The `lab watch` screen is drawn by the workspace's `guide` crate, which must be compiled first. This module prints
//! the task so that the student can read it in the meantime. The guide then shows the same task while it builds the
//! tests.

use std::ffi::OsString;
use std::path::Path;

use clap::Parser;
use course_config::handout::FirstTask;

/// The width of the output, which is also the width of reports.
const COLUMNS: usize = 80;

/// The arguments of the guide's `watch` command.
#[derive(Parser)]
struct Watch {
    part: Option<String>,
    #[arg(long = "jobs")]
    _jobs: Option<u16>,
}

/// Returns the text to print before the first build, if `words` are a `watch` command and the student is at the
/// beginning of a part.
pub(crate) fn welcome(workspace: &Path, words: &[OsString]) -> Option<String> {
    words.first().filter(|verb| *verb == "watch")?;
    let watch = Watch::try_parse_from(words).ok()?;
    let task = FirstTask::find(workspace, watch.part.as_deref())?;
    let introduction = textwrap::fill(&format!("The first build takes a few minutes. {}", task.introduction), COLUMNS);
    let paragraph = Vec::from_iter(task.text.split_whitespace()).join(" ");
    let text = textwrap::fill(&paragraph, textwrap::Options::new(COLUMNS).subsequent_indent("   "));
    Some(format!("{introduction}\n\n{}\n{text}\n\n", task.place))
}
