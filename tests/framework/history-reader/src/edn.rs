//! Parses EDN (Clojure's data notation) and JSON, one value at a time.
//!
//! The parser accepts all of EDN, including comments, commas, discarded forms (`#_`), tagged elements, sets and
//! characters. It also accepts the few forms that Clojure prints but EDN does not define: metadata, `##NaN`, namespaced
//! maps, `#"patterns"` and `#<unreadable objects>`. JSON differs in that it uses colons as separators and has the
//! literal `null`.
//!
//! Strings without escape sequences are borrowed from the input. Values may be nested up to [`DEPTH_MAX`] levels deep.

use std::borrow::Cow;

use super::edn_value::{Value, number};
use linear::quoted;

/// The maximum nesting depth of collections, tags and discarded forms. Clojure's own traces stay below ten.
const DEPTH_MAX: u32 = 200;

/// The no-break space (U+00A0), which neither this reader nor Clojure treats as whitespace.
const NO_BREAK_SPACE: char = '\u{a0}';

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Notation {
    Edn,
    Json,
}

/// A parser of EDN or JSON values, with its current position in the text.
#[derive(Clone)]
pub(super) struct Reader<'a> {
    text: &'a str,
    at: usize,
    notation: Notation,
    /// The byte offset up to which newlines have been counted for the current line number. The next count continues
    /// from here.
    counted: usize,
    line: u64,
    depth: u32,
}

impl<'a> Reader<'a> {
    pub(super) fn new(text: &'a str, notation: Notation) -> Self {
        Self { text, at: 0, notation, counted: 0, line: 1, depth: 0 }
    }

    /// Returns the number of the current line, counted from 1.
    pub(super) fn line(&mut self) -> u64 {
        let passed = &self.text.as_bytes()[self.counted..self.at];
        self.line += passed.iter().filter(|byte| **byte == b'\n').count() as u64;
        self.counted = self.at;
        self.line
    }

