//! Defines what the package `lines` asks of the program with probes, and what it gets back. Both are temporary files.

use std::collections::{BTreeSet, VecDeque};
use std::fs;
use std::path::Path;
use std::time::Duration;

use plumbing::listing_request::{DiskCopy, Repetition, Turn};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The environment variable that names the folder of the two files.
pub const FOLDER_VARIABLE: &str = "LAB_PROBE_FOLDER";
/// The name of the file with the [`Plan`].
pub const PLAN_FILE: &str = "plan.bin";
/// The name of the file with the [`Recording`].
pub const RECORDING_FILE: &str = "recording.bin";

/// One replay of a run.
#[derive(Serialize, Deserialize)]
pub struct Plan {
    /// The run.
    pub run: Repetition,
    /// What each probe reports, by its file and its position in that file.
    pub probes: Vec<Vec<Meaning>>,
    /// The types that the student defines.
    pub types: Vec<TypeDefinition>,
    /// The turns whose hits are kept.
    pub turns: BTreeSet<Turn>,
    /// The replay may stop once these turns are over, and its search is done. With `None`, it covers the whole run.
    pub until: Option<BTreeSet<Turn>>,
    /// What else to look for.
    pub search: Search,
    /// Which values are formatted.
    pub detail: Detail,
}

/// What a probe's values stand for.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Meaning {
    /// Any values are temporary.
    Other,
    /// A function or a closure is entered.
    Enters,
    /// The code is about to read these places.
    Reads(Vec<Place>),
    /// A pattern has bound each value to a variable.
    Binds,
    /// An assignment has set the last place that is a [`Part::Whole`].
    Assigns(Vec<Place>),
    /// A call or a loop may have changed the last place.
    MayChange(Vec<Place>, Change),
    /// A struct literal has set these fields.
    Builds(Vec<String>),
}

/// A variable, a field or an element.
#[derive(Clone, Default, Debug, Serialize, Deserialize)]
pub struct Place {
    /// The fields that lead to it from the variable, or from the last index or dereference. The probe reports an owner for
    /// each of them.
    pub fields: Vec<String>,
    /// False if the fields, if any, begin at a variable of the same function or closure.
    pub is_indirect: bool,
    /// True if the place is in an element of the previous one.
    pub is_in_element: bool,
    /// Why the probe reports it.
    pub part: Part,
}

/// Why a probe reports a place.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub enum Part {
    /// The code names it.
    #[default]
    Whole,
    /// It contains the next place.
    Collection,
    /// It is a field of the struct literal that is assigned.
    OfLiteral,
}

/// How code may change a place without assigning it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Change {
    /// A method such as `push` may add, remove or move elements. A student's own method of that name has its own probes.
    Method,
    /// A function of `std::mem` may replace the value.
    Replacement,
    /// Some other function gets a mutable reference.
    Argument,
    /// A method such as `iter_mut` lends the elements.
    Elements,
    /// The elements are lent for longer than the statement, so there is no probe afterward. They `move` with `entry`.
    #[allow(missing_docs)]
    Loan { moves: bool },
    /// A variable gets a mutable reference, and there is no probe afterward.
    Reborrow,
}

/// A struct, an enum or an alias in the student's code.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TypeDefinition {
    /// The name of the crate.
    pub owner: String,
    /// The name of the type.
    pub name: String,
    /// The identifiers in its definition, which include the names and types of its fields.
    pub mentions: Vec<String>,
    /// The traits that it derives.
    pub derives: Vec<String>,
    /// True if it is only another name for a type.
    pub is_alias: bool,
}

/// What a replay looks for outside the turns of its plan.
#[derive(Clone, Default, Serialize, Deserialize)]
pub enum Search {
    /// Nothing.
    #[default]
    Nothing,
    /// The turns of a server that is started from a copy of its disk.
    Copy(DiskCopy),
    /// The turn of the hit with this order.
    Hit(u64),
    /// The executions of a line.
    Line(LinePlan),
    /// The writes of a field.
    Field(FieldPlan),
    /// The turns of this many hits in the run itself. They are the last ones up to this time, unless there are fewer.
    Latest(usize, Duration),
}

/// Which values are formatted.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Detail {
    /// All that implement `Debug`.
    All,
    /// Integers and booleans, whose formatting runs none of the student's code.
    Plain,
    /// None.
    Nothing,
}

/// The probes of one line, and how their hits are divided into executions.
#[derive(Clone, Serialize, Deserialize)]
pub struct LinePlan {
    /// All probes of the line.
    pub probes: Vec<u64>,
    /// The probes that always begin an execution.
    pub starting: Vec<u64>,
    /// The probes that begin an execution if the current one already has them, as in the header of a loop.
    pub repeating: Vec<u64>,
    /// The probes that enter the line's closures. They begin an execution unless one has begun in the same turn.
    pub closures: Vec<u64>,
    /// The probe that enters the function or closure around the line. A recursive call has its own executions.
    pub callable: u64,
    /// The only node of interest.
    pub node: Option<u32>,
    /// How many of the first executions are kept, and as many of the last.
    pub kept: usize,
}

