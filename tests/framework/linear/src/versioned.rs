//! Checks a history of gets and versioned puts for linearizability, without a search.
//!
//! A put specifies the version that its key must have, and increments that version. The versions therefore determine
//! the order of the writes, and only their exact times are unknown. Each result gives a lower bound on the key's
//! version when the call returned, and an upper bound on the version when the call started. The history is linearizable
//! if both of these conditions hold:
//!
//! - No call observes a lower version than an earlier call did.
//! - Each version up to the highest observed one can be attributed to a single put, which started early enough and
//!   wrote the value that was read.
//!
//! A put that has an unknown outcome or has not returned takes effect at most once, at any time after it starts.
//!
//! A rejected put proves that the key has moved past the put's version only if an earlier call observed that version.
//! Otherwise, the key may not have reached that version yet, and the rejection proves only that the key exists. Every
//! reported violation is therefore real, and none is missed as long as puts specify only versions that have been
//! observed.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::history::quoted;

/// A request of a client.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the names of the fields say it")]
pub enum Call {
    /// Reads the value and the version of a key.
    Get { key: String },
    /// Stores a value, if the key has this version. A key that does not exist has version 0.
    Put { key: String, value: String, version: u64 },
}

/// The result of a call.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Answer {
    /// A get has found this value and this version.
    Found(String, u64),
    /// A get has found no key.
    Missing,
    /// A put has taken effect.
    Stored,
    /// A put is rejected, because its key does not exist.
    NoKey,
    /// A put is rejected, because its key has another version.
    WrongVersion,
    /// A put's outcome is unknown: it took effect once or not at all.
    Maybe,
}

/// One call, with its times in nanoseconds.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Operation {
    /// The number of the client.
    pub client: u64,
    /// The request.
    pub call: Call,
    /// When the client made the call.
    pub called_at: u64,
    /// The result and its time, once the call has returned.
    pub returned: Option<(Answer, u64)>,
}

/// A violation of linearizability. Operations are given by their indexes in the history.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Breach {
    /// The operation whose answer is impossible.
    pub bad: usize,
    /// The operation that `bad` contradicts, if there is a single such operation.
    pub other: Option<usize>,
    /// The puts that would explain `bad`, had they not been rejected.
    pub refused_writers: Vec<usize>,
    /// The get that found the value that each of `refused_writers` would have written, if there is such a get.
    pub reader: Option<usize>,
    /// A sentence that describes the violation.
    pub message: String,
}

impl Breach {
    /// Describes the violation in terms of `put`, one of the `refused_writers`. The sentence says that the put took
    /// effect only if a get found its value and no other put wrote the same.
    pub fn about_refused(&self, history: &[Operation], put: usize) -> String {
        match self.reader {
            Some(get) if self.refused_writers == [put] => {
                format!("{}, although it took effect: {}", history[put], history[get])
            }
            _ if put == self.bad => self.message.clone(),
            _ => format!("{}; {}", self.message, history[put]),
        }
    }

    /// Returns the operations that show the violation, without repetitions. `refused` is the one of the
    /// `refused_writers` that the report is about, if any.
    pub fn cited(&self, refused: Option<usize>) -> BTreeSet<usize> {
        let others = if refused.is_some() { [refused, self.reader] } else { [self.other, None] };
        others.into_iter().flatten().chain([self.bad]).collect()
    }
}

impl Call {
    /// The key that the call is about.
    pub fn key(&self) -> &str {
        let (Self::Get { key } | Self::Put { key, .. }) = self;
        key
    }
}

/// Formats the call as a student would write it.
impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Get { key } => write!(f, "get({})", quoted(key)),
            Self::Put { key, value, version } => write!(f, "put({}, {}, {version})", quoted(key), quoted(value)),
        }
    }
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Found(value, version) => write!(f, "{} at version {version}", quoted(value)),
            Self::Missing => f.write_str("None"),
            Self::Stored => f.write_str("Ok"),
            Self::NoKey | Self::WrongVersion | Self::Maybe => write!(f, "{self:?}"),
        }
    }
}

/// Formats the operation as a clause, such as `C1's get("k") returned None`.
impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.answer() {
            Some(answer) => write!(f, "C{}'s {} returned {answer}", self.client, self.call),
            None => write!(f, "C{}'s {} has not returned", self.client, self.call),
        }
    }
}

impl Operation {
    /// The result, if the call has returned.
    pub fn answer(&self) -> Option<&Answer> {
        self.returned.as_ref().map(|(answer, _)| answer)
    }

    /// True for a put that has taken effect, or may have.
    pub fn may_write(&self) -> bool {
        matches!((&self.call, self.answer()), (Call::Put { .. }, None | Some(Answer::Stored | Answer::Maybe)))
    }

    fn end(&self) -> u64 {
        self.returned.as_ref().map_or(u64::MAX, |(_, at)| *at)
    }

    /// Returns the version and value that a put would write, or that a get found.
    fn contents(&self) -> Option<(u64, &str)> {
        match (&self.call, self.answer()) {
            (Call::Put { value, version, .. }, _) => Some((version.saturating_add(1), value)),
            (Call::Get { .. }, Some(Answer::Found(value, version))) => Some((*version, value)),
            (Call::Get { .. }, _) => None,
        }
    }
}

/// Returns the earliest violation of linearizability that is found in `history`, or `None` if there is no violation.
pub fn check(history: &[Operation]) -> Option<Breach> {
    let mut keys: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (index, operation) in history.iter().enumerate() {
        keys.entry(operation.call.key()).or_default().push(index);
    }
    let of_key = |mut indexes: Vec<usize>| {
        indexes.sort_by_key(|index| history[*index].end());
        let mut key = KeyHistory { history, indexes, records: Vec::new() };
        [key.find_records(), key.check_writers()]
    };
    keys.into_values().flat_map(of_key).flatten().min_by_key(|breach| history[breach.bad].end())
}

