//! Defines what `lab why` asks of the program that lists a student's lines. It is passed in a temporary file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// A question about one run, with all that the record of that run can tell. The first three fields are not in the file,
/// because they depend on the system. They are passed on the command line.
#[derive(Default, Serialize, Deserialize)]
pub struct Request {
    /// The root of the workspace.
    #[serde(skip)]
    pub root: PathBuf,
    /// The folder for the copy and for temporary files, such as this one.
    #[serde(skip)]
    pub folder: PathBuf,
    /// The options of cargo with which `lab` was built.
    #[serde(skip)]
    pub build_options: Vec<String>,
    /// The student's source files, relative to `root`.
    pub files: Vec<String>,
    /// How to repeat the run.
    pub run: Repetition,
    /// The command that asks about this run, without the question.
    pub command: String,
    /// The name of each node.
    pub nodes: Vec<String>,
    /// The inputs of the run's turns, in the order of their events.
    pub inputs: Vec<Input>,
    /// The exit code for the run's verdict.
    pub exit_code: u8,
    /// True if nothing is to be folded.
    pub is_verbose: bool,
    /// What to list.
    pub question: Question,
    /// The run page that gets the code, if one is wanted.
    pub page: Option<Page>,
}

/// A run page that still lacks its code.
#[derive(Default, Serialize, Deserialize)]
pub struct Page {
    /// The ordinary page.
    pub html: String,
    /// Where the page with code goes. `lab` has checked that it may be written.
    pub path: PathBuf,
    /// True if a browser is to show it.
    pub is_opened: bool,
    /// The turns of the events that the story and the warnings name.
    pub cited: BTreeSet<Turn>,
    /// The events that have a turn, in order.
    pub moments: Vec<Moment>,
    /// The arrival of each request that its handler only passes on, and the moment at which another thread takes it.
    pub handovers: Vec<(u64, Moment)>,
    /// Each moment at which a thread begins to work for another input, with the number of that input. They are in order.
    pub shares: Vec<(Moment, u64)>,
}

/// How a program with probes repeats a run.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Repetition {
    /// The arguments that select the run.
    pub arguments: Vec<String>,
    /// The student's own test that the run belongs to.
    pub own_test: Option<OwnTest>,
    /// True if the run prints anything.
    pub prints: bool,
    /// How the ordinary run has ended.
    pub identity: Identity,
    /// True if the run never ends, because a thread loops after its last operation.
    pub hangs: bool,
    /// The ordinary run's hash at some of its events, by their numbers. A replay may stop at any of them.
    pub checkpoints: BTreeMap<u64, u64>,
}

/// A lab test that a student has written.
#[derive(Clone, Serialize, Deserialize)]
pub struct OwnTest {
    /// The name of the lab test.
    pub name: String,
    /// The arguments that select its program for `cargo test`.
    pub selection: Vec<String>,
    /// The arguments that make that program run it.
    pub arguments: Vec<String>,
}

/// Two runs have the same identity if they perform the same operations, and both pass or both fail.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Identity {
    /// The run's hash.
    pub hash: u64,
    /// The number of its operations.
    pub operations: u64,
    /// True if it fails.
    pub fails: bool,
}

/// What to list.
#[derive(Serialize, Deserialize)]
pub enum Question {
    /// The turns behind a failure.
    Failure(Choice),
    /// The turns of an RPC.
    Call(Choice),
    /// The turn with the probe hit that has this number.
    At(u64),
    /// The executions of a line, which is given as `FILE:LINE`, on one node or on all.
    Line(String, Option<u32>),
    /// The writes of a field, which is given as `NAME` or `TYPE.NAME`, on one node or on all.
    Field(String, Option<u32>),
}

impl Default for Question {
    fn default() -> Self {
        Self::Failure(Choice::default())
    }
}

/// The turns that the record suggests.
#[derive(Default, Serialize, Deserialize)]
pub struct Choice {
    /// The turns of the run itself. The same turn may be chosen for several of its events.
    pub turns: Vec<ChosenTurn>,
    /// The other turns of the decisive reaction that bear on the failure, each at its first event, in order.
    pub reaction: Vec<Moment>,
    /// The line that takes the lock or the message for the marked work, if that line handles inputs of every kind.
    pub dispatcher: Option<String>,
    /// The line that has sent the server's previous request, if the failure is that the reaction sends none.
    pub skipped: Option<String>,
    /// True if the failure is that something has not happened.
    pub is_omission: bool,
    /// The server that the test has started from a copy of its disk, if the failure is about one.
    pub copy: Option<DiskCopy>,
    /// The location that the report marks.
    pub mark: Option<String>,
    /// What is missing after the marked statement, if its change is not wrong in itself.
    pub missing: Option<String>,
    /// A word in the usual names of the field that the failure is about, if the marked turn may change it.
    pub field_word: Option<String>,
    /// The turn that panics, with the source lines of its stack.
    pub panic: Option<(Turn, Vec<String>)>,
    /// True if clients have got wrong results, which no single turn explains.
    pub is_of_clients: bool,
    /// The folder of the crate that the test is about.
    pub tested_crate: Option<String>,
}

/// A turn to list.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct ChosenTurn {
    /// The event for which the turn is chosen.
    pub moment: Moment,
    /// Why it is chosen.
    pub relevance: Relevance,
}

/// Why a turn is listed, in ascending order of importance.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Relevance {
    /// It is the latest turn of its kind.
    Idle,
    /// It wakes a more important turn or shares a call with one, or it is the latest of its kind to have an effect.
    Related,
    /// The story cites it, or it executes the log entry of a cited call.
    Cited,
    /// The report marks it.
    Marked,
    /// It is the last turn of the thread that should have ended a stall.
    Stalled,
}

/// What one thread executes until it waits. See `labsim::line_probes::Turn`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug, Serialize, Deserialize)]
pub struct Turn {
    /// The number of the nested simulation, counted from 1, or 0 for the run itself.
    pub copy: u32,
    /// The thread's serial number.
    pub thread: u32,
    /// The turn's position among those of its thread.
    pub waits: u32,
    /// The node whose code the thread runs.
    pub node: Option<u32>,
}

/// An event, with the turn in which it happens.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Moment {
    /// The turn.
    pub turn: Turn,
    /// The event's number.
    pub event: u64,
}

/// Something that makes a turn run, or gives it a value.
#[derive(Debug, Serialize, Deserialize)]
pub struct Input {
    /// When the turn gets it.
    pub moment: Moment,
    /// What happens, as a phrase whose subject is the thread. It is `None` for an input that the thread only fetches.
    pub cause: Option<String>,
    /// True if another thread has woken the turn. The turn then runs some code before `moment`.
    pub is_wake_up: bool,
    /// Where the value comes from, if that is certain.
    pub source: Option<Source>,
}

/// The event that has sent or saved a value.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Source {
    /// The sending or the save.
    pub moment: Moment,
    /// How the value travels.
    pub carrier: Carrier,
}

/// How a value travels from one turn to another.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Carrier {
    /// The request of the call with this number.
    Request(u64),
    /// The reply to the call with this number.
    Reply(u64),
    /// A channel.
    Channel,
    /// The closure of a new thread.
    Spawn,
    /// The server's disk.
    Disk,
}

/// The last time before an event that the test started a server from a copy of its disk.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct DiskCopy {
    /// The event that reports on the copy.
    pub event: u64,
    /// The server's number in its group.
    pub server: u32,
    /// The server's last save, if its disk has no other changes.
    pub save: Option<Moment>,
}
