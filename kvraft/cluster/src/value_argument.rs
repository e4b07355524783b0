//! The value argument of `put` and `append`, which comes from the command line, a file or standard input.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, ensure};
use clap::Args;

use crate::client::BYTES_MAX;

#[derive(Args)]
pub(crate) struct Value {
    #[arg(required_unless_present = "file")]
    value: Option<String>,
    /// Read the value verbatim from this file; use - for standard input
    #[arg(long, value_name = "FILE", conflicts_with = "value")]
    file: Option<PathBuf>,
}

impl Value {
    pub(crate) fn is_standard_input(&self) -> bool {
        self.file.as_deref() == Some(Path::new("-"))
    }

    /// Returns the value from the command line, the file or standard input. Reads at most one byte past the size limit,
    /// so even an endless input is rejected.
    pub(crate) fn read(self) -> Result<String> {
        let Some(path) = &self.file else { return Ok(self.value.unwrap_or_default()) };
        let limit = BYTES_MAX as u64 + 1;
        let mut bytes = Vec::new();
        let (source, read) = if self.is_standard_input() {
            ("standard input".to_owned(), std::io::stdin().take(limit).read_to_end(&mut bytes))
        } else {
            (path.display().to_string(), File::open(path).and_then(|file| file.take(limit).read_to_end(&mut bytes)))
        };
        read.with_context(|| format!("cannot read {source}"))?;
        ensure!(bytes.len() <= BYTES_MAX, "{source} exceeds the limit of 4 MiB; append the value in parts");
        String::from_utf8(bytes).map_err(|error| {
            let at = error.utf8_error().valid_up_to();
            anyhow!(
                "{source} is not valid UTF-8 at byte {at}; values must be text, so encode binary data first, for \
                example with base64"
            )
        })
    }
}
