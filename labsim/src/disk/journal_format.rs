//! Encodes and parses the journal file of a disk: a header, and one record for each sync.
//!
//! ```text
//! journal = "RAFTLAB\n"  version:u32  salt:u32  crc:u32  record..  zeros
//! record  = frame  change..  frame                  the same frame twice
//! frame   = 0xA5  number:u64  length:u64  crc of the changes:u32  crc:u32  0xA5
//! change  = 0  name  kept:u64  bytes                keep the first `kept` bytes and append `bytes`
//!         | 1  name  number:u64  length:u64  crc:u32    replace the file with this blob
//! ```
//!
//! Integers are little-endian. Names and byte strings are prefixed with their length as a `u64`. Checksums are CRC-32.
//! A frame's checksum is seeded with the journal's random salt, so that user data is not mistaken for a frame. The
//! first record contains all files, and is synced before the journal is renamed into place.
//!
//! # Torn writes and corruption
//!
//! A crash can tear only the last record. The sync that wrote it never returned, so the record can safely be discarded.
//! Any other fault may have destroyed synced data. Records are written over zeros, and disks write whole sectors. An
//! invalid record therefore counts as torn only if nothing follows it, and its end or one of its sectors is missing. If
//! its first frame is invalid, the missing part must be in that frame.
//!
//! Corruption can look like a torn write if it leaves only zeros, or if it affects a last record whose data contains an
//! all-zero sector. Code that discards a record must therefore save its bytes and warn that synced data may have been
//! lost.

use super::large_files::BlobId;

const MAGIC: &[u8; 8] = b"RAFTLAB\n";
/// The format version that this release writes. It can also read all earlier versions.
pub(super) const VERSION: u32 = 1;
const HEADER_BYTES: usize = 20;
const FRAME_BYTES: usize = 26;
/// The marker byte at the start and end of each journal record. A single bit flip cannot turn it into zero, which would
/// look like unwritten space.
const MARK: u8 = 0xA5;
/// The smallest unit that a disk writes.
const SECTOR_BYTES: usize = 512;

/// A change to one file in a journal record: either new bytes after an unchanged prefix, or a reference to a large file
/// ("blob") that holds the new contents.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Edit<'a> {
    Write { kept: usize, bytes: &'a [u8] },
    Blob(BlobId),
}

/// Why a journal cannot be used.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Unreadable {
    /// The header or the record at this byte offset is damaged.
    Damaged(usize),
    /// The journal has this version, which is newer than this release can read.
    Newer(u32),
}

/// The end of a journal: where the next record goes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct End {
    pub(super) salt: u32,
    number: u64,
    /// The byte offset at which the journal's last record begins.
    pub(super) last_at: usize,
    pub(super) at: usize,
}

struct Frame {
    number: u64,
    length: usize,
    crc: u32,
}

/// Returns the header of a new journal, and the position for its first record.
pub(super) fn header(salt: u32) -> (Vec<u8>, End) {
    let mut header = [&MAGIC[..], &VERSION.to_le_bytes(), &salt.to_le_bytes()].concat();
    header.extend(crc32fast::hash(&header).to_le_bytes());
    (header, End { salt, number: 0, last_at: 0, at: HEADER_BYTES })
}

/// Encodes an edit of the file `name`, and appends it to the `changes` of a record.
pub(super) fn push(changes: &mut Vec<u8>, name: &str, edit: Edit<'_>) {
    let number = |number: usize| (number as u64).to_le_bytes();
    changes.push(u8::from(matches!(edit, Edit::Blob(_))));
    changes.extend(number(name.len()));
    changes.extend(name.bytes());
    match edit {
        Edit::Write { kept, bytes } => {
            changes.extend(number(kept));
            changes.extend(number(bytes.len()));
            changes.extend_from_slice(bytes);
        }
        Edit::Blob(blob) => {
            changes.extend(blob.number.to_le_bytes());
            changes.extend(number(blob.len));
            changes.extend(blob.crc.to_le_bytes());
        }
    }
}

impl End {
    /// Encodes `changes` as the journal's next record, and advances this position past that record.
    pub(super) fn record(&mut self, changes: &[u8]) -> Vec<u8> {
        let mut frame = vec![MARK];
        frame.extend(self.number.to_le_bytes());
        frame.extend((changes.len() as u64).to_le_bytes());
        frame.extend(crc32fast::hash(changes).to_le_bytes());
        frame.extend(self.checksum(&frame).to_le_bytes());
        frame.push(MARK);
        self.advance(changes);
        [&frame, changes, &frame].concat()
    }

