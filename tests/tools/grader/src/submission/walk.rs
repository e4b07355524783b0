//! Traverses a student's uploads, including nested archives, in a single pass and within resource limits.
//!
//! An archive is treated as a folder of the same name, so every file has a single path, such as
//! `lab.zip/raft/src/lib.rs`. The functions in this module return an error only if a problem invalidates the entire
//! submission. Other problems are recorded in [`Copies`], and matter only if they affect the sources selected for
//! grading.

use std::fs::File;
use std::io::{self, BufReader, Read, Write};
use std::path::Path;

use flate2::read::GzDecoder;

use super::contents::Contents;
use super::copies::{Copies, Role};
use super::defect::Defect;
use super::entry_kind::Kind;
use super::format::{self, Format};
use super::meter::Meter;
use super::names::{self, EntryPath, shown};
use super::upload::{Packed, Upload};
use super::zip_file::{ZipEntry, ZipFile};
use crate::status::Status;

/// The maximum nesting depth of archives, not counting the bulk download.
const NESTING_MAX: usize = 3;
/// The maximum nesting depth of folders on disk.
const DEPTH_MAX: usize = 64;
/// The maximum size of one tar entry's headers, which the `tar` crate reads into memory.
const TAR_HEADERS_MAX: u64 = 1 << 20;

#[derive(Clone, Copy)]
pub(super) struct Limits {
    /// The maximum total number of bytes read and decompressed. This also limits the size of an archive.
    pub(super) bytes: u64,
    /// The maximum total size that zip entries may declare. It exceeds `bytes`, as skipped entries are not read.
    pub(super) claimed_bytes: u64,
    pub(super) entries: usize,
}

struct Walk<'a> {
    copies: Copies<'a>,
    limits: Limits,
    meter: &'a Meter,
    entry_count: usize,
    claimed_bytes: u64,
    nesting: usize,
}

/// Reads the sources of `crates` from the uploads of one student.
pub(super) fn read(uploads: &[Upload], crates: &[String], limits: Limits) -> Result<Contents, Defect> {
    collect(uploads, Copies::new(crates), limits)
}

/// Reads the crate `name` from a `src` folder with any parent. Returns `None` unless one is selected and has `lib.rs`.
pub(super) fn read_bare(uploads: &[Upload], name: &String) -> Option<Contents> {
    let contents = collect(uploads, Copies::of_bare_src(name), Limits::USUAL).ok()?;
    contents.files.contains_key(&Path::new(name).join("src/lib.rs")).then_some(contents)
}

fn collect(uploads: &[Upload], copies: Copies<'_>, limits: Limits) -> Result<Contents, Defect> {
    let meter = &Meter::new(limits.bytes);
    let mut walk = Walk { copies, limits, meter, entry_count: 0, claimed_bytes: 0, nesting: 0 };
    for upload in uploads {
        match &upload.packed {
            None => walk.on_disk(std::slice::from_ref(&upload.name), upload)?,
            Some(packed) => walk.in_bulk(upload, packed)?,
        }
    }
    walk.copies.choose(uploads)
}

impl Limits {
    pub(super) const USUAL: Self = Self { bytes: 2 << 30, claimed_bytes: 4 << 30, entries: 200_000 };
}

