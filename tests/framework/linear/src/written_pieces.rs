//! Splits the string returned by a get into the pieces written by individual puts and appends.

use std::cmp::Reverse;

use super::history::{Call, Operation, Outcome};
use super::model::Table;

/// The string that one put or append wrote. The value that a get returns is a concatenation of such pieces.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Piece<'a> {
    pub(super) text: &'a str,
    pub(super) is_put: bool,
}

impl<'a> Piece<'a> {
    pub(super) fn of(operation: &'a Operation) -> Option<Self> {
        match operation.call.plain() {
            Call::Put { value, .. } => Some(Self { text: value, is_put: true }),
            Call::Append { value, .. } => Some(Self { text: value, is_put: false }),
            _ => None,
        }
    }
}

/// The value to which the appends in a get's result were added.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Start {
    /// The empty text that a key has before all puts.
    Empty,
    /// The value of the put with this index in the history.
    Put(usize),
}

impl Start {
    pub(super) fn put(self) -> Option<usize> {
        if let Self::Put(put) = self { Some(put) } else { None }
    }
}

/// An index of all puts and appends to one key, by the text that they wrote.
#[derive(Default)]
pub(super) struct Writes<'a> {
    /// For each string that was put or appended to the key, the indexes in the history of the operations that wrote it,
    /// in ascending order.
    writers: Table<Piece<'a>, Vec<usize>>,
    /// The distinct strings that puts wrote to the key, longest first.
    pub(super) puts: Vec<&'a str>,
    /// The distinct lengths of the strings that were appended to the key, longest first. They are the lengths to try
    /// when a get's result is split into appends.
    lengths: Vec<usize>,
}

impl<'a> Writes<'a> {
    pub(super) fn of(history: &'a [Operation], indexes: &[usize]) -> Self {
        let mut writes = Self::default();
        for &index in indexes {
            if let Some(piece) = Piece::of(&history[index]) {
                writes.writers.entry(piece).or_default().push(index);
            }
        }
        let (puts, appends): (Vec<Piece<'_>>, Vec<Piece<'_>>) =
            writes.writers.keys().copied().partition(|piece| piece.is_put);
        writes.puts = puts.iter().map(|put| put.text).collect();
        writes.puts.sort_unstable_by_key(|put| Reverse(put.len()));
        writes.lengths = appends.iter().map(|append| append.text.len()).filter(|length| *length > 0).collect();
        writes.lengths.sort(); // A reversed key would compile another copy of the sorting algorithm.
        writes.lengths.dedup();
        writes.lengths.reverse();
        writes
    }

    pub(super) fn writers<'s>(&'s self, piece: Piece<'s>) -> &'s [usize] {
        self.writers.get(&piece).map_or(&[], Vec::as_slice)
    }

    /// Returns the index in the history of the put or append that wrote the string `piece`, or `None` unless exactly
    /// one did.
    pub(super) fn writer(&self, piece: Piece<'_>) -> Option<usize> {
        match self.writers(piece) {
            [writer] => Some(*writer),
            _ => None,
        }
    }

    /// Returns the value to which the appends in a get's result were added, or `None` if that is ambiguous.
    pub(super) fn start_of(&self, read: &ParsedText<'_>) -> Option<Start> {
        let first = read.pieces.first().map_or("", |piece| piece.text);
        let is_also = |is_put| !self.writers(Piece { text: first, is_put }).is_empty();
        match read.base() {
            _ if !read.is_only_way || self.puts.contains(&"") => None,
            Some(base) => self.writer(base).filter(|_| !is_also(false)).map(Start::Put),
            None => (!is_also(true)).then_some(Start::Empty),
        }
    }

    /// Returns the offsets in a get's result `text` at which the appended strings may begin. These are 0, and the
    /// length of each put's value with which `text` begins.
    pub(super) fn starts(&self, text: &str) -> impl Iterator<Item = usize> {
        let puts = self.puts.iter().filter(|put| !put.is_empty() && text.starts_with(**put));
        std::iter::once(0).chain(puts.map(|put| put.len()))
    }

