//! Lists the student uploads in a zip archive that was downloaded in bulk from a learning platform.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::Path;

use super::entry_kind::Kind;
use super::gradescope::{self, METADATA, Teams};
use super::meter::Meter;
use super::names::EntryPath;
use super::platform;
use super::roster::{self, Layout};
use super::student_uploads::Submission;
use super::upload::{Packed, Upload};
use super::zip_file::{Run, ZipFile};

/// The maximum number of uploads in a bulk download. A larger archive is treated as a single student's submission.
const UPLOADS_MAX: usize = 100_000;

/// Returns the submissions in the file at `path`, or `None` if it is not a bulk download.
pub(super) fn submissions(path: &Path) -> Result<Option<Vec<Submission>>, String> {
    // An unreadable file may be one student's upload, so let the error be reported in that student's row instead.
    let Ok(zip) = File::open(path).and_then(ZipFile::open) else { return Ok(None) };
    let Some(uploads) = uploads(&zip, path) else { return Ok(None) };
    let layout = Layout::of(&uploads);
    let teams = match layout {
        Layout::Plain => return Ok(None),
        Layout::Gradescope => teams(&zip, &uploads).map_err(|error| {
            format!("cannot read {METADATA} in {} ({error}); export the submissions again", path.display())
        })?,
        Layout::Canvas | Layout::Moodle => Teams::new(),
    };
    Ok(Some(roster::by_student(uploads, layout, teams)))
}

fn uploads(zip: &ZipFile, path: &Path) -> Option<Vec<Upload>> {
    let wrappers = wrappers(zip).ok()?;
    let mut uploads = BTreeMap::<String, Upload>::new();
    let mut previous = None;
    let listed = zip.each(None, |entry| {
        // An entry with an escaping path may be outside the wrapper folders. It is rejected when its upload is read.
        let depth = if entry.path.names.starts_with(&wrappers) { wrappers.len() } else { 0 };
        let is_listed = |name: &&String| entry.path.escapes || (depth == wrappers.len() && !platform::is_hidden(name));
        let name = entry.path.names.get(depth).filter(is_listed);
        let continues = previous.as_ref() == name;
        previous = name.cloned();
        let Some(name) = name else { return Ok(()) };
        let kind = if entry.path.names.len() > depth + 1 { Kind::Folder } else { entry.kind };
        let upload = uploads.entry(name.clone());
        let upload = upload.or_insert_with(|| Upload { name: name.clone(), kind, path: path.to_owned(), packed: None });
        let runs = &mut upload.packed.get_or_insert(Packed { depth, runs: Vec::new() }).runs;
        match runs.last_mut() {
            Some(run) if continues => run.count += 1,
            _ => runs.push(Run { offset: entry.offset(), count: 1 }),
        }
        if uploads.len() > UPLOADS_MAX { Err(()) } else { Ok(()) }
    });
    listed.ok()?.ok()?;
    Some(uploads.into_values().collect())
}

/// Returns the wrapper folders that enclose all the uploads.
fn wrappers(zip: &ZipFile) -> io::Result<Vec<String>> {
    let mut common: Option<Vec<String>> = None;
    let Ok(()) = zip.each(None, |entry| {
        let EntryPath { mut names, escapes } = entry.path;
        let is_file = entry.kind != Kind::Folder;
        // A student's Moodle folder is never a wrapper, even if the download contains only one student.
        let student = names.iter().position(|name| platform::moodle(name).is_some());
        if !escapes && (is_file || student.is_some()) && !names.iter().any(|name| platform::is_hidden(name)) {
            names.truncate(student.unwrap_or(names.len().saturating_sub(1)));
            let common = common.get_or_insert_with(|| names.clone());
            common.truncate(common.iter().zip(&names).take_while(|(a, b)| a == b).count());
        }
        Ok::<(), !>(())
    })?;
    Ok(common.unwrap_or_default())
}

fn teams(zip: &ZipFile, uploads: &[Upload]) -> io::Result<Teams> {
    let metadata = uploads.iter().find(|upload| upload.name == METADATA);
    let run = metadata.and_then(|upload| upload.packed.as_ref()?.runs.first().copied());
    let (mut teams, meter) = (Teams::new(), Meter::new(u64::MAX));
    zip.each(run, |entry| gradescope::teams(entry.open(&meter)?).map(|read| teams = read))??;
    Ok(teams)
}
