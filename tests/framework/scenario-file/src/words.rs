//! Splits a line of a scenario file into words, and reads numbers, durations and servers from them.

use std::time::Duration;

use crate::Target;
use crate::print::Time;

/// The words that only make a line read like a sentence. The parser skips them.
const FILLERS: [&str; 6] = ["a", "an", "the", "its", "any", "and"];
/// The punctuation marks that count as separate words.
const MARKS: [char; 3] = [':', ',', '|'];
/// The minimum similarity (1 means equal) at which a known word is suggested for a mistyped word.
const ALIKE: f64 = 0.8;
/// The maximum number of characters of a mistyped word that an error message quotes.
const QUOTED_MAX: usize = 40;
/// What is left of a letter in a legacy encoding, once the file is decoded.
pub(crate) const UNDECODED: char = char::REPLACEMENT_CHARACTER;

/// The unread words of one line. Its methods return errors as messages for the file's author.
#[derive(Clone)]
pub(crate) struct Words<'a> {
    /// The words in reverse order, so that the next word is the last element.
    rest: Vec<&'a str>,
}

impl<'a> Words<'a> {
    /// Splits a line at white space. A colon, a comma or a bar is a word by itself, and `#` begins a comment.
    pub(crate) fn new(line: &'a str) -> Self {
        let code = line.split('#').next().unwrap_or_default();
        let pieces = code.split(is_space).flat_map(|word| word.split_inclusive(MARKS));
        let words = pieces.flat_map(|piece| {
            let (word, mark) = piece.split_at(piece.trim_end_matches(MARKS).len());
            [word, mark]
        });
        let mut rest: Vec<&str> = Vec::new();
        let mut is_next_kept = false;
        for word in words.filter(|word| !word.is_empty()).rev() {
            let is_among = |word: &str, known: &[&str]| known.iter().any(|known| known.eq_ignore_ascii_case(word));
            // A capital `A` is a server name, unless it is the article before a role, as in `A Leader`.
            let is_role = rest.last().is_some_and(|next| is_among(next, &["leader", "new", "follower", "server"]));
            if !is_among(word, &FILLERS) || word == "A" && !(is_role && is_next_kept) {
                rest.push(word);
            }
            is_next_kept = rest.last() == Some(&word);
        }
        Self { rest }
    }

