//! A recorded run as a file: lines of JSON, or a page. The page of each test's last red run is in `target/lab`.

use std::env;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use labsim::record::Record;
use serde::Serialize;
use story::events::{Header, Recorded, VERSION, write_events};
use story::{Story, labelled};

use super::excerpt::Excerpt;
use super::line::{FindingFields, WarningLine};
use crate::run::sources::{digest, root};
use crate::run::{Job, Run, strict_value};

/// The header of a recorded run, with its findings.
#[derive(Serialize)]
struct RunHeader {
    #[serde(flatten)]
    header: Header,
    #[serde(flatten)]
    finding: FindingFields,
    warnings: Vec<WarningLine>,
    /// As `LAB_STRICT` would say it.
    strict: Option<&'static str>,
    /// The source lines of the finding and of the story's steps. Only a page has them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    excerpts: Vec<Excerpt>,
}

/// Writes a header and all events, a line each.
pub(crate) fn write_run_record(run: &Run, record: &Record, to: &mut dyn Write) -> io::Result<()> {
    let header = header(run, record);
    serde_json::to_writer(&mut *to, &header)?;
    to.write_all(b"\n")?;
    write_events(&header.header.evidence, record, to)
}

/// Writes a page that shows the run.
pub(crate) fn write_run_page(run: &Run, record: &Record, to: &mut dyn Write) -> io::Result<()> {
    let mut header = header(run, record);
    let of_steps = run.story.iter().flat_map(|story| &story.steps).filter_map(|step| step.place.as_ref());
    for excerpt in header.finding.place.iter().chain(of_steps).filter_map(|place| Excerpt::at(place)) {
        if header.excerpts.iter().all(|known| known.place != excerpt.place) {
            header.excerpts.push(excerpt);
        }
    }
    page::write(&header, &labelled(record, header.header.servers), to)
}

/// The folder of pages and records, from the root of a workspace, unless `CARGO_TARGET_DIR` names another.
pub(crate) const USUAL_FOLDER: &str = "target/lab";

/// The folder of pages and records, from the root of a workspace: `lab` in cargo's target folder.
pub(crate) fn lab_folder() -> PathBuf {
    let Some(target) = env::var_os("CARGO_TARGET_DIR").filter(|target| !target.is_empty()) else {
        return USUAL_FOLDER.into();
    };
    // A relative path begins where cargo was called. `cargo test` leaves that folder, and the shell's `PWD` does not.
    let bases = [env::current_dir().ok(), env::var_os("PWD").map(PathBuf::from)];
    let targets: Vec<PathBuf> = bases.iter().flatten().map(|base| base.join(&target)).collect();
    let found = targets.iter().find(|target| target.is_dir()).or(targets.first());
    found.map_or_else(|| USUAL_FOLDER.into(), |target| target.join("lab"))
}

/// The file with the page of a test, from the root of a workspace.
pub fn page_of(test: &str) -> String {
    format!("{}.html", stem(test))
}

/// The file for a smaller run of a job, from the root of a workspace.
pub fn file_of(job: Job, suffix: &str) -> String {
    format!("{}-{}{suffix}.run", stem(job.test.name), job.seed)
}

fn stem(test: &str) -> String {
    format!("{}/{}", lab_folder().display(), test.replace(" --", "-").replace(' ', "-"))
}

/// Writes the page of a failed run into its workspace, in place of that test's last one. Returns its path from there;
/// None if the run passed, there is no workspace, or the file cannot be written.
pub(crate) fn store_page(result: &Run, record: &Record) -> Option<String> {
    result.broken.as_ref()?;
    // A student's own file may be reported beside a seed of its test.
    let is_own = |path: &&Path| !path.starts_with(USUAL_FOLDER) && !path.starts_with(lab_folder());
    let own = result.saved.as_ref().map(|saved| Path::new(&saved.path)).filter(is_own);
    let name = own.and_then(Path::file_stem).map(|stem| format!("run-{}", stem.display()));
    let (root, path) = (root()?, page_of(name.as_deref().unwrap_or(result.test.name)));
    // Another process may write it too, or a browser read it.
    let new = root.join(format!("{path}.{}", std::process::id()));
    let written = fs::create_dir_all(root.join(lab_folder())).and_then(|()| {
        let mut to = BufWriter::new(File::create(&new)?);
        write_run_page(result, record, &mut to)?;
        to.into_inner()?;
        fs::rename(&new, root.join(&path))
    });
    if written.is_err() {
        let _ = fs::remove_file(&new);
    }
    written.is_ok().then_some(path)
}

/// Writes a page of what a file has recorded, whichever release has written it.
///
/// # Errors
///
/// The errors of `to`.
pub fn write_page_of(recorded: &Recorded, to: &mut dyn Write) -> io::Result<()> {
    let mut header = recorded.header.clone();
    // Version 1 has no story, and a damaged one is of no use.
    if header.get("story").is_none_or(|story| serde_json::from_value::<Story>(story.clone()).is_err()) {
        let broken = recorded.broken();
        let mut story = Story::of(&recorded.record, recorded.servers(), broken.as_ref());
        if broken.is_none() && header.get("verdict").is_none_or(|verdict| verdict != "pass") {
            story.headline = "The file does not say how the run ended".to_owned();
        }
        header.insert("story".to_owned(), serde_json::to_value(story)?);
    }
    header.extend(recorded.ends_at.as_ref().map(|why| ("ends_at".to_owned(), why.as_str().into())));
    page::write(&header, &labelled(&recorded.record, recorded.servers()), to)
}

/// Writes a page that says why a file cannot be shown.
pub(crate) fn write_page_of_error(name: &str, error: &str, to: &mut dyn Write) -> io::Result<()> {
    let story = Story { headline: "This file cannot be shown".to_owned(), ..Story::default() };
    let header =
        serde_json::json!({"test": name, "servers": 0, "events": 0, "end_us": 0, "error": error, "story": story});
    page::write(&header, &Record::default(), to)
}

fn header(result: &Run, record: &Record) -> RunHeader {
    let mut header = Header {
        version: VERSION,
        fingerprint: digest().to_owned(),
        test: result.test.name,
        part: result.test.part.name,
        seed: result.seed.to_string(),
        rerun: format!("cargo lab replay {}", result.command_arguments()),
        run: result.saved.as_ref().map(|saved| saved.file.to_string()),
        servers: result.servers,
        faults: result.faults.clone(),
        end_us: u64::try_from(result.elapsed.as_micros()).unwrap_or(u64::MAX),
        steps: result.steps,
        rpcs: result.rpcs,
        bytes: result.bytes,
        hash: format!("{:016x}", result.hash),
        ..Header::default()
    };
    header.take(record, result.broken.as_ref());
    let story =
        result.story.clone().unwrap_or_else(|| Story::of_finding(record, header.servers, result.finding.as_ref()));
    header.story = serde_json::to_value(story).expect("it has no maps");
    RunHeader {
        header,
        finding: result.finding.as_ref().map(FindingFields::of).unwrap_or_default(),
        warnings: result.warnings.iter().map(WarningLine::of).collect(),
        strict: strict_value(result.strictness),
        excerpts: Vec::new(),
    }
}
