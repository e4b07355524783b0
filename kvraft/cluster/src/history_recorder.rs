//! Records client calls in a file that `cargo lab history --model kv` can check.
//!
//! The file is a Jepsen-style history in JSON Lines format. One line is written before each call starts, and another
//! after it finishes. Each line is appended with a single system call, so the lines are in chronological order and
//! several processes on one machine can share a file.

use std::fs::File;
use std::io::{Read, Write};
use std::path::Path;

use anyhow::{Context, Result, ensure};
use kvraft::{Clerk, ClerkError};
use serde_json::json;

use crate::private_files;

const LINE_PREFIX: &str = r#"{"process":"#;

#[derive(Clone, Copy)]
pub(crate) enum Call<'a> {
    Get,
    Put(&'a str),
    Append(&'a str),
}

pub(crate) struct History(Option<File>);

impl History {
    pub(crate) fn open(path: Option<&Path>) -> Result<Self> {
        let Some(path) = path else { return Ok(Self(None)) };
        let shown = path.display();
        let file = private_files::open(path).with_context(|| format!("cannot write {shown}"))?;

        // Check how the file starts, to avoid appending to an unrelated file.
        let mut first = Vec::new();
        if file.metadata()?.is_file() {
            (&file).take(LINE_PREFIX.len() as u64).read_to_end(&mut first)?;
        }
        ensure!(
            first.is_empty() || first == LINE_PREFIX.as_bytes(),
            "{shown} is not a history file written by this program; choose another file"
        );
        Ok(Self(Some(file)))
    }

    pub(crate) fn is_on(&self) -> bool {
        self.0.is_some()
    }

    /// Performs one call with `clerk`, and records it under the id `client`. Returns the value if the call is a get.
    /// The outer error means that the history file could not be written.
    pub(crate) fn call(
        &self,
        client: u64,
        clerk: &mut Clerk,
        key: &str,
        call: Call<'_>,
    ) -> Result<Result<Option<String>, ClerkError>> {
        let (name, written) = match call {
            Call::Get => ("get", None),
            Call::Put(value) => ("put", Some(value)),
            Call::Append(value) => ("append", Some(value)),
        };
        let record_event = |kind: &str, value: Option<&str>| {
            let Some(mut file) = self.0.as_ref() else { return Ok(()) };
            let line = format!(
                r#"{LINE_PREFIX}{client},"type":"{kind}","f":"{name}","key":{},"value":{}}}"#,
                json!(key),
                json!(value)
            );
            file.write_all((line + "\n").as_bytes()).context("cannot write the history")
        };
        record_event("invoke", written)?;
        let result = match call {
            Call::Get => clerk.get(key).map(Some),
            Call::Put(value) => clerk.put(key, value).map(|()| None),
            Call::Append(value) => clerk.append(key, value).map(|()| None),
        };
        match &result {
            Ok(read) => record_event("ok", read.as_deref().or(written))?,
            Err(ClerkError::NotExecuted(_)) => record_event("fail", written)?,
            Err(_) => record_event("info", written)?,
        }
        Ok(result)
    }
}
