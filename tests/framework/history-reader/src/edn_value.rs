//! Defines the EDN value type and its canonical text form.
//!
//! Checking a history involves comparing the values read with the values written, so equality must match Clojure's: a
//! list equals a vector with the same elements, `1N` equals `1`, `2/4` equals `1/2` and `1.50M` equals `1.5M`, but `1`
//! does not equal `1.0`. Equal values have the same [`Display`](fmt::Display) output, so that text can be used in place
//! of the value.

use std::borrow::Cow;
use std::fmt::{self, Write as _};

#[derive(Clone, PartialEq, Debug)]
pub(super) enum Value<'a> {
    Nil,
    Text(Cow<'a, str>),
    /// A keyword, without its colon.
    Keyword(Cow<'a, str>),
    /// A boolean, number, character or symbol, in the canonical form that [`number`] and the reader give it.
    Atom(Cow<'a, str>),
    /// A vector or a list.
    List(Vec<Value<'a>>),
    Set(Vec<Value<'a>>),
    Map(Vec<(Value<'a>, Value<'a>)>),
    /// A tagged element: `#inst "2026-01-01"`.
    Tagged(Cow<'a, str>, Box<Value<'a>>),
}

impl<'a> Value<'a> {
    /// Returns the name of a keyword, or the content of a string, which JSON uses in place of keywords.
    pub(super) fn word(&self) -> Option<&str> {
        match self {
            Self::Keyword(word) | Self::Text(word) => Some(word),
            _ => None,
        }
    }

    pub(super) fn pair(&self) -> Option<(&Self, &Self)> {
        let Self::List(items) = self else { return None };
        if let [first, second] = &items[..] { Some((first, second)) } else { None }
    }

    pub(super) fn get(&self, name: &str) -> Option<&Self> {
        let Self::Map(entries) = self else { return None };
        entries.iter().find(|(key, _)| key.word() == Some(name)).map(|(_, value)| value)
    }

    pub(super) fn untagged(self) -> Self {
        let mut value = self;
        while let Self::Tagged(_, inside) = value {
            value = *inside;
        }
        value
    }
}

impl fmt::Display for Value<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let written = |items: &[Self]| items.iter().map(ToString::to_string).collect::<Vec<_>>();
        match self {
            Self::Nil => write!(f, "nil"),
            Self::Text(text) => write_text(f, text),
            Self::Keyword(word) => write!(f, ":{word}"),
            Self::Atom(word) => f.write_str(word),
            Self::List(items) => write!(f, "[{}]", written(items).join(" ")),
            Self::Set(items) => {
                let mut items = written(items);
                items.sort_unstable();
                items.dedup();
                write!(f, "#{{{}}}", items.join(" "))
            }
            Self::Map(entries) => {
                let mut entries: Vec<String> = entries.iter().map(|(key, value)| format!("{key} {value}")).collect();
                entries.sort_unstable();
                write!(f, "{{{}}}", entries.join(", "))
            }
            Self::Tagged(tag, value) => write!(f, "#{tag} {value}"),
        }
    }
}

/// Writes a string in quotes, and escapes the characters that could end a line or control a terminal.
fn write_text(f: &mut fmt::Formatter<'_>, text: &str) -> fmt::Result {
    f.write_char('"')?;
    for char in text.chars() {
        match char {
            '"' | '\\' => write!(f, "\\{char}")?,
            '\n' => write!(f, "\\n")?,
            '\r' => write!(f, "\\r")?,
            '\t' => write!(f, "\\t")?,
            char if char.is_control() => write!(f, "\\u{:04x}", u32::from(char))?,
            char => f.write_char(char)?,
        }
    }
    f.write_char('"')
}

/// Returns the canonical spelling of an EDN number, or `None` if `word` is not a number.
pub(super) fn number(word: &str) -> Option<Cow<'_, str>> {
    let digits = word.strip_prefix(['-', '+']).unwrap_or(word);
    if !digits.starts_with(|char: char| char.is_ascii_digit()) {
        return None;
    }
    if is_integer(digits) && !word.starts_with('+') && word != "-0" {
        return Some(Cow::Borrowed(word)); // The common case: already canonical.
    }
    let sign = if word.starts_with('-') { "-" } else { "" };
    let signed = |digits: String| Cow::Owned(if digits == "0" { digits } else { format!("{sign}{digits}") });
    if let Some(integer) = Some(digits.strip_suffix('N').unwrap_or(digits)).filter(|digits| is_integer(digits)) {
        return Some(signed(integer.to_owned()));
    }
    if let Some((numerator, denominator)) = digits.split_once('/') {
        return ratio(numerator, denominator).map(signed);
    }
    if let Some(decimal) = digits.strip_suffix('M') {
        return decimal_digits(decimal).map(|digits| signed(digits) + "M");
    }
    // As in Java, a leading zero marks an octal number, and 0x a hexadecimal one.
    let other = digits.strip_prefix('0').map(|digits| match digits.strip_prefix(['x', 'X']) {
        Some(digits) => (digits, 16),
        None => (digits, 8),
    });
    let other = other.filter(|(digits, _)| digits.bytes().all(|byte| byte.is_ascii_hexdigit()));
    if let Some(Ok(integer)) = other.map(|(digits, radix)| u128::from_str_radix(digits, radix)) {
        return Some(signed(integer.to_string()));
    }
    let is_float = digits.contains(['.', 'e', 'E'])
        && digits.bytes().all(|byte| byte.is_ascii_digit() || b".eE+-".contains(&byte));
    let float = word.parse::<f64>().ok().filter(|float| is_float && float.is_finite())?;
    Some(Cow::Owned(format!("{:?}", float + 0.0))) // Adding 0.0 turns -0.0 into 0.0.
}

/// Returns true if the text consists of decimal digits, without a redundant leading zero.
fn is_integer(digits: &str) -> bool {
    let is_number = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    is_number && (digits.len() == 1 || !digits.starts_with('0'))
}

/// Reduces a ratio to its lowest terms, and returns it as text.
fn ratio(numerator: &str, denominator: &str) -> Option<String> {
    if !is_integer(numerator) || !is_integer(denominator) || denominator == "0" {
        return None;
    }
    let (numerator, denominator) = (numerator.parse::<u128>().ok()?, denominator.parse::<u128>().ok()?);
    let (mut divisor, mut rest) = (denominator, numerator % denominator);
    while rest != 0 {
        (divisor, rest) = (rest, divisor % rest);
    }
    let (numerator, denominator) = (numerator / divisor, denominator / divisor);
    Some(if denominator == 1 { numerator.to_string() } else { format!("{numerator}/{denominator}") })
}

/// Returns the canonical spelling of an exact decimal number, without redundant zeros.
fn decimal_digits(word: &str) -> Option<String> {
    let (digits, exponent) = word.split_once(['e', 'E']).unwrap_or((word, "0"));
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    let all = format!("{whole}{fraction}");
    if !all.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let significant = all.trim_start_matches('0');
    let digits = significant.trim_end_matches('0');
    let cut = i64::try_from(significant.len() - digits.len()).ok()?;
    let exponent = exponent.parse::<i64>().ok()?.checked_add(cut)?.checked_sub(i64::try_from(fraction.len()).ok()?)?;
    let places = usize::try_from(exponent.unsigned_abs()).ok()?;
    Some(match exponent {
        _ if digits.is_empty() => "0".to_owned(),
        0..=30 => format!("{digits}{}", "0".repeat(places)),
        -30..0 if places < digits.len() => {
            let (whole, fraction) = digits.split_at(digits.len() - places);
            format!("{whole}.{fraction}")
        }
        -30..0 => format!("0.{}{digits}", "0".repeat(places - digits.len())),
        _ => format!("{digits}e{exponent}"),
    })
}
