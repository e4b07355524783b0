//! Defines what `lab why` tells this program. `runner/src/cli/lines.rs` writes it to a temporary file.

use std::path::PathBuf;

use serde::Deserialize;

use crate::protocol::{DiskCopy, Turn};

#[derive(Deserialize)]
pub(crate) struct Request {
    /// The root of the workspace.
    pub(crate) root: PathBuf,
    /// The folder for the copy and for temporary files.
    pub(crate) folder: PathBuf,
    /// The options of cargo with which `lab` was built.
    pub(crate) build_options: Vec<String>,
    /// The student's source files, relative to `root`.
    pub(crate) files: Vec<String>,
    /// The arguments that select the run.
    pub(crate) run: Vec<String>,
    /// True if the run prints anything.
    pub(crate) prints: bool,
    /// The text that identifies the ordinary run.
    pub(crate) identity: String,
    /// The name of each node.
    pub(crate) nodes: Vec<String>,
    /// The exit code for the run's verdict.
    pub(crate) exit_code: u8,
    pub(crate) is_verbose: bool,
    pub(crate) question: Question,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Question {
    Turns(Choice),
    /// `place` is the argument of `--line`.
    Line {
        place: String,
        node: Option<u32>,
    },
}

/// The code behind a failure or a call.
#[derive(Default, Deserialize)]
pub(crate) struct Choice {
    pub(crate) turns: Vec<ChosenTurn>,
    pub(crate) copy: Option<DiskCopy>,
    /// False for the turns of a call.
    pub(crate) is_of_failure: bool,
    /// The location that the report marks.
    pub(crate) mark: Option<String>,
    /// The folder of the crate that the test is about.
    pub(crate) tested_crate: Option<String>,
}

/// A turn to list. The same turn may be chosen for several of its events.
#[derive(Deserialize)]
pub(crate) struct ChosenTurn {
    pub(crate) turn: Turn,
    pub(crate) event: u64,
    pub(crate) relevance: Relevance,
    /// Why the turn runs, as a phrase whose subject is its thread.
    pub(crate) cause: String,
}

/// See `story::Relevance`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub(crate) enum Relevance {
    Idle,
    Related,
    Cited,
    Marked,
}
