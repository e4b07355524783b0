//! Parses seeds, such as `17` or `0x11`, and seed ranges, such as `100..200` or `20` (short for `0..20`).

/// The greatest seed that the parser accepts. It is below `u64::MAX`, so that a half-open range can include it.
const SEED_MAX: u64 = u64::MAX - 1;

/// A range of consecutive seeds, from `first` up to but not including `end`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SeedRange {
    /// The first seed.
    pub first: u64,
    /// The exclusive end of the range.
    pub end: u64,
}

impl SeedRange {
    /// Creates a range that contains only `seed`.
    pub fn only(seed: u64) -> Self {
        Self { first: seed, end: seed.saturating_add(1) }
    }

    /// The number of seeds.
    pub fn len(self) -> u64 {
        self.end - self.first
    }

    /// True if the range has no seed. A range that was parsed is never empty.
    pub fn is_empty(self) -> bool {
        self.first >= self.end
    }

    /// Iterates over the seeds in ascending order.
    pub fn iter(self) -> impl Iterator<Item = u64> {
        self.first..self.end
    }
}

impl std::fmt::Display for SeedRange {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}..{}", self.first, self.end)
    }
}

impl std::str::FromStr for SeedRange {
    type Err = String;

    /// Parses `N` as the range `0..N`, and `A..B` as a range that excludes `B`.
    fn from_str(text: &str) -> Result<Self, String> {
        let range = match text.split_once("..") {
            None => Self { first: 0, end: parse_seed(text)? },
            Some((first, end)) => {
                if end.starts_with('=') {
                    return Err(format!("`..=` is not supported; write {first}..B, which excludes B"));
                }
                Self { first: parse_seed(first)?, end: parse_up_to(end, SEED_MAX + 1)? }
            }
        };
        if range.first > range.end {
            return Err(format!("the range {text} is reversed; write {}..{}", range.end, range.first));
        }
        if range.is_empty() {
            return Err(format!(
                "{text} contains no seeds; write {}..{} to run a single seed",
                range.first,
                range.first + 1
            ));
        }
        Ok(range)
    }
}

/// Parses a seed in decimal, or in hexadecimal with the prefix `0x`.
///
/// # Errors
///
/// If the text is not a number, or is not less than `u64::MAX`.
pub fn parse_seed(text: &str) -> Result<u64, String> {
    parse_up_to(text, SEED_MAX)
}

fn parse_up_to(text: &str, max: u64) -> Result<u64, String> {
    let text = text.trim();
    let parsed = match text.strip_prefix("0x").or_else(|| text.strip_prefix("0X")) {
        Some(hex) => u64::from_str_radix(hex, 16),
        None => text.parse(),
    };
    let too_great = || format!("{text} is too large for a seed; the maximum is {SEED_MAX}");
    match parsed {
        Ok(seed) if seed <= max => Ok(seed),
        Ok(_) => Err(too_great()),
        Err(error) if *error.kind() == std::num::IntErrorKind::PosOverflow => Err(too_great()),
        Err(_) => Err(format!("`{text}` is not a seed; write a number such as 17 or 0x11")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_are_parsed() {
        let rows = [("20", 0, 20), ("0x10", 0, 16), ("5..8", 5, 8), ("0x10..0x20", 16, 32), (" 3 .. 4 ", 3, 4)];
        for (text, first, end) in rows {
            assert_eq!(text.parse(), Ok(SeedRange { first, end }), "{text}");
        }
        assert_eq!(parse_seed("18446744073709551614"), Ok(SEED_MAX));
        let last = SeedRange::only(SEED_MAX);
        assert_eq!(last.to_string().parse(), Ok(last), "a record holds it so");
    }

    #[test]
    fn an_error_says_what_to_write() {
        let rows = [
            ("x", "not a seed"),
            ("", "not a seed"),
            ("-1", "not a seed"),
            ("1.5", "not a seed"),
            ("18446744073709551615", "the maximum is 18446744073709551614"),
            ("18446744073709551616", "the maximum is 18446744073709551614"),
            ("0", "write 0..1"),
            ("7..7", "write 7..8"),
            ("9..3", "write 3..9"),
            ("1..=3", "`..=` is not supported"),
        ];
        for (text, part) in rows {
            let error = text.parse::<SeedRange>().unwrap_err();
            assert!(error.contains(part), "{text}: {error}");
        }
    }
}