/// The field whose writes are kept.
#[derive(Clone, Serialize, Deserialize)]
pub struct FieldPlan {
    /// The name of the field.
    pub name: String,
    /// The only node of interest.
    pub node: Option<u32>,
    /// How many of the first writes are kept for each type, and as many of the last.
    pub kept: usize,
}

/// The result of a replay.
#[derive(Default, Serialize, Deserialize)]
pub struct Recording {
    /// How the replay has ended.
    pub ending: Ending,
    /// True if formatting a value has changed that value.
    pub is_disturbed: bool,
    /// The plan's turns that have any hits, in ascending order. After an early stop, they are only those that are over.
    pub traces: Vec<Trace>,
    /// The turns that the search has found, or the turn that hangs. The last one ran last.
    pub found: Vec<Turn>,
    /// The result of [`Search::Line`].
    pub executions: Ends<Trace>,
    /// True if that line was also reached in a nested simulation.
    pub ran_in_copy: bool,
    /// The result of [`Search::Field`], for each type with such a field.
    pub fields: Vec<FieldWrites>,
    /// The result of [`Search::Latest`], with one item for each hit. It has no first items.
    pub latest: Ends<Turn>,
    /// The time of the first hit after those, unless they reach the end of the run.
    pub after_latest: Option<Duration>,
    /// For each file, the number of hits of each of its probes.
    pub reached: Vec<Vec<u64>>,
    /// The values that have changed since a thread last read them, if the plan has all of its turns from then on.
    pub missed_changes: Vec<MissedChange>,
}

/// How a replay has ended.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub enum Ending {
    /// It is the same as the ordinary run.
    Same,
    /// It was stopped early, and was the same until then.
    SameSoFar,
    /// It differs from the ordinary run.
    #[default]
    Differs,
    /// It could not finish, for this reason.
    Unfinished(String),
}

/// A write after which a thread that has read the value does not read it again.
#[derive(Serialize, Deserialize)]
pub struct MissedChange {
    /// The thread's last read.
    pub read: Point,
    /// The write that has given the value its final text.
    pub write: Point,
    /// That text.
    pub text: String,
}

/// The first and the last items of a sequence.
#[derive(Serialize, Deserialize)]
pub struct Ends<T> {
    /// The first items.
    pub first: Vec<T>,
    /// The number of items between `first` and `last`.
    pub omitted: u64,
    /// The last items.
    pub last: VecDeque<T>,
}

/// The hits in one turn, or in one execution of a line.
#[derive(Default, Serialize, Deserialize)]
pub struct Trace {
    /// The turn, or the one in which the execution begins.
    pub turn: Turn,
    /// Who runs the turn.
    pub actor: Actor,
    /// The hits.
    pub hits: Ends<Hit>,
}

/// A thread, with the node whose code it runs.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Actor {
    /// The name of the node.
    pub node: Option<String>,
    /// The name of the thread.
    pub thread: String,
}

/// A thread reaches a probe, or returns from the call that began with it.
#[derive(Default, Serialize, Deserialize)]
pub struct Hit {
    /// The number of the probe.
    pub probe: u64,
    /// True for a return.
    pub is_return: bool,
    /// The hit's position among all hits of the run. It is the same in every replay.
    pub order: u64,
    /// The virtual time.
    pub at: Duration,
    /// The time on the clock of the thread's node.
    pub own_time: Duration,
    /// The number of the thread's latest event.
    pub event: u64,
    /// The result of a condition.
    pub holds: Option<bool>,
    /// The probe's values. Values may be missing from the end.
    pub values: Vec<Value>,
}

/// What a hit shows of one value.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Value {
    /// Its text, which may be shortened, if it can be shown.
    pub text: Option<String>,
    /// For a write, what it has replaced.
    pub former: Former,
    /// For a read, its last traced write.
    pub writer: Writer,
    /// The field that it is, if the student defines its type.
    pub field: Option<FieldName>,
    /// True if the hit has set it, or may have changed it.
    pub is_written: bool,
    /// True if it can change through any of its handles, as an atomic can.
    pub is_shared: bool,
}

/// A named field of one of the student's types.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct FieldName {
    /// The position of the type among those of the plan.
    pub owner: usize,
    /// The position of the name among that type's `mentions`.
    pub name: usize,
}

/// What a write has replaced.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub enum Former {
    /// A value that is not known.
    #[default]
    Unknown,
    /// A value with the same whole text.
    Same,
    /// Another value. The texts of both are shortened so that they show the difference.
    Other([String; 2]),
}

