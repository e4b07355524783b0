//! Packs the files needed to generate starters and packages into an archive, which is embedded in the installed `lab`
//! command.
//!
//! A package created by `lab package` already contains this archive. When building from a clone of the repository, the
//! script reads the files from the clone.

use std::fs;
use std::path::{Path, PathBuf};

use starter::{Package, Sources};

const PACKED: &str = Package::SOURCES_FILE;

fn main() {
    let archive = PathBuf::from(std::env::var_os("OUT_DIR").expect("cargo sets it")).join(PACKED);
    // Prefer the package's own archive, so that a course package located inside a clone does not embed the solution.
    let bytes = if Path::new(PACKED).exists() {
        println!("cargo::rerun-if-changed={PACKED}");
        fs::read(PACKED).unwrap_or_else(|error| panic!("{PACKED}: {error}"))
    } else {
        pack(Path::new("../..")).unwrap_or_else(|error| panic!("{error}"))
    };
    fs::write(archive, bytes).expect("cargo's folder for this can be written");
}

fn pack(repository: &Path) -> Result<Vec<u8>, String> {
    let mut sources = Sources::read(repository)?;
    let course = sources.course()?;
    for name in course.starter.copied.iter().map(String::as_str).chain([starter::CHANGELOG]) {
        println!("cargo::rerun-if-changed=../../{name}");
    }
    sources.remove_secret_solutions(&course);
    Ok(sources.pack())
}
