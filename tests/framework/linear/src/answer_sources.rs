//! Finds the put or append that makes the result of a get impossible.
//!
//! A [`Breach`] identifies two calls that contradict each other. If both are gets, the problem involves a third call:
//! the write that one get observed and the other did not.

use super::checker::Breach;
use super::history::{Operation, Outcome};
use super::written_pieces::{ParsedText, Piece, Writes, returned};

/// A write whose value appears in a get's result, but should not appear there. All fields are indexes into the history.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct DisputedWrite {
    /// The put or the append.
    pub write: usize,
    /// The get whose result contains the written value.
    pub seen_by: usize,
    /// A get whose result lacks the written value, and so contradicts the result of `seen_by`.
    pub missed_by: Option<usize>,
}

/// Returns the write on which a get's incorrect result depends. Returns `None` if `breach` already names a write, or if
/// no single write can be identified. `breach` must come from checking `history`.
pub fn disputed_write(history: &[Operation], breach: &Breach) -> Option<DisputedWrite> {
    let bad = breach.first_bad;
    let text = returned(&history[bad])?;
    let writes = Writes::of(history, &on_the_key_of(history, bad));
    let alone = |write| DisputedWrite { write, seen_by: bad, missed_by: None };
    let own = match writes.divide(text) {
        Ok(own) => own,
        Err(known) => return stray_write(history, bad, &text[known..]).map(alone),
    };
    let Some(other) = breach.other else { return departing_write(history, &breach.prefix, bad).map(alone) };
    let theirs = writes.divide(returned(&history[other])?).ok()?;
    let common = own.pieces.iter().zip(&theirs.pieces).take_while(|(own, theirs)| own == theirs).count();
    let only_in = |(with, seen_by): (&ParsedText<'_>, usize), (without, missed_by): (&ParsedText<'_>, usize)| {
        let piece = with.pieces.get(common).filter(|piece| without.places(**piece).is_empty())?;
        Some(DisputedWrite { write: writes.writer(*piece)?, seen_by, missed_by: Some(missed_by) })
    };
    let both = [only_in((&theirs, other), (&own, bad)), only_in((&own, bad), (&theirs, other))];
    // A completed write is expected to appear in results, so prefer a write whose outcome is unknown.
    both.into_iter().flatten().min_by_key(|disputed| history[disputed.write].is_over())
}

/// Returns the indexes of the operations that may have changed or observed the key of the operation `get`.
pub(super) fn on_the_key_of(history: &[Operation], get: usize) -> Vec<usize> {
    let key = history[get].call.key();
    (0..history.len())
        .filter(|index| history[*index].call.key() == key && !history[*index].is_uninformative())
        .collect()
}

/// Finds a write whose value is a prefix of `rest`, but which failed or used a different key than the operation `get`.
pub(super) fn stray_write(history: &[Operation], get: usize, rest: &str) -> Option<usize> {
    let fit = |(index, write): (usize, &Operation)| {
        let piece = Piece::of(write).filter(|piece| !piece.text.is_empty() && rest.starts_with(piece.text))?;
        let is_rejected = write.outcome == Outcome::Failed && write.call.key() == history[get].call.key();
        let is_stray = is_rejected || write.call.key() != history[get].call.key();
        (is_stray && !history[get].precedes(write)).then_some((piece.text.len(), is_rejected, index))
    };
    history.iter().enumerate().filter_map(fit).max().map(|(.., index)| index)
}

/// Returns the first write in the result of `get` that is not at the same position in the order `prefix`. If all of
/// them match, returns the last write in the result.
pub(super) fn departing_write(history: &[Operation], prefix: &[usize], get: usize) -> Option<usize> {
    let writes = Writes::of(history, &on_the_key_of(history, get));
    let read = writes.divide(returned(&history[get])?).ok().filter(|read| read.is_only_way)?;
    let on_key =
        prefix.iter().map(|index| &history[*index]).filter(|placed| placed.call.key() == history[get].call.key());
    let placed = Vec::from_iter(on_key.filter_map(Piece::of));
    let since_put = &placed[placed.iter().rposition(|piece| piece.is_put).unwrap_or(0)..];
    let common = read.pieces.iter().zip(since_put).take_while(|(own, placed)| own == placed).count();
    writes.writer(*read.pieces.get(common).or(read.pieces.last())?)
}