    /// Finds the appended strings that occur at offset `at` of a get's result `text`, and returns the offsets at which
    /// they end, longest first.
    fn ends(&self, text: &str, at: usize) -> impl Iterator<Item = usize> {
        let is_written = move |end: &usize| {
            text.get(at..*end).is_some_and(|text| self.writers.contains_key(&Piece { text, is_put: false }))
        };
        self.lengths.iter().map(move |length| at + length).filter(is_written)
    }

    /// Splits a get's result `text` into the strings that puts and appends wrote. If that is impossible, the error is
    /// the length of the longest prefix that can be split.
    pub(super) fn divide(&self, text: &'a str) -> Result<ParsedText<'a>, usize> {
        let mut is_reached = vec![false; text.len() + 1];
        self.starts(text).for_each(|start| is_reached[start] = true);
        for at in 0..text.len() {
            if is_reached[at] {
                self.ends(text, at).for_each(|end| is_reached[end] = true);
            }
        }
        if !is_reached[text.len()] {
            return Err(is_reached.iter().rposition(|is_reached| *is_reached).unwrap_or(0));
        }

        // For each reachable offset, count the ways to split the rest of the text.
        let mut ways = vec![0_u8; text.len() + 1];
        ways[text.len()] = 1;
        for at in (0..text.len()).rev().filter(|at| is_reached[*at]) {
            ways[at] = self.ends(text, at).fold(0, |sum, end| sum.saturating_add(ways[end]));
        }
        // If the first piece was both put and appended, count the two readings as one split.
        let is_other =
            |start: &usize| *start == 0 || self.writers(Piece { text: &text[..*start], is_put: false }).is_empty();
        let all = self.starts(text).filter(is_other).fold(0_u8, |sum, start| sum.saturating_add(ways[start]));

        let mut at = self.starts(text).find(|start| ways[*start] > 0).unwrap_or(0);
        let mut read = ParsedText { text, pieces: Vec::new(), places: Table::default(), is_only_way: all == 1 };
        if at > 0 {
            read.add(Piece { text: &text[..at], is_put: true });
        }
        while let Some(end) = self.ends(text, at).find(|end| ways[*end] > 0) {
            read.add(Piece { text: &text[at..end], is_put: false });
            at = end;
        }
        Ok(read)
    }
}

/// The value that a get returned, split into the puts and appends that wrote it.
pub(super) struct ParsedText<'a> {
    pub(super) text: &'a str,
    pub(super) pieces: Vec<Piece<'a>>,
    /// For each put or appended string in the get's result, the positions in `pieces` at which it occurs.
    places: Table<Piece<'a>, Vec<usize>>,
    /// True if the get's result can be split into put and appended strings in only one way. If not, nothing is
    /// concluded from this split, because another may be the true one.
    pub(super) is_only_way: bool,
}

impl<'a> ParsedText<'a> {
    fn add(&mut self, piece: Piece<'a>) {
        self.places.entry(piece).or_default().push(self.pieces.len());
        self.pieces.push(piece);
    }

    pub(super) fn places<'s>(&'s self, piece: Piece<'s>) -> &'s [usize] {
        self.places.get(&piece).map_or(&[], Vec::as_slice)
    }

    /// Returns true if the written string `piece` occurs in the get's result later than the piece with the index
    /// `position`.
    pub(super) fn has_after(&self, position: usize, piece: Piece<'_>) -> bool {
        self.places(piece).last().is_some_and(|last| *last > position)
    }

    /// Returns the put's value with which the get's result begins, or `None` if the result consists only of appends.
    pub(super) fn base(&self) -> Option<Piece<'a>> {
        self.pieces.first().copied().filter(|piece| piece.is_put)
    }
}

/// Returns the string that an operation returned, if it is a completed get.
pub(super) fn returned(operation: &Operation) -> Option<&str> {
    match (&operation.call, &operation.outcome) {
        (Call::Get { .. }, Outcome::Value(text)) => Some(text.as_deref().unwrap_or_default()),
        _ => None,
    }
}
