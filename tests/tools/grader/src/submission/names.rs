//! Decodes file names from archives and file systems, and recognizes special names, such as those of backups.

use unicode_normalization::UnicodeNormalization;

/// The upper half of code page 437, the default encoding of names in a zip archive.
const CP437: &str = "ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜ¢£¥₧ƒáíóúñÑªº¿⌐¬½¼¡«»░▒▓│┤╡╢╖╕╣║╗╝╜╛┐\
                     └┴┬├─┼╞╟╚╔╩╦╠═╬╧╨╤╥╙╘╒╓╫╪┘┌█▄▌▐▀αßΓπΣσµτΦΘΩδ∞φε∩≡±≥≤⌠⌡÷≈°∙·√ⁿ²■\u{a0}";
/// The file extensions that are stripped to get a student's name.
const ENDINGS: [&str; 14] =
    [".zip", ".gz", ".tgz", ".bz2", ".xz", ".zst", ".tar", ".7z", ".rar", ".pdf", ".docx", ".txt", ".md", ".html"];
/// The maximum number of characters of a name that a message shows.
const SHOWN_MAX: usize = 160;

#[derive(PartialEq, Eq, Debug)]
pub(super) struct EntryPath {
    /// The path's components, excluding `.` and empty ones.
    pub(super) names: Vec<String>,
    /// True if the path is absolute or contains `..`.
    pub(super) escapes: bool,
}

impl EntryPath {
    /// Splits a path at both slashes and backslashes, because some Windows programs write backslashes into archives.
    pub(super) fn parse(path: &str) -> Self {
        let names = Vec::from_iter(path.split(['/', '\\']).filter(|name| !matches!(*name, "" | ".")).map(String::from));
        let has_drive = matches!(path.as_bytes(), [letter, b':', b'/' | b'\\', ..] if letter.is_ascii_alphabetic());
        let escapes = has_drive || path.starts_with(['/', '\\']) || names.iter().any(|name| name == "..");
        Self { names, escapes }
    }
}

/// Decodes a name from a file system or a tar archive as UTF-8, falling back to Latin-1.
pub(super) fn decoded(bytes: &[u8]) -> String {
    composed(bytes).unwrap_or_else(|| bytes.iter().copied().map(char::from).collect())
}

/// Decodes a name from a zip archive as UTF-8, falling back to CP437. The UTF-8 flag is often unset, so it is ignored.
pub(super) fn decoded_from_zip(bytes: &[u8]) -> String {
    let letter =
        |byte: &u8| byte.checked_sub(128).and_then(|at| CP437.chars().nth(at.into())).unwrap_or((*byte).into());
    composed(bytes).unwrap_or_else(|| bytes.iter().map(letter).collect())
}

/// Decodes UTF-8 and normalizes it to NFC, because macOS stores accents separately from their letters.
fn composed(bytes: &[u8]) -> Option<String> {
    let text = str::from_utf8(bytes).ok()?;
    Some(if text.is_ascii() { text.to_owned() } else { text.nfc().collect() })
}

/// Returns true for metadata that git, an editor or an operating system leaves in a folder.
pub(super) fn is_litter(name: &str) -> bool {
    matches!(name, ".git" | "__MACOSX" | ".DS_Store" | "Thumbs.db" | "desktop.ini")
        || name.starts_with("._")
        || name.starts_with(".#")
}

/// Returns a file name without known extensions, such as `.tar.gz`.
pub(super) fn stem(name: &str) -> &str {
    ENDINGS.iter().fold(name, |name, ending| match name.split_at_checked(name.len().saturating_sub(ending.len())) {
        Some((stem, end)) if !stem.is_empty() && end.eq_ignore_ascii_case(ending) => stem,
        _ => name,
    })
}

/// Returns true if `name` suggests a backup or the skeleton, as `lab-old` and `Backup 2` do.
pub(super) fn is_spare(name: &str) -> bool {
    const WORDS: [&str; 8] = ["old", "backup", "bak", "copy", "orig", "original", "skeleton", "starter"];
    words(name).any(|word| WORDS.contains(&word.as_str()))
}

/// Returns true if `name` describes the assignment instead of its author, as `raftlab-main` and `lab2a` do.
pub(super) fn is_impersonal(name: &str) -> bool {
    const WORDS: [&str; 14] = [
        "raftlab",
        "raft",
        "lab",
        "labs",
        "hand",
        "in",
        "handin",
        "submission",
        "workspace",
        "code",
        "solution",
        "project",
        "main",
        "master",
    ];
    let words = Vec::from_iter(words(name).filter(|word| word.len() > 1));
    !words.is_empty() && words.iter().all(|word| WORDS.contains(&word.as_str()))
}

fn words(name: &str) -> impl Iterator<Item = String> {
    name.split(|letter: char| !letter.is_alphabetic()).map(str::to_lowercase)
}

/// Sanitizes a student's text into one short line without control characters.
pub(super) fn printable(text: &str) -> String {
    let is_control =
        |letter: char| letter.is_control() || matches!(letter, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    let mut letters = text.chars().map(|letter| if is_control(letter) { '?' } else { letter });
    let line = String::from_iter(letters.by_ref().take(SHOWN_MAX));
    if letters.next().is_some() { line + ".." } else { line }
}

/// Quotes a path for a message.
pub(super) fn shown(path: &[String]) -> String {
    format!("`{}`", printable(&path.join("/")))
}

/// Joins the first few of `items` for a message.
pub(super) fn listed(items: impl IntoIterator<Item = String>) -> String {
    let mut items = items.into_iter();
    let first = Vec::from_iter(items.by_ref().take(4)).join(", ");
    match items.count() {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}