    pub(crate) fn peek(&self) -> Option<&'a str> {
        self.rest.last().copied()
    }

    /// Returns the next word, or an error that says that `wanted` is missing.
    pub(crate) fn next(&mut self, wanted: &str) -> Result<&'a str, String> {
        self.rest.pop().ok_or_else(|| self.unexpected(wanted, []))
    }

    /// If the next words match `phrase`, ignoring case, consumes them and returns true.
    pub(crate) fn take(&mut self, phrase: &str) -> bool {
        let mut rest = self.rest.iter().rev();
        let mut wanted = phrase.split(' ').filter(|word| !FILLERS.contains(word));
        let is_next = wanted.all(|word| rest.next().is_some_and(|next| next.eq_ignore_ascii_case(word)));
        if is_next {
            self.rest.truncate(rest.len());
        }
        is_next
    }

    /// Consumes `phrase`, or returns an error that shows `example` as a correct line.
    pub(crate) fn expect(&mut self, phrase: &str, example: &str) -> Result<(), String> {
        if self.take(phrase) { Ok(()) } else { Err(self.unexpected(&format!("`{phrase}`, as in `{example}`"), [])) }
    }

    /// Consumes the first phrase in `table` that matches the next words, and returns its value.
    pub(crate) fn one_of<T: Clone>(&mut self, table: &[(&str, T)]) -> Option<T> {
        table.iter().find(|(phrase, _)| self.take(phrase)).map(|(_, value)| value.clone())
    }

    /// Reads a value with `read` if the word `keyword` comes next, as in `for 20ms`.
    pub(crate) fn clause<T>(
        &mut self,
        keyword: &str,
        read: impl FnOnce(&mut Self) -> Result<T, String>,
    ) -> Result<Option<T>, String> {
        self.take(keyword).then(|| read(self)).transpose()
    }

    /// Builds the error "unexpected X; expected `wanted`", suggesting a similar phrase from `known` if there is one.
    pub(crate) fn unexpected<'k>(&self, wanted: &str, known: impl IntoIterator<Item = &'k str>) -> String {
        let Some(found) = self.peek() else { return format!("unexpected end of line; expected {wanted}") };
        let as_long_as = |phrase: &str| {
            let count = phrase.split(' ').filter(|word| !FILLERS.contains(word)).count();
            Vec::from_iter(self.rest.iter().rev().take(count).map(|word| quoted(word))).join(" ")
        };
        let hint = nearest(known, as_long_as).map_or(String::new(), |phrase| format!("; did you mean `{phrase}`?"));
        format!("unexpected `{}`; expected {wanted}{hint}", quoted(found))
    }

    /// Reads a whole number from `least` to `most`, in decimal or with `0x`.
    pub(crate) fn number(&mut self, least: u64, most: u64) -> Result<u64, String> {
        let digits = self.peek().unwrap_or_default().replace('_', "");
        let number = digits.strip_prefix("0x").map_or_else(|| digits.parse(), |hex| u64::from_str_radix(hex, 16));
        let number = number.ok().filter(|number| (least..=most).contains(number));
        let number = number.ok_or_else(|| self.unexpected(&format!("a number from {least} to {most}"), []))?;
        self.rest.pop();
        Ok(number)
    }

    /// Reads a decimal number and its unit, with or without a space. Returns the number times that unit's factor.
    fn quantity(&mut self, units: &[(&str, f64)]) -> Option<f64> {
        let word = self.peek()?;
        let (number, unit) =
            word.split_at(word.find(|c: char| !c.is_ascii_digit() && !"+-.".contains(c)).unwrap_or(word.len()));
        let (unit, words) = if unit.is_empty() { (*self.rest.iter().rev().nth(1)?, 2) } else { (unit, 1) };
        let (_, factor) = units.iter().find(|(name, _)| name.eq_ignore_ascii_case(unit))?;
        let number: f64 = number.parse().ok()?;
        self.rest.truncate(self.rest.len() - words);
        Some(number * factor)
    }

    /// Reads a duration of at most `most`, such as `20ms` or `1.5 s`.
    pub(crate) fn duration_within(&mut self, most: Duration) -> Result<Duration, String> {
        let micros = self.quantity(&[("us", 1.0), ("µs", 1.0), ("ms", 1e3), ("s", 1e6)]);
        let micros = micros.ok_or_else(|| self.unexpected("a duration with a unit, such as `20ms` or `1.5s`", []))?;
        if !(0.0..=most.as_micros() as f64).contains(&micros) {
            return Err(format!("this time must be in the range from 0ms to {}", Time(most)));
        }
        Ok(Duration::from_micros(micros.round() as u64))
    }

    /// Reads the duration of a wait or a fault, which is at most 30 seconds.
    pub(crate) fn duration(&mut self) -> Result<Duration, String> {
        self.duration_within(Duration::from_secs(30))
    }

    /// Reads a whole percentage from `least` to `most`, such as `10%`.
    pub(crate) fn percent(&mut self, least: i32, most: i32) -> Result<i32, String> {
        let percent = self.quantity(&[("%", 1.0)]).ok_or_else(|| self.unexpected("a percentage, such as `10%`", []))?;
        if percent.fract() != 0.0 || !(f64::from(least)..=f64::from(most)).contains(&percent) {
            return Err(format!("this percentage must be a whole number from {least}% to {most}%"));
        }
        Ok(percent as i32)
    }

    /// Reads a server or a client, if one comes next.
    pub(crate) fn optional_target(&mut self) -> Option<Target> {
        if let Some(target) = self.one_of(&TARGETS) {
            return Some(target);
        }
        let word = self.peek()?;
        let numbered = |letters: [char; 2]| word.strip_prefix(letters)?.parse().ok();
        let client = || numbered(['C', 'c']).map(|number| Target::Client(Some(number)));
        let named = || is_name(word).then(|| Target::Named(word.to_owned()));
        let target = numbered(['S', 's']).map(Target::Server).or_else(client).or_else(named)?;
        self.rest.pop();
        Some(target)
    }

    pub(crate) fn target(&mut self) -> Result<Target, String> {
        let wanted = "a server, such as `S0`, `the leader`, or a name defined on an earlier line";
        self.optional_target().ok_or_else(|| self.unexpected(wanted, TARGETS.map(|(word, _)| word)))
    }

    /// Reads one or more servers.
    pub(crate) fn targets(&mut self) -> Result<Vec<Target>, String> {
        Ok([self.target()?].into_iter().chain(std::iter::from_fn(|| self.optional_target())).collect())
    }

    /// Reads a server name that is being defined, such as the `A` in `wait for a leader as A`.
    pub(crate) fn name(&mut self) -> Result<String, String> {
        let error = self.unexpected("an unreserved name that begins with a capital letter, such as `A` or `Old`", []);
        match self.optional_target() {
            Some(Target::Named(name)) => Ok(name),
            _ => Err(error),
        }
    }
}

const TARGETS: [(&str, Target); 7] = [
    ("leader", Target::Leader),
    ("follower", Target::Follower),
    ("it", Target::It),
    ("peer", Target::Peer),
    ("all", Target::All),
    ("server", Target::All),
    ("client", Target::Client(None)),
];

/// Returns true for white space, and for the invisible characters that editors and web pages leave in a text.
fn is_space(char: char) -> bool {
    char.is_whitespace() || ['\u{feff}', '\u{200b}', '\u{1a}'].contains(&char)
}

fn is_name(word: &str) -> bool {
    word.starts_with(|char: char| char.is_uppercase() || char == UNDECODED)
        && word.chars().all(|char| char.is_alphanumeric() || char == '_' || char == UNDECODED)
}

/// Truncates `text` to `most` characters and replaces its control characters, so that it is safe to print.
pub(crate) fn printable(text: &str, most: usize) -> String {
    let shown = |char: char| {
        if char == '\t' {
            ' '
        } else if char.is_control() {
            '\u{fffd}'
        } else {
            char
        }
    };
    text.chars().take(most).map(shown).chain(text.chars().nth(most).map(|_| '…')).collect()
}

pub(crate) fn quoted(word: &str) -> String {
    printable(word, QUOTED_MAX)
}

/// Returns the phrase in `known` that is most similar to the author's text, if any is close enough. Given a phrase,
/// `written` returns the author's text to compare it with.
pub(crate) fn nearest<'k>(
    known: impl IntoIterator<Item = &'k str>,
    written: impl Fn(&str) -> String,
) -> Option<&'k str> {
    let likeness = |phrase: &str| {
        let (text, phrase) = (written(phrase).to_lowercase(), phrase.to_lowercase());
        // A single typo changes a short word too much for the similarity score to find a match.
        let is_typo = phrase.len() >= 3 && strsim::osa_distance(&text, &phrase) == 1;
        strsim::jaro_winkler(&text, &phrase).max(if is_typo { ALIKE } else { 0.0 })
    };
    let nearest = known.into_iter().map(|phrase| (likeness(phrase), phrase)).max_by(|a, b| a.0.total_cmp(&b.0));
    nearest.filter(|(likeness, _)| *likeness >= ALIKE).map(|(_, phrase)| phrase)
}
