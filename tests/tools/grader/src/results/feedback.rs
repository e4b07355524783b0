//! Packs the students' reports into a single zip file, which Canvas or Moodle then distributes to the class.
//!
//! Both platforms match each entry to a student by file name, and skip any name that they cannot parse.
//!
//! - Canvas expects `NAME_USER_FILE_..`, where `FILE` is the ID of a file that the user submitted. See
//!   `infer_comment_context_from_filename` in `app/models/abstract_assignment.rb`.
//! - Moodle expects `NAME_NUMBER_assignsubmission_file_..`, with the same `NUMBER` as in the bulk download. See
//!   `is_valid_filename_for_import` in `mod/assign/feedback/file/importziplib.php`.

use std::io::{self, Cursor, Write};
use std::path::Path;

use flate2::write::GzEncoder;
use starter::Files;
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, System, ZipWriter};

use super::import::Platform;
use super::text;
use crate::class::{REPORT, STUDENTS};
use crate::grade::Grade;
use crate::status::Status;
use crate::submission::{Account, Identity};

pub(super) const CANVAS_FILE: &str = "canvas-feedback.zip";
pub(super) const MOODLE_FILE: &str = "moodle-feedback.zip";

type Zip = ZipWriter<Cursor<Vec<u8>>>;

pub(super) struct Feedback {
    pub(super) file: &'static str,
    pub(super) bytes: Vec<u8>,
}

/// Returns a zip file for each platform that submissions came from, along with notes on what the files include and
/// omit. The reports are read from `out`.
pub(super) fn pack(out: &Path, grades: &[Grade]) -> Result<(Vec<Feedback>, Vec<String>), String> {
    let mut zips = Vec::new();
    let mut notes = Vec::new();
    let mut left_out = Vec::from_iter(grades);
    for (platform, file, menu) in [
        (Platform::Canvas, CANVAS_FILE, "Re-Upload Submissions"),
        (Platform::Moodle, MOODLE_FILE, "Upload multiple feedback files in a zip"),
    ] {
        let failed = |error: io::Error| format!("cannot create {file}: {error}");
        let mut zip = Zip::new(Cursor::default());
        let mut count = 0;
        for grade in std::mem::take(&mut left_out) {
            let folder = out.join(STUDENTS).join(&grade.submission.key);
            let has_report = grade.status != Status::MachineFault && folder.join(REPORT).is_file();
            let Some(prefix) = prefix(platform, &grade.submission).filter(|_| has_report) else {
                left_out.push(grade);
                continue;
            };
            let mut files = starter::collect(&folder, [""])?;
            if let Some(attachment) = &grade.submission.attachment {
                files = as_one_file(files, &attachment.name).map_err(failed)?;
            }
            add(&mut zip, &prefix, &files).map_err(failed)?;
            count += 1;
        }
        if count > 0 {
            zips.push(Feedback { file, bytes: finish(zip).map_err(failed)? });
            notes.push(format!(
                "{file} contains the reports for {}. Upload it with \"{menu}\".",
                text::count(count, "submission")
            ));
        }
    }
    if !zips.is_empty() && !left_out.is_empty() {
        let keys = Vec::from_iter(left_out.iter().map(|grade| text::line(&grade.submission.key))).join("; ");
        notes.push(format!(
            "  Not included in a feedback archive; return these reports manually ({}): {keys}",
            left_out.len()
        ));
    }
    Ok((zips, notes))
}

/// Returns the file name prefix that `platform` uses to identify a submission's author.
fn prefix(platform: Platform, submission: &Identity) -> Option<String> {
    // Both platforms split a file name at underscores, and ignore the first field unless it is a number or `anon`.
    let name = submission.key.replace('_', "-");
    match (platform, &submission.account, &submission.attachment) {
        (Platform::Canvas, Account::Canvas { id: None }, Some(file)) => Some(format!("{}_{}_", file.owner, file.id)),
        (Platform::Canvas, _, Some(file)) => Some(format!("{name}_{}_{}_", file.owner, file.id)),
        (Platform::Moodle, Account::Moodle { participant }, _) => {
            Some(format!("{name}_{participant}_assignsubmission_file_"))
        }
        _ => None,
    }
}

/// Packs the feedback into one file with the same format as the student's upload, because Canvas shows it under the
/// upload's name. If the upload was not an archive, only the text report is returned.
fn as_one_file(mut files: Files, upload: &str) -> io::Result<Files> {
    let (name, bytes) = match upload.to_lowercase().rsplit('.').next() {
        Some("zip") => {
            let mut zip = Zip::new(Cursor::default());
            add(&mut zip, "", &files)?;
            ("feedback.zip", finish(zip)?)
        }
        Some("gz" | "tgz") => {
            ("feedback.tar.gz", tar(GzEncoder::new(Vec::new(), Default::default()), &files)?.finish()?)
        }
        Some("tar") => ("feedback.tar", tar(Vec::new(), &files)?),
        _ => (REPORT, files.remove(Path::new(REPORT)).unwrap_or_default()),
    };
    Ok([(name.into(), bytes)].into())
}

fn add(zip: &mut Zip, prefix: &str, files: &Files) -> io::Result<()> {
    let options = SimpleFileOptions::default().system(System::Unix).compression_method(CompressionMethod::Deflated);
    for (path, bytes) in files {
        zip.start_file(format!("{prefix}{}", path.display()), options.unix_permissions(0o644))?;
        zip.write_all(bytes)?;
    }
    Ok(())
}

fn finish(zip: Zip) -> io::Result<Vec<u8>> {
    Ok(zip.finish()?.into_inner())
}

fn tar<W: Write>(to: W, files: &Files) -> io::Result<W> {
    let mut archive = tar::Builder::new(to);
    for (path, bytes) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(bytes.len() as u64);
        header.set_mode(0o644);
        archive.append_data(&mut header, path, &bytes[..])?;
    }
    archive.into_inner()
}
