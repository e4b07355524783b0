//! Reads CSV files in the various encodings and dialects that learning platforms and spreadsheet programs produce.

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};

use super::number::is_digits;

/// A top-level domain whose legacy encoding is Windows-1252. Without this hint, the detector misreads a sheet whose only
/// accented name is `Irène` or `Anaïs`.
const WESTERN_DOMAIN: &[u8] = b"fr";
/// A line that is valid in UTF-8 and Windows-1252, but in no double-byte encoding. The detector reads it first, because
/// it would otherwise take a repeated `Žižek` or `Šmíd` for Japanese.
const NOT_DOUBLE_BYTE: &str = "\u{2013}\n";

/// A sheet, as read with one separator.
pub(super) struct Table {
    pub(super) separator: u8,
    /// The trimmed cells. All rows have the same length, and no row or column is empty.
    pub(super) rows: Vec<Vec<String>>,
}

/// Parses the file once for each possible separator, so that the caller can pick the result with the expected columns.
/// Counting characters cannot identify the separator, because names and numbers also contain commas.
pub(super) fn readings(bytes: &[u8]) -> Result<Vec<Table>, String> {
    // These are the magic numbers of a zip archive (xlsx, ods, numbers) and of an xls file.
    if bytes.starts_with(b"PK\x03\x04") || bytes.starts_with(b"\xd0\xcf\x11\xe0") {
        return Err(
            "this is a workbook (xlsx, xls or ods) or an archive; save the sheet as CSV and use that file instead"
                .into(),
        );
    }
    let text = decode(bytes);
    let (first, rest) = text.split_once(['\r', '\n']).unwrap_or_default();
    Ok(match first.trim_matches('"').strip_prefix("sep=").and_then(|rest| rest.bytes().next()) {
        Some(separator) => vec![split(rest, separator)],
        None => b",;\t".iter().map(|&separator| split(&text, separator)).collect(),
    })
}

/// Normalizes a numeric ID, because a spreadsheet may have appended `.0` or removed leading zeros.
pub(super) fn id(cell: &str) -> Option<&str> {
    let digits = [".0", ",0", ".00", ",00"].iter().find_map(|zeros| cell.strip_suffix(zeros)).unwrap_or(cell);
    is_digits(digits).then(|| digits.trim_start_matches('0')).map(|id| if id.is_empty() { "0" } else { id })
}

fn decode(bytes: &[u8]) -> String {
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(NOT_DOUBLE_BYTE.as_bytes(), false);
    detector.feed(bytes, true);
    let encoding = detector.guess(Some(WESTERN_DOMAIN), Utf8Detection::Allow);
    // A byte order mark overrides the guess. DOS programs may end the file with Ctrl-Z.
    encoding.decode(bytes).0.trim_end_matches(['\0', '\x1a']).to_owned()
}

fn split(text: &str, separator: u8) -> Table {
    let mut builder = csv::ReaderBuilder::new();
    let mut reader = builder.has_headers(false).flexible(true).delimiter(separator).from_reader(text.as_bytes());
    // Errors are dropped. They occur only if a non-ASCII separator byte splits a UTF-8 character.
    let mut rows: Vec<Vec<String>> =
        reader.records().flatten().map(|row| row.iter().map(|cell| cell.trim().to_owned()).collect()).collect();
    rows.retain(|row| row.iter().any(|cell| !cell.is_empty()));
    let width = rows.iter().map(Vec::len).fold(0, usize::max);
    let is_used = |column: &usize| rows.iter().any(|row| row.get(*column).is_some_and(|cell| !cell.is_empty()));
    let columns = Vec::from_iter((0..width).filter(is_used));
    let rows =
        rows.iter().map(|row| columns.iter().map(|&column| row.get(column).cloned().unwrap_or_default()).collect());
    Table { separator, rows: rows.collect() }
}