impl Walk<'_> {
    fn on_disk(&mut self, path: &[String], upload: &Upload) -> Result<(), Defect> {
        let role = self.admit(path, upload.kind)?;
        match upload.kind {
            _ if role == Role::Skipped => Ok(()),
            Kind::File if role == Role::Other => self.archive_on_disk(path, upload),
            Kind::Folder if path.len() > DEPTH_MAX => self.fail(path, &io::Error::other("it is nested too deeply")),
            Kind::Folder => {
                let children = match Upload::all_in(&upload.path, self.limits.entries) {
                    Ok(children) => children,
                    Err(error) => return self.fail(path, &error),
                };
                children.iter().try_for_each(|child| {
                    // Some programs unpack an archive from Windows into files with names such as `raft\src\lib.rs`.
                    self.on_disk(&joined(path, &EntryPath::parse(&child.name))?, child)
                })
            }
            _ => self.file(path, role, File::open(&upload.path)),
        }
    }

    /// Traverses a file on disk if it is an archive. A zip archive is read in place, without a temporary copy.
    fn archive_on_disk(&mut self, path: &[String], upload: &Upload) -> Result<(), Defect> {
        let opened =
            File::open(&upload.path).and_then(|mut file| Ok((format::sniff(&mut file)?, file.metadata()?.len(), file)));
        match opened {
            Err(error) => self.fail(path, &error),
            Ok(((Format::Zip | Format::Tar | Format::Gzip, _), size, _)) if size > self.limits.bytes => {
                Err(self.too_many_bytes())
            }
            Ok(((Format::Zip, _), _, file)) => self.nested(path, |walk| walk.zip(path, file)),
            Ok(((_, head), _, file)) => self.archive(path, &mut self.meter.count(head.chain(BufReader::new(file)))),
        }
    }

    fn in_bulk(&mut self, upload: &Upload, packed: &Packed) -> Result<(), Defect> {
        let path = std::slice::from_ref(&upload.name);
        let walked = File::open(&upload.path).and_then(ZipFile::open).and_then(|zip| {
            for run in &packed.runs {
                let walked = zip.each(Some(*run), |entry| {
                    let whole = joined(&[], &entry.path)?;
                    match whole.get(packed.depth..).filter(|own| own.starts_with(path)) {
                        Some(own) => self.zip_entry(own, &entry),
                        None => {
                            let reason = "The downloaded archive changed during grading.";
                            Err(Defect::new(Status::MachineFault, reason.to_owned(), "Run `lab grade` again."))
                        }
                    }
                })?;
                if walked.is_err() {
                    return Ok(walked);
                }
            }
            Ok(Ok(()))
        });
        walked.unwrap_or_else(|error| self.fail(path, &error))
    }

    /// Counts an entry against the limit, and returns its role. Links and special files are always `Skipped`.
    fn admit(&mut self, path: &[String], kind: Kind) -> Result<Role, Defect> {
        self.entry_count += 1;
        if self.entry_count > self.limits.entries {
            return Err(too_large(&format!("contains more than {} files and folders", self.limits.entries)));
        }
        self.copies.admit(path, kind)
    }

    fn file(&mut self, path: &[String], role: Role, file: io::Result<impl Read>) -> Result<(), Defect> {
        match (file, role) {
            (Err(error), _) => self.fail(path, &error),
            (Ok(mut file), Role::Source) => self.copies.add(path, &mut file)?.or_else(|error| self.fail(path, &error)),
            (Ok(mut file), _) => self.archive(path, &mut file),
        }
    }

    /// Traverses a file outside the sources if it turns out to be an archive.
    fn archive(&mut self, path: &[String], file: &mut dyn Read) -> Result<(), Defect> {
        let (format, head) = match format::sniff(file) {
            Ok(sniffed) => sniffed,
            Err(error) => return self.fail(path, &error),
        };
        let file = &mut head.chain(file);
        match format {
            Format::Zip => self.nested(path, |walk| match spool(file)? {
                Ok(file) => walk.zip(path, file),
                Err(defect) => Ok(Err(defect)),
            }),
            Format::Tar => self.nested(path, |walk| walk.tar(path, file)),
            Format::Gzip => self.nested(path, |walk| walk.gzip(path, file)),
            Format::Foreign(_) | Format::Other(_) => {
                self.copies.skip(path, format);
                Ok(())
            }
        }
    }

    /// Traverses the archive at `path` by calling `enter`, whose outer error means that the archive is unreadable.
    fn nested(
        &mut self,
        path: &[String],
        enter: impl FnOnce(&mut Self) -> io::Result<Result<(), Defect>>,
    ) -> Result<(), Defect> {
        if self.nesting == NESTING_MAX {
            return self.fail(path, &io::Error::other(format!("it is nested within {NESTING_MAX} other archives")));
        }
        self.nesting += 1;
        let walked = enter(self);
        self.nesting -= 1;
        walked.unwrap_or_else(|error| self.fail(path, &error))
    }

    fn zip(&mut self, path: &[String], file: File) -> io::Result<Result<(), Defect>> {
        ZipFile::open(file)?.each(None, |entry| self.zip_entry(&joined(path, &entry.path)?, &entry))
    }

    fn zip_entry(&mut self, path: &[String], entry: &ZipEntry<'_>) -> Result<(), Defect> {
        self.claimed_bytes = self.claimed_bytes.saturating_add(entry.claimed_size());
        if self.claimed_bytes > self.limits.claimed_bytes {
            return Err(too_large(&format!("unpacks to more than {} MiB", self.limits.claimed_bytes >> 20)));
        }
        match self.admit(path, entry.kind)? {
            role if role != Role::Skipped && entry.kind == Kind::File => self.file(path, role, entry.open(self.meter)),
            _ => Ok(()),
        }
    }

    fn gzip(&mut self, path: &[String], file: &mut dyn Read) -> io::Result<Result<(), Defect>> {
        let mut unpacked = self.meter.count(GzDecoder::new(file));
        let (format, head) = format::sniff(&mut unpacked)?;
        let unpacked = &mut head.chain(unpacked);
        if format == Format::Tar { self.tar(path, unpacked) } else { Ok(self.archive(path, unpacked)) }
    }

    fn tar(&mut self, path: &[String], file: &mut dyn Read) -> io::Result<Result<(), Defect>> {
        let headers = Meter::new(TAR_HEADERS_MAX);
        let mut archive = tar::Archive::new(headers.count(&mut *file));
        for entry in archive.entries()? {
            let mut entry = entry?;
            headers.left.set(Some(u64::MAX));
            let (kind, skipped) = match entry.header().entry_type() {
                tar::EntryType::Regular | tar::EntryType::Continuous => (Kind::File, 0),
                tar::EntryType::Directory | tar::EntryType::XGlobalHeader => (Kind::Folder, 0),
                tar::EntryType::Link | tar::EntryType::Symlink => (Kind::Link, 0),
                _ => (Kind::Special, entry.header().entry_size()?),
            };
            let name = EntryPath::parse(&names::decoded(&entry.path_bytes()));
            let walked = joined(path, &name).and_then(|path| match self.admit(&path, kind)? {
                // A tar entry cannot be skipped without reading it, so fail immediately if it exceeds the limit.
                _ if entry.size() > self.limits.bytes => Err(self.too_many_bytes()),
                role if role != Role::Skipped && kind == Kind::File => self.file(&path, role, Ok(&mut entry)),
                _ => Ok(()),
            });
            if walked.is_err() {
                return Ok(walked);
            }
            // Let the `tar` crate skip special files, because reading a sparse file's holes would bypass the meter.
            if kind != Kind::Special {
                io::copy(&mut entry, &mut io::sink())?;
            }
            headers.left.set(Some(TAR_HEADERS_MAX.saturating_add(skipped)));
        }
        drop(archive);
        if headers.has_ended.get() {
            return Err(io::Error::other("the end of the archive is missing"));
        }
        // Read to the end, so that the enclosing gzip or zip stream verifies its checksum.
        io::copy(file, &mut io::sink())?;
        Ok(Ok(()))
    }

    /// Records that the file, folder or archive at `path` cannot be read.
    fn fail(&mut self, path: &[String], error: &io::Error) -> Result<(), Defect> {
        if self.meter.left.get().is_none() {
            return Err(self.too_many_bytes());
        }
        let cause = names::printable(&error.to_string());
        let reason = format!("{} cannot be read ({cause}).", shown(path));
        self.copies.spoil(path, Defect::new(Status::Damaged, reason, "Download it again, or ask for a new archive."))
    }

    fn too_many_bytes(&self) -> Defect {
        too_large(&format!("contains more than {} MiB of data to read and unpack", self.limits.bytes >> 20))
    }
}

