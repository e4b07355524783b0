//! Explains what is wrong with the string that a get returned.
//!
//! A valid result consists of the value of the last put, if any, followed by the appended values. This module splits
//! the result into those pieces, trying the longest first. If each piece was written only once, as is the case for the
//! labs' clients, the split is unique. The module then checks which client wrote each piece and when, and whether any
//! missing write should have been visible. If the split is ambiguous, these checks draw no conclusion.

use super::answer_sources::stray_write;
use super::checker::BreachKind;
use super::explain::{Evidence, Explanation};
use super::history::quoted;
use super::written_pieces::{ParsedText, Piece, Start, Writes, returned};

/// Explains a get's wrong result by trying the common kinds of violation. Returns `None` if none can be proven.
pub(super) fn explain(evidence: &Evidence<'_>) -> Option<Explanation> {
    if !evidence.object.initial().is_empty() {
        return None; // The text may begin with the initial value, which no client wrote.
    }
    let text = returned(&evidence.history[evidence.bad])?;
    let writes = Writes::of(evidence.history, &evidence.indexes);
    let shown = format!("returned {}", quoted(text));
    let read = match writes.divide(text) {
        Ok(read) => read,
        Err(known) => {
            let sentence = match known {
                0 => format!("{shown}, which nobody wrote"),
                _ => format!("{shown}, but nobody wrote {}", quoted(&text[known..])),
            };
            let stray = stray_write(evidence.history, evidence.bad, &text[known..]);
            let source = stray.map_or_else(String::new, |write| evidence.describe_stray(write));
            return Some((BreachKind::FromNowhere, None, sentence + &source));
        }
    };
    if !read.is_only_way {
        return None;
    }
    let checks =
        [duplicated, from_the_future, missing, overwritten, reordered, contradicts_another_read, replaced_for_a_read];
    let (kind, other, sentence) = checks.iter().find_map(|check| check(evidence, &writes, &read))?;
    Some((kind, other, format!("{shown}, {sentence}")))
}

/// Detects a get's result that contains an appended string more often than clients wrote it.
fn duplicated(evidence: &Evidence<'_>, writes: &Writes<'_>, read: &ParsedText<'_>) -> Option<Explanation> {
    // Find the first occurrence of a piece that exceeds the number of times that it was written.
    let is_too_much = |(position, piece): &(usize, &Piece<'_>)| {
        read.places(**piece).get(writes.writers(**piece).len()) == Some(position)
    };
    let (_, &piece) = read.pieces.iter().enumerate().find(is_too_much)?;
    let (text, total, writers) = (quoted(piece.text), read.places(piece).len(), writes.writers(piece));
    let last = *writers.last()?;
    let sentence = match writers.len() {
        1 => format!("which contains {text} {total} times: {} took effect more than once", evidence.describe(last)),
        times => format!(
            "which contains {text} {total} times, but it was appended only {times} times, most recently by {}",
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
            let what = if read.pieces.len() == 1 { "which".to_owned() } else { format!("but {}", quoted(piece.text)) };
            let sentence = format!("{what} was not written until later, by {}", evidence.describe(first));
            return Some((BreachKind::FromTheFuture, Some(first), sentence));
        }
    }
    None
}

