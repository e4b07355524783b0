//! Defines [`Upload`], a file or folder that a student submitted. It may be on disk or inside a bulk download.

use std::ffi::OsStr;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use super::entry_kind::Kind;
use super::names;
use super::zip_file::Run;

#[derive(Clone, Debug)]
pub(super) struct Upload {
    pub(super) name: String,
    pub(super) kind: Kind,
    /// The path of the upload itself, or of the bulk download that contains it.
    pub(super) path: PathBuf,
    /// Where the upload is within the bulk download, if it is packed.
    pub(super) packed: Option<Packed>,
}

/// The entries of a zip archive that make up an upload.
#[derive(Clone, Debug)]
pub(super) struct Packed {
    /// The number of wrapper folders around the upload within the archive.
    pub(super) depth: usize,
    pub(super) runs: Vec<Run>,
}

impl Upload {
    /// Returns the upload at a path given on the command line, following links.
    pub(super) fn named(path: &Path) -> Self {
        let real = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
        let name = decoded(path.file_name().or(real.file_name()).unwrap_or(real.as_os_str()));
        let kind = fs::metadata(&real).map_or(Kind::File, |metadata| metadata.file_type().into());
        Self { name, kind, path: real, packed: None }
    }

    /// Reads up to `count_max` entries of a folder, and returns them sorted by name. Links are not followed.
    pub(super) fn all_in(folder: &Path, count_max: usize) -> io::Result<Vec<Self>> {
        let mut uploads = Vec::new();
        for entry in fs::read_dir(folder)?.take(count_max) {
            let entry = entry?;
            let kind = entry.file_type()?.into();
            uploads.push(Self { name: decoded(&entry.file_name()), kind, path: entry.path(), packed: None });
        }
        uploads.sort_by(|a, b| (&a.name, &a.path).cmp(&(&b.name, &b.path)));
        Ok(uploads)
    }

    /// Returns the name, without its extension unless the upload is a folder.
    pub(super) fn stem(&self) -> &str {
        if self.kind == Kind::Folder { &self.name } else { names::stem(&self.name) }
    }

    pub(super) fn shown(&self) -> String {
        names::shown(std::slice::from_ref(&self.name))
    }
}

fn decoded(name: &OsStr) -> String {
    names::decoded(name.as_encoded_bytes())
}