/// Returns true if a get that began after `put` had returned found an older version than that put would have written.
pub fn is_missed(history: &[Operation], put: usize) -> bool {
    let put = &history[put];
    let Some((written, _)) = put.contents() else { return false };
    let mut later = history.iter().filter(|get| get.call.key() == put.call.key() && get.called_at > put.end());
    later.any(|get| match get.answer() {
        Some(Answer::Found(_, version)) => *version < written,
        answer => answer == Some(&Answer::Missing),
    })
}

struct KeyHistory<'a> {
    history: &'a [Operation],
    /// The indexes of the operations, in the order of their returns.
    indexes: Vec<usize>,
    /// Each operation that proves a higher version than any operation that returned before it, with that version.
    records: Vec<(usize, u64)>,
}

impl KeyHistory<'_> {
    fn breach(&self, bad: usize, other: Option<usize>, reason: impl fmt::Display) -> Breach {
        Breach {
            bad,
            other,
            refused_writers: Vec::new(),
            reader: None,
            message: format!("{}, {reason}", self.history[bad]),
        }
    }

    /// Fills `records`. Returns a violation if an operation observed a version that was already outdated when it began.
    fn find_records(&mut self) -> Option<Breach> {
        for &index in &self.indexes {
            let operation = &self.history[index];
            let earlier = self.records.partition_point(|(record, _)| self.history[*record].end() < operation.called_at);
            let (witness, shown) = self.records[..earlier].last().map_or((index, 0), |record| *record);
            let (at_least, at_most) = match (&operation.call, operation.answer()) {
                (_, Some(Answer::Found(_, 0))) => return Some(self.breach(index, None, "but versions begin at 1")),
                (Call::Put { version: 0, .. }, Some(Answer::NoKey)) => {
                    return Some(self.breach(
                        index,
                        None,
                        "but a put with version 0 must create the key if it is missing",
                    ));
                }
                (_, Some(Answer::Found(_, version))) => (*version, *version),
                (_, Some(Answer::Missing | Answer::NoKey)) => (0, 0),
                (Call::Put { version, .. }, Some(Answer::Stored)) => (version.saturating_add(1), *version),
                (Call::Put { version, .. }, Some(Answer::WrongVersion)) => {
                    (if *version <= shown { version.saturating_add(1) } else { 1 }, u64::MAX)
                }
                _ => continue,
            };
            if at_most < shown {
                let reason = format!("but the key had already reached version {shown}: {}", self.history[witness]);
                return Some(self.breach(index, Some(witness), reason));
            }
            if at_least > self.records.last().map_or(0, |(_, version)| *version) {
                self.records.push((index, at_least));
            }
        }
        None
    }

    /// Checks that each version, up to the highest in `records`, was written by some put.
    fn check_writers(&self) -> Option<Breach> {
        let mut by_version: BTreeMap<u64, Vec<usize>> = BTreeMap::new();
        for &index in &self.indexes {
            if let Some((version, _)) = self.history[index].contents() {
                by_version.entry(version).or_default().push(index);
            }
        }
        let mut version = 0;
        for &(witness, shown) in &self.records {
            while version < shown {
                version += 1;
                let about = by_version.get(&version).map_or(&[][..], Vec::as_slice);
                if let Some(breach) = self.check_writer(version, witness, about) {
                    return Some(breach);
                }
            }
        }
        None
    }

    /// Checks that a put can have written `version`. `witness` is the first operation to prove that the key reached
    /// this version. `about` lists the gets that found it and the puts that would write it.
    fn check_writer(&self, version: u64, witness: usize, about: &[usize]) -> Option<Breach> {
        let history = self.history;
        let with = |is_meant: fn(&Operation) -> bool| about.iter().copied().filter(move |at| is_meant(&history[*at]));
        let mut successes = with(|put| put.answer() == Some(&Answer::Stored));
        let success = successes.next();
        if let (Some(first), Some(second)) = (success, successes.next()) {
            let reason = format!("and {} too, but only one put can succeed at version {}", history[first], version - 1);
            return Some(self.breach(second, Some(first), reason));
        }

        // The version's value is taken from the successful put, or else from the first get.
        let mut gets = with(|get| matches!(get.call, Call::Get { .. }));
        let source = success.or_else(|| gets.next());
        let has_value =
            |index: &usize| source.is_none_or(|source| history[source].contents() == history[*index].contents());
        if let (Some(source), Some(get)) = (source, gets.find(|get| !has_value(get))) {
            let reason = format!("but that version has a different value: {}", history[source]);
            return Some(self.breach(get, Some(source), reason));
        }

        let is_in_time = |put: &usize| history[*put].called_at <= history[witness].end();
        let mut writers = with(Operation::may_write).filter(|put| success.is_none_or(|success| success == *put));
        if writers.any(|put| has_value(&put) && is_in_time(&put)) {
            return None;
        }
        let refused = with(|put| put.answer() == Some(&Answer::WrongVersion)).filter(has_value).filter(is_in_time);
        // If some put can have written the version in time, then it is the value that is wrong.
        let is_value_wrong = success.is_none() && with(Operation::may_write).any(|put| is_in_time(&put));
        let breach = match source.filter(|_| is_value_wrong) {
            Some(get) => {
                self.breach(get, None, format!("but no put could have stored that value as version {version}"))
            }
            None => {
                let reason = format!(
                    "so the key had reached version {version}, but no put could have written that version by then"
                );
                self.breach(witness, source.filter(|source| *source != witness), reason)
            }
        };
        let reader = source.filter(|_| success.is_none());
        Some(Breach { refused_writers: refused.collect(), reader, ..breach })
    }
}
