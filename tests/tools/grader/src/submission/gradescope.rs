//! Reads who has handed in what from `submission_metadata.yml` of Gradescope.
//!
//! Ruby writes the file: a map from the name of each folder to a record whose keys begin with a colon. A record also has every
//! result of the autograder, so the file is read as a stream, and only the submitters and the time are kept. A record that
//! cannot be parsed costs only its own names.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read};
use std::rc::Rc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use saphyr_parser::{BufferedInput, Event, Parser, ScalarStyle};

use super::identity::{Submitter, Team};
use super::{names, platform};
use crate::timestamp;

pub(super) const METADATA: &str = "submission_metadata.yml";
/// The keys whose values are kept.
const KEYS: [&str; 5] = [":submitters", ":name", ":sid", ":email", "utc"];
/// The most bytes of a text that is kept.
const TEXT_BYTES_MAX: usize = 1000;
const DEPTH_MAX: usize = 100;
const RECORD_START: &str = "---\n";

/// The teams by the number of their submission.
pub(super) type Teams = BTreeMap<String, Team>;

/// What is kept of a value.
#[derive(Clone)]
enum Node {
    Nothing,
    Text(Rc<str>),
    List(Rc<[Node]>),
    Map(Rc<BTreeMap<Rc<str>, Node>>),
}

/// The characters of the file, with each record as a document of its own, so that an open bracket or quote ends there. The
/// marks of documents that some exports have between records are dropped. The parser keeps its anchors across documents.
struct Text<R> {
    reader: R,
    line: String,
    /// The place in `line` of the next character.
    at: usize,
    line_count: u64,
    error: Option<io::Error>,
}

struct Records<I: Iterator<Item = char>> {
    parser: Parser<'static, BufferedInput<I>>,
    anchors: BTreeMap<usize, Node>,
}

pub(super) fn teams(file: impl Read) -> io::Result<Teams> {
    let mut text = Text { reader: BufReader::new(file), line: String::new(), at: 0, line_count: 0, error: None };
    let mut teams = Teams::new();
    // Each round begins at a record, and ends at the end of the file or at a mistake.
    let mut begun_at = 0;
    loop {
        while text.line_count == begun_at || !text.line.starts_with(RECORD_START) {
            if !text.next_line() {
                return text.error.map_or(Ok(teams), Err);
            }
        }
        (begun_at, text.at) = (text.line_count, 0);
        Records { parser: Parser::new(BufferedInput::new(&mut text)), anchors: BTreeMap::new() }.read_into(&mut teams);
    }
}

impl<I: Iterator<Item = char>> Records<I> {
    fn read_into(&mut self, teams: &mut Teams) -> Option<()> {
        loop {
            // Between two records, the map of one document ends and that of the next begins.
            let Event::Scalar(folder, ..) = self.event()? else { continue };
            let start = self.event()?;
            let number = platform::gradescope_number(&folder);
            let (Event::MappingStart(..), Some(number)) = (&start, number) else {
                self.node(start, 0)?;
                continue;
            };
            // The submitters count at once, since the results after them may have a mistake.
            let team = teams.entry(number.to_owned()).or_default();
            while let Some((key, value)) = self.pair(0)? {
                match (key.text(), value) {
                    (Some(":submitters"), Node::List(members)) => {
                        team.submitters = members.iter().filter_map(Node::submitter).collect();
                    }
                    (Some(":created_at"), time) => team.submitted_at = time.time(),
                    _ => {}
                }
            }
        }
    }

