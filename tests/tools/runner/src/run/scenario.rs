//! Reads scenario files, and serializes their contents so that a run can be reproduced without the original file.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{ErrorKind, Read};
use std::path::Path;

use grading::suites::{LabTest, Registry};
use parking_lot::Mutex;
use scenario_file::{ParseError, Script};

use super::job::TestCase;
use super::paths::scenario_of;
use super::sources::{quoted, root};

/// The accepted suffixes of a scenario file's name. Notepad and TextEdit may append `.txt` automatically.
const ENDINGS: [&str; 2] = [".scenario", ".scenario.txt"];
/// The separator between a file's path and its contents when both are stored on one line.
const WITH_LINES: &str = " with the lines ";

/// A scenario file that has been read. It stays in memory until the program ends, so that a job can refer to it.
#[derive(Debug)]
pub struct ScenarioFile {
    /// The path by which commands name the file.
    pub(crate) path: String,
    /// The text of the file without its comments. Each line keeps its number.
    pub(crate) text: String,
    pub(crate) script: Script,
    /// The test that runs the script: the test that the file names, or else one built from the file's cluster settings.
    pub(crate) test: &'static LabTest,
    /// The number of the only fault scenario of that test to run, if the file selects one with `--only`.
    pub(crate) scenario: Option<u64>,
}

impl ScenarioFile {
    pub(crate) fn is_named(path: &str) -> bool {
        ENDINGS.iter().any(|ending| path.trim_end_matches(std::path::is_separator).to_lowercase().ends_with(ending))
    }

    /// Parses the text of a scenario file. `path` names the file in errors, reports and commands, and is not read.
    ///
    /// # Errors
    ///
    /// If the text is invalid or does not fit the test that it names.
    pub fn new(registry: &Registry, path: &str, text: &str) -> Result<&'static Self, String> {
        let script: Script = text.parse().map_err(|error: ParseError| match error.line {
            0 => format!("{path}: {error}"),
            _ => format!("{path}, {error}"),
        })?;
        let text = text.replace("\r\n", "\n");
        let lines = text.split(['\n', '\r']).map(|line| line.split('#').next().unwrap_or_default().trim());
        let text = Vec::from_iter(lines).join("\n").trim_end().to_owned();
        let in_file = |error| format!("{path}, {error}");
        let named = script.test.as_ref().map(|name| named_case(registry, name, &text)).transpose().map_err(in_file)?;
        let test = LabTest::of_script(&script, named.map(|case| case.test)).map_err(in_file)?;
        let scenario = named.and_then(|case| case.scenario);
        Ok(Box::leak(Box::new(Self { path: path.to_owned(), text, script, test, scenario })))
    }

    /// Reads a scenario file. The path may also be relative to the root of the workspace, as it is in reports. A process
    /// reads each file once, so an edit during a sweep does not change that sweep.
    ///
    /// # Errors
    ///
    /// If the file cannot be read or is invalid.
    pub fn read(registry: &Registry, path: &str) -> Result<&'static Self, String> {
        static KNOWN: Mutex<BTreeMap<String, &ScenarioFile>> = Mutex::new(BTreeMap::new());
        let mut known = KNOWN.lock();
        if !known.contains_key(path) {
            known.insert(path.to_owned(), Self::new(registry, path, &text_at(path)?)?);
        }
        Ok(known[path])
    }

    /// Returns the file's path and its text on one line, as `.run` files, records and requests to workers store them.
    pub(crate) fn stored(&self) -> String {
        format!("{}{WITH_LINES}{}", quoted(&self.path), serde_json::Value::from(&*self.text))
    }

    /// Parses a line produced by [`stored`](Self::stored). Returns `None` if the line is just a test name.
    pub(crate) fn of_stored(registry: &Registry, line: &str) -> Option<Result<&'static Self, String>> {
        static LAST: Mutex<Option<&ScenarioFile>> = Mutex::new(None);
        // Quotes in the JSON-encoded text are escaped, so the last match cannot be inside that text.
        let (path, text) = line.split_at(line.rfind(&format!("{WITH_LINES}\""))?);
        let mut last = LAST.lock();
        if let Some(file) = last.filter(|file| file.stored() == line) {
            return Some(Ok(file));
        }
        let parts = path_in(path).zip(serde_json::from_str::<String>(&text[WITH_LINES.len()..]).ok());
        let parts = parts.ok_or_else(|| "the embedded scenario file is corrupt".to_owned());
        Some(parts.and_then(|(path, text)| Self::new(registry, &path, &text)).inspect(|file| *last = Some(file)))
    }

    /// Returns this file if its path still has the same contents. Otherwise, writes the contents to a new file in
    /// `target/lab` and returns that copy, so that the commands in a report run the stored steps.
    pub(crate) fn or_copy(&'static self, registry: &Registry) -> &'static Self {
        if Self::read(registry, &self.path).is_ok_and(|present| present.text == self.text) {
            return self;
        }
        let path = scenario_of(&format!("copy-{:08x}", crc32fast::hash(self.text.as_bytes())));
        let copy = write(&path, &format!("{}\n", self.text)).and_then(|()| Self::new(registry, &path, &self.text).ok());
        copy.unwrap_or(self)
    }
}

