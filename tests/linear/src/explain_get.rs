//! Explains what is wrong with the text that a get returned.
//!
//! A text consists of the last put, or nothing, followed by the pieces that were appended. It is
//! divided into these, longest first. If each piece was written only once, as by the labs' clients,
//! there is only one way to do so. Then each piece is checked: which client wrote it, and when? And
//! each write that is missing: may it be missing? If a text can also be divided in another way,
//! these checks draw no conclusion from it.

use std::cmp::Reverse;

use super::checker::BreachKind;
use super::explain::{Evidence, Explanation};
use super::history::{Call, Outcome, quoted};
use super::model::Table;

/// The string that one put or append wrote. The value that a get returns is a concatenation of such pieces.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Piece<'a> {
    text: &'a str,
    is_put: bool,
}

/// An index of all puts and appends to one key, by the text that they wrote.
#[derive(Default)]
struct Writes<'a> {
    /// For each string that was put or appended to the key, the indexes in the history of the operations that wrote it,
    /// in ascending order.
    writers: Table<Piece<'a>, Vec<usize>>,
    /// The distinct strings that puts wrote to the key, longest first.
    puts: Vec<&'a str>,
    /// The distinct lengths of the strings that were appended to the key, longest first. They are the lengths to try
    /// when a get's result is split into appends.
    lengths: Vec<usize>,
}

impl<'a> Writes<'a> {
    fn of(evidence: &Evidence<'a>) -> Self {
        let mut writes = Self::default();
        for &index in &evidence.indexes {
            if let Some(piece) = piece(evidence, index) {
                writes.writers.entry(piece).or_default().push(index);
            }
        }
        let (puts, appends): (Vec<Piece<'_>>, Vec<Piece<'_>>) =
            writes.writers.keys().copied().partition(|piece| piece.is_put);
        writes.puts = puts.iter().map(|put| put.text).collect();
        writes.puts.sort_unstable_by_key(|put| Reverse(put.len()));
        writes.lengths = appends.iter().map(|append| append.text.len()).filter(|length| *length > 0).collect();
        writes.lengths.sort_unstable_by_key(|length| Reverse(*length));
        writes.lengths.dedup();
        writes
    }

    fn writers<'s>(&'s self, piece: Piece<'s>) -> &'s [usize] {
        self.writers.get(&piece).map_or(&[], Vec::as_slice)
    }

    /// Returns the index in the history of the put or append that wrote the string `piece`, or `None` unless exactly
    /// one did.
    fn writer(&self, piece: Piece<'_>) -> Option<usize> {
        match self.writers(piece) {
            [writer] => Some(*writer),
            _ => None,
        }
    }

    /// Returns the offsets in a get's result `text` at which the appended strings may begin. These are 0, and the
    /// length of each put's value with which `text` begins.
    fn starts(&self, text: &str) -> impl Iterator<Item = usize> {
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
    fn divide(&self, text: &'a str) -> Result<ParsedText<'a>, usize> {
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

        // For each place that was reached: the number of ways to divide the rest of the text.
        let mut ways = vec![0_u8; text.len() + 1];
        ways[text.len()] = 1;
        for at in (0..text.len()).rev().filter(|at| is_reached[*at]) {
            ways[at] = self.ends(text, at).fold(0, |sum, end| sum.saturating_add(ways[end]));
        }
        // A text that was both put and appended may be either, which makes no difference.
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
struct ParsedText<'a> {
    text: &'a str,
    pieces: Vec<Piece<'a>>,
    /// For each put or appended string in the get's result, the positions in `pieces` at which it occurs.
    places: Table<Piece<'a>, Vec<usize>>,
    /// True if the get's result can be split into put and appended strings in only one way. If not, nothing is
    /// concluded from this split, because another may be the true one.
    is_only_way: bool,
}

impl<'a> ParsedText<'a> {
    fn add(&mut self, piece: Piece<'a>) {
        self.places.entry(piece).or_default().push(self.pieces.len());
        self.pieces.push(piece);
    }

    fn places<'s>(&'s self, piece: Piece<'s>) -> &'s [usize] {
        self.places.get(&piece).map_or(&[], Vec::as_slice)
    }

    /// Returns true if the written string `piece` occurs in the get's result later than the piece with the index
    /// `position`.
    fn has_after(&self, position: usize, piece: Piece<'_>) -> bool {
        self.places(piece).last().is_some_and(|last| *last > position)
    }

    /// Returns the put's value with which the get's result begins, or `None` if the result consists only of appends.
    fn base(&self) -> Option<Piece<'a>> {
        self.pieces.first().copied().filter(|piece| piece.is_put)
    }
}

fn returned<'a>(evidence: &Evidence<'a>, index: usize) -> Option<&'a str> {
    match (&evidence.history[index].call, &evidence.history[index].outcome) {
        (Call::Get { .. }, Outcome::Value(text)) => Some(text.as_deref().unwrap_or_default()),
        _ => None,
    }
}