    fn advance(&mut self, changes: &[u8]) {
        self.number += 1;
        self.last_at = self.at;
        self.at += changes.len() + 2 * FRAME_BYTES;
    }

    fn checksum(&self, bytes: &[u8]) -> u32 {
        let mut hasher = crc32fast::Hasher::new_with_initial(self.salt);
        hasher.update(bytes);
        hasher.finalize()
    }

    /// Parses the header or trailer of a journal record (both have the same "frame" format) at the start of `bytes`.
    /// Returns `None` if its markers or its checksum are wrong.
    fn frame(&self, bytes: &[u8]) -> Option<Frame> {
        let [MARK, fields @ .., MARK] = bytes.get(..FRAME_BYTES)? else { return None };
        let mut fields = Fields(fields);
        let frame = Frame { number: fields.u64()?, length: fields.length()?, crc: fields.u32()? };
        (fields.u32()? == self.checksum(&bytes[..FRAME_BYTES - 5])).then_some(frame)
    }

    /// Returns the encoded changes of the next record, or `None` if that record is incomplete or corrupt.
    fn changes<'a>(&self, journal: &'a [u8]) -> Option<&'a [u8]> {
        let mut rest = Fields(&journal[self.at..]);
        let first = rest.take(FRAME_BYTES)?;
        let frame = self.frame(first).filter(|frame| frame.number == self.number)?;
        let changes = rest.take(frame.length)?;
        (rest.take(FRAME_BYTES)? == first && crc32fast::hash(changes) == frame.crc).then_some(changes)
    }

    /// Returns true if the bytes after the last complete record look like a write that a crash has interrupted, rather
    /// than like corruption.
    fn is_torn(&self, journal: &[u8]) -> bool {
        let frames: Vec<Frame> = (self.at..journal.len()).filter_map(|at| self.frame(&journal[at..])).collect();
        if self.number == 0 || frames.iter().any(|frame| frame.number > self.number) {
            return false;
        }
        let rest = &journal[self.at..];
        if self.frame(rest).is_none() && !self.is_partially_written(rest, FRAME_BYTES) {
            return false;
        }
        let Some(own) = frames.iter().find(|frame| frame.number == self.number) else { return true };
        let length = own.length.saturating_add(2 * FRAME_BYTES);
        is_zero(rest.get(length..).unwrap_or_default()) && self.is_partially_written(rest, length)
    }

    /// Returns true if the first `length` bytes of `rest`, the remainder of the journal, appear to be only partially
    /// written: either the data ends early, or one of its sectors is all zeros.
    fn is_partially_written(&self, rest: &[u8], length: usize) -> bool {
        if is_zero(rest.get(length - 1..).unwrap_or_default()) {
            return true;
        }
        let (first, others) = rest.split_at((SECTOR_BYTES - self.at % SECTOR_BYTES).min(rest.len()));
        let count = length.saturating_sub(first.len()).div_ceil(SECTOR_BYTES);
        is_zero(first) || others.chunks(SECTOR_BYTES).take(count).any(is_zero)
    }
}

fn is_zero(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| *byte == 0)
}

/// Calls `apply` for every change in the journal's complete records, in order.
pub(super) fn read<'a>(journal: &'a [u8], mut apply: impl FnMut(&'a str, Edit<'a>)) -> Result<End, Unreadable> {
    let (version, salt) = read_header(journal).ok_or(Unreadable::Damaged(0))?;
    if version > VERSION {
        return Err(Unreadable::Newer(version));
    }
    let mut end = End { salt, number: 0, last_at: 0, at: HEADER_BYTES };
    while let Some(changes) = end.changes(journal) {
        let mut fields = Fields(changes);
        while !fields.0.is_empty() {
            let (name, edit) = fields.change().ok_or(Unreadable::Damaged(end.at))?;
            apply(name, edit);
        }
        end.advance(changes);
    }
    if end.is_torn(journal) { Ok(end) } else { Err(Unreadable::Damaged(end.at)) }
}

fn read_header(journal: &[u8]) -> Option<(u32, u32)> {
    let mut fields = Fields(journal.strip_prefix(MAGIC)?);
    let version = fields.u32()?;
    let salt = fields.u32()?;
    (fields.u32()? == crc32fast::hash(&journal[..HEADER_BYTES - 4])).then_some((version, salt))
}

/// A cursor that parses fields from the front of a byte slice.
struct Fields<'a>(&'a [u8]);

