//! Packs the files for students' workspaces into an archive, which is embedded in the installed `lab` program.
//!
//! In a clone of the repository the files are read from there. A published package has them in `course.tar.gz`.

use std::fs;
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::write::GzEncoder;
use starter::Sources;

/// The file name of the archive of course files that a published package contains.
const PACKED: &str = "course.tar.gz";

fn main() {
    let archive = PathBuf::from(std::env::var_os("OUT_DIR").expect("cargo sets it")).join(PACKED);
    let repository = Path::new("../..");
    let bytes = if repository.join("raft/skeleton/src/lib.rs").is_file() {
        pack(repository)
    } else {
        println!("cargo::rerun-if-changed={PACKED}");
        fs::read(PACKED).unwrap_or_else(|error| panic!("{PACKED}: {error}"))
    };
    fs::write(archive, bytes).expect("cargo's folder for this can be written");
}

fn pack(repository: &Path) -> Vec<u8> {
    let mut sources = Sources::read(repository).unwrap_or_else(|error| panic!("{error}"));
    let course = sources.course().unwrap_or_else(|error| panic!("{error}"));
    course.starter.copied.iter().for_each(|name| println!("cargo::rerun-if-changed=../../{name}"));
    sources.remove_secret_solutions(&course);
    let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::best()));
    for (path, bytes) in &sources.files {
        let mut header = tar::Header::new_gnu();
        header.set_size(bytes.len() as u64);
        header.set_mode(0o644);
        archive.append_data(&mut header, path, &bytes[..]).expect("memory can be written");
    }
    archive.into_inner().and_then(GzEncoder::finish).expect("memory can be written")
}