/// Detects a get's result that lacks a write which had completed before the get began. It skips a write that the
/// result's own put may have overwritten, or that another put surely has.
fn missing(evidence: &Evidence<'_>, writes: &Writes<'_>, read: &ParsedText<'_>) -> Option<Explanation> {
    // A write may have been overwritten by the put that starts the result, unless it definitely came after that put.
    let hiders = read.base().map(|base| writes.writers(base));
    let is_hidden = |write: usize| match hiders {
        Some(hiders) => hiders.iter().any(|base| *base == write || !evidence.precedes(*base, write)),
        None => may_be_put_after(evidence, write, str::is_empty), // An empty put leaves no trace in the result.
    };
    // If several clients appended the same string, any occurrence in the result may be from this append.
    let is_there = |piece: Piece<'_>| {
        if piece.is_put { read.text.starts_with(piece.text) } else { !read.places(piece).is_empty() }
    };
    let pieces = evidence.indexes.iter().filter_map(|index| Some((*index, Piece::of(&evidence.history[*index])?)));
    let completed = pieces.filter(|(write, _)| evidence.precedes(*write, evidence.bad));
    let puts = completed.clone().filter(|(_, piece)| piece.is_put).map(|(put, _)| put);
    let last_put = puts.max_by_key(|put| evidence.operation(*put).called_at);
    let is_gone = |&(write, piece): &(usize, Piece<'_>)| {
        let is_overwritten = last_put.is_some_and(|put| evidence.precedes(write, put));
        !is_overwritten && !is_hidden(write) && !piece.text.is_empty() && !is_there(piece)
    };
    let mut gone: Vec<_> = completed.filter(is_gone).collect();
    // The last put comes first, because it may have overwritten the writes that overlap it.
    gone.sort_by_key(|(write, _)| (Some(*write) != last_put, evidence.operation(*write).returned_at, *write));
    for (write, piece) in &gone {
        let later = read.pieces.iter().find_map(|later| {
            let writer = writes.writer(*later)?;
            evidence.precedes(*write, writer).then_some((later, writer))
        });
        if let Some((later, writer)) = later {
            let sentence = format!(
                "which is missing {} from {} but contains the later {} from {}",
                quoted(piece.text),
                evidence.describe(*write),
                quoted(later.text),
                evidence.describe(writer)
            );
            return Some((BreachKind::Lost, Some(*write), sentence));
        }
    }
    let (write, piece) = *gone.first()?;
    let sentence =
        format!("which is missing {}, although {} had already returned", quoted(piece.text), evidence.describe(write));
    Some((BreachKind::Stale, Some(write), sentence))
}

/// Returns true if a put may have taken effect after `operation` and before the get with the wrong result. Only puts
/// for whose value `is_meant` returns true are considered.
fn may_be_put_after(evidence: &Evidence<'_>, operation: usize, is_meant: fn(&str) -> bool) -> bool {
    evidence.indexes.iter().any(|&index| {
        let is_put = Piece::of(&evidence.history[index]).is_some_and(|piece| piece.is_put && is_meant(piece.text));
        is_put && index != operation && !evidence.precedes(index, operation) && !evidence.is_to_come(index)
    })
}

/// Detects a get's result that contains a text which a put had overwritten before the get began.
fn overwritten(evidence: &Evidence<'_>, writes: &Writes<'_>, read: &ParsedText<'_>) -> Option<Explanation> {
    if read.base().is_none() && writes.starts(read.text).count() > 1 {
        return None; // The result may also begin with a put, so the split is ambiguous.
    }
    let is_put = |index: &usize| Piece::of(&evidence.history[*index]).is_some_and(|piece| piece.is_put);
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
            let sentence = format!(
                "which contains {text} from {}, although {put_shown} had overwritten it",
                evidence.describe(last)
            );
            (BreachKind::Stale, Some(put), sentence)
        } else {
            let sentence =
                format!("which contains {text} {total} times, but only {newer} of them can be newer than {put_shown}");
            (BreachKind::Twice, Some(put), sentence)
        });
    }
    None
}