/// Returns the path of an entry of the folder or archive at `path`.
fn joined(path: &[String], entry: &EntryPath) -> Result<Vec<String>, Defect> {
    if entry.escapes {
        let reason = format!("The path {} is absolute or contains `..`.", shown(&entry.names));
        return Err(Defect::new(Status::Refused, reason, Defect::ASK_FOR_ARCHIVE));
    }
    Ok([path, &entry.names].concat())
}

/// Copies a zip archive to a temporary file, because its directory is at the end. The outer error is a read error.
fn spool(archive: &mut dyn Read) -> io::Result<Result<File, Defect>> {
    let mut file = tempfile::tempfile();
    let mut buffer = vec![0; 1 << 16];
    while let Ok(open) = &mut file {
        match archive.read(&mut buffer)? {
            0 => break,
            count => file = open.write_all(&buffer[..count]).and(file),
        }
    }
    Ok(file.map_err(|error| {
        let reason = format!("A temporary file could not be written ({error}).");
        Defect::new(Status::MachineFault, reason, "Free some disk space or change TMPDIR, then run `lab grade` again.")
    }))
}

fn too_large(excess: &str) -> Defect {
    Defect::new(Status::TooLarge, format!("The submission {excess}."), Defect::ASK_FOR_ARCHIVE)
}
