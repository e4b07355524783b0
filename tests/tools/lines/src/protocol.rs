//! Defines what this program asks of the program with probes, and what it gets back. Both compile this file.

use std::collections::VecDeque;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The end of a value that is too long.
pub(crate) const CUT: &str = "..";

#[derive(Serialize, Deserialize)]
pub(crate) struct Plan {
    /// The arguments that select the run.
    pub(crate) run: Vec<String>,
    /// True if the run prints anything.
    pub(crate) prints: bool,
    pub(crate) wanted: Wanted,
    pub(crate) detail: Detail,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Wanted {
    Turns { turns: Vec<Turn>, copy: Option<DiskCopy> },
    Line(LinePlan),
}

/// Which values are formatted.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[allow(clippy::enum_variant_names, reason = "the names read as phrases")]
pub(crate) enum Detail {
    AllValues,
    /// Integers and booleans, whose formatting runs none of the student's code.
    PlainValues,
    NoValues,
}

/// The fields of `labsim::line_probes::Turn`.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub(crate) struct Turn {
    pub(crate) thread: u32,
    pub(crate) waits: u32,
    pub(crate) node: Option<u32>,
}

/// The last time before an event that the test started a server from a copy of its disk.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct DiskCopy {
    pub(crate) event: u64,
    /// The server's number in its group.
    pub(crate) server: u32,
}

/// The probes of one line, and how their hits are divided into executions.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct LinePlan {
    pub(crate) probes: Vec<u64>,
    /// The probes that always begin an execution.
    pub(crate) starting: Vec<u64>,
    /// The probes that begin an execution if the current one already has them, as in the header of a loop.
    pub(crate) repeating: Vec<u64>,
    /// The probes that enter the line's closures. They begin an execution unless one has begun in the same turn.
    pub(crate) closures: Vec<u64>,
    /// The probe that enters the function or closure around the line. A recursive call has its own executions.
    pub(crate) callable: u64,
    pub(crate) node: Option<u32>,
    /// How many of the first executions are kept, and as many of the last.
    pub(crate) kept: usize,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Recording {
    /// A text that equals the ordinary run's if the probes have changed nothing.
    pub(crate) identity: String,
    pub(crate) traces: Vec<Trace>,
    /// How often the wanted line was executed.
    pub(crate) executions: u64,
    /// True if the wanted line was also reached in a nested simulation.
    pub(crate) ran_in_copy: bool,
}

/// The hits in one turn, or in one execution of a line.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Trace {
    pub(crate) turn: Turn,
    /// True for a thread of a server that was started from a copy of a disk.
    pub(crate) is_of_copy: bool,
    pub(crate) thread: String,
    pub(crate) first: Vec<Hit>,
    /// The number of hits between `first` and `last`.
    pub(crate) omitted: u64,
    pub(crate) last: VecDeque<Hit>,
}

/// A thread reaches a probe, or returns from the call that began with it.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Hit {
    pub(crate) probe: u64,
    pub(crate) is_return: bool,
    /// The hit's position among those of all turns.
    pub(crate) order: u64,
    pub(crate) at: Duration,
    /// The number of the thread's latest event.
    pub(crate) event: u64,
    pub(crate) holds: Option<bool>,
    /// The text of each value, if it can be shown. Values may be missing from the end.
    pub(crate) values: Vec<Option<String>>,
}
