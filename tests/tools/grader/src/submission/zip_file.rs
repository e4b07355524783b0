//! Reads a zip archive one entry at a time, without loading its central directory into memory.

use std::cell::Cell;
use std::fs::File;
use std::io::{self, BufReader, Read};

use flate2::bufread::DeflateDecoder;
use rawzip::{CompressionMethod, FileReader, ReaderAt, ZipArchive, ZipFileHeaderRecord, ZipLocator};

use super::entry_kind::Kind;
use super::meter::Meter;
use super::names::{self, EntryPath};

/// The id of the extra field in which Info-ZIP, WinZip and 7-Zip repeat a name in UTF-8.
const UNICODE_PATH: u16 = 0x7075;

pub(super) struct ZipFile(ZipArchive<ShiftedFile>);

/// Consecutive records of an archive's directory. A bulk download usually has one run for each upload.
#[derive(Clone, Copy, Debug)]
pub(super) struct Run {
    /// The place of the first record in the file.
    pub(super) offset: u64,
    pub(super) count: u64,
}

pub(super) struct ZipEntry<'a> {
    pub(super) path: EntryPath,
    pub(super) kind: Kind,
    archive: &'a ZipArchive<ShiftedFile>,
    record: ZipFileHeaderRecord<'a>,
}

/// A file whose directory seems to begin `shift` bytes later. The library lists a directory only from its beginning, which
/// would take quadratic time for a class.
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
        // In an archive that is cut off, the library may find the directory of an archive within it. Only a marker of four
        // bytes may come before the first entry.
        if run.is_none() && first_offset > 4 { Err(cut_off()) } else { Ok(Ok(())) }
    }
}

impl<'a> ZipEntry<'a> {
    fn new(archive: &'a ZipArchive<ShiftedFile>, record: ZipFileHeaderRecord<'a>) -> Self {
        let raw = record.file_path().as_bytes();
        // The field has a version and the checksum of the name for which it was written.
        let checksum = || rawzip::crc32(raw).to_le_bytes();
        let mut fields = record.extra_fields().filter(|(id, _)| id.as_u16() == UNICODE_PATH);
        let unicode = fields.find_map(|(_, field)| field.strip_prefix(&[1])?.strip_prefix(&checksum()));
        let name = names::decoded_from_zip(unicode.filter(|name| !name.is_empty()).unwrap_or(raw));
        // The upper half of the attributes is the mode of Unix, and bit 4 is the folder of DOS.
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

    /// Returns the place of the entry's record in the file, if the whole archive is being listed.
    pub(super) fn offset(&self) -> u64 {
        self.record.central_directory_offset()
    }

    /// Returns the size that the archive claims for the entry.
    pub(super) fn claimed_size(&self) -> u64 {
        self.record.uncompressed_size_hint()
    }

    /// Returns the contents. The reader fails at its end if the size or the checksum is wrong.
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
