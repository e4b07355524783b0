//! Sanitizes text from students so that it is safe to display in a terminal, in HTML or XML, and in a spreadsheet.

const FORMULA_SIGNS: [char; 4] = ['=', '+', '-', '@'];

/// Returns the text as one line that can neither control a terminal nor reorder the text around it.
pub(super) fn line(text: &str) -> String {
    let harmless = |character: char| match character {
        '\t' | '\n' | '\r' | '\u{2028}' | '\u{2029}' => ' ',
        // Replace bidirectional control characters, and the two code points that XML forbids.
        '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => '\u{fffd}',
        '\u{fffe}' | '\u{ffff}' => '\u{fffd}',
        _ if character.is_control() => '\u{fffd}',
        _ => character,
    };
    text.chars().map(harmless).collect()
}

/// Sanitizes the text with [`line()`], and truncates it to `width` terminal columns.
pub(super) fn short_line(text: &str, width: usize) -> String {
    // Combining characters have zero width, so limit the number of characters as well.
    let short = String::from_iter(line(text).chars().take(4 * width));
    console::truncate_str(&short, width, "…").into_owned()
}

/// Sanitizes the text with [`line()`], and escapes it for use in an HTML or XML element or a quoted attribute.
pub(super) fn markup(text: &str) -> String {
    line(text).replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

/// Sanitizes the text with [`line()`], and inserts an apostrophe wherever a spreadsheet could see a formula. This
/// includes after a semicolon, which is the CSV separator in many locales.
pub(super) fn cell(text: &str) -> String {
    let guard = |piece: &str| {
        let is_formula = piece.trim_start_matches([' ', '"']).starts_with(FORMULA_SIGNS);
        format!("{}{piece}", if is_formula { "'" } else { "" })
    };
    Vec::from_iter(line(text).split(';').map(guard)).join(";")
}

/// Formats rows of equal length as comma-separated CSV.
pub(super) fn csv(rows: &[Vec<String>]) -> String {
    let mut writer = csv::WriterBuilder::new().terminator(csv::Terminator::CRLF).from_writer(Vec::new());
    for row in rows {
        writer.write_record(row).expect("the rows have the same length");
    }
    String::from_utf8(writer.into_inner().expect("memory can be written")).expect("the cells are text")
}

/// Returns a number with its noun, such as `1 submission` or `2 submissions`.
pub(super) fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}
