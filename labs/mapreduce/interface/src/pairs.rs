//! The output file format, which is also suitable for intermediate files.
//!
//! Each pair is one line: the key, a tab, and the value. Backslashes, tabs and newlines in keys and values are escaped
//! as `\\`, `\t` and `\n`. Concatenating two encoded lists therefore produces a valid list.

use std::io;

/// A key and its value. Both are arbitrary strings, which may be empty or contain spaces and newlines.
pub type Pair = (String, String);

/// Encodes pairs as lines.
pub fn encode(pairs: &[Pair]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for (key, value) in pairs {
        escape(key, &mut bytes);
        bytes.push(b'\t');
        escape(value, &mut bytes);
        bytes.push(b'\n');
    }
    bytes
}

/// Decodes pairs that were written by [`encode`].
///
/// # Errors
///
/// Returns [`io::ErrorKind::InvalidData`] if a line is truncated or is not a valid pair. Truncation at a line boundary
/// cannot be detected.
pub fn decode(bytes: &[u8]) -> io::Result<Vec<Pair>> {
    let mut pairs = Vec::new();
    for line in bytes.split_inclusive(|byte| *byte == b'\n') {
        let error = |flaw| io::Error::new(io::ErrorKind::InvalidData, format!("line {} {flaw}", pairs.len() + 1));
        let line = line.strip_suffix(b"\n").ok_or_else(|| error("is cut off"))?;
        let pair = decode_line(line).ok_or_else(|| error("is not in the format that `encode` writes"))?;
        pairs.push(pair);
    }
    Ok(pairs)
}

fn escape(text: &str, bytes: &mut Vec<u8>) {
    for byte in text.bytes() {
        match byte {
            b'\\' => bytes.extend(br"\\"),
            b'\t' => bytes.extend(br"\t"),
            b'\n' => bytes.extend(br"\n"),
            other => bytes.push(other),
        }
    }
}

fn decode_line(line: &[u8]) -> Option<Pair> {
    let (key, value) = str::from_utf8(line).ok()?.split_once('\t')?;
    Some((unescape(key)?, unescape(value)?))
}

fn unescape(field: &str) -> Option<String> {
    let mut text = String::with_capacity(field.len());
    let mut chars = field.chars();
    while let Some(char) = chars.next() {
        text.push(match char {
            '\t' => return None,
            '\\' => match chars.next()? {
                '\\' => '\\',
                't' => '\t',
                'n' => '\n',
                _ => return None,
            },
            other => other,
        });
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    const TEXT: &str = r"[tn\\\t\n\r ä]{0,5}";

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn truncated_input_decodes_to_a_prefix_or_an_error(pairs in prop::collection::vec((TEXT, TEXT), 0..4)) {
            let bytes = encode(&pairs);
            for cut in 0..=bytes.len() {
                let whole_pairs = (0..=pairs.len()).find(|count| encode(&pairs[..*count]).len() == cut);
                prop_assert_eq!(decode(&bytes[..cut]).ok(), whole_pairs.map(|count| pairs[..count].to_vec()));
            }
        }

        #[test]
        fn only_encoded_pairs_are_decoded(key in TEXT, value in TEXT) {
            let line = format!("{key}\t{value}\n");
            if let Ok(pairs) = decode(line.as_bytes()) {
                prop_assert_eq!(encode(&pairs), line.as_bytes());
            }
        }
    }
}