    pub(super) fn rest(&self) -> &'a str {
        &self.text[self.at..]
    }

    /// Skips whitespace and comments, and returns the next character without consuming it, or `None` at the end.
    pub(super) fn peek(&mut self) -> Option<char> {
        loop {
            let rest = self.rest();
            let next = rest.chars().next()?;
            let is_colon = next == ':' && self.notation == Notation::Json;
            if next == ';' && self.notation == Notation::Edn {
                self.at += rest.find('\n').unwrap_or(rest.len());
            } else if next.is_whitespace() && next != NO_BREAK_SPACE || next == ',' || next == '\u{feff}' || is_colon {
                self.at += next.len_utf8();
            } else {
                return Some(next);
            }
        }
    }

    /// Skips the character that [`peek`](Self::peek) has returned.
    pub(super) fn pass(&mut self) {
        self.at += self.rest().chars().next().map_or(0, char::len_utf8);
    }

    /// Parses the next value. Returns `None` at the end of the text, or at a closing bracket, which it does not
    /// consume.
    pub(super) fn value(&mut self) -> Result<Option<Value<'a>>, String> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(format!("brackets are nested more than {DEPTH_MAX} levels deep"));
        }
        let value = loop {
            match self.peek() {
                None | Some(']' | ')' | '}') => break None,
                Some('#') if self.rest().starts_with("#_") => {
                    self.at += 2;
                    self.needed("a form to discard after #_")?;
                }
                Some('^') => {
                    self.at += 1;
                    self.needed("metadata after ^")?;
                }
                Some(next) => break Some(self.form(next)?),
            }
        };
        self.depth -= 1;
        Ok(value)
    }

    fn needed(&mut self, what: &str) -> Result<Value<'a>, String> {
        self.value()?.ok_or_else(|| format!("expected {what}, found {}", self.found()))
    }

    fn form(&mut self, next: char) -> Result<Value<'a>, String> {
        match next {
            '"' => self.text().map(Value::Text),
            '[' => self.items(1, ']').map(Value::List),
            '(' => self.items(1, ')').map(Value::List),
            '{' => self.map(),
            '#' => self.dispatch(),
            '\\' => self.character(),
            // Reject this instead of skipping it, because spaces inside strings may have been replaced too.
            NO_BREAK_SPACE => {
                Err("expected a space, found a no-break space (common in text copied from web pages); replace all \
                 no-break spaces with ordinary spaces"
                    .to_owned())
            }
            '\u{201c}' | '\u{201d}' | '\u{201e}' | '\u{ab}' | '\u{bb}' => {
                Err(format!("expected \", found {next}; replace all typographic quotes with straight quotes"))
            }
            _ => Ok(self.word()),
        }
    }

    fn items(&mut self, opening: usize, closing: char) -> Result<Vec<Value<'a>>, String> {
        self.at += opening;
        let mut items = Vec::new();
        while let Some(item) = self.value()? {
            items.push(item);
        }
        self.close(closing)?;
        Ok(items)
    }

    /// Consumes the bracket `closing`, or fails if something else comes next.
    pub(super) fn close(&mut self, closing: char) -> Result<(), String> {
        if self.peek() != Some(closing) {
            return Err(format!("expected {closing}, found {}", self.found()));
        }
        self.at += 1;
        Ok(())
    }

    fn map(&mut self) -> Result<Value<'a>, String> {
        self.at += 1;
        let mut entries = Vec::new();
        while let Some(key) = self.value()? {
            let value = self.value()?;
            let value = value.ok_or_else(|| format!("expected a value for {key}, found {}", self.found()))?;
            entries.push((key, value));
        }
        self.close('}')?;
        Ok(Value::Map(entries))
    }

    /// Parses a form that begins with `#`, such as a set or a tagged element.
    fn dispatch(&mut self) -> Result<Value<'a>, String> {
        let rest = self.rest();
        match rest[1..].chars().next() {
            Some('{') => return self.items(2, '}').map(Value::Set),
            // `##Inf`, `##NaN`, and vars such as `#'name`.
            Some('#' | '\'') => return Ok(Value::Atom(self.token().into())),
            Some('"') => return Ok(self.pass_atom(2 + closing_quote(&rest[1..])?)),
            Some('<') => {
                let end = rest.find('>');
                let end = end.ok_or("expected a > at the end of an object, found the end of the file")?;
                return Ok(self.pass_atom(end + 1));
            }
            _ => {}
        }
        self.at += 1;
        let tag = self.token();
        if tag.is_empty() {
            return Err(format!("expected a tag after the #, found {}", self.found()));
        }
        let value = self.needed(&format!("a value after the tag #{tag}"))?;
        match (tag.strip_prefix(':'), value) {
            (Some(namespace), Value::Map(entries)) => {
                let entries = entries.into_iter().map(|(key, value)| (in_namespace(namespace, key), value));
                Ok(Value::Map(entries.collect()))
            }
            (_, value) => Ok(Value::Tagged(Cow::Borrowed(tag), Box::new(value))),
        }
    }

    /// Consumes the next `length` bytes, and returns them unchanged as an atom.
    fn pass_atom(&mut self, length: usize) -> Value<'a> {
        let atom = &self.rest()[..length];
        self.at += length;
        Value::Atom(atom.into())
    }

    /// Consumes and returns the text up to the next space, separator, quote or bracket.
    fn token(&mut self) -> &'a str {
        let rest = self.rest();
        let separator = if self.notation == Notation::Json { ':' } else { ';' };
        let is_end = |char: char| char.is_whitespace() || ",\"()[]{}".contains(char) || char == separator;
        let token = &rest[..rest.find(is_end).unwrap_or(rest.len())];
        self.at += token.len();
        token
    }

    /// Parses a number, keyword or symbol.
    fn word(&mut self) -> Value<'a> {
        let word = self.token();
        match word {
            "nil" => Value::Nil,
            "null" if self.notation == Notation::Json => Value::Nil,
            _ => match word.strip_prefix(':') {
                Some(keyword) => Value::Keyword(Cow::Borrowed(keyword)),
                None => Value::Atom(number(word).unwrap_or(Cow::Borrowed(word))),
            },
        }
    }

    /// Parses a character literal, such as `\a`, `\newline` or `\u00fc`.
    fn character(&mut self) -> Result<Value<'a>, String> {
        self.at += 1;
        let first = self.rest().chars().next().ok_or("expected a character after the \\, found the end of the file")?;
        self.at += first.len_utf8(); // Consume it separately, because it may be a delimiter.
        let start = self.at - first.len_utf8();
        self.token();
        let name = &self.text[start..self.at];
        let char = match name {
            _ if name.len() == first.len_utf8() => first,
            "newline" => '\n',
            "space" => ' ',
            "tab" => '\t',
            "return" => '\r',
            "formfeed" => '\u{c}',
            "backspace" => '\u{8}',
            _ => {
                let code = name.strip_prefix('u').and_then(|digits| u32::from_str_radix(digits, 16).ok());
                let code = code.or_else(|| u32::from_str_radix(name.strip_prefix('o')?, 8).ok());
                // A lone surrogate is not a valid `char`, so keep its spelling as the value.
                match code.map(char::from_u32) {
                    Some(Some(char)) => char,
                    Some(None) => return Ok(Value::Atom(Cow::Owned(format!("\\{name}")))),
                    None => return Err(format!("expected a character such as \\a or \\newline, found \\{name}")),
                }
            }
        };
        let is_hidden = char.is_whitespace() || char.is_control();
        let shown = if is_hidden { format!("\\u{:04x}", u32::from(char)) } else { format!("\\{char}") };
        Ok(Value::Atom(shown.into()))
    }

    /// Parses a quoted string, and replaces its escapes.
    fn text(&mut self) -> Result<Cow<'a, str>, String> {
        let end = closing_quote(self.rest())?;
        let raw = &self.rest()[1..end];
        // Clojure and JSON libraries escape line breaks, so this one was probably added later and changes a value.
        if raw.contains('\n') {
            return Err("a string continues on the next line; if mail or an editor has wrapped the file, use the \
                        original, and otherwise write the line break as \\n"
                .to_owned());
        }
        self.at += end + 1;
        if raw.contains('\\') { unescaped(raw).map(Cow::Owned) } else { Ok(Cow::Borrowed(raw)) }
    }

    /// Describes what comes next in the input, for the "found ..." part of an error message.
    pub(super) fn found(&mut self) -> String {
        match self.peek() {
            None => "the end of the file".to_owned(),
            Some(_) => quoted(self.rest().lines().next().unwrap_or_default()),
        }
    }
}

