//! Reads a zip archive one entry at a time, without loading its central directory into memory.

use std::cell::Cell;
use std::fs::File;
use std::io::{self, BufReader, Read};

use flate2::bufread::DeflateDecoder;
use rawzip::{CompressionMethod, FileReader, ReaderAt, ZipArchive, ZipFileHeaderRecord, ZipLocator};

use super::entry_kind::Kind;
use super::meter::Meter;
use super::names::{self, EntryPath};

/// The ID of the extra field in which Info-ZIP, WinZip and 7-Zip store a UTF-8 copy of the name.
const UNICODE_PATH: u16 = 0x7075;

pub(super) struct ZipFile(ZipArchive<ShiftedFile>);

/// A range of consecutive central directory records. A bulk download usually has one range for each upload.
#[derive(Clone, Copy, Debug)]
pub(super) struct Run {
    /// The file offset of the first record.
    pub(super) offset: u64,
    pub(super) count: u64,
}

pub(super) struct ZipEntry<'a> {
    pub(super) path: EntryPath,
    pub(super) kind: Kind,
    archive: &'a ZipArchive<ShiftedFile>,
    record: ZipFileHeaderRecord<'a>,
}

/// A file whose central directory appears to start `shift` bytes later. `rawzip` can list a directory only from the
/// start, so without the shift, reading each student's entries would take quadratic time for a class.
struct ShiftedFile {
    file: FileReader,
    directory: u64,
    shift: Cell<u64>,
}

impl ZipFile {
    pub(super) fn open(file: File) -> io::Result<Self> {
        let length = file.metadata()?.len();
        let file = ShiftedFile { file: file.into(), directory: 0, shift: Cell::new(0) };
        let mut buffer = vec![0; rawzip::RECOMMENDED_BUFFER_SIZE];
        let mut archive = ZipLocator::new().locate_in_reader(file, &mut buffer, length).map_err(|_| cut_off())?;
        archive.get_mut().directory = archive.directory_offset();
        Ok(Self(archive))
    }

    /// Calls `visit` with each entry of `run`, or of the whole archive. The inner result is the first error of `visit`.
    pub(super) fn each<E>(
        &self,
        run: Option<Run>,
        mut visit: impl FnMut(ZipEntry<'_>) -> Result<(), E>,
    ) -> io::Result<Result<(), E>> {
        let file = self.0.get_ref();
        file.shift.set(run.map_or(0, |run| run.offset.saturating_sub(file.directory)));
        let mut buffer = vec![0; rawzip::MAX_CENTRAL_DIRECTORY_RECORD_SIZE];
        let mut records = self.0.entries(&mut buffer);
        let mut first_offset = file.directory;
        for _ in 0..run.map_or(u64::MAX, |run| run.count) {
            let Some(record) = records.next_entry().map_err(io::Error::other)? else { break };
            first_offset = first_offset.min(record.local_header_offset());
            if let Err(error) = visit(ZipEntry::new(&self.0, record)) {
                return Ok(Err(error));
            }
        }
        // In a truncated archive, `rawzip` may find the directory of a nested archive instead. Detect this from the
        // offset of the first entry, which can be preceded only by a four-byte marker.
        if run.is_none() && first_offset > 4 { Err(cut_off()) } else { Ok(Ok(())) }
    }
}

impl<'a> ZipEntry<'a> {
    fn new(archive: &'a ZipArchive<ShiftedFile>, record: ZipFileHeaderRecord<'a>) -> Self {
        let raw = record.file_path().as_bytes();
        // The field starts with a version byte and the checksum of the raw name that it replaces.
        let checksum = || rawzip::crc32(raw).to_le_bytes();
        let mut fields = record.extra_fields().filter(|(id, _)| id.as_u16() == UNICODE_PATH);
        let unicode = fields.find_map(|(_, field)| field.strip_prefix(&[1])?.strip_prefix(&checksum()));
        let name = names::decoded_from_zip(unicode.filter(|name| !name.is_empty()).unwrap_or(raw));
        // The upper 16 bits of the attributes hold the Unix mode, and bit 4 is the DOS directory flag.
        let attributes = record.external_attributes();
        let kind = match (attributes >> 16) & 0o170_000 {
            0o120_000 => Kind::Link,
            _ if name.ends_with(['/', '\\']) || attributes & 0x10 != 0 => Kind::Folder,
            0o040_000 => Kind::Folder,
            0 | 0o100_000 => Kind::File,
            _ => Kind::Special,
        };
        Self { path: EntryPath::parse(&name), kind, archive, record }
    }

    /// Returns the file offset of the entry's record. It is valid only while the whole archive is being listed.
    pub(super) fn offset(&self) -> u64 {
        self.record.central_directory_offset()
    }

    pub(super) fn claimed_size(&self) -> u64 {
        self.record.uncompressed_size_hint()
    }

    /// Returns a reader for the contents, which fails at the end if the size or checksum is wrong.
    pub(super) fn open(&self, meter: &'a Meter) -> io::Result<Box<dyn Read + 'a>> {
        if self.record.flags().is_encrypted() {
            return Err(io::Error::other("it is encrypted with a password"));
        }
        let entry = self.archive.get_entry(self.record.wayfinder()).map_err(io::Error::other)?;
        let packed = meter.count(entry.reader());
        match self.record.compression_method() {
            CompressionMethod::STORE => Ok(Box::new(entry.verifying_reader(packed))),
            CompressionMethod::DEFLATE => {
                Ok(Box::new(entry.verifying_reader(meter.count(DeflateDecoder::new(BufReader::new(packed))))))
            }
            method => Err(io::Error::other(format!("it uses compression method {method} instead of Deflate"))),
        }
    }
}

impl ReaderAt for ShiftedFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let shift = if offset >= self.directory { self.shift.get() } else { 0 };
        self.file.read_at(buffer, offset.saturating_add(shift))
    }
}

fn cut_off() -> io::Error {
    io::Error::other("the end of the archive is missing")
}
