//! Defines [`Meter`], which limits how many bytes can be read and decompressed.

use std::cell::Cell;
use std::io::{self, Read};

/// Counts the bytes read through the readers that it wraps, and makes them fail once a limit is exceeded.
pub(super) struct Meter {
    /// The bytes that remain, or `None` once a reader has gone past the limit.
    pub(super) left: Cell<Option<u64>>,
    pub(super) has_ended: Cell<bool>,
}

struct Metered<'a, R> {
    reader: R,
    meter: &'a Meter,
}

impl Meter {
    pub(super) fn new(bytes_max: u64) -> Self {
        Self { left: Cell::new(Some(bytes_max)), has_ended: Cell::new(false) }
    }

    pub(super) fn count<R: Read>(&self, reader: R) -> impl Read {
        Metered { reader, meter: self }
    }
}

impl<R: Read> Read for Metered<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.reader.read(buffer)?;
        if count == 0 && !buffer.is_empty() {
            self.meter.has_ended.set(true);
        }
        let left = self.meter.left.get().and_then(|left| left.checked_sub(count as u64));
        self.meter.left.set(left);
        left.map(|_| count).ok_or_else(|| io::Error::other("part of the archive is too long"))
    }
}