/// Returns the offset of the closing quote of the string literal with which `text` begins.
fn closing_quote(text: &str) -> Result<usize, String> {
    let mut at = 1;
    loop {
        let length = text[at..].find(['"', '\\']);
        at += length.ok_or("expected a closing \", found the end of the file")?;
        if text[at..].starts_with('"') {
            return Ok(at);
        }
        at += 1;
        at += text[at..].chars().next().map_or(0, char::len_utf8);
    }
}

/// Replaces the escape sequences of Clojure, Java and JSON in a string.
fn unescaped(raw: &str) -> Result<String, String> {
    let mut text = String::with_capacity(raw.len());
    let mut rest = raw;
    while let Some((before, after)) = rest.split_once('\\') {
        text.push_str(before);
        let escape = after.chars().next().ok_or("expected a character after the \\")?;
        rest = &after[escape.len_utf8()..];
        text.push(match escape {
            'n' => '\n',
            't' => '\t',
            'r' => '\r',
            'b' => '\u{8}',
            'f' => '\u{c}',
            '"' | '\\' | '/' | '\'' => escape,
            'u' => {
                let (char, after) = unicode(rest)
                    .ok_or_else(|| format!("expected four hex digits after \\u, found {}", super::abbreviated(rest)))?;
                rest = after;
                char
            }
            '0'..='7' => {
                let length = after.bytes().take(3).take_while(|byte| (b'0'..=b'7').contains(byte)).count();
                rest = &after[length..];
                let code = u32::from_str_radix(&after[..length], 8).ok().and_then(char::from_u32);
                code.ok_or_else(|| format!("expected a character, found \\{after}"))?
            }
            _ => return Err(format!("expected \\n, \\t, \\r, \\\", \\\\ or \\u00fc, found \\{escape}")),
        });
    }
    text.push_str(rest);
    Ok(text)
}

/// Decodes the four hex digits of a `\u` escape, or a surrogate pair, and returns the character and the rest.
fn unicode(text: &str) -> Option<(char, &str)> {
    let half = |text: &str| {
        let digits = text.get(..4).filter(|digits| digits.bytes().all(|byte| byte.is_ascii_hexdigit()))?;
        u16::from_str_radix(digits, 16).ok()
    };
    let first = half(text)?;
    let second = text[4..].strip_prefix("\\u").and_then(half);
    let mut chars = char::decode_utf16([Some(first), second].into_iter().flatten());
    let char = chars.next()?.ok()?;
    Some((char, &text[if char.len_utf16() == 2 { 10 } else { 4 }..]))
}

/// Adds the namespace of a namespaced map (`#:ns{...}`) to one of its keys, unless the key has its own.
fn in_namespace<'a>(namespace: &str, key: Value<'a>) -> Value<'a> {
    match key {
        Value::Keyword(name) => Value::Keyword(match name.strip_prefix("_/") {
            Some(name) => Cow::Owned(name.to_owned()),
            None if name.contains('/') => name,
            None => Cow::Owned(format!("{namespace}/{name}")),
        }),
        key => key,
    }
}