impl<'a> Fields<'a> {
    fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        self.0.split_off(..count)
    }

    fn u32(&mut self) -> Option<u32> {
        Some(u32::from_le_bytes(self.take(4)?.try_into().ok()?))
    }

    fn u64(&mut self) -> Option<u64> {
        Some(u64::from_le_bytes(self.take(8)?.try_into().ok()?))
    }

    fn length(&mut self) -> Option<usize> {
        self.u64()?.try_into().ok()
    }

    fn bytes(&mut self) -> Option<&'a [u8]> {
        self.length().and_then(|length| self.take(length))
    }

    fn change(&mut self) -> Option<(&'a str, Edit<'a>)> {
        let kind = self.take(1)?;
        let name = std::str::from_utf8(self.bytes()?).ok()?;
        match kind {
            [0] => Some((name, Edit::Write { kept: self.length()?, bytes: self.bytes()? })),
            [1] => Some((name, Edit::Blob(BlobId { number: self.u64()?, len: self.length()?, crc: self.u32()? }))),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::sample::Index;
    use proptest::test_runner::RngSeed;

    use super::*;

    /// Builds a journal with one record for each write. Returns it with the byte range of its last record.
    fn journal(writes: &[Vec<u8>]) -> (Vec<u8>, std::ops::Range<usize>) {
        let (mut journal, mut end) = header(7);
        let mut last = 0;
        for bytes in writes {
            let mut changes = Vec::new();
            push(&mut changes, "log", Edit::Write { kept: 0, bytes });
            last = end.at;
            journal.extend(end.record(&changes));
        }
        journal.extend([0; 600]);
        (journal, last..end.at)
    }

    fn writes_in(journal: &[u8]) -> Result<Vec<Vec<u8>>, Unreadable> {
        let mut writes = Vec::new();
        read(journal, |_, edit| {
            writes.extend(if let Edit::Write { bytes, .. } = edit { Some(bytes.to_vec()) } else { None })
        })?;
        Ok(writes)
    }

    fn writes() -> impl Strategy<Value = Vec<Vec<u8>>> {
        prop::collection::vec(prop_oneof![0..9_usize, 0..1500_usize].prop_map(|len| vec![MARK; len]), 2..5)
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn a_flipped_bit_is_damage_in_the_last_record_too(writes in writes(), at: Index, bit in 0..8_u8) {
            let (mut journal, last) = journal(&writes);
            prop_assert_eq!(writes_in(&journal), Ok(writes));
            journal[at.index(last.end)] ^= 1_u8 << bit;
            prop_assert!(matches!(writes_in(&journal), Err(Unreadable::Damaged(_))));
        }

        #[test]
        fn only_the_torn_record_is_discarded(writes in writes(), at: Index, how in 0..3) {
            let (mut journal, last) = journal(&writes);
            let at = last.start + at.index(last.len());
            let sector = at - at % SECTOR_BYTES;
            match how {
                0 => journal.truncate(at),
                1 => journal[at..].fill(0),
                _ => journal[sector.max(last.start)..sector + SECTOR_BYTES].fill(0),
            }
            prop_assert_eq!(writes_in(&journal), Ok(writes[..writes.len() - 1].to_vec()));
        }

        #[test]
        fn a_hole_before_the_last_record_is_damage(writes in writes(), at: Index) {
            let (mut journal, last) = journal(&writes);
            journal[at.index(last.start)..last.start].fill(0);
            prop_assert!(matches!(writes_in(&journal), Err(Unreadable::Damaged(_))));
        }

        #[test]
        fn noise_up_to_the_end_is_damage_wherever_it_begins(writes in writes(), at: Index, noise in 1..MARK) {
            let (mut journal, last) = journal(&writes);
            journal[at.index(last.end)..last.end].fill(noise);
            prop_assert!(matches!(writes_in(&journal), Err(Unreadable::Damaged(_))));
        }

        #[test]
        fn any_sectors_of_the_last_record_may_be_missing(writes in writes(), missing in 1..32_u8) {
            let (mut journal, last) = journal(&writes);
            let is_missing = |at: &usize| missing >> (at / SECTOR_BYTES - last.start / SECTOR_BYTES) & 1 == 1;
            let is_torn = last.clone().filter(is_missing).map(|at| journal[at] = 0).count() > 0;
            prop_assert_eq!(writes_in(&journal), Ok(writes[..writes.len() - usize::from(is_torn)].to_vec()));
        }

        #[test]
        fn arbitrary_bytes_are_rejected(bytes: Vec<u8>) {
            prop_assert_eq!(writes_in(&bytes), Err(Unreadable::Damaged(0)));
        }
    }

    #[test]
    fn a_newer_version_is_reported() {
        let mut header = [&MAGIC[..], &[2, 0, 0, 0], &[0; 4]].concat();
        header.extend(crc32fast::hash(&header).to_le_bytes());
        assert_eq!(writes_in(&header), Err(Unreadable::Newer(2)));
    }
}