    /// Returns `None` at a mistake and at the end.
    fn event(&mut self) -> Option<Event<'static>> {
        self.parser.next_event()?.ok().map(|(event, _)| event)
    }

    /// Reads the next key and value of a map, unless the map ends.
    fn pair(&mut self, depth: usize) -> Option<Option<(Node, Node)>> {
        let key = match self.event()? {
            Event::MappingEnd => return Some(None),
            start => self.node(start, depth + 1)?,
        };
        let start = self.event()?;
        Some(Some((key, self.node(start, depth + 1)?)))
    }

    fn node(&mut self, start: Event<'static>, depth: usize) -> Option<Node> {
        let (node, anchor) = match start {
            _ if depth > DEPTH_MAX => return None,
            Event::Alias(anchor) => return Some(self.anchors.get(&anchor).cloned().unwrap_or(Node::Nothing)),
            Event::Scalar(text, style, anchor, tag) => {
                let is_null = style == ScalarStyle::Plain && matches!(&*text, "~" | "null");
                let bytes = match tag {
                    _ if is_null || text.len() > TEXT_BYTES_MAX => Vec::new(),
                    // Ruby writes a text in Base64 if it does not know the encoding.
                    Some(tag) if tag.suffix == "binary" => {
                        STANDARD.decode(String::from_iter(text.split_whitespace())).unwrap_or_default()
                    }
                    _ => text.into_owned().into_bytes(),
                };
                (if bytes.is_empty() { Node::Nothing } else { Node::Text(names::decoded(&bytes).into()) }, anchor)
            }
            Event::SequenceStart(anchor, _) => {
                let mut items = Vec::new();
                while let Some(start) = Some(self.event()?).filter(|event| *event != Event::SequenceEnd) {
                    items.extend(Some(self.node(start, depth + 1)?).filter(|item| matches!(item, Node::Map(_))));
                }
                (if items.is_empty() { Node::Nothing } else { Node::List(items.into()) }, anchor)
            }
            Event::MappingStart(anchor, _) => {
                let mut map = BTreeMap::new();
                while let Some((key, value)) = self.pair(depth)? {
                    map.extend(key.text().filter(|key| KEYS.contains(key)).map(|key| (key.into(), value)));
                }
                (if map.is_empty() { Node::Nothing } else { Node::Map(map.into()) }, anchor)
            }
            _ => return None,
        };
        // The anchor 0 stands for none.
        if anchor != 0 && !matches!(node, Node::Nothing) {
            self.anchors.insert(anchor, node.clone());
        }
        Some(node)
    }
}

impl Node {
    fn text(&self) -> Option<&str> {
        if let Self::Text(text) = self { Some(text) } else { None }
    }

    /// Ruby writes a time as a text, or as an object that has the text under `utc`.
    fn time(&self) -> Option<i64> {
        match self {
            Self::Map(map) => map.get("utc")?.time(),
            _ => timestamp::parse(self.text()?),
        }
    }

    fn submitter(&self) -> Option<Submitter> {
        let Self::Map(map) = self else { return None };
        let field = |key: &str| map.get(key)?.text().map(names::printable);
        let (sid, email) = (field(":sid"), field(":email"));
        Some(Submitter { name: field(":name").or(email.clone()).or(sid.clone())?, sid, email })
    }
}

impl<R: BufRead> Text<R> {
    fn next_line(&mut self) -> bool {
        let mut bytes = Vec::new();
        if self.error.is_none() {
            self.error = self.reader.read_until(b'\n', &mut bytes).err();
        }
        // The parser takes a NUL for the end of the file.
        self.line = String::from_utf8_lossy(&bytes).trim_start_matches('\u{feff}').replace('\0', "?");
        if matches!(self.line.trim_end(), "---" | "...") {
            self.line.clear();
        } else if self.line.starts_with("submission_") {
            self.line.insert_str(0, RECORD_START);
        }
        (self.at, self.line_count) = (0, self.line_count + 1);
        !bytes.is_empty()
    }
}

impl<R: BufRead> Iterator for Text<R> {
    type Item = char;

    fn next(&mut self) -> Option<char> {
        loop {
            if let Some(letter) = self.line[self.at..].chars().next() {
                self.at += letter.len_utf8();
                return Some(letter);
            }
            if !self.next_line() {
                return None;
            }
        }
    }
}