/// Returns the test case that the `test` line of a scenario file names. An error cites that line of the file's `text`.
fn named_case(registry: &Registry, name: &str, text: &str) -> Result<TestCase, String> {
    let is_its_line = |line: &str| line.to_lowercase().split_whitespace().any(|word| word.ends_with("test"));
    let line = 1 + text.lines().position(is_its_line).unwrap_or(0);
    let (whole, only) = name.split_once(" --only ").map_or((name, None), |(whole, only)| (whole, only.parse().ok()));
    if let Some(test) = registry.find(whole) {
        return TestCase::new(test, only).map_err(|error| format!("line {line}: {error}"));
    }
    let likeness = |test: &&LabTest| strsim::jaro_winkler(&whole.to_lowercase(), test.name);
    let nearest = registry.all().max_by(|one, other| likeness(one).total_cmp(&likeness(other)));
    let hint = nearest.map_or(String::new(), |test| format!("did you mean `{}`? ", test.name));
    Err(format!("line {line}: there is no test `{whole}`; {hint}`cargo lab list` shows all tests"))
}

/// Unquotes `name` as a shell would, and returns the result if it is the path of a scenario file.
pub(crate) fn path_in(name: &str) -> Option<String> {
    let [path] = <[String; 1]>::try_from(shlex::split(name)?).ok()?;
    ScenarioFile::is_named(&path).then_some(path)
}

/// Writes a scenario file, whose path is relative to the root of the workspace. Returns `None` if that fails.
pub(super) fn write(path: &str, text: &str) -> Option<()> {
    let path = root()?.join(path);
    fs::create_dir_all(path.parent()?).and_then(|()| fs::write(path, text)).ok()
}

/// Reads the text of a scenario file, without reading more bytes than a scenario can have.
fn text_at(path: &str) -> Result<String, String> {
    let names = [path.to_owned(), format!("{path}.txt")];
    let folders = [Some(Default::default()), root()].into_iter().flatten();
    let found = folders.flat_map(|folder| names.clone().map(|name| folder.join(name))).find(|there| there.exists());
    let there = found.as_deref().unwrap_or(Path::new(path));
    let unreadable = |error: std::io::Error| match error.kind() {
        ErrorKind::NotFound => {
            format!("{path} does not exist; see tests/docs/scenarios.md for how to write a scenario file")
        }
        _ => format!("{path} cannot be read: {error}"),
    };
    // Opening a pipe may block forever.
    let kind = there.metadata().map_err(unreadable)?.file_type();
    if !kind.is_file() {
        let what = if kind.is_dir() { "a folder" } else { "a device or a pipe" };
        return Err(format!("{path} is {what}; expected a text file"));
    }
    // A character takes up to four bytes, so any text that is truncated here is still long enough for the parser to
    // reject.
    let (mut bytes, most) = (Vec::new(), 4 * (Script::BYTES_MAX as u64 + 2));
    File::open(there).and_then(|file| file.take(most).read_to_end(&mut bytes)).map_err(unreadable)?;
    decoded(&bytes).ok_or_else(|| format!("{path} is not plain text; save it as UTF-8 text"))
}

/// Decodes a scenario file. Returns `None` for a binary file or for rich text.
fn decoded(bytes: &[u8]) -> Option<String> {
    let text = labsim::text::plain(&labsim::text::decode_lossy(bytes));
    (text.len() > Script::BYTES_MAX || !text.contains('\0') && !text.starts_with("{\\rtf")).then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_read_as_editors_save_it() {
        let marked = "\u{feff}# Caf\u{e9}\r\nwait\u{a0}5\u{b5}s\r\n";
        for bytes in [
            marked.into(),
            b"# Caf\xe9\r\nwait 5us # \x93soon\x94\r\n".into(),
            marked.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>(),
            marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        ] {
            let script: Script = decoded(&bytes).expect("it is text").parse().expect("it is a script");
            assert_eq!((script.steps[0].to_string(), script.lines), ("wait 0.005ms".to_owned(), vec![2]));
        }
        assert_eq!([&b"{\\rtf1 wait 5ms}"[..], b"PK\x03\x04\0\0"].map(decoded), [None, None]);
    }

    #[test]
    fn a_stored_file_keeps_its_path_and_its_line_numbers() {
        let (registry, path) = (Registry::labs(), "it's with the lines \"a\".scenario");
        let file = ScenarioFile::new(&registry, path, "# A.\r\n\r\nwhen S0 sends \"X\\: drop # B.\r\n").unwrap();
        let line = file.stored();
        let again = ScenarioFile::of_stored(&registry, &line).expect("it is a file").unwrap();
        assert_eq!((&*again.path, &again.script, line.lines().count()), (path, &file.script, 1));
        assert!(ScenarioFile::of_stored(&registry, &line[..line.len() - 1]).expect("it is a file").is_err());
        assert!(ScenarioFile::of_stored(&registry, "adversary_2b --only 3").is_none());
    }
}