fn piece<'a>(evidence: &Evidence<'a>, index: usize) -> Option<Piece<'a>> {
    match &evidence.history[index].call {
        Call::Put { value, .. } => Some(Piece { text: value, is_put: true }),
        Call::Append { value, .. } => Some(Piece { text: value, is_put: false }),
        _ => None,
    }
}

/// Explains a get's wrong result by trying the common kinds of violation. Returns `None` if none can be proven.
pub(super) fn explain(evidence: &Evidence<'_>) -> Option<Explanation> {
    if !evidence.object.initial().is_empty() {
        return None; // The text may begin with the initial value, which no client wrote.
    }
    let text = returned(evidence, evidence.bad)?;
    let writes = Writes::of(evidence);
    let shown = format!("returned {}", quoted(text));
    let read = match writes.divide(text) {
        Ok(read) => read,
        Err(0) => return Some((BreachKind::FromNowhere, None, format!("{shown}, which nobody wrote"))),
        Err(known) => {
            let sentence = format!("{shown}, of which nobody wrote {}", quoted(&text[known..]));
            return Some((BreachKind::FromNowhere, None, sentence));
        }
    };
    if !read.is_only_way {
        return None;
    }
    let checks = [duplicated, from_the_future, missing, overwritten, reordered, contradicts_another_read];
    let (kind, other, sentence) = checks.iter().find_map(|check| check(evidence, &writes, &read))?;
    Some((kind, other, format!("{shown}, {sentence}")))
}

/// Detects a get's result that contains an appended string more often than clients wrote it.
fn duplicated(evidence: &Evidence<'_>, writes: &Writes<'_>, read: &ParsedText<'_>) -> Option<Explanation> {
    // As many equal pieces come before it as there are writers of it.
    let is_too_much = |(position, piece): &(usize, &Piece<'_>)| {
        read.places(**piece).get(writes.writers(**piece).len()) == Some(position)
    };
    let (_, &piece) = read.pieces.iter().enumerate().find(is_too_much)?;
    let (text, total, writers) = (quoted(piece.text), read.places(piece).len(), writes.writers(piece));
    let last = *writers.last()?;
    let sentence = match writers.len() {
        1 => format!("which has {text} {total} times: {} took effect more than once", evidence.describe(last)),
        times => format!(
            "which has {text} {total} times, and it was appended {times} times, the last time by {}",
            evidence.describe(last)
        ),
    };
    Some((BreachKind::Twice, Some(last), sentence))
}

/// Detects a get's result that contains a string whose put or append had not begun when the get returned.
fn from_the_future(evidence: &Evidence<'_>, writes: &Writes<'_>, read: &ParsedText<'_>) -> Option<Explanation> {
    for &piece in &read.pieces {
        let writers = writes.writers(piece).iter().copied();
        let late: Vec<usize> = writers.clone().filter(|writer| evidence.is_to_come(*writer)).collect();
        if writers.len() < read.places(piece).len() + late.len() {
            let first = late.into_iter().min_by_key(|writer| evidence.operation(*writer).called_at)?;
            let what =
                if read.pieces.len() == 1 { "which".to_owned() } else { format!("of which {}", quoted(piece.text)) };
            let sentence = format!("{what} was written by {}: it had not begun", evidence.describe(first));
            return Some((BreachKind::FromTheFuture, Some(first), sentence));
        }
    }
    None
}