/// Detects a get's result that has the strings of two writes in the wrong order: the later string's write had returned
/// before the earlier string's write began.
fn reordered(evidence: &Evidence<'_>, writes: &Writes<'_>, read: &ParsedText<'_>) -> Option<Explanation> {
    // Among the pieces so far, track the one whose write began last. If any of them is out of order with a later piece,
    // then this one is too.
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
    if !writes.puts.is_empty()
        && let Some(explanation) = contradicts_a_longer_read(evidence, read)
    {
        return Some(explanation);
    }
    for &other in evidence.indexes.iter().filter(|index| **index != evidence.bad && !evidence.is_to_come(**index)) {
        let Some(text) = returned(&evidence.history[other]).filter(|text| !read.text.starts_with(text)) else {
            continue;
        };
        let Ok(seen) = writes.divide(text) else { continue };
        // Two results can be compared only if both were built by appending to the same put.
        let start = writes.start_of(read);
        if !writes.puts.is_empty() && (start.is_none() || writes.start_of(&seen) != start) {
            continue;
        }
        let reader = evidence.describe(other);
        if text.starts_with(read.text) {
            if evidence.precedes(other, evidence.bad) {
                let what = quoted(seen.pieces.get(read.pieces.len())?.text);
                let sentence = format!("which is missing {what}, although {reader} had already seen it");
                return Some((BreachKind::Stale, Some(other), sentence));
            }
            continue;
        }
        let at = read.pieces.iter().zip(&seen.pieces).position(|(mine, theirs)| mine != theirs)?;
        let (mine, theirs) = (read.pieces[at], seen.pieces[at]);
        let (first, second) = (quoted(mine.text), quoted(theirs.text));
        let (kind, sentence) = if !read.has_after(at, theirs) {
            (BreachKind::Lost, format!("which is missing {second} before {first}, although {reader} saw it there"))
        } else if seen.has_after(at, mine) {
            (BreachKind::Order, format!("which has {first} before {second}, but {reader} saw the opposite order"))
        } else {
            (
                BreachKind::Order,
                format!("which has {first} before {second}, but {reader} saw {second} with no {first} before it"),
            )
        };
        return Some((kind, Some(other), sentence));
    }
    None
}

/// Detects a get that returned only the beginning of what an earlier get returned, with no possible put between them.
fn contradicts_a_longer_read(evidence: &Evidence<'_>, read: &ParsedText<'_>) -> Option<Explanation> {
    let longer =
        evidence.indexes.iter().copied().filter(|index| evidence.precedes(*index, evidence.bad)).find_map(|other| {
            let more = returned(&evidence.history[other])?.strip_prefix(read.text).filter(|more| !more.is_empty())?;
            (!may_be_put_after(evidence, other, |_| true)).then_some((other, more))
        });
    let (other, more) = longer?;
    let sentence =
        format!("which is missing {}, although {} had already seen it", quoted(more), evidence.describe(other));
    Some((BreachKind::Stale, Some(other), sentence))
}

/// Detects a result that begins with a put's value, although an earlier get saw that value replaced by a newer put.
fn replaced_for_a_read(evidence: &Evidence<'_>, writes: &Writes<'_>, read: &ParsedText<'_>) -> Option<Explanation> {
    let own = writes.start_of(read)?;
    let start_of = |get: &usize| {
        let seen = writes.divide(returned(&evidence.history[*get])?).ok()?;
        Some((*get, writes.start_of(&seen)?))
    };
    let reads = Vec::from_iter(evidence.indexes.iter().filter_map(start_of));
    // The put has taken effect by the time that it returns, or that a get returns its value.
    let witnesses = reads.iter().filter(|(_, start)| *start == own).map(|(get, _)| *get).chain(own.put());
    let witness = witnesses.min_by_key(|witness| evidence.operation(*witness).end())?;
    let is_between =
        |get: usize| (own == Start::Empty || evidence.precedes(witness, get)) && evidence.precedes(get, evidence.bad);
    let &(reader, found) = reads.iter().rfind(|(get, start)| *start != own && is_between(*get))?;
    let value = |start: Start| match start {
        Start::Put(put) => format!("the value from {}", evidence.describe(put)),
        Start::Empty => "the value from before any put".to_owned(),
    };
    let sentence = format!(
        "which contains {}, but {} had already seen it replaced by {}",
        value(own),
        evidence.describe(reader),
        value(found)
    );
    Some((BreachKind::Stale, Some(reader), sentence))
}