/// What is known about the last traced write of a value that is read.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub enum Writer {
    /// Nothing is certain.
    #[default]
    Unknown,
    /// The write `last` has left this value. So has each write from `since` on.
    #[allow(missing_docs)]
    Known { last: Point, since: Point },
    /// This write can be checked only in a replay that keeps its turn.
    Unchecked(Point),
    /// The value is, or is in, the variable that is set here. It may have changed since.
    Variable(Point),
    /// The value is in an element, and its collection has last changed as a whole here.
    Collection(Point),
    /// The value has parts, and is set as a whole here. Some of them have changed since.
    Changed(Point),
}

/// One value of one hit.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Point {
    /// The hit's turn.
    pub turn: Turn,
    /// The hit's order.
    pub order: u64,
    /// The hit's probe.
    pub probe: u64,
    /// The position of the value.
    pub position: usize,
    /// The virtual time.
    pub at: Duration,
}

/// The writes of one type's field.
#[derive(Default, Serialize, Deserialize)]
pub struct FieldWrites {
    /// The name of the type.
    pub owner: String,
    /// The writes that change the field, or may do so.
    pub changes: Ends<FieldWrite>,
    /// The number of assignments that leave the field as it is.
    pub repetitions: u64,
    /// False if only struct literals write the field, as in a message.
    pub is_modified: bool,
    /// True if some of the changes are doubtful.
    pub has_doubts: bool,
}

/// One write of a field.
#[derive(Serialize, Deserialize)]
pub struct FieldWrite {
    /// Where it happens.
    pub point: Point,
    /// Who performs it.
    pub actor: Actor,
    /// What it leaves and replaces.
    pub value: Value,
    /// True if the value is too long or cannot be shown, so that a call may have left it as it was.
    pub is_doubtful: bool,
}

impl Writer {
    /// Returns the write that has given the value, or that is the best clue to it.
    pub fn point(self) -> Option<Point> {
        match self {
            Self::Unknown => None,
            Self::Known { since: point, .. }
            | Self::Unchecked(point)
            | Self::Variable(point)
            | Self::Collection(point)
            | Self::Changed(point) => Some(point),
        }
    }
}

impl<T> Default for Ends<T> {
    fn default() -> Self {
        Self { first: Vec::new(), omitted: 0, last: VecDeque::new() }
    }
}

impl<T> Ends<T> {
    /// Adds `item`, and keeps only the `kept` first items and as many of the last.
    pub fn push(&mut self, item: T, kept: usize) {
        if self.first.len() < kept {
            return self.first.push(item);
        }
        self.push_last(item, kept);
    }

    /// Adds `item` to the last items, and keeps only `kept` of those.
    pub fn push_last(&mut self, item: T, kept: usize) {
        self.last.push_back(item);
        if self.last.len() > kept {
            self.last.pop_front();
            self.omitted += 1;
        }
    }

    /// Returns the items that are kept.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &T> + Clone {
        self.first.iter().chain(&self.last)
    }

    /// Returns the length of the whole sequence.
    pub fn count(&self) -> u64 {
        (self.first.len() + self.last.len()) as u64 + self.omitted
    }
}

/// Returns the number of the probe with this `index` in the file with this position.
pub fn probe_number(file: usize, index: usize) -> u64 {
    (file as u64) << 32 | index as u64
}

/// Returns the position of the file that contains `probe`, and the probe's index in that file.
pub fn probe_position(probe: u64) -> (usize, usize) {
    ((probe >> 32) as usize, probe as u32 as usize)
}

impl Plan {
    /// Writes the plan into `folder`, and removes any earlier recording.
    ///
    /// # Errors
    ///
    /// If the file cannot be written.
    pub fn store(&self, folder: &Path) -> Result<(), String> {
        let _ = fs::remove_file(folder.join(RECORDING_FILE));
        store(&folder.join(PLAN_FILE), self)
    }
}

impl Recording {
    /// Reads the recording in `folder`, and deletes both files.
    ///
    /// # Errors
    ///
    /// If there is no whole recording.
    pub fn take(folder: &Path) -> Result<Self, String> {
        let recording = load(&folder.join(RECORDING_FILE));
        let _ = [PLAN_FILE, RECORDING_FILE].map(|name| fs::remove_file(folder.join(name)));
        recording
    }
}

pub(crate) fn store(path: &Path, value: &impl Serialize) -> Result<(), String> {
    let bytes = bincode::serde::encode_to_vec(value, bincode::config::standard()).expect("plain data can be encoded");
    fs::write(path, bytes).map_err(|error| format!("cannot write {}: {error}", path.display()))
}

/// Reads a file in the encoding of this module.
///
/// # Errors
///
/// If it cannot be read or decoded.
pub fn load<T: DeserializeOwned>(path: &Path) -> Result<T, String> {
    let unreadable = |error: &dyn std::error::Error| format!("cannot read {}: {error}", path.display());
    let bytes = fs::read(path).map_err(|error| unreadable(&error))?;
    let decoded = bincode::serde::decode_from_slice(&bytes, bincode::config::standard());
    decoded.map(|(value, _)| value).map_err(|error| unreadable(&error))
}