/// Detects a get's result that lacks a write which had completed before the get began, and which no put can have
/// overwritten.
fn missing(evidence: &Evidence<'_>, writes: &Writes<'_>, read: &ParsedText<'_>) -> Option<Explanation> {
    // A write that surely came after every possible writer of the beginning is not hidden by it.
    let hiders = read.base().map(|base| writes.writers(base));
    let is_hidden = |write: usize| match hiders {
        Some(hiders) => hiders.iter().any(|base| *base == write || !evidence.precedes(*base, write)),
        None => may_be_put_after(evidence, write, str::is_empty), // No text shows an empty put.
    };
    // If several clients appended the same text, this append may be one of those in the text.
    let is_there = |piece: Piece<'_>| {
        if piece.is_put { read.text.starts_with(piece.text) } else { !read.places(piece).is_empty() }
    };
    let is_gone = |&(write, piece): &(usize, Piece<'_>)| {
        evidence.precedes(write, evidence.bad) && !is_hidden(write) && !piece.text.is_empty() && !is_there(piece)
    };
    let pieces = evidence.indexes.iter().filter_map(|index| Some((*index, piece(evidence, *index)?)));
    let mut gone: Vec<_> = pieces.filter(is_gone).collect();
    gone.sort_by_key(|(write, _)| (evidence.operation(*write).returned_at, *write));
    for (write, piece) in &gone {
        let later = read.pieces.iter().find_map(|later| {
            let writer = writes.writer(*later)?;
            evidence.precedes(*write, writer).then_some((later, writer))
        });
        if let Some((later, writer)) = later {
            let sentence = format!(
                "which lacks {} of {}, and has {} of {}, which is later",
                quoted(piece.text),
                evidence.describe(*write),
                quoted(later.text),
                evidence.describe(writer)
            );
            return Some((BreachKind::Lost, Some(*write), sentence));
        }
    }
    let (write, piece) = *gone.first()?;
    let sentence = format!("which misses {}: {} had returned before", quoted(piece.text), evidence.describe(write));
    Some((BreachKind::Stale, Some(write), sentence))
}

/// Returns true if a put may have taken effect after `operation` and before the get with the wrong result. Only puts
/// for whose value `is_meant` returns true are considered.
fn may_be_put_after(evidence: &Evidence<'_>, operation: usize, is_meant: fn(&str) -> bool) -> bool {
    evidence.indexes.iter().any(|&index| {
        let is_put = piece(evidence, index).is_some_and(|piece| piece.is_put && is_meant(piece.text));
        is_put && index != operation && !evidence.precedes(index, operation) && !evidence.is_to_come(index)
    })
}

/// Detects a get's result that contains a text which a put had overwritten before the get began.
fn overwritten(evidence: &Evidence<'_>, writes: &Writes<'_>, read: &ParsedText<'_>) -> Option<Explanation> {
    if read.base().is_none() && writes.starts(read.text).count() > 1 {
        return None; // It can be taken apart in another way.
    }
    let is_put = |index: &usize| piece(evidence, *index).is_some_and(|piece| piece.is_put);
    let puts: Vec<usize> = evidence
        .indexes
        .iter()
        .copied()
        .filter(|index| is_put(index) && evidence.precedes(*index, evidence.bad))
        .collect();
    for &piece in &read.pieces {
        let overwriter = |writer: usize| puts.iter().copied().find(|put| evidence.precedes(writer, *put));
        let writers = writes.writers(piece).iter().copied().filter(|writer| !evidence.is_to_come(*writer));
        let old: Vec<(usize, usize)> =
            writers.clone().filter_map(|writer| Some((writer, overwriter(writer)?))).collect();
        let (newer, total) = (writers.count() - old.len(), read.places(piece).len());
        if newer >= total {
            continue;
        }
        let (last, put) =
            old.into_iter().max_by_key(|(writer, _)| (evidence.operation(*writer).returned_at, *writer))?;
        let (text, put_shown) = (quoted(piece.text), evidence.describe(put));
        return Some(if newer == 0 {
            let sentence = format!("which has {text} of {}: {put_shown} had overwritten it", evidence.describe(last));
            (BreachKind::Stale, Some(put), sentence)
        } else {
            let sentence =
                format!("which has {text} {total} times, and of these only {newer} can be newer than {put_shown}");
            (BreachKind::Twice, Some(put), sentence)
        });
    }
    None
}

