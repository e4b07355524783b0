//! Reads the numbers in a sheet, whose decimal separator is a point or a comma, depending on the locale.

const SEPARATORS: [char; 2] = ['.', ','];

/// Parses a number. As in Canvas, the last `.` or `,` is the decimal separator.
pub(super) fn parse(cell: &str) -> Option<f64> {
    let (whole, fraction) = cell.rsplit_once(SEPARATORS).unwrap_or((cell, "0"));
    let whole = whole.replace(['.', ',', '\'', ' ', '\u{a0}', '\u{202f}'], "");
    (is_digits(&whole) && is_digits(fraction)).then(|| format!("{whole}.{fraction}").parse().ok())?
}

/// Returns the other value that a number such as `1,000` has if its separator groups the digits.
pub(super) fn as_thousands(cell: &str) -> Option<f64> {
    let (whole, last_group) = cell.rsplit_once(SEPARATORS)?;
    let has_one_separator = !SEPARATORS.iter().all(|separator| cell.contains(*separator));
    let is_grouped = has_one_separator && last_group.len() == 3 && !whole.starts_with('0');
    is_grouped.then(|| parse(&cell.replace(SEPARATORS, "")))?
}

/// Returns the decimal separators of those `cells` that are unambiguous numbers.
pub(super) fn decimal_separators<'a>(cells: impl Iterator<Item = &'a String>) -> Vec<char> {
    let numbers = cells.filter(|cell| parse(cell).is_some() && as_thousands(cell).is_none());
    numbers.filter_map(|cell| cell.chars().rfind(|letter| SEPARATORS.contains(letter))).collect()
}

/// Parses an assignment's maximum score. `decimal_separators` are those that the sheet is known to use.
///
/// # Errors
///
/// If the cell is not a positive number or is ambiguous. The text continues a sentence whose subject is the cell.
pub(super) fn maximum(cell: &str, decimal_separators: &[char]) -> Result<f64, String> {
    let Some(number) = parse(cell).filter(|&number| number > 0.0) else {
        return Err(format!("is \"{cell}\", but scaling the scores needs a positive number; correct that cell"));
    };
    match as_thousands(cell) {
        None => Ok(number),
        Some(thousands) if !decimal_separators.is_empty() && !cell.contains(decimal_separators) => Ok(thousands),
        Some(thousands) => {
            Err(format!("is \"{cell}\", which may mean {number} or {thousands}; write it as one of these"))
        }
    }
}

pub(super) fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}