/// Detects a get's result that has the strings of two writes in the wrong order: the later string's write had returned
/// before the earlier string's write began.
fn reordered(evidence: &Evidence<'_>, writes: &Writes<'_>, read: &ParsedText<'_>) -> Option<Explanation> {
    // Of the pieces so far, the one whose writer began last: if any piece is wrong before a later
    // one, that one is.
    let mut last: Option<(&Piece<'_>, usize)> = None;
    for piece in &read.pieces {
        let Some(writer) = writes.writer(*piece) else { continue };
        if let Some((before, before_writer)) = last
            && evidence.precedes(writer, before_writer)
        {
            let sentence = format!(
                "which has {} before {}, but {} had returned before {} began",
                quoted(before.text),
                quoted(piece.text),
                evidence.describe(writer),
                evidence.describe(before_writer)
            );
            return Some((BreachKind::Order, Some(writer), sentence));
        }
        if last.is_none_or(|(_, before)| evidence.operation(writer).called_at >= evidence.operation(before).called_at) {
            last = Some((piece, writer));
        }
    }
    None
}

/// Detects a get's result that conflicts with the result of another get on the same key, which came earlier or
/// overlapped it.
fn contradicts_another_read(
    evidence: &Evidence<'_>,
    writes: &Writes<'_>,
    read: &ParsedText<'_>,
) -> Option<Explanation> {
    // If there are puts, two texts may be unrelated.
    if !writes.puts.is_empty() {
        return contradicts_a_longer_read(evidence, read);
    }
    for &other in evidence.indexes.iter().filter(|index| **index != evidence.bad && !evidence.is_to_come(**index)) {
        let Some(text) = returned(evidence, other).filter(|text| !read.text.starts_with(text)) else { continue };
        let Ok(seen) = writes.divide(text) else { continue };
        let reader = evidence.describe(other);
        if text.starts_with(read.text) {
            if evidence.precedes(other, evidence.bad) {
                let what = quoted(seen.pieces.get(read.pieces.len())?.text);
                let sentence = format!("which misses {what}: {reader} had returned it before");
                return Some((BreachKind::Stale, Some(other), sentence));
            }
            continue;
        }
        let at = read.pieces.iter().zip(&seen.pieces).position(|(mine, theirs)| mine != theirs)?;
        let (mine, theirs) = (read.pieces[at], seen.pieces[at]);
        let (first, second) = (quoted(mine.text), quoted(theirs.text));
        let (kind, sentence) = if !read.has_after(at, theirs) {
            (BreachKind::Lost, format!("which lacks {second} before {first}: {reader} has it there"))
        } else if seen.has_after(at, mine) {
            (BreachKind::Order, format!("which has {first} before {second}: {reader} had them the other way round"))
        } else {
            (BreachKind::Order, format!("which has {first} before {second}: {reader} has {second} there without it"))
        };
        return Some((kind, Some(other), sentence));
    }
    None
}

/// Detects a get that returned only the beginning of what an earlier get returned, with no possible put between them.
fn contradicts_a_longer_read(evidence: &Evidence<'_>, read: &ParsedText<'_>) -> Option<Explanation> {
    let longer =
        evidence.indexes.iter().copied().filter(|index| evidence.precedes(*index, evidence.bad)).find_map(|other| {
            let more = returned(evidence, other)?.strip_prefix(read.text).filter(|more| !more.is_empty())?;
            (!may_be_put_after(evidence, other, |_| true)).then_some((other, more))
        });
    let (other, more) = longer?;
    let sentence = format!("which misses {}: {} had returned it before", quoted(more), evidence.describe(other));
    Some((BreachKind::Stale, Some(other), sentence))
}
